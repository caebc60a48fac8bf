//! Writes that answer whether their row is new, as `HSET` and `ZADD` do, or whether they have replaced one.

use std::collections::BTreeMap;

use squall_checkers::{Valid, Verdict};
use squall_history::internal::{Rewritten, answer_values, rewritten};
use squall_history::{History, Op, Outcome, Value};

use super::reading::as_wrong_answers;
use super::telling::{Origins, only_cell};
use super::{Meaning, ask};
use crate::check::checker::By;
use crate::check::choice::Case;
use crate::check::command::initial;
use crate::check::doubts::HABIT_MIN;

/// What a write answers about its row.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::check) enum Flag {
    /// It may point either way.
    Bare(bool),
    /// A word or a code that says whether the row is new.
    New(bool),
}

/// A flag, alone or as the only one in a structure beside its success.
pub(in crate::check) fn flag(answer: &Value) -> Option<Flag> {
    match (answer, answer.as_map()) {
        _ if only_cell(answer) != answer => flag(only_cell(answer)),
        (_, Some(parts)) => {
            let is_success = |name: &Value| {
                ["ok", "success", "acknowledged"]
                    .iter()
                    .any(|it| name.as_str().unwrap_or_default().eq_ignore_ascii_case(it))
            };
            let others = parts
                .iter()
                .filter(|(name, part)| !is_success(name) && matches!(part, Value::Bool(_) | Value::Str(_)));
            let mut flags = others.filter_map(|(_, part)| flag(part));
            flags.next().filter(|_| flags.next().is_none())
        }
        (Value::Int(number @ 0..=1), _) => Some(Flag::Bare(*number == 1)),
        (Value::Int(code @ (200 | 201 | 204)), _) => Some(Flag::New(*code == 201)),
        _ => match &*answer.as_str().unwrap_or_default().to_ascii_lowercase() {
            "created" | "inserted" => Some(Flag::New(true)),
            "updated" | "replaced" => Some(Flag::New(false)),
            _ => answer.as_bool().map(Flag::Bare),
        },
    }
}

/// The flags of the writes, by index, for the functions that answer nothing else. Unless `takes_constant`, a function must answer both.
fn flags(history: &History, origins: &Origins, takes_constant: bool) -> BTreeMap<u32, Flag> {
    let writes =
        || history.ops().filter(|op| op.outcome == Outcome::Ok && op.f == "write" && !op.input.is_nil());
    let mut functions: BTreeMap<u16, Vec<Op<'_>>> = BTreeMap::new();
    if writes().any(|op| op.output != op.input && flag(op.output).is_some()) {
        writes().for_each(|op| functions.entry(origins.of(&op)).or_default().push(op));
    }
    let tells = |ops: &Vec<Op<'_>>| {
        !origins.is_swap(&ops[0])
            && (ops.iter().all(|op| flag(op.output).is_some()) || omits_false(ops))
            && ops.iter().any(|op| op.output != op.input)
            && (takes_constant || ops.iter().any(|op| flag(op.output) != flag(ops[0].output)))
    };
    functions
        .into_values()
        .filter(tells)
        .flatten()
        .map(|op| (op.index, flag(op.output).unwrap_or(Flag::Bare(false))))
        .collect()
}

/// Whether these calls answer true or nothing, as they do if their recorder leaves out defaults.
fn omits_false(calls: &[Op<'_>]) -> bool {
    let is_true = |op: &Op<'_>| flag(op.output) == Some(Flag::Bare(true));
    calls.len() >= super::unread::CALLS_MIN
        && calls.iter().any(is_true)
        && calls.iter().all(|op| op.output != op.input && (op.output.is_nil() || is_true(op)))
}

/// The history in which the writes that answer flags answer nothing.
pub(super) fn without_flags(history: &History, origins: &Origins) -> History {
    let flags = flags(history, origins, true);
    rewritten(history, |op| {
        flags.contains_key(&op.index).then(|| Rewritten {
            f: "write",
            key: op.key.clone(),
            input: op.input.clone(),
            output: op.input.clone(),
        })
    })
}

/// The verdict with this meaning. With [`Meaning::Changed`], a write that answers false has no effect.
fn with_flags(
    case: Case<'_>,
    by: &By,
    history: &History,
    flags: &BTreeMap<u32, Flag>,
    meaning: Meaning,
) -> Result<Verdict, String> {
    if let Some(value) = initial(case.args).ok().filter(|it| !it.is_nil() && it.as_map().is_none()) {
        return Err(format!(
            "with --initial {value} every row exists, so the flags that writes answer cannot be judged. Pass --absent \
             {value} if it stands for a missing row, or else --ignore-answers with their function"
        ));
    }
    let rows = initial(case.args)
        .and_then(|initial| By::find(Some("ordered-map"), Some(by.consistency()), initial))
        .map_err(|it| it.0)?;
    let rewrite = |op: &Op<'_>| {
        let (flag, step) = (*flags.get(&op.index)?, |name: &str, value: Value| {
            Value::list([name.into(), op.key.clone(), value])
        });
        let write = step("w", op.input.clone());
        let steps = Value::list(match meaning {
            Meaning::Changed => Vec::from_iter((flag != Flag::Bare(false)).then_some(write)),
            _ if flag == Flag::Bare(meaning == Meaning::New) || flag == Flag::New(true) => {
                vec![step("r", Value::Nil), write]
            }
            _ => vec![step("delete", Value::map(vec![("found".into(), true.into())])), write],
        });
        Some(Rewritten { f: "txn", key: Value::Nil, input: steps.clone(), output: steps })
    };
    case.run(&rows, &rewritten(history, rewrite))
}

/// The verdict with the meaning that the user has given.
pub(super) fn judge(
    case: Case<'_>,
    by: &By,
    (history, origins): (&History, &Origins),
    meaning: Meaning,
) -> Result<Verdict, String> {
    // With fewer flags, the opposite meaning may fit by chance.
    const FLAGS_MIN: usize = 10;
    let varying = flags(history, origins, false);
    let flags = if varying.is_empty() { flags(history, origins, true) } else { varying };
    if flags.is_empty() {
        return Err(format!("--answers {}: no function that writes answers only flags", meaning.name()));
    }
    let mut verdict = with_flags(case, by, history, &flags, meaning)?;
    let opposite = if meaning == Meaning::New { Meaning::Replaced } else { Meaning::New };
    let are_bare = flags.values().all(|flag| matches!(flag, Flag::Bare(_)));
    let may_be_opposite =
        verdict.valid == Valid::No && !case.is_literal && are_bare && flags.len() >= FLAGS_MIN;
    if may_be_opposite && with_flags(case, by, history, &flags, opposite)?.valid == Valid::Yes {
        return Err(format!(
            "--answers {}: every flag fits the opposite meaning; pass {}, or --literal if they are all wrong",
            meaning.name(),
            opposite.offer()
        ));
    }
    as_wrong_answers(&mut verdict, by, (history, origins), meaning);
    Ok(Verdict { certificate: None, ..verdict })
}

/// A write that answers no flag, although most of its function's do, and both. One such answer must not keep the others from being judged.
fn stray<'a>(history: &'a History, origins: &Origins) -> Option<Op<'a>> {
    let mut functions: BTreeMap<u16, Vec<Op<'a>>> = BTreeMap::new();
    let writes = history.ops().filter(|op| {
        op.outcome == Outcome::Ok && op.f == "write" && !op.input.is_nil() && op.output != op.input
    });
    writes.for_each(|op| functions.entry(origins.of(&op)).or_default().push(op));
    functions.into_values().find_map(|ops| {
        let [no, yes] =
            [false, true].map(|it| ops.iter().filter(|op| flag(op.output) == Some(Flag::Bare(it))).count());
        let are_flags = no > 0
            && yes > 0
            && 2 * (no + yes) > ops.len()
            && !origins.is_swap(&ops[0])
            && !answer_values(history, &ops);
        // MySQL answers 0, 1 or 2 for an upsert.
        ops.into_iter().find(|op| are_flags && flag(op.output).is_none() && *op.output != Value::Int(2))
    })
}

/// Refuses a history whose flags fit no meaning. Returns a warning that names the meaning, if there are flags.
pub(super) fn guess(
    case: Case<'_>,
    by: &By,
    (history, origins): (&History, &Origins),
) -> Result<Option<String>, String> {
    if let Some(op) = stray(history, origins) {
        return Err(format!(
            "{}; if that answer is a failure, pass --status '{}=fail' or =info",
            ask(origins.name(&op), &op, &[Meaning::New, Meaning::Replaced]),
            op.output
        ));
    }
    let flags = flags(history, origins, false);
    let Some(first) = flags
        .iter()
        .find(|(_, flag)| matches!(flag, Flag::Bare(false) | Flag::New(false)))
        .map(|(index, _)| history.op(*index as usize))
    else {
        return Ok(None);
    };
    // Where only flags are written, they may be previous values, which are judged as such.
    let are_values =
        [false, true].iter().all(|it| history.ops().any(|op| flag(op.input) == Some(Flag::Bare(*it))))
            && flags.keys().all(|index| flag(history.op(*index as usize).input).is_some());
    let is_ok = |(name, _): &(Value, Value)| name.as_str() == Some("ok");
    let may_fail = matches!(first.output, Value::Nil | Value::Bool(_) | Value::Int(0))
        || first.output.as_map().is_some_and(|parts| parts.iter().all(is_ok));
    let fits = |meaning| with_flags(case, by, history, &flags, meaning).map(|it| it.valid == Valid::Yes);
    match [Meaning::New, Meaning::Replaced] {
        _ if are_values => Ok(None),
        [new, replaced] if fits(new)? || fits(replaced)? => {
            Ok(Some(format!("the answers of `{}` are read as whether there was a row", origins.name(&first))))
        }
        // In a recording, wrong flags would often fit that too.
        _ if may_fail
            && history.len() < HABIT_MIN
            && history.ops().any(|op| op.f != "write")
            && fits(Meaning::Changed)? =>
        {
            Ok(Some(format!(
                "the answer {} of `{}` is read as no change; if it says whether there was a row, pass --answers new or --answers replaced",
                first.output,
                origins.name(&first)
            )))
        }
        meanings => Err(format!(
            "{}; if that answer is a failure, pass --status '{}=fail' or =info",
            ask(origins.name(&first), &first, &meanings),
            first.output
        )),
    }
}
