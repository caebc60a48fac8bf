//! Plans the museum's runs and executes the missing ones.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Context as _;
use squall_campaign::campaign::RunPlan;
use squall_campaign::internal::plan_text;
use squall_campaign::run::{Job, is_interrupted};
use squall_campaign::yaml::{self, Source};
use squall_campaign::{Refused, Registry};
use squall_cluster::Provider;
use squall_engine::{Error, Progress, Stop};
use squall_local::LocalProvider;
use tokio::task::JoinSet;

use super::exhibit::Exhibit;
use super::finding::MuseumRun;
use super::score::Score;
use super::{MuseumObserver, MuseumOptions};

/// Executes the runs that are not yet in the store, then scores all findings.
pub async fn run(
    registry: &Registry,
    options: &MuseumOptions,
    stop: &Stop,
    observer: &dyn MuseumObserver,
) -> anyhow::Result<Score> {
    let exhibits = match options.blind {
        true => Exhibit::blind(&options.bugs)?,
        false => Exhibit::load(options.file.as_deref(), &options.bugs)?,
    };
    let runs = runs(registry, &exhibits, options)?;
    if !options.score_only {
        run_missing(registry, &runs, options, stop, observer).await?;
    }
    let finding = |run: &ExhibitRun| run.finding().map(|f| MuseumRun { faults: run.faults(), ..f });
    let findings: Vec<MuseumRun> = runs.iter().filter_map(finding).collect();
    let bugs: Vec<&str> = exhibits.iter().map(|e| e.bug.as_str()).collect();
    Ok(Score::of(&bugs, &findings))
}

/// Compares two plans in YAML, except for their warnings, whose wording differs between releases.
fn is_same_plan(stored: &str, current: &str) -> bool {
    let settings = |text: &str| {
        let mut plan = yaml::to_json(Source { name: String::new(), text: text.to_owned() }).ok()?;
        plan.as_object_mut()?.remove("warnings");
        Some(plan)
    };
    settings(stored).is_some_and(|stored| Some(stored) == settings(current))
}

/// One run of one exhibit.
struct ExhibitRun {
    bug: String,
    seed: u64,
    plan: RunPlan,
    /// The plan as YAML. A stored finding is reused only if its plan is the same.
    text: String,
    dir: PathBuf,
}

impl ExhibitRun {
    fn finding(&self) -> Option<MuseumRun> {
        // A finding from a different plan is stale.
        MuseumRun::read(&self.dir).filter(|f| is_same_plan(&f.plan, &self.text))
    }

    /// Describes the run's random or scheduled faults for the score table.
    fn faults(&self) -> Vec<String> {
        match self.plan.lanes {
            Some(lanes) => vec![format!("any of {}, {lanes} at a time", self.plan.faults.len())],
            None => self.plan.kinds(),
        }
    }

    fn is_done(&self) -> bool {
        self.finding().is_some_and(|f| !f.broken)
    }
}

/// Plans this shard's runs, ordered by seed and then by bug, so that partial results cover the bugs evenly.
fn runs(
    registry: &Registry,
    exhibits: &[Exhibit],
    options: &MuseumOptions,
) -> anyhow::Result<Vec<ExhibitRun>> {
    let mut runs = Vec::new();
    let store = if options.blind { options.store.join("blind") } else { options.store.clone() };
    for seed in options.first_seed..options.first_seed.saturating_add(options.seeds) {
        for exhibit in exhibits {
            let plan = exhibit.plan(registry, seed)?;
            let text = plan_text(&plan)?;
            let dir = MuseumRun::dir(&store, &exhibit.bug, seed);
            runs.push(ExhibitRun { bug: exhibit.bug.clone(), seed, plan, text, dir });
        }
    }
    let mut index = 0..;
    runs.retain(|_| {
        let at = index.next().unwrap_or(0);
        options.shard.is_none_or(|shard| shard.has(at))
    });
    Ok(runs)
}

async fn run_missing(
    registry: &Registry,
    runs: &[ExhibitRun],
    options: &MuseumOptions,
    stop: &Stop,
    observer: &dyn MuseumObserver,
) -> anyhow::Result<()> {
    let missing: Vec<&ExhibitRun> = runs.iter().filter(|v| !v.is_done()).collect();
    if missing.len() < runs.len() {
        observer.museum_resumed(runs.len() - missing.len(), runs.len(), &options.store);
    }
    let provider: Arc<dyn Provider> = Arc::new(LocalProvider::new());
    let mut running = JoinSet::new();
    let (count, mut waiting) = (missing.len(), missing.into_iter().enumerate());
    loop {
        while running.len() < options.parallel as usize && !stop.is_stopped() {
            let Some((at, run)) = waiting.next() else { break };
            clear(&options.store, &run.dir)?;
            observer.run_planned(&run.plan);
            let job = Job::new(registry, &run.plan, true, run.dir.clone(), provider.clone())?;
            let ExhibitRun { bug, seed, text, dir, .. } = run;
            let (bug, seed, text, dir) = (bug.clone(), *seed, text.clone(), dir.clone());
            let faults = run.faults();
            let stop = Stop::following(stop);
            running.spawn(async move {
                let result = job.run(stop.clone(), Progress::default()).await;
                let whole = !is_interrupted(&stop);
                (at, whole, MuseumRun::of(&bug, seed, text, faults, &dir, &result), dir)
            });
        }
        let Some(ended) = running.join_next().await else { break };
        let (at, whole, finding, dir) =
            ended.map_err(|e| Error::Broken(format!("a run's task panicked: {e}")))?;
        if whole {
            // A run that failed to start has no folder.
            std::fs::create_dir_all(&dir).with_context(|| format!("{} cannot be made", dir.display()))?;
            finding.write(&dir)?;
        }
        observer.exhibit_finished((at + 1, count), &finding.summary());
    }
    Ok(())
}

/// Removes the remains of an earlier run. Refuses to remove anything else.
fn clear(root: &Path, dir: &Path) -> anyhow::Result<()> {
    if dir.exists() {
        let ours = dir.join("run.yaml").exists() || dir.join("finding.json").exists() || is_empty(dir);
        if !ours || !dir.starts_with(root) {
            return Err(Refused::new(format!(
                "{} exists and is not a museum run; move it away",
                dir.display()
            ))
            .into());
        }
        std::fs::remove_dir_all(dir).with_context(|| format!("{} cannot be removed", dir.display()))?;
    }
    let parent = dir.parent().unwrap_or(root);
    std::fs::create_dir_all(parent).with_context(|| format!("{} cannot be made", parent.display()))
}

fn is_empty(dir: &Path) -> bool {
    std::fs::read_dir(dir).is_ok_and(|mut entries| entries.next().is_none())
}

#[cfg(test)]
mod tests {
    use super::is_same_plan;

    #[test]
    fn a_reworded_warning_does_not_make_a_finding_stale() {
        assert!(is_same_plan("{seed: 1, warnings: [old]}", "{seed: 1, warnings: [new]}"));
        assert!(!is_same_plan("{seed: 1, warnings: [old]}", "{seed: 2, warnings: [old]}"));
    }
}
