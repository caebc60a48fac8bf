//! What runs have shown about a target: what each role does, which timeouts it has, and how much load it sustains.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use squall_engine::seed::Rng;
use squall_facts::faults::{INPUT_CALLS, is_on_socket};
use squall_reports::Operations;
use squall_simulated::SiteCount;
use squall_simulated::internal::Waits;

use super::layout::Layout;
use super::sites::{call_of, verb_of};
use super::space::{Hints, Scenario, Track};
use super::sweep::Sweep;

/// The runs after which a role is taken not to do what it has not done.
const RUNS_TO_KNOW: u64 = 2;
/// What is left of the weight of a track that seems pointless. Another option or a rare path may still give it a point.
const POINTLESS: f64 = 0.03;
/// The factor of a track that goes ahead of the rest of the first round.
const URGENT: f64 = 1.5;
/// The factor of the scenario `inputs` between its first run and the one that fails the last of the role's kinds of call.
const UNTRIED_CALLS: f64 = 5.0;
/// Shorter waits are polls and ticks.
const TIMEOUT_MIN_MILLIS: u64 = 50;
/// The timeouts of each node and run that are noted, and the most that are kept.
const TIMEOUTS: (usize, usize) = (4, 64);
/// The share of the runs that use a common timeout. An event loop shows only that of its nearest timer.
const SHARE_OF_GUESSES: f64 = 0.25;
/// The operations per second that an application is trusted with before any run has passed.
const FIRST_RATE: u64 = 6;
/// The processor seconds that the operations of a brief and of a full run may cost. A costly system gets more, because
/// most of what its small runs cost does not depend on their operations.
const LOAD_SECONDS: (f64, f64) = (3.0, 15.0);
/// From so many operations on, they are most of a run's cost.
const HEAVY_OPERATIONS: u64 = 1000;
/// Runs that lack a rare function grow by this factor, up to so many operations.
const GROWTH: (u64, u64) = (3, 1000);
/// A system is costly if its cheapest run takes more processor seconds.
const COSTLY_SECONDS: f64 = 1.5;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct Role {
    /// The verbs of its failpoints' calls.
    verbs: BTreeSet<String>,
    talks_to_nodes: bool,
    is_concurrent: bool,
    /// Its runs of the scenario `inputs`, which take its kinds of call in turns.
    runs_of_inputs: usize,
}

impl Role {
    fn input_calls(&self) -> Vec<&'static str> {
        INPUT_CALLS.into_iter().filter(|call| self.verbs.contains(*call)).collect()
    }

    fn next_input_call(&self) -> Option<String> {
        let calls = self.input_calls();
        Some(calls[self.runs_of_inputs.checked_rem(calls.len())?].to_owned())
    }

    fn changes_files(&self) -> bool {
        self.verbs.iter().any(|verb| !is_on_socket(verb) && !INPUT_CALLS.contains(&&**verb))
    }
}

/// What is known about one target.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Behaviour {
    /// The simulated runs with a verdict.
    runs: u64,
    roles: BTreeMap<String, Role>,
    /// Timeouts in milliseconds, each with the number of nodes and runs that had it.
    timeouts: BTreeMap<u64, u64>,
    /// Whether a run has had the scenario `timeouts`. A short hunt has only one, which must not be spent on a guess.
    has_tried_timeouts: bool,
    /// The highest throughput of a run that has passed.
    throughput: f64,
    /// Whether no check waits for work that operations leave behind.
    is_synchronous: bool,
    /// The operations that a run needs for a verdict, if one has had too few.
    needed: Option<u64>,
    /// Whether operations take longer than a run of the scenario `saturated`.
    is_slow: bool,
    /// The least processor seconds of a run, and of one of its operations.
    cheapest: Option<(f64, f64)>,
    /// The processor seconds of all runs with many operations, and the sum of their operations times their nodes.
    heavy: (f64, u64),
    /// The whole seconds that the quickest start has taken.
    start: Option<u64>,
    pub sweep: Sweep,
}

impl Behaviour {
    pub fn add_calls(&mut self, layout: &Layout, sites: &[SiteCount], waits: &[Waits]) {
        self.runs += u64::from(!waits.is_empty());
        for part in &layout.parts {
            let role = self.roles.entry(part.scope.clone()).or_default();
            for site in sites.iter().filter(|site| site.nodes.keys().any(|node| part.nodes.contains(node))) {
                role.verbs.insert(verb_of(&site.site).to_owned());
                role.talks_to_nodes |= call_of(&site.site) == "send node";
            }
            let mut own = waits.iter().filter(|it| it.node.is_some_and(|node| part.nodes.contains(&node)));
            role.is_concurrent |= part.nodes.len() > 1 || own.any(|it| it.is_concurrent);
        }
        for millis in waits.iter().flat_map(|it| peaks(&it.timeouts)) {
            if self.timeouts.len() < TIMEOUTS.1 || self.timeouts.contains_key(&millis) {
                *self.timeouts.entry(millis).or_default() += 1;
            }
        }
    }

    /// Learns from a run that has passed. It has a `throughput` only if a check waits for its backlog.
    pub fn add_throughput(&mut self, throughput: Option<f64>) {
        self.throughput = self.throughput.max(throughput.unwrap_or(0.0));
        self.is_synchronous = self.throughput == 0.0;
    }

    /// Learns that some function did not occur often enough among so many operations.
    pub fn add_shortage(&mut self, operations: u64) {
        self.needed = self.needed.max(rounded((operations * GROWTH.0).min(GROWTH.1) as f64));
    }

    /// The same for a run of `saturated`. If it has not even sent the operations that were due, more of them do not help.
    pub fn add_saturated_shortage(&mut self, operations: &Operations) {
        match operations.started < operations.offered / 2 {
            true => self.is_slow = true,
            false => self.add_shortage(operations.total()),
        }
    }

    /// What a later hunt may start from. Its roles can turn out to do more, and it measures load and costs anew.
    pub fn lasting(self) -> Behaviour {
        Behaviour { runs: self.runs, roles: self.roles, ..Behaviour::default() }
    }

    /// Counts a run when it begins, so that the one beside it gets another call.
    pub fn begin(&mut self, track: &Track) {
        self.has_tried_timeouts |= track.scenario == Scenario::Timeouts;
        if let (Scenario::Inputs, Some(role)) = (track.scenario, self.roles.get_mut(&track.role)) {
            role.runs_of_inputs += 1;
        }
    }

    pub fn add_start(&mut self, seconds: Option<u64>) {
        self.start = self.start.into_iter().chain(seconds).min();
    }

    pub fn add_cost(&mut self, cpu_seconds: f64, operations: u64, nodes: u32) {
        if operations >= HEAVY_OPERATIONS {
            self.heavy = (self.heavy.0 + cpu_seconds, self.heavy.1 + operations * u64::from(nodes));
        }
        let (run, each) = self.cheapest.unwrap_or((f64::MAX, f64::MAX));
        self.cheapest = Some((run.min(cpu_seconds), each.min(cpu_seconds / operations.max(1) as f64)));
    }

    pub fn is_costly(&self) -> bool {
        self.cheapest.is_some_and(|(run, _)| run > COSTLY_SECONDS)
    }

    /// The factor for the weight of a track.
    pub fn worth(&self, track: &Track) -> f64 {
        if track.scenario == Scenario::Requests && self.sweep.is_pointless()
            || track.scenario == Scenario::Saturated && self.is_slow
        {
            return POINTLESS;
        }
        if track.scenario == Scenario::Blackout {
            // A missing flush is the commonest bug of durability, and one run shows it.
            return match self.roles.get(&track.role) {
                // Only a simulation shows who writes.
                Some(role) if role.changes_files() || self.runs == 0 => URGENT,
                _ if self.runs >= RUNS_TO_KNOW => POINTLESS,
                _ => 1.0,
            };
        }
        let Some(role) = self.roles.get(&track.role).filter(|_| self.runs >= RUNS_TO_KNOW) else {
            return 1.0;
        };
        let has_point = match track.scenario {
            Scenario::Inputs if (1..role.input_calls().len()).contains(&role.runs_of_inputs) => {
                return UNTRIED_CALLS;
            }
            Scenario::Tears | Scenario::Errors | Scenario::Filled => role.changes_files(),
            Scenario::Elections => role.talks_to_nodes,
            Scenario::Races => role.is_concurrent,
            Scenario::Saturated | Scenario::Inputs | Scenario::Timeouts => !role.verbs.is_empty(),
            _ => true,
        };
        if has_point { 1.0 } else { POINTLESS }
    }

    pub fn hints(&self, track: &Track, rng: &mut Rng) -> Hints {
        let seconds = if track.is_brief { LOAD_SECONDS.0 } else { LOAD_SECONDS.1 };
        let mut timeouts = Vec::from_iter(&self.timeouts);
        timeouts.sort_by_key(|(_, count)| std::cmp::Reverse(**count));
        timeouts.truncate(2 * TIMEOUTS.0);
        let seconds = seconds * self.cheapest.map_or(1.0, |(run, _)| (run / COSTLY_SECONDS).max(1.0));
        Hints {
            sustained: (!self.is_synchronous).then(|| rounded(self.throughput).unwrap_or(FIRST_RATE)),
            affordable: self.cheapest.map(|(_, each)| rounded(seconds / each).unwrap_or(1)),
            // The cheapest operations may cost a tenth of the usual ones. Only a brief run can bear that error.
            work: (!track.is_brief && self.heavy.1 > 0)
                .then(|| rounded(seconds * self.heavy.1 as f64 / self.heavy.0))
                .flatten(),
            batch: (track.scenario == Scenario::Requests).then(|| self.sweep.next()).flatten(),
            needed: self.needed,
            start: self.start.filter(|it| *it > 0 && track.scenario == Scenario::Blackout),
            restarts: self.is_costly().then_some(if track.is_brief { 1 } else { 2 }),
            timeout: (!timeouts.is_empty() && !(self.has_tried_timeouts && rng.chance(SHARE_OF_GUESSES)))
                .then(|| *timeouts[rng.index(timeouts.len())].0),
            call: self.roles.get(&track.role).and_then(Role::next_input_call),
        }
    }
}

/// A positive number with one significant digit, so that the noise of a measurement rarely changes a plan.
fn rounded(number: f64) -> Option<u64> {
    let whole = number.ceil() as u64;
    let unit = 10_u64.pow(whole.checked_ilog10()?);
    Some(whole / unit * unit)
}

/// The commonest timeouts of a node. What is left of a timer takes all values below its length, so a configured one is round
/// and more frequent than the next higher values.
fn peaks(counts: &[(u64, u64)]) -> Vec<u64> {
    let is_peak = |&&(millis, count): &&(u64, u64)| {
        let is_round = millis.is_multiple_of(if millis < 1000 { 50 } else { 500 });
        let mut above = counts.iter().filter(|(other, _)| (millis + 1..=millis + millis / 5).contains(other));
        millis >= TIMEOUT_MIN_MILLIS && is_round && above.all(|(_, others)| count > 3 * others)
    };
    let mut peaks = Vec::from_iter(counts.iter().filter(is_peak));
    peaks.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    peaks.into_iter().take(TIMEOUTS.0).map(|(millis, _)| *millis).collect()
}

#[cfg(test)]
mod tests {
    use squall_engine::seed::Seed;

    use super::*;
    use crate::hunt::coverage::tests::{layout, site};

    fn track(role: &str, scenario: Scenario) -> Track {
        Track { target: 0, role: role.into(), scenario, is_brief: true, weight: 1.0 }
    }

    #[test]
    fn a_timer_that_runs_down_gives_only_its_length() {
        let counts = (1..=100).map(|steps| (steps * 10, if steps == 25 { 900 } else { 20 }));
        assert_eq!(peaks(&Vec::from_iter(counts)), [250, 1000]);
    }

    #[test]
    fn a_role_without_files_gets_hardly_any_torn_writes() {
        let (mut known, sites) =
            (Behaviour::default(), [site("send node", 0, 0), site("send node > write wal", 1, 0)]);
        let worth = |known: &Behaviour| ["app", "db"].map(|role| known.worth(&track(role, Scenario::Tears)));
        for _ in 0..RUNS_TO_KNOW {
            assert_eq!(worth(&known), [1.0, 1.0]);
            known.add_calls(&layout(), &sites, &[Waits::default()]);
        }
        assert_eq!(worth(&known), [POINTLESS, 1.0]);
    }

    #[test]
    fn each_kind_of_input_is_failed_once_before_any_is_repeated() {
        let (mut known, inputs) = (Behaviour::default(), track("db", Scenario::Inputs));
        let sites = ["accept", "open wal > read wal", "write wal"].map(|name| site(name, 1, 0));
        (0..RUNS_TO_KNOW).for_each(|_| known.add_calls(&layout(), &sites, &[Waits::default()]));
        for (call, worth) in [("read", 1.0), ("accept", UNTRIED_CALLS), ("read", 1.0)] {
            let hinted = known.hints(&inputs, &mut Seed(0).fault(0)).call;
            assert_eq!((hinted.as_deref(), known.worth(&inputs)), (Some(call), worth));
            known.begin(&inputs);
        }
    }

    #[test]
    fn a_full_run_is_sized_by_the_usual_cost_of_operations() {
        let (mut known, brief) = (Behaviour::default(), track("db", Scenario::Saturated));
        let full = Track { is_brief: false, ..brief.clone() };
        for (seconds, operations, nodes) in [(1.0, 4000, 1), (9.0, 100, 3), (9.0, 2000, 3)] {
            known.add_cost(seconds, operations, nodes);
        }
        let sizes = [brief, full].map(|it| known.hints(&it, &mut Seed(0).fault(0)));
        assert_eq!(
            sizes.map(|it| (it.affordable, it.work)),
            [(Some(10_000), None), (Some(60_000), Some(10_000))]
        );
    }

    #[test]
    fn slow_operations_make_saturation_pointless_and_no_run_larger() {
        for (started, expected) in [(20, (POINTLESS, None)), (100, (1.0, Some(300)))] {
            let (mut known, saturated) = (Behaviour::default(), track("db", Scenario::Saturated));
            known.add_saturated_shortage(&Operations {
                offered: 100,
                started,
                ok: started,
                ..Operations::default()
            });
            assert_eq!((known.worth(&saturated), known.needed), expected);
        }
    }

    #[test]
    fn the_load_grows_only_with_what_was_sustained() {
        let sustained = |throughputs: &[Option<f64>]| {
            let mut known = Behaviour::default();
            throughputs.iter().for_each(|it| known.add_throughput(*it));
            known.hints(&track("app", Scenario::Random), &mut Seed(0).fault(0)).sustained
        };
        assert_eq!(sustained(&[]), Some(FIRST_RATE));
        assert_eq!(sustained(&[Some(47.0), Some(3.0), None]), Some(40));
        assert_eq!(sustained(&[None]), None);
    }
}
