//! Variants of a failed run with longer, stronger, later and repeated faults. A change that only raises a timeout or a size passes all
//! nearby runs, but not these.

use std::time::Duration;

use serde_json::json;
use squall_campaign::Registry;
use squall_campaign::campaign::{Choice, RunPlan, StepPlan};
use squall_campaign::run::simulation::story;
use squall_nemesis::internal::{hit_all, intensify};

use super::branches::{Brancher, Ending};
use crate::experiment::with_only;
use crate::reduce::candidates::works;
use crate::reduce::finer::unbranched;
use crate::reduce::with_schedule;
use crate::run::stored::Stored;

/// How many times as long and strong the faults are, and by how many milliseconds they come later.
const STRETCHES: [(u32, u64); 13] = [
    (1, 11),
    (1, 170),
    (2, 0),
    (2, 410),
    (4, 0),
    (4, 37),
    (4, 410),
    (10, 0),
    (10, 37),
    (1, 9_013),
    (30, 0),
    (MOST, 37),
    (1, 60_029),
];
/// A factor that gives any fault the most growth.
const MOST: u32 = 100_000;
/// All faults together grow by at most this much, and so does a run by their repetition.
const GROWTH_MAX: Duration = Duration::from_secs(60);
/// The calm between repetitions. It is no round number, so that they do not keep step with a program's timers.
const CALM: Duration = Duration::from_millis(1_013);
const REPEATS_MAX: u32 = 40;

/// What the variants have shown.
#[derive(Default)]
pub(super) struct Harsher {
    /// The first with the stored anomaly, and how it differs.
    pub same: Option<(String, RunPlan)>,
    pub other: Option<RunPlan>,
    /// The number of those that could have shown the anomaly, and lack it.
    pub passed: u32,
    /// Why each of the rest could not.
    pub doubts: Vec<String>,
}

/// A variant's failure does not count if it comes without its faults too, as when a longer run outlasts what the test assumes.
pub(super) async fn search(brancher: &mut Brancher<'_>, stored: &Stored) -> anyhow::Result<Harsher> {
    let (mut found, registry) = (Harsher::default(), brancher.lab.runner.registry);
    let (all, invalid): (Vec<_>, Vec<_>) =
        variants(stored, registry)?.into_iter().partition(|(_, it)| works(it, registry));
    found.doubts.extend(invalid.iter().map(|(how, _)| format!("there is no valid campaign with {how}")));
    brancher.lab.allow_until(None);
    for batch in all.chunks(brancher.lab.parallel) {
        for tried in brancher.others(batch.iter().map(|(_, it)| it.clone())).await? {
            let how = &batch[tried.at as usize].0;
            let needs_no_fault = matches!(tried.ending, Ending::Same | Ending::Other)
                && !stored.result.faults.is_empty()
                && brancher
                    .others([with_only(&tried.plan, [])])
                    .await?
                    .iter()
                    .any(|it| it.ending == tried.ending);
            match (tried.ending, tried.doubt) {
                _ if needs_no_fault => {
                    found.doubts.push(format!("the run with {how} also fails without faults"))
                }
                (Ending::Same, _) => return Ok(Harsher { same: Some((how.clone(), tried.plan)), ..found }),
                (Ending::Other, _) => drop(found.other.get_or_insert(tried.plan)),
                (_, Some(doubt)) => found.doubts.push(format!("with {how}, {doubt}")),
                (_, None) => found.passed += 1,
            }
        }
    }
    Ok(found)
}

/// Each with how it differs; the mildest come first. They are made from the smallest run if there is one, which has only the faults that matter.
fn variants(stored: &Stored, registry: &Registry) -> anyhow::Result<Vec<(String, RunPlan)>> {
    let smallest = story(&stored.dir).and_then(|it| Stored::read(&stored.dir.join(it.run)).ok());
    let source = smallest.as_ref().unwrap_or(stored);
    let mut plan = RunPlan {
        expect: Default::default(),
        ..with_schedule(&unbranched(&source.plan), source.steps(false)?)
    };
    let mut options = plan.simulation();
    (options.only_operations, options.listings) = Default::default();
    plan.set_simulation(&options);
    let mut all = Vec::new();
    if !plan.schedule.is_empty() {
        all.extend(
            STRETCHES.map(|(factor, shift)| stretched(&plan, registry, factor, Duration::from_millis(shift))),
        );
        for (how, longer) in [4, 30].map(|factor| stretched(&plan, registry, factor, Duration::ZERO)) {
            let mut total = longer.clone();
            for StepPlan { faults, plan, .. } in &mut total.schedule {
                faults.iter_mut().for_each(|it| hit_all(&mut it.options, plan));
            }
            all.extend((total.schedule != longer.schedule).then(|| (how + " that spare nothing", total)));
        }
        all.push(repeated(&plan));
    }
    if plan.schedule.iter().flat_map(|it| &it.faults).all(|it| it.name == "threads") {
        // A description may leave that fault out.
        all.extend((0..8).map(|nth| preempted(&plan, nth)).filter(|(_, it)| works(it, registry)));
    }
    Ok(all)
}

fn in_words(time: Duration) -> String {
    squall_reports::text::seconds(time.as_secs_f64())
}

/// Steps that follow another one still do.
fn stretched(plan: &RunPlan, registry: &Registry, factor: u32, shift: Duration) -> (String, RunPlan) {
    let growth = |time: Duration| (time * (factor - 1)).min(GROWTH_MAX / plan.schedule.len() as u32);
    let moved = |time: Duration| {
        let over = plan.schedule.iter().filter(|it| it.at.unwrap_or_default() + it.lasts <= time);
        time + shift + over.map(|it| growth(it.lasts)).sum::<Duration>()
    };
    let mut longer = RunPlan { time_limit: moved(plan.time_limit), ..plan.clone() };
    for step in &mut longer.schedule {
        (step.at, step.lasts) = (step.at.map(moved), step.lasts + growth(step.lasts));
        longer.time_limit = longer.time_limit.max(step.at.unwrap_or_default() + step.lasts);
        for Choice { name, options, .. } in &mut step.faults {
            intensify(options, &mut step.plan, registry.fault_help(name), factor, |time| time + growth(time));
        }
    }
    // Work that the faults have held up takes as much longer to end.
    longer.time_limit += longer.time_limit.saturating_sub(plan.time_limit + shift);
    let how = match longer.schedule.iter().map(|it| it.lasts).max() {
        Some(longest) if factor > 1 => format!("faults of up to {}", in_words(longest)),
        _ => format!("faults that come {} later", in_words(shift)),
    };
    (how, longer)
}

/// The faults again and again, for what leaks with each.
fn repeated(plan: &RunPlan) -> (String, RunPlan) {
    let spans = || plan.schedule.iter().map(|it| (it.at.unwrap_or_default(), it.lasts));
    let first = spans().map(|(at, _)| at).min().unwrap_or_default();
    let period = spans().map(|(at, lasts)| at + lasts - first).max().unwrap_or_default() + CALM;
    let more = (GROWTH_MAX.div_duration_f64(period) as u32).clamp(1, REPEATS_MAX);
    let round = |nth| {
        plan.schedule.iter().map(move |it| StepPlan { at: it.at.map(|at| at + period * nth), ..it.clone() })
    };
    let schedule = (0..=more).flat_map(round).collect();
    (
        format!("its faults {} times over", more + 1),
        RunPlan { schedule, time_limit: plan.time_limit + period * more, ..plan.clone() },
    )
}

/// A longer run in which all threads are preempted throughout, for a race whose window has only become smaller.
fn preempted(plan: &RunPlan, nth: u64) -> (String, RunPlan) {
    let lasts = plan.time_limit + (plan.time_limit * 3).min(GROWTH_MAX / 8);
    let faults = vec![Choice {
        options: json!({"targets": ["all"], "modes": ["preempt"]}),
        ..Choice::named("threads")
    }];
    let step = StepPlan {
        at: Some(Duration::ZERO),
        every: None,
        after: None,
        faults,
        lasts,
        times: 1,
        plan: Default::default(),
        on: None,
    };
    (
        "other preemptions".to_owned(),
        RunPlan {
            schedule: vec![step],
            time_limit: lasts,
            seed: plan.seed.wrapping_add(nth),
            ..plan.clone()
        },
    )
}
