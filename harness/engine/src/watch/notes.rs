//! What a run writes about itself: its header, how programs ended, and what the network saw.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, BufWriter};
use std::path::Path;
use std::time::SystemTime;

use squall_cluster::ExitEvent;
use squall_facts::notes::{Panic, ProgramExit, warning};
use squall_history::{
    MESSAGES_FILE, NodeInfo, Note, RunHeader, SCHEMA_VERSION, SeenMessage, Spoken, TALK_FILE, write_messages,
    write_talk,
};

use crate::deployment::Deployment;
use crate::described::role_of;
use crate::error::Error;
use crate::protocol::Layout;
use crate::recorder::Recorder;
use crate::run::RunSpec;
use crate::watch::longlogs::LongLogs;
use crate::watch::{logscan, monitor};

/// The header of the run log.
pub(crate) fn header(spec: &RunSpec, layout: &Layout, version: &str) -> RunHeader {
    RunHeader {
        schema_version: SCHEMA_VERSION,
        name: spec.name.clone(),
        target: spec.target.name().to_owned(),
        target_version: version.to_owned(),
        workload: spec.workload.name().to_owned(),
        consistency: spec.consistency.clone(),
        seed: spec.seed,
        nodes: layout
            .nodes
            .iter()
            .map(|n| NodeInfo { name: n.name.clone(), address: n.address.to_string() })
            .collect(),
        concurrency: spec.workers as u32,
        started_unix_nanos: monitor::unix_nanos(SystemTime::now()) as u64,
        options: spec.options.clone(),
    }
}

/// Records a program's exit, whether it is an anomaly, and if so the tail of its log.
pub(crate) fn note_exit(
    recorder: &Recorder,
    name: &str,
    event: &ExitEvent,
    excused: bool,
    last_words: &[String],
) {
    let (code, signal) = match event.exit {
        squall_cluster::Exit::Code(code) => (Some(code), None),
        squall_cluster::Exit::Signal(signal) => (None, Some(signal)),
    };
    let log_end = (!last_words.is_empty()).then(|| last_words.join("\n"));
    let exit = ProgramExit {
        program: &event.program,
        expected: Some(event.expected),
        excused,
        code,
        signal,
        log_end: log_end.as_deref(),
    };
    let how = if event.expected { "was terminated" } else { "ended by itself" };
    let text = format!("`{}` on {name} {how}: {}", event.program, event.exit);
    recorder.tell(exit.note(Some(name), text));
}

/// Records the errors in all node logs at the end of a run. With `excused` they do not count as anomalies.
pub(crate) fn note_trouble(deployment: &Deployment, logs: &LongLogs, excused: bool) -> Result<(), Error> {
    let mut notes = logs.close();
    for node in deployment.nodes.iter().chain(&deployment.job_hosts) {
        let written =
            |log: &Path, length| logs.written(log, length).map(|at| deployment.recorder.clock().at(at));
        match logscan::scan(node.name(), node.log_dir(), logs.patterns(), written) {
            Ok(found) => notes.extend(found),
            Err(e) if e.kind() == std::io::ErrorKind::NotFound => {}
            Err(e) => return Err(Error::io(format!("the logs of {} cannot be read", node.name()), e)),
        }
    }
    let found = notes.iter().filter(|note| note.kind == Panic::KIND);
    let matched = BTreeSet::from_iter(found.filter_map(|note| Panic::read(&note.data).pattern));
    let patterns = (0..).zip(logs.patterns()).filter(|_| deployment.target.described().is_some());
    let unmatched = Vec::from_iter(patterns.filter(|(at, _)| !matched.contains(at)).map(|(_, it)| it));
    notes.extend(super::near_misses::warnings(deployment, logs.patterns(), &unmatched));
    notes.extend(missing_logs(deployment));
    let mut warned = BTreeSet::new();

    for mut note in notes {
        let node = deployment.nodes.iter().position(|node| note.node.as_deref() == Some(node.name()));
        if let Some(node) = node.filter(|_| note.kind == Panic::KIND) {
            let is_harmed = may_follow_harm(deployment, node, &note);
            if is_harmed && deployment.target.described().is_some() && warned.insert(deployment.name(node)) {
                let (name, line) = (deployment.name(node), &note.text);
                let text = format!(
                    "trouble in the log of {name} is excused, because a fault may have caused it: {line}"
                );
                deployment.recorder.tell(warning(Some(&name), text));
            }
            if excused || is_harmed || crate::described::is_twin(&*deployment.target, node) {
                note.kind = "excused-panic".into();
            }
        } else if let Some(host) = note.node.clone().filter(|it| {
            note.kind == Panic::KIND && (excused || deployment.attempts.excuse(it, &Panic::read(&note.data)))
        }) {
            if warned.insert(host.clone()) {
                let text = format!(
                    "trouble in the log of {host} is excused, because it may be of a repeated attempt or follow from a fault: {}",
                    note.text
                );
                deployment.recorder.tell(warning(Some(&host), text));
            }
            note.kind = "excused-panic".into();
        }
        deployment.recorder.tell(note);
    }
    Ok(())
}

/// Whether a line of a node's log may have been written after a fault had given the node a reason to give up.
fn may_follow_harm(deployment: &Deployment, node: usize, line: &Note) -> bool {
    let Some(since) = deployment.excuses.since(node) else { return false };
    // The time of a line comes from its offset, which a file under `logs` may have had before a rotation.
    let Panic { file, written_nanos: written, .. } = Panic::read(&line.data);
    deployment.nodes[node].log_dir().join(file).is_symlink()
        || written.is_none_or(|written| written >= deployment.recorder.clock().at(since))
}

/// A warning for each file under `logs` that no node of its role has had.
fn missing_logs(deployment: &Deployment) -> Vec<Note> {
    let mut existed: BTreeMap<(&str, String), (String, bool)> = BTreeMap::new();
    for (index, node) in deployment.nodes.iter().enumerate() {
        let role = role_of(&*deployment.target, index).map_or("", |role| &role.name);
        for (name, path, has_existed) in logscan::linked(node.log_dir()) {
            let path = path.strip_prefix(node.data_dir()).unwrap_or(&path).display().to_string();
            existed.entry((role, name)).or_insert((path, false)).1 |= has_existed;
        }
    }
    let warning = |(path, _): (String, bool)| {
        let hint = if path.contains('*') {
            ", which takes no patterns and finds rotated files by itself"
        } else {
            ""
        };
        warning(
            None,
            format!(
                "no node has written the log `{path}` below its data directory; if one should, correct `logs`{hint}"
            ),
        )
    };
    existed.into_values().filter(|(_, existed)| !existed).map(warning).collect()
}

/// Saves the last messages between nodes, if the network captured any. No verdict depends on them, so an error here
/// does not fail the run.
pub(crate) fn keep_messages(deployment: &Deployment, dir: &Path) -> io::Result<()> {
    let Ok(links) = deployment.links() else { return Ok(()) };
    let (messages, said) = (links.messages(), links.said());
    let clock = deployment.recorder.clock();
    if !messages.is_empty() {
        let names = deployment.layout.names();
        // Job hosts come after the nodes, and reports leave them out.
        let seen = messages.into_iter().filter(|m| m.from.max(m.to) < names.len()).map(|m| SeenMessage {
            sent: clock.at(m.sent),
            took: m.arrived.map(|at| at.duration_since(m.sent).as_micros() as u64),
            from: names[m.from].clone(),
            to: names[m.to].clone(),
            bytes: m.bytes.into(),
        });
        whole(&dir.join(MESSAGES_FILE), |file| write_messages(seen, file))?;
    }
    if !said.is_empty() {
        let said = said.into_iter().map(|m| Spoken {
            sent: clock.at(m.sent),
            took: m.arrived.map(|at| at.duration_since(m.sent).as_nanos() as u64),
            from: m.from,
            to: m.to,
            text: m.text,
        });
        whole(&dir.join(TALK_FILE), |file| write_talk(said, file))?;
    }
    Ok(())
}

/// Writes a file completely or not at all: a partial file would suggest that the other messages were never sent.
fn whole(path: &Path, write: impl FnOnce(BufWriter<File>) -> io::Result<()>) -> io::Result<()> {
    let written = File::create(path).and_then(|file| write(BufWriter::new(file)));
    if written.is_err() {
        let _ = std::fs::remove_file(path);
    }
    written
}
