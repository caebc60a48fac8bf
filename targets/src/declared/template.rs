//! Texts with placeholders, `{address}`.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use squall_cluster::internal::{Piece, pieces};

/// Placeholders that every description has, with what they stand for.
pub const FIXED: [(&str, &str); 11] = [
    ("name", "the node's name, such as n1"),
    ("id", "the node's number, from 1"),
    ("index", "the node's number, from 0"),
    ("address", "the node's address"),
    ("data", "the node's data directory"),
    ("run", "a short path on the node, for sockets"),
    ("count", "how many nodes there are"),
    ("first.name", "the first node's name"),
    ("first.address", "the first node's address"),
    ("dir", "the folder of the description"),
    ("root", "the unpacked root directory that `root` names"),
];

/// A text whose placeholders are all known.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Template {
    parts: Vec<Part>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum Part {
    #[serde(rename = "placeholder")]
    Place(String),
    #[serde(untagged)]
    Text(String),
}

impl Template {
    /// Reads a text. The error says which placeholder is unknown.
    pub fn parse(text: &str, known: &BTreeSet<String>) -> Result<Self, String> {
        if let Some((written, word)) = spaced(text, known) {
            return Err(format!(
                "`{{{written}}}` would stay as it is; write the placeholder without spaces: `{{{word}}}`"
            ));
        }
        let mut parts = Vec::new();
        for piece in pieces(text, is_word) {
            match (piece, parts.last_mut()) {
                (Piece::Text(""), _) => {}
                (Piece::Text(more), Some(Part::Text(text))) => text.push_str(more),
                (Piece::Text(text), _) => parts.push(Part::Text(text.to_owned())),
                (Piece::Placeholder(word), _) if known.contains(word) => {
                    parts.push(Part::Place(word.to_owned()))
                }
                (Piece::Placeholder(word), _) => return Err(unknown(word, known)),
            }
        }
        Ok(Template { parts })
    }

    /// A text without placeholders, whatever braces it has.
    #[doc(hidden)]
    pub fn literal(text: &str) -> Self {
        Template { parts: vec![Part::Text(text.to_owned())] }
    }

    /// With its placeholders filled in. What is not in `values` stays empty: reading the text has refused it.
    pub fn render(&self, values: &BTreeMap<String, String>) -> String {
        let part = |p: &Part| match p {
            Part::Text(text) => text.clone(),
            Part::Place(name) => values.get(name).cloned().unwrap_or_default(),
        };
        self.parts.iter().map(part).collect()
    }

    /// For a text that the user wrote into a role with a `system`: its folders and options are those of the user's
    /// description, although it is rendered together with the texts of the system.
    #[doc(hidden)]
    #[must_use]
    pub fn beside_system(mut self) -> Self {
        for part in &mut self.parts {
            match part {
                Part::Place(name) if name == "dir" || name == "root" || name.starts_with("option.") => {
                    *name = outer(name);
                }
                _ => {}
            }
        }
        self
    }

    /// Whether it is one placeholder and nothing else.
    pub(super) fn is_placeholder(&self) -> bool {
        matches!(self.parts[..], [Part::Place(_)])
    }

    /// Whether it has this placeholder.
    pub fn uses(&self, name: &str) -> bool {
        self.parts.iter().any(|p| matches!(p, Part::Place(n) if n == name))
    }
}

/// The name under which a system knows a placeholder of the user's description. No text can contain it.
pub(super) fn outer(name: &str) -> String {
    format!("outer:{name}")
}

fn is_word(word: &str) -> bool {
    let fits = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '.' | '-');
    word.starts_with(|c: char| c.is_ascii_alphabetic()) && word.chars().all(fits)
}

/// The inside of braces that have spaces around a placeholder, and that placeholder. Only those with a dot count, because
/// scripts have texts such as `{ name }`.
fn spaced<'a>(text: &'a str, known: &BTreeSet<String>) -> Option<(&'a str, &'a str)> {
    let opening = text.match_indices('{').filter(|(at, _)| !text[..*at].ends_with(['{', '$']));
    let mut insides = opening.filter_map(|(at, _)| Some(text[at + 1..].split_once('}')?.0));
    let written = insides.find(|it| it.trim() != *it && it.contains('.') && known.contains(it.trim()))?;
    Some((written, written.trim()))
}

fn unknown(word: &str, known: &BTreeSet<String>) -> String {
    let all: Vec<String> = known.iter().map(|k| format!("{{{k}}}")).collect();
    format!(
        "no placeholder is named `{{{word}}}`; there are {} (write `{{{{{word}}}}}` for the text itself)",
        all.join(" ")
    )
}
