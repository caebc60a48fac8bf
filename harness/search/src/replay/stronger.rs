//! Variants of a failed run with longer, stronger and later faults. A change that only raises a timeout passes all nearby runs, but not these.

use std::time::Duration;

use squall_campaign::Registry;
use squall_campaign::campaign::RunPlan;
use squall_campaign::run::simulation::story;
use squall_engine::units::{format_duration, parse_duration};
use squall_reports::RunOutcome;

use crate::experiment::{Lab, Plans, Trial, with_only};
use crate::reduce::candidates::works;
use crate::reduce::finer::unbranched;
use crate::run::stored::Stored;

/// How many times as long the faults last, and by how many milliseconds they come later. The last has the most growth in any case.
const VARIANTS: [(u32, u64); 9] =
    [(2, 0), (2, 410), (4, 0), (4, 37), (4, 410), (10, 0), (10, 37), (30, 0), (100_000, 37)];
/// All faults together grow by at most this much.
const GROWTH_MAX: Duration = Duration::from_secs(60);
/// The options that say how long a fault holds something up.
const DELAYS: [&str; 3] = ["delay", "latency", "stall"];

/// The first variant with the stored anomaly, or else with another one. It does not count if it fails without its faults too, as
/// when a longer run outlasts what the test assumes.
pub(super) async fn failing(lab: &mut Lab<'_>, stored: &Stored) -> anyhow::Result<Option<Trial>> {
    let (fails, mut other) =
        (|it: &Trial| it.failure.is_some() || it.result.outcome == RunOutcome::Fail, None);
    lab.allow_until(None);
    for batch in variants(stored, lab.runner.registry).chunks(lab.parallel) {
        for trial in lab.together(batch.to_vec(), Plans::Different).await?.into_iter().filter(fails) {
            if lab.together(vec![with_only(&trial.plan, [])], Plans::Different).await?.iter().any(fails) {
                continue;
            } else if trial.failure.is_some() {
                return Ok(Some(trial));
            }
            other.get_or_insert(trial);
        }
    }
    Ok(other)
}

/// The mildest come first. They are made from the smallest run if there is one, which is cheaper.
fn variants(stored: &Stored, registry: &Registry) -> Vec<RunPlan> {
    let smallest = story(&stored.dir).and_then(|it| Stored::read(&stored.dir.join(it.run)).ok());
    let source = smallest.as_ref().unwrap_or(stored);
    let mut plan = RunPlan {
        schedule: source.steps(false).unwrap_or_default(),
        faults: Vec::new(),
        lanes: None,
        expect: Default::default(),
        ..unbranched(&source.plan)
    };
    let mut options = plan.simulation();
    (options.only_faults, options.only_operations, options.listings) = (None, None, Default::default());
    plan.time_limit = options.amendment.take().and_then(|it| it.end).unwrap_or(plan.time_limit);
    plan.set_simulation(&options);
    let all =
        VARIANTS.into_iter().map(|(factor, shift)| stretched(&plan, factor, Duration::from_millis(shift)));
    all.filter(|it| !it.schedule.is_empty() && works(it, registry)).collect()
}

/// Steps that follow another one still do.
fn stretched(plan: &RunPlan, factor: u32, shift: Duration) -> RunPlan {
    let growth = |time: Duration| (time * (factor - 1)).min(GROWTH_MAX / plan.schedule.len() as u32);
    let moved = |time: Duration| {
        let over = plan.schedule.iter().filter(|it| it.at.unwrap_or_default() + it.lasts <= time);
        time + shift + over.map(|it| growth(it.lasts)).sum::<Duration>()
    };
    let mut longer = RunPlan { time_limit: moved(plan.time_limit), ..plan.clone() };
    for step in &mut longer.schedule {
        (step.at, step.lasts) = (step.at.map(moved), step.lasts + growth(step.lasts));
        longer.time_limit = longer.time_limit.max(step.at.unwrap_or_default() + step.lasts);
        let options = step.faults.iter_mut().filter_map(|it| it.options.as_object_mut()).flatten();
        for (_, value) in options.filter(|(key, _)| DELAYS.contains(&key.as_str())) {
            if let Some(time) = value.as_str().and_then(|it| parse_duration(it).ok()) {
                *value = format_duration(time + growth(time)).into();
            }
        }
    }
    longer
}
