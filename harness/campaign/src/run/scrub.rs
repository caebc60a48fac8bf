//! Masks secrets in the folder of a run that has ended, before anything is made from it.

mod entries;

use std::ffi::OsStr;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{FileExt as _, MetadataExt as _, PermissionsExt as _};
use std::path::Path;

use squall_checkers::run::Properties;
use squall_engine::Error;
use squall_engine::described::OWN;
use squall_engine::run::LOG_FILE;
use squall_history::runlog::read_log_file;
use squall_secrets::Mask;
use squall_secrets::placeholders::for_each_text;

use self::entries::{Texts, masked_log};
use super::ending::Ending;
use super::execute::Log;
use crate::store;
use squall_simulated::internal::WITNESS_FILE;

/// squall has written these without secrets, and compares their paths and digests later.
const OWN_FILES: [&str; 6] = [
    "engine.json",
    "system.json",
    "images.json",
    "inputs.json",
    "simulation.json",
    store::leftovers::UNMASKED,
];
const CHUNK_BYTES: usize = 1 << 20;
/// The depth, as of `nodes/n1/data/FILE`, from which programs choose the names. squall finds the others by theirs.
const NAMED_BY_PROGRAMS: usize = 3;

/// Masks the run's log on disk, and returns it as it is now.
pub(super) fn log(dir: &Path, mask: &Mask, mut log: Log) -> Result<Log, Error> {
    if mask.is_empty() {
        return Ok(log);
    }
    let path = dir.join(LOG_FILE);
    let failed =
        |why: String| Error::Broken(format!("cannot remove the secrets from {}: {why}", path.display()));
    // The values of squall's own workloads are numbers and fixed words.
    let has_own_values = log.history.run.as_ref().is_some_and(|run| run.workload == OWN);
    let error = log.ending.error.as_deref().map(|error| mask.text(error));
    if let Some(bytes) = masked_log(&path, mask, has_own_values).map_err(|e| failed(e.to_string()))? {
        store::write(&path, &bytes)?;
        log.history = read_log_file(&path).map_err(|e| failed(e.to_string()))?.0;
        log.ending = Ending::stored(&log.history, dir).map_err(failed)?;
    }
    log.ending.error = error;
    if Properties::has_model(&log.history) {
        // The client has run once more, for its model.
        files(dir, mask)?;
    }
    Ok(log)
}

/// Masks all known secrets in the folder of a run that was executed without a [`super::Job`].
pub fn scrub_run(dir: &Path) -> anyhow::Result<()> {
    if dir.exists() { folder(dir, &squall_secrets::known::mask()) } else { Ok(()) }
}

/// Masks the files and the log of a run that is not judged.
pub(crate) fn folder(dir: &Path, mask: &Mask) -> anyhow::Result<()> {
    files(dir, mask)?;
    let path = dir.join(LOG_FILE);
    if path.exists() {
        masked_log(&path, mask, true)?.map(|bytes| store::write(&path, &bytes)).transpose()?;
    }
    Ok(())
}

/// Masks what programs have left in the run's folder: logs, data and captures.
pub(super) fn files(dir: &Path, mask: &Mask) -> Result<(), Error> {
    let has = |path: &Path, extension: &str| path.extension().is_some_and(|it| it == extension);
    let all = || {
        fs::read_dir(dir)?.try_for_each(|entry| match entry?.path() {
            path if OWN_FILES.iter().any(|name| path.ends_with(name))
                || has(&path, "yaml")
                || has(&path, "zst") =>
            {
                Ok(())
            }
            path if has(&path, "json") && !path.ends_with(super::model::FILE) => document(&path, mask),
            path => tree(&path, mask, 0),
        })
    };
    let result = if mask.is_empty() { Ok(()) } else { all() };
    result.map_err(|e| Error::io(format!("cannot remove the secrets from {}", dir.display()), e))
}

/// Masks the texts of a document that squall reads again, such as requests or the names of files. Its keys must stay.
fn document(path: &Path, mask: &Mask) -> io::Result<()> {
    let bytes = fs::read(path)?;
    if !mask.matches(&bytes) && str::from_utf8(&bytes).is_ok_and(|text| mask.text(text) == text) {
        return Ok(());
    }
    // A kill may have cut it.
    let Ok(mut json) = serde_json::from_slice(&bytes) else { return tree(path, mask, 0) };
    // The witness has names of files, which no check compares.
    if path.ends_with(WITNESS_FILE) {
        for_each_text(&mut json, &mut |text| *text = mask.text(text));
    }
    Texts::new(mask).field(&mut json);
    fs::write(path, serde_json::to_vec(&json)?)
}

/// Links are never followed, because they may lead to the user's files.
fn tree(path: &Path, mask: &Mask, depth: usize) -> io::Result<()> {
    let about = path.symlink_metadata()?;
    let needed = if about.is_dir() { 0o700 } else { 0o400 };
    if (about.is_dir() || about.is_file()) && about.mode() & needed != needed {
        fs::set_permissions(path, Permissions::from_mode(about.mode() | needed))?;
    }
    if about.is_dir() {
        let entries: Vec<_> = fs::read_dir(path)?.collect::<io::Result<_>>()?;
        entries.iter().try_for_each(|entry| tree(&entry.path(), mask, depth + 1))?;
    } else if about.is_file() {
        file(path, about.len(), mask)?;
    }
    if depth >= NAMED_BY_PROGRAMS { name(path, mask) } else { Ok(()) }
}

/// Masks the name of a file, and the target if it is a link.
fn name(path: &Path, mask: &Mask) -> io::Result<()> {
    let masked = |text: &OsStr| {
        let mut bytes = text.as_bytes().to_owned();
        mask.bytes(&mut bytes).then(|| OsStr::from_bytes(&bytes).to_owned())
    };
    if let Some(target) = path.read_link().ok().and_then(|target| masked(target.as_os_str())) {
        fs::remove_file(path).and_then(|()| std::os::unix::fs::symlink(target, path))?;
    }
    let Some(mut name) = path.file_name().and_then(masked) else { return Ok(()) };
    // Two secrets of one length give the same name.
    while path.with_file_name(&name).symlink_metadata().is_ok() {
        name.push("*");
    }
    fs::rename(path, path.with_file_name(name))
}

/// Replaces a file with a masked copy, so that another name of the same file keeps its contents.
fn file(path: &Path, length: u64, mask: &Mask) -> io::Result<()> {
    let (source, copy) = (File::open(path)?, path.with_file_name(".squall-masked"));
    let (reach, mut masked) = (mask.reach() as u64, None);
    for start in (0..length).step_by(CHUNK_BYTES) {
        // A secret may lie across either end of the chunk.
        let (end, from) = (length.min(start + CHUNK_BYTES as u64), start.saturating_sub(reach));
        let mut bytes = vec![0; (length.min(end + reach) - from) as usize];
        source.read_exact_at(&mut bytes, from)?;
        // Databases preallocate large files, and one comparison is quicker than a search for each secret.
        let is_blank = bytes[0] == 0 && bytes[1..] == bytes[..bytes.len() - 1];
        if !is_blank && mask.bytes(&mut bytes) {
            let out = match &mut masked {
                Some(out) => out,
                None => {
                    let out = masked.insert(File::create_new(&copy)?);
                    io::copy(&mut &source, out)?;
                    out
                }
            };
            out.write_all_at(&bytes[(start - from) as usize..(end - from) as usize], start)?;
        }
    }
    let Some(out) = masked else { return Ok(()) };
    out.set_permissions(source.metadata()?.permissions())?;
    fs::rename(copy, path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_masked_across_chunks_and_never_through_links() {
        let (run, user) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let (original, padding) = (user.path().join("file"), ".".repeat(CHUNK_BYTES - 3));
        let text = format!("{padding}a\"b/cd a\\\"b/cd a%22b%2Fcd");
        fs::write(&original, &text).unwrap();
        fs::hard_link(&original, run.path().join("hard")).unwrap();
        std::os::unix::fs::symlink(user.path(), run.path().join("soft")).unwrap();
        let mask = Mask::new(&[squall_secrets::Secret::certain("", "a\"b/cd")], &[]);
        files(run.path(), &mask).unwrap();
        let masked = fs::read_to_string(run.path().join("hard")).unwrap();
        assert_eq!(masked.strip_prefix(&padding), Some("****** ******* **********"));
        assert!(fs::read_to_string(original).unwrap() == text);
    }
}
