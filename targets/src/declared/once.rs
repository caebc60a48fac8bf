//! Roles with `once`, which run to their end while the cluster starts, and before an upgrade that changes them.

use std::time::{Duration, Instant};

use squall_cluster::{Exit, Node, ProgramState};
use squall_engine::described::Attempt;
use squall_engine::described::Restart;
use squall_engine::protocol::{Layout, NodeLayout};
use squall_engine::{Deployment, Error, failed_start};

use super::part::Part;
use super::start::STEP_LIMIT;
use super::system::RoleDefinition;

const ASK_EVERY: Duration = Duration::from_millis(20);
const PROBE_LIMIT: Duration = Duration::from_millis(500);
const RESTART_AFTER: Duration = Duration::from_millis(500);

/// The indexes of the roles, each after those that it depends on.
pub(super) fn in_order(roles: &[RoleDefinition]) -> Vec<usize> {
    let mut order: Vec<usize> = Vec::new();
    while let Some(next) = (0..roles.len()).find(|at| {
        !order.contains(at)
            && roles[*at].depends_on.iter().all(|name| order.iter().any(|it| roles[*it].name == *name))
    }) {
        order.push(next);
    }
    order
}

pub(super) fn with_job_hosts(on: &Deployment) -> Layout {
    let layout_of = |host: &std::sync::Arc<dyn Node>| NodeLayout {
        name: host.name().to_owned(),
        address: host.address(),
        data_dir: host.data_dir().to_owned(),
    };
    let nodes = on.layout.nodes.iter().cloned().chain(on.job_hosts.iter().map(layout_of));
    Layout { nodes: nodes.collect() }
}

/// Whether a node does not serve yet after a fault that has ended, or may be refusing work although its probes pass.
async fn is_in_aftermath(on: &Deployment) -> bool {
    if on.may_have_given_up() {
        return true;
    }
    for node in (0..on.nodes.len()).filter(|_| on.was_harmed()) {
        if !on.serves(node, PROBE_LIMIT, &on.stop).await {
            return true;
        }
    }
    false
}

impl Part {
    /// Runs the role's program on its job host until it has succeeded.
    pub(super) async fn run_once(&self, role: &RoleDefinition, on: &Deployment) -> Result<(), Error> {
        let node = self.group(0).start;
        let host = &on.job_hosts[node - on.nodes.len()];
        let (begun, limit) = (Instant::now(), on.ready_limit.max(STEP_LIMIT));
        on.set_awaited(Some(format!("{} to finish", host.name())));
        let layout = with_job_hosts(on);
        let mut restarts =
            if role.keys.restart == Restart::Never { 0 } else { role.max_restarts.unwrap_or(u32::MAX) };
        for program in self.programs(node, &layout) {
            let failed = |how: String| {
                let logs = failed_start::end_of_log(&**host, &program.name);
                Error::Target(format!("`{}`, which runs once, {how}{logs}", host.name()))
            };
            let mut is_disturbed = is_in_aftermath(on).await;
            host.start(&program).await?;
            self.run_hooks(&**host, &self.values(node, &layout), on).await?;
            loop {
                let is_late = begun.elapsed() > limit;
                // Its upgrade is one of them.
                is_disturbed |= on.active().len() > 1;
                let note = |exit, is_retried| {
                    on.note_attempt(&**host, &program.name, Attempt { exit, is_retried, is_disturbed })
                };
                match host.state(&program.name) {
                    _ if on.stop.is_stopped() => return Err(Error::Interrupted),
                    ProgramState::Exited(exit) => {
                        let has_failed = exit != Exit::Code(0);
                        let is_retried = has_failed && !is_late && restarts > 0;
                        note(Some(exit), is_retried)?;
                        if !has_failed {
                            break;
                        } else if !is_retried {
                            return Err(failed(format!("ended with {exit}")));
                        }
                        restarts -= 1;
                        tokio::time::sleep(RESTART_AFTER).await;
                        host.start(&program).await?;
                    }
                    _ if is_late => {
                        // A later upgrade may start it again.
                        host.kill().await?;
                        note(None, false)?;
                        return Err(failed(format!("did not end within {} s", limit.as_secs())));
                    }
                    _ => tokio::time::sleep(ASK_EVERY).await,
                }
            }
        }
        Ok(())
    }
}
