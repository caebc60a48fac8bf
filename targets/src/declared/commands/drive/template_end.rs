//! What a template runs after the recovery. Its final command may only read, so its drivers must show that the system works again.

use std::time::{Duration, Instant};

use squall_engine::{Error, Stop};

use super::{ANY_DRIVER, ANY_FINAL, Driver, NOT_RUN, PAUSES};
use crate::declared::commands::evidence::Disturbance;
use crate::declared::commands::execute::{Ended, Execution};
use crate::declared::commands::judge::{AGAIN, FINALLY};
use crate::declared::commands::plan::{Kind, TestCommand};
use crate::declared::commands::suite::Cause;

/// How often in a row a driver that has hung must pass again, because it may draw another request each time.
const PASSES_AFTER_A_HANG: usize = 12;

impl Driver<'_> {
    /// The commands of a template that may be repeated, and have passed.
    pub(super) fn proven_drivers(&self) -> Vec<&TestCommand> {
        let mut drivers = self.of(&[Kind::Parallel, Kind::Serial, Kind::Anytime]);
        // An `anytime_` may depend on a singleton, which runs only once.
        let may_repeat = self.executor.test.has_templates() && self.of(&[Kind::Singleton]).is_empty();
        drivers.retain(|driver| may_repeat && self.judge.has_passed(&driver.name));
        drivers
    }

    /// Whether a driver that has passed may no longer be served.
    pub(super) fn is_suspect(&self, driver: &TestCommand) -> bool {
        let name = &driver.name;
        self.judge.has_passed(name)
            && (self.judge.is_failing(name) || self.judge.has_hung(name) || self.is_unsteady(name))
    }

    /// The drivers that this one may need, as a consumer needs its producer.
    pub(super) fn suppliers(&self, driver: &TestCommand) -> Vec<&TestCommand> {
        let mut others = self.proven_drivers();
        others.retain(|it| it.name != driver.name && it.kind != Kind::Anytime);
        others
    }

    /// Whether a driver of a sound system can end like this, because a stock has run out or another driver has given it nothing.
    /// A driver that is the whole test must pass again, like a workload command.
    pub(super) fn may_lack_work(&self, execution: &Execution) -> bool {
        self.executor.test.has_templates()
            && execution.cause() != Some(Cause::WrongAnswer)
            && (execution.may_be_refused() && !self.of(&[Kind::Eventually, Kind::Finally]).is_empty()
                || self.proven_drivers().len() > 1)
    }

    /// Runs a command. While it lasts, those drivers that may run beside it take turns, because it may be watching for their work.
    pub(super) async fn beside_suppliers(
        &self,
        command: &TestCommand,
        node: Option<usize>,
    ) -> Result<Option<Execution>, Error> {
        let (mut suppliers, may_overlap) = (self.suppliers(command), self.executor.test.concurrency() > 1);
        suppliers.retain(|it| {
            command.kind == Kind::Anytime || may_overlap && [command.kind, it.kind] == [Kind::Parallel; 2]
        });
        let done = Stop::default();
        let run = async {
            let execution = self.alone(command, node).await;
            done.stop("the command has ended");
            execution
        };
        let supply = async {
            for supplier in suppliers.iter().cycle() {
                if tokio::time::timeout(PAUSES.0, done.stopped()).await.is_ok() {
                    break;
                } else if !self.is_hanging(supplier) {
                    self.run_driver(1, supplier, &self.executor.on.stop, Disturbance::default()).await?;
                }
            }
            Ok(())
        };
        Ok(tokio::try_join!(run, supply)?.0)
    }

    fn is_hanging(&self, driver: &TestCommand) -> bool {
        self.judge.has_hung(&driver.name) && self.judge.is_failing(&driver.name)
    }

    /// The suppliers without those that hang: another consumer would take what was meant for this one.
    pub(super) fn working_suppliers(&self, driver: &TestCommand) -> Vec<&TestCommand> {
        self.suppliers(driver).into_iter().filter(|it| !self.is_hanging(it)).collect()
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
        let suppliers = self.working_suppliers(driver);
        let (mut passes, before) = (0, self.judge.kills(&driver.name));
        while passes < PASSES_AFTER_A_HANG && (passes == 0 || begun.elapsed() < limit) {
            self.run_each(&suppliers).await?;
            let kills = self.judge.kills(&driver.name);
            if !self.until_passed(AGAIN, driver, limit).await? {
                return Ok(());
            }
            passes = if self.judge.kills(&driver.name) == kills { passes + 1 } else { 1 };
        }
        if passes < PASSES_AFTER_A_HANG && self.judge.kills(&driver.name) > before {
            self.judge.doubt_driver(&driver.name, "some of its executions time out");
        } else if self.is_unsteady(&driver.name) {
            self.until_steady(driver, limit).await?;
        }
        Ok(())
    }

    /// Keeps a hunt from passing if no driver has ever passed, not even after the recovery: the system may have started unusable.
    async fn doubt_if_none_passes(&self, limit: Duration) -> Result<(), Error> {
        let (on, drivers) = (&self.executor.on, self.of(&[Kind::Parallel, Kind::Serial]));
        let is_proven = drivers.iter().any(|it| self.judge.has_passed(&it.name));
        // After a fault of its disk a sound node may refuse them.
        if is_proven || !self.of(&[Kind::Singleton]).is_empty() || on.may_have_given_up() {
            return Ok(());
        }
        let begun = Instant::now();
        for (driver, tries) in drivers.iter().cycle().zip(1..) {
            let Some(execution) = self.alone(driver, None).await? else { break };
            if execution.ended == Ended::Passed {
                // This shows nothing about the faults, so the run stays unknown.
                self.ledger.record(&driver.name, &execution, false);
                break;
            }
            self.judge_driver(driver, &execution);
            if tries >= drivers.len() && begun.elapsed() >= limit {
                let why =
                    format!("no driver has ever passed, not even after the faults ({})", execution.summary());
                self.judge.expect(FINALLY, ANY_DRIVER.1, &why);
                break;
            }
            tokio::time::sleep((begun.elapsed() / 2).clamp(PAUSES.0, PAUSES.1)).await;
        }
        Ok(())
    }

    /// Runs one final command only, because such a command may destroy what it checks.
    pub(super) async fn conclude_template(&self, limit: Duration) -> Result<(), Error> {
        let all = self.of(&[Kind::Eventually, Kind::Finally]);
        let writes_again = all.is_empty() || self.commands.iter().any(|it| self.is_suspect(it));
        self.doubt_if_none_passes(limit).await?;
        for driver in self.proven_drivers() {
            if self.judge.has_hung(&driver.name) {
                self.repeat_after_hang(driver, limit).await?;
            } else if all.is_empty() || self.judge.is_failing(&driver.name) {
                self.until_served(driver, limit).await?;
            } else if self.is_unsteady(&driver.name) {
                self.until_steady(driver, limit).await?;
            }
        }
        // After its singleton an `anytime_` need not pass, but it must be served.
        for anytime in self.of(&[Kind::Anytime]) {
            let is_in_doubt = self.is_suspect(anytime)
                && (self.is_hanging(anytime) || self.relapses.is_down(&anytime.name))
                || self.is_unsteady(&anytime.name);
            if is_in_doubt && !self.of(&[Kind::Singleton]).is_empty() {
                self.until_steady(anytime, limit).await?;
            }
        }
        if writes_again {
            self.await_healed(limit).await;
        }
        match all.iter().find(|command| command.kind == Kind::Eventually || self.judge.none_was_killed()) {
            Some(command) => {
                self.judge.expect(FINALLY, &command.name, NOT_RUN);
                self.judge.satisfy(ANY_FINAL.0, ANY_FINAL.1);
                self.once(command, limit).await?;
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
