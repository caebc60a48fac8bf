//! What the user has said about the words of a history: `--field`, `--status` and `--absent`.

use crate::Value;
use crate::fields::{self, Field};
use crate::object::errors::is_error;

/// The status of an operation that found no row.
pub(crate) const NOT_FOUND: &str = "not-found";
/// That of a delete that found one.
pub(crate) const FOUND: &str = "found";
/// The name that a field is read as if the user has it ignored.
pub(crate) const IGNORED: &str = "_ignored";
/// The status and the answer of a `cas` that found another value.
pub(crate) const MISMATCH: &str = "mismatch";
const STATUSES: [&str; 7] = ["invoke", "ok", "fail", "info", FOUND, NOT_FOUND, MISMATCH];

/// The names that a history has for fields and statuses, and its value for a missing row.
#[derive(Clone, Debug, Default)]
pub struct Notation {
    fields: Vec<(String, String)>,
    statuses: Vec<(String, String)>,
    pub(crate) absent: Option<Value>,
    /// The rows before the first operation, as a map, if the user has named any.
    pub(crate) initial: Value,
    /// Whether cells of tables such as `1.10` are texts.
    pub(crate) keeps_spelling: bool,
    /// Whether all keys of tables are texts.
    pub(crate) keeps_keys: bool,
    /// Whether values of tables that are quoted or have a structure are texts.
    pub(crate) keeps_values: bool,
    /// Whether an update may be refused because its row has that value already.
    pub(crate) counts_changed_rows: bool,
    /// The functions whose answers mean nothing.
    pub(crate) unanswering: Vec<String>,
    /// Whether some of those answers may be errors.
    pub(crate) doubts_ignored: bool,
    /// Whether `false` or null may be the error of a delete or a conditional write.
    pub(crate) doubts_refusals: bool,
}

/// That of a history for which the user has said nothing.
pub(crate) static USUAL: Notation = Notation {
    fields: Vec::new(),
    statuses: Vec::new(),
    absent: None,
    initial: Value::Nil,
    keeps_spelling: false,
    keeps_keys: false,
    keeps_values: false,
    counts_changed_rows: false,
    unanswering: Vec::new(),
    doubts_ignored: false,
    doubts_refusals: false,
};

impl Notation {
    /// Each pair has a name in the history and the one to read it as. The error says which of the latter is unknown.
    pub fn new(
        fields: Vec<(String, String)>,
        statuses: Vec<(String, String)>,
        absent: Option<Value>,
    ) -> Result<Notation, String> {
        let is_field = |name: &str| {
            !matches!(
                fields::field(name).0,
                Field::Unknown | Field::Measurement | Field::Beside | Field::Code
            )
        };
        if let Some((from, to)) = fields.iter().find(|(_, to)| !is_field(to)) {
            return Err(format!(
                "--field {from}={to}: there is no field `{to}`; use one of {}, found",
                fields::FIELDS.join(", ")
            ));
        }
        if let Some((from, to)) = statuses.iter().find(|(_, to)| !STATUSES.contains(&to.as_str())) {
            return Err(format!(
                "--status {from}={to}: there is no status `{to}`; use one of {}",
                STATUSES.join(", ")
            ));
        }
        Ok(Notation { fields, statuses, absent, ..Notation::default() })
    }

    /// The same, for a history that begins with these rows: answers may have their values although nobody writes them.
    #[must_use]
    pub fn with_initial(self, initial: Value) -> Notation {
        Notation { initial, ..self }
    }

    /// The same, but deletes among these functions only say that they were done.
    #[must_use]
    pub fn without_answers_of(self, functions: Vec<String>) -> Notation {
        Notation { unanswering: functions, ..self }
    }

    /// The same, but an ignored answer leaves the outcome open if it may be an error. `None` if none is ignored.
    pub fn doubting_ignored(&self) -> Option<Notation> {
        (!self.unanswering.is_empty()).then(|| Notation { doubts_ignored: true, ..self.clone() })
    }

    /// The same with what another notation of the same history adds. Where both name a word, this one counts.
    #[must_use]
    pub fn merged(&self, other: &Notation) -> Notation {
        let both = |own: &[(String, String)], more: &[(String, String)]| {
            Vec::from_iter(own.iter().chain(more.iter().filter(|it| !own.contains(it))).cloned())
        };
        Notation {
            fields: both(&self.fields, &other.fields),
            statuses: both(&self.statuses, &other.statuses),
            keeps_spelling: self.keeps_spelling || other.keeps_spelling,
            keeps_keys: self.keeps_keys || other.keeps_keys,
            keeps_values: self.keeps_values || other.keeps_values,
            counts_changed_rows: self.counts_changed_rows || other.counts_changed_rows,
            doubts_ignored: self.doubts_ignored || other.doubts_ignored,
            doubts_refusals: self.doubts_refusals || other.doubts_refusals,
            ..self.clone()
        }
    }

    /// The same, but a refusal that may be an error leaves the outcome open.
    #[must_use]
    pub fn doubting_refusals(&self) -> Notation {
        Notation { doubts_refusals: true, ..self.clone() }
    }

    /// Whether the user has named a field for outcomes, which the statuses are then meant for.
    pub(crate) fn renames_outcomes(&self) -> bool {
        self.fields.iter().any(|(_, to)| matches!(fields::field(to).0, Field::Type | Field::Status))
    }

    /// The same without these fields, if they would say whether there was a row or an error.
    #[must_use]
    pub fn ignoring<'a>(mut self, names: impl Iterator<Item = &'a String>) -> Notation {
        let flags = names.filter(|name| matches!(fields::field(name).0, Field::Found | Field::Code));
        self.fields.extend(flags.map(|name| (name.clone(), IGNORED.to_owned())));
        self
    }

    /// The same with one more name for a field, unless the user has said what that name holds.
    pub fn with_field(&self, written: &str, field: &str) -> Option<Notation> {
        let fields = || [&self.fields[..], &[(written.to_owned(), field.to_owned())]].concat();
        (self.name(written) == written).then(|| Notation { fields: fields(), ..self.clone() })
    }

    /// The same with one more status, unless the user has said what that word means.
    pub fn with_status(&self, word: &str, status: &str) -> Option<Notation> {
        let statuses = || [&self.statuses[..], &[(word.to_owned(), status.to_owned())]].concat();
        self.status_of(word).is_none().then(|| Notation { statuses: statuses(), ..self.clone() })
    }

    /// The same, but a cell of a table is a text as it stands if it could be written more simply.
    #[must_use]
    pub fn keeping_spelling(&self) -> Notation {
        Notation { keeps_spelling: true, ..self.clone() }
    }

    /// The same, but every key of a table is a text as it stands.
    #[must_use]
    pub fn keeping_keys(&self) -> Notation {
        Notation { keeps_keys: true, ..self.clone() }
    }

    /// The same, but a value of a table that is quoted or has a structure is a text as it stands.
    #[must_use]
    pub fn keeping_values(&self) -> Notation {
        Notation { keeps_values: true, ..self.clone() }
    }

    /// The same, but a refused update tells nothing if its row may have had that value.
    #[must_use]
    pub fn counting_changed_rows(&self) -> Notation {
        Notation { counts_changed_rows: true, ..self.clone() }
    }

    /// The same, but it infers no value for a missing row, so that an export has the verdicts of its source.
    #[must_use]
    pub fn or_literal(self) -> Notation {
        Notation { absent: self.absent.or(Some(Value::Nil)), ..self }
    }

    /// Whether the user has said what stands for a missing row.
    pub fn has_absent(&self) -> bool {
        self.absent.is_some()
    }

    /// Whether the user has given this status to some word.
    pub(crate) fn gives(&self, status: &str) -> bool {
        self.statuses.iter().any(|(_, to)| to == status)
    }

    pub(crate) fn has_statuses(&self) -> bool {
        !self.statuses.is_empty()
    }

    /// Whether the user has said nothing that changes a word of the history.
    pub fn is_usual(&self) -> bool {
        self.fields.is_empty() && self.statuses.is_empty() && self.absent.as_ref().is_none_or(Value::is_nil)
    }

    /// The name to read a field as.
    #[inline]
    pub(crate) fn name<'a>(&'a self, written: &'a str) -> &'a str {
        self.fields.iter().find(|(from, _)| from == written).map_or(written, |(_, to)| to)
    }

    /// What a field means, and how many nanoseconds one of its units has.
    #[inline]
    pub(crate) fn field(&self, written: &str) -> (Field, u64) {
        fields::field(self.name(written))
    }

    /// The status that the user has given to this word.
    #[inline]
    pub(crate) fn status_of(&self, word: &str) -> Option<&'static str> {
        let exact = self.statuses.iter().find(|(from, _)| from == word);
        let (_, to) = exact.or_else(|| self.statuses.iter().find(|(from, _)| fits(from, word)))?;
        STATUSES.into_iter().find(|status| status == to)
    }

    /// The code or tag in a structure that the user has given a status to.
    pub(crate) fn named_part<'a>(&self, whole: &'a Value) -> Option<&'a Value> {
        let is_code = |name: &Value| {
            ["status", "code", "type", "error", "err"]
                .iter()
                .any(|it| crate::plain_name(&name.as_map_key()).ends_with(it))
        };
        let is_result =
            |name: &Value, part: &Value| name.as_str() == Some("result") && part.as_str().is_some();
        let parts = whole.as_map().unwrap_or_default().iter();
        let codes = parts.filter(|(name, part)| is_code(name) || is_result(name, part)).map(|(_, part)| part);
        let tag = whole.as_list().and_then(<[Value]>::first).filter(|tag| tag.as_str().is_some());
        let named = |part: &'a Value| {
            self.status_of(&part.as_map_key()).map(|_| part).or_else(|| self.named_part(part))
        };
        codes.chain(tag).take_while(|_| self.has_statuses()).find_map(named)
    }

    /// Whether the user has given a status to an answer, or to the code in it.
    pub(crate) fn names(&self, answer: &Value) -> bool {
        self.status_of(&self.named_part(answer).unwrap_or(answer).as_map_key()).is_some()
    }

    /// An operation's error, or the code in it, with the status that the user has given to it.
    pub(crate) fn named_error<'a>(&self, error: &'a Value) -> Option<(&'a Value, &'static str)> {
        let named = |part: &'a Value| Some((part, self.status_of(&part.as_map_key())?));
        // The 0 of curl and Maelstrom, and the empty text of Python's `TimeoutError`. Any other status of these is meant for answers.
        let is_timeout = || {
            (*error == Value::Int(0) || error.as_str() == Some(""))
                && self
                    .status_of(&error.as_map_key())
                    .is_some_and(|it| it == "info" || it != "ok" && error.as_str().is_some())
        };
        let found = (self.has_statuses() && (is_error(error) || is_timeout()))
            .then(|| named(error).or_else(|| named(self.named_part(error)?)));
        found.flatten().filter(|(_, status)| *status != "invoke")
    }

    /// The same for a word or a number, such as a status of HTTP.
    pub(crate) fn status(&self, written: Value) -> Value {
        if self.statuses.is_empty() {
            return written;
        }
        self.status_of(&written.as_map_key()).map_or(written, Value::from)
    }

    /// Whether a status or an error says that there is no such key, and nothing else.
    pub(crate) fn says_absent(&self, text: &str) -> bool {
        const WHOLE: [&str; 9] = [
            "notfound",
            "nokey",
            "doesnotexist",
            "nosuchelement",
            "missingkey",
            "cachemiss",
            "leveldbnotfound",
            "pebblenotfound",
            "redisnil",
        ];
        // These name the key, so a prefix such as `etcdserver:` changes nothing.
        const ENDS: [&str; 4] = ["keynotfound", "nosuchkey", "keydoesnotexist", "keynotexist"];
        if let Some(status) = self.status_of(text) {
            return status == NOT_FOUND;
        }
        let plain = |text: &str| {
            let plain =
                String::from_iter(text.chars().filter(char::is_ascii_alphanumeric)).to_ascii_lowercase();
            let plain = plain.strip_prefix("err").unwrap_or(&plain);
            ["error", "exception"].iter().find_map(|end| plain.strip_suffix(end)).unwrap_or(plain).to_owned()
        };
        // Maelstrom's errors are lists of a code and a sentence.
        let code = text.strip_prefix('[').and_then(|list| list.split(',').next());
        let last = code.or_else(|| text.trim_end_matches('.').rsplit([':', '.']).next()).unwrap_or(text);
        WHOLE.contains(&&*plain(text)) || ENDS.contains(&&*plain(last))
    }
}

/// Whether a text fits a pattern in which each `*` stands for anything. Errors often quote their key.
fn fits(pattern: &str, text: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*').filter(|_| pattern.len() > 1) else { return false };
    let (middle, end) = rest.rsplit_once('*').unwrap_or(("", rest));
    let inner = text.strip_prefix(start).and_then(|it| it.strip_suffix(end));
    inner
        .and_then(|inner| middle.split('*').try_fold(inner, |rest, part| Some(rest.split_once(part)?.1)))
        .is_some()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_missing_key_is_absent() {
        for text in [
            "ErrNoKey",
            "NOT_FOUND",
            "etcdserver: key not found",
            "KeyNotFoundException",
            "key-does-not-exist",
            r#"["key-does-not-exist","not found"]"#,
            "leveldb: not found",
        ] {
            assert!(USUAL.says_absent(text), "{text}");
        }
        for text in [
            "leader not found",
            "no such host",
            "table does not exist",
            "timeout",
            "",
            "API key not found",
            r#"["not-found","no table"]"#,
        ] {
            assert!(!USUAL.says_absent(text), "{text}");
        }
    }
}
