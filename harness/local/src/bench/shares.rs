//! How many packets a policy harms, and which: counted by a program that receives them.

use std::path::Path;

use squall_cluster::{ClusterSpec, Endpoint, Error, LinkPolicy, Node, Provider};

use super::measure::{links, numbers, role, wait_for};
use crate::LocalProvider;

const PORT: u16 = 7008;
/// What became of numbered packets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Tally {
    /// Never arrived as they were sent.
    pub missing: u64,
    /// Arrived again.
    pub twice: u64,
    /// Arrived with other bytes.
    pub spoilt: u64,
    /// A digest of which packets were lost or duplicated.
    pub digest: u64,
}

/// Sends so many packets over a link with this policy, in a cluster of this seed made for it below `dir`.
pub async fn tally(
    provider: &LocalProvider,
    dir: &Path,
    seed: u64,
    policy: LinkPolicy,
    packets: u64,
) -> Result<Tally, Error> {
    let spec = ClusterSpec {
        nodes: 2,
        clients: 0,
        seed,
        dir: dir.to_owned(),
        needs: [].into(),
        pcap: false,
        visible: Vec::new(),
    };
    let cluster = provider.provision(&spec).await?;
    let (from, to) = (cluster.nodes[0].as_ref(), cluster.nodes[1].as_ref());
    let measured = async {
        links(&cluster)?.apply(&[(Endpoint::Node(0), Endpoint::Node(1), policy)]).await?;
        count(from, to, packets).await
    };
    let measured = measured.await;
    cluster.shut_down().await?;
    measured
}

async fn count(from: &dyn Node, to: &dyn Node, packets: u64) -> Result<Tally, Error> {
    to.start(&role("bench-count", &["count", &PORT.to_string()])?).await?;
    wait_for(to, "bench-count").await?;
    let peer = format!("{}:{PORT}", to.address());
    match numbers(from, &["numbered", &peer, &packets.to_string()]).await?[..] {
        [missing, twice, spoilt, digest] => Ok(Tally { missing, twice, spoilt, digest }),
        _ => Err(Error::Broken("cannot parse the output of the counting program".into())),
    }
}
