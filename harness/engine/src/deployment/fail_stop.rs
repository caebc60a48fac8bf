//! After an I/O error a program may stop working instead of exiting. That is as correct, and leaves the restart to an operator too.
//! A node with damaged data may refuse to work for good.

use std::time::Duration;

use squall_facts::notes::{Recovered, plain};

use crate::deployment::Deployment;

const ASK_EVERY: Duration = Duration::from_millis(250);

impl Deployment {
    /// Restarts the running nodes that a fault has allowed to stop, and returns them.
    pub(crate) async fn restart_excused(&self) -> Vec<usize> {
        let may_stop = |node: &usize| self.excuses.is_for_data(*node) && self.running(*node) > 0;
        let nodes = Vec::from_iter((0..self.nodes.len()).filter(may_stop));
        for &node in &nodes {
            let text = format!(
                "restarting {}, which may have stopped serving after a fault of its disk or memory",
                self.name(node)
            );
            self.recorder.tell(plain("warning", None, text));
            self.excuses.note_restart();
            // If this fails, the node does not recover, and the run says so.
            if self.kill(node).await.is_ok() {
                self.start(node).await.ok();
            }
        }
        nodes
    }

    /// The same for a check that keeps failing after the recovery, unless they have had their restart. Waits until they are ready, and
    /// returns whether the check deserves another try.
    #[doc(hidden)]
    pub async fn restart_for_check(&self) -> bool {
        if self.excuses.were_restarted() || self.stop.is_stopped() {
            return false;
        }
        let nodes = self.restart_excused().await;
        let ready = async {
            for &node in nodes.iter().filter(|node| self.must_serve(**node)) {
                while !self.stop.is_stopped() && self.target.ready(node, self.via()).await.is_err() {
                    tokio::time::sleep(ASK_EVERY).await;
                }
            }
        };
        // One that does not come back fails the check.
        _ = tokio::time::timeout(self.ready_limit, ready).await;
        !nodes.is_empty()
    }

    /// Leaves the recovery undecided because the check `name` has become true only after that restart, and returns why. The restart may
    /// also have cured another node, by closing its connections.
    #[doc(hidden)]
    pub fn doubt_cure(&self, name: &str) -> String {
        let why = format!(
            "`{name}` became true only after the restart of a node whose disk or memory had failed; if that node stops working by design, \
             let its `ready` or `healed` fail then"
        );
        let cause = format!("needs-restart/{name}");
        self.recorder.tell(Recovered { cause: Some(&cause), ..Recovered::default() }.note(None, &why));
        why
    }

    /// Why a stall that shows as `symptom` is no violation, if a node has damaged data.
    #[doc(hidden)]
    pub fn doubt_of_stall(&self, symptom: &str) -> Option<String> {
        let node = (0..self.nodes.len()).find(|&node| self.excuses.is_spoilt(node))?;
        Some(format!("{symptom}; that is a stall, unless it needs the damaged data of {}", self.name(node)))
    }
}
