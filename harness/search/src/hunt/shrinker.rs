//! Shrinks the example run of a finding, and measures how often nearby runs fail, which `replay` needs to judge a fix.

use std::time::{Duration, Instant};

use squall_campaign::run::{INTERRUPTED, RunObserver};
use squall_engine::Stop;
use squall_reports::hunt::Finding;
use squall_reports::internal::Story;

use super::attempt::{SCRATCH, Shared, remove};
use super::causes::symptom_of;
use super::same_cause::same_cause;
use crate::SearchObserver;
use crate::experiment::{FailureId, Lab, Pace, Reruns, Runner, cpu_time, deadline};
use crate::explain::{Explained, Inquiry};
use crate::replay::{NearbyLimits, study};
use crate::run::stored::Stored;
use crate::shrink::Shrinking;

/// The smallest campaign's name in the folder of a run.
pub(super) const FILE: &str = "smallest.yaml";
/// The number of nearby runs from which a failure's rate is computed.
const NEARBY_RUNS: u32 = 200;
/// With fewer failures, dozens of passing runs after a fix may still be chance.
const FAILURES_TO_COMPARE: u32 = 3;
/// Tries per candidate.
const TRIES: u32 = 3;

/// An observer for shrinking that goes on beside the search, whose steps would drown the findings.
pub(super) struct Silent;

impl RunObserver for Silent {}
impl SearchObserver for Silent {}

/// A finding to examine.
pub(super) struct Subject {
    /// The folder of its example.
    pub run: String,
    pub signature: String,
    /// False if only its nearby runs are missing.
    pub shrinks: bool,
    pub pace: Pace,
    /// The new findings before it.
    pub earlier: Vec<Finding>,
}

/// What shrinking has left. Both are `None` if the finding did not come again.
#[derive(Default)]
pub(super) struct Shrunk {
    /// The path of the smallest campaign within the hunt's folder.
    pub smallest: Option<String>,
    pub story: Option<Story>,
}

/// What was learned about a finding. Each part can fail on its own.
pub(super) struct Examined {
    pub signature: String,
    pub smallest: anyhow::Result<Shrunk>,
    /// How many of how many nearby runs fail.
    pub nearby: anyhow::Result<Option<(u32, u32)>>,
    /// Its processor time, or more if other runs went on beside it.
    pub cost: Duration,
}

/// Shrinks the run in the folder `run` for up to `shrinking`, then studies it for up to `studying` with `parallel` runs.
pub(super) async fn examine(
    shared: &Shared<'_>,
    Subject { run, signature, shrinks, pace, earlier }: Subject,
    (shrinking, studying): (Duration, Duration),
    parallel: usize,
    observer: &dyn SearchObserver,
) -> Examined {
    let (begun, cpu) = (Instant::now(), cpu_time());
    let smallest = match shrinks {
        true => {
            shrink(shared, (&run, symptom_of(&signature), &earlier), (shrinking, pace, parallel), observer)
                .await
        }
        false => Ok(Shrunk::default()),
    };
    let mut nearby = Ok(None);
    if shared.provider.runs_in_simulator() && !shared.stop.is_stopped() {
        observer.hunt_noted("measuring how often nearby runs fail, so that `squall replay` can verify a fix");
        let budget = NearbyLimits { runs: NEARBY_RUNS, time: studying, parallel, pace };
        let (dir, scratch) = (shared.dir.join(&run), shared.dir.join(SCRATCH));
        let studied = study(shared.registry, &dir, &scratch, &budget, &shared.stop).await;
        nearby = studied.map(|nearby| nearby?.rates.first().map(|rate| (rate.failed, rate.runs)));
        if let Ok(Some((failed, runs))) = nearby
            && failed < FAILURES_TO_COMPARE
            && runs < NEARBY_RUNS
        {
            observer.hunt_noted(&format!(
                "{failed} of only {runs} nearby runs fail, which is too few to verify a fix; before you change the program, run \
                 `squall replay {} --nearby {NEARBY_RUNS}`",
                dir.display()
            ));
        }
    }
    let cost = cpu_time().saturating_sub(cpu).min(begun.elapsed() * parallel as u32);
    Examined { signature, smallest, nearby, cost }
}

/// Shrinks the run in the folder `run`, keeping the finding with this signature.
async fn shrink(
    shared: &Shared<'_>,
    (run, signature, earlier): (&str, &str, &[Finding]),
    (limit, pace, parallel): (Duration, Pace, usize),
    observer: &dyn SearchObserver,
) -> anyhow::Result<Shrunk> {
    let stored = Stored::read(&shared.dir.join(run))?;
    // A run can be the example of several findings.
    let numbered = (2..).map(|number| format!("smallest-{number}.yaml"));
    let name = [FILE.to_owned()].into_iter().chain(numbered).find(|name| !stored.dir.join(name).exists());
    let name = name.unwrap_or_default();
    let scratch = shared.dir.join(SCRATCH).join("shrink");
    remove(&scratch)?;
    std::fs::create_dir_all(&scratch)?;
    let stop = Stop::following(&shared.stop);
    let (file, path) = (stored.dir.join(&name), format!("{run}/{name}"));
    let runner = Runner::new(shared.registry, shared.provider.clone(), &stop);
    // In a hunt that keeps going, the run's other symptoms are findings of their own.
    let only = shared.keep_going.then(|| FailureId::of_finding(&stored, signature));
    if shared.provider.is_deterministic() {
        let mut lab = Lab::new(runner, only.unwrap_or_else(|| FailureId::main_symptoms(&stored)), &scratch)?;
        (lab.pace, lab.parallel) = (pace, parallel);
        let inquiry = Inquiry { stored: &stored, file, times: TRIES, limit, is_thorough: false };
        let explained = at_most(inquiry.run(&mut lab, observer), 2 * limit, shared, &stop).await?;
        let Some(Explained { smallest, mut story }) = explained else { return Ok(Shrunk::default()) };
        if let Some(story) = &mut story {
            if !shared.keep_going {
                observer.explained(story, &stored.dir);
            }
            lab.allow_until(Some(deadline(limit / 2)));
            story.same_cause_as = same_cause(&mut lab, (&stored.plan, story), (&shared.dir, earlier)).await?;
        }
        return Ok(Shrunk { smallest: smallest.expected.map(|_| path), story });
    }
    let mut runs = Reruns::for_results(runner, scratch, observer);
    runs.pace = pace;
    let mut shrinking = Shrinking::new(shared.registry, runs, &stored, TRIES, limit);
    if let Some(only) = only {
        shrinking.wanted = only;
    }
    let tried = at_most(shrinking.run(&stored, &file), limit, shared, &stop).await?;
    Ok(Shrunk { smallest: (tried.found > 0).then_some(path), story: None })
}

/// Raises `stop` after `limit` in a hunt that keeps going. Shrinking itself checks its limit only between runs, and only
/// once the failure has come again.
async fn at_most<T>(work: impl Future<Output = T>, limit: Duration, shared: &Shared<'_>, stop: &Stop) -> T {
    let mut work = std::pin::pin!(work);
    tokio::select! {
        done = &mut work => done,
        () = tokio::time::sleep(limit), if shared.keep_going => {
            stop.stop(INTERRUPTED);
            work.await
        }
    }
}
