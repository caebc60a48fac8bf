//! Runs that start their cluster before they know what to do with it, so that simulations can share that start.

use std::collections::BTreeSet;
use std::fmt;

use squall_cluster::{Capability, Provider};

use super::{ActiveRun, Finished, RunSpec, boxed_run, check};
use crate::recorder::Watcher;
use crate::watch::notes::header;
use crate::{Error, Progress, Stop};

/// The part of a run that follows the start of its cluster.
pub struct Sequel<'a> {
    /// What its faults need of the cluster.
    pub needs: BTreeSet<Capability>,
    /// Gives the whole specification, with the same target and nodes as that of the start, and no more workers.
    pub spec: Box<dyn FnOnce() -> Result<RunSpec, Error> + Send + Sync + 'a>,
}

impl fmt::Debug for Sequel<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Sequel").field("needs", &self.needs).finish_non_exhaustive()
    }
}

impl Sequel<'_> {
    /// Like [`super::run`], with a cluster that is started as `start` says. Its workload and faults are not used.
    pub async fn after(
        self,
        start: RunSpec,
        provider: &dyn Provider,
        stop: Stop,
        watcher: Option<Watcher>,
    ) -> Result<Finished, Error> {
        boxed_run((start, Some(self)), provider, stop, Progress::default(), watcher).await
    }
}

impl ActiveRun<'_> {
    /// Replaces the specification of the start with the whole one, if that is still to come.
    pub(super) fn take_sequel(&mut self) -> Result<(), Error> {
        let Some(sequel) = self.sequel.take() else { return Ok(()) };
        self.spec = (sequel.spec)()?;
        self.deployment.recorder.release(header(&self.spec, &self.deployment.layout, &self.version));
        let (wanted, slots) = (self.spec.workers, self.deployment.workers);
        if wanted > slots {
            return Err(Error::Config(format!("the concurrency is {wanted}; use at most {slots}")));
        }
        self.deployment.used_slots.get_or_init(|| wanted);
        check(&self.spec)
    }
}
