//! Monitors free space on the disk that stores the run and the data of local nodes. The run is stopped while there
//! is still space for its log. The disks of remote nodes are not monitored.

use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use crate::stop::Stop;

/// A run stops when fewer bytes than this are free.
const MIN_FREE_BYTES: u64 = 32 << 20;
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// The free-space monitor of a run. Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Room(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    /// The run's folder.
    dir: PathBuf,
    nodes: Vec<String>,
    /// Bytes that were left when the run began.
    at_first: u64,
    trouble: OnceLock<String>,
}

impl Room {
    /// A monitor for the run in `dir`.
    pub fn new(dir: PathBuf, nodes: Vec<String>) -> Self {
        let at_first = left(&dir).unwrap_or(0);
        Room(Arc::new(Inner { dir, nodes, at_first, trouble: OnceLock::new() }))
    }

    /// Why the run cannot go on, if it cannot.
    pub fn trouble(&self) -> Option<String> {
        self.0.trouble.get().cloned()
    }

    /// Whether space is or was low, in which case an exit may not be the target's fault.
    pub fn is_short(&self) -> bool {
        self.0.trouble.get().is_some() || left(&self.0.dir).is_some_and(|left| left < MIN_FREE_BYTES)
    }

    /// Checks the free space, and stores the error if it is too low.
    pub async fn look(&self) -> Option<String> {
        if self.is_short() && self.0.trouble.get().is_none() {
            let inner = self.0.clone();
            let counted = tokio::task::spawn_blocking(move || {
                text(&inner.dir, &inner.nodes, inner.at_first, left(&inner.dir).unwrap_or(0))
            });
            let text = counted.await.unwrap_or_else(|_| "the disk is nearly full".to_owned());
            self.0.trouble.get_or_init(|| text);
        }
        self.trouble()
    }

    /// Polls until space is low, then stops the run.
    pub async fn watch(self, stop: Stop) {
        loop {
            if let Some(why) = self.look().await {
                stop.stop(&why);
                return;
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }
    }
}

/// Says so if the disk of `dir` is too full for a run.
pub fn lack_of_room(dir: &Path) -> Option<String> {
    let left = left(dir).filter(|left| *left < MIN_FREE_BYTES)?;
    Some(format!(
        "the disk of the store is full: {} MiB are left in {}; make room, or use `--store`",
        left >> 20,
        dir.display()
    ))
}

/// Bytes available to this process in `dir`; `None` if unknown.
fn left(dir: &Path) -> Option<u64> {
    let stat = nix::sys::statvfs::statvfs(dir).ok()?;
    Some(stat.blocks_available() as u64 * stat.fragment_size() as u64)
}

fn text(dir: &Path, nodes: &[String], at_first: u64, left: u64) -> String {
    let mebi = |bytes: u64| bytes >> 20;
    let mut sizes: Vec<(u64, &String)> =
        nodes.iter().map(|name| (size(&dir.join("nodes").join(name)), name)).collect();
    sizes.sort_unstable_by(|a, b| b.cmp(a));
    let files: Vec<_> = sizes.iter().map(|(bytes, name)| format!("{name} {} MiB", mebi(*bytes))).collect();
    let (own, gone) = (size(dir), at_first.saturating_sub(left));
    let who = if own < gone / 2 {
        format!(
            "the run used {} MiB of the {} MiB consumed since it began, and something else used the rest",
            mebi(own),
            mebi(gone)
        )
    } else {
        "the run filled it".to_owned()
    };
    format!(
        "the disk that stores the run is nearly full: {} MiB are left in {}; {who}. Disk usage per node: \
         {}. The run log is intact; use `--store` to put the next run elsewhere",
        mebi(left),
        dir.display(),
        files.join(", ")
    )
}

/// Bytes of all files below a folder, as far as they can be read. Links are not followed.
fn size(folder: &Path) -> u64 {
    let Ok(entries) = std::fs::read_dir(folder) else { return 0 };
    let of = |entry: std::fs::DirEntry| match entry.metadata() {
        Ok(meta) if meta.is_dir() => size(&entry.path()),
        Ok(meta) => std::os::unix::fs::MetadataExt::blocks(&meta) * 512,
        Err(_) => 0,
    };
    entries.flatten().map(of).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whoever_takes_most_is_named_first() {
        let dir = tempfile::tempdir().unwrap();
        for (node, bytes) in [("n1", 1), ("n2", 3 << 20)] {
            let folder = dir.path().join("nodes").join(node).join("data");
            std::fs::create_dir_all(&folder).unwrap();
            std::fs::write(folder.join("log"), vec![1; bytes]).unwrap();
        }
        let nodes = ["n1".into(), "n2".into(), "n3".into()];
        let said = text(dir.path(), &nodes, 4 << 20, 1 << 20);
        assert!(
            said.contains("n2 3 MiB, n1 0 MiB, n3 0 MiB") && said.contains("the run filled it"),
            "{said}"
        );
        let said = text(dir.path(), &nodes, 100 << 20, 1 << 20);
        assert!(said.contains("used 3 MiB of the 99 MiB") && said.contains("something else"), "{said}");
        assert!(left(dir.path()).is_some());
    }
}
