//! What it means for the verdict that a simulation has made no progress.

use squall_checkers::run::Recovery;
use squall_checkers::{Anomaly, Check as _, Valid, Verdict};
use squall_reports::Facts;
use squall_simulated::internal::Halt;

const CHECK: &str = "progress";

/// The verdict on a halt. A sound program may poll or spin for ever beside its work, so that is an anomaly only if the
/// system has stopped serving.
pub(super) fn verdict(halt: &Halt, nodes: &[String], others: &[Verdict], facts: &mut Facts) -> Verdict {
    let unserved = !facts.liveness_is_warning
        && others.iter().any(|verdict| verdict.check == Recovery.name() && verdict.valid == Valid::No);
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
            (culprit, "endless-loop", "stayed in a loop without system calls until the run ended", unserved)
        }
        Halt::Polling(culprit) => {
            (culprit, "livelock", "polled without blocking or moving data until the run ended", unserved)
        }
    };
    let (node, program) = (culprit.node(nodes), culprit.program.as_str());
    let explanation = format!("{program} on {node} {what}");
    if !proven {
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
