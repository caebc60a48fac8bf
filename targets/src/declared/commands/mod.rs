//! The key `test`: commands as the workload and as final checks, and Antithesis' test templates.
//!
//! - `settings` has the keys. `plan` turns them, or a template that `discover` finds, into the commands of one run.
//! - `drive` decides when each command runs, `execute` runs one as an operation, and `judge` decides what its end proves.
//! - `hosts` finds the roles that run them, `setup` waits until they may begin, and `toolchain` has their variables.
//! - `outcome` reads test cases with `suite` from the output, `reports`, `reporters` and `panics`, and `ledger` records them.
//! - `evidence` explains their failures by the network, and `doubts` by experiments.
//! - `first` judges the execution before the faults, and `pace` fits the faults to it.
//! - `crashes` takes the place of `drive` and `judge` in a test with `write` and `verify`.
//!
//! # Rules
//!
//! - The commands have their own pace and timeout, so they do not use the engine's workers. They record
//!   their own operations, and their results as properties.
//! - A failure is a wrong answer, an outage or unclear (`evidence/weigh.rs`). Only a fault excuses an outage, and an unclear
//!   one makes the run `unknown`. A command that cannot start is an error.
//! - A quiet period of `ANTITHESIS_STOP_FAULTS` delays and ends faults in `nemesis/src/inject.rs`.

mod collapse;
mod crashes;
mod discover;
mod doubts;
mod drive;
mod evidence;
mod execute;
mod failures;
mod first;
mod hidden;
mod hosts;
mod judge;
mod ledger;
mod loading;
mod outcome;
mod pace;
mod panics;
mod plan;
mod reporters;
mod reports;
mod settings;
mod setup;
mod stops;
mod suite;
mod toolchain;

use squall_engine::described::{COMMANDS, HEALTH};

use super::part::Part;
pub(super) use discover::{Found, TEMPLATES, files_in_image};
pub use settings::{Commands, CrashName, ExitCodes, Pattern, Sector, StateCount, TestOf, Violations};
pub(super) use suite::{logged_errors, uncaught};

impl Part {
    /// The only workload of a description without a client.
    pub(super) fn workload_without_client(&self) -> Option<&'static str> {
        (!self.definition.has_client()).then_some(if self.test.is_some() { COMMANDS } else { HEALTH })
    }

    /// Whether this description says that random faults spare `host`, a role that runs its test commands, or that is idle.
    fn spares(&self, host: &Part) -> bool {
        self.test.as_ref().is_some_and(|test| test.spare.unwrap_or_else(|| host.is_idle()))
    }

    /// Whether its programs only keep their nodes alive.
    fn is_idle(&self) -> bool {
        let is_idle = |program| settings::is_idle(&self.argv(program, &self.common()));
        self.built_in.is_none() && self.definition.programs.iter().all(is_idle)
    }
}
