//! Operations without an `output`. Their argument stands for it, unless the recorder only leaves out answers that are null or false.

use crate::names::meant;
use crate::reply::CHANGES;
use crate::{History, Outcome, Value};

/// With fewer answers, the file may have been written by hand.
const CALLS_MIN: usize = 3;

/// The calls of each function.
#[derive(Default)]
pub(super) struct Omissions(Vec<Calls>);

#[derive(Default)]
struct Calls {
    with_output: usize,
    /// Each of the others, and whether it has a `value`.
    without: Vec<(u32, bool)>,
}

impl Omissions {
    pub fn note(&mut self, f: u16, index: usize, has_output: bool, has_value: bool) {
        self.0.resize_with(self.0.len().max(usize::from(f) + 1), Calls::default);
        let calls = &mut self.0[usize::from(f)];
        match has_output {
            true => calls.with_output += 1,
            false => calls.without.push((index as u32, has_value)),
        }
    }

    /// Makes the omitted answers null. Deletes and ranges have rules of their own.
    pub fn settle(&self, history: &mut History) {
        for (calls, name) in self.0.iter().zip(history.functions().to_vec()) {
            let f = meant(&name).unwrap_or(&name);
            let value_is_argument = f == "cas" || f != "txn" && CHANGES.contains(&f);
            let applies = value_is_argument || matches!(f, "read" | "dequeue" | "txn" | "echo");
            for &(index, has_value) in
                calls.without.iter().filter(|_| applies && calls.with_output >= CALLS_MIN)
            {
                let op = history.op(index as usize);
                if op.outcome == Outcome::Ok && op.output == op.input && (value_is_argument || !has_value) {
                    history.set_output(index as usize, Value::Nil);
                }
            }
        }
    }
}
