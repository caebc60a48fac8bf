//! Controls a simulation from outside, in ways that its programs cannot observe beforehand.

use std::time::Duration;

use squall_simulated_kernel::{Ask, BEGIN, Shared};

use crate::Failed;

/// What is done to a simulation from outside.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Controls {
    /// Virtual times since the start, each with the seed for all random decisions from then on.
    pub branches: Vec<(Duration, u64)>,
}

/// Carries out [`Controls`].
#[derive(Debug, Default)]
pub(crate) struct Monitor {
    /// The remaining branches by the kernel's clock, the next one last.
    branches: Vec<(u64, u64)>,
}

impl Monitor {
    pub fn new(controls: Controls) -> Monitor {
        let mut branches: Vec<_> =
            controls.branches.iter().map(|(at, seed)| (kernel_time(*at), *seed)).collect();
        branches.sort_by_key(|(at, _)| *at);
        branches.reverse();
        Monitor { branches }
    }

    /// Called before the first instruction, and after the harness has answered `ask`.
    pub fn look(&mut self, state: &mut Shared, ask: Ask, _stop: &dyn Fn() -> bool) -> Result<(), Failed> {
        let kernel = &mut state.kernel;
        kernel.watch.looking = ask == Ask::Records;
        // A branch begins when a call returns, and not at other requests, which depend on what else is watched.
        if kernel.watch.take().is_some() || kernel.calls == 0 {
            while let Some((_, seed)) = self.branches.pop_if(|(at, _)| *at <= kernel.now) {
                kernel.reseed(seed);
            }
        }
        kernel.watch.from = self.branches.last().map_or(0, |(at, _)| *at);
        Ok(())
    }
}

/// The kernel's clock at a time since the start of the simulation.
fn kernel_time(since_start: Duration) -> u64 {
    BEGIN.saturating_add(u64::try_from(since_start.as_nanos()).unwrap_or(u64::MAX))
}
