//! Priority queues whose every element goes in once: least first, O(n log n).
//!
//! A greater element never stands in the way of a less one. So elements are looked at from the least on, and
//! each must come out at a moment at which no less element is certainly inside. That this is enough is shown
//! by induction: the less elements have a legal order; at a moment at which none of them is certainly inside,
//! each can either be gone or be still to come, so that there is an order, too, in which none is inside at
//! that moment, and there the greater one comes out. A dequeue that saw nothing is greater than all.
//! (Decrease and conquer: Z. Lee & U. Mathur, "Efficient decrease-and-conquer linearizability monitoring",
//! OOPSLA 2025.)

use squall_history::{History, NEVER, Value};

use super::elements::{self, Broken, Element, Elements, Patterns, cover, not_empty, operations};
use super::vanished::{Later, by_deadlines, last_rank};

/// Judges the operations with these indexes.
pub(crate) fn judge(history: &History, indexes: impl Iterator<Item = u32> + Clone) -> Patterns {
    let all = match elements::read(history, indexes, "enqueue", "dequeue") {
        Ok(all) => all,
        Err(decided) => return decided,
    };
    let value = |e: &Element| history.op(e.put as usize).input;
    by_deadlines(
        &all,
        || deadlines(&all, &sorted(&all.elements, value)),
        |elements| {
            let elements = sorted(elements, value);
            overtaken(&elements).or_else(|| not_empty(&elements, &all.empties))
        },
    )
}

/// An untaken element must be gone before a greater one is taken that cannot have come out before it was inside, and before
/// a later dequeue that saw nothing. `ascending` has the elements from the least on.
fn deadlines(all: &Elements, ascending: &[Element]) -> Vec<u32> {
    let last = last_rank(ascending);
    let mut free = Free { next: (0..=last + 2).collect() };
    let first_moment = |element: &Element| {
        element.take?;
        let first = free.from(element.entering.0.max(element.leaving.0) as usize);
        if element.has_core() {
            free.cover(element.entering.1 as usize, element.leaving.0 as usize);
        }
        Some(first as u32)
    };
    let first_moments: Vec<Option<u32>> = ascending.iter().map(first_moment).collect();
    let (mut greater, mut deadlines) = (Later::of_empties(all, last), vec![NEVER; ascending.len()]);
    for (element, first) in ascending.iter().zip(first_moments).rev() {
        match first {
            // A moment is called by the rank before it, so the one of that name is after the element's enqueue too.
            Some(first) => greater.note(first + 1, element.leaving.1),
            None => {
                let at = all.elements.partition_point(|other| other.put < element.put);
                deadlines[at] = greater.after(element.entering.1);
            }
        }
    }
    deadlines
}

/// The elements from the least on. Numbers are sorted by themselves: to look them up in the history at each comparison
/// would take most of the time.
fn sorted<'a>(elements: &[Element], value: impl Fn(&Element) -> &'a Value) -> Vec<Element> {
    let number = |(element, at): (&Element, u32)| Some((value(element).as_int()?, at));
    let numbers: Option<Vec<(i64, u32)>> = elements.iter().zip(0..).map(number).collect();
    if let Some(mut numbers) = numbers {
        numbers.sort_unstable();
        return numbers.into_iter().map(|(_, at)| elements[at as usize]).collect();
    }
    let mut elements = elements.to_vec();
    elements.sort_by(|a, b| value(a).cmp(value(b)));
    elements
}

/// An element that came out while a less one was certainly inside all the time. Elements are sorted.
fn overtaken(elements: &[Element]) -> Option<Broken> {
    let end = last_rank(elements) + 1;
    // A moment is called by the rank before it; after the last one nothing need be inside.
    let place = |rank: u32| rank.min(end) as usize;
    let mut free = Free { next: (0..=end + 1).collect() };
    for (at, element) in elements.iter().enumerate() {
        let from = element.entering.0.max(element.leaving.0);
        if element.take.is_some() && free.from(place(from)) >= place(element.leaving.1) {
            let mut inside: Vec<&Element> = elements[..at].iter().filter(|e| e.has_core()).collect();
            inside.sort_unstable_by_key(|e| e.entering.1);
            let mut shown = cover(&inside, from, element.leaving.1);
            shown.push(*element);
            return Some(Broken { shape: "overtaking-dequeue", operations: operations(&shown) });
        }
        if element.has_core() {
            free.cover(place(element.entering.1), place(element.leaving.0));
        }
    }
    None
}

/// Which moments are not covered: each points to one that is at or after it (union-find).
struct Free {
    next: Vec<u32>,
}

impl Free {
    /// The first that is not covered, from here on.
    fn from(&mut self, at: usize) -> usize {
        let mut at = at;
        while self.next[at] as usize != at {
            let next = self.next[at] as usize;
            self.next[at] = self.next[next];
            at = next;
        }
        at
    }

    fn cover(&mut self, from: usize, to: usize) {
        let mut at = self.from(from);
        while at < to {
            self.next[at] = at as u32 + 1;
            at = self.from(at + 1);
        }
    }
}
