//! Compares a simulated run with its repetition: their system calls, and the files that they read.

use std::collections::BTreeSet;
use std::path::Path;

use squall_campaign::internal::{
    changed_preparation, description_changes, has_other_promises, is_key_of_check, is_only_a_check,
    weakened_key,
};
use squall_reports::text::inert;
use squall_simulated::internal::{
    Differences, Listings, Machine, hardware_random, is_also_of_test, is_only_of_test, real_counter,
};
use squall_simulated::{Gaps, Inputs, Summary, calls};

/// How many differences are named.
const NAMED: usize = 5;

/// How a run compares with its repetition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Comparison {
    /// Whether each system call was the same.
    pub same: bool,
    /// Where the system calls differ, as a sentence.
    pub text: String,
    /// The keys of the description and the files that differ. None if the stored run has no digests.
    pub changes: Option<Vec<String>>,
    /// A key of the description or a file that has changed, and may now check less.
    pub weakened: Option<String>,
    /// Whether no program of the system reads any of the changed files.
    pub is_only_of_test: bool,
    /// A changed file that no program of the system reads, beside a change that may be a fix.
    pub edited_check: Option<String>,
    /// A changed file that both the system and its test read.
    pub edited_for_both: Option<String>,
    /// A changed key of the description that prepares files, which checks may read.
    pub preparation: Option<String>,
    /// Whether the description's `promises` have changed.
    pub has_other_promises: bool,
    /// Whether another build of squall made the stored run.
    other_squall: bool,
    /// Why programs may run other code on this machine than in the stored run.
    pub other_machine: Option<String>,
    differences: Differences,
    /// What else may make the runs differ, as clauses.
    suspects: Vec<String>,
}

impl Comparison {
    /// Compares two runs' folders. None if one of them was not simulated to its end.
    pub fn of(stored: &Path, again: &Path) -> Option<Comparison> {
        let (before, now) = (Summary::of(stored)?, Summary::of(again)?);
        let inputs = Inputs::of(stored).zip(Inputs::of(again));
        let text = match before == now {
            true => format!("same run, hash {}", now.hash),
            false => {
                let hashes = format!("the replay diverged: its hash is {}, not {}", now.hash, before.hash);
                match calls::difference(stored, again) {
                    Ok(Some(difference)) => format!("{hashes}; they differ first in {difference}"),
                    Ok(None) => format!("{hashes}; the system calls are the same, but not the bytes sent"),
                    Err(e) => format!("{hashes}; their system calls cannot be read: {e}"),
                }
            }
        };
        let keys = description_changes(stored, again);
        let of_same_programs = inputs.as_ref().filter(|_| keys.iter().all(|key| is_key_of_check(key)));
        let edits = of_same_programs.map(edited).unwrap_or_default();
        let is_only_of_test = match edits.is_empty() {
            true => of_same_programs.is_some_and(are_new_files_of_test),
            false => edits.iter().all(|it| !it.is_of_system),
        };
        let all_edits = inputs.iter().flat_map(|it| edited(it).into_iter().chain(removed(it)));
        let all_edits = all_edits.filter(|it| !it.is_of_system);
        // A script comes before the libraries that it has loaded.
        let edited_check =
            all_edits.max_by_key(|it| is_only_a_check(stored, it.name)).map(|it| inert(it.name));
        Some(Comparison {
            edited_check,
            edited_for_both: inputs
                .iter()
                .flat_map(edited)
                .find(|it| it.is_also_of_test)
                .map(|it| inert(it.name)),
            preparation: changed_preparation(stored, again),
            same: before == now,
            weakened: weakened_key(stored, again, |file| {
                inputs.as_ref().is_some_and(|(_, now)| only_tests_name(now, file))
            })
            .map(|key| format!("the description's `{key}`"))
            .or_else(|| only_changed_check(stored, &edits)),
            is_only_of_test,
            has_other_promises: has_other_promises(stored, again),
            text,
            changes: inputs.as_ref().map(|inputs| changes(&keys, inputs)),
            differences: inputs
                .as_ref()
                .map(|(before, now)| Differences::between(before, now))
                .unwrap_or_default(),
            other_machine: other_machine(stored),
            suspects: suspects([stored, again]),
            other_squall: inputs.is_some_and(|(before, now)| before.squall != now.squall),
        })
    }

    /// Whether a program, library, script or other file of the target is known to have changed.
    pub fn has_changes(&self) -> bool {
        self.changes.as_ref().is_some_and(|changes| !changes.is_empty())
    }

    /// If the runs differ and nothing explains it but the entries of folders: these folders as the stored run listed
    /// them, and the entries for people.
    pub fn only_listings(&self) -> Option<(&Listings, String)> {
        let Differences { programs, entries, listings, .. } = &self.differences;
        let is_explained = self.same
            || self.has_changes()
            || self.other_squall
            || self.other_machine.is_some()
            || !programs.is_empty();
        (!is_explained && !listings.is_empty()).then(|| (listings, named(entries)))
    }

    /// What has changed since the stored run, or else why it could not be repeated. None if there is nothing to explain.
    pub fn cause(&self) -> Option<String> {
        if let Some(machines) = self.other_machine.as_ref().filter(|_| !self.same) {
            return Some(format!("the stored run cannot be repeated exactly: {machines}"));
        }
        let Some(mut changes) = self.changes.clone() else {
            let text = "the stored run cannot be repeated exactly: an older squall made it, which recorded no digests of \
                        its programs";
            return (!self.same).then(|| text.to_owned());
        };
        let Differences { programs, entries, files, .. } = &self.differences;
        if !self.same {
            changes.splice(..0, programs.iter().cloned());
            let entries = entries.iter().filter(|entry| !changes.contains(entry));
            changes.extend(
                entries.map(|entry| format!("{entry} in a folder that the run lists")).collect::<Vec<_>>(),
            );
        }
        if !changes.is_empty() {
            let squall = if self.other_squall { "; squall itself is another build" } else { "" };
            return Some(format!("since the stored run: {}{squall}", named(&changes)));
        }
        (!self.same).then(|| match [&self.suspects[..], files].concat() {
            _ if self.other_squall => {
                "the stored run cannot be repeated exactly: another build of squall made it".to_owned()
            }
            suspects if suspects.is_empty() => {
                "no file, folder or program that the run uses has changed; it may depend on the user or the processor"
                    .to_owned()
            }
            suspects => format!("no file that the run reads has changed, but {}", named(&suspects)),
        })
    }
}

fn name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// The files of a later run that the earlier one has not read with the same name and content. Its folder may have moved.
fn unknown((before, now): &(Inputs, Inputs)) -> impl Iterator<Item = Edit<'_>> {
    let known = BTreeSet::from_iter(before.files.iter().map(|(path, it)| (name(path), it)));
    let is_known = move |(path, it): &(&String, &String)| {
        before.files.get(*path).map_or_else(|| known.contains(&(name(path), it)), |own| own == *it)
    };
    let unknown = now.files.iter().filter(move |it| !is_known(it));
    unknown.map(|(path, _)| Edit {
        name: name(path),
        is_installed: is_installed(path),
        is_of_system: !is_only_of_test(now, path),
        is_also_of_test: is_also_of_test(now, path),
    })
}

/// The files that a later run has read with other content. One that is only new, such as a tool that a script now calls, is no edit.
fn edited(inputs: &(Inputs, Inputs)) -> Vec<Edit<'_>> {
    let names = BTreeSet::from_iter(inputs.0.files.keys().map(|path| name(path)));
    unknown(inputs).filter(|it| names.contains(it.name)).collect()
}

/// The files of an earlier run that are gone, and that a later one has not read elsewhere.
fn removed((before, now): &(Inputs, Inputs)) -> impl Iterator<Item = Edit<'_>> {
    let names = BTreeSet::from_iter(now.files.keys().map(|path| name(path)));
    let gone =
        before.files.keys().filter(move |path| !names.contains(name(path)) && !Path::new(path).exists());
    gone.map(|path| Edit {
        name: name(path),
        is_installed: is_installed(path),
        is_of_system: !is_only_of_test(before, path),
        is_also_of_test: is_also_of_test(before, path),
    })
}

/// Whether a later run has read new files, and only its test has.
fn are_new_files_of_test(inputs: &(Inputs, Inputs)) -> bool {
    unknown(inputs).next().is_some() && unknown(inputs).all(|it| !it.is_of_system)
}

/// Whether the name of a file stands in some of the files that a run has read, and only its test has read those.
fn only_tests_name(inputs: &Inputs, file: &str) -> bool {
    const SCRIPT_BYTES_MAX: u64 = 1 << 20;
    let names_it = |path: &&String| {
        let is_small = std::fs::metadata(path).is_ok_and(|it| it.len() <= SCRIPT_BYTES_MAX);
        let is_in_name = |c: char| c.is_alphanumeric() || "._-".contains(c);
        let has_it =
            |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).split(|c| !is_in_name(c)).any(|it| it == file);
        is_small && std::fs::read(path).is_ok_and(has_it)
    };
    let mut users = inputs.files.keys().filter(names_it).peekable();
    users.peek().is_some() && users.all(|path| is_only_of_test(inputs, path))
}

struct Edit<'a> {
    name: &'a str,
    is_installed: bool,
    is_of_system: bool,
    is_also_of_test: bool,
}

/// Whether a package manager looks after this file, so that a routine update may have changed it.
fn is_installed(path: &str) -> bool {
    const OF_LINUX: [&str; 7] = ["/etc/", "/lib/", "/lib64/", "/bin/", "/sbin/", "/share/", "/local/lib/"];
    let below_usr = path.strip_prefix("/usr").unwrap_or(path);
    OF_LINUX.iter().any(|it| below_usr.starts_with(it))
        || path.split('/').any(|it| ["site-packages", ".venv", "venv", "node_modules", ".m2"].contains(&it))
}

/// A check that has changed, if none of the system's own files has. An update of an interpreter or a library beside it is no
/// sign of a fix.
fn only_changed_check(stored: &Path, edits: &[Edit<'_>]) -> Option<String> {
    let (checks, others): (Vec<_>, Vec<_>) = edits.iter().partition(|it| is_only_a_check(stored, it.name));
    let first = checks.first().filter(|_| edits.iter().all(|it| !it.is_of_system || it.is_installed))?;
    let beside = match others.iter().find(|it| it.is_of_system) {
        Some(updated) => format!("beside the installed `{}`, ", inert(updated.name)),
        None if others.is_empty() => String::new(),
        None => "beside other files of the test, ".to_owned(),
    };
    Some(format!("{beside}only the check `{}`", inert(first.name)))
}

fn other_machine(stored: &Path) -> Option<String> {
    Machine::of(stored).other_code(&Machine::here()).map(|clause| inert(&clause))
}

fn changes(keys: &[String], (before, now): &(Inputs, Inputs)) -> Vec<String> {
    let described =
        (!keys.is_empty()).then(|| format!("the description has changed in `{}`", keys.join("`, `")));
    described.into_iter().chain(before.changes(now)).collect()
}

/// What has changed between a stored run and a repetition of it or of its beginning, for people.
pub(crate) fn changes_since(stored: &Path, again: &Path) -> Option<String> {
    let is_same = Summary::of(stored).is_some_and(|before| Some(before) == Summary::of(again));
    if let Some(machines) = other_machine(stored).filter(|_| !is_same) {
        return Some(machines);
    }
    let all = changes(&description_changes(stored, again), &Inputs::of(stored).zip(Inputs::of(again))?);
    (!all.is_empty()).then(|| named(&all))
}

/// What differs between these runs, or what their programs have done, that no seed controls.
fn suspects(runs: [&Path; 2]) -> Vec<String> {
    let inputs: Vec<Inputs> = runs.into_iter().filter_map(Inputs::of).collect();
    let drawing =
        inputs.iter().map(hardware_random).find(|programs| !programs.is_empty()).unwrap_or_default();
    let drawing =
        drawing.iter().map(|program| format!("{program} can draw the processor's random numbers (RDRAND)"));
    let timing = inputs.iter().map(real_counter).find(|programs| !programs.is_empty()).unwrap_or_default();
    let timing =
        timing.iter().map(|program| format!("{program} can read the real time from the processor's counter"));
    let has_spun = runs.into_iter().any(|run| Gaps::of(run).counted_spin);
    let kernel = Machine::of(runs[0]).other_kernel(&Machine::of(runs[1]));
    kernel
        .into_iter()
        .chain(drawing)
        .chain(timing)
        .chain(has_spun.then(|| "a thread counted the rounds of a busy loop".to_owned()))
        .collect()
}

/// The first of these clauses, as a list.
fn named(clauses: &[String]) -> String {
    let named: Vec<String> = clauses.iter().take(NAMED).map(|clause| inert(clause)).collect();
    match clauses.len() - named.len() {
        0 => named.join(", "),
        more => format!("{}, and {more} more files", named.join(", ")),
    }
}
