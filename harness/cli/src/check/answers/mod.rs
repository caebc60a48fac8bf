//! What changes answer: the previous value, the result, a count, or whether they changed anything.
//!
//! The models only judge that a change has happened. So a history that passes is judged once more with these answers. They may also be
//! versions or defaults, and so a failure convicts only if `--answers` or the function's name has said what they are.

mod clears;
mod lengths;
mod presence;
mod reading;
mod telling;
#[cfg(test)]
mod tests;
mod unread;

use clap::ValueEnum;
use squall_checkers::models::ModelName;
use squall_checkers::{Valid, Verdict};
use squall_history::internal::{has_own_answers, is_swap};
use squall_history::{History, Op, Outcome, Value, plain_name};

use super::checker::By;
use super::choice::Case;
use super::doubts::{foreign_values, is_default};
pub(super) use clears::judge_clears;
pub(super) use presence::flag as write_flag;
use reading::Reading;
use telling::{Function, functions};
pub(super) use telling::{Origins, is_done};

/// What the answers of changes mean.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Meaning {
    /// The value, text or sum before the change
    Previous,
    /// The text or sum after it
    Result,
    /// The length of the text after an append, or of a queue or stack after an addition
    Length,
    /// Whether a set was changed
    Changed,
    /// Whether a write has made a new row
    New,
    /// Whether a write has replaced a row
    Replaced,
    /// The rows that a delete of a range has removed, or their number
    Removed,
    /// Nothing that the model knows, such as a version
    Nothing,
}

impl Meaning {
    fn name(self) -> String {
        self.to_possible_value().map_or(String::new(), |value| value.get_name().to_owned())
    }

    /// The flag, and when to pass it.
    fn offer(self) -> String {
        let what =
            self.to_possible_value().and_then(|value| Some(value.get_help()?.to_string().to_lowercase()));
        format!("--answers {} for {}", self.name(), what.unwrap_or_default())
    }
}

/// The refusal of a history that is only valid without the answers of the function of `example`.
fn ask(f: &str, example: &Op<'_>, meanings: &[Meaning]) -> String {
    let offers = Vec::from_iter(meanings.iter().map(|meaning| meaning.offer())).join("; ");
    format!(
        "the history is valid only without the answers of `{f}`, such as {} of operation #{}. Say what they are: pass {offers}; or pass \
         --ignore-answers {f} for anything else, such as versions or defaults",
        example.output, example.index
    )
}

/// Whether an operation's model only judges that it has happened.
pub(super) fn is_change(op: &Op<'_>) -> bool {
    let mut of_objects =
        [Object::Value, Object::Text, Object::Sum, Object::Set].into_iter().flat_map(Object::changes);
    of_objects.any(|f| *f == op.f) || matches!(op.f, "enqueue" | "push")
}

/// What a history changes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Object {
    Value,
    Text,
    Sum,
    Set,
}

impl Object {
    fn of(by: &By) -> Option<Object> {
        match by {
            By::Linear(options) => match options.model {
                ModelName::Register | ModelName::CasRegister | ModelName::VersionedRegister => {
                    Some(Object::Value)
                }
                ModelName::KvAppend => Some(Object::Text),
                ModelName::Counter => Some(Object::Sum),
                ModelName::Set => Some(Object::Set),
                _ => None,
            },
            By::Transactions(..) | By::Any(..) => Some(Object::Value),
            By::Workload(entry, _) if entry.name == "counter" => Some(Object::Sum),
            By::Workload(entry, _) if entry.name == "set-full" => Some(Object::Set),
            By::Workload(..) => None,
        }
    }

    fn changes(self) -> &'static [&'static str] {
        match self {
            Object::Value => &["write", "insert"],
            Object::Text => &["append", "put"],
            Object::Sum => &["add", "increment", "decrement"],
            Object::Set => &["add", "remove"],
        }
    }

    fn meanings(self) -> &'static [Meaning] {
        match self {
            Object::Value => &[Meaning::Previous],
            Object::Text => &[Meaning::Previous, Meaning::Result, Meaning::Length],
            Object::Sum => &[Meaning::Previous, Meaning::Result],
            Object::Set => &[Meaning::Changed],
        }
    }
}

/// The verdict of a history that `by` has passed, with the answers of its changes. An error says why there is none.
pub(super) fn judge(
    case: Case<'_>,
    by: &By,
    (history, origins): (&History, &Origins),
    mut passed: Verdict,
) -> Result<Verdict, String> {
    let said =
        Vec::from_iter(case.meanings.iter().filter(|it| !matches!(it, Meaning::Removed | Meaning::Nothing)));
    // Nearly always, writes answer nothing of their own.
    if said.is_empty()
        && Object::of(by) == Some(Object::Value)
        && !origins.has(is_swap)
        && !has_own_answers(history, Object::Value.changes())
    {
        return Ok(passed);
    }
    let may_guess = case.meanings.iter().all(|it| *it == Meaning::Removed) && history.run.is_none();
    // The other functions may answer something else than flags.
    let rest = |verdict| {
        let meanings = Vec::from_iter(case.meanings.iter().copied().filter(|it| *it == Meaning::Nothing));
        judge(
            Case { meanings: &meanings, ..case },
            by,
            (&presence::without_flags(history, origins), origins),
            verdict,
        )
    };
    match (&said[..], lengths::rule(by)) {
        ([Meaning::Length], Some(rule)) => return lengths::judge(case, by, history, rule),
        ([], Some(rule)) if may_guess => {
            return lengths::guess(case, by, (history, origins), rule, passed);
        }
        ([said @ (Meaning::New | Meaning::Replaced)], _) => {
            let strict = presence::judge(case, by, (history, origins), **said)?;
            return if strict.valid == Valid::Yes { rest(strict) } else { Ok(strict) };
        }
        ([], _) if may_guess && Object::of(by) == Some(Object::Value) => {
            if let Some(warning) = presence::guess(case, by, (history, origins))? {
                passed.warnings.push(warning);
                return rest(passed);
            }
        }
        _ => {}
    }
    let is_workload = matches!(by, By::Workload(..));
    if let (true, [said, ..]) = (is_workload, &said[..]) {
        return Err(format!(
            "--answers {}: the check `{}` allows replicas to disagree for a while, so it judges no such answers; pass --model counter, \
             --model set or --model fifo-queue if the store is linearizable",
            said.name(),
            by.model()
        ));
    }
    // Whoever names the check of a workload has said what is promised.
    let is_chosen = is_workload && (case.args.check.is_some() || case.args.model.is_some());
    let object = Object::of(by).filter(|_| !is_chosen && (history.run.is_none() || !said.is_empty()));
    let (object, declared) = match (object, &said[..]) {
        (None, []) => return Ok(passed),
        (Some(object), []) => (object, None),
        (Some(object), [said]) if object.meanings().contains(said) => (object, Some(**said)),
        (_, [said]) => {
            return Err(format!(
                "--answers {}: no change in the model `{}` can answer that",
                said.name(),
                by.model()
            ));
        }
        _ => {
            return Err(
                "--answers: give one meaning, and beside it at most `removed` or `nothing`".to_owned()
            );
        }
    };
    let initial = super::command::initial(case.args).unwrap_or_default();
    let (mut all, silent) = functions(history, origins, &initial, object, declared)?;
    all.retain(|it| !case.ignored.iter().any(|f| plain_name(f) == plain_name(&it.name)));
    all.retain(|it| it.is_declared || !case.meanings.contains(&Meaning::Nothing));
    let judge = |functions: &[Function], meaning: Meaning, takes_echoes: bool| {
        Reading { history, origins, functions, object, meaning, takes_echoes }.judge(by, case, &passed)
    };
    let known = Vec::from_iter(all.iter().filter(|it| it.is_declared).cloned());
    let mut verdict = passed.clone();
    verdict.warnings.extend(
        silent.iter().map(|f| format!("`{f}` answers nothing of its own, so only its effect is judged")),
    );
    if history.run.is_none() && !case.meanings.contains(&Meaning::Nothing) {
        unread::refuse(history, origins, |op| {
            object.changes().contains(&op.f)
                && !(op.f == "write" && op.input.is_nil())
                && all.iter().all(|it| it.origin != origins.of(op))
        })?;
    }
    if may_guess && all.is_empty() && object != Object::Set {
        let counts = |op: &Op<'_>| {
            object.changes().contains(&op.f)
                && op.output != op.input
                && (matches!(op.output, Value::List(_) | Value::Map(_))
                    || object != Object::Value && op.output.as_int().is_some())
        };
        verdict.warnings.extend(history.ops().find(counts).map(|op| {
            format!(
                "the answer {} of `{}` is read as a status; if it is more, record it plainly and pass --answers",
                op.output,
                origins.name(&op)
            )
        }));
    }
    if may_guess && all.is_empty() {
        verdict.warnings.extend(unread::constant_flag(history, origins, object));
    }
    if !known.is_empty() {
        let meaning = declared.unwrap_or(Meaning::Previous);
        let strict = judge(&known, meaning, true)?;
        let fits = |one: &Function, meaning| {
            judge(std::slice::from_ref(one), meaning, true).is_ok_and(|it| it.valid == Valid::Yes)
        };
        let means_other =
            |it: &&Function| !fits(it, meaning) && object.meanings().iter().any(|&other| fits(it, other));
        let may_differ = strict.valid == Valid::No
            && known.len() > 1
            && object != Object::Value
            && history.len() >= unread::CALLS_MIN
            && !case.is_literal;
        if let Some(other) = known.iter().filter(|_| may_differ).find(means_other) {
            return Err(format!(
                "--answers {} applies to all changes, and the answers of `{f}` fit only another meaning. Record all answers alike, or pass \
                 --ignore-answers {f}; or --literal if they are all wrong",
                meaning.name(),
                f = other.name
            ));
        }
        if strict.valid == Valid::No && judge(&known, meaning, false)?.valid != Valid::No {
            return Err(format!(
                "the history is invalid only if an answer of `{}` that equals its argument is a real one. A record without an answer repeats its \
                 argument too, so write every answer as {{\"value\": ANSWER}}",
                known[0].name
            ));
        }
        let is_foreign = foreign_values(history, &initial)
            .filter(|_| strict.valid == Valid::No && object == Object::Value);
        let mut answering = history.ops().filter(|op| {
            op.outcome == Outcome::Ok
                && op.output.as_map().is_none()
                && known.iter().any(|it| it.origin == origins.of(op))
        });
        let default = answering.clone().map(|op| op.output).find(|it| is_default(it) && **it != initial);
        let default = default.filter(|it| {
            history.ops().all(|op| op.input != *it) && answering.clone().all(|op| !op.output.is_nil())
        });
        if let Some(op) = is_foreign
            .and_then(|is_foreign| answering.find(|op| is_foreign(op.output) || Some(op.output) == default))
        {
            return Err(format!(
                "operation #{} answers {}, which is unlike all that is written. If it is a status, pass --status \
                 ANSWER=not-found, =fail or =info; if it stands for a missing row, --absent with it; if it is a whole \
                 reply, record only its value; if it is what the store held, pass --absent null",
                op.index, op.output
            ));
        }
        if strict.valid != Valid::Yes {
            return Ok(strict);
        }
        verdict.certificate = None;
        verdict.details = if matches!(by, By::Any(None, _)) { strict.details } else { verdict.details };
    }
    let Some(guessed) = all.iter().find(|it| !it.is_declared) else { return Ok(verdict) };
    for &meaning in object.meanings() {
        let Ok(strict) = judge(&all, meaning, true) else { continue };
        match strict.valid {
            Valid::Yes if strict.details.get("strongest") == verdict.details.get("strongest") => {
                return Ok(verdict);
            }
            Valid::Unknown => return Ok(strict),
            _ => {}
        }
    }
    let advice = ask(&guessed.name, &history.op(guessed.example), object.meanings());
    Err(match object {
        Object::Value => {
            format!("{advice}. If only some writes answer the previous value, call these `getset`")
        }
        Object::Sum | Object::Set if is_workload => {
            format!("{advice}, or if replicas may disagree for a while")
        }
        _ => advice,
    })
}
