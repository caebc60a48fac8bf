//! Resumes interrupted campaigns. A manifest lists the planned runs, and finished runs are skipped.

use std::fs;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use squall_engine::Error;
use squall_history::SCHEMA_VERSION;
use squall_reports::{RunOutcome, RunResult};

use super::{json, results};
use crate::campaign::{Campaign, RunPlan};
use crate::{Refused, store};

/// The list of a campaign's runs, in its folder.
pub const MANIFEST: &str = "campaign.json";
/// The name of the marker file in an unfinished run, and of the folder that such runs are moved to.
const MARK: &str = "interrupted";

/// The planned runs of a campaign, used to detect changes when resuming.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CampaignManifest {
    schema_version: u32,
    name: String,
    /// The campaign's seed.
    pub seed: u64,
    shard: Option<String>,
    runs: Vec<Entry>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Entry {
    name: String,
    seed: u64,
}

impl CampaignManifest {
    pub(crate) fn of(campaign: &Campaign, plans: &[RunPlan]) -> CampaignManifest {
        CampaignManifest {
            schema_version: SCHEMA_VERSION,
            name: campaign.name.clone(),
            seed: campaign.seed,
            shard: campaign.shard.map(|s| s.to_string()),
            runs: plans.iter().map(|p| Entry { name: p.name.clone(), seed: p.seed }).collect(),
        }
    }

    pub(crate) fn write(&self, folder: &Path) -> Result<(), Error> {
        store::write(&folder.join(MANIFEST), &json(self)?)
    }

    /// Fails if the campaign changed since the manifest was written.
    pub(crate) fn same(&self, folder: &Path, now: &CampaignManifest) -> Result<(), Refused> {
        if self == now {
            return Ok(());
        }
        let missing =
            |a: &CampaignManifest, b: &CampaignManifest| a.runs.iter().find(|r| !b.runs.contains(r)).cloned();
        let what = match (missing(self, now), missing(now, self)) {
            (Some(old), _) => format!("{} with seed {} was removed", old.name, old.seed),
            (_, Some(new)) => format!("{} with seed {} is new", new.name, new.seed),
            _ => "its name, seed or order of runs differs".to_owned(),
        };
        let text = format!("{} cannot be resumed because the campaign was changed: {what}", folder.display());
        Err(Refused(text))
    }
}

/// The folder and manifest of the campaign's newest execution with the same shard.
pub(crate) fn newest(campaign: &Campaign) -> Result<(PathBuf, CampaignManifest), Refused> {
    let parent = campaign.store.join(&campaign.name);
    let shard = campaign.shard.map(|s| s.to_string());
    let entries = fs::read_dir(&parent).into_iter().flatten().filter_map(Result::ok);
    let mut nights: Vec<PathBuf> = entries.map(|e| e.path()).collect();
    nights.sort();
    let found = nights.into_iter().rev().find_map(|dir| {
        let manifest: CampaignManifest = serde_json::from_slice(&fs::read(dir.join(MANIFEST)).ok()?).ok()?;
        (manifest.shard == shard).then_some((dir, manifest))
    });
    found.ok_or_else(|| Refused(format!("{} holds no campaign to resume", parent.display())))
}

/// Marks a run as unfinished. Only a normal end removes the mark, so it survives a kill and a later `analyze`.
pub(crate) fn mark(run: &Path) -> std::io::Result<()> {
    fs::write(run.join(MARK), "")
}

/// Marks a run as finished by removing its marker file.
pub(crate) fn unmark(run: &Path) {
    // Ignore errors: a run that never started has no marker, and a leftover marker only causes a rerun.
    let _ = fs::remove_file(run.join(MARK));
}

/// The stored result of a run, unless it was interrupted or ended in a harness error.
pub(crate) fn ended(run: &Path) -> Option<RunResult> {
    if run.join(MARK).exists() {
        return None;
    }
    results(run).map(|r| r.run).filter(|r| r.outcome != RunOutcome::Error)
}

/// Moves an unfinished run to `interrupted/`, so that it can start again.
pub fn set_aside(folder: &Path, name: &str) -> Result<(), Error> {
    super::leftovers::clear(&folder.join(name));
    let run = folder.join(name);
    if !run.exists() {
        return Ok(());
    }
    let aside = folder.join(MARK);
    let failed = |e| Error::io(format!("{} cannot be set aside", run.display()), e);
    fs::create_dir_all(&aside).map_err(failed)?;
    let free = (0..).map(|k| aside.join(if k == 0 { name.to_owned() } else { format!("{name}.{k}") }));
    let to = free.into_iter().find(|p| !p.exists()).expect("some number is free");
    fs::rename(&run, to).map_err(failed)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn manifest(runs: &[(&str, u64)]) -> CampaignManifest {
        let runs = runs.iter().map(|(name, seed)| Entry { name: (*name).to_owned(), seed: *seed });
        CampaignManifest { schema_version: 1, name: "c".into(), seed: 7, shard: None, runs: runs.collect() }
    }

    #[test]
    fn a_changed_campaign_is_not_resumed() {
        let (old, dir) = (manifest(&[("a", 1), ("b", 2)]), Path::new("store/c/t"));
        assert_eq!(old.same(dir, &old.clone()), Ok(()));
        let told = |new: &CampaignManifest| old.same(dir, new).unwrap_err().0;
        assert!(told(&manifest(&[("a", 1)])).contains("b with seed 2 was removed"));
        assert!(told(&manifest(&[("a", 1), ("b", 2), ("d", 3)])).contains("d with seed 3 is new"));
        assert!(told(&manifest(&[("b", 2), ("a", 1)])).contains("order of runs"));
    }

    #[test]
    fn the_newest_night_of_the_same_shard_is_resumed() {
        let root = tempfile::tempdir().unwrap();
        let mut campaign = Campaign { name: "c".into(), store: root.path().into(), ..Campaign::default() };
        assert!(newest(&campaign).unwrap_err().0.contains("no campaign to resume"));
        for (time, shard) in [("1", None), ("2", None), ("3", Some("1/2"))] {
            let dir = root.path().join("c").join(time);
            fs::create_dir_all(&dir).unwrap();
            let manifest = CampaignManifest { shard: shard.map(str::to_owned), ..manifest(&[]) };
            manifest.write(&dir).unwrap();
        }
        let time = |c: &Campaign| newest(c).unwrap().0.file_name().unwrap().to_owned();
        assert_eq!(time(&campaign), "2");
        campaign.shard = Some("1/2".parse().unwrap());
        assert_eq!(time(&campaign), "3");
    }

    #[test]
    fn what_was_begun_is_kept_aside() {
        let folder = tempfile::tempdir().unwrap();
        for text in ["first", "second"] {
            fs::create_dir(folder.path().join("a")).unwrap();
            fs::write(folder.path().join("a/x"), text).unwrap();
            set_aside(folder.path(), "a").unwrap();
        }
        let read = |p: &str| fs::read_to_string(folder.path().join(p)).unwrap();
        assert_eq!((read("interrupted/a/x"), read("interrupted/a.1/x")), ("first".into(), "second".into()));
        set_aside(folder.path(), "a").unwrap();
    }
}
