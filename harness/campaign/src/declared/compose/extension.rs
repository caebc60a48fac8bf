//! The `x-squall` keys of a Compose file, which are keys of a description and of its roles.

use squall_compose::{self as compose, Problem};

use crate::Refused;
use crate::yaml::{Complaint, Key, Node, Place, Tree};

/// Keys of a description and of a role that come from Compose's own keys, and what to use instead.
pub(super) const OF_PROJECT: [(&str, &str); 3] =
    [("name", "`name`"), ("roles", "`services`"), ("options", "variables")];
pub(super) const OF_SERVICE: [(&str, &str); 13] = [
    ("image", "`image`"),
    ("system", "`image`"),
    ("count", "`deploy.replicas`"),
    ("command", "`command`"),
    ("programs", "`command`"),
    ("entrypoint", "`entrypoint`"),
    ("env", "`environment`"),
    ("user", "`user`"),
    ("working_dir", "`working_dir`"),
    ("stop_signal", "`stop_signal`"),
    ("volumes", "`volumes`"),
    ("depends_on", "`depends_on`"),
    ("restart", "`restart`"),
];

/// One `x-squall`, for the decoders of descriptions. An absent one is an empty map.
pub(super) struct Extension {
    pub node: Node,
    /// Where its keys and values are. The decoders' positions have no file, and merged keys may come from several.
    places: Vec<compose::Place>,
    /// Where its service is.
    owner: compose::Place,
}

impl Extension {
    /// Fails if `written` has a key that Compose has `itself`.
    pub fn of(
        written: Option<&compose::Node>,
        owner: &compose::Place,
        itself: &[(&str, &str)],
    ) -> Result<Self, Refused> {
        let refused = |problem: Problem| Refused(problem.to_string());
        let entries = match written.map(|node| (node, &node.tree)) {
            None | Some((_, compose::Tree::Null)) => &[][..],
            Some((_, compose::Tree::Map(entries))) => entries,
            Some((node, _)) => {
                return Err(refused(node.at.complain("`x-squall` must be a map of squall's keys")));
            }
        };
        for (key, _) in entries {
            if let Some((name, instead)) = itself.iter().find(|(name, _)| *name == key.name) {
                let text = format!("`x-squall` cannot have `{name}`; use Compose's {instead}");
                return Err(refused(key.at.complain(text)));
            }
        }
        let mut places = Vec::new();
        let tree = Tree::Map(convert_entries(entries, &mut places));
        let at = place(written.map_or(owner, |node| &node.at), &mut places);
        Ok(Extension { node: Node { at, tree, written: None }, places, owner: owner.clone() })
    }

    /// An error of a decoder, at its place in the Compose files.
    pub fn locate(&self, complaint: &Complaint) -> Refused {
        let is_meant =
            |at: &&compose::Place| complaint.at() == Some(Place { line: at.line, column: at.column });
        let at = self.places.iter().find(is_meant).unwrap_or(&self.owner);
        Refused(at.complain(complaint.text()).to_string())
    }
}

fn place(at: &compose::Place, seen: &mut Vec<compose::Place>) -> Place {
    seen.push(at.clone());
    Place { line: at.line, column: at.column }
}

fn convert_entries(
    entries: &[(compose::Key, compose::Node)],
    seen: &mut Vec<compose::Place>,
) -> Vec<(Key, Node)> {
    let entry = |(key, value): &(compose::Key, compose::Node)| {
        (Key { at: place(&key.at, seen), name: key.name.clone() }, convert(value, seen))
    };
    entries.iter().map(entry).collect()
}

fn convert(from: &compose::Node, seen: &mut Vec<compose::Place>) -> Node {
    let tree = match &from.tree {
        compose::Tree::Null => Tree::Null,
        compose::Tree::Bool(value) => Tree::Bool(*value),
        compose::Tree::Number(value) => Tree::Number(value.clone()),
        compose::Tree::Text(value) => Tree::Text(value.clone()),
        compose::Tree::List(items) => Tree::List(items.iter().map(|item| convert(item, seen)).collect()),
        compose::Tree::Map(entries) => Tree::Map(convert_entries(entries, seen)),
    };
    Node { at: place(&from.at, seen), tree, written: from.written.clone() }
}
