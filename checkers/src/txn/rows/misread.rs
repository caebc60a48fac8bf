//! Ranges and rows that are more likely written in another notation than wrong. Judging them would convict a correct store, or
//! pass one that has lost everything.

use std::cmp::Ordering;

use rustc_hash::FxHashSet;
use squall_history::Value;

use super::predicate::Predicate;
use super::steps::{Entry, Step};
use super::table::Table;

/// Why the history must be refused, if so.
pub(super) fn why(entries: &[Entry<'_>], table: &Table) -> Option<String> {
    foreign_bound(table)
        .or_else(|| marked_bound(table))
        .or_else(|| empty_range(entries))
        .or_else(|| unrelated_bounds(entries, table))
        .or_else(|| other_order(entries))
        .or_else(|| other_bound(entries))
}

/// Each range with its operation, and the rows that it returned.
fn ranges<'a>(
    entries: &'a [Entry<'a>],
) -> impl Iterator<Item = (u32, &'a Predicate, &'a [(Value, &'a Value)])> {
    entries.iter().flat_map(|entry| {
        entry.steps.iter().filter_map(|step| match step {
            Step::Select(range, rows) => Some((entry.txn.index, range, &rows[..])),
            Step::Clear(range) => Some((entry.txn.index, range, &[][..])),
            Step::Read(..) | Step::Differs(..) | Step::Write(..) => None,
        })
    })
}

/// A bound of another type than all keys would match all of them or none.
fn foreign_bound(table: &Table) -> Option<String> {
    let (keys, kind) = (&table.names.keys, std::mem::discriminant::<Value>);
    let kinds: FxHashSet<_> = keys.iter().map(kind).collect();
    let mut bounds = table.names.predicates.iter().flat_map(Predicate::bounds);
    let (bound, key) = (bounds.find(|bound| !kinds.contains(&kind(bound)))?, keys.first()?);
    Some(format!(
        "a range has the bound {bound}, but the keys are of another type, such as {key}; write both alike"
    ))
}

/// Redis puts a bracket before a bound, and a pattern ends with a star.
fn marked_bound(table: &Table) -> Option<String> {
    let is_marked = |key: &&Value| {
        key.as_str().is_some_and(|text| {
            text.starts_with(['[', '(']) || text.trim_end_matches(char::MAX).ends_with('*')
        })
    };
    let bounds = Vec::from_iter(table.names.predicates.iter().flat_map(Predicate::bounds));
    let marked = Vec::from_iter(bounds.iter().copied().filter(is_marked));
    (2 * marked.len() >= bounds.len().max(1) && !table.names.keys.iter().any(|key| is_marked(&key))).then(|| {
   format!("a range has the bound {}, but no key has such a mark; write a map of from, after, to, through or prefix with plain keys", marked[0])
 })
}

/// Bounds that are patterns or encoded miss all keys, so a store that returns nothing would pass.
fn unrelated_bounds(entries: &[Entry<'_>], table: &Table) -> Option<String> {
    // Fewer ranges may all miss by chance.
    const RANGES_MIN: usize = 10;
    let bounded = || ranges(entries).filter(|(_, range, _)| range.bounds().any(|it| it.as_str().is_some()));
    let ((index, range, _), key) = (bounded().nth(RANGES_MIN - 1)?, table.names.keys.first()?);
    bounded().all(|(_, range, rows)| rows.is_empty() && range.among(&table.names.keys).is_empty()).then(|| {
format!("no range holds a key of the history: operation #{index} asks for {range}, but keys are like {key}; write bounds as the keys are written")
})
}

/// A client that draws its bounds may get two equal ones now and then.
fn empty_range(entries: &[Entry<'_>]) -> Option<String> {
    let are_all_empty = ranges(entries).all(|(_, range, _)| range.width() != Ordering::Less);
    let (index, range, _) = ranges(entries).find(|(_, range, rows)| match range.width() {
        Ordering::Less => false,
        Ordering::Equal => are_all_empty || !rows.is_empty(),
        Ordering::Greater => true,
    })?;
    Some(format!(
        "operation #{index} asks for {range}, and no key can be one of them. A range is [from, to) with the lower bound first, by bytes or numbers, and \
         null for no bound; for others write a map such as {{\"from\": 1, \"through\": 9, \"reverse\": true}}"
    ))
}

/// If most scans are out of order, the store may promise the opposite one, or none if it only reads all rows.
fn other_order(entries: &[Entry<'_>]) -> Option<String> {
    let listed = ranges(entries).filter(|(_, range, rows)| range.is_sorted && rows.len() > 1);
    let (sorted, others): (Vec<_>, Vec<_>) = listed.partition(|(_, range, rows)| range.is_order_of(rows));
    let (index, ..) = others.first().filter(|_| others.len() > sorted.len())?;
    let are_descending = others.iter().all(|(_, _, rows)| rows.is_sorted_by(|a, b| a.0 > b.0));
    let has_no_range =
        others.iter().all(|(_, range, _)| range.bounds().next().is_none() && range.limit.is_none());
    (are_descending || has_no_range).then(|| {
        format!(
            "most scans, such as #{index}, do not return their rows in ascending order. Call a descending one `reverse-scan`, and \
             write the rows as a map if the store promises no order"
        )
    })
}

/// The only bound of a reverse scan is often meant as the key at which it begins.
fn other_bound(entries: &[Entry<'_>]) -> Option<String> {
    let from_a_key =
        || ranges(entries).filter(|(_, range, _)| range.reverse && range.only_lower_bound().is_some());
    let has_row = |side: Ordering| {
        from_a_key().find(|(_, range, rows)| {
            rows.iter().any(|(key, _)| range.only_lower_bound().map(|it| key.cmp(it)) == Some(side))
        })
    };
    let (index, ..) = has_row(Ordering::Less).filter(|_| has_row(Ordering::Greater).is_none())?;
    Some(format!(
        "reverse scans such as #{index} return no row above their lower bound, but some below it. For a scan down from a key, write \
         {{\"through\": KEY, \"reverse\": true}}"
    ))
}
