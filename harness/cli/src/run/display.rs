//! The progress of a run: a line updated in place on a terminal, periodic lines elsewhere.

use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use squall_engine::Progress;
use squall_reports::text::inert;
use tokio::task::JoinHandle;

use crate::look::{clear_progress, is_live, is_quiet, show_progress};

const REDRAW_EVERY: Duration = Duration::from_millis(200);
const LINE_EVERY: Duration = Duration::from_secs(5);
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
            let every = if is_live() { REDRAW_EVERY } else { LINE_EVERY };
            let mut meter = Meter { phases, place, ..Meter::default() };
            while !is_quiet() {
                tokio::time::sleep(every).await;
                let Some(line) = meter.line(&progress, begun) else { continue };
                show_progress(&line);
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

/// Keeps the previous sample, to compute rates.
#[derive(Debug, Default)]
struct Meter {
    completed: u64,
    at: Option<Instant>,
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
            let what: String = what.chars().take(AWAITED_CHARS_MAX).collect();
            return Some(format!("{line}, waiting for {}", inert(&what)));
        }
        if let Some(recorder) = &watched.recorder {
            let tally = recorder.tally();
            let (ok, fail, info) =
                (tally.ok.load(Relaxed), tally.fail.load(Relaxed), tally.info.load(Relaxed));
            let completed = ok + fail + info;
            let now = Instant::now();
            let since = self.at.map_or(1.0, |at| now.duration_since(at).as_secs_f64().max(1e-3));
            let rate = completed.saturating_sub(self.completed) as f64 / since;
            (self.completed, self.at) = (completed, Some(now));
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
