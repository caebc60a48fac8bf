//! How a run has ended: all that its verdict depends on and that the engine cannot record, because it is known only
//! after the engine's end or outside of it. It becomes the last note of the log, so that the log alone can be judged.

use std::path::Path;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use squall_checkers::Verdict;
use squall_history::{History, Note, RunHeader};

use super::gaps::Simulated;
use super::model;

/// The kind of the note.
const NOTE: &str = "ending";

/// The data of the note.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Ending {
    /// The harness error that ended the run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// Faults that could not be undone and may need manual repair.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub still_harmed: Vec<String>,
    /// The kinds of faults that must have an effect, if they are not all those of the header.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub required_faults: Option<Vec<String>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub simulation: Option<Simulated>,
    /// The verdict of the client's own model.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub model: Option<Verdict>,
    /// Folders with data that the run's power losses could not reach.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub stray: Vec<String>,
    /// A warning that a certificate does not fit the run's date.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wrong_date: Option<String>,
    /// The size of a torn frame that the note has replaced, and the reader's words for it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub torn: Option<(u64, String)>,
}

/// The error that has ended the run in `dir`, if its log has one.
pub fn error_of_run(history: &History, dir: &Path) -> Option<String> {
    Ending::stored(history, dir).ok()?.error
}

impl Ending {
    /// The ending of the stored run in `dir`. Logs of older releases have no note, and the files beside them say it.
    pub fn stored(history: &History, dir: &Path) -> Result<Ending, String> {
        match history.notes.iter().rev().find(|note| note.kind == NOTE) {
            Some(note) => serde_json::from_value(Json::from_iter(note.data.clone()))
                .map_err(|e| format!("its note `{NOTE}` cannot be read: {e}")),
            None => Ok(Ending {
                simulation: Simulated::without_note(dir),
                model: model::stored(dir),
                ..Ending::default()
            }),
        }
    }

    /// The note for the end of a history. None if there is nothing to say.
    pub fn note(&self, history: &History) -> Option<Note> {
        let Json::Object(data) = serde_json::json!(self) else { return None };
        (!data.is_empty()).then(|| Note {
            // A later time would make the run longer, and change its figures.
            time: squall_checkers::run::span(history).1,
            kind: NOTE.into(),
            node: None,
            text: "how the run has ended".into(),
            data: data.into_iter().collect(),
        })
    }
}

/// The kinds of faults that a run's header names.
pub(super) fn fault_kinds(header: &RunHeader) -> Vec<String> {
    let named = |f: &Json| f["name"].as_str().or(f.as_str()).map(str::to_owned);
    let kinds = header.options["kinds"].as_array().or(header.options["faults"].as_array());
    kinds.into_iter().flatten().filter_map(named).collect()
}
