//! A place in a folder, as on a shared file system.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};

use crate::place::{Entry, Error, Files};

#[derive(Debug)]
pub(crate) struct Folder(pub PathBuf);

fn failed(path: &Path, verb: &str, error: &io::Error) -> Error {
    use ErrorKind::{AlreadyExists, NotADirectory, PermissionDenied, ReadOnlyFilesystem};
    let text = format!("{} cannot be {verb}: {error}", path.display());
    match error.kind() {
        AlreadyExists | NotADirectory | PermissionDenied | ReadOnlyFilesystem => {
            Error::lasting(format!("{text}; name a folder that every worker may write to"))
        }
        _ => Error::passing(text),
    }
}

impl Files for Folder {
    fn put(&self, key: &str, bytes: &[u8]) -> Result<(), Error> {
        let (path, partial) = (self.0.join(key), self.0.join(key.replacen('/', "/.", 1)));
        let write = || {
            path.parent().map_or(Ok(()), fs::create_dir_all)?;
            let mut file = File::create(&partial)?;
            file.write_all(bytes)?;
            // The machine of a lost worker may have lost its power too.
            file.sync_data()?;
            fs::rename(&partial, &path)
        };
        write().map_err(|e| failed(&path, "written", &e))
    }

    fn get(&self, key: &str) -> Result<Option<Vec<u8>>, Error> {
        let path = self.0.join(key);
        match fs::read(&path) {
            Err(e) if e.kind() == ErrorKind::NotFound => Ok(None),
            read => read.map(Some).map_err(|e| failed(&path, "read", &e)),
        }
    }

    fn list(&self, folder: &str) -> Result<Vec<Entry>, Error> {
        let path = self.0.join(folder);
        let list = || {
            let mut all = Vec::new();
            let entries = match fs::read_dir(&path) {
                Err(e) if e.kind() == ErrorKind::NotFound => return Ok(all),
                entries => entries?,
            };
            for entry in entries {
                let name = entry?.file_name().to_string_lossy().into_owned();
                if !name.starts_with('.') {
                    let about = path.join(&name).metadata()?;
                    all.push(Entry {
                        name,
                        size: about.len(),
                        age: about.modified()?.elapsed().unwrap_or_default(),
                    });
                }
            }
            Ok(all)
        };
        list().map_err(|e| failed(&path, "listed", &e))
    }
}
