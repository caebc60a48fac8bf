//! What a hunt has tested. `squall-search` decides from it whether the hunt has passed.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use squall_facts::faults::Trait;

use super::{HuntReport, NoticeKind, TriedTest};
use crate::text::counted;

/// What a hunt has tested, beyond the counts of its runs.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Evidence {
    /// For each kind of fault that the user asked for, the runs in which it took effect.
    pub faults: BTreeMap<String, u64>,
    /// For each `sometimes` of a client program, the runs in which it was true.
    pub sometimes: BTreeMap<String, u64>,
    /// The commands of templates, the checks and the drawn options of the target, by their names for people.
    pub parts: BTreeMap<String, PartRuns>,
    /// For a digest of each target, options and size: the simulated runs whose cluster started, and those where it did not.
    pub starts: BTreeMap<String, (u64, u64)>,
    /// The runs that have tested the age in `may_lose`; null if no run's target had one.
    pub age_tested: Option<u64>,
    /// For each target, whether its test can fail.
    pub tests: BTreeMap<String, TriedTest>,
    /// Whether that was left untried because of a finding, which a merge may list as known.
    pub owes_harms: bool,
    /// The runs that were stopped because they did not end.
    pub hung: u64,
    /// The real time that those runs took.
    pub hung_seconds: f64,
    /// The failures that did not come again with the same seed.
    pub unconfirmed: u64,
    /// The failed runs that have no verdict apart from their findings. A merge or a resumption may list those as known.
    pub otherwise_undecided: u64,
    /// The first unclear failure in such a run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub otherwise_unclear: Option<String>,
    /// The findings and notices of earlier hunts whose runs have not been repeated to a verdict since they were last seen.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub unretried: BTreeSet<String>,
    /// Those that this hunt has repeated, each with the seed of its run.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub retried: BTreeMap<String, u64>,
    /// The hunt's shard, or those that were merged, each with a digest of its campaign and system. Older hunts have none.
    pub shards: Vec<(String, Option<String>)>,
    /// The doubts about merged hunts that the other parts cannot make up for.
    pub of_parts: Vec<Doubt>,
    /// What happened since the hunt was started or last resumed.
    pub latest: Execution,
}

/// The runs of a part of the test.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartRuns {
    /// Those that have used it.
    pub used: u64,
    /// Those in which it had a result.
    pub decided: u64,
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
        self.warning_of_age()
            .into_iter()
            .chain(is_all_known.then(|| hidden.to_owned()))
            .chain(self.warning_of_power())
            .chain(self.warning_of_parts())
    }

    /// Names what a hunt that has passed has never drawn, or too rarely to get a result.
    fn warning_of_parts(&self) -> Option<String> {
        let never = self.evidence.parts.iter().filter(|(_, runs)| runs.decided == 0);
        let names = Vec::from_iter(never.map(|(name, _)| &**name));
        (!names.is_empty() && self.doubts.is_empty() && self.new_findings().next().is_none())
            .then(|| format!("not tested: {}; hunt for longer", names.join(", ")))
    }

    /// Names the roles that write files and have never lost power. A short hunt of several roles may not get to that.
    fn warning_of_power(&self) -> Option<String> {
        let loses_data = |faults: &BTreeSet<String>| faults.iter().any(|it| Trait::CutsPower.is_of(it));
        let writes = |role: &str| {
            let mut places = self.tried.places.iter().filter(|it| it.role == role);
            // Only a simulation shows who writes.
            self.provider != "simulated"
                || places.any(|it| it.name.starts_with("write ") || it.name.starts_with("flush "))
        };
        let spared = self
            .tried
            .roles
            .iter()
            .filter(|it| it.absent == 0 && loses_data(&it.never) && !loses_data(&it.met));
        let roles = Vec::from_iter(spared.map(|it| &*it.role).filter(|role| writes(role)));
        (!roles.is_empty() && self.new_findings().next().is_none()).then(|| {
            format!(
                "not tested: whether the files of `{}` survive a power loss; hunt for longer, or with fewer `--faults` beside `power-loss`",
                roles.join("`, `")
            )
        })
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
        let notices = self
            .notices
            .iter()
            .filter(|it| (it.kind == NoticeKind::Warning || it.known) && !self.warnings.contains(&it.text));
        let lines = notices.map(|it| format!("in {}: {}", counted(it.runs, "run"), it.in_short()));
        self.all_warnings().into_iter().chain(lines).collect()
    }
}
