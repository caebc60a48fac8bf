//! Finds the calls that matter to an anomaly although the passing twin has them too.

use std::collections::BTreeSet;

use squall_facts::activity::{Action, Verb};
use squall_history::Op;

use super::episodes::changes_file;
use super::tell::{SAME_MOMENT, Teller};
use super::trails::{CLIENTS, MARK_MIN, Trail, Trails, words};

/// A word names one object if at most this share of the requests between nodes has it.
const RARE: f64 = 0.2;

/// The requests of others that come between the first and the last of an operation's own, and name the same object.
fn interleaved(trails: &Trails, op: &Op<'_>) -> Vec<usize> {
    let is_request =
        |it: &Action| it.verb == Verb::Send && it.host != CLIENTS && it.socket.is_some_and(|it| !it.serves());
    let all = Vec::from_iter((0..trails.trails.len()).filter(|it| is_request(trails.action(*it))));
    let (own, others): (Vec<usize>, Vec<_>) =
        all.iter().partition(|it| trails.operation(**it) == Some(op.index));
    let [first, .., last] = own[..] else { return Vec::new() };
    let is_name = |word: &&str| {
        (word.len() >= MARK_MIN || word.starts_with(char::is_alphabetic))
            && word.contains(|c: char| c.is_ascii_digit())
            && trails.has(last, word)
            && all.iter().filter(|it| trails.has(**it, word)).count() as f64 <= RARE * all.len() as f64
    };
    let text = super::exchanges::gist(&trails.action(first).text);
    let names = Vec::from_iter(words(&text).filter(is_name));
    others
        .into_iter()
        .filter(|it| (first..last).contains(it) && names.iter().any(|name| trails.has(*it, name)))
        .collect()
}

impl Teller<'_> {
    /// The first write of an operation's value that is not for that operation, as to a snapshot.
    fn copied(&self, trails: &Trails, op: &Op<'_>) -> Option<usize> {
        let value = self.mark(op)?;
        let is_copy = |it: &usize| {
            trails.action(*it).verb == Verb::Write
                && trails.operation(*it) != Some(op.index)
                && trails.has(*it, &value)
        };
        (0..trails.trails.len()).find(is_copy)
    }

    /// The last actions before a fault has ended or held their process, the writes to files that have lost data, a copy of the anomaly's
    /// value, and requests that race with its operations.
    pub(super) fn at_risk(&self, trails: &Trails, ops: &[Op<'_>]) -> BTreeSet<usize> {
        let actions = &trails.activity.actions;
        let last_before = |(at, host): (u64, u8)| {
            let at = self.since_origin(at);
            actions.iter().rposition(|it| {
                it.host == host && changes_file(it) && (it.at..it.at + SAME_MOMENT).contains(&at)
            })
        };
        let is_lost = |it: &usize| {
            let (action, losses) = (&actions[*it], self.witnessed.losses.iter());
            let later = losses
                .filter(|it| it.node == usize::from(action.host) && self.since_origin(it.at) >= action.at);
            changes_file(action)
                && later.flat_map(|it| &it.files).any(|it| [&action.file, &action.text].contains(&&it.name))
        };
        let lost = ops.iter().flat_map(|op| trails.along(Trail::Operation(op.index))).filter(is_lost);
        // Without operations, the files that are read again stand for them.
        let mut read = BTreeSet::new();
        let missed = (0..actions.len()).rev().filter(|index| {
            let Action { verb, host, file, .. } = &actions[*index];
            read.extend((*verb == Verb::Read).then_some((host, file)));
            ops.is_empty() && *verb == Verb::Write && is_lost(index) && read.remove(&(host, file))
        });
        self.witnessed
            .held
            .iter()
            .map(|it| (it.at, it.host))
            .filter_map(last_before)
            .chain(lost)
            .chain(missed.take(1))
            .chain(ops.iter().flat_map(|op| interleaved(trails, op)))
            .chain(ops.first().and_then(|op| self.copied(trails, op)))
            .collect()
    }
}
