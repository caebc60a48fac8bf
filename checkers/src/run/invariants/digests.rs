//! Which digests are computed in the same way, so that two that differ mean a divergence.
//!
//! Those of one `digest_kind` are. Two roles may also get the same digest from sources that are written differently, which shows
//! when they agree.

use std::collections::{BTreeMap, BTreeSet};

use squall_facts::notes::StateSource;

use super::reports::{Report, State, known};

/// For each kind that has agreed with another, the one that stands for both.
pub(super) struct Kinds<'a> {
    joined: BTreeMap<&'a str, &'a str>,
    /// The kinds that each node has given in each group.
    given: BTreeMap<(&'a str, &'a str), BTreeSet<&'a str>>,
}

impl<'a> Kinds<'a> {
    pub fn new(sources: &[Report<'a, StateSource<'a>>], states: &[State<'a>]) -> Self {
        let mut kinds = Kinds { joined: BTreeMap::new(), given: BTreeMap::new() };
        let mut equal: BTreeMap<_, BTreeSet<&str>> = BTreeMap::new();
        let mut announced: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for source in sources.iter().filter(|source| !source.digest_kind.is_empty()) {
            announced.entry(source.node).or_default().insert(source.digest_kind);
        }
        for state in states {
            let Some(kind) = state.digest_kind.filter(|kind| !kind.is_empty()) else { continue };
            announced.entry(state.node).or_default().insert(kind);
            let Some(applied) = known(state.applied) else { continue };
            kinds.given.entry((state.group, state.node)).or_default().insert(kind);
            equal.entry((state.group, applied, state.digest.unwrap_or_default())).or_default().insert(kind);
        }
        let mut agreed: BTreeMap<[&str; 2], BTreeSet<&str>> = BTreeMap::new();
        for ((.., digest), all) in &equal {
            for pair in
                all.iter().flat_map(|one| all.iter().map(|other| [*one, *other])).filter(|[a, b]| a < b)
            {
                agreed.entry(pair).or_default().insert(digest);
            }
        }
        // Any two checksums may agree on empty data.
        let mut pairs = Vec::from_iter(agreed.into_iter().filter(|(_, digests)| digests.len() > 1));
        pairs.sort_by_key(|(_, digests)| std::cmp::Reverse(digests.len()));
        for (pair, _) in pairs {
            let [one, other] = pair.map(|kind| kinds.resolve(kind));
            // Two sources of one node are never one kind.
            if !announced.values().any(|own| kinds.resolved(own).is_superset(&[one, other].into())) {
                kinds.joined.values_mut().filter(|kind| **kind == other).for_each(|kind| *kind = one);
                kinds.joined.insert(other, one);
            }
        }
        kinds
    }

    fn resolve(&self, kind: &'a str) -> &'a str {
        self.joined.get(kind).copied().unwrap_or(kind)
    }

    fn resolved(&self, kinds: &BTreeSet<&'a str>) -> BTreeSet<&'a str> {
        kinds.iter().map(|kind| self.resolve(kind)).collect()
    }

    /// The same for digests that are compared. Older logs compare those of one source.
    pub fn of(&self, state: &State<'a>) -> &'a str {
        match state.digest_kind.unwrap_or_default() {
            "" => state.source,
            kind => self.resolve(kind),
        }
    }

    /// Says so if two nodes each have a digest that the other lacks. They may be one that has diverged.
    pub fn gap(&self) -> Option<String> {
        let given = Vec::from_iter(self.given.iter().map(|(place, kinds)| (place, self.resolved(kinds))));
        given.iter().enumerate().find_map(|(at, ((group, one), kinds))| {
            let ((_, other), _) = given[at..].iter().find(|((its_group, _), its)| {
                its_group == group && !its.is_subset(kinds) && !kinds.is_subset(its)
            })?;
            Some(format!(
                "{one} and {other} have digests from different entries of `state` that did not agree on two values, so these were \
                 not compared. If they should agree, the nodes have diverged or showed too few common indexes; otherwise remove one, or \
                 give each role its own `cluster`"
            ))
        })
    }
}
