//! No faults at all.

use std::collections::BTreeSet;
use std::sync::Arc;

use squall_cluster::Capability;

use crate::protocol::{Nemesis, Target};
use crate::{Deployment, Error};

/// Stands in for a nemesis that has been handed over.
#[derive(Debug)]
pub(crate) struct Calm;

#[async_trait::async_trait]
impl Nemesis for Calm {
    fn needs(&self) -> BTreeSet<Capability> {
        BTreeSet::new()
    }

    fn fits(&self, _target: &dyn Target) -> Result<(), Error> {
        Ok(())
    }

    async fn run(self: Box<Self>, _deployment: Arc<Deployment>, _until: u64) -> Result<(), Error> {
        Ok(())
    }
}
