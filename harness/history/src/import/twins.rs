//! One value, written as a number and read as a text, or the other way round.
//!
//! Clients of many stores get texts for whatever they wrote: `1` comes back as `"1"`. That is no fault of the store, so
//! such an answer is taken for the value that was written. Where a history writes both, the two stay apart.

use std::collections::BTreeSet;

use rustc_hash::{FxHashMap, FxHashSet};

use super::ImportError;
use super::keyed::is_transaction;
use crate::fields::{Field, field};
use crate::names::{is_ranged, meant};
use crate::{History, Op, Value, float};

/// Brings answers to the type in which their values were written. Gives what people should know of it.
pub(super) fn settle(history: &mut History) -> Option<String> {
    let has_scans = has_scans(history);
    let (mut asked, mut answered) = (Types::default(), Types::default());
    for op in history.ops() {
        written_by(&op, has_scans, &mut |scalar| asked.note(scalar));
        each(op.output, &mut |scalar| answered.note(scalar));
    }
    // A counter has a number, even if no operation brings one.
    asked.numbers += u64::from(history.functions().iter().any(|f| meant(f) == Some("increment")));
    let floats = (asked.floats + answered.floats > 0).then(|| settle_floats(history)).flatten();
    settle_integers(history, &asked, &answered).or(floats)
}

/// Refuses a table whose cells have lost the quotes of their keys, if texts and numbers would be in different orders.
pub(super) fn require_key_order(history: &History) -> Result<(), ImportError> {
    let is_scan = Vec::from_iter(history.functions().iter().map(|f| is_ranged(f)));
    let rows =
        history.ops_of(|f| is_scan[usize::from(f)]).flat_map(|op| op.output.as_list().unwrap_or_default());
    let key_of = |it: &Value| {
        let row = super::answers::row(it).unwrap_or_else(|| it.clone());
        row.as_pair().map_or(&row, |(key, _)| key).clone()
    };
    let Some(number) = rows.map(key_of).find_map(|key| as_number(&key)) else { return Ok(()) };
    let keys = BTreeSet::from_iter(history.keys().iter().filter(|key| !key.is_nil()));
    if keys.iter().is_sorted_by_key(|key| key.as_map_key()) {
        return Ok(());
    }
    Err(ImportError::Unclear(format!(
        "scans return keys such as \"{number}\" as texts, but the column `key` has numbers, which are ordered differently. Write its cells as \
    JSON, such as \"\"\"{number}\"\"\", or let the scans return numbers"
    )))
}

fn settle_floats(history: &mut History) -> Option<String> {
    let float_of = |value: &Value| float::of_decimal(value.as_str()?).filter(|it| it.as_float().is_some());
    let (mut written, mut spellings, has_scans) =
        (FxHashSet::default(), FxHashMap::default(), has_scans(history));
    for op in history.ops() {
        written_by(&op, has_scans, &mut |scalar| {
            if let Some(float) = scalar.as_float().map(|_| scalar.clone()).or_else(|| float_of(scalar)) {
                written.insert(scalar.clone());
                spellings.insert(float, scalar.clone());
            } else if scalar.as_int().is_some() || scalar.as_str().is_some_and(|it| it.ends_with(".0")) {
                written.insert(scalar.clone());
            }
        });
    }
    let twin = |value: &Value| {
        let twin = match value.as_float() {
            Some(_) => spellings.get(value).cloned(),
            // 4.0 is the integer 4.
            None => float_of(value)
                .or_else(|| as_number(&value.as_str()?.strip_suffix(".0")?.into()).map(Value::Int))
                .filter(|float| written.contains(float)),
        };
        twin.filter(|_| !written.contains(value))
    };
    convert(history, Keys::Too, twin).map(|(first, n)| {
        format!("{n} answers have a float as text or the reverse, such as {first}: they are compared as they were written")
    })
}

fn settle_integers(history: &mut History, asked: &Types, answered: &Types) -> Option<String> {
    if answered.texts > 0 && asked.texts == 0 && asked.numbers > 0 {
        let number = |value: &Value| as_number(value).map(Value::Int);
        return convert(history, Keys::Kept, number).map(|(first, n)| {
            format!("{n} answers have a number as text, such as {first}, where numbers were written: they are compared as numbers")
        });
    }
    if answered.numbers == 0 || asked.texts == 0 || reads_keep_texts(history) {
        return None;
    }
    let (mut written, mut has_text_values, has_scans) = (FxHashSet::default(), false, has_scans(history));
    for op in history.ops() {
        written_by(&op, has_scans, &mut |scalar| {
            written.insert(scalar.clone());
        });
        if !is_ranged(op.f) {
            written_by(&op, false, &mut |scalar| has_text_values |= as_number(scalar).is_some());
        }
    }
    // If only keys are such texts, and scans return them so, numbers are values or counts.
    if !has_text_values && answered.texts > 0 {
        return None;
    }
    let text = |value: &Value| {
        let text = Value::str(value.as_int()?.to_string());
        (!written.contains(value) && written.contains(&text)).then_some(text)
    };
    convert(history, Keys::Kept, text).map(|(first, n)| {
        format!("{n} answers are numbers, such as {first}, where the same was written as a text: they are compared as texts")
    })
}

/// Whether reads return numbers only as texts. The numbers that changes answer are then counts or lengths.
fn reads_keep_texts(history: &History) -> bool {
    let is_read =
        |f: &str| f == "r" || matches!(meant(f), Some("read" | "dequeue" | "scan" | "reverse-scan"));
    let (of_function, mut read) =
        (Vec::from_iter(history.functions().iter().map(|f| is_read(f))), Types::default());
    for op in history.ops() {
        let steps = op
            .output
            .as_list()
            .filter(|_| is_transaction(op.input))
            .unwrap_or_default()
            .iter()
            .filter_map(Value::as_list);
        let of_steps = steps
            .filter(|step| step.first().and_then(Value::as_str).is_some_and(is_read))
            .filter_map(|step| step.get(2));
        of_steps
            .chain(of_function[usize::from(op.f_id)].then_some(op.output))
            .for_each(|answer| each_held(answer, &mut |scalar| read.note(scalar)));
    }
    read.texts > 0 && read.numbers == 0
}

/// The scalars of an answer, without the versions and flags beside a `value`.
fn each_held(answer: &Value, see: &mut impl FnMut(&Value)) {
    let parts = answer.as_map().unwrap_or_default();
    match parts.iter().find(|(name, _)| name.as_str().is_some_and(|it| field(it).0 == Field::Value)) {
        Some((_, value)) => each(value, see),
        None if matches!(answer, Value::List(_) | Value::Map(_)) => {
            let inner = answer.as_list().unwrap_or_default().iter().chain(parts.iter().map(|(_, part)| part));
            inner.for_each(|part| each_held(part, see));
        }
        None => see(answer),
    }
}

#[derive(Default)]
struct Types {
    numbers: u64,
    // Texts that are numbers.
    texts: u64,
    floats: u64,
}

impl Types {
    fn note(&mut self, scalar: &Value) {
        match scalar {
            Value::Int(_) => self.numbers += 1,
            _ if scalar.as_float().is_some() => self.floats += 1,
            _ if as_number(scalar).is_some() => self.texts += 1,
            _ => {}
        }
    }
}

/// The number that a text is, written as one is.
fn as_number(value: &Value) -> Option<i64> {
    let text = value.as_str()?;
    if !text.starts_with(|c: char| c.is_ascii_digit() || c == '-') {
        return None;
    }
    text.parse().ok().filter(|n: &i64| n.to_string() == text)
}

fn has_scans(history: &History) -> bool {
    history.functions().iter().any(|f| is_ranged(f))
}

/// What an operation brought along. Where one field stands for argument and answer, that of a read is its answer. Scans
/// return keys too.
fn written_by(op: &Op<'_>, has_scans: bool, see: &mut impl FnMut(&Value)) {
    const READS: [&str; 7] = ["r", "read", "get", "dequeue", "drain", "poll", "generate"];
    let reads = |f: &Value| f.as_str().is_some_and(|f| READS.contains(&f));
    if has_scans {
        each(op.key, see);
    }
    if is_transaction(op.input) {
        let micros = op.input.as_list().into_iter().flatten().filter_map(Value::as_list);
        micros
            .filter(|micro| !reads(&micro[0]))
            .for_each(|micro| micro.iter().for_each(|part| each(part, see)));
    } else if !READS.contains(&op.f) {
        each(op.input, see);
    }
}

fn each(value: &Value, see: &mut impl FnMut(&Value)) {
    match value {
        Value::List(items) => items.iter().for_each(|item| each(item, see)),
        Value::Map(pairs) => pairs.iter().for_each(|(_, value)| each(value, see)),
        scalar => see(scalar),
    }
}

/// Whether the keys of maps are converted. JSON has only strings there, of which the reader has made integers already.
#[derive(Clone, Copy, PartialEq)]
enum Keys {
    Kept,
    Too,
}

/// Replaces scalars of all answers. Gives the first that was replaced, and how many answers had some.
fn convert(history: &mut History, keys: Keys, new: impl Fn(&Value) -> Option<Value>) -> Option<(Value, u64)> {
    let (mut first, mut answers) = (None, 0);
    history.change_outputs(|output| {
        let changed = changed(output, keys, &new, &mut first)?;
        answers += 1;
        Some(changed)
    });
    first.map(|first| (first, answers))
}

fn changed(
    value: &Value,
    keys: Keys,
    new: &impl Fn(&Value) -> Option<Value>,
    first: &mut Option<Value>,
) -> Option<Value> {
    match value {
        Value::List(items) => {
            let parts: Vec<Option<Value>> =
                items.iter().map(|item| changed(item, keys, new, first)).collect();
            parts.iter().any(Option::is_some).then(|| {
                let whole = parts
                    .into_iter()
                    .zip(items.iter())
                    .map(|(part, old)| part.unwrap_or_else(|| old.clone()));
                Value::list(whole.collect::<Vec<_>>())
            })
        }
        Value::Map(pairs) => {
            let mut of =
                |part: &Value, is_converted: bool| is_converted.then(|| changed(part, keys, new, first))?;
            let parts: Vec<_> =
                pairs.iter().map(|(key, item)| (of(key, keys == Keys::Too), of(item, true))).collect();
            parts.iter().any(|part| *part != (None, None)).then(|| {
                let or_old = |part: Option<Value>, old: &Value| part.unwrap_or_else(|| old.clone());
                let whole = parts.into_iter().zip(pairs.iter());
                Value::map(
                    whole.map(|((key, item), old)| (or_old(key, &old.0), or_old(item, &old.1))).collect(),
                )
            })
        }
        scalar => {
            let new = new(scalar)?;
            first.get_or_insert_with(|| scalar.clone());
            Some(new)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::import;
    use crate::Value;

    fn answers(text: &str) -> (Vec<Value>, usize) {
        let imported = import(text).unwrap();
        (imported.history.ops().map(|op| op.output.clone()).collect(), imported.warnings.len())
    }

    #[test]
    fn a_number_that_comes_back_as_a_text_is_the_same_value() {
        let text = r#"{"f":"write","value":1,"start":1,"end":2}
            {"f":"read","value":"1","start":3,"end":4}
            {"f":"read","value":["1",{"a":"2"}],"start":5,"end":6}"#;
        let list = Value::list([Value::Int(1), Value::map(vec![("a".into(), Value::Int(2))])]);
        assert_eq!(answers(text).0[1..], [Value::Int(1), list]);
        assert_eq!(answers(text).1, 1);
        let other = r#"{"f":"write","value":"1","start":1,"end":2}
            {"f":"read","value":1,"start":3,"end":4}"#;
        assert_eq!(answers(other), (vec!["1".into(), "1".into()], 1));
    }

    #[test]
    fn a_float_that_comes_back_as_a_text_is_the_same_value() {
        let text = r#"{"f":"write","value":[1.5,"2.5",3.5,"3.5"],"start":1,"end":2}
            {"f":"read","value":["1.5",2.5,3.5,"3.5"],"start":3,"end":4}
            {"f":"read","value":{"1.5":true,"2.5":true},"start":5,"end":6}"#;
        let (answers, warnings) = answers(text);
        assert_eq!((answers[1].to_string().as_str(), warnings), (r#"[1.5,"2.5",3.5,"3.5"]"#, 1));
        let keys = answers[2].as_map().unwrap().iter().map(|(key, _)| key.to_string());
        assert_eq!(keys.collect::<Vec<_>>(), ["1.5", r#""2.5""#]);
    }

    #[test]
    fn a_history_that_writes_both_tells_them_apart() {
        let text = r#"{"f":"write","value":1,"start":1,"end":2}
            {"f":"write","value":"1","start":1,"end":2}
            {"f":"read","value":"1","start":3,"end":4}
            {"f":"read","value":1,"start":3,"end":4}"#;
        assert_eq!(answers(text), (vec![1.into(), "1".into(), "1".into(), 1.into()], 0));
    }
}
