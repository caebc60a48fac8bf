//! Writes a resolved run as a standalone campaign file.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::Context as _;
use serde_json::{Value as Json, json};
use squall_campaign::campaign::{Campaign, Choice, RunPlan, StepPlan};
use squall_campaign::{Refused, Registry};
use squall_engine::units::format_duration;

use super::flow::{flow, pairs};
use crate::run::stored::{AnomalyType, has_roles};

/// How the file begins.
pub(crate) const HEADING: &str = "# The smallest campaign that was found to fail";

/// Renders the campaign, without the values that are defaults. It expects the anomalies in `goal`.
pub(crate) fn campaign(
    plan: &RunPlan,
    goal: &BTreeSet<AnomalyType>,
    tries: (u32, u32),
    registry: &Registry,
) -> anyhow::Result<String> {
    let (plan, mut workload) = (&plan.with_absolute_paths(), plan.workload.clone());
    let nodes = (!has_roles(plan, registry)).then_some(plan.nodes);
    let short = render((plan, nodes), &workload, goal, tries);
    if first_plan(&short, registry).is_ok_and(|read| read.consistency == plan.consistency) {
        return Ok(short);
    }
    workload.options["consistency"] = plan.consistency.clone().into();
    Ok(render((plan, nodes), &workload, goal, tries))
}

fn render(
    (plan, nodes): (&RunPlan, Option<u32>),
    workload: &Choice,
    goal: &BTreeSet<AnomalyType>,
    (found, times): (u32, u32),
) -> String {
    let anomalies: BTreeSet<&String> = goal.iter().map(|(_, kind)| kind).collect();
    let mut expect = json!({ "invalid": anomalies });
    if found < times {
        // The failure is intermittent, so one failure among the repeats is enough.
        expect["at_least"] = format!("1 of {times}").into();
    }
    // The seed reproduces a run only on the same deterministic provider, and a provider's file names the cluster.
    let has_provider =
        plan.provider.kind().file.is_some() || plan.provider.make().is_ok_and(|p| p.is_deterministic());
    let default = Campaign::default();
    let op_timeout = if has_provider { &plan.provider } else { &default.provider }.kind().op_timeout;
    let unless = |value: Json, default: Json| (value != default).then_some(value);
    let time = |value: Duration, default: Duration| (value != default).then(|| format_duration(value).into());
    let rate =
        plan.rate.0.filter(|rate| rate.fract() == 0.0).map_or(json!(plan.rate), |rate| json!(rate as u64));
    let keys = [
        ("name", Some("smallest".into())),
        ("provider", has_provider.then(|| json!(plan.provider))),
        ("start_time", plan.provider.start_time().filter(|_| !has_provider).map(Json::from)),
        ("seed", Some(plan.seed.into())),
        ("targets", Some(json!([choice(&plan.target)]))),
        ("nodes", nodes.map(Json::from)),
        ("workloads", Some(json!([choice(workload)]))),
        ("concurrency", unless(plan.workers.into(), default.concurrency.workers(plan.nodes).into())),
        ("rate", (plan.rate != default.rate).then_some(rate)),
        ("warm_up", time(plan.warm_up, default.warm_up)),
        ("time_limit", time(plan.time_limit, default.time_limit)),
        ("op_timeout", time(plan.op_timeout, op_timeout)),
        ("ready_limit", time(plan.ready_limit, default.ready_limit)),
        ("recovery_limit", time(plan.recovery_limit, default.recovery_limit)),
        ("watchdog", plan.watchdog.map(|delay| format_duration(delay).into())),
        ("liveness", unless(json!(plan.liveness), json!(default.liveness))),
    ];
    let mut lines = vec![format!("{HEADING}: in {found} of {times} tries.")];
    lines.extend(keys.into_iter().filter_map(|(key, value)| Some(format!("{key}: {}", flow(&value?)))));
    lines.extend(plan.schedule.first().map(|_| "schedule:".to_owned()));
    lines.extend(plan.schedule.iter().map(|it| format!("  - {}", step(it))));
    format!("{}\nexpect: {}\n", lines.join("\n"), flow(&expect))
}

/// A rendered campaign whose target has the path `name`.
pub(crate) fn with_target(campaign: &str, target: &Choice, name: &str) -> String {
    let moved =
        format!("targets: {}", flow(&json!([choice(&Choice { name: name.to_owned(), ..target.clone() })])));
    campaign
        .lines()
        .map(|line| format!("{}\n", if line.starts_with("targets: ") { moved.as_str() } else { line }))
        .collect()
}

/// The plan as it will be read back from the written file, including its name.
pub(crate) fn as_written(
    plan: &RunPlan,
    goal: &BTreeSet<AnomalyType>,
    registry: &Registry,
) -> anyhow::Result<RunPlan> {
    first_plan(&campaign(plan, goal, (1, 1), registry)?, registry)
}

fn first_plan(text: &str, registry: &Registry) -> anyhow::Result<RunPlan> {
    let plans = Campaign::parse("the smaller campaign", text).map_err(Refused::from)?.resolve(registry)?;
    plans.into_iter().next().context("a campaign has no run")
}

fn choice(choice: &Choice) -> Json {
    match choice.options.as_object().is_some_and(|options| !options.is_empty()) {
        true => json!({ &choice.name: choice.options }),
        false => choice.name.clone().into(),
    }
}

fn step(step: &StepPlan) -> String {
    let (fault, on) = match &step.faults[..] {
        [only] => {
            let mut only = only.clone();
            let on = only.options.as_object_mut().and_then(|options| options.remove("on"));
            (choice(&only), on)
        }
        several => (several.iter().map(choice).collect(), None),
    };
    let keys = [
        ("at", step.at.map(|at| format_duration(at).into())),
        ("after", step.after.as_ref().map(|after| json!(after))),
        ("times", step.after.as_ref().map(|_| step.times.into())),
        ("fault", Some(fault)),
        ("on", on),
        ("for", Some(format_duration(step.lasts).into())),
        ("plan", (!step.plan.is_empty()).then(|| step.plan.clone().into())),
    ];
    pairs(keys.iter().filter_map(|(key, value)| Some((*key, value.as_ref()?))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_is_read_back_as_the_same_run() {
        let text = "seed: 9\nwatchdog: 1s\nready_limit: 5min\nrecovery_limit: 7s\nliveness: warn\nnodes: 3\nconcurrency: 4\ntargets: [{raftkv: {unsafe_reads: true}}]\nworkloads: [{register: {keys: 2}}]\nschedule:\n  - {at: 1500ms, fault: {partition: {shapes: [isolate-leader]}}, for: 2s, plan: {outwards: true}}\n  - {after: {ok_operations: 7, delay: 20ms}, fault: kill, for: 1s, times: 2}\n";
        let registry = Registry::default();
        let plan = Campaign::parse("a", text).unwrap().resolve(&registry).unwrap().remove(0);
        let goal = [("linearizable".to_owned(), "nonlinearizable".to_owned())].into();
        let written = campaign(&plan, &goal, (3, 3), &registry).unwrap();
        assert!(written.starts_with("# ") && written.contains("3 of 3"));
        let again = Campaign::parse("b", &written).unwrap().resolve(&registry).unwrap().remove(0);
        assert_eq!(
            (&again.schedule, &again.target, &again.workload),
            (&plan.schedule, &plan.target, &plan.workload)
        );
        assert_eq!((again.seed, again.nodes, again.workers), (plan.seed, plan.nodes, plan.workers));
        let limits = |plan: &RunPlan| (plan.watchdog, plan.ready_limit, plan.recovery_limit, plan.liveness);
        assert_eq!(limits(&again), limits(&plan));
        let sometimes = campaign(&plan, &goal, (1, 3), &registry).unwrap();
        let plans = Campaign::parse("b", &sometimes).unwrap().resolve(&registry).unwrap();
        assert_eq!(plans.len(), 3, "{sometimes}");
    }
}
