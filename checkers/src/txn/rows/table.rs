//! A history of rows with numbers for keys and values: what each transaction writes, and what its reads demand.

use std::ops::Range;
use std::sync::Arc;

use rustc_hash::FxHashMap;
use squall_history::Value;

use super::predicate::Predicate;
use super::steps::{Entry, Step};
use crate::txn::causal::columns::{INITIAL, ReadWriteHistory};
use crate::txn::findings::{Finding, Findings};
use crate::txn::order::Txn;

/// The value of a row that does not exist.
pub(super) const ABSENT: u32 = 0;

/// The state before the first transaction.
#[derive(Clone, Debug, Default)]
pub(crate) struct Initial {
    pub rows: Vec<(Value, Value)>,
    /// The value of all other keys.
    pub other: Value,
}

/// What the numbers stand for. Keys are ascending.
#[derive(Debug, Default)]
pub(super) struct Names {
    pub keys: Vec<Value>,
    pub values: Vec<Value>,
    pub predicates: Vec<Predicate>,
    /// The initial value of each key.
    pub initial: Vec<u32>,
}

/// Which values of a key explain a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Wanted {
    Is(u32),
    IsNot(u32),
    /// Those that this predicate does not accept.
    Missed(u32),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Demand {
    pub key: u32,
    pub wanted: Wanted,
}

#[derive(Clone, Debug)]
pub(super) enum Seen {
    One(Demand),
    /// The predicate missed all of these keys, apart from the exceptions, which are ascending.
    Misses {
        predicate: u32,
        keys: Range<u32>,
        except: Box<[u32]>,
    },
}

/// What a transaction saw of other transactions.
#[derive(Clone, Debug)]
pub(super) struct Read {
    /// The number of reading steps before it.
    pub step: u32,
    /// The predicate of that step.
    pub predicate: Option<u32>,
    pub seen: Seen,
}

/// A transaction's last write of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Version {
    pub value: u32,
    pub txn: u32,
}

#[derive(Debug)]
pub(crate) struct Table {
    pub(super) names: Arc<Names>,
    /// The transactions that may have happened, by invocation.
    pub txns: Vec<Txn>,
    pub(super) reads: Vec<Vec<Read>>,
    /// The keys and values that each transaction leaves, by key.
    pub(super) writes: Vec<Vec<(u32, u32)>>,
    /// The versions of each key by transaction, and the same by value.
    pub(super) versions: Vec<Vec<Version>>,
    by_value: Vec<Vec<Version>>,
    /// Whether real time is a good guess at the order.
    pub has_time: bool,
}

impl Table {
    /// Also returns the anomalies of reads that contradict their own transaction or predicate.
    pub fn new(entries: &[Entry<'_>], initial: &Initial) -> (Table, Findings) {
        let mut builder = Builder::new(entries, initial);
        let (reads, writes) = entries.iter().map(|entry| builder.transaction(entry)).unzip();
        let txns = entries.iter().map(|entry| entry.txn).collect();
        (Table::of(Arc::new(builder.names), txns, reads, writes), builder.findings)
    }

    /// The table of a history whose reads name their writers. It has no names.
    pub fn of_resolved(p: &ReadWriteHistory) -> Table {
        let value = |t: u32| if t == INITIAL { ABSENT } else { t + 1 };
        let read = |key, from| Read {
            step: 0,
            predicate: None,
            seen: Seen::One(Demand { key, wanted: Wanted::Is(value(from)) }),
        };
        let all = 0..p.len() as u32;
        let reads = all.clone().map(|t| p.reads_of(t).iter().map(|r| read(r.key, r.from)).collect());
        let writes = all.map(|t| p.writes_of(t).iter().map(|&key| (key, value(t))).collect());
        let names = Names { initial: vec![ABSENT; p.keys.len()], ..Names::default() };
        Table::of(Arc::new(names), p.txns.clone(), reads.collect(), writes.collect())
    }

    pub(super) fn of(
        names: Arc<Names>,
        txns: Vec<Txn>,
        reads: Vec<Vec<Read>>,
        writes: Vec<Vec<(u32, u32)>>,
    ) -> Table {
        let mut versions = vec![Vec::new(); names.initial.len()];
        for (txn, written) in (0..).zip(&writes) {
            written.iter().for_each(|&(key, value)| versions[key as usize].push(Version { value, txn }));
        }
        let mut by_value = versions.clone();
        by_value.iter_mut().for_each(|versions| versions.sort_unstable());
        Table { names, txns, reads, writes, versions, by_value, has_time: false }
    }

    /// The same table without the reads of the transactions before this position.
    pub(super) fn reading_from(&self, first: u32) -> Table {
        let reads =
            (0..).zip(&self.reads).map(|(t, reads)| if t < first { Vec::new() } else { reads.clone() });
        let (names, txns, writes) = (self.names.clone(), self.txns.clone(), self.writes.clone());
        let (versions, by_value) = (self.versions.clone(), self.by_value.clone());
        Table { names, txns, reads: reads.collect(), writes, versions, by_value, has_time: self.has_time }
    }

    pub(super) fn satisfies(&self, value: u32, wanted: Wanted) -> bool {
        match wanted {
            Wanted::Is(seen) => value == seen,
            Wanted::IsNot(other) => value != other,
            Wanted::Missed(predicate) => {
                !self.names.predicates[predicate as usize].accepts(&self.names.values[value as usize])
            }
        }
    }

    pub(super) fn is_initial(&self, demand: Demand) -> bool {
        self.satisfies(self.names.initial[demand.key as usize], demand.wanted)
    }

    /// The versions among which are all that satisfy a demand, by transaction.
    pub(super) fn offers(&self, demand: Demand) -> &[Version] {
        let Wanted::Is(value) = demand.wanted else { return &self.versions[demand.key as usize] };
        let all = &self.by_value[demand.key as usize];
        &all[all.partition_point(|v| v.value < value)..all.partition_point(|v| v.value <= value)]
    }

    /// The transactions other than `reader` whose versions satisfy a demand.
    pub(super) fn writers(&self, reader: u32, demand: Demand) -> impl DoubleEndedIterator<Item = u32> {
        let fits = move |v: &&Version| v.txn != reader && self.satisfies(v.value, demand.wanted);
        self.offers(demand).iter().filter(fits).map(|version| version.txn)
    }

    /// The demands of a read. A miss is none if no version of its key matches.
    pub(super) fn demands<'a>(&'a self, read: &'a Read) -> impl Iterator<Item = Demand> + 'a {
        let (one, misses) = match &read.seen {
            Seen::One(demand) => (Some(*demand), None),
            Seen::Misses { predicate, keys, except } => {
                (None, Some((Wanted::Missed(*predicate), keys, except)))
            }
        };
        let misses = misses.into_iter().flat_map(|(wanted, keys, except)| {
            keys.clone()
                .filter(|key| except.binary_search(key).is_err())
                .map(move |key| Demand { key, wanted })
        });
        let matters = |demand: &Demand| {
            !self.is_initial(*demand)
                || self.offers(*demand).iter().any(|v| !self.satisfies(v.value, demand.wanted))
        };
        one.into_iter().chain(misses.filter(matters))
    }

    /// The value that a transaction, or [`INITIAL`], leaves at a key that it writes.
    pub(super) fn value(&self, txn: u32, key: u32) -> u32 {
        if txn == INITIAL {
            return self.names.initial[key as usize];
        }
        let writes = &self.writes[txn as usize];
        writes.binary_search_by_key(&key, |write| write.0).map_or(ABSENT, |at| writes[at].1)
    }
}

struct Builder<'a> {
    names: Names,
    keys: FxHashMap<&'a Value, u32>,
    values: FxHashMap<&'a Value, u32>,
    predicates: FxHashMap<&'a Predicate, u32>,
    /// What the current transaction has written to each key, and those keys.
    own: Vec<Option<u32>>,
    written: Vec<u32>,
    findings: Findings,
}

impl<'a> Builder<'a> {
    fn new(entries: &'a [Entry<'a>], initial: &'a Initial) -> Self {
        let mut keys: FxHashMap<&Value, u32> = initial.rows.iter().map(|(key, _)| (key, 0)).collect();
        for step in entries.iter().flat_map(|entry| &entry.steps) {
            match step {
                Step::Read(key, _) | Step::Differs(key, _) => _ = keys.insert(key, 0),
                Step::Write(key, _) => _ = keys.insert(key, 0),
                Step::Select(_, rows) => keys.extend(rows.iter().map(|(key, _)| (key, 0))),
                Step::Clear(_) => {}
            }
        }
        let mut sorted: Vec<&Value> = keys.keys().copied().collect();
        sorted.sort_unstable();
        keys.extend(sorted.iter().copied().zip(0..));
        let names = Names { keys: sorted.into_iter().cloned().collect(), ..Names::default() };
        let (values, predicates, written, findings) = Default::default();
        let mut builder =
            Builder { own: vec![None; keys.len()], names, keys, values, predicates, written, findings };
        builder.value(&Value::Nil);
        builder.names.initial = vec![builder.value(&initial.other); builder.keys.len()];
        for (key, value) in &initial.rows {
            builder.names.initial[builder.keys[key] as usize] = builder.value(value);
        }
        builder
    }

    fn value(&mut self, value: &'a Value) -> u32 {
        let all = &mut self.names.values;
        *self.values.entry(value).or_insert_with(|| {
            all.push(value.clone());
            all.len() as u32 - 1
        })
    }

    fn transaction(&mut self, entry: &'a Entry<'a>) -> (Vec<Read>, Vec<(u32, u32)>) {
        let (index, mut reads, mut step) = (entry.txn.index, Vec::new(), 0);
        for done in &entry.steps {
            let mut read = |predicate, seen| reads.push(Read { step, predicate, seen });
            match done {
                Step::Write(key, value) => {
                    let value = self.value(value);
                    self.write(self.keys[key], value);
                    continue;
                }
                Step::Clear(range) => {
                    self.predicate(range);
                    range.among(&self.names.keys).for_each(|key| self.write(key, ABSENT));
                    continue;
                }
                Step::Read(key, value) => {
                    self.external(index, key, value).into_iter().for_each(|seen| read(None, seen));
                }
                Step::Differs(key, value) => {
                    self.other_than(index, key, value).into_iter().for_each(|seen| read(None, seen));
                }
                Step::Select(predicate, rows) => {
                    let number = self.predicate(predicate);
                    for (key, value) in rows {
                        let seen = if value.is_nil() {
                            self.other_than(index, key, value)
                        } else {
                            self.external(index, key, value)
                        };
                        seen.into_iter().for_each(|seen| read(Some(number), seen));
                    }
                    read(Some(number), self.misses(index, (number, predicate), rows));
                }
            }
            step += 1;
        }
        self.written.sort_unstable();
        let own = &mut self.own;
        (reads, self.written.drain(..).filter_map(|key| Some((key, own[key as usize].take()?))).collect())
    }

    fn write(&mut self, key: u32, value: u32) {
        self.written.extend(self.own[key as usize].replace(value).is_none().then_some(key));
    }

    fn predicate(&mut self, predicate: &'a Predicate) -> u32 {
        let all = &mut self.names.predicates;
        *self.predicates.entry(predicate).or_insert_with(|| {
            all.push(predicate.clone());
            all.len() as u32 - 1
        })
    }

    /// The demand that a key had another value than this, unless the transaction's own write explains that.
    fn other_than(&mut self, index: u32, name: &Value, excluded: &'a Value) -> Option<Seen> {
        let (key, value) = (self.keys[name], self.value(excluded));
        match self.own[key as usize] {
            Some(own) if own != value => return None,
            Some(_) => {
                let text = || format!("#{index} deleted key {name}, and then found it.");
                self.findings.add("internal", || Finding::new(vec![index], text()));
            }
            None => {}
        }
        Some(Seen::One(Demand { key, wanted: Wanted::IsNot(value) }))
    }

    /// The demand of a read, unless it returned the transaction's own write.
    fn external(&mut self, index: u32, name: &Value, seen: &'a Value) -> Option<Seen> {
        let (key, value) = (self.keys[name], self.value(seen));
        match self.own[key as usize] {
            Some(own) if own == value => return None,
            Some(own) => {
                let own = &self.names.values[own as usize];
                let did = if own.is_nil() { "deleted".to_owned() } else { format!("wrote {own} to") };
                let text = || format!("#{index} {did} key {name}, and then read {seen} from it.");
                self.findings.add("internal", || Finding::new(vec![index], text()));
            }
            None => {}
        }
        Some(Seen::One(Demand { key, wanted: Wanted::Is(value) }))
    }

    fn misses(
        &mut self,
        index: u32,
        (number, predicate): (u32, &Predicate),
        rows: &[(Value, &Value)],
    ) -> Seen {
        let findings = &mut self.findings;
        let mut report = |kind, what: String| {
            findings.add(kind, || {
                Finding::new(vec![index], format!("#{index} selected {predicate}, and {what}."))
            });
        };
        let is_amiss = |(key, value): &&(Value, &Value)| {
            !predicate.covers(key) || !value.is_nil() && !predicate.accepts(value)
        };
        if let Some((key, value)) = rows.iter().find(is_amiss) {
            let with = if value.is_nil() { String::new() } else { format!(" with {value}") };
            report("predicate-mismatch", format!("got key {key}{with}, which does not match"));
        }
        if let Some(two) = rows.windows(2).find(|two| !predicate.is_order_of(two)) {
            report("predicate-mismatch", format!("got key {} before key {}", two[0].0, two[1].0));
        }
        if predicate.limit.is_some_and(|limit| rows.len() > limit) {
            report("predicate-mismatch", format!("got {} rows", rows.len()));
        }
        let names = &self.names.keys;
        let mut except: Vec<u32> = rows.iter().map(|(key, _)| self.keys[key]).collect();
        except.sort_unstable();
        if let Some(pair) = except.windows(2).find(|pair| pair[0] == pair[1]) {
            report("duplicate-elements", format!("got key {} twice", names[pair[0] as usize]));
        }
        let mut keys = predicate.among(names);
        if predicate.limit.is_some_and(|limit| rows.len() >= limit) {
            keys = if predicate.reverse { except[0]..keys.end } else { keys.start..except[except.len() - 1] };
        }
        for &key in self.written.iter().filter(|key| keys.contains(key) && except.binary_search(key).is_err())
        {
            let own = &self.names.values[self.own[key as usize].unwrap_or(ABSENT) as usize];
            if predicate.accepts(own) {
                report(
                    "internal",
                    format!("did not get key {}, to which it had written {own}", names[key as usize]),
                );
            }
        }
        except.extend(&self.written);
        except.sort_unstable();
        Seen::Misses { predicate: number, keys, except: except.into() }
    }
}
