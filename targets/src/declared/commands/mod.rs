//! The key `test`: commands as the workload and as final checks, and Antithesis' test templates.
//!
//! - `settings` has the keys. `plan` turns them, or a template that `discover` finds, into the commands of one run.
//! - `drive` decides when each command runs, `execute` runs one as an operation, and `judge` decides what its end proves.
//! - `crashes` takes the place of `drive` and `judge` in a test with `write` and `verify`.
//!
//! The commands have their own pace and timeout, so they do not use the engine's workers.

mod crashes;
mod discover;
mod drive;
mod execute;
mod judge;
mod plan;
mod settings;

use std::sync::Arc;

use squall_engine::described::{COMMANDS, HEALTH, TestCommands};
use squall_engine::seed::Seed;
use squall_engine::{Deployment, Error};

use super::part::Part;
pub(super) use discover::{Found, TEMPLATES, files_in_image};
pub use settings::{Commands, CrashName, ExitCodes, Sector, StateCount, TestOf, Violations};

impl Part {
    /// The only workload of a description without a client.
    pub(super) fn workload_without_client(&self) -> Option<&'static str> {
        (!self.definition.has_client()).then_some(if self.test.is_some() { COMMANDS } else { HEALTH })
    }

    /// Whether random faults spare `host`, the role that runs the test commands of this description.
    pub(super) fn spares(&self, host: &Part) -> bool {
        let programs = host.definition.programs.iter().map(|program| host.argv(program, &host.common()));
        self.test.as_ref().is_some_and(|test| test.spares(programs))
    }

    /// Prepares the test commands of this description. `host` is the part whose nodes they use.
    pub(super) async fn commands_on<'a>(
        &'a self,
        host: &'a Part,
        on: &Arc<Deployment>,
        seed: Seed,
    ) -> Result<Option<Box<dyn TestCommands + 'a>>, Error> {
        let Some(test) = &self.test else { return Ok(None) };
        let executor = execute::Executor::new(test, &self.definition, host, on.clone(), seed);
        Ok(Some(match test.write.as_ref().zip(test.verify.as_ref()) {
            Some(commands) => Box::new(crashes::Crashes::new(executor, commands.into())),
            None => Box::new(drive::Driver::prepare(executor).await?),
        }))
    }
}
