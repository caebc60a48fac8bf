//! Whether a command is served steadily after the recovery. One that draws its request can pass although all its writes fail.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use squall_engine::Error;

use super::Driver;
use crate::declared::commands::execute::{Ended, Execution};
use crate::declared::commands::judge::AGAIN;
use crate::declared::commands::plan::{Kind, TestCommand};
use crate::declared::commands::suite::Cause;

/// So many executions in a row without an outage show that a command is served steadily.
const ROUND: usize = 12;
/// The limit of the recovery has room for this many pauses between rounds.
const PAUSES_IN_LIMIT: u32 = 3;

/// The commands that lacked an answer although they had passed since the last fault. Only they are repeated, because further
/// writes can cover up a loss that the final commands would find. The rounds cannot follow those, which may clean up.
#[derive(Default)]
pub(super) struct Relapses(Mutex<BTreeMap<String, Course>>);

#[derive(Default)]
struct Course {
    /// The start of the last time between faults in which the command has passed.
    passed_in: Option<Instant>,
    /// How many executions must still be served in a row.
    owed: usize,
    /// The start of the last time between faults in which it has timed out.
    hung_in: Option<Instant>,
    /// Whether it was not served between faults, nor ever since.
    is_down: bool,
}

impl Relapses {
    /// `quiet_since` is the end of the last fault, if none was active during the execution.
    pub fn add(&self, name: &str, execution: &Execution, quiet_since: Option<Instant>) {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let course = all.entry(name.to_owned()).or_default();
        course.is_down = is_unserved(execution) && (course.is_down || quiet_since.is_some());
        let has_hung = execution.ended == Ended::TimedOut && quiet_since.is_some();
        // One hang may only have met a stale connection.
        if has_hung && std::mem::replace(&mut course.hung_in, quiet_since) == quiet_since {
            course.owed = ROUND;
        }
        if execution.ended == Ended::Passed {
            (course.passed_in, course.owed) =
                (quiet_since.max(course.passed_in), course.owed.saturating_sub(1));
        } else if course.is_down && quiet_since.is_some() && quiet_since <= course.passed_in {
            course.owed = ROUND;
        }
    }

    pub fn is_down(&self, name: &str) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).get(name).is_some_and(|it| it.is_down)
    }

    fn has(&self, name: &str) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).get(name).is_some_and(|it| it.owed > 0)
    }
}

/// An excused failure may also mean a lack of work, so it must name an outage or a server's error.
fn is_unserved(execution: &Execution) -> bool {
    match (execution.ended, execution.cause()) {
        (Ended::TimedOut, _) | (Ended::Failed(_), Some(Cause::Outage)) => true,
        (Ended::Failed(_), Some(Cause::Excused)) => {
            !execution.may_be_refused() || names_server_error(execution)
        }
        _ => false,
    }
}

pub(super) fn names_server_error(execution: &Execution) -> bool {
    let output = execution.output.to_lowercase().replace(':', "");
    ["http 500", "status 500", "code 500", "error 500", "internal server error"]
        .iter()
        .any(|it| output.contains(it))
}

impl Driver<'_> {
    /// Whether a command's outages may have outlasted the faults. One that failed before any fault may always have some.
    pub(super) fn is_unsteady(&self, name: &str) -> bool {
        self.relapses.has(name) && !self.judge.has_failed_when_calm(name)
    }

    /// Requires a command to pass again, and to do so steadily if that is in doubt. Returns whether it has passed.
    pub(super) async fn until_served(&self, command: &TestCommand, limit: Duration) -> Result<bool, Error> {
        let has_passed = self.until_passed(AGAIN, command, limit).await?;
        if has_passed && self.is_unsteady(&command.name) {
            self.until_steady(command, limit).await?;
        }
        Ok(has_passed)
    }

    /// Repeats a command until a whole round has no outage. The run is unknown if one that began after `limit` still has any.
    pub(super) async fn until_steady(&self, command: &TestCommand, limit: Duration) -> Result<(), Error> {
        let begun = Instant::now();
        for round in 1.. {
            let is_last = begun.elapsed() >= limit;
            // The rounds grow, so that luck is ever less likely to pass one.
            let Some(outage) = self.outage_among(command, round * ROUND, limit).await? else { break };
            if is_last {
                self.judge.doubt_driver(&command.name, &format!("in some executions: {}", outage.summary()));
                break;
            }
            _ = tokio::time::timeout(limit / PAUSES_IN_LIMIT, self.executor.on.stop.stopped()).await;
        }
        Ok(())
    }

    /// Runs a command so many times, and returns the last execution that was not served.
    /// The others still run, because each may drop one stale connection of a pool.
    async fn outage_among(
        &self,
        command: &TestCommand,
        executions: usize,
        limit: Duration,
    ) -> Result<Option<Execution>, Error> {
        let (begun, mut outage) = (Instant::now(), None);
        for node in self.executor.distinct_nodes(command).into_iter().cycle().take(executions) {
            self.run_each(&self.working_suppliers(command)).await?;
            let Some(execution) = self.beside_suppliers(command, Some(node)).await? else { return Ok(None) };
            if execution.cause() == Some(Cause::WrongAnswer) && !self.of(&[Kind::Singleton]).is_empty() {
                // The singleton may have removed what this command checks, so its failure is no violation.
                self.ledger.record(&command.name, &execution, false);
                return Ok(Some(execution));
            }
            self.judge_driver(command, &execution);
            if is_unserved(&execution) {
                outage = Some(execution);
            }
            if begun.elapsed() >= limit {
                break;
            }
            tokio::time::sleep(self.executor.test.pause()).await;
        }
        Ok(outage)
    }
}
