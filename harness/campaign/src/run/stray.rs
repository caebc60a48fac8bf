//! Finds the files that a power loss cannot change, because a node has written them outside its faulty disk.

use std::collections::BTreeSet;
use std::path::Path;

use squall_cluster::internal::stray;
use squall_engine::described::UNTESTED;
use squall_facts::notes::CrashSearch;
use squall_history::{History, Note};

/// What every power loss measures.
const MEASURED: &str = "discarded_bytes";
/// The most folders that are named.
const NAMED: usize = 3;

/// The folders with such files on the nodes of the run in `dir` that have lost power, or whose crash states were tried.
pub(super) fn folders(dir: &Path, history: &History) -> Vec<String> {
    let losses = history.faults.iter().filter(|it| it.evidence.contains_key(MEASURED));
    let hits = history.notes.iter().filter(|it| it.data.contains_key(MEASURED));
    let nodes = losses.flat_map(|it| &it.nodes).chain(hits.filter_map(|it| it.node.as_ref()));
    // The search for crash states has seen which of the files `write` has made.
    let outside = CrashSearch::all(history).flat_map(|(_, search)| search.outside);
    let mut found = BTreeSet::from_iter(outside.map(str::to_owned));
    for node in BTreeSet::from_iter(nodes) {
        found.extend(stray::folders(&dir.join("nodes").join(node)));
    }
    found.into_iter().take(NAMED).collect()
}

/// The warning about these folders, if there are any.
pub(super) fn warning(folders: &[String], history: &History) -> Option<Note> {
    (!folders.is_empty()).then(|| Note {
        time: squall_checkers::run::span(history).1,
        kind: "warning".into(),
        node: None,
        text: format!(
            "{UNTESTED}a power loss does not reach the files in {}: keep data in the data directory or in a volume",
            folders.join(", ")
        ),
        data: Default::default(),
    })
}
