//! Rows of whole operations under the usual names, with times in nanoseconds and cells of numbers, simple texts and lists.

use std::ops::Range;

use crate::fields::Field;
use crate::import::ahead::{Plain, Rest};
use crate::object::ENDLESS;
use crate::pool::Pool;
use crate::{Outcome, RawOperation, Value};

/// How deep the lists of a plain cell are nested at most.
const DEPTH_MAX: u32 = 4;

#[derive(Clone)]
pub(in crate::import) struct Rows {
    delimiter: u8,
    columns: Vec<Field>,
    /// Whether there are these columns: `value`, `input` and `output`.
    has: [bool; 3],
}

pub(in crate::import) struct Row {
    /// Without its function, and with the process 0 if the table has none.
    pub operation: RawOperation,
    pub has_process: bool,
    pub may_have_text: bool,
    /// Whether its argument is a string of JSON, which equals the bare text.
    pub has_quoted_text: bool,
    /// Where the function's name is in the line.
    pub f: Range<usize>,
}

impl Rows {
    /// `None` unless the table has plain columns. Each has its name in quotes, its meaning, and the nanoseconds of its unit.
    pub fn of<'a>(header: impl Iterator<Item = (&'a str, Field, u64)>, delimiter: u8) -> Option<Rows> {
        let mut columns = Vec::new();
        for (name, field, nanos) in header {
            let field = match field {
                Field::Status => Field::Type,
                // Under other names, an answer may also be an outcome.
                Field::Output if name != "\"output\"" => return None,
                Field::Type
                | Field::Process
                | Field::F
                | Field::Key
                | Field::Value
                | Field::Input
                | Field::Output => field,
                Field::Start | Field::End | Field::Intended | Field::Error | Field::Beside => field,
                _ => return None,
            };
            if nanos != 1 || field != Field::Beside && columns.contains(&field) {
                return None;
            }
            columns.push(field);
        }
        let has = [Field::Value, Field::Input, Field::Output].map(|field| columns.contains(&field));
        let is_whole = [Field::F, Field::Start, Field::End].iter().all(|field| columns.contains(field));
        is_whole.then_some(Rows { delimiter, columns, has })
    }

    /// The value of a cell that is JSON, or else of a word.
    #[inline]
    fn cell(&self, rest: &mut Rest<'_>, pool: &mut Pool) -> Option<Value> {
        match *rest.0.first()? {
            b'0'..=b'9' | b'-' => rest.int().map(Value::Int),
            b'"' => {
                rest.skip(b"\"");
                pool.begin();
                json(rest, pool, true, 0).filter(|_| rest.skip(b"\""))
            }
            b'[' if self.delimiter != b',' => {
                pool.begin();
                json(rest, pool, false, 0)
            }
            b'a'..=b'z' | b'A'..=b'Z' => Some(match rest.word()? {
                b"null" => Value::Nil,
                b"true" => Value::Bool(true),
                b"false" => Value::Bool(false),
                // The general reader notes Python's flags.
                b"True" | b"False" => return None,
                word => pool.name(str::from_utf8(word).ok()?),
            }),
            _ => Some(Value::Nil),
        }
    }
}

/// Integers, null, lists, and in a quoted cell strings of printable ASCII without escapes.
fn json(rest: &mut Rest<'_>, pool: &mut Pool, is_quoted: bool, depth: u32) -> Option<Value> {
    if let Some((first, second)) = rest.pair(b',') {
        return Some(pool.pair(first, second));
    }
    if rest.skip(b"null") {
        return Some(Value::Nil);
    }
    if is_quoted && rest.skip(b"\"\"") {
        let text = rest.take_while(|b| matches!(b, b' '..=b'~') && b != b'"' && b != b'\\');
        let name = pool.name(str::from_utf8(text).ok()?);
        return rest.skip(b"\"\"").then_some(name);
    }
    if depth == DEPTH_MAX || !rest.skip(b"[") {
        return rest.int().map(Value::Int);
    }
    let base = pool.stack.len();
    while !rest.skip(b"]") {
        (pool.stack.len() == base || rest.skip(b",")).then_some(())?;
        let item = json(rest, pool, is_quoted, depth + 1)?;
        pool.stack.push(item);
    }
    Some(pool.list(base, None))
}

/// A time, or `u64::MAX` for an empty cell.
#[inline]
fn time(rest: &mut Rest<'_>) -> Option<u64> {
    if rest.0.first()?.is_ascii_digit() {
        rest.count().filter(|&time| time < ENDLESS)
    } else {
        Some(u64::MAX)
    }
}

impl Plain for Rows {
    type Record = Row;

    #[inline]
    fn parse(&self, bytes: &[u8], pool: &mut Pool) -> Option<(Row, usize)> {
        let mut rest = Rest(bytes);
        let [mut key, mut value, mut input, mut output] = [const { Value::Nil }; 4];
        let (mut outcome, mut process, mut f, mut start, mut end) = (None, None, 0..0, 0, 0);
        let mut has_quoted_text = false;
        for (column, field) in self.columns.iter().enumerate() {
            (column == 0 || rest.skip(&[self.delimiter])).then_some(())?;
            match field {
                Field::Type if rest.skip(b"ok") => outcome = Some(Outcome::Ok),
                Field::Type if rest.skip(b"fail") => outcome = Some(Outcome::Fail),
                Field::Type => outcome = Some(rest.skip(b"info").then_some(Outcome::Info)?),
                Field::Process => process = Some(u32::try_from(rest.count()?).ok()?),
                Field::F => {
                    let from = bytes.len() - rest.0.len();
                    f = from..from
                        + rest.word().filter(|word| !matches!(*word, b"null" | b"true" | b"false"))?.len();
                }
                // The general reader notes the keys that may equal others in another spelling.
                Field::Key if rest.0.starts_with(b"\"\"\"") || rest.0.starts_with(b"null") => return None,
                Field::Key => key = self.cell(&mut rest, pool)?,
                Field::Value | Field::Input => {
                    has_quoted_text |= rest.0.starts_with(b"\"\"\"");
                    *if *field == Field::Value { &mut value } else { &mut input } =
                        self.cell(&mut rest, pool)?;
                }
                Field::Output => output = self.cell(&mut rest, pool)?,
                Field::Start => start = time(&mut rest)?,
                Field::End => end = time(&mut rest)?,
                Field::Intended => _ = time(&mut rest)?,
                Field::Error => {}
                _ => _ = rest.take_while(|b| b.is_ascii_alphanumeric()),
            }
        }
        let has_ended = end != u64::MAX;
        let outcome = outcome.unwrap_or(if has_ended { Outcome::Ok } else { Outcome::Info });
        if !rest.end_of_line() || start == u64::MAX || end < start || !has_ended && outcome != Outcome::Info {
            return None;
        }
        let [has_value, has_input, has_output] = self.has;
        // Which of these is the argument depends on the function.
        if has_input && input.is_nil() && !value.is_nil() {
            return None;
        }
        // What an operation that is not `ok` answers is kept as its error.
        if outcome != Outcome::Ok && (!output.is_nil() || matches!(value, Value::Str(_) | Value::Bool(_))) {
            return None;
        }
        let may_have_text = pool.has_names();
        let output = match (outcome, has_output) {
            (Outcome::Ok, true) => output,
            (Outcome::Ok, false) => if has_value { &value } else { &input }.clone(),
            _ => Value::Nil,
        };
        let input = if has_input { input } else { value };
        let operation = RawOperation {
            process: process.unwrap_or(0),
            f: 0,
            key,
            input,
            output,
            outcome,
            start,
            end,
            meta: None,
        };
        Some((
            Row { operation, has_process: process.is_some(), may_have_text, has_quoted_text, f },
            bytes.len() - rest.0.len(),
        ))
    }
}
