//! Creates folders and files in the store. Existing runs are never overwritten.

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use squall_engine::Error;

/// The folder of one execution of a campaign: `store/<campaign>/<time>`.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Store {
    /// The folder's path.
    pub dir: PathBuf,
}

impl Store {
    /// Makes `root/<campaign>/<time>`, and points `root/latest` at it. Two campaigns that begin in the same
    /// second get folders of their own.
    pub fn create(root: &Path, campaign: &str, time: &str) -> Result<Store, Error> {
        let parent = root.join(campaign);
        fs::create_dir_all(&parent).map_err(|e| {
            let why = if root.is_file() {
                format!(", because `{}` is a file", root.display())
            } else {
                String::new()
            };
            let advice = "`--store` names another folder for the results";
            Error::io(format!("the store {} cannot be written{why} ({advice})", parent.display()), e)
        })?;
        super::leftovers::clear_leftovers(root);
        for attempt in 0..100 {
            let name = if attempt == 0 { time.to_owned() } else { format!("{time}-{attempt}") };
            let dir = parent.join(&name);
            match fs::create_dir(&dir) {
                Ok(()) => {
                    point_latest(root, &Path::new(campaign).join(&name))?;
                    return Ok(Store { dir });
                }
                Err(e) if e.kind() == std::io::ErrorKind::AlreadyExists => {}
                Err(e) => return Err(Error::io(format!("{} cannot be created", dir.display()), e)),
            }
        }
        Err(Error::Broken(format!("{} has no room for another run at {time}", parent.display())))
    }
}

/// Points the `latest` symbolic link at `to`.
fn point_latest(root: &Path, to: &Path) -> Result<(), Error> {
    let link = root.join("latest");
    let fresh = root.join(format!(".latest.{}", std::process::id()));
    if fs::symlink_metadata(&link).is_ok_and(|m| !m.file_type().is_symlink()) {
        // Do not replace a user's file or folder of that name.
        return Ok(());
    }
    // The rename is atomic, so a concurrent reader sees either the old link or the new one.
    std::os::unix::fs::symlink(to, &fresh)
        .and_then(|()| fs::rename(&fresh, &link))
        .map_err(|e| Error::io(format!("{} cannot be set", link.display()), e))
}

/// Writes a file atomically: readers never see partial contents, and a failed write keeps the old file.
pub fn write(path: &Path, contents: &[u8]) -> Result<(), Error> {
    let failed = |e| Error::io(format!("{} cannot be written", path.display()), e);
    let mut partial = path.as_os_str().to_owned();
    partial.push(".partial");
    let partial = PathBuf::from(partial);
    let written = fs::File::create(&partial).and_then(|mut file| {
        file.write_all(contents)?;
        file.sync_data()
    });
    written.and_then(|()| fs::rename(&partial, path)).map_err(|e| {
        let _ = fs::remove_file(&partial);
        failed(e)
    })
}

/// Serializes a document for the store.
pub fn json(value: &impl serde::Serialize) -> Result<Vec<u8>, Error> {
    let mut bytes = serde_json::to_vec_pretty(value)
        .map_err(|e| Error::Broken(format!("results cannot be written as JSON: {e}")))?;
    bytes.push(b'\n');
    Ok(bytes)
}

/// The current time as a folder name that sorts chronologically, such as `20260131T120000Z`.
pub fn time_name() -> String {
    let nanos = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).map_or(0, |d| d.as_nanos() as u64);
    let digits: String = squall_reports::text::date(nanos).chars().filter(char::is_ascii_digit).collect();
    let (day, time) = digits.split_at(8.min(digits.len()));
    format!("{day}T{time}Z")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_a_safe_folder_that_sorts() {
        let name = time_name();
        assert_eq!(name.len(), "20260131T120000Z".len(), "{name}");
        assert!(name.chars().all(|c| c.is_ascii_alphanumeric()));
    }

    #[test]
    fn two_campaigns_in_one_second_do_not_meet() {
        let root = tempfile::tempdir().unwrap();
        let a = Store::create(root.path(), "nightly", "20260101T000000Z").unwrap();
        let b = Store::create(root.path(), "nightly", "20260101T000000Z").unwrap();
        assert_ne!(a.dir, b.dir);
        assert_eq!(fs::canonicalize(root.path().join("latest")).unwrap(), fs::canonicalize(&b.dir).unwrap());
    }

    #[test]
    fn a_folder_named_latest_is_left_alone() {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir(root.path().join("latest")).unwrap();
        Store::create(root.path(), "c", "t").unwrap();
        assert!(root.path().join("latest").is_dir());
    }
}
