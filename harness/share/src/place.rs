//! The folder or bucket in which workers meet.

use std::collections::BTreeSet;
use std::fmt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use crate::board::Topic;
use crate::folder::Folder;
use crate::s3::Bucket;
use crate::{LEASE, archive};

pub(crate) const BOARD: &str = "board";
const WORKERS: &str = "workers";
const RUNS: &str = "runs";
/// The seconds before a request that may yet succeed is repeated.
const PAUSES: [u64; 7] = [1, 2, 4, 8, 8, 8, 8];

/// Why a place could not be used.
#[derive(Clone, Debug)]
pub struct Error {
    text: String,
    /// Whether only the user can change that, as with a wrong name or a missing permission.
    pub is_lasting: bool,
}

impl Error {
    pub(crate) fn lasting(text: String) -> Error {
        Error { text, is_lasting: true }
    }

    pub(crate) fn passing(text: String) -> Error {
        Error { text, is_lasting: false }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

impl std::error::Error for Error {}

/// A file in a listing.
#[derive(Debug)]
pub(crate) struct Entry {
    pub name: String,
    pub size: u64,
    /// The time since it was written.
    pub age: Duration,
}

/// Files that are written as a whole. Their keys have the form `FOLDER/NAME`.
pub(crate) trait Files: fmt::Debug + Send + Sync {
    fn put(&self, key: &str, bytes: &[u8]) -> Result<(), Error>;
    /// `None` if there is no such file.
    fn get(&self, key: &str) -> Result<Option<Vec<u8>>, Error>;
    /// The files of a folder. It has all that were written before the call.
    fn list(&self, folder: &str) -> Result<Vec<Entry>, Error>;
}

/// A worker that has written a report.
#[derive(Clone, Debug)]
pub struct Present {
    /// Its id, which is a plain file name.
    pub id: String,
    /// The time since its last sign of life.
    pub age: Duration,
}

impl Present {
    /// Whether it would have written again if it were still running.
    pub fn is_silent(&self) -> bool {
        self.age > LEASE
    }
}

/// Where the workers of one hunt meet. All calls block.
#[derive(Clone, Debug)]
pub struct Place {
    name: String,
    pub(crate) files: Arc<dyn Files>,
}

impl Place {
    /// The folder at `path`, or the bucket if that is `s3://BUCKET/PREFIX`. Nothing is accessed yet.
    pub fn at(path: &Path) -> Result<Place, Error> {
        let name = path.to_string_lossy().into_owned();
        let files: Arc<dyn Files> = match scheme(&name) {
            Some(("s3", rest)) => Arc::new(Bucket::new(rest, &|name| std::env::var(name).ok())?),
            Some((other, _)) => {
                return Err(Error::lasting(format!(
                    "a place cannot begin with `{other}://`; name a folder or s3://BUCKET/PREFIX, and another server than \
                     Amazon's in AWS_ENDPOINT_URL"
                )));
            }
            None => Arc::new(Folder(path.to_owned())),
        };
        Ok(Place { name, files })
    }

    /// Whether `path` is meant as a URL.
    pub fn is_remote(path: &Path) -> bool {
        scheme(&path.to_string_lossy()).is_some()
    }

    /// Whether workers have met in this folder.
    pub fn has_workers(dir: &Path) -> bool {
        Folder(dir.to_owned()).list(WORKERS).is_ok_and(|all| all.iter().any(|it| is_id(&it.name)))
    }

    /// The workers, in the order of their ids.
    pub fn workers(&self) -> Result<Vec<Present>, Error> {
        let all = patiently(|| self.files.list(WORKERS))?.into_iter().filter(|it| is_id(&it.name));
        let mut all = Vec::from_iter(all.map(|it| Present { id: it.name, age: it.age }));
        all.sort_by(|a, b| a.id.cmp(&b.id));
        Ok(all)
    }

    /// The ids of the workers that have sent an example run.
    pub fn workers_with_runs(&self) -> Result<BTreeSet<String>, Error> {
        let runs = patiently(|| self.files.list(RUNS))?;
        Ok(runs.iter().filter_map(|it| Some(it.name.split_once('.')?.0.to_owned())).collect())
    }

    /// The latest report of a worker.
    pub fn report(&self, worker: &str) -> Result<Vec<u8>, Error> {
        let key = report_key(worker);
        let packed = patiently(|| self.files.get(&key))?.unwrap_or_default();
        archive::expand(&packed).map_err(|e| self.damaged(&key, &e))
    }

    /// Unpacks a worker's example run into the new folder `to`. Returns false if it has sent none of that name.
    pub fn fetch_run(&self, worker: &str, run: &str, to: &Path) -> Result<bool, Error> {
        let key = run_key(worker, run);
        let Some(packed) = patiently(|| self.files.get(&key))? else { return Ok(false) };
        archive::unpack(&packed, to).map(|()| true).map_err(|e| self.damaged(&key, &e))
    }

    fn damaged(&self, key: &str, error: &std::io::Error) -> Error {
        Error::lasting(format!("{self}/{key} cannot be unpacked: {error}; restore or remove it"))
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name.trim_end_matches('/'))
    }
}

/// The scheme and the rest. `s3:` without its slashes is a typing error, and no name of a folder.
fn scheme(text: &str) -> Option<(&str, &str)> {
    let url = text.split_once("://").filter(|(scheme, _)| scheme.chars().all(|c| c.is_ascii_alphanumeric()));
    url.or(text.starts_with("s3:").then_some(("s3", "")))
}

pub(crate) fn is_id(name: &str) -> bool {
    name.len() == 12 && name.bytes().all(|it| it.is_ascii_hexdigit())
}

pub(crate) fn report_key(worker: &str) -> String {
    format!("{WORKERS}/{worker}")
}

pub(crate) fn run_key(worker: &str, run: &str) -> String {
    format!("{RUNS}/{worker}.{}", Topic::of(run))
}

/// Repeats a request for 40 seconds, unless its error is lasting.
pub(crate) fn patiently<T>(request: impl Fn() -> Result<T, Error>) -> Result<T, Error> {
    for pause in PAUSES {
        match request() {
            Err(error) if !error.is_lasting => std::thread::sleep(Duration::from_secs(pause)),
            result => return result,
        }
    }
    request()
}
