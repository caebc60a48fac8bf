//! Scenarios in which system calls of one node fail.
//!
//! The node is restarted after each round, as an operator would do with a store that has stopped writing. That also shows
//! what only its memory had. It is the same node in all rounds, because one that has lost a write stays faulty.

use std::time::Duration;

use serde_json::{Map, Value as Json, json};
use squall_campaign::campaign::{RunPlan, StepPlan};
use squall_facts::faults::{INPUT_CALLS, is_on_socket};
use squall_nemesis::internal::hitting_one;

use super::dice::Dice;
use super::faults::Faults;
use super::request::CALL;
use super::steps::{share, step};
use super::storage::DOWN;

/// The faults that make file operations fail, with weights.
pub(super) const ERRORS: [(&str, u32); 3] = [("failpoint-error", 4), ("disk-error", 2), ("disk-full", 1)];
const ROUND: Duration = Duration::from_secs(3);

/// Whether one of so many replicas may get errors of its disk. One of two is neither alone nor a minority.
pub(super) fn suit(faults: &Faults<'_>, nodes: usize) -> bool {
    nodes != 2 && ERRORS.iter().any(|(name, _)| faults.allows(name))
}

/// Fails changes of files in the first half of each round.
pub(super) fn of_changes(faults: &Faults<'_>, plan: &mut RunPlan, dice: &mut Dice<'_>) -> Option<()> {
    let way = dice.pick("errors.by", &faults.allowed_among(ERRORS))?;
    let restart = dice.pick("errors.restart", &faults.among([("kill", 2), ("power-loss", 1)]))?;
    let victim = Victim::draw(faults, plan, dice);
    let mut options = json!({ "bounded": victim.has_peers });
    if way == "disk-error" {
        options["calls"] =
            json!(["write", "fsync", "create", "truncate", "fsync-folder", "rename", "remove"]);
    }
    for (begin, round) in rounds(plan.time_limit) {
        plan.schedule.push(victim.step(way, options.clone(), begin, share(round, 0.5)));
        plan.schedule.push(victim.step(
            restart,
            json!({}),
            begin + share(round, 0.8),
            DOWN.min(share(round, 0.1)),
        ));
    }
    Some(())
}

/// Fails one kind of call that changes nothing. A restart comes in the middle of that, because most reads and connections are
/// made then.
pub(super) fn of_inputs(faults: &Faults<'_>, plan: &mut RunPlan, dice: &mut Dice<'_>) -> Option<()> {
    let call: String =
        dice.given(CALL).or_else(|| dice.pick(CALL, &INPUT_CALLS.map(|it| (it.to_owned(), 1))))?;
    if !is_on_socket(&call) && !suit(faults, faults.scope.nodes(plan.nodes).len()) {
        return None;
    }
    let victim = Victim::draw(faults, plan, dice);
    let times = dice.pick("inputs.times", &[(1, 2), (4, 1)])?;
    let options = json!({ "before": call, "times": times, "every": "100ms", "bounded": victim.has_peers });
    for (begin, round) in rounds(plan.time_limit) {
        plan.schedule.push(victim.step("failpoint-error", options.clone(), begin, share(round, 0.25)));
        plan.schedule.push(victim.step("kill", json!({}), begin + share(round, 0.35), share(round, 0.05)));
        plan.schedule.push(victim.step(
            "failpoint-error",
            options.clone(),
            begin + share(round, 0.38),
            share(round, 0.3),
        ));
    }
    Some(())
}

/// The beginning and the length of each whole round in a run of this length.
fn rounds(length: Duration) -> impl Iterator<Item = (Duration, Duration)> {
    let round = ROUND.min(length);
    (0..length.as_millis() / round.as_millis().max(1)).map(move |number| (round * number as u32, round))
}

struct Victim {
    has_peers: bool,
    plan: Map<String, Json>,
}

impl Victim {
    fn draw(faults: &Faults<'_>, plan: &RunPlan, dice: &Dice<'_>) -> Victim {
        let nodes = faults.scope.nodes(plan.nodes);
        let (has_peers, node) = (nodes.len() > 1, nodes.start + dice.rng("errors.node").index(nodes.len()));
        Victim { has_peers, plan: if has_peers { hitting_one(node) } else { Map::new() } }
    }

    fn step(&self, fault: &str, mut options: Json, at: Duration, lasts: Duration) -> StepPlan {
        options["targets"] = json!([if self.has_peers { "one" } else { "all" }]);
        StepPlan { plan: self.plan.clone(), ..step(fault, options, at, lasts) }
    }
}
