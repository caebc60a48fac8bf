//! Draws the size of a run: nodes, length, rate, clients, and the pace of its faults.
//!
//! Starting and restarting nodes costs about as much as a few thousand operations. So moderate loads are likely, and
//! small clusters, which are cheap.

use std::time::Duration;

use squall_campaign::campaign::{Rate, RunPlan, Timing};
use squall_engine::described::OWN;

use super::dice::Dice;
use super::fixed::Open;
use super::request::{AFFORDABLE, BRIEF, NEEDED, SIZE, START, SUSTAINED, WORK};
use super::scenario::Scenario;
use super::steps::share;
use super::{saturation, timeouts};

/// Sizes of a cluster, with weights, unless the target declares its own.
const NODES: [(u32, u32); 3] = [(1, 5), (3, 10), (5, 1)];
/// Keeps weights apart that are divided by a size.
const WEIGHT_SCALE: u32 = 600;
/// The fewest operations for each part of a mix, which would otherwise test too little for a verdict.
const OPERATIONS_OF_PART: u64 = 100;
/// A brief run has this part of the usual length and operations.
const BRIEF_DIVISOR: u64 = 4;
/// The fewest operations of a run whose system cannot afford or sustain more.
const OPERATIONS_MIN: u64 = 50;
/// The time in which each of the four kinds of change of members gets its turn.
const SECONDS_OF_CHANGES: u64 = 32;
/// The most clients of a run. The simulation has addresses for a few more.
const WORKERS_MAX: u32 = 120;

/// The weighted sizes of a run.
struct Sizes {
    /// Lengths of the main phase.
    seconds: &'static [(u64, u32)],
    /// Operations in the main phase.
    operations: &'static [(u64, u32)],
    /// Clients for each node and each part of the workload.
    clients: &'static [(u32, u32)],
}

impl Sizes {
    fn of(scenario: Scenario, timeouts: bool, is_replicated: bool) -> Sizes {
        // The shortest run packs its operations so densely that they overlap.
        let random = Sizes {
            seconds: &[(2, 3), (6, 4), (12, 4), (24, 1)],
            operations: &[(150, 8), (400, 26), (1200, 24), (6000, 2)],
            clients: &[(2, 4), (4, 3), (10, 2)],
        };
        // A scenario spends its time on faults instead of operations. Waiting is cheap in a simulation.
        let long = Sizes {
            seconds: &[(12, 1), (24, 3), (48, 1)],
            operations: &[(400, 2), (1200, 1)],
            clients: &[(2, 3), (4, 1)],
        };
        match (scenario, timeouts) {
            (Scenario::Random, false) => random,
            (Scenario::Random, true) => Sizes { seconds: &[(12, 1), (24, 1)], ..random },
            // Each client holds one lease or session, which it must renew in time.
            (Scenario::Takeovers, true) => {
                Sizes { operations: &[(1200, 1)], clients: &[(4, 1), (10, 3)], ..long }
            }
            (Scenario::Races, _) => {
                Sizes { seconds: &[(2, 1), (6, 1)], operations: &[(1200, 1)], clients: &[(4, 1), (10, 1)] }
            }
            (Scenario::Dense, _) => Sizes {
                seconds: &[(2, 1), (4, 1)],
                operations: &[(3000, 2), (6000, 1)],
                clients: &[(2, 1), (4, 2), (10, 1)],
            },
            (Scenario::Filled, _) => {
                Sizes { seconds: &[(12, 1)], operations: &[(6000, 2), (16000, 1)], ..long }
            }
            // Only the writes of many clients together span several sectors.
            (Scenario::Tears, _) => Sizes {
                seconds: &[(12, 2), (24, 1)],
                operations: &[(400, 1), (1200, 1), (3000, 2)],
                clients: &[(2, 1), (10, 3)],
            },
            // The clients of a leader that was cut off wait for their timeout, and the next leader needs writes too.
            (Scenario::Elections, _) => {
                Sizes { seconds: &[(24, 1)], operations: &[(3000, 1)], clients: &[(20, 1), (40, 1)] }
            }
            (Scenario::Membership, _) => Sizes { seconds: &[(SECONDS_OF_CHANGES, 1)], ..long },
            (Scenario::Errors, _) if is_replicated => Sizes {
                seconds: &[(12, 2), (24, 1)],
                operations: &[(1200, 1), (3000, 2)],
                clients: &[(4, 1), (10, 1)],
            },
            (Scenario::Errors | Scenario::Inputs, _) => Sizes { seconds: &[(12, 2), (24, 1)], ..long },
            (Scenario::Blackout, _) => Sizes { seconds: &[(24, 1)], operations: &[(800, 1)], ..long },
            (Scenario::Requests, _) => Sizes { seconds: &[(24, 1)], operations: &[(200, 1)], ..long },
            (Scenario::Timeouts, _) => {
                Sizes { seconds: &[(12, 1), (24, 2)], clients: random.clients, ..long }
            }
            (Scenario::Saturated, _) => Sizes {
                seconds: &[(1, 1)],
                operations: &[(6000, 2), (12_000, 1)],
                clients: &[(2, 1), (4, 3), (10, 2)],
            },
            _ => long,
        }
    }
}

/// `declared` are the target's own sizes, and `least` is the size that the user's faults and workload need.
pub(super) fn nodes(declared: &[u32], least: u32, dice: &mut Dice<'_>) -> Option<u32> {
    let mut sizes =
        if declared.is_empty() { NODES.to_vec() } else { declared.iter().map(|n| (*n, 1)).collect() };
    // A hunt that counts processor time takes the weights as shares of that. Single nodes would otherwise get a tenth of it,
    // although they show the bugs of storage several times as fast.
    if dice.given::<u64>(AFFORDABLE).is_some() {
        sizes
            .iter_mut()
            .for_each(|(nodes, weight)| *weight = (*weight * WEIGHT_SCALE).div_ceil((*nodes).max(1)));
    }
    let enough: Vec<_> = sizes.iter().copied().filter(|(nodes, _)| *nodes >= least).collect();
    dice.pick("nodes", if enough.is_empty() { &sizes } else { &enough })
}

const START_SECONDS_MAX: u64 = 15;

/// Sets what is `open` in a plan whose clients use this many nodes, and whose workload has this many parts and perhaps
/// checks `timeouts`.
pub(super) fn draw(
    plan: &mut RunPlan,
    open: &Open,
    (nodes, parts): (u32, u32),
    (scenario, timeouts): (Scenario, bool),
    dice: &mut Dice<'_>,
) -> Option<()> {
    let sizes = Sizes::of(scenario, timeouts, nodes > 1);
    let divisor = if dice.given::<String>(SIZE).is_some_and(|size| size == BRIEF) && open.has("time_limit") {
        BRIEF_DIVISOR
    } else {
        1
    };
    if open.has("time_limit") {
        let seconds = dice.pick("seconds", sizes.seconds)?;
        plan.time_limit =
            Duration::from_secs((seconds / divisor).max(seconds.min(fewest_seconds(scenario, timeouts))));
        // The restarts of a blackout are a fifth of the run apart, and the nodes must serve between them.
        plan.time_limit += 5 * Duration::from_secs(dice.given(START).unwrap_or(0).min(START_SECONDS_MAX));
        if scenario == Scenario::Timeouts {
            plan.time_limit =
                plan.time_limit.max(timeouts::timeout(dice)? * if divisor == 1 { 6 } else { 2 });
        }
    }
    if open.has("rate") {
        let drawn = (dice.pick("operations", sizes.operations)? / divisor).max(
            if scenario == Scenario::Requests { OPERATIONS_MIN } else { OPERATIONS_OF_PART }
                * u64::from(parts),
        );
        let operations = drawn.min(most_operations(plan, dice).max(OPERATIONS_MIN * u64::from(parts)));
        let operations = operations.max(dice.given(NEEDED).unwrap_or(0));
        if scenario == Scenario::Saturated {
            plan.time_limit = saturation::length(operations, dice)?;
            plan.warm_up = share(plan.time_limit, 0.1);
        }
        plan.rate = Rate(Some((operations as f64 / plan.time_limit.as_secs_f64()).ceil()));
    }
    if open.has("concurrency") {
        // A single node gets more, because nothing is concurrent with too few clients.
        let each = dice.pick("clients", sizes.clients)? * if nodes == 1 { 2 } else { 1 };
        let block = nodes * parts;
        plan.workers = (block * each.min(WORKERS_MAX / block).max(1)).min(WORKERS_MAX);
    }
    if open.has("timing") && scenario == Scenario::Random {
        let ms = Duration::from_millis;
        let fits = |seconds| u32::from(plan.time_limit.as_secs() >= seconds);
        let paces = [("quick", 1), ("medium", fits(3)), ("slow", fits(5) * if timeouts { 5 } else { 1 })];
        let (on, off, min, max) = match dice.pick("pace", &paces)? {
            // Many crashes, each of which may hit a narrow window.
            "quick" => (200, 500, 50, 1500),
            "medium" => (1000, 1200, 400, 4000),
            // Long enough for elections, sessions and leases to time out.
            _ => (3000, 1800, 2600, 6000),
        };
        plan.timing = Timing { on: ms(on), off: ms(off), min: ms(min), max: ms(max) };
    }
    Some(())
}

/// The length below which a scenario would not get through one of its rounds.
fn fewest_seconds(scenario: Scenario, timeouts: bool) -> u64 {
    match scenario {
        // Waiting costs little, and a shorter run would try only one kind of change.
        Scenario::Membership => SECONDS_OF_CHANGES,
        _ if timeouts => 12,
        Scenario::Takeovers | Scenario::Rotation | Scenario::Elections => 8,
        Scenario::Random => 5,
        Scenario::Races | Scenario::Dense => 1,
        _ => 3,
    }
}

/// A backlog that outlasts the recovery would convict an application of what is only overload.
fn most_operations(plan: &RunPlan, dice: &mut Dice<'_>) -> u64 {
    let time = (plan.time_limit / 2 + plan.recovery_limit / 4).as_secs();
    let sustained = (plan.workload.name == OWN)
        .then(|| dice.given::<u64>(SUSTAINED))
        .flatten()
        .map(|rate| rate.saturating_mul(time));
    let shared = dice.given::<u64>(WORK).map(|work| work / u64::from(plan.nodes.max(1)));
    sustained.into_iter().chain(dice.given(AFFORDABLE)).chain(shared).min().unwrap_or(u64::MAX)
}
