//! What answers say of whether an operation took effect.
//!
//! `tryLock`, `offer` and SQL's compare-and-set answer `false`, `0` or nothing instead of failing. Read as any other
//! answer, they would count as done, and a healthy history would look broken. But `0` may also be a value that was
//! found, or a position: only the rest of the history can say, and where it does not, nobody guesses.

mod cas;
mod declined;
mod evidence;
#[cfg(test)]
mod tests;

use super::ImportError;
use crate::{History, Op, Value, plain_name, usual_name};

/// Derives the outcomes of operations from their results. Returns warnings.
pub(super) fn settle(history: &mut History) -> Result<Vec<String>, ImportError> {
    let known = Functions::of(history);
    let found = cas::settle(history, &known)?;
    let declined = found.declined + declined::settle(history, &known)?;
    let mut warnings = Vec::new();
    if declined > 0 {
        warnings.push(format!(
            "{declined} operations returned `false` or an equivalent: they are treated as having no effect"
        ));
    }
    if found.read > 0 {
        warnings.push(format!(
            "{} compare-and-sets returned a value other than the expected one: they are treated as reads of \
             that value",
            found.read
        ));
    }
    Ok(warnings)
}

/// Canonical function names, indexed by function id.
struct Functions(Vec<String>);

impl Functions {
    fn of(history: &History) -> Self {
        let name = |f: &std::sync::Arc<str>| {
            let plain = plain_name(f);
            usual_name(&plain).map_or(plain, str::to_owned)
        };
        Functions(history.functions().iter().map(name).collect())
    }

    fn name(&self, op: &Op<'_>) -> &str {
        &self.0[usize::from(op.f_id)]
    }

    fn has(&self, name: &str) -> bool {
        self.0.iter().any(|f| f == name)
    }
}

/// Whether an answer says that its operation took effect, in the words of clients and languages, or as the number of
/// rows that it changed. `None`: it says something else.
fn took_effect(answer: &Value) -> Option<bool> {
    const YES: [&str; 9] = ["true", "ok", "yes", "success", "succeeded", "stored", "swapped", "applied", "1"];
    const NO: [&str; 9] =
        ["false", "mismatch", "no", "fail", "failed", "not_stored", "exists", "not_found", "0"];
    match answer {
        Value::Bool(yes) => Some(*yes),
        Value::Int(rows @ 0..=1) => Some(*rows == 1),
        Value::Str(text) => {
            let is = |word: &&str| text.eq_ignore_ascii_case(word);
            if YES.iter().any(is) { Some(true) } else { NO.iter().any(is).then_some(false) }
        }
        _ => None,
    }
}

/// The error for an ambiguous result.
fn unclear(op: &Op<'_>, what: &str) -> ImportError {
    let asked = if op.input.is_nil() { String::new() } else { format!(" {}", op.input) };
    ImportError::Unclear(format!("operation {}, `{}{asked}`, returned {}: {what}", op.index, op.f, op.output))
}
