//! Explains a failure of a deterministic provider by experiment: shrinks it, takes each remaining fault away, and tells
//! what happened in the smallest run.

mod calls;
mod code;
mod episodes;
mod exchanges;
mod export;
mod faults;
pub(crate) mod needs;
mod operations;
mod quotes;
mod risks;
mod selection;
mod sequences;
mod stuck;
mod tell;
mod trails;
mod twin;
mod waits;
mod weaker;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use squall_campaign::internal::{clear_leftovers, remove_tree};
use squall_campaign::run::simulation::{keep_story, story};
use squall_campaign::store;
use squall_campaign::{Refused, Registry, home};
use squall_checkers::run::windows;
use squall_engine::Stop;
use squall_history::SCHEMA_VERSION;
use squall_reports::internal::{Story, plainly};
use squall_reports::text::shorten;
use squall_simulated::internal::Recording;

use crate::SearchObserver;
use crate::experiment::{Failure, FailureId, Lab, Plans, Runner, Trial, deadline, shown, with_only};
use crate::reduce::{Smallest, reduce};
use crate::reduce::{campaign_file, events, finer};
use crate::run::stored::Stored;
use crate::run::times::{origin, start_of, time_of};
pub use export::export;
use needs::Need;

/// The share of the time that shrinking may take. The rest is for the experiments on the smallest run.
const SHRINK_SHARE: f64 = 0.7;
/// With a shorter limit, no experiment gets more time than is left.
const HURRIED: Duration = Duration::from_secs(30);

/// How to explain a run.
#[derive(Clone, Debug)]
pub struct ExplainOptions {
    /// The store for the experiments.
    pub store: PathBuf,
    /// The time after which no further experiment starts.
    pub time_limit: Duration,
    /// Whether to experiment again although the run has a story.
    pub again: bool,
}

/// Explains the failed run at or below `run`, unless that was done. Returns the run's folder and its story, which is `None`
/// if it does not fail again. `told` gets both as soon as they exist, before the report's probabilities are measured.
pub async fn explain(
    registry: &Registry,
    run: &Path,
    options: &ExplainOptions,
    stop: &Stop,
    observer: &dyn SearchObserver,
    told: impl FnOnce(&Story, &Path) -> anyhow::Result<()>,
) -> anyhow::Result<(PathBuf, Option<Story>)> {
    let stored = Stored::read_failed(run)?;
    stored.check_reducible()?;
    clear_leftovers(&home::expand(&options.store));
    if let Some(story) = story(&stored.dir).filter(|_| !options.again) {
        told(&story, &stored.dir)?;
        return Ok((stored.dir, Some(story)));
    }
    let (provider, folder) = (stored.plan.provider.make().map_err(Refused::from)?, stored.dir.display());
    if stored.findings().is_empty() {
        return Err(Refused(format!("{folder} found no anomaly: there is nothing to explain")).into());
    } else if !provider.is_deterministic() {
        return Err(Refused(format!(
            "{folder} ran on `{}`, where no run repeats; run its campaign with `--provider simulated`, or use `squall shrink`",
            provider.name()
        ))
        .into());
    }
    let mut lab = lab_in(&options.store, registry, &stored, stop)?;
    let inquiry = Inquiry {
        stored: &stored,
        file: stored.dir.join("smallest.yaml"),
        times: 3,
        limit: options.time_limit,
        is_thorough: true,
    };
    let Some(Explained { smallest, story: Some(mut whole) }) = inquiry.run(&mut lab, observer).await? else {
        return Ok((stored.dir, None));
    };
    told(&whole, &stored.dir)?;
    if lab.simulates() {
        whole.rising = needs::rising(&mut lab, &smallest.failure).await?;
        (whole.runs, whole.restored) = (lab.runs, lab.restored());
        for dir in [stored.dir.join(&whole.run), stored.dir.clone()] {
            let Some(Story { run, campaign, .. }) = story(&dir) else { continue };
            keep_story(&dir, &Story { run, campaign, ..whole.clone() })?;
        }
    }
    Ok((stored.dir, Some(whole)))
}

/// A laboratory for a stored run, with a run for each processor, in a new folder of a store.
pub(crate) fn lab_in<'a>(
    store: &Path,
    registry: &'a Registry,
    stored: &Stored,
    stop: &Stop,
) -> anyhow::Result<Lab<'a>> {
    let store = home::expand(store);
    clear_leftovers(&store);
    // The link `latest` must go on naming the run, so the folder is no campaign of the store.
    let mut lab = Lab::new(
        Runner::of(registry, &stored.plan, stop)?,
        FailureId::main_symptoms(stored),
        &store.join("shrink"),
    )?;
    lab.parallel = std::thread::available_parallelism().map_or(1, usize::from);
    Ok(lab)
}

/// One explanation.
pub(crate) struct Inquiry<'a> {
    pub stored: &'a Stored,
    /// Where the smallest campaign is written. Its run gets the same name in the stored run's folder.
    pub file: PathBuf,
    /// Tries per candidate.
    pub times: u32,
    pub limit: Duration,
    /// Whether the first experiment may exceed the limit.
    pub is_thorough: bool,
}

/// What an inquiry has found.
pub(crate) struct Explained {
    pub smallest: Smallest,
    /// `None` if it was interrupted.
    pub story: Option<Story>,
}

impl Inquiry<'_> {
    /// Writes the smallest campaign, its run and the story. `None` if the failure does not come again.
    pub async fn run(
        &self,
        lab: &mut Lab<'_>,
        observer: &dyn SearchObserver,
    ) -> anyhow::Result<Option<Explained>> {
        let (end, shrunk_by) = (deadline(self.limit), deadline(self.limit.mul_f64(SHRINK_SHARE)));
        if lab.simulates() {
            self.keep_stuck_threads(lab).await?;
        }
        let Some(smallest) = reduce(lab, self.stored, (self.times, shrunk_by), observer).await? else {
            return Ok(None);
        };
        if let Some(expected) = &smallest.expected {
            let text =
                campaign_file::campaign(&smallest.failure.plan, expected, (1, 1), lab.runner.registry)?;
            store::write(&self.file, text.as_bytes())?;
            observer.shrink_finished(&self.file, 1, 1);
        }
        // Shrinking may have used more than its share to make the failure come again.
        lab.allow_until(Some(
            end.max(Instant::now() + self.limit.mul_f64(1.0 - SHRINK_SHARE).min(Duration::from_secs(60))),
        ));
        let story = self.tell(lab, &smallest).await?;
        Ok(Some(Explained { smallest, story }))
    }

    /// Many bugs end in the same lack of progress. If the faults have left threads stuck on connections, smaller runs must have
    /// such threads too, or shrinking would slip to another bug.
    async fn keep_stuck_threads(&self, lab: &mut Lab<'_>) -> anyhow::Result<()> {
        let (Stored { plan, result, .. }, found) = (self.stored, self.stored.history()?);
        let is_eventually = |anomaly| tell::is_eventually(&found, anomaly);
        if result.faults.is_empty()
            || !result.checks.values().flat_map(|check| &check.anomalies).all(is_eventually)
        {
            return Ok(());
        }
        let Some(Trial { failure: Some(history), mut stuck, .. }) =
            lab.together(vec![plan.clone()], Plans::Same).await?.pop()
        else {
            return Ok(());
        };
        stuck.retain(|_, since| *since <= origin(&history) + history.main_phase().1);
        if !stuck.is_empty()
            && let Some(calm) = lab.together(vec![with_only(plan, [])], Plans::Same).await?.pop()
        {
            lab.wanted.waits = stuck.into_keys().filter(|wait| !calm.stuck.contains_key(wait)).collect();
        }
        Ok(())
    }

    async fn tell(
        &self,
        lab: &mut Lab<'_>,
        Smallest { failure, expected }: &Smallest,
    ) -> anyhow::Result<Option<Story>> {
        let (Failure { history, plan, .. }, found) = (failure, &self.stored.dir);
        let anomalies = failure.result.checks.values().flat_map(|check| &check.anomalies);
        let first = anomalies.min_by_key(|it| time_of(history, it));
        let since = first.map_or(0, |it| start_of(history, it));
        let tested = faults::nearest(history, (since, finer::first_anomaly(failure)));
        if lab.simulates() {
            // Experiments begin at snapshots, which must repeat this run.
            let (deadline, begun) = (std::mem::take(&mut lab.budget).deadline(), Instant::now());
            lab.repeat(plan, failure.result.hash.as_ref()).await?;
            // What it needs is the most useful sentence, so slow runs get the time for one experiment.
            let one = begun.elapsed() * 3 * needs::ROUND as u32 / lab.parallel as u32;
            let is_due = self.is_thorough && self.limit >= HURRIED && !tested.is_empty();
            lab.allow_until(deadline.max(is_due.then(|| Instant::now() + one)));
        }
        let experiments = needs::experiments(lab, failure, &tested).await?;
        let is_beside = self.file.parent() == Some(found);
        let name = self
            .file
            .file_stem()
            .filter(|_| is_beside)
            .map_or("smallest".into(), |name| name.to_string_lossy());
        let dir = found.join(&*name);
        if dir.join("run.yaml").exists() {
            remove_tree(&dir)?;
        }
        let (result, recording) = lab.keep(plan, dir.clone()).await?;
        let code = &code::Code::of(Path::new(&plan.target.name));
        let Recording { traffic, activity } = code.masked(&dir, recording);
        let symptom =
            shown(&dir, &result).into_iter().find(|it| lab.wanted.signatures.first() == Some(&it.signature));
        let Some(symptom) = symptom.filter(|_| !lab.runner.stop.is_stopped()) else {
            anyhow::ensure!(
                lab.runner.stop.is_stopped(),
                "the smallest run, {}, did not repeat its failure",
                dir.display()
            );
            return Ok(remove_tree(&dir).map(|()| None)?);
        };
        let anomalies = result.checks.get(&symptom.check).map_or(&[][..], |check| &check.anomalies);
        let Some(anomaly) = anomalies.iter().find(|it| it.explanation == symptom.explanation) else {
            return Ok(None);
        };
        let kept = crate::run::stored::history(&dir)?;
        let original = self.stored.history()?;
        let (all, events, found_events) =
            (windows(history), events::count(history), events::count(&original));
        // The run's verdict counts a failpoint or a `rotate` once, however often it has struck.
        let unit = if found_events == windows(&original).len() as u64 { "fault" } else { "fault event" };
        let needed =
            tested.iter().zip(&experiments).filter(|(_, it)| Need::of(it.with, it.without) == Need::Needed);
        let needed = Vec::from_iter(needed.map(|(window, _)| *window));
        let unneeded =
            tested.iter().zip(&experiments).filter(|(_, it)| Need::of(it.with, it.without) == Need::Unneeded);
        // If each is unneeded, any one may be enough.
        let mut unneeded = Vec::from_iter(unneeded.map(|(window, _)| window.begin.id));
        if unneeded.len() == tested.len() {
            unneeded.clear();
        }
        let trails = activity.map(|it| trails::Trails::of(it, &kept));
        let weaker = if needed.is_empty() { None } else { weaker::find(lab, failure).await? };
        let twin =
            if trails.is_some() { twin::find(lab, failure, &needed, since, code).await? } else { None };
        let material = tell::Material {
            history: &kept,
            traffic: traffic.as_ref(),
            trails: trails.as_ref(),
            twin: twin.as_ref(),
            code,
            losses_matter: weaker.is_none(),
            unneeded,
        };
        let needed: BTreeSet<String> =
            needed.iter().flat_map(|window| needs::kinds(history, window)).collect();
        let effective = all.iter().filter(|it| it.effective() != Some(false)).count().max(tested.len());
        let version = version(&result.target_version);
        let file = if is_beside { self.file.file_name().map(Path::new) } else { None };
        let mut story = Story {
            schema_version: SCHEMA_VERSION,
            signature: symptom.signature,
            title: plainly(anomaly),
            target: shorten(format!("{} {version}", result.target).trim_end(), 60),
            needs: needs::sentence(
                &experiments,
                (effective, all.len() - effective),
                (found_events.saturating_sub(events), unit),
            ) + &weaker.as_ref().map(|it| format!(" It also fails with {it}.")).unwrap_or_default(),
            needed: (all.is_empty() || !needed.is_empty()).then(|| needed.into_iter().collect()),
            same_cause_as: None,
            experiments,
            steps: tell::steps(&dir, material, anomaly, &lab.siblings),
            twin: twin.map(|it| it.description),
            weaker,
            hint: tell::hint(trails.as_ref())
                .filter(|_| lab.simulates() && Path::new(&plan.target.name).is_file()),
            rising: Vec::new(),
            run: ".".to_owned(),
            campaign: "run.yaml".to_owned(),
            operations: history.len() as u64,
            events,
            found_events,
            runs: lab.runs,
            restored: lab.restored(),
        };
        if expected.is_some() {
            store::write(&dir.join(export::CAMPAIGN), &std::fs::read(&self.file)?)?;
            export::CAMPAIGN.clone_into(&mut story.campaign);
        }
        keep_story(&dir, &story)?;
        let beside = file.filter(|_| expected.is_some()).map(|file| file.display().to_string());
        (story.campaign, story.run) =
            (beside.unwrap_or_else(|| format!("{name}/{}", story.campaign)), name.to_string());
        // A run that is the example of several findings shows the first.
        if name == "smallest" {
            keep_story(found, &story)?;
        }
        Ok(Some(story))
    }
}

/// The numbers in what a target says about its version, each after the name of its role if it has one.
fn version(said: &str) -> String {
    let of_role = |part: &str| {
        let is_number = |word: &&str| word.starts_with(|c: char| c.is_ascii_digit()) && word.contains('.');
        let number = part
            .split([' ', '=', '/', ',', '(', ')'])
            .map(|it| it.trim_start_matches('v'))
            .find(is_number)?;
        let role = part.split_once(": ").map(|(role, _)| role).filter(|role| !role.contains(' '));
        Some(role.map_or_else(|| number.to_owned(), |role| format!("{role} {number}")))
    };
    let all = Vec::from_iter(said.split("; ").filter_map(of_role));
    if all.len() > 1 || all.concat().contains(' ') { format!("({})", all.join(", ")) } else { all.concat() }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_version_is_told_without_its_build() {
        let said = ["3.4.23", "unknown", "a: Redis server v=7.0.15 sha=0:0; b: nginx/1.22.1", "db: v=7.0"];
        assert_eq!(said.map(super::version), ["3.4.23", "", "(a 7.0.15, b 1.22.1)", "(db 7.0)"]);
    }
}
