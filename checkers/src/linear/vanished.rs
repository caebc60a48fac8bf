//! Elements that nobody was seen to take, and the takes without an answer that may have removed them.
//!
//! Such a take can remove any element at any time after its invocation, and an element that leaves earlier is never in
//! the way. So only the pairing matters. Each element has a *deadline*, by which the answered operations need it gone, and
//! the earliest take goes to the earliest deadline. If too few takes began before some deadline, there is no legal order.

use squall_history::NEVER;

use super::elements::{Broken, Element, Elements, Patterns};

/// The shape of a violation that only counting shows.
pub(super) const VANISHED: &str = "vanished-elements";
/// The most pairings that are tried.
const PAIRINGS: usize = 40;

/// Judges a collection whose elements must leave in the order in which they were certainly inside. Every constraint
/// concerns all elements up to some moment, so one pairing serves them all, and the answer is exact.
pub(super) fn in_turn(all: &Elements, found: impl Fn(&[Element]) -> Option<Broken>) -> Patterns {
    if let Some(decided) = without_pairing(all, &found) {
        return decided;
    }
    let mut left = untaken(all);
    left.sort_unstable_by_key(|&at| all.elements[at].entering.1);
    let Some(mut broken) = found(&paired(all, &left)) else { return Patterns::Linearizable };
    let last = left.iter().rposition(|&at| broken.operations.contains(&all.elements[at].put)).unwrap_or(0);
    broken.operations.extend(vanished(all, &left[..=last]).operations);
    broken.operations.sort_unstable();
    broken.operations.dedup();
    Patterns::Broken(Broken { shape: VANISHED, ..broken })
}

/// Judges any collection. `found` says what is wrong with elements whose takes are known. `deadlines` gives for each
/// untaken element a rank before which its take must have begun.
pub(super) fn by_deadlines(
    all: &Elements,
    deadlines: impl FnOnce() -> Vec<u32>,
    found: impl Fn(&[Element]) -> Option<Broken>,
) -> Patterns {
    if let Some(decided) = without_pairing(all, &found) {
        return decided;
    }
    let (mut deadlines, mut left) = (deadlines(), untaken(all));
    left.sort_unstable_by_key(|&at| deadlines[at]);
    let begin = |place: usize| all.unseen.get(place).map_or(NEVER, |take| take.0);
    if let Some(last) = (0..left.len()).find(|&place| deadlines[left[place]] < begin(place)) {
        return Patterns::Broken(vanished(all, &left[..=last]));
    }
    // Deadlines miss what only several elements together show. Takes that did nothing are left over sooner or later, and from
    // then on every element can leave at once. Before that, a pairing that fails brings its elements forward.
    let mut scarce_until = 0;
    for _ in 0..PAIRINGS {
        let inside = |at: usize| all.elements[at].entering.1;
        left.sort_unstable_by_key(|&at| {
            (if inside(at) < scarce_until { deadlines[at] } else { inside(at) }, at)
        });
        let Some(broken) = found(&paired(all, &left)) else { return Patterns::Linearizable };
        let involved: Vec<usize> = (0..left.len())
            .filter(|&place| broken.operations.contains(&all.elements[left[place]].put))
            .collect();
        let latest = involved.iter().map(|&place| inside(left[place])).max().unwrap_or(0);
        if latest >= scarce_until {
            scarce_until = latest.saturating_mul(2).saturating_add(1);
            continue;
        }
        for place in involved {
            let at = left[place];
            deadlines[at] = deadlines[at].min(inside(at)).min(begin(place.saturating_sub(1)));
        }
    }
    Patterns::NotThisShape
}

/// The answer if all takes were answered, or if the elements that they returned show a violation by themselves.
fn without_pairing(all: &Elements, found: impl Fn(&[Element]) -> Option<Broken>) -> Option<Patterns> {
    if all.unseen.is_empty() {
        return Some(found(&all.elements).map_or(Patterns::Linearizable, Patterns::Broken));
    }
    let taken: Vec<Element> = all.elements.iter().filter(|e| e.take.is_some()).copied().collect();
    found(&taken).map(Patterns::Broken)
}

fn untaken(all: &Elements) -> Vec<usize> {
    (0..all.elements.len()).filter(|&at| all.elements[at].take.is_none()).collect()
}

/// The elements after the takes without an answer took these, in turn.
fn paired(all: &Elements, left: &[usize]) -> Vec<Element> {
    let mut elements = all.elements.clone();
    for (&at, &(invoked, ..)) in left.iter().zip(&all.unseen) {
        elements[at].leaving = (invoked, NEVER);
    }
    elements
}

/// These elements had to be gone when one take fewer had begun.
fn vanished(all: &Elements, gone: &[usize]) -> Broken {
    let takes = all.unseen.iter().take(gone.len() - 1).map(|take| take.2);
    let mut operations: Vec<u32> = gone.iter().map(|&at| all.elements[at].put).chain(takes).collect();
    operations.sort_unstable();
    Broken { shape: VANISHED, operations }
}

/// For each rank, the least of the values that were noted for later ranks (a Fenwick tree).
pub(super) struct Later(Vec<u32>);

impl Later {
    /// For the ranks up to `last`, with the completions of the takes that saw nothing noted at their invocations.
    pub fn of_empties(all: &Elements, last: u32) -> Self {
        let mut later = Later(vec![NEVER; last as usize + 2]);
        all.empties.iter().for_each(|&(invoked, completed, _)| later.note(invoked, completed));
        later
    }

    pub fn note(&mut self, rank: u32, value: u32) {
        let mut at = (rank as usize).min(self.0.len() - 1);
        while at > 0 {
            self.0[at] = self.0[at].min(value);
            at &= at - 1;
        }
    }

    pub fn after(&self, rank: u32) -> u32 {
        let places =
            std::iter::successors(Some(rank as usize + 1), |&at| Some(at + (1 << at.trailing_zeros())));
        places.map_while(|at| self.0.get(at).copied()).min().unwrap_or(NEVER)
    }
}

/// The greatest rank at which something happens to an element.
pub(super) fn last_rank(elements: &[Element]) -> u32 {
    let ranks = elements.iter().flat_map(|e| [e.entering.0, e.entering.1, e.leaving.0, e.leaving.1]);
    ranks.filter(|&rank| rank != NEVER).max().unwrap_or(0)
}
