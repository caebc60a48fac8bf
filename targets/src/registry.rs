//! Every target by its name.

use squall_engine::help::Help;
use squall_engine::protocol::TargetKind;

use crate::etcd::{self, Etcd};
use crate::raftkv::{self, RaftKv};

/// The targets that a campaign can name.
pub fn targets() -> Vec<TargetKind> {
    targets_with_help().into_iter().map(|(kind, _)| kind).collect()
}

/// Like [`targets`], with the help for each.
pub fn targets_with_help() -> Vec<(TargetKind, Help)> {
    vec![
        (
            TargetKind {
                name: "raftkv",
                summary: "Raft KV, the replicated key-value store that is part of squall",
                needs: "nothing",
                build: Box::new(RaftKv::build),
            },
            Help::of::<raftkv::Options>("targets: [{raftkv: {reads: lease, snapshot_entries: 1000}}]"),
        ),
        (
            TargetKind {
                name: "etcd",
                summary: "etcd 3.4 to 3.7, over its JSON gateway",
                needs: "`etcd` on the PATH (Debian and Ubuntu: apt-get install etcd-server)",
                build: Box::new(Etcd::build),
            },
            Help::of::<etcd::Options>("targets: [{etcd: {snapshot_count: 100}}]"),
        ),
    ]
}
