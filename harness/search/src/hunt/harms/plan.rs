//! Turns a run that has passed into a short one with a harm.

use std::time::Duration;

use serde_json::json;
use squall_campaign::campaign::{Choice, Rate, RunPlan};
use squall_engine::described::COMMANDS;
use squall_nemesis::internal::{Lies, Sabotage};
use squall_reports::hunt::Harm;

/// The operations of a first try, the most in a second, and the bounds of its seconds.
const OPERATIONS: f64 = 100.0;
const RATE_MAX: f64 = 50.0;
const SECONDS: (f64, f64) = (2.0, 10.0);
/// All operations of an outage fail alike, and each may start a client program.
const RATE_WHILE_DOWN: f64 = 10.0;
/// The seconds of a first try with test commands, which have no rate.
const SECONDS_OF_COMMANDS: f64 = 4.0;
/// The share of the replies that are wrong. The others let a test get as far as its checks.
const SHARE_OF_LIES: f64 = 0.3;
/// Waiting for what the harm rules out only costs time.
const PATIENCE_WITH_LIES: Duration = Duration::from_secs(10);
const PATIENCE_WHILE_DOWN: Duration = Duration::from_secs(1);

/// Each attempt lies in another way, because each kind of test is blind to some.
pub(super) fn lies(sample: &RunPlan, attempt: usize) -> Lies {
    let any = Lies { share: SHARE_OF_LIES, at_end: SHARE_OF_LIES, only_values: false, by_one: false };
    let values = Lies { only_values: true, ..any };
    match (attempt, sample.workload.name == COMMANDS) {
        // A command that gets wrong answers is repeated for long, so the first try leaves the final ones alone.
        (0, true) => Lies { at_end: 0.0, ..values },
        (1, true) => Lies { at_end: 1.0, ..values },
        (2, true) => Lies { at_end: 1.0, by_one: true, ..values },
        (0, false) => Lies { at_end: 1.0, ..any },
        (1, false) => values,
        // A client whose operations break at any change still gets as far as its final checks.
        (2, false) => Lies { share: 0.0, at_end: 1.0, by_one: true, ..values },
        _ => any,
    }
}

/// Each further `attempt` with the same sample has another seed, and is longer. A kill may lose the writes of the last `age`.
pub(super) fn harmed(
    sample: &RunPlan,
    harm: Harm,
    attempt: usize,
    has_disks: bool,
    age: Option<Duration>,
) -> RunPlan {
    let has_commands = sample.workload.name == COMMANDS;
    let (sabotage, patience) = match harm {
        Harm::LostData => (Sabotage::LoseData, Duration::MAX),
        Harm::WrongAnswer => (Sabotage::Falsify(lies(sample, attempt)), PATIENCE_WITH_LIES),
        Harm::RepeatedRequest => (Sabotage::Repeat { has_disks }, Duration::MAX),
        Harm::Outage => (Sabotage::KeepDown, PATIENCE_WHILE_DOWN),
    };
    let rate = sample.rate.0.map_or(RATE_MAX, |rate| rate.min(RATE_MAX));
    let seconds =
        if has_commands { SECONDS_OF_COMMANDS } else { (OPERATIONS / rate).clamp(SECONDS.0, SECONDS.1) };
    let rate = if harm == Harm::Outage { rate.min(RATE_WHILE_DOWN) } else { rate };
    // Each of the two losses must take older writes than that.
    let longer =
        age.filter(|_| harm == Harm::LostData).map_or(seconds, |age| seconds + 4.0 * age.as_secs_f64());
    let (rate, seconds) = (rate.min((2.0 * rate * seconds / longer).ceil()), longer);
    let mut plan = RunPlan {
        name: format!("harm-{}", harm as usize),
        seed: sample.seed.wrapping_add(attempt as u64),
        rate: Rate(Some(rate)),
        time_limit: Duration::from_secs(seconds as u64 * (1 + attempt as u64)),
        recovery_limit: sample.recovery_limit.min(patience),
        faults: vec![Choice { options: json!(sabotage), ..Choice::named(Sabotage::NAME) }],
        schedule: Vec::new(),
        lanes: None,
        ..sample.clone()
    };
    // A client that waits for its next burst would miss a short harm.
    if let Some(options) = plan.workload.options.as_object_mut() {
        options.remove("bursts");
    }
    let mut options = plan.simulation();
    options.amendment = None;
    (options.branches, options.only_faults, options.only_operations) = (Vec::new(), None, None);
    plan.set_simulation(&options);
    plan
}
