//! Derives names and seeds of runs from their settings, so that both are stable across executions.

use std::collections::BTreeSet;

use serde_json::Value as Json;
use squall_hash::{FNV_START, GAMMA, mix};

use super::Choice;
use super::{ALL, NONE, is_everything};
use crate::declared;

/// The name of a combination: safe as a folder, and different for different options.
/// Such as `etcd-append.consistency=serializable-partition+kill`.
///
/// The kinds of the `scheduled` faults follow the random ones. All runs of a campaign share them, so their options are
/// left out.
pub(crate) fn combination(
    target: &Choice,
    workload: &Choice,
    faults: &[Choice],
    scheduled: &[&Choice],
) -> String {
    let mut parts = match faults {
        [_, ..] if is_everything(faults) => vec![ALL.to_owned()],
        _ => faults.iter().map(fault_part).collect(),
    };
    let mut seen = BTreeSet::new();
    parts.extend(scheduled.iter().map(|fault| safe(&fault.name)).filter(|name| seen.insert(name.clone())));
    let faults = if parts.is_empty() { NONE.to_owned() } else { parts.join("+") };
    let name = format!("{}-{}-{faults}", part(target), part(workload));
    if name.len() <= LONGEST {
        return name;
    }
    let cut: String = name.chars().take(LONGEST - 17).collect();
    format!("{cut}-{:016x}", fnv(&[&name]))
}

/// The maximum length of a combination's name. Leaves room for suffixes within the 255 bytes of a file name.
const LONGEST: usize = 120;
/// Longer options are written as their hash.
const LONGEST_OPTIONS: usize = 40;

/// Whether a built-in fault has options that aim it.
pub(super) fn is_aimed(fault: &Choice) -> bool {
    let keys = ["on", "between", "from", "to", "groups", "program", "port"];
    // The `to` of `upgrade` is a map of options.
    keys.iter().any(|key| fault.options.get(key).is_some_and(|value| !value.is_object()))
        && squall_nemesis::faults().iter().any(|kind| kind.name == fault.name)
}

/// Like [`part`], with the nodes or links of an aim in words: `kill.db`, `partition.app-and-db`, `delay.app-to-db`.
fn fault_part(fault: &Choice) -> String {
    let Some(mut others) = fault.options.as_object().filter(|_| is_aimed(fault)).cloned() else {
        return part(fault);
    };
    let items = |value: &Json| value.as_array().cloned().unwrap_or_else(|| vec![value.clone()]);
    let names = |side: &Json| items(side).iter().map(|name| safe(&plain(name))).collect::<Vec<_>>().join(",");
    let mut take = |key: &str| {
        others.get(key).filter(|value| !value.is_object()).cloned().inspect(|_| drop(others.remove(key)))
    };
    let aim = match (take("on"), take("between").or_else(|| take("groups")), take("from"), take("to")) {
        (Some(on), ..) => names(&on),
        (_, Some(sides), ..) => items(&sides).iter().map(names).collect::<Vec<_>>().join("-and-"),
        (.., Some(from), Some(to)) => format!("{}-to-{}", names(&from), names(&to)),
        (.., Some(from), None) => format!("from-{}", names(&from)),
        (.., None, Some(to)) => format!("to-{}", names(&to)),
        _ => return part(fault),
    };
    let rest = part(&Choice { options: others.into(), ..fault.clone() });
    rest.replacen(&fault.name, &format!("{}.{aim}", fault.name), 1)
}

fn part(choice: &Choice) -> String {
    let described = declared::is_path(&choice.name).then(|| declared::label(&choice.name));
    let name = safe(described.as_ref().unwrap_or(&choice.name));
    match options(&choice.options) {
        None => name,
        Some(options) if options.len() <= LONGEST_OPTIONS => format!("{name}.{options}"),
        Some(_) => format!("{name}.{:08x}", fnv(&[&choice.options.to_string()]) >> 32),
    }
}

/// Options as `key=value,…`, or nothing if there are none.
fn options(options: &Json) -> Option<String> {
    let map = options.as_object().filter(|m| !m.is_empty())?;
    let value = |v: &Json| match v {
        Json::String(s) => safe(s),
        other => safe(&other.to_string()),
    };
    let parts: Vec<String> = map.iter().map(|(k, v)| format!("{}={}", safe(k), value(v))).collect();
    let text = parts.join(",");
    // Sanitizing can make different options look equal, so add a hash if it changed anything.
    let same = map.iter().all(|(k, v)| safe(k) == *k && value(v) == plain(v));
    Some(if same { text } else { format!("{text}~{:04x}", fnv(&[&options.to_string()]) >> 48) })
}

fn plain(v: &Json) -> String {
    match v {
        Json::String(s) => s.clone(),
        other => other.to_string(),
    }
}

/// Replaces characters that are unsafe in file names, shells or URLs with `_`.
fn safe(text: &str) -> String {
    let fits = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_');
    let text: String = text.chars().map(|c| if fits(c) || c == '-' { c } else { '_' }).collect();
    if text.starts_with('.') { format!("_{text}") } else { text }
}

/// Derives a run's seed from the campaign's seed, the workload, the faults and the repeat. The target is excluded so
/// that different databases or versions get the same fault schedule. A campaign with a single run uses its seed
/// unchanged, so that `--seed` can reproduce any run.
pub(crate) fn seed(campaign: u64, alone: bool, workload: &Choice, faults: &[Choice], repeat: u32) -> u64 {
    if alone {
        return campaign;
    }
    let mut parts = vec![workload.name.as_str(), "under"];
    parts.extend(faults.iter().map(|f| f.name.as_str()));
    let hash = mix(mix(campaign) ^ mix(fnv(&parts)) ^ u64::from(repeat).wrapping_mul(GAMMA));
    // Keep 53 bits, so that JSON parsers that use doubles read the seed exactly.
    hash >> 11
}

/// The FNV-1a hash of texts. Each is terminated by 0xff, which never occurs in UTF-8.
pub(crate) fn fnv(parts: &[&str]) -> u64 {
    parts
        .iter()
        .fold(FNV_START, |hash, part| squall_hash::fnv(squall_hash::fnv(hash, part.as_bytes()), &[0xff]))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn choice(name: &str, options: Json) -> Choice {
        Choice { options, ..Choice::named(name) }
    }

    #[test]
    fn names_are_safe_short_and_tell_options_apart() {
        let target = choice("etcd", json!({"version": "3.5/..", "count": 100}));
        let other = choice("etcd", json!({"version": "3.5_..", "count": 100}));
        let workload = Choice::named("register");
        let a = combination(&target, &workload, &[], &[]);
        let b = combination(&other, &workload, &[], &[]);
        assert_ne!(a, b);
        assert!(a.starts_with("etcd.count=100,version=3.5_..~"), "{a}");
        let long = choice("x", json!({"list": "y".repeat(500)}));
        let many: Vec<Choice> = (0..40).map(|i| choice("fault", json!({ "i": i }))).collect();
        let name = combination(&long, &workload, &many, &[]);
        assert!(name.len() <= LONGEST, "{name}");
        assert_ne!(name, combination(&long, &workload, &many[..39], &[]));
    }

    #[test]
    fn aims_are_written_in_words() {
        for (fault, options, expected) in [
            ("kill", json!({"on": ["db", "app"]}), "kill.db,app"),
            ("kill", json!({"on": "db", "program": "a"}), "kill.db.program=a"),
            ("partition", json!({"between": [["a", "b"], "db"]}), "partition.a,b-and-db"),
            (
                "lost-reply",
                json!({"from": "app", "to": "db", "contains": "COMMIT"}),
                "lost-reply.app-to-db.contains=COMMIT",
            ),
            ("delay", json!({"to": "db"}), "delay.to-db"),
            ("own-fault", json!({"on": "db"}), "own-fault.on=db"),
        ] {
            assert_eq!(fault_part(&choice(fault, options)), expected);
        }
        let upgrade = choice("upgrade", json!({"to": {"version": "2"}}));
        assert_eq!(fault_part(&upgrade), part(&upgrade));
    }

    #[test]
    fn only_runs_that_no_release_could_make_are_named_by_description_and_schedule() {
        let dir = tempfile::tempdir().unwrap();
        let node = "ports: {client: 1}, programs: {name: a, command: a}, ready: {port: client}";
        let write = |folder: &str, keys: &str| {
            let file = dir.path().join(folder).join("target.yaml");
            std::fs::create_dir(file.parent().unwrap()).unwrap();
            let text =
                format!("{{name: jobs, supports: [read, write, cas], client: {{command: a}}, {keys}}}");
            std::fs::write(&file, text).unwrap();
            format!("{file:?}")
        };
        let roles = format!("roles: {{app: {{{node}}}}}");
        let (plain, one, two) = (write("old", node), write("one", &roles), write("two", &roles));
        let names = |targets: &str, fault: &str| {
            let steps = format!("[{{at: 1s, for: 1s, fault: {fault}}}, {{at: 3s, for: 1s, fault: kill}}]");
            let campaign =
                crate::campaign::Campaign::parse("c", &format!("targets: [{targets}]\nschedule: {steps}"));
            let plans = campaign.unwrap().resolve(&crate::Registry::default()).unwrap();
            plans.into_iter().map(|plan| plan.name).collect::<Vec<_>>()
        };
        assert_eq!(names(&plain, "kill"), ["old-register-none"]);
        assert_eq!(names(&plain, "{pause: {on: n1}}"), ["jobs-register-pause+kill"]);
        assert_eq!(names(&one, "kill"), ["jobs-register-kill"]);
        assert_eq!(names(&format!("{one}, {two}"), "kill"), ["one-register-kill", "two-register-kill"]);
    }

    #[test]
    fn seeds_stay_what_they_are() {
        let (w, f) = (Choice::named("register"), [Choice::named("kill")]);
        // These values must never change, or old campaigns could not be reproduced.
        assert_eq!(seed(7, false, &w, &f, 0), 6_292_438_039_943_036);
        assert_eq!(seed(7, true, &w, &f, 0), 7);
        let all: std::collections::BTreeSet<u64> = (0..1000).map(|r| seed(7, false, &w, &f, r)).collect();
        assert_eq!(all.len(), 1000);
        assert_ne!(seed(7, false, &w, &f, 0), seed(8, false, &w, &f, 0));
        assert_ne!(seed(7, false, &w, &f, 0), seed(7, false, &w, &[], 0));
        assert!(all.iter().all(|s| *s < 1 << 53));
    }
}
