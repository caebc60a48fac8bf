//! Decodes a description by visiting the keys that [`Definition`] declares.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use squall_engine::vary::TargetVariations;
use squall_targets::declared::keys::{Key, Section, Visit};
use squall_targets::declared::{Definition, FIXED};

use crate::yaml::{Complaint, Fields, Node};

/// The context for decoding a key, including the placeholders and ports that earlier keys defined.
#[derive(Clone)]
pub(super) struct Scope {
    /// The folder of the description.
    pub dir: PathBuf,
    pub placeholders: BTreeSet<String>,
    pub ports: BTreeMap<String, u16>,
}

/// A decoder for one value syntax, such as a command or a port.
pub(super) trait Decode {
    type Value;

    fn decode(node: &Node, scope: &mut Scope) -> Result<Self::Value, Complaint>;
}

/// Decodes the description in the folder `dir`.
pub(super) fn definition(node: &Node, dir: &Path) -> Result<(Definition, TargetVariations), Complaint> {
    // `{root}` exists only if the key `root` is given.
    let placeholders =
        FIXED.iter().map(|(name, _)| (*name).to_owned()).filter(|name| name != "root").collect();
    let mut scope = Scope { dir: dir.to_owned(), placeholders, ports: BTreeMap::new() };
    let fields = Fields::of(node, "a target: a map with keys such as `programs` and `client`")?;
    let mut reader = Reader { fields, scope: &mut scope, missing: None };
    let mut definition = Definition::default();
    definition.visit_keys(&mut reader)?;
    let vary = reader.fields.get("vary");
    reader.finish(node)?;
    let variations = vary.map(|node| super::vary::decode(node, &definition)).transpose()?;
    Ok((Definition { dir: scope.dir, ..definition }, variations.unwrap_or_default()))
}

/// Decodes a map with fixed keys. `expected` describes the map, for the error if `node` is something else.
pub(super) fn section<'a, S>(node: &'a Node, scope: &'a mut Scope, expected: &str) -> Result<S, Complaint>
where
    S: Section<Reader<'a>, Complaint>,
{
    let mut reader = Reader { fields: Fields::of(node, expected)?, scope, missing: None };
    let mut section = S::default();
    section.visit_keys(&mut reader)?;
    reader.finish(node)?;
    Ok(section)
}

/// Fills the fields of a section from a YAML map.
pub(super) struct Reader<'a> {
    fields: Fields<'a>,
    scope: &'a mut Scope,
    missing: Option<Key>,
}

impl Reader<'_> {
    /// Fails if the map `node` has an unknown key or lacks a required one.
    fn finish(self, node: &Node) -> Result<(), Complaint> {
        // Unknown keys are reported first, because a missing key is often a misspelled one.
        self.fields.finish()?;
        match self.missing {
            Some(key) => Err(node.complain(format!("`{}` is missing. {}", key.name, key.help))),
            None => Ok(()),
        }
    }
}

// `From` lets a field be either the decoded value or an `Option` of it.
impl<F: Decode, T: From<F::Value>> Visit<F, T, Complaint> for Reader<'_> {
    fn visit(&mut self, key: Key, field: &mut T) -> Result<(), Complaint> {
        match self.fields.get(key.name) {
            Some(node) => *field = F::decode(node, self.scope)?.into(),
            None if key.required => self.missing = self.missing.or(Some(key)),
            None => {}
        }
        Ok(())
    }
}
