//! Logic shared by all schedules: checking that a target supports a fault, running and recording an
//! injection, and joining concurrent injections.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Map, Value as Json};
use squall_engine::protocol::{Evidence, Fault, Injected, Target};
use squall_engine::{Deployment, Error, Injection};
use squall_facts::details::{Intent, Measured};
use squall_facts::notes::warning;
use squall_history::{Entry, Fault as FaultEntry, FaultPhase};
use tokio::task::JoinSet;

/// A planned injection. Times are nanoseconds since the start of the main phase. The injection never outlasts
/// that phase.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Planned {
    pub id: u32,
    pub begin: u64,
    pub end: u64,
    pub plan: Map<String, Json>,
    pub origin: Origin,
}

/// The campaign entry that an injection comes from, by zero-based index. The fault's name is not enough,
/// because two entries may differ only in their options.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Deserialize, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Origin {
    /// One of the random faults.
    Faults(usize),
    /// A step of the schedule, and one of that step's faults.
    Schedule(usize, usize),
}

/// The minimum time that a fault stays active (capped at its planned duration), so that clients observe it
/// even if it was slow to begin.
const SEEN_MIN: Duration = Duration::from_millis(200);

/// Begins the fault, waits for `over`, ends the fault, and records both events. Returns true if the fault
/// need not be repeated: it provably took effect, cut only idle links, or is left out by an experiment.
///
/// A quiet period that a program has asked for delays the fault, and ends it early.
pub(crate) async fn perform(
    fault: &dyn Fault,
    planned: &Planned,
    over: impl Future<Output = ()>,
    deployment: &Arc<Deployment>,
) -> Result<bool, Error> {
    let lasts = Duration::from_nanos(planned.end.saturating_sub(planned.begin));
    let on = Injection { id: planned.id, deployment: deployment.clone(), lasts };
    if let Some(interceptor) = deployment.nodes.first().and_then(|node| node.interceptor())
        && !interceptor.permits(planned.id)?
    {
        deployment.spare();
        over.await;
        return Ok(true);
    }
    let mut over = std::pin::pin!(over);
    let _active = tokio::select! {
        biased;
        active = deployment.signals.begin_fault() => active,
        () = &mut over => {
            if matches!(planned.origin, Origin::Schedule(..)) && !deployment.stop.is_stopped() {
                warn(deployment, format!("a scheduled `{}` was left out, because a program had stopped the faults", fault.name()));
            }
            return Ok(false);
        }
    };
    deployment.measure().await?;
    deployment.announce_fault(fault.name());
    let injected = fault.begin(&planned.plan, &on).await.map_err(|e| cannot(fault, "begin", e))?;
    record_begin(&on, fault, &*injected, planned);
    let seen = tokio::time::sleep(lasts.min(SEEN_MIN));
    tokio::select! {
        biased;
        () = over => {}
        () = deployment.signals.quiet_begins() => {}
    }
    seen.await;
    // Refresh the measurements, because the evidence compares them with those taken at the start.
    deployment.measure().await?;
    let nodes = injected.nodes();
    let ended = injected.end(&on).await;
    deployment.set_active(on.id, None);
    let evidence = ended.map_err(|e| cannot(fault, "end", e))?;
    let (evidence, idle) = note_idle_cut(evidence, deployment);
    // Repeating a cut of idle links would prove nothing more.
    let done = evidence.effective || idle;
    record_end(&on, fault, &nodes, evidence);
    Ok(done)
}

/// Marks a cut that met no traffic on a network of messages, where correct nodes may never talk to each other. On a
/// network of packets such a cut stays unproven, because the traffic may have bypassed the links.
fn note_idle_cut(mut evidence: Evidence, deployment: &Deployment) -> (Evidence, bool) {
    let measured = Measured::read(&evidence.measured);
    let idle = measured.links_cut > Some(0)
        && measured.packets_dropped == Some(0)
        && deployment.links().is_ok_and(|links| !links.tally().is_empty());
    if idle {
        evidence.description = "no messages were sent over the cut links".into();
        evidence.measured.extend(Measured { links_idle: Some(true), ..measured }.fields());
    }
    (evidence, idle)
}

/// Waits for all; at the first failure the others are told to stop.
pub(crate) async fn join_all(
    mut tasks: JoinSet<Result<(), Error>>,
    deployment: &Deployment,
) -> Result<(), Error> {
    let mut result = Ok(());
    while let Some(ended) = tasks.join_next().await {
        let ended = ended.unwrap_or_else(|e| Err(Error::Broken(format!("a nemesis task failed: {e}"))));
        if ended.is_err() && result.is_ok() {
            deployment.stop.stop("a fault could not be applied");
            result = ended;
        }
    }
    result
}

/// Rejects a fault that the target does not support.
pub(crate) fn fits(fault: &dyn Fault, target: &dyn Target) -> Result<(), Error> {
    if let Some(why) = target.refuses(fault.name()) {
        let (fault, target) = (fault.name(), target.name());
        return Err(Error::Config(format!(
            "the target `{target}` does not support the fault `{fault}`: {why}"
        )));
    }
    fault.fits(target)
}

/// Records a warning, which the run's summary and report show.
pub(crate) fn warn(deployment: &Deployment, text: String) {
    deployment.recorder.tell(warning(None, text));
}

fn cannot(fault: &dyn Fault, what: &str, e: Error) -> Error {
    Error::Broken(format!("the fault `{}` could not {what}: {e}", fault.name()))
}

/// Marks the fault in the packet captures, so that they can be read without the history.
fn mark(on: &Injection, fault: &dyn Fault, what: &str) {
    if let Ok(links) = on.deployment.links() {
        links.mark(&format!("fault {} ({}) {what}", on.id, fault.name()));
    }
}

fn record_begin(on: &Injection, fault: &dyn Fault, injected: &dyn Injected, planned: &Planned) {
    let deployment = &on.deployment;
    let description = injected.description();
    deployment.set_active(on.id, Some(format!("{}: {description}", fault.name())));
    mark(on, fault, &format!("begins: {description}"));
    let intent = Intent {
        plan: planned.plan.clone(),
        origin: serde_json::json!(planned.origin),
        planned_begin_nanos: Some(planned.begin),
        planned_end_nanos: Some(planned.end),
    };
    let nodes = injected.nodes().into_iter().map(|n| deployment.name(n)).collect();
    deployment.recorder.note(|time| {
        Entry::Fault(Box::new(FaultEntry {
            time,
            phase: FaultPhase::Begin,
            id: on.id,
            kind: fault.name().to_owned(),
            nodes,
            description,
            detail: intent.fields().collect(),
            effective: None,
            evidence: Default::default(),
        }))
    });
}

fn record_end(on: &Injection, fault: &dyn Fault, nodes: &[usize], evidence: Evidence) {
    let deployment = &on.deployment;
    let mut measured = evidence.measured;
    measured.insert("seen_by".into(), fault.seen_by().into());
    mark(on, fault, &format!("has ended: {}", evidence.description));
    let nodes = nodes.iter().map(|n| deployment.name(*n)).collect();
    deployment.recorder.note(|time| {
        Entry::Fault(Box::new(FaultEntry {
            time,
            phase: FaultPhase::End,
            id: on.id,
            kind: fault.name().to_owned(),
            nodes,
            description: evidence.description,
            detail: Json::Null,
            effective: Some(evidence.effective),
            evidence: measured.into_iter().collect(),
        }))
    });
}
