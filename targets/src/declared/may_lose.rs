//! The key `may_lose`: the promise of a store that may lose its latest writes in a crash.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_engine::losses::MayLose;

use super::forms::{Text, Word};
use super::keys::section;
use super::part::Part;

/// A duration or `any`, or a map.
#[derive(Debug, JsonSchema)]
#[schemars(untagged, rename = "MayLose")]
pub enum Losses {
    Within(Age),
    Map(MayLoseOf),
}

/// A duration, or `any`.
#[derive(Debug, JsonSchema)]
pub struct Age(pub String);

/// The least that makes a store lose writes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum LostBy {
    /// It writes before it answers, but does not flush.
    #[default]
    PowerLoss,
    /// It keeps writes in its own memory for a while.
    Kill,
}

section! {
    /// Which writes a crash may take. The store must still open as it was at one moment before the crash.
    #[derive(Clone, Debug, Default, Serialize, Deserialize)]
    #[non_exhaustive]
    pub struct MayLoseOf as "Losses" {
        /// The greatest age of a lost write, or `any`.
        pub within: Option<Duration> => required Age,
        /// The least that loses writes; `power-loss` by default.
        pub by: LostBy => optional Word<LostBy>,
        /// `option=value`, if nothing may be lost with other values.
        pub when: Option<String> => optional Text,
    }
}

impl MayLoseOf {
    /// The promise with the options of this part.
    pub(super) fn with(&self, part: &Part) -> Option<MayLose> {
        let applies = self
            .when
            .as_ref()
            .and_then(|when| when.split_once('='))
            .is_none_or(|(option, value)| part.has_option(option, value));
        applies.then_some(MayLose { within: self.within, by_kill: self.by == LostBy::Kill })
    }
}
