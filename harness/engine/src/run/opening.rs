//! Sends a workload's initial operations to every node before clients start.

use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinSet;

use crate::Error;
use crate::deployment::Deployment;
use crate::operation::Outcome;
use crate::protocol::{Client, Workload};

/// How often the first connection to a node is tried, and the pause between two tries.
const TRIES: u32 = 5;
const PAUSE: Duration = Duration::from_millis(500);

/// Opens the first connection to a node, with retries: a node that just became ready can still be slow,
/// especially on a busy machine.
pub(crate) async fn first_connection(deployment: &Deployment, node: usize) -> Result<Box<dyn Client>, Error> {
    let mut tried = 1;
    loop {
        match deployment.target.connect(node, deployment.via()).await {
            Err(_) if tried < TRIES && deployment.target.trouble().is_none() => tried += 1,
            ended => return ended,
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// Sends the opening operations to all nodes concurrently, with `limit` as the timeout.
pub(crate) async fn ask_all(
    deployment: &Arc<Deployment>,
    workload: &dyn Workload,
    limit: Duration,
) -> Result<(), Error> {
    let opening = workload.opening(&deployment.layout.names());
    if opening.is_empty() {
        return Ok(());
    }
    let mut asked = JoinSet::new();
    for node in 0..crate::described::client_nodes(&*deployment.target, deployment.nodes.len()) {
        let (deployment, opening) = (deployment.clone(), opening.clone());
        asked.spawn(async move {
            let ask = async {
                let mut client = first_connection(&deployment, node).await?;
                for op in &opening {
                    let completion = client.invoke(op).await;
                    if !matches!(completion.outcome, Outcome::Ok(_)) {
                        let why = completion.meta.and_then(|meta| meta.error).unwrap_or_default();
                        let name = deployment.name(node);
                        return Err(Error::Target(format!("{name} did not accept `{}`: {why}", op.f)));
                    }
                }
                client.close().await;
                Ok(())
            };
            let late = |_| {
                let (name, limit) = (deployment.name(node), limit.as_secs_f64());
                Error::Target(format!("{name} did not answer `{}` within {limit} s", opening[0].f))
            };
            tokio::time::timeout(limit, ask).await.map_err(late)?
        });
    }
    while let Some(answer) = asked.join_next().await {
        answer.map_err(|e| Error::Broken(format!("the task that initializes a node failed: {e}")))??;
    }
    Ok(())
}
