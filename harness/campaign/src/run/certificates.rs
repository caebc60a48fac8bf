//! Chooses the date of a simulation whose project has certificates that are newer than the usual one.
//!
//! The date follows from the files alone, so a seed gives the same run on any day.

use std::collections::VecDeque;
use std::ops::Range;
use std::path::{Path, PathBuf};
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

/// The earliest date at which the most certificates are valid, unless that is the usual one.
pub(super) fn date_for(system: &System) -> Option<String> {
    let mounts = system.roles.iter().filter_map(|role| role.image.as_ref()).flat_map(|image| &image.mounts);
    let mounted = mounts
        .filter_map(|it| if let MountSource::Machine(path) = &it.source { Some(path.clone()) } else { None });
    let periods = periods(mounted.chain([system.whole.dir.clone()]));
    let usual = UNIX_EPOCH + Duration::from_nanos(squall_simulated::internal::EPOCH);
    let inside = |it: &Range<SystemTime>| {
        it.start + MARGIN.min(it.end.duration_since(it.start).unwrap_or_default() / 10)
    };
    let dates = periods.iter().map(inside).filter(|date| *date > usual).chain([usual]);
    let best = dates.min_by_key(|date| (periods.iter().filter(|it| !it.contains(date)).count(), *date))?;
    (best != usual).then(|| date::format(best))
}

fn periods(roots: impl Iterator<Item = PathBuf>) -> Vec<Range<SystemTime>> {
    let is_certificate =
        |path: &Path| path.extension().is_some_and(|own| EXTENSIONS.iter().any(|it| own == *it));
    let (mut waiting, mut periods, mut folders) =
        (VecDeque::from_iter(roots.map(|path| (path, 0))), Vec::new(), 0);
    while let Some((path, depth)) = waiting.pop_front() {
        if is_certificate(&path) && path.metadata().is_ok_and(|it| it.is_file() && it.len() <= BYTES_MAX) {
            periods.extend(squall_requests::validity(&std::fs::read(&path).unwrap_or_default()));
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
