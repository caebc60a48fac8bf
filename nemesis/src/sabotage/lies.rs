//! Changes the replies that clients and test commands get.

use squall_cluster::Endpoint;
use squall_cluster::connections::ReplyRule;
use squall_engine::protocol::Evidence;
use squall_engine::{Error, Injection};

use super::{evidence, pass};

/// Changes this `share` of the replies during the main phase, and the share `at_end` of those to the final checks.
pub(super) async fn falsify(share: f64, at_end: f64, on: &Injection) -> Result<Evidence, Error> {
    let deployment = &on.deployment;
    let hosts = deployment.target.described().and_then(|it| it.test_hosts()).unwrap_or_default();
    let (testers, nodes): (Vec<usize>, _) =
        (0..deployment.nodes.len()).partition(|node| hosts.contains(node));
    let from = deployment.clients().into_iter().chain(testers.into_iter().map(Endpoint::Node)).collect();
    let to = nodes.into_iter().map(Endpoint::Node).collect();
    let mut rule = ReplyRule { from, to, port: None, contains: Vec::new(), share };
    deployment.links()?.connections()?.falsify_replies(&rule)?;
    pass(on.lasts, on).await;
    rule.share = 0.0;
    let changed = deployment.links()?.connections()?.falsify_replies(&rule)?;
    // The final checks of a client program use the slot of the probes, which have ended by then.
    rule.from.push(Endpoint::Client(deployment.via().slot));
    deployment.taps.final_lies.get_or_init(|| ReplyRule { share: at_end, ..rule });
    Ok(evidence(changed, "replies_changed"))
}
