//! What the search chooses: which of two nodes comes first, and which version a read saw.

use rustc_hash::{FxHashMap, FxHashSet};

use super::nodes::Nodes;
use super::sweep::{Because, Sweep, Trouble};
use crate::txn::causal::columns::INITIAL;
use crate::txn::rows::clauses::{ALWAYS, Clauses, Literal, Refuted, not};
use crate::txn::rows::sources::{Sources, Time, middle, only_source};
use crate::txn::rows::table::{Demand, Seen};

/// An unanswered transaction that took effect more nodes ago than this is unlikely to explain another read.
const RECENT: usize = 64;

/// An unanswered transaction usually takes effect soon or never. So it is a source only if it began at most this many
/// transactions before the read's overwriter, and the factor by which that grows if it leaves the reader without an order.
const REACH: (u32, u32) = (32, 8);

/// The sources of a read that has several. Each gets a variable when those before it have failed.
#[derive(Default)]
struct Tried {
    chosen: Vec<(u32, Literal)>,
    left: Vec<u32>,
    /// How many of the two lists of [`Sources::list`] were taken.
    lists: u8,
}

pub(super) struct Choices<'a> {
    nodes: &'a Nodes<'a>,
    clauses: Clauses,
    /// For each node, those that come before it if a literal is true; and the same by literal.
    before: Vec<Vec<(u32, Literal)>>,
    edges: Vec<Option<(u32, u32)>>,
    /// The literal that puts the less of two nodes first.
    pairs: FxHashMap<(u32, u32), Literal>,
    /// By reader, number of the read, and key.
    tried: FxHashMap<(u32, u32, u32), Tried>,
    listed_bytes: u64,
    /// The readers whose reach has grown, and those that have a source beyond it.
    reach: FxHashMap<u32, u32>,
    limited: FxHashSet<u32>,
}

impl<'a> Choices<'a> {
    pub fn new(nodes: &'a Nodes<'a>) -> Self {
        let mut before = vec![Vec::new(); nodes.len()];
        for (reader, reads) in (0..).zip(&nodes.table.reads) {
            for read in reads {
                let Seen::One(demand) = read.seen else { continue };
                let source = only_source(nodes.table, reader, demand).filter(|&source| source != INITIAL);
                before[nodes.of_read(reader, read) as usize]
                    .extend(source.map(|it| (nodes.commit(it), ALWAYS)));
            }
        }
        let (pairs, tried, reach, limited) = Default::default();
        Choices {
            nodes,
            clauses: Clauses::new(),
            before,
            edges: vec![None; 2],
            pairs,
            tried,
            reach,
            limited,
            listed_bytes: 0,
        }
    }

    /// Offers older unanswered transactions to these readers. False if they had all their sources.
    pub fn reach_further(&mut self, readers: &[u32]) -> bool {
        let limited: Vec<u32> =
            readers.iter().copied().filter(|reader| self.limited.contains(reader)).collect();
        for &reader in &limited {
            let reach = self.reach.entry(reader).or_insert(REACH.0);
            *reach = reach.saturating_mul(REACH.1);
        }
        !limited.is_empty()
    }

    /// Drops all choices, and what was learned from them.
    pub fn forget(&mut self) {
        for (_, later) in self.edges.drain(2..).flatten() {
            self.before[later as usize].retain(|&(_, literal)| literal == ALWAYS);
        }
        (self.pairs, self.tried, self.limited, self.listed_bytes) = Default::default();
        self.clauses = Clauses::new();
    }

    pub fn before(&self, node: u32) -> &[(u32, Literal)] {
        &self.before[node as usize]
    }

    pub fn holds(&self, literal: Literal) -> bool {
        self.clauses.holds(literal)
    }

    pub fn held_bytes(&self) -> u64 {
        self.clauses.held_bytes + self.listed_bytes
    }

    /// The next pair of nodes whose order was chosen or implied.
    pub fn next_edge(&mut self) -> Option<(u32, u32)> {
        std::iter::from_fn(|| self.clauses.news()).find_map(|literal| self.edges[literal as usize])
    }

    /// Makes a choice that the trouble calls for, or takes one back.
    pub fn mend(&mut self, trouble: Trouble, sweep: &mut Sweep<'_>) -> Result<(), Refuted> {
        let nodes = self.nodes;
        match trouble {
            Trouble::Cycle(because) => self.require([], because),
            Trouble::Overlap(first, second) => {
                let ways = [(first, second), (second, first)].map(|(a, b)| (nodes.commit(a), nodes.begin(b)));
                self.either(ways, Because { literals: Vec::new(), txns: vec![first, second] })
            }
            Trouble::Read { node, read, demand, mut needed } => {
                let reader = nodes.owner(node);
                let is_one = matches!(nodes.table.reads[reader as usize][read as usize].seen, Seen::One(_));
                let only =
                    only_source(nodes.table, reader, demand).filter(|&source| is_one || source == INITIAL);
                let chosen =
                    self.tried.get(&(reader, read, demand.key)).into_iter().flat_map(|it| &it.chosen);
                let chosen = || chosen.copied().find(|&(_, literal)| self.holds(literal));
                let Some((source, literal)) = only.map(|source| (source, ALWAYS)).or_else(chosen) else {
                    return self.choose_source((node, read, demand), needed, sweep);
                };
                let wrong = sweep.latest(demand.key);
                needed.literals.push(literal);
                needed.txns.push(wrong);
                let after_the_read = (node, nodes.commit(wrong));
                if source == INITIAL {
                    return self.require([after_the_read], needed);
                }
                needed.txns.push(source);
                self.either([after_the_read, (nodes.commit(wrong), nodes.commit(source))], needed)
            }
        }
    }

    /// Requires one of two orders, and prefers the one that is nearer to real time.
    fn either(&mut self, mut ways: [(u32, u32); 2], because: Because) -> Result<(), Refuted> {
        ways.sort_by_key(|&(earlier, later)| {
            let (earlier, later) = (self.nodes.txn(earlier), self.nodes.txn(later));
            (later.completed < earlier.invoked, middle(earlier) - middle(later))
        });
        self.require(ways, because)
    }

    /// Requires one of these orders of two nodes, unless a literal of `because` is given up.
    fn require<const N: usize>(&mut self, ways: [(u32, u32); N], because: Because) -> Result<(), Refuted> {
        let orders = ways.map(|(earlier, later)| self.order(earlier, later));
        self.clauses
            .require(orders.into_iter().chain(because.literals.into_iter().map(not)).collect(), because.txns)
    }

    fn order(&mut self, earlier: u32, later: u32) -> Literal {
        if self.nodes.precedes(later, earlier) {
            return not(ALWAYS);
        }
        let pair = (earlier.min(later), earlier.max(later));
        let ascending = self.pairs.get(&pair).copied().unwrap_or_else(|| {
            let literal = self.variable([Some(pair), Some((pair.1, pair.0))]);
            self.pairs.insert(pair, literal);
            literal
        });
        if earlier < later { ascending } else { not(ascending) }
    }

    /// A new variable, with the orders that it and its negation give.
    fn variable(&mut self, edges: [Option<(u32, u32)>; 2]) -> Literal {
        let variable = self.clauses.fresh();
        for (literal, edge) in [variable, not(variable)].into_iter().zip(edges) {
            if let Some((earlier, later)) = edge {
                self.before[later as usize].push((earlier, literal));
            }
        }
        self.edges.extend(edges);
        variable
    }

    fn choose_source(
        &mut self,
        (node, read, demand): (u32, u32, Demand),
        mut needed: Because,
        sweep: &mut Sweep<'_>,
    ) -> Result<(), Refuted> {
        let (nodes, reader) = (self.nodes, self.nodes.owner(node));
        let time = if nodes.is_fresh(demand.wanted) { nodes.time() } else { Time::Ignored };
        let sources = Sources::new(nodes.table, reader, demand, time);
        let mut tried = self.tried.remove(&(reader, read, demand.key)).unwrap_or_default();
        sweep.work += tried.chosen.len() as u64 / 4;
        let mut open = tried.chosen.iter().map(|(_, literal)| *literal).find(|&it| !self.holds(not(it)));
        while open.is_none() && (tried.lists < 2 || !tried.left.is_empty()) {
            if let Some(source) = tried.left.pop() {
                let literal =
                    self.variable([(source != INITIAL).then(|| (nodes.commit(source), node)), None]);
                tried.chosen.push((source, literal));
                open = Some(literal);
                continue;
            }
            let is_spent = |txn: u32| sweep.age(nodes.commit(txn)).is_some_and(|age| age > RECENT);
            tried.left = sources.ranked(tried.lists == 0, is_spent);
            tried.lists += 1;
            sweep.work += tried.left.len() as u64 / 8;
            let reach = self.reach.get(&reader).copied().unwrap_or(REACH.0);
            let oldest = sources.overwriter.unwrap_or(0).saturating_sub(reach);
            let all = tried.left.len();
            tried.left.retain(|&source| source >= oldest || nodes.table.txns[source as usize].committed());
            tried.left.shrink_to_fit();
            self.limited.extend((tried.left.len() < all).then_some(reader));
            self.listed_bytes += 64 + 4 * tried.left.len() as u64;
        }
        let mended = match open {
            Some(literal) => self.clauses.decide(literal),
            None => {
                let txns = tried.chosen.iter().map(|(source, _)| *source).filter(|&source| source != INITIAL);
                let too_late = matches!(time, Time::Relaxed(_)).then(|| sources.too_late()).flatten();
                needed.txns.extend(txns.chain(sources.overwriter).chain(too_late));
                needed.literals.extend(tried.chosen.iter().map(|(_, literal)| not(*literal)));
                self.require([], needed)
            }
        };
        self.tried.insert((reader, read, demand.key), tried);
        mended
    }
}
