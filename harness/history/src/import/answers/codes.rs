//! Errors among answers that the user has said to ignore. They may share their field with versions, and must not count as successes.

use std::collections::BTreeMap;

use super::took_effect;
use crate::Value;

/// How often each number is answered.
pub(super) struct Numbers(BTreeMap<i64, usize>);

impl Numbers {
    pub fn of<'a>(answers: impl Iterator<Item = &'a Value>) -> Self {
        let mut counts = BTreeMap::new();
        answers.filter_map(Value::as_int).for_each(|it| *counts.entry(it).or_default() += 1);
        Numbers(counts)
    }

    /// Whether a number may be the code of an error: it is negative, or it is far from the others or more frequent than those around it.
    pub fn may_be_code(&self, number: i64) -> bool {
        const CODES: std::ops::Range<i64> = 100..100_000;
        const NEAR: usize = 20;
        if !CODES.contains(&number) {
            return number < 0;
        }
        let (below, above) = (self.0.range(number / 2..number).rev(), self.0.range(number + 1..2 * number));
        let around = Vec::from_iter(below.take(NEAR).chain(above.take(NEAR)).map(|it| *it.1));
        // Two codes may be near each other.
        around.len() < 3 && self.0.len() > around.len() + 1
            || around.is_empty()
            || around.iter().all(|it| it + 1 < self.0[&number])
    }
}

/// Whether a text may be an error: versions and tags have digits, and no spaces.
pub(super) fn may_be_error(answer: &Value) -> bool {
    took_effect(answer).is_none()
        && answer
            .as_str()
            .is_some_and(|it| it.contains(' ') || !it.is_empty() && !it.contains(char::is_numeric))
}
