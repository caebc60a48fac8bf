//! Makes an injection stronger, to tell a fix from a change that only raises a limit.

use std::time::Duration;

use serde_json::{Map, Value as Json, json};
use squall_engine::help::Help;
use squall_engine::units::{format_duration, parse_duration};
use squall_facts::faults::INPUT_CALLS;

/// The values of plans that say how long a fault holds something up, or how far it moves a clock.
const SIZES: [&str; 5] = ["mean_seconds", "delay_seconds", "stall_seconds", "offset_seconds", "step_seconds"];

/// The calls of failpoints that `disk-error` can fail too.
pub const LASTING: [&str; 3] = ["read", "write", "flush"];

/// Lets delays, drifts and offsets `grow`, and lets `factor` times as many requests be the first.
pub fn intensify(
    options: &mut Json,
    plan: &mut Map<String, Json>,
    help: Option<&Help>,
    factor: u32,
    grow: impl Fn(Duration) -> Duration,
) {
    for (_, value) in plan.iter_mut().filter(|(key, _)| SIZES.contains(&key.as_str())) {
        let seconds = value.as_f64().unwrap_or(0.0);
        *value = grow(Duration::try_from_secs_f64(seconds.abs()).unwrap_or_default())
            .as_secs_f64()
            .copysign(seconds)
            .into();
    }
    if plan.get("kind").is_some_and(|it| it == "drift")
        && let Some(rate) = plan.get("rate").and_then(Json::as_f64)
    {
        plan["rate"] = (1.0 + (rate - 1.0) * f64::from(factor)).clamp(rate.min(0.1), rate.max(2.0)).into();
    }
    if let Some(rate) = plan.get("rate_bytes").and_then(Json::as_u64) {
        plan["rate_bytes"] = (rate / u64::from(factor)).max(rate.min(100)).into();
    }
    // A plan does not repeat all options, and those may have their defaults.
    for (name, schema) in help.map(Help::options).unwrap_or_default() {
        let (key, value) = (format!("{name}_seconds"), options.get(&name).unwrap_or(&schema["default"]));
        if let Some(time) = value.as_str().and_then(|it| parse_duration(it).ok())
            && SIZES.contains(&&*key)
            && !plan.contains_key(&key)
        {
            options[&name] = format_duration(grow(time)).into();
        } else if let Some(count) = value.as_u64().filter(|_| name == "first") {
            options[&name] = count.saturating_mul(factor.into()).min(u32::MAX.into()).into();
        }
    }
}

/// Lets an injection that hits a share of the requests, or the nth, hit all.
pub fn hit_all(name: &str, options: &mut Json, plan: &mut Map<String, Json>) {
    if options.as_object_mut().and_then(|it| it.remove("nth")).is_some() {
        options["share"] = 1.into();
    }
    // That of `cpu` is what a node keeps.
    if name != "cpu" {
        plan.entry("share").and_modify(|share| *share = 1.into());
    }
}

/// Lets a failpoint that is aimed at certain calls fire often, and at any. Returns whether it was aimed.
pub fn widen(options: &mut Json, plan: &mut Map<String, Json>) -> bool {
    let keys = ["after", "before"];
    let is_aimed = keys
        .iter()
        .flat_map(|key| [options.get(key), plan.get(*key)])
        .flatten()
        .any(|it| it.as_str().is_some_and(|it| !it.is_empty()));
    for map in options.as_object_mut().into_iter().chain([plan]).filter(|_| is_aimed) {
        map.retain(|key, _| !keys.contains(&&**key) && !["times", "seed", "every_seconds"].contains(&&**key));
    }
    is_aimed
}

/// The call and the file of a failpoint that gives errors. Either is empty if it can be any.
fn site<'a>(name: &str, options: &'a Json, plan: &'a Map<String, Json>) -> Option<(&'a str, &'a str)> {
    let before = plan.get("before").unwrap_or(&options["before"]).as_str().unwrap_or_default();
    (name == "failpoint-error").then(|| before.split_once(' ').unwrap_or((before, "")))
}

/// The call of a failpoint whose errors [`persist`] cannot make last.
pub fn fails_only_once<'a>(name: &str, options: &'a Json, plan: &'a Map<String, Json>) -> Option<&'a str> {
    site(name, options, plan).map(|(call, _)| call).filter(|it| !it.is_empty() && !LASTING.contains(it))
}

/// Turns the single errors of a failpoint at one of the [`LASTING`] calls into errors that last, so that a retry meets one too.
pub fn persist(call: &str, name: &mut String, options: &mut Json, plan: &mut Map<String, Json>) {
    let is_meant = |(own, _): &(&str, &str)| *own == call || own.is_empty() && !INPUT_CALLS.contains(&call);
    let Some((_, file)) = site(name, options, plan).filter(is_meant) else { return };
    let files = json!(if file.is_empty() { "**".to_owned() } else { format!("**/{file}") });
    for map in options.as_object_mut().into_iter().chain([plan]) {
        map.retain(|key, _| ["on", "targets", "bounded", "nodes", "exact", "instead"].contains(&&**key));
    }
    (*name, options["share"], options["files"]) = ("disk-error".into(), 1.into(), files);
    options["calls"] = json!([call.replace("flush", "fsync")]);
}
