//! Variants of a failed run with longer, stronger, later and repeated faults. A change that only raises a timeout or a size passes all
//! nearby runs, but not these.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::{Map, Value as Json, json};
use squall_campaign::Registry;
use squall_campaign::campaign::{Choice, RunPlan, StepPlan};
use squall_nemesis::internal::{LASTING, fails_only_once, hit_all, intensify, persist, widen};

use crate::reduce::candidates::works;
use crate::reduce::finer::unbranched;
use crate::reduce::with_schedule;
use crate::run::stored::Stored;
use crate::run::times::time_of;

/// How many times as long and strong the faults are, and by how many milliseconds they come later.
const STRETCHES: [(u32, u64); 12] = [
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
    (1, 60_029),
];
/// A factor that gives any fault the most growth.
const MOST: u32 = 100_000;
/// All faults together grow by at most this much, and so does a run by their repetition.
const GROWTH_MAX: Duration = Duration::from_secs(60);
/// The calm between repetitions. It is no round number, so that they do not keep step with a program's timers.
const CALM: Duration = Duration::from_millis(1_013);
const REPEATS_MAX: u32 = 40;
/// Of several faults, so many get all the growth for themselves in turn.
const ALONE: usize = 6;
/// A failpoint that is no longer aimed needs this time to reach its sites.
const UNAIMED: Duration = Duration::from_secs(3);

/// The kinds of a plan's failpoints that fire only at certain calls. A fix may remove those calls.
pub(super) fn aimed_kinds(plan: &RunPlan) -> Vec<String> {
    let is_aimed = |step: &StepPlan, it: &Choice| widen(&mut it.options.clone(), &mut step.plan.clone());
    plan.schedule
        .iter()
        .flat_map(|step| step.faults.iter().filter(move |it| is_aimed(step, it)))
        .map(|it| it.name.clone())
        .collect()
}

/// A call whose single errors the run has, and that no variant can fail twice in a row.
pub(super) fn unrepeatable(source: &Stored) -> anyhow::Result<Option<String>> {
    let of_step = |step: &StepPlan| {
        step.faults
            .iter()
            .find_map(|it| fails_only_once(&it.name, &it.options, &step.plan))
            .map(str::to_owned)
    };
    Ok(source.steps(false)?.iter().find_map(of_step))
}

/// The plan with a change of each fault. `None` if that applies to none.
fn changed(plan: &RunPlan, change: impl Fn(&mut Choice, &mut Map<String, Json>)) -> Option<RunPlan> {
    let mut other = plan.clone();
    for StepPlan { faults, plan, .. } in &mut other.schedule {
        faults.iter_mut().for_each(|it| change(it, plan));
    }
    (other.schedule != plan.schedule).then_some(other)
}

/// The places of the steps that most likely matter: of each kind the last before the anomaly, and then the other ones before it.
fn suspects(source: &Stored, plan: &RunPlan) -> anyhow::Result<Vec<usize>> {
    let (history, mut kinds) = (source.history()?, BTreeSet::new());
    let seen =
        source.result.checks.values().flat_map(|it| &it.anomalies).map(|it| time_of(&history, it)).min();
    let seen = Duration::from_nanos(seen.unwrap_or(u64::MAX).saturating_sub(history.main_phase().0));
    let before = (0..plan.schedule.len()).rev().filter(|it| plan.schedule[*it].at <= Some(seen));
    let (first, more): (Vec<_>, Vec<_>) = before
        .partition(|it| kinds.insert(Vec::from_iter(plan.schedule[*it].faults.iter().map(|it| &it.name))));
    Ok(first.into_iter().chain(more).take(ALONE.max(kinds.len())).collect())
}

/// Each with how it differs; the mildest come first. `found` has the load from before any shrinking.
pub(super) fn variants(
    source: &Stored,
    found: &RunPlan,
    registry: &Registry,
) -> anyhow::Result<Vec<(String, RunPlan)>> {
    let mut plan = RunPlan {
        expect: Default::default(),
        ..with_schedule(&unbranched(&source.plan), source.steps(false)?)
    };
    let mut options = plan.simulation();
    (options.only_operations, options.listings) = Default::default();
    plan.set_simulation(&options);
    let stretch = |plan: &RunPlan, (factor, shift)| {
        stretched(plan, registry, (factor, None), Duration::from_millis(shift))
    };
    let (mut all, aimed) = (Vec::new(), aimed_kinds(&plan));
    for lasting in LASTING
        .iter()
        .filter_map(|call| changed(&plan, |it, plan| persist(call, &mut it.name, &mut it.options, plan)))
    {
        all.extend(
            [10, MOST].map(|factor| ("errors that last".to_owned(), stretch(&lasting, (factor, 0)).1)),
        );
    }
    if let Some(mut wide) = changed(&plan, |it, plan| _ = widen(&mut it.options, plan)) {
        // Each hit draws the length of its stall, so the longest needs many.
        let often = changed(&plan, |it, _| _ = it.options.as_object_mut().map(|it| it.remove("times")));
        let often = often.as_ref().unwrap_or(&plan);
        all.extend([
            stretch(&plan, (4, 0)),
            stretch(often, (30, 37)),
            stretch(often, (MOST, 0)),
            repeated(&plan, GROWTH_MAX),
        ]);
        wide.schedule.iter_mut().for_each(|it| it.lasts = it.lasts.max(UNAIMED));
        wide.time_limit += UNAIMED;
        let again = |nth| RunPlan { seed: wide.seed.wrapping_add(nth), ..repeated(&wide, GROWTH_MAX / 4).1 };
        all.extend((0..8).map(|nth| ("failpoints at any call".to_owned(), again(nth))));
        plan = wide;
    }
    let mut harshest = vec![plan.clone()];
    let RunPlan { rate, workers, workload, .. } = found.clone();
    harshest.extend(Some(RunPlan { rate, workers, workload, ..plan.clone() }).filter(|it| *it != plan));
    let unproven = source.unproven_faults();
    if plan.kinds().iter().any(|it| !aimed.contains(it) && !unproven.contains(it)) {
        all.extend(STRETCHES.map(|it| stretch(&plan, it)));
    }
    for plan in harshest.iter().filter(|it| !it.schedule.is_empty()) {
        let total = changed(plan, |it, plan| hit_all(&it.name, &mut it.options, plan));
        for (how, total) in total.iter().flat_map(|it| [4, 30, MOST].map(|factor| stretch(it, (factor, 0)))) {
            all.push((how + " that spare nothing", total));
        }
        all.extend([stretch(plan, (MOST, 37)), repeated(plan, GROWTH_MAX)]);
        let alone = suspects(source, plan)?.into_iter().filter(|_| plan.schedule.len() > 1);
        all.extend(alone.map(|only| {
            stretched(total.as_ref().unwrap_or(plan), registry, (MOST, Some(only)), Duration::ZERO)
        }));
    }
    let plan = harshest.pop().unwrap_or(plan);
    all.extend(plan.schedule.is_empty().then(|| {
        (
            "a longer main phase".to_owned(),
            RunPlan { time_limit: plan.time_limit + GROWTH_MAX, ..plan.clone() },
        )
    }));
    // The nodes of Maelstrom have no such fault.
    if plan.target.name != "maelstrom"
        && plan.schedule.iter().flat_map(|it| &it.faults).all(|it| it.name == "threads")
    {
        // A description may leave that fault out.
        all.extend((0..8).map(|nth| preempted(&plan, nth)).filter(|(_, it)| works(it, registry)));
    }
    Ok(all)
}

fn in_words(time: Duration) -> String {
    squall_reports::text::seconds(time.as_secs_f64())
}

/// All steps grow, or `only` the one at that place. Steps that follow another one still do.
fn stretched(
    plan: &RunPlan,
    registry: &Registry,
    (factor, only): (u32, Option<usize>),
    shift: Duration,
) -> (String, RunPlan) {
    let most = |place| {
        only.map_or(GROWTH_MAX / plan.schedule.len() as u32, |only| GROWTH_MAX * u32::from(only == place))
    };
    let growth = |place, time: Duration| (time * (factor - 1)).min(most(place));
    let moved = |time: Duration| {
        let over =
            plan.schedule.iter().enumerate().filter(|(_, it)| it.at.unwrap_or_default() + it.lasts <= time);
        time + shift + over.map(|(place, it)| growth(place, it.lasts)).sum::<Duration>()
    };
    let mut longer = RunPlan { time_limit: moved(plan.time_limit), ..plan.clone() };
    for (place, step) in longer.schedule.iter_mut().enumerate() {
        (step.at, step.lasts) = (step.at.map(moved), step.lasts + growth(place, step.lasts));
        longer.time_limit = longer.time_limit.max(step.at.unwrap_or_default() + step.lasts);
        for Choice { name, options, .. } in &mut step.faults {
            intensify(options, &mut step.plan, registry.fault_help(name), factor, |time| {
                time + growth(place, time)
            });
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
fn repeated(plan: &RunPlan, growth: Duration) -> (String, RunPlan) {
    let spans = || plan.schedule.iter().map(|it| (it.at.unwrap_or_default(), it.lasts));
    let first = spans().map(|(at, _)| at).min().unwrap_or_default();
    let period = spans().map(|(at, lasts)| at + lasts - first).max().unwrap_or_default() + CALM;
    let more = (growth.div_duration_f64(period) as u32).clamp(1, REPEATS_MAX);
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
