//! The registration of a provider.

use std::sync::Arc;
use std::time::Duration;

use serde_json::Value as Json;
use squall_cluster::Provider;

use crate::Refused;

/// A provider that campaigns can name.
#[derive(Clone, Copy, Debug)]
pub struct ProviderKind {
    /// The name used in campaigns and flags.
    pub name: &'static str,
    /// A one-line description of where the nodes run.
    pub summary: &'static str,
    /// The default operation timeout.
    pub op_timeout: Duration,
    /// The option that names the provider's file, if any.
    pub file: Option<FileOption>,
    /// Builds the provider from its options (an object, or null for none) without provisioning anything.
    pub build: fn(&Json) -> Result<Arc<dyn Provider>, Refused>,
}

/// A provider option that holds a path relative to the campaign file. The path may be given in place of the options
/// map, as in `{attach: cluster.yaml}`.
#[derive(Clone, Copy, Debug)]
pub struct FileOption {
    /// The option's name.
    pub name: &'static str,
    /// The default path, if any.
    pub usual: Option<&'static str>,
}
