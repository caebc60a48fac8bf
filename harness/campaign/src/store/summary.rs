//! The files that summarize a campaign.

use std::path::Path;

use squall_engine::Error;
use squall_reports::{Document, Past};

use super::{RESULTS, StoredCampaign, earlier, past};
use crate::store;

/// Writes `results.json`, `junit.xml` and `index.html`. Returns the comparison with earlier executions.
pub(crate) fn write_summary(folder: &Path, document: &Document) -> Result<Past, Error> {
    store::write(&folder.join(RESULTS), &store::json(document)?)?;
    store::write(&folder.join("junit.xml"), squall_reports::junit(document).as_bytes())?;
    write_index(folder, document)
}

/// Writes the campaign's page, including trends from earlier executions.
fn write_index(dir: &Path, document: &Document) -> Result<Past, Error> {
    let real = std::fs::canonicalize(dir).unwrap_or_else(|_| dir.to_owned());
    let stored = StoredCampaign::at(&real);
    let mut all = earlier(&stored);
    all.push(stored.clone());
    let told: Vec<_> = all.into_iter().map(|n| (n.time.clone(), n.results())).collect();
    let past = past(&told);
    let links: Vec<Option<String>> = document
        .runs
        .iter()
        .map(|r| format!("{}/report.html", r.name))
        .map(|link| dir.join(&link).is_file().then_some(link))
        .collect();
    let page = squall_reports::index(&stored.name, document, &links, &past);
    store::write(&dir.join("index.html"), page.as_bytes())?;
    Ok(past)
}
