//! Runs the client under test on the client host of a temporary cluster, so that it has the same files, environment and
//! network as in a real run.

use std::net::{IpAddr, Ipv4Addr};
use std::path::PathBuf;

use anyhow::Context as _;
use squall_cluster::{Capability, Cluster, ClusterSpec, Provider as _};
use squall_local::LocalProvider;
use squall_targets::external::{Host, Spec};
use tempfile::TempDir;
use tokio::net::TcpListener;

/// The environment in which the client runs.
#[derive(Debug)]
pub(super) struct Place {
    pub host: Host,
    /// The address that processes bind.
    pub bind: IpAddr,
    /// Why the client runs without isolation, if it does.
    pub outside: Option<String>,
    cluster: Option<Cluster>,
    /// The temporary folder that holds the client's log.
    _dir: TempDir,
}

impl Place {
    /// Creates the environment and a listener that the client can connect to.
    pub async fn make(spec: &Spec) -> anyhow::Result<(Place, TcpListener)> {
        let dir = tempfile::tempdir().context("cannot create a temporary directory")?;
        match inside(dir.path().join("run"), spec).await {
            Ok((cluster, host, bind, listener)) => {
                let place = Place { host, bind, outside: None, cluster: Some(cluster), _dir: dir };
                Ok((place, listener))
            }
            Err(why) => {
                let bind = Ipv4Addr::LOCALHOST;
                let listener = TcpListener::bind((bind, 0))
                    .await
                    .context("cannot start a server on the loopback interface")?;
                let host = Host::Machine(dir.path().to_owned());
                let place = Place {
                    host,
                    bind: bind.into(),
                    outside: Some(format!("{why:#}")),
                    cluster: None,
                    _dir: dir,
                };
                Ok((place, listener))
            }
        }
    }

    /// Takes the cluster down.
    pub async fn leave(self) -> anyhow::Result<()> {
        match self.cluster {
            Some(cluster) => cluster.shut_down().await.context("cannot shut down the client host"),
            None => Ok(()),
        }
    }
}

async fn inside(dir: PathBuf, spec: &Spec) -> anyhow::Result<(Cluster, Host, IpAddr, TcpListener)> {
    std::fs::create_dir(&dir)?;
    let needs = [Capability::Nodes].into();
    let cluster =
        ClusterSpec { nodes: 1, clients: 1, seed: 1, dir, needs, pcap: false, visible: spec.uses() };
    let cluster = LocalProvider::new().provision(&cluster).await?;
    let host = cluster.client_host.clone().context("there is no host for clients")?;
    let listener = cluster.net.listen().await?;
    let bind = cluster.net.address(0, Ipv4Addr::UNSPECIFIED.into()).context("clients have no address")?;
    Ok((cluster, Host::Cluster(host), bind, listener))
}
