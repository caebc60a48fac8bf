//! Readiness: probes all nodes concurrently until they serve requests, one exits, or the time limit is reached.

use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use squall_cluster::{Program, ProgramState};
use squall_facts::notes::{Recovered, UNSTEADY};
use tokio::task::JoinSet;

use crate::deployment::Deployment;
use crate::deployment::lifecycle;
use crate::{Error, Stop, failed_start};

/// The interval between probe rounds.
const ASK_EVERY: Duration = Duration::from_millis(20);
/// The interval between the probes of one restarted node, and their least timeout.
const ASK_ONE_EVERY: Duration = Duration::from_millis(50);
const ONE_PROBE: Duration = Duration::from_secs(1);
/// How long a simulated cluster may take to recover before it is probed less often.
const PROMPT_RECOVERY: Duration = Duration::from_secs(2);

/// The kind of readiness probe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Question {
    Ready,
    Healed { tired: bool },
}

/// Waits until every node serves. A program that ends meanwhile ends the wait, with what its log says.
pub(crate) async fn wait(deployment: &Arc<Deployment>, ask: Duration, limit: Duration) -> Result<(), Error> {
    let begun = Instant::now();
    let mut last = vec![String::from("it has not been probed yet"); deployment.nodes.len()];
    loop {
        if deployment.stop.is_stopped() {
            return Err(Error::Interrupted);
        }
        let (granted, asked) = (patience(ask, begun), Instant::now());
        let waiting = ask_all(deployment, granted, Question::Ready, &mut last).await;
        let Some(&node) = waiting.first() else {
            return Ok(());
        };
        failed_start::none_exited(deployment, waiting.iter().copied())?;
        let limit = limit + lifecycle::start_period(deployment, &waiting);
        if begun.elapsed() > limit {
            if asked.elapsed() >= granted
                && are_only_slow(deployment, &waiting, Question::Ready, granted..limit).await
            {
                return Ok(());
            }
            return Err(failed_start::not_ready(deployment, node, limit, &last[node]));
        }
        tokio::time::sleep(ASK_EVERY).await;
    }
}

impl Deployment {
    /// Waits until a node is ready. Returns false if it exits, `limit` passes or `stop` is signalled.
    #[doc(hidden)]
    pub async fn serves(&self, node: usize, limit: Duration, stop: &Stop) -> bool {
        let (begun, health) = (Instant::now(), lifecycle::health_limits(self, node));
        while begun.elapsed() < limit && self.running(node) > 0 {
            // A command may be slow by itself, so it gets the rest of the time.
            let left = limit.saturating_sub(begun.elapsed());
            let granted =
                if health.has_command { left } else { left.min(patience(ONE_PROBE, begun) + health.timeout) };
            let cut_off = async {
                _ = tokio::join!(
                    tokio::time::sleep(ONE_PROBE),
                    tokio::time::timeout(granted, stop.stopped())
                );
            };
            tokio::select! {
                biased;
                answer = self.target.ready(node, self.via()) => if answer.is_ok() { return true },
                () = cut_off => {}
            }
            if tokio::time::timeout(ASK_ONE_EVERY, stop.stopped()).await.is_ok() {
                break;
            }
        }
        false
    }
}

/// The probe timeout, which grows with the time spent waiting. On a busy machine a fixed timeout could cancel every
/// probe just before its reply.
pub(crate) fn patience(least: Duration, asked_since: Instant) -> Duration {
    least.max(asked_since.elapsed() / 4)
}

/// Whether the command probes of the `waiting` nodes, which were cut off at the start of `timeouts`, pass within its end. They must
/// then be cut off again: otherwise it was the system that was late.
pub(crate) async fn are_only_slow(
    deployment: &Arc<Deployment>,
    waiting: &[usize],
    question: Question,
    timeouts: Range<Duration>,
) -> bool {
    let mut said = vec![String::new(); deployment.nodes.len()];
    !timeouts.is_empty()
        && waiting.iter().all(|node| lifecycle::health_limits(deployment, *node).has_command)
        && ask_all(deployment, timeouts.end, question, &mut said).await.is_empty()
        && ask_all(deployment, timeouts.start, question, &mut said).await == waiting
}

/// The pause between two rounds of probes of a cluster that has been recovering for `waited`, of at most `limit`.
///
/// Probes cost real time even in virtual time. At a fixed rate, a cluster that never recovers would cost as much as
/// ten other runs.
pub(crate) fn recovery_pause(is_virtual: bool, waited: Duration, limit: Duration) -> Duration {
    let longer = if is_virtual { waited.saturating_sub(PROMPT_RECOVERY) / 5 } else { Duration::ZERO };
    longer.min(limit.saturating_sub(waited)).max(ASK_EVERY)
}

/// Probes all nodes concurrently, each for at most `limit` and the timeout of its health check. Returns those that are not
/// ready, and stores the reasons in `last`. Removed nodes are skipped. Nodes with corrupted data are ignored once they exit or
/// `tired` is set.
pub(crate) async fn ask_all(
    deployment: &Arc<Deployment>,
    limit: Duration,
    question: Question,
    last: &mut [String],
) -> Vec<usize> {
    let mut asked = JoinSet::new();
    // Twins must start, or they would test nothing, but need not recover.
    let is_exempt =
        |node| question != Question::Ready && crate::described::is_twin(&*deployment.target, node);
    for node in (0..last.len()).filter(|node| !deployment.roll.is_out(*node) && !is_exempt(*node)) {
        let deployment = deployment.clone();
        asked.spawn(async move {
            let answer = match question {
                Question::Ready => deployment.target.ready(node, deployment.via()),
                Question::Healed { .. } => deployment.target.healed(node, deployment.via()),
            };
            let limit = limit + lifecycle::health_limits(&deployment, node).timeout;
            match tokio::time::timeout(limit, answer).await {
                Ok(Ok(())) => (node, None),
                Ok(Err(e)) => (node, Some(e.to_string())),
                Err(_) => (node, Some(format!("no answer within {:.1} s", limit.as_secs_f64()))),
            }
        });
    }
    let tired = question == Question::Healed { tired: true };
    let mut waiting = Vec::new();
    while let Some(answer) = asked.join_next().await {
        // A node with corrupted data may refuse to serve, so the wait for it is short.
        if let Ok((node, Some(why))) = answer
            && !(deployment.excuses.is_spoilt(node) && (tired || deployment.running(node) == 0))
        {
            last[node] = why;
            waiting.push(node);
        }
    }
    waiting.sort_unstable();
    let names: Vec<String> = waiting.iter().map(|&node| deployment.name(node)).collect();
    deployment.set_awaited(waiting.first().map(|&node| format!("{}: {}", names.join(", "), last[node])));
    waiting
}

impl Deployment {
    /// Gives the probes of a recovered cluster at most `limit` to pass again, because they may wait for later writes to spread.
    /// Returns whether they do. Otherwise the recovery is undecided, because those writes may only have been too many.
    #[doc(hidden)]
    pub async fn await_healed(self: &Arc<Self>, limit: Duration) -> bool {
        let (begun, mut last) = (Instant::now(), vec![String::new(); self.nodes.len()]);
        let is_virtual = self.nodes.iter().any(|node| node.has_virtual_time());
        loop {
            let waiting = ask_all(self, limit, Question::Healed { tired: true }, &mut last).await;
            if waiting.is_empty() || self.stop.is_stopped() {
                return true;
            } else if begun.elapsed() >= limit {
                let who =
                    Vec::from_iter(waiting.iter().map(|&it| format!("{}: {}", self.name(it), last[it])));
                let why = format!("the probes fail after the test's last writes: {}", who.join("; "));
                self.recorder
                    .tell(Recovered { cause: Some(UNSTEADY), ..Recovered::default() }.note(None, why));
                return false;
            }
            tokio::time::sleep(recovery_pause(is_virtual, begun.elapsed(), limit)).await;
        }
    }
}

/// Whether a program of this node has ended.
pub(crate) fn ended(deployment: &Deployment, node: usize) -> bool {
    let over =
        |program: &Program| matches!(deployment.nodes[node].state(&program.name), ProgramState::Exited(_));
    deployment.programs(node).iter().any(over)
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: Duration = Duration::from_secs(60);

    /// The times of the probes of a cluster that never recovers.
    fn rounds(is_virtual: bool) -> Vec<Duration> {
        let next = |&at: &Duration| (at <= LIMIT).then(|| at + recovery_pause(is_virtual, at, LIMIT));
        std::iter::successors(Some(Duration::ZERO), next).collect()
    }

    #[test]
    fn only_slow_recoveries_in_virtual_time_are_probed_less_often_and_the_limit_stays() {
        let (real, simulated) = (rounds(false), rounds(true));
        assert!(real.windows(2).all(|pair| pair[1] - pair[0] == ASK_EVERY));
        assert_eq!(simulated[..100], real[..100]);
        assert!(simulated.len() < 150, "{}", simulated.len());
        assert_eq!(simulated.last(), real.last());
    }
}
