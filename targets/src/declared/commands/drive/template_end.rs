//! What a template runs after the recovery. Its final command may only read, so its drivers must show that the system works again.

use std::time::{Duration, Instant};

use squall_engine::Error;

use super::{ANY_FINAL, Driver, NOT_RUN};
use crate::declared::commands::judge::{AGAIN, FINALLY};
use crate::declared::commands::plan::{Kind, TestCommand};

/// How often a driver that has hung must pass again, because it may draw another request each time.
const PASSES_AFTER_A_HANG: usize = 12;

impl Driver<'_> {
    /// The commands of a template that may be repeated, and have passed.
    pub(super) fn proven_drivers(&self) -> Vec<&TestCommand> {
        let mut drivers = self.of(&[Kind::Parallel, Kind::Serial, Kind::Anytime]);
        drivers.retain(|driver| self.executor.test.has_templates() && self.judge.has_passed(&driver.name));
        drivers
    }

    pub(super) fn is_suspect(&self, driver: &TestCommand) -> bool {
        self.judge.is_failing(&driver.name) || self.judge.has_hung(&driver.name)
    }

    /// The drivers that this one may need, as a consumer needs its producer.
    pub(super) fn suppliers(&self, driver: &TestCommand) -> Vec<&TestCommand> {
        let mut others = self.proven_drivers();
        others.retain(|it| it.name != driver.name && it.kind != Kind::Anytime);
        others
    }

    /// Whether a template has a final command, or another driver that works.
    pub(super) fn is_judged_by_more_than(&self, driver: &TestCommand) -> bool {
        self.executor.test.has_templates() && !self.of(&[Kind::Eventually, Kind::Finally]).is_empty()
            || self.suppliers(driver).iter().any(|it| !self.judge.is_failing(&it.name))
    }

    pub(super) async fn run_each(&self, drivers: &[&TestCommand]) -> Result<(), Error> {
        for driver in drivers {
            if let Some(execution) = self.alone(driver, None).await? {
                self.judge_driver(driver, &execution);
            }
        }
        Ok(())
    }

    async fn repeat_after_hang(&self, driver: &TestCommand, limit: Duration) -> Result<(), Error> {
        let begun = Instant::now();
        let mut suppliers = self.suppliers(driver);
        // Another consumer would take what was meant for this one.
        suppliers.retain(|it| !(self.judge.has_hung(&it.name) && self.judge.is_failing(&it.name)));
        for _ in 0..PASSES_AFTER_A_HANG {
            self.run_each(&suppliers).await?;
            if !self.until_passed(AGAIN, driver, limit).await? || begun.elapsed() >= limit {
                break;
            }
        }
        Ok(())
    }

    /// Runs one final command only, because such a command may destroy what it checks.
    pub(super) async fn conclude_template(&self, limit: Duration) -> Result<(), Error> {
        let all = self.of(&[Kind::Eventually, Kind::Finally]);
        for driver in self.proven_drivers() {
            if self.judge.has_hung(&driver.name) {
                self.repeat_after_hang(driver, limit).await?;
            } else if all.is_empty() || self.is_suspect(driver) {
                self.until_passed(AGAIN, driver, limit).await?;
            }
        }
        match all.iter().find(|command| command.kind == Kind::Eventually || self.judge.none_was_killed()) {
            Some(command) => {
                self.judge.expect(FINALLY, &command.name, NOT_RUN);
                self.judge.satisfy(ANY_FINAL.0, ANY_FINAL.1);
                self.once(command).await?;
            }
            None if all.is_empty() => {}
            None => self.judge.expect(
                ANY_FINAL.0,
                ANY_FINAL.1,
                "a driver was killed, so no finally_ command may run",
            ),
        }
        Ok(())
    }
}
