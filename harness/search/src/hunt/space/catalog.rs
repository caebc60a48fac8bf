//! The faults that a hunt may choose, and which of them a target and a provider support.
//!
//! Only faults that every correct system survives are listed. Those that can destroy acknowledged data, such as
//! `bit-flip`, and those that need the user's input, such as `upgrade`, are used only if the user names them.

use std::collections::BTreeSet;

use serde_json::Value as Json;
use squall_campaign::Registry;
use squall_campaign::campaign::Choice;
use squall_cluster::connections::LOST_REPLY;
use squall_cluster::{Capability, Provider, interception};
use squall_engine::described::{COMMANDS, HEALTH, OWN, roles};
use squall_engine::protocol::Target;

/// A kind of fault.
#[derive(Debug)]
pub(super) struct Kind {
    pub name: &'static str,
    /// How often it is drawn as a random fault; 0 for kinds that are used in other ways.
    pub weight: u32,
    /// The fewest nodes with which it has an effect, and which survive it.
    pub nodes_min: u32,
    /// Faults that it includes. A target that does not survive one of them is spared this kind too.
    pub includes: &'static [&'static str],
    /// Options to draw from, beside the defaults.
    variants: &'static [&'static str],
}

const fn kind(
    name: &'static str,
    weight: u32,
    nodes_min: u32,
    includes: &'static [&'static str],
    variants: &'static [&'static str],
) -> Kind {
    Kind { name, weight, nodes_min, includes, variants }
}

const LEADER: &str = "{targets: [leader]}";
const ONE: &str = "{targets: [one]}";
const ALL: &str = "{targets: [all]}";
const KILL: &[&str] = &["kill"];
const POWER: &[&str] = &["kill", "power-loss"];

#[rustfmt::skip]
const KINDS: [Kind; 29] = [
    kind("kill", 16, 1, &[], &[ONE, LEADER]),
    kind("partition", 12, 2, &[], &["{shapes: [isolate-leader]}", "{shapes: [isolate-one]}"]),
    kind("pause", 12, 2, &[], &[LEADER, LEADER]),
    kind("power-loss", 6, 1, KILL, &[ALL]),
    kind("torn-write", 4, 1, POWER, &[ALL]),
    kind("stop", 4, 1, KILL, &[ONE]),
    kind("clock", 4, 1, &[], &["{min_offset: 500ms, targets: [leader, one, all]}"]),
    kind("crash-loop", 3, 1, KILL, &["{life: 300ms}"]),
    kind("topple", 3, 3, &["partition"], &["{reigns: [0ms, 400ms, 2s]}"]),
    kind("membership", 3, 3, &[], &["{kinds: [shrink]}", "{kinds: [replace, rejoin, demote]}"]),
    kind("restart-all", 2, 2, KILL, &[]),
    kind("rolling-restart", 2, 2, &["kill", "stop"], &[]),
    kind("flap", 2, 2, &["partition"], &[]),
    kind("slow-disk", 2, 1, &[], &["{delay: 500ms, targets: [leader, one]}"]),
    kind("delay", 2, 2, &[], &["{mean: 300ms, jitter: 100ms}"]),
    kind("reset", 2, 2, &[], &[]),
    kind("loss", 1, 2, &[], &[]),
    kind("half-open", 1, 2, &[], &[]),
    kind("bandwidth", 1, 2, &[], &["{clients: true}"]),
    kind("disk-error", 1, 3, KILL, &[]),
    kind("disk-full", 1, 3, KILL, &[]),
    kind(LOST_REPLY, 12, 1, &["reset"], &[ALL]),
    kind("maintenance", 0, 1, &[], &[]),
    kind("rotate", 0, 3, &[], &["{by: [partition], interrupt: 0, restart: 0}", "{by: [kill]}"]),
    kind("threads", 0, 1, &[], &[]),
    kind("failpoint-kill", 0, 1, KILL, &[]),
    kind("failpoint-power-loss", 0, 1, POWER, &[]),
    kind("failpoint-stall", 0, 1, &["pause"], &[]),
    kind("failpoint-error", 0, 3, &["kill", "disk-error"], &[]),
];

/// The fewest nodes that make sense with this fault.
pub(super) fn nodes_min(fault: &str) -> u32 {
    KINDS.iter().find(|kind| kind.name == fault).map_or(1, |kind| kind.nodes_min)
}

/// A kind that the target and the provider support, with the options that they support.
#[derive(Debug)]
pub(super) struct Supported {
    pub kind: &'static Kind,
    pub variants: Vec<Choice>,
}

/// `missing` are the capabilities that the provider lacks on this machine.
pub(super) fn supported(
    registry: &Registry,
    provider: &dyn Provider,
    missing: &BTreeSet<Capability>,
    target: &dyn Target,
) -> Vec<Supported> {
    let fits = |choice: &Choice| {
        let made = registry.make_fault(&choice.name, &choice.options);
        made.is_ok_and(|fault| fault.needs().is_disjoint(missing) && fault.fits(target).is_ok())
    };
    // Faults that wait for a request or a system call would leave many runs of an idle system without a verdict.
    let has_no_load = target.described().is_some() && target.supports(HEALTH);
    let is_refused = |kind: &Kind| {
        let mut names = kind.includes.iter().chain([&kind.name]);
        // Only applications repeat requests. To a store, whose clients never do, a lost reply is one more reset.
        kind.name == LOST_REPLY
            && roles(target).is_empty()
            && !target.supports(OWN)
            && !target.supports(COMMANDS)
            || has_no_load && (kind.name == LOST_REPLY || kind.name.starts_with("failpoint-"))
            || interception::refusal(provider, kind.name).is_some()
            || names.any(|name| target.refuses(name).is_some())
    };
    let mut all = Vec::new();
    for kind in KINDS.iter().filter(|kind| !is_refused(kind)) {
        let others = kind.variants.iter().filter_map(|text| serde_yaml::from_str(text).ok());
        let options = [Json::Null].into_iter().chain(others);
        let choices = options.map(|options| Choice { options, ..Choice::named(kind.name) });
        // Without a known leader, a fault that aims at it would only repeat the variant for one node.
        let aims = |choice: &Choice| {
            target.status().is_some() || choice.options["targets"] != serde_json::json!(["leader"])
        };
        let variants: Vec<Choice> = choices.filter(fits).filter(aims).collect();
        if !variants.is_empty() {
            all.push(Supported { kind, variants });
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    // `supported` drops what it cannot build, so a typo in the table would go unnoticed.
    #[test]
    fn every_variant_is_a_valid_fault() {
        let registry = Registry::default();
        for kind in &KINDS {
            for text in kind.variants.iter().chain(&["null"]) {
                let options: Json = serde_yaml::from_str(text).unwrap();
                registry.make_fault(kind.name, &options).unwrap();
            }
        }
    }
}
