//! Shrinks the example run of a finding, and measures how often nearby runs fail, which `replay` needs to judge a fix.

use std::time::Duration;

use squall_campaign::run::{INTERRUPTED, RunObserver};
use squall_engine::Stop;
use squall_reports::hunt::Finding;
use squall_reports::internal::Story;

use super::attempt::{SCRATCH, Shared, remove};
use super::causes::symptom_of;
use super::kinship::same_cause;
use super::signature::{family, symptoms};
use crate::SearchObserver;
use crate::deadline::Pace;
use crate::explain::{Explained, Inquiry, wanted};
use crate::lab::Lab;
use crate::replay::{Budget, deadline, study};
use crate::rerun::Rerunner;
use crate::shrink::Shrinking;
use crate::stored::Stored;

/// The smallest campaign's name in the folder of a run.
pub(super) const FILE: &str = "smallest.yaml";
/// The number of nearby runs from which a failure's rate is computed.
const NEARBY_RUNS: u32 = 200;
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
}

/// Shrinks the run in the folder `run` for up to `shrinking`, then studies it for up to `studying` with `parallel` runs.
pub(super) async fn examine(
    shared: &Shared<'_>,
    Subject { run, signature, shrinks, pace, earlier }: Subject,
    (shrinking, studying): (Duration, Duration),
    parallel: usize,
    observer: &dyn SearchObserver,
) -> Examined {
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
        let budget = Budget { runs: NEARBY_RUNS, time: studying, parallel, pace };
        let (dir, scratch) = (shared.dir.join(&run), shared.dir.join(SCRATCH));
        let studied = study(shared.registry, &dir, &scratch, &budget, &shared.stop).await;
        nearby = studied.map(|nearby| nearby?.rates.first().map(|rate| (rate.failed, rate.runs)));
    }
    Examined { signature, smallest, nearby }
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
    if shared.provider.is_deterministic() {
        let wanted = wanted(&stored, shared.keep_going.then_some(signature));
        let mut lab = Lab::new(shared.registry, shared.provider.clone(), wanted, &scratch, &stop);
        (lab.pace, lab.parallel) = (pace, parallel);
        let inquiry = Inquiry { stored: &stored, file, times: TRIES, limit, is_thorough: false };
        let explained = at_most(inquiry.run(&mut lab, observer), 2 * limit, shared, &stop).await?;
        let Some(Explained { smallest, mut story }) = explained else { return Ok(Shrunk::default()) };
        if let Some(story) = &mut story {
            lab.deadline = Some(deadline(limit / 2));
            story.same_cause_as = same_cause(&mut lab, (&stored.plan, story), (&shared.dir, earlier)).await?;
        }
        return Ok(Shrunk { smallest: smallest.expected.map(|_| path), story });
    }
    let mut runs =
        Rerunner::for_results(shared.registry, scratch, shared.provider.clone(), stop.clone(), observer);
    runs.pace = pace;
    let mut shrinking = Shrinking::new(shared.registry, runs, &stored, TRIES, limit);
    let symptom = symptoms(&stored.dir, &stored.result).into_iter().find(|s| s.signature == signature);
    if let Some(symptom) = symptom.filter(|_| shared.keep_going) {
        let anomalies = stored.result.checks.get(&symptom.check).map_or(&[][..], |check| &check.anomalies);
        let its_family = anomalies.iter().find(|anomaly| anomaly.kind == symptom.kind).map(family);
        let related = anomalies.iter().filter(|anomaly| Some(family(anomaly)) == its_family);
        shrinking.keep_only(related.map(|anomaly| (symptom.check.clone(), anomaly.kind.clone())).collect());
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
