//! Every fault by its name.

use std::sync::Arc;

use schemars::JsonSchema;
use serde_json::Value as Json;
use squall_engine::Error;
use squall_engine::help::Help;
use squall_engine::protocol::{FaultKind, options};

use crate::aim::{self, Aim, Aimed};
use crate::clock::Clock;
use crate::damage::{BitFlip, Truncate};
use crate::disk::OnDisk;
use crate::disk_harms::{DiskErrors, DiskFull, LostFsync, SlowDisk, StaleRead};
use crate::dns::Dns;
use crate::failpoint::{Errors, Failpoints, Kills, PowerLosses, Stalls, TornWrites};
use crate::flap::Flap;
use crate::harms::{Bandwidth, Corrupt, Delay, Duplicate, HalfOpen, Loss, Reorder, Reset};
use crate::idle::IdleTimeout;
use crate::limits::{Cpu, Memory};
use crate::lost_reply::LostReply;
use crate::maintenance::Maintain;
use crate::members::Membership;
use crate::new_address::NewAddress;
use crate::partition::Partition;
use crate::power::{PowerLoss, TornWrite};
use crate::process::{Kill, Pause, RestartAll};
use crate::quality::OnLinks;
use crate::requests::{CutReply, OnRequests, RepeatRequest, RequestError, SlowRequest};
use crate::restarts::{CrashLoop, GracefulStop, RollingRestart};
use crate::restore::Restore;
use crate::rotate::Rotate;
use crate::shortage::{Descriptors, OomKill};
use crate::threads::Threads;
use crate::topple::Topple;
use crate::upgrade::Upgrade;
use crate::validate::{BuiltIn, Validated};

/// The faults that a campaign can name.
pub fn faults() -> Vec<FaultKind> {
    faults_with_help().into_iter().map(|(kind, _)| kind).collect()
}

/// Like [`faults`], with the help for each.
pub fn faults_with_help() -> Vec<(FaultKind, Help)> {
    vec![
        on_sides::<Partition>(
            "partition",
            "cuts links between nodes, or between clients and nodes",
            "links",
            "faults: [{partition: {shapes: [isolate-leader, one-way]}}]",
        ),
        on_links::<OnLinks<Delay>>(
            "delay",
            "delays packets",
            "link-quality",
            "faults: [{delay: {mean: 100ms, jitter: 30ms, shape: pareto}}]",
        ),
        on_links::<OnLinks<Loss>>(
            "loss",
            "drops packets, one at a time or in bursts",
            "link-quality",
            "faults: [{loss: {share: 0.1, burst: 5}}]",
        ),
        on_links::<OnLinks<Duplicate>>(
            "duplicate",
            "delivers packets twice",
            "link-quality",
            "faults: [{duplicate: {share: 0.3, clients: true}}]",
        ),
        on_links::<OnLinks<Reorder>>(
            "reorder",
            "delivers packets out of order",
            "link-quality",
            "faults: [{reorder: {share: 0.1, delay: 5ms}}]",
        ),
        on_links::<OnLinks<Corrupt>>(
            "corrupt",
            "flips bits in packets",
            "link-quality",
            "faults: [{corrupt: {share: 0.02, undetected: true}}]",
        ),
        on_links::<OnLinks<Bandwidth>>(
            "bandwidth",
            "limits the bandwidth of links",
            "link-quality",
            "faults: [{bandwidth: {rate: 50kB}}]",
        ),
        on_links::<OnLinks<Reset>>(
            "reset",
            "resets TCP connections",
            "link-quality",
            "faults: [{reset: {targets: [leader]}}]",
        ),
        on_links::<OnLinks<HalfOpen>>(
            "half-open",
            "silently drops packets of established TCP connections",
            "link-quality",
            "faults: [{half-open: {clients: true, targets: [one]}}]",
        ),
        on_links::<LostReply>(
            "lost-reply",
            "delivers a request, discards its reply and resets the connection",
            "link-quality, and the provider `local` or `simulated`",
            "faults: [{lost-reply: {to: n1, contains: COMMIT}}]",
        ),
        on_links::<Flap>(
            "flap",
            "takes links down and up repeatedly",
            "links",
            "faults: [{flap: {period: 200ms}}]",
        ),
        on_nodes::<Topple>(
            "topple",
            "cuts off each new leader some time after its election",
            "links, and a target that reports its leader",
            "faults: [{topple: {reigns: [0ms, 1s]}}]",
        ),
        on_programs::<Kill>(
            "kill",
            "kills a node's programs (SIGKILL) and starts them again later",
            "nodes",
            "faults: [{kill: {targets: [minority, leader]}}]",
        ),
        on_nodes::<Pause>(
            "pause",
            "stops a node's programs (SIGSTOP) and continues them later",
            "nodes",
            "faults: [{pause: {targets: [leader]}}]",
        ),
        on_nodes::<RestartAll>(
            "restart-all",
            "kills all nodes at the same time and starts them again later",
            "nodes",
            "faults: [restart-all]",
        ),
        on_programs::<GracefulStop>(
            "stop",
            "terminates a node's programs (SIGTERM) and starts them again later",
            "nodes",
            "faults: [{stop: {grace: 2s}}]",
        ),
        on_nodes::<RollingRestart>(
            "rolling-restart",
            "restarts all nodes, one after the other",
            "nodes",
            "faults: [{rolling-restart: {grace: 1s}}]",
        ),
        on_nodes::<Rotate>(
            "rotate",
            "takes nodes out in turns, so that the cluster depends on the one that has just returned",
            "what the faults under `by` need",
            "faults: [{rotate: {by: [partition, kill], hold: 1s}}]",
        ),
        on_nodes::<CrashLoop>(
            "crash-loop",
            "kills a node's programs repeatedly, soon after each start",
            "nodes",
            "faults: [{crash-loop: {targets: [one], life: 300ms}}]",
        ),
        on_nodes::<Cpu>(
            "cpu",
            "limits a node's processor time",
            "cpu-limit",
            "faults: [{cpu: {share: 0.1}}]",
        ),
        on_nodes::<Memory>(
            "memory",
            "limits the memory of a node's programs",
            "memory-limit",
            "faults: [{memory: {room: 8MiB}}]",
        ),
        on_nodes::<Clock>(
            "clock",
            "changes a node's wall clock: jumps, drift, freezes",
            "clock",
            "faults: [{clock: {kinds: [jump, walk], max_offset: 60s}}]",
        ),
        on_nodes::<PowerLoss>(
            "power-loss",
            "kills a node's programs and discards data that was not flushed",
            "disk",
            "faults: [{power-loss: {targets: [majority]}}]",
        ),
        on_nodes::<TornWrite>(
            "torn-write",
            "like power-loss, but a part of the unflushed data survives",
            "disk",
            "faults: [{torn-write: {targets: [one, all]}}]",
        ),
        on_nodes::<OnDisk<LostFsync>>(
            "lost-fsync",
            "fsync reports success without making data durable; then the power fails",
            "disk",
            "faults: [{lost-fsync: {files: '**/*.wal'}}]",
        ),
        on_nodes::<OnDisk<DiskErrors>>(
            "disk-error",
            "makes file operations fail with EIO, ENOSPC or EROFS",
            "disk",
            "faults: [{disk-error: {calls: [fsync], share: 0.5}}]",
        ),
        on_nodes::<OnDisk<DiskFull>>(
            "disk-full",
            "makes operations that need disk space fail with ENOSPC",
            "disk",
            "faults: [{disk-full: {targets: [one]}}]",
        ),
        on_nodes::<OnDisk<SlowDisk>>(
            "slow-disk",
            "delays writes and flushes",
            "disk",
            "faults: [{slow-disk: {delay: 200ms}}]",
        ),
        on_nodes::<OnDisk<StaleRead>>(
            "stale-read",
            "returns the old content of overwritten blocks",
            "disk",
            "faults: [{stale-read: {share: 1.0}}]",
        ),
        on_nodes::<BitFlip>(
            "bit-flip",
            "flips bits in the files of a stopped node, permanently",
            "damage",
            "faults: [{bit-flip: {files: '**/*.wal', bits: 20}}]",
        ),
        on_nodes::<Truncate>(
            "truncate",
            "cuts off the ends of a stopped node's files, permanently",
            "damage",
            "faults: [{truncate: {files: '**/*.wal', bytes: 100}}]",
        ),
        on_nodes::<Failpoints<Kills>>(
            "failpoint-kill",
            "kills a node right before or after a file operation or a send",
            "the provider `simulated`",
            "{provider: simulated, faults: [{failpoint-kill: {every: 200ms}}]}",
        ),
        on_nodes::<Failpoints<PowerLosses>>(
            "failpoint-power-loss",
            "cuts a node's power right before or after a file operation or a send",
            "the provider `simulated`",
            "{provider: simulated, faults: [{failpoint-power-loss: {after: rename}}]}",
        ),
        on_nodes::<Failpoints<TornWrites>>(
            "failpoint-torn-write",
            "cuts a node's power right before or after a file operation or a send, and keeps a part of the unflushed data",
            "the provider `simulated`",
            "{provider: simulated, faults: [{failpoint-torn-write: {before: flush}}]}",
        ),
        on_nodes::<Failpoints<Stalls>>(
            "failpoint-stall",
            "stalls one thread right before or after a file operation or a send",
            "the provider `simulated`",
            "{provider: simulated, faults: [{failpoint-stall: {before: flush, stall: 1s}}]}",
        ),
        on_nodes::<Failpoints<Errors>>(
            "failpoint-error",
            "makes single file operations fail with EIO or ENOSPC",
            "the provider `simulated`",
            "{provider: simulated, faults: [{failpoint-error: {before: flush}}]}",
        ),
        on_nodes::<Threads>(
            "threads",
            "stalls, preempts and reorders a node's threads",
            "the provider `simulated`",
            "{provider: simulated, faults: [{threads: {modes: [preempt]}}]}",
        ),
        on_nodes::<Membership>(
            "membership",
            "removes a node from the cluster and adds it again",
            "nodes, and a target that supports membership changes",
            "faults: [{membership: {kinds: [replace, rejoin], targets: [leader]}}]",
        ),
        on_nodes::<Maintain>(
            "maintenance",
            "runs maintenance tasks on nodes: compact, defragment, save a snapshot",
            "a target that supports such tasks",
            "{targets: [etcd], workloads: [watch], faults: [{maintenance: {kinds: [compact], every: 500ms}}]}",
        ),
        on_nodes::<Restore>(
            "restore",
            "saves a snapshot, and later restores the whole cluster from it",
            "nodes, and a target that can be restored from a snapshot",
            "{targets: [etcd], workloads: [set], faults: [{restore: {targets: [leader]}}]}",
        ),
        on_nodes::<Upgrade>(
            "upgrade",
            "restarts every node with other options, such as another version",
            "nodes, and a target that can be upgraded",
            "faults: [{upgrade: {to: {heartbeat: 40ms}}}]",
        ),
        on_links::<OnRequests<RequestError>>(
            "request-error",
            "answers requests with an error of HTTP (503), gRPC, Redis, PostgreSQL or MySQL",
            "link-quality, and the provider `local` or `simulated`",
            "faults: [{request-error: {route: /orders/*, error: 503, first: 2}}]",
        ),
        on_links::<OnRequests<SlowRequest>>(
            "slow-request",
            "delays single requests, their replies, or the bodies of those",
            "link-quality, and the provider `local` or `simulated`",
            "faults: [{slow-request: {command: COMMIT, delay: 5s, when: after}}]",
        ),
        on_links::<OnRequests<CutReply>>(
            "cut-reply",
            "closes the connection in the middle of a reply",
            "link-quality, and the provider `local` or `simulated`",
            "faults: [{cut-reply: {method: GET, share: 0.2}}]",
        ),
        on_links::<OnRequests<RepeatRequest>>(
            "repeat-request",
            "delivers a request twice, as a proxy with retries does",
            "link-quality, and the provider `local` or `simulated`",
            "faults: [{repeat-request: {method: POST, nth: 3}}]",
        ),
        on_links::<IdleTimeout>(
            "idle-timeout",
            "forgets idle TCP connections for ever, as a NAT or a firewall does",
            "link-quality, and the provider `local` or `simulated`",
            "faults: [{idle-timeout: {idle: 2s, reset: true}}]",
        ),
        on_links::<Dns>(
            "dns",
            "makes lookups of the nodes' names fail, take long or give a stale answer",
            "link-quality, and the provider `local` or `simulated`",
            "faults: [{dns: {kinds: [not-found, slow], delay: 3s}}]",
        ),
        on_nodes::<NewAddress>(
            "new-address",
            "kills a node's programs, and brings them back with another address behind its name",
            "the provider `local` or `simulated`",
            "faults: [{new-address: {targets: [one]}}]",
        ),
        on_nodes::<OomKill>(
            "oom-kill",
            "kills one process of a node and leaves the others, as Linux does for lack of memory",
            "the provider `local` or `simulated`",
            "faults: [{oom-kill: {targets: [one]}}]",
        ),
        on_nodes::<Descriptors>(
            "descriptors",
            "makes a node's processes run out of file descriptors (EMFILE)",
            "the provider `local` or `simulated`",
            "faults: [{descriptors: {room: 2}}]",
        ),
    ]
}

/// The options of a fault.
trait Options: BuiltIn + serde::de::DeserializeOwned + JsonSchema + Default + 'static {}

impl<F: BuiltIn + serde::de::DeserializeOwned + JsonSchema + Default + 'static> Options for F {}

type Text = &'static str;

fn on_nodes<F: Options>(name: Text, summary: Text, needs: Text, example: Text) -> (FaultKind, Help) {
    (kind(name, summary, needs, &["on"], read::<F>), Help::of::<aim::OnNodes<F>>(example))
}

fn on_programs<F: Options>(name: Text, summary: Text, needs: Text, example: Text) -> (FaultKind, Help) {
    (kind(name, summary, needs, &["on", "program"], read::<F>), Help::of::<aim::OnProgram<F>>(example))
}

fn on_links<F: Options>(name: Text, summary: Text, needs: Text, example: Text) -> (FaultKind, Help) {
    let keys = &["on", "between", "from", "to", "port"];
    (kind(name, summary, needs, keys, read::<F>), Help::of::<aim::OnLinks<F>>(example))
}

fn on_sides<F: Options>(name: Text, summary: Text, needs: Text, example: Text) -> (FaultKind, Help) {
    let keys = &["on", "between", "from", "to", "port", "groups", "from_others"];
    (kind(name, summary, needs, keys, read::<F>), Help::of::<aim::OnPartition<F>>(example))
}

/// Builds a fault from its name and its own options.
type Read = fn(&str, &Json) -> Result<Box<dyn BuiltIn>, Error>;

fn read<F: Options>(name: &str, given: &Json) -> Result<Box<dyn BuiltIn>, Error> {
    Ok(Box::new(options::<F>(name, given)?))
}

/// `keys` are the options that aim the fault.
fn kind(name: Text, summary: Text, needs: Text, keys: &'static [Text], read: Read) -> FaultKind {
    FaultKind {
        name,
        summary,
        needs,
        build: Box::new(move |given| {
            let (aim, given) = Aim::split(name, keys, given)?;
            Ok(Arc::new(Aimed::new(Validated::new(read(name, &given)?, &given)?, aim, &given)?))
        }),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn each_fault_has_a_profile() {
        let registered = Vec::from_iter(super::faults().iter().map(|kind| kind.name));
        assert_eq!(registered, Vec::from_iter(squall_facts::faults::ALL.iter().map(|it| it.name)));
    }
}
