//! Turns the faults of a run's log into the steps that a person would write: one for each turn of `rotate` and each hit of
//! a failpoint, with victims by name, and without the options that have no effect any more.

use std::time::Duration;

use serde_json::{Map, Value as Json, json};
use squall_campaign::campaign::{Choice, RunPlan, StepPlan};
use squall_checkers::run::{Window, leader_at, reigns, windows};
use squall_facts::faults::{Trait, plain_crash, plain_form};
use squall_facts::notes::{Fact, FailpointHit, RotationTurn};
use squall_history::{History, Note};
use squall_nemesis::internal::{Struck, simplify};

use crate::run::stored::{logged_step, millis};

/// A failpoint is armed this many nanoseconds before its hit, because the next run may get there earlier.
const ARMED_BEFORE: u64 = 100_000_000;
const ARMED_FOR: Duration = Duration::from_secs(1);

/// The notes of an injection's turns and hits, each with the fault that does the same.
pub(crate) fn parts<'a>(
    history: &'a History,
    window: &Window<'_>,
) -> impl Iterator<Item = (&'a Note, &'a str)> + use<'a> {
    notes(history, window.begin.id).filter_map(|(note, way)| Some((note, way?)))
}

/// The turns and hits of an injection, each with its fault unless a node returns.
fn notes(history: &History, id: u32) -> impl Iterator<Item = (&Note, Option<&str>)> {
    history.notes.iter().filter_map(move |note| match Fact::of(note) {
        Fact::RotationTurn(RotationTurn { fault, way })
        | Fact::FailpointHit(FailpointHit { fault, way, .. })
            if fault == Some(id) =>
        {
            Some((note, way))
        }
        _ => None,
    })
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
    let node = note.node.as_ref().filter(|_| !Trait::Holds.is_of(way) || plain_crash(way).is_some())?;
    let hit = FailpointHit::read(&note.data);
    let fired = hit.fired_nanos.filter(|_| plain_form(way).is_some());
    let (at, lasts, options) = match fired {
        Some(fired) => {
            let mut options = json!({"on": node, "times": 1});
            for (key, point) in [("after", hit.after), ("before", hit.before)] {
                point.into_iter().for_each(|point| options[key] = point.into());
            }
            if Trait::Holds.is_of(way) {
                let stalled = hit.stalled_seconds.unwrap_or(0.0);
                options["stall"] = format!("{}ms", (stalled * 4e3).ceil()).into();
            }
            (fired.saturating_sub(ARMED_BEFORE), ARMED_FOR, options)
        }
        None => {
            let is_return = |(later, way): &(&Note, Option<&str>)| {
                later.time >= note.time && later.node == note.node && way.is_none()
            };
            let back =
                notes(history, window.begin.id).find(is_return).filter(|_| note.kind == RotationTurn::KIND);
            let lasts = back.map_or(Duration::ZERO, |(back, _)| millis(back.time - note.time));
            (note.time, lasts.max(Duration::from_millis(1)), json!({"on": node}))
        }
    };
    let faults = vec![Choice { options, ..Choice::named(way) }];
    let at = Some(millis(at.saturating_sub(history.main_phase().0)));
    Some(StepPlan { at, every: None, after: None, faults, lasts, times: 1, plan: Map::new(), on: None })
}

/// Removes the options of a logged step that its plan repeats.
fn tidied(history: &History, window: &Window<'_>, mut step: StepPlan) -> StepPlan {
    let names: Vec<&str> = history.run.iter().flat_map(|run| &run.nodes).map(|node| &*node.name).collect();
    let (mut options, plan) =
        (step.faults[0].options.as_object().cloned().unwrap_or_default(), &mut step.plan);
    let reigns = reigns(history);
    let leader = leader_at(&reigns, window.from()).and_then(|reign| reign.node);
    simplify(&mut options, plan, &Struck { names: &names, victims: &window.begin.nodes, leader });
    step.faults[0].options = if options.is_empty() { Json::Null } else { options.into() };
    step
}
