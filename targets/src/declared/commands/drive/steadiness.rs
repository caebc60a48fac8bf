//! Whether a command is served steadily after the recovery. One that draws its request can pass although all its writes fail.

use std::time::{Duration, Instant};

use squall_engine::Error;

use super::Driver;
use crate::declared::commands::execute::Execution;
use crate::declared::commands::judge::{AGAIN, STEADY_CASES};
use crate::declared::commands::plan::{Kind, TestCommand};

/// The limit of the recovery has room for this many pauses between rounds.
const PAUSES_IN_LIMIT: u32 = 3;

impl Driver<'_> {
    /// Requires a command to pass again, and to do so steadily if that is in doubt. Returns whether it has passed.
    pub(super) async fn until_served(&self, command: &TestCommand, limit: Duration) -> Result<bool, Error> {
        let has_passed = self.until_passed(AGAIN, command, limit).await?;
        if has_passed && self.judge.is_unsteady(&command.name) {
            self.until_steady(command, limit).await?;
        }
        Ok(has_passed)
    }

    /// Repeats a command until a whole round has no outage. The run is unknown if one that began after `limit` still has any.
    pub(super) async fn until_steady(&self, command: &TestCommand, limit: Duration) -> Result<(), Error> {
        let begun = Instant::now();
        self.judge.end_faults();
        for round in 1.. {
            let is_last = begun.elapsed() >= limit;
            // The rounds grow, so that luck is ever less likely to pass one.
            let Some(outage) = self.outage_among(command, round * STEADY_CASES, limit).await? else { break };
            if is_last {
                self.judge.doubt_driver(&command.name, &format!("in some executions: {}", outage.summary()));
                break;
            }
            _ = tokio::time::timeout(limit / PAUSES_IN_LIMIT, self.executor.on.stop.stopped()).await;
        }
        Ok(())
    }

    /// Runs so many test cases, and returns the last execution that was not served.
    /// The others still run, because each may drop one stale connection of a pool.
    async fn outage_among(
        &self,
        command: &TestCommand,
        mut cases: usize,
        limit: Duration,
    ) -> Result<Option<Execution>, Error> {
        let (begun, mut outage) = (Instant::now(), None);
        for node in self.executor.distinct_nodes(command).into_iter().cycle() {
            self.run_each(&self.working_suppliers(command)).await?;
            let Some(execution) = self.beside_suppliers(command, Some(node)).await? else { return Ok(None) };
            if self.of(&[Kind::Singleton]).is_empty() {
                self.judge_driver(command, &execution);
            } else {
                // The singleton may have removed what this command checks, so its failure is no violation.
                self.judge.count_kill(&command.name, &execution);
            }
            cases = cases.saturating_sub(self.judge.cases_of(&command.name, &execution));
            if self.judge.is_unserved(&execution) {
                outage = Some(execution);
            }
            if cases == 0 || begun.elapsed() >= limit {
                break;
            }
            tokio::time::sleep(self.executor.test.pause()).await;
        }
        Ok(outage)
    }
}
