//! Happens-before for a check that can say in advance until when it asks about each transaction.
//!
//! Every unanswered operation begins a session, so a clock with an entry for each session grows with the history. Here a session
//! has an entry only until the last question about it, and then hands it on. Entries hold positions in the order, so what is left
//! of an earlier session is less than anything of a later one.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::clocks::walk;
use super::columns::ReadWriteHistory;
use crate::{Budget, Exhausted};

/// What happens before one transaction.
pub(crate) struct Past<'a> {
    clock: &'a [u32],
    entries: &'a [Option<(u32, u32)>],
}

impl Past<'_> {
    /// Whether it has this earlier transaction, which must still be asked about.
    pub fn has(&self, t: u32) -> bool {
        self.entries[t as usize].is_some_and(|(column, stamp)| self.clock[column as usize] >= stamp)
    }
}

/// Visits every transaction in a linear order. `until` has, for each transaction, the last position at which the visitor may ask
/// about it; 0 if it never does.
pub(crate) fn visit(
    p: &ReadWriteHistory,
    order: &[u32],
    until: &[u32],
    budget: &Budget,
    mut visitor: impl FnMut(u32, Past<'_>),
) -> Result<(), Exhausted> {
    let (entries, width) = entries(p, order, until);
    let own = |t: u32| entries[t as usize];
    walk(p, order, width, own, false, budget, |t, clock, _| visitor(t, Past { clock, entries: &entries }))
        .map(drop)
}

/// The column and the value of each transaction that is asked about, and the number of columns.
fn entries(p: &ReadWriteHistory, order: &[u32], until: &[u32]) -> (Vec<Option<(u32, u32)>>, usize) {
    let mut entries = vec![None; p.len()];
    // The column that each session had last; of each column, its session and the last question about it.
    let mut column_of: Vec<Option<usize>> = vec![None; p.sessions as usize];
    let mut columns: Vec<(u32, u32)> = Vec::new();
    // Each column once, with a position that is not after its last question.
    let mut soonest: BinaryHeap<Reverse<(u32, usize)>> = BinaryHeap::new();
    for (at, &t) in (0..).zip(order).filter(|&(at, &t)| until[t as usize] > at) {
        let session = p.session[t as usize];
        let mut mine = column_of[session as usize].filter(|&column| columns[column].0 == session);
        while mine.is_none() {
            let column = match soonest.peek() {
                Some(&Reverse((last, column))) if last <= at => soonest.pop().map_or(column, |it| it.0.1),
                _ => columns.len(),
            };
            columns.resize(columns.len().max(column + 1), (session, 0));
            if columns[column].1 <= at {
                (columns[column], mine) = ((session, until[t as usize]), Some(column));
            }
            soonest.push(Reverse((columns[column].1, column)));
        }
        column_of[session as usize] = mine;
        entries[t as usize] = mine.map(|column| {
            columns[column].1 = columns[column].1.max(until[t as usize]);
            (column as u32, at + 1)
        });
    }
    (entries, columns.len())
}

#[cfg(test)]
mod tests {
    use squall_history::Value;

    use super::*;
    use crate::txn::causal::clocks;
    use crate::txn::causal::columns::plain;
    use crate::txn::causal::order::linear;
    use crate::txn::gen_store::Store;
    use crate::txn::random::Random;

    #[test]
    fn shared_entries_answer_as_whole_clocks_do() {
        let mut answers = [0, 0];
        for seed in 0..20 {
            let history =
                Store { transactions: 400, sessions: 60, lists: false, ..Store::default() }.run(seed);
            let p = plain(&history, &Value::Nil);
            let (order, budget) = (linear(&p).unwrap(), Budget::default());
            let (mut random, mut until) = (Random::new(seed), vec![0; p.len()]);
            (0..).zip(&order).for_each(|(at, &t)| until[t as usize] = at + random.below(40) as u32);
            assert!(entries(&p, &order, &until).1 < p.sessions as usize * 2 / 3, "no entry is shared");
            let whole = clocks::visit(&p, &order, true, &budget, |_, _, _| {}).unwrap();
            let mut at = 0;
            visit(&p, &order, &until, &budget, |t, past| {
                for &earlier in order[..at].iter().filter(|&&earlier| until[earlier as usize] as usize >= at)
                {
                    assert_eq!(
                        past.has(earlier),
                        whole.before(&p, earlier, t),
                        "seed {seed}: {earlier}, {t}"
                    );
                    answers[usize::from(past.has(earlier))] += 1;
                }
                at += 1;
            })
            .unwrap();
        }
        assert!(answers.iter().all(|&count| count > 500), "{answers:?}");
    }
}
