//! Further candidates for deterministic providers, where one failing run is enough to accept a change.

use std::time::Duration;

use serde_json::Value as Json;
use squall_campaign::campaign::{Choice, Rate, RunPlan, StepPlan};
use squall_facts::faults::plain_crash;

use super::candidates::{Candidate, label};
use crate::experiment::Failure;

/// The description of the candidate without branches.
pub(super) const UNBRANCHED: &str = "without branches";
/// Times are rounded to this, and are not made shorter.
pub(super) const GRAIN: Duration = Duration::from_millis(100);
/// The lowest rate, in operations per second.
const RATE_MIN: f64 = 5.0;

pub(crate) fn unbranched(plan: &RunPlan) -> RunPlan {
    let (mut plan, mut options) = (plan.clone(), plan.simulation());
    options.branches.clear();
    plan.set_simulation(&options);
    plan
}

pub(super) fn rounded(time: Duration) -> Duration {
    GRAIN * ((time + GRAIN / 2).as_millis() / GRAIN.as_millis()) as u32
}

pub(super) fn start(step: &StepPlan) -> Duration {
    step.at.unwrap_or_default()
}

pub(super) fn until(plan: &RunPlan, time_limit: Duration) -> Option<Candidate> {
    let schedule = plan.schedule.iter().filter(|step| start(step) < time_limit);
    let schedule =
        schedule.map(|it| StepPlan { lasts: it.lasts.min(time_limit - start(it)), ..it.clone() }).collect();
    let what = format!("a main phase of {:.1} s", time_limit.as_secs_f64());
    (time_limit < plan.time_limit)
        .then(|| Candidate { what, plan: RunPlan { time_limit, schedule, ..plan.clone() } })
}

/// The step that does what a failpoint's does, without waiting for a system call.
pub(super) fn at_any_point(step: &StepPlan) -> Option<StepPlan> {
    let mut step = step.clone();
    let fault = &mut step.faults[0];
    fault.name = plain_crash(&fault.name)?.to_owned();
    let options = fault.options.as_object_mut()?;
    options.retain(|key, _| ["on", "targets", "write_back", "sector"].contains(&key.as_str()));
    (!options.is_empty() && step.plan.is_empty()).then_some(StepPlan { lasts: GRAIN, ..step })
}

/// When the first anomaly shows, by the history's clock.
pub(crate) fn first_anomaly(Failure { result, history, .. }: &Failure) -> u64 {
    let anomalies = result.checks.values().flat_map(|check| &check.anomalies);
    anomalies.map(|anomaly| crate::run::times::time_of(history, anomaly)).min().unwrap_or(0)
}

/// The workloads that a `mix` runs at the same time.
fn parts(workload: &Choice) -> Vec<Choice> {
    let part = |part: &Json| match part.as_object().and_then(|named| named.iter().next()) {
        Some((name, options)) => Some(Choice { options: options.clone(), ..Choice::named(name) }),
        None => part.as_str().map(Choice::named),
    };
    let all = workload.options["of"].as_array().filter(|_| workload.name == "mix");
    all.into_iter().flatten().filter_map(part).collect()
}

/// Less load, less time, fewer victims, and then what makes the file easier to read.
pub(super) fn last(Failure { plan, history, .. }: &Failure) -> Vec<Candidate> {
    let mut all = Vec::new();
    let end = plan.schedule.iter().map(|step| start(step) + step.lasts).max();
    all.extend(until(plan, end.map_or(rounded(plan.time_limit / 4), |end| rounded(end) + GRAIN).max(GRAIN)));
    all.extend(
        until(plan, rounded(plan.time_limit / 2).max(GRAIN))
            .filter(|it| it.plan.schedule.len() == plan.schedule.len()),
    );
    let mut push = |what: String, plan: RunPlan| all.push(Candidate { what, plan });
    let measured = history.len() as f64 / (plan.warm_up + plan.time_limit).max(GRAIN).as_secs_f64();
    let now = plan.rate.0.unwrap_or(measured);
    for rate in
        [4.0, 2.0].map(|factor| (now / factor).round().max(RATE_MIN)).into_iter().filter(|rate| *rate < now)
    {
        push(format!("{rate} operations per second"), RunPlan { rate: Rate(Some(rate)), ..plan.clone() });
    }
    if !plan.warm_up.is_zero() {
        push("no warm-up".into(), RunPlan { warm_up: Duration::ZERO, ..plan.clone() });
    }
    for part in parts(&plan.workload) {
        push(format!("only the workload {}", part.name), RunPlan { workload: part, ..plan.clone() });
    }
    if plan.workers > 1 && plan.workers < 4 {
        push("1 client".into(), RunPlan { workers: 1, ..plan.clone() });
    }
    let mut before = Duration::ZERO;
    for (place, step) in plan.schedule.iter().enumerate() {
        let changed = |step: StepPlan| {
            let mut plan = plan.clone();
            plan.schedule[place] = step;
            plan
        };
        let saved = rounded(start(step).saturating_sub(before) / 2);
        if saved > 2 * GRAIN {
            let mut earlier =
                RunPlan { time_limit: plan.time_limit.saturating_sub(saved).max(GRAIN), ..plan.clone() };
            earlier.schedule[place..]
                .iter_mut()
                .for_each(|step| step.at = Some(start(step).saturating_sub(saved)));
            push(format!("{} earlier by {:.1} s", label(step), saved.as_secs_f64()), earlier);
        }
        before = before.max(start(step) + step.lasts);
        if let Some(plain) = at_any_point(step) {
            push(format!("{} in place of {}", plain.faults[0].name, label(step)), changed(plain));
        }
        let options = &step.faults[0].options;
        for victim in options["on"].as_array().filter(|all| all.len() > 1).into_iter().flatten() {
            let (mut fewer, rest) =
                (step.clone(), options["on"].as_array().into_iter().flatten().filter(|it| *it != victim));
            fewer.faults[0].options["on"] = match rest.cloned().collect::<Vec<Json>>() {
                mut one if one.len() == 1 => one.remove(0),
                several => several.into(),
            };
            push(format!("{} without {}", label(step), victim.as_str().unwrap_or_default()), changed(fewer));
        }
        if let Some((operation, _)) = options["before"].as_str().and_then(|point| point.rsplit_once(" @")) {
            let mut anywhere = step.clone();
            anywhere.faults[0].options["before"] = operation.into();
            push(format!("{} from any caller", label(step)), changed(anywhere));
        }
    }
    let round = |step: &StepPlan| StepPlan {
        at: step.at.map(rounded),
        lasts: rounded(step.lasts).max(GRAIN),
        ..step.clone()
    };
    let schedule: Vec<StepPlan> = plan.schedule.iter().map(round).collect();
    if schedule != plan.schedule || rounded(plan.time_limit) != plan.time_limit {
        push(
            "round times".into(),
            RunPlan { schedule, time_limit: rounded(plan.time_limit).max(GRAIN), ..plan.clone() },
        );
    }
    if !plan.simulation().branches.is_empty() {
        push(UNBRANCHED.into(), unbranched(plan));
    }
    all
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_mix_is_taken_apart() {
        let mix = Choice { options: json!({"of": ["bank", {"lock": {"keys": 2}}]}), ..Choice::named("mix") };
        let lock = Choice { options: json!({"keys": 2}), ..Choice::named("lock") };
        assert_eq!(parts(&mix), [Choice::named("bank"), lock]);
    }
}
