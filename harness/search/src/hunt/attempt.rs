//! One run of a hunt, with the repetitions that confirm what it shows first.

use std::cell::{Cell, RefCell, RefMut};
use std::collections::{BTreeSet, HashMap};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use squall_campaign::internal::remove_tree;
use squall_campaign::{Registry, store};
use squall_checkers::Valid;
use squall_cluster::Provider;
use squall_engine::run::LOG_FILE;
use squall_engine::{Error, Stop, lack_of_room};
use squall_facts::{Reason, Warning};
use squall_history::SCHEMA_VERSION;
use squall_reports::hunt::{Notice, NoticeKind};
use squall_reports::{Results, RunOutcome, RunResult};
use squall_simulated::internal::Snapshots;

use super::cause::{cause, cause_of_run};
use super::causes::{Causes, FaultKinds, assign};
use super::extras::Extras;
use super::groups::{Example, Groups};
use super::guide::Pick;
use super::mishaps::{self, Mishaps};
use super::observed::{Observed, observe};
use super::shared::{Peers, Work};
use crate::experiment::{Ended, Failure, FailureId, HUNG, Lab, Pace, Place, Runner, Slots};
use crate::run::signature::{Symptom, has_only_lines, symptoms};
use crate::run::stored::history;

/// The folder, inside the hunt's, for runs that are discarded.
pub(super) const SCRATCH: &str = ".tries";
/// How often a finding is repeated on a provider that is not deterministic.
const REPETITIONS: u32 = 3;
/// The time that a repetition gets beyond the usual limit, because stopping it would lose a finding.
const REPETITION_GRACE: Duration = Duration::from_secs(60);
/// The processor time that examples of warnings, and experiments on causes, get before the search has earned any.
const CREDITS: (Duration, Duration) = (Duration::from_secs(6), Duration::from_secs(20));
/// About so many runs settle a cause.
const RUNS_OF_EXPERIMENT: u32 = 6;

/// What all runs share.
pub(super) struct Shared<'a> {
    pub registry: &'a Registry,
    pub provider: Arc<dyn Provider>,
    pub dir: PathBuf,
    /// The user's stop. Unlike the end of the search, it also ends confirmations.
    pub stop: Stop,
    pub keep_going: bool,
    pub guided: bool,
    pub groups: RefCell<Groups>,
    pub causes: RefCell<Causes>,
    /// In a hunt that ends at its first finding, whether a run has taken that role.
    pub decisive: Cell<bool>,
    /// The runs in progress, by number. Confirmations are not among them.
    pub active: RefCell<HashMap<u64, Active>>,
    /// The seeds of the runs that were dropped because the search ended.
    pub unfinished: RefCell<Vec<u64>>,
    pub for_warnings: Extras,
    /// The sites whose functions need not be looked up again.
    pub named_sites: RefCell<Arc<BTreeSet<String>>>,
    /// `None` if measured times must not change the findings.
    pub for_causes: Option<Extras>,
    /// The started clusters that runs share.
    pub starts: RefCell<Slots>,
    /// The other workers, if the hunt is shared.
    pub peers: Option<Peers>,
    /// The faults that their findings were shown to need, until the loop has looked at them.
    pub explained_elsewhere: RefCell<Vec<(String, FaultKinds)>>,
}

/// A run in progress.
pub(super) struct Active {
    pub stop: Stop,
    /// From when its time counts.
    pub since: Instant,
    /// Its folder, if it is simulated.
    pub folder: PathBuf,
}

impl Active {
    /// Whether it has outlasted `patience`. A simulation's log grows with virtual time, and one that still gets on is
    /// only expensive, as when a fault keeps starting programs. It gets `leeway` times as long.
    pub fn is_overdue(&self, patience: Duration, leeway: u32) -> bool {
        let written = || self.folder.join(LOG_FILE).metadata().ok()?.modified().ok()?.elapsed().ok();
        let gets_on = || written().is_some_and(|ago| ago < patience / 4);
        let took = self.since.elapsed();
        took > patience && (took > patience.saturating_mul(leeway) || !gets_on())
    }
}

/// A run that has ended.
pub(super) struct Attempt {
    pub pick: Pick,
    pub run: RunResult,
    pub observed: Observed,
    /// The symptoms that name a finding.
    pub naming: Vec<Symptom>,
    /// The findings that the run is the example of.
    pub example_of: Vec<String>,
    pub kept: Option<Kept>,
    /// Why its repetition has ended early, so that it is no example.
    pub not_kept: Option<String>,
    /// Whether it was stopped for taking too long.
    pub has_hung: bool,
    /// The real time of the first execution.
    pub took: Duration,
    /// The processor time of the first execution, and that of its repetitions and experiments.
    pub cpu: Duration,
    pub further_cpu: Duration,
}

impl Attempt {
    /// What the run could be the example of, the most important first.
    pub fn shown(&self) -> Vec<(Example, String)> {
        let is_problem = matches!(self.run.outcome, RunOutcome::Error | RunOutcome::Unknown);
        let problem =
            is_problem.then(|| (Example::Problem, cause_of_run(&self.run.reason, &self.observed.reasons)));
        let notices =
            self.observed.mishaps.notices.iter().map(|it| (Example::of_notice(it), mishaps::key(it)));
        self.naming
            .iter()
            .map(|it| (Example::New, it.signature.clone()))
            .chain(problem)
            .chain(notices)
            .collect()
    }
}

/// A run whose files are in the hunt's folder.
pub(super) struct Kept {
    pub run: RunResult,
    /// The signatures of each repetition.
    pub repetitions: Vec<Vec<String>>,
    /// Whether the repetition was identical, on a deterministic provider.
    pub same: Option<bool>,
}

impl Shared<'_> {
    pub fn groups(&self) -> RefMut<'_, Groups> {
        self.groups.borrow_mut()
    }

    /// Takes in what the other workers were last seen to know.
    pub fn take_in(&self) {
        if let Some(peers) = &self.peers {
            let needs = peers.take_in(&mut self.groups(), &mut self.causes.borrow_mut());
            self.explained_elsewhere.borrow_mut().extend(needs);
        }
    }

    /// Asks whether other workers have met these already.
    async fn look_up(&self, shown: impl FnOnce() -> Vec<(Example, String)>) {
        if let Some(peers) = &self.peers {
            peers
                .look_up(shown().iter().map(|(kind, name)| Work::Example(*kind, name).topic()).collect())
                .await;
            self.take_in();
        }
    }

    /// Executes a run until it ends or `halt` is raised. Returns `None` if it is to be tried again by a resumed hunt.
    pub async fn attempt(&self, pick: Pick, halt: Stop, number: u64) -> anyhow::Result<Option<Attempt>> {
        let deterministic = self.provider.is_deterministic();
        let folder = self.dir.join(pick.folder());
        let seed = pick.recipe.id;
        // The search raises `halt` when the run hangs, because it knows how long the others take.
        let mut ended = match deterministic {
            true => self.on_started_cluster(&pick, &halt, number).await?,
            // The failure may never come again, so the first execution keeps its files.
            false => {
                let ended = self.stored(&pick, (&halt, Duration::MAX)).await?;
                ended.with_seen(|run| observe(&folder, run, self.guided))
            }
        };

        self.active.borrow_mut().remove(&number);
        // The end of the search must not drop what a run has already shown. Only a whole simulation can be confirmed.
        let has_news = !ended.has_hung && self.news(&ended.seen).is_some();
        let mut cut_short = halt.is_stopped()
            && ended.result.hash.is_none()
            && (deterministic || ended.result.outcome != RunOutcome::Fail && !has_news);
        if cut_short && has_news && !self.stop.is_stopped() && !self.decisive.get() {
            let until = (&self.stop, Pace(None).limit(&pick.plan, deterministic));
            ended = self.discarded(&pick, None, until, self.guided).await?;
            cut_short = ended.result.hash.is_none() && (ended.has_hung || self.stop.is_stopped());
        }
        let Ended { result: mut run, seen: mut observed, has_hung, took, cpu, reasons } = ended;
        self.for_causes.iter().chain([&self.for_warnings]).for_each(|it| it.earn(cpu));
        observed.mishaps.add_reasons(&reasons);

        let attempt = if !cut_short {
            if observed.sometimes.is_only_doubt {
                run.outcome = RunOutcome::Pass;
            }
            self.look_up(|| {
                observed.symptoms.iter().map(|it| (Example::New, it.signature.clone())).collect()
            })
            .await;
            let further_cpu = self.add_cause(&pick, &run, &mut observed, (took, cpu)).await?;
            self.look_past_known(&mut run, &mut observed, &reasons);
            // An error explains whatever the checks lack.
            observed.reasons = if run.outcome == RunOutcome::Unknown { reasons } else { Vec::new() };
            let (naming, example_of) = (self.groups().assign(&observed.symptoms), Vec::new());
            let mut attempt = Attempt {
                pick,
                run,
                observed,
                naming,
                example_of,
                kept: None,
                not_kept: None,
                has_hung: false,
                took,
                cpu,
                further_cpu,
            };
            self.look_up(|| attempt.shown()).await;
            let counts = self.confirm(&mut attempt).await?;
            if let Some(peers) = self.peers.as_ref().filter(|_| attempt.kept.is_some()) {
                // Another worker may have sent the same example meanwhile.
                peers.read_board().await;
            }
            counts.then_some(attempt)
        } else if has_hung {
            (run.outcome, run.reason) = (RunOutcome::Error, HUNG.to_owned());
            let mishaps = self.news(&observed).map(|what| Mishaps::of_hung_failure(&run, what));
            let observed = Observed { mishaps: mishaps.unwrap_or_default(), ..Observed::default() };
            let (kept, (naming, example_of)) = (self.keep_hung(&folder, &run)?, Default::default());
            Some(Attempt {
                pick,
                run,
                observed,
                naming,
                example_of,
                kept,
                not_kept: None,
                has_hung,
                took,
                cpu,
                further_cpu: Duration::ZERO,
            })
        } else {
            None
        };
        if attempt.is_none() {
            self.unfinished.borrow_mut().push(seed);
        }
        if (cut_short || !deterministic) && attempt.as_ref().is_none_or(|attempt| attempt.kept.is_none()) {
            remove(&folder)?;
        }
        Ok(attempt)
    }

    /// A violation or a crash of a run that the hunt has not met before.
    fn news<'o>(&self, observed: &'o Observed) -> Option<&'o str> {
        let groups = self.groups();
        let mut crashes = observed.mishaps.notices.iter().filter(|it| it.kind == NoticeKind::Crash);
        let violation = observed.symptoms.iter().find(|it| groups.is_new(&it.signature));
        violation
            .map(|it| &*it.explanation)
            .or_else(|| Some(&*crashes.find(|it| groups.is_new_notice(it))?.text))
    }

    /// Executes the run with this number for the first time, without starting its cluster again if another run has done so.
    async fn on_started_cluster(
        &self,
        pick: &Pick,
        halt: &Stop,
        number: u64,
    ) -> anyhow::Result<Ended<Observed>> {
        let start = match pick.shares_start {
            true => self.starts.borrow_mut().take_for_start(&pick.plan)?,
            false => None,
        };
        if let Some((start, active)) = start.as_ref().zip(self.active.borrow_mut().get_mut(&number)) {
            active.folder = start.running_folder();
        }
        let ended = self.discarded(pick, start.clone(), (halt, Duration::MAX), self.guided).await?;
        start.map(|it| self.starts.borrow_mut().give_back(it, &ended.result)).transpose()?;
        Ok(ended)
    }

    /// Adds to the signatures of a simulated failure which faults it needs, if it is not the first with its symptom.
    /// Returns the processor time of that.
    async fn add_cause(
        &self,
        pick: &Pick,
        run: &RunResult,
        observed: &mut Observed,
        (took, cpu): (Duration, Duration),
    ) -> anyhow::Result<Duration> {
        let history = observed.history.take().filter(|_| self.provider.runs_in_simulator());
        let Some((history, symptom)) = history.zip(observed.symptoms.first().map(|it| it.signature.clone()))
        else {
            return Ok(Duration::ZERO);
        };
        let wanted = FailureId::any_of(vec![symptom.clone()]);
        let mut lab = Lab::new(self.runner(&self.stop), wanted, &self.dir.join(SCRATCH))?;
        lab.pace = Pace(Some(took));
        let failure = Failure { plan: pick.plan.clone(), result: run.clone(), history };
        // A line without `@needs:` covers every cause, so no experiment could change the result.
        let is_listed = |suffix: &str| self.groups().known.has(&format!("{symptom}{suffix}"));
        let is_known = |suffix: &str| is_listed(suffix) && !is_listed("");
        let unasked = self
            .for_causes
            .as_ref()
            .is_some_and(|it| !it.afford(cpu * RUNS_OF_EXPERIMENT, CREDITS.1))
            .then(|| self.causes.borrow().likeliest(&symptom, &failure.history, is_known));
        let suffix = match unasked.flatten() {
            Some(suffix) => suffix,
            None => assign(&self.causes, &mut lab, (failure, cpu), is_known).await?,
        };
        observed.symptoms.iter_mut().for_each(|symptom| symptom.signature += &suffix);
        self.for_causes.iter().for_each(|it| it.spend(lab.spent));
        Ok(lab.spent)
    }

    /// A known finding must not hide an unclear failure or a broken run, nor a known line in a log give a verdict to a run that would have none.
    fn look_past_known(&self, run: &mut RunResult, observed: &mut Observed, reasons: &[Reason]) {
        let are_known = observed.symptoms.iter().all(|it| self.groups().known.has(&it.signature));
        // A `sometimes` need only be true in some run of the hunt.
        let awaits_sometimes = observed.sometimes.results.iter().any(|(_, was_true)| !was_true);
        let open = run.checks.iter().find(|(name, check)| {
            check.valid == Valid::Unknown && !(awaits_sometimes && *name == "properties")
        });
        let open = open
            .filter(|_| has_only_lines(run))
            .map(|(name, _)| format!("the check `{name}` has no verdict"));
        let unclear = reasons.iter().find(|it| it.may_be_violation()).map(Reason::to_string);
        let broke = run.warnings.iter().find(|it| matches!(Warning::read(it), Warning::Broke(_))).cloned();
        let why = unclear.clone().or(broke).or(open).filter(|_| run.outcome == RunOutcome::Fail);
        match why {
            Some(why) if are_known => {
                (run.outcome, run.reason) =
                    (RunOutcome::Unknown, format!("apart from known findings, {why}"));
                observed.symptoms.clear();
            }
            Some(_) => (observed.is_otherwise_undecided, observed.otherwise_unclear) = (true, unclear),
            None => {}
        }
    }

    /// Keeps the first run that hung as it is, because a repetition would hang again.
    fn keep_hung(&self, folder: &Path, run: &RunResult) -> Result<Option<Kept>, Error> {
        if !folder.is_dir() || !self.groups().claim(Example::Problem, &cause(HUNG)) {
            return Ok(None);
        }
        let results =
            Results { schema_version: SCHEMA_VERSION, run: run.clone(), figures: None, verdicts: Vec::new() };
        store::write(&folder.join(store::RESULTS), &store::json(&results)?)?;
        Ok(Some(Kept { run: results.run, repetitions: Vec::new(), same: None }))
    }

    /// Keeps and repeats the run if it is the first to show a finding, a problem or a notice. Returns false to drop the run.
    async fn confirm(&self, attempt: &mut Attempt) -> anyhow::Result<bool> {
        let is_problem = matches!(attempt.run.outcome, RunOutcome::Error | RunOutcome::Unknown);
        let keep = {
            let mut groups = self.groups();
            let names = || attempt.naming.iter().map(|symptom| &symptom.signature);
            let ends_hunt = !self.keep_going && names().any(|name| !groups.known.has(name));

            if ends_hunt && self.decisive.replace(true) {
                return Ok(false);
            }
            for name in names() {
                let kind = groups.example(name);
                if groups.claim(kind, name) {
                    attempt.example_of.push(name.clone());
                }
            }
            let is_first_problem = is_problem
                && groups
                    .claim(Example::Problem, &cause_of_run(&attempt.run.reason, &attempt.observed.reasons));
            let is_kept = ends_hunt || !attempt.example_of.is_empty() || is_first_problem;
            self.claim_notices(&mut groups, attempt, is_kept) || is_kept
        };
        if !keep {
            return Ok(true);
        }
        let signatures = |symptoms: Vec<Symptom>| symptoms.into_iter().map(|s| s.signature).collect();
        let (first, folder) = (&attempt.run, self.dir.join(attempt.pick.folder()));
        let limit = Pace(Some(attempt.took)).limit(&attempt.pick.plan, self.provider.is_deterministic());
        let until = (&self.stop, limit + REPETITION_GRACE);
        if !self.provider.is_deterministic() {
            let mut repetitions = Vec::new();
            while first.outcome == RunOutcome::Fail
                && repetitions.len() < REPETITIONS as usize
                && !self.stop.is_stopped()
            {
                let Ended { seen: observed, cpu, .. } =
                    self.discarded(&attempt.pick, None, until, false).await?;
                attempt.further_cpu += cpu;
                repetitions.extend((!self.stop.is_stopped()).then(|| signatures(observed.symptoms)));
            }
            attempt.kept = Some(Kept { run: first.clone(), repetitions, same: None });
            return Ok(true);
        }
        let run = self.stored(&attempt.pick, until).await;
        attempt.further_cpu += run.as_ref().map_or(Duration::ZERO, |it| it.cpu);
        let run = match run {
            Ok(Ended { result: run, .. }) if self.stop.is_stopped() && run.hash.is_none() => {
                remove(&folder)?;
                return Ok(false);
            }
            Ok(Ended { result: run, has_hung, .. })
                if run.hash.is_some() || first.hash.is_none() || has_hung =>
            {
                run
            }
            // A simulation that is ended from outside, as by a full disk, does not contradict the first one.
            ended => {
                let why = ended.map_or_else(|e| format!("{e:#}"), |run| why_it_ended(&folder, &run.result));
                attempt.not_kept = Some(lack_of_room(&self.dir).unwrap_or(why));
                attempt.example_of.drain(..).for_each(|name| self.groups().release(&name));
                remove(&folder)?;
                return Ok(true);
            }
        };
        // A broken run has no hash, and known findings may have changed the first one's outcome.
        let same = run.hash == first.hash && (run.hash.is_some() || run.valid == first.valid);
        if !same {
            // A snapshot may be the cause, and must not cost another finding.
            self.starts.borrow_mut().turn_off();
        }
        let repetitions = vec![signatures(symptoms(&folder, &run))];
        attempt.kept = Some(Kept { run, repetitions, same: Some(same) });
        Ok(true)
    }

    /// Whether a run is to be the example of a notice. That is free if it `is_kept` anyway.
    fn claim_notices(&self, groups: &mut Groups, attempt: &Attempt, is_kept: bool) -> bool {
        let is_free = is_kept || !self.provider.is_deterministic();
        let is_worthy = |notice: &&Notice| {
            // Nearly every run has some injection without effect.
            let credit =
                if mishaps::family(notice) == Some(mishaps::NO_EFFECT) { Duration::ZERO } else { CREDITS.0 };
            is_free || notice.kind != NoticeKind::Warning || self.for_warnings.afford(attempt.cpu, credit)
        };
        let worthy = attempt.observed.mishaps.notices.iter().filter(is_worthy);
        let claimed = worthy.filter(|it| groups.claim(Example::of_notice(it), &mishaps::key(it))).count();
        if claimed > 0 && !is_free {
            self.for_warnings.spend(attempt.cpu);
        }
        claimed > 0
    }

    /// One effective fault is enough for a run. The hunt as a whole must prove each that the user asked for.
    fn runner(&self, stop: &Stop) -> Runner<'_> {
        Runner::new(self.registry, self.provider.clone(), stop)
    }

    /// Executes a run and removes its files. Those of a run that hung move to the hunt's folder, unless it is there already.
    async fn discarded(
        &self,
        pick: &Pick,
        start: Option<Snapshots>,
        (stop, limit): (&Stop, Duration),
        features: bool,
    ) -> anyhow::Result<Ended<Observed>> {
        let place =
            start.map_or_else(|| Place::Folder(self.dir.join(SCRATCH).join(pick.folder())), Place::Snapshots);
        let folder = self.dir.join(pick.folder());
        let look = move |dir: &Path, run: &RunResult, has_hung| {
            let observed = observe(dir, run, features);
            if has_hung {
                std::fs::rename(dir, folder).ok();
            }
            observed
        };
        let named_sites = Some(self.named_sites.borrow().clone());
        Runner { named_sites, ..self.runner(stop) }.try_out(&pick.plan, place, limit, look)?.await
    }

    async fn stored(&self, pick: &Pick, (stop, limit): (&Stop, Duration)) -> anyhow::Result<Ended> {
        // A hunt that was killed may have left this run's folder.
        store::set_aside(&self.dir, &pick.folder())?;
        self.runner(stop).keep(&pick.plan, self.dir.join(pick.folder()), limit, None).await
    }
}

/// The error of a run, without the anomalies that its reason names first.
fn why_it_ended(dir: &Path, run: &RunResult) -> String {
    let error = history(dir).ok().and_then(|history| squall_campaign::internal::error_of_run(&history, dir));
    squall_reports::text::shorten(error.as_ref().unwrap_or(&run.reason), 400)
}

/// Removes a folder if it exists.
pub(super) fn remove(dir: &Path) -> Result<(), Error> {
    match remove_tree(dir) {
        Err(e) if dir.exists() => Err(Error::io(format!("{} cannot be removed", dir.display()), e)),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_whose_log_grows_gets_more_time() {
        let (dir, patience) = (tempfile::tempdir().unwrap(), Duration::from_secs(40));
        let since = Instant::now() - patience * 2;
        let run = Active { stop: Stop::default(), since, folder: dir.path().to_owned() };
        assert!(run.is_overdue(patience, 4) && !run.is_overdue(patience * 3, 1));
        let log = std::fs::File::create(dir.path().join(LOG_FILE)).unwrap();
        assert!(!run.is_overdue(patience, 4) && run.is_overdue(patience, 1));
        log.set_modified(std::time::SystemTime::now() - patience).unwrap();
        assert!(run.is_overdue(patience, 4));
    }
}
