//! Ends of nodes' programs: each is noted, with whether anybody need mind it, and a watchdog starts them again.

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
use crate::deployment::lifecycle::{self, AfterExit};
use crate::described::UNTESTED;
use crate::failed_start::last_lines;
use crate::membership::Standing;
use crate::watch::crash_loops::{CrashLoops, Ending, Habits};
use crate::watch::last_words::LastWords;
use crate::watch::notes::note_exit;
use crate::watch::room::Room;
use crate::watch::survived::{Explains, Survived};
use crate::watch::tolerated;
use crate::watch::twins::Twins;

/// A node's crashes get no more warnings than this, because the message of a panic may differ each time.
const WARNINGS_MAX: usize = 10;

/// What decides whether an end is excused.
#[derive(Clone, Debug)]
pub(crate) struct Watched {
    pub deployment: Arc<Deployment>,
    /// Whether the cluster has served: an end before that is a failed start, not the target's misbehaviour.
    pub served: Arc<AtomicBool>,
    pub room: Room,
    pub crash_loops: CrashLoops,
    pub twins: Twins,
    pub survived: Survived,
    /// After how long what ended by itself is started again; never if not said.
    pub watchdog: Option<Duration>,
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
        let Watched { deployment, served, room, crash_loops, twins, survived, watchdog } = self;
        let node = &deployment.nodes[index];
        let (mut restarts, mut pending, mut warned) = (JoinSet::new(), BTreeMap::new(), BTreeSet::new());
        let has_ports = deployment.target.described().is_none_or(|it| !it.ports(index).is_empty());
        let (begun, mut pasts, mut output) = (Instant::now(), BTreeMap::new(), LastWords::default());
        while let Ok(mut event) = exits.recv().await {
            event.expected |= deployment.own_exits.is_part_of_stop(index, &event);
            deployment.lives[index].end(event.at);
            let shares_node = deployment.programs(index).len() > 1;
            let first_past = || (Habits::of(has_ports, shares_node), begun, begun.elapsed());
            let (habits, last_exit, first_life) =
                pasts.entry(event.program.clone()).or_insert_with(first_past);
            let previous = std::mem::replace(last_exit, Instant::now()).elapsed();
            // The restarts of a job hide for how long the other programs of its node have lived.
            let is_beside_job = deployment.lives[index].jobs().iter().any(|job| *job != event.program);
            let is_cut_short = match is_beside_job {
                true => 2 * previous < *first_life,
                false => deployment.lives[index].is_cut_short(event.at),
            };
            let after_exit = if event.expected {
                lifecycle::count_anew(&deployment, index);
                AfterExit::Nothing
            } else {
                lifecycle::decide(&deployment, index, event.exit)
            };
            let by_role = if let AfterExit::RestartAfter(delay) = after_exit { Some(delay) } else { None };
            let has_finished = after_exit == AfterExit::Finished;
            let is_promised = !has_finished
                && deployment.excuses.take_restart(index)
                && !event.expected
                && (watchdog.is_some() || !deployment.give_up_on(index));
            let watchdog =
                watchdog.filter(|_| !has_finished).or(by_role).or(is_promised.then_some(Duration::ZERO));
            let serves = served.load(Ordering::Relaxed);
            // A removal can take effect long after the fault that asked for it, and the node then ends by itself.
            let leaves = deployment.roll.standing(index) != Standing::Member;
            let is_twin = crate::described::is_twin(&*deployment.target, index);
            let may_end = !serves || leaves || has_finished || is_twin || watchdog.is_some();
            let excused = may_end || deployment.excuses.now(index) || room.is_short();
            let minded = !event.expected && !excused;
            let stays_down = serves && !event.expected && !has_finished && !is_twin && watchdog.is_none();
            let is_described = deployment.target.described().is_some();
            deployment.own_exits.note(index, &event.program, excused && stays_down && is_described);
            let last_words = if minded { last_lines(&deployment, index, &event.program) } else { Vec::new() };
            note_exit(&deployment.recorder, node.name(), &event, excused, &last_words);
            let is_notable = event.exit != Exit::Code(0) || has_ports && serves && by_role.is_some();
            let uncaught = output.uncaught(&deployment, index, &event);
            let message = uncaught.as_ref().filter(|_| !event.expected).map(|it| it.message.clone());
            let crash = match event.expected {
                true => tolerated::note_stopped(&deployment, index, &event, serves),
                false if excused && is_notable && !room.is_short() => {
                    tolerated::note(&deployment, index, &event, serves, uncaught)
                }
                false => None,
            };
            let is_told = crash.is_some();
            let logged =
                || node.log_dir().join(format!("{}.log", event.program)).metadata().map_or(0, |it| it.len());
            let is_shutdown = event.expected && event.exit != Exit::Signal(nix::libc::SIGKILL);
            let explains =
                (minded || is_told).then_some(Explains::All).or(message.clone().map(Explains::Only));
            if let Some(explains) = explains.or(is_shutdown.then(|| Explains::Shutdown(logged()))) {
                survived.note_exit(index, event.at, explains);
            }
            if let Some(text) =
                crash.filter(|text| warned.len() < WARNINGS_MAX && warned.insert(text.clone()))
            {
                warn(&deployment, text);
            }
            // An error here comes again when the run asks at its end.
            tolerated::note_children(&deployment, index, serves, |it| tolerated::reports(&event, minded, it))
                .ok();
            if let Some(text) = explanation(after_exit, node.name()).filter(|_| watchdog.is_none()) {
                warn(&deployment, text);
            }
            if is_twin && serves && !event.expected && watchdog.is_none() {
                note_lost_twin(&deployment, index, &event);
            }
            if let Some(disk) = node.disk().filter(|_| has_finished) {
                // Nothing would repeat a set-up whose files a power loss has taken. If this fails, so will the fault.
                disk.write_back(Duration::ZERO).ok();
            }
            // With the node itself gone there is nothing to go on with: healing will say the same.
            if let Err(gone) = node.is_paused().await {
                deployment.stop.stop(&format!("a node was lost: {gone}"));
            }
            // Many services exit until those that they need are up, and rely on their restart policy.
            let delay = if serves { watchdog } else { by_role };
            if let Some(after) = delay.filter(|_| !event.expected) {
                let ending = Ending { exit: event.exit, previous, is_cut_short };
                let is_job = !has_ports && !is_twin && event.exit == Exit::Code(0);
                if (serves || is_job) && !deployment.was_harmed() {
                    habits.learn(ending);
                }
                let doubt =
                    (is_job && !deployment.was_harmed()).then(|| doubt_of_job(node.name(), &event.program));
                if let Some(text) = doubt.filter(|text| warned.insert(text.clone())) {
                    warn(&deployment, text);
                }
                if event.exit == Exit::Code(0) {
                    deployment.lives[index].note_job(&event.program);
                }
                let failed = habits.is_failure(ending);
                if is_twin {
                    twins.note_restart(index);
                } else if serves && failed {
                    crash_loops.failed(index, &event.program, (ending, after), habits);
                }
                let restarter = by_role
                    .map(|_| "its role")
                    .or((deployment.has_watchdog && is_described).then_some("the watchdog"));
                if let Some(restarter) =
                    restarter.filter(|_| serves && (failed || !habits.is_usual(ending)) && !is_told)
                {
                    let (program, name) = (&event.program, node.name());
                    let why = message.map(|it| format!(" ({it})")).unwrap_or_default();
                    let text = format!(
                        "`{program}` on {name} ended with {}{why}; {restarter} restarts it",
                        event.exit
                    );
                    if (why.is_empty() || warned.len() < WARNINGS_MAX) && warned.insert(text.clone()) {
                        warn(&deployment, text);
                    }
                }
                while restarts.try_join_next().is_some() {}
                let superseded = Stop::default();
                pending
                    .insert(event.program.clone(), superseded.clone())
                    .inspect(|it| it.stop("a later exit"));
                restarts.spawn(revive(deployment.clone(), index, after, superseded));
            }
        }
    }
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
        "{UNTESTED}whether `{program}` on {node} stays up: it ended with exit code 0 before any fault, so it counts as a job that may \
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
