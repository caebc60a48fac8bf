//! A hunt's folder: its manifest, one line per run, the report, and the state that `--resume` continues from.

use std::collections::BTreeMap;
use std::fs::{self, OpenOptions};
use std::io::{ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use squall_campaign::Refused;
use squall_campaign::campaign::{RunPlan, Shard};
use squall_campaign::store::{self, CampaignLock, Store, json, time_name};
use squall_engine::Error;
use squall_facts::Reason;
use squall_history::SCHEMA_VERSION;
use squall_reports::RunOutcome;
use squall_reports::hunt::{HuntReport, junit, page};

use super::behaviour::Behaviour;
use super::causes::Causes;
use super::corpus::Corpus;
use super::effects::Effects;
use super::recipe::Recipe;
use super::seeds::Seeds;
use super::shares::Shares;
use super::sites::Sites;
use super::space::Choices;
use super::steering::Steering;

/// The store's folder for hunts.
const NAME: &str = "hunt";
/// The file with the first seed's plan. A merged hunt has none.
pub(super) const MANIFEST: &str = "hunt.json";
/// The file with one JSON line per run, and the name that it gets when it is full.
const SEEDS: &str = "seeds.jsonl";
const OLDER_SEEDS: &str = "seeds.1.jsonl";
const SEEDS_BYTES_MAX: u64 = 16 << 20;
pub(super) const REPORT: &str = "findings.json";
pub(super) const PAGE: &str = "index.html";
const JUNIT: &str = "junit.xml";
const STATE: &str = "corpus.json";

/// The result of one run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct SeedLine {
    pub seed: u64,
    pub run: String,
    /// The seed of the run that this one varies. Only release f21ed85 made such runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub like: Option<u64>,
    pub outcome: RunOutcome,
    /// The digest of the run; absent if it was not simulated to its end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hash: Option<String>,
    pub operations: u64,
    /// Why the run did not pass; absent if it passed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The typed parts of `reason`, if the run is unknown.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reasons: Vec<Reason>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub signatures: Vec<String>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub choices: Choices,
    #[serde(default)]
    pub strategy: String,
    /// The hunt's elapsed time and processor time when the run ended.
    #[serde(default)]
    pub seconds: f64,
    #[serde(default)]
    pub cpu_seconds: f64,
}

/// What a hunt has learned. Its format is private to squall.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct State {
    /// The fresh seeds that were run or skipped.
    pub seeds: Seeds,
    /// Whether the manifest was written in the first format, which drew no settings.
    pub first_manifest: bool,
    /// The number of lines in the seeds file.
    pub lines: u64,
    pub corpus: Corpus,
    pub steering: Steering,
    pub sites: Sites,
    /// The wasted runs by the sites at which their failpoints fired.
    pub spoilers: Steering,
    /// The first run of each finding, by signature.
    pub examples: BTreeMap<String, Recipe>,
    /// The real time of each example run, by its folder.
    pub durations: BTreeMap<String, Duration>,
    pub effects: Effects,
    pub shares: Shares,
    /// By the index of their target.
    pub behaviours: BTreeMap<usize, Behaviour>,
    pub causes: Causes,
    /// The digests of the description's keys in the latest execution. Before the first, those of the hunt that left something open.
    pub description: BTreeMap<String, u64>,
    /// The programs of that description, and where they run.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub programs: BTreeMap<String, serde_json::Value>,
    /// Whether the hunt began anew on another provider, in another folder.
    pub superseded: bool,
}

/// The folder of a hunt, and its contents in memory.
#[derive(Debug)]
pub(super) struct Record {
    pub dir: PathBuf,
    pub report: HuntReport,
    pub state: State,
    _lock: Option<CampaignLock>,
}

impl Record {
    /// Creates a hunt's folder. `plan` is the first seed's plan.
    pub fn create(root: &Path, shard: Option<Shard>, plan: Option<&RunPlan>) -> anyhow::Result<Record> {
        let dir = Store::create(root, NAME, &format!("{}{}", time_name(), suffix(shard)))?.dir;
        let _lock = Some(CampaignLock::take(&dir)?);
        let report =
            HuntReport { started: now(), shard: shard.map(|s| s.to_string()), ..HuntReport::default() };
        let mut record = Record { dir, report, state: State::default(), _lock };
        // The state comes first, because a manifest without it marks the first format.
        record.save()?;
        if let Some(plan) = plan {
            store::write(&record.dir.join(MANIFEST), &json(plan)?)?;
        }
        Ok(record)
    }

    /// A hunt that was read from elsewhere than `dir`, which may get its examples.
    pub fn in_memory(dir: PathBuf, report: HuntReport, state: State) -> Record {
        Record { dir, report, state, _lock: None }
    }

    /// The folder of the newest hunt of this shard, and the plan in its manifest.
    pub fn newest(root: &Path, shard: Option<Shard>) -> Result<(PathBuf, Json), Refused> {
        let parent = root.join(NAME);
        let of_shard = |name: &str| match shard {
            Some(_) => format!("{name}-").contains(&format!("{}-", suffix(shard))),
            None => !name.contains("-shard"),
        };
        let entries = fs::read_dir(&parent).into_iter().flatten().flatten();
        let hunts = entries.filter(|entry| of_shard(&entry.file_name().to_string_lossy())).map(|e| e.path());
        let dir = hunts.filter(|dir| dir.join(MANIFEST).exists()).max().ok_or_else(|| {
            let which = shard.map_or(String::new(), |shard| format!(" of shard {shard}"));
            Refused(format!("{} holds no hunt{which} to resume", parent.display()))
        })?;
        let manifest = read(&dir.join(MANIFEST))?.unwrap_or_default();
        Ok((dir, manifest))
    }

    /// Reads a hunt; with `lock`, in order to continue it. Also returns the lines that the report does not count yet:
    /// the last ones of a hunt that was killed, or all of one in the first format.
    pub fn open(dir: &Path, lock: bool) -> anyhow::Result<(Record, Vec<SeedLine>)> {
        let _lock = lock.then(|| CampaignLock::take(dir)).transpose()?;
        let report: HuntReport = read(&dir.join(REPORT))?.unwrap_or_default();
        if report.schema_version > SCHEMA_VERSION {
            return Err(
                Refused(format!("{} was written by a newer squall; use that one", dir.display())).into()
            );
        }
        let state: Option<State> = read(&dir.join(STATE))?;
        let path = dir.join(SEEDS);
        let text = String::from_utf8_lossy(&fs::read(&path).unwrap_or_default()).into_owned();
        // Truncated lines are skipped, so that their seeds are tried again.
        let lines: Vec<SeedLine> = text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect();
        let counted = state.as_ref().map_or(report.runs(), |state| state.lines);
        let mut state = state.unwrap_or(State { first_manifest: true, ..State::default() });
        state.lines = lines.len() as u64;
        lines.iter().filter(|line| line.like.is_none()).for_each(|line| state.seeds.insert(line.seed));
        if lock && !text.is_empty() && !text.ends_with('\n') {
            append(&path, b"\n")?;
        }
        let record = Record { dir: dir.to_owned(), report, state, _lock };
        Ok((record, lines.into_iter().skip(counted as usize).collect()))
    }

    /// Appends a run's line. A full file replaces the one before it.
    pub fn add(&mut self, line: &SeedLine) -> Result<(), Error> {
        let mut text = serde_json::to_vec(line).map_err(|e| Error::Broken(e.to_string()))?;
        text.push(b'\n');
        let path = self.dir.join(SEEDS);
        self.state.lines += 1;
        if append(&path, &text)? > SEEDS_BYTES_MAX {
            fs::rename(&path, self.dir.join(OLDER_SEEDS))
                .map_err(|e| Error::io("the full file of seeds cannot be renamed", e))?;
            self.state.lines = 0;
            self.save()?;
        }
        Ok(())
    }

    /// Rewrites the report in its three forms, and the state.
    pub fn save(&mut self) -> Result<(), Error> {
        self.report.schema_version = SCHEMA_VERSION;
        let folder = self.dir.to_string_lossy();
        let state = serde_json::to_vec(&self.state).map_err(|e| Error::Broken(e.to_string()))?;
        self.report.doubts = super::verdict::doubts(&self.report);
        store::write(&self.dir.join(REPORT), &json(&self.report)?)?;
        store::write(&self.dir.join(STATE), &state)?;
        store::write(&self.dir.join(JUNIT), junit(&self.report, &folder).as_bytes())?;
        store::write(&self.dir.join(PAGE), page(&self.report, &folder).as_bytes())
    }
}

/// The end of a shard's folder name, which lets the stores of all shards be copied together.
fn suffix(shard: Option<Shard>) -> String {
    shard.map_or(String::new(), |Shard { part, of }| format!("-shard{part}of{of}"))
}

/// The current date and time, for people.
pub(super) fn now() -> String {
    let nanos = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_nanos() as u64);
    squall_reports::text::date(nanos)
}

/// Reads a JSON file; `None` if it does not exist.
fn read<T: DeserializeOwned>(path: &Path) -> Result<Option<T>, Refused> {
    match fs::read(path) {
        Ok(bytes) => serde_json::from_slice(&bytes).map(Some).map_err(|e| {
            Refused(format!("{} is damaged: {e}; restore it, or start a new hunt without it", path.display()))
        }),
        Err(e) if e.kind() == ErrorKind::NotFound => Ok(None),
        Err(e) => Err(Refused(format!("{} cannot be read: {e}", path.display()))),
    }
}

/// Appends to a file and returns its new size.
fn append(path: &Path, bytes: &[u8]) -> Result<u64, Error> {
    let file = OpenOptions::new().create(true).append(true).open(path);
    let size = file.and_then(|mut file| file.write_all(bytes).and_then(|()| file.metadata()));
    size.map(|metadata| metadata.len())
        .map_err(|e| Error::io(format!("{} cannot be written", path.display()), e))
}
