//! The progress of a run: a line updated in place on a terminal, periodic lines elsewhere.

use std::collections::VecDeque;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use squall_engine::Progress;
use squall_reports::text::inert;
use tokio::task::JoinHandle;

use crate::look::{clear_progress, is_live, is_quiet, show_progress};

const REDRAW_EVERY: Duration = Duration::from_millis(200);
const LINE_EVERY: Duration = Duration::from_secs(5);
/// The rate is an average over this time, because a low rate has only a few operations between two redraws.
const RATE_WINDOW: Duration = Duration::from_secs(3);
/// The maximum length of the "waiting for" text, since a probe's response can be a whole web page.
const AWAITED_CHARS_MAX: usize = 120;

/// Shows progress on standard error until dropped.
#[derive(Debug)]
pub(crate) struct ProgressDisplay {
    task: JoinHandle<()>,
}

impl ProgressDisplay {
    /// Starts the display. `place` is the run's position in its campaign, such as `[2/5] `.
    pub(crate) fn start(progress: Progress, phases: (Duration, Duration), place: String) -> Self {
        let task = tokio::spawn(async move {
            let begun = Instant::now();
            let every = if is_live() { Duration::ZERO } else { LINE_EVERY };
            let mut shown = begun;
            let mut meter = Meter { phases, place, ..Meter::default() };
            while !is_quiet() {
                tokio::time::sleep(REDRAW_EVERY).await;
                // The meter needs samples between two printed lines too.
                if let Some(line) = meter.line(&progress, begun).filter(|_| shown.elapsed() >= every) {
                    shown = Instant::now();
                    show_progress(&line);
                }
            }
        });
        ProgressDisplay { task }
    }
}

impl Drop for ProgressDisplay {
    fn drop(&mut self) {
        self.task.abort();
        clear_progress();
    }
}

/// Keeps recent samples, to compute rates.
#[derive(Debug, Default)]
struct Meter {
    /// Times, each with the number of operations that had completed.
    samples: VecDeque<(Instant, u64)>,
    /// Which run of a campaign this is.
    place: String,
    /// How long warm-up and main phase last.
    phases: (Duration, Duration),
    /// The current phase and when it was first observed.
    phase: Option<(String, Instant)>,
}

impl Meter {
    /// The time until the main phase ends; `None` outside the warm-up and the main phase.
    fn left(&mut self, phase: &str) -> Option<Duration> {
        if self.phase.as_ref().is_none_or(|(name, _)| name != phase) {
            self.phase = Some((phase.to_owned(), Instant::now()));
        }
        let spent = self.phase.as_ref().map_or(Duration::ZERO, |(_, since)| since.elapsed());
        let (warm_up, main) = self.phases;
        match phase {
            "warm-up" => Some(warm_up.saturating_sub(spent) + main),
            "main" => Some(main.saturating_sub(spent)),
            _ => None,
        }
    }

    /// Adds a sample, and returns the operations per second of the last few seconds.
    fn rate(&mut self, now: Instant, completed: u64) -> f64 {
        // The time before the first operation does not count.
        if completed == 0 {
            self.samples.clear();
        }
        self.samples.retain(|(at, _)| now.duration_since(*at) <= RATE_WINDOW);
        self.samples.push_back((now, completed));
        let (since, before) = self.samples[0];
        completed.saturating_sub(before) as f64 / now.duration_since(since).as_secs_f64().max(1e-3)
    }

    fn line(&mut self, progress: &Progress, begun: Instant) -> Option<String> {
        let watched = progress.look();
        if watched.phase.is_empty() {
            return None;
        }
        let mut line = format!("{}{:3.0} s  {}", self.place, begun.elapsed().as_secs_f64(), watched.phase);
        if let Some(left) = self.left(&watched.phase) {
            line.push_str(&format!(", {} s left", left.as_secs()));
        }
        if let Some(what) = watched.deployment.as_ref().and_then(|deployment| deployment.awaited()) {
            let what: String = squall_secrets::known::masked(&what).chars().take(AWAITED_CHARS_MAX).collect();
            return Some(format!("{line}, waiting for {}", inert(&what)));
        }
        if let Some(recorder) = &watched.recorder {
            let tally = recorder.tally();
            let (ok, fail, info) =
                (tally.ok.load(Relaxed), tally.fail.load(Relaxed), tally.info.load(Relaxed));
            let rate = self.rate(Instant::now(), ok + fail + info);
            line.push_str(&format!("  {rate:.0}/s  ok {ok} fail {fail} info {info}"));
        }
        if let Some(deployment) = &watched.deployment {
            // Faults come before the leader because the line may be truncated.
            for fault in deployment.active().values() {
                line.push_str(&format!("  [{}]", inert(fault)));
            }
            if let Some((leader, term)) = deployment.leader.now() {
                line.push_str(&format!("  leader {} (term {term})", deployment.name(leader)));
            }
        }
        Some(line)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_is_right_from_the_first_line_and_follows_an_outage() {
        let (mut meter, begun) = (Meter::default(), Instant::now());
        // Two seconds of start-up, five at 8 per second, then nothing.
        let mut rate_at =
            |tick: u32| meter.rate(begun + REDRAW_EVERY * tick, u64::from(tick.clamp(10, 35) - 10) * 8 / 5);
        let rates: Vec<f64> = (0..60).map(&mut rate_at).collect();
        assert!(rates[15..=35].iter().all(|rate| (7.0..9.0).contains(rate)), "{rates:?}");
        assert_eq!(rates[59], 0.0);
    }
}
