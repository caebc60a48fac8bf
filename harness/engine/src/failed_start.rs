//! Errors for nodes that failed to start, with excerpts from their logs.

use std::fs::File;
use std::io::BufReader;
use std::path::Path;
use std::time::Duration;

use squall_cluster::{Node, ProgramState};

use crate::deployment::lifecycle;
use crate::described::role_of;
use crate::protocol::LogPattern;
use crate::watch::logscan;
use crate::{Deployment, Error};

/// How common log formats and runtimes mark an error.
const MARKS: [&str; 14] = [
    "ERROR",
    "FATAL",
    "SEVERE",
    "[error]",
    "error: ",
    "Error: ",
    "level=error",
    "level=fatal",
    "\"level\":\"error\"",
    "\"level\":\"fatal\"",
    "[ERR]",
    "[FTL]",
    "panic: ",
    "Exception in thread",
];
/// How much of a log is searched for its first error.
const SEARCHED_BYTES: u64 = 16 << 20;

/// An error if a program of one of these nodes has ended, and its role does not restart it.
pub fn none_exited(deployment: &Deployment, nodes: impl IntoIterator<Item = usize>) -> Result<(), Error> {
    for node in nodes {
        let has_role = role_of(&*deployment.target, node).is_some();
        for program in deployment.programs(node) {
            if let ProgramState::Exited(exit) = deployment.nodes[node].state(&program.name)
                && lifecycle::is_final(deployment, node, exit)
            {
                let (program, name, hint) =
                    (program.name, deployment.name(node), background_hint(exit, has_role));
                let logs = quotes(deployment, node);
                return Err(Error::Target(format!(
                    "`{program}` on {name} ended while starting ({exit}{hint}){logs}"
                )));
            }
        }
    }
    Ok(())
}

/// The error for a node that did not become ready in time. `why` is its last probe result.
pub fn not_ready(deployment: &Deployment, node: usize, limit: Duration, why: &str) -> Error {
    let (name, limit, logs) = (deployment.name(node), limit.as_secs_f64(), quotes(deployment, node));
    Error::Target(format!("node {name} did not become ready within {limit} s: {why}{logs}"))
}

/// The end of a node's logs, and the first error of every node: one often waits only because another has failed.
fn quotes(deployment: &Deployment, node: usize) -> String {
    let mut text = log_tail(deployment, node);
    let marks = MARKS.map(LogPattern::new);
    for node in &deployment.nodes {
        let logs = logscan::files(node.log_dir()).unwrap_or_default();
        let first = logs.iter().find_map(|log| first_error(log, &marks));
        if let Some(line) = first.filter(|line| !text.contains(line)) {
            text.push_str(&format!("\n  the first error on {}:\n    {line}", node.name()));
        }
    }
    text
}

fn first_error(log: &Path, marks: &[LogPattern]) -> Option<String> {
    let mut first = None;
    let found = |_, line: &str| {
        first.get_or_insert_with(|| printable(line).collect());
    };
    logscan::look_through(&mut BufReader::new(File::open(log).ok()?), marks, SEARCHED_BYTES, found).ok()?;
    first
}

fn printable(line: &str) -> impl Iterator<Item = char> {
    line.chars().map(|c| if c == '\t' { ' ' } else { c }).filter(|c| !c.is_control())
}

/// A program that exits successfully during startup has often daemonized, and its child cannot be stopped or
/// monitored.
fn background_hint(exit: squall_cluster::Exit, has_role: bool) -> &'static str {
    match exit {
        squall_cluster::Exit::Code(0) if has_role => {
            "; if it daemonizes, configure it to stay in the foreground; if it is a set-up, give it `once: true`"
        }
        squall_cluster::Exit::Code(0) => "; if it daemonizes, configure it to stay in the foreground",
        _ => "",
    }
}

/// The last lines of a node's logs, for an error message; empty if there are none.
fn log_tail(deployment: &Deployment, node: usize) -> String {
    let programs = deployment.programs(node);
    let mut out = String::new();
    for program in &programs {
        let label = if programs.len() > 1 { format!("{}: ", program.name) } else { String::new() };
        out.extend(
            last_lines(deployment, node, &program.name).iter().map(|line| format!("\n    {label}{line}")),
        );
    }
    if out.is_empty() { out } else { format!("; its log ends:{out}") }
}

/// Like the end of the errors above, for one program on any host.
#[doc(hidden)]
pub fn end_of_log(host: &dyn Node, program: &str) -> String {
    let lines: String = lines_at_end(host, program).iter().map(|line| format!("\n    {line}")).collect();
    if lines.is_empty() { lines } else { format!("; its log ends:{lines}") }
}

/// The last lines of a program's log: enough for an error with the calls that led to it.
pub(crate) fn last_lines(deployment: &Deployment, node: usize, program: &str) -> Vec<String> {
    lines_at_end(&*deployment.nodes[node], program)
}

fn lines_at_end(host: &dyn Node, program: &str) -> Vec<String> {
    const LINES: usize = 8;
    const CHARS_MAX: usize = 300;
    let path = host.log_dir().join(format!("{program}.log"));
    let text = logscan::tail(&path).unwrap_or_default();
    let lines: Vec<&str> = text.lines().filter(|line| !line.trim().is_empty()).collect();
    let clean = |line: &&str| squall_facts::first_chars(&String::from_iter(printable(line)), CHARS_MAX);
    lines[lines.len().saturating_sub(LINES)..].iter().map(clean).collect()
}
