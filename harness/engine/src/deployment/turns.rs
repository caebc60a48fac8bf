//! Some faults cannot be on a node twice, because the end of one injection would end the other. They take turns.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use tokio::sync::OwnedMutexGuard;

use crate::Stop;

type Turn = Arc<tokio::sync::Mutex<()>>;

#[derive(Debug, Default)]
pub struct Turns(Mutex<BTreeMap<(usize, String), Turn>>);

impl Turns {
    /// Waits until no other injection of this fault is on the node. `None` if `stop` comes first.
    pub async fn take(&self, node: usize, fault: &str, stop: &Stop) -> Option<OwnedMutexGuard<()>> {
        let turn = self
            .0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .entry((node, fault.to_owned()))
            .or_default()
            .clone();
        tokio::select! {
            biased;
            guard = turn.lock_owned() => Some(guard),
            () = stop.stopped() => None,
        }
    }
}
