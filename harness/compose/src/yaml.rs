//! A YAML tree in Compose's dialect, built from the events of the parser that also reads campaigns.
//!
//! It differs from the tree of campaigns in that it keeps the tags `!reset` and `!override`, `yes` and `no` are
//! strings, `010` is octal, a file may have several documents, and each value knows its file.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use serde_json::Number;
use serde_yaml::granit_parser::{ErrorKind, Event, Marker, Parser, ScalarStyle, Tag};

use crate::error::{Place, Problem, Source};
use crate::text_file::MAX_BYTES;

/// With aliases expanded.
const MAX_VALUES: usize = 250_000;
pub(crate) const MAX_DEPTH: usize = 64;
/// More spaces than any key of a Compose file is indented by.
const PADDING: usize = 64;

/// A YAML value and its position. Aliases and merge keys are resolved.
#[derive(Clone, Debug, PartialEq)]
pub struct Node {
    /// Where the value is written.
    pub at: Place,
    /// The value.
    pub tree: Tree,
    /// The original spelling of a number or boolean: `0022`, `1.10`.
    pub written: Option<String>,
    pub(crate) merge: Merge,
}

/// A YAML value.
#[derive(Clone, Debug, PartialEq)]
pub enum Tree {
    /// `null`, `~` or nothing.
    Null,
    /// `true` or `false`.
    Bool(bool),
    /// A finite number.
    Number(Number),
    /// A string. The result of a variable is always a string.
    Text(String),
    /// A sequence.
    List(Vec<Node>),
    /// A mapping, in the order of the file.
    Map(Vec<(Key, Node)>),
}

/// A map key and its position.
#[derive(Clone, Debug, PartialEq)]
pub struct Key {
    /// Where the key is written.
    pub at: Place,
    /// The key.
    pub name: String,
}

/// What a value does to the value of an earlier file.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Merge {
    Combine,
    Override,
    Reset,
}

impl Node {
    pub(crate) fn new(at: &Place, tree: Tree) -> Node {
        Node { at: at.clone(), tree, written: None, merge: Merge::Combine }
    }
}

/// The size of a value with its aliases expanded.
#[derive(Clone, Copy, Default)]
struct Size {
    values: usize,
    bytes: usize,
}

/// A list or map whose end has not been read. The items of a map are keys and values in turn.
struct Open {
    node: Node,
    anchor: usize,
    items: Vec<Node>,
}

/// Parses all documents of a file.
pub(crate) fn parse(source: &Arc<Source>) -> Result<Vec<Node>, Problem> {
    let (text, padded) =
        with_quotes_indented(&source.text).unwrap_or_else(|| (source.text.clone(), Vec::new()));
    let place = |at: &Marker| {
        let padding = if padded.contains(&at.line()) { PADDING } else { 0 };
        Place { source: source.clone(), line: at.line().max(1), column: at.col().saturating_sub(padding) + 1 }
    };
    // Text that was copied from a web page looks right, and the parser fails a line or two later.
    let explain = |at: Place, text: String| match source
        .text
        .lines()
        .take(at.line)
        .position(|l| l.contains('\u{a0}'))
    {
        Some(line) => {
            at.complain(format!("{text}; line {} has a no-break space, which YAML reads as text", line + 1))
        }
        None => at.complain(text),
    };
    let (mut documents, mut open) = (Vec::new(), Vec::<Open>::new());
    let mut anchors = HashMap::<usize, Node>::new();
    let mut size = Size::default();
    for event in Parser::new_from_str(&text) {
        let (event, span) = event.map_err(|e| explain(place(e.marker()), e.info()))?;
        let at = place(&span.start);
        let mut begin = |tree, anchor, tag: Option<&Tag>| {
            let node = Node { merge: merge_of(tag, &at)?, ..Node::new(&at, tree) };
            size.add(&node, open.len(), &at)?;
            open.push(Open { node, anchor, items: Vec::new() });
            Ok::<(), Problem>(())
        };
        let (node, anchor) = match event {
            Event::SequenceStart { anchor_id: anchor, tag, .. } => {
                begin(Tree::List(Vec::new()), anchor, tag.as_deref())?;
                continue;
            }
            Event::MappingStart { anchor_id: anchor, tag, .. } => {
                begin(Tree::Map(Vec::new()), anchor, tag.as_deref())?;
                continue;
            }
            Event::SequenceEnd { .. } | Event::MappingEnd { .. } => {
                let Some(Open { mut node, anchor, items }) = open.pop() else { continue };
                node.tree = if matches!(node.tree, Tree::List(_)) { Tree::List(items) } else { map(items)? };
                (node, anchor)
            }
            Event::Scalar { value: text, style, anchor_id: anchor, tag, .. } => {
                let node = scalar(&text, style, tag.as_deref(), &at)?;
                size.add(&node, open.len(), &at)?;
                (node, anchor)
            }
            Event::Alias { anchor_id: anchor, .. } => {
                let node =
                    anchors.get(&anchor).ok_or_else(|| at.complain("this alias is inside its own anchor"))?;
                size.add(node, open.len(), &at)?;
                (node.clone(), 0)
            }
            _ => continue,
        };
        if anchor != 0 {
            size.add(&node, open.len(), &at)?;
            anchors.insert(anchor, node.clone());
        }
        open.last_mut().map_or(&mut documents, |parent| &mut parent.items).push(node);
    }
    Ok(documents)
}

/// Compose lets a quoted string continue on a line with any indentation, but YAML does not. Indenting such lines
/// changes no value. Returns the new text and the numbers of these lines, or `None` if the text has another error.
fn with_quotes_indented(text: &str) -> Option<(String, Vec<usize>)> {
    let (mut text, mut padded) = (text.to_owned(), Vec::new());
    while let Some(error) = Parser::new_from_str(&text).find_map(Result::err) {
        let line = error.marker().line();
        let is_repairable =
            matches!(error.kind(), ErrorKind::InvalidQuotedScalarIndent) && !padded.contains(&line);
        if !is_repairable || (padded.len() + 1) * text.len() > 4 * MAX_BYTES {
            return None;
        }
        text.insert_str(text.split_inclusive('\n').take(line - 1).map(str::len).sum(), &" ".repeat(PADDING));
        padded.push(line);
    }
    Some((text, padded))
}

impl Size {
    /// Counts a copy of `node`, and fails at a limit.
    fn add(&mut self, node: &Node, depth: usize, at: &Place) -> Result<(), Problem> {
        self.values += 1;
        match &node.tree {
            Tree::Text(text) => self.bytes += text.len(),
            Tree::List(items) => items.iter().try_for_each(|item| self.add(item, depth + 1, at))?,
            Tree::Map(entries) => entries.iter().try_for_each(|(key, value)| {
                self.bytes += key.name.len();
                self.add(value, depth + 1, at)
            })?,
            _ => self.bytes += node.written.as_ref().map_or(0, String::len),
        }
        if depth > MAX_DEPTH {
            return Err(at.complain(format!("lists and maps are nested more than {MAX_DEPTH} deep")));
        }
        if self.values > MAX_VALUES || self.bytes > MAX_BYTES {
            let limits = format!("{MAX_VALUES} values or {} MiB of text", MAX_BYTES >> 20);
            return Err(at.complain(format!("with its aliases expanded, the file has more than {limits}")));
        }
        Ok(())
    }
}

fn merge_of(tag: Option<&Tag>, at: &Place) -> Result<Merge, Problem> {
    match tag.filter(|tag| !tag.is_yaml_core_schema()).map(Tag::original).as_deref() {
        None | Some("!") => Ok(Merge::Combine),
        Some("!reset") => Ok(Merge::Reset),
        Some("!override") => Ok(Merge::Override),
        Some(other) => Err(at.complain(format!(
            "unknown tag `{other}`; there are `!reset` and `!override`. Put text that begins with `!` in quotes"
        ))),
    }
}

/// Pairs keys with values. A key of the map itself wins over `<<`, and an earlier map of `<<` over a later one.
fn map(items: Vec<Node>) -> Result<Tree, Problem> {
    let (mut pairs, mut names) = (Vec::new(), HashSet::new());
    let mut items = items.into_iter();
    while let (Some(key), Some(value)) = (items.next(), items.next()) {
        let name = key.written.clone().map_or_else(|| key.text(), Ok)?;
        if !names.insert(name.clone()) {
            return Err(key.complain(format!("the key `{name}` appears twice")));
        }
        pairs.push((Key { at: key.at, name }, value));
    }
    let mut entries = Vec::new();
    for (key, value) in pairs {
        if key.name != "<<" {
            entries.push((key, value));
            continue;
        }
        for merged in value.one_or_more() {
            let Tree::Map(inherited) = &merged.tree else { return Err(merged.expected("a map after `<<`")) };
            entries.extend(inherited.iter().filter(|(key, _)| names.insert(key.name.clone())).cloned());
        }
    }
    Ok(Tree::Map(entries))
}

fn scalar(text: &str, style: ScalarStyle, tag: Option<&Tag>, at: &Place) -> Result<Node, Problem> {
    let is_text = !matches!(style, ScalarStyle::Plain { .. })
        || tag.is_some_and(|tag| tag.is_yaml_core_schema_tag("str"));
    let tree = match text {
        _ if is_text => Tree::Text(text.to_owned()),
        "" | "~" | "null" | "Null" | "NULL" => Tree::Null,
        "true" | "True" | "TRUE" => Tree::Bool(true),
        "false" | "False" | "FALSE" => Tree::Bool(false),
        _ => number(text).map_or_else(|| Tree::Text(text.to_owned()), Tree::Number),
    };
    let written = matches!(tree, Tree::Bool(_) | Tree::Number(_)).then(|| text.to_owned());
    Ok(Node { at: at.clone(), tree, written, merge: merge_of(tag, at)? })
}

/// A number in Go's syntax, which is what Compose's parser accepts.
fn number(text: &str) -> Option<Number> {
    if !text.starts_with(|c: char| c.is_ascii_digit() || "+-.".contains(c)) {
        return None;
    }
    let plain = text.replace('_', "").to_lowercase();
    let unsigned = plain.strip_prefix(['+', '-']).unwrap_or(&plain);
    let prefixes = [("0x", 16), ("0o", 8), ("0b", 2), ("0", 8), ("", 10)];
    let (digits, radix) = prefixes.iter().find_map(|(p, radix)| Some((unsigned.strip_prefix(p)?, *radix)))?;
    match u64::from_str_radix(digits, radix).ok().filter(|_| !digits.starts_with('+')) {
        Some(whole) if plain.starts_with('-') => Number::from_i128(-i128::from(whole)),
        Some(whole) => Some(whole.into()),
        None if unsigned == "0" => Some(0.into()),
        None => Number::from_f64(plain.parse().ok()?),
    }
}
