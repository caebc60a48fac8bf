//! The conflicts of causal convergence that no others imply, from a full vector clock for each transaction.
//!
//! A version must come after every write of its key that one of its readers knows. Of these only the last of each session matters,
//! only if the version's writer does not know it already, and only if no other of them does. Entries of clocks are as narrow as
//! the longest session allows, because the time goes into reading them.

use super::columns::{INITIAL, ReadWriteHistory};
use super::convergence::{Conflict, Conflicts};
use super::order::Writers;
use super::total::in_parts;
use crate::txn::serial::readers::{Readers, version};
use crate::{Budget, Exhausted};

/// A place in a session.
trait Entry: Copy + Ord + Default + Into<u32> + TryFrom<u32> + Sync {}
impl Entry for u8 {}
impl Entry for u16 {}
impl Entry for u32 {}

fn entry_bytes(p: &ReadWriteHistory) -> u64 {
    match p.place.iter().max() {
        None | Some(..0x100) => 1,
        Some(..0x1_0000) => 2,
        Some(_) => 4,
    }
}

/// The size of all clocks.
pub(crate) fn bytes(p: &ReadWriteHistory) -> u64 {
    p.len() as u64 * u64::from(p.sessions) * entry_bytes(p)
}

/// Finds them, some more than once. `order` keeps session order and reads-from.
pub(crate) fn conflicts(
    p: &ReadWriteHistory,
    order: &[u32],
    budget: &Budget,
) -> Result<Conflicts, Exhausted> {
    budget.spend(bytes(p))?;
    match entry_bytes(p) {
        1 => Pasts::<u8>::new(p, order, budget)?.conflicts(budget),
        2 => Pasts::<u16>::new(p, order, budget)?.conflicts(budget),
        _ => Pasts::<u32>::new(p, order, budget)?.conflicts(budget),
    }
}

/// What happens before each transaction.
struct Pasts<'a, T> {
    p: &'a ReadWriteHistory,
    /// One clock for each position in the order, without the transaction itself.
    clocks: Vec<T>,
    position: Vec<u32>,
}

impl<'a, T: Entry> Pasts<'a, T> {
    fn new(p: &'a ReadWriteHistory, order: &[u32], budget: &Budget) -> Result<Self, Exhausted> {
        let width = p.sessions as usize;
        let (mut clocks, mut position) = (Vec::with_capacity(p.len() * width), vec![0; p.len()]);
        let (mut last, mut clock) = (vec![None; width], vec![T::default(); width]);
        for (at, &t) in (0u32..).zip(order) {
            if at.is_multiple_of(1024) {
                budget.spend(0)?;
            }
            position[t as usize] = at;
            clock.fill(T::default());
            let previous = last[p.session[t as usize] as usize].replace(t).or(p.behind(t));
            let sources = p.reads_of(t).iter().map(|r| r.from).filter(|&from| from != INITIAL);
            for before in previous.into_iter().chain(sources) {
                let (session, place) = (p.session[before as usize] as usize, p.place[before as usize]);
                if clock[session].into() < place {
                    let its: &[T] = &clocks[position[before as usize] as usize * width..][..width];
                    clock.iter_mut().zip(its).for_each(|(own, &other)| *own = other.max(*own));
                    clock[session] = T::try_from(place).unwrap_or_default();
                }
            }
            clocks.extend_from_slice(&clock);
        }
        Ok(Pasts { p, clocks, position })
    }

    fn clock(&self, t: u32) -> &[T] {
        let width = self.p.sessions as usize;
        &self.clocks[self.position[t as usize] as usize * width..][..width]
    }

    fn knows(&self, t: u32, earlier: u32) -> bool {
        self.clock(t)[self.p.session[earlier as usize] as usize].into() >= self.p.place[earlier as usize]
    }

    fn conflicts(&self, budget: &Budget) -> Result<Conflicts, Exhausted> {
        let p = self.p;
        let (writers, readers) = (Writers::new(p), Readers::new(p));
        let mut found = Conflicts::default();
        let mut search =
            Search { pasts: self, writers: &writers, readers: &readers, seen: Vec::new(), known: Vec::new() };
        (0..p.keys.len() as u32).for_each(|key| search.version(key, INITIAL, &mut found.initial));
        let parts = in_parts(p, budget, |txns| {
            let (mut search, mut edges) = (search.clone(), Vec::new());
            for t in txns {
                budget.spend(bytes_of(&self.clocks) + bytes_of(&edges))?;
                p.writes_of(t).iter().for_each(|&key| search.version(key, t, &mut edges));
            }
            Ok(edges)
        });
        for part in parts {
            found.edges.append(&mut part?);
        }
        Ok(found)
    }
}

fn bytes_of<T>(items: &[T]) -> u64 {
    size_of_val(items) as u64
}

#[derive(Clone)]
struct Search<'a, T> {
    pasts: &'a Pasts<'a, T>,
    writers: &'a Writers,
    readers: &'a Readers,
    /// How much the readers of a version know of each session that writes its key.
    seen: Vec<T>,
    /// The writers that they know and its own writer does not.
    known: Vec<u32>,
}

impl<T: Entry> Search<'_, T> {
    fn version(&mut self, key: u32, after: u32, found: &mut Vec<Conflict>) {
        let (pasts, p) = (self.pasts, self.pasts.p);
        let readers = self.readers.of(version(p, key, after));
        if readers.is_empty() {
            return;
        }
        let runs = self.writers.runs(key);
        self.seen.clear();
        self.seen.resize(runs.len(), T::default());
        for &reader in readers {
            let clock = pasts.clock(reader);
            let columns = self.seen.iter_mut().zip(runs);
            columns.for_each(|(seen, &(session, _))| *seen = clock[session as usize].max(*seen));
        }
        let own = (after != INITIAL).then(|| pasts.clock(after));
        for (run, (&seen, &(session, _))) in self.seen.iter().zip(runs).enumerate() {
            let own = own.map_or(T::default(), |clock| clock[session as usize]);
            if seen > own {
                let last = self.writers.last_of_run(p, key, run, seen.into());
                self.known.extend(last.filter(|&it| it != after && p.place[it as usize] > own.into()));
            }
        }
        let mut is_worth_pruning = true;
        while !self.known.is_empty() {
            let latest = || (0..self.known.len()).max_by_key(|&at| pasts.position[self.known[at] as usize]);
            let before = self.known.swap_remove(is_worth_pruning.then(latest).flatten().unwrap_or(0));
            let reader = readers.iter().copied().find(|&reader| pasts.knows(reader, before));
            found.extend(reader.map(|reader| Conflict { before, after, reader, key }));
            if is_worth_pruning {
                let count = self.known.len();
                self.known.retain(|&other| !pasts.knows(before, other));
                // Pruning by each of many concurrent writers would take quadratic time.
                is_worth_pruning = count < 16 || self.known.len() < count - count / 16;
            }
        }
    }
}
