//! The provider `attach`: a cluster that runs already, described in a file.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use serde_json::Value as Json;
use squall_cluster::attach::{AttachFile, AttachProvider};

use super::{FileOption, ProviderKind};
use crate::Refused;

/// The option that names the cluster's file.
const FILE: &str = "cluster";

pub(crate) const ATTACH: ProviderKind = ProviderKind {
    name: "attach",
    summary: "a cluster that runs already",
    op_timeout: Duration::from_secs(5),
    file: Some(FileOption { name: FILE, usual: None }),
    build: |options| Ok(Arc::new(AttachProvider::new(cluster_file(options)?))),
};

/// Reads the file that the provider's options name.
pub(crate) fn cluster_file(options: &Json) -> Result<AttachFile, Refused> {
    let given = options.as_object().filter(|o| o.len() == 1).and_then(|o| o.get(FILE)?.as_str());
    let path = given.ok_or_else(|| {
        Refused("the provider `attach` needs the file of a running cluster: `{attach: cluster.yaml}`".into())
    })?;
    AttachFile::load(Path::new(path)).map_err(|e| Refused(e.to_string()))
}
