//! Explains transactions that have no order by a cycle of Adya's dependencies, and names it.
//!
//! The history does not say in which order versions were installed. The order shown is that of the strongest model that the
//! transactions still satisfy, so that the cycle is the mildest explanation.

use std::collections::VecDeque;

use serde_json::{Map, json};

use super::part::with_sources;
use super::rules::{Fresh, Rules, Shape};
use super::search::{Moment, Outcome, Patience, search};
use super::table::{ABSENT, Demand, Read, Seen, Table, Wanted};
use crate::txn::causal::columns::INITIAL;
use crate::txn::cycles::cycle::Cycle;
use crate::txn::explain::{Step, cycle_anomaly};
use crate::txn::findings::Finding;
use crate::txn::graph::Kind;
use crate::{Anomaly, Budget};

/// Cycles are looked for among at most this many transactions.
const MEMBERS_MAX: usize = 200;
/// So many transactions outside of a cycle are named.
const NAMED_MAX: usize = 6;

#[derive(Clone, Copy, Debug)]
struct Edge<'a> {
    from: u32,
    to: u32,
    kind: Kind,
    key: u32,
    /// The read of a `wr` or `rw` edge.
    read: Option<(&'a Read, Demand)>,
}

impl Edge<'_> {
    fn is_predicate_rw(&self) -> bool {
        self.kind == Kind::Rw
            && self.read.is_some_and(|(_, demand)| matches!(demand.wanted, Wanted::Missed(_)))
    }
}

/// The anomaly of `members`, which have no order under these rules.
pub(crate) fn explain(check: &str, table: &Table, members: &[u32], rules: Rules, budget: &Budget) -> Anomaly {
    let part = with_sources(table, members, rules);
    let all = || part.txns.iter().map(|txn| txn.index).collect::<Vec<u32>>();
    if let Some((kind, text)) = unexplained(&part) {
        return Finding::new(all(), text).anomaly(check, kind);
    }
    let Some((cycle, violated)) =
        (members.len() <= MEMBERS_MAX).then(|| mildest_cycle(&part, rules, budget)).flatten()
    else {
        let text = format!("No order of these {} transactions explains what they read.", members.len());
        return Finding::new(all(), text).anomaly(check, "no-order");
    };
    let shape = Cycle {
        nodes: cycle.iter().map(|it| it.from).collect(),
        kinds: cycle.iter().map(|it| it.kind).collect(),
    };
    let name = with_order(name(&cycle, &shape), violated);
    let mut anomaly = cycle_anomaly(check, &name, &shape, &part.txns, |from, to, kind| {
        let edge = cycle.iter().find(|edge| (edge.from, edge.to, edge.kind) == (from, to, kind));
        edge.and_then(|edge| step(&part, edge))
            .unwrap_or_else(|| Step::order(&part.txns[from as usize], &part.txns[to as usize], kind))
    });
    let is_chosen = |edge: &Edge<'_>| part.versions[edge.key as usize].len() > 1;
    if cycle.iter().any(|edge| matches!(edge.kind, Kind::Ww | Kind::Wr | Kind::Rw) && is_chosen(edge)) {
        anomaly.explanation.push_str(&other_orders(&part, &cycle, violated));
    }
    anomaly.operations = all();
    anomaly
}

/// Says that no other order of versions helps, and what the cycles of those orders need beside this one's transactions and edges.
fn other_orders(part: &Table, cycle: &[Edge<'_>], violated: Rules) -> String {
    let outside = (0..).zip(&part.txns).filter(|(t, _)| cycle.iter().all(|edge| edge.from != *t));
    let mut needs = Vec::from_iter(outside.map(|(_, txn)| format!("#{}", txn.index)).take(NAMED_MAX + 1));
    needs.get_mut(NAMED_MAX).into_iter().for_each(|last| "others".clone_into(last));
    let lacks = |kind| cycle.iter().all(|edge| edge.kind != kind);
    if violated.realtime && lacks(Kind::Realtime) {
        needs.push("real time".to_owned());
    } else if !violated.realtime && violated.sessions && lacks(Kind::Process) {
        needs.push("the order of processes".to_owned());
    }
    let given = if needs.is_empty() { String::new() } else { format!(", given {}", needs.join(", ")) };
    format!(" Every other order of these writes has a cycle too{given}.")
}

/// A read of an answered transaction that no version explains.
fn unexplained(part: &Table) -> Option<(&'static str, String)> {
    let (reader, read, demand) = demands(part).find(|&(reader, _, demand)| {
        part.txns[reader as usize].committed()
            && !part.is_initial(demand)
            && part.writers(reader, demand).next().is_none()
    })?;
    let read = reading(part, reader, read, demand);
    let initial = &part.names.values[part.value(INITIAL, demand.key) as usize];
    Some(match demand.wanted {
        Wanted::Is(_) | Wanted::IsNot(ABSENT) => {
            ("thin-air-read", format!("{read}, which no transaction can have left there."))
        }
        Wanted::IsNot(_) | Wanted::Missed(_) => (
            "predicate-read-miss",
            format!("{read}, which had {initial} in the beginning; no transaction can have changed that."),
        ),
    })
}

fn demands(part: &Table) -> impl Iterator<Item = (u32, &Read, Demand)> {
    let reads =
        (0..).zip(&part.reads).flat_map(|(reader, reads)| reads.iter().map(move |read| (reader, read)));
    reads.filter_map(
        |(reader, read)| if let Seen::One(demand) = read.seen { Some((reader, read, demand)) } else { None },
    )
}

/// The same transactions, without what the last reader to complete has seen.
fn before_the_last_read(part: &Table) -> Table {
    let readers = (0..part.txns.len()).filter(|&t| part.txns[t].committed() && !part.reads[t].is_empty());
    let mut reads = part.reads.clone();
    readers.max_by_key(|&t| part.txns[t].completed).into_iter().for_each(|t| reads[t].clear());
    Table::of(part.names.clone(), part.txns.clone(), reads, part.writes.clone())
}

/// A cycle, and the weakest rules that the transactions violate.
fn mildest_cycle<'a>(part: &'a Table, rules: Rules, budget: &Budget) -> Option<(Vec<Edge<'a>>, Rules)> {
    let order_of = |table: &Table, rules: Rules| match search(table, rules, Patience::Brief, budget) {
        Outcome::Order(order) => Some(order),
        Outcome::Impossible(_) | Outcome::Spent(_) => None,
    };
    let order = |rules: Rules| order_of(part, rules);
    let unordered = Rules { sessions: false, realtime: false, ..rules };
    let mut violated = [unordered, Rules { realtime: false, ..rules }].into_iter();
    let mut violated = violated.find(|&weaker| order(weaker).is_none()).unwrap_or(rules);
    let snapshots = Rules { shape: Shape::Snapshot, ..violated };
    if (violated.shape, violated.fresh) == (Shape::Serial, Fresh::All) && order(snapshots).is_none() {
        violated = snapshots;
    }
    let shapes = [Shape::Serial, Shape::Snapshot, Shape::Prefix, Shape::Statements];
    let weaker = shapes.iter().flat_map(|&shape| {
        let rules = Rules { shape, fresh: Fresh::All, ..violated };
        [rules, Rules { realtime: false, ..rules }, Rules::unordered(shape)]
    });
    let kept = || weaker.chain([Rules::REPEATABLE_READ, Rules::READ_COMMITTED]).find_map(order);
    let by_time = || {
        let mut txns: Vec<u32> = (0..part.txns.len() as u32).collect();
        txns.sort_by_key(|&t| part.txns[t as usize].completed);
        txns.into_iter().map(|txn| Moment { txn, part: 0, commits: true }).collect()
    };
    let is_item = |edge: &Edge<'_>| !edge.is_predicate_rw();
    let may_precede_rw = |kind: Kind| match violated.shape {
        Shape::Snapshot => kind != Kind::Rw,
        Shape::Prefix => kind != Kind::Rw && kind != Kind::Ww,
        Shape::Serial | Shape::Statements => true,
    };
    let any = |_: &Edge<'_>| true;
    let cycle_in = |moments: Vec<Moment>| {
        let edges = edges(part, &moments, violated);
        let cycle = if order(Rules::READ_COMMITTED).is_none() {
            shortest(&edges, any, |edge| matches!(edge.kind, Kind::Ww | Kind::Wr), may_precede_rw)
        } else if order(Rules { fresh: Fresh::Items, ..violated }).is_none() {
            shortest(&edges, any, is_item, may_precede_rw)
        } else {
            shortest(&edges, Edge::is_predicate_rw, any, may_precede_rw)
        };
        cycle.or_else(|| shortest(&edges, any, any, |_| true))
    };
    // An order that defies time or a process would blame writes, although it is a read that needs it.
    let in_time = || {
        let weaker = shapes.iter().find_map(|&shape| order(Rules { shape, fresh: Fresh::All, ..violated }));
        cycle_in(weaker.or_else(|| order_of(&before_the_last_read(part), violated))?)
    };
    let cycle = (violated.realtime || violated.sessions).then(in_time).flatten();
    Some((cycle.or_else(|| cycle_in(kept().unwrap_or_else(by_time)))?, violated))
}

/// Adds to the name of a cycle which order it needs. That may only show in the order of versions.
fn with_order(name: String, violated: Rules) -> String {
    match name.trim_end_matches("-process").trim_end_matches("-realtime") {
        plain if !plain.starts_with('G') => name,
        plain if violated.realtime => format!("{plain}-realtime"),
        plain if violated.sessions => format!("{plain}-process"),
        _ => name,
    }
}

/// The dependencies if versions were installed in this order, and each read saw the nearest that explains it.
fn edges<'a>(part: &'a Table, order: &[Moment], rules: Rules) -> Vec<Edge<'a>> {
    let count = part.txns.len() as u32;
    let commit = |t: u32| order.iter().position(|moment| moment.txn == t && moment.commits);
    let installed = |key: u32| {
        let mut writers: Vec<(usize, u32)> =
            part.versions[key as usize].iter().filter_map(|it| Some((commit(it.txn)? + 1, it.txn))).collect();
        writers.push((0, INITIAL));
        writers.sort_unstable();
        writers
    };
    let mut edges = Vec::new();
    for (reader, read, demand) in demands(part) {
        let mut moments = order.iter().enumerate().filter(|(_, moment)| moment.txn == reader);
        let is_its = |moment: &Moment| moment.commits || moment.part >= read.step;
        let first = moments.clone().next().map(|(at, _)| at);
        let is_stepwise = moments.clone().count() > 2;
        let at = if is_stepwise { moments.find(|(_, it)| is_its(it)).map(|(at, _)| at) } else { first };
        let Some(at) = at else { continue };
        let versions = installed(demand.key);
        let fits =
            |&(_, t): &(usize, u32)| t != reader && part.satisfies(part.value(t, demand.key), demand.wanted);
        let earlier = versions.iter().rposition(|version| version.0 <= at && fits(version));
        let Some(source) = earlier.or_else(|| versions.iter().position(fits)) else { continue };
        // A predicate depends on the version that changed its result.
        let changed = versions[..source].iter().rposition(|it| !fits(it)).map_or(0, |other| other + 1);
        let next = versions[source..].iter().find(|it| it.1 != reader && !fits(it));
        let edge = |from, to, kind| Edge { from, to, kind, key: demand.key, read: Some((read, demand)) };
        edges.extend((changed > 0).then(|| edge(versions[changed].1, reader, Kind::Wr)));
        edges.extend(next.map(|&(_, overwriter)| edge(reader, overwriter, Kind::Rw)));
    }
    let happened = || (0..count).filter(|&t| commit(t).is_some());
    for (from, to) in happened().flat_map(|from| happened().map(move |to| (from, to))).filter(|(a, b)| a != b)
    {
        let (earlier, later) = (&part.txns[from as usize], &part.txns[to as usize]);
        let shared =
            part.writes[from as usize].iter().find(|a| part.writes[to as usize].iter().any(|b| a.0 == b.0));
        let (kind, key) = match shared.filter(|_| commit(from) < commit(to)) {
            _ if rules.sessions && earlier.process == later.process && from < to && earlier.committed() => {
                (Kind::Process, 0)
            }
            _ if rules.realtime && earlier.completed < later.invoked => (Kind::Realtime, 0),
            Some(&(key, _)) => (Kind::Ww, key),
            None => continue,
        };
        edges.push(Edge { from, to, kind, key, read: None });
        if let Some(&(key, _)) = shared.filter(|_| kind != Kind::Ww && commit(from) < commit(to)) {
            edges.push(Edge { from, to, kind: Kind::Ww, key, read: None });
        }
    }
    edges
}

/// The shortest cycle of `allowed` edges that has a `needed` one. Among those, it has the fewest anti-dependencies.
fn shortest<'a>(
    edges: &[Edge<'a>],
    needed: impl Fn(&Edge<'a>) -> bool,
    allowed: impl Fn(&Edge<'a>) -> bool,
    may_precede_rw: impl Fn(Kind) -> bool,
) -> Option<Vec<Edge<'a>>> {
    let mut edges: Vec<Edge<'a>> = edges.iter().copied().filter(allowed).collect();
    edges.sort_by_key(|edge| edge.kind == Kind::Rw);
    let follows =
        |a: &Edge<'_>, b: &Edge<'_>| a.to == b.from && (b.kind != Kind::Rw || may_precede_rw(a.kind));
    let through = |first: usize| {
        let mut came_from: Vec<Option<usize>> = vec![None; edges.len()];
        let mut todo = VecDeque::from([first]);
        while let Some(at) = todo.pop_front() {
            if follows(&edges[at], &edges[first]) {
                let back = std::iter::successors(Some(at), |&at| came_from[at]).map(|at| edges[at]);
                return Some(back.collect::<Vec<_>>().into_iter().rev().collect::<Vec<_>>());
            }
            for next in (0..edges.len()).filter(|&next| next != first && follows(&edges[at], &edges[next])) {
                if came_from[next].is_none() {
                    came_from[next] = Some(at);
                    todo.push_back(next);
                }
            }
        }
        None
    };
    // Nearly every cycle has an edge that a read gives, and there are far fewer of those.
    let starts = |of_reads: bool| {
        let (edges, needed) = (&edges, &needed);
        (0..edges.len()).filter(move |&at| edges[at].read.is_some() == of_reads && needed(&edges[at]))
    };
    let cost =
        |cycle: &Vec<Edge<'_>>| (cycle.len(), cycle.iter().filter(|edge| edge.kind == Kind::Rw).count());
    [true, false]
        .into_iter()
        .find_map(|of_reads| starts(of_reads).take(MEMBERS_MAX).filter_map(through).min_by_key(cost))
}

/// Cycles with a predicate anti-dependency have names of their own, because repeatable read allows them.
fn name(edges: &[Edge<'_>], cycle: &Cycle) -> String {
    let name = cycle.name();
    let Some(missed) = edges.iter().find(|edge| edge.is_predicate_rw()) else { return name.to_owned() };
    let seen = edges.iter().find(|edge| edge.kind == Kind::Wr && edges.len() == 2);
    if let (Some((missed, _)), Some((seen, _))) = (missed.read, seen.and_then(|edge| edge.read))
        && seen.predicate.is_some()
        && seen.step != missed.step
    {
        return if seen.predicate == missed.predicate { "phantom" } else { "PMP" }.to_owned();
    }
    name.replace("G2-item", "G2")
        .replace("G-single", "G-single-predicate")
        .replace("adjacent", "adjacent-predicate")
}

/// What a reader saw of a key, as a clause.
fn reading(part: &Table, reader: u32, read: &Read, demand: Demand) -> String {
    let (names, index) = (&part.names, part.txns[reader as usize].index);
    let key = &names.keys[demand.key as usize];
    let value = |value: u32| &names.values[value as usize];
    match (demand.wanted, read.predicate.map(|number| &names.predicates[number as usize])) {
        (Wanted::Is(seen), Some(rows)) => {
            format!("#{index} selected {rows} and got key {key} with {}", value(seen))
        }
        (Wanted::Is(ABSENT), None) => format!("#{index} found no key {key}"),
        (Wanted::Is(seen), None) => format!("#{index} read {} from key {key}", value(seen)),
        (Wanted::IsNot(ABSENT), Some(rows)) => format!("#{index} selected {rows} and got key {key}"),
        (Wanted::IsNot(ABSENT), None) => format!("#{index} found key {key}"),
        (Wanted::IsNot(other), _) => {
            format!("#{index} found another value than {} at key {key}", value(other))
        }
        (Wanted::Missed(rows), _) => {
            format!("#{index} selected {} and did not get key {key}", names.predicates[rows as usize])
        }
    }
}

fn step(part: &Table, edge: &Edge<'_>) -> Option<Step> {
    let key = part.names.keys.get(edge.key as usize)?;
    let wrote = |t: u32| match (part.txns[t as usize].index, part.value(t, edge.key)) {
        (index, ABSENT) => format!("#{index} deleted"),
        (index, value) => format!("#{index} wrote {} to", part.names.values[value as usize]),
    };
    let text = match (edge.kind, edge.read) {
        (Kind::Ww, _) => format!("{} key {key} before {} it", wrote(edge.from), wrote(edge.to)),
        (Kind::Wr, Some((read, demand))) => {
            format!("{}, after {} that key", reading(part, edge.to, read, demand), wrote(edge.from))
        }
        (Kind::Rw, Some((read, demand))) => {
            format!("{}, before {} that key", reading(part, edge.from, read, demand), wrote(edge.to))
        }
        _ => return None,
    };
    let mut details = Map::from_iter([("key".to_owned(), json!(key))]);
    if let Some(number) = edge.read.and_then(|(read, _)| read.predicate) {
        details.insert("predicate".to_owned(), json!(part.names.predicates[number as usize].to_string()));
    }
    Some(Step::new(text, details))
}
