//! The rule that says whether a hunt without new findings has passed. The exit code and every form of the report use it.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use squall_checkers::run::internal::{CANNOT_TELL, CONTRADICTION};

use super::{HuntReport, Notice, TriedTest};
use crate::text::counted;

/// One run in this many may hang, because a busy machine can make a large run look that way.
const RUNS_PER_HANG: u64 = 50;
/// The number of items that a reason names.
const NAMED: usize = 10;

/// What a hunt has tested, beyond the counts of its runs.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Evidence {
    /// For each kind of fault that the user asked for, the runs in which it took effect.
    pub faults: BTreeMap<String, u64>,
    /// For each `sometimes` of a client program, the runs in which it was true.
    pub sometimes: BTreeMap<String, u64>,
    /// For a digest of each target, options and size: the simulated runs whose cluster started, and those where it did not.
    pub starts: BTreeMap<String, (u64, u64)>,
    /// The runs that have tested the age in `may_lose`; null if no run's target had one.
    pub age_tested: Option<u64>,
    /// For each target, whether its test can fail.
    pub tests: BTreeMap<String, TriedTest>,
    /// The runs that were stopped because they did not end.
    pub hung: u64,
    /// The real time that those runs took.
    pub hung_seconds: f64,
    /// The failures that did not come again with the same seed.
    pub unconfirmed: u64,
    /// The hunt's shard, or those that were merged, each with a digest of its campaign and system. Older hunts have none.
    pub shards: Vec<(String, Option<String>)>,
    /// The doubts about merged hunts that the other parts cannot make up for.
    pub of_parts: Vec<Doubt>,
    /// What happened since the hunt was started or last resumed.
    pub latest: Execution,
}

/// One execution of a hunt.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Execution {
    /// If it resumed a hunt, that hunt's [`HuntReport::verdicts`] until then.
    pub resumed_after: Option<[u64; 3]>,
    /// Why it ended before its limits, unless a finding ended it.
    pub ended_early: Option<Doubt>,
    /// The broken runs that fail a hunt without `--keep-going`.
    pub fatal_errors: u64,
    /// The seeds of the runs that were in progress at its end.
    pub unfinished: Vec<u64>,
}

/// A reason why the lack of findings means nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Doubt {
    /// The reason, for people.
    pub reason: String,
    /// Whether something broke (exit code 255), as opposed to too little being tested (2).
    pub broken: bool,
}

impl Doubt {
    /// A doubt because too little was tested.
    pub fn untested(reason: impl Into<String>) -> Doubt {
        Doubt { reason: reason.into(), broken: false }
    }
}

impl HuntReport {
    /// The runs with a verdict, the unknown ones and the broken ones.
    pub fn verdicts(&self) -> [u64; 3] {
        [self.passed + self.failed, self.unknown, self.broke]
    }

    /// What the hunt has left out or left untested, without its notices.
    pub fn all_warnings(&self) -> Vec<String> {
        self.warnings.iter().cloned().chain(self.closing_warnings()).collect()
    }

    /// What only the whole hunt shows to be untested.
    pub fn closing_warnings(&self) -> impl Iterator<Item = String> {
        let is_all_known = self.passed == 0 && self.failed > 0 && self.new_findings().next().is_none();
        let hidden = "not tested: what the known findings hide, because every run with a verdict had one; fix them, or hunt \
                      without the faults that they need";
        self.warning_of_age().into_iter().chain(is_all_known.then(|| hidden.to_owned()))
    }

    /// Says so if a promise has an age, and no run has held the store to it.
    fn warning_of_age(&self) -> Option<String> {
        (self.evidence.age_tested == Some(0)).then(|| {
            "not tested: the age in `may_lose`; a run needs the workload `prefix`, and a crash after that long without faults"
                .to_owned()
        })
    }

    /// The warnings, and a line for each notice that is no doubt.
    pub(super) fn warning_lines(&self) -> Vec<String> {
        let notices =
            self.notices.iter().filter(|it| it.doubt().is_none() && !self.warnings.contains(&it.text));
        let lines = notices.map(|it| format!("in {}: {}", counted(it.runs, "run"), it.in_short()));
        self.all_warnings().into_iter().chain(lines).collect()
    }

    /// Why the hunt has not passed, apart from its findings.
    pub fn doubts(&self) -> Vec<Doubt> {
        let mut doubts = self.doubts_about_runs();
        if !self.merged.is_empty() {
            doubts.extend(about_shards(&self.evidence.shards));
        }
        doubts.extend(self.notices.iter().filter_map(Notice::doubt).take(NAMED));
        // Settings that a hunt has drawn may be impossible, but not if other runs have started with them.
        let starts = self.evidence.starts.values().filter(|(started, _)| *started > 0);
        if let failed @ 1.. = starts.map(|(_, failed)| failed).sum() {
            let runs = counted(failed, "run");
            let reason = format!(
                "the system did not start in {runs}, although it did in others with the same settings"
            );
            doubts.push(Doubt { reason, broken: true });
        }
        // A hunt may end at a new finding, before it has tried everything.
        if self.runs() > 0 && self.new_findings().next().is_none() {
            doubts.extend(self.doubts_about_coverage().chain(self.doubt_about_checks()));
        }
        doubts
    }

    /// The doubts that remain when the hunt is merged with others.
    pub fn doubts_about_runs(&self) -> Vec<Doubt> {
        let Evidence { hung, hung_seconds, unconfirmed, of_parts, latest, .. } = &self.evidence;
        let mut doubts = of_parts.clone();
        if self.running && self.merged.is_empty() {
            doubts.push(Doubt::untested("the hunt has not ended: it is still running, or was killed"));
        }
        doubts.extend(latest.ended_early.clone());
        let all = self.verdicts();
        let since = latest.resumed_after.map(|before| [0, 1, 2].map(|i| all[i].saturating_sub(before[i])));
        doubts.extend(too_few(all, "").or_else(|| too_few(since?, " since the hunt was resumed")));
        if hung * RUNS_PER_HANG > self.runs() || *hung_seconds > self.seconds / 2.0 {
            doubts.push(Doubt::untested(format!(
                "{} did not end and had to be stopped",
                counted(*hung, "run")
            )));
        }
        if *unconfirmed > 0 {
            let failures = counted(*unconfirmed, "failure");
            doubts.push(Doubt::untested(format!("{failures} did not come again with the same seed")));
        }
        let is_unclear =
            |reason: &str| [CANNOT_TELL, CONTRADICTION].iter().any(|words| reason.contains(words));
        if let Some(unclear) = self.problems.iter().find(|problem| is_unclear(&problem.reason)) {
            doubts.push(Doubt::untested(format!("a failure may be a finding: {}", unclear.reason)));
        }
        if latest.fatal_errors > 0 && !doubts.iter().any(|doubt| doubt.broken) {
            let reason =
                format!("{} broke; `--keep-going` tolerates some", counted(latest.fatal_errors, "run"));
            doubts.push(Doubt { reason, broken: true });
        }
        doubts
    }

    fn doubts_about_coverage(&self) -> impl Iterator<Item = Doubt> {
        fn never(runs: &BTreeMap<String, u64>) -> impl Iterator<Item = String> {
            runs.iter().filter(|(_, runs)| **runs == 0).map(|(name, _)| format!("`{name}`"))
        }
        let always = self.unreached().filter(|it| it.kind == "always").map(|it| format!("`{}`", it.name));
        [
            listing(
                "`always` assertions that no run evaluated",
                always,
                "extend the workload, or use `always-or-unreachable`",
            ),
            listing(
                "`sometimes` properties that were never true",
                never(&self.evidence.sometimes),
                "hunt for longer, or extend the workload",
            ),
            listing(
                "faults that took effect in no run with a verdict",
                never(&self.evidence.faults),
                "hunt for longer, or leave them out",
            ),
        ]
        .into_iter()
        .flatten()
    }
}

fn too_few([decided, unknown, broke]: [u64; 3], when: &str) -> Option<Doubt> {
    let reason = match decided + unknown + broke {
        0 => format!("no run has ended{when}"),
        runs if decided * 2 < runs => format!("too few runs have a verdict{when}: {decided} of {runs}"),
        _ => return None,
    };
    Some(Doubt { reason, broken: broke > unknown })
}

fn about_shards(shards: &[(String, Option<String>)]) -> Vec<Doubt> {
    let parse = |shard: &str| shard.split_once('/').and_then(|(m, n)| m.parse().ok().zip(n.parse().ok()));
    let mut given: BTreeMap<(u32, u32), u32> = BTreeMap::new();
    for shard in shards.iter().filter_map(|(shard, _)| parse(shard)) {
        *given.entry(shard).or_default() += 1;
    }
    let sizes: BTreeSet<u32> = given.keys().map(|(_, of)| *of).collect();
    let digests: BTreeSet<&String> = shards.iter().filter_map(|(_, digest)| digest.as_ref()).collect();
    let name = |(part, of): (u32, u32)| format!("{part}/{of}");
    let expected = sizes.iter().flat_map(|&of| (1..=of).map(move |part| (part, of)));
    let missing = expected.filter(|shard| !given.contains_key(shard)).map(name);
    let repeated = given.iter().filter(|(_, times)| **times > 1).map(|(shard, _)| name(*shard));
    let mixed = "the shards belong to different hunts; give each the same description, campaign and flags";
    [
        listing("shards are missing", missing, "run them, and merge again"),
        listing("shards are given more than once", repeated, "merge one hunt of each"),
        (sizes.len() > 1 || digests.len() > 1).then(|| Doubt::untested(mixed)),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// A doubt that names `items`, if there are any.
fn listing(what: &str, mut items: impl Iterator<Item = String>, advice: &str) -> Option<Doubt> {
    let named: Vec<String> = items.by_ref().take(NAMED).collect();
    let more = if items.next().is_some() { " and more" } else { "" };
    (!named.is_empty()).then(|| Doubt::untested(format!("{what}: {}{more}; {advice}", named.join(", "))))
}
