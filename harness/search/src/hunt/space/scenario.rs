//! Scenarios: runs that repeat one kind of trouble from beginning to end.
//!
//! Independent choices rarely coincide. A bug that needs a crash inside a compaction while clients are quiet is met by
//! one random run in a thousand, which then has three crashes. A scenario makes such conditions come together, and
//! spreads the cost of starting the cluster over dozens of tries.

use std::fmt;
use std::time::Duration;

use serde_json::{Value as Json, json};
use squall_campaign::campaign::{RunPlan, StepPlan};

use super::dice::{Dice, SPECIAL};
use super::faults::{Faults, thread_schedules};
use super::request::{RESTARTS, SIZE};
use super::steps::{rounds, share, step};
use super::{errors, quorums, requests, saturation, storage, timeouts};

/// How long the same nodes keep crashing.
const ROUND_OF_CRASHES: Duration = Duration::from_secs(6);
/// The weight of all scenarios that are not special.
const USUAL_WEIGHT: f64 = 19.0;
/// The choice of whether a run has a scenario that release 075cb26 lacked, and the weight of all others.
const RECENT: (&str, f64) = ("recent_scenario", 36.0);
/// The choice of whether a role is cut off before it is stopped.
const BACKLOG: &str = "crashes.backlog";
/// How long the cluster has to settle between two takeovers.
const SETTLE: Duration = Duration::from_secs(2);

/// The pattern of a run's faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scenario {
    /// A few kinds of faults at random times.
    Random,
    /// Nodes crash again and again, at failpoints if possible.
    Crashes,
    /// Nodes leave and catch up in turns.
    Rotation,
    /// One leader after the other is away until it has been replaced, and comes back.
    Takeovers,
    /// Many operations overlap while threads are stalled and preempted.
    Races,
    /// One node after the other is removed and added again, often during a partition.
    Membership,
    /// One leader after the other is cut off right after its election, on slow links.
    Elections,
    /// Like `Crashes`, with torn writes.
    Tears,
    /// File operations of one node fail, and it is restarted.
    Errors,
    /// Thousands of transactions contend for keys that live briefly, without any fault.
    Dense,
    /// The store is filled with thousands of keys before it crashes.
    Filled,
    /// Clients send without a pause to a few objects, while threads are preempted.
    Saturated,
    /// Pauses and delays last just less or more than a timeout of the programs.
    Timeouts,
    /// Reads, opens, accepts or connects of one node fail.
    Inputs,
    /// Requests between roles, their connections or their names fail.
    Requests,
    /// All nodes of a role lose power under load, without any other fault.
    Blackout,
}

/// The shares of a guided hunt's time, in the order of their first runs: those that are cheap and find much come first.
pub(super) const SHARES: [(Scenario, u32); 16] = [
    (Scenario::Random, 16),
    (Scenario::Crashes, 12),
    (Scenario::Requests, 20),
    (Scenario::Rotation, 20),
    (Scenario::Saturated, 8),
    (Scenario::Timeouts, 6),
    (Scenario::Errors, 6),
    (Scenario::Tears, 4),
    (Scenario::Takeovers, 4),
    (Scenario::Elections, 5),
    (Scenario::Inputs, 3),
    (Scenario::Races, 3),
    (Scenario::Dense, 3),
    (Scenario::Membership, 10),
    (Scenario::Filled, 2),
    (Scenario::Blackout, 1),
];

/// The share of `takeovers` for a target that has leases or locks, whose bugs hardly another scenario shows.
pub(super) const TAKEOVERS_WITH_LEASES: u32 = 12;

/// Scenarios with their weights for plain seeds, which are 0 for those that a run cannot have.
type Weights = Vec<(Scenario, u32)>;

/// What a run's first workload needs of its scenario.
#[derive(Clone, Copy, Debug)]
pub(super) struct Load {
    pub checks_timeouts: bool,
    pub has_transactions: bool,
    /// Whether the hunt decides how many operations there are.
    pub has_rate: bool,
    /// The same, also for the operations of an application.
    pub can_saturate: bool,
}

impl fmt::Display for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Scenario::Random => "random",
            Scenario::Crashes => "crashes",
            Scenario::Rotation => "rotation",
            Scenario::Takeovers => "takeovers",
            Scenario::Races => "races",
            Scenario::Membership => "membership",
            Scenario::Elections => "elections",
            Scenario::Tears => "tears",
            Scenario::Errors => "errors",
            Scenario::Dense => "dense",
            Scenario::Filled => "filled",
            Scenario::Saturated => "saturated",
            Scenario::Timeouts => "timeouts",
            Scenario::Inputs => "inputs",
            Scenario::Requests => "requests",
            Scenario::Blackout => "blackout",
        })
    }
}

impl Scenario {
    /// The name of the choice.
    pub const CHOICE: &str = "scenario";

    /// Chooses among the scenarios that `faults` allow on this many replicas. `None` if the requested one is not among them.
    pub(super) fn draw(
        faults: &Faults<'_>,
        nodes: usize,
        load: Load,
        dice: &mut Dice<'_>,
    ) -> Option<Scenario> {
        let [usual, special, recent] =
            [Scenario::usual, Scenario::special, Scenario::recent].map(|of| of(faults, nodes, load));
        let total = |all: &Weights| f64::from(all.iter().map(|(_, weight)| weight).sum::<u32>());
        let of_special = if load.checks_timeouts { 0.0 } else { total(&special) };
        if dice.given::<String>(SIZE).is_some() {
            dice.chance(SPECIAL, 0.0);
            let name: String = dice.given(Scenario::CHOICE)?;
            let only_guided = [(Scenario::Blackout, u32::from(faults.has("power-loss")))];
            let special = special.iter().filter(|_| of_special > 0.0);
            let mut all = usual.iter().chain(special).chain(&recent).chain(&only_guided);
            let (wanted, _) = all.find(|(it, weight)| *weight > 0 && it.to_string() == name)?;
            return (!dice.prefers_another(wanted.misfit(load))).then_some(*wanted);
        }
        // Later scenarios replace a share of the other runs, so that the remaining seeds keep theirs.
        let is_special = !dice.is_older() && dice.chance(SPECIAL, of_special / (of_special + USUAL_WEIGHT));
        let is_recent = !dice.is_pinned_without(&[RECENT.0])
            && dice.chance(RECENT.0, total(&recent) / (total(&recent) + RECENT.1));
        dice.pick(
            Scenario::CHOICE,
            if is_recent {
                &recent
            } else if is_special {
                &special
            } else {
                &usual
            },
        )
    }

    /// How badly a workload suits it, from 0 to 1. Leases and sessions need long outages, and gain little from anything else.
    fn misfit(self, load: Load) -> f64 {
        match (self, load.checks_timeouts) {
            (Scenario::Takeovers, false) => 1.0,
            (Scenario::Crashes | Scenario::Rotation, true) => 0.6,
            (Scenario::Blackout, true) => 1.0,
            _ => 0.0,
        }
    }

    fn recent(faults: &Faults<'_>, nodes: usize, load: Load) -> Weights {
        let has_errors = faults.errors.is_empty() && errors::suit(faults, nodes) && !load.checks_timeouts;
        let only_stops = faults.has_only_stops();
        vec![
            (Scenario::Saturated, 3 * u32::from(load.can_saturate && !load.checks_timeouts)),
            (Scenario::Timeouts, 2 * u32::from(timeouts::suit(faults))),
            (Scenario::Errors, 2 * u32::from(has_errors)),
            (Scenario::Inputs, u32::from(faults.allows("failpoint-error") && !load.checks_timeouts)),
            (Scenario::Crashes, 8 * u32::from(only_stops)),
        ]
    }

    fn special(faults: &Faults<'_>, nodes: usize, load: Load) -> Weights {
        let is_single = nodes == 1;
        vec![
            (Scenario::Membership, 4 * u32::from(faults.has("membership"))),
            (Scenario::Elections, 3 * u32::from(faults.has("topple") && faults.has("delay"))),
            (Scenario::Tears, if is_single { 6 } else { 3 } * u32::from(faults.has("torn-write"))),
            (Scenario::Errors, 4 * u32::from(!faults.errors.is_empty())),
            (Scenario::Dense, 6 * u32::from(load.has_transactions && load.has_rate)),
            (
                Scenario::Filled,
                if is_single { 3 } else { 1 } * u32::from(load.has_rate && faults.has("kill")),
            ),
        ]
    }

    fn usual(faults: &Faults<'_>, nodes: usize, load: Load) -> Weights {
        let crashes = faults.has("crash-loop") || faults.has("failpoint-kill");
        let replicated = nodes >= 3 && ["partition", "pause", "kill"].iter().any(|way| faults.has(way));
        let [random, crashing, rotating, taking_over, racing] = match (nodes, load.checks_timeouts) {
            (..3, false) => [4, 9, 0, 0, 3],
            (..3, true) => [3, 1, 0, 0, 0],
            (_, false) => [5, 4, 8, 1, 1],
            (_, true) => [2, 1, 1, 6, 0],
        };
        vec![
            (Scenario::Random, random),
            (Scenario::Crashes, crashing * u32::from(crashes)),
            (Scenario::Rotation, rotating * u32::from(replicated && faults.has("rotate"))),
            (Scenario::Takeovers, taking_over * u32::from(replicated)),
            (Scenario::Races, racing * u32::from(faults.has("threads"))),
        ]
    }

    /// Lists the scenario among the choices of a run that could have no other.
    pub(super) fn record(self, dice: &mut Dice<'_>) -> Scenario {
        dice.pick(Scenario::CHOICE, &[(self, 1)]).unwrap_or(self)
    }

    /// The share of the runs whose clients pause between bursts, so that no later write covers what a fault did.
    pub fn share_of_bursts(self) -> f64 {
        match self {
            Scenario::Crashes | Scenario::Tears => 0.5,
            Scenario::Rotation => 0.2,
            _ => 0.0,
        }
    }

    /// Adds the scenario's own faults to the schedule.
    pub(super) fn schedule(self, faults: &Faults<'_>, plan: &mut RunPlan, dice: &mut Dice<'_>) -> Option<()> {
        match self {
            Scenario::Random | Scenario::Dense => Some(()),
            Scenario::Membership => quorums::membership(faults, plan, dice),
            Scenario::Elections => quorums::elections(plan, dice),
            Scenario::Tears => tears(faults, plan, dice),
            Scenario::Errors => errors::of_changes(faults, plan, dice),
            Scenario::Inputs => errors::of_inputs(faults, plan, dice),
            Scenario::Requests => requests::schedule(faults, plan, dice),
            Scenario::Timeouts => timeouts::schedule(faults, plan, dice),
            Scenario::Saturated => saturation::preempt(faults, plan, dice),
            Scenario::Filled => storage::late_crashes(faults, plan, dice),
            Scenario::Blackout => {
                storage::crash_all("power-loss", &[0.4, 0.9], plan);
                // A store may open its files in another way after a clean shutdown. The choice tells new recipes from stored ones.
                const STOPS: &str = "blackout.stops";
                if faults.has("stop") && !dice.is_pinned_without(&[STOPS]) && dice.chance(STOPS, 1.0) {
                    storage::crash_all("stop", &[0.6], plan);
                }
                Some(())
            }
            Scenario::Crashes => crashes(faults, plan, dice),
            Scenario::Rotation => rotation(faults, plan, dice),
            Scenario::Takeovers => takeovers(faults, plan, dice),
            Scenario::Races => {
                plan.schedule.push(thread_schedules(plan.time_limit));
                Some(())
            }
        }
    }
}

fn crashes(faults: &Faults<'_>, plan: &mut RunPlan, dice: &mut Dice<'_>) -> Option<()> {
    let is_requested = dice.given::<String>(SIZE).is_some();
    let sharp =
        faults.among([("failpoint-kill", 3), ("failpoint-power-loss", if is_requested { 3 } else { 1 })]);
    let targets: Vec<&str> =
        ["one", "all"].into_iter().chain(faults.scope.knows_leader().then_some("leader")).collect();
    if faults.has_only_stops() || faults.has("stop") && is_requested && dice.chance("crashes.graceful", 0.12)
    {
        // A store that saves only when it stops must not be killed for taking its time.
        let grace = if faults.has_only_stops() { "60s" } else { "5s" };
        let options = json!({ "targets": targets, "grace": grace });
        let may_queue = is_requested && faults.scope.role.is_some() && faults.has("partition");
        if may_queue && !dice.is_pinned_without(&[BACKLOG]) && dice.chance(BACKLOG, 0.7) {
            stop_with_a_backlog(options, plan);
            return Some(());
        }
        let every = SETTLE.min(plan.time_limit);
        let stop = step("stop", options, share(every, 0.25), share(every, 0.1));
        plan.schedule.push(StepPlan { every: Some(every), ..stop });
        return Some(());
    }
    let (way, options) = match dice.pick("crashes.by", &sharp) {
        Some(way) => {
            let every = dice.pick("crashes.every", &[("300ms", 1), ("1s", 1)])?;
            (way, rationed(json!({ "targets": targets, "every": every }), dice))
        }
        None => ("crash-loop", json!({ "targets": targets, "life": "4s" })),
    };
    plan.schedule.push(rounds(step(way, options, Duration::ZERO, ROUND_OF_CRASHES), plan.time_limit));
    Some(())
}

/// Stops a role while it is cut off from the others, so that it has work that it could not pass on. The links return before it
/// does, so a shutdown may wait for them, and a start may need them.
fn stop_with_a_backlog(options: Json, plan: &mut RunPlan) {
    let every = ROUND_OF_CRASHES.min(plan.time_limit);
    for (fault, options, at, lasts) in [("partition", json!({}), 0.1, 0.5), ("stop", options, 0.25, 0.4)] {
        let step = step(fault, options, share(every, at), share(every, lasts));
        plan.schedule.push(StepPlan { every: Some(every), ..step });
    }
}

/// The options of a failpoint, with fewer hits if restarts are expensive.
fn rationed(mut options: Json, dice: &mut Dice<'_>) -> Json {
    if let Some(times) = dice.given::<u32>(RESTARTS) {
        options["times"] = times.into();
    }
    options
}

fn tears(faults: &Faults<'_>, plan: &mut RunPlan, dice: &mut Dice<'_>) -> Option<()> {
    let mut options = json!({ "targets": ["one", "all"] });
    if !faults.has("failpoint-torn-write") {
        let tear =
            step("torn-write", options, Duration::ZERO, Duration::from_millis(200).min(plan.time_limit));
        plan.schedule.push(StepPlan { every: Some(SETTLE), ..tear });
        return Some(());
    }
    options["every"] = dice.pick("tears.every", &[("300ms", 1), ("1s", 1)])?.into();
    plan.schedule.push(rounds(
        step("failpoint-torn-write", rationed(options, dice), Duration::ZERO, ROUND_OF_CRASHES),
        plan.time_limit,
    ));
    Some(())
}

fn rotation(faults: &Faults<'_>, plan: &mut RunPlan, dice: &mut Dice<'_>) -> Option<()> {
    // A node that is cut off keeps its clients and its memory, and costs no restart.
    let ways = faults.among([("partition", 8), ("pause", 2), ("kill", 3), ("stop", 2), ("power-loss", 1)]);
    let mut by = vec![dice.pick("rotation.by", &ways)?];
    if dice.chance("rotation.mixed", 0.3) {
        by.extend(dice.pick("rotation.by2", &ways).filter(|way| !by.contains(way)));
    }
    let hold = dice.pick("rotation.hold", &[("500ms", 2), ("2s", 2), ("6s", 1)])?;
    let mut options = json!({ "by": by, "hold": hold, "interrupt": 0.0, "restart": 0.0 });
    let crashes = faults.among([("kill", 4), ("stop", 2), ("power-loss", 2)]);
    if let Some(crash) = dice.pick("rotation.crash", &crashes) {
        options["crash"] = crash.into();
        options["interrupt"] = dice.pick("rotation.interrupt", &[(0.0, 2), (0.3, 1), (0.7, 2)])?.into();
        options["restart"] = dice.pick("rotation.restart", &[(0.0, 2), (0.3, 2), (0.7, 1)])?.into();
    }
    plan.schedule.push(step("rotate", options, Duration::ZERO, plan.time_limit));
    Some(())
}

fn takeovers(faults: &Faults<'_>, plan: &mut RunPlan, dice: &mut Dice<'_>) -> Option<()> {
    let way = dice.pick("takeovers.by", &faults.among([("pause", 6), ("partition", 2), ("kill", 1)]))?;
    let lasts = Duration::from_secs(dice.pick("takeovers.seconds", &[(3, 4), (5, 1), (10, 1)])?);
    let options = match (way, faults.scope.knows_leader()) {
        ("partition", true) => json!({ "shapes": ["isolate-leader"] }),
        ("partition", false) => json!({ "shapes": ["isolate-one"] }),
        (_, true) => json!({ "targets": ["leader"] }),
        (_, false) => json!({ "targets": ["one"] }),
    };
    let lasts = lasts.min(plan.time_limit / 2);
    let mut takeover = step(way, options, (SETTLE / 2).min(plan.time_limit / 4), lasts);
    takeover.every = Some(lasts + SETTLE);
    plan.schedule.push(takeover);
    Some(())
}
