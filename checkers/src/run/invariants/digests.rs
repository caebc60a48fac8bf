//! Which digests are computed in the same way, so that two that differ mean a divergence.
//!
//! Those of one `digest_kind` are. Two roles may also get the same digest from sources that are written differently, which shows
//! when they agree.

use std::collections::{BTreeMap, BTreeSet};

use squall_history::{History, Note};

use super::{Invariants, node, number, text};

/// For each kind that has agreed with another, the one that stands for both.
pub(super) struct Kinds<'a> {
    joined: BTreeMap<&'a str, &'a str>,
    /// The kinds that each node has given in each group.
    given: BTreeMap<(&'a str, &'a str), BTreeSet<&'a str>>,
}

impl<'a> Kinds<'a> {
    pub fn new(history: &'a History) -> Self {
        let mut kinds = Kinds { joined: BTreeMap::new(), given: BTreeMap::new() };
        let mut equal: BTreeMap<_, BTreeSet<&str>> = BTreeMap::new();
        for note in history.notes.iter().filter(|note| note.kind == Invariants::STATE) {
            let (group, kind) = (text(note, "group"), text(note, "digest_kind"));
            let Some(applied) = number(note, "applied").filter(|_| !kind.is_empty()) else { continue };
            kinds.given.entry((group, node(note))).or_default().insert(kind);
            equal.entry((group, applied, text(note, "digest"))).or_default().insert(kind);
        }
        for agreeing in BTreeSet::from_iter(equal.into_values()) {
            kinds.join(&agreeing);
        }
        kinds
    }

    /// Two sources of one node are different kinds. If they agree, as on empty data, that says nothing.
    fn join(&mut self, agreeing: &BTreeSet<&'a str>) {
        let all = self.resolved(agreeing);
        let is_one_kind = self.given.values().all(|own| self.resolved(own).intersection(&all).count() <= 1);
        if let Some(first) = all.first().filter(|_| is_one_kind) {
            self.joined.values_mut().filter(|kind| all.contains(*kind)).for_each(|kind| *kind = first);
            self.joined.extend(all.iter().map(|kind| (*kind, *first)));
        }
    }

    fn resolve(&self, kind: &'a str) -> &'a str {
        self.joined.get(kind).copied().unwrap_or(kind)
    }

    fn resolved(&self, kinds: &BTreeSet<&'a str>) -> BTreeSet<&'a str> {
        kinds.iter().map(|kind| self.resolve(kind)).collect()
    }

    /// The same for digests that are compared. Older logs compare those of one source.
    pub fn of(&self, note: &'a Note) -> &'a str {
        match text(note, "digest_kind") {
            "" => text(note, "source"),
            kind => self.resolve(kind),
        }
    }

    /// Says so if two nodes each have a digest that the other lacks. They may be one that has never agreed.
    pub fn gap(&self) -> Option<String> {
        let given = Vec::from_iter(self.given.iter().map(|(place, kinds)| (place, self.resolved(kinds))));
        given.iter().enumerate().find_map(|(at, ((group, one), kinds))| {
            let ((_, other), _) = given[at..].iter().find(|((its_group, _), its)| {
                its_group == group && !its.is_subset(kinds) && !kinds.is_subset(its)
            })?;
            Some(format!(
                "{one} and {other} have digests from different entries of `state` that never agreed at one index, so these were \
                 not compared. If they should agree, the nodes have diverged or showed no common index; otherwise remove one, or \
                 give each role its own `cluster`"
            ))
        })
    }
}
