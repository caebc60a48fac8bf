//! Changes the replies that clients and test commands get.

use serde::{Deserialize, Serialize};
use squall_cluster::Endpoint;
use squall_cluster::connections::ReplyRule;
use squall_engine::protocol::Evidence;
use squall_engine::{Error, Injection};

use super::{evidence, pass};

/// Which replies are changed, and how.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Lies {
    /// The share during the main phase.
    pub share: f64,
    /// The share during the final checks.
    pub at_end: f64,
    /// Whether HTTP statuses and the keys of JSON stay, so that a test gets past its parser.
    pub only_values: bool,
    /// Whether only the first node lies, which a test notices that compares the nodes.
    pub by_one: bool,
}

pub(super) async fn falsify(lies: Lies, on: &Injection) -> Result<Evidence, Error> {
    let (Lies { share, at_end, only_values, by_one }, deployment) = (lies, &on.deployment);
    let hosts = deployment.target.described().and_then(|it| it.test_hosts()).unwrap_or_default();
    let (testers, nodes): (Vec<usize>, _) =
        (0..deployment.nodes.len()).partition(|node| hosts.contains(node));
    let from = deployment.clients().into_iter().chain(testers.into_iter().map(Endpoint::Node)).collect();
    let to = nodes.into_iter().take(if by_one { 1 } else { usize::MAX }).map(Endpoint::Node).collect();
    let mut rule = ReplyRule { from, to, port: None, contains: Vec::new(), share };
    deployment.links()?.connections()?.falsify_replies(&rule, only_values)?;
    pass(on.lasts, on).await;
    rule.share = 0.0;
    let changed = deployment.links()?.connections()?.falsify_replies(&rule, only_values)?;
    // The final checks of a client program use the slot of the probes, which have ended by then.
    rule.from.push(Endpoint::Client(deployment.via().slot));
    deployment.taps.final_lies.get_or_init(|| (ReplyRule { share: at_end, ..rule }, only_values));
    Ok(evidence(changed, "replies_changed"))
}
