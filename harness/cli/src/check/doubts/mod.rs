//! Answers that can be read in two ways. A verdict stands only if the other reading has it too.

use std::collections::{BTreeMap, HashSet};

use squall_checkers::Valid;
use squall_history::internal::{Rewritten, declined_inserts, missed_reads, rewritten, unanswered};
use squall_history::{History, Op, Outcome, Value, plain_name, usual_name};

use super::answers::{Meaning, Origins, is_done};
use super::checker::By;
use super::choice::Case;

/// The history in the other reading, and what to say if that has another verdict.
struct Doubt {
    other: History,
    advice: String,
}

/// An error says which answer the verdict depends on, and how to say what it means.
pub(super) fn settle(
    case: Case<'_>,
    by: &By,
    (history, origins): (&History, &Origins),
    valid: Valid,
) -> Result<(), String> {
    let doubts = match valid {
        _ if history.run.is_some() => Vec::new(),
        Valid::No => Vec::from_iter(strange_answers(history, origins)),
        Valid::Yes if !case.meanings.contains(&Meaning::Nothing) => {
            [silent_deletes(history, origins), conditional_inserts(history), vanished_object(history, by)]
                .into_iter()
                .flatten()
                .collect()
        }
        _ => Vec::new(),
    };
    let differs = |doubt: &Doubt| case.run(by, &doubt.other).is_ok_and(|other| other.valid != valid);
    doubts.into_iter().find(differs).map_or(Ok(()), |doubt| Err(doubt.advice))
}

/// Changes that answer `false`, an error or another code than the rest may have had no effect.
fn strange_answers(history: &History, origins: &Origins) -> Option<Doubt> {
    const CHANGES: [&str; 13] = [
        "write",
        "put",
        "insert",
        "append",
        "add",
        "remove",
        "increment",
        "decrement",
        "enqueue",
        "push",
        "acquire",
        "release",
        "transfer",
    ];
    let changes = || history.ops().filter(|op| op.outcome == Outcome::Ok && CHANGES.contains(&op.f));
    let own = Vec::from_iter(
        changes().filter(|op| op.output != op.input && !op.output.is_nil() && !is_done(op.output)),
    );
    let values: HashSet<&Value> = own.first().map(|_| history.ops().map(|op| op.input).collect())?;
    let has_code = |codes: std::ops::Range<i64>| {
        own.iter().any(|op| op.output.as_int().is_some_and(|code| codes.contains(&code)))
    };
    let (has_ones, has_http) = (has_code(1..2), has_code(200..300));
    let is_strange = |op: &&Op<'_>| match op.output {
        // These flags and numbers are what a set, a counter or a text has to say.
        Value::Bool(_) if matches!(op.f, "add" | "remove") => false,
        Value::Int(_) if !matches!(op.f, "write" | "insert") => false,
        Value::Bool(yes) => !yes,
        Value::Int(code) => *code == 0 && has_ones || has_http && (400..600).contains(code),
        Value::Map(parts) => parts.iter().any(|(_, part)| *part == Value::Bool(false)),
        answer => answer.as_str().is_some_and(|text| is_message(text, op.f == "append")),
    };
    let mut strange = Vec::from_iter(
        own.iter().filter(is_strange).filter(|op| !values.contains(op.output) && !origins.is_swap(op)),
    );
    // If all answer so, the most frequent answer is the one for success.
    let mut counts: BTreeMap<&Value, usize> = BTreeMap::new();
    strange.iter().for_each(|op| *counts.entry(op.output).or_default() += 1);
    let usual = counts.into_iter().max_by_key(|(_, count)| *count).map(|(answer, _)| answer);
    if strange.len() == changes().count() && strange.len() > 2 {
        strange.retain(|op| Some(op.output) != usual);
    }
    let first = strange.first()?;
    let word =
        first.output.as_str().map_or_else(|| first.output.to_string(), str::to_owned).replace('\'', r"'\''");
    Some(Doubt {
        other: unanswered(history, &Vec::from_iter(strange.iter().map(|op| op.index as usize))),
        advice: format!(
            "the history is invalid only if changes took effect that answer as operation #{} does: {}. Pass --status '{word}=fail' if they had \
             no effect, --status '{word}=info' if that is unknown, or --status '{word}=ok'",
            first.index, first.output
        ),
    })
}

/// Whether a text is made of words, unlike a version or an identifier. An append may answer any text of its key.
fn is_message(text: &str, is_of_append: bool) -> bool {
    let lower = text.to_ascii_lowercase();
    let is_error =
        ["err", "timeout", "timed out", "fail", "exception"].iter().any(|word| lower.contains(word));
    is_error || !is_of_append && !text.is_empty() && !text.contains(|c: char| c.is_ascii_digit())
}

/// Where some deletes answer, one that does not may have left out its default: that there was no row.
fn silent_deletes(history: &History, origins: &Origins) -> Option<Doubt> {
    let is_delete = origins.those(|f| usual_name(&plain_name(f)) == Some("delete"));
    let deletes =
        || history.ops().filter(|op| op.outcome == Outcome::Ok && is_delete(op) && op.f != "remove");
    let answering: HashSet<&str> =
        deletes().filter(|op| !op.output.is_nil()).map(|op| origins.name(&op)).collect();
    let is_silent =
        |op: &Op<'_>| op.output.is_nil() && !op.key.is_nil() && answering.contains(origins.name(op));
    let first = answering.iter().next().and_then(|_| deletes().find(is_silent))?;
    let read = |op: &Op<'_>| {
        (op.outcome == Outcome::Ok && is_silent(op)).then(|| Rewritten {
            f: "read",
            key: op.key.clone(),
            input: Value::Nil,
            output: Value::Nil,
        })
    };
    Some(Doubt {
        other: rewritten(history, read),
        advice: format!(
            "operation #{}, `{}`, answers nothing where others answer, and the history is valid only if it may have found a row. Pass --status \
             null=not-found if no answer means no row, or else --answers nothing",
            first.index,
            origins.name(&first)
        ),
    })
}

/// An `insert` overwrites a row, but one that can be declined may not.
fn conditional_inserts(history: &History) -> Option<Doubt> {
    let is_insert = |op: &Op<'_>| op.f == "insert" && !op.key.is_nil() && op.outcome != Outcome::Fail;
    let cas = |op: &Op<'_>| {
        let pair = || Value::list([Value::Nil, op.input.clone()]);
        is_insert(op).then(|| Rewritten { f: "cas", key: op.key.clone(), input: pair(), output: pair() })
    };
    declined_inserts(history).then(|| Doubt {
        other: rewritten(history, cas),
        advice: "some inserts are declined, and the history is valid only if the others may overwrite a row. Pass --function \
                 insert=put-if-absent if they may not, or else --answers nothing"
            .to_owned(),
    })
}

/// A counter or set that is not found may be empty, and so have lost what was added.
fn vanished_object(history: &History, by: &By) -> Option<Doubt> {
    let (missed, functions) = (missed_reads(history), by.functions());
    let empty = if functions.contains(&"add-and-get") { Value::Int(0) } else { Value::list([]) };
    let first = missed.first().filter(|_| matches!(by, By::Linear(_)) && functions.contains(&"add"))?;
    Some(Doubt {
        other: squall_history::internal::answered(history, missed, &empty),
        advice: format!(
            "the history is valid only without the reads that do not find their key, such as operation #{first}. Pass --absent '{empty}' if the \
             key was missing, or --answers nothing if they have failed"
        ),
    })
}

#[cfg(test)]
mod tests;
