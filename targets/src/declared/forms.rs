//! The forms in which a description's values are written.
//!
//! A form is a marker type with a JSON Schema; the decoder has one function per form.

use std::borrow::Cow;
use std::collections::BTreeMap;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde_json::Value as Json;
pub use squall_engine::help::DurationText as Timeout;

use super::definition::OF_NODES;
pub use super::definition::{FirstStart, Probe, RoleOf};
use super::system::Setting;
use super::{Definition, ListOf, SharedOf, Template};

/// A map from names to values of the form `F`.
pub type Map<F> = BTreeMap<String, F>;

// The name of a variant of the enum `T`. A doc comment would replace that of `T` in the schema.
#[derive(Debug, JsonSchema)]
#[schemars(transparent)]
pub struct Word<T>(T);

/// A list, or a single item.
#[derive(Debug, JsonSchema)]
#[schemars(untagged)]
pub enum OneOrMore<F> {
    More(#[schemars(length(min = 1))] Vec<F>),
    One(F),
}

/// A single value, used as a string.
#[derive(Debug, JsonSchema)]
#[schemars(untagged)]
pub enum Text {
    String(String),
    Number(f64),
    Bool(bool),
}

/// A port number.
#[derive(Debug, JsonSchema)]
pub struct PortNumber(#[schemars(range(min = 1, max = 65535))] pub u32);

/// A port by number or by its name in `ports`.
#[derive(Debug, JsonSchema)]
#[schemars(untagged)]
pub enum Port {
    Number(PortNumber),
    Name(String),
}

/// A list of arguments, or a shell command line.
#[derive(Debug, JsonSchema)]
#[schemars(untagged)]
pub enum Command {
    Arguments(Vec<Text>),
    Shell(String),
}

/// A consistency model, or a map from `default` and `option=value` to models.
#[derive(Debug, JsonSchema)]
#[schemars(untagged, rename = "Promises")]
pub enum Models {
    Always(String),
    ByOption(Map<String>),
}

/// A group of nodes, or a list of node names.
#[derive(Debug, JsonSchema)]
#[schemars(untagged, rename = "On")]
pub enum Nodes {
    Group(#[schemars(extend("enum" = ["all", "first", "rest"]))] String),
    Names(Vec<String>),
}

/// Nodes, or the placeholder of an option whose value is `all`, `first`, `rest` or `none`.
#[derive(Debug, JsonSchema)]
#[schemars(untagged)]
pub enum Placement {
    Fixed(Nodes),
    ByOption(#[schemars(pattern(r"^\{option\..+\}$"))] String),
}

/// What a hunt may vary.
#[derive(Debug, JsonSchema)]
#[schemars(deny_unknown_fields)]
#[non_exhaustive]
pub struct Vary {
    /// The sizes of a cluster; by default 1, 3 and 5.
    pub nodes: Option<OneOrMore<NodeCount>>,
    /// Options and their values. Every run uses one of the values.
    pub options: Option<Map<OneOrMore<Text>>>,
    /// Options of workloads and their values, by workload.
    pub workloads: Option<Map<Map<OneOrMore<Text>>>>,
    /// Faults and workloads under which the system promises nothing, or such lists under `always` and `option=value`.
    pub leave_out: Option<LeaveOut>,
    /// How long the cluster may take to start in a hunt; by default 30 s.
    pub ready_limit: Option<Timeout>,
    /// How long clients run before a hunt's first fault; by default 500 ms.
    pub warm_up: Option<Timeout>,
    /// How long an operation may take in a hunt; by default 2 s.
    pub op_timeout: Option<Timeout>,
    /// How long the cluster may take to serve after healing in a hunt; by default 60 s.
    pub recovery_limit: Option<Timeout>,
}

/// A role, or the name of a system that runs on one node.
#[derive(Debug, JsonSchema)]
#[schemars(untagged)]
pub enum RoleOrSystem {
    System(String),
    Role(WholeRole),
}

/// The keys of [`RoleOf`], and those of a [`Definition`] that are about nodes.
#[derive(Debug)]
pub struct WholeRole;

impl JsonSchema for WholeRole {
    fn schema_name() -> Cow<'static, str> {
        RoleOf::schema_name()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let (mut role, definition) = (RoleOf::json_schema(generator), Definition::json_schema(generator));
        if let Some(Json::Object(keys)) = role.get_mut("properties") {
            keys.extend(
                OF_NODES.map(|key| (key.to_owned(), definition.as_value()["properties"][key].clone())),
            );
        }
        let role = super::keys::with_keys(role, &super::for_faults::ForFaults::json_schema(generator));
        super::keys::with_keys(role, &super::extensible::role_key_schemas(generator))
    }
}

impl JsonSchema for Setting {
    fn schema_name() -> Cow<'static, str> {
        "Setting".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "description": "A single value. Options of a built-in target can also be lists and maps.",
            "type": ["string", "number", "boolean", "array", "object"],
        })
    }
}

/// A number of nodes.
#[derive(Debug, JsonSchema)]
pub struct NodeCount(#[schemars(range(min = 1, max = 99))] pub u32);

/// Names, or a map from conditions to names.
#[derive(Debug, JsonSchema)]
#[schemars(untagged)]
pub enum LeaveOut {
    Always(OneOrMore<String>),
    ByOption(Map<OneOrMore<String>>),
}

impl JsonSchema for Template {
    fn schema_name() -> Cow<'static, str> {
        Text::schema_name()
    }

    fn schema_id() -> Cow<'static, str> {
        Text::schema_id()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        Text::json_schema(generator)
    }
}

/// Defines forms that have the schema of another form but are decoded differently.
macro_rules! written_as {
    ($($name:ident: $schema:ty,)*) => {$(
        #[derive(Debug, JsonSchema)]
        #[schemars(transparent)]
        pub struct $name(pub $schema);
    )*};
}

written_as! {
    DataPath: Text,
    Files: Map<Text>,
    LeaderProbe: Probe,
    Lists: Map<ListOf>,
    MemberCommand: Command,
    Options: Map<Text>,
    Ports: Map<PortNumber>,
    RefusedFaults: Map<Text>,
    RoleName: Text,
    Root: Text,
    Separator: Text,
    SharedItems: Map<SharedOf>,
    Signal: Text,
    Volume: Text,
}
