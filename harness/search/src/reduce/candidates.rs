//! Generates smaller variants of a run, the most promising first, without executing them.

use std::path::PathBuf;
use std::time::Duration;

use serde_json::{Value as Json, json};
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

/// The candidates for any provider. Only those that pass [`works`] can run.
pub(crate) fn candidates(plan: &RunPlan) -> Vec<Candidate> {
    let mut all = Vec::new();
    fewer_faults(plan, &mut all);
    less_time(plan, &mut all);
    fewer_nodes(plan, &mut all);
    fewer_clients(plan, &mut all);
    fewer_keys(plan, &mut all);
    shorter_faults(plan, &mut all);
    all
}

/// Whether a plan is valid with this registry.
pub(crate) fn works(plan: &RunPlan, registry: &Registry) -> bool {
    plan.nodes >= descriptions(registry).nodes_needed(&plan.target)
        && plan.spec(registry, PathBuf::new()).is_ok_and(|spec| squall_engine::run::check(&spec).is_ok())
        && plan.check_feasible(registry).is_ok()
}

/// A step in a few words.
pub(super) fn label(step: &StepPlan) -> String {
    format!("{} at {:.2} s", step.faults[0].name, step.at.unwrap_or_default().as_secs_f64())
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
            let more =
                if gone.len() > 1 { format!(" and the next {}", gone.len() - 1) } else { String::new() };
            schedule.drain(gone);
            push(
                all,
                format!("without {}{more}", label(&plan.schedule[from])),
                RunPlan { schedule, ..plan.clone() },
            );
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

fn fewer_nodes(plan: &RunPlan, all: &mut Vec<Candidate>) {
    for nodes in [1, 3, 5, 7].into_iter().filter(|nodes| *nodes < plan.nodes) {
        let mut named = Vec::new();
        let schedule: Option<Vec<StepPlan>> = plan
            .schedule
            .iter()
            .map(|s| renamed(fitted(s, nodes as usize)?, (plan.nodes, nodes), &mut named))
            .collect();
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

/// Gives the victims that a step names the first numbers, in the order of `named`. All nodes stay all, and a minority
/// stays one.
fn renamed(mut step: StepPlan, (before, nodes): (u32, u32), named: &mut Vec<Json>) -> Option<StepPlan> {
    let Some(on) = step.faults[0].options.get_mut("on") else { return Some(step) };
    let mut victims = on.as_array().cloned().unwrap_or_else(|| vec![on.clone()]);
    if victims
        .iter()
        .any(|it| it.as_str().and_then(|name| name.strip_prefix('n')?.parse::<u32>().ok()).is_none())
    {
        return Some(step);
    }
    if victims.len() == before as usize {
        *on = (1..=nodes).map(|number| format!("n{number}")).collect();
        return Some(step);
    }
    victims.truncate(
        if 2 * victims.len() < before as usize { (nodes - 1) / 2 } else { nodes - 1 }.max(1) as usize
    );
    for victim in &mut victims {
        if !named.contains(victim) {
            named.push(victim.clone());
        }
        *victim = format!("n{}", named.iter().position(|it| it == victim)? + 1).into();
    }
    *on = if victims.len() == 1 { victims.remove(0) } else { victims.into() };
    Some(step)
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
        let what = if keys == 1 { "1 key".to_owned() } else { format!("{keys} keys") };
        push(all, what, with_keys(plan, keys));
    }
}

pub(super) fn with_keys(plan: &RunPlan, keys: u64) -> RunPlan {
    let mut workload = plan.workload.clone();
    if !workload.options.is_object() {
        workload.options = json!({});
    }
    workload.options["keys"] = keys.into();
    RunPlan { workload, ..plan.clone() }
}

fn shorter_faults(plan: &RunPlan, all: &mut Vec<Candidate>) {
    for (place, step) in plan.schedule.iter().enumerate() {
        let lasts = (step.lasts / 2).max(SHORTEST);
        if lasts < step.lasts {
            let mut schedule = plan.schedule.clone();
            schedule[place].lasts = lasts;
            let what = format!("{} for {:.1} s", label(step), lasts.as_secs_f64());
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

    fn candidates(plan: &RunPlan, registry: &Registry) -> Vec<Candidate> {
        super::candidates(plan).into_iter().filter(|it| works(&it.plan, registry)).collect()
    }

    const FIVE: &str = "nodes: 5\nschedule:\n  - {at: 4s, fault: kill, for: 3s, plan: {targets: one, nodes: [4]}}\n  - {at: 6s, fault: pause, for: 2s, plan: {targets: minority, nodes: [0, 1]}}\n";

    #[test]
    fn everything_gets_smaller_one_thing_at_a_time() {
        let plan = plan(FIVE);
        let said: Vec<String> = candidates(&plan, &Registry::default()).into_iter().map(|c| c.what).collect();
        // A step targets the fifth node, so there is no candidate with fewer nodes.
        for what in [
            "without kill at 4.00 s",
            "without pause at 6.00 s",
            "a main phase of 10.0 s",
            "3.5 s earlier",
            "5 clients",
            "1 key",
            "kill at 4.00 s for 1.5 s",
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
