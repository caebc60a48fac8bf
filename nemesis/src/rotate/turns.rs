//! The turns of the fault `rotate`. Each waits for the cluster instead of a fixed time, so that systems with long timeouts
//! also serve in between.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use squall_cluster::{Endpoint, PowerLoss};
use squall_engine::protocol::Evidence;
use squall_engine::seed::{Rng, Seed};
use squall_engine::{Error, Injection, Stop};
use squall_facts::notes::RotationTurn;

use super::{Rotate, Way};
use crate::background::sleep;
use crate::failpoint::crash_once;
use crate::process::pause_all;
use crate::quality::{Direction, around, cut_links, dropped};
use crate::restarts::{GRACE, counts};
use crate::victims::leader_among;

/// How long a turn waits for a node to become ready, and then for an operation to succeed.
const SERVE_LIMIT: Duration = Duration::from_secs(10);
const LOOK_EVERY: Duration = Duration::from_millis(20);
/// The cluster serves for between `hold` and `hold` divided by this.
const HOLD_RANGE: f64 = 10.0;
/// The range of the time between the two halves of a turn, and until a catch-up is interrupted, in seconds.
const MOMENT: (f64, f64) = (0.002, 1.0);
/// The range of the mean time until the failpoint that interrupts a catch-up, in seconds.
const FAILPOINT_MEAN: (f64, f64) = (0.1, 2.0);
/// How long a catch-up may take to reach a failpoint.
const FAILPOINT_LIMIT: Duration = SERVE_LIMIT;

/// Takes turns among `nodes` until `stop`, and then brings all of them back.
pub(super) async fn run(
    options: Rotate,
    nodes: Vec<usize>,
    seed: u64,
    on: Injection,
    stop: Stop,
) -> Result<Evidence, Error> {
    let (rng, out, cut, tally) = (Seed(seed).fault(0), VecDeque::new(), (Vec::new(), 0), Tally::default());
    let mut rotation = Rotation { options, nodes, rng, on, stop, out, cut, tally };
    let turned = rotation.turn_until_stopped().await;
    while let Some((node, way)) = rotation.out.pop_front() {
        rotation.bring_back(node, way).await?;
    }
    turned.map(|()| rotation.tally.evidence())
}

/// What was seen to happen.
#[derive(Debug, Default)]
struct Tally {
    turns: usize,
    /// Nodes whose programs were gone or stopped.
    halted: usize,
    interrupted: usize,
    packets: u64,
}

impl Tally {
    fn evidence(&self) -> Evidence {
        let Tally { turns, halted, interrupted, packets } = *self;
        let mut measured = counts([("turns", turns), ("nodes_halted", halted), ("interrupted", interrupted)]);
        measured.insert("packets_dropped".into(), packets.into());
        let description = format!(
            "{turns} turns: {halted} nodes halted, {interrupted} of them while catching up; {packets} packets dropped"
        );
        Evidence { effective: halted > 0 || packets > 0, description, measured }
    }
}

struct Rotation {
    options: Rotate,
    nodes: Vec<usize>,
    rng: Rng,
    on: Injection,
    stop: Stop,
    /// The nodes that are out, the first to return first.
    out: VecDeque<(usize, Way)>,
    /// The links that are cut, and the packets that they had dropped before.
    cut: (Vec<(Endpoint, Endpoint)>, u64),
    tally: Tally,
}

impl Rotation {
    async fn turn_until_stopped(&mut self) -> Result<(), Error> {
        for _ in 0..(self.nodes.len().saturating_sub(1) / 2).max(1) {
            self.take_next(None).await?;
        }
        loop {
            self.let_serve().await;
            if self.rng.chance(self.options.restart) && !self.stop.is_stopped() {
                self.restart_the_rest().await?;
                self.let_serve().await;
            }
            let interrupts = self.rng.chance(self.options.interrupt);
            let Some(back) = self.turn(None, interrupts).await? else { return Ok(()) };
            // The next turn follows at once, before the node that it caught up from can repair it.
            if interrupts && self.interrupt(back).await? {
                self.turn(Some(back), false).await?;
            }
        }
    }

    /// Brings one node back, and takes out another that is not `spared`. Returns the former, unless the fault has ended.
    /// With `is_watched`, it returns as soon as that node is back.
    async fn turn(&mut self, spared: Option<usize>, is_watched: bool) -> Result<Option<usize>, Error> {
        let Some(&(back, way)) = self.out.front().filter(|_| !self.stop.is_stopped()) else {
            return Ok(None);
        };
        self.tally.turns += 1;
        // Without a quorum in between, the nodes that stay hold changes that were never committed.
        let goes_first = is_watched || spared.is_some() || self.rng.chance(0.5);
        if goes_first {
            self.take_next(spared).await?;
            self.moment().await;
        }
        self.out.pop_front();
        self.bring_back(back, way).await?;
        // A single node has nobody to make way for it.
        if !goes_first || self.out.is_empty() {
            self.moment().await;
            self.take_next(Some(back)).await?;
        }
        Ok(Some(back))
    }

    /// Waits for a short random time. Returns false if the fault ends.
    async fn moment(&mut self) -> bool {
        sleep(&self.stop, Duration::from_secs_f64(self.rng.log_uniform(MOMENT.0, MOMENT.1))).await
    }

    fn present(&self) -> Vec<usize> {
        self.nodes.iter().copied().filter(|node| self.out.iter().all(|(out, _)| out != node)).collect()
    }

    /// Waits until the present nodes are ready and an operation has succeeded, and then for a part of `hold`.
    async fn let_serve(&mut self) {
        let (deployment, begun) = (&self.on.deployment, Instant::now());
        for node in self.present() {
            deployment.serves(node, SERVE_LIMIT.saturating_sub(begun.elapsed()), &self.stop).await;
        }
        let count = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        let operations = deployment.recorder.tally();
        let (has_clients, before) = (count(&operations.started) > 0, count(&operations.ok));
        let is_waiting = || has_clients && count(&operations.ok) == before && begun.elapsed() < SERVE_LIMIT;
        while is_waiting() && sleep(&self.stop, LOOK_EVERY).await {}
        sleep(&self.stop, self.options.hold.mul_f64(self.rng.log_uniform(1.0 / HOLD_RANGE, 1.0))).await;
    }

    /// Restarts the present nodes, which then have only their disks to bring the others up to date.
    async fn restart_the_rest(&mut self) -> Result<(), Error> {
        for node in self.present() {
            self.take_out(node, self.options.crash).await?;
            self.bring_back(node, self.options.crash).await?;
        }
        Ok(())
    }

    /// Crashes a node that is catching up: at a failpoint if the provider has them, or else after a moment.
    async fn interrupt(&mut self, node: usize) -> Result<bool, Error> {
        let (before, way) = (self.tally.halted, self.options.crash);
        if let Some(action) = way.action().filter(|_| self.on.deployment.nodes[node].interceptor().is_some())
        {
            let mean = Duration::from_secs_f64(self.rng.log_uniform(FAILPOINT_MEAN.0, FAILPOINT_MEAN.1));
            let (limit, seed) = (Stop::following(&self.stop), self.rng.next());
            let mut crash = std::pin::pin!(crash_once(action, node, mean, seed, &self.on, &limit));
            let crashed = tokio::select! {
                crashed = &mut crash => crashed,
                () = tokio::time::sleep(FAILPOINT_LIMIT) => {
                    limit.stop("the node reached no failpoint");
                    crash.await
                }
            };
            self.tally.halted += usize::from(crashed?);
        } else if self.moment().await {
            self.take_out(node, way).await?;
        }
        self.on.deployment.let_up(self.on.id, node).await?;
        self.tally.interrupted += self.tally.halted - before;
        Ok(self.tally.halted > before)
    }

    /// Takes out a present node other than `spared`: the leader in half of the turns, or else any.
    async fn take_next(&mut self, spared: Option<usize>) -> Result<(), Error> {
        let mut present = self.present();
        if present.len() > 1 {
            present.retain(|node| Some(*node) != spared);
        }
        if present.is_empty() {
            return Ok(());
        }
        let leader = leader_among(&self.on.deployment, &present).map(|(leader, _)| leader);
        let (any, aims) = (present[self.rng.index(present.len())], self.rng.chance(0.5));
        let node = leader.filter(|_| aims).unwrap_or(any);
        let way = self.options.by[self.rng.index(self.options.by.len())];
        self.out.push_back((node, way));
        self.take_out(node, way).await
    }

    async fn take_out(&mut self, node: usize, way: Way) -> Result<(), Error> {
        let (deployment, id) = (self.on.deployment.clone(), self.on.id);
        let is_gone = |ended: usize| ended > 0 && deployment.running(node) == 0;
        let (is_halted, done) = match way {
            Way::Partition => (self.cut_off().await.map(|()| false)?, "is cut off"),
            Way::Pause => (pause_all(&self.on, &[node]).await? > 0, "is paused"),
            Way::Kill => (is_gone(deployment.hold_down(id, node).await?), "is killed"),
            Way::Stop => (is_gone(deployment.hold_down_gently(id, node, GRACE).await?.len()), "is stopped"),
            Way::PowerLoss => {
                let ended = deployment.hold_down(id, node).await?;
                deployment.lose_power(node, PowerLoss::default(), None).await?;
                (is_gone(ended), "loses power")
            }
        };
        self.tally.halted += usize::from(is_halted);
        self.note(node, done, Some(way));
        Ok(())
    }

    /// Undoes [`Rotation::take_out`] for a node that is no longer in `out`.
    async fn bring_back(&mut self, node: usize, way: Way) -> Result<(), Error> {
        let (deployment, id) = (self.on.deployment.clone(), self.on.id);
        match way {
            Way::Partition => self.cut_off().await?,
            Way::Pause => deployment.resume(id, node).await?,
            Way::Kill | Way::Stop | Way::PowerLoss => drop(deployment.let_up(id, node).await?),
        }
        self.note(node, "returns", None);
        Ok(())
    }

    /// Cuts exactly the links of the nodes that are out by partition.
    async fn cut_off(&mut self) -> Result<(), Error> {
        let deployment = &self.on.deployment;
        self.tally.packets += dropped(deployment, &self.cut.0)? - self.cut.1;
        let victims = self.out.iter().filter(|(_, way)| *way == Way::Partition);
        let mut cut: Vec<_> =
            victims.flat_map(|(node, _)| around(deployment, &[*node], Direction::Both, false)).collect();
        cut.sort_unstable();
        cut.dedup();
        let before = dropped(deployment, &cut)?;
        self.cut = (cut, before);
        cut_links(&self.on, &self.cut.0).await
    }

    /// Records a turn. `way` is how the node is taken out; without it, the node returns.
    fn note(&self, node: usize, what: &str, way: Option<Way>) {
        let deployment = &self.on.deployment;
        let name = deployment.name(node);
        let turn = RotationTurn { fault: Some(self.on.id), way: way.map(|way| way.fault()) };
        deployment.recorder.tell(turn.note(Some(&name), format!("{name} {what}")));
    }
}
