//! Stored executions of campaigns, and their runs.

use std::fs;
use std::path::{Path, PathBuf};

use squall_reports::Results;

use crate::Refused;

/// The name of the results file.
pub const RESULTS: &str = "results.json";
/// The plan file. It is written when a run starts, so it identifies a run's folder.
const PLAN: &str = "run.yaml";

/// One execution of a campaign.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct StoredCampaign {
    /// The campaign's name.
    pub name: String,
    /// The start time, which is also the folder's name. Sorts chronologically.
    pub time: String,
    /// The execution's folder.
    pub dir: PathBuf,
}

/// A run in the store.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct StoredRun {
    /// The name of its folder.
    pub folder: String,
    /// The results; `None` if the run is in progress, was killed or has unreadable results.
    pub results: Option<Results>,
}

impl StoredCampaign {
    /// The execution stored in `dir`.
    pub fn at(dir: &Path) -> StoredCampaign {
        let name = |p: Option<&Path>| {
            p.and_then(Path::file_name).map_or_else(String::new, |n| n.to_string_lossy().into_owned())
        };
        StoredCampaign { name: name(dir.parent()), time: name(Some(dir)), dir: dir.to_owned() }
    }

    /// The runs, sorted by name. Other folders are skipped.
    pub fn runs(&self) -> Vec<StoredRun> {
        let run = |dir: PathBuf| {
            let results = results(&dir);
            let folder = dir.file_name()?.to_string_lossy().into_owned();
            (results.is_some() || is_run(&dir)).then_some(StoredRun { folder, results })
        };
        folders(&self.dir).into_iter().filter_map(run).collect()
    }

    /// The names of its runs' folders.
    pub fn folders(&self) -> Vec<String> {
        let own = folders(&self.dir).into_iter().filter(|d| is_run(d) || d.join(RESULTS).is_file());
        own.filter_map(|d| Some(d.file_name()?.to_string_lossy().into_owned())).collect()
    }

    /// The results of all runs, skipping runs without results.
    pub fn results(&self) -> Vec<Results> {
        self.runs().into_iter().filter_map(|r| r.results).collect()
    }
}

/// Reads a run's results. Returns `None` if they are missing, unreadable or have a newer schema version.
pub fn results(dir: &Path) -> Option<Results> {
    let bytes = fs::read(dir.join(RESULTS)).ok()?;
    let results: Results = serde_json::from_slice(&bytes).ok()?;
    (results.schema_version <= squall_history::SCHEMA_VERSION).then_some(results)
}

fn is_run(dir: &Path) -> bool {
    dir.join(PLAN).is_file()
}

/// The subfolders of `dir`, sorted by name, without symbolic links and hidden folders.
fn folders(dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).into_iter().flatten().filter_map(Result::ok);
    let own = entries.filter(|e| e.file_type().is_ok_and(|t| t.is_dir()));
    let mut all: Vec<PathBuf> =
        own.filter(|e| !e.file_name().to_string_lossy().starts_with('.')).map(|e| e.path()).collect();
    all.sort();
    all
}

fn is_campaign(dir: &Path) -> bool {
    folders(dir).iter().any(|run| is_run(run))
}

/// Every execution in a store, the oldest first.
pub fn stored_campaigns(root: &Path) -> Result<Vec<StoredCampaign>, Refused> {
    if !root.is_dir() {
        return Err(Refused(format!("{} is not a store: no such folder", root.display())));
    }
    let within = |campaign: &PathBuf| folders(campaign).into_iter().filter(|d| is_campaign(d));
    let mut all: Vec<StoredCampaign> =
        folders(root).iter().flat_map(within).map(|d| StoredCampaign::at(&d)).collect();
    all.sort_by(|a, b| (&a.time, &a.name).cmp(&(&b.time, &b.name)));
    Ok(all)
}

/// The execution at `path`, or the newest one below it.
pub fn stored_campaign(path: &Path) -> Result<StoredCampaign, Refused> {
    let real = fs::canonicalize(path)
        .map_err(|e| Refused(format!("{} is not a stored campaign: {e}", path.display())))?;
    if is_campaign(&real) {
        return Ok(StoredCampaign::at(&real));
    }
    let newest = folders(&real).into_iter().rfind(|d| is_campaign(d));
    newest.map(|d| StoredCampaign::at(&d)).ok_or_else(|| {
        Refused(format!(
            "{} is not a stored campaign: it holds no runs. Name a folder such as store/latest or store/nightly",
            path.display()
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(root: &Path, campaign: &str, time: &str, name: &str) {
        let dir = root.join(campaign).join(time).join(name);
        fs::create_dir_all(&dir).unwrap();
        fs::write(dir.join(PLAN), "").unwrap();
    }

    #[test]
    fn nights_are_found_in_the_order_of_time_whatever_lies_beside_them() {
        let root = tempfile::tempdir().unwrap();
        run(root.path(), "weekly", "20260102T000000Z", "a b ü");
        run(root.path(), "nightly", "20260101T000000Z", "a");
        run(root.path(), "nightly", "20260103T000000Z", "a");
        fs::create_dir_all(root.path().join("other/things/deep")).unwrap();
        fs::write(root.path().join("file"), "").unwrap();
        std::os::unix::fs::symlink("nightly/20260103T000000Z", root.path().join("latest")).unwrap();
        let told: Vec<_> =
            stored_campaigns(root.path()).unwrap().into_iter().map(|n| (n.name, n.time)).collect();
        let expected = [("nightly", "1"), ("weekly", "2"), ("nightly", "3")];
        let expected: Vec<_> =
            expected.iter().map(|(c, d)| ((*c).to_owned(), format!("2026010{d}T000000Z"))).collect();
        assert_eq!(told, expected);
        for path in ["latest", "nightly", "nightly/20260103T000000Z"] {
            let stored = stored_campaign(&root.path().join(path)).unwrap();
            assert_eq!((&*stored.name, &*stored.time), ("nightly", "20260103T000000Z"), "{path}");
        }
        assert!(stored_campaign(&root.path().join("other")).unwrap_err().0.contains("holds no runs"));
        assert!(stored_campaigns(&root.path().join("nowhere")).unwrap_err().0.contains("no such folder"));
    }

    #[test]
    fn results_that_cannot_be_read_are_not_there() {
        let root = tempfile::tempdir().unwrap();
        run(root.path(), "c", "t", "a");
        fs::write(root.path().join("c/t/a/results.json"), "{\"schema_version\": 99").unwrap();
        let runs = StoredCampaign::at(&root.path().join("c/t")).runs();
        assert_eq!((runs.len(), runs[0].results.is_none()), (1, true));
    }
}
