//! The `overrides` key: different settings for selected combinations.

use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;
use squall_engine::units;

use super::{Concurrency, Expect, Liveness, MAX_NODES, Rate, Select, Timing};
use crate::forms;
use crate::yaml::{Complaint, Fields, Node, duration, positive_duration, whole, word};

/// Settings that replace the campaign's for the selected combinations.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Override {
    /// The combinations that the override applies to.
    #[serde(flatten)]
    pub of: Select,
    /// The replacement settings.
    pub set: Settings,
}

/// Keys that mean what the campaign's keys of these names mean.
#[derive(Clone, Debug, Default, PartialEq, Serialize, JsonSchema)]
#[schemars(deny_unknown_fields, extend("minProperties" = 1))]
#[allow(missing_docs, reason = "each means what the campaign's key of this name means")]
pub struct Settings {
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<u32>", range(min = 1, max = 99))]
    pub nodes: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<forms::Concurrency>")]
    pub concurrency: Option<Concurrency>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<forms::Rate>")]
    pub rate: Option<Rate>,
    #[serde(with = "units::duration::option", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<forms::Duration>")]
    pub warm_up: Option<Duration>,
    #[serde(with = "units::duration::option", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<forms::Duration>")]
    pub time_limit: Option<Duration>,
    #[serde(with = "units::duration::option", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<forms::Duration>")]
    pub recovery_limit: Option<Duration>,
    #[serde(with = "units::duration::option", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<forms::Duration>")]
    pub ready_limit: Option<Duration>,
    #[serde(with = "units::duration::option", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<forms::Duration>")]
    pub op_timeout: Option<Duration>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<forms::Timing>")]
    pub timing: Option<Timing>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<forms::Expect>")]
    pub expect: Option<Expect>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<forms::Liveness>")]
    pub liveness: Option<Liveness>,
}

impl Override {
    pub(super) fn decode(node: &Node) -> Result<Override, Complaint> {
        let mut fields = Fields::of(node, "a map such as `{target: etcd, set: {rate: 100}}`")?;
        let of = Select::read(&mut fields)?;
        let set = fields.get("set").map(Settings::decode).transpose()?;
        fields.finish()?;
        if of == Select::default() {
            let text = "an override must name a target, workload or faults; put settings for all runs at the top level";
            return Err(node.complain(text));
        }
        let set = set.ok_or_else(|| node.complain("expected `set` with the settings to override"))?;
        Ok(Override { of, set })
    }
}

impl Settings {
    fn decode(node: &Node) -> Result<Settings, Complaint> {
        let mut fields = Fields::of(node, "a map such as `{time_limit: 5min, rate: 100}`")?;
        let (f, mut s) = (&mut fields, Settings::default());
        f.set("nodes", &mut s.nodes, |n| Ok(Some(whole(n, 1, MAX_NODES as u64)? as u32)))?;
        f.set("concurrency", &mut s.concurrency, |n| Concurrency::decode(n).map(Some))?;
        f.set("rate", &mut s.rate, |n| Rate::decode(n).map(Some))?;
        f.set("warm_up", &mut s.warm_up, |n| duration(n).map(Some))?;
        f.set("time_limit", &mut s.time_limit, |n| positive_duration(n).map(Some))?;
        f.set("recovery_limit", &mut s.recovery_limit, |n| positive_duration(n).map(Some))?;
        f.set("ready_limit", &mut s.ready_limit, |n| positive_duration(n).map(Some))?;
        f.set("op_timeout", &mut s.op_timeout, |n| positive_duration(n).map(Some))?;
        f.set("timing", &mut s.timing, |n| Timing::decode(n).map(Some))?;
        f.set("expect", &mut s.expect, |n| Expect::decode(n).map(Some))?;
        f.set("liveness", &mut s.liveness, |n| {
            word(n, &[("fail", Some(Liveness::Fail)), ("warn", Some(Liveness::Warn))])
        })?;
        fields.finish()?;
        if s == Settings::default() {
            return Err(node.complain("`set` must contain at least one setting"));
        }
        Ok(s)
    }
}
