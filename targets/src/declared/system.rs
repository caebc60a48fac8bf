//! The model of a described system. Plain descriptions, roles, shipped systems, images and Compose files are all read
//! into it, once. It is plain data, so it can be stored with a run and given to an engine in another process.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use squall_cluster::container::MountSource;
use squall_cluster::network::Networking;
use squall_engine::Error;
use squall_engine::described::RoleKeys;
use squall_engine::vary::TargetVariations;

use super::commands::TestOf;
use super::definition::{Definition, StepOf};
use super::extensible::SystemKeysOf;
use super::for_faults::ForFaults;
use super::image::ImageOf;
use super::role_images;
use super::state::StateOf;
use super::target::Declared;
use super::template::Template;

/// All that a description says.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct System {
    /// The keys that are not about nodes, such as the name, the options and the client.
    pub whole: Arc<Definition>,
    /// At least one. The role that clients connect to is the first, and those with `once` are the last. Their
    /// dependencies have no cycle.
    pub roles: Vec<RoleDefinition>,
    #[serde(flatten)]
    pub keys: SystemKeysOf,
    pub test: Option<TestOf>,
    /// What a hunt may vary.
    pub variations: TargetVariations,
    /// Whether the options went into the texts when they were read, as Compose's variables do. Other options then need
    /// another reading.
    pub options_are_applied: bool,
}

/// A group of nodes that run the same programs.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct RoleDefinition {
    /// Empty for the only role of a plain description, whose nodes the campaign counts and the provider names.
    pub name: String,
    /// The number of nodes of a named role.
    pub count: usize,
    /// What runs on its nodes. It has no client.
    pub definition: Arc<Definition>,
    /// The name of the shipped system or built-in target that it runs.
    pub system: Option<String>,
    /// The options of that system. Any other role has those of the whole description.
    pub system_options: BTreeMap<String, Setting>,
    /// How to install what it needs.
    pub install: Option<Template>,
    pub depends_on: Vec<String>,
    /// Roles that must have been started before this one, but need not be ready.
    pub after: Vec<String>,
    /// Whether its program runs to its end while the cluster starts.
    pub once: bool,
    /// More names of its nodes.
    pub aliases: Vec<String>,
    /// The networks of each of its nodes, if it is a service of a Compose file.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub networking: Vec<Networking>,
    pub image: Option<Arc<ImageOf>>,
    pub jobs: Vec<StepOf>,
    #[serde(flatten)]
    pub keys: RoleKeys,
    #[serde(flatten)]
    pub for_faults: ForFaults,
    /// How often `restart` applies in a row.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_restarts: Option<u32>,
    /// What replaces the usual time that its programs get to end after their stop signal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stop_grace: Option<std::time::Duration>,
    /// Ports of `localhost` on the clients' host, each with the port of the role's first node that it leads to.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub published: Vec<(u16, u16)>,
    /// Whether it may turn out to be a set-up, by ending with code 0 before any fault.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_finish: bool,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub state: Vec<StateOf>,
}

/// The value of an option of a role's `system`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Setting {
    Text(Template),
    /// A number or a boolean.
    Plain(Json),
    List(Vec<Setting>),
    Map(BTreeMap<String, Setting>),
}

impl Setting {
    /// With its placeholders filled in. If `typed`, a placeholder that stands alone may give a number or a boolean.
    pub(super) fn render(&self, values: &BTreeMap<String, String>, typed: bool) -> Json {
        match self {
            Setting::Text(template) => {
                let text = template.render(values);
                let value = serde_json::from_str::<Json>(&text).ok();
                let is_typed = |value: &Json| value.is_number() || value.is_boolean();
                value
                    .filter(|value| typed && template.is_placeholder() && is_typed(value))
                    .unwrap_or(text.into())
            }
            Setting::Plain(value) => value.clone(),
            Setting::List(items) => items.iter().map(|item| item.render(values, false)).collect(),
            Setting::Map(entries) => {
                entries.iter().map(|(name, value)| (name.clone(), value.render(values, typed))).collect()
            }
        }
    }
}

impl RoleDefinition {
    /// A role of `whole` that runs what the keys about nodes in `nodes` say.
    pub fn of(whole: &Definition, nodes: Definition) -> RoleDefinition {
        RoleDefinition { definition: Arc::new(nodes.within(whole)), ..RoleDefinition::default() }
    }
}

impl System {
    /// The system of a description without `roles`.
    pub fn plain(definition: Definition, keys: SystemKeysOf) -> System {
        let whole = definition.clone().without_nodes();
        let role = RoleDefinition { install: keys.install.clone(), ..RoleDefinition::of(&whole, definition) };
        System { whole: Arc::new(whole), roles: vec![role], keys, ..System::default() }
    }

    /// The keys at the top of its description.
    pub fn definition(&self) -> Arc<Definition> {
        match self.named_roles() {
            [] => Arc::new(self.roles[0].definition.with_keys_of(&self.whole)),
            _ => self.whole.clone(),
        }
    }

    /// Its roles, unless it is a plain description.
    pub fn named_roles(&self) -> &[RoleDefinition] {
        if self.roles.iter().any(|role| role.name.is_empty()) { &[] } else { &self.roles }
    }

    /// A target for one run, with these options: an object, or null for the defaults.
    pub fn target(&self, options: &Json) -> Result<Declared, Error> {
        // The options may choose the images, so each target obtains its own.
        let mut system = self.clone();
        for image in system.roles.iter_mut().filter_map(|role| role.image.as_mut()) {
            *image = Arc::new(ImageOf::clone(image));
        }
        Declared::of(system, options)
    }

    /// Brings the images of a target to this machine, and returns its system with what they say.
    pub async fn with_images(target: &Declared) -> Result<&System, Error> {
        role_images::obtain(&target.system.roles, &target.front).await?;
        Ok(&target.system)
    }

    /// A copy in which `moved` has replaced each path of this machine. The contents of Compose's secrets and configs are
    /// left out.
    pub fn portable(&self, moved: &dyn Fn(&Path) -> PathBuf) -> System {
        let mut system = self.clone();
        let definitions = system.roles.iter_mut().map(|role| &mut role.definition).chain([&mut system.whole]);
        for definition in definitions.map(Arc::make_mut) {
            definition.dir = moved(&definition.dir);
            definition.root = definition.root.as_deref().map(moved);
        }
        for image in system.roles.iter_mut().filter_map(|role| role.image.as_mut()).map(Arc::make_mut) {
            if let Some(build) = &mut image.build {
                build.context = moved(&build.context);
                build.dockerfile = build.dockerfile.as_deref().map(moved);
            }
            for mount in &mut image.mounts {
                match &mut mount.source {
                    MountSource::Machine(path) => *path = moved(path),
                    MountSource::Text(contents) => contents.clear(),
                    MountSource::Volume(_) | MountSource::Shared { .. } | MountSource::Empty => {}
                }
            }
        }
        system
    }
}
