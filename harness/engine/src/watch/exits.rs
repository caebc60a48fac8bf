//! Watches the ends of nodes' programs, records each, and carries out its [`Fate`].

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use squall_cluster::{Exit, ExitEvent};
use squall_facts::notes::plain;
use tokio::sync::broadcast::Receiver;
use tokio::task::JoinSet;

use crate::Stop;
use crate::deployment::Deployment;
use crate::deployment::fate::{Fate, Restarter};
use crate::deployment::lifecycle::AfterExit;
use crate::described::{UNTESTED, is_twin};
use crate::failed_start::last_lines;
use crate::watch::crash_loops::{CrashLoops, Ending, Habits};
use crate::watch::last_words::LastWords;
use crate::watch::notes::note_exit;
use crate::watch::room::Room;
use crate::watch::survived::{Explains, Survived};
use crate::watch::tolerated;
use crate::watch::twins::Twins;

/// A node's crashes get no more warnings than this, because the message of a panic may differ each time.
const WARNINGS_MAX: usize = 10;

/// What the watchers of all nodes share.
#[derive(Clone, Debug)]
pub(crate) struct Watched {
    pub deployment: Arc<Deployment>,
    /// Whether the cluster has served: an end before that is a failed start, not the target's misbehaviour.
    pub served: Arc<AtomicBool>,
    pub room: Room,
    pub crash_loops: CrashLoops,
    pub twins: Twins,
    pub survived: Survived,
}

impl Watched {
    /// Watches every node, a task each.
    pub fn watch(self, tasks: &mut JoinSet<()>) {
        for role in crate::described::roles(&*self.deployment.target).iter().filter(|role| role.keys.twins) {
            tasks.spawn(self.twins.clone().watch(self.deployment.clone(), role.clone()));
        }
        for index in 0..self.deployment.nodes.len() {
            // From now on: the task may begin after the first program has ended.
            let exits = self.deployment.nodes[index].exits();
            tasks.spawn(self.clone().watch_node(index, exits));
        }
    }

    async fn watch_node(self, index: usize, mut exits: Receiver<ExitEvent>) {
        let has_ports = self.deployment.target.described().is_none_or(|it| !it.ports(index).is_empty());
        let mut watch = NodeWatch {
            all: self,
            index,
            has_ports,
            begun: Instant::now(),
            pasts: BTreeMap::new(),
            output: LastWords::default(),
            warned: BTreeSet::new(),
            restarts: JoinSet::new(),
        };
        while let Ok(event) = exits.recv().await {
            watch.take(event).await;
        }
    }
}

/// What is known of the earlier lives of a program.
struct Past {
    habits: Habits,
    last_exit: Instant,
    first_life: Duration,
    /// Cancels its latest restart.
    pending: Stop,
}

struct NodeWatch {
    all: Watched,
    index: usize,
    has_ports: bool,
    begun: Instant,
    pasts: BTreeMap<String, Past>,
    output: LastWords,
    warned: BTreeSet<String>,
    restarts: JoinSet<()>,
}

impl NodeWatch {
    async fn take(&mut self, mut event: ExitEvent) {
        let (deployment, index) = (self.all.deployment.clone(), self.index);
        let node = &deployment.nodes[index];
        event.expected |= deployment.own_exits.is_part_of_stop(index, &event);
        deployment.lives[index].end(event.at);
        deployment.note_exit_of_parent(index, &event);
        let (ending, serves) = (self.ending(&event), self.all.served.load(Ordering::Relaxed));
        let fate = deployment.fate(index, &event, serves, self.all.room.is_short());
        let cause = self.record(&event, fate, serves);
        if fate.is_blamed_on_fault
            && matches!(cause, Cause::Untold(_))
            && deployment.target.described().is_some()
        {
            let (ExitEvent { program, exit, .. }, name, reason) =
                (&event, node.name(), deployment.excuses.reason(index));
            self.warn_once(format!(
                "`{program}` on {name} ended with {exit}{reason}; squall takes that for the cause without testing it, so see its log"
            ));
        }
        if let Some(text) = explanation(fate.after_exit, node.name()).filter(|_| fate.restart.is_none()) {
            warn(&deployment, text);
        }
        if fate.stays_down && is_twin(&*deployment.target, index) {
            note_lost_twin(&deployment, index, &event);
        }
        if let Some(disk) = node.disk().filter(|_| fate.after_exit == AfterExit::Finished) {
            // Nothing would repeat a set-up whose files a power loss has taken. If this fails, so will the fault.
            disk.write_back(Duration::ZERO).ok();
        }
        // With the node itself gone there is nothing to go on with: healing will say the same.
        if let Err(gone) = node.is_paused().await {
            deployment.stop.stop(&format!("a node was lost: {gone}"));
        }
        if let Some((restarter, after)) = fate.restart {
            if self.weigh(&event.program, (ending, after), serves) {
                self.warn_of_restart(&event, restarter, cause);
            }
            while self.restarts.try_join_next().is_some() {}
            let superseded = Stop::default();
            std::mem::replace(&mut self.past(&event.program).pending, superseded.clone())
                .stop("a later exit");
            self.restarts.spawn(revive(deployment, index, after, superseded));
        }
    }

    fn past(&mut self, program: &str) -> &mut Past {
        self.pasts.entry(program.to_owned()).or_insert_with(|| Past {
            habits: Habits::of(self.has_ports, self.all.deployment.programs(self.index).len() > 1),
            last_exit: self.begun,
            first_life: self.begun.elapsed(),
            pending: Stop::default(),
        })
    }

    /// Compares the life that has ended with the earlier ones.
    fn ending(&mut self, event: &ExitEvent) -> Ending {
        let past = self.past(&event.program);
        let (previous, first_life) =
            (std::mem::replace(&mut past.last_exit, Instant::now()).elapsed(), past.first_life);
        let life = &self.all.deployment.lives[self.index];
        // The restarts of a job hide for how long the other programs of its node have lived.
        let is_cut_short = match life.jobs().iter().any(|job| *job != event.program) {
            true => 2 * previous < first_life,
            false => life.is_cut_short(event.at),
        };
        Ending { exit: event.exit, previous, is_cut_short }
    }

    /// Writes the exit into the log, with any crash that it shows.
    fn record(&mut self, event: &ExitEvent, fate: Fate, serves: bool) -> Cause {
        let (deployment, index) = (self.all.deployment.clone(), self.index);
        let node = &deployment.nodes[index];
        let minded = !event.expected && !fate.is_excused;
        let last_words = if minded { last_lines(&deployment, index, &event.program) } else { Vec::new() };
        note_exit(&deployment.recorder, node.name(), event, fate.is_excused, &last_words);
        let is_by_role = matches!(fate.restart, Some((Restarter::Role, _)));
        let is_notable = event.exit != Exit::Code(0) || self.has_ports && serves && is_by_role;
        let uncaught = self.output.uncaught(&deployment, index, event);
        let message = uncaught.as_ref().filter(|_| !event.expected).map(|it| it.message.clone());
        let crash = match event.expected {
            true => tolerated::note_stopped(&deployment, index, event, serves),
            false if fate.is_excused && is_notable && !self.all.room.is_short() => {
                let has_message = uncaught.is_some();
                // The warning of a restart names a signal, but not the panic behind an exit code.
                tolerated::note(&deployment, index, event, serves, uncaught)
                    .filter(|_| has_message || fate.is_blamed_on_fault)
            }
            false => None,
        };
        let logged =
            || node.log_dir().join(format!("{}.log", event.program)).metadata().map_or(0, |it| it.len());
        let is_shutdown = event.expected && event.exit != Exit::Signal(nix::libc::SIGKILL);
        let explains =
            (minded || crash.is_some()).then_some(Explains::All).or(message.clone().map(Explains::Only));
        if let Some(explains) = explains.or(is_shutdown.then(|| Explains::Shutdown(logged()))) {
            self.all.survived.note_exit(index, event.at, explains);
        }
        if let Some(text) = crash.clone().filter(|_| self.warned.len() < WARNINGS_MAX) {
            self.warn_once(text);
        }
        // An error here comes again when the run asks at its end.
        tolerated::note_children(&deployment, index, serves, |it| tolerated::reports(event, minded, it)).ok();
        if crash.is_some() { Cause::Told } else { Cause::Untold(message) }
    }

    /// Counts an exit that is followed by a restart towards the program's habits, or towards a loop. Returns whether it is unusual.
    fn weigh(&mut self, program: &str, (ending, delay): (Ending, Duration), serves: bool) -> bool {
        let (Watched { deployment, twins, crash_loops, .. }, index) = (self.all.clone(), self.index);
        let (is_twin, is_calm) = (is_twin(&*deployment.target, index), !deployment.was_harmed());
        let is_job = !self.has_ports && !is_twin && ending.exit == Exit::Code(0);
        if is_job && !deployment.excuses.now(index) {
            self.warn_once(doubt_of_job(&deployment.name(index), program));
        }
        if ending.exit == Exit::Code(0) {
            deployment.lives[index].note_job(program);
        }
        let habits = &mut self.past(program).habits;
        if (serves || is_job) && is_calm {
            habits.learn(ending);
        }
        let failed = habits.is_failure(ending);
        if is_twin {
            twins.note_restart(index);
        } else if serves && failed {
            crash_loops.failed(index, program, (ending, delay), habits);
        }
        serves && (failed || !habits.is_usual(ending))
    }

    fn warn_of_restart(&mut self, event: &ExitEvent, restarter: Restarter, cause: Cause) {
        let deployment = &self.all.deployment;
        let restarter = match restarter {
            Restarter::Role => "its role",
            Restarter::Watchdog if deployment.target.described().is_some() => "the watchdog",
            Restarter::Watchdog | Restarter::LateStart => return,
        };
        let Cause::Untold(message) = cause else { return };
        if message.is_none() || self.warned.len() < WARNINGS_MAX {
            let (ExitEvent { program, exit, .. }, name) = (event, deployment.name(self.index));
            let why = message.map(|it| format!(" ({it})")).unwrap_or_default();
            self.warn_once(format!("`{program}` on {name} ended with {exit}{why}; {restarter} restarts it"));
        }
    }

    fn warn_once(&mut self, text: String) {
        if self.warned.insert(text.clone()) {
            warn(&self.all.deployment, text);
        }
    }
}

/// Whether a warning has already said why a program ended. If not, its last message, if it has one.
enum Cause {
    Told,
    Untold(Option<String>),
}

/// What the user should know about what follows an exit on this node.
fn explanation(after_exit: AfterExit, node: &str) -> Option<String> {
    const ONCE: &str = "`x-squall: {once: true}`";
    match after_exit {
        AfterExit::Finished => Some(format!(
            "{UNTESTED}`{node}` ended with exit code 0 before any fault, so it counts as a set-up and stays down; with \
             {ONCE} the test waits for it"
        )),
        AfterExit::TooLate => Some(format!(
            "`{node}` ended with exit code 0 after the faults began; if it is a set-up, give it {ONCE}"
        )),
        AfterExit::NoAttemptsLeft(most) => Some(format!(
            "`{node}` stays down, because `max_attempts` is {most}; as in Docker Compose, `delay` does not space them"
        )),
        AfterExit::RestartAfter(_) | AfterExit::Nothing => None,
    }
}

/// A worker that gives up at each start looks the same as a job that has done its work.
fn doubt_of_job(node: &str, program: &str) -> String {
    format!(
        "{UNTESTED}whether `{program}` on {node} stays up: it ends with exit code 0, so it counts as a job that may \
         end again and again; if it should keep running, see its log"
    )
}

/// A twin may end, but one that is alone contradicts nobody. If that happens before any fault, the run is unknown.
fn note_lost_twin(deployment: &Deployment, node: usize, event: &ExitEvent) {
    let twins = crate::described::role_of(&*deployment.target, node).map(|role| role.nodes.clone());
    let left =
        twins.into_iter().flatten().filter(|twin| *twin != node && deployment.running(*twin) > 0).count();
    let what = format!("the twin {} ended with {}", deployment.name(node), event.exit);
    match left < 2 && !deployment.was_harmed() {
        true => {
            note(deployment, "no-twins", format!("{what} before any fault; see its log, or set `restart`"))
        }
        false => warn(deployment, format!("{what}, and stays down; `restart` would start it again")),
    }
}

fn warn(deployment: &Deployment, text: String) {
    note(deployment, "warning", text);
}

fn note(deployment: &Deployment, kind: &str, text: String) {
    deployment.recorder.tell(plain(kind, None, text));
}

/// Restarts a node's programs after a delay, or later if a fault keeps the node down or paused then. If that fault has started
/// the program and it has ended again, this restart is `superseded`: both together would run a job twice as often.
async fn revive(deployment: Arc<Deployment>, node: usize, after: Duration, superseded: Stop) {
    loop {
        tokio::time::sleep(after).await;
        if superseded.is_stopped() {
            return;
        }
        // If it cannot be started, it stays down, as its exit says already.
        let postponed = matches!(deployment.revive_as_asked(node).await, Ok(false));
        if !postponed || deployment.running(node) == deployment.programs(node).len() {
            return;
        }
    }
}
