//! Records the timeline of an execution, by looking at the counters of its links.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use squall_cluster::{LinkPolicy, Node};
use squall_engine::described::{LinkReading, TestLinks, Timer};
use squall_engine::{Deployment, Error};

use super::outages::Disturbance;
use super::timeline::{Failures, Harm, Sample, Timeline};

/// The interval between looks doubles within these bounds while nothing happens.
const INTERVALS: (Duration, Duration) = (Duration::from_micros(500), Duration::from_millis(16));
/// The interval shortly before an outage, which must begin between two requests.
const AIMING: Duration = Duration::from_micros(100);
/// Runners round their times to milliseconds, and in real time their processes also wait for a processor.
const VIRTUAL_MARGIN: Duration = Duration::from_millis(1);
const REAL_MARGIN: Duration = Duration::from_millis(20);

/// What was last seen of one node.
struct Peer {
    node: usize,
    reading: LinkReading,
    kills: u64,
    /// Whether the execution has used it since it was last killed.
    is_used: bool,
    /// Whether all its latest data belongs to replies that report an outage behind it.
    is_turning_away: bool,
}

pub(in crate::declared::commands) struct Watcher<'a> {
    on: &'a Deployment,
    links: TestLinks<'a>,
    peers: Vec<Peer>,
    begun: Instant,
    /// The most that an execution has got without any fault.
    usual: Failures,
    requests: u64,
    timeline: Timeline,
}

impl<'a> Watcher<'a> {
    pub fn new(on: &'a Deployment, links: TestLinks<'a>, host: &dyn Node, usual: Failures) -> Self {
        let peer = |&node: &usize| Peer {
            node,
            reading: links.read(node),
            kills: on.kills(node),
            is_used: false,
            is_turning_away: false,
        };
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_nanos() as u64;
        let offset = host.clock().map_or(0, |clock| clock.read().offset_nanos);
        let peers = Vec::from_iter(links.nodes.iter().map(peer));
        let timeline = Timeline {
            margin: if host.has_virtual_time() { VIRTUAL_MARGIN } else { REAL_MARGIN },
            epoch: Duration::from_nanos(now.saturating_add_signed(offset)),
            ..Timeline::default()
        };
        Watcher { on, links, peers, begun: Instant::now(), usual, requests: 0, timeline }
    }

    /// What faults have done to the connections to a node since the last look.
    fn harm(&self, Peer { node, reading: old, kills, is_used, .. }: &Peer, new: LinkReading) -> Option<Harm> {
        let (has_fault, has_traffic) = (self.on.signals.has_fault(), new != *old);
        let (is_held, was_killed) = (has_fault && !self.on.is_free(*node), self.on.kills(*node) != *kills);
        let is_hindered = new.hindered > old.hindered;
        if !self.on.was_harmed() {
            None
        } else if new.resets > old.resets && (has_fault || is_hindered || self.usual.resets == 0) {
            Some(Harm::Reset)
        } else if was_killed || is_held && !is_used && new.requests == old.requests && !is_hindered {
            // The connections of a process that dies are closed in good order.
            has_traffic.then_some(Harm::Reset)
        } else if is_held {
            // A request may wait for a paused node without any packet.
            Some(Harm::Silence)
        } else if is_hindered {
            let policies = self.links.policies(*node);
            let slow = policies.map(|LinkPolicy { delay, loss, rate_bytes, .. }| LinkPolicy {
                delay,
                loss,
                rate_bytes,
                ..LinkPolicy::default()
            });
            let is_cut =
                policies.iter().any(|it| it.down || it.half_open) || slow.iter().all(LinkPolicy::is_clear);
            Some(if is_cut { Harm::Silence } else { Harm::Slow(slow) })
        } else {
            None
        }
    }

    /// Returns whether there was traffic.
    fn look(&mut self) -> bool {
        let readings = Vec::from_iter(self.peers.iter().map(|peer| self.links.read(peer.node)));
        let (time, mut has_traffic) = (self.timeline.length..self.begun.elapsed(), false);
        for (at, new) in readings.into_iter().enumerate() {
            let harm = self.harm(&self.peers[at], new).map(Box::new);
            let Peer { node, reading, kills, is_used, is_turning_away } = &mut self.peers[at];
            let old = std::mem::replace(reading, new);
            let (requests, has_answer) = (new.requests - old.requests, new.answers > old.answers);
            let was_killed = std::mem::replace(kills, self.on.kills(*node)) != *kills;
            let is_alive = !was_killed && new.resets == old.resets;
            let is_touched = || {
                let is_cut = self.links.policies(*node).iter().any(|it| it.down || it.half_open || it.reset);
                // Such a fault may be on another link, and a test that has resets anyway does not tell.
                let may_be_hit = self.on.has_fault_on_connections() && self.usual.resets == 0;
                was_killed || is_cut || may_be_hit || !self.on.is_free(*node)
            };
            let is_stale = harm.as_deref() == Some(&Harm::Reset) && !is_touched();
            self.timeline.may_lack_reply |=
                new.resets > old.resets && (*is_used || requests > 0) && self.on.is_free(*node);
            *is_used = is_alive && (*is_used || requests > 0 || has_answer);
            has_traffic |= new != old;
            self.requests += requests;
            let (now, then) = (new.statuses, old.statuses);
            let (outages, errors) = (now.outages - then.outages, now.errors - then.errors);
            let failures = Failures { resets: new.resets - old.resets, abandoned: 0, outages, errors };
            self.timeline.failures = self.timeline.failures.with(failures, u64::saturating_add);
            let (outages, errors) = (outages > 0, errors > 0);
            let has_server_error = (outages || errors) && self.on.was_harmed();
            let is_unusual = outages && self.usual.outages == 0 || errors && self.usual.errors == 0;
            let is_of_fault = has_server_error && (is_unusual || self.on.signals.has_fault());
            *is_turning_away = now.others == then.others && (*is_turning_away || is_of_fault && outages);
            if new != old || harm.is_some() {
                self.timeline.samples.push(Sample {
                    time: time.clone(),
                    node: *node,
                    requests,
                    has_answer: has_answer && !*is_turning_away,
                    harm,
                    is_stale,
                    has_usual_error: false,
                    is_error_in_json: false,
                });
            }
            if has_answer && now.hidden > 0 && self.on.was_harmed() {
                self.timeline.first_hidden_status.get_or_insert(time.start);
            }
            if new.injected > old.injected {
                self.timeline.turn_away(*node, false, false);
            } else if has_server_error {
                self.timeline.turn_away(*node, !is_of_fault, now.in_json > then.in_json);
            } else if outages || errors {
                self.timeline.calm_errors.push(time.clone());
            }
        }
        self.timeline.length = time.end;
        self.timeline.has_met_fault |= has_traffic && self.on.signals.has_fault();
        has_traffic
    }

    /// Watches and disturbs the execution. It returns only with an error.
    pub async fn run(&mut self, disturbance: &mut Disturbance) -> Result<std::convert::Infallible, Error> {
        let (mut timer, mut interval) = (Timer::new()?, INTERVALS.0);
        let mut hold = disturbance.grace.map(|grace| (grace, self.on.signals.hold_faults()));
        loop {
            let (now, requests) = (self.timeline.length, self.requests);
            if let Some((grace, _)) = hold.as_mut().filter(|(grace, _)| requests >= grace.requests) {
                grace.at_most = grace.at_most.min(now + grace.then);
            }
            hold.take_if(|(grace, _)| now >= grace.at_most);
            if let Some(policies) = disturbance.advance(now, requests) {
                self.links.disturb(&policies).await?;
            }
            timer
                .sleep_until(Instant::now() + if disturbance.is_near(requests) { AIMING } else { interval })
                .await;
            interval = if self.look() { INTERVALS.0 } else { (interval * 2).min(INTERVALS.1) };
        }
    }

    /// `abandoned` is what [`super::LateRequests`] has counted for it, and `follows_late` whether the last execution had a late request.
    pub async fn finish(
        mut self,
        disturbance: &Disturbance,
        abandoned: u64,
        follows_late: bool,
    ) -> Result<Timeline, Error> {
        self.look();
        self.timeline.compare_errors(self.usual);
        self.timeline.failures.abandoned = abandoned;
        self.timeline.has_late_request = abandoned > self.usual.abandoned && self.on.was_harmed();
        self.timeline.may_see_late_request = self.timeline.has_late_request || follows_late;
        if disturbance.has_begun() {
            self.links.disturb(&[]).await?;
        }
        Ok(self.timeline)
    }
}
