//! Chooses the date of a simulation whose project has certificates that are newer than the usual one.
//!
//! The date follows from the files alone, so a seed gives the same run on any day.

use std::collections::VecDeque;
use std::fs::File;
use std::io::Read;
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

/// A file, and the period of one of its certificates.
type Certificate = (PathBuf, Range<SystemTime>);

fn usual() -> SystemTime {
    UNIX_EPOCH + Duration::from_nanos(squall_simulated::internal::EPOCH)
}

/// The certificates that the roles name, and all those of the project.
fn of_system(system: &System) -> [Vec<Certificate>; 2] {
    let mounts = system.roles.iter().filter_map(|role| role.image.as_ref()).flat_map(|image| &image.mounts);
    let mounted = mounts
        .filter_map(|it| if let MountSource::Machine(path) = &it.source { Some(path.clone()) } else { None });
    let dir = &system.whole.dir;
    let values = [("dir".to_owned(), dir.display().to_string())].into();
    let keys =
        system.roles.iter().flat_map(|role| [&role.for_faults.tls, &role.for_faults.client_tls]).flatten();
    let named = keys.map(|it| dir.join(it.certificate.render(&values))).filter(|path| path.is_file());
    [find(named), find(mounted.chain([dir.clone()]))]
}

/// The best date for the system's certificates, unless that is the usual one.
pub(super) fn date_for(system: &System) -> Option<String> {
    let [named, all] = of_system(system);
    Some(best(&named, &all)).filter(|date| *date != usual()).map(date::format)
}

/// Names the date of the run in `dir` and the cure, if that is not today and a certificate does not fit it.
pub(super) fn warning(dir: &Path, system: &System, is_simulated: bool) -> Option<String> {
    let plan = super::simulation::read_plan(&dir.join("run.yaml")).ok()?;
    let given = plan.provider.start_time().and_then(|text| date::parse(text).ok());
    let [named, all] = (is_simulated || given.is_some()).then(|| of_system(system))?;
    let date =
        given.map_or_else(|| best(&named, &all), |nanos| UNIX_EPOCH + Duration::from_nanos(nanos as u64));
    // Any other file may be meant to be invalid.
    let meant = named.iter().chain(all.iter().filter(|(_, period)| period.contains(&SystemTime::now())));
    let unfit = meant.filter(|(_, period)| !period.contains(&date)).map(|(file, period)| {
        format!(
            "{} is valid from {} to {}",
            file.display(),
            date::format(period.start),
            date::format(period.end)
        )
    });
    let why = unfit.chain(complaint(dir).map(|words| format!("a program has logged “{words}”"))).next()?;
    Some(format!(
        "the run begins at {}, but {why}; choose another date with `start_time` in the campaign",
        date::format(date)
    ))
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

/// What a program of the run in `dir` has said against a certificate, which may be in an image or a key store.
fn complaint(dir: &Path) -> Option<&'static str> {
    let inside =
        |folder: PathBuf| std::fs::read_dir(folder).into_iter().flatten().flatten().map(|it| it.path());
    let complaint = |log: PathBuf| {
        let mut bytes = Vec::new();
        File::open(log).ok()?.take(LOG_BYTES).read_to_end(&mut bytes).ok()?;
        let text = String::from_utf8_lossy(&bytes);
        COMPLAINTS.into_iter().find(|it| text.contains(it))
    };
    let is_log = |path: &PathBuf| path.extension().is_some_and(|it| it == "log") && path.is_file();
    inside(dir.join("nodes")).flat_map(inside).filter(is_log).find_map(complaint)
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
