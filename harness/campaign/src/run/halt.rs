//! What it means for the verdict that a simulation has made no progress.

use squall_checkers::run::{Properties, Recovery};
use squall_checkers::{Anomaly, Check as _, Valid, Verdict};
use squall_engine::described::COMMANDS;
use squall_history::{History, Outcome};
use squall_reports::Facts;
use squall_simulated::internal::Halt;

const CHECK: &str = "progress";

/// The verdict on a halt. A sound program may poll or spin for ever beside its work, so that is an anomaly only if the
/// system has stopped serving.
pub(super) fn verdict(halt: &Halt, history: &History, others: &[Verdict], facts: &mut Facts) -> Verdict {
    let (culprit, kind, what, proven) = match halt {
        Halt::Limit(why) => {
            facts.error = None;
            return Verdict::unknown(CHECK, why);
        }
        Halt::Computing(culprit) => {
            facts.error = None;
            (culprit, "endless-loop", "is in an endless loop: it computes without a system call", true)
        }
        Halt::Spinning(culprit) => {
            (culprit, "endless-loop", "stayed in a loop without system calls until the run ended", false)
        }
        Halt::Polling(culprit) => {
            (culprit, "livelock", "polled without blocking or moving data until the run ended", false)
        }
    };
    let nodes: Vec<_> = history.run.iter().flat_map(|run| &run.nodes).map(|node| node.name.clone()).collect();
    let (node, program) = (culprit.node(&nodes), culprit.program.as_str());
    let explanation = format!("{program} on {node} {what}");
    if !proven && (facts.liveness_is_warning || !has_stopped_serving(&node, history, others)) {
        return Verdict { warnings: vec![explanation], ..Verdict::valid(CHECK) };
    }
    let anomaly = Anomaly {
        kind: kind.into(),
        signature: format!("{CHECK}/{kind}/{program}"),
        explanation,
        operations: Vec::new(),
        details: [("node".into(), node.into()), ("program".into(), program.into())].into_iter().collect(),
    };
    Verdict::from_anomalies(CHECK, vec![anomaly])
}

/// Whether the system has not recovered, the last test command has failed, or the final reads have failed and `node` has left
/// its last request unanswered. A cluster can count as recovered without a node that did not serve before the faults.
fn has_stopped_serving(node: &str, history: &History, verdicts: &[Verdict]) -> bool {
    let has = |check: &str, valid| verdicts.iter().any(|it| it.check == check && it.valid == valid);
    let last = history.ops().rfind(|op| history.node_of(op.process).is_none_or(|name| name == node));
    let row = last.and_then(|op| history.meta(op.index as usize)?.row.as_deref());
    let has_commands = history.run.as_ref().is_some_and(|run| run.workload == COMMANDS);
    let ends_in_failure = history.ops().next_back().is_some_and(|op| op.outcome != Outcome::Ok);
    has(Recovery.name(), Valid::No)
        || has_commands && ends_in_failure && has(Properties::default().name(), Valid::No)
        || has("final-reads", Valid::Unknown) && row == Some("op-timeout")
}
