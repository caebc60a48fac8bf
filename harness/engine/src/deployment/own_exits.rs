//! Programs that end by themselves, with a reason that squall has given them: a fault, or the stop of another program of their node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use squall_cluster::{ExitEvent, ProgramState};

use super::Deployment;
use crate::failed_start::end_of_log;
use crate::membership::Standing;

#[derive(Debug, Default)]
pub(crate) struct OwnExits(Mutex<Inner>);

#[derive(Debug, Default)]
struct Inner {
    /// The beginning and the end of each node's latest stop.
    stops: BTreeMap<usize, (Instant, Option<Instant>)>,
    /// The programs, by node, whose latest exit was excused, and which no policy restarts.
    excused: BTreeSet<(usize, String)>,
    /// The late starts so far: the node, the program, and the end of the fault.
    late_starts: BTreeSet<(usize, String, Instant)>,
    last_late_start: Option<Instant>,
}

/// Lasts while the programs of a node are being stopped.
pub(super) struct Stopping<'a>(&'a OwnExits, usize);

impl Drop for Stopping<'_> {
    fn drop(&mut self) {
        self.0.lock().stops.entry(self.1).and_modify(|(_, end)| *end = Some(Instant::now()));
    }
}

impl OwnExits {
    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn begin_stop(&self, node: usize) -> Stopping<'_> {
        self.lock().stops.insert(node, (Instant::now(), None));
        Stopping(self, node)
    }

    /// Whether a program has ended during the stop of its node, perhaps before its own turn.
    pub fn is_part_of_stop(&self, node: usize, event: &ExitEvent) -> bool {
        let stop = self.lock().stops.get(&node).copied();
        stop.is_some_and(|(begin, end)| begin <= event.at && end.is_none_or(|end| event.at <= end))
    }

    /// Notes each exit. With `is_excused`, nothing has reported it and no policy restarts the program.
    pub fn note(&self, node: usize, program: &str, is_excused: bool) {
        let (excused, key) = (&mut self.lock().excused, (node, program.to_owned()));
        _ = if is_excused { excused.insert(key) } else { excused.remove(&key) };
    }
}

impl Deployment {
    /// Whether a program may still exit with an excuse, or was started after such an exit and may fail a moment later.
    pub(crate) fn may_exit_late(&self) -> bool {
        let is_excused = |node| self.must_serve(node) && self.excuses.now(node);
        self.target.described().is_some()
            && (!self.own_exits.lock().excused.is_empty() || (0..self.nodes.len()).any(is_excused))
    }

    /// The nodes that must serve and have a program that is down since an excused exit, each with what has happened. The probes may
    /// not notice.
    pub(crate) fn down_with_excuse(&self) -> BTreeMap<usize, String> {
        let excused = self.own_exits.lock().excused.clone();
        let down = |(node, program): (usize, String)| {
            let ProgramState::Exited(exit) = self.nodes[node].state(&program) else { return None };
            let is_needed = self.must_serve(node) && self.programs(node).iter().any(|it| it.name == program);
            let log = is_needed.then(|| end_of_log(&*self.nodes[node], &program))?;
            Some((node, format!("`{program}` has ended with {exit}{log}")))
        };
        excused.into_iter().filter_map(down).collect()
    }

    /// Decides whether a program that has ended by itself gets a late start. The end of a fault starts only those that are down by
    /// then, so one that cleans up first gets a start of its own, once for each fault.
    pub(crate) fn grant_late_start(&self, node: usize, event: &ExitEvent) -> bool {
        let Some(since) = self.excuses.grace_since(node).filter(|since| *since <= event.at) else {
            return false;
        };
        let is_wanted = self.roll.standing(node) != Standing::Leaving && !self.is_stranger(node);
        if !is_wanted || self.give_up_on(node) {
            return false;
        }
        let mut exits = self.own_exits.lock();
        let is_first = exits.late_starts.insert((node, event.program.clone(), since));
        exits.last_late_start = is_first.then(Instant::now).or(exits.last_late_start);
        is_first
    }

    pub(crate) fn last_late_start(&self) -> Option<Instant> {
        self.own_exits.lock().last_late_start
    }
}
