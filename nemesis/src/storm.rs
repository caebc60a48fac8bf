//! Random faults by seed: each kind in a lane of its own, on and off in turn, all lanes at once.
//!
//! Injection `k` is the `k / lanes`-th of lane `k % lanes`; its offset, its length and its plan are a
//! function of (seed, k). A lane is sequential: if the cluster is slow to take a fault, the lane falls
//! behind rather than overlapping itself.
//!
//! Faults get in each other's way: nobody can be paused whose power is off. So an injection waits until some node can be
//! harmed, and a kind that is not proven to have taken effect by the end of the main phase gets one more chance, on
//! a cluster that nothing else harms, with clients that still act.
//!
//! A described system may need long to start. So a lane that has restarted nodes waits until they are ready and have had
//! time to serve, and no other lane restarts any meanwhile.
//!
//! A suite that waits out its own timeout sends nothing, so the faults of that time are wasted. The lanes then go on for
//! as long, up to twice their length.
//!
//! A roving storm has fewer lanes than kinds: every injection draws its kind anew. So one run meets them all, a few
//! at a time, and the cluster still gets something done.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use squall_cluster::Capability;
use squall_engine::protocol::{Fault, Nemesis, Target};
use squall_engine::seed::{Rng, Seed};
use squall_engine::{Deployment, Error};
use tokio::task::JoinSet;

use crate::comebacks::Comebacks;
use crate::disk::DISK_ERRORS;
use crate::inject::{Origin, Planned, fits, join_all, perform};
use crate::timing::Timing;

/// Numbers of the injections that are a kind's last chance begin here, far above those of any lane.
const FIRST_CHANCE_ID: u32 = 900_000;
/// A last chance lasts for so long at least.
const CHANCE_MIN: Duration = Duration::from_secs(2);
/// How long a last chance may wait for a node that can be harmed.
const CHANCE_WAITS: Duration = Duration::from_secs(5);
/// How long it may wait for the end of a quiet period that a program has asked for.
const CHANCE_WAITS_FOR_QUIET: Duration = Duration::from_secs(120);
/// A shorter storm keeps its length: it is meant to be quick, and other seeds make up for a stall.
const LENGTHENED_FROM: Duration = Duration::from_secs(45);
/// Between two looks for a node that can be harmed.
const LOOK_EVERY: Duration = Duration::from_millis(10);

/// Random faults, on and off in turn. With no faults it is calm.
#[derive(Debug)]
pub struct Storm {
    seed: Seed,
    timing: Timing,
    faults: Vec<Arc<dyn Fault>>,
    // Of a roving storm.
    lanes: Option<usize>,
}

impl Storm {
    /// These kinds together, each in a lane of its own.
    pub fn new(seed: Seed, timing: Timing, faults: Vec<Arc<dyn Fault>>) -> Self {
        Storm { seed, timing, faults, lanes: None }
    }

    /// So many lanes, in which each injection is of any of its kinds.
    #[must_use]
    pub fn roving(self, lanes: Option<usize>) -> Self {
        Storm { lanes, ..self }
    }

    fn lanes(&self) -> usize {
        match self.lanes {
            Some(lanes) if !self.faults.is_empty() => lanes,
            _ => self.faults.len(),
        }
    }

    /// What the seed decides for one lane, up to `length` nanoseconds: each injection with its fault.
    fn lane(
        &self,
        lane: usize,
        length: u64,
        draw: impl Fn(&dyn Fault, &mut Rng) -> Plan,
    ) -> Vec<(Arc<dyn Fault>, Planned)> {
        let mut planned = Vec::new();
        let mut at = 0;
        for turn in 0.. {
            let id = (lane + turn * self.lanes()) as u32;
            let mut rng = self.seed.fault(u64::from(id));
            let begin = at + self.timing.draw_off(&mut rng, turn == 0);
            let end = begin + self.timing.draw_on(&mut rng);
            // What could not last its shortest time is left out.
            if begin + self.timing.min.as_nanos() as u64 > length && turn > 0 || begin >= length {
                break;
            }
            let kind = if self.lanes.is_some() { rng.index(self.faults.len()) } else { lane };
            let fault = self.faults[kind].clone();
            let plan = draw(&*fault, &mut rng);
            planned.push((fault, Planned { id, begin, end, plan, origin: Origin::Faults(kind) }));
            at = end;
        }
        planned
    }

    /// The kinds that get one more chance, each with the number of that injection. A roving storm need not show every
    /// kind that it may draw, but one at least.
    fn missed(&self, landed: &Landed) -> Vec<(u32, Arc<dyn Fault>)> {
        let wanted = match self.lanes {
            Some(_) if !landed.is_empty() => 0,
            Some(_) => 1,
            None => self.faults.len(),
        };
        let kinds = (FIRST_CHANCE_ID..).zip(self.faults.iter().cloned());
        kinds.filter(|(_, fault)| !landed.contains(fault.name())).take(wanted).collect()
    }
}

#[async_trait]
impl Nemesis for Storm {
    fn kinds(&self) -> Vec<String> {
        self.faults.iter().map(|f| f.name().to_owned()).collect()
    }

    fn needs(&self) -> BTreeSet<Capability> {
        self.faults.iter().flat_map(|f| f.needs()).collect()
    }

    fn fits(&self, target: &dyn Target) -> Result<(), Error> {
        self.faults.iter().try_for_each(|fault| fits(&**fault, target))
    }

    async fn run(self: Box<Self>, deployment: Arc<Deployment>, until: u64) -> Result<(), Error> {
        let from = deployment.recorder.clock().now();
        let (min, landed, comebacks) = (self.timing.min, Arc::default(), Comebacks::default());
        let planned_length = until.saturating_sub(from);
        let (mut done, mut length) = (0, planned_length);
        while done < length && !deployment.stop.is_stopped() {
            let mut lanes = JoinSet::new();
            for lane in 0..self.lanes() {
                let mut planned = self.lane(lane, length, |fault, rng| draw(fault, rng, &deployment));
                planned.retain(|(_, injection)| injection.begin >= done);
                let sky = Sky {
                    from,
                    deployment: deployment.clone(),
                    landed: Arc::clone(&landed),
                    comebacks: comebacks.clone(),
                };
                lanes.spawn(async move { sky.run_lane(planned, from + length, min).await });
            }
            join_all(lanes, &deployment).await?;
            (done, length) = (length, lengthened(planned_length, deployment.signals.stalled()));
        }
        let sky = Sky { from, deployment, landed, comebacks };
        for (id, fault) in self.missed(&sky.landed()) {
            sky.once_more(self.seed, id, fault, min).await?;
        }
        Ok(())
    }
}

/// The nanoseconds of a storm that was planned with `length`, after the test has only waited for the time `stalled`.
fn lengthened(length: u64, stalled: Duration) -> u64 {
    if length < LENGTHENED_FROM.as_nanos() as u64 {
        length
    } else {
        length + length.min(stalled.as_nanos() as u64)
    }
}

type Plan = serde_json::Map<String, serde_json::Value>;

fn draw(fault: &dyn Fault, rng: &mut Rng, deployment: &Deployment) -> Plan {
    fault.plan_for(rng, deployment.nodes.len(), &*deployment.target)
}

fn restarts_nodes(fault: &dyn Fault) -> bool {
    let variations = fault.variations();
    // Many programs exit after an error of their disk.
    DISK_ERRORS.contains(&fault.name())
        || fault.name() == "kill"
        || variations.restarts
        || variations.includes.iter().any(|it| it == "kill")
}

/// Names of the faults that are proven to have taken effect.
type Landed = BTreeSet<String>;

/// What the lanes of a storm share.
struct Sky {
    /// When the main phase began, in nanoseconds of the run's clock.
    from: u64,
    deployment: Arc<Deployment>,
    landed: Arc<Mutex<Landed>>,
    comebacks: Comebacks,
}

impl Sky {
    fn landed(&self) -> Landed {
        self.landed.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    async fn run_lane(
        self,
        planned: Vec<(Arc<dyn Fault>, Planned)>,
        until: u64,
        min: Duration,
    ) -> Result<(), Error> {
        let now = || self.deployment.recorder.clock().now();
        // The time that the lane has waited for restarted nodes, which delays all its later injections.
        let mut delay = 0;
        for (fault, injection) in planned {
            if !self.sleep_until((self.from + injection.begin + delay).min(until)).await {
                break;
            }
            let restarts = restarts_nodes(&*fault);
            // The node that becomes free may be one that another lane has just restarted, also during this wait.
            while restarts
                && self.until_free(until).await
                && self.comebacks.wait(&self.deployment, until).await
            {
                delay = now().saturating_sub(self.from + injection.begin);
            }
            if self.deployment.signals.faults_are_released().await {
                delay = now().saturating_sub(self.from + injection.begin);
            }
            let is_too_late = delay > 0 && now() + min.as_nanos() as u64 > until;
            if is_too_late || !self.until_free(until).await {
                break;
            }
            // What had to wait still gets its shortest time, if the main phase lasts for as long.
            let end = (self.from + injection.end + delay).max(now() + min.as_nanos() as u64).min(until);
            let kills = Comebacks::kills(&self.deployment);
            self.perform(&*fault, &injection, end).await?;
            if restarts && self.comebacks.follow(&self.deployment, &kills, self.from, until).await {
                delay = now().saturating_sub(self.from + injection.end);
            }
        }
        Ok(())
    }

    /// Injects a kind after the main phase.
    async fn once_more(
        &self,
        seed: Seed,
        id: u32,
        fault: Arc<dyn Fault>,
        min: Duration,
    ) -> Result<(), Error> {
        let now = || self.deployment.recorder.clock().now();
        if let Some(until) = self.deployment.signals.quiet_until() {
            let left =
                until.saturating_duration_since(tokio::time::Instant::now()).min(CHANCE_WAITS_FOR_QUIET);
            self.sleep_until(now() + left.as_nanos() as u64).await;
        }
        if !self.until_free(now() + CHANCE_WAITS.as_nanos() as u64).await {
            return Ok(());
        }
        if restarts_nodes(&*fault) {
            self.comebacks
                .wait(&self.deployment, now() + self.deployment.ready_limit.as_nanos() as u64)
                .await;
        }
        self.deployment.signals.faults_are_released().await;
        let plan = draw(&*fault, &mut seed.fault(u64::from(id)), &self.deployment);
        let end = now() + min.max(CHANCE_MIN).as_nanos() as u64;
        let origin = Origin::Faults((id - FIRST_CHANCE_ID) as usize);
        let planned = Planned { id, begin: now() - self.from, end: end - self.from, plan, origin };
        self.perform(&*fault, &planned, end).await
    }

    async fn perform(&self, fault: &dyn Fault, injection: &Planned, end: u64) -> Result<(), Error> {
        let over = async {
            self.sleep_until(end).await;
        };
        if perform(fault, injection, over, &self.deployment).await? {
            self.landed.lock().unwrap_or_else(PoisonError::into_inner).insert(fault.name().to_owned());
        }
        Ok(())
    }

    /// False if stopped meanwhile.
    async fn sleep_until(&self, at: u64) -> bool {
        tokio::select! {
            () = tokio::time::sleep_until(self.deployment.recorder.clock().instant(at).into()) => true,
            () = self.deployment.stop.stopped() => false,
        }
    }

    /// Waits until some node can be harmed; false if none could by then.
    async fn until_free(&self, until: u64) -> bool {
        let deployment = &self.deployment;
        while !(0..deployment.nodes.len()).any(|node| deployment.is_free(node)) {
            let now = deployment.recorder.clock().now();
            if now >= until || !self.sleep_until(now + LOOK_EVERY.as_nanos() as u64).await {
                return false;
            }
        }
        !deployment.stop.is_stopped()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    fn kinds(seed: u64, lanes: Option<usize>) -> Vec<Vec<String>> {
        let named = |name: &str| {
            let kinds = crate::faults();
            let kind = kinds.iter().find(|kind| kind.name == name).unwrap();
            (kind.build)(&serde_json::Value::Null).unwrap()
        };
        let faults = ["kill", "pause", "partition", "delay", "loss"].map(named).to_vec();
        let storm = Storm::new(Seed(seed), Timing::default(), faults).roving(lanes);
        let lane = |lane| storm.lane(lane, 600_000_000_000, |fault, rng| fault.plan(rng, 5));
        let names =
            |lane: Vec<(Arc<dyn Fault>, Planned)>| lane.iter().map(|(f, _)| f.name().to_owned()).collect();
        (0..storm.lanes()).map(|l| names(lane(l))).collect()
    }

    #[test]
    fn a_long_storm_grows_by_the_stalls_until_it_has_doubled() {
        let seconds = |length: u64, stalled| {
            lengthened(length * 1_000_000_000, Duration::from_secs(stalled)) / 1_000_000_000
        };
        assert_eq!([seconds(60, 0), seconds(60, 25), seconds(60, 99), seconds(30, 25)], [60, 85, 120, 30]);
    }

    #[test]
    fn each_kind_has_a_lane_of_its_own_unless_the_storm_roves() {
        for lane in kinds(7, None) {
            assert_eq!(lane.iter().collect::<BTreeSet<_>>().len(), 1);
        }
        let roving = kinds(7, Some(2));
        assert_eq!(roving.len(), 2);
        assert!(roving.iter().all(|lane| lane.iter().collect::<BTreeSet<_>>().len() == 5), "{roving:?}");
        assert_eq!(roving, kinds(7, Some(2)));
        assert_ne!(roving, kinds(8, Some(2)));
    }
}
