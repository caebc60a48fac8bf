//! Campaigns on an attached cluster, whose cluster file defines the faults and the nodes.

use std::sync::Arc;

use squall_cluster::attach::AttachFile;
use squall_engine::protocol::Fault;

use super::{Campaign, Choice, ProviderChoice};
use crate::providers::{ATTACH, cluster_file};
use crate::{Refused, Registry};

/// The prefix of custom faults in a cluster file or a description.
pub const OWN: &str = squall_engine::described::OWN_FAULT;

impl ProviderChoice {
    /// Loads the cluster file. Returns `None` unless the provider is `attach`.
    pub(super) fn cluster(&self) -> Result<Option<AttachFile>, Refused> {
        if self.name() == ATTACH.name { cluster_file(self.options()).map(Some) } else { Ok(None) }
    }

    /// Builds the fault from commands in the cluster file. Returns `None` if the file does not define it.
    pub(super) fn own_fault(&self, choice: &Choice) -> Result<Option<Arc<dyn Fault>>, Refused> {
        let Some(file) = self.cluster()? else { return Ok(None) };
        let made = squall_nemesis::commanded(&file, &choice.name, &choice.options);
        made.map_err(|e| Refused(e.to_string()))
    }

    /// Builds a fault from the cluster file, or else from the registry.
    pub(crate) fn make_fault(&self, registry: &Registry, choice: &Choice) -> anyhow::Result<Arc<dyn Fault>> {
        match self.own_fault(choice)? {
            Some(own) => Ok(own),
            None => registry.make_fault(&choice.name, &choice.options),
        }
    }
}

impl Campaign {
    /// Takes the node count from the attached cluster, unless it was set explicitly.
    pub fn count_nodes(&mut self, explicit: bool) -> Result<(), Refused> {
        if let Some(file) = self.provider.cluster()?.filter(|_| !explicit) {
            self.nodes = file.nodes.len() as u32;
        }
        Ok(())
    }
}
