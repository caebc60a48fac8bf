//! Generates smaller variants of a run, the most promising first, without executing them.

use std::path::PathBuf;
use std::time::Duration;

use serde_json::json;
use squall_campaign::Registry;
use squall_campaign::campaign::{RunPlan, StepPlan};
use squall_campaign::internal::descriptions;
use squall_nemesis::internal::for_fewer_nodes;

/// A smaller run and a description of the change.
#[derive(Debug)]
pub(crate) struct Candidate {
    /// A description of the change, for progress output.
    pub what: String,
    /// The smaller plan.
    pub plan: RunPlan,
}

/// The lower bound when shortening a fault, the main phase or the time before the first fault.
const SHORTEST: Duration = Duration::from_millis(500);
/// The time to keep after the last fault. Anomalies rarely appear later.
const TAIL: Duration = Duration::from_secs(2);

/// All candidates that are valid with this registry.
pub(crate) fn candidates(plan: &RunPlan, registry: &Registry) -> Vec<Candidate> {
    let mut all = Vec::new();
    fewer_faults(plan, &mut all);
    less_time(plan, &mut all);
    fewer_nodes(plan, registry, &mut all);
    fewer_clients(plan, &mut all);
    fewer_keys(plan, &mut all);
    shorter_faults(plan, &mut all);
    let works = |c: &Candidate| {
        let spec = c.plan.spec(registry, PathBuf::new());
        spec.is_ok_and(|spec| squall_engine::run::check(&spec).is_ok())
            && c.plan.check_feasible(registry).is_ok()
    };
    all.retain(|c| works(c));
    all
}

fn push(all: &mut Vec<Candidate>, what: String, plan: RunPlan) {
    all.push(Candidate { what, plan });
}

/// Removes chunks of a half, a quarter, … of the faults (Zeller and Hildebrandt's delta debugging, 2002).
fn fewer_faults(plan: &RunPlan, all: &mut Vec<Candidate>) {
    let count = plan.schedule.len();
    let mut chunk = count.div_ceil(2);
    while chunk > 0 {
        for from in (0..count).step_by(chunk) {
            let gone = from..(from + chunk).min(count);
            let mut schedule = plan.schedule.clone();
            let kinds: Vec<String> =
                schedule.drain(gone).flat_map(|step| step.faults).map(|choice| choice.name).collect();
            push(all, format!("without {}", kinds.join(", ")), RunPlan { schedule, ..plan.clone() });
        }
        chunk /= 2;
    }
}

fn less_time(plan: &RunPlan, all: &mut Vec<Candidate>) {
    let last = plan.schedule.iter().map(|s| s.at.unwrap_or_default() + s.lasts).max().unwrap_or_default();
    let limit = (last + TAIL).min(plan.time_limit);
    if limit < plan.time_limit {
        let what = format!("a main phase of {:.1} s", limit.as_secs_f64());
        push(all, what, RunPlan { time_limit: limit, ..plan.clone() });
    }
    // Move the first fault to the start: the time before it rarely matters.
    let first = plan.schedule.iter().filter_map(|s| s.at).min().unwrap_or_default();
    if first > 2 * SHORTEST {
        let earlier = first - SHORTEST;
        let moved = |s: &StepPlan| StepPlan { at: s.at.map(|at| at - earlier), ..s.clone() };
        let schedule = plan.schedule.iter().map(moved).collect();
        let time_limit = plan.time_limit.saturating_sub(earlier).max(SHORTEST);
        let what = format!("{:.1} s earlier", earlier.as_secs_f64());
        push(all, what, RunPlan { schedule, time_limit, ..plan.clone() });
    }
    let warm_up = Duration::from_secs(1);
    if plan.warm_up > warm_up {
        push(all, "a warm-up of 1 s".into(), RunPlan { warm_up, ..plan.clone() });
    }
}

fn fewer_nodes(plan: &RunPlan, registry: &Registry, all: &mut Vec<Candidate>) {
    let allowed = descriptions(registry).nodes_needed(&plan.target)..plan.nodes;
    for nodes in [1, 3, 5, 7].into_iter().filter(|nodes| allowed.contains(nodes)) {
        let schedule: Option<Vec<StepPlan>> =
            plan.schedule.iter().map(|s| fitted(s, nodes as usize)).collect();
        if let Some(schedule) = schedule {
            let workers = plan.workers.min((plan.workers * nodes / plan.nodes).max(2));
            push(all, format!("{nodes} nodes"), RunPlan { nodes, workers, schedule, ..plan.clone() });
        }
    }
}

/// Adapts a step to a smaller cluster by dropping the removed nodes. Returns `None` if it cannot be adapted.
fn fitted(step: &StepPlan, nodes: usize) -> Option<StepPlan> {
    Some(StepPlan { plan: for_fewer_nodes(&step.plan, nodes)?, ..step.clone() })
}

fn fewer_clients(plan: &RunPlan, all: &mut Vec<Candidate>) {
    let workers = plan.workers / 2;
    if workers >= 2 {
        push(all, format!("{workers} clients"), RunPlan { workers, ..plan.clone() });
    }
}

/// Lowers the workload's `keys` option. If it has no such option, the candidate fails validation later.
fn fewer_keys(plan: &RunPlan, all: &mut Vec<Candidate>) {
    let now = plan.workload.options["keys"].as_u64();
    for keys in [1, 2, 4].into_iter().filter(|keys| now.is_none_or(|now| *keys < now)) {
        let mut workload = plan.workload.clone();
        if !workload.options.is_object() {
            workload.options = json!({});
        }
        workload.options["keys"] = keys.into();
        let what = if keys == 1 { "1 key".to_owned() } else { format!("{keys} keys") };
        push(all, what, RunPlan { workload, ..plan.clone() });
    }
}

fn shorter_faults(plan: &RunPlan, all: &mut Vec<Candidate>) {
    for (place, step) in plan.schedule.iter().enumerate() {
        let lasts = (step.lasts / 2).max(SHORTEST);
        if lasts < step.lasts {
            let mut schedule = plan.schedule.clone();
            schedule[place].lasts = lasts;
            let what = format!("`{}` for {:.1} s", step.faults[0].name, lasts.as_secs_f64());
            push(all, what, RunPlan { schedule, ..plan.clone() });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use squall_campaign::campaign::Campaign;

    fn plan(text: &str) -> RunPlan {
        Campaign::parse("c", text).unwrap().resolve(&Registry::default()).unwrap().remove(0)
    }

    const FIVE: &str = "nodes: 5\nschedule:\n  - {at: 4s, fault: kill, for: 3s, plan: {targets: one, nodes: [4]}}\n  - {at: 6s, fault: pause, for: 2s, plan: {targets: minority, nodes: [0, 1]}}\n";

    #[test]
    fn everything_gets_smaller_one_thing_at_a_time() {
        let plan = plan(FIVE);
        let said: Vec<String> = candidates(&plan, &Registry::default()).into_iter().map(|c| c.what).collect();
        // A step targets the fifth node, so there is no candidate with fewer nodes.
        for what in [
            "without kill",
            "without pause",
            "a main phase of 10.0 s",
            "3.5 s earlier",
            "5 clients",
            "1 key",
            "`kill` for 1.5 s",
        ] {
            assert!(said.iter().any(|s| s == what), "{what} is not among {said:?}");
        }
        assert!(!said.iter().any(|s| s.contains("nodes")), "{said:?}");
    }

    #[test]
    fn a_minority_stays_a_minority_of_fewer_nodes() {
        let mut plan = plan(FIVE);
        plan.schedule.remove(0);
        let all = candidates(&plan, &Registry::default());
        let three = all.iter().find(|c| c.what == "3 nodes").unwrap();
        assert_eq!(three.plan.schedule[0].plan["nodes"], json!([0]));
        assert_eq!(three.plan.workers, 6);
    }

    #[test]
    fn shrinking_comes_to_an_end() {
        let mut plan = plan(FIVE);
        let registry = Registry::default();
        let mut rounds = 0;
        while let Some(smaller) = candidates(&plan, &registry).into_iter().next() {
            plan = smaller.plan;
            rounds += 1;
            assert!(rounds < 100);
        }
        assert_eq!((plan.nodes, plan.workers, plan.schedule.len()), (1, 2, 0));
    }
}
