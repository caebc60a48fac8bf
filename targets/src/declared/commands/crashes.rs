//! Runs `write` once, and `verify` on each state in which a crash can leave its files.

use std::collections::{BTreeMap, BTreeSet};
use std::future::pending;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use serde_json::{Value as Json, json};
use squall_checkers::run::CrashStates as Check;
use squall_checkers::run::internal::UNCLEAR;
use squall_cluster::Exit;
use squall_cluster::crash_states::{Coverage, Crash, Outcome, Search, Step, Trial};
use squall_cluster::processes::ChildCrash;
use squall_engine::described::{TestCommands, UNTESTED};
use squall_engine::losses::MayLose;
use squall_engine::protocol::LogPattern;
use squall_engine::{Error, Stop};
use squall_facts::Wordings;

use super::collapse;
use super::execute::{Ended, Execution, Executor};
use super::hidden::{self, Hidden};
use super::outcome::CUT;
use super::plan::{Kind, TestCommand};
use super::stops::{self, Said};
use super::suite::Rules;
use crate::declared::CommandOf;
use crate::declared::properties::Properties;

/// The kind of the properties.
const VERIFIED: &str = "crash-command";
/// The lines at the end of the output that make a symptom, and how many symptoms are told apart.
const SYMPTOM_LINES: usize = 3;
const SYMPTOMS_MAX: usize = 10;
const FURTHER: &str = "verify, further symptoms";
/// The virtual time after each command. Killed processes end in it, and it earns the simulation its real time.
const REST: Duration = Duration::from_millis(100);

const BLIND: &str = "`verify` passes although all is gone that `write` has stored, so it would not notice a loss. Let it compare \
    the store with the lines on its standard input, or say `may_lose` if the store promises less, with `by: kill` if it keeps \
    writes in its own memory";
const NEVER_FAILS: &str = "`verify` passes even if the store's files are garbage or folders, so it would not notice any damage. \
    Let it fail if the store cannot be opened or holds what nobody wrote; a pipe hides the exit code of its first commands";
const AGAIN: &str =
    "what it had left itself. If it is meant to change the contents, leave `second-crash` out of `crashes`";
const LATE: &str = "`write` printed many of its lines at once or after its last change, as a buffer does, so `verify` did not \
    learn what was acknowledged before a crash. Let `write` flush its standard output after each line, also through any pipe";

const STORES: &str = "kills between the stores to a mapped file, because squall does not see their order";

/// A digest of how a command failed, without the words that vary. The output itself may have secrets, and names are not masked.
fn symptom(execution: &Execution) -> u16 {
    let last_lines =
        execution.output.lines().rev().filter(|line| !line.trim().is_empty()).take(SYMPTOM_LINES);
    let words = last_lines.flat_map(|line| line.split(|c: char| !c.is_alphanumeric()));
    let fixed = words.filter(|word| !word.chars().any(|c| c.is_ascii_digit())).chain([&*execution.how]);
    (fixed.fold(squall_hash::FNV_START, |hash, word| squall_hash::fnv(hash, word.as_bytes())) >> 24) as u16
}

/// The search for the crash states of one run.
pub(super) struct Crashes<'a> {
    executor: Executor<'a>,
    properties: Properties,
    write: TestCommand,
    verify: TestCommand,
    rules: Rules,
    may_lose: Option<MayLose>,
    trouble: Vec<LogPattern>,
    /// See [`collapse::bug`].
    usual_reports: Mutex<BTreeSet<&'static str>>,
    /// See [`stops::read`].
    usual_messages: Mutex<BTreeSet<String>>,
    /// The messages that were quoted, for each command.
    unexplained: Mutex<BTreeMap<String, Wordings>>,
    deaths: Mutex<Deaths>,
}

/// The processes below the commands that a bug has ended, as clauses. A script may go on after that.
#[derive(Default)]
struct Deaths {
    of_last_command: BTreeSet<String>,
    /// All crashes below the last command, also those that may be on purpose.
    crashes: Vec<ChildCrash>,
    /// Those of undisturbed commands, which may probe the processor in this way.
    usual: BTreeSet<String>,
    /// The worst error of a verifier that passed.
    hidden: Option<(Hidden, String)>,
}

impl<'a> Crashes<'a> {
    pub fn new(executor: Executor<'a>, [write, verify]: [&CommandOf; 2]) -> Self {
        let command = |name: &str, command: &CommandOf| TestCommand {
            name: name.into(),
            kind: Kind::Finally,
            command: command.clone(),
        };
        Crashes {
            properties: Properties::new(executor.on.recorder.clone()),
            rules: Rules::of(executor.test),
            may_lose: MayLose::of(&*executor.on.target),
            trouble: executor.on.target.log_patterns(),
            usual_reports: Mutex::default(),
            usual_messages: Mutex::default(),
            unexplained: Mutex::default(),
            deaths: Mutex::default(),
            write: command("write", write),
            verify: command("verify", verify),
            executor,
        }
    }

    fn usual_reports(&self) -> MutexGuard<'_, BTreeSet<&'static str>> {
        self.usual_reports.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn usual_messages(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.usual_messages.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn deaths(&self) -> MutexGuard<'_, Deaths> {
        self.deaths.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes note of the last command, which nothing has disturbed.
    fn learn_usual(&self, execution: &Execution) {
        self.usual_reports().extend(collapse::reports(execution));
        self.usual_messages().extend(stops::gists(&self.rules, execution));
        let Deaths { of_last_command, usual, .. } = &mut *self.deaths();
        for death in of_last_command.iter().filter(|it| usual.insert((*it).clone())) {
            self.properties
                .warn(format!("{death} although nothing had disturbed it, so that counts in no crash state"));
        }
    }

    /// There is no network, so an error such as `EOFError` is no outage.
    fn hidden(&self, execution: &Execution) -> Option<(Hidden, String)> {
        let rest = execution.is_cut.then(|| (Hidden::Cut, CUT.to_owned()));
        let (weight, message) = hidden::worst(&self.rules, execution, &[]).max(rest)?;
        let weight = match weight {
            Hidden::Outage => Hidden::Death,
            // Nothing is worth trying again on files that no longer change.
            Hidden::Caught => Hidden::Failure,
            other => other,
        };
        Some((weight, message))
    }

    fn unusual_death(&self) -> Option<String> {
        let deaths = self.deaths();
        deaths.of_last_command.difference(&deaths.usual).next().cloned()
    }

    fn search(&self) -> Search {
        let test = self.executor.test;
        Search {
            crashes: test.crashes(),
            sector: test.sector.unwrap_or(512),
            states: test.states.unwrap_or(5000),
            seed: self.executor.seed.0,
            survived: match self.may_lose {
                None => Some(if test.crashes().contains(&Crash::PowerLoss) {
                    Crash::PowerLoss
                } else {
                    Crash::Kill
                }),
                Some(may) => (!may.by_kill).then_some(Crash::Kill),
            },
        }
    }

    /// Runs a command, and ends what it has left running.
    async fn run(&self, command: &TestCommand, node: usize) -> Result<Execution, Error> {
        let on = &self.executor.on;
        let execution = self
            .executor
            .execute(0, command, Some(node), &on.stop, pending(), &mut Default::default())
            .await?;
        on.nodes[node].kill().await?;
        let children = on.nodes[node].processes().map(|it| it.take_crashes()).transpose()?;
        self.deaths().of_last_command = children.iter().flatten().filter_map(collapse::of_child).collect();
        self.deaths().crashes = children.unwrap_or_default();
        tokio::time::sleep(REST).await;
        execution.ok_or(Error::Interrupted)
    }

    /// Runs a command on data that was broken on purpose, where the assertions of an SDK are right to fail.
    async fn run_muted(&self, command: &TestCommand, node: usize) -> Result<Execution, Error> {
        let on = &self.executor.on;
        let Some(output) = on.nodes[node].sdk_output() else { return self.run(command, node).await };
        // What earlier commands have reported must count.
        while output.has_news() && !on.stop.is_stopped() {
            tokio::time::sleep(REST).await;
        }
        output.mute();
        let execution = self.run(command, node).await;
        output.unmute();
        execution
    }

    /// Runs the verifier where it must pass. A line with `trouble` is a failure too.
    async fn verify(&self, node: usize) -> Result<Execution, Error> {
        let execution = self.run(&self.verify, node).await?;
        Ok(match collapse::trouble(&execution, &self.trouble).filter(|_| execution.ended == Ended::Passed) {
            Some(trouble) => Execution {
                ended: Ended::Failed(Exit::Code(0)),
                how: "exit code 0, but a line matches `trouble`".to_owned(),
                output: format!("{}\n{trouble}", execution.output),
                ..execution
            },
            None => execution,
        })
    }

    /// Runs the writer undisturbed. If it fails, there is nothing to test.
    async fn record(&self, node: usize) -> Result<Outcome, Error> {
        let execution = self.run(&self.write, node).await?;
        self.learn_usual(&execution);
        if let Some((Hidden::Death, message)) =
            self.hidden(&execution).filter(|_| execution.ended == Ended::Passed)
        {
            self.properties
                .warn(format!("{UNTESTED}a thread or a child of `write`, which has died ({message})"));
        }
        let trouble = collapse::trouble(&execution, &self.trouble);
        let Execution { ended, how, output, invoked, .. } = execution;
        if let Some(trouble) = trouble.filter(|_| ended == Ended::Passed) {
            self.properties.record_failed_command(
                VERIFIED,
                "write without a crash",
                &trouble,
                &output,
                invoked.as_ref(),
            );
        }
        let output: String = output.lines().flat_map(|line| ["\n    ", line]).collect();
        match ended {
            Ended::Passed => Ok(Outcome::Passed),
            _ => {
                Err(Error::Target(format!("`write` failed although nothing had disturbed it: {how}{output}")))
            }
        }
    }

    /// Runs a command while a call fails. It may stop, but not hang or run into a bug. Each of these is told once.
    async fn disturb(
        &self,
        command: &TestCommand,
        node: usize,
        (is_full, words): (bool, &str),
        told: &mut BTreeSet<String>,
    ) -> Result<Outcome, Error> {
        let execution = self.run(&TestCommand { kind: Kind::Control, ..command.clone() }, node).await?;
        let (name, Execution { how, output, invoked, .. }) = (&command.name, &execution);
        let is_hung = execution.ended == Ended::TimedOut;
        let bug = collapse::bug(&execution, &self.usual_reports()).or_else(|| self.unusual_death());
        let has_aborted = collapse::has_aborted(&execution, &self.deaths().crashes);
        let trouble = collapse::trouble(&execution, &self.trouble);
        let all = stops::read(&self.rules, &execution, &self.usual_messages());
        for said in all.iter().filter(|_| bug.is_none()) {
            match said {
                // The warning of an abort says enough.
                Said::Unexplained(message) if message.is_empty() && has_aborted => {}
                Said::Unexplained(message) => self.warn_of_unexplained(name, message, words, told),
                _ => {}
            }
        }
        let said = all.iter().max();
        if let Some(Said::Suspect(message)) = &said
            && told.insert(name.clone())
        {
            self.properties.record(UNCLEAR, name, None, &format!("{message}. {words}"), &[]);
        }
        let (is_violation, title, details) = match bug {
            Some(bug) => (true, format!("{name} breaks down after a disk error"), bug),
            None if is_hung && !is_full => (true, format!("{name} after a disk error"), how.clone()),
            None if let Some(Said::Wrong(message)) = &said => {
                (true, format!("{name} has a wrong answer after a disk error"), format!("{how}: {message}"))
            }
            None if is_hung => (false, format!("`{name}` hung, perhaps waiting for space"), how.clone()),
            None if has_aborted => (
                false,
                format!("`{name}` aborted after a disk error"),
                format!("SIGABRT, {}", execution.summary()),
            ),
            // As in a cluster, a program may give up with such a line when its disk fails.
            None if let Some(trouble) = trouble => {
                (false, format!("`{name}` was in trouble after a disk error"), trouble)
            }
            None => return Ok(Outcome::Passed),
        };
        let details = format!("{details}. {words}");
        match told.insert(title.clone()) {
            true if is_violation => {
                self.properties.record_failed_command(VERIFIED, &title, &details, output, invoked.as_ref())
            }
            true => self.properties.warn(format!("{title}: {details}")),
            false => {}
        }
        Ok(Outcome::Passed)
    }

    /// Quotes each kind of error once. `words` tell the disk error that preceded it.
    fn warn_of_unexplained(&self, name: &str, message: &str, words: &str, told: &mut BTreeSet<String>) {
        let mut quoted = self.unexplained.lock().unwrap_or_else(PoisonError::into_inner);
        let quoted = quoted.entry(name.to_owned()).or_default();
        let next = quoted.count();
        let number = quoted.number(message, SYMPTOMS_MAX);
        if number.is_none() && told.insert(format!("further messages of {name}")) {
            self.properties.warn(format!(
                "{UNTESTED}the further messages with which `{name}` stops after a disk error, such as “{message}”; list the \
                 quoted ones under `outage` or `wrong_answer` to see them"
            ));
        } else if number == Some(next) {
            let what = match message {
                "" => "without a message; let it print the disk's error, or what it has missed".to_owned(),
                _ => format!(
                    "with “{message}”; add that to `outage` if it stands for the error, and otherwise to `wrong_answer`"
                ),
            };
            self.properties.warn(format!("`{name}` stopped after a disk error {what}. {words}"));
        }
    }

    /// Runs the verifier on files that no crash has touched. `on` says which.
    async fn verify_intact(&self, node: usize, on: &str) -> Result<Outcome, Error> {
        let execution = self.verify(node).await?;
        self.learn_usual(&execution);
        let Execution { ended, how, output, invoked, .. } = execution;
        if ended == Ended::Passed {
            return Ok(Outcome::Passed);
        }
        self.properties.record_failed_command(
            VERIFIED,
            "verify without a crash",
            &format!("{how}, on {on}"),
            &output,
            invoked.as_ref(),
        );
        Ok(Outcome::Failed(None))
    }

    /// Runs the verifier on a state. Only the first failure with each symptom is explained.
    async fn try_state(
        &self,
        trial: Trial,
        node: usize,
        names: &mut BTreeSet<String>,
    ) -> Result<Outcome, Error> {
        let mut execution = self.verify(node).await?;
        if execution.ended == Ended::Passed {
            let Some(bug) = self.unusual_death() else {
                let (error, mut deaths) = (self.hidden(&execution), self.deaths());
                deaths.hidden = deaths.hidden.take().max(error);
                return Ok(Outcome::Passed);
            };
            execution.how = format!("exit code 0, but {bug}");
        }
        let after = match trial.crash {
            Crash::DiskError => "a disk error",
            _ if trial.is_early => "an early crash",
            _ => "a crash",
        };
        let name = Some(format!("verify after {after}, symptom {:04x}", symptom(&execution)));
        let name = name
            .filter(|name| names.contains(name) || names.len() < SYMPTOMS_MAX)
            .unwrap_or_else(|| FURTHER.to_owned());
        if !names.insert(name.clone()) {
            return Ok(Outcome::Failed(None));
        }
        let (Execution { how, output, invoked, .. }, folder) =
            (execution, format!("crashes/{}", names.len()));
        let details = format!("{how}. {}. The run's folder `{folder}` has this state", trial.words);
        self.properties.record_failed_command(VERIFIED, &name, &details, &output, invoked.as_ref());
        Ok(Outcome::Failed(Some(folder)))
    }

    fn report(&self, coverage: &Coverage) {
        let Coverage { points, points_covered, kinds, kinds_covered, untried, failed, .. } = *coverage;
        let states: u64 = coverage.states.values().sum();
        let by_crash = Crash::ALL
            .iter()
            .filter_map(|crash| Some(format!("{} {}", coverage.states.get(crash.name())?, crash.name())));
        let extent = match untried {
            0 => "all that squall lists".to_owned(),
            _ if kinds_covered == kinds => {
                format!("some of each kind, with up to {untried} more left untried")
            }
            _ => format!("{kinds_covered} of {kinds} kinds, with up to {untried} more left untried"),
        };
        let text = format!(
            "{states} crash states at {points_covered} of {points} points ({}): {extent}",
            by_crash.collect::<Vec<_>>().join(", ")
        );
        let gap = match () {
            () if coverage.is_blind && self.search().survived.is_some() => Some(BLIND.to_owned()),
            () if coverage.is_blind => Some(NEVER_FAILS.to_owned()),
            () if coverage.is_output_late && self.may_lose.is_none_or(|may| !may.by_kill) => {
                Some(LATE.to_owned())
            }
            () if coverage.points_unreal > 0 && !self.executor.test.crashes().contains(&Crash::TornWrite) => {
                Some(format!(
                    "it cannot try {STORES}; add `torn-write` to `crashes`, which tries the pages in other orders"
                ))
            }
            () if failed == 0 && kinds_covered < kinds => Some(format!(
                "after {states} states, {} of {kinds} kinds were still untried; raise `states` of `test`, or let `write` do less",
                kinds - kinds_covered
            )),
            () => self.deaths().hidden.as_ref().and_then(|(weight, message)| Some(format!(
                "after a crash, `verify` exited with 0 although {} ({message}). Let it fail then, or keep an expected error out of \
                 its output",
                weight.doubt()?
            ))),
        };
        if coverage.ignores_contents {
            self.properties.warn(format!(
                "{UNTESTED}the contents of the files, because `verify` passes without what `write` has put into them; let it fail if an acknowledged record is missing"
            ));
        }
        if failed > 0 && states > 0 {
            self.properties.warn(format!("{failed} failed among {text}"));
        }
        // The failure outranks the gap in the verdict, and may be a known one.
        if let Some(gap) = gap.as_ref().filter(|_| failed > 0) {
            self.properties.warn(format!("{UNTESTED}the other crash states, because {gap}"));
        }
        if let Some((Hidden::Error, message)) = &self.deaths().hidden {
            self.properties.warn(format!("`verify` exited with 0 after an error ({message}); if that has cut it short, let it fail then"));
        }
        let crashes = self.executor.test.crashes();
        if crashes.contains(&Crash::DiskError)
            && ![Crash::Kill, Crash::PowerLoss].iter().any(|it| crashes.contains(it))
        {
            self.properties.warn(format!("{UNTESTED}a crash after a disk error, before `write` can repair its files; add `kill` or `power-loss` to `crashes`"));
        }
        if coverage.has_stores {
            self.properties.warn(format!("{UNTESTED}{STORES}; nor whether a failed flush loses them"));
        }
        if self.may_lose.is_some_and(|may| may.within.is_some()) {
            self.properties.warn(format!("{UNTESTED}the age in `may_lose`, because crash states have no time; `verify` decides what may be lost"));
        }
        let mut data = json!({
            "states": states, "states_by_crash": coverage.states, "points": points, "points_covered": points_covered,
            "kinds": kinds, "kinds_covered": kinds_covered, "untried": untried, "failed": failed, "gap": gap,
        });
        if !coverage.outside.is_empty() {
            data["outside"] = json!(coverage.outside);
        }
        self.properties.note(Check::NAME, text, data);
    }
}

#[async_trait]
impl TestCommands for Crashes<'_> {
    async fn drive(&self, _: &Stop, _: Duration) -> Result<(), Error> {
        let (on, node) = (&self.executor.on, self.executor.nodes()[0]);
        let none = || Error::Config("`write` and `verify` need the provider `simulated`".into());
        let states = on.nodes[node].crash_states().ok_or_else(none)?;
        self.properties.note(Check::NAME, "records the changes of `write`".into(), Json::Null);
        let control = TestCommand { kind: Kind::Control, ..self.verify.clone() };
        let (mut step, mut names, mut told) =
            (states.begin(self.search())?, BTreeSet::new(), BTreeSet::new());
        loop {
            let outcome = match step {
                Step::Write => self.record(node).await?,
                Step::WriteAndFail { is_full, words } => {
                    self.disturb(&self.write, node, (is_full, &words), &mut told).await?
                }
                Step::VerifyAndFail { is_full, words } => {
                    self.disturb(&self.verify, node, (is_full, &words), &mut told).await?
                }
                Step::VerifyIntact => self.verify_intact(node, "what `write` left at its end").await?,
                Step::VerifyAgain => self.verify_intact(node, AGAIN).await?,
                Step::VerifyBroken => {
                    let execution = on.excusing_children(node, self.run_muted(&control, node)).await?;
                    let accepts = execution.ended == Ended::Passed
                        && collapse::trouble(&execution, &self.trouble).is_none();
                    if accepts { Outcome::Passed } else { Outcome::Failed(None) }
                }
                Step::Verify(trial) => self.try_state(trial, node, &mut names).await?,
                Step::Done(coverage) => {
                    self.properties.record(VERIFIED, &self.verify.name, Some(true), "", &[]);
                    self.report(&coverage);
                    return Ok(());
                }
            };
            step = states.next(outcome)?;
        }
    }

    async fn conclude(&self, _: Duration) -> Result<(), Error> {
        Ok(())
    }
}
