//! What the kernel and we call files by: numbers, and the names that they have in the directory.
//!
//! A file's number is its inode number in the directory (the root is 1), so hard links and renames need no
//! bookkeeping but their names. Paths are put together when they are needed.

use std::collections::HashMap;
use std::io;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};

use squall_cluster::Undo;
use squall_cluster::internal::Room;

use super::anchor::Anchor;
use super::journal::Place;
use super::reads::StaleBlocks;
use super::state::lock;

/// The number of the root, by FUSE's convention.
pub(super) const ROOT: u64 = 1;

/// What belongs to a file whatever its names are.
#[derive(Debug, Default)]
pub(super) struct FileState {
    pub ino: u64,
    pub undo: Mutex<Undo>,
    pub stale: Mutex<StaleBlocks>,
    pub room: Mutex<Room>,
    /// Whether it was written through a mapping, and whether it has had a flush that `msync` may have asked for.
    pub is_mapped: AtomicBool,
    pub has_data_flush: AtomicBool,
}

#[derive(Debug)]
struct Node {
    names: Vec<Place>,
    lookups: u64,
    folder: bool,
    state: Arc<FileState>,
    /// Present while the kernel knows a file without a name. It also keeps the number from being used again.
    nameless: Option<Anchor>,
}

impl Node {
    fn new(ino: u64, folder: bool) -> Node {
        let state = Arc::new(FileState { ino, ..FileState::default() });
        Node { names: Vec::new(), lookups: 0, folder, state, nameless: None }
    }

    fn add_name(&mut self, place: &Place) {
        self.nameless = None;
        if !self.names.contains(place) {
            self.names.push(place.clone());
        }
    }
}

/// All files that the kernel knows, and folders that it knew.
#[derive(Debug)]
pub(super) struct Tree {
    nodes: HashMap<u64, Node>,
}

impl Tree {
    pub fn new() -> Self {
        Tree { nodes: HashMap::from([(ROOT, Node { lookups: 1, ..Node::new(ROOT, true) })]) }
    }

    /// The way to a file that has lost its last name.
    pub fn nameless(&self, ino: u64) -> Option<&Anchor> {
        self.nodes.get(&ino)?.nameless.as_ref()
    }

    /// A file's path, relative to the root: by one of its names.
    pub fn path(&self, ino: u64) -> io::Result<PathBuf> {
        let mut names = Vec::new();
        let mut at = ino;
        while at != ROOT {
            let node = self.nodes.get(&at).ok_or_else(stale)?;
            let place = node.names.last().ok_or_else(stale)?;
            names.push(place.name.as_os_str());
            at = place.folder;
        }
        Ok(names.into_iter().rev().collect())
    }

    /// The folder that a file is in; the root is in itself.
    pub fn parent(&self, ino: u64) -> u64 {
        let place = self.nodes.get(&ino).and_then(|node| node.names.last());
        place.map_or(ROOT, |place| place.folder)
    }

    /// What belongs to each file that the kernel knows.
    pub fn states(&self) -> Vec<Arc<FileState>> {
        self.nodes.values().map(|node| node.state.clone()).collect()
    }

    /// The path of a name in a folder.
    pub fn path_of(&self, place: &Place) -> io::Result<PathBuf> {
        Ok(self.path(place.folder)?.join(&place.name))
    }

    /// Something new has this number, which a file that is gone may have had.
    pub fn renew(&mut self, ino: u64) {
        if self.nodes.get(&ino).is_some_and(|node| node.lookups == 0) {
            self.nodes.remove(&ino);
        }
    }

    /// The kernel has learnt of a file by this name.
    pub fn learn(&mut self, place: Place, ino: u64, folder: bool) -> Arc<FileState> {
        let node = self.nodes.entry(ino).or_insert_with(|| Node::new(ino, folder));
        if node.names.is_empty() && node.folder != folder {
            // The number of a file that is gone, used again.
            *node = Node::new(ino, folder);
        }
        node.lookups += 1;
        node.add_name(&place);
        node.state.clone()
    }

    /// The kernel has learnt of a new file without a name.
    pub fn learn_nameless(&mut self, ino: u64, anchor: Anchor) -> Arc<FileState> {
        let node = Node { lookups: 1, nameless: Some(anchor), ..Node::new(ino, false) };
        self.nodes.entry(ino).insert_entry(node).get().state.clone()
    }

    /// The kernel has forgotten so many of the times it learnt of a file. Folders are kept: the journal may
    /// name them. So are files with holes or reserved space, which a power loss may bring back.
    pub fn forget(&mut self, ino: u64, times: u64) {
        if let Some(node) = self.nodes.get_mut(&ino) {
            node.lookups = node.lookups.saturating_sub(times);
            node.nameless.take_if(|_| node.lookups == 0);
            if node.lookups == 0 && !node.folder && lock(&node.state.room).is_plain() {
                self.nodes.remove(&ino);
            }
        }
    }

    pub fn state(&self, ino: u64) -> Option<Arc<FileState>> {
        self.nodes.get(&ino).map(|node| node.state.clone())
    }

    /// A file has one more name. Nothing happens if the kernel does not know the file.
    pub fn add_name(&mut self, ino: u64, place: &Place) {
        if let Some(node) = self.nodes.get_mut(&ino) {
            node.add_name(place);
        }
    }

    /// A file's name has moved.
    pub fn move_name(&mut self, ino: u64, from: &Place, to: &Place) {
        self.remove_name(ino, from);
        self.add_name(ino, to);
    }

    /// A name was removed or replaced. Programs may still have the file open.
    pub fn unlink(&mut self, ino: u64, place: &Place, anchor: Anchor) {
        self.remove_name(ino, place);
        if let Some(node) = self.nodes.get_mut(&ino).filter(|node| node.names.is_empty() && node.lookups > 0)
        {
            node.nameless = Some(anchor);
        }
    }

    /// A file has lost a name.
    pub fn remove_name(&mut self, ino: u64, place: &Place) {
        if let Some(node) = self.nodes.get_mut(&ino) {
            node.names.retain(|name| name != place);
        }
    }
}

fn stale() -> io::Error {
    io::Error::from_raw_os_error(libc::ESTALE)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn place(folder: u64, name: &str) -> Place {
        Place { folder, name: name.into() }
    }

    #[test]
    fn paths_follow_renames_of_folders_and_hard_links() {
        let mut tree = Tree::new();
        tree.learn(place(ROOT, "a"), 10, true);
        tree.learn(place(10, "f"), 11, false);
        assert_eq!(tree.path(11).unwrap(), PathBuf::from("a/f"));
        tree.remove_name(10, &place(ROOT, "a"));
        tree.add_name(10, &place(ROOT, "b"));
        assert_eq!(tree.path(11).unwrap(), PathBuf::from("b/f"));
        tree.learn(place(ROOT, "link"), 11, false);
        tree.remove_name(11, &place(10, "f"));
        assert_eq!(tree.path(11).unwrap(), PathBuf::from("link"));
        tree.remove_name(11, &place(ROOT, "link"));
        assert!(tree.path(11).is_err());
    }

    #[test]
    fn a_file_is_known_as_long_as_the_kernel_knows_it() {
        let mut tree = Tree::new();
        tree.learn(place(ROOT, "f"), 11, false);
        tree.learn(place(ROOT, "f"), 11, false);
        tree.forget(11, 1);
        assert!(tree.state(11).is_some());
        tree.forget(11, 1);
        assert!(tree.state(11).is_none());
    }
}
