//! Changes the faults of a simulated run from some time on, or ends its main phase early.
//!
//! A changed campaign gives another run from its first instruction, because the engine is simulated too. An amendment is kept from
//! the engine until it is due, so the run is the same until then, and can begin at a snapshot.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json};
use squall_cluster::Capability;
use squall_engine::protocol::{Nemesis, Target};
use squall_engine::seed::Seed;
use squall_engine::units::{self, format_duration};
use squall_engine::{Deployment, Error, RunSpec};
use squall_nemesis::Script;
use squall_simulated::Controls;
use squall_simulated::internal::{amend, read_amendment};
use tokio::sync::{mpsc, oneshot};

use crate::campaign::{Choice, RunPlan, StepPlan};
use crate::{Refused, Registry};

/// The time between the engine's questions for an amendment.
const TICK: Duration = Duration::from_millis(100);

/// What an experiment changes. To change a fault, drop it and add another. Times count from the start of the main phase.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Amendment {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub add: Vec<AddedFault>,
    /// The ids in the run's log of injections that do not take place.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub drop: BTreeSet<u32>,
    /// When the main phase and its faults end.
    #[serde(with = "units::duration::option", skip_serializing_if = "Option::is_none")]
    pub end: Option<Duration>,
}

/// A timed step, as a campaign's schedule writes it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AddedFault {
    #[serde(with = "units::duration")]
    pub at: Duration,
    #[serde(rename = "for", with = "units::duration")]
    pub lasts: Duration,
    pub fault: WrittenFault,
    #[serde(default, skip_serializing_if = "Map::is_empty")]
    pub plan: Map<String, Json>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged, expecting = "a fault's name, or `{NAME: {OPTIONS}}`")]
pub enum WrittenFault {
    Name(String),
    WithOptions(BTreeMap<String, Json>),
}

impl Amendment {
    /// The added faults as steps of a schedule.
    pub fn steps(&self) -> Vec<StepPlan> {
        let step = |AddedFault { at, lasts, fault, plan }| {
            let faults = match fault {
                WrittenFault::Name(name) => vec![Choice::named(&name)],
                WrittenFault::WithOptions(all) => all
                    .into_iter()
                    .map(|(name, options)| Choice { options, ..Choice::named(&name) })
                    .collect(),
            };
            StepPlan { at: Some(at), every: None, after: None, faults, lasts, times: 1, plan, on: None }
        };
        self.add.iter().cloned().map(step).collect()
    }

    /// Gives it to the simulator, which keeps it until the last tick before its first time.
    pub(crate) fn apply(&self, controls: &mut Controls) {
        let first = self.add.iter().map(|step| step.at).chain(self.end).min();
        let tick = first.map_or(u64::MAX, |at| (at.as_nanos() / TICK.as_nanos()) as u64);
        amend(controls, tick, serde_json::json!(self).to_string().into_bytes(), self.drop.clone());
    }

    /// The steps of `plan`, followed by the added ones.
    fn script(&self, plan: &RunPlan, registry: &Registry) -> anyhow::Result<Script> {
        let steps = plan
            .schedule
            .iter()
            .cloned()
            .chain(self.steps())
            .map(|step| step.build(&|fault| plan.provider.make_fault(registry, fault)));
        Ok(Script::new(Seed(plan.seed), steps.collect::<Result<_, _>>()?))
    }

    /// Fails if the run `spec` of `plan` cannot be amended so.
    pub(crate) fn check(&self, plan: &RunPlan, spec: &RunSpec, registry: &Registry) -> anyhow::Result<()> {
        let refuse = |why: String| Err(Refused(format!("`amendment`: {why}")).into());
        let end = self.end.unwrap_or(plan.time_limit);
        if self.end.is_some_and(|end| end >= plan.time_limit) {
            return refuse(format!("`end` is {}; make it less than the `time_limit`", format_duration(end)));
        } else if self.steps().iter().any(|step| step.at >= Some(end) || step.faults.is_empty()) {
            return refuse(format!(
                "each added step needs a `fault`, and an `at` before {}",
                format_duration(end)
            ));
        }
        RunPlan { schedule: self.steps(), ..plan.clone() }.check_feasible(registry)?;
        let script = self.script(plan, registry)?;
        let has_disks =
            |it: &dyn Nemesis| !it.needs().is_disjoint(&[Capability::Disk, Capability::Damage].into());
        if has_disks(&script) && !has_disks(&*spec.nemesis) {
            return refuse(
                "the nodes start without faulty disks; add a disk fault only to a run that has one".into(),
            );
        }
        Ok(script.fits(&*spec.target)?)
    }
}

/// Asks for the script of an amendment to a plan. Tasks cannot borrow the registry, so [`build_scripts`] answers.
pub(super) type Request = (Amendment, RunPlan, oneshot::Sender<anyhow::Result<Script>>);

/// Answers requests beside the engine's `run`, until that ends.
pub(super) async fn build_scripts<T>(
    registry: &Registry,
    mut requests: mpsc::UnboundedReceiver<Request>,
    run: impl Future<Output = T>,
) -> T {
    let mut run = std::pin::pin!(run);
    loop {
        tokio::select! {
            biased;
            ended = &mut run => return ended,
            Some((amendment, plan, reply)) = requests.recv() => drop(reply.send(amendment.script(&plan, registry))),
        }
    }
}

/// Inside a simulation: the faults of a plan, and those of its amendment if one comes.
#[derive(Debug)]
pub(super) struct Amendable {
    pub planned: Box<dyn Nemesis>,
    pub plan: RunPlan,
    pub builder: mpsc::UnboundedSender<Request>,
}

#[async_trait]
impl Nemesis for Amendable {
    fn kinds(&self) -> Vec<String> {
        self.planned.kinds()
    }

    fn needs(&self) -> BTreeSet<Capability> {
        self.planned.needs()
    }

    fn fits(&self, target: &dyn Target) -> Result<(), Error> {
        self.planned.fits(target)
    }

    async fn run(self: Box<Self>, deployment: Arc<Deployment>, until: u64) -> Result<(), Error> {
        let (Amendable { planned, plan, builder }, from) = (*self, deployment.recorder.clock().now());
        let amended = async {
            let Some(amendment) = await_amendment(&deployment, from, until).await? else {
                return anyhow::Ok(());
            };
            let (end, earlier, (reply, script)) = (amendment.end, plan.schedule.len(), oneshot::channel());
            builder.send((amendment, plan, reply))?;
            let ending = async {
                if let Some(end) = end
                    && sleep_until(&deployment, from + end.as_nanos() as u64).await
                {
                    deployment.signals.end_main_phase().await;
                }
            };
            let added = script.await??.run_steps_from(earlier, deployment.clone(), (from, until));
            Ok(tokio::join!(added, ending).0?)
        };
        let amended =
            async { amended.await.map_err(|e| Error::Broken(format!("the amendment failed: {e:#}"))) };
        tokio::select! {
            biased;
            ended = async { tokio::try_join!(planned.run(deployment.clone(), until), amended) } => ended.map(drop),
            // No fault is active any more, so the schedules only wait for their next one.
            () = deployment.signals.ended_early.stopped() => Ok(()),
        }
    }
}

/// `None` if the main phase ends without one.
async fn await_amendment(
    deployment: &Deployment,
    from: u64,
    until: u64,
) -> anyhow::Result<Option<Amendment>> {
    for (at, tick) in (from..until).step_by(TICK.as_nanos() as usize).zip(0..) {
        if !sleep_until(deployment, at).await {
            break;
        }
        let text = read_amendment(tick)?;
        if !text.is_empty() {
            return Ok(Some(serde_json::from_slice(&text)?));
        }
    }
    Ok(None)
}

/// False if the run is stopped before.
async fn sleep_until(deployment: &Deployment, at: u64) -> bool {
    tokio::time::timeout_at(deployment.recorder.clock().instant(at).into(), deployment.stop.stopped())
        .await
        .is_err()
}
