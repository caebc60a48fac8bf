//! Transactions on rows, with deletes and predicates. The store scans the whole range that a transaction touches, and the
//! writes are guarded by every key in it, so that a row which appears meanwhile is a conflict too.

use std::collections::BTreeMap;
use std::ops::Range;

use squall_engine::{Completion, Operation};
use squall_history::Value;

use super::steps::{commit, not_asked};
use super::{Change, Guarded, Held};

/// etcd accepts at most 128 guards.
const KEYS_MAX: i64 = 64;

enum Step<'a> {
    Read(i64),
    /// Nil deletes the row.
    Write(i64, &'a Value),
    Select {
        keys: Range<i64>,
        modulus: i64,
        remainder: i64,
    },
}

/// Names sort as their numbers do.
fn name(key: i64) -> String {
    format!("p{key:012}")
}

pub(super) async fn run(store: &mut dyn Guarded, op: &Operation) -> Result<Completion, Completion> {
    let asked = op.value.as_list().unwrap_or_default();
    let steps: Option<Vec<Step<'_>>> = asked.iter().map(step).collect();
    let steps =
        steps.ok_or_else(|| not_asked("a step must be a read, a write, a delete or a selection of rows"))?;
    let touched = steps.iter().map(|step| match step {
        Step::Read(key) | Step::Write(key, _) => *key..key + 1,
        Step::Select { keys, .. } => keys.clone(),
    });
    let keys = touched.reduce(|a, b| a.start.min(b.start)..a.end.max(b.end));
    let keys = keys.filter(|keys| keys.start >= 0 && keys.end - keys.start <= KEYS_MAX);
    let keys = keys
        .ok_or_else(|| not_asked(format!("a transaction must stay within {KEYS_MAX} neighbouring rows")))?;
    let (found, version) = store.scan(&name(keys.start), &name(keys.end), op.read_only).await?;
    let number = |name: &str| name.strip_prefix('p')?.parse::<i64>().ok();
    let mut rows: BTreeMap<i64, Value> =
        found.iter().map(|(key, held)| (number(key).unwrap_or(-1), held.value.clone())).collect();
    let (mut filled, mut written) = (Vec::new(), BTreeMap::new());
    for (step, whole) in steps.iter().zip(asked) {
        let result = match step {
            Step::Read(key) => rows.get(key).cloned().unwrap_or_default(),
            Step::Write(key, value) => {
                rows.insert(*key, (*value).clone());
                written.insert(*key, (*value).clone());
                (*value).clone()
            }
            Step::Select { keys: selected, modulus, remainder } => {
                // A row that the store should not have returned is passed on, so that the check sees it.
                let matches = |(key, value): &(&i64, &Value)| {
                    !keys.contains(key)
                        || selected.contains(key)
                            && value.as_int().is_some_and(|it| it % modulus == *remainder)
                };
                let row = |(key, value): (&i64, &Value)| Value::list([(*key).into(), value.clone()]);
                Value::list(rows.iter().filter(matches).map(row).collect::<Vec<_>>())
            }
        };
        filled.push(Value::list([&whole.as_list().unwrap_or_default()[..2], &[result]].concat()));
    }
    if written.is_empty() {
        return Ok(Completion::ok_at(filled, version));
    }
    let held = |key: &String| {
        found.iter().find(|(its, _)| its == key).map(|(_, held)| held.clone()).unwrap_or_default()
    };
    let seen: Vec<(String, Held)> = keys.map(name).map(|key| (key.clone(), held(&key))).collect();
    let changes: Vec<Change> =
        written.into_iter().map(|(key, value)| Change { key: name(key), value }).collect();
    commit(store, op, &seen, &changes, filled).await
}

fn step(written: &Value) -> Option<Step<'_>> {
    let [f, what, value] = written.as_list()? else { return None };
    Some(match (f.as_str()?, what.as_list()) {
        ("r", _) => Step::Read(what.as_int()?),
        ("w" | "delete", _) => Step::Write(what.as_int()?, value),
        ("rp", Some([_, range, condition])) => {
            let ([_, from, to], [_, modulus, remainder]) = (range.as_list()?, condition.as_list()?) else {
                return None;
            };
            let (modulus, remainder) = (modulus.as_int().filter(|&it| it > 0)?, remainder.as_int()?);
            Step::Select { keys: from.as_int()?..to.as_int()?, modulus, remainder }
        }
        _ => return None,
    })
}
