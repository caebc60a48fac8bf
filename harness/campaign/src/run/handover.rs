//! What the engine inside a simulation is given: one file in the run's folder, and in its environment the secrets that are left
//! out of that. Unlike its arguments, other users cannot read a process's environment.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::Path;

use anyhow::Context as _;
use serde::{Deserialize, Serialize};
use squall_engine::Error;
use squall_targets::declared::internal::System;

use super::shared_start::SharedStart;
use crate::campaign::RunPlan;
use crate::declared::secrets::{with_secrets, withhold_secrets};
use crate::internal::Loaded;
use crate::store;

const FILE: &str = "engine.json";
/// The start of the names of the variables with secrets. Each holds `NAME=VALUE`.
const VARIABLE: &str = "SQUALL_WITHHELD_";
/// The names of the target's options, if some are secrets, and of the variables of the user's toolchains. No secret has such a name.
const OPTIONS: &str = "<options>";
const TOOLCHAIN: &str = "/system/test/toolchain";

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
    /// Writes the file into `dir`, and returns the engine's variables, with the secrets of the description `loaded`.
    pub fn write(&self, dir: &Path, loaded: Option<&Loaded>) -> Result<Vec<(OsString, OsString)>, Error> {
        let mut json =
            serde_json::to_value(self).map_err(|e| Error::Broken(format!("writing {FILE}: {e}")))?;
        let toolchain = json.pointer_mut(TOOLCHAIN).map(serde_json::Value::take);
        let mut hidden = loaded.map(|loaded| loaded.hide_secrets(&mut json["system"])).unwrap_or_default();
        hidden.extend(toolchain.map(|variables| (TOOLCHAIN.to_owned(), variables.to_string())));
        let options = with_secrets(&self.plan.target.options).map_err(|e| Error::Config(e.0))?;
        if options != self.plan.target.options {
            hidden.insert(OPTIONS.to_owned(), options.to_string());
        }
        store::write(&dir.join(FILE), json.to_string().as_bytes())?;
        Ok(hidden
            .iter()
            .enumerate()
            .map(|(at, (name, value))| (format!("{VARIABLE}{at}").into(), format!("{name}={value}").into()))
            .collect())
    }

    /// Reads what [`Handover::write`] has written and returned.
    pub fn read(dir: &Path) -> anyhow::Result<Handover> {
        let context = || format!("{FILE} cannot be read");
        let mut json: serde_json::Value =
            serde_json::from_slice(&std::fs::read(dir.join(FILE)).with_context(context)?)
                .with_context(context)?;
        let variables = Vec::from_iter((0..).map_while(|at| std::env::var(format!("{VARIABLE}{at}")).ok()));
        let hidden: BTreeMap<&str, &str> = variables.iter().filter_map(|it| it.split_once('=')).collect();
        squall_secrets::placeholders::reveal(&mut json["system"], &hidden);
        if let Some((place, toolchain)) = json.pointer_mut(TOOLCHAIN).zip(hidden.get(TOOLCHAIN)) {
            *place = serde_json::from_str(toolchain).with_context(context)?;
        }
        let mut handover: Handover = serde_json::from_value(json).with_context(context)?;
        if let Some(options) = hidden.get(OPTIONS) {
            handover.plan.target.options = serde_json::from_str(options).with_context(context)?;
            withhold_secrets(&mut handover.plan.target);
        }
        Ok(handover)
    }
}
