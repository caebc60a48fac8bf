//! Values that come again and again in a history are built once and shared.
//!
//! Names of micro-operations, pairs of small numbers, and above all answers that repeat their question: sharing
//! them halves the memory of a history of transactions, and most of the time of reading it.

use std::borrow::Cow;

use crate::{List, Value, float};

/// What outlives a record: buffers and shared values.
#[derive(Debug, Default)]
pub(crate) struct Pool {
    /// Numbers of this record that had to be kept as text.
    pub inexact: u64,
    /// Items of the lists that are being read, innermost last.
    pub stack: Vec<Value>,
    /// Whether a whole float above 2^53 stays a float. A run's log has it as the client sent it.
    keeps_floats: bool,
    names: Vec<Value>,
    has_names: bool,
    pairs: Vec<Option<(i64, i64, Value)>>,
    // Reads that were asked for, `["r", key, nil]`, by key.
    questions: Vec<Value>,
}

const PAIRS: usize = 1 << 10;
const NAMES: usize = 64;
const LONGEST_NAME: usize = 16;

impl Pool {
    pub fn of_run_log() -> Self {
        Pool { keeps_floats: true, ..Pool::default() }
    }

    /// Forgets what a record that was not read to its end has left behind.
    pub fn begin(&mut self) {
        self.stack.clear();
        self.inexact = 0;
    }

    /// Whether [`Pool::name`] has ever made a text.
    pub fn has_names(&self) -> bool {
        self.has_names
    }

    /// A text, shared if it is short and among the first few.
    pub fn name(&mut self, name: &str) -> Value {
        self.has_names = true;
        if name.len() > LONGEST_NAME {
            return Value::str(name);
        }
        if let Some(known) = self.names.iter().find(|v| matches!(v, Value::Str(known) if **known == name)) {
            return known.clone();
        }
        let value = Value::str(name);
        if self.names.len() < NAMES {
            self.names.push(value.clone());
        }
        value
    }

    /// A number that is not written as a whole one: `1.0` is 1, and `1.50` the same float as `1.5`. A ratio, or a
    /// number with more digits than an integer or a float can hold, becomes text.
    pub fn decimal(&mut self, digits: &str) -> Value {
        let plain = digits.strip_suffix(['M', 'N']).unwrap_or(digits);
        let written_out = without_exponent(plain);
        let plain = written_out.as_deref().unwrap_or(plain);
        let text = match plain.split_once('.') {
            Some((whole, fraction)) if fraction.bytes().all(|b| b.is_ascii_digit()) => {
                match fraction.trim_end_matches('0') {
                    "" => Cow::Borrowed(whole),
                    fraction => Cow::Owned(format!("{whole}.{fraction}")),
                }
            }
            _ => Cow::Borrowed(plain),
        };
        let integer = || text.parse().ok().map(Value::Int);
        let float = || float::of_decimal(text.trim_start_matches('+'));
        let number = if self.keeps_floats { float().or_else(integer) } else { integer().or_else(float) };
        number.unwrap_or_else(|| {
            self.inexact += 1;
            Value::str(text)
        })
    }

    /// Takes the list of what lies on the stack from `base` on. It is shared with `like` if they are equal.
    pub fn list(&mut self, base: usize, like: Option<&Value>) -> Value {
        if let Some(known) = like
            && known.as_list() == Some(&self.stack[base..])
        {
            self.stack.truncate(base);
            return known.clone();
        }
        if let [Value::Int(a), Value::Int(b)] = self.stack[base..] {
            self.stack.truncate(base);
            return self.pair(a, b);
        }
        if let [Value::Str(_), Value::Int(key), Value::Nil] = self.stack[base..] {
            return self.question(base, key);
        }
        Value::List(List::from_items(self.stack.drain(base..)))
    }

    /// The list on the stack, shared with the last one that fell into the same place.
    fn question(&mut self, base: usize, key: i64) -> Value {
        self.questions.resize(PAIRS, Value::Nil);
        let known = &mut self.questions[(key as u64 % PAIRS as u64) as usize];
        if known.as_list() != Some(&self.stack[base..]) {
            *known = Value::List(List::from_items(self.stack.drain(base..)));
        }
        self.stack.truncate(base);
        known.clone()
    }

    /// The list `[a b]`, shared with the last one that fell into the same place.
    #[inline]
    pub fn pair(&mut self, a: i64, b: i64) -> Value {
        if self.pairs.is_empty() {
            self.pairs.resize(PAIRS, None);
        }
        let slot = (a.wrapping_mul(31).wrapping_add(b) as u64 % PAIRS as u64) as usize;
        if let Some((x, y, known)) = &self.pairs[slot]
            && (*x, *y) == (a, b)
        {
            return known.clone();
        }
        let value = Value::list([Value::Int(a), Value::Int(b)]);
        self.pairs[slot] = Some((a, b, value.clone()));
        value
    }
}

/// `1.5e3` as `1500`. Nothing for a number that has no exponent, or one that nobody writes out.
fn without_exponent(number: &str) -> Option<String> {
    const LONGEST: i32 = 400;
    let (mantissa, exponent) = number.split_once(['e', 'E'])?;
    let exponent = exponent.parse::<i32>().ok().filter(|e| e.abs() <= LONGEST)?;
    let (sign, mantissa) = mantissa.strip_prefix('-').map_or(("", mantissa), |rest| ("-", rest));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let digits = format!("{whole}{fraction}");
    let point = i32::try_from(whole.len()).ok()? + exponent;
    let before = usize::try_from(point.max(0)).ok()?;
    let digits = format!("{}{digits:0<before$}", "0".repeat(usize::try_from((-point).max(0)).ok()?));
    let (whole, fraction) = digits.split_at(before);
    let whole = whole.trim_start_matches('0');
    let whole = if whole.is_empty() { "0" } else { whole };
    Some(if fraction.is_empty() { format!("{sign}{whole}") } else { format!("{sign}{whole}.{fraction}") })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_the_same_however_it_is_written() {
        let mut pool = Pool::default();
        for (written, plain) in [
            ("1e6", "1000000"),
            ("1.5E+3", "1500"),
            ("-25e-1", "-2.5"),
            ("1e-3", "0.001"),
            ("0.10", "1e-1"),
            ("12.30e1", "123"),
            ("1e20", "100000000000000000000"),
        ] {
            assert_eq!(pool.decimal(written), pool.decimal(plain), "{written}");
        }
        assert_eq!(pool.decimal("1e6"), Value::Int(1_000_000));
        assert_ne!(pool.decimal("1e999999"), pool.decimal("1e999998"));
    }

    #[test]
    fn questions_are_shared_and_never_mistaken() {
        let mut pool = Pool::default();
        let mut read = |name: &str, key: i64| {
            let base = pool.stack.len();
            pool.stack.extend([Value::str(name), Value::Int(key), Value::Nil]);
            let list = pool.list(base, None);
            assert_eq!(list, Value::list([Value::str(name), Value::Int(key), Value::Nil]));
            assert!(pool.stack.len() == base);
            list
        };
        let first = read("r", 1);
        let again = read("r", 1);
        assert!(std::ptr::eq(first.as_list().unwrap_or_default(), again.as_list().unwrap_or_default()));
        // These fall into the same place.
        for (name, key) in [("read", 1), ("r", 1 + PAIRS as i64), ("r", -1), ("r", i64::MIN), ("r", 1)] {
            read(name, key);
        }
    }
}
