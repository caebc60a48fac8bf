//! What the user fixed, and what is left for a hunt to draw.

use std::collections::BTreeSet;

use squall_campaign::campaign::{Campaign, Source};
use squall_campaign::yaml;

/// The keys of a campaign that a hunt can draw, and `options` for the unset options of targets and workloads.
const DRAWN: [&str; 10] = [
    "workloads",
    "faults",
    "nodes",
    "options",
    "warm_up",
    "time_limit",
    "rate",
    "concurrency",
    "timing",
    "lanes",
];
/// A campaign file with one of these keys describes a particular test, whose defaults are as deliberate as its keys.
const TEST: [&str; 5] = ["workloads", "faults", "schedule", "exclude", "overrides"];

/// The keys of a campaign that the user set.
#[derive(Clone, Debug, Default)]
pub struct Fixed {
    keys: BTreeSet<String>,
    is_test: bool,
    everything: bool,
}

impl Fixed {
    /// What the campaign's file fixes; nothing if it has no file.
    pub fn of(campaign: &Campaign) -> Fixed {
        let parse = |s: &Source| yaml::to_json(Source { name: s.name.clone(), text: s.text.clone() }).ok();
        let file = campaign.source.as_deref().and_then(parse).unwrap_or_default();
        let keys: BTreeSet<String> =
            file.as_object().into_iter().flat_map(|map| map.keys().cloned()).collect();
        Fixed { is_test: TEST.iter().any(|key| keys.contains(*key)), keys, everything: false }
    }

    /// Only the seed varies.
    pub fn everything() -> Fixed {
        Fixed { everything: true, ..Fixed::default() }
    }

    /// Also fixes this key of the campaign, because a flag set it.
    #[must_use]
    pub fn with(mut self, key: &str) -> Fixed {
        self.keys.insert(key.to_owned());
        self
    }

    pub(super) fn is_everything(&self) -> bool {
        self.everything
    }

    pub(super) fn names(&self, key: &str) -> bool {
        self.keys.contains(key)
    }

    pub(super) fn is_open(&self, key: &str) -> bool {
        !self.everything && !self.is_test && !self.names(key)
    }

    pub(super) fn open(&self) -> Open {
        Open(DRAWN.into_iter().filter(|key| self.is_open(key)).collect())
    }
}

/// The keys that a hunt draws.
#[derive(Clone, Debug, Default, serde::Serialize)]
pub(super) struct Open(BTreeSet<&'static str>);

impl Open {
    pub fn has(&self, key: &str) -> bool {
        self.0.contains(key)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
