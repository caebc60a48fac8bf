//! Compare-and-sets: some answer whether they took effect, some the value that they found, some the one that they left.

use rustc_hash::{FxHashMap, FxHashSet};

use super::evidence::{contradicts, shows_other_values};
use super::forms::are_alike;
use super::{Functions, held, may_be_answer, may_mean_absent, took_effect, unclear};
use crate::import::ImportError;
use crate::names::{is_conditional_put, meant};
use crate::notation::{MISMATCH, NOT_FOUND, Notation, USUAL};
use crate::reply::{UNMATCHED, is_unset, mismatch_with};
use crate::{History, Op, Outcome, Value, plain_name};

/// The names that languages give to the kind which answers what it found.
const EXCHANGES: [&str; 2] = ["compare-exchange", "compare-and-exchange"];

/// How the results of compare-and-sets are interpreted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reading {
    /// A success flag. If some results are true and none is false, a nil result means false.
    Said { nothing_is_no: bool },
    /// The previous value.
    Found,
    /// The value that it left, or nothing.
    Left,
}

/// The effect of one compare-and-set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Became<V> {
    Done,
    Declined,
    /// No effect; the operation found this value.
    Saw(V),
}

impl Became<&Value> {
    fn cloned(self) -> Became<Value> {
        match self {
            Became::Done => Became::Done,
            Became::Declined => Became::Declined,
            Became::Saw(value) => Became::Saw(value.clone()),
        }
    }
}

/// Counts of compare-and-sets that became plain mismatches, and that became reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Settled {
    pub declined: u64,
    pub read: u64,
}

impl Reading {
    pub fn of<'a>(self, op: &Op<'a>) -> Became<&'a Value> {
        let Some((old, new)) = op.input.as_pair().filter(|_| op.output != op.input) else {
            return Became::Done;
        };
        let done = match self {
            Reading::Said { nothing_is_no } if op.output.is_nil() => !nothing_is_no,
            Reading::Said { .. } => took_effect(op.output) != Some(false),
            Reading::Found if op.output != old => return Became::Saw(op.output),
            Reading::Found => true,
            Reading::Left => op.output == new,
        };
        if done { Became::Done } else { Became::Declined }
    }
}

/// Takes each mismatch with a value for a read of it, if most such values are written ones. Others are defaults, echoes or versions.
pub(super) fn of_mismatches(history: &mut History, known: &Functions) {
    let found = |op: &Op<'_>| {
        let value = op.output.as_map()?.first()?.1.as_list()?.first()?;
        (*op.output == mismatch_with(value.clone())).then(|| value.clone())
    };
    let calls = history.ops_of(|f| meant(&history.functions()[usize::from(f)]) == Some("cas"));
    let all = Vec::from_iter(calls.filter_map(|op| Some((op, found(&op)?))));
    let written = if all.is_empty() { return } else { held(history, known, &USUAL) };
    let is_echo = |op: &Op<'_>, value: &Value| {
        op.input == value || op.input.as_list().is_some_and(|both| both.contains(value))
    };
    let set = || all.iter().filter(|(_, value)| !is_unset(value));
    let are_values =
        2 * set().filter(|(op, value)| !is_echo(op, value) && written.contains(&(op.key, value))).count()
            > set().count();
    let is_read =
        |op: &Op<'_>, value: &Value| are_values && op.input.as_pair().map_or(&Value::Nil, |it| it.0) != value;
    for (index, read) in Vec::from_iter(
        all.iter().map(|(op, value)| (op.index as usize, is_read(op, value).then(|| value.clone()))),
    ) {
        match read.filter(|value| value.is_nil() || !is_unset(value)) {
            Some(value) => history.set_read(index, value),
            None => history.set_output(index, MISMATCH.into()),
        }
    }
}

/// Takes each write that only fills a missing row for a `cas` from nil.
pub(super) fn of_conditional_puts(history: &mut History) -> Result<(), ImportError> {
    let is_conditional = Vec::from_iter(history.functions().iter().map(|f| is_conditional_put(f)));
    if !is_conditional.contains(&true) {
        return Ok(());
    }
    let puts = || history.ops_of(|f| is_conditional[usize::from(f)]).filter(|op| op.outcome == Outcome::Ok);
    let is_echo = |op: &Op<'_>| op.output == op.input && took_effect(op.output).is_none();
    // Where a success answers nil, the argument is the value that was found.
    let finds_own = puts().any(|op| op.output.is_nil());
    let mut writes: FxHashMap<(&Value, &Value), u32> = FxHashMap::default();
    history.ops().for_each(|op| *writes.entry((op.key, op.input)).or_default() += 1);
    let is_declined = |op: &Op<'_>| op.output.as_str() == Some(MISMATCH);
    let (are_echoes, has_declined) =
        (puts().all(|op| is_echo(&op) || is_declined(&op)), puts().any(|op| is_declined(&op)));
    let is_unclear = |op: &Op<'_>| {
        op.output.as_map().is_some() && !writes.contains_key(&(op.key, op.output))
            || is_echo(op) && !finds_own && (!are_echoes || !has_declined && writes[&(op.key, op.input)] > 1)
    };
    if let Some(op) = puts().find(is_unclear) {
        return Err(unclear(&op, "this does not say whether it has written. Write true or false"));
    }
    // Java's `putIfAbsent` answers what it has found, although its `replace` answers a flag.
    let found = || puts().filter(|op| !op.output.is_nil());
    let has_flags = history.ops().any(|op| {
        !is_conditional[usize::from(op.f_id)] && op.input.as_pair().is_some() && op.output.as_bool().is_some()
    });
    let is_written = |op: &Op<'_>| {
        writes.contains_key(&(op.key, op.output)) && !is_echo(op) && took_effect(op.output).is_none()
    };
    let are_previous = has_flags && finds_own && 4 * found().filter(is_written).count() > found().count();
    for index in 0..history.len() {
        let op = history.op(index);
        if is_conditional[usize::from(op.f_id)] {
            if are_previous && op.outcome == Outcome::Ok && !op.output.is_nil() {
                history.set_read(index, op.output.clone());
                continue;
            }
            let pair = Value::list([Value::Nil, op.input.clone()]);
            if (are_echoes || are_previous) && op.outcome == Outcome::Ok && !is_declined(&op) {
                history.set_output(index, pair.clone());
            }
            history.set_input(index, pair);
        }
    }
    history.rename_functions(|f| if is_conditional_put(f) { "cas" } else { f }.to_owned());
    Ok(())
}

pub(super) fn settle(
    history: &mut History,
    known: &Functions,
    notation: &Notation,
) -> Result<Settled, ImportError> {
    if !known.has_own_answers(history, &["cas"]) {
        return Ok(Settled::default());
    }
    // Where the others answer the value that they have found, a missing row is one more value.
    let is_previous = |op: Op<'_>| {
        let (old, new) = op.input.as_pair().unwrap_or((&Value::Nil, &Value::Nil));
        op.output == old && old != new && !old.is_nil() && took_effect(old).is_none()
    };
    let are_previous = answered(history, known).any(is_previous);
    let missed = answered(history, known).filter(|op| op.output.as_str() == Some(NOT_FOUND));
    for index in Vec::from_iter(missed.map(|op| op.index as usize)) {
        if are_previous {
            history.set_output(index, Value::Nil);
            continue;
        }
        // SQL's update finds no row if the value differs, too. Neither tells anything if a missing row was expected.
        let expects_row = history.op(index).input.as_pair().is_some_and(|(old, _)| {
            !old.is_nil() && *old != notation.initial && Some(old) != notation.absent.as_ref()
        });
        if expects_row {
            history.set_output(index, MISMATCH.into())
        } else {
            history.set_failed(index)
        }
        history.set_error(index, UNMATCHED);
    }
    let Some(reading) = reading(history, known)? else { return Ok(Settled::default()) };
    let became: Vec<(usize, Became<Value>)> =
        answered(history, known).map(|op| (op.index as usize, reading.of(&op).cloned())).collect();
    let mut settled = Settled::default();
    for (i, became) in became {
        match became {
            // Normalize a success to echo its input, so that checkers need not interpret the result.
            // Whether no answer means success may be asked later.
            Became::Done if history.op(i).output.is_nil() && reading != Reading::Found => {}
            Became::Done => history.set_output(i, history.op(i).input.clone()),
            Became::Declined => {
                settled.declined += 1;
                history.set_output(i, Value::str(MISMATCH));
            }
            Became::Saw(value) => {
                settled.read += 1;
                history.set_read(i, value);
            }
        }
    }
    Ok(settled)
}

/// The compare-and-sets whose result differs from their input.
pub(super) fn answered<'a>(history: &'a History, known: &'a Functions) -> impl Iterator<Item = Op<'a>> {
    known
        .ops(history, "cas")
        .filter(|op| op.outcome == Outcome::Ok && op.output != op.input && op.input.as_pair().is_some())
}

/// What the answers of a history mean; `None` if there are none.
fn reading(history: &History, known: &Functions) -> Result<Option<Reading>, ImportError> {
    let said: Vec<Op<'_>> = answered(history, known).filter(|op| !op.output.is_nil()).collect();
    let Some(first) = said.first() else { return Ok(None) };
    let says_no = |op: &Op<'_>| took_effect(op.output) == Some(false);
    if let Some(zero) = said.iter().find(|op| *op.output == Value::Int(0))
        && said.iter().all(says_no)
        && said.iter().any(|op| op.output.as_str() == Some(MISMATCH))
    {
        return Err(unclear(
            zero,
            "others answer a mismatch, so this may be a code of success; if so, pass --status 0=ok, or else record false",
        ));
    }
    let possible = possible(history, known, &said)?;
    let Some(&usual) = possible.first() else {
        let what = "this is not true, false or a value that the operation could have found. Record true or false; or, if it is a status, \
             pass --status ANSWER=ok (it has written), =mismatch (it has found another value), =fail or =info";
        let strange = said.iter().find(|op| took_effect(op.output).is_none()).unwrap_or(first);
        return Err(unclear(strange, what));
    };
    let is_exchange = |op: &Op<'_>| EXCHANGES.contains(&plain_name(op.f).as_str());
    if let Some(op) =
        resulting(history, known, &said).filter(|_| possible == [Reading::Found] && !is_exchange(first))
    {
        let what = "this could be the value after the operation, which does not say whether it has written. Write true or false as \
             results; or, if they are the values found, call the function `compare-exchange`";
        return Err(unclear(&op, what));
    }
    if possible.len() == 1 {
        return Ok(Some(usual));
    }
    if possible.contains(&Reading::Found) && is_exchange(first) {
        return Ok(Some(Reading::Found));
    }
    // Nothing contradicts a reading in which no call succeeds, so that is no evidence for it.
    let is_idle =
        |reading: Reading| answered(history, known).all(|op| !matches!(reading.of(&op), Became::Done));
    let fits = |&reading: &Reading| {
        !(reading == Reading::Found && is_idle(reading) || contradicts(history, known, reading))
    };
    let fitting: Vec<Reading> = possible.iter().copied().filter(fits).collect();
    let left = if fitting.is_empty() { possible } else { fitting };
    let differing = answered(history, known).find(|op| left.iter().any(|r| r.of(op) != left[0].of(op)));
    let Some(differing) = differing else { return Ok(Some(left[0])) };
    let says_so = left.iter().find(|reading| matches!(reading, Reading::Said { .. }));
    if !left.contains(&Reading::Left) && shows_other_values(history, known, said.len()) {
        return Ok(says_so.copied());
    }
    let what = "this could be a success flag, or the value before or after the operation. Write true or false as \
         results, or \"ok\" and \"mismatch\" if the values are flags; or, if they are the values found, call the function `compare-exchange`";
    Err(unclear(&differing, what))
}

/// A call that answers its new value, if the answers look like the values that the calls have left: none is the expected one.
fn resulting<'a>(history: &History, known: &Functions, said: &[Op<'a>]) -> Option<Op<'a>> {
    const SYSTEMATIC: usize = 3;
    let changes =
        || said.iter().filter_map(|op| Some((op, op.input.as_pair().filter(|(old, new)| old != new)?)));
    let left = Vec::from_iter(changes().filter(|(op, (_, new))| op.output == *new).map(|(op, _)| *op));
    let first = *left.first().filter(|_| changes().all(|(op, (old, _))| op.output != old))?;
    (left.len() >= SYSTEMATIC || contradicts(history, known, Reading::Found)).then_some(first)
}

/// The interpretations that fit the form of the results. The operations in `said` have non-nil results.
fn possible(history: &History, known: &Functions, said: &[Op<'_>]) -> Result<Vec<Reading>, ImportError> {
    let mut possible = Vec::new();
    let yes = said.iter().any(|op| took_effect(op.output) != Some(false));
    let no = said.iter().any(|op| took_effect(op.output) == Some(false));
    let nothing = answered(history, known).find(|op| op.output.is_nil());
    let values = values(history, known);
    let is_value = |value: &Value| value.is_nil() || values.contains(value);
    let may_hide_refusals = || {
        let is_guessed = !no && nothing.is_none() && said.iter().any(|op| took_effect(op.output).is_none());
        let error = |op: Op<'_>| history.meta(op.index as usize)?.error.as_deref();
        let has_refusals = || {
            known.ops(history, "cas").any(|op| error(op).map_or(op.outcome == Outcome::Fail, may_be_answer))
        };
        let is_contradicted = || contradicts(history, known, Reading::Said { nothing_is_no: false });
        is_guessed && !are_alike(said) && (!has_refusals() || is_contradicted())
    };
    if says_so(said, &is_value) && !may_hide_refusals() {
        match nothing {
            Some(_) if yes && no => {}
            _ => possible.push(Reading::Said { nothing_is_no: yes }),
        }
    }
    if said.iter().all(|op| is_value(op.output)) {
        possible.push(Reading::Found);
    }
    if said.iter().all(|op| op.input.as_pair().is_some_and(|(_, new)| new == op.output)) {
        possible.push(Reading::Left);
    }
    match nothing.filter(|_| possible.is_empty() && yes && no) {
        Some(op) => Err(unclear(
            &op,
            "other results say whether they took effect. Write true or false; or pass --status null=not-found if it means that there \
             was no row, or null=fail if it says nothing of the row",
        )),
        None => Ok(possible),
    }
}

/// Whether the results signal success: as a flag, or as the unique version that the operation created.
fn says_so(said: &[Op<'_>], is_value: &impl Fn(&Value) -> bool) -> bool {
    let mut versions = FxHashSet::default();
    let (mut named, mut zero) = (false, false);
    // Rust's `Result` says no with another tag.
    let tags = FxHashSet::from_iter(
        said.iter().filter_map(|op| op.output.as_map().filter(|it| it.len() == 1)).map(|it| &it[0].0),
    );
    if tags.len() > 1 {
        return false;
    }
    // Beside plain flags, a structure is an error, or a reply that leaves out a false flag.
    if said.iter().any(|op| op.output.as_map().is_some())
        && said.iter().any(|op| took_effect(op.output) == Some(true))
    {
        return false;
    }
    for op in said {
        let is_version = match op.output {
            Value::Int(_) => !is_value(op.output),
            Value::Str(text) => text.as_str().contains(|c: char| c.is_ascii_digit()) && !is_value(op.output),
            structure if may_decline(structure) => return false,
            // Any other structure is the reply to a success.
            Value::List(_) | Value::Map(_) => continue,
            Value::Nil | Value::Bool(_) => false,
        };
        match took_effect(op.output) {
            Some(_) => zero |= op.output.as_int() == Some(0),
            None if is_version && versions.insert((op.key, op.output)) => named = true,
            None => return false,
        }
    }
    let is_code = |(_, answer): &(&Value, &Value)| {
        answer.as_int().is_some_and(|code| code / 100 == 2 || (400..600).contains(&code))
    };
    let is_error = |(_, answer): &(&Value, &Value)| answer.as_int().is_some_and(|code| code >= 400);
    if versions.len() < 10
        && versions.iter().all(is_code)
        && versions.iter().any(is_error)
        && !versions.iter().all(is_error)
    {
        return false;
    }
    // The first version may be 0.
    !(named && zero)
}

/// Whether a structure has no rows, a flag that is false, or a count of 0.
fn may_decline(answer: &Value) -> bool {
    match answer.as_list() {
        Some(items) => {
            matches!(items, [] | [Value::Int(0)])
                || items.iter().any(|it| *it == Value::Bool(false) || may_decline(it))
        }
        None => answer
            .as_map()
            .unwrap_or_default()
            .iter()
            .any(|(_, part)| matches!(part, Value::Bool(false) | Value::Int(0))),
    }
}

/// Every value that registers are known to have held, or were expected to.
fn values(history: &History, known: &Functions) -> FxHashSet<Value> {
    let mut values = FxHashSet::default();
    for op in history.ops() {
        match known.name(&op) {
            "write" => drop(values.insert(op.input.clone())),
            "read" if op.output.as_str().is_some_and(may_mean_absent) => {}
            "read" => drop(values.insert(op.output.clone())),
            "cas" => {
                if let Some((old, new)) = op.input.as_pair() {
                    values.extend([old.clone(), new.clone()]);
                }
            }
            _ => {}
        }
    }
    values
}
