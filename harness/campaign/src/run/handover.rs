//! What the engine inside a simulation is given: one file in the run's folder, and the secrets that are left out of it.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::Path;

use anyhow::Context as _;
use serde::{Deserialize, Serialize};
use squall_engine::Error;
use squall_targets::declared::internal::System;

use super::shared_start::SharedStart;
use crate::campaign::RunPlan;
use crate::declared::secrets;
use crate::declared::vault::{with_secrets, withhold_secrets};
use crate::internal::Loaded;
use crate::store;

const FILE: &str = "engine.json";
/// The argument with the target's options, if some are secrets. No secret has such a name.
const OPTIONS: &str = "<options>";

/// All that the engine needs. It reads no description, environment or cache, so these cannot change the run.
#[derive(Serialize, Deserialize)]
pub(super) struct Handover {
    pub plan: RunPlan,
    /// `None` for a target without a description.
    pub system: Option<System>,
    pub stop_on_anomaly: bool,
    /// Set if `plan` only starts the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub start: Option<SharedStart>,
}

impl Handover {
    /// Writes the file into `dir`, and returns the engine's arguments: `NAME=VALUE` for each secret of the description
    /// `loaded`.
    pub fn write(&self, dir: &Path, loaded: Option<&Loaded>) -> Result<Vec<OsString>, Error> {
        let mut json =
            serde_json::to_value(self).map_err(|e| Error::Broken(format!("writing {FILE}: {e}")))?;
        let mut hidden = loaded.map(|loaded| loaded.hide_secrets(&mut json["system"])).unwrap_or_default();
        let options = with_secrets(&self.plan.target.options).map_err(|e| Error::Config(e.0))?;
        if options != self.plan.target.options {
            hidden.insert(OPTIONS.to_owned(), options.to_string());
        }
        store::write(&dir.join(FILE), json.to_string().as_bytes())?;
        Ok(hidden.into_iter().map(|(name, value)| format!("{name}={value}").into()).collect())
    }

    /// Reads what [`Handover::write`] has written and returned.
    pub fn read(dir: &Path, args: &[OsString]) -> anyhow::Result<Handover> {
        let context = || format!("{FILE} cannot be read");
        let mut json: serde_json::Value =
            serde_json::from_slice(&std::fs::read(dir.join(FILE)).with_context(context)?)
                .with_context(context)?;
        let pairs = args.iter().filter_map(|arg| arg.to_str()?.split_once('='));
        let hidden: BTreeMap<&str, &str> = pairs.collect();
        secrets::reveal(&mut json["system"], &hidden);
        let mut handover: Handover = serde_json::from_value(json).with_context(context)?;
        if let Some(options) = hidden.get(OPTIONS) {
            handover.plan.target.options = serde_json::from_str(options).with_context(context)?;
            withhold_secrets(&mut handover.plan.target);
        }
        Ok(handover)
    }
}
