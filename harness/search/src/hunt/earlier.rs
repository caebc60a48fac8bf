//! Uses other hunts: carries their corpus and findings over, or merges them into one report.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use squall_engine::Error;
use squall_reports::hunt::{Doubt, Finding, HuntReport, Notice, Sample, Shrinking, Tried};
use squall_reports::text::inert;
use squall_simulated::Inputs;
use squall_simulated::internal::edited_for_test;

use super::known::{Known, listed_name};
use super::ledger::{add_problem, catch_up};
use super::record::{Record, State};
use super::shared::gather::Gathered;
use super::shared::{parts, sum};
use super::sources::Sources;
use super::verdict::blind::add_test;
use super::verdict::doubts_of_part;
use super::{coverage, mishaps, retries};

/// The number of newest hunts that are read. Each has inherited from those before it.
const INHERITED_MAX: usize = 256;
/// The number of findings that are carried over.
const CARRIED_MAX: usize = 200;

fn read(dir: &Path) -> anyhow::Result<Record> {
    let (mut record, lines) = Record::open(dir, false)?;
    catch_up(&mut record, &lines, Known::default());
    Ok(record)
}

/// What a new hunt inherits.
#[derive(Debug, Default)]
pub(super) struct Inheritance {
    state: State,
    findings: Vec<Finding>,
    /// What some hunt has seen, and no later one has retried.
    open: BTreeSet<String>,
    /// The names and seeds that the hunts have retried.
    retried: BTreeSet<(String, u64)>,
    tried: Tried,
    /// The files that have changed since runs of what is open have read them, and only for their tests.
    edited: BTreeSet<String>,
    /// The hunts and workers that it comes from.
    pub count: u64,
}

impl Inheritance {
    /// What was tried counts only for hunts of one of these `targets`, whose files are in the folder `project`.
    pub fn of(sources: &Sources, targets: &[String], project: &Path) -> anyhow::Result<Inheritance> {
        let mut all = Inheritance::default();
        // The hunts of one shard come one after the other, and workers run side by side.
        let mut ages = BTreeMap::new();
        let workers =
            sources.places.iter().map(|place| Gathered::some(place)).collect::<Result<Vec<_>, _>>()?;
        let mut workers = Vec::from_iter(workers.into_iter().flatten());
        parts::keep_one_recipe_of_each_cause(&mut workers);
        let stored = sources.hunts.iter().rev().take(INHERITED_MAX).map(|dir| read(dir));
        for record in workers.into_iter().map(Ok).chain(stored) {
            let mut record = record?;
            all.count += 1;
            let is_own = |hunted: &String| {
                targets.iter().any(|name| format!("{hunted} ").starts_with(&format!("{name} ")))
            };
            if record.report.targets.iter().any(is_own) {
                let line = record.report.worker().map(|it| it.id.clone()).or(record.report.shard.clone());
                let age = ages.entry(line).and_modify(|age| *age += 1).or_insert(1);
                all.add_open(&record, project);
                coverage::merge(&mut all.tried, coverage::aged(record.report.tried, *age));
            } else {
                (record.state.shares, record.state.behaviours) = Default::default();
            }
            for Finding { signature, check, kind, explanation, first_seen, .. } in record.report.findings {
                match all.findings.iter_mut().find(|finding| finding.signature == signature) {
                    Some(same) => same.first_seen = first_seen.min(same.first_seen.clone()),
                    None => {
                        all.findings.push(Finding {
                            signature,
                            check,
                            kind,
                            explanation,
                            first_seen,
                            ..Finding::default()
                        });
                    }
                }
            }
            absorb(&mut all.state, record.state);
        }
        all.findings.sort_by_key(|finding| !all.open.contains(&finding.signature));
        all.findings.truncate(CARRIED_MAX);
        all.findings.iter().for_each(|finding| all.state.causes.follow_renaming(&finding.signature));
        all.state.examples.retain(|name, _| {
            all.open.contains(name) || all.findings.iter().any(|finding| finding.signature == *name)
        });
        Ok(all)
    }

    /// Adds what a hunt has left open, with its own examples. The hunts must come from the newest to the oldest.
    fn add_open(&mut self, Record { dir, report, state, .. }: &Record, project: &Path) {
        for name in retries::left_open(report) {
            let example = state.examples.get(&name);
            let is_retried = self
                .retried
                .iter()
                .any(|(it, seed)| *it == name && example.is_none_or(|own| own.id == *seed));
            let of_findings = report.findings.iter().filter(|it| it.signature == name).map(|it| &it.run);
            let of_notices =
                report.notices.iter().filter(|it| it.signature.as_ref() == Some(&name)).map(|it| &it.run);
            let runs = of_findings.chain(of_notices).flatten().filter(|_| !is_retried);
            self.edited.extend(
                runs.filter_map(|run| Inputs::of(&dir.join(run)))
                    .flat_map(|it| edited_for_test(&it, project)),
            );
            if !is_retried && self.open.insert(name.clone()) {
                if self.state.description.is_empty() {
                    self.state.description.clone_from(&state.description);
                    self.state.programs.clone_from(&state.programs);
                }
                self.state.examples.extend(example.map(|it| (name, it.clone())));
            }
        }
        self.retried.extend(report.evidence.retried.clone());
    }

    /// Gives it to a hunt that has no runs yet.
    pub fn pass_to(self, record: &mut Record) {
        (record.state, record.report.findings, record.report.tried) = (self.state, self.findings, self.tried);
        record.report.evidence.unretried = self.open;
        record.report.warnings.extend(self.edited.first().map(|file| {
            let (file, more) = (inert(file), if self.edited.len() > 1 { " and others" } else { "" });
            format!("the test's file `{file}`{more} changed since an earlier hunt failed; that is no fix if it now checks less")
        }));
    }
}

/// Adds another hunt's seeds, corpus and examples. Steering starts anew, because findings may have been fixed.
fn absorb(state: &mut State, other: State) {
    state.seeds.merge(&other.seeds);
    state.corpus.merge(other.corpus);
    state.shares.inherit(other.shares);
    for (target, behaviour) in other.behaviours {
        state.behaviours.entry(target).or_insert(behaviour.lasting());
    }
    state.effects.inherit(other.effects);
    state.causes.merge(other.causes);
    for (signature, recipe) in other.examples {
        state.examples.entry(signature).or_insert(recipe);
    }
}

/// Reads the hunts that a merge combines. The result of an earlier merge is left out if all its parts are given.
/// Otherwise some runs count twice, but no finding is lost.
pub(super) fn parts(hunts: &[PathBuf]) -> anyhow::Result<Vec<Record>> {
    let mut parts = hunts.iter().map(|dir| read(dir)).collect::<Result<Vec<_>, _>>()?;
    // The same hunt may have been copied to several places.
    parts.dedup_by(|a, b| name(a) == name(b) && a.report == b.report);
    // A hunt that moved to another provider is represented by its second folder.
    let moved_to: Vec<_> =
        parts.iter().filter(|part| !part.state.superseded).map(|part| part.report.shard.clone()).collect();
    parts.retain(|part| !part.state.superseded || !moved_to.contains(&part.report.shard));
    let names: Vec<String> = parts.iter().map(name).collect();
    // Hunts that began in the same second have the same name.
    let times = |all: &[String], name: &String| all.iter().filter(|it| *it == name).count();
    let is_repeated = |merge: &Record| {
        let (own, its) = (name(merge), &merge.report.merged);
        !its.is_empty()
            && its.iter().all(|part| times(&names, part) - usize::from(own == *part) >= times(its, part))
    };
    parts.retain(|part| !is_repeated(part));
    Ok(parts)
}

fn name(record: &Record) -> String {
    record.dir.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// Fills a new hunt with the sum of `parts`, and copies one example run of each finding.
pub(super) fn merge(into: &mut Record, parts: Vec<Record>) -> Result<(), Error> {
    let (report, parts) = (&mut into.report, parts::each_worker_once(parts));
    report.progress = summed_progress(&parts);
    let (mut findings, mut of_workers, mut copies) = (Vec::new(), Vec::new(), BTreeMap::new());
    // The recipes of the parts' examples, and then of the copied ones.
    let (mut recipes, mut copied) = (BTreeMap::new(), BTreeMap::new());
    for part in parts {
        report.merged.push(name(&part));
        add_evidence(report, &part);
        let Record { dir, report: other, state, .. } = part;
        recipes.extend(state.examples.iter().map(|(name, it)| ((dir.clone(), name.clone()), it.clone())));
        into.state.description.clone_from(&state.description);
        into.state.programs.clone_from(&state.programs);
        absorb(&mut into.state, state);
        add_totals(report, &other);
        let is_worker = !other.workers.is_empty();
        report.workers.extend(other.workers);
        let mut take = |run: &Option<String>| copy_run(&dir, run.as_deref(), &into.dir, &mut copies);
        for mut problem in other.problems {
            problem.run = take(&problem.run)?;
            add_problem(report, problem);
        }
        for mut notice in other.notices {
            let has_example = |own: &Notice| own.run.is_some() && mishaps::key(own) == mishaps::key(&notice);
            notice.run = if report.notices.iter().any(has_example) { None } else { take(&notice.run)? };
            mishaps::add(report, notice);
        }
        let located = other.findings.into_iter().map(|finding| (dir.clone(), finding));
        if is_worker { of_workers.extend(located) } else { findings.extend(located) }
    }
    findings.extend(parts::join_findings(of_workers));
    sum::complete(report);
    // Each finding of an unknown cause is compared with the known causes, before it joins others and loses their faults.
    findings.sort_by_key(|(_, finding)| needed(finding).is_none());
    for (dir, mut finding) in findings {
        let recipe = recipes.remove(&(dir.clone(), finding.signature.clone()));
        let place = same_among(&mut finding, &mut report.findings);
        let own = place.map(|place| report.findings.remove(place));
        let is_better = own.as_ref().is_none_or(|own| rank(&finding) > rank(own));
        if is_better {
            finding.run = copy_run(&dir, finding.run.as_deref(), &into.dir, &mut copies)?;
            copied.extend(finding.run.clone().zip(recipe));
            let file = finding.smallest.as_deref().and_then(|path| path.rsplit('/').next());
            finding.smallest = finding.run.as_ref().zip(file).map(|(run, file)| format!("{run}/{file}"));
            if finding.run.is_none() {
                (finding.signature, finding.smallest, finding.story) = (listed_name(&finding), None, None);
            }
        }
        report.findings.push(match own {
            None => finding,
            Some(own) if is_better => combined(finding, own),
            Some(own) => combined(own, finding),
        });
    }
    // A later hunt must retry the run that was explained, and that a line of `--known` was written for.
    let kept = report
        .findings
        .iter()
        .filter_map(|it| Some((it.signature.clone(), copied.get(it.run.as_ref()?)?.clone())));
    into.state.examples.extend(kept);
    report.findings.sort_by(|a, b| {
        (b.runs > 0).cmp(&(a.runs > 0)).then(a.first_after_seconds.total_cmp(&b.first_after_seconds))
    });
    Ok(())
}

/// Which of two hunts has the better example of a finding.
pub(super) fn rank(finding: &Finding) -> [bool; 4] {
    let Finding { runs, run, shrinking, .. } = finding;
    [*runs > 0, run.is_some(), *shrinking == Shrinking::Done, *shrinking != Shrinking::Pending]
}

/// The faults that a finding was shown to need.
pub(super) fn needed(finding: &Finding) -> Option<&[String]> {
    finding.story.as_ref()?.needed.as_deref()
}

/// The place of the same finding of another hunt. The first cause of a symptom has the plain signature in each hunt, but
/// may be another one in each. Then a finding whose cause is known gets it in its signature.
fn same_among(finding: &mut Finding, others: &mut [Finding]) -> Option<usize> {
    let name = listed_name(finding);
    if let Some(place) = others.iter().position(|other| listed_name(other) == name) {
        return Some(place);
    }
    let place = others.iter().position(|other| other.signature == finding.signature)?;
    let namesake = &mut others[place];
    let shared = &finding.common_faults;
    match (needed(finding), needed(namesake)) {
        (Some(_), _) => finding.signature = name,
        // A finding whose runs share any other fault may need that one.
        (None, Some(faults))
            if faults.len() == shared.len() && faults.iter().all(|it| shared.contains(it)) =>
        {
            return Some(place);
        }
        (None, _) => namesake.signature = listed_name(namesake),
    }
    None
}

fn add_evidence(report: &mut HuntReport, part: &Record) {
    let (own, other) = (&mut report.evidence, &part.report);
    let label = match (other.worker(), &other.shard) {
        (Some(worker), _) => format!("worker {}", worker.id),
        (None, Some(shard)) => format!("shard {shard}"),
        (None, None) => name(part),
    };
    let labelled = |doubt: Doubt| Doubt { reason: format!("{label}: {}", doubt.reason), ..doubt };
    own.of_parts.extend(doubts_of_part(other).into_iter().map(labelled));
    match &other.evidence.shards[..] {
        _ if other.worker().is_some() => {}
        [] => own.shards.extend(other.shard.clone().map(|shard| (shard, None))),
        shards => own.shards.extend_from_slice(shards),
    }
    for (sums, counts) in
        [(&mut own.faults, &other.evidence.faults), (&mut own.sometimes, &other.evidence.sometimes)]
    {
        counts.iter().for_each(|(name, runs)| *sums.entry(name.clone()).or_default() += runs);
    }
    for (settings, (started, failed)) in &other.evidence.starts {
        let sums = own.starts.entry(settings.clone()).or_default();
        *sums = (sums.0 + started, sums.1 + failed);
    }
    super::parts::add(&mut own.parts, &other.evidence.parts);
    own.owes_harms |= other.evidence.owes_harms && other.worker().is_none();
    own.otherwise_undecided += other.evidence.otherwise_undecided;
    own.otherwise_unclear = own.otherwise_unclear.take().or(other.evidence.otherwise_unclear.clone());
    own.retried.extend(other.evidence.retried.clone());
    own.unretried.extend(other.evidence.unretried.clone());
    own.unretried.retain(|name| !own.retried.contains_key(name));
    own.age_tested = own.age_tested.into_iter().chain(other.evidence.age_tested).reduce(|a, b| a + b);
    other.evidence.tests.iter().for_each(|(target, test)| add_test(report, target, test));
    report.harm_seconds = report.harm_seconds.max(other.harm_seconds);
    report.warnings.extend_from_slice(&other.warnings);
    report.warnings.sort();
    report.warnings.dedup();
}

fn add_totals(report: &mut HuntReport, other: &HuntReport) {
    report.targets.extend(other.targets.iter().cloned());
    report.provider.clone_from(&other.provider);
    if !other.started.is_empty() && other.started < report.started {
        report.started.clone_from(&other.started);
    }
    report.running |= other.running && other.worker().is_none();
    report.seconds = report.seconds.max(other.seconds);
    report.cpu_seconds += other.cpu_seconds;
    report.passed += other.passed;
    report.failed += other.failed;
    report.unknown += other.unknown;
    report.broke += other.broke;
    coverage::merge(&mut report.tried, other.tried.clone());
    super::assertions::count(report, &other.assertions);
    for (name, got) in &other.strategies {
        let own = report.strategies.entry(name.clone()).or_default();
        (own.runs, own.failed) = (own.runs + got.runs, own.failed + got.failed);
        (own.features, own.findings) = (own.features + got.features, own.findings + got.findings);
    }
}

/// One finding from two hunts, with the example of `kept` and the earlier of the two discoveries.
pub(super) fn combined(mut kept: Finding, other: Finding) -> Finding {
    kept.first_seen = kept.first_seen.min(other.first_seen);
    if other.runs == 0 {
        return kept;
    }
    kept.runs += other.runs;
    kept.real_kernel =
        kept.real_kernel.into_iter().chain(other.real_kernel).max_by_key(|it| (it.failed, it.runs));
    kept.common_faults.retain(|kind| other.common_faults.contains(kind));
    kept.also = kept
        .also
        .into_iter()
        .chain(other.also)
        .collect::<std::collections::BTreeSet<_>>()
        .into_iter()
        .collect();
    if other.first_after_seconds >= kept.first_after_seconds {
        return kept;
    }
    let Finding {
        first_seed,
        first_after_runs,
        first_after_seconds,
        first_after_cpu_seconds,
        strategy,
        choices,
        ..
    } = other;
    Finding {
        first_seed,
        first_after_runs,
        first_after_seconds,
        first_after_cpu_seconds,
        strategy,
        choices,
        ..kept
    }
}

/// The progress of hunts that ran side by side. Their features overlap, so the highest count stands for all.
fn summed_progress(parts: &[Record]) -> Vec<Sample> {
    let end = parts.iter().map(|part| part.report.seconds).fold(0.0, f64::max);
    let at = |step: u32| {
        let seconds = end * f64::from(step) / 200.0;
        let latest = parts
            .iter()
            .filter_map(|part| part.report.progress.iter().rfind(|s| s.seconds <= seconds + 0.005));
        latest.fold(Sample { seconds, ..Sample::default() }, |sum, sample| Sample {
            runs: sum.runs + sample.runs,
            features: sum.features.max(sample.features),
            ..sum
        })
    };
    (1..=200).map(at).collect()
}

/// Copies a run's folder from one hunt to another. Returns its name, or `None` if there is no such folder.
/// `copies` has the names of those that were copied, because runs of different hunts can have the same.
fn copy_run(
    from: &Path,
    run: Option<&str>,
    to: &Path,
    copies: &mut BTreeMap<PathBuf, String>,
) -> Result<Option<String>, Error> {
    fn copy(from: &Path, to: &Path) -> std::io::Result<()> {
        fs::create_dir_all(to)?;
        let entries: BTreeMap<_, _> = fs::read_dir(from)?
            .flatten()
            .filter_map(|e| Some((e.file_name(), e.file_type().ok()?)))
            .collect();
        for (name, kind) in entries {
            if kind.is_dir() {
                copy(&from.join(&name), &to.join(&name))?;
            } else if kind.is_file() && !to.join(&name).exists() {
                fs::copy(from.join(&name), to.join(&name))?;
            }
        }
        Ok(())
    }
    // The name comes from a file, and must not lead out of either folder.
    let is_plain = |run: &&str| Path::new(run).file_name().is_some_and(|name| name == *run);
    let Some(run) = run.filter(is_plain).filter(|run| from.join(run).is_dir()) else { return Ok(None) };
    let free = if to.join(run).exists() { format!("{run}-{}", copies.len()) } else { run.to_owned() };
    let name = copies.entry(from.join(run)).or_insert(free);
    copy(&from.join(run), &to.join(&name))
        .map_err(|e| Error::io(format!("{} cannot be copied", from.join(run).display()), e))?;
    Ok(Some(name.clone()))
}

#[cfg(test)]
mod tests {
    use squall_reports::internal::Story;

    use super::*;

    #[test]
    fn findings_that_need_other_faults_stay_apart() {
        // A finding is the fault that its runs had, with `!` if it was shown to need that.
        let finding = |cause: &str| {
            let fault = cause.trim_end_matches('!').to_owned();
            let story =
                Some(Story { needed: (fault != cause).then(|| vec![fault.clone()]), ..Story::default() });
            let common_faults = fault.split('+').map(str::to_owned).collect();
            Finding { signature: "a/lost".into(), story, common_faults, ..Finding::default() }
        };
        for (first, second, apart) in [
            ("kill!", "kill!", None),
            ("kill!", "kill", None),
            ("kill", "pause", None),
            ("kill!", "pause!", Some(["a/lost", "a/lost@needs:pause"])),
            ("kill!", "kill+pause", Some(["a/lost@needs:kill", "a/lost"])),
            ("kill!", "pause", Some(["a/lost@needs:kill", "a/lost"])),
        ] {
            let (mut others, mut new) = ([finding(first)], finding(second));
            let is_apart = same_among(&mut new, &mut others).is_none();
            assert_eq!(
                is_apart.then_some([&*others[0].signature, &*new.signature]),
                apart,
                "{first} {second}"
            );
        }
        let mut named = Finding { signature: "a/lost@needs:kill".into(), ..Finding::default() };
        assert_eq!(same_among(&mut named, &mut [finding("kill!")]), Some(0));
    }
}
