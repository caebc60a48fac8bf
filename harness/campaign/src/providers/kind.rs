//! The registration of a provider.

use std::sync::Arc;
use std::time::Duration;

use serde_json::Value as Json;
use squall_cluster::Provider;

use crate::Refused;

/// A provider that campaigns can name.
#[derive(Clone, Copy, Debug)]
pub struct ProviderKind {
    /// Its name everywhere.
    pub name: &'static str,
    /// What its nodes are, for people.
    pub summary: &'static str,
    /// The default operation timeout.
    pub op_timeout: Duration,
    /// Its option that is a file, if it has one.
    pub file: Option<FileOption>,
    /// Makes it from its options: an object, or null for none. Touches nothing yet.
    pub build: fn(&Json) -> Result<Arc<dyn Provider>, Refused>,
}

/// An option that names a file, relative to the campaign's own; alone it may stand for all options.
#[derive(Clone, Copy, Debug)]
pub struct FileOption {
    /// The option.
    pub name: &'static str,
    /// The file that is used if none is named, if there is one.
    pub usual: Option<&'static str>,
}
