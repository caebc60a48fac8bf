//! Writes the description that a Compose project stands for, as far as `x-squall` can take part in it.

use squall_compose::{self as compose, Condition, Problem, Project, Restart, Service};

use super::role_name;
use super::variables::OVERRIDES;
use crate::Refused;
use crate::yaml::{Complaint, Key, Node, Place, Tree};

/// Keys of a description and of a role that come from Compose's own keys, and what to use instead.
const OF_PROJECT: [(&str, &str); 3] = [("name", "`name`"), ("roles", "`services`"), ("options", "variables")];
const OF_SERVICE: [(&str, &str); 13] = [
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

type Entries = Vec<(Key, Node)>;

/// The places of a description's values in the Compose files. A position in the description has no file, so its line is
/// a number in this list.
#[derive(Debug, Default)]
pub(super) struct Outline(Vec<compose::Place>);

impl Outline {
    /// The description of a project.
    pub fn of(&mut self, project: &Project) -> Result<Node, Problem> {
        let at = self.place(&project.services[0].at);
        let mut top = self.own_keys(project.x_squall.as_ref(), &OF_PROJECT)?;
        let mut roles = Vec::new();
        for service in &project.services {
            let role = self.role(service, project)?;
            roles.push((Key { at: role.at, name: role_name(&service.name) }, role));
        }
        let variables =
            project.variables.iter().map(|it| (&*it.name, it.value.as_deref().unwrap_or_default()));
        let options = variables.chain([(OVERRIDES, "")]).map(|(name, value)| entry(at, name, text(value)));
        top.extend([
            entry(at, "name", text(&project.name)),
            entry(at, "options", Tree::Map(options.collect())),
            entry(at, "roles", Tree::Map(roles)),
        ]);
        Ok(node(at, Tree::Map(top)))
    }

    /// An error of the decoder, at its place in the Compose files.
    pub fn locate(&self, complaint: &Complaint) -> Refused {
        let place = complaint.at().and_then(|at| self.0.get(at.line - 1));
        Refused(
            place.map_or_else(|| complaint.text().to_owned(), |at| at.complain(complaint.text()).to_string()),
        )
    }

    fn role(&mut self, service: &Service, project: &Project) -> Result<Node, Problem> {
        let at = self.place(&service.at);
        let mut keys = self.own_keys(service.x_squall.as_ref(), &OF_SERVICE)?;
        let given = |name: &str| keys.iter().find(|(key, _)| key.name == name).map(|(_, value)| &value.tree);
        let mut awaited = project.services.iter().flat_map(|other| &other.depends_on);
        let once = awaited.any(|it| it.service == service.name && it.condition == Condition::Completed)
            || matches!(given("once"), Some(Tree::Bool(true)));
        let port = service.ports.first().filter(|_| !once && given("ports").is_none());
        let restart = match service.restart {
            Restart::No => "never",
            Restart::Always => "always",
            Restart::OnFailure { .. } => "on-failure",
        };
        keys.retain(|(key, _)| key.name != "once" || !once);
        // The reference comes later, like every text of Compose's.
        keys.extend([entry(at, "image", text("-")), entry(at, "restart", text(restart))]);
        keys.extend(once.then(|| entry(at, "once", Tree::Bool(true))));
        keys.extend(
            (service.replicas > 1).then(|| entry(at, "count", Tree::Number(service.replicas.into()))),
        );
        let ports = port.map(|port| vec![entry(at, "client", Tree::Number((*port).into()))]);
        keys.extend(ports.map(|ports| entry(at, "ports", Tree::Map(ports))));
        Ok(node(at, Tree::Map(keys)))
    }

    /// The keys of an `x-squall`, which must not be among those that Compose has `itself`.
    fn own_keys(&mut self, own: Option<&compose::Node>, itself: &[(&str, &str)]) -> Result<Entries, Problem> {
        let entries = match own.map(|node| (node, &node.tree)) {
            None | Some((_, compose::Tree::Null)) => return Ok(Vec::new()),
            Some((_, compose::Tree::Map(entries))) => entries,
            Some((node, _)) => return Err(node.at.complain("`x-squall` must be a map of squall's keys")),
        };
        for (key, _) in entries {
            if let Some((name, instead)) = itself.iter().find(|(name, _)| *name == key.name) {
                return Err(key
                    .at
                    .complain(format!("`x-squall` cannot have `{name}`; use Compose's {instead}")));
            }
        }
        Ok(self.entries(entries))
    }

    fn entries(&mut self, entries: &[(compose::Key, compose::Node)]) -> Entries {
        let entry = |(key, value): &(compose::Key, compose::Node)| {
            (Key { at: self.place(&key.at), name: key.name.clone() }, self.node(value))
        };
        entries.iter().map(entry).collect()
    }

    fn node(&mut self, from: &compose::Node) -> Node {
        let tree = match &from.tree {
            compose::Tree::Null => Tree::Null,
            compose::Tree::Bool(value) => Tree::Bool(*value),
            compose::Tree::Number(value) => Tree::Number(value.clone()),
            compose::Tree::Text(value) => text(value),
            compose::Tree::List(items) => Tree::List(items.iter().map(|item| self.node(item)).collect()),
            compose::Tree::Map(entries) => Tree::Map(self.entries(entries)),
        };
        Node { at: self.place(&from.at), tree, written: from.written.clone() }
    }

    fn place(&mut self, at: &compose::Place) -> Place {
        self.0.push(at.clone());
        Place { line: self.0.len(), column: 1 }
    }
}

fn node(at: Place, tree: Tree) -> Node {
    Node { at, tree, written: None }
}

fn entry(at: Place, name: &str, tree: Tree) -> (Key, Node) {
    (Key { at, name: name.to_owned() }, node(at, tree))
}

fn text(text: &str) -> Tree {
    Tree::Text(text.to_owned())
}
