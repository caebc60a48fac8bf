//! Reads a map key by key and rejects unknown keys.

use std::time::Duration;

use squall_engine::units::{parse_duration, parse_size};

use super::complaint::Complaint;
use super::tree::{Key, Node, Tree};
use crate::suggest::hint;

/// A map that is being read.
pub(crate) struct Fields<'a> {
    entries: &'a [(Key, Node)],
    asked: Vec<&'static str>,
}

impl<'a> Fields<'a> {
    /// Starts reading a map. `what` describes the expected map, for the error if `node` is something else.
    pub fn of(node: &'a Node, what: &str) -> Result<Fields<'a>, Complaint> {
        match &node.tree {
            Tree::Map(entries) => Ok(Fields { entries, asked: Vec::new() }),
            _ => Err(node.complain(format!("expected {what}, found {}", node.kind()))),
        }
    }

    /// Returns a key's value, if present, and records the key as known for [`Fields::finish`].
    pub fn get(&mut self, name: &'static str) -> Option<&'a Node> {
        self.asked.push(name);
        self.entries.iter().find(|(k, _)| k.name == name).map(|(_, v)| v)
    }

    /// Decodes a key's value into `place`. Leaves `place` unchanged if the key is absent.
    pub fn set<T>(
        &mut self,
        name: &'static str,
        place: &mut T,
        read: impl FnOnce(&Node) -> Result<T, Complaint>,
    ) -> Result<(), Complaint> {
        if let Some(node) = self.get(name) {
            *place = read(node)?;
        }
        Ok(())
    }

    /// Rejects unknown keys, meaning those that were never looked up.
    pub fn finish(self) -> Result<(), Complaint> {
        match self.entries.iter().find(|(k, _)| !self.asked.contains(&k.name.as_str())) {
            None => Ok(()),
            Some((key, _)) => {
                let hint = hint(&key.name, self.asked.iter().copied());
                Err(Complaint::new(format!("unknown key `{}`; {hint}", key.name), Some(key.at)))
            }
        }
    }
}

/// A string. Numbers and booleans keep their spelling, such as `007`.
pub(crate) fn text(node: &Node) -> Result<String, Complaint> {
    match &node.tree {
        Tree::Text(s) if !s.is_empty() => Ok(s.clone()),
        Tree::Number(_) | Tree::Bool(_) => {
            Ok(node.written.clone().unwrap_or_else(|| node.to_json().to_string()))
        }
        _ => Err(node.complain(format!("expected a string, found {}", node.kind()))),
    }
}

/// A whole number in a range.
pub(crate) fn whole(node: &Node, from: u64, to: u64) -> Result<u64, Complaint> {
    let number = match &node.tree {
        Tree::Number(n) => n.as_u64(),
        // Accept quoted numbers too.
        Tree::Text(text) => text.trim().parse().ok(),
        _ => None,
    };
    let number = number.filter(|n| (from..=to).contains(n));
    let range = if to == u64::MAX { format!("from {from}") } else { format!("from {from} to {to}") };
    number.ok_or_else(|| node.complain(format!("expected a whole number {range}, found {}", node.kind())))
}

/// A duration with its unit.
pub(crate) fn duration(node: &Node) -> Result<Duration, Complaint> {
    match &node.tree {
        Tree::Text(s) => parse_duration(s).map_err(|e| node.complain(e)),
        Tree::Number(n) => Err(node.complain(format!("`{n}` lacks a unit; write for example {n}s or {n}ms"))),
        _ => {
            Err(node
                .complain(format!("expected a duration with its unit, such as 30s, found {}", node.kind())))
        }
    }
}

/// A duration above zero.
pub(crate) fn positive_duration(node: &Node) -> Result<Duration, Complaint> {
    match duration(node)? {
        d if d.is_zero() => Err(node.complain("must be longer than zero")),
        d => Ok(d),
    }
}

/// A size with its unit.
pub(crate) fn size(node: &Node) -> Result<u64, Complaint> {
    match &node.tree {
        Tree::Text(s) => parse_size(s).map_err(|e| node.complain(e)),
        Tree::Number(n) => {
            Err(node.complain(format!("`{n}` lacks a unit; write for example {n}GiB or {n}MB")))
        }
        _ => {
            Err(node.complain(format!("expected a size with its unit, such as 20GiB, found {}", node.kind())))
        }
    }
}

/// Each item of a list; a single value counts as a list of one.
pub(crate) fn list<T>(
    node: &Node,
    mut read: impl FnMut(&Node) -> Result<T, Complaint>,
) -> Result<Vec<T>, Complaint> {
    match &node.tree {
        Tree::List(items) if items.is_empty() => Err(node.complain("the list is empty")),
        Tree::List(items) => items.iter().map(read).collect(),
        _ => read(node).map(|one| vec![one]),
    }
}

/// A boolean, which may be quoted.
pub(crate) fn flag(node: &Node) -> Result<bool, Complaint> {
    match &node.tree {
        Tree::Bool(flag) => Ok(*flag),
        Tree::Text(text) if text == "true" => Ok(true),
        Tree::Text(text) if text == "false" => Ok(false),
        _ => Err(node.complain(format!("expected `true` or `false`, found {}", node.kind()))),
    }
}

/// The value that `words` maps the node's keyword to.
pub(crate) fn word<T: Copy>(node: &Node, words: &[(&'static str, T)]) -> Result<T, Complaint> {
    let written = match &node.tree {
        Tree::Text(s) => s.as_str(),
        _ => "",
    };
    match words.iter().find(|(w, _)| *w == written) {
        Some((_, value)) => Ok(*value),
        None => {
            let names = words.iter().map(|(w, _)| *w);
            Err(node.complain(format!("{} is not a valid value; {}", node.kind(), hint(written, names))))
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::yaml::Source;

    fn parsed(text: &str) -> Node {
        Node::parse(&Arc::new(Source { name: "t".into(), text: text.into() })).unwrap()
    }

    #[test]
    fn a_text_is_what_was_written() {
        let words =
            ["yes", "no", "on", "0022", "1.10", "007", "0x1F", "1e3", "-0", "true", "22", "+5", "1_000"];
        for text_of in [format!("[{}]", words.join(", ")), format!("- {}\n", words.join("  # why\n- "))] {
            assert_eq!(list(&parsed(&text_of), text).unwrap(), words, "{text_of}");
        }
        assert_eq!(text(&parsed("&a 1.10")).unwrap(), "1.10");
    }

    #[test]
    fn a_number_may_stand_in_quotes() {
        assert_eq!(whole(&parsed("\"3\""), 1, 99), Ok(3));
        assert!(whole(&parsed("\"300\""), 1, 99).unwrap_err().text().contains("from 1 to 99"));
        assert_eq!(flag(&parsed("'true'")), Ok(true));
    }
}
