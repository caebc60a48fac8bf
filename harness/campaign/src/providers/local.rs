//! The provider `local`: namespaces on this machine.

use std::sync::Arc;
use std::time::Duration;

use serde_json::Value as Json;
use squall_local::LocalProvider;

use super::ProviderKind;
use crate::Refused;
use crate::campaign::date::{self, START_TIME};

pub(super) const LOCAL: ProviderKind = ProviderKind {
    name: "local",
    summary: "namespaces on this machine",
    op_timeout: Duration::from_secs(2),
    file: None,
    build: |options| {
        match options[START_TIME].as_str().filter(|_| options.as_object().is_some_and(|all| all.len() == 1)) {
            Some(time) => _ = date::parse(time).map_err(Refused)?,
            None => no_options("local", options)?,
        }
        Ok(Arc::new(LocalProvider::new()))
    },
};

pub(super) fn no_options(name: &str, options: &Json) -> Result<(), Refused> {
    match options {
        Json::Null => Ok(()),
        _ => Err(Refused(format!("the provider `{name}` has no options"))),
    }
}
