//! Tries whether a weaker fault gives the same failure. The smallest campaign keeps its own, because signatures name them.

use serde_json::json;
use squall_campaign::campaign::{Choice, RunPlan, StepPlan};
use squall_checkers::run::windows;
use squall_facts::faults::{Trait, plain_crash};

use crate::experiment::{Failure, Lab, Plans};
use crate::reduce::candidates::works;
use crate::reduce::finer::unbranched;
use crate::run::stored::millis;

/// The number of seeds that each candidate gets.
const TRIES: u64 = 2;

/// A fault that is enough, in words. None of them harms a disk.
pub(super) async fn find(lab: &mut Lab<'_>, failure: &Failure) -> anyhow::Result<Option<String>> {
    for (words, schedule) in one_pause(failure).into_iter().chain(kills(&failure.plan)) {
        let plan = RunPlan { schedule, ..unbranched(&failure.plan) };
        let plans = Vec::from_iter(
            (0..TRIES).map(|more| RunPlan { seed: plan.seed.wrapping_add(more), ..plan.clone() }),
        );
        if plan.faults.is_empty()
            && works(&plan, lab.runner.registry)
            && lab.first(&plans, Plans::Different).await?.is_some()
        {
            return Ok(Some(words));
        }
    }
    Ok(None)
}

/// The schedule with a kill for each loss of power.
fn kills(plan: &RunPlan) -> Option<(String, Vec<StepPlan>)> {
    let (mut schedule, mut replaced) = (plan.schedule.clone(), None);
    for step in &mut schedule {
        let [Choice { name, options, .. }] = &mut step.faults[..] else { return None };
        let plain = plain_crash(name).unwrap_or(name).to_owned();
        if Trait::CutsPower.is_of(&plain) {
            *name = name.replace(&plain, "kill");
            let is_kept = |key: &str| {
                ["on", "targets", "times", "before", "after", "nodes", "exact", "instead"].contains(&key)
            };
            options
                .as_object_mut()
                .into_iter()
                .chain([&mut step.plan])
                .for_each(|it| it.retain(|key, _| is_kept(key)));
            replaced = Some(plain);
        }
    }
    Some((format!("a kill in place of the {}", replaced?), schedule))
}

/// For several faults: a pause of one of their first victims, for as long as they last together.
fn one_pause(Failure { plan, history, .. }: &Failure) -> Vec<(String, Vec<StepPlan>)> {
    let all = windows(history);
    let (Some(step), [first, .., _]) = (plan.schedule.first(), &all[..]) else { return Vec::new() };
    let at = Some(millis(first.from().saturating_sub(history.main_phase().0)));
    let lasts = millis(
        all.iter()
            .map(|it| it.to())
            .max()
            .unwrap_or(0)
            .min(history.main_phase().1)
            .saturating_sub(first.from()),
    );
    let pause = |node: &String| {
        let faults = vec![Choice { options: json!({ "on": node }), ..Choice::named("pause") }];
        let step = StepPlan {
            at,
            lasts,
            faults,
            plan: Default::default(),
            on: None,
            every: None,
            after: None,
            ..step.clone()
        };
        (format!("a single pause of {node}"), vec![step])
    };
    first.begin.nodes.iter().take(2).map(pause).collect()
}
