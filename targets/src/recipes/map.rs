//! The operations of the workload `ordered-map`, for stores whose keys are texts.

use squall_engine::{Completion, Operation};
use squall_history::Value;

use super::steps::{commit, not_asked};
use super::{Change, Guarded, Held};

/// Names sort as their numbers do, between [`FIRST`] and [`END`].
pub(crate) fn name(key: i64) -> String {
    format!("{FIRST}{key:012}")
}

const FIRST: &str = "m/";
const END: &str = "m0";

/// The rows that a scan or a delete selects.
pub(crate) struct Range {
    least: Option<i64>,
    /// The key after the last one.
    end: Option<i64>,
    pub limit: Option<usize>,
    pub is_reverse: bool,
    pub is_keys_only: bool,
}

impl Range {
    pub fn of(op: &Operation) -> Result<Range, Completion> {
        let parts = op.value.as_map().ok_or_else(|| not_asked("a range must be a map"))?;
        let part =
            |name: &str| parts.iter().find(|(its, _)| its.as_str() == Some(name)).map(|(_, part)| part);
        let number = |name: &str| part(name)?.as_int();
        Ok(Range {
            least: number("from").or(number("after").map(|key| key + 1)),
            end: number("to").or(number("through").map(|key| key + 1)),
            limit: number("limit").and_then(|limit| usize::try_from(limit).ok()),
            is_reverse: part("reverse").is_some(),
            is_keys_only: part("keys-only").is_some(),
        })
    }

    /// The first name in the range, and the first one after it.
    pub fn names(&self) -> (String, String) {
        (self.least.map_or(FIRST.to_owned(), name), self.end.map_or(END.to_owned(), name))
    }

    /// The answer with these rows. A name that is none of the workload's is passed on, so that the check sees it.
    pub fn answer(&self, rows: impl IntoIterator<Item = (String, Value)>) -> Value {
        let row = |(name, value): (String, Value)| {
            let key = name
                .strip_prefix(FIRST)
                .and_then(|digits| digits.parse().ok())
                .map_or(Value::str(name), Value::Int);
            if self.is_keys_only { key } else { Value::list([key, value]) }
        };
        Value::list(Vec::from_iter(rows.into_iter().map(row)))
    }
}

/// Deletes the rows that a scan has found, if no key of the range has changed since.
pub(super) async fn delete_range(store: &mut dyn Guarded, op: &Operation) -> Result<Completion, Completion> {
    let range = Range::of(op)?;
    let (least, end) =
        range.least.zip(range.end).ok_or_else(|| not_asked("a delete of a range needs both bounds"))?;
    let (found, _) = store.scan(&name(least), &name(end), false).await?;
    let held = |key: &String| {
        found.iter().find(|(its, _)| its == key).map(|(_, held)| held.clone()).unwrap_or_default()
    };
    let seen: Vec<(String, Held)> = (least..end).map(name).map(|key| (key.clone(), held(&key))).collect();
    let changes = Vec::from_iter(seen.iter().map(|(key, _)| Change { key: key.clone(), value: Value::Nil }));
    commit(store, op, &seen, &changes, range.answer(found.into_iter().map(|(key, held)| (key, held.value))))
        .await
}
