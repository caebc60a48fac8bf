//! Turns the faults of a run's log into the steps that a person would write: one for each turn of `rotate` and each hit of
//! a failpoint, with victims by name, and without the options that have no effect any more.

use std::time::Duration;

use serde_json::{Map, Value as Json, json};
use squall_campaign::campaign::{Choice, RunPlan, StepPlan};
use squall_checkers::run::{Window, leader_at, reigns, windows};
use squall_history::{History, Note};

use crate::run::stored::{logged_step, millis};

/// The options that name links in place of victims.
const LINKS: [&str; 4] = ["between", "from", "to", "groups"];
/// Options from which a plan's values are drawn, although the plan has no key of that name.
const DRAWN_FROM: [&str; 6] = ["kinds", "shapes", "directions", "sites", "min_offset", "max_offset"];
/// A failpoint is armed this many nanoseconds before its hit, because the next run may get there earlier.
const ARMED_BEFORE: u64 = 100_000_000;
const ARMED_FOR: Duration = Duration::from_secs(1);

/// The notes of an injection's turns and hits, each with the fault that does the same.
pub(crate) fn parts<'a>(
    history: &'a History,
    window: &Window<'_>,
) -> impl Iterator<Item = (&'a Note, &'a str)> + use<'a> {
    notes(history, window.begin.id).filter_map(|note| Some((note, note.data.get("way")?.as_str()?)))
}

fn notes(history: &History, fault: u32) -> impl Iterator<Item = &Note> {
    let is_part = move |note: &&Note| {
        ["rotation", "failpoint"].contains(&&*note.kind) && note.data.get("fault") == Some(&fault.into())
    };
    history.notes.iter().filter(is_part)
}

/// The number of a run's fault events.
pub(crate) fn count(history: &History) -> u64 {
    windows(history).iter().map(|window| parts(history, window).count().max(1) as u64).sum()
}

/// The schedule of the faults that had an effect in a run of `plan`. A step that `works` refuses stays as it was logged.
pub(super) fn plain_steps(
    history: &History,
    plan: &RunPlan,
    works: impl Fn(&StepPlan) -> bool,
) -> anyhow::Result<Vec<StepPlan>> {
    let mut steps = Vec::new();
    for window in windows(history).iter().filter(|window| window.effective() != Some(false)) {
        let Some(logged) = logged_step(window.begin, plan, None)? else { continue };
        let mut plain: Vec<StepPlan> =
            match logged.faults[0].options["times"] == 1 && window.begin.nodes.len() == 1 {
                true => vec![StepPlan { plan: Map::new(), ..logged.clone() }],
                false => parts(history, window)
                    .filter_map(|(note, way)| part(history, window, note, way))
                    .collect(),
            };
        if plain.is_empty() {
            plain.push(tidied(history, window, logged.clone()));
        }
        steps.extend(if plain.iter().all(&works) { plain } else { vec![logged] });
    }
    steps.sort_by_key(|step| step.at);
    Ok(steps)
}

/// The step for a turn or a hit. A stall has no step, because its length would be drawn anew.
fn part(history: &History, window: &Window<'_>, note: &Note, way: &str) -> Option<StepPlan> {
    let node = note.node.as_ref().filter(|_| way != "failpoint-stall")?;
    let fired = note.data.get("fired_nanos").and_then(Json::as_u64).filter(|_| way.starts_with("failpoint"));
    let (at, lasts, options) = match fired {
        Some(fired) => {
            let mut options = json!({"on": node, "times": 1});
            for key in ["after", "before"] {
                note.data.get(key).into_iter().for_each(|point| options[key] = point.clone());
            }
            if way != "failpoint-error" {
                let stalled = note.data.get("stalled_seconds").and_then(Json::as_f64).unwrap_or(0.0);
                options["stall"] = format!("{}ms", (stalled * 4e3).ceil()).into();
            }
            (fired.saturating_sub(ARMED_BEFORE), ARMED_FOR, options)
        }
        None => {
            let is_return = |later: &&Note| {
                later.time >= note.time && later.node == note.node && !later.data.contains_key("way")
            };
            let back = notes(history, window.begin.id).find(is_return).filter(|_| note.kind == "rotation");
            let lasts = back.map_or(Duration::ZERO, |back| millis(back.time - note.time));
            (note.time, lasts.max(Duration::from_millis(1)), json!({"on": node}))
        }
    };
    let faults = vec![Choice { options, ..Choice::named(way) }];
    let at = Some(millis(at.saturating_sub(history.main_phase().0)));
    Some(StepPlan { at, every: None, after: None, faults, lasts, times: 1, plan: Map::new(), on: None })
}

/// A logged step that says each thing once.
fn tidied(history: &History, window: &Window<'_>, mut step: StepPlan) -> StepPlan {
    let names: Vec<&str> = history.run.iter().flat_map(|run| &run.nodes).map(|node| &*node.name).collect();
    let (mut options, plan) =
        (step.faults[0].options.as_object().cloned().unwrap_or_default(), &mut step.plan);
    options.retain(|key, _| {
        !DRAWN_FROM.contains(&&**key)
            && !plan.contains_key(key)
            && !plan.contains_key(&format!("{key}_seconds"))
    });
    let names_links = LINKS.iter().any(|key| options.contains_key(*key));
    let on = |nodes: Vec<&str>| if let [only] = nodes[..] { json!(only) } else { json!(nodes) };
    if let Some(targets) = plan.remove("targets") {
        plan.retain(|key, _| !["nodes", "instead", "exact"].contains(&&**key));
        let reigns = reigns(history);
        let leads =
            |node: &String| leader_at(&reigns, window.from()).is_some_and(|reign| reign.node == Some(node));
        let has_roles =
            names.iter().any(|name| name.strip_prefix('n').is_none_or(|rest| rest.parse::<u8>().is_err()));
        let is_leader = targets == "leader" || matches!(&window.begin.nodes[..], [only] if leads(only));
        if is_leader && !has_roles && !names_links {
            options.remove("on");
            options.insert("targets".into(), json!(["leader"]));
        } else if !names_links {
            let victims = names.iter().copied().filter(|name| window.begin.nodes.iter().any(|it| it == name));
            options.insert("on".into(), on(victims.collect()));
        }
    } else if let Some(shape) = plan.get("shape").cloned() {
        let order: Vec<usize> =
            plan.get("order").and_then(|it| serde_json::from_value(it.clone()).ok()).unwrap_or_default();
        let size = if shape == "halves" { plan.get("size").and_then(Json::as_u64).unwrap_or(1) } else { 1 };
        if names_links {
            plan.clear();
        } else if shape == "isolate-leader" {
            plan.clear();
            options.insert("shapes".into(), json!([shape]));
        } else if (shape == "halves" || shape == "isolate-one") && order.len() == names.len() {
            plan.clear();
            options.remove("from_others");
            options
                .insert("on".into(), on(order.iter().take(size as usize).map(|node| names[*node]).collect()));
        }
    }
    plan.retain(|_, value| *value != "");
    for value in plan.values_mut().filter(|value| value.is_f64()) {
        *value = value.as_f64().and_then(|number| format!("{number:.2e}").parse::<f64>().ok()).into();
    }
    step.faults[0].options = if options.is_empty() { Json::Null } else { options.into() };
    step
}
