//! Explains why a workload command cannot test anything, from its execution before the faults.

use squall_engine::Error;

use super::execute::{Ended, Execution};
use super::suite::{self, Cause};

const POINT_IT: &str = "Point it at a role: give it `{ROLE.address}` in `env` under `test`, or let the role `publish` its port on localhost";

/// Whether it has got no data from any node.
fn is_unanswered(execution: &Execution) -> bool {
    execution.timeline.as_ref().is_some_and(|it| !it.exposure(None).has_answer)
}

fn reaches_no_node(execution: &Execution) -> bool {
    execution.timeline.as_ref().is_some_and(|it| !it.exposure(None).has_traffic)
}

fn cure(execution: &Execution) -> String {
    let text = execution.whole.to_lowercase();
    let has = |phrases: &[&str]| phrases.iter().any(|phrase| text.contains(phrase));
    if execution.ended == Ended::TimedOut && reaches_no_node(execution) {
        format!(
            "It reached no node in that time. If it was still compiling, raise `timeout` under `test`. {POINT_IT}"
        )
    } else if execution.ended == Ended::TimedOut {
        "Raise `timeout` under `test`, or name fewer tests".to_owned()
    } else if has(&[
        "valid docker environment",
        "docker.sock",
        "dockerexception",
        "container runtime strategy",
        "docker not found",
    ]) {
        format!(
            "Tests cannot start containers, as Testcontainers does; make the suite use a running server if a variable names one. {POINT_IT}"
        )
    } else if reaches_no_node(execution) && execution.cause() == Some(Cause::Outage) {
        format!("It reached no node, and there is no other network. {POINT_IT}")
    } else if reaches_no_node(execution) {
        "It reached no node. Run it once yourself, so that it compiles and has its dependencies: nothing can be downloaded. Your variables reach it only through `env` under `test`".to_owned()
    } else if is_unanswered(execution) {
        "No node answered it. Check its port, and that the role's `ready` waits for the server".to_owned()
    } else {
        "Make it pass without faults: leave out the tests that fail, or give them what they need with `env` and `setup` under `test`".to_owned()
    }
}

/// The output as indented lines after a message.
pub(super) fn quoted(execution: &Execution) -> String {
    execution.output.lines().flat_map(|line| ["\n    ", line]).collect()
}

/// The error for a first execution that has failed, unless the description or an answer of the system accounts for that.
pub(super) fn failure(name: &str, execution: &Execution) -> Option<Error> {
    let is_of_test = match execution.cause()? {
        Cause::Excused => false,
        Cause::WrongAnswer if execution.is_declared_wrong => false,
        // A project's suite was not written for this description, and fails assertions if it is set up wrongly.
        Cause::WrongAnswer => is_unanswered(execution) || execution.cases.iter().any(|it| it.span.is_some()),
        Cause::Outage | Cause::Unclear => true,
    };
    let details = if execution.output.lines().count() > 2 { quoted(execution) } else { String::new() };
    is_of_test.then(|| {
        Error::Target(format!(
            "the test command `{name}` fails before any fault: {}{details}\n  {}",
            execution.summary(),
            cure(execution)
        ))
    })
}

/// The error for a suite that has passed without using the system. A script may use it only at times.
pub(super) fn idleness(name: &str, execution: &Execution) -> Option<Error> {
    let is_suite =
        execution.cases.iter().any(|it| it.name != name.trim()) || suite::totals(&execution.whole).is_some();
    (execution.ended == Ended::Passed && is_suite && reaches_no_node(execution)).then(|| {
        Error::Target(format!(
            "the test command `{name}` passes without sending anything to a node, so no fault can reach it. It may use mocks or \
             an embedded database, or skip its tests. {POINT_IT}"
        ))
    })
}
