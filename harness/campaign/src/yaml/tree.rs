//! A YAML tree with a source position for every key and value.

use std::fmt;
use std::sync::Arc;

use serde::de::{Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Number, Value as Json};
use serde_yaml::{MessageFormatter, Spanned, UserMessageFormatter};

use super::complaint::{Complaint, Place, Source};
use super::limits;

/// A YAML value and its source position.
#[derive(Clone, Debug)]
pub(crate) struct Node {
    pub at: Place,
    pub tree: Tree,
    /// The original spelling of a number or boolean: `0022`, `1.10`, `yes`.
    pub written: Option<String>,
}

/// A YAML value.
#[derive(Clone, Debug)]
pub(crate) enum Tree {
    Null,
    Bool(bool),
    Number(Number),
    Text(String),
    List(Vec<Node>),
    Map(Vec<(Key, Node)>),
}

/// A map key and its source position.
#[derive(Clone, Debug)]
pub(crate) struct Key {
    pub at: Place,
    pub name: String,
}

impl Node {
    /// Reads one YAML document.
    pub fn parse(source: &Arc<Source>) -> Result<Node, Complaint> {
        match serde_yaml::from_str_with_options::<Node>(&source.text, limits::options()) {
            Ok(mut node) => {
                // As characters, because positions count these and a line may hold the whole document.
                node.note_written(
                    &source.text.lines().map(|line| line.chars().collect()).collect::<Vec<_>>(),
                );
                Ok(node)
            }
            Err(e) => {
                let at = e.location().map(place);
                let text = explain(e.without_snippet());
                Err(Complaint::new(text, at).within(Some(source)))
            }
        }
    }

    /// Recovers the spelling of numbers and booleans from the source.
    fn note_written(&mut self, lines: &[Vec<char>]) {
        match &mut self.tree {
            // An integer beyond 64 bits that is not plain decimal is a key or a hash, which rounding would change.
            Tree::Number(n)
                if n.as_f64().is_some_and(|float| n.is_f64() && float.abs() >= i64::MAX as f64)
                    && let Some(written) = plain_scalar(lines, self.at)
                    && written.parse::<f64>().is_err() =>
            {
                self.tree = Tree::Text(written);
            }
            Tree::Bool(_) | Tree::Number(_) => self.written = plain_scalar(lines, self.at),
            Tree::List(items) => items.iter_mut().for_each(|item| item.note_written(lines)),
            Tree::Map(entries) => entries.iter_mut().for_each(|(_, value)| value.note_written(lines)),
            Tree::Null | Tree::Text(_) => {}
        }
    }

    /// Converts to JSON, but keeps a scalar as a string if its spelling would change: `0022` becomes a string and `22`
    /// a number.
    pub fn to_json_as_written(&self) -> Json {
        let json = self.to_json();
        let usual = json.to_string();
        match &self.written {
            Some(written) if usual != *written => written.clone().into(),
            _ => json,
        }
    }

    /// The value as JSON, without positions.
    pub fn to_json(&self) -> Json {
        match &self.tree {
            Tree::Null => Json::Null,
            Tree::Bool(b) => (*b).into(),
            Tree::Number(n) => n.clone().into(),
            Tree::Text(s) => s.clone().into(),
            Tree::List(items) => items.iter().map(Node::to_json).collect(),
            Tree::Map(entries) => {
                entries.iter().map(|(k, v)| (k.name.clone(), v.to_json())).collect::<Map<_, _>>().into()
            }
        }
    }

    /// The value of a key, if this is a map that has it.
    pub fn child(&self, name: &str) -> Option<&Node> {
        let Tree::Map(entries) = &self.tree else { return None };
        entries.iter().find(|(key, _)| key.name == name).map(|(_, value)| value)
    }

    /// Creates an error at this value's position.
    pub fn complain(&self, text: impl Into<String>) -> Complaint {
        Complaint::new(text, Some(self.at))
    }

    /// Describes the value for an error message.
    pub fn kind(&self) -> String {
        match &self.tree {
            Tree::Null => "nothing".to_owned(),
            Tree::Bool(b) => format!("`{b}`"),
            Tree::Number(n) => format!("`{n}`"),
            Tree::Text(s) => format!("`{s}`"),
            Tree::List(_) => "a list".to_owned(),
            Tree::Map(_) => "a map".to_owned(),
        }
    }
}

/// The parser's message without its position. Two messages aimed at programmers are reworded.
fn explain(error: &serde_yaml::Error) -> String {
    match error {
        serde_yaml::Error::DuplicateMappingKey { key: Some(key), .. } => {
            format!("the key `{key}` appears twice")
        }
        serde_yaml::Error::MultipleDocuments { .. } => {
            "a second document begins here; the file must contain only one".to_owned()
        }
        other => {
            limits::explain(other).unwrap_or_else(|| UserMessageFormatter.format_message(other).into_owned())
        }
    }
}

/// The unquoted scalar at `at`. Returns `None` for an alias, tag, anchor or quoted string.
fn plain_scalar(lines: &[Vec<char>], at: Place) -> Option<String> {
    let rest = lines.get(at.line - 1)?.get(at.column - 1..)?.iter().copied();
    let word: String = rest.take_while(|c| !c.is_whitespace() && !matches!(c, ',' | ']' | '}')).collect();
    (!word.is_empty() && !word.starts_with(['*', '&', '!', '"', '\''])).then_some(word)
}

fn place(location: serde_yaml::Location) -> Place {
    Place { line: location.line().max(1) as usize, column: location.column().max(1) as usize }
}

impl<'de> Deserialize<'de> for Node {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        let spanned = Spanned::<Tree>::deserialize(d)?;
        Ok(Node { at: place(spanned.referenced), tree: spanned.value, written: None })
    }
}

impl<'de> Deserialize<'de> for Tree {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        d.deserialize_any(TreeVisitor)
    }
}

struct TreeVisitor;

impl<'de> Visitor<'de> for TreeVisitor {
    type Value = Tree;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a value")
    }

    fn visit_unit<E>(self) -> Result<Tree, E> {
        Ok(Tree::Null)
    }

    fn visit_none<E>(self) -> Result<Tree, E> {
        Ok(Tree::Null)
    }

    fn visit_some<D: Deserializer<'de>>(self, d: D) -> Result<Tree, D::Error> {
        Tree::deserialize(d)
    }

    fn visit_bool<E>(self, b: bool) -> Result<Tree, E> {
        Ok(Tree::Bool(b))
    }

    fn visit_i64<E>(self, n: i64) -> Result<Tree, E> {
        Ok(Tree::Number(n.into()))
    }

    fn visit_u64<E>(self, n: u64) -> Result<Tree, E> {
        Ok(Tree::Number(n.into()))
    }

    fn visit_i128<E: serde::de::Error>(self, n: i128) -> Result<Tree, E> {
        self.visit_f64(n as f64)
    }

    fn visit_u128<E: serde::de::Error>(self, n: u128) -> Result<Tree, E> {
        self.visit_f64(n as f64)
    }

    fn visit_f64<E: serde::de::Error>(self, n: f64) -> Result<Tree, E> {
        Number::from_f64(n).map(Tree::Number).ok_or_else(|| E::custom("a number must be finite"))
    }

    fn visit_str<E>(self, s: &str) -> Result<Tree, E> {
        Ok(Tree::Text(s.to_owned()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Tree, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = seq.next_element::<Node>()? {
            items.push(item);
        }
        Ok(Tree::List(items))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Tree, A::Error> {
        let mut entries = Vec::new();
        while let Some(key) = map.next_key::<Spanned<String>>()? {
            let key = Key { at: place(key.referenced), name: key.value };
            entries.push((key, map.next_value::<Node>()?));
        }
        Ok(Tree::Map(entries))
    }
}
