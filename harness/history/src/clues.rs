//! What a file had beyond its operations. `squall check` uses it to decide which other readings of the file to try.

use crate::Value;
use crate::fields::{Field, field};
use crate::object::Object;

/// Of further skipped fields than these, only the first is remembered.
pub const SKIPPED_MAX: usize = 64;

/// A field that is renamed to this is kept under that name in the `meta` of its operation.
pub const KEPT: &str = "squall/kept";

pub(crate) fn keep(meta: &mut Option<Box<crate::Meta>>, field: Option<Value>) {
    if let Some(Ok(value)) = field.filter(|it| !it.is_nil()).map(serde_json::to_value) {
        meta.get_or_insert_default().more.insert(KEPT.to_owned(), value);
    }
}

/// What reading a file has left out or assumed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Clues {
    /// The fields that were skipped because their names are usually for people.
    pub skipped: Vec<String>,
    /// An error is `""`, which counts as none.
    pub has_blank_errors: bool,
    /// A completed operation has no error, not even `""`.
    pub omits_errors: bool,
    /// A code is 0, which counts as a success.
    pub has_zero_codes: bool,
    /// A record has a field that should be a time, but is not used as one.
    pub has_unread_times: bool,
    /// Events have no times.
    pub is_untimed: bool,
    /// An invocation follows a completion with the same time, so only their lines order them.
    pub lines_break_ties: bool,
    /// The order of the lines has overruled their times.
    pub times_decrease: bool,
    /// A process begins an operation at the time at which its last one ends, so the two count as concurrent.
    pub has_ties: bool,
    /// Linearizability is to follow the order of each process there too.
    pub keeps_process_order: bool,
    /// squall has assigned processes, so they are no sessions or owners.
    pub has_assigned_processes: bool,
    /// The times say which unit they have.
    pub has_units: bool,
    /// An operation has an error but no outcome, which then counts as unknown.
    pub has_bare_errors: bool,
    /// A cell of a table that equals one in another spelling: `1.10`, `1e1`, or a text with spaces around it.
    pub respelled: Option<String>,
    /// A key in a table that is JSON and could be spelled otherwise, such as `"a"` or `[1, 2]`.
    pub spelled_key: Option<String>,
    /// A table has values that could be spelled more simply, such as `"a"` or `(1, 2)`.
    pub has_spelled_values: bool,
    /// A cell of a table that looks like a structure and is read as a text, although others are read as structures.
    pub unparsed: Option<String>,
    /// A word such as `FAILED` that is read as the false condition of a write.
    pub vague_refusal: Option<String>,
    /// Each name of a function or step in the file with the one that it is read as, if any are renamed.
    pub functions: Vec<(String, String)>,
    /// A function, and its answer that is read as a refusal but may be an error.
    pub doubtful_refusal: Option<(String, &'static str)>,
    /// Updates count no row although others write their value too, so they may have matched a row without changing it.
    pub has_idle_updates: bool,
    /// A number has too many digits, and is kept as a text.
    pub has_inexact: bool,
    /// The field from which ends were calculated, and the nanoseconds of its unit if the name has one.
    pub duration: Option<(String, Option<u64>)>,
}

impl Clues {
    pub(crate) fn note_skipped(&mut self, name: &str) {
        if self.skipped.len() <= SKIPPED_MAX && self.skipped.iter().all(|it| it != name) {
            self.skipped.push(name.to_owned());
        }
    }

    /// Notes a record before its fields are settled.
    pub(crate) fn note(&mut self, record: &Object<'_>) {
        record.skipped.iter().for_each(|name| self.note_skipped(name));
        let parts = record.output.iter().chain(&record.value).filter_map(Value::as_map).flatten();
        let in_reply = parts
            .filter(|(name, part)| part.as_str().is_some() && field(&name.as_map_key()).0 == Field::Error)
            .map(|it| &it.1);
        let mut errors = record.error.iter().chain(in_reply).peekable();
        let is_completed = record.has_returned
            || record.end.or(record.duration).is_some()
            || record.kind.as_deref() == Some("ok");
        self.omits_errors |= is_completed && errors.peek().is_none();
        for error in errors {
            self.has_blank_errors |= error.as_str() == Some("");
            self.has_bare_errors |=
                record.has_returned || record.kind.is_none() && record.other.status.is_none();
        }
        self.has_unread_times |= record.has_stamp && record.other.stamp.is_none()
            || record.start.is_none() && record.end.or(record.duration).is_some();
        self.has_units |= record.has_unit;
        self.has_zero_codes |= record.other.codes.contains(&Value::Int(0));
        if let (None, None, Some(name)) = (&self.duration, record.end, &record.duration_name) {
            self.duration = Some((name.0.to_string(), name.1));
        }
    }
}
