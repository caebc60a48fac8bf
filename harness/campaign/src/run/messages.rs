//! Reads a run's network messages for the report's space-time diagrams and for the messages page.

use std::fs::File;
use std::path::Path;

use squall_checkers::Verdict;
use squall_history::{
    History, MESSAGES_FILE, SeenMessage, Spoken, TALK_FILE, read_messages, read_talk, write_messages,
};
use squall_reports::Message;
use squall_simulated::internal::{Recording, Sent};

/// The margin around an anomaly's operations, in nanoseconds. Long enough for one or two elections.
const AROUND: u64 = 1_000_000_000;
/// The maximum number of anomalies to read messages for. The report draws no more than this.
const ANOMALIES: usize = 8;

/// All messages with their content, in send order. Empty unless the network recorded content.
pub(super) fn talk(dir: &Path) -> Vec<Message> {
    let spoken = File::open(dir.join(TALK_FILE)).and_then(read_talk).unwrap_or_default();
    let to_message = |m: Spoken| Message {
        sent: m.sent,
        arrived: m.took.map(|took| m.sent + took),
        from: m.from,
        to: m.to,
        what: m.text,
    };
    spoken.into_iter().map(to_message).collect()
}

/// Stores the messages between the nodes of a simulation as a real network's are, if its traffic is on record.
pub(super) fn keep_simulated(dir: &Path, history: &History) -> std::io::Result<()> {
    let Some(run) = history.run.as_deref() else { return Ok(()) };
    let origin = squall_simulated::origin(run.started_unix_nanos);
    let seen = |m: &Sent| {
        let [from, to] = m.hosts.map(|host| run.nodes.get(usize::from(host)).map(|node| node.name.clone()));
        let took = m.arrived.map(|at| (at - m.at) / 1000);
        Some(SeenMessage { sent: m.at.checked_sub(origin)?, took, from: from?, to: to?, bytes: m.bytes })
    };
    let written = Recording::with_traffic(dir, |traffic| {
        write_messages(traffic.messages.iter().filter_map(seen), File::create(dir.join(MESSAGES_FILE))?)
    });
    written.unwrap_or(Ok(()))
}

/// The messages around the anomalies. Empty if there are no anomalies or no recorded messages.
pub(super) fn around(dir: &Path, history: &History, verdicts: &[Verdict], talk: &[Message]) -> Vec<Message> {
    let windows = windows(history, verdicts);
    if windows.is_empty() {
        return Vec::new();
    }
    let within = |time: u64| windows.iter().any(|(from, to)| (*from..=*to).contains(&time));
    if !talk.is_empty() {
        return talk.iter().filter(|m| within(m.sent)).cloned().collect();
    }
    // A report without messages is better than none.
    let seen = File::open(dir.join(MESSAGES_FILE)).and_then(|file| read_messages(file, within));
    seen.unwrap_or_default().into_iter().map(to_message).collect()
}

fn windows(history: &History, verdicts: &[Verdict]) -> Vec<(u64, u64)> {
    let window = |operations: &[u32]| {
        let ops =
            operations.iter().map(|i| *i as usize).filter(|i| *i < history.len()).map(|i| history.op(i));
        let from = ops.clone().map(|op| op.start).min()?;
        // Use the start time for an operation that never completed.
        let to = ops.map(|op| if op.end == u64::MAX { op.start } else { op.end }).max()?;
        Some((from.saturating_sub(AROUND), to.saturating_add(AROUND)))
    };
    let anomalies = verdicts.iter().flat_map(|v| &v.anomalies);
    anomalies.filter_map(|a| window(&a.operations)).take(ANOMALIES).collect()
}

fn to_message(m: SeenMessage) -> Message {
    Message {
        sent: m.sent,
        arrived: m.took.map(|took| m.sent + took * 1000),
        from: m.from,
        to: m.to,
        what: format!("{} bytes", m.bytes),
    }
}
