//! Who leads, from what each node said last.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::Deployment;
use crate::described::{Group, leading_role, role_of, roles};
use crate::protocol::Target;

/// Who leads, as last seen. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct LeaderView(Arc<Mutex<View>>);

#[derive(Debug, Default)]
struct View {
    leads: BTreeMap<usize, u64>,
    noted: Option<(usize, u64)>,
    /// When each node was last asked for what it answered, in nanoseconds of the run's clock.
    asked: BTreeMap<usize, u64>,
}

/// A leader that was not known before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Elected {
    pub node: usize,
    pub term: u64,
    /// It did not lead yet when it was asked at this time: it was elected later.
    pub after: u64,
}

impl LeaderView {
    /// The node that leads in the highest term seen, and that term.
    pub fn now(&self) -> Option<(usize, u64)> {
        let view = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        view.leads.iter().max_by_key(|(_, term)| **term).map(|(node, term)| (*node, *term))
    }

    /// Whether any node was ever seen to lead.
    pub(crate) fn has_seen_one(&self) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).noted.is_some()
    }

    /// Takes in that a node gave no answer: nobody knows whether it leads.
    pub(crate) fn silent(&self, node: usize) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).leads.remove(&node);
    }

    /// Takes in what a node said when it was asked at this time; gives the leader if it is another than last noted.
    pub(crate) fn saw(&self, node: usize, leads: Option<u64>, asked: u64) -> Option<Elected> {
        let mut view = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let after = view.asked.insert(node, asked).unwrap_or(0);
        match leads {
            Some(term) => view.leads.insert(node, term),
            None => view.leads.remove(&node),
        };
        let best = view.leads.iter().max_by_key(|(_, term)| **term).map(|(n, t)| (*n, *t))?;
        // A deposed leader that is seen last must not take the place of its successor.
        if view.noted.is_some_and(|(_, term)| best.1 < term) || view.noted == Some(best) {
            return None;
        }
        view.noted = Some(best);
        Some(Elected { node: best.0, term: best.1, after })
    }
}

/// An empty view for each role that has a leader other than the run's.
pub(crate) fn views_of_roles(target: &dyn Target) -> BTreeMap<String, LeaderView> {
    let others = roles(target).iter().filter(|role| role.has_leader && Some(*role) != leading_role(target));
    others.map(|role| (role.name.clone(), LeaderView::default())).collect()
}

/// Keeps those views up to date for the faults. The log has only the run's leader, because its checks know a single one.
pub(crate) fn watch_roles(deployment: &Arc<Deployment>, tasks: &mut JoinSet<()>) {
    for node in 0..deployment.nodes.len() {
        let role = role_of(&*deployment.target, node);
        if let Some(view) = role.and_then(|role| deployment.role_leaders.get(&role.name)) {
            tasks.spawn(watch_node(deployment.clone(), node, view.clone()));
        }
    }
}

async fn watch_node(deployment: Arc<Deployment>, node: usize, view: LeaderView) {
    let Some(protocol) = Group::of(&*deployment.target, node).status else { return };
    let mut took = Duration::ZERO;
    loop {
        tokio::time::sleep(protocol.pause(took)).await;
        let (asked, begun) = (deployment.recorder.clock().now(), Instant::now());
        match tokio::time::timeout(protocol.patience(), protocol.status(node, deployment.via())).await {
            Ok(Ok(status)) => _ = view.saw(node, status.leads.then_some(status.term), asked),
            _ => view.silent(node),
        }
        took = begun.elapsed();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deposed_leader_seen_late_does_not_come_back() {
        let view = LeaderView::default();
        let elected = |node, term, after| Some(Elected { node, term, after });
        assert_eq!(view.saw(0, Some(1), 10), elected(0, 1, 0));
        assert_eq!(view.saw(0, Some(1), 20), None);
        assert_eq!(view.saw(2, None, 25), None);
        view.silent(2);
        assert_eq!(
            view.saw(2, Some(3), 40),
            elected(2, 3, 25),
            "it did not lead at 25, and was silent since"
        );
        assert_eq!(view.saw(0, Some(1), 50), None, "still believes to lead in term 1");
        assert_eq!(view.now(), Some((2, 3)));
        assert_eq!(view.saw(2, None, 60), None, "only the old leader is left, of a lower term");
        assert_eq!(view.saw(1, Some(4), 70), elected(1, 4, 0));
    }
}
