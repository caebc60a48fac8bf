//! Published ports: programs on the clients' host reach a node's port on `localhost`, as they do under Docker.

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;

use squall_cluster::ClientNet;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::described::Published;
use crate::{Deployment, Error};

/// Listens on each published port until `tasks` end.
pub(crate) async fn forward(deployment: &Deployment, tasks: &mut JoinSet<()>) -> Result<(), Error> {
    let all = deployment.target.described().map(|described| described.published()).unwrap_or_default();
    for Published { port, node, target } in all {
        let (net, to) = (&deployment.net, SocketAddr::new(deployment.layout.nodes[node].address, target));
        let listener = net.listen_at((Ipv4Addr::LOCALHOST, port).into()).await;
        let listener = listener.map_err(|e| Error::io(format!("cannot publish the port {port}"), e))?;
        // Some clients try only the first address of `localhost`. Not every host has IPv6.
        let second = net.listen_at((Ipv6Addr::LOCALHOST, port).into()).await.ok();
        for listener in [listener].into_iter().chain(second) {
            tasks.spawn(accept(listener, net.clone(), to));
        }
    }
    Ok(())
}

async fn accept(listener: TcpListener, net: Arc<dyn ClientNet>, to: SocketAddr) {
    let mut connections = JoinSet::new();
    loop {
        match listener.accept().await {
            Ok((near, _)) => drop(connections.spawn(relay(near, net.clone(), to))),
            // Descriptors may run out until other connections end.
            Err(_) => tokio::time::sleep(std::time::Duration::from_millis(50)).await,
        }
        while connections.try_join_next().is_some() {}
    }
}

async fn relay(mut near: TcpStream, net: Arc<dyn ClientNet>, to: SocketAddr) {
    let copied = async {
        let mut far = net.connect_unbound(to).await?;
        near.set_nodelay(true).and(far.set_nodelay(true))?;
        tokio::io::copy_bidirectional(&mut near, &mut far).await
    };
    // A refusal or a reset must not look like the orderly end of an answer.
    if copied.await.is_err() {
        let _ = near.set_zero_linger();
    }
}
