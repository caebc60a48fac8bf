//! The scenario that harms what roles ask of each other. A hunt's sweep says what.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use squall_campaign::campaign::{RunPlan, StepPlan};
use squall_cluster::connections::LOST_REPLY;
use squall_engine::described::OWN_FAULT;
use squall_facts::faults::Trait;

use super::dice::{Choices, Dice};
use super::faults::Faults;
use super::request::SWEEP;
use super::steps::{share, step};

/// So many failures in a row exhaust the usual three attempts.
const FIRST: u64 = 4;
/// An exchange of many requests gets to its last ones only at a low share.
const LOST_SHARES: [f64; 3] = [0.4, 0.1, 0.25];
const DNS_KINDS: [&str; 5] = ["not-found", "failure", "slow", "stale", "timeout"];

/// The faults of one run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Batch {
    pub fault: String,
    /// The options of each injection.
    pub each: Vec<Json>,
    /// How often they were tried before.
    pub round: u32,
    /// Whether each has its own part of the run. Together they would hit the same operations, and a failure that is handled
    /// would hide one that is not.
    pub takes_turns: bool,
}

impl Batch {
    pub fn of(choices: &Choices) -> Option<Batch> {
        serde_json::from_str(choices.get(SWEEP)?).ok()
    }
}

/// Without a batch, the run only looks at the requests.
pub(super) fn schedule(faults: &Faults<'_>, plan: &mut RunPlan, dice: &mut Dice<'_>) -> Option<()> {
    let (mut simulation, whole) = (plan.simulation(), plan.time_limit);
    simulation.observe_requests = true;
    plan.set_simulation(&simulation);
    let Some(Batch { fault, each, round, takes_turns }) = Batch::of(&dice.made) else {
        // On a real kernel only a fault starts the proxy, and a run without any would prove nothing.
        let is_observed = plan.simulation().observe_requests;
        let (fault, options) = match is_observed {
            true => ("delay", json!({ "mean": "5ms", "jitter": "5ms", "targets": ["all"], "clients": true })),
            false => ("slow-request", json!({ "delay": "5ms", "share": 1 })),
        };
        plan.schedule.extend(faults.allows(fault).then(|| step(fault, options, Duration::ZERO, whole)));
        return Some(());
    };
    (faults.allows(&fault) || fault.starts_with(OWN_FAULT)).then_some(())?;
    let turns = each.len() as f64;
    for (mut options, turn) in each.into_iter().zip(0..) {
        let (mut at, mut lasts, mut every) = (share(whole, 0.3), share(whole, 0.15), None);
        if Trait::Requests.is_of(&fault) {
            (at, lasts) = (share(whole, 0.15), share(whole, 0.85));
            if takes_turns && fault != "slow-request" {
                (at, lasts) =
                    (share(whole, 0.15 + 0.85 * f64::from(turn) / turns), share(whole, 0.8 / turns));
            }
            match round {
                _ if options.get("share").is_some() => {}
                // A delay outlasts a turn, so each takes another operation. More would hold up all clients.
                0 if fault == "slow-request" => {
                    options["nth"] = (if takes_turns { turn + 1 } else { 1 }).into()
                }
                0 => options["first"] = FIRST.into(),
                _ => options["share"] = dice.pick("requests.share", &[(0.1, 1), (0.3, 2), (0.6, 1)])?.into(),
            }
        } else if fault == LOST_REPLY {
            // Test commands may send only a dozen requests in a run.
            (at, lasts) = (share(whole, 0.15), share(whole, 0.7));
            options["share"] = LOST_SHARES[round as usize % LOST_SHARES.len()].into();
        } else if fault == "dns" {
            (options["kinds"], lasts) =
                (DNS_KINDS[round as usize % DNS_KINDS.len()].into(), share(whole, 0.4));
        } else if fault.starts_with(OWN_FAULT) {
            every = Some(share(whole, 0.35));
        }
        if fault == "slow-request" {
            options["delay"] = format!("{}ms", share(whole, 0.55).as_millis()).into();
        }
        plan.schedule.push(StepPlan { every, ..step(&fault, options, at, lasts) });
    }
    Some(())
}
