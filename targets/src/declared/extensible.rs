//! The keys of the whole system and of a role that travel as one value, from the description through the stored system to the engine.
//!
//! A new key belongs here, because [`super::Definition`] is released and cannot grow. It needs its line below, and a field in the
//! engine's [`SystemKeys`] or [`RoleKeys`]. Reading, the schema, Compose's `x-squall`, storing and `replay`'s comparison follow.

use serde::{Deserialize, Serialize};
use squall_engine::described::{Restart, RoleKeys, SystemKeys};
use squall_engine::vary::TargetVariations;
use squall_facts::faults::CRASHES;

use super::forms::Word;
use super::keys::{keys_of, section};
use super::may_lose::{Losses, MayLoseOf};
use super::part::Part;
use super::template::Template;

section! {
    /// The keys of the whole system, as they are written.
    #[derive(Clone, Debug, Default, Serialize, Deserialize)]
    pub struct SystemKeysOf as "SystemKeys" {
        /// Commands that install the system; shown if something is missing.
        pub install: Option<Template> => optional Template,
        /// The age of the writes that a crash may take, such as `2s` or `any`. The rest must be a consistent prefix.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub may_lose: Option<MayLoseOf> => optional Losses,
    }
}

impl SystemKeysOf {
    /// What they mean with the options of `front`.
    pub(super) fn resolve(&self, front: &Part, variations: &TargetVariations) -> SystemKeys {
        let options = serde_json::json!(front.options);
        SystemKeys {
            leaves_out_crashes: ["kill", CRASHES].iter().any(|name| variations.leaves_out(name, &options)),
            leaves_out_stops: ["kill", "stop"].iter().any(|name| variations.leaves_out(name, &options)),
            may_lose: self.may_lose.as_ref().and_then(|it| it.with(front)),
            tries_crash_states: front.test.as_ref().is_some_and(|test| test.write.is_some()),
        }
    }
}

keys_of! {
    RoleKeys, with the schemas in role_key_schemas {
        /// When a program that has exited is started again.
        restart: Restart => Word<Restart>,
        /// Whether its nodes, by default two, run with one identity: partitions separate them, and they may fail in any way.
        twins: bool => bool,
    }
}
