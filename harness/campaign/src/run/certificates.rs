//! Chooses the date of a simulation whose project has certificates that are newer than the usual one.
//!
//! The date follows from the files alone, so a seed gives the same run on any day.

use std::collections::{BTreeSet, VecDeque};
use std::fs::File;
use std::io::Read;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use squall_cluster::container::MountSource;
use squall_targets::declared::internal::System;

use crate::campaign::date;

const EXTENSIONS: [&str; 4] = ["pem", "crt", "cer", "cert"];
/// Folders of other people's files, and those of stored runs.
const SKIPPED: [&str; 7] = ["node_modules", "site-packages", "vendor", "target", "venv", "store", "nodes"];
const DEPTH_MAX: usize = 4;
const FOLDERS_MAX: usize = 500;
/// A larger file is a bundle of public authorities.
const BYTES_MAX: u64 = 32 << 10;
/// How long after a certificate's beginning the run starts, so that a clock may be behind.
const MARGIN: Duration = Duration::from_secs(3600);

/// How the libraries for TLS say that a certificate does not fit the date.
const COMPLAINTS: [&str; 6] = [
    "not yet valid",
    "NotYetValid",
    "NotValidYet",
    "not valid yet",
    "CERT_NOT_YET_VALID",
    "certificate has expired",
];
/// The beginning of a log that is searched for them.
const LOG_BYTES: u64 = 64 << 10;
const CURE: &str = "choose another date with `start_time` in the campaign";

/// A file, and the period of one of its certificates.
type Certificate = (PathBuf, Range<SystemTime>);

fn usual() -> SystemTime {
    UNIX_EPOCH + Duration::from_nanos(squall_simulated::internal::EPOCH)
}

/// The `given` date, or else the best for the system's certificates unless that is the usual one. Warns if one is not valid then.
pub(super) fn date_for(system: &System, given: Option<String>) -> Option<String> {
    let mounts = system.roles.iter().filter_map(|role| role.image.as_ref()).flat_map(|image| &image.mounts);
    let mounted = mounts
        .filter_map(|it| if let MountSource::Machine(path) = &it.source { Some(path.clone()) } else { None });
    let dir = &system.whole.dir;
    let values = [("dir".to_owned(), dir.display().to_string())].into();
    let keys =
        system.roles.iter().flat_map(|role| [&role.for_faults.tls, &role.for_faults.client_tls]).flatten();
    let named = find(keys.map(|it| dir.join(it.certificate.render(&values))).filter(|path| path.is_file()));
    let all = find(mounted.chain([dir.clone()]));
    let date = match &given {
        Some(text) => UNIX_EPOCH + Duration::from_nanos(date::parse(text).unwrap_or_default() as u64),
        None => best(&named, &all),
    };
    if let Some((file, period)) = named.iter().chain(&all).find(|(_, period)| !period.contains(&date)) {
        let [date, from, until] = [date, period.start, period.end].map(date::format);
        warn_once(format!(
            "the simulation begins at {date}, but {} is valid from {from} to {until}; if it is used, {CURE}",
            file.display()
        ));
    }
    given.or_else(|| (date != usual()).then(|| date::format(date)))
}

/// The date at which the most certificates are valid, above all the `named` ones. Of equal dates the later wins, because an expired
/// certificate is more likely a leftover than a new one is.
fn best(named: &[Certificate], all: &[Certificate]) -> SystemTime {
    let inside = |(_, it): &Certificate| {
        it.start + MARGIN.min(it.end.duration_since(it.start).unwrap_or_default() / 10)
    };
    let dates = named.iter().chain(all).map(inside).filter(|date| *date > usual()).chain([usual()]);
    let valid = |date: &SystemTime| {
        [named, all].map(|some| some.iter().filter(|(_, period)| period.contains(date)).count())
    };
    dates.max_by_key(|date| (valid(date), *date)).unwrap_or_else(usual)
}

/// Names the date if a program of the run in `dir` has complained about it. Its certificate may be in an image or a key store.
pub(super) fn warn_of_complaints(dir: &Path, start_time: Option<&str>) {
    let inside =
        |folder: PathBuf| std::fs::read_dir(folder).into_iter().flatten().flatten().map(|it| it.path());
    let complaint = |log: PathBuf| {
        let mut bytes = Vec::new();
        File::open(log).ok()?.take(LOG_BYTES).read_to_end(&mut bytes).ok()?;
        let text = String::from_utf8_lossy(&bytes);
        COMPLAINTS.into_iter().find(|it| text.contains(it))
    };
    let is_log = |path: &PathBuf| path.extension().is_some_and(|it| it == "log") && path.is_file();
    if let Some(words) = inside(dir.join("nodes")).flat_map(inside).filter(is_log).find_map(complaint) {
        let date = start_time.map_or_else(|| date::format(usual()), str::to_owned);
        warn_once(format!("a program has logged “{words}”, and the simulation begins at {date}; {CURE}"));
    }
}

/// A hunt would repeat a warning for each run.
fn warn_once(text: String) {
    static SAID: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    let mut said = SAID.lock().unwrap_or_else(PoisonError::into_inner);
    if !said.contains(&text) {
        tracing::warn!("{text}");
        said.insert(text);
    }
}

fn find(roots: impl Iterator<Item = PathBuf>) -> Vec<Certificate> {
    let is_certificate =
        |path: &Path| path.extension().is_some_and(|own| EXTENSIONS.iter().any(|it| own == *it));
    let (mut waiting, mut periods, mut folders) =
        (VecDeque::from_iter(roots.map(|path| (path, 0))), Vec::new(), 0);
    while let Some((path, depth)) = waiting.pop_front() {
        if is_certificate(&path) && path.metadata().is_ok_and(|it| it.is_file() && it.len() <= BYTES_MAX) {
            periods.extend(
                squall_requests::validity(&std::fs::read(&path).unwrap_or_default())
                    .into_iter()
                    .map(|it| (path.clone(), it)),
            );
        } else if depth <= DEPTH_MAX && folders < FOLDERS_MAX {
            folders += 1;
            let entries = std::fs::read_dir(&path).into_iter().flatten().flatten();
            let mut wanted = Vec::from_iter(entries.filter_map(|entry| {
                let name = entry.file_name().into_string().ok()?;
                let is_open =
                    entry.file_type().ok()?.is_dir() && !name.starts_with('.') && !SKIPPED.contains(&&*name);
                (is_open || is_certificate(Path::new(&name))).then(|| (entry.path(), depth + 1))
            }));
            wanted.sort();
            waiting.extend(wanted);
        }
    }
    periods
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_certificate_wins_over_an_expired_one_unless_that_is_named() {
        let (old, new) = (
            (PathBuf::new(), UNIX_EPOCH..usual() + MARGIN),
            (PathBuf::new(), usual() + 9 * MARGIN..usual() + 99 * MARGIN),
        );
        let all = [old, new];
        assert_eq!(
            [best(&[], &all), best(&all[..1], &all), best(&[], &[])],
            [usual() + 10 * MARGIN, usual(), usual()]
        );
    }
}
