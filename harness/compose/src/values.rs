//! Reads and changes nodes. Numbers and booleans may be strings, because variables always give strings.

use std::time::Duration;

use crate::error::{Problem, hint};
use crate::yaml::{Key, Node, Tree};

impl Node {
    /// The value of a key, if this is a map that has it.
    pub fn child(&self, name: &str) -> Option<&Node> {
        self.entry(name).map(|(_, value)| value)
    }

    /// Creates an error at this value's position.
    pub fn complain(&self, text: impl Into<String>) -> Problem {
        self.at.complain(text)
    }

    /// The value as JSON, without positions.
    pub fn to_json(&self) -> serde_json::Value {
        match &self.tree {
            Tree::Null => serde_json::Value::Null,
            Tree::Bool(flag) => (*flag).into(),
            Tree::Number(number) => number.clone().into(),
            Tree::Text(text) => text.as_str().into(),
            Tree::List(items) => items.iter().map(Node::to_json).collect(),
            Tree::Map(entries) => entries.iter().map(|(key, value)| (&key.name, value.to_json())).collect(),
        }
    }

    pub(crate) fn entry(&self, name: &str) -> Option<&(Key, Node)> {
        self.entries().iter().find(|(key, _)| key.name == name)
    }

    /// The value at a path of keys such as `deploy.replicas`, unless it is null.
    pub(crate) fn get(&self, path: &str) -> Option<&Node> {
        path.split('.').try_fold(self, Node::child).filter(|node| !node.is_null())
    }

    /// Decodes the value at a path, if there is one.
    pub(crate) fn read<'a, T>(
        &'a self,
        path: &str,
        decode: impl FnOnce(&'a Node) -> Result<T, Problem>,
    ) -> Result<Option<T>, Problem> {
        self.get(path).map(decode).transpose()
    }

    pub(crate) fn required(&self, name: &str) -> Result<&Node, Problem> {
        self.map()?;
        self.get(name).ok_or_else(|| self.complain(format!("the key `{name}` is missing")))
    }

    /// The items of the list at a path; none if the path is absent.
    pub(crate) fn list_at(&self, path: &str) -> Result<&[Node], Problem> {
        Ok(self.read(path, Node::list)?.unwrap_or_default())
    }

    /// The entries of the map at a path; none if the path is absent or no map.
    pub(crate) fn entries_at(&self, path: &str) -> &[(Key, Node)] {
        self.get(path).map_or(&[], Node::entries)
    }

    pub(crate) fn entries(&self) -> &[(Key, Node)] {
        if let Tree::Map(entries) = &self.tree { entries } else { &[] }
    }

    pub(crate) fn entries_mut(&mut self) -> &mut [(Key, Node)] {
        if let Tree::Map(entries) = &mut self.tree { entries } else { &mut [] }
    }

    pub(crate) fn get_mut(&mut self, path: &str) -> Option<&mut Node> {
        let found = path.split('.').try_fold(self, |node, name| {
            node.entries_mut().iter_mut().find(|(key, _)| key.name == name).map(|(_, value)| value)
        });
        found.filter(|node| !node.is_null())
    }

    /// Sets a key of a map to a value at the map's own position.
    pub(crate) fn set(&mut self, name: &str, tree: Tree) {
        self.remove(name);
        if let Tree::Map(entries) = &mut self.tree {
            entries.push((Key { at: self.at.clone(), name: name.to_owned() }, Node::new(&self.at, tree)));
        }
    }

    pub(crate) fn remove(&mut self, name: &str) -> Option<Node> {
        let Tree::Map(entries) = &mut self.tree else { return None };
        let index = entries.iter().position(|(key, _)| key.name == name)?;
        Some(entries.remove(index).1)
    }

    pub(crate) fn is_null(&self) -> bool {
        self.tree == Tree::Null
    }

    /// Whether this is null, or a string, list or map with nothing in it.
    pub(crate) fn is_empty(&self) -> bool {
        match &self.tree {
            Tree::Null => true,
            Tree::Text(text) => text.is_empty(),
            Tree::List(items) => items.is_empty(),
            Tree::Map(entries) => entries.is_empty(),
            Tree::Bool(_) | Tree::Number(_) => false,
        }
    }

    pub(crate) fn as_str(&self) -> Option<&str> {
        if let Tree::Text(text) = &self.tree { Some(text) } else { None }
    }

    pub(crate) fn expected(&self, what: &str) -> Problem {
        let found = match &self.tree {
            Tree::Null => "nothing".to_owned(),
            Tree::List(_) => "a list".to_owned(),
            Tree::Map(_) => "a map".to_owned(),
            Tree::Text(text) if text.is_empty() => "an empty string".to_owned(),
            _ => format!("`{}`", self.text().unwrap_or_default()),
        };
        self.complain(format!("expected {what}, found {found}"))
    }

    pub(crate) fn map(&self) -> Result<&[(Key, Node)], Problem> {
        match &self.tree {
            Tree::Map(_) | Tree::Null => Ok(self.entries()),
            _ => Err(self.expected("a map")),
        }
    }

    pub(crate) fn list(&self) -> Result<&[Node], Problem> {
        if let Tree::List(items) = &self.tree { Ok(items) } else { Err(self.expected("a list")) }
    }

    /// The items of a list; a single value counts as a list of one.
    pub(crate) fn one_or_more(&self) -> &[Node] {
        if let Tree::List(items) = &self.tree { items } else { std::slice::from_ref(self) }
    }

    /// A scalar as Compose passes it on: `1.10` becomes `1.1`, and `True` becomes `true`.
    pub(crate) fn text(&self) -> Result<String, Problem> {
        match &self.tree {
            Tree::Text(text) => Ok(text.clone()),
            Tree::Bool(flag) => Ok(flag.to_string()),
            Tree::Number(n) => Ok(n.as_f64().filter(|_| n.is_f64()).map_or_else(|| n.to_string(), go_float)),
            _ => Err(self.expected("a string")),
        }
    }

    pub(crate) fn texts(&self) -> Result<Vec<String>, Problem> {
        self.list()?.iter().map(Node::text).collect()
    }

    /// The string at a path, unless it is absent or empty.
    pub(crate) fn text_at(&self, path: &str) -> Result<Option<String>, Problem> {
        Ok(self.read(path, Node::text)?.filter(|text| !text.is_empty()))
    }

    pub(crate) fn flag(&self) -> Result<bool, Problem> {
        match self.text().unwrap_or_default().to_lowercase().as_str() {
            "true" | "yes" | "y" | "on" => Ok(true),
            "false" | "no" | "n" | "off" => Ok(false),
            _ => Err(self.expected("`true` or `false`")),
        }
    }

    pub(crate) fn flag_at(&self, path: &str, default: bool) -> Result<bool, Problem> {
        Ok(self.read(path, Node::flag)?.unwrap_or(default))
    }

    pub(crate) fn whole(&self) -> Result<u32, Problem> {
        self.text().ok().and_then(|text| text.parse().ok()).ok_or_else(|| self.expected("a whole number"))
    }

    /// The value that `words` maps this keyword to.
    pub(crate) fn word<T: Copy>(&self, words: &[(&'static str, T)]) -> Result<T, Problem> {
        let written = self.text()?;
        words.iter().find(|(word, _)| *word == written).map(|(_, value)| *value).ok_or_else(|| {
            let hint = hint(&written, words.iter().map(|(word, _)| *word));
            self.complain(format!("`{written}` is not a valid value; {hint}"))
        })
    }

    pub(crate) fn duration(&self) -> Result<Duration, Problem> {
        let parsed = self.text().ok().and_then(|text| go_duration(&text));
        parsed.ok_or_else(|| self.expected("a duration with its unit, such as 30s or 1m30s"))
    }
}

/// Formats like Go's `%v`.
fn go_float(number: f64) -> String {
    let scientific = format!("{number:e}");
    match scientific.split_once('e').and_then(|(digits, power)| Some((digits, power.parse::<i32>().ok()?))) {
        Some((digits, power)) if !(-4..6).contains(&power) => format!("{digits}e{power:+03}"),
        _ => number.to_string(),
    }
}

fn go_duration(mut text: &str) -> Option<Duration> {
    let in_number = |c: char| c.is_ascii_digit() || c == '.';
    let mut total = Duration::ZERO;
    if text == "0" {
        return Some(total);
    }
    loop {
        let (number, rest) = text.split_at(text.find(|c| !in_number(c))?);
        let (unit, rest) = rest.split_at(rest.find(in_number).unwrap_or(rest.len()));
        let seconds = match unit {
            "ns" => 1e-9,
            "us" | "µs" | "μs" => 1e-6,
            "ms" => 1e-3,
            "s" => 1.0,
            "m" => 60.0,
            "h" => 3600.0,
            "d" => 86_400.0,
            "w" => 604_800.0,
            _ => return None,
        };
        total =
            total.checked_add(Duration::try_from_secs_f64(number.parse::<f64>().ok()? * seconds).ok()?)?;
        if rest.is_empty() {
            return Some(total);
        }
        text = rest;
    }
}
