//! Skipped versions that may be the conditions of their changes, as in ZooKeeper's `set(path, value, version)` or SQL's optimistic locking.

use std::collections::{HashMap, HashSet};

use serde_json::Value as Json;
use squall_history::internal::{KEPT, clues, failed, names_outage};
use squall_history::{History, Op, Outcome, Value, plain_name, usual_name};

use super::{Other, Read, VIOLATION, at_most_one};
use crate::args::Renames;
use crate::check::doubts::{SYSTEMATIC, error, is_of_jepsen, is_update, steps};

/// The skipped fields whose parts may be versions, as in Kubernetes' `metadata.resourceVersion`.
const HOLDERS: [&str; 8] = ["meta", "metadata", "_meta", "_metadata", "ext", "extra", "more", "other"];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Read,
    Write,
    Delete,
    /// A change that answers no.
    Declined,
}

/// An operation on one row.
struct Call<'a> {
    op: Op<'a>,
    kind: Kind,
    key: &'a Value,
    field: Option<&'a Json>,
    version: Option<i64>,
}

impl<'a> Call<'a> {
    fn all(history: &'a History, name: &str) -> Vec<Self> {
        // Reading has made a read of nothing of each update that was declined.
        let has_updates = history.ops().any(|op| is_update(&op));
        let call = |op: Op<'a>| {
            let steps = if op.f == "txn" { steps(&op) } else { vec![(op.f, op.key, op.output)] };
            let key = steps.first().map(|it| it.1).filter(|key| steps.iter().all(|it| it.1 == *key))?;
            let kind = |&(f, _, answer): &(&str, &Value, &Value)| {
                let says_no = *answer == Value::Bool(false) || answer.as_str() == Some("mismatch");
                Some(match usual_name(&plain_name(f)).unwrap_or(f) {
                    "delete" | "cas" if says_no => Kind::Declined,
                    "read" if has_updates && op.outcome == Outcome::Ok && answer.is_nil() => Kind::Declined,
                    "read" | "r" => Kind::Read,
                    "write" | "w" | "cas" => Kind::Write,
                    "delete" => Kind::Delete,
                    _ => return None,
                })
            };
            let kinds = Vec::from_iter(steps.iter().filter_map(kind));
            let kind = [Kind::Declined, Kind::Write, Kind::Delete, Kind::Read]
                .into_iter()
                .find(|it| kinds.contains(it))?;
            let field = history.meta(op.index as usize).and_then(|it| it.more.get(KEPT));
            let field = field.and_then(|it| match it.as_object() {
                Some(parts) => parts.iter().find(|part| is_named_part(name, part.0)).map(|part| part.1),
                None => (!HOLDERS.contains(&name)).then_some(it),
            });
            Some(Call {
                op,
                kind,
                key,
                field: field.filter(|it| !it.is_null()),
                version: field.and_then(number).filter(|it| *it > 0),
            })
        };
        let mut all = Vec::from_iter(history.ops().filter_map(call));
        if are_tags(&all) {
            // Tags such as ETags have no order but that in which they appear.
            let mut in_order = Vec::from_iter(all.iter_mut().filter(|it| it.field.is_some_and(is_tag)));
            in_order.sort_by_key(|it| it.op.end);
            let mut ranks = HashMap::new();
            for (rank, call) in (1..).zip(in_order) {
                call.version = Some(*ranks.entry(call.field).or_insert(rank));
            }
        }
        all
    }

    fn is_done(&self, kind: Kind) -> bool {
        self.kind == kind && self.op.outcome == Outcome::Ok
    }
}

/// CouchDB's revisions begin with their number.
fn number(field: &Json) -> Option<i64> {
    field.as_i64().or_else(|| field.as_str()?.split('-').next()?.parse().ok())
}

fn is_tag(field: &Json) -> bool {
    field.is_f64() || field.as_str().is_some_and(|it| !it.is_empty())
}

/// Whether the versions are no numbers. A UUID may begin with digits by chance, and a date does so always.
fn are_tags(calls: &[Call<'_>]) -> bool {
    let is_date = |it: &Json| it.as_str().is_some_and(|it| it.matches('-').count() > 1);
    calls.iter().filter_map(|it| it.field).any(|it| is_tag(it) && (number(it).is_none() || is_date(it)))
}

/// The skipped fields that may be versions. Those of other names must show that in their values.
pub(super) fn fields(history: &History, renames: &Renames) -> Vec<String> {
    // The parts of `meta` are known without reading the file again.
    let has_version =
        |at: usize| history.meta(at).is_some_and(|it| it.more.keys().any(|part| is_named_part("meta", part)));
    let may_be_version = |name: &&String| {
        !renames.ignored_fields.contains(name)
            && (*name != "meta" || (0..history.len()).any(has_version))
            && (is_named(name)
                || name.starts_with('_')
                || ["index", "id", "seq"].contains(&&*plain_name(name)))
    };
    clues(history).skipped.iter().filter(may_be_version).filter(|_| !is_of_jepsen(history)).cloned().collect()
}

/// The `revision` in `meta` is by definition the one that was made.
fn is_named_part(whole: &str, part: &str) -> bool {
    (whole, part) != ("meta", "revision") && !HOLDERS.contains(&part) && is_named(part)
}

fn is_named(name: &str) -> bool {
    let holds_one = HOLDERS.contains(&name);
    let name = plain_name(name.trim_start_matches('_'));
    let words = ["version", "ver", "generation", "revision", "rev", "etag", "cas", "match", "expected"];
    holds_one || name == "seq-no" || name.split('-').any(|it| words.contains(&it))
}

/// Whether reads show the field to be a version: it is repeated, but only with the same value of its row, and changes within rows.
fn follows_values(calls: &[Call<'_>]) -> bool {
    let (mut values, mut deletes, mut repeated, mut others) = (HashMap::new(), HashMap::new(), 0, 0usize);
    for call in calls {
        // The versions of a deleted row may begin again.
        let deleted = deletes.entry(call.key).or_insert(0);
        *deleted += usize::from(call.kind == Kind::Delete);
        let is_row = call.is_done(Kind::Read) && !call.op.output.is_nil();
        let Some(version) = call.version.filter(|_| is_row) else { continue };
        match values.insert((call.key, version), (call.op.output, *deleted)) {
            Some((before, _)) if before == call.op.output => repeated += 1,
            Some((_, then)) if then == *deleted => others += 1,
            _ => {}
        }
    }
    let rows = HashSet::<&Value>::from_iter(values.keys().map(|it| it.0));
    // A read that overlaps a delete may see either row. Tags do not begin again, but the names of nodes come back.
    let allowed = if are_tags(calls) { repeated / 20 } else { deletes.values().sum() };
    repeated >= SYSTEMATIC && others <= allowed && values.len() >= rows.len() + SYSTEMATIC
}

/// The readings in which a change says no because of its version.
pub(super) fn others<'a>(history: &History, renames: &'a Renames) -> Vec<Other<'a>> {
    let other = |name: String| {
        let keeping = renames.with_notation(renames.notation.with_field(&name, KEPT)?);
        let advice = format!(
            "if its field `{name}` is the condition of a change, record that as a `cas` from the value that was read with it, to null for \
             a delete; if not, pass --ignore-field {name}"
        );
        let histories = at_most_one(move |read| {
            let history = read(&keeping, 0)?;
            let calls = Call::all(&history, &name);
            let declined = calls.iter().filter(|it| it.kind == Kind::Declined && it.field.is_some());
            let declined = Vec::from_iter(declined.map(|it| it.op.index as usize));
            let is_of_row =
                (is_named(&name) || follows_values(&calls)) && (name == "version" || !is_of_store(&calls));
            (!declined.is_empty() && is_of_row).then(|| failed(&history, &declined))
        });
        Some(Other { doubts: VIOLATION, notation: None, histories, advice })
    };
    fields(history, renames).into_iter().filter_map(other).collect()
}

/// Reads answer the revision of the whole store too, and no change is declined with an earlier one than a completed operation has.
fn is_of_store(calls: &[Call<'_>]) -> bool {
    let seen = Latest::of(calls.iter().filter_map(|it| Some((it.op.end, it.version?))));
    let is_current = |it: &Call<'_>| it.version.is_none() || it.version >= seen.before(it.op.start);
    !are_tags(calls)
        && calls.iter().any(|it| it.kind == Kind::Read && it.version.is_some())
        && calls.iter().filter(|it| it.kind == Kind::Declined).all(is_current)
}

/// The greatest of the values up to each time.
struct Latest<T>(Vec<(u64, T)>);

impl<T: Copy + Ord> Latest<T> {
    fn of(values: impl Iterator<Item = (u64, T)>) -> Self {
        let mut all = Vec::from_iter(values);
        all.sort_unstable();
        (1..all.len()).for_each(|at| all[at].1 = all[at].1.max(all[at - 1].1));
        Latest(all)
    }

    fn before(&self, time: u64) -> Option<T> {
        self.0[..self.0.partition_point(|it| it.0 < time)].last().map(|it| it.1)
    }
}

/// A change of this row with a version that the row has left behind. The versions of a deleted row may begin again.
fn outdated<'a>(row: &[&Call<'a>]) -> Option<Op<'a>> {
    let deletes = row.iter().filter(|it| it.kind == Kind::Delete && it.op.outcome != Outcome::Fail);
    let deleted = Latest::of(deletes.map(|it| (it.op.start, it.op.end)));
    let shown = row.iter().filter(|it| it.is_done(Kind::Read) || it.is_done(Kind::Write));
    // Each comes with its start, so that the one that began last is found.
    let shown = Latest::of(shown.filter_map(|it| Some((it.op.end, (it.op.start, it.version?)))));
    let is_outdated = |change: &Call<'_>| {
        let ((start, seen), version) = (shown.before(change.op.start)?, change.version?);
        let (until, is_behind) = match change.kind {
            Kind::Write => (change.op.end, version <= seen),
            // A delete may answer the version of the row that it removes.
            Kind::Delete => (change.op.start, version < seen),
            Kind::Read | Kind::Declined => return None,
        };
        Some(
            is_behind
                && change.op.outcome == Outcome::Ok
                && deleted.before(until).is_none_or(|it| it < start),
        )
    };
    row.iter().find(|it| is_outdated(it) == Some(true)).map(|it| it.op)
}

/// Asks about a version that its changes cannot have made: refused ones have it too, two writes of a row have the same, or it is outdated.
pub(super) fn as_condition(name: &str, renames: &Renames, read: Read<'_>) -> Option<String> {
    let history = &read(&renames.with_notation(renames.notation.with_field(name, KEPT)?), 0)?;
    let calls = Call::all(history, name);
    (is_named(name) || follows_values(&calls)).then_some(())?;
    // A constant is the version of a program or a format.
    let versions = calls.iter().filter(|it| it.kind != Kind::Read).filter_map(|it| it.version);
    HashSet::<i64>::from_iter(versions).iter().nth(SYSTEMATIC - 1)?;
    let is_refused = |op: &Op<'_>| {
        op.outcome != Outcome::Ok
            && error(history, op).map_or(op.outcome == Outcome::Fail, |it| !names_outage(it))
    };
    let changes = calls.iter().filter(|it| matches!(it.kind, Kind::Write | Kind::Delete));
    let refused = changes.filter(|it| is_refused(&it.op) && it.version.is_some()).nth(SYSTEMATIC - 1);
    let mut rows = HashMap::<&Value, Vec<&Call<'_>>>::new();
    calls.iter().for_each(|it| rows.entry(it.key).or_default().push(it));
    let repeated = |row: &[&Call<'_>]| {
        let mut used = HashSet::new();
        row.iter().all(|it| it.kind != Kind::Delete).then_some(())?;
        let mut written = row.iter().filter(|it| it.is_done(Kind::Write));
        written.find(|it| it.version.is_some_and(|it| !used.insert(it))).map(|it| it.op.index)
    };
    let in_rows =
        || rows.values().filter_map(|row| repeated(row).or_else(|| Some(outdated(row)?.index))).min();
    let example = refused.map(|it| it.op.index).or_else(in_rows)?;
    let if_made = if are_tags(&calls) || HOLDERS.contains(&name) {
        String::new()
    } else {
        format!(
            "if it is the version that was made, pass --field {name}=commit_ts --model versioned-register; "
        )
    };
    Some(format!(
        "the field `{name}` of operation #{example} may be its condition, which squall would not judge. If so, record it as a `cas` from the \
         value that was read with that version; {if_made}to judge only the values, pass --ignore-field {name}"
    ))
}
