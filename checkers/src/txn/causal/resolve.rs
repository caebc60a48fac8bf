//! Resolves each read to the write that it returned.
//!
//! Most values are written once, as the final write of a key by a transaction that took effect. A single
//! table lookup resolves reads of those. Any other case marks the key as *odd*. Odd keys take a slower path,
//! the only one that can report anomalies or ambiguities.

use std::hash::BuildHasher as _;
use std::ops::Range;

use rustc_hash::FxBuildHasher;

use super::columns::{INITIAL, ReadWriteHistory, UNKNOWN};
use super::draft::Draft;
use crate::txn::findings::Finding;

/// Returns, per read event, the event that wrote its value or a marker (entries of writes are unused), and the
/// ambiguous reads.
pub(super) fn resolve(
    d: &Draft,
    owner: &[u32],
    initial: i64,
    genesis: Option<u32>,
    out: &mut ReadWriteHistory,
) -> (Vec<u32>, Vec<OpenRead>) {
    let mut source = vec![UNKNOWN; d.events()];
    let odd = usual(d, owner, initial, genesis, &mut source);
    let open = odd_keys(d, owner, initial, genesis, &odd, &mut source, out);
    (source, open)
}

/// The transaction of every event.
pub(super) fn owners(d: &Draft) -> Vec<u32> {
    let mut owner = vec![0u32; d.events()];
    for t in 0..d.txns.len() {
        owner[d.first[t] as usize..d.first[t + 1] as usize].fill(t as u32);
    }
    owner
}

/// The fast path: resolves the common cases into `source`, and returns which keys are odd.
fn usual(d: &Draft, owner: &[u32], initial: i64, genesis: Option<u32>, source: &mut [u32]) -> Vec<bool> {
    let mut odd = vec![false; d.keys.len()];
    let mut overwritten = vec![false; d.events()];
    // Of each key: the transaction that wrote it last in the order of events, and the event.
    let mut mine = vec![(u32::MAX, 0u32); d.keys.len()];
    // Reads of what the reader itself had written need no source.
    let mut own = vec![false; d.events()];
    // The keys with a write that a read must not simply be resolved to.
    let mut suspect = vec![false; d.keys.len()];
    for e in 0..d.events() as u32 {
        let event = d.event(e);
        let last = &mut mine[event.key as usize];
        let is_mine = last.0 == owner[e as usize];
        if event.write {
            if is_mine {
                overwritten[last.1 as usize] = true;
            }
            *last = (owner[e as usize], e);
            suspect[event.key as usize] |= is_mine || !d.txns[owner[e as usize] as usize].possible();
        } else if is_mine {
            own[e as usize] = true;
            // It must return that write.
            odd[event.key as usize] |= d.event(last.1).code != event.code;
        }
    }
    let table = Table::new(d, |e| Some(owner[e as usize]) != genesis, &mut odd);
    for e in 0..d.events() as u32 {
        let event = d.event(e);
        if event.write || own[e as usize] {
            continue;
        }
        if d.is_mismatch(e) {
            odd[event.key as usize] = true;
            continue;
        }
        let writer = table.find(d, event.key, event.code);
        if writer == NONE {
            source[e as usize] = INITIAL;
            odd[event.key as usize] |= event.code != d.initial_of(event.key, initial);
            continue;
        }
        source[e as usize] = writer;
        let stays = || d.txns[owner[writer as usize] as usize].possible() && !overwritten[writer as usize];
        let usual = !d.events_of(owner[e as usize] as usize).contains(&writer)
            && (!suspect[event.key as usize] || stays())
            // The value may as well be the initial one.
            && event.code != d.initial_of(event.key, initial);
        odd[event.key as usize] |= !usual;
    }
    odd
}

const NONE: u32 = u32::MAX;

/// An index of writes by key and value, or by value alone if values are dense and globally unique.
enum Table {
    /// Indexed by the value's offset from the minimum.
    ByValue(i64, Vec<u32>),
    /// The same for each key, if each has a counter of its own: its least value, and where its slots are.
    ByKey(Vec<(i64, Range<usize>)>, Vec<u32>),
    /// By key and value, in open addressing; its length is a power of two.
    Hashed(Vec<u32>),
}

impl Table {
    /// Indexes the writes selected by `counts`. If a key has duplicate values, it is marked odd and only one
    /// of the writes is kept.
    fn new(d: &Draft, counts: impl Fn(u32) -> bool, odd: &mut [bool]) -> Self {
        let (mut least, mut most, mut count) = (i64::MAX, i64::MIN, 0usize);
        for event in (0..d.events() as u32).map(|e| d.event(e)).filter(|event| event.write) {
            (least, most, count) = (least.min(event.code), most.max(event.code), count + 1);
        }
        let span = if count == 0 { 0 } else { most.abs_diff(least) };
        if span < 8 * count as u64 + 64
            && let Some(slots) = by_value(d, &counts, least, span as usize + 1, odd)
        {
            return Table::ByValue(least, slots);
        }
        if let Some(table) = by_key(d, &counts, 8 * count + 64, odd) {
            return table;
        }
        let mut slots = vec![NONE; (2 * count).next_power_of_two()];
        for e in (0..d.events() as u32).filter(|&e| d.event(e).write && counts(e)) {
            let event = d.event(e);
            let mut at = slot(&slots, event.key, event.code);
            while slots[at] != NONE {
                let other = d.event(slots[at]);
                if (other.key, other.code) == (event.key, event.code) {
                    odd[event.key as usize] = true;
                    break;
                }
                at = (at + 1) & (slots.len() - 1);
            }
            slots[at] = e;
        }
        Table::Hashed(slots)
    }

    fn find(&self, d: &Draft, key: u32, code: i64) -> u32 {
        match self {
            Table::ByValue(least, slots) => {
                let at = if code < *least { u64::MAX } else { code.abs_diff(*least) };
                let found = usize::try_from(at).ok().and_then(|at| slots.get(at)).copied().unwrap_or(NONE);
                if found == NONE || d.event(found).key == key { found } else { NONE }
            }
            Table::ByKey(keys, slots) => {
                let (least, range) = &keys[key as usize];
                let at = code.checked_sub(*least).and_then(|at| usize::try_from(at).ok());
                at.and_then(|at| slots[range.clone()].get(at)).copied().unwrap_or(NONE)
            }
            Table::Hashed(slots) => {
                let mut at = slot(slots, key, code);
                while slots[at] != NONE {
                    let event = d.event(slots[at]);
                    if (event.key, event.code) == (key, code) {
                        break;
                    }
                    at = (at + 1) & (slots.len() - 1);
                }
                slots[at]
            }
        }
    }
}

/// `None` if two keys share a value.
fn by_value(
    d: &Draft,
    counts: &impl Fn(u32) -> bool,
    least: i64,
    length: usize,
    odd: &mut [bool],
) -> Option<Vec<u32>> {
    let mut slots = vec![NONE; length];
    for e in (0..d.events() as u32).filter(|&e| d.event(e).write && counts(e)) {
        let event = d.event(e);
        let slot = &mut slots[event.code.abs_diff(least) as usize];
        if *slot != NONE {
            if d.event(*slot).key != event.key {
                return None;
            }
            odd[event.key as usize] = true;
        }
        *slot = e;
    }
    Some(slots)
}

/// `None` if that needs more slots than `most`.
fn by_key(d: &Draft, counts: &impl Fn(u32) -> bool, most: usize, odd: &mut [bool]) -> Option<Table> {
    let writes =
        || (0..d.events() as u32).map(|e| (e, d.event(e))).filter(|(e, event)| event.write && counts(*e));
    let mut bounds = vec![(i64::MAX, i64::MIN); d.keys.len()];
    for (_, event) in writes() {
        let (least, greatest) = &mut bounds[event.key as usize];
        (*least, *greatest) = (event.code.min(*least), event.code.max(*greatest));
    }
    let (mut keys, mut length) = (Vec::with_capacity(bounds.len()), 0usize);
    for (least, greatest) in bounds {
        let span = if least > greatest { 0 } else { greatest.abs_diff(least).saturating_add(1) };
        let end = length.checked_add(usize::try_from(span).ok()?).filter(|&end| end <= most)?;
        keys.push((least, std::mem::replace(&mut length, end)..end));
    }
    let mut slots = vec![NONE; length];
    for (e, event) in writes() {
        let (least, range) = &keys[event.key as usize];
        let slot = &mut slots[range.start + event.code.abs_diff(*least) as usize];
        odd[event.key as usize] |= std::mem::replace(slot, e) != NONE;
    }
    Some(Table::ByKey(keys, slots))
}

fn slot(slots: &[u32], key: u32, code: i64) -> usize {
    FxBuildHasher.hash_one((key, code)) as usize & (slots.len() - 1)
}

/// An ambiguous read: its value matches several writes, or a write and the initial value.
#[derive(Clone, Debug)]
pub(super) struct OpenRead {
    /// The event that read.
    pub event: u32,
    /// The events that may have written what it read, or [`INITIAL`].
    pub choices: Vec<u32>,
}

/// Everything that was done to one key.
struct Key<'a> {
    d: &'a Draft,
    owner: &'a [u32],
    key: u32,
    initial: i64,
    // Writes that count, by value: (code, event, whether it is the last of its key in its transaction).
    writes: Vec<(i64, u32, bool)>,
}

/// The slow path: resolves the reads of odd keys and returns the ambiguous ones.
fn odd_keys(
    d: &Draft,
    owner: &[u32],
    initial: i64,
    genesis: Option<u32>,
    odd: &[bool],
    source: &mut [u32],
    out: &mut ReadWriteHistory,
) -> Vec<OpenRead> {
    let mut open = Vec::new();
    if !odd.contains(&true) {
        return open;
    }
    let events: Vec<u32> = (0..d.events() as u32).filter(|&e| odd[d.event(e).key as usize]).collect();
    let (first, by_key) =
        crate::txn::append::versions::group(d.keys.len(), events.iter().map(|&e| d.event(e).key));
    let by_key: Vec<u32> = by_key.into_iter().map(|at| events[at as usize]).collect();
    for key in (0..d.keys.len()).filter(|&k| odd[k]) {
        let here = &by_key[first[key] as usize..first[key + 1] as usize];
        let initial = d.initial_of(key as u32, initial);
        let of_key = Key { d, owner, key: key as u32, initial, writes: writes(d, owner, genesis, here) };
        // The transaction that wrote last, and the event.
        let mut mine = None;
        for &e in here {
            let txn = owner[e as usize];
            if d.event(e).write {
                mine = Some((txn, e));
                continue;
            }
            // A compare-and-set that cannot have taken effect observed no value.
            if !d.txns[txn as usize].possible() {
                source[e as usize] = UNKNOWN;
                continue;
            }
            let own = mine.filter(|m| m.0 == txn).map(|m| m.1);
            source[e as usize] = match own {
                Some(own) if of_key.is_own(e, own, out) => UNKNOWN,
                _ => match of_key.choices(e).as_slice() {
                    [] => of_key.unexplained(e, out),
                    [one] => *one,
                    several => {
                        of_key.tell_ambiguous(several, out);
                        open.push(OpenRead { event: e, choices: several.to_vec() });
                        UNKNOWN
                    }
                },
            };
        }
    }
    open
}

fn writes(d: &Draft, owner: &[u32], genesis: Option<u32>, here: &[u32]) -> Vec<(i64, u32, bool)> {
    let mut later = None;
    let mut writes = Vec::new();
    for &e in here.iter().rev().filter(|&&e| d.event(e).write) {
        let txn = owner[e as usize];
        if Some(txn) != genesis {
            writes.push((d.event(e).code, e, later != Some(txn)));
        }
        later = Some(txn);
    }
    writes.sort_unstable();
    writes
}

impl Key<'_> {
    fn with_value(&self, code: i64) -> &[(i64, u32, bool)] {
        let from = self.writes.partition_point(|w| w.0 < code);
        let to = self.writes.partition_point(|w| w.0 <= code);
        &self.writes[from..to]
    }

    fn txn(&self, e: u32) -> u32 {
        self.owner[e as usize]
    }

    fn index(&self, e: u32) -> u32 {
        self.d.txns[self.txn(e) as usize].index
    }

    fn possible(&self, e: u32) -> bool {
        self.d.txns[self.txn(e) as usize].possible()
    }

    /// Final writes of other transactions that this read may have seen.
    fn choices(&self, e: u32) -> Vec<u32> {
        let code = self.d.event(e).code;
        let stays = |w: &&(i64, u32, bool)| w.2 && self.txn(w.1) != self.txn(e) && self.possible(w.1);
        if self.d.is_mismatch(e) {
            let others = self.writes.iter().filter(|w| w.0 != code).filter(stays).map(|w| w.1);
            return (self.initial != code).then_some(INITIAL).into_iter().chain(others).collect();
        }
        let same = self.with_value(code).iter().filter(stays).map(|w| w.1);
        (self.initial == code).then_some(INITIAL).into_iter().chain(same).collect()
    }

    /// Whether read `e` returned one of its own transaction's earlier writes. Reports an anomaly unless it
    /// returned the latest, `own`.
    fn is_own(&self, e: u32, own: u32, out: &mut ReadWriteHistory) -> bool {
        let (read, wrote) = (self.d.event(e).code, self.d.event(own).code);
        if read == wrote {
            return true;
        }
        let text = || {
            format!(
                "#{} read {} from key {} after it had written {} itself.",
                self.index(e),
                self.d.codes.value(read),
                self.d.keys.name(self.key),
                self.d.codes.value(wrote)
            )
        };
        out.findings.add("internal", || Finding::new(vec![self.index(e)], text()));
        self.with_value(read).iter().any(|w| self.txn(w.1) == self.txn(e) && w.1 < e)
    }

    /// Reports a read that no final write explains. An intermediate read still gets a source.
    fn unexplained(&self, e: u32, out: &mut ReadWriteHistory) -> u32 {
        let code = self.d.event(e).code;
        let (reader, key, value) = (self.index(e), self.d.keys.name(self.key), self.d.codes.value(code));
        let mut add = |kind: &'static str, with: Option<u32>, text: String| {
            out.findings.add(kind, || Finding::new(with.into_iter().chain([reader]).collect(), text));
        };
        let same = self.with_value(code);
        if self.d.is_mismatch(e) {
            let text = format!(
                "#{reader} found a value other than {value} at key {key}, which never held any other \
                     value."
            );
            add("unmet-condition", None, text);
            return UNKNOWN;
        }
        if same.iter().any(|w| self.txn(w.1) == self.txn(e)) {
            let text = format!("#{reader} read {value} from key {key} before it wrote that itself.");
            add("future-read", None, text);
            return UNKNOWN;
        }
        if let Some(&(_, writer, _)) = same.iter().find(|w| self.possible(w.1)) {
            let by = self.index(writer);
            let text = format!(
                "#{reader} read {value} from key {key}, which #{by} overwrote in the same transaction."
            );
            add("G1b", Some(by), text);
            return writer;
        }
        if let Some(&(_, writer, _)) = same.first() {
            let by = self.index(writer);
            if self.d.impossible.contains(&self.txn(writer)) {
                let text = format!(
                    "#{reader} read {value} from key {key}, which only #{by} can have written, a compare-and-set \
                     whose condition never held."
                );
                add("unmet-condition", Some(by), text);
            } else {
                let text = format!(
                    "#{reader} read {value} from key {key}, which the failed #{by} had written. If #{by} \
                     timed out, record it as info (outcome unknown), not as fail."
                );
                add("G1a", Some(by), text);
            }
            return UNKNOWN;
        }
        add("ThinAirRead", None, format!("#{reader} read {value} from key {key}, which nobody wrote."));
        UNKNOWN
    }

    fn tell_ambiguous(&self, choices: &[u32], out: &mut ReadWriteHistory) {
        if out.ambiguous.len() >= 8 {
            return;
        }
        let key = self.d.keys.name(self.key);
        let text = match choices {
            [INITIAL, writer, ..] => format!(
                "key {key} held {} at the beginning, and #{} wrote that again: reads of it are ambiguous",
                self.d.codes.value(self.initial),
                self.index(*writer)
            ),
            [a, b, ..] => format!(
                "#{} and #{} both wrote {} to key {key}: reads of it are ambiguous",
                self.index(*a).min(self.index(*b)),
                self.index(*a).max(self.index(*b)),
                self.d.codes.value(self.d.event(*a).code)
            ),
            _ => return,
        };
        if !out.ambiguous.contains(&text) {
            out.ambiguous.push(text);
        }
    }
}

#[cfg(test)]
#[path = "resolve_tests.rs"]
mod tests;
