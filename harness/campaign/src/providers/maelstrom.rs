//! The provider `maelstrom`: processes on this machine that speak over a simulated network.

use std::sync::Arc;
use std::time::Duration;

use serde::Deserialize;
use squall_engine::protocol::options;
use squall_maelstrom::{PROVIDER, Processes};

use super::ProviderKind;
use crate::Refused;

pub(crate) const MAELSTROM: ProviderKind = ProviderKind {
    name: PROVIDER,
    summary: "processes on this machine that speak over a simulated network",
    op_timeout: Duration::from_secs(5),
    file: None,
    build: |given| {
        let Options { names } = options(PROVIDER, given).map_err(|e| Refused(e.to_string()))?;
        Ok(Arc::new(Processes { names }))
    },
};

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct Options {
    /// The node names.
    names: Vec<String>,
}
