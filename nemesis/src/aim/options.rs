//! The aim of a fault as it is written, and the schemas that show it among the fault's options.

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value as Json};
use squall_engine::Error;
use squall_engine::protocol::option_value;

/// Roles, nodes and `clients`, by name.
#[derive(Clone, Debug, Deserialize)]
#[serde(untagged, expecting = "expected a role or node, or a list of them")]
pub(super) enum Selector {
    One(String),
    Several(Vec<String>),
}

impl Selector {
    pub fn names(&self) -> &[String] {
        match self {
            Selector::One(name) => std::slice::from_ref(name),
            Selector::Several(names) => names,
        }
    }
}

#[derive(Clone, Debug, Deserialize)]
#[serde(untagged, expecting = "expected a port from 1 to 65535, or its name")]
pub(super) enum Port {
    Number(std::num::NonZeroU16),
    Name(String),
}

/// The aim of a fault. Without any of these options, the fault chooses among all nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Aim {
    pub(super) on: Option<Selector>,
    pub(super) program: Option<String>,
    pub(super) between: Option<Vec<Selector>>,
    pub(super) from: Option<Selector>,
    pub(super) to: Option<Selector>,
    pub(super) port: Option<Port>,
    pub(super) groups: Option<Vec<Selector>>,
    pub(super) from_others: Option<bool>,
}

impl Aim {
    /// Splits the options of `fault` into those of `keys`, which aim it, and the others.
    pub fn split(fault: &str, keys: &[&str], given: &Json) -> Result<(Aim, Json), Error> {
        let Some(given) = given.as_object() else { return Ok((Aim::default(), given.clone())) };
        let (own, others): (Map<_, _>, Map<_, _>) =
            given.clone().into_iter().partition(|(key, _)| keys.contains(&key.as_str()));
        let wrong = |text: &str| Error::Config(format!("options of `{fault}`: {text}"));
        macro_rules! read {
            ($key:literal) => {
                own.get($key).map(option_value).transpose().map_err(|e| wrong(&format!("`{}`: {e}", $key)))?
            };
        }
        let aim = Aim {
            on: read!("on"),
            program: read!("program"),
            between: read!("between"),
            from: read!("from"),
            to: read!("to"),
            port: read!("port"),
            groups: read!("groups"),
            from_others: read!("from_others"),
        };
        let ways = [
            aim.on.is_some(),
            aim.between.is_some(),
            aim.from.is_some() || aim.to.is_some(),
            aim.groups.is_some(),
        ];
        if ways.into_iter().filter(|used| *used).count() > 1 {
            return Err(wrong("use only one of `on`, `between`, `from` with `to`, and `groups`"));
        } else if aim.between.as_ref().is_some_and(|sides| sides.len() != 2) {
            return Err(wrong("`between` needs two sides, such as `[app, db]`"));
        } else if aim.groups.as_ref().is_some_and(|groups| groups.len() < 2) {
            return Err(wrong("`groups` needs at least two groups, such as `[[app, db1], [db2, db3]]`"));
        } else if aim.from_others.is_some() && aim.on.is_none() {
            return Err(wrong("`from_others` is about the nodes outside `on`; add `on`, or remove it"));
        }
        Ok((aim, if others.is_empty() { Json::Null } else { others.into() }))
    }

    /// Whether it names links instead of nodes.
    pub fn names_links(&self) -> bool {
        self.between.is_some() || self.from.is_some() || self.to.is_some() || self.groups.is_some()
    }
}

/// The options `F` of a fault that affects nodes.
#[derive(JsonSchema)]
#[allow(dead_code, reason = "only its schema is used")]
pub(crate) struct OnNodes<F> {
    #[schemars(flatten)]
    options: F,
    /// Roles or nodes to which the fault is limited.
    on: Option<Vec<String>>,
}

/// Those of a fault that can also end one program.
#[derive(JsonSchema)]
#[allow(dead_code, reason = "only its schema is used")]
pub(crate) struct OnProgram<F> {
    #[schemars(flatten)]
    options: OnNodes<F>,
    /// The only program of the nodes to end.
    program: Option<String>,
}

/// Those of a fault that affects links.
#[derive(JsonSchema)]
#[allow(dead_code, reason = "only its schema is used")]
pub(crate) struct OnLinks<F> {
    #[schemars(flatten)]
    options: OnNodes<F>,
    /// Two sides of roles, nodes or `clients`; affects the links between them in both directions.
    between: Option<Vec<Json>>,
    /// Affects only what these roles, nodes or `clients` send.
    from: Option<Vec<String>>,
    /// Affects only what is sent to these roles, nodes or `clients`.
    to: Option<Vec<String>>,
    /// Affects only packets from or to this port, given by number or name.
    port: Option<String>,
}

/// Those of a partition.
#[derive(JsonSchema)]
#[allow(dead_code, reason = "only its schema is used")]
pub(crate) struct OnPartition<F> {
    #[schemars(flatten)]
    options: OnLinks<F>,
    /// Groups of roles, nodes or `clients` that are cut from each other.
    groups: Option<Vec<Json>>,
    /// Draws a shape among the nodes of `on`, and puts all other nodes on its second side.
    from_others: Option<bool>,
}
