//! Variants of a failed run with longer, stronger and later faults. A change that only raises a timeout passes all nearby runs, but not these.

use std::time::Duration;

use squall_campaign::Registry;
use squall_campaign::campaign::RunPlan;
use squall_campaign::run::simulation::story;
use squall_engine::units::{format_duration, parse_duration};

use crate::reduce::candidates::works;
use crate::reduce::finer::unbranched;
use crate::run::stored::Stored;

const FACTORS: [u32; 4] = [2, 4, 10, 30];
const SHIFTS: [Duration; 3] = [Duration::ZERO, Duration::from_millis(37), Duration::from_millis(410)];
/// All faults together grow by at most this much.
const GROWTH_MAX: Duration = Duration::from_secs(60);
/// The options that say how long a fault holds something up.
const DELAYS: [&str; 3] = ["delay", "latency", "stall"];

/// Each with its change in words, the mildest first. They are made from the smallest run if there is one, which is cheaper.
pub(super) fn variants(stored: &Stored, registry: &Registry) -> Vec<(String, RunPlan)> {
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
    let all = FACTORS.into_iter().flat_map(|factor| {
        SHIFTS.map(|shift| (format!("faults up to {factor} times as long"), stretched(&plan, factor, shift)))
    });
    all.filter(|(_, it)| !it.schedule.is_empty() && works(it, registry)).collect()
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
