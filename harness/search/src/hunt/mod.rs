//! Runs seed after seed, in parallel, and reports what fails.
//!
//! - `space` maps a seed to a run. `guide` chooses the next run: its scenario by `shares` and the system's `behaviour`, and its
//!   seed by `effects`, `steering` and `sites`. `coverage` records what was tried, and the `corpus` counts the `features` of runs.
//! - `search` is the loop, and `attempt` one run with its confirmation. A passing run leaves only one line.
//! - `signature` and `groups` turn failures into findings, `ledger` enters them into the report, `shrinker` reduces them.
//! - `retries` repeats what has failed in earlier hunts.
//! - `mishaps` counts what goes wrong without being a finding.
//! - `harms` tries whether a test that has found nothing can fail, and `opinion` tries findings on the real kernel.
//! - `record` is the hunt's folder; `earlier` reads those of other hunts, and `merge` makes one of them.
//! - `shared` makes it one worker among many.

mod assertions;
mod attempt;
mod behaviour;
mod cause;
mod causes;
mod corpus;
mod coverage;
mod earlier;
mod effects;
mod extras;
mod features;
mod groups;
mod guide;
mod harms;
mod known;
mod layout;
mod ledger;
mod merge;
pub(crate) mod mishaps;
mod observed;
mod opinion;
mod options;
mod pairs;
mod parts;
mod pool;
mod recipe;
mod record;
mod retries;
mod same_cause;
mod search;
mod seeds;
mod shared;
mod shares;
mod shrinker;
mod sites;
mod sources;
mod space;
mod steering;
mod summary;
mod sweep;
mod tally;
pub(crate) mod verdict;

use std::cell::{Cell, RefCell};
use std::path::Path;
use std::sync::Arc;

use serde_json::Value as Json;
use squall_campaign::campaign::{Campaign, ProviderChoice};
use squall_campaign::internal::may_weaken;
use squall_campaign::run::is_interrupted;
use squall_campaign::{Exit, Refused, Registry, home};
use squall_cluster::Provider;
use squall_engine::Stop;
use squall_facts::Warning;
use squall_reports::hunt::Execution;
use squall_reports::text::{counted, shorten};

use crate::SearchObserver;
use crate::experiment::Slots;
use attempt::Shared;
use earlier::Inheritance;
use extras::Extras;
use groups::Groups;
use guide::Guide;
use known::Known;
use record::Record;
use search::Search;
use shared::{Duties, Peers};
use sources::Sources;
use space::Space;

pub use merge::{Merged, merge_hunts};
pub use options::HuntOptions;
pub use space::Fixed;
pub use summary::HuntSummary;
pub use tally::Tally;

/// If this many first runs all break, a hunt moves from the simulation to `local`, or ends if it is there already.
/// It also ends if they need calls that are not simulated. Their checks may have failed, which `local` would not repeat.
const BROKEN_BEFORE_MOVING: u64 = 5;

/// A hunt that was validated and is ready to run.
#[derive(Debug)]
pub struct Hunt<'a> {
    registry: &'a Registry,
    provider: Arc<dyn Provider>,
    space: Space<'a>,
    /// The campaign for `local`, if the hunt may still move there.
    fallback: Option<(Campaign, Fixed)>,
    /// Why the hunt has moved to `local`.
    not_simulated: Option<String>,
}

impl<'a> Hunt<'a> {
    /// Validates a campaign, none of whose settings are drawn. See [`Hunt::drawing`] for the provider.
    pub async fn prepare(registry: &'a Registry, campaign: Campaign) -> anyhow::Result<Self> {
        Hunt::drawing(registry, campaign, Fixed::everything()).await
    }

    /// Validates a campaign whose other settings than `fixed` are drawn for each seed. The default provider is replaced
    /// with the simulator if that can run the campaign.
    pub async fn drawing(registry: &'a Registry, campaign: Campaign, fixed: Fixed) -> anyhow::Result<Self> {
        let mut simulated = campaign.clone();
        simulated.prefer_simulation();
        if simulated.provider == campaign.provider {
            return Hunt::on_its_provider(registry, campaign, fixed).await;
        }
        match Hunt::on_its_provider(registry, simulated, fixed.clone()).await {
            Ok(hunt) => Ok(Hunt { fallback: Some((campaign, fixed)), ..hunt }),
            Err(refused) => match Hunt::on_its_provider(registry, campaign, fixed).await {
                Ok(hunt) => Ok(Hunt { not_simulated: Some(format!("{refused:#}")), ..hunt }),
                Err(_) => Err(refused),
            },
        }
    }

    /// Like [`Hunt::drawing`], but keeps the campaign's provider, which must be deterministic or `local`.
    pub async fn on_its_provider(
        registry: &'a Registry,
        campaign: Campaign,
        fixed: Fixed,
    ) -> anyhow::Result<Self> {
        if campaign.provider.name() != ProviderChoice::default().name()
            && !campaign.make_provider()?.is_deterministic()
        {
            let name = &campaign.provider;
            let text = format!(
                "a hunt needs a deterministic provider or `local`, and `{name}` is neither; use `provider: simulated`"
            );
            return Err(Refused(text).into());
        }
        let space = Space::prepare(registry, campaign, &fixed).await?;
        Ok(Hunt { registry, provider: space.provider(), space, fallback: None, not_simulated: None })
    }

    /// Hunts until a limit is reached or `stop` is raised; without `keep_going`, until the first new finding.
    pub async fn run(
        mut self,
        options: &HuntOptions,
        stop: &Stop,
        observer: &dyn SearchObserver,
    ) -> anyhow::Result<HuntSummary> {
        let mut options =
            HuntOptions { shrink: options.shrink && !self.space.tries_crash_states(), ..options.clone() };
        if options.share.is_some() {
            // All workers must use one provider.
            (options.keep_going, options.seed, self.fallback) =
                (true, shared::first_seed(options.seed), None);
        }
        let options = &options;
        let known = Known::read(options.known.as_deref(), options.update_known)?;
        let from = Sources::to_continue(&options.from)?;
        if options.resume {
            let (_, manifest) = Record::newest(&home::expand(&options.store), options.shard)?;
            if manifest["provider"] == ProviderChoice::default().name()
                && let Some(local) = self.on_local("the resumed hunt was not simulated".to_owned()).await
            {
                self = local;
            }
            self.fallback = None;
        }
        let mut summary = self.search(options, &known, &from, stop, observer).await?;
        // A run whose start fails for a call that is not simulated is unknown, and not broken.
        let lacks_call = summary.exit == Exit::Unknown
            && summary.tally.are_all_unusable(&summary.report)
            && summary.report.evidence.starts.values().all(|(started, _)| *started == 0);
        if (lacks_call || summary.exit == Exit::Broken && summary.tally.broke == summary.seeds)
            // An earlier hunt was simulated, and only a simulation can retry what it has left open.
            && summary.report.evidence.unretried.is_empty()
            && let Some(problem) = summary.problems.first()
            && let Some(local) = self.on_local(format!("every simulated run broke: {}", problem.reason)).await
        {
            let (mut abandoned, _) = Record::open(Path::new(&summary.store), true)?;
            abandoned.state.superseded = true;
            abandoned.save()?;
            let mut options = options.clone();
            options.time_limit =
                options.time_limit.saturating_sub(std::time::Duration::from_secs_f64(summary.seconds));
            summary = local.search(&options, &known, &from, stop, observer).await?;
        }
        conclude(summary, options, observer)
    }

    /// The same hunt on `local`, if it may move there and this machine supports it.
    async fn on_local(&mut self, why: String) -> Option<Hunt<'a>> {
        let (campaign, fixed) = self.fallback.take()?;
        let hunt = Hunt::on_its_provider(self.registry, campaign, fixed).await.ok()?;
        Some(Hunt { not_simulated: Some(why), ..hunt })
    }

    async fn search(
        &self,
        options: &HuntOptions,
        known: &Known,
        from: &Sources,
        stop: &Stop,
        observer: &dyn SearchObserver,
    ) -> anyhow::Result<HuntSummary> {
        if let Some(why) = &self.not_simulated {
            // A traceback has its message at the end.
            let (first, rest) = why.trim_end().split_once('\n').unwrap_or((why, ""));
            let why = [first].into_iter().chain(rest.lines().next_back()).map(|line| shorten(line, 300));
            let why = Vec::from_iter(why).join(" … ");
            observer.hunt_noted(&format!("the simulation cannot be used: {why}"));
            observer.hunt_noted("hunting on `local` in real time; a seed does not repeat a run there, so findings are confirmed by repetition");
        }
        let (mut record, groups, inherited) = self.open(options, known.clone(), from)?;
        record.report.provider = self.provider.name().to_owned();
        observer.hunt_started(&record.dir, record.report.runs() as usize, self.space.dropped());
        self.begin_execution(&mut record, options, observer)?;
        if let Some(added) = self.space.additions() {
            observer.hunt_noted(&added);
        }
        if !options.from.is_empty() {
            let (hunts, findings) = (inherited, record.report.findings.len() as u64);
            observer.hunt_noted(&format!(
                "continuing from {} with {}",
                counted(hunts, "earlier hunt"),
                counted(findings, "finding")
            ));
        }
        let findings = &record.report.findings;
        let mut found_earlier: Vec<String> =
            findings.iter().filter_map(|finding| finding.run.clone()).collect();
        found_earlier.dedup();
        retries::close_known(&mut record.report, known);
        let (due, own) = retries::due(&record, options);
        let abilities = (options.guided, self.provider.runs_in_simulator());
        let guide = Guide::new(
            self.registry,
            &self.space,
            &record.state,
            abilities,
            options.first_seed(),
            own.clone(),
        );
        // Workers keep account of their retries together.
        for warning in retries::narrow(&mut record, if options.share.is_some() { &[] } else { &own }, &guide)
        {
            observer.hunt_noted(&format!("warning: {warning}"));
            record.report.warnings.push(warning);
        }
        let duties = Duties {
            harms: options.harms,
            retries: due.into_iter().filter_map(|it| Some(guide.retry(it)?.recipe.id)).collect(),
        };
        let peers =
            options.share.as_ref().map(|it| self.join(it, duties, &mut record, observer)).transpose()?;
        let shared = Shared {
            registry: self.registry,
            provider: self.provider.clone(),
            dir: record.dir.clone(),
            stop: stop.clone(),
            keep_going: options.keep_going,
            guided: options.guided,
            causes: RefCell::new(groups.known.add_causes(record.state.causes.clone())),
            groups: RefCell::new(groups),
            decisive: Cell::new(false),
            active: RefCell::default(),
            unfinished: RefCell::default(),
            named_sites: RefCell::default(),
            for_causes: options.seeds.is_none().then(Extras::default),
            for_warnings: Extras::default(),
            peers,
            explained_elsewhere: RefCell::default(),
            starts: RefCell::new(Slots::new(&record.dir.join(attempt::SCRATCH))),
        };
        let mut search = Search::new(&shared, guide, record, options, observer);
        let may_move = self.fallback.is_some() || self.not_simulated.is_some() || options.share.is_some();
        search.run(if may_move { BROKEN_BEFORE_MOVING } else { u64::MAX }).await?;
        let seconds = search.begun.elapsed().as_secs_f64();
        let mut summary =
            HuntSummary::of(&search.record, search.tally, search.found.take(), seconds, options.keep_going);
        summary.found_earlier = found_earlier;
        if is_interrupted(stop) {
            summary.exit = Exit::Interrupted;
        }
        Ok(summary)
    }

    /// Becomes a worker in `place`. If that fails, a new hunt leaves no folder that a later merge would take for a part.
    fn join(
        &self,
        place: &Path,
        duties: Duties,
        record: &mut Record,
        observer: &dyn SearchObserver,
    ) -> anyhow::Result<Peers> {
        let hunt = format!("{}-{}", self.provider.name(), self.space.digest()?);
        record.report.running = true;
        let peers = Peers::join(place, hunt, duties, record).inspect_err(|_| {
            if record.report.runs() == 0 {
                attempt::remove(&record.dir).ok();
            }
        })?;
        let id = record.report.worker().map_or("", |it| &it.id);
        observer.hunt_noted(&format!("worker {id} in {}", peers.place));
        Ok(peers)
    }

    /// Enters what this execution must prove into the report, and says what it leaves out or finds changed.
    fn begin_execution(
        &self,
        record: &mut Record,
        options: &HuntOptions,
        observer: &dyn SearchObserver,
    ) -> anyhow::Result<()> {
        let Record { report, state, .. } = record;
        let resumed_after = options.resume.then(|| report.verdicts());
        report.evidence.latest = Execution { resumed_after, ..Execution::default() };
        if options.resume && !options.keep_going {
            retries::reopen_notices(report);
            report.evidence.starts.clear();
        }
        if options.share.is_none() {
            // A worker that goes on alone is an ordinary hunt.
            report.workers.clear();
        }
        if let Some(shard) = options.shard {
            report.evidence.shards = vec![(shard.to_string(), Some(self.space.digest()?))];
        }
        for kind in &self.space.asked {
            report.evidence.faults.entry(kind.clone()).or_default();
        }
        let mut warnings = self.space.left_out.clone();
        if !options.resume {
            // These come with what the hunt inherits.
            warnings.extend(report.warnings.drain(..));
        }
        if !self.provider.runs_in_simulator() {
            warnings.insert(Warning::Untested("crashes of child processes, which only a simulation is sure to see; list their log lines under `trouble`").to_string());
        }
        let programs = std::mem::replace(&mut state.programs, self.space.programs()?);
        warnings.extend(programs.iter().filter(|(name, on)| state.programs.get(*name) != Some(on)).map(|(name, _)| {
            format!("the program `{name}` was removed or moved since earlier runs; that is no fix if the system still needs it")
        }));
        let before = std::mem::replace(&mut state.description, self.space.description()?);
        let keys = before.keys().chain(state.description.keys().filter(|key| !before.contains_key(*key)));
        let changed: Vec<&str> =
            keys.filter(|key| before.get(*key) != state.description.get(*key)).map(String::as_str).collect();
        if !before.is_empty() && !options.resume {
            let of_test = Vec::from_iter(changed.into_iter().filter(|key| may_weaken(key)));
            warnings.extend((!of_test.is_empty()).then(|| {
                let keys = of_test.join("`, `");
                format!("the description has changed in `{keys}` since an earlier hunt failed; that is no fix if it now checks less")
            }));
        } else if !before.is_empty() && !changed.is_empty() {
            report.evidence.starts.clear();
            report.evidence.parts.clear();
            let (keys, runs) = (changed.join("`, `"), counted(report.runs(), "run"));
            warnings.insert(format!("the description has changed in `{keys}` after {runs}; use `--from` to count only runs of the new one"));
        }
        warnings.iter().for_each(|warning| observer.hunt_noted(&format!("warning: {warning}")));
        warnings
            .extend(self.space.dropped().iter().map(|it| format!("`{}` is left out: {}", it.fault, it.why)));
        warnings.extend(report.warnings.drain(..));
        report.warnings.extend(warnings);
        Ok(())
    }

    /// Creates the hunt's folder, or opens the one to resume. Also returns the number of hunts that it continues from.
    fn open(
        &self,
        options: &HuntOptions,
        known: Known,
        from: &Sources,
    ) -> anyhow::Result<(Record, Groups, u64)> {
        let root = home::expand(&options.store);
        let (mut record, lines, inherited) = if options.resume {
            let (dir, manifest) = Record::newest(&root, options.shard)?;
            let (record, lines) = Record::open(&dir, true)?;
            self.check_resumable(&record, &manifest)?;
            (record, lines, 0)
        } else {
            let inheritance = Inheritance::of(from, &self.space.target_names(), &self.space.folder())?;
            let mut record =
                Record::create(&root, options.shard, Some(&self.space.draw(options.first_seed()).plan))?;
            let count = inheritance.count;
            inheritance.pass_to(&mut record);
            (record, Vec::new(), count)
        };
        let groups = ledger::catch_up(&mut record, &lines, known);
        Ok((record, groups, inherited))
    }

    /// Fails unless the stored plan of the first seed is what this hunt would run for it.
    fn check_resumable(&self, record: &Record, manifest: &Json) -> Result<(), Refused> {
        let seed = manifest["seed"].as_u64().unwrap_or_default();
        let draw = self.space.draw(seed);
        let now = serde_json::to_value(&draw.plan).unwrap_or_default();
        // The first format drew no settings. Of a hunt that draws them now, only the target can be compared.
        let given = manifest["target"]["options"].as_object().into_iter().flatten();
        let same_target = manifest["target"]["name"] == now["target"]["name"]
            && given.into_iter().all(|(key, value)| now["target"]["options"][key] == *value);
        let earlier = serde_json::to_value(self.space.draw_as_released(seed)).unwrap_or_default();
        if now == *manifest
            || earlier == *manifest
            || record.state.first_manifest && !draw.choices.is_empty() && same_target
        {
            return Ok(());
        }
        Err(Refused(format!(
            "{0} cannot be resumed: it used a different campaign; pass the same file and flags, or start a new hunt with `--from {0}`",
            record.dir.display()
        )))
    }
}

/// Reports the end of a hunt, and adds its new findings to the known ones if that was asked for.
fn conclude(
    summary: HuntSummary,
    options: &HuntOptions,
    observer: &dyn SearchObserver,
) -> anyhow::Result<HuntSummary> {
    observer.hunt_finished(&summary);
    if let Some(path) = options.known.as_ref().filter(|_| options.update_known) {
        let added = known::append(path, &summary.report)?;
        observer.hunt_noted(&format!("added {} to {}", counted(added as u64, "finding"), path.display()));
    }
    Ok(summary)
}
