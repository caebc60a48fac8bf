//! Names what a failing run shows, independently of its seed.
//!
//! A signature is `TARGET/CHECK/KIND` or `TARGET/crash/MESSAGE`, without spaces. Users keep signatures in files, so a
//! change to these rules makes their known findings new again.

use std::path::Path;

use serde_json::Value as Json;
use squall_checkers::run::Assertions;
use squall_checkers::{Anomaly, Valid};
use squall_reports::{RunOutcome, RunResult};

use super::features::logs;

/// The number of words of a message that are kept.
const WORDS: usize = 14;
/// The number of lines after a panic in which its place is looked for.
const TRACE_LINES: usize = 40;
/// Words that mark the line of a log that says why a program ended, the most telling first.
const LAST_WORDS: [&str; 6] = ["panic", "fatal", "assert", "exception", "error", "fail"];

const CYCLE: &str = "cycle";
const ORDER_CYCLE: &str = "order-cycle";

/// One thing that is wrong in a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Symptom {
    pub signature: String,
    pub check: String,
    pub kind: String,
    pub explanation: String,
}

/// The distinct symptoms of the run in `dir`, crashes first. There is at least one if the run failed.
pub(super) fn symptoms(dir: &Path, run: &RunResult) -> Vec<Symptom> {
    if run.outcome != RunOutcome::Fail {
        return Vec::new();
    }
    let failed = run.checks.iter().filter(|(_, check)| check.valid == Valid::No);
    let direct = failed.flat_map(|(name, check)| {
        let least = check.anomalies.iter().map(indirectness).min();
        let is_direct = move |a: &&Anomaly| name == Assertions::NAME || Some(indirectness(a)) == least;
        check.anomalies.iter().filter(is_direct).map(move |a| (&**name, a))
    });
    let anomalies: Vec<(&str, &Anomaly)> = direct.collect();
    let node = |anomaly: &Anomaly| anomaly.details.get("node").and_then(Json::as_str).map(str::to_owned);
    let panicked: Vec<_> =
        anomalies.iter().filter(|(_, a)| a.kind == "panic").map(|(_, a)| node(a)).collect();
    let (mut crashes, mut others, mut stuck) = (Vec::new(), Vec::new(), Vec::new());
    for &(check, anomaly) in &anomalies {
        let symptom = |name: String| Symptom {
            signature: format!("{}/{name}", run.target.replace(|c: char| c.is_whitespace() || c == '#', "-")),
            check: check.to_owned(),
            kind: anomaly.kind.clone(),
            explanation: anomaly.explanation.clone(),
        };
        // The workload `mix` prefixes a check with the name of its part.
        let name = check.rsplit('.').next().unwrap_or(check).replace(char::is_whitespace, "-");
        match &*anomaly.kind {
            // The user's message may look like any other kind.
            message if check == Assertions::NAME => {
                let message = message.replace(|c: char| c.is_whitespace() || c == '#' || c == '*', "-");
                others.push(symptom(format!("{name}/{message}")));
            }
            "panic" => {
                let folder = dir.join("nodes").join(node(anomaly).unwrap_or_default());
                crashes.push(symptom(format!("crash/{}", masked(&panic_message(&folder, anomaly)))));
            }
            "unexpected-exit" if panicked.contains(&node(anomaly)) => {}
            "unexpected-exit" => crashes.push(symptom(format!("crash/{}", exit_message(anomaly)))),
            "not-recovered" => stuck.push(symptom(format!("{name}/not-recovered{}", refusal(anomaly)))),
            _ => others.push(symptom(format!("{name}/{}", family(anomaly)))),
        }
    }
    // A cluster whose nodes crash cannot be expected to recover.
    stuck.retain(|_| crashes.is_empty());
    let mut all: Vec<Symptom> = Vec::new();
    for symptom in crashes.into_iter().chain(others).chain(stuck) {
        if all.iter().all(|seen| seen.signature != symptom.signature) {
            all.push(symptom);
        }
    }
    if all.is_empty() {
        let signature = format!("{}/run/{}", masked(&run.target), masked(&run.reason));
        all.push(Symptom {
            signature,
            check: "run".into(),
            kind: "failed".into(),
            explanation: run.reason.clone(),
        });
    }
    all
}

/// The kind of an anomaly. Dependency cycles are one family, because their shape depends on the seed.
pub(super) fn family(anomaly: &Anomaly) -> String {
    const CYCLES: &str = "G0 G1c G2 G-single G-nonadjacent G-MSR Cyclic WriteCO WriteHB lost-update fractured-read \
                          causality-violation non-monotonic-atomic-view";
    let name = anomaly.name();
    match CYCLES.split(' ').any(|cycle| name.starts_with(cycle)) {
        true if name.ends_with("-realtime") || name.ends_with("-process") => ORDER_CYCLE.to_owned(),
        true => CYCLE.to_owned(),
        false => name.replace(char::is_whitespace, "-"),
    }
}

/// How directly an anomaly shows its cause, the lowest first. Wrong data causes cycles, and one cycle causes more with
/// real-time order, so only the most direct anomalies of a check are symptoms.
fn indirectness(anomaly: &Anomaly) -> usize {
    let family = family(anomaly);
    [CYCLE, ORDER_CYCLE].iter().position(|cycle| *cycle == family).map_or(0, |place| place + 1)
}

/// The line of a panic, and what follows it in the node's logs if the line alone does not tell panics apart.
fn panic_message(node: &Path, anomaly: &Anomaly) -> String {
    let line =
        anomaly.explanation.split_once("shows a panic: ").map_or(&*anomaly.explanation, |(_, line)| line);
    let line =
        line.rsplit_once(" (and ").filter(|(_, more)| more.ends_with("same file)")).map_or(line, |l| l.0);
    if line.contains("panic: runtime error: ") {
        // Every nil pointer in a Go program has the same message.
        return format!("{line} {}", go_function(&lines_after(node, line)).unwrap_or_default());
    }
    let Some((_, place)) = line.split_once("panicked at ").filter(|_| line.ends_with(':')) else {
        return line.to_owned();
    };
    // Rust prints the message on the next line. The folders of the source file depend on where the program was built.
    let message = lines_after(node, line).into_iter().next().unwrap_or_default();
    format!("{} {message}", place.rsplit('/').next().unwrap_or(place))
}

/// The lines that follow the first occurrence of `line` in the node's logs.
fn lines_after(node: &Path, line: &str) -> Vec<String> {
    let after = |log| {
        let text = String::from_utf8_lossy(&std::fs::read(log).ok()?).into_owned();
        let lines = text.lines().skip_while(|other| !other.contains(line)).skip(1).take(TRACE_LINES);
        Some(lines.map(str::to_owned).collect::<Vec<_>>()).filter(|lines| !lines.is_empty())
    };
    logs(node).find_map(after).unwrap_or_default()
}

/// The innermost function of a Go stack trace that is not part of the runtime, such as `bbolt.(*Cursor).seek`.
fn go_function(trace: &[String]) -> Option<&str> {
    let frames = trace.iter().skip_while(|line| !line.starts_with("goroutine ")).skip(1);
    let mut functions =
        frames.filter(|line| !line.starts_with('\t')).filter_map(|line| line.rsplit_once('('));
    let (function, _) = functions.find(|(name, _)| *name != "panic" && !name.starts_with("runtime."))?;
    function.rsplit('/').next()
}

/// The end of the signature of a cluster that did not recover: what the probe of its first unready node last said.
fn refusal(anomaly: &Anomaly) -> String {
    let nodes = anomaly.explanation.split_once("not every node has recovered: ");
    let first = nodes.and_then(|(_, nodes)| nodes.split("; ").next()?.split_once(": "));
    // A command probe quotes its command first, which is the same whatever is wrong.
    let said = first.map(|(_, said)| said.rsplit_once("` ").map_or(said, |(_, result)| result));
    said.map_or_else(String::new, |said| format!("/{}", masked(said)))
}

/// How a program ended, and the line of its log that says why, if there is one.
fn exit_message(anomaly: &Anomaly) -> String {
    let how = anomaly.signature.rsplit('/').next().unwrap_or_default();
    let log = anomaly.explanation.split_once("Its log ends:\n").map_or("", |(_, log)| log);
    let with = |word: &&str| log.lines().rev().find(|line| line.to_lowercase().contains(*word));
    // After a signal such as SIGSEGV, ordinary errors in the log are a coincidence.
    let words = if how.starts_with("signal") { &LAST_WORDS[..3] } else { &LAST_WORDS[..] };
    words.iter().find_map(with).map_or(how.to_owned(), |line| format!("{how}-{}", masked(line)))
}

/// The first words of a message, joined by hyphens, without what varies between runs: words with digits, identifiers
/// in hexadecimal, dates, absolute paths and quoted values. Of a JSON log line only the message is used.
pub(super) fn masked(line: &str) -> String {
    const DATES: &str = "mon tue wed thu fri sat sun jan feb mar apr may jun jul aug sep oct nov dec";
    let field = ["\"msg\":\"", "\"message\":\""].iter().find_map(|key| line.split_once(key));
    let line = field.map_or(line, |(_, rest)| rest.split('"').next().unwrap_or(rest));
    let is_value = |token: &&str| {
        token.trim_start_matches(['(', '\'', '"', '`']).starts_with('/')
            || token.len() > 1 && token.trim_end_matches([',', ':']).ends_with('"') && token.starts_with('"')
    };
    let varies = |word: &String| {
        word.contains(|c: char| c.is_ascii_digit())
            || word.len() > 6 && word.chars().all(|c| c.is_ascii_hexdigit())
            || DATES.split(' ').any(|date| date == word)
    };
    let tokens = line.split_whitespace().filter(|token| !is_value(token));
    let words = tokens.flat_map(|token| token.split(|c: char| !c.is_alphanumeric())).map(str::to_lowercase);
    let words: Vec<String> = words.filter(|word| !word.is_empty() && !varies(word)).take(WORDS).collect();
    if words.is_empty() { "unnamed".to_owned() } else { words.join("-").chars().take(160).collect() }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use squall_checkers::Verdict;
    use squall_history::History;
    use squall_reports::{Facts, run_result};

    use super::*;

    /// The signatures of a run with these anomalies, each given as check, types and explanation.
    fn signatures(dir: &Path, anomalies: &[(&str, &str, &str)]) -> Vec<String> {
        let verdict = |&(check, kind, text): &(&str, &str, &str)| {
            let anomaly = json!({"type": kind, "signature": "x/code-1", "explanation": text, "operations": [], "details": {"node": "n1"}});
            let of_kind = |kind: &str| Anomaly {
                kind: kind.into(),
                ..serde_json::from_value(anomaly.clone()).unwrap()
            };
            Verdict::from_anomalies(check, kind.split(' ').map(of_kind).collect())
        };
        let verdicts: Vec<_> = anomalies.iter().map(verdict).collect();
        let run = RunResult {
            target: "kv".into(),
            ..run_result(&History::default(), &verdicts, &Facts::default())
        };
        symptoms(dir, &run).into_iter().map(|symptom| symptom.signature).collect()
    }

    #[test]
    fn values_are_masked_and_messages_are_not() {
        for (one, other) in [
            (
                "panic: tocommit(17) is out of range [lastIndex(3)]",
                "panic: tocommit(904) is out of range [lastIndex(88)]",
            ),
            (
                r#"{"ts":"1","caller":"a.go:1","msg":"no snapshot","id":"x"}"#,
                r#"{"ts":"2","msg":"no snapshot","id":"y"}"#,
            ),
            ("1:M 03 Jan 2026 cannot open /tmp/abc/wal", "7:M 28 Feb 2027 cannot open /var/xyz/wal"),
            ("member deadbeefcafe lost key \"a\"", "member 8e9e05c5 lost key \"b\""),
        ] {
            assert_eq!(masked(one), masked(other));
        }
        assert_eq!(masked("panic: tocommit(17) is out of range"), "panic-tocommit-is-out-of-range");
    }

    #[test]
    fn a_crash_is_one_symptom_that_is_named_by_its_message() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir_all(dir.path().join("nodes/n1")).unwrap();
        let line = "thread 'main' (7) panicked at /home/a/src/log.rs:41:9:";
        std::fs::write(dir.path().join("nodes/n1/kv.log"), format!("up\n{line}\ngap before entry 12\n"))
            .unwrap();
        let panic = format!("The log of n1 (kv.log) shows a panic: {line} (and 2 more in the same file)");
        let exit = ("exits", "unexpected-exit", "It ended. Its log ends:\nError: bad checksum at 4096\nbye");
        let all = [("log-scan", "panic", &*panic), exit, ("recovery", "not-recovered", "")];
        assert_eq!(signatures(dir.path(), &all), ["kv/crash/log-rs-gap-before-entry"]);
        assert_eq!(signatures(dir.path(), &[exit]), ["kv/crash/code-1-error-bad-checksum-at"]);
    }

    #[test]
    fn runtime_errors_of_go_differ_by_their_function() {
        let line = "panic: runtime error: invalid memory address or nil pointer dereference";
        let of = |frames: &str| {
            let dir = tempfile::tempdir().unwrap();
            std::fs::create_dir_all(dir.path().join("nodes/n1")).unwrap();
            let log = format!("up\n{line}\n[signal SIGSEGV: code=0x1]\n\ngoroutine 87 [running]:\n{frames}");
            std::fs::write(dir.path().join("nodes/n1/kv.log"), log).unwrap();
            let panic = format!("The log of n1 (kv.log) shows a panic: {line}");
            let signature = signatures(dir.path(), &[("log-scan", "panic", &*panic)]).remove(0);
            signature.split_once("nil-pointer-dereference").unwrap().1.to_owned()
        };
        assert_eq!(
            of("example.org/db.(*Cursor).seek(0x13d, {0x1b, 0x0?})\n\tcursor.go:159 +0x26\n"),
            "-db-cursor-seek"
        );
        let inner = "panic({0x1, 0x2})\n\t/go (x)/panic.go:7\nruntime.memmove()\n\tm.s:1\nmain.apply(...)\n\tmain.go:9\n";
        assert_eq!(of(inner), "-main-apply");
        assert_eq!(of(""), "");
    }

    #[test]
    fn clusters_that_do_not_recover_differ_by_what_their_probes_say() {
        let of = |nodes: &str| {
            let text = format!("The cluster did not recover. not every node has recovered: {nodes}");
            signatures(Path::new(""), &[("recovery", "not-recovered", &text)]).remove(0)
        };
        let stray = of(r#"n1: /healthz answered 503: {"error":"account '_test_28' is unknown"}"#);
        assert_eq!(stray, "kv/recovery/not-recovered/answered-error-account-test-is-unknown");
        assert_eq!(
            stray,
            of(r#"n3: /healthz answered 503: {"error":"account '_test_5' is unknown"}; n4: down"#)
        );
        assert_eq!(
            of("db2: `sh /a/ready.sh 10.0.0.2` ended with exit code 1: no quorum"),
            "kv/recovery/not-recovered/ended-with-exit-code-no-quorum"
        );
    }

    #[test]
    fn mixes_and_shapes_of_cycles_do_not_split_a_finding() {
        let of = |check, kind| signatures(Path::new(""), &[(check, kind, "")]);
        assert_eq!(of("watch.watch", "missed"), ["kv/watch/missed"]);
        assert_eq!(of("append", "G-single"), of("append", "G1c"));
        assert_ne!(of("append", "G-single"), of("append", "G-single-realtime"));
        assert_eq!(of("append", "G0-process fractured-read G-single"), ["kv/append/cycle"]);
        assert_eq!(of("append", "G0 incompatible-order"), ["kv/append/incompatible-order"]);
        assert_eq!(of("assertions", "G0#1 panic"), ["kv/assertions/G0-1", "kv/assertions/panic"]);
        assert_ne!(of("watch", "missed"), of("watch", "out-of-order"));
    }
}
