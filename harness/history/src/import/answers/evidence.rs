//! What the rest of a history says for one meaning of its answers, and against another.

use rustc_hash::{FxHashMap, FxHashSet};

use super::cas::{Became, Reading, answered};
use super::{Functions, TAKE, took_effect};
use crate::{History, Op, Outcome, Value};

/// Whether a register would have held a value that nobody wrote if answers meant this.
pub(super) fn contradicts(history: &History, known: &Functions, reading: Reading) -> bool {
    let mut written: FxHashSet<(&Value, &Value)> = FxHashSet::default();
    // By key: when the first write had certainly replaced what was there from the beginning.
    let mut replaced: FxHashMap<&Value, u32> = FxHashMap::default();
    let mut seen: Vec<(Op<'_>, &Value)> = Vec::new();
    for op in history.ops().filter(|op| op.outcome != Outcome::Fail) {
        let is_ok = op.outcome == Outcome::Ok;
        match (known.name(&op), op.input.as_pair()) {
            ("write", _) => {
                written.insert((op.key, op.input));
                let first = replaced.entry(op.key).or_insert(op.completed);
                *first = op.completed.min(*first);
            }
            ("read", _) if is_ok && !(op.output.is_nil() && history.nil_reads_may_be_unknown) => {
                seen.push((op, op.output));
            }
            ("cas", Some((old, new))) => match if is_ok { reading.of(&op) } else { Became::Done } {
                Became::Done => {
                    written.insert((op.key, new));
                    if is_ok {
                        seen.push((op, old));
                    }
                }
                Became::Saw(value) => seen.push((op, value)),
                Became::Declined => {}
            },
            _ => {}
        }
    }
    // All registers begin with one value.
    let mut initial = None;
    let has_deletes = ["delete", "delete-range", TAKE].iter().any(|f| known.has(f));
    seen.iter()
        .filter(|(op, value)| !(written.contains(&(op.key, *value)) || has_deletes && value.is_nil()))
        .any(|(op, value)| {
            replaced.get(op.key).is_some_and(|&at| at < op.invoked)
                || *initial.get_or_insert(*value) != *value
        })
}

/// Whether values that were found would hardly look like these answers: reads of the same registers often found
/// something else than `0` and `1`, or `true` and `false`, and so many answers never did. By chance that happens once in
/// hundreds of millions of histories.
pub(super) fn shows_other_values(history: &History, known: &Functions, answers: usize) -> bool {
    let keys: FxHashSet<&Value> = answered(history, known).map(|op| op.key).collect();
    let reads = || {
        let is_read =
            |op: &Op<'_>| op.outcome == Outcome::Ok && known.name(op) == "read" && keys.contains(op.key);
        history.ops().filter(is_read)
    };
    let others = reads().filter(|op| took_effect(op.output).is_none()).count();
    others > 0 && answers * others >= 20 * reads().count()
}
