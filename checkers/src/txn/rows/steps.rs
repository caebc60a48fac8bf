//! Reads the operations of a history as transactions of steps.

use squall_history::{History, Op, Outcome, Value};

use super::predicate::{NOTATION, Predicate};
use crate::models::MISMATCH;
use crate::txn::order::Txn;

const NIL: &Value = &Value::Nil;
/// The steps and single operations that only histories of rows have.
const OF_ROWS: [&str; 6] = ["insert", "delete", "delete-range", "rp", "scan", "init"];
const SINGLE: [&str; 11] =
    ["read", "r", "get", "write", "w", "put", "insert", "delete", "delete-range", "cas", "scan"];

const RANGE: &str = "[from, to], [from, to, limit] with a limit above 0, or a map of from, after, to, through, prefix, \
                     limit and reverse as the range";

/// What a transaction does or observes. Nil stands for an absent row.
#[derive(Clone, Debug)]
pub(crate) enum Step<'a> {
    /// The key had this value.
    Read(&'a Value, &'a Value),
    /// The key had another value than this.
    Differs(&'a Value, &'a Value),
    Write(Value, &'a Value),
    /// Exactly these rows matched. A listing has nil for their values.
    Select(Predicate, Vec<(Value, &'a Value)>),
    /// It deleted whatever rows were in this range.
    Clear(Predicate),
}

/// A transaction. Without an answer, its reads are the conditions under which it takes effect.
#[derive(Clone, Debug)]
pub(crate) struct Entry<'a> {
    pub txn: Txn,
    pub steps: Vec<Step<'a>>,
}

impl<'a> Entry<'a> {
    pub fn new(op: &Op<'_>, steps: Vec<Step<'a>>) -> Self {
        let &Op { index, process, outcome, invoked, completed, .. } = op;
        Entry { txn: Txn { index, process, outcome, invoked, completed }, steps }
    }

    /// Whether it was answered, and deletes a key before it has read anything.
    pub(super) fn deletes_blindly(&self) -> bool {
        let mut has_looked = false;
        let is_blind = |step: &Step<'_>| match step {
            Step::Write(_, value) => value.is_nil() && !has_looked,
            _ => {
                has_looked = true;
                false
            }
        };
        self.txn.committed() && self.steps.iter().any(is_blind)
    }
}

/// Why an operation cannot be read.
#[derive(Clone, Debug)]
pub(super) enum Unreadable {
    /// It may be right, but its effect is not known.
    Foreign(String),
    /// It contradicts the notation.
    Misfit(String),
}

/// Whether a history inserts, deletes or selects rows.
pub(crate) fn has_rows(history: &History) -> bool {
    let is_of_rows = |step: &Value| parts(step).is_some_and(|(name, _)| OF_ROWS.contains(&name));
    OF_ROWS.iter().any(|f| history.function(f).is_some())
        || history
            .ops()
            .any(|op| is_transaction(&op) && listed(&op).is_some_and(|all| all.iter().any(is_of_rows)))
}

/// The same, or whether it begins with rows: its initial value is a map, and it only reads and writes values that are none,
/// or the map has one of its keys and is never read.
pub(crate) fn is_of_rows(history: &History, initial: &Value) -> bool {
    let is_plain = |op: Op<'_>| match listed(&op).filter(|_| is_transaction(&op)) {
        Some(steps) => steps.iter().all(|step| {
            parts(step).is_some_and(|(name, rest)| {
                SINGLE.contains(&name) && rest.iter().all(|it| it.as_map().is_none())
            })
        }),
        None => {
            SINGLE.contains(&op.f)
                && !op.key.is_nil()
                && op.input.as_map().is_none()
                && op.output.as_map().is_none()
        }
    };
    let names_key = |rows: &[(Value, Value)]| {
        history.keys().iter().any(|key| rows.binary_search_by(|(name, _)| name.cmp(key)).is_ok())
            && history.ops().all(|op| SINGLE.contains(&op.f) && op.output != initial)
    };
    has_rows(history) || initial.as_map().is_some_and(|rows| history.ops().all(is_plain) || names_key(rows))
}

fn is_composite(key: &Value) -> bool {
    key.as_list().is_some() || key.as_map().is_some()
}

fn parts(step: &Value) -> Option<(&str, &[Value])> {
    let (name, rest) = step.as_list()?.split_first()?;
    Some((name.as_str()?, rest))
}

/// Jepsen's tests of several keys call their transactions `read` and `write`, so the value decides.
fn is_transaction(op: &Op<'_>) -> bool {
    let is_step = |step: &Value| {
        parts(step).is_some_and(|(name, rest)| !rest.is_empty() && (SINGLE.contains(&name) || name == "rp"))
    };
    let has_steps = || op.key.is_nil() && op.input.as_list().and_then(<[Value]>::first).is_some_and(is_step);
    op.f != "init" && (!SINGLE.contains(&op.f) || has_steps())
}

fn listed<'a>(op: &Op<'a>) -> Option<&'a [Value]> {
    if op.outcome == Outcome::Ok && !op.output.is_nil() { op.output.as_list() } else { op.input.as_list() }
}

/// Reads operations.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reader {
    /// The kinds of keys. An object of JSON cannot tell the key 1 from the key "1", so these decide.
    has_numbers: bool,
    has_texts: bool,
    /// Whether one of the texts is the digits of a number.
    has_digits: bool,
    /// Whether a key that is read or written is a list or a map, so that a bound or a deleted key may be one.
    has_composites: bool,
}

impl Reader {
    pub fn of(history: &History) -> Self {
        let keys = history.ops().flat_map(|op| {
            let steps =
                listed(&op).filter(|_| is_transaction(&op)).unwrap_or_default().iter().filter_map(parts);
            let steps = steps.filter(|(name, _)| !matches!(*name, "rp" | "scan" | "delete-range"));
            let scanned = op
                .output
                .as_list()
                .filter(|_| op.f == "scan" && !history.is_keyed())
                .and_then(<[Value]>::first);
            let scanned = scanned.map(|row| (op.f, row.as_pair().map_or(row, |(key, _)| key)));
            steps
                .filter_map(|(name, rest)| Some((name, rest.first()?)))
                .chain([(op.f, op.key)])
                .chain(scanned)
        });
        let mut reader =
            Reader { has_numbers: false, has_texts: false, has_digits: false, has_composites: false };
        for (f, key) in keys.filter(|(_, key)| !key.is_nil()) {
            if f.starts_with("delete") && is_composite(key) {
                continue;
            }
            reader.has_numbers |= key.as_int().is_some();
            reader.has_texts |= key.as_int().is_none();
            reader.has_digits |= key.as_str().is_some_and(|text| text.parse::<i64>().is_ok());
            reader.has_composites |= is_composite(key);
        }
        reader
    }

    pub fn entry<'a>(self, op: &Op<'a>) -> Result<Entry<'a>, Unreadable> {
        let steps = if is_transaction(op) { self.transaction(op) } else { self.single(op) };
        let at = |what: String| format!("operation #{}, `{}` of {}: {what}", op.index, op.f, op.input);
        match steps {
            Ok(steps) => Ok(Entry::new(op, steps)),
            Err(Unreadable::Foreign(what)) => Err(Unreadable::Foreign(at(what))),
            Err(Unreadable::Misfit(what)) => Err(Unreadable::Misfit(at(what))),
        }
    }

    /// Rows as a map or as a list of pairs.
    pub fn rows(self, written: &Value) -> Result<Vec<(Value, &Value)>, Unreadable> {
        if self.has_numbers && self.has_digits && written.as_map().is_some_and(|rows| !rows.is_empty()) {
            return Err(Unreadable::Misfit(format!(
                "some keys are numbers and some are digits as text, which the map {written} cannot tell apart; write rows as \
                 a list of [key, value]"
            )));
        }
        let key = |key: &Value| match (key.as_int(), key.as_str().and_then(|text| text.parse().ok())) {
            (Some(number), _) if self.has_texts && !self.has_numbers => Value::str(number.to_string()),
            (_, Some(number)) if self.has_numbers && !self.has_texts => Value::Int(number),
            _ => key.clone(),
        };
        let rows: Option<Vec<(Value, &Value)>> = match (written.as_map(), written.as_list()) {
            (Some(pairs), _) => Some(pairs.iter().map(|(its, value)| (key(its), value)).collect()),
            (_, Some(pairs)) => {
                pairs.iter().map(|pair| pair.as_pair().map(|(key, value)| (key.clone(), value))).collect()
            }
            _ => None,
        };
        rows.filter(|rows| rows.iter().all(|(_, value)| !value.is_nil())).ok_or_else(|| {
            Unreadable::Misfit(format!(
                "expected rows as a map or a list of [key, value], each with a value, or [] for none, found {written}"
            ))
        })
    }

    /// A selection with its answer, which may have only the keys.
    fn selection(self, predicate: Predicate, written: &Value) -> Result<Step<'_>, Unreadable> {
        let is_key = |item: &Value| !item.is_nil() && item.as_list().is_none() && item.as_map().is_none();
        let rows = match written.as_list().filter(|all| !all.is_empty() && all.iter().all(is_key)) {
            Some(_) if predicate.has_conditions() => {
                return Err(Unreadable::Misfit(format!(
                    "a condition on values needs rows with values, not {written}"
                )));
            }
            Some(keys) => keys.iter().map(|key| (key.clone(), NIL)).collect(),
            None => self.rows(written)?,
        };
        Ok(Step::Select(predicate, rows))
    }

    fn scan(self, mut range: Predicate, rows: &Value) -> Result<Step<'_>, Unreadable> {
        range.is_sorted = rows.as_list().is_some();
        self.selection(range, rows)
    }

    /// The range of a scan or a delete.
    fn range(self, written: &Value) -> Result<Predicate, Unreadable> {
        let are_keys =
            |bounds: [&Value; 2]| self.has_composites || bounds.iter().all(|bound| bound.as_list().is_none());
        let range = match (written.as_list(), written.as_map()) {
            _ if written.is_nil() => Some(Predicate::default()),
            (Some([from, to]), _) if are_keys([from, to]) => Predicate::range(from, to, NIL),
            (Some([from, to, limit]), _) if are_keys([from, to]) => Predicate::range(from, to, limit),
            (_, Some(parts)) => Predicate::of_parts(parts),
            _ => None,
        };
        range.ok_or_else(|| Unreadable::Misfit(format!("expected {RANGE}, found {written}")))
    }

    /// The range of a single operation. Its key is the lower bound.
    fn range_of(self, op: &Op<'_>) -> Result<Predicate, Unreadable> {
        match (op.key, op.input.as_map()) {
            (Value::Nil, _) => self.range(op.input),
            (from, Some(parts)) => {
                self.range(&Value::map([parts, &[("from".into(), from.clone())]].concat()))
            }
            (from, None) => self.range(&Value::list([from.clone(), op.input.clone()])),
        }
    }

    /// A delete that answers `false` has found no row, and written nothing.
    fn deletion<'a>(self, key: &'a Value, answer: &'a Value) -> Result<Vec<Step<'a>>, Unreadable> {
        let misfit = |why: String| Err(Unreadable::Misfit(why));
        let part = answer
            .as_map()
            .filter(|parts| parts.len() == 1)
            .and_then(|parts| Some((parts[0].0.as_str()?, &parts[0].1)));
        let seen = match (answer, part) {
            _ if is_composite(key) && !self.has_composites && (self.has_numbers || self.has_texts) => {
                return misfit(format!(
                    "no other key has the form of {key}; a delete of a range is `delete-range`"
                ));
            }
            (Value::Bool(false), _) | (_, Some(("found", Value::Bool(false)) | ("value", Value::Nil))) => {
                return Ok(vec![Step::Read(key, NIL)]);
            }
            (_, Some(("found", Value::Bool(true)))) => Some(Step::Differs(key, NIL)),
            (_, Some(("value", old))) => Some(Step::Read(key, old)),
            (Value::Nil | Value::Bool(true), _) => None,
            (Value::Int(0), _) => {
                return misfit(
                    "the answer 0 may mean success, or that there was no row; write true or false".into(),
                );
            }
            _ => {
                return misfit(format!(
                    "expected true, false, {{\"found\": true}} or {{\"value\": OLD}} as its answer, found {answer}"
                ));
            }
        };
        Ok(seen.into_iter().chain([Step::Write(key.clone(), NIL)]).collect())
    }

    /// A delete of a range may answer the rows that it has removed.
    fn clearing(self, range: Predicate, answer: &Value) -> Result<Vec<Step<'_>>, Unreadable> {
        match answer {
            _ if range.limit.is_some() => {
                Err(Unreadable::Foreign("a delete of a range has no limit".to_owned()))
            }
            Value::Nil | Value::Bool(true) => Ok(vec![Step::Clear(range)]),
            Value::Str(text) if text.eq_ignore_ascii_case("ok") => Ok(vec![Step::Clear(range)]),
            Value::List(_) | Value::Map(_) => {
                let selection = self.selection(range, answer)?;
                let rows = if let Step::Select(_, rows) = &selection { &rows[..] } else { &[] };
                let writes = Vec::from_iter(rows.iter().map(|(key, _)| Step::Write(key.clone(), NIL)));
                Ok([selection].into_iter().chain(writes).collect())
            }
            _ => Err(Unreadable::Foreign(format!(
                "its answer {answer} cannot be judged; answer the removed rows, or nothing"
            ))),
        }
    }

    fn single<'a>(self, op: &Op<'a>) -> Result<Vec<Step<'a>>, Unreadable> {
        let is_answered = op.outcome == Outcome::Ok;
        let write = |value| Step::Write(op.key.clone(), value);
        let misfit = |expected: &str| Unreadable::Misfit(format!("expected {expected}"));
        Ok(match op.f {
            "init" => self.rows(op.input)?.into_iter().map(|(key, value)| Step::Write(key, value)).collect(),
            "read" | "r" | "get" | "scan" if !is_answered => Vec::new(),
            "read" | "r" | "get" => vec![Step::Read(op.key, op.output)],
            "delete" => {
                let answer = if op.output == op.input { NIL } else { op.output };
                self.deletion(if op.key.is_nil() { op.input } else { op.key }, answer)?
            }
            "delete-range" => {
                self.clearing(self.range_of(op)?, if op.output == op.input { NIL } else { op.output })?
            }
            "cas" => match op.input.as_pair().ok_or_else(|| misfit("[old, new]"))? {
                (old, _) if is_answered && op.output.as_str() == Some(MISMATCH) => {
                    vec![Step::Differs(op.key, old)]
                }
                (old, new) => vec![Step::Read(op.key, old), write(new)],
            },
            "scan" => vec![self.scan(self.range_of(op)?, op.output)?],
            _ => vec![write(op.input)],
        })
    }

    fn transaction<'a>(self, op: &Op<'a>) -> Result<Vec<Step<'a>>, Unreadable> {
        let foreign = || Unreadable::Foreign("its effect on rows is unknown".to_owned());
        let steps = listed(op).ok_or_else(foreign)?;
        let is_answered = op.outcome == Outcome::Ok;
        if op.input.as_list().is_some_and(|asked| !fits(asked, steps)) {
            return Err(Unreadable::Misfit(format!(
                "the result {} does not match the invocation",
                op.output
            )));
        }
        let mut all = Vec::with_capacity(steps.len());
        for step in steps {
            let (name, rest) = parts(step).ok_or_else(foreign)?;
            match (name, rest) {
                ("w" | "write" | "put" | "insert", [key, value]) => all.push(Step::Write(key.clone(), value)),
                // A transaction without an answer has no results, whatever its recorder has left there. But no default
                // says that a row was found, so that is its condition.
                ("delete", [key, answer])
                    if is_answered || answer.as_map() == Some(&[("found".into(), true.into())]) =>
                {
                    all.extend(self.deletion(key, answer)?)
                }
                ("delete", [key] | [key, _]) => all.extend(self.deletion(key, NIL)?),
                ("delete-range", [range, answer]) if is_answered => {
                    all.extend(self.clearing(self.range(range)?, answer)?)
                }
                ("delete-range", [range] | [range, _]) => all.extend(self.clearing(self.range(range)?, NIL)?),
                ("r" | "read" | "get" | "rp" | "scan", [_] | [_, _]) if !is_answered => {}
                ("r" | "read" | "get" | "rp" | "scan", _) if op.output.is_nil() => {
                    return Err(Unreadable::Misfit("it reads, but its completion has no result".to_owned()));
                }
                ("r" | "read" | "get", [key]) => all.push(Step::Read(key, NIL)),
                ("r" | "read" | "get", [key, value]) => all.push(Step::Read(key, value)),
                ("scan", [range, rows]) => all.push(self.scan(self.range(range)?, rows)?),
                ("rp", [asked, rows]) => {
                    let unknown = || Unreadable::Foreign(format!("the predicate {asked} is not {NOTATION}"));
                    all.push(self.selection(Predicate::parse(asked).ok_or_else(unknown)?, rows)?);
                }
                _ => return Err(Unreadable::Foreign(format!("the effect of the step {step} is unknown"))),
            }
        }
        Ok(all)
    }
}

/// Whether a result has the steps of its invocation. Only what was read may differ.
fn fits(asked: &[Value], answered: &[Value]) -> bool {
    let same = |(asked, answered): (&Value, &Value)| match (parts(asked), parts(answered)) {
        (
            Some((name @ ("r" | "read" | "get" | "rp" | "scan" | "delete" | "delete-range"), what)),
            Some((other, its)),
        ) => name == other && what.first() == its.first(),
        _ => asked == answered,
    };
    asked.len() == answered.len() && asked.iter().zip(answered).all(same)
}
