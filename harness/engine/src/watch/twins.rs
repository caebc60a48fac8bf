//! Twins that are restarted may still never run together, and then contradict nobody.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::Deployment;
use crate::described::{Role, roles};

/// Two twins must stay up together for this long.
const TOGETHER: Duration = Duration::from_secs(1);
const LOOK_EVERY: Duration = Duration::from_millis(100);

#[derive(Debug, Default)]
struct Seen {
    /// The twins that have ended by themselves and were restarted.
    restarted: BTreeSet<usize>,
    /// The roles of which two twins have run together.
    together: BTreeSet<String>,
}

/// What the twins of a run have done. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct Twins(Arc<Mutex<Seen>>);

impl Twins {
    fn seen(&self) -> MutexGuard<'_, Seen> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn note_restart(&self, node: usize) {
        self.seen().restarted.insert(node);
    }

    /// Returns when two twins of the role have run together.
    pub async fn watch(self, deployment: Arc<Deployment>, role: Role) {
        let mut ages = vec![(None, Duration::ZERO); role.nodes.len()];
        while ages.iter().filter(|(_, age)| *age >= TOGETHER).count() < 2 {
            for (node, (known, age)) in role.nodes.clone().zip(&mut ages) {
                let now = deployment.pids(node);
                *age = if now.is_some() && now == *known { *age + LOOK_EVERY } else { Duration::ZERO };
                *known = now;
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
        self.seen().together.insert(role.name);
    }

    /// Why the run has not tested a role of twins, if so.
    pub fn failure(&self, deployment: &Deployment) -> Option<String> {
        let seen = self.seen();
        let mut apart = roles(&*deployment.target).iter().filter(|role| !seen.together.contains(&role.name));
        let role = apart.find(|role| role.nodes.clone().any(|node| seen.restarted.contains(&node)))?;
        Some(format!(
            "the twins of `{}` keep ending, and no two ran together for a second; see their logs",
            role.name
        ))
    }
}
