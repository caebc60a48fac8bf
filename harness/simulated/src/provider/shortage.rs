//! Faults on the single processes of a simulated node.

use std::time::Duration;

use squall_cluster::processes::{ChildCrash, ChildFailure, Processes, SMALL};
use squall_cluster::{Error, Node};
use squall_kernel::own;

use super::node::SimulatedNode;
use crate::within;

fn family(id: u32) -> Result<Vec<u64>, Error> {
    within::family(id).map_err(|e| Error::io("asking for the children of a simulated process", e))
}

fn ask(number: u64, first: u64, second: u64) -> Result<u64, Error> {
    within::plain(number, [first, second, 0, 0]).map_err(|e| Error::io("reaching a simulated process", e))
}

impl Processes for SimulatedNode {
    fn kill_child(&self, programs: &[u32], choice: u64) -> Result<Option<String>, Error> {
        let killed = programs.iter().find_map(|id| within::kill_child(*id, choice, SMALL).transpose());
        killed.transpose().map_err(|e| Error::io("killing a simulated process", e))
    }

    fn descendants(&self, program: u32) -> Result<Vec<u64>, Error> {
        Ok(family(program)?.into_iter().filter(|id| *id != u64::from(program)).collect())
    }

    fn is_alive(&self, process: u64) -> Result<bool, Error> {
        Ok(family(process as u32)?.contains(&process))
    }

    fn take_crashes(&self) -> Result<Vec<ChildCrash>, Error> {
        let all: Result<_, _> = std::iter::from_fn(|| within::take_crash(self.index()).transpose()).collect();
        all.map_err(|e| Error::io("asking for the crashes of simulated processes", e))
    }

    fn take_failures(&self) -> Result<Vec<ChildFailure>, Error> {
        let all: Result<_, _> =
            std::iter::from_fn(|| within::take_failure(self.index()).transpose()).collect();
        all.map_err(|e| Error::io("asking for the failures of simulated processes", e))
    }

    fn backoff(&self, _: &[u32]) -> Result<Duration, Error> {
        ask(own::BACKOFF, self.index() as u64, 0).map(Duration::from_nanos)
    }

    fn limit_descriptors(&self, programs: &[u32], room: u32) -> Result<(), Error> {
        programs.iter().try_for_each(|id| ask(own::LIMIT_DESCRIPTORS, (*id).into(), room.into()).map(drop))
    }

    fn lacks_descriptors(&self, _: u32) -> Result<bool, Error> {
        Ok(ask(own::LACKED_DESCRIPTORS, self.index() as u64, 0)? > 0)
    }

    fn free_descriptors(&self, _: &[u32]) -> Result<(), Error> {
        ask(own::LACKED_DESCRIPTORS, self.index() as u64, 1).map(drop)
    }
}
