//! The phase after healing. A cluster has recovered when its probes pass, the workload succeeds again, and its programs
//! stay up.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use squall_facts::notes::{Recovered, UNSTEADY, Unready};

use super::{ActiveRun, FINAL_LIMIT_MIN};
use crate::Error;
use crate::deployment::lifecycle;
use crate::deployment::ready;
use crate::described::{self, OWN, Restart, needs_no_client};
use crate::run::criteria::{Criterion, Misses};
use crate::run::silences::{Silences, Unsteady};
use crate::scheduler::Load;

/// How long a node may take to detect that its data is corrupted.
const SPOILT_LIMIT: Duration = Duration::from_secs(5);

/// How long a node may refuse to serve after an I/O error, before it is restarted once.
const FAIL_STOP_LIMIT: Duration = Duration::from_secs(15);

/// How long operations are started in the first round that looks for unanswered ones. Each later round has that much more.
pub(super) const ROUND_TIME: Duration = Duration::from_secs(8);

/// How often the nodes are compared with their peers.
const FAILING_ROUNDS: u32 = 2;

/// The `cause` of an undecided recovery in which something has not worked since the start.
const NEVER_SERVED: &str = "never-served";
/// The same if the client may only have to connect again.
const OLD_CONNECTIONS: &str = "old-connections";
/// The same if the system may be refusing to work with the damaged data of a node.
const BESIDE_DAMAGE: &str = "beside-damage";
/// The same if a server may only be ending by design, as one does that is recycled.
const PLANNED_EXITS: &str = "planned-exits";
/// The same if a node keeps failing while several others serve.
const FAILING_NODE: &str = "failing-node";
const COMMAND_LIMIT: Duration = Duration::from_secs(10);
const SLOW_PROBE: &str = "the probes pass only with more time than they may take; if they are slow by themselves, and not the \
    system, raise their `limit`";
const SILENT_CLIENT: &str = "the client sent nothing to any node after the probes had passed, so it or its library is stuck; it may \
    keep a dead connection";

/// How the phase has ended.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Recovery {
    /// So many seconds after healing.
    Complete(f64),
    /// The nodes are up, but the workload does not succeed in full. The final checks may still find more.
    Partial,
    Failed,
}

impl Recovery {
    pub fn seconds(self) -> Option<f64> {
        if let Recovery::Complete(seconds) = self { Some(seconds) } else { None }
    }
}

/// The times of the attempts to let the workload succeed again.
struct Retry<'a> {
    healed: Instant,
    /// What the clients have sent since the probes passed.
    traffic: Option<described::TrafficSince<'a>>,
    /// When the last attempt ended.
    served: Option<Instant>,
}

impl ActiveRun<'_> {
    /// Waits for the recovery of a cluster that was `healed`, and records the result.
    pub(super) async fn recover(&self, healed: Instant, load: &mut Load) -> Result<Recovery, Error> {
        let stop = &self.deployment.stop;
        let (was_stopped, recovery) = (stop.is_stopped(), self.await_recovery(healed, load).await?);
        // A wait that is stopped forgets what it has missed, and the check would go by the first success on each node.
        let Some(reason) = stop.reason().filter(|_| !was_stopped && recovery != Recovery::Partial) else {
            return Ok(recovery);
        };
        self.note_undecided(None, format!("the run was stopped before the recovery was seen: {reason}"));
        Ok(Recovery::Failed)
    }

    async fn await_recovery(&self, healed: Instant, load: &mut Load) -> Result<Recovery, Error> {
        let deployment = &self.deployment;
        let criteria = &deployment.criteria;
        criteria.settle(deployment.was_harmed(), self.client_nodes(), |node| deployment.must_serve(node));
        let mut retry = Retry { healed, traffic: None, served: None };
        let Some(mut missed) = self.retry_if(criteria.await_open().is_some(), &mut retry, load).await? else {
            return Ok(Recovery::Failed);
        };
        let may_go_on = missed.is_empty() && load.only.is_none();
        // What has never worked may only have had no calm moment. Giving it one costs little in virtual time.
        let is_virtual = deployment.nodes.iter().any(|node| node.has_virtual_time());
        let has_unmet = may_go_on && is_virtual && !self.has_spoilt_majority() && criteria.open_unmet();
        let Some(mut never) = self.retry_if(has_unmet, &mut retry, load).await? else {
            return Ok(Recovery::Failed);
        };
        never.retain(|(_, it)| !it.may_be_chance && !deployment.stop.is_stopped());
        let may_go_on = may_go_on && never.is_empty();
        // The built-in targets send any operation on to their leader.
        if may_go_on && self.spec.target.described().is_some() {
            let life = |node: usize| deployment.must_serve(node).then(|| deployment.lives[node].number());
            criteria.open_untried(deployment.quiet_since(), life);
        }
        let mut failing = Vec::new();
        // A node may first fail a rare function while another is being asked.
        for _ in 0..FAILING_ROUNDS {
            let has_failing =
                may_go_on && failing.is_empty() && criteria.open_failing(|node| deployment.must_serve(node));
            let Some(missed) = self.retry_if(has_failing, &mut retry, load).await? else {
                return Ok(Recovery::Failed);
            };
            failing
                .extend(criteria.only_failing(missed).into_iter().filter(|_| !deployment.stop.is_stopped()));
        }
        let (Retry { traffic, mut served, .. }, mut unsteady) = (retry, Vec::new());
        if may_go_on && served.is_some() && failing.is_empty() {
            unsteady = self.wait_until_steady(load, &mut served).await?;
            self.trouble()?;
        }
        let mut stuck = Vec::new();
        if may_go_on && served.is_some() && failing.is_empty() && unsteady.is_empty() {
            stuck = self.wait_for_keys(load, &mut served).await?;
            self.trouble()?;
        }
        // The probes come last too, because `healed` may wait for replicas to agree on what was just written.
        let Some(probed) =
            self.wait_for_probes(healed, served.map_or(healed, |_| Instant::now()), true).await
        else {
            return Ok(Recovery::Failed);
        };
        let seconds = served.unwrap_or(probed).duration_since(healed).as_secs_f64();
        let has_clients = !needs_no_client(self.spec.workload.name());
        let is_refused = |(criterion, misses): &(Criterion, Misses)| {
            let may_refuse = self.spec.workload.name() == OWN || matches!(criterion, Criterion::Node(_));
            // A node without a client may have taken its place.
            let may_be_spare = criterion.node().is_some() && self.spec.workers < self.client_nodes();
            may_refuse && misses.refused > 0 || misses.may_be_chance || may_be_spare
        };
        // The wait may have given up on a node.
        let has_damage = self.spoilt_nodes().next().is_some();
        let refuses = self.refuses_damaged_data(&missed);
        if refuses {
            let text = format!(
                "operations are refused after healing, which a system may do once half of its nodes have damaged data ({})",
                attempts(&missed[0].1, seconds)
            );
            self.note("warning", text);
            missed.clear();
        }
        Ok(if !missed.is_empty() && (deployment.stop.is_stopped() || self.room.is_short()) {
            Recovery::Failed
        } else if has_damage && !missed.is_empty() {
            // The others may depend on that node, as the replicas of a primary do.
            self.note_each(BESIDE_DAMAGE, &missed, |what, misses| {
                let symptom = format!("no {what} succeeds any more ({})", attempts(misses, seconds));
                deployment.doubt_of_stall(&symptom).unwrap_or(symptom)
            })
        } else if let Some((criterion, misses)) = missed.iter().find(|it| !is_refused(it)) {
            if !self.serves_new_connections(load).await? {
                if traffic.and_then(|it| it.sent()) == Some(0) {
                    // A library that never answers has a bug. One that reports errors may leave reconnecting to its caller.
                    if misses.timeouts == 0 && self.spec.target.described().is_some() {
                        let why =
                            format!("{SILENT_CLIENT} ({}); let it connect again", attempts(misses, seconds));
                        return Ok(self.note_undecided(Some(OLD_CONNECTIONS), why));
                    }
                    self.note("warning", SILENT_CLIENT.to_owned());
                }
                return Ok(self.note_stall(criterion, misses, seconds));
            }
            let why = format!(
                "operations succeed only on new connections, and the client has kept its old ones ({}); let it report a \
                 broken connection as closed. If those were still open, the system has stopped serving them",
                attempts(misses, seconds)
            );
            self.note_undecided(Some(OLD_CONNECTIONS), why)
        } else if !missed.is_empty() {
            self.note_each("refusing", &missed, |what, misses| {
                let attempts = attempts(misses, seconds);
                let advice = "if a refusal is a right answer, return it as a result";
                match misses.is_last_refused {
                    true => format!("every {what} is refused now ({attempts}); {advice}"),
                    false => format!("every {what} fails now ({attempts})"),
                }
            })
        } else if has_clients && !criteria.has_served() {
            let cause = (!never.is_empty() || !is_virtual && !has_damage).then_some(NEVER_SERVED);
            self.note_undecided(cause, "the probes pass, but no operation has succeeded".into())
        } else if !never.is_empty() {
            self.note_each(NEVER_SERVED, &never, |what, misses| {
                format!("the probes pass, but no {what} has ever succeeded ({})", attempts(misses, seconds))
            })
        } else if !failing.is_empty() {
            self.note_each(FAILING_NODE, &failing, |what, misses| {
                format!(
                    "the probes pass and other nodes serve, but every {what} fails ({})",
                    attempts(misses, seconds)
                )
            })
        } else if !unsteady.is_empty() {
            for Unsteady { f, silent, all, last: (node, error) } in unsteady {
                let node = deployment.name(node);
                if all == 0 {
                    let why = format!(
                        "`{f}` got no answer on {node} between faults, and was not sent again: {error}"
                    );
                    self.note_undecided(None, why);
                    continue;
                }
                let why = format!(
                    "{silent} of {all} operations `{f}` still get no answer {seconds:.0} s after healing, unlike before the faults; \
                     the last, on {node}: {error}"
                );
                self.note_undecided(Some(&format!("{UNSTEADY}/{f}")), why);
            }
            Recovery::Partial
        } else if !stuck.is_empty() {
            self.note_stuck_keys(&stuck, seconds)
        } else if let Some(node) = deployment.excuses.abandoned().pop_first() {
            let why = format!(
                "{} may need a restart, which the description rules out; leave out the faults that allow it to stop",
                deployment.name(node)
            );
            self.note_undecided(Some(BESIDE_DAMAGE), why)
        } else if self.has_restarted_late.load(Ordering::Relaxed) {
            deployment.doubt_cure(None);
            Recovery::Partial
        } else {
            let text = match refuses {
                true => "the nodes answer again, but refuse to work with damaged data",
                false => "every node serves requests again",
            };
            self.tell(decided(true, seconds).note(None, text));
            self.phase("recovered");
            Recovery::Complete(seconds)
        })
    }

    /// If `is_due`, resumes the workload once the probes pass, and returns what it has missed. `None` if they do not pass.
    async fn retry_if<'a>(
        &'a self,
        is_due: bool,
        retry: &mut Retry<'a>,
        load: &mut Load,
    ) -> Result<Option<Vec<(Criterion, Misses)>>, Error> {
        if !is_due {
            return Ok(Some(Vec::new()));
        }
        if retry.served.is_none() {
            if self.wait_for_probes(retry.healed, retry.healed, false).await.is_none() {
                return Ok(None);
            }
            retry.traffic = Some(described::TrafficSince::now(&self.deployment));
        }
        let missed = self.wait_for_workload(load).await?;
        self.trouble()?;
        retry.served = Some(Instant::now());
        Ok(Some(missed))
    }

    pub(super) fn spoilt_nodes(&self) -> impl Iterator<Item = usize> {
        (0..self.deployment.nodes.len()).filter(|&node| self.deployment.excuses.is_spoilt(node))
    }

    /// Whether the system has an excuse for these misses, and turns the operations away. A hang is no refusal.
    fn refuses_damaged_data(&self, missed: &[(Criterion, Misses)]) -> bool {
        !missed.is_empty()
            && missed.iter().all(|(_, it)| 4 * it.hung <= it.count)
            && self.has_spoilt_majority()
    }

    /// Whether half of the nodes that clients use have damaged data, so that even a correct system may refuse all work.
    fn has_spoilt_majority(&self) -> bool {
        let nodes = self.client_nodes();
        // A node that only lacks its restart leaves the recovery undecided.
        let abandoned = self.deployment.excuses.abandoned();
        let is_damaged = |node: &usize| *node < nodes && !abandoned.contains(node);
        self.spoilt_nodes().filter(is_damaged).count() > nodes.saturating_sub(1) / 2
    }

    /// Resumes the workload until the cluster has met its criteria. Returns those that it has missed up to the limit.
    async fn wait_for_workload(&self, load: &mut Load) -> Result<Vec<(Criterion, Misses)>, Error> {
        let (criteria, limit) = (&self.deployment.criteria, self.spec.recovery_limit.max(FINAL_LIMIT_MIN));
        let first_part =
            (limit / 2).min(if self.has_spoilt_majority() { SPOILT_LIMIT } else { FAIL_STOP_LIMIT });
        self.deployment.set_awaited(Some("the workload to succeed again".into()));
        if let Some(met) = criteria.await_open() {
            load.resume(first_part, &met, false).await?;
        }
        let missed = criteria.missed();
        if missed.is_empty() || self.refuses_damaged_data(&missed) {
            return Ok(missed);
        }
        // The only node that serves may be one without a client, unless the nodes with clients owe answers themselves.
        let moves_clients =
            self.spec.workers < self.client_nodes() && missed.iter().all(|(it, _)| it.node().is_none());
        if let Some(met) = criteria.await_open() {
            self.restart_if_to_blame(&[]).await;
            load.resume(limit - first_part, &met, moves_clients).await?;
        }
        if !criteria.missed().is_empty()
            && self.restart_at_last().await
            && let Some(met) = criteria.await_open()
        {
            load.resume(limit, &met, moves_clients).await?;
        }
        Ok(criteria.missed())
    }

    /// Whether a stall ends with new connections. A client program that answers `fail` on a dead one never gets another.
    async fn serves_new_connections(&self, load: &mut Load) -> Result<bool, Error> {
        if self.spec.target.described().is_none() || !load.renew_failing_connections() {
            return Ok(false);
        }
        let Some(met) = self.deployment.criteria.await_open() else { return Ok(false) };
        load.resume_anew(ROUND_TIME, &met, false).await?;
        Ok(met.is_stopped())
    }

    /// Resumes the workload in rounds until one is answered steadily, and sets `served` to its start. Returns what is still
    /// unsteady in a round that began after the limit.
    async fn wait_until_steady(
        &self,
        load: &mut Load,
        served: &mut Option<Instant>,
    ) -> Result<Vec<Unsteady>, Error> {
        let (deployment, limit) = (&self.deployment, self.spec.recovery_limit.max(FINAL_LIMIT_MIN));
        let mut functions = deployment.criteria.with_silences(|it| it.in_doubt());
        if functions.is_empty() {
            return Ok(Vec::new());
        }
        deployment.set_awaited(Some("all operations to be answered again".into()));
        let (begun, mut round) = (Instant::now(), 0);
        loop {
            round += 1;
            // The third round is the first after a restart.
            let is_last = round > 2 && begun.elapsed() >= limit;
            *served = Some(Instant::now());
            let over = deployment.criteria.with_silences(|it| it.begin_round(round, &functions));
            load.resume_anew(ROUND_TIME * round, &over, self.spec.workers < self.client_nodes()).await?;
            let unsteady = deployment.criteria.with_silences(Silences::end_round);
            if unsteady.is_empty() || deployment.stop.is_stopped() || self.room.is_short() {
                return Ok(Vec::new());
            } else if is_last {
                return Ok(unsteady);
            } else if round == 2 {
                self.restart_if_to_blame(&[]).await;
            }
            functions = unsteady.into_iter().map(|it| it.f).collect();
            // The first round may only have met stale connections.
            let pause = (limit / 4 * (round - 1)).min(limit.saturating_sub(begun.elapsed()));
            _ = tokio::time::timeout(pause, deployment.stop.stopped()).await;
        }
    }

    fn note_stall(&self, criterion: &Criterion, misses: &Misses, seconds: f64) -> Recovery {
        let attempts = attempts(misses, seconds);
        let (cause, what) = match criterion {
            Criterion::Succeed => ("no-progress", "no operation succeeds".to_owned()),
            Criterion::Write => ("no-writes", "only reads succeed".to_owned()),
            Criterion::Answer(f) => ("unanswered-operation", format!("`{f}` gets no answer")),
            Criterion::Node(node) | Criterion::Function(node, _) => {
                ("silent-node", format!("{} serves no operation", self.deployment.name(*node)))
            }
        };
        let stalled = Recovered { cause: Some(cause), ..decided(false, seconds) };
        self.tell(stalled.note(None, format!("the probes pass, but {what} any more ({attempts})")));
        if *criterion == Criterion::Succeed { Recovery::Failed } else { Recovery::Partial }
    }

    /// Leaves the recovery undecided. Each function has its own cause, so that accepting one hides no other.
    fn note_each(
        &self,
        cause: &str,
        missed: &[(Criterion, Misses)],
        why: impl Fn(&str, &Misses) -> String,
    ) -> Recovery {
        let has_functions =
            missed.iter().any(|(it, misses)| matches!(it, Criterion::Answer(_)) && !misses.may_be_chance);
        let name = |node: &usize| self.deployment.name(*node);
        for (criterion, misses) in missed {
            let (what, function) = match criterion {
                Criterion::Answer(f) => (format!("`{f}`"), Some(f)),
                _ if has_functions => continue,
                Criterion::Write => ("write".to_owned(), None),
                Criterion::Node(node) if missed[0].0 != Criterion::Succeed => {
                    (format!("operation on {}", name(node)), None)
                }
                Criterion::Function(node, f) => (format!("`{f}` on {}", name(node)), Some(f)),
                Criterion::Succeed | Criterion::Node(_) => ("operation".to_owned(), None),
            };
            let cause = function.map_or(cause.to_owned(), |f| format!("{cause}/{f}"));
            self.note_undecided((!misses.may_be_chance).then_some(&cause), why(&what, misses));
        }
        Recovery::Partial
    }

    pub(super) fn note_undecided(&self, cause: Option<&str>, why: String) -> Recovery {
        self.tell(Recovered { cause, ..Recovered::default() }.note(None, why));
        Recovery::Partial
    }

    /// Returns when the probes passed, or records that they did not within the limit from `begun`. With `must_stay_up`,
    /// no program may fail for a while after that.
    async fn wait_for_probes(
        &self,
        healed: Instant,
        mut begun: Instant,
        must_stay_up: bool,
    ) -> Option<Instant> {
        let deployment = &self.deployment;
        let mut last = vec![String::new(); deployment.nodes.len()];
        let (mut restarted, mut has_relapsed, mut is_late) = (false, false, false);
        let (mut was_cut_off, mut was_patient) = (false, self.spec.target.described().is_none());
        loop {
            let interrupted = deployment.stop.is_stopped();
            let tired = healed.elapsed() > SPOILT_LIMIT;
            // A slow command gets its default `limit` once. With a short `recovery_limit` the patience would never grow so far.
            // The restart of a node that hangs after a disk error must not wait for that.
            let may_wait = restarted || !(0..last.len()).any(|node| deployment.excuses.ever(node));
            let is_patient = was_cut_off && may_wait && !std::mem::replace(&mut was_patient, true);
            let least = if is_patient { COMMAND_LIMIT } else { Duration::ZERO };
            let (ask, asked) = (ready::patience(self.spec.op_timeout.max(least), begun), Instant::now());
            let question = ready::Question::Healed { tired };
            let mut waiting = ready::ask_all(deployment, ask, question, &mut last).await;
            let (probed, seconds) = (Instant::now(), healed.elapsed().as_secs_f64());
            was_cut_off = probed - asked >= ask;
            if waiting.is_empty() && must_stay_up {
                // Without a workload nothing else would notice a program that fails just after its restart.
                let is_idle = self.spec.workload.variations().is_idle;
                waiting = self.crash_loops.watch(deployment, is_idle || deployment.may_exit_late()).await;
                has_relapsed |= !waiting.is_empty();
            }
            if waiting.is_empty() {
                for (node, what) in deployment.down_with_excuse() {
                    waiting.push(node);
                    last[node] = what;
                }
            }
            if waiting.is_empty() {
                if is_late && is_patient {
                    self.note("warning", "a slow probe passed only after `recovery_limit`".to_owned());
                } else if is_late {
                    let first = self.first_start.as_secs_f64();
                    let text = format!(
                        "the recovery took longer than `recovery_limit`, which is too short for a first start of {first:.0} s"
                    );
                    self.note("warning", text);
                }
                return Some(probed);
            }
            if self.room.is_short() {
                // The cluster is not required to recover on a full disk.
                return None;
            }
            begun = deployment.last_late_start().map_or(begun, |at| at.max(begun));
            if is_patient && was_cut_off {
                continue;
            }
            if !restarted && begun.elapsed() > (self.spec.recovery_limit / 2).min(FAIL_STOP_LIMIT) {
                restarted = true;
                let asked = Instant::now();
                self.restart_if_to_blame(&waiting).await;
                // A clean shutdown may take long, and is no part of the recovery.
                begun += asked.elapsed();
            }
            let restarts = |node: usize| {
                described::role_of(&*self.spec.target, node)
                    .is_some_and(|role| role.keys.restart != Restart::Never)
            };
            let lost = waiting.iter().filter(|node| ready::ended(deployment, **node) && !restarts(**node));
            let lost: Vec<String> = lost.map(|node| deployment.name(*node)).collect();
            if tired && !lost.is_empty() && self.spec.watchdog.is_none() {
                // Nothing restarts the program, so waiting longer is pointless.
                let text = format!(
                    "a program ended by itself on {}, and no watchdog is set to restart it",
                    lost.join(", ")
                );
                self.tell(decided(false, seconds).note(None, text));
                return None;
            }
            let allowance =
                lifecycle::start_period(deployment, &waiting) + self.spec.watchdog.unwrap_or_default();
            is_late = begun.elapsed() > self.spec.recovery_limit + allowance;
            // A restart cannot be expected to be quicker than the first start.
            if is_late && (was_patient || !was_cut_off) && begun.elapsed() > self.first_start.mul_f64(1.25) {
                let timeouts = ask..self.spec.recovery_limit;
                if was_cut_off && ready::are_only_slow(deployment, &waiting, question, timeouts).await {
                    self.note_undecided(Some("slow-probe"), SLOW_PROBE.to_owned());
                    return None;
                }
                // The probes of the waiting nodes may ask one that passes its own.
                if self.restart_at_last().await {
                    (begun, is_late) = (Instant::now(), false);
                    continue;
                }
                match self.doubt_of_unready(&waiting, &last) {
                    Some((cause, why)) => _ = self.note_undecided(Some(cause), why),
                    None => self.note_unready(&waiting, &last, has_relapsed, seconds),
                }
                return None;
            }
            if interrupted {
                // The cluster is about to be torn down, so stop waiting for recovery.
                return None;
            }
            let is_virtual = deployment.nodes.iter().any(|node| node.has_virtual_time());
            tokio::time::sleep(ready::recovery_pause(is_virtual, begun.elapsed(), self.spec.recovery_limit))
                .await;
        }
    }

    /// The cause and the reason if a correct system may leave these nodes unready. `said` has each node's last failed probe.
    fn doubt_of_unready(&self, waiting: &[usize], said: &[String]) -> Option<(&'static str, String)> {
        let (deployment, &first) = (&self.deployment, waiting.first()?);
        let name = deployment.name(first);
        if waiting.iter().all(|&node| self.crash_loops.may_be_planned(node)) {
            let why = format!(
                "a program on {name} keeps ending with exit code 0; if it does so by design, let `warm_up` last \
                 until it has ended as soon without a fault"
            );
            return Some((PLANNED_EXITS, why));
        }
        // The built-in targets replicate all their data, so they need no single node.
        self.spec.target.described()?;
        let damaged = deployment.name(self.spoilt_nodes().next()?);
        let why = format!(
            "{name} has not recovered ({}); that is a failure, unless it needs the damaged data of {damaged}",
            self.crash_loops.describe(deployment, first).unwrap_or(said[first].clone())
        );
        Some((BESIDE_DAMAGE, why))
    }

    /// Records the nodes that are still `waiting`. `said` has each node's last failed probe, and `has_relapsed` says
    /// that a program has failed after the probes had passed.
    fn note_unready(&self, waiting: &[usize], said: &[String], has_relapsed: bool, seconds: f64) {
        let name = |node: usize| self.deployment.name(node);
        let why =
            |node: usize| self.crash_loops.describe(&self.deployment, node).unwrap_or(said[node].clone());
        let who: Vec<_> = waiting.iter().map(|&node| format!("{}: {}", name(node), why(node))).collect();
        let unready = waiting.iter().map(|&node| Unready { node: name(node), said: &said[node] }).collect();
        // A loop that never passes its probe is named after the probe, as files of known findings have it.
        let cause = has_relapsed.then_some("crash-loop");
        let failed = Recovered { unready: Some(unready), cause, ..decided(false, seconds) };
        self.tell(failed.note(None, format!("not every node has recovered: {}", who.join("; "))));
    }

    pub(super) async fn restart_if_to_blame(&self, unready: &[usize]) {
        if !self.found {
            self.deployment.restart_if_to_blame(unready).await;
        }
    }

    /// Tries the restart that was put off because it may cure other nodes. It only tells a failure from an undecided recovery.
    async fn restart_at_last(&self) -> bool {
        let is_restarted = !self.found && self.deployment.restart_for_check().await;
        self.has_restarted_late.fetch_or(is_restarted, Ordering::Relaxed);
        is_restarted
    }
}

fn decided(recovered: bool, seconds: f64) -> Recovered<'static> {
    Recovered { recovered: Some(recovered), seconds: Some(seconds), ..Recovered::default() }
}

fn attempts(Misses { count, last_error, .. }: &Misses, seconds: f64) -> String {
    format!("{count} attempts in {seconds:.0} s; the last: {last_error}")
}
