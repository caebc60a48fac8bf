//! Whether a run that lacks a failure could have shown it. A change may also blind the check, or turn the failure into one that is tolerated.

use std::collections::BTreeSet;
use std::path::Path;

use squall_checkers::run::{Invariants, LogScan};
use squall_checkers::{Check as _, Valid};
use squall_engine::inside::{ERASED, text_lines};
use squall_facts::notes::{NodeState, Panic, TemplateCommands, TestTraffic, Tolerated};
use squall_history::{FaultPhase, History};
use squall_reports::{RunOutcome, RunResult};

use super::properties::Violated;
use crate::run::logs::{entries, files, template};
use crate::run::signature::of_tolerated;
use crate::run::stored::{Stored, history};

/// The check of whether a run has tested enough.
const VACUITY: &str = "vacuity";
/// How far below a node's folders logs are looked for.
const FOLDERS_DEEP: usize = 3;

/// What the failed run has seen, and a passing one must see too.
#[derive(Clone, Debug)]
pub(super) struct Sight {
    violated: Violated,
    /// Those of the description's `logs` that have shown its trouble.
    logs: BTreeSet<String>,
    /// The templates of the lines with that trouble.
    lines: BTreeSet<u64>,
    /// The sources of states, if these have contradicted each other.
    sources: BTreeSet<String>,
    /// The programs that crashed without making it invalid, with their signals.
    crashes: BTreeSet<String>,
    had_traffic: bool,
    /// Whether a run may have too few operations to count as a test, as a smallest one has.
    may_be_short: bool,
    successes: u64,
    nodes: Vec<String>,
    injections: BTreeSet<(String, Vec<String>)>,
    seed: Option<u64>,
    /// The functions of its operations, which include the names of test commands.
    functions: BTreeSet<String>,
}

/// The logs that a description lists are links. That of a program's output has the program's name, which a fix may change.
fn logs(dir: &Path) -> BTreeSet<String> {
    let listed =
        files(dir).into_iter().filter(|it| dir.join("nodes").join(&it.node).join(&it.name).is_symlink());
    listed.map(|it| it.name.to_string_lossy().replace(ERASED, ".log")).collect()
}

/// The name of a file below `folder` that looks like a log and has one of these lines.
fn file_with(lines: &BTreeSet<u64>, folder: &Path, depth: usize) -> Option<String> {
    entries(folder).into_iter().find_map(|path| {
        let (about, name) = (path.symlink_metadata().ok()?, path.file_name()?.to_string_lossy().into_owned());
        if about.is_dir() {
            return file_with(lines, &path, depth.checked_sub(1)?);
        }
        let is_log = about.is_file() && ["log", "out", "err", ".txt"].iter().any(|it| name.contains(it));
        (is_log && text_lines(&path).any(|line| lines.contains(&template(&line)))).then_some(name)
    })
}

fn sources(history: &History) -> BTreeSet<String> {
    NodeState::all(history).map(|(_, state)| state.source.to_owned()).collect()
}

fn crashes(history: &History) -> BTreeSet<String> {
    Tolerated::all(history).filter_map(|(_, it)| of_tolerated(&it)).collect()
}

fn nodes(history: &History) -> Vec<String> {
    history.run.iter().flat_map(|run| &run.nodes).map(|node| node.name.clone()).collect()
}

/// The kind and the victims of each fault.
fn injections(history: &History) -> BTreeSet<(String, Vec<String>)> {
    let begun = history.faults.iter().filter(|fault| fault.phase == FaultPhase::Begin);
    begun.map(|fault| (fault.kind.clone(), fault.nodes.clone())).collect()
}

fn seed(history: &History) -> Option<u64> {
    history.run.as_ref().map(|run| run.seed)
}

fn has_traffic(history: &History) -> bool {
    TestTraffic::all(history).all(|(_, it)| it.packets != Some(0))
}

impl Sight {
    pub fn of(stored: &Stored, failed: &History) -> Sight {
        let findings = &stored.findings();
        let has_failed = |name: &str| findings.iter().any(|(check, _)| check == name);
        let troubled = Panic::all(failed).filter(|_| has_failed(LogScan.name()));
        let lines =
            troubled.clone().map(|(note, _)| template(&note.text)).filter(|it| *it != template("")).collect();
        let troubled = BTreeSet::from_iter(troubled.map(|(_, it)| it.file.replace(ERASED, ".log")));
        Sight {
            violated: Violated::of(failed, findings),
            logs: &troubled & &logs(&stored.dir),
            lines,
            sources: if has_failed(Invariants::default().name()) { sources(failed) } else { BTreeSet::new() },
            crashes: crashes(failed),
            may_be_short: stored.result.checks.get(VACUITY).is_none_or(|it| it.valid != Valid::Yes),
            successes: stored.result.operations.ok,
            had_traffic: has_traffic(failed),
            nodes: nodes(failed),
            injections: injections(failed),
            seed: seed(failed),
            functions: failed
                .ops()
                .map(|op| op.f)
                .collect::<BTreeSet<_>>()
                .into_iter()
                .map(str::to_owned)
                .collect(),
        }
    }

    /// The same for runs whose faults differ, and may leave little time for operations.
    pub fn for_other_faults(self) -> Sight {
        Sight { may_be_short: true, ..self }
    }

    /// Whether a run lacks a verdict only because it tests little, and yet tests about as much as the failed one.
    pub fn is_enough(&self, result: &RunResult) -> bool {
        self.may_be_short
            && result.outcome == RunOutcome::Unknown
            && result.liveness.recovered == Some(true)
            && result.checks.iter().all(|(name, it)| (name == VACUITY) != (it.valid == Valid::Yes))
            && 2 * result.operations.ok >= self.successes
    }

    /// Whether another seed has drawn another template or final command. The runs with the failed seed show whether its check is left.
    fn drew_others(&self, history: &History) -> bool {
        let is_left_out =
            |name: &&str| self.functions.contains(*name) && history.ops().all(|op| op.f != *name);
        seed(history) != self.seed
            && TemplateCommands::all(history).any(|(_, it)| it.names.iter().any(is_left_out))
    }

    /// Why the run in `dir` may lack the failure although the bug is still there.
    pub fn doubt(&self, dir: &Path) -> Option<String> {
        let history = history(dir).unwrap_or_default();
        // A seed draws other victims from other nodes. With the same nodes, only a victim that is chosen as the leader can differ.
        let spared = || {
            self.injections
                .difference(&injections(&history))
                .next()
                .cloned()
                .filter(|_| nodes(&history) != self.nodes)
        };
        let moved = || {
            let nodes = entries(&dir.join("nodes")).into_iter().filter(|_| !self.lines.is_empty());
            nodes
                .flat_map(|node| ["data", "written"].map(|it| node.join(it)))
                .find_map(|it| file_with(&self.lines, &it, FOLDERS_DEEP))
        };
        let is_new = |exit: &Tolerated<'_>| of_tolerated(exit).is_some_and(|it| !self.crashes.contains(&it));
        if let Some((kind, victims)) = spared() {
            Some(format!(
                "with other nodes, `{kind}` no longer hits {}; verify the fix with a hunt",
                victims.join(", ")
            ))
        } else if let Some(name) = self.violated.unevaluated(&history).filter(|_| !self.drew_others(&history))
        {
            Some(format!("`{name}` was not evaluated; the test or the program must still assert it"))
        } else if let Some((_, exit)) = Tolerated::all(&history).find(|(_, it)| is_new(it)) {
            let cause = exit
                .crash
                .map(|signal| format!("signal {signal}"))
                .or(exit.panic.map(|it| format!("`{it}`")))?;
            Some(format!("`{}` now dies of {cause}", exit.program))
        } else if let Some(log) = self.logs.difference(&logs(dir)).next() {
            Some(format!("no node writes `{log}` any more, which showed the trouble; correct `logs`"))
        } else if let Some(file) = moved() {
            Some(format!("the line with the trouble is now in `{file}`; add that file to `logs`"))
        } else if let Some(source) = self.sources.difference(&sources(&history)).next() {
            Some(format!("{source} gives no state any more; correct `state`"))
        } else {
            (self.had_traffic && !has_traffic(&history))
                .then(|| "the test no longer sends anything to a node".to_owned())
        }
    }
}
