//! Plays the nodes in the order that the present choices give, up to the first trouble.

use super::choices::Choices;
use super::nodes::Nodes;
use crate::txn::causal::columns::INITIAL;
use crate::txn::rows::clauses::{ALWAYS, Literal};
use crate::txn::rows::rules::Shape;
use crate::txn::rows::table::{ABSENT, Demand, Read, Seen, Wanted};

const UNPLACED: u32 = u32::MAX;
const ON_PATH: u32 = u32::MAX - 1;

/// True literals, and the transactions whose order they give.
#[derive(Debug, Default)]
pub(super) struct Because {
    pub literals: Vec<Literal>,
    pub txns: Vec<u32>,
}

#[derive(Debug)]
pub(super) enum Trouble {
    /// The choices put a node before itself.
    Cycle(Because),
    /// The read with this number among those of its transaction sees a wrong version. If the transaction was not answered,
    /// `needed` says why it takes effect.
    Read { node: u32, read: u32, demand: Demand, needed: Because },
    /// The second transaction overwrites the first, which committed after its snapshot.
    Overlap(u32, u32),
}

/// A node that waits for those before it.
struct Waiting {
    node: u32,
    /// How many of them are placed.
    done: usize,
    /// Why it comes before the node that waits for it. `None` if by its transaction or process.
    by: Option<Literal>,
}

pub(super) struct Sweep<'a> {
    nodes: &'a Nodes<'a>,
    /// The commits of the answered transactions by completion, and the number that are placed for sure.
    due: Vec<u32>,
    passed: usize,
    /// Each placed node with `passed` at that time, and each node's place there.
    placed: Vec<(u32, u32)>,
    place: Vec<u32>,
    path: Vec<Waiting>,
    /// The last writer and the value of each key, and those that the placed commits replaced.
    latest: Vec<(u32, u32)>,
    replaced: Vec<(u32, u32)>,
    /// A bit for each key that has a value, and the keys that have one in the beginning.
    present: Vec<u64>,
    initial: Vec<u32>,
    pub work: u64,
}

impl<'a> Sweep<'a> {
    pub fn new(nodes: &'a Nodes<'a>) -> Self {
        let table = nodes.table;
        let answered = (0..table.txns.len() as u32).filter(|&t| table.txns[t as usize].committed());
        let mut due: Vec<u32> = answered.map(|t| nodes.commit(t)).collect();
        due.sort_by_key(|&node| nodes.txn(node).completed);
        let values = &table.names.initial;
        let mut sweep = Sweep {
            nodes,
            due,
            passed: 0,
            placed: Vec::with_capacity(nodes.len()),
            place: vec![UNPLACED; nodes.len()],
            path: Vec::new(),
            latest: vec![(INITIAL, ABSENT); values.len()],
            replaced: Vec::new(),
            present: vec![0; values.len().div_ceil(64)],
            initial: (0..values.len() as u32).filter(|&key| values[key as usize] != ABSENT).collect(),
            work: 0,
        };
        (0..).zip(values).for_each(|(key, &value)| _ = sweep.set(key, (INITIAL, value)));
        sweep
    }

    pub fn order(&self) -> impl Iterator<Item = u32> {
        self.placed.iter().map(|(node, _)| *node)
    }

    pub fn latest(&self, key: u32) -> u32 {
        self.latest[key as usize].0
    }

    /// How many nodes were placed after this one, if it is placed.
    pub fn age(&self, node: u32) -> Option<usize> {
        self.placed.len().checked_sub(self.place[node as usize] as usize)
    }

    /// Goes back far enough to place `earlier` before `later`.
    pub fn respect(&mut self, earlier: u32, later: u32) {
        let place = self.place[later as usize];
        if self.place[earlier as usize] <= place {
            return;
        }
        while let Some((node, passed)) = self.placed.pop_if(|(node, _)| self.place[*node as usize] >= place) {
            (self.place[node as usize], self.passed) = (UNPLACED, passed as usize);
            let moment = self.nodes.moment(node);
            let writes = &self.nodes.table.writes[moment.txn as usize];
            for &(key, _) in writes.iter().rev().filter(|_| moment.commits) {
                let before = self.replaced.pop().expect("each write has replaced a version");
                self.set(key, before);
            }
        }
    }

    /// `None` once all answered transactions are placed.
    pub fn advance(&mut self, choices: &Choices<'_>) -> Option<Trouble> {
        while let Some(&due) = self.due.get(self.passed) {
            if self.place[due as usize] == UNPLACED
                && let Err(trouble) = self.place_with_needed(due, choices)
            {
                self.path.drain(..).for_each(|waiting| self.place[waiting.node as usize] = UNPLACED);
                return Some(trouble);
            }
            self.passed += 1;
        }
        None
    }

    fn place_with_needed(&mut self, due: u32, choices: &Choices<'_>) -> Result<(), Trouble> {
        let nodes = self.nodes;
        self.wait(due, None);
        while let Some(waiting) = self.path.last_mut() {
            let (node, chosen) = (waiting.node, choices.before(waiting.node));
            let is_needed = |&(earlier, literal): &(u32, Literal)| {
                self.place[earlier as usize] >= ON_PATH && choices.holds(literal)
            };
            let skipped = chosen[waiting.done..].iter().take_while(|edge| !is_needed(edge)).count();
            waiting.done += skipped;
            self.work += 1 + skipped as u64 / 8;
            let previous = || nodes.previous(node).filter(|&earlier| self.place[earlier as usize] >= ON_PATH);
            let next = chosen.get(waiting.done).map(|&(earlier, literal)| (earlier, Some(literal)));
            let Some((earlier, by)) = next.or_else(|| Some((previous()?, None))) else {
                self.check(node)?;
                self.path.pop();
                self.put(node);
                continue;
            };
            let is_circular = self.place[earlier as usize] == ON_PATH;
            let from =
                if is_circular { self.path.iter().rposition(|it| it.node == earlier) } else { Some(0) };
            self.wait(earlier, by);
            // All that completed earlier are placed, so time only forbids a node that was invoked after this completion.
            if is_circular || nodes.precedes(due, earlier) {
                return Err(Trouble::Cycle(self.because(from.unwrap_or(0))));
            }
        }
        Ok(())
    }

    fn wait(&mut self, node: u32, by: Option<Literal>) {
        self.place[node as usize] = ON_PATH;
        self.path.push(Waiting { node, done: 0, by });
    }

    /// Why the end of the path comes before its node at `from`, and why these take effect.
    fn because(&self, from: usize) -> Because {
        let is_answered = |waiting: &Waiting| self.nodes.txn(waiting.node).committed();
        let from = from.min(self.path.iter().rposition(is_answered).unwrap_or(0));
        let owner = |waiting: &Waiting| self.nodes.owner(waiting.node);
        let mut because = Because::default();
        because.txns.extend([owner(&self.path[from])].into_iter().chain(self.path.last().map(owner)));
        // The order of a process is transitive, so the transactions in the middle of it do not matter.
        for pair in self.path[from..].windows(2) {
            let Some(literal) = pair[1].by else { continue };
            because.literals.extend((literal != ALWAYS).then_some(literal));
            because.txns.extend(pair.iter().map(owner));
        }
        because
    }

    fn check(&mut self, node: u32) -> Result<(), Trouble> {
        let (nodes, txn) = (self.nodes, self.nodes.owner(node));
        for (number, read) in (0..).zip(&nodes.table.reads[txn as usize]) {
            if nodes.of_read(txn, read) == node
                && let Some(demand) = self.unmet(txn, read)
            {
                return Err(Trouble::Read {
                    node,
                    read: number,
                    demand,
                    needed: self.because(self.path.len() - 1),
                });
            }
        }
        if nodes.rules.shape != Shape::Snapshot || node == nodes.begin(txn) {
            return Ok(());
        }
        let writers = nodes.table.writes[txn as usize].iter().map(|&(key, _)| self.latest(key));
        let snapshot = self.place[nodes.begin(txn) as usize];
        let is_late = |&other: &u32| other != INITIAL && self.place[nodes.commit(other) as usize] > snapshot;
        writers.into_iter().find(is_late).map_or(Ok(()), |other| Err(Trouble::Overlap(other, txn)))
    }

    fn unmet(&self, reader: u32, read: &Read) -> Option<Demand> {
        let table = self.nodes.table;
        let is_unmet = |demand: &Demand| {
            let is_placed = |writer: u32| self.place[self.nodes.commit(writer) as usize] < ON_PATH;
            let has_older = || table.is_initial(*demand) || table.writers(reader, *demand).any(is_placed);
            !table.satisfies(self.latest[demand.key as usize].1, demand.wanted)
                && (self.nodes.is_fresh(demand.wanted) || !has_older())
        };
        let (wanted, keys, except) = match &read.seen {
            Seen::One(demand) => return Some(*demand).filter(is_unmet),
            Seen::Misses { predicate, keys, except } => (Wanted::Missed(*predicate), keys, except),
        };
        let missed = |key: u32| {
            Some(Demand { key, wanted }).filter(|it| except.binary_search(&key).is_err() && is_unmet(it))
        };
        if !self.nodes.is_fresh(wanted) {
            let from = self.initial.partition_point(|&key| key < keys.start);
            return self.initial[from..].iter().copied().take_while(|&key| key < keys.end).find_map(missed);
        }
        let present = (keys.start / 64..keys.end.div_ceil(64)).flat_map(|word| {
            let rests = std::iter::successors(Some(self.present[word as usize]), |bits| {
                Some(bits & bits.wrapping_sub(1))
            });
            rests.take_while(|&bits| bits != 0).map(move |bits| 64 * word + bits.trailing_zeros())
        });
        present.filter(|key| keys.contains(key)).find_map(missed)
    }

    fn put(&mut self, node: u32) {
        self.place[node as usize] = self.placed.len() as u32;
        self.placed.push((node, self.passed as u32));
        let moment = self.nodes.moment(node);
        for &(key, value) in self.nodes.table.writes[moment.txn as usize].iter().filter(|_| moment.commits) {
            let before = self.set(key, (moment.txn, value));
            self.replaced.push(before);
        }
    }

    fn set(&mut self, key: u32, version: (u32, u32)) -> (u32, u32) {
        let (word, bit) = (&mut self.present[key as usize / 64], 1 << (key % 64));
        *word = if version.1 == ABSENT { *word & !bit } else { *word | bit };
        std::mem::replace(&mut self.latest[key as usize], version)
    }
}
