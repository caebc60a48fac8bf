//! Arms failpoints on the victims of an injection, acts when they fire, and records each hit.

use std::sync::Arc;
use std::time::Duration;

use serde_json::Map;
use squall_cluster::PowerLoss;
use squall_cluster::interception::{Effect, Failpoint, Interceptor, Point};
use squall_engine::protocol::Evidence;
use squall_engine::seed::{Rng, Seed};
use squall_engine::{Error, Injection, Stop};
use squall_facts::details::Measured;
use squall_facts::faults::is_on_socket;
use squall_facts::notes::FailpointHit;
use squall_history::Note;
use tokio::task::JoinSet;

use super::{Action, Kills, Kind as _, interceptor, wording};
use crate::background::sleep;
use crate::power::tear;
use crate::restarts::GRACE;

/// How often an armed failpoint is checked. The node or the thread stands still from the moment that it fires.
const POLL: Duration = Duration::from_millis(5);
/// The chance that a crash is followed by another one during recovery.
const IN_RECOVERY: f64 = 0.3;
/// The range of the mean time until that crash, in seconds.
const RECOVERY_MEAN: (f64, f64) = (0.0002, 0.02);
/// How long to wait for a restarted node to become ready.
const READY_LIMIT: Duration = Duration::from_secs(10);
const DOWN_MIN: Duration = Duration::from_millis(5);
/// A stall is between the longest one and that divided by this.
const STALL_RANGE: f64 = 50.0;

/// What an injection does.
#[derive(Clone, Debug)]
pub(super) struct Settings {
    pub action: Action,
    pub point: Point,
    pub every: Duration,
    pub stall: Duration,
    pub times: usize,
    pub seed: u64,
    pub write_back: Option<Duration>,
    pub sector: Option<u32>,
}

/// Runs failpoints on all `nodes` until `stop`.
pub(super) async fn run(
    settings: Settings,
    nodes: Vec<usize>,
    on: Injection,
    stop: Stop,
) -> Result<Evidence, Error> {
    let mut victims = JoinSet::new();
    for node in nodes {
        victims.spawn(Victim::new(settings.clone(), node, &on, &stop)?.run());
    }
    let mut hits = Vec::new();
    while let Some(ended) = victims.join_next().await {
        hits.extend(ended.map_err(|e| Error::Broken(format!("the task of a failpoint failed: {e}")))??);
    }
    hits.sort_by_key(|hit| hit.time);
    let description = wording::summary(&hits.iter().map(|hit| hit.text.as_str()).collect::<Vec<_>>());
    let mut measured = Map::new();
    measured.insert("hits".into(), hits.len().into());
    if settings.action.cuts_power() {
        let all = || hits.iter().map(|hit| FailpointHit::read(&hit.data));
        let (discarded_bytes, discarded_names) =
            (all().map(|it| it.discarded_bytes).sum(), all().map(|it| it.discarded_names).sum());
        measured.extend(Measured { discarded_bytes, discarded_names, ..Measured::default() }.fields());
    }
    Ok(Evidence { effective: !hits.is_empty(), description, measured })
}

/// Ends a node's programs at a random failpoint, and leaves them down. Returns false if `stop` comes first.
///
/// It first waits until the node sends to another one, because the many sites of a start would take most hits.
pub(crate) async fn crash_once(
    action: Action,
    node: usize,
    mean: Duration,
    seed: u64,
    on: &Injection,
    stop: &Stop,
) -> Result<bool, Error> {
    let settings = Settings {
        action,
        point: Point::default(),
        every: mean,
        stall: Kills::STALL,
        times: 1,
        seed,
        write_back: None,
        sector: None,
    };
    let mut victim = Victim::new(settings, node, on, stop)?;
    let point = Point { after: None, before: Some("send node".to_owned()) };
    if victim.reach(&Failpoint { effect: Effect::Hold, point, mean }).await?.is_none() {
        return Ok(false);
    }
    let hit = victim.next_hit(mean).await?.flatten();
    Ok(hit.inspect(|hit| victim.on.deployment.recorder.tell(hit.clone())).is_some())
}

/// A failpoint that is disarmed when this is dropped, so that no error leaves a thread held.
struct Armed(Arc<dyn Interceptor>, u64);

impl Drop for Armed {
    fn drop(&mut self) {
        // This fails only for a handle that `arm` did not return.
        let _ = self.0.disarm(self.1);
    }
}

struct Victim {
    settings: Settings,
    node: usize,
    interceptor: Arc<dyn Interceptor>,
    rng: Rng,
    on: Injection,
    stop: Stop,
}

impl Victim {
    fn new(settings: Settings, node: usize, on: &Injection, stop: &Stop) -> Result<Victim, Error> {
        let (interceptor, rng) = (interceptor(&on.deployment, node)?, Seed(settings.seed).fault(node as u64));
        Ok(Victim { settings, node, interceptor, rng, on: on.clone(), stop: stop.clone() })
    }

    async fn run(mut self) -> Result<Vec<Note>, Error> {
        let (deployment, id, node) = (self.on.deployment.clone(), self.on.id, self.node);
        let Settings { action, every, times, .. } = self.settings;
        let is_for_socket = self.settings.point.before.as_deref().is_some_and(is_on_socket);
        match (action, is_for_socket) {
            (Action::Error, true) => deployment.excuses.begin_for_sockets(id, node),
            (Action::Error, false) => deployment.excuses.begin(id, node),
            (Action::Stall, _) => deployment.excuses.hinder(id, node),
            _ => {}
        }
        let (mut hits, mut mean) = (Vec::new(), every);
        while hits.len() < times && !self.stop.is_stopped() {
            let Some(hit) = self.next_hit(mean).await? else { break };
            if let Some(hit) = hit {
                self.on.deployment.recorder.tell(hit.clone());
                hits.push(hit);
            }
            mean = match action {
                Action::Kill | Action::PowerLoss | Action::TornWrite | Action::Stop => self.restart().await?,
                // A named point would otherwise fire at every call.
                Action::Stall | Action::Error if self.settings.point != Point::default() => {
                    sleep(&self.stop, every).await;
                    every
                }
                Action::Stall | Action::Error => every,
            };
        }
        deployment.excuses.unhinder(Some(id), node);
        if action == Action::Error {
            self.stop.stopped().await;
            deployment.excuses.end(id, node);
            if hits.is_empty() {
                deployment.excuses.note_no_effect(id, node);
            } else if !is_for_socket {
                deployment.note_failed_writes(node);
            }
            deployment.revive(node).await?;
        }
        Ok(hits)
    }

    /// Arms a failpoint, and waits until it fires or the fault ends. Returns where it has fired, and how long ago.
    async fn reach(&self, failpoint: &Failpoint) -> Result<Option<(Armed, Point, Duration)>, Error> {
        let armed = Armed(self.interceptor.clone(), self.interceptor.arm(failpoint)?);
        loop {
            let goes_on = sleep(&self.stop, POLL).await;
            match self.interceptor.fired(armed.1)? {
                Some((point, age)) => return Ok(Some((armed, point, age))),
                None if goes_on => {}
                None => return Ok(None),
            }
        }
    }

    /// Arms one failpoint and acts when it fires. `None` if the fault ends first; `Some(None)` if it had no effect.
    async fn next_hit(&mut self, mean: Duration) -> Result<Option<Option<Note>>, Error> {
        let (effect, stall) = self.draw_effect();
        let failpoint = Failpoint { effect, point: self.settings.point.clone(), mean };
        let Some((armed, point, age)) = self.reach(&failpoint).await? else { return Ok(None) };
        let fired = self.on.deployment.recorder.clock().now().saturating_sub(age.as_nanos() as u64);
        if stall > age {
            sleep(&self.stop, stall - age).await;
        }
        let stalled = self.interceptor.fired(armed.1)?.map_or(age, |(_, age)| age);
        let stalled = (effect == Effect::Hold).then_some(stalled);
        let mut data = FailpointHit::default();
        if matches!(self.settings.action, Action::Kill | Action::PowerLoss | Action::TornWrite)
            && !self.crash(&mut data).await?
        {
            return Ok(Some(None));
        }
        drop(armed);
        let deployment = &self.on.deployment;
        // A program can handle the signal only once its threads are released.
        if self.settings.action == Action::Stop
            && deployment.hold_down_gently(self.on.id, self.node, GRACE).await?.is_empty()
        {
            return Ok(Some(None));
        }
        let text = wording::hit(self.settings.action, effect, &deployment.name(self.node), &point, stalled);
        let hit = FailpointHit {
            fault: Some(self.on.id),
            way: Some(self.settings.action.fault()),
            fired_nanos: Some(fired),
            after: point.after.as_deref(),
            before: point.before.as_deref(),
            stalled_seconds: stalled.map(|time| time.as_secs_f64()),
            ..data
        };
        Ok(Some(Some(Note {
            time: deployment.recorder.clock().now(),
            ..hit.note(Some(&deployment.name(self.node)), text)
        })))
    }

    /// The effect of the next failpoint, and for how long it holds its thread.
    fn draw_effect(&mut self) -> (Effect, Duration) {
        let stall = self.settings.stall.mul_f64(self.rng.log_uniform(1.0 / STALL_RANGE, 1.0));
        let (heads, named) = (self.rng.chance(0.5), self.settings.point.before.is_some());
        match self.settings.action {
            Action::Error if heads || named => (Effect::InputOutput, Duration::ZERO),
            Action::Error => (Effect::NoSpace, Duration::ZERO),
            Action::Stall => (Effect::Hold, stall),
            _ if heads && !stall.is_zero() => (Effect::Hold, stall),
            _ => (Effect::Freeze, Duration::ZERO),
        }
    }

    /// Kills the node or cuts its power. Returns whether that was observed.
    async fn crash(&mut self, data: &mut FailpointHit<'_>) -> Result<bool, Error> {
        let deployment = &self.on.deployment;
        let ended = deployment.hold_down(self.on.id, self.node).await?;
        let killed = ended > 0 && deployment.running(self.node) == 0;
        if !self.settings.action.cuts_power() {
            return Ok(killed);
        }
        let disk = deployment.disk(self.node)?;
        let before = disk.counters().power_losses;
        let torn =
            (self.settings.action == Action::TornWrite).then(|| tear(self.settings.sector, &mut self.rng));
        let lost = deployment.lose_power(self.node, PowerLoss { torn }, self.settings.write_back).await?;
        (data.discarded_bytes, data.discarded_names) = (Some(lost.bytes), Some(lost.names));
        Ok(killed && disk.counters().power_losses > before)
    }

    /// Starts the node again after a short time. Returns the mean time until the next failpoint fires.
    async fn restart(&mut self) -> Result<Duration, Error> {
        let (deployment, every) = (&self.on.deployment, self.settings.every);
        let down = self.rng.log_uniform(DOWN_MIN.as_secs_f64(), every.as_secs_f64());
        sleep(&self.stop, Duration::from_secs_f64(down)).await;
        deployment.let_up(self.on.id, self.node).await?;
        if self.settings.point == Point::default() && self.rng.chance(IN_RECOVERY) {
            return Ok(Duration::from_secs_f64(self.rng.log_uniform(RECOVERY_MEAN.0, RECOVERY_MEAN.1)));
        }
        // A named point may be part of the recovery.
        if self.settings.point == Point::default() && !self.stop.is_stopped() {
            // A node that is not ready by then gets the next failpoint all the same.
            deployment.serves(self.node, READY_LIMIT, &self.stop).await;
            // The rare sites of a start would otherwise take every hit, and no ordinary work would be interrupted.
            sleep(&self.stop, every.mul_f64(self.rng.unit())).await;
        }
        Ok(every)
    }
}
