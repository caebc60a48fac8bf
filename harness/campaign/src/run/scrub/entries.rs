//! Masks the entries of a run's log. The log is judged afterwards, so texts that differ must still differ.

use std::collections::HashMap;
use std::fs::File;
use std::path::Path;

use serde_json::Value as Json;
use squall_history::runlog::{LogReader, LogWriter};
use squall_history::{Entry, Value};
use squall_secrets::Mask;
use squall_secrets::placeholders::for_each_text;

/// The fields of notes that checks compare with names. A password may be any word, and must not change a verdict.
const NAMES: [&str; 14] = [
    "kind",
    "name",
    "node",
    "program",
    "cause",
    "operations",
    "eventually",
    "final",
    "violated",
    "required_faults",
    "check",
    "valid",
    "type",
    "signature",
];

/// `None` if the log has no secret.
pub(super) fn masked_log(path: &Path, mask: &Mask, has_own_values: bool) -> anyhow::Result<Option<Vec<u8>>> {
    let (mut reader, mut writer) = (LogReader::new(File::open(path)?), LogWriter::new(Vec::new())?);
    let (mut texts, mut has_changed) = (Texts::new(mask), false);
    while let Some(frame) = reader.next_frame()? {
        for entry in &frame.entries {
            let masked = texts.entry(entry.clone(), has_own_values);
            has_changed |= masked != *entry;
            writer.push(&masked);
        }
        writer.seal(frame.watermark)?;
    }
    Ok(has_changed.then(|| writer.into_inner()))
}

/// The masked texts of one file. Two secrets of one length look alike, as the names of two shards may, so the second text gets a number.
pub(super) struct Texts<'a> {
    mask: &'a Mask,
    /// For each masked form, the texts that have it, with their numbers from 1.
    seen: HashMap<String, HashMap<String, usize>>,
}

impl<'a> Texts<'a> {
    pub fn new(mask: &'a Mask) -> Self {
        Texts { mask, seen: HashMap::new() }
    }

    fn text(&mut self, text: &str) -> String {
        let masked = self.mask.text(text);
        if masked == text {
            return masked;
        }
        let alike = self.seen.entry(masked.clone()).or_default();
        let next = alike.len() + 1;
        match *alike.entry(text.to_owned()).or_insert(next) {
            1 => masked,
            number => format!("{masked} #{number}"),
        }
    }

    fn replace(&mut self, text: &mut String) {
        *text = self.text(text);
    }

    fn entry(&mut self, mut entry: Entry, has_own_values: bool) -> Entry {
        match &mut entry {
            Entry::Run(header) => {
                self.replace(&mut header.target_version);
                if let Some(options) = header.options.get_mut("target") {
                    for_each_text(options, &mut |text| self.replace(text));
                }
            }
            Entry::Op(event) => {
                if has_own_values {
                    (event.key, event.value) = (self.value(&event.key), self.value(&event.value));
                }
                if let Some(meta) = &mut event.meta {
                    meta.error.iter_mut().for_each(|error| self.replace(error));
                    // The client has chosen all of it, apart from the names of the properties that it has violated.
                    let masked = |(name, json): (String, Json)| match &*name {
                        "violated" | "final" => (name, json),
                        _ => (self.text(&name), self.json(json)),
                    };
                    meta.more = std::mem::take(&mut meta.more).into_iter().map(masked).collect();
                }
            }
            Entry::Fault(fault) => {
                self.replace(&mut fault.description);
                self.fields(&mut fault.evidence.iter_mut());
            }
            Entry::Note(note) => {
                self.replace(&mut note.text);
                self.fields(&mut note.data.iter_mut());
            }
            Entry::Process(_) | Entry::Phase(_) => {}
        }
        entry
    }

    /// Masks the texts of a structure that squall has written, apart from its keys and names.
    pub fn field(&mut self, json: &mut Json) {
        match json {
            Json::String(text) => self.replace(text),
            Json::Array(items) => items.iter_mut().for_each(|item| self.field(item)),
            Json::Object(entries) => self.fields(&mut entries.iter_mut()),
            _ => {}
        }
    }

    fn fields(&mut self, all: &mut dyn Iterator<Item = (&String, &mut Json)>) {
        // A structure under such a key is something else, such as the operations of a figure.
        let are_names =
            |json: &Json| json.as_array().map_or(json.is_string(), |items| items.iter().all(Json::is_string));
        all.filter(|(key, json)| !(NAMES.contains(&key.as_str()) && are_names(json)))
            .for_each(|(_, json)| self.field(json));
    }

    /// Masks every text of a user's structure, also its keys.
    fn json(&mut self, json: Json) -> Json {
        match json {
            Json::String(text) => self.text(&text).into(),
            Json::Array(items) => items.into_iter().map(|item| self.json(item)).collect(),
            Json::Object(entries) => {
                entries.into_iter().map(|(key, item)| (self.text(&key), self.json(item))).collect()
            }
            other => other,
        }
    }

    fn value(&mut self, value: &Value) -> Value {
        match value {
            Value::Str(text) => Value::str(self.text(text)),
            Value::List(items) => Value::list(Vec::from_iter(items.iter().map(|item| self.value(item)))),
            Value::Map(entries) => {
                Value::map(entries.iter().map(|(key, item)| (self.value(key), self.value(item))).collect())
            }
            other => other.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use squall_secrets::Secret;

    use super::*;

    #[test]
    fn a_secret_is_masked_in_keys_and_below_any_name() {
        let mask = Mask::new(&[Secret::certain("", "Tok3n99")], &[]);
        let mut texts = Texts::new(&mask);
        let mut note =
            json!({"name": "Tok3n99 is valid", "rows": [{"operations": [{"text": "get(Tok3n99)"}]}]});
        texts.field(&mut note);
        assert_eq!(
            note,
            json!({"name": "Tok3n99 is valid", "rows": [{"operations": [{"text": "get(*******)"}]}]})
        );
        assert_eq!(
            texts.json(json!({"Tok3n99": {"cause": "Tok3n99"}})),
            json!({"*******": {"cause": "*******"}})
        );
        let usage = |key: &str| Value::map(vec![(key.into(), 3.into())]);
        assert_eq!(texts.value(&usage("Tok3n99")), usage("*******"));
    }

    #[test]
    fn texts_are_equal_after_masking_only_if_they_were_before() {
        let mask = Mask::new(&["shard-A1", "shard-B2"].map(|it| Secret::certain("", it)), &[]);
        let mut texts = Texts::new(&mask);
        let masked = ["/shard-A1", "/shard-B2", "/shard-A1", "/shard-B2"].map(|it| texts.text(it));
        assert_eq!(masked, ["/********", "/******** #2", "/********", "/******** #2"]);
    }
}
