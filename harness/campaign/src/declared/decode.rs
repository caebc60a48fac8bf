//! Decodes a description by visiting the keys that [`Definition`] declares.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use squall_engine::described::OWN;
use squall_engine::vary::TargetVariations;
use squall_targets::declared::keys::{Key, Section, Visit};
use squall_targets::declared::{Definition, FIXED, RoleDefinition, Template, TestOf};

use super::roles;
use crate::yaml::{Complaint, Fields, Node};

/// All that a description says.
pub(super) struct Description {
    pub definition: Definition,
    pub variations: TargetVariations,
    /// The role of the clients comes first.
    pub roles: Vec<RoleDefinition>,
    pub install: Option<Template>,
    pub test: Option<TestOf>,
}

/// The context for decoding a key, including the placeholders and ports that earlier keys defined.
#[derive(Clone)]
pub(super) struct Scope {
    /// The folder of the description.
    pub dir: PathBuf,
    pub placeholders: BTreeSet<String>,
    pub ports: BTreeMap<String, u16>,
    pub roles: Vec<String>,
    /// The role that runs the test commands. It needs no program.
    pub test_host: Option<String>,
    /// Whether this is within a role that has a `system`.
    pub beside_system: bool,
}

/// A decoder for one value syntax, such as a command or a port.
pub(super) trait Decode {
    type Value;

    fn decode(node: &Node, scope: &mut Scope) -> Result<Self::Value, Complaint>;
}

/// Decodes the description in the folder `dir`.
pub(super) fn definition(node: &Node, dir: &Path) -> Result<Description, Complaint> {
    // `{root}` exists only if the key `root` is given.
    let placeholders =
        FIXED.iter().map(|(name, _)| (*name).to_owned()).filter(|name| name != "root").collect();
    let mut scope = Scope {
        dir: dir.to_owned(),
        placeholders,
        ports: BTreeMap::new(),
        roles: Vec::new(),
        test_host: super::test::host(node),
        beside_system: false,
    };
    let fields = Fields::of(node, "a target: a map with keys such as `programs` and `client`")?;
    let roles = node.child("roles");
    if let Some(roles) = roles {
        roles::announce(node, roles, &mut scope)?;
    }
    let optional: &[&str] = if roles.is_some() { &["programs", "ready"] } else { &[] };
    let mut reader = Reader { fields, scope: &mut scope, missing: None, optional };
    let mut definition =
        Definition { dir: dir.to_owned(), supports: vec![OWN.to_owned()], ..Definition::default() };
    definition.visit_keys(&mut reader)?;
    let [_, _, vary, install] =
        ["roles", "test", "vary", "install"].map(|key| reader.fields.get(key).and(node.child(key)));
    reader.finish(node)?;
    if let Some(supports) = node.child("supports").filter(|_| !definition.has_client()) {
        return Err(supports
            .complain("`client` is missing: `supports` lists its operations; add it, or remove `supports`"));
    }
    let install = install.map(|node| Template::decode(node, &mut scope)).transpose()?;
    let roles = roles.map(|roles| roles::decode(roles, &definition, install.as_ref(), &scope)).transpose()?;
    let variations = vary.map(|node| super::vary::decode(node, &definition)).transpose()?;
    Ok(Description {
        test: super::test::decode(node, &definition, roles.as_deref().unwrap_or_default(), &scope)?,
        definition,
        variations: variations.unwrap_or_default(),
        roles: roles.unwrap_or_default(),
        install,
    })
}

/// Decodes a map with fixed keys. `expected` describes the map, for the error if `node` is something else.
pub(super) fn section<'a, S>(node: &'a Node, scope: &'a mut Scope, expected: &str) -> Result<S, Complaint>
where
    S: Section<Reader<'a>, Complaint>,
{
    let mut reader = Reader { fields: Fields::of(node, expected)?, scope, missing: None, optional: &[] };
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
    /// Required keys that this map need not have.
    optional: &'static [&'static str],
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
            None if key.required && !self.optional.contains(&key.name) => {
                self.missing = self.missing.or(Some(key))
            }
            None => {}
        }
        Ok(())
    }
}
