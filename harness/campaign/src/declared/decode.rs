//! Decodes a description by visiting the keys that [`Definition`] declares.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use squall_engine::described::{OWN, RoleKeys};
use squall_targets::declared::internal::forms::OneOrMore;
use squall_targets::declared::internal::{
    ForFaults, Key, OF_NODES, RoleDefinition, Section, StateKeys, System, SystemKeysOf, Visit,
};
use squall_targets::declared::{Definition, FIXED};

use super::roles;
use super::values::entries;
use crate::yaml::{Complaint, Fields, Node};

/// The only role of a description that has `write` and `verify`, and no `roles`.
const STORE: &str = "store";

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
    /// Whether that system is a built-in target, whose options have types.
    pub beside_built_in: bool,
}

impl Scope {
    /// The scope at the top of the description `node` in the folder `dir`.
    pub fn new(node: &Node, dir: &Path) -> Scope {
        // `{root}` exists only if the key `root` is given.
        let fixed = FIXED.iter().map(|(name, _)| (*name).to_owned()).filter(|name| name != "root");
        Scope {
            dir: dir.to_owned(),
            placeholders: fixed.collect(),
            ports: BTreeMap::new(),
            roles: Vec::new(),
            test_host: super::test::host(node),
            beside_system: false,
            beside_built_in: false,
        }
    }

    pub fn set_ports(&mut self, ports: &BTreeMap<String, u16>) {
        self.ports.clone_from(ports);
        self.placeholders.extend(ports.keys().map(|name| format!("port.{name}")));
    }
}

/// A decoder for one value syntax, such as a command or a port.
pub(super) trait Decode {
    type Value;

    fn decode(node: &Node, scope: &mut Scope) -> Result<Self::Value, Complaint>;
}

/// Decodes the description in the folder `dir`.
pub(super) fn system(node: &Node, dir: &Path) -> Result<System, Complaint> {
    let mut scope = Scope::new(node, dir);
    let Some(written) = node.child("roles") else {
        let (definition, keys) = top(node, Definition::default(), &mut scope)?;
        let mut system = System::plain(definition, keys);
        let state = node.child("state").map(|state| OneOrMore::<StateKeys>::decode(state, &mut scope));
        system.roles[0].state = state.transpose()?.unwrap_or_default();
        system.roles[0].for_faults.visit_keys(&mut Reader::new(node, &mut scope, "a map")?)?;
        if super::test::tries_crash_states(node) {
            // As a role it has one node, whatever the campaign's default is.
            (system.roles[0].name, system.roles[0].count) = (STORE.to_owned(), 1);
        }
        return completed(node, system, &scope);
    };
    roles::announce_all(written, &mut scope)?;
    let (whole, keys) = top(node, Definition::default(), &mut scope)?;
    let roles = roles::decode(written, &whole, &scope)?;
    completed(node, with_roles(whole, keys, roles), &scope)
}

/// Decodes the keys at the top of a description into `known`, which has what comes from elsewhere.
/// The roles must be in the scope.
pub(super) fn top(
    node: &Node,
    known: Definition,
    scope: &mut Scope,
) -> Result<(Definition, SystemKeysOf), Complaint> {
    let mut definition = Definition { dir: scope.dir.clone(), supports: vec![OWN.to_owned()], ..known };
    let (has_roles, has_name) = (!scope.roles.is_empty(), !definition.name.is_empty());
    let mut reader = Reader::new(node, scope, "a target: a map with keys such as `programs` and `client`")?;
    if let Some((key, _)) = entries(node)?.iter().find(|(key, _)| {
        has_roles
            && (OF_NODES.contains(&&*key.name)
                || ForFaults::KEYS.contains(&&*key.name)
                || key.name == "state")
    }) {
        let text = format!("a description with `roles` has `{}` within each role; move it there", key.name);
        return Err(Complaint::new(text, Some(key.at)));
    }
    reader.optional = match (has_roles, has_name) {
        (false, _) if !super::test::tries_crash_states(node) => &[],
        (false, _) | (true, false) => &["programs", "ready"],
        (true, true) => &["programs", "ready", "name"],
    };
    definition.visit_keys(&mut reader)?;
    let mut keys = SystemKeysOf::default();
    keys.visit_keys(&mut reader)?;
    // These are decoded later, because they refer to the others.
    for key in ["roles", "test", "vary", "state"].into_iter().chain(ForFaults::KEYS) {
        reader.fields.get(key);
    }
    reader.finish(node)?;
    if let Some(supports) = node.child("supports").filter(|_| !definition.has_client()) {
        return Err(supports
            .complain("`client` is missing: `supports` lists its operations; add it, or remove `supports`"));
    }
    Ok((definition, keys))
}

pub(super) fn with_roles(whole: Definition, keys: SystemKeysOf, mut roles: Vec<RoleDefinition>) -> System {
    for role in roles.iter_mut().filter(|role| role.system.is_none()) {
        role.install.clone_from(&keys.install);
    }
    System { whole: Arc::new(whole), roles, keys, ..System::default() }
}

/// Adds the keys of the description `node` that refer to its roles and options: `vary`, `may_lose` and `test`.
pub(super) fn completed(node: &Node, mut system: System, scope: &Scope) -> Result<System, Complaint> {
    if let Some(vary) = node.child("vary") {
        system.variations = super::vary::decode(vary, &system)?;
    }
    node.child("may_lose").map(|it| super::promises::check_may_lose(it, &system)).transpose()?;
    system.test = super::test::decode(node, &system.whole, system.named_roles(), scope)?;
    Ok(system)
}

/// Decodes a map that has the keys of `S` and those of a [`Definition`] that are about nodes.
pub(super) fn with_node_keys<'a, S>(
    node: &'a Node,
    scope: &'a mut Scope,
    expected: &str,
) -> Result<(S, RoleKeys, ForFaults, Definition), Complaint>
where
    S: Section<Reader<'a>, Complaint>,
{
    let (mut section, mut nodes) = (S::default(), Definition::default());
    let mut reader =
        Reader { only: Some(&OF_NODES), optional: &OF_NODES, ..Reader::new(node, scope, expected)? };
    nodes.visit_keys(&mut reader)?;
    reader.only = None;
    section.visit_keys(&mut reader)?;
    let mut keys = RoleKeys::default();
    keys.visit_keys(&mut reader)?;
    let mut for_faults = ForFaults::default();
    for_faults.visit_keys(&mut reader)?;
    reader.finish(node)?;
    Ok((section, keys, for_faults, nodes))
}

/// Decodes a map with fixed keys. `expected` describes the map, for the error if `node` is something else.
pub(super) fn section<'a, S>(node: &'a Node, scope: &'a mut Scope, expected: &str) -> Result<S, Complaint>
where
    S: Section<Reader<'a>, Complaint>,
{
    let mut reader = Reader::new(node, scope, expected)?;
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
    /// The keys to read, if not all.
    only: Option<&'static [&'static str]>,
}

impl<'a> Reader<'a> {
    fn new(node: &'a Node, scope: &'a mut Scope, expected: &str) -> Result<Self, Complaint> {
        Ok(Reader { fields: Fields::of(node, expected)?, scope, missing: None, optional: &[], only: None })
    }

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
        if self.only.is_some_and(|only| !only.contains(&key.name)) {
            return Ok(());
        }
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
