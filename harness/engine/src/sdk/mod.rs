//! Records what programs report through the Antithesis SDKs: assertions, events, guidance and coverage.
//!
//! # Rules
//!
//! - What the Antithesis SDKs write goes from files outside the faulty disk (`harness/cluster/src/sdk`) through the engine
//!   (`harness/engine/src/sdk`) into notes, which the check `assertions` reads. No fault may reach these files.
//! - Output that may have been a violation and cannot be read makes the run `unknown`. Limits never drop the first
//!   violation.

mod message;
mod notes;
mod signals;

use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use squall_cluster::sdk::SdkOutput;
use squall_history::{Entry, Note};
use tokio::sync::broadcast::error::RecvError;
use tokio::task::JoinSet;

use crate::deployment::Deployment;
use crate::recorder::Recorder;
pub use notes::GUIDANCE;
use notes::Notes;
pub use signals::{Active, Signals};

/// The file in a run's folder with the edges that instrumented programs reached, as 32-bit little-endian numbers.
pub const COVERAGE_FILE: &str = "coverage.bin";

/// How often a node's output is looked at, before and after its first line.
const SILENT: Duration = Duration::from_millis(250);
const SPEAKING: Duration = Duration::from_millis(20);

/// Reads the output of all nodes, of the clients' host and of the roles that run once. Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Collector(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    /// The name and output of each host.
    hosts: Vec<(String, Arc<SdkOutput>)>,
    recorder: Recorder,
    notes: Mutex<Notes>,
    signals: Arc<Signals>,
}

impl Collector {
    pub fn new(deployment: &Deployment) -> Self {
        let hosts = deployment.nodes.iter().chain(&deployment.client_host).chain(&deployment.job_hosts);
        let hosts = hosts.filter_map(|host| Some((host.name().to_owned(), host.sdk_output()?))).collect();
        let (recorder, signals) = (deployment.recorder.clone(), deployment.signals.clone());
        Collector(Arc::new(Shared { hosts, recorder, notes: Mutex::default(), signals }))
    }

    /// Starts the tasks that read during the run.
    pub fn watch(&self, deployment: &Deployment, tasks: &mut JoinSet<()>) {
        tasks.spawn(self.clone().poll());
        // Reading at each exit dates a program's last assertions before its restart.
        for node in &deployment.nodes {
            let Some(host) = self.0.hosts.iter().position(|(name, _)| name == node.name()) else { continue };
            let (collector, mut exits) = (self.clone(), node.exits());
            tasks.spawn(async move {
                while !matches!(exits.recv().await, Err(RecvError::Closed)) {
                    collector.catch_up(host).await;
                }
            });
        }
    }

    async fn poll(self) {
        let mut speaking = vec![false; self.0.hosts.len()];
        let mut requests = JoinSet::new();
        // SDKs announce themselves when programs start, so the pauses are shorter at first.
        let (mut is_behind, mut silent, mut silent_due) = (false, SPEAKING, tokio::time::Instant::now());
        loop {
            if !std::mem::take(&mut is_behind) {
                tokio::time::sleep(if speaking.contains(&true) { SPEAKING } else { silent }).await;
            }
            let now = tokio::time::Instant::now();
            let asks_all = now >= silent_due;
            if asks_all {
                silent = (silent * 3 / 2).min(SILENT);
                silent_due = now + silent;
            }
            for (host, speaks) in speaking.iter_mut().enumerate().filter(|(_, speaks)| asks_all || **speaks) {
                if asks_all {
                    self.answer_request(host, &mut requests);
                }
                if let Some(more) = self.catch_up(host).await {
                    (*speaks, is_behind) = (true, is_behind || more);
                }
            }
        }
    }

    /// Begins a quiet period if a program of this host has asked for one.
    fn answer_request(&self, host: usize, tasks: &mut JoinSet<()>) {
        let (name, output) = &self.0.hosts[host];
        let Some(request) = output.quiet_request() else { return };
        let mut notes = self.0.notes();
        notes.event(name, "stop faults", &serde_json::json!({"seconds": request.time.as_secs_f64()}));
        self.0.record(notes.take());
        let (signals, output) = (self.0.signals.clone(), output.clone());
        while tasks.try_join_next().is_some() {}
        tasks.spawn(async move {
            signals.make_quiet(request.time).await;
            output.grant(request);
        });
    }

    /// Reads a part of a host's output, if there is any, and returns whether more is waiting.
    async fn catch_up(&self, host: usize) -> Option<bool> {
        if !self.0.hosts[host].1.has_news() {
            return None;
        }
        let shared = self.0.clone();
        let read = move || {
            let ((name, output), mut notes) = (&shared.hosts[host], shared.notes());
            let now = shared.recorder.clock().now();
            let more = output.read(&mut |piece| notes.add(name, now, piece));
            shared.record(notes.take());
            if notes.is_set_up {
                shared.signals.set_up.stop("a program has reported `setup_complete`");
            }
            more
        };
        tokio::task::spawn_blocking(read).await.ok()
    }

    /// Reads the rest, once the programs have ended, and stores the coverage in the run's folder.
    pub fn finish(&self, dir: &Path) {
        let (mut notes, now) = (self.0.notes(), self.0.recorder.clock().now());
        let mut covered = Vec::new();
        for (name, output) in &self.0.hosts {
            let edges = output.finish(&mut |piece| notes.add(name, now, piece));
            covered.resize(covered.len().max(edges.len()), 0_u8);
            covered.iter_mut().zip(edges).for_each(|(all, own)| *all |= own);
        }
        let bytes = covered.into_iter().zip(0_u32..).filter(|(byte, _)| *byte != 0);
        let edges = bytes.flat_map(|(byte, at)| {
            (0..8).filter(move |bit| byte >> bit & 1 == 1).map(move |bit| at * 8 + bit)
        });
        let edges: Vec<u8> = edges.flat_map(u32::to_le_bytes).collect();
        if !edges.is_empty()
            && let Err(e) = std::fs::write(dir.join(COVERAGE_FILE), &edges)
        {
            notes.warn(None, format!("cannot save the coverage: {e}"));
        }
        notes.conclude(edges.len() / 4);
        self.0.record(notes.take());
    }
}

impl Shared {
    fn notes(&self) -> MutexGuard<'_, Notes> {
        self.notes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn record(&self, notes: Vec<Note>) {
        for note in notes {
            self.recorder.note(|time| Entry::Note(Box::new(Note { time, ..note })));
        }
    }
}
