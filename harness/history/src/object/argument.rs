//! An argument that has the parts of its call, as `{"op": "write", "key": "x", "value": 3}`.

use std::borrow::Cow;

use super::Object;
use crate::fields::{self, Field};
use crate::names::{is_ranged, is_swap, meant};
use crate::notation::Notation;
use crate::reply::{Replies, is_unset};
use crate::scan::Stop;
use crate::{Outcome, Value};

impl Object<'_> {
    /// Takes the parts out of the argument, if the function stands nowhere else.
    pub(super) fn unfold(&mut self, notation: &Notation) -> Result<(), Stop> {
        let called = self.kind.as_deref().is_none_or(|kind| fields::kind(kind).is_some());
        let Some(parts) = self.input.as_ref().and_then(Value::as_map).filter(|_| self.f.is_none() && called)
        else {
            return Ok(());
        };
        let field = |name: &Value| notation.field(name.as_str().unwrap_or_default()).0;
        let function = |(name, part): &(Value, Value)| match (field(name), part) {
            (Field::F | Field::Function | Field::Type | Field::Kind, Value::Str(_)) => {
                part.as_str().map(str::to_owned)
            }
            // Porcupine's tests number their functions.
            (Field::F | Field::Function, Value::Int(number)) => Some(number.to_string()),
            _ => None,
        };
        let Some(f) = parts.iter().find_map(function) else { return Ok(()) };
        let (mut key, mut value, mut old, mut bounds) = (None, Value::Nil, None, Vec::new());
        for (name, part) in parts.iter().filter(|part| function(part).as_ref() != Some(&f)) {
            match field(name) {
                Field::Key => key = Some(part.clone()),
                Field::Old if meant(&f) == Some("cas") => old = Some(part.clone()),
                Field::Value | Field::Input | Field::New
                    if is_unset(&value) && (value.is_nil() || !is_unset(part)) =>
                {
                    value = part.clone();
                }
                Field::Value | Field::Input | Field::New | Field::Old if is_unset(part) => {}
                _ if is_ranged(&f) => bounds.push((notation.name(&name.as_map_key()).into(), part.clone())),
                // A structure that serves all functions has fields that this one does not set.
                _ if is_unset(part) => {}
                _ => {
                    let expected =
                        format!("only op, key, value, old and new in the argument of `{f}`, not {name}");
                    return Stop::bad(self.from, expected);
                }
            }
        }
        if let Some(old) = old {
            value = Value::list([old, value]);
        } else if !bounds.is_empty() && is_unset(&value) {
            bounds.extend(key.take().filter(|key| key.as_str() != Some("")).map(|key| ("start".into(), key)));
            value = Value::map(bounds);
        } else if let Some((name, _)) = bounds.first() {
            return Stop::bad(
                self.from,
                format!("the range of `{f}` either as its value or in fields such as {name}"),
            );
        }
        self.f = Some(Cow::Owned(f));
        self.key = self.key.take().or(key);
        (self.input, self.has_parts) = (Some(value), true);
        Ok(())
    }

    /// Drops an empty `input` beside the `value` of a change. In a table, other functions may need that column.
    pub fn settle_argument(&mut self, f: &str) {
        let is_beside_value = self.input.as_ref().is_some_and(Value::is_nil)
            && self.value.as_ref().is_some_and(|it| !it.is_nil());
        if is_beside_value
            && matches!(
                meant(f).unwrap_or(f),
                "write" | "cas" | "enqueue" | "add" | "append" | "insert" | "increment" | "decrement"
            )
        {
            self.input = None;
        }
    }

    /// The outcome of a completed `f`, by what a structure or the flag `found` say, and its answer or else its error.
    pub fn reply(
        &self,
        (f, asked): (&str, Option<&Value>),
        answer: Value,
        is_returned: bool,
        replies: &Replies,
    ) -> Result<(Outcome, Value), Stop> {
        replies.check_swap(f, asked, &answer, self.from)?;
        Ok(match self.answer_in(f, answer.clone(), is_returned, replies)? {
            Some(answer) => (Outcome::Ok, answer),
            None if replies.says_failed(f, &answer) => (Outcome::Fail, replies.error_in(f, &answer)),
            None => (Outcome::Info, replies.error_in(f, &answer)),
        })
    }

    /// `None` if it tells of an error.
    fn answer_in(
        &self,
        f: &str,
        answer: Value,
        is_returned: bool,
        replies: &Replies,
    ) -> Result<Option<Value>, Stop> {
        let answer = if is_returned || self.has_parts {
            answer
        } else {
            replies.without_flag(f, answer, self.from)?
        };
        let answer = match is_returned || self.has_parts || replies.is_structure(f, &answer) {
            true => replies.answer(f, answer, self.from)?,
            false => Some(answer),
        };
        let has_failed = |error: &Value| {
            super::errors::is_error(error) && !replies.notation.says_absent(&error.as_map_key())
        };
        match (answer, self.found) {
            (Some(answer), Some(found)) if is_unjudged(f, &answer, found) => Stop::bad(
                self.from,
                format!(
                    "`found` only for a read or a delete, not for `{f}`; record its answer as `output`, or pass --ignore-field if it says nothing"
                ),
            ),
            // Beside an error, the flag is only its default.
            (_, Some(false)) if self.error.as_ref().is_some_and(has_failed) => Ok(None),
            (Some(answer), Some(found)) => replies.with_found(f, answer, found, self.from).map(Some),
            (answer, _) => Ok(answer),
        }
    }
}

/// Whether a flag `found` may be what this change answers. Recorders write `false` where they have not set it.
fn is_unjudged(f: &str, answer: &Value, found: bool) -> bool {
    match meant(f).unwrap_or(f) {
        "cas" => answer.as_bool().is_none(),
        "write" | "insert" | "add" => found && !is_swap(f),
        "delete-range" | "acquire" | "release" | "enqueue" | "transfer" => found,
        _ => false,
    }
}
