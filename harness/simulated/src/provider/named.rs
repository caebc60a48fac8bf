//! Simulated hosts with other names than `n1`, `n2` and so on.

use async_trait::async_trait;
use squall_cluster::internal::support::{self, Lack};
use squall_cluster::{Cluster, ClusterSpec, Error, NodeName, Probe, Provider};

use super::Simulated;

/// [`Simulated`], with a name for each node.
#[derive(Clone, Debug)]
pub struct Named(pub Vec<String>);

#[async_trait]
impl Provider for Named {
    fn name(&self) -> &str {
        Simulated.name()
    }

    async fn probe(&self) -> Vec<Probe> {
        Simulated.probe().await
    }

    fn refuses(&self, fault: &str) -> Option<String> {
        Simulated.refuses(fault)
    }

    fn most_nodes(&self) -> Option<usize> {
        Simulated.most_nodes().map(|most| most.min(self.0.len()))
    }

    fn runs_in_simulator(&self) -> bool {
        true
    }

    fn lacks(&self) -> Vec<Lack> {
        [support::SIMULATED, support::WITH_NAMES].concat()
    }

    async fn provision(&self, spec: &ClusterSpec) -> Result<Cluster, Error> {
        if spec.nodes > self.0.len() {
            return Err(Error::Invalid(format!(
                "there are {} nodes, but {} names",
                spec.nodes,
                self.0.len()
            )));
        }
        super::provision(spec, &self.0.iter().map(|name| NodeName::new(name, None)).collect::<Vec<_>>())
    }
}
