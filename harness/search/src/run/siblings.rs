//! What the failing and the passing variants of a run have in common: kinds of log lines, and calls that never return.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use squall_simulated::internal::{Blocked, Witnessed};

use super::logs;
use crate::run::logs::{mix, template};

/// How often each trait was seen, by the outcome of the run.
#[derive(Debug, Default)]
pub(crate) struct Siblings {
    pub failing: Counts,
    pub passing: Counts,
}

/// Runs, and how many of them had each trait.
#[derive(Debug, Default)]
pub(crate) struct Counts {
    pub runs: u32,
    traits: BTreeMap<u64, u32>,
}

impl Counts {
    pub fn add(&mut self, traits: &BTreeSet<u64>) {
        self.runs += 1;
        traits.iter().for_each(|it| *self.traits.entry(*it).or_default() += 1);
    }

    pub fn with(&self, it: u64) -> u32 {
        self.traits.get(&it).copied().unwrap_or(0)
    }

    fn share(&self, it: u64) -> f64 {
        f64::from(self.with(it)) / f64::from(self.runs.max(1))
    }
}

impl Siblings {
    /// How much more often failing runs have a trait than passing ones, from -1 to 1.
    pub fn contrast(&self, it: u64) -> f64 {
        self.failing.share(it) - self.passing.share(it)
    }

    /// Whether enough runs have passed to say that they lack a trait, and they do.
    pub fn is_only_in_failing(&self, it: u64) -> bool {
        self.passing.runs >= 3 && self.passing.with(it) == 0
    }
}

/// The traits of the run in `dir`. `None` if it was not witnessed, because it would seem to lack them.
pub(crate) fn traits(dir: &Path) -> Option<BTreeSet<u64>> {
    let mut all: BTreeSet<u64> = still_blocked(&Witnessed::of(dir)?).map(of_wait).collect();
    for log in logs::files(dir) {
        all.extend(String::from_utf8_lossy(&log.read()).lines().map(template));
    }
    Some(all)
}

/// The traits of the waits on connections with which the run in `dir` ends, each with the earliest time at which one began.
pub(crate) fn stuck(dir: &Path) -> BTreeMap<u64, u64> {
    let (witnessed, mut all) = (Witnessed::of(dir).unwrap_or_default(), BTreeMap::new());
    for wait in still_blocked(&witnessed).filter(|it| it.peer.is_some()) {
        all.entry(of_wait(wait)).and_modify(|since| *since = wait.since.min(*since)).or_insert(wait.since);
    }
    all
}

/// The waits that were seen at the last look that saw any.
pub(crate) fn still_blocked(witnessed: &Witnessed) -> impl Iterator<Item = &Blocked> {
    let last = witnessed.blocked.iter().map(|blocked| blocked.until).max();
    witnessed.blocked.iter().filter(move |blocked| Some(blocked.until) == last)
}

/// The trait of a wait. The port of a client differs from run to run.
pub(crate) fn of_wait(Blocked { program, call, peer, .. }: &Blocked) -> u64 {
    const EPHEMERAL: u16 = 32768;
    mix(5, format!("{program} {call} {:?}", peer.map(|(_, port)| port.min(EPHEMERAL))).as_bytes())
}
