//! What a node's init tells the harness about how the node sees the machine's files.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

/// Where a node keeps what it writes outside its data directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Keeping {
    /// In its folder of the run.
    Folder,
    /// In memory: the file system of the run's folder cannot carry an overlay's upper layer.
    Memory,
    /// Nowhere: the kernel refuses overlays, and the machine's folders are read-only.
    Nowhere,
}

/// How a node sees the machine's files.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct View {
    /// Where its writes go.
    pub keeping: Keeping,
    /// Folders of the machine that are read-only although others are not.
    pub read_only: Vec<PathBuf>,
}

impl View {
    /// Describes the view for users. Where writes are kept depends on the run: see `warning`.
    pub fn text(&self) -> String {
        let all = match self.keeping {
            Keeping::Folder | Keeping::Memory => "each sees the machine's files through a private overlay",
            Keeping::Nowhere => {
                return "the kernel refuses overlays, so each sees the machine's files read-only, with \
                        private folders in memory"
                    .into();
            }
        };
        let folders: Vec<_> = self.read_only.iter().map(|path| path.display().to_string()).collect();
        if folders.is_empty() {
            all.into()
        } else {
            format!("{all}; these folders are read-only: {}", folders.join(" "))
        }
    }

    /// The warning, if any, for a run that is stored in this folder.
    pub fn warning(&self, run: &Path) -> Option<String> {
        match self.keeping {
            Keeping::Folder => None,
            Keeping::Memory => Some(format!(
                "files that nodes write outside their data directories stay in memory and are not \
                 kept: the file system of {} does not support overlays",
                run.display()
            )),
            Keeping::Nowhere => Some(self.text()),
        }
    }
}
