//! After an I/O error a program may stop working instead of exiting. That is as correct, and leaves the restart to an operator too.
//! A node with damaged data may refuse to work for good.

use squall_cluster::Endpoint;
use squall_facts::notes::{Recovered, plain};

use crate::Error;
use crate::deployment::{Deployment, lifecycle};
use crate::described::{STOP_GRACE, UNTESTED, role_of};

/// The id under which such a restart holds its node down.
const NO_FAULT: u32 = u32::MAX;
/// The `cause` of an undecided recovery that has needed such a restart.
const NEEDS_RESTART: &str = "needs-restart";

impl Deployment {
    /// The running nodes that a fault has allowed to stop.
    fn may_have_stopped(&self) -> impl Iterator<Item = usize> {
        (0..self.nodes.len()).filter(|node| self.excuses.is_for_data(*node) && self.running(*node) > 0)
    }

    /// Whether there is such a node.
    #[doc(hidden)]
    pub fn may_have_given_up(&self) -> bool {
        self.may_have_stopped().next().is_some()
    }

    /// Whether their restart may also cure a node of another role, by closing its connections. Success afterwards then shows nothing.
    #[doc(hidden)]
    pub fn restart_may_cure_others(&self) -> bool {
        let role = |node| role_of(&*self.target, node).map(|role| &role.name);
        let testers = self.target.described().and_then(|it| it.test_hosts()).unwrap_or_default();
        let connections = self.links().ok().and_then(|links| links.connections().ok());
        let calls = |from, to| {
            connections.and_then(|it| it.accepted(Endpoint::Node(from), Endpoint::Node(to))) != Some(0)
        };
        let others =
            || (0..self.nodes.len()).filter(|it| !testers.contains(it) && !self.excuses.is_for_data(*it));
        self.may_have_stopped()
            .any(|node| others().any(|other| role(other) != role(node) && calls(other, node)))
    }

    /// Restarts them at once if a probe of one is `unready`, or no other node can be the cause of a stall.
    pub(crate) async fn restart_if_to_blame(&self, unready: &[usize]) {
        if self.may_have_stopped().any(|node| unready.contains(&node)) || !self.restart_may_cure_others() {
            self.restart_excused().await;
        }
    }

    async fn restart_excused(&self) -> Vec<usize> {
        let mut nodes = Vec::from_iter(self.may_have_stopped());
        nodes.retain(|node| !self.give_up_on(*node));
        for &node in &nodes {
            let text = format!(
                "restarting {}, which may have stopped serving after a fault of its disk or memory",
                self.name(node)
            );
            self.recorder.tell(plain("warning", None, text));
            self.excuses.note_restart();
            // If this fails, the node does not recover, and the run says so.
            self.restart(node).await.ok();
        }
        nodes
    }

    /// Decides about a node that may have stopped with reason. If the system rules out its restart, it is treated as damaged for good.
    #[doc(hidden)]
    pub fn give_up_on(&self, node: usize) -> bool {
        let gives_up = self.may_fail(node) && lifecycle::rules_out_restarts(self, node);
        if gives_up {
            self.abandon(node, "the description rules out its restart");
        }
        gives_up
    }

    /// Whether a fault has given the node an error that a correct program may not get over.
    pub(super) fn may_fail(&self, node: usize) -> bool {
        self.excuses.is_for_data(node) || self.excuses.is_for_shortage(node)
    }

    /// Whether any node has been given up on.
    #[doc(hidden)]
    pub fn lacks_a_restart(&self) -> bool {
        !self.excuses.abandoned().is_empty()
    }

    fn abandon(&self, node: usize, why: &str) {
        let (name, reason) = (self.name(node), self.excuses.reason(node));
        if self.excuses.abandon(node) {
            let text = format!(
                "{UNTESTED}the recovery of {name}, which may have stopped{reason} and counts as damaged; {why}"
            );
            self.recorder.tell(plain("warning", None, text));
        }
    }

    async fn restart(&self, node: usize) -> Result<(), Error> {
        if lifecycle::rules_out_crashes(self) {
            self.take_down(NO_FAULT, node)
                .await
                .inspect_err(|error| self.abandon(node, &error.to_string()))?;
            return self.let_up(NO_FAULT, node).await.map(drop);
        }
        self.kill(node).await?;
        self.start(node).await
    }

    /// Holds a node down for a fault that is not about crashes: by SIGKILL, unless the system rules that out.
    #[doc(hidden)]
    pub async fn take_down(&self, id: u32, node: usize) -> Result<(), Error> {
        match lifecycle::rules_out_crashes(self) {
            true => self.hold_down_gently(id, node, STOP_GRACE).await.map(drop),
            false => self.hold_down(id, node).await.map(drop),
        }
    }

    /// Restarts them for a check that has failed for its whole limit, unless they have had their restart. Waits until they are ready, and
    /// returns whether the check deserves another try.
    #[doc(hidden)]
    pub async fn restart_for_check(&self) -> bool {
        if self.excuses.were_restarted() || self.stop.is_stopped() {
            return false;
        }
        let nodes = self.restart_excused().await;
        for &node in nodes.iter().filter(|node| self.must_serve(**node)) {
            // One that does not come back fails the check.
            self.serves(node, self.ready_limit, &self.stop).await;
        }
        !nodes.is_empty()
    }

    /// Leaves the recovery undecided because the system, or its `check`, has worked only after that restart. Returns why.
    #[doc(hidden)]
    pub fn doubt_cure(&self, check: Option<&str>) -> String {
        let what = check.map_or("the system recovered".to_owned(), |name| format!("`{name}` passed"));
        let why = format!(
            "{what} only after the restart of a node whose disk or memory had failed, which may also have cured another; if that node \
             stops working by design, let its own `ready` or `healed` fail then"
        );
        let cause = check.map_or(NEEDS_RESTART.to_owned(), |name| format!("{NEEDS_RESTART}/{name}"));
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
