//! Renders the server's pages from the store.

use std::path::Path;

use squall_engine::run::LOG_FILE;
use squall_history::runlog::read_log_file;
use squall_reports::site::{self, File, NightLine, Now, RunLine};
use squall_reports::{Results, compare as compared};

use super::paths::within;
use super::routes::Site;
use crate::store::{StoredCampaign, StoredRun, earlier, past, stored_campaign, stored_campaigns};

/// Runs on a page of the list.
const PAGE: usize = 1000;

/// Renders one page of the runs that match every word of `query`, the newest execution first.
pub(super) fn list(site: &Site, query: &str, page: Option<&str>) -> String {
    let mut all = stored_campaigns(&site.root).unwrap_or_default();
    all.reverse();
    let words: Vec<String> = query.to_lowercase().split_whitespace().map(str::to_owned).collect();
    let page = page.and_then(|p| p.parse::<usize>().ok()).unwrap_or(1).max(1);
    let mut found = Vec::new();
    let mut told = Vec::new();
    for stored in &all {
        let folders = stored.folders();
        told.push(NightLine { path: place(stored), runs: folders.len() });
        for folder in folders {
            let line = line(site, stored, &folder);
            if words.iter().all(|w| line.has(w)) {
                found.push(line);
            }
        }
    }
    let matching = found.len();
    let shown: Vec<RunLine> = found.into_iter().skip((page - 1) * PAGE).take(PAGE).collect();
    site::list(&told, &shown, matching, query, page, matching.div_ceil(PAGE).max(1))
}

fn line(site: &Site, stored: &StoredCampaign, folder: &str) -> RunLine {
    let path = format!("{}/{folder}", place(stored));
    let Some(brief) = site.briefs.of(&stored.dir.join(folder)) else {
        return RunLine { path, name: folder.to_owned(), ..RunLine::default() };
    };
    RunLine {
        path,
        name: brief.name.clone(),
        target: format!("{} {}", brief.target, brief.target_version).trim().to_owned(),
        workload: brief.workload.clone(),
        seed: Some(brief.seed),
        outcome: Some(brief.outcome),
        operations: brief.operations.started,
        reason: brief.reason.clone(),
    }
}

fn place(stored: &StoredCampaign) -> String {
    format!("{}/{}", stored.name, stored.time)
}

/// Finds a campaign's execution by its path, `campaign/time`.
fn find(site: &Site, path: &str) -> Option<StoredCampaign> {
    (path.split('/').count() == 2).then_some(())?;
    let stored = stored_campaign(&within(&site.root, path)?).ok()?;
    (place(&stored) == path).then_some(stored)
}

/// Renders the page of a campaign, which may still be running.
pub(super) fn night(site: &Site, path: &str) -> Option<String> {
    let stored = find(site, path)?;
    let results = stored.results();
    let link = |r: &Results| Some(format!("../../../run/{}/{}", place(&stored), r.run.name));
    let links = results.iter().map(link).collect::<Vec<_>>();
    let document = squall_reports::document(None, results.iter().map(|r| r.run.clone()).collect());
    let mut told: Vec<_> = earlier(&stored).iter().map(|n| (n.time.clone(), n.results())).collect();
    told.push((stored.time.clone(), results));
    Some(squall_reports::index(&stored.name, &document, &links, &past(&told)))
}

/// Renders a run's page with its status and files. With `now`, renders only the part that updates live.
pub(super) fn run(site: &Site, path: &str, now: bool) -> Option<String> {
    let (stored, folder) = path.rsplit_once('/')?;
    let stored = find(site, stored)?;
    let run = stored.runs().into_iter().find(|r| r.folder == folder)?;
    let dir = stored.dir.join(folder);
    let going_on = run.results.is_none();
    // Read the log only for unfinished runs: it can be large, and finished runs have results.
    let log = going_on.then(|| read_log_file(&dir.join(LOG_FILE)).ok()).flatten();
    let state = Now {
        history: log.as_ref().map(|(history, _)| history),
        result: run.results.as_ref().map(|r| &r.run),
        files: &files(&dir, path),
    };
    Some(if now { site::now(&state) } else { page(&stored, &run, &state) })
}

fn page(stored: &StoredCampaign, run: &StoredRun, state: &Now<'_>) -> String {
    site::run(&place(stored), &run.folder, state)
}

/// Files of a run, by name, with their paths in the store.
fn files(dir: &Path, path: &str) -> Vec<File> {
    let mut found = Vec::new();
    let mut folders = vec![(dir.to_owned(), path.to_owned())];
    while let Some((folder, path)) = folders.pop() {
        for entry in std::fs::read_dir(folder).into_iter().flatten().filter_map(Result::ok) {
            let Ok(name) = entry.file_name().into_string() else { continue };
            let (Ok(meta), false) = (entry.metadata(), name.starts_with('.')) else { continue };
            let path = format!("{path}/{name}");
            if meta.is_dir() {
                folders.push((entry.path(), path));
            } else if meta.is_file() {
                found.push(File { path, bytes: meta.len() });
            }
        }
    }
    found.sort_by(|a, b| (a.path.matches('/').count(), &a.path).cmp(&(b.path.matches('/').count(), &b.path)));
    found
}

/// Two campaigns side by side.
pub(super) fn compare(site: &Site, first: &str, second: &str) -> Option<String> {
    let (a, b) = (find(site, first)?, find(site, second)?);
    Some(site::compare(first, second, &compared(&a.results(), &b.results())))
}
