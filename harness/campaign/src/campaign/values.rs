//! Campaign values with a custom syntax that files and flags share.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use crate::declared;
use crate::yaml::{Complaint, Node, Place, Source, Tree};
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;

/// A target, workload, fault or provider, with its options: `etcd`, or `{etcd: {version: system}}`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Choice {
    /// The name to look up, or the path of a target description.
    pub name: String,
    /// Its options: an object, or null for none.
    pub options: Json,
    /// The position of the name, if it came from a file.
    #[serde(skip)]
    pub at: Option<Place>,
    /// The position of each option's key.
    #[serde(skip)]
    pub options_at: Vec<(String, Place)>,
    /// Whether this fault was expanded from `all`. If unsupported, such a fault is dropped instead of rejected.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub of_all: bool,
}

/// Equality ignores positions in the file.
impl PartialEq for Choice {
    fn eq(&self, other: &Choice) -> bool {
        self.name == other.name && self.options == other.options
    }
}

impl Choice {
    /// A name without options.
    pub fn named(name: &str) -> Self {
        let name = name.to_owned();
        Choice { name, options: Json::Null, at: None, options_at: Vec::new(), of_all: false }
    }

    pub(crate) fn decode(node: &Node) -> Result<Choice, Complaint> {
        match &node.tree {
            Tree::Text(name) => Ok(Choice { at: Some(node.at), ..Choice::named(name) }),
            Tree::Map(entries) if entries.len() == 1 => {
                let (key, options) = &entries[0];
                let options_at = match &options.tree {
                    Tree::Map(options) => options.iter().map(|(k, _)| (k.name.clone(), k.at)).collect(),
                    Tree::Null => Vec::new(),
                    _ => {
                        let found = options.kind();
                        let name = &key.name;
                        return Err(options
                            .complain(format!("expected the options of `{name}` as a map, found {found}")));
                    }
                };
                // Options of a described target go into its commands and files, so they stay as they were written.
                let options = match &options.tree {
                    Tree::Map(given)
                        if declared::is_path(&key.name) || crate::systems::find(&key.name).is_some() =>
                    {
                        given.iter().map(|(k, v)| (k.name.clone(), v.to_json_as_written())).collect()
                    }
                    _ => options.to_json(),
                };
                let at = Some(key.at);
                Ok(Choice { options, at, options_at, ..Choice::named(&key.name) })
            }
            Tree::Map(entries) => Err(match entries.get(1) {
                Some((second, _)) => Complaint::new(
                    format!("a second name, `{}`, in one entry: begin another with `-`", second.name),
                    Some(second.at),
                ),
                None => node.complain("expected a name, found an empty map"),
            }),
            _ => Err(node.complain(format!("expected a name, found {}", node.kind()))),
        }
    }

    /// Parses a flag's comma-separated list: `partition,kill`, `partition, {clock: {max_offset: 60s}}`.
    pub fn parse_list(text: &str) -> Result<Vec<Choice>, String> {
        let source = Arc::new(Source { name: String::new(), text: format!("[{text}]") });
        let read = Node::parse(&source).and_then(|node| match &node.tree {
            Tree::List(items) if !items.is_empty() => {
                items.iter().map(Choice::decode).collect::<Result<Vec<_>, _>>()
            }
            _ => Err(node.complain("expected a name")),
        });
        let forget = |choice: Choice| Choice { at: None, options_at: Vec::new(), ..choice };
        match read {
            Ok(choices) => Ok(choices.into_iter().map(forget).collect()),
            // Omit the position, which is off by one because of the bracket added above.
            Err(complaint) => Err(Complaint::new(complaint.text(), None).to_string()),
        }
    }
}

impl FromStr for Choice {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut choices = Choice::parse_list(text)?;
        match (choices.pop(), choices.is_empty()) {
            (Some(choice), true) => Ok(choice),
            _ => Err("several names with commas; repeat the flag instead".to_owned()),
        }
    }
}

/// Formats the choice as one line of YAML.
impl fmt::Display for Choice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.options {
            Json::Null => f.write_str(&self.name),
            options => write!(f, "{{{}: {options}}}", self.name),
        }
    }
}

/// Decodes a string or number with the same parser as the corresponding flag.
fn word_or_number<T: FromStr<Err = String>>(node: &Node) -> Result<T, Complaint> {
    let written = match &node.tree {
        Tree::Text(s) => s.clone(),
        Tree::Number(n) => n.to_string(),
        _ => String::new(),
    };
    written.parse().map_err(|e| node.complain(e))
}

/// The number of concurrent client processes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Concurrency {
    /// Processes in total.
    Total(u32),
    /// Processes per node.
    PerNode(u32),
}

/// The maximum concurrency value. A larger number is probably a typo.
const MAX_PROCESSES: u32 = 10_000;

impl Concurrency {
    /// The total number of client processes for a cluster of this size.
    pub fn workers(self, nodes: u32) -> u32 {
        match self {
            Concurrency::Total(n) => n,
            Concurrency::PerNode(n) => n.saturating_mul(nodes),
        }
    }

    pub(crate) fn decode(node: &Node) -> Result<Self, Complaint> {
        word_or_number(node)
    }
}

impl FromStr for Concurrency {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (digits, per_node) = match text.strip_suffix('n') {
            Some(digits) => (digits, true),
            None => (text, false),
        };
        match digits.parse::<u32>() {
            Ok(n) if (1..=MAX_PROCESSES).contains(&n) => {
                Ok(if per_node { Concurrency::PerNode(n) } else { Concurrency::Total(n) })
            }
            _ => Err(format!(
                "invalid concurrency `{text}`; write for example 10, or 2n for two per node (at most {MAX_PROCESSES})"
            )),
        }
    }
}

impl fmt::Display for Concurrency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Concurrency::Total(n) => write!(f, "{n}"),
            Concurrency::PerNode(n) => write!(f, "{n}n"),
        }
    }
}

impl Serialize for Concurrency {
    fn serialize<S: serde::Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        s.collect_str(self)
    }
}

/// Operations per second, summed over all client processes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Rate(
    /// `None` means no limit.
    pub Option<f64>,
);

impl Rate {
    pub(crate) fn decode(node: &Node) -> Result<Self, Complaint> {
        word_or_number(node)
    }
}

impl FromStr for Rate {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text == "max" {
            return Ok(Rate(None));
        }
        match text.parse::<f64>() {
            Ok(rate) if rate > 0.0 && rate.is_finite() => Ok(Rate(Some(rate))),
            _ => Err(format!(
                "invalid rate `{text}`; write operations per second, such as 1000, or max for no limit"
            )),
        }
    }
}

impl Serialize for Rate {
    fn serialize<S: serde::Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Some(rate) => s.serialize_f64(rate),
            None => s.serialize_str("max"),
        }
    }
}

impl<'de> Deserialize<'de> for Rate {
    fn deserialize<D: serde::Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        let written = match Json::deserialize(d)? {
            Json::String(text) => text,
            other => other.to_string(),
        };
        written.parse().map_err(serde::de::Error::custom)
    }
}
