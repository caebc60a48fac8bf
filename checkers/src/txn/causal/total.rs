//! Decides read committed, read atomic and causal consistency by one order of all transactions.
//!
//! Each of these models holds exactly if what it demands has no cycle. All demands are collected once, on all cores, and
//! sorted topologically. Unlike the correction of an order, this takes the same time whatever the order of the history's lines.

use std::ops::Range;

use rayon::prelude::*;

use super::columns::{INITIAL, ReadWriteHistory};
use super::isolation::{self, Axiom};
use crate::Budget;

/// Shorter histories are not worth a second thread.
const PARALLEL: usize = 10_000;
/// Into how many parts the transactions are divided, since not all take equally long.
const PARTS: usize = 8;
const NOBODY: u32 = u32::MAX;

/// Whether real time orders no two transactions, as in the formats that have only sessions.
pub(crate) fn is_untimed(p: &ReadWriteHistory) -> bool {
    p.txns.last().is_some_and(|last| p.txns.iter().all(|txn| txn.completed > last.invoked))
}

/// Maps ranges that together have all transactions.
pub(super) fn in_parts<T: Send>(
    p: &ReadWriteHistory,
    budget: &Budget,
    map: impl Fn(Range<u32>) -> T + Sync,
) -> Vec<T> {
    if p.len() < PARALLEL || budget.threads <= 1 {
        return vec![map(0..p.len() as u32)];
    }
    let bound = |part: usize| (p.len() * part / PARTS) as u32;
    (0..PARTS).into_par_iter().map(|part| map(bound(part)..bound(part + 1))).collect()
}

/// An order of commits that keeps reads-from, the axiom, and with `sessions` their order. `None` if there is none.
pub(crate) fn commits(
    p: &ReadWriteHistory,
    axiom: Option<Axiom>,
    sessions: bool,
    budget: &Budget,
) -> Option<Vec<u32>> {
    let Some(axiom) = axiom else { return sorted(p, sessions, std::iter::empty()) };
    let mut pairs = in_parts(p, budget, |readers| {
        let mut pairs = Vec::new();
        isolation::read_demands(p, axiom, readers, |c| pairs.push((c.before, c.after)));
        pairs
    });
    if axiom == Axiom::SessionReadAtomic {
        isolation::session_demands(p, &mut |c| pairs[0].push((c.before, c.after)));
    }
    sorted(p, sessions, pairs.iter().flatten().copied())
}

/// All transactions in an order that keeps reads-from, each of `pairs`, and with `sessions` their order. `None` if there is none.
pub(crate) fn sorted(
    p: &ReadWriteHistory,
    sessions: bool,
    pairs: impl Iterator<Item = (u32, u32)> + Clone,
) -> Option<Vec<u32>> {
    const NEW: u8 = 0;
    const ON_PATH: u8 = 1;
    const PLACED: u8 = 2;
    let (first, earlier) = predecessors(p, sessions, pairs)?;
    let (mut state, mut order) = (vec![NEW; p.len()], Vec::with_capacity(p.len()));
    // Each transaction that waits, with the first of its predecessors that may not be placed yet.
    let mut path: Vec<(u32, usize)> = Vec::new();
    for root in 0..p.len() {
        if state[root] == NEW {
            state[root] = ON_PATH;
            path.push((root as u32, first[root]));
        }
        while let Some((t, next)) = path.last_mut() {
            let rest = &earlier[*next..first[*t as usize + 1]];
            let Some(at) = rest.iter().position(|&before| state[before as usize] != PLACED) else {
                state[*t as usize] = PLACED;
                order.push(*t);
                path.pop();
                continue;
            };
            *next += at + 1;
            let before = rest[at];
            if std::mem::replace(&mut state[before as usize], ON_PATH) == ON_PATH {
                return None;
            }
            path.push((before, first[before as usize]));
        }
    }
    Some(order)
}

/// Where the predecessors of each transaction begin, and all of them. `None` if something must precede the initial values.
fn predecessors(
    p: &ReadWriteHistory,
    sessions: bool,
    pairs: impl Iterator<Item = (u32, u32)> + Clone,
) -> Option<(Vec<usize>, Vec<u32>)> {
    let pairs = pairs.chain(p.branches().filter(|_| sessions).collect::<Vec<_>>());
    let mut counts = vec![0u32; p.len()];
    for (_, after) in pairs.clone() {
        *counts.get_mut(after as usize)? += 1;
    }
    let all = p.len() + p.reads.len() + counts.iter().map(|&count| count as usize).sum::<usize>();
    let (mut first, mut earlier) = (Vec::with_capacity(p.len() + 1), Vec::with_capacity(all));
    let mut last = vec![NOBODY; p.sessions as usize];
    for (t, &count) in (0..).zip(&counts) {
        first.push(earlier.len());
        earlier.resize(earlier.len() + count as usize, NOBODY);
        let previous = std::mem::replace(&mut last[p.session[t as usize] as usize], t);
        earlier.extend((sessions && previous != NOBODY).then_some(previous));
        earlier.extend(p.reads_of(t).iter().map(|r| r.from).filter(|&from| from != INITIAL));
    }
    first.push(earlier.len());
    for (before, after) in pairs {
        counts[after as usize] -= 1;
        earlier[first[after as usize] + counts[after as usize] as usize] = before;
    }
    Some((first, earlier))
}
