//! The provider `simulated`: nodes, clients and squall's engine in virtual time.

use std::sync::Arc;
use std::time::Duration;

use squall_simulated::{PROVIDER, Simulated};

use super::ProviderKind;
use super::local::no_options;

pub(super) const SIMULATED: ProviderKind = ProviderKind {
    name: PROVIDER,
    summary: "a simulation in virtual time: the same seed gives the same run",
    op_timeout: Duration::from_secs(2),
    file: None,
    build: |options| {
        no_options(PROVIDER, options)?;
        Ok(Arc::new(Simulated))
    },
};
