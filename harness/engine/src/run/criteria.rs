//! What a cluster must do again before it counts as recovered: whatever it has done for the workload before.
//!
//! The criteria come from the run itself, so a standby that never served, or an operation that never worked, is not held
//! against the system.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::odds::{Odds, names_a_failing_server, names_a_refusal};
use super::peers::{CONCLUSIVE, Peers, SUSPICIOUS};
use super::silences::Silences;
use super::stuck::{Draw, Reply, StuckKeys, Unanswered};
use crate::described::OWN;
use crate::operation::{Completion, Operation, Outcome};
use crate::stop::Stop;

/// An attempt has waited for something, and was not turned away, if it takes ten times as long as a success did before the faults, within
/// these bounds. A client may have its own short timeout.
const HANGING: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(1));

/// Something that a working cluster does, the most general first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Criterion {
    /// Some operation succeeds.
    Succeed,
    /// Some operation of a built-in workload that is not a read succeeds.
    Write,
    /// An operation that the client program defines succeeds, or has only its usual refusals for a long time.
    Answer(Arc<str>),
    /// A node serves, or has only the usual refusals. This is asked unless the nodes took turns before the first fault.
    Node(usize),
    /// A function succeeds on a node. This is asked only where several nodes serve it side by side, and it keeps failing or has not
    /// been tried since a restart.
    Function(usize, Arc<str>),
}

impl Criterion {
    /// The node that owes it, unless the whole cluster does.
    pub fn node(&self) -> Option<usize> {
        if let Criterion::Node(node) | Criterion::Function(node, _) = self { Some(*node) } else { None }
    }
}

/// The circumstances of an operation.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Attempt {
    pub node: usize,
    /// Tells the node's lives apart: it grows with each restart.
    pub life: u64,
    /// Whether no fault has begun yet.
    pub is_calm: bool,
    /// Whether none had begun at its start.
    pub began_calmly: bool,
    /// When the last fault ended, if none was active during the operation.
    pub quiet_since: Option<Instant>,
    /// Whether it may just have met a connection that a fault had closed.
    pub may_be_stale: bool,
    pub took: Duration,
    /// Whether its node belongs to the cluster, and has sound data.
    pub must_serve: bool,
    /// A client program's connection is dropped unless it has got a definite answer.
    pub keeps_connection: bool,
    /// Where an operation of a client program came from.
    pub draw: Option<Draw>,
}

/// The attempts at a criterion since it was last met.
#[derive(Clone, Debug, Default)]
pub(crate) struct Misses {
    pub count: u32,
    /// How many of them the system has refused itself.
    pub refused: u32,
    /// How many have failed without a timeout. Unlike `refused`, this includes all reads.
    declined: u32,
    pub timeouts: u32,
    /// How many have hung, whoever's timeout has ended them.
    pub hung: u32,
    /// Whether a function that works may fail this often in a row, as a rare compare-and-set or lookup does.
    pub may_be_chance: bool,
    /// Of the last one that was no usual refusal, if there is any: its error, and whether it was a refusal.
    pub last_error: String,
    pub is_last_refused: bool,
    /// Whether there was any since [`RecoveryCriteria::await_open`], and usual refusals have not made up for it.
    is_recent: bool,
    /// How many of the latest were usual refusals.
    usual: u32,
}

#[derive(Debug, Default)]
struct State {
    /// For each function of a client program.
    odds: BTreeMap<Arc<str>, Odds>,
    /// The criteria that were ever met.
    known: BTreeSet<Criterion>,
    /// Those of them that are not met now.
    open: BTreeMap<Criterion, Misses>,
    /// The criteria that some operation has missed.
    tried: BTreeSet<Criterion>,
    /// The nodes to which an operation was addressed before the first fault.
    asked: BTreeSet<usize>,
    /// The number and the total time of the successes among those.
    calm_successes: (u32, Duration),
    peers: Peers,
    peers_by_function: BTreeMap<Arc<str>, Peers>,
    /// Raised when no criterion is open. From when it is set, a criterion that was met stays met.
    all_met: Option<Stop>,
    silences: Silences,
    stuck: StuckKeys,
}

impl State {
    fn is_hanging(&self, took: Duration) -> bool {
        let (count, total) = self.calm_successes;
        took >= (total * 10).checked_div(count).unwrap_or_default().clamp(HANGING.0, HANGING.1)
    }

    /// The criteria of the nodes that keep failing, less likely than by `chance`, while several others serve.
    fn failing(&self, chance: f64) -> Vec<Criterion> {
        let functions = self
            .peers_by_function
            .iter()
            .flat_map(|(f, peers)| peers.failing(chance).map(|node| Criterion::Function(node, f.clone())));
        self.peers.failing(chance).map(Criterion::Node).chain(functions).collect()
    }
}

/// The criteria of a run's cluster.
#[derive(Debug, Default)]
pub(crate) struct RecoveryCriteria(Mutex<State>);

impl RecoveryCriteria {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes note of an operation.
    pub fn observe(&self, op: &Operation, completion: &Completion, attempt: Attempt) {
        let Attempt { node, is_calm, must_serve, keeps_connection, .. } = attempt;
        let is_ok = matches!(completion.outcome, Outcome::Ok(_));
        let meta = completion.meta.as_deref();
        let was_sent = meta.is_none_or(|meta| meta.row.as_deref() != Some(crate::scheduler::NO_CONNECTION));
        let error = meta.and_then(|meta| meta.error.as_deref()).unwrap_or_default();
        // A read also fails if it gets no answer.
        let is_refused = completion.outcome == Outcome::Fail && was_sent && !op.read_only;
        // Words only keep a stall from being a violation. They meet no criterion.
        let may_be_refused = was_sent && op.on == OWN && !is_ok && names_a_refusal(error);
        let state = &mut *self.state();
        let has_timed_out = meta.is_some_and(|meta| meta.row.as_deref() == Some("op-timeout"));
        let is_declined = completion.outcome == Outcome::Fail && was_sent && !has_timed_out;
        if was_sent && (must_serve || is_ok) {
            let is_own_outage = op.on == OWN && op.read_only && is_declined && !keeps_connection;
            let is_turned_away = op.on == OWN && !is_ok && names_a_failing_server(error, op);
            let is_silent =
                (completion.outcome == Outcome::Info || has_timed_out || is_own_outage || is_turned_away)
                    && !may_be_refused;
            state.silences.add(&op.f, attempt, is_silent.then_some(error));
            if is_silent && state.all_met.is_some() {
                state.silences.add_after_probes(&op.f, attempt, has_timed_out);
            }
            let reply = match is_ok {
                true => Reply::Answer,
                false if may_be_refused => Reply::Refusal,
                false if has_timed_out => Reply::Timeout,
                false if is_silent => Reply::Outage,
                false => Reply::Refusal,
            };
            let has_served = match is_calm {
                true => {
                    state.peers_by_function.get(&op.f).is_some_and(|it| it.served_calmly().contains(&node))
                }
                false => attempt.quiet_since.is_some() && state.silences.has_node_answered(attempt),
            };
            state.stuck.add(op, attempt, (reply, error), has_served);
        }
        let of_operation = match op.on {
            OWN => {
                let odds = state.odds.entry(op.f.clone()).or_default();
                if is_ok {
                    odds.add_success();
                } else if is_declined {
                    odds.add_failure(error, is_calm);
                }
                Some((Criterion::Answer(op.f.clone()), is_ok))
            }
            _ => (!op.read_only).then_some((Criterion::Write, is_ok)),
        };
        state.asked.extend(is_calm.then_some(node));
        let names_timeout =
            || ["timeout", "timed out"].iter().any(|it| error.to_ascii_lowercase().contains(it));
        let has_hung = !is_ok && (has_timed_out || state.is_hanging(attempt.took) || names_timeout());
        if is_ok && is_calm {
            state.calm_successes =
                (state.calm_successes.0.saturating_add(1), state.calm_successes.1 + attempt.took);
        }
        let is_as_usual = is_refused && state.odds.get(&op.f).is_some_and(|it| it.is_usual(error));
        if is_calm || attempt.quiet_since.is_some() {
            for peers in [&mut state.peers, state.peers_by_function.entry(op.f.clone()).or_default()] {
                match is_ok {
                    true => peers.add_success(attempt),
                    false if must_serve => peers.add_failure(attempt),
                    false => {}
                }
            }
        }
        let general = [(Criterion::Succeed, is_ok), (Criterion::Node(node), is_ok || is_as_usual)];
        let of_function = state.all_met.as_ref().map(|_| (Criterion::Function(node, op.f.clone()), is_ok));
        for (criterion, is_met) in general.into_iter().chain(of_operation).chain(of_function) {
            state.tried.extend((!is_met).then(|| criterion.clone()));
            let odds = state.odds.get(&op.f).filter(|_| matches!(criterion, Criterion::Answer(_)));
            // Such a refusal proves nothing either way: the requests that the system accepts may all hang.
            let is_usual = is_as_usual && odds.is_some();
            if is_met {
                state.open.remove(&criterion);
                state.known.extend(is_ok.then_some(criterion));
            } else if state.all_met.is_none() && state.known.contains(&criterion) {
                state.open.extend((!is_usual).then(|| (criterion, Misses::default())));
            } else if let Some(misses) = state.open.get_mut(&criterion) {
                misses.count += 1;
                misses.timeouts += u32::from(has_timed_out);
                misses.hung += u32::from(has_hung);
                misses.declined += u32::from(is_declined);
                let is_own = odds.is_some() || op.on == OWN && matches!(criterion, Criterion::Node(_));
                let is_refused = is_refused || may_be_refused || is_own && is_declined && keeps_connection;
                misses.refused += u32::from(is_refused);
                misses.usual = if is_usual { misses.usual + 1 } else { 0 };
                misses.is_recent = !(is_usual && odds.is_some_and(|it| it.is_exhausted(misses.usual)));
                if !is_usual || misses.usual == misses.count {
                    misses.may_be_chance = misses.declined == misses.count
                        && odds.is_some_and(|it| it.allow(misses.count, error));
                    error.clone_into(&mut misses.last_error);
                    misses.is_last_refused = is_refused;
                }
            }
        }
        if let Some(all_met) = state.all_met.as_ref().filter(|_| state.open.is_empty()) {
            all_met.stop("the workload succeeds again");
        }
    }

    /// The functions of a client program that have yet to succeed again, or to show that they do so steadily.
    pub fn open_functions(&self) -> Vec<Arc<str>> {
        let state = self.state();
        let function = |it: &Criterion| match it {
            Criterion::Answer(f) | Criterion::Function(_, f) if state.odds.contains_key(f) => Some(f.clone()),
            _ => None,
        };
        state.open.keys().filter_map(function).chain(state.silences.owed().cloned()).collect()
    }

    pub(super) fn with_silences<T>(&self, call: impl FnOnce(&mut Silences) -> T) -> T {
        call(&mut self.state().silences)
    }

    pub(super) fn with_keys<T>(&self, call: impl FnOnce(&StuckKeys) -> T) -> T {
        call(&self.state().stuck)
    }

    /// Stops waiting for a key that the workload no longer draws.
    pub fn forget_key(&self, key: &Unanswered) {
        self.state().stuck.give_up(key);
    }

    /// Whether the node is known to serve this function in the time without faults that began at `quiet_since`.
    pub(super) fn is_no_standby(&self, node: usize, f: &str, quiet_since: Option<Instant>) -> bool {
        self.state().peers_by_function.get(f).is_some_and(|it| it.is_no_standby(node, quiet_since))
    }

    /// Whether any operation has succeeded.
    pub fn has_served(&self) -> bool {
        self.state().known.contains(&Criterion::Succeed)
    }

    /// Decides what is due after the main phase: after faults everything, and otherwise what failed last. Clients connect
    /// to `nodes` nodes, of which those that `must_serve` rejects owe nothing.
    pub fn settle(&self, was_harmed: bool, nodes: usize, must_serve: impl Fn(usize) -> bool) {
        let State { known, open, asked, peers, .. } = &mut *self.state();
        let serving = peers.served_calmly();
        let all_serve = serving == asked && (nodes == 1 || peers.serve_together());
        if was_harmed {
            open.extend(known.iter().map(|criterion| (criterion.clone(), Misses::default())));
        }
        open.retain(|criterion, _| match criterion {
            Criterion::Node(node) => all_serve && serving.contains(node) && must_serve(*node),
            _ => true,
        });
    }

    /// Opens the functions that a node has served in an earlier `life` but not in this one, if another node has served them in the time
    /// without faults that began at `quiet_since`. A node without a `life` owes nothing.
    pub fn open_untried(&self, quiet_since: Option<Instant>, life: impl Fn(usize) -> Option<u64>) {
        let State { peers_by_function, open, .. } = &mut *self.state();
        for (f, peers) in peers_by_function {
            let owing = peers.lives_served(quiet_since).filter(|&(node, last)| life(node) > Some(last));
            open.extend(owing.map(|(node, _)| (Criterion::Function(node, f.clone()), Misses::default())));
        }
    }

    /// Opens the criteria of the nodes that keep failing while several others serve, and returns whether there are any.
    pub fn open_failing(&self, must_serve: impl Fn(usize) -> bool) -> bool {
        let state = &mut *self.state();
        // What an earlier round has put down to chance is opened again only if it is still suspicious.
        state.open.retain(|_, misses| misses.count == 0);
        let owed = state.failing(SUSPICIOUS).into_iter().filter(|it| it.node().is_some_and(&must_serve));
        state.open.extend(owed.map(|criterion| (criterion, Misses::default())));
        !state.open.is_empty()
    }

    /// Drops the misses that other nodes have had as well, and marks those that are too few to tell. Those of a node stand for its
    /// functions.
    pub fn only_failing(&self, mut missed: Vec<(Criterion, Misses)>) -> Vec<(Criterion, Misses)> {
        let [suspicious, conclusive] = [SUSPICIOUS, CONCLUSIVE].map(|chance| self.state().failing(chance));
        missed.retain(|(it, _)| suspicious.contains(it));
        missed.iter_mut().for_each(|(it, misses)| misses.may_be_chance = !conclusive.contains(it));
        missed.sort_by_key(|(it, misses)| (it.node(), misses.may_be_chance));
        missed
            .dedup_by(|next, first| matches!(first.0, Criterion::Node(node) if next.0.node() == Some(node)));
        missed
    }

    /// Opens the criteria that were tried and never met, and returns whether there are any. A node may be a standby, and owes nothing.
    pub fn open_unmet(&self) -> bool {
        let State { known, open, tried, .. } = &mut *self.state();
        let unmet = tried.difference(known).filter(|it| it.node().is_none());
        open.extend(unmet.map(|criterion| (criterion.clone(), Misses::default())));
        !open.is_empty()
    }

    /// A flag that is raised once all criteria are met. `None` if they are already.
    pub fn await_open(&self) -> Option<Stop> {
        let mut state = self.state();
        state.open.values_mut().for_each(|misses| misses.is_recent = false);
        (!state.open.is_empty()).then(|| state.all_met.insert(Stop::default()).clone())
    }

    /// Drops the criteria that no operation has missed since [`RecoveryCriteria::await_open`], and returns the others.
    pub fn missed(&self) -> Vec<(Criterion, Misses)> {
        let mut state = self.state();
        state.open.retain(|_, misses| misses.is_recent);
        state.open.clone().into_iter().collect()
    }
}

#[cfg(test)]
mod tests {
    use squall_history::Value;

    use super::*;

    static START: std::sync::LazyLock<Instant> = std::sync::LazyLock::new(Instant::now);

    /// A word is an operation (`r`ead, `w`rite, `o`wn or own `l`ookup), its node, and `+` for ok, `-` for fail, `!` for
    /// one that closes the connection, or `?` for info.
    fn play(criteria: &RecoveryCriteria, words: &str, is_calm: bool) {
        for word in words.split_whitespace().map(str::as_bytes) {
            let mut op =
                Operation::new(&if word[0] == b'r' { "read" } else { "f" }.into(), Value::Nil, Value::Nil);
            (op.read_only, op.on) =
                (b"rl".contains(&word[0]), if b"ol".contains(&word[0]) { OWN } else { "set" });
            let completion = match word[2] {
                b'+' => Completion::ok(1),
                b'-' => Completion::fail("row", "no"),
                b'!' => Completion::fail("row", "closed"),
                _ => Completion::info("row", "silence"),
            };
            let attempt = Attempt {
                node: usize::from(word[1] - b'0'),
                life: u64::from(!is_calm),
                is_calm,
                began_calmly: is_calm,
                quiet_since: Some(*START),
                may_be_stale: false,
                took: Duration::ZERO,
                must_serve: true,
                keeps_connection: word[2] == b'-',
                draw: None,
            };
            criteria.observe(&op, &completion, attempt);
        }
    }

    /// Two nodes that begin to recover, after these operations before and during the faults.
    fn played(calm: &str, harmed: &str) -> RecoveryCriteria {
        let criteria = RecoveryCriteria::default();
        play(&criteria, calm, true);
        play(&criteria, harmed, false);
        criteria.settle(true, 2, |_| true);
        criteria.await_open();
        criteria
    }

    /// A read that succeeds, and these operations again and again.
    fn always(words: &str) -> String {
        format!("r0+{}", format!(" {words}").repeat(100))
    }

    fn missed(before: &str, after: &str) -> Option<Criterion> {
        let criteria = played(before, "");
        play(&criteria, after, false);
        criteria.missed().into_iter().next().map(|(criterion, _)| criterion)
    }

    #[test]
    fn what_worked_before_must_work_again() {
        assert_eq!(missed("w0+ w1+", "w0? r1-"), Some(Criterion::Succeed));
        assert_eq!(missed("w0+ w1+", "r0+ r1+ w0- w1-"), Some(Criterion::Write));
        assert_eq!(missed("w0+ w1+", "w0+ w1? r1-"), Some(Criterion::Node(1)));
        assert_eq!(missed("o0+ r0+", "r0+ o0?"), Some(Criterion::Answer("f".into())));
        assert_eq!(missed("o0+ r0+", "r0+ o0-"), Some(Criterion::Answer("f".into())));
    }

    #[test]
    fn a_node_that_only_refuses_has_not_come_back() {
        let criteria = played("w0+ w1+", "");
        play(&criteria, "w0+ w1- r1-", false);
        let missed = criteria.missed();
        assert_eq!((&missed[0].0, missed[0].1.refused), (&Criterion::Node(1), 1));
    }

    #[test]
    fn nodes_owe_answers_although_others_have_no_client() {
        for (calm, owes) in
            [("w0+ w1+ w0+ w1+ w0+", true), ("w0+ w1+ w0-", false), ("w0+ w1+ w0+ w1+ w0+ w2?", false)]
        {
            let criteria = RecoveryCriteria::default();
            play(&criteria, calm, true);
            criteria.settle(true, 3, |_| true);
            criteria.await_open();
            play(&criteria, "w0+ w1?", false);
            assert_eq!(!criteria.missed().is_empty(), owes, "{calm}");
        }
    }

    #[test]
    fn a_node_that_keeps_failing_beside_several_that_serve_is_no_standby() {
        let rows = [
            ("w2? w0+ w2?", "w2?", Some(Criterion::Node(2))),
            ("w1- w0+ r1+ w1-", "r1+ w1-", Some(Criterion::Function(1, "f".into()))),
            ("w1- w0+ r1+ w1-", "w1- w1+", None),
        ];
        for (before, after, expected) in rows {
            let criteria = played(&format!("w0+ w1+ w0+ w1+ w0+ {before}"), "");
            play(&criteria, "w0+ r1+", false);
            assert!(criteria.missed().is_empty() && criteria.open_failing(|_| true), "{before}");
            criteria.await_open();
            play(&criteria, after, false);
            let mut missed = criteria.only_failing(criteria.missed());
            assert_eq!(missed.pop().map(|it| it.0), expected);
        }
    }

    #[test]
    fn a_restarted_node_must_serve_each_function_again() {
        for (after, owes) in [("w0+ r1+", true), ("w0+ w1+", false)] {
            let criteria = played("w0+ w1+ w0+ w1+ w0+", "");
            play(&criteria, after, false);
            criteria.missed();
            criteria.open_untried(Some(*START), |_| Some(1));
            assert_eq!(criteria.open_failing(|_| true), owes, "{after}");
        }
    }

    #[test]
    fn a_node_that_fails_too_rarely_to_tell_stays_in_doubt() {
        for (after, may_be_chance) in [("w2?", true), ("w2? w2?", false)] {
            let criteria = played("w0+ w1+ w0+ w1+ w0+ w2?", "");
            play(&criteria, "w0+ r1+", false);
            assert!(criteria.open_failing(|_| true));
            criteria.await_open();
            play(&criteria, after, false);
            let mut missed = criteria.only_failing(criteria.missed());
            assert_eq!(missed.pop().map(|it| it.1.may_be_chance), Some(may_be_chance), "{after}");
        }
    }

    #[test]
    fn a_few_failures_prove_nothing_of_a_function_that_often_fails() {
        let may_be_chance = |before: &str, rounds: usize, after: &str, times: usize| {
            let criteria = played("r0+", &vec![before; rounds].join(" "));
            play(&criteria, &format!("r0+{}", format!(" {after}").repeat(times)), false);
            criteria.missed()[0].1.may_be_chance
        };
        assert!(may_be_chance("o0- o0- o0- o0+", 5, "o0-", 5));
        assert!(!may_be_chance("o0- o0- o0- o0+", 5, "o0-", 80));
        assert!(!may_be_chance("o0- o0- o0- o0+", 5, "o0?", 5), "these got no answer");
        assert!(!may_be_chance("o0+", 20, "o0-", 5));
    }

    #[test]
    fn only_a_usual_refusal_counts_as_an_answer() {
        let (stall, many) = (Some(Criterion::Answer("f".into())), " o0+".repeat(30));
        assert_eq!(missed("o0- o0+ o0- o0+", &always("o0-")), None);
        assert_eq!(missed("o0- o0+ o0- o0+", &always("o0!")), stall, "it has another reason");
        assert_eq!(missed(&format!("o0-{many}"), &always("o0-")), stall, "it was an exception");
        assert_eq!(missed(&format!("{many} o0-"), &always("o0-")), None, "sold out before the faults");
        assert_eq!(missed("o0- o0+ o0- o0+", &always("o0- o0? o0-")), stall, "the accepted requests hang");
    }

    #[test]
    fn only_many_usual_refusals_make_up_for_a_miss() {
        for (refusals, is_missed) in [(3, true), (50, false)] {
            let after = format!("r0+ o0?{}", " o0-".repeat(refusals));
            assert_eq!(missed("o0- o0+ o0- o0+", &after).is_some(), is_missed);
        }
    }

    #[test]
    fn a_lookup_is_refused_only_by_a_definite_answer() {
        for (after, refused) in [("w0+ l0-", 1), ("w0+ l0!", 0)] {
            let criteria = played("w0+ l0+", "");
            play(&criteria, after, false);
            assert_eq!(criteria.missed()[0].1.refused, refused);
        }
    }

    #[test]
    fn a_function_that_is_refused_from_the_start_is_unmet() {
        for (calm, is_unmet) in [("r0+ o0-", true), ("r0+ o0- o0+ o0-", false)] {
            let criteria = played(calm, "o0-");
            play(&criteria, &always("o0-"), false);
            assert_eq!((criteria.missed().len(), criteria.open_unmet()), (0, is_unmet));
        }
    }

    #[test]
    fn standbys_refusals_and_later_misses_are_no_stall() {
        assert_eq!(missed("w0+ w1?", "w0? w1+"), None, "the primary has changed");
        assert_eq!(missed("w0+ w0- w1+", "w0? w1+"), None, "it had changed before the first fault");
        assert_eq!(missed("w0+ r1+", "w0+ w1- r1+"), None, "a replica refuses only writes");
        assert_eq!(missed("o0+ o0- r0+", &always("o0-")), None, "sold out");
        assert_eq!(missed("w0+ w1+", "w0+ w0? w1+"), None);
        assert_eq!(missed("r0+ w0?", "r0+ w0?"), None, "writes never worked");
    }
}
