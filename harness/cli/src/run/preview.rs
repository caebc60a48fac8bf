//! `squall run --check`: lists a campaign's runs without executing them.

use std::fmt::Write as _;
use std::time::Duration;

use serde::Serialize;
use squall_campaign::campaign::{Campaign, RunPlan};
use squall_campaign::internal::descriptions;
use squall_engine::described::{COMMANDS, HEALTH, OWN, tries_crash_states};
use squall_history::SCHEMA_VERSION;
use squall_reports::text::{counted, inert_lines};

use crate::Registry;
use crate::args::Format;
use crate::output::{print, print_json};

/// The approximate overhead per run: startup, healing and checking.
const OVERHEAD: Duration = Duration::from_secs(8);

#[derive(Serialize)]
struct Document<'a> {
    schema_version: u32,
    seconds: f64,
    runs: &'a [RunPlan],
}

/// Estimates the duration of these runs, `parallel` at a time.
pub(super) fn estimate(plans: &[RunPlan], parallel: u32) -> Duration {
    let all: Duration = plans.iter().map(|p| p.warm_up + p.time_limit + OVERHEAD).sum();
    all / parallel.max(1)
}

/// Formats a rounded duration, such as `40 s` or `2 h 5 min`.
pub(super) fn about(time: Duration) -> String {
    match time.as_secs() {
        seconds @ 0..100 => format!("{seconds} s"),
        seconds @ 100..6000 => format!("{} min", (seconds + 30) / 60),
        seconds => format!("{} h {} min", seconds / 3600, seconds % 3600 / 60),
    }
}

/// What a run does, and how it is checked.
fn settings(registry: &Registry, plan: &RunPlan) -> String {
    if registry.make_target(&plan.target.name, &plan.target.options).is_ok_and(|it| tries_crash_states(&*it))
    {
        return "`write` runs once, and `verify` checks each state in which a crash can leave its files"
            .to_owned();
    }
    let rate = plan.rate.0.map_or("an unlimited rate".to_owned(), |rate| format!("{rate}/s"));
    let clients = format!("{} at {rate}", counted(plan.workers.into(), "client"));
    let (load, checked) = match &*plan.workload.name {
        COMMANDS => (commands(registry, plan), "by their exit codes and test cases".to_owned()),
        HEALTH => ("no clients".to_owned(), "only for crashes and readiness".to_owned()),
        OWN => (clients, "by the client's own properties".to_owned()),
        _ => (clients, format!("as {}", plan.consistency)),
    };
    let (nodes, main, warm_up) =
        (counted(plan.nodes.into(), "node"), about(plan.time_limit), about(plan.warm_up));
    format!("{nodes}, {load}, {main} after {warm_up} of warm-up, checked {checked}")
}

/// Where the commands of a run come from.
fn commands(registry: &Registry, plan: &RunPlan) -> String {
    let described = descriptions(registry).of(&plan.target).ok().flatten();
    match described.as_ref().and_then(|it| it.system.test.as_ref()).map(|test| &test.found_on) {
        Some(roles) if !roles.is_empty() => format!("the test templates of `{}`", roles.join("`, `")),
        _ => "test commands".to_owned(),
    }
}

/// Says that the real run may differ, because a preview neither pulls nor builds images.
fn unseen_templates(registry: &Registry, campaign: &Campaign, plan: &RunPlan) -> Option<String> {
    let is_default = plan.workload.name == HEALTH && campaign.workloads.iter().all(|it| it.at.is_none());
    let described = descriptions(registry).of(&plan.target).ok().flatten().filter(|_| is_default)?;
    let roles = described.system.unsearched_roles(&plan.target.options);
    (!roles.is_empty()).then(|| {
        format!(
            "the images of `{}` are not on this machine; if they have test templates, those run by default",
            roles.join("`, `")
        )
    })
}

/// Prints the runs.
pub(super) fn preview(
    registry: &Registry,
    campaign: &Campaign,
    plans: &[RunPlan],
    format: Format,
) -> std::io::Result<()> {
    let time = estimate(plans, campaign.parallel);
    if format == Format::Json {
        let document = Document { schema_version: SCHEMA_VERSION, seconds: time.as_secs_f64(), runs: plans };
        return print_json(&document);
    }
    let mut out = String::new();
    let runs = counted(plans.len() as u64, "run");
    // How long crash states take depends on how many there are.
    let time = if campaign.tries_crash_states(registry) {
        String::new()
    } else {
        format!(", about {}", about(time))
    };
    let _ = writeln!(out, "{}: {runs}{time}, seed {}", campaign.name, campaign.seed);
    for plan in plans {
        let _ = writeln!(out, "  {}\n    {}, seed {}", plan.name, settings(registry, plan), plan.seed);
        for warning in plan.warnings.iter().chain(&unseen_templates(registry, campaign, plan)) {
            let _ = writeln!(out, "    {warning}");
        }
    }
    for target in &campaign.targets {
        if let Some(summary) =
            descriptions(registry).of(target).ok().flatten().and_then(|it| it.summary.clone())
        {
            let _ = write!(out, "\n{summary}");
        }
    }
    print(&format!("{}\n", inert_lines(&out)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_at_once_take_less_time() {
        let text = "time_limit: 50s\nwarm_up: 2s\nfaults: [none, kill]\n";
        let plans = Campaign::parse("c", text).unwrap().resolve(&Registry::default()).unwrap();
        assert_eq!(estimate(&plans, 1), Duration::from_secs(120));
        assert_eq!(estimate(&plans, 2), Duration::from_secs(60));
        assert_eq!([60, 123, 7500].map(|s| about(Duration::from_secs(s))), ["60 s", "2 min", "2 h 5 min"]);
    }
}
