//! What the nodes' programs did: panics in their logs, and exits that nobody asked for.

use std::collections::BTreeMap;

use serde_json::Map;
use squall_facts::details::Circumstances;
use squall_facts::notes::{LogLine, Panic, ProgramExit};
use squall_history::{History, Note};

use crate::{Anomaly, Budget, Check, Verdict};

/// What a simulated network writes into the log of a node that broke its protocol begins so.
pub const COMPLAINT: &str = "squall: this node ";

/// The check `log-scan`: every note of kind `panic` is an anomaly, one for each node, file and message.
///
/// Details of an anomaly: the first `line`, and the `complaint` in it if the node broke its protocol.
#[derive(Clone, Copy, Debug, Default)]
pub struct LogScan;

impl Check for LogScan {
    fn name(&self) -> &str {
        "log-scan"
    }

    fn check(&self, history: &History, _: &Budget) -> Verdict {
        let mut found: BTreeMap<(&str, &str), Vec<&Note>> = BTreeMap::new();
        for (note, panic) in Panic::all(history) {
            found.entry((node(note), panic.file)).or_default().push(note);
        }
        let panics: usize = found.values().map(Vec::len).sum();
        let reports = found
            .iter()
            .flat_map(|(place, notes)| by_message(notes).into_iter().map(move |notes| (place, notes)));
        let anomalies = reports.map(|((node, file), notes)| {
            let first = Panic::read(&notes[0].data);
            let line = match first.line {
                Some(LogLine::Text(line)) if !line.is_empty() => line,
                _ => &notes[0].text,
            };
            let more = match notes.len() - 1 {
                0 => String::new(),
                n => format!(" (and {n} more in the same file)"),
            };
            let from = if file.is_empty() { String::new() } else { format!(" ({file})") };
            let exception = first
                .exception
                .filter(|it| !line.contains(it))
                .map(|line| format!(" … {line}"))
                .unwrap_or_default();
            let complaint = line.split_once(COMPLAINT).map(|(_, what)| what);
            let explanation = match complaint {
                Some(what) => format!("Against the protocol: {node} {what}{more}"),
                None => format!("The log of {node}{from} shows a panic: {line}{exception}{more}"),
            };
            let mut anomaly = anomaly(history, "log-scan", "panic", "", explanation, notes[0]);
            let stands_alone =
                (first.pattern.is_some() && exits(history, node).next().is_none()).then_some(true);

            anomaly.details.extend(
                Circumstances {
                    line: Some(line),
                    complaint,
                    stands_alone,
                    exception: first.exception,
                    function: first.function,
                    ..Circumstances::default()
                }
                .fields(),
            );
            anomaly
        });
        Verdict::from_anomalies("log-scan", anomalies.collect()).with("panics", panics)
    }
}

/// When the programs of a node ended without being asked to.
fn exits<'a>(history: &'a History, of: &'a str) -> impl Iterator<Item = u64> {
    ProgramExit::all(history)
        .filter(move |(note, exit)| exit.expected == Some(false) && node(note) == of)
        .map(|(note, _)| note.time)
}

/// Whether a line may be among the last words of a program that ended at this time. Its own time is up to half a second late.
fn may_lead_to(panic: &Panic<'_>, exit: u64) -> bool {
    const BEFORE: u64 = 400_000_000;
    const AFTER: u64 = 1_000_000_000;
    panic.written_nanos.is_none_or(|at| (exit.saturating_sub(BEFORE)..=exit + AFTER).contains(&at))
}

/// Groups the lines of one log. A line stays with the one before it if it only quotes that, as Go's panic does after a logger's.
fn by_message<'a>(notes: &[&'a Note]) -> Vec<Vec<&'a Note>> {
    let (mut groups, mut places) = (Vec::<Vec<&Note>>::new(), BTreeMap::new());
    let mut before: Option<(Panic<'_>, String, usize)> = None;
    for &note in notes {
        let panic = Panic::read(&note.data);
        let message = panic.message(&note.text);
        let quotes = |first: &Panic<'_>, said: &str| {
            (first.pattern != panic.pattern || note.text.starts_with('\t'))
                && message.split_once(' ').is_some_and(|(_, rest)| said.contains(rest))
        };
        let place = match &before {
            Some((first, said, place)) if panic.pattern.is_none() || quotes(first, said) => *place,
            _ => *places.entry(message.clone()).or_insert(groups.len()),
        };
        groups.resize(groups.len().max(place + 1), Vec::new());
        groups[place].push(note);
        before = Some((panic, message, place));
    }
    groups
}

/// Whether the node of an exit has panics, and none of them explains it.
fn is_beside_panics(history: &History, exit: &Note) -> bool {
    const SIGSEGV: i32 = 11;
    let own =
        Vec::from_iter(Panic::all(history).filter(|(note, _)| note.node == exit.node).map(|(note, _)| note));
    let (ended, all) = (ProgramExit::read(&exit.data), Vec::from_iter(exits(history, node(exit))));
    let leads_to = |note: &Note, at: u64| may_lead_to(&Panic::read(&note.data), at);
    // A line that the program has survived at another time is no cause. The later lines of a crash loop have no notes.
    let explains = |lines: &Vec<&Note>| {
        lines.iter().all(|line| all.iter().any(|at| leads_to(line, *at)))
            && (own.len() >= Panic::REPEATS_MAX || lines.iter().any(|line| leads_to(line, exit.time)))
    };
    // A program that catches a segmentation fault says so before it dies of it.
    let said = String::from_iter(own.iter().map(|note| &*note.text).chain(ended.log_end)).to_lowercase();
    let is_sudden = ended.signal == Some(SIGSEGV)
        && !["sig", "segm", "crash", "assert", "bug report"].iter().any(|it| said.contains(it));
    own.iter().any(|note| Panic::read(&note.data).pattern.is_some())
        && (is_sudden || !by_message(&own).iter().any(explains))
}

/// The check `exits`: a program that ended although nobody asked it to is an anomaly, unless the log excuses
/// it (a node whose disk was being harmed may give up).
///
/// Figures: `unexpected`, `excused`. Details of an anomaly: `log_end`, the last lines of the program's log.
#[derive(Clone, Copy, Debug, Default)]
pub struct Exits;

impl Check for Exits {
    fn name(&self) -> &str {
        "exits"
    }

    fn check(&self, history: &History, _: &Budget) -> Verdict {
        let unexpected = ProgramExit::all(history).filter(|(_, exit)| exit.expected == Some(false));
        let (excused, guilty): (Vec<_>, Vec<_>) = unexpected.partition(|(_, exit)| exit.excused);
        let anomalies = guilty.iter().map(|(note, ProgramExit { program, code, signal, log_end, .. })| {
            let how = match (signal, code) {
                (Some(signal), _) => format!("signal {signal}"),
                (_, Some(code)) => format!("code {code}"),
                _ => "an unknown status".to_owned(),
            };
            let at = note.time as f64 / 1e9;
            let what = if program.is_empty() { "A program".to_owned() } else { format!("`{program}`") };
            let (ended, said) = (
                format!("{what} on {} ended by itself with {how} at {at:.3} s.", node(note)),
                log_end.unwrap_or_default(),
            );
            let explanation =
                if said.is_empty() { ended.clone() } else { format!("{ended} Its log ends:\n{said}") };
            let mut anomaly =
                anomaly(history, "exits", "unexpected-exit", &how.replace(' ', "-"), explanation, note);
            anomaly.details.extend(
                Circumstances {
                    ended: Some(&ended),
                    log_end: Some(said),
                    program: Some(*program).filter(|it| !it.is_empty()),
                    stands_alone: is_beside_panics(history, note).then_some(true),
                    ..Circumstances::default()
                }
                .fields(),
            );
            anomaly
        });
        Verdict::from_anomalies("exits", anomalies.collect())
            .with("unexpected", guilty.len())
            .with("excused", excused.len())
    }
}

fn node(note: &Note) -> &str {
    note.node.as_deref().unwrap_or("a node")
}

/// An anomaly that a note of a node shows.
pub(super) fn anomaly(
    h: &History,
    check: &str,
    kind: &str,
    shape: &str,
    explanation: String,
    note: &Note,
) -> Anomaly {
    let target = h.run.as_ref().map_or("", |r| r.target.as_str());
    let mut details = Map::new();
    details.insert("node".into(), note.node.clone().into());
    // Logs are searched when the run ends, long after their lines were written.
    let time = Panic::read(&note.data).written_nanos.unwrap_or(note.time);
    details.insert("at_seconds".into(), (time as f64 / 1e9).into());
    let signature = [check, kind, target, shape].into_iter().filter(|s| !s.is_empty());
    Anomaly {
        kind: kind.into(),
        signature: signature.collect::<Vec<_>>().join("/"),
        explanation,
        operations: Vec::new(),
        details,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::Valid;
    use crate::run::testing::Script;

    #[test]
    fn panics_convict_once_for_each_node_and_file() {
        let panic = |script: Script, time, node: &str, line: &str| {
            script.note(time, "panic", Some(node), &[("file", json!("server.log")), ("line", json!(line))])
        };
        let script = panic(Script::new(), 1, "n1", "panicked at 'index out of bounds'");
        let script = panic(panic(script, 2, "n1", "second"), 3, "n2", "other");
        let v = LogScan.check(&script.history(), &Budget::default());
        assert_eq!((v.valid, v.anomalies.len(), &v.details["panics"]), (Valid::No, 2, &json!(3)));
        assert!(v.anomalies[0].explanation.contains("index out of bounds' (and 1 more in the same file)"));
        assert_eq!(LogScan.check(&History::default(), &Budget::default()).valid, Valid::Yes);
        let told_off = format!("{COMPLAINT}sent a message to `n9`, which is nobody: {{}}");
        let v = LogScan.check(&panic(Script::new(), 1, "n1", &told_off).history(), &Budget::default());
        let told = "Against the protocol: n1 sent a message to `n9`, which is nobody: {}";
        assert_eq!(v.anomalies[0].explanation, told);
    }

    #[test]
    fn only_exits_that_nobody_asked_for_and_nothing_excuses_convict() {
        let exit = |expected: bool, excused: bool| {
            [
                ("program", json!("etcd")),
                ("signal", json!(6)),
                ("expected", json!(expected)),
                ("excused", json!(excused)),
            ]
        };
        let fine = Script::new()
            .note(1, "exit", Some("n1"), &exit(true, false))
            .note(2, "exit", Some("n2"), &exit(false, true))
            .history();
        let v = Exits.check(&fine, &Budget::default());
        assert_eq!((v.valid, &v.details["excused"]), (Valid::Yes, &json!(1)));
        let bad = Script::new().note(1, "exit", Some("n1"), &exit(false, false)).history();
        let v = Exits.check(&bad, &Budget::default());
        assert_eq!(v.valid, Valid::No);
        assert!(v.anomalies[0].explanation.contains("`etcd` on n1 ended by itself with signal 6"));
        assert_eq!(v.anomalies[0].signature, "exits/unexpected-exit/signal-6");
        let last_words = exit(false, false).into_iter().chain([("log_end", json!("disk quota exceeded"))]);
        let bad = Script::new().note(1, "exit", Some("n1"), &last_words.collect::<Vec<_>>()).history();
        let v = Exits.check(&bad, &Budget::default());
        assert!(v.anomalies[0].explanation.ends_with(" s. Its log ends:\ndisk quota exceeded"));
    }
}
