//! What must be in place before the first program starts, because connections, addresses and dates cannot be changed later.

use std::collections::BTreeSet;
use std::time::{SystemTime, UNIX_EPOCH};

use serde::{Deserialize, Serialize};
use squall_cluster::network::Naming;
use squall_cluster::{Capability, NodeName, Provider};
use squall_facts::faults::Trait;

use super::RunSpec;
use crate::{Deployment, Error};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Preparation {
    /// Whether connections pass through the proxy.
    pub sees_requests: bool,
    pub naming: Naming,
    /// The date of the start, in nanoseconds since 1970.
    pub start_time: Option<i64>,
}

impl Preparation {
    /// The entry of [`RunSpec::options`] with what a run needs beyond its faults.
    pub const KEY: &str = "preparation";

    pub fn of(spec: &RunSpec) -> Preparation {
        let asked = Preparation::deserialize(&spec.options[Preparation::KEY]).unwrap_or_default();
        spec.nemesis.kinds().iter().fold(asked, |all, kind| all.with_fault(kind))
    }

    pub fn with_fault(self, kind: &str) -> Preparation {
        let namings = [(Trait::Lookups, Naming::Server), (Trait::Aliases, Naming::Aliases)];
        let needed = namings.into_iter().filter(|(needs, _)| needs.is_of(kind)).map(|(_, naming)| naming);
        let sees_requests = self.sees_requests || Trait::Requests.is_of(kind);
        Preparation { sees_requests, naming: needed.fold(self.naming, Naming::max), ..self }
    }

    /// Adds to what the provider is asked for.
    pub(super) fn ask(
        self,
        provider: &dyn Provider,
        nodes: usize,
        hosts: &mut Vec<NodeName>,
        needs: &mut BTreeSet<Capability>,
    ) {
        if self.naming != Naming::Hosts && hosts.is_empty() {
            *hosts = NodeName::numbered(nodes);
        }
        hosts.iter_mut().for_each(|host| host.naming = self.naming);
        // A simulated node always has its own clock.
        needs.extend(self.start_time.filter(|_| !provider.runs_in_simulator()).map(|_| Capability::Clock));
    }

    /// Gives the nodes and the clients their date.
    pub(super) fn set_date(self, deployment: &Deployment) -> Result<(), Error> {
        let Some(date) = self.start_time else { return Ok(()) };
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos() as i64;
        if deployment.nodes.iter().any(|node| node.clock().is_none()) {
            return Err(Error::Config("these nodes have no clocks of their own; remove `start_time`".into()));
        }
        let hosts = deployment.nodes.iter().chain(&deployment.job_hosts).chain(&deployment.client_host);
        Ok(hosts.filter_map(|host| host.clock()).try_for_each(|clock| clock.set_date(date - now))?)
    }
}
