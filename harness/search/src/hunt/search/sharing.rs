//! What the loop does as one worker among others: it divides explanations and harms with them, and takes over those of the lost.

use std::time::{Duration, Instant};

use squall_engine::Stop;
use squall_reports::hunt::Worker;
use squall_share::LEASE;

use super::Search;
use crate::experiment::{HUNG, cpu_time};
use crate::hunt::recipe::Recipe;
use crate::hunt::shared::{Peers, Work};

/// The time between two looks at the board of a worker that waits.
const LOOK_EVERY: Duration = Duration::from_secs(2);

impl Search<'_> {
    pub(super) fn own_row(&mut self) -> Option<&mut Worker> {
        self.record.report.workers.first_mut()
    }

    /// Counts processor time for work that only one worker needs to do.
    pub(super) fn charge(&mut self, work: Work<'_>, cpu: Duration) {
        if let Some(row) = self.own_row() {
            let seconds = row.single_work.entry(work.topic().to_string()).or_default();
            *seconds = ((*seconds + cpu.as_secs_f64()) * 100.0).round() / 100.0;
        }
    }

    /// Takes in what other workers have learnt.
    pub(super) fn listen(&mut self) {
        let Some(peers) = &self.shared.peers else { return };
        peers.news().iter().for_each(|news| self.observer.hunt_noted(news));
        self.shared.take_in();
        let found = peers.foreign(&self.shared.groups().known).into_iter().map(|(signature, _)| signature);
        if let Some(row) = self.own_row() {
            row.found_by_others = found.collect();
        }
        // Workers that meet a symptom at the same time both give it the plain signature, even if its causes differ. A run
        // that lacks the faults of the explained one is tried again, and then gets a signature of its own.
        for (signature, needed) in self.shared.explained_elsewhere.take() {
            let own = self.record.report.findings.iter().find(|it| it.signature == signature && it.runs > 0);
            if own.is_some_and(|it| !needed.is_subset(&it.common_faults)) {
                self.guide.retry_later(self.record.state.examples.get(&signature).cloned());
            }
        }
    }

    /// Whether this worker is the one that does `work`, as a hunt without others always is.
    pub(super) async fn may_do(&self, work: Work<'_>) -> bool {
        match &self.shared.peers {
            Some(peers) => !peers.is_done(work) && !peers.is_claimed(work) && peers.claim(work).await,
            None => true,
        }
    }

    /// Ends work for which `may_do` was true. Unless it `is_finished`, another worker can take it up.
    pub(super) fn end_work(&self, work: Work<'_>, is_finished: bool) {
        if let Some(peers) = &self.shared.peers {
            if is_finished {
                peers.finish(work, &self.record);
            }
            peers.release(work);
        }
    }

    /// The new findings of all workers that nobody has explained, and that this one has not tried.
    fn unexplained(&self, peers: &Peers) -> Vec<(String, Recipe)> {
        let is_open = |signature: &str| {
            self.options.shrink
                && !self.examined.contains(signature)
                && !peers.is_done(Work::Explanation(signature))
        };
        let own = self.record.report.new_findings().filter(|it| it.run.is_some() && is_open(&it.signature));
        let own = own.filter_map(|it| {
            Some((it.signature.clone(), self.record.state.examples.get(&it.signature)?.clone()))
        });
        let mut all = Vec::from_iter(own);
        all.extend(peers.foreign(&self.shared.groups().known).into_iter().filter(|(it, _)| is_open(it)));
        all
    }

    /// Ends the hunt of a worker. It explains what others have left while there is time. One worker also stays for as long as
    /// others have work, so that a late loss leaves nothing undone.
    pub(super) async fn help_the_others(&mut self, search_ended: Instant) -> anyhow::Result<()> {
        let Some(peers) = &self.shared.peers else { return Ok(()) };
        let usual = self.options.time_limit / 4;
        let longest = usual + 4 * self.shrink_limit() + 2 * LEASE;
        let (mut stands_by, targets) = (false, self.samples.targets());
        peers.stagger().await;
        while !self.shared.stop.is_stopped() && !peers.is_cut_off() && search_ended.elapsed() < longest {
            peers.read_board().await;
            self.listen();
            let open = self.unexplained(peers);
            let awaits_harms = self.awaits_harms && !peers.is_done(Work::Harms(&targets));
            if open.is_empty() && !awaits_harms {
                break;
            }
            let has_time = stands_by
                || search_ended.elapsed() <= usual
                || self.begun.elapsed() <= self.options.time_limit;
            let free = open.into_iter().find(|(it, _)| has_time && !peers.is_claimed(Work::Explanation(it)));
            if let Some((signature, recipe)) = free {
                if self.may_do(Work::Explanation(&signature)).await {
                    self.take_over(signature, recipe).await?;
                    continue;
                }
            } else if awaits_harms && !peers.is_claimed(Work::Harms(&targets)) {
                self.try_the_test().await?;
            } else if !stands_by {
                stands_by = self.may_do(Work::Standby).await;
                if !stands_by && peers.is_claimed(Work::Standby) {
                    break;
                }
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
        if stands_by {
            peers.release(Work::Standby);
        }
        Ok(())
    }

    /// Explains a finding that this worker has claimed, after making its example if another worker has that.
    async fn take_over(&mut self, signature: String, recipe: Recipe) -> anyhow::Result<()> {
        self.observer.hunt_noted(&format!("explaining {signature}"));
        self.shared.groups().wanted = Some(signature.clone());
        if self.to_examine().iter().all(|it| it.signature != signature)
            && let Some(pick) = self.guide.retry(recipe)
        {
            let (halt, shared) = (Stop::following(&self.shared.stop), self.shared);
            let mut attempt = std::pin::pin!(shared.attempt(pick, halt.clone(), 0));
            let attempt = match tokio::time::timeout(
                self.recent.patience() + self.shrink_limit(),
                &mut attempt,
            )
            .await
            {
                Ok(ended) => ended,
                Err(_) => {
                    halt.stop(HUNG);
                    attempt.await
                }
            };
            attempt?.map(|attempt| self.enter(attempt)).transpose()?;
        }
        self.shared.groups().wanted = None;
        match self.to_examine().into_iter().find(|it| it.signature == signature) {
            Some(subject) => {
                let examined = self.shrinker(subject, self.slots()).await;
                self.shrunk(examined)?;
                self.ask_the_real_kernel().await
            }
            None => {
                self.observer.hunt_noted(&format!(
                    "{signature} did not come again here, and is left to another worker"
                ));
                self.end_work(Work::Explanation(&signature), false);
                self.examined.insert(signature);
                Ok(())
            }
        }
    }

    /// Tries the harms unless another worker does so with the same targets.
    pub(super) async fn share_harms(
        &mut self,
        harm: impl AsyncFnOnce(&mut Self) -> anyhow::Result<()>,
    ) -> anyhow::Result<()> {
        let targets = self.samples.targets();
        let work = Work::Harms(&targets);
        if let Some(peers) = &self.shared.peers {
            // A worker without a passing run has nothing to harm. That is enough if known findings fail the runs of all.
            if targets.is_empty() {
                let has_verdicts = self.tally.failed > 0;
                self.own_row().into_iter().for_each(|row| row.tried_harms = Some(has_verdicts));
                return Ok(());
            }
            peers.stagger().await;
        }
        self.awaits_harms = !self.may_do(work).await;
        if self.awaits_harms {
            return Ok(());
        }
        let (before, harmed) = (cpu_time(), harm(self).await);
        let is_finished = harmed.is_ok() && !self.shared.stop.is_stopped();
        self.charge(work, cpu_time().saturating_sub(before));
        if let Some(row) = self.own_row().filter(|_| is_finished) {
            (row.tried_harms, row.harmed_targets) = (Some(true), targets.clone());
        }
        self.end_work(work, is_finished);
        harmed
    }
}
