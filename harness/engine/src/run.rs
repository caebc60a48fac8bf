//! The life of a run, from preparing the target to its stored history.
//!
//! prepare → provision → start → ready → warm-up → main (with faults) → heal → recovered → final → end.
//! Whatever happens on the way, the cluster is taken down and the log is closed. Judging is not done here:
//! it works on the log alone, so that a stored run can be judged again.

pub(crate) mod calm;
pub(crate) mod criteria;
pub(crate) mod final_phase;
pub(crate) mod floors;
mod odds;
pub(crate) mod opening;
mod peers;
mod preparation;
pub(crate) mod progress;
mod recovery;
pub(crate) mod selection;
mod sequel;
mod silences;
pub(crate) mod sparse;
pub(crate) mod stuck;

use std::path::PathBuf;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use serde_json::Value as Json;
use squall_checkers::run::{CUT_SHORT, Coverage};
use squall_cluster::{Capability, Cluster, ClusterSpec, Provider};
use squall_facts::Warning;
use squall_facts::notes::{Offered, Warned, plain};
use squall_facts::panics::PanicWatch;
use squall_history::{Entry, Note, Phase};
use tokio::task::JoinSet;

use crate::Error;
use crate::deployment::Deployment;
use crate::deployment::{proxy, ready};
use crate::described::{self, OWN, TestCommands, UNTESTED, client_nodes, needs_no_client};
use crate::generator::{Context, Generator, Rate};
use crate::protocol::{Layout, Nemesis, NodeLayout, Setting, Target, Workload};
use crate::recorder::{Recorder, RunClock, Watcher, Writing};
use crate::run::calm::Calm;
use crate::run::final_phase::{FinalPhase, Limits};
use crate::run::floors::Floors;
use crate::run::progress::{Progress, Watched};
use crate::run::selection::Selection;
use crate::scheduler::{Driven, Load, Stage, Worker, close, drive_with_failover};
use crate::sdk::Collector;
use crate::seed::Seed;
use crate::stop::Stop;
use crate::watch::crash_loops::CrashLoops;
use crate::watch::longlogs::LongLogs;
use crate::watch::notes::{header, keep_messages, note_trouble};
use crate::watch::room::Room;
use crate::watch::{exits, monitor, traffic};
#[doc(hidden)]
pub use preparation::Preparation;
use recovery::Recovery;
#[doc(hidden)]
pub use sequel::Sequel;

/// Everything about a run, resolved.
#[derive(Debug)]
pub struct RunSpec {
    /// Its name within its campaign.
    pub name: String,
    /// Its folder in the store. It exists, and holds no history yet.
    pub dir: PathBuf,
    /// Its seed.
    pub seed: u64,
    /// Number of nodes.
    pub nodes: usize,
    /// The number of concurrent processes.
    pub workers: usize,
    /// Operations per second over all processes; `None` for no limit.
    pub rate: Option<f64>,
    /// How long clients act before faults begin.
    pub warm_up: Duration,
    /// How long the main phase lasts.
    pub time_limit: Duration,
    /// How long the cluster may take to serve again after healing.
    pub recovery_limit: Duration,
    /// How long an operation may take.
    pub op_timeout: Duration,
    /// How long the cluster may take to serve after it was started.
    pub ready_limit: Duration,
    /// The system under test.
    pub target: Arc<dyn Target>,
    /// What clients do.
    pub workload: Arc<dyn Workload>,
    /// The fault schedule.
    pub nemesis: Box<dyn Nemesis>,
    /// The consistency model to check.
    pub consistency: String,
    /// Everything else worth keeping in the log's header.
    pub options: Json,
    /// Whether to keep packet captures.
    pub pcap: bool,
    /// The delay before a program that exited is restarted; `None` disables restarts. Such exits are not anomalies.
    pub watchdog: Option<Duration>,
}

/// The summary of a completed run.
#[derive(Clone, Debug)]
pub struct Finished {
    /// The version that the target reported.
    pub target_version: String,
    /// Operations from the warm-up to the recovery.
    pub driven: Driven,
    /// Seconds from healing until every node served, if they did within the limit.
    pub recovery_seconds: Option<f64>,
    /// Why the run ended early, if it did.
    pub stopped: Option<String>,
}

/// The final reads wait at least this long for an answer, however short the `recovery_limit` is.
const FINAL_LIMIT_MIN: Duration = Duration::from_secs(10);
/// How long the end of a run waits for a node to stop.
const FREEZE_LIMIT: Duration = Duration::from_secs(1);

/// The run log's name in a run's folder.
pub const LOG_FILE: &str = "history.jsonl.zst";

/// The kind of the note that says how many messages there were.
pub const MESSAGES: &str = "messages";

/// Validates the run's configuration before anything starts.
pub fn check(spec: &RunSpec) -> Result<(), Error> {
    for f in spec.workload.functions() {
        if !spec.target.supports(f) {
            return Err(Error::Config(format!(
                "the workload `{0}` needs `{f}`, which the target `{1}` does not support; choose another, or see \
                 `squall list workloads {0}` for an option that leaves it out",
                spec.workload.name(),
                spec.target.name()
            )));
        }
    }
    if spec.nodes == 0 || spec.workers == 0 {
        return Err(Error::Config("a run needs at least one node and one process".into()));
    }
    let name = spec.target.name();
    if let Some(nodes) = described::nodes_of_roles(&*spec.target).filter(|nodes| *nodes != spec.nodes) {
        return Err(Error::Config(format!(
            "the roles of `{name}` have {nodes} nodes, not {}; leave out `nodes`, or change the `count` of a role",
            spec.nodes
        )));
    }
    if spec.workload.name() == OWN && spec.target.described().is_none() {
        return Err(Error::Config(format!(
            "the workload `{OWN}` needs a client program, and `{name}` has none"
        )));
    }
    if needs_no_client(spec.workload.name()) && spec.target.described().is_none() {
        let workload = spec.workload.name();
        return Err(Error::Config(format!(
            "the workload `{workload}` needs a description, and `{name}` is none"
        )));
    }
    spec.workload.checks(&spec.consistency)?;
    crate::deployment::losses::check(&*spec.target, spec.workload.name(), spec.nodes)?;
    spec.nemesis.fits(&*spec.target)
}

/// Executes a run. An error means that the harness, provisioning or the target's set-up failed. Later
/// misbehaviour of the target is recorded in the log for the checks.
pub async fn run(
    spec: RunSpec,
    provider: &dyn Provider,
    stop: Stop,
    progress: Progress,
    watcher: Option<Watcher>,
) -> Result<Finished, Error> {
    check(&spec)?;
    boxed_run((spec, None), provider, stop, progress, watcher).await
}

/// An `async fn` is compiled in every crate that awaits it. Behind this box the engine is compiled once, here.
#[inline(never)]
fn boxed_run<'a>(
    spec: (RunSpec, Option<Sequel<'a>>),
    provider: &'a dyn Provider,
    stop: Stop,
    progress: Progress,
    watcher: Option<Watcher>,
) -> Pin<Box<dyn Future<Output = Result<Finished, Error>> + Send + 'a>> {
    Box::pin(run_phases(spec, provider, stop, progress, watcher))
}

async fn run_phases(
    (spec, sequel): (RunSpec, Option<Sequel<'_>>),
    provider: &dyn Provider,
    stop: Stop,
    progress: Progress,
    watcher: Option<Watcher>,
) -> Result<Finished, Error> {
    let panics = PanicWatch::start();
    progress.phase("prepare");
    let found = provider.found();
    let version = match &found {
        None => spec.target.prepare().await?,
        Some(found) => {
            spec.target.prepare_clients().await?;
            found.version.clone().unwrap_or_else(|| "unknown".to_owned())
        }
    };
    progress.phase("provision");
    let mut needs = sequel.as_ref().map_or_else(|| spec.nemesis.needs(), |it| it.needs.clone());
    needs.insert(Capability::Nodes);
    // Crash states must know the holes and the reserved space that `setup` leaves.
    needs.extend(described::tries_crash_states(&*spec.target).then_some(Capability::Disk));
    let mut hosts = spec.target.described().map(described::Described::hosts).unwrap_or_default();
    Preparation::of(&spec).ask(provider, spec.nodes, &mut hosts, &mut needs);
    let wanted = ClusterSpec {
        nodes: spec.nodes.max(hosts.len()),
        clients: spec.workers + 1,
        seed: Seed(spec.seed).network(),
        dir: spec.dir.clone(),
        needs,
        pcap: spec.pcap,
        visible: spec.target.uses(),
    };
    let mut cluster = match hosts[..] {
        [] => provider.provision(&wanted).await?,
        _ => provider.provision_named(&wanted, &hosts).await?,
    };
    let job_hosts = cluster.nodes.split_off(cluster.nodes.len() - (wanted.nodes - spec.nodes));
    let nodes = spec.dir.join("nodes");
    let live = ActiveRun::start(
        (spec, sequel),
        (&cluster, job_hosts),
        (version, found.is_some()),
        stop,
        progress.clone(),
        watcher,
    );
    let result = match live {
        Ok(live) => live.finish().await,
        Err(e) => Err(e),
    };
    progress.phase("shut down");
    let down = cluster.shut_down().await;
    // Simulated runs are made sparse only when they are stored, because file calls are slow in a simulation.
    if !provider.runs_in_simulator() {
        free_zeros(nodes).await;
    }
    match (result, down) {
        (Ok(_), Ok(())) if panics.saw_one() => {
            Err(Error::Broken("squall had an internal error, so a part of this run may be missing".into()))
        }
        (result, Ok(())) => result,
        (Ok(_), Err(down)) => Err(Error::Harmed { why: down.to_string(), left: vec![down.to_string()] }),
        (Err(Error::Harmed { why, mut left }), Err(down)) => {
            left.push(down.to_string());
            Err(Error::Harmed { why, left })
        }
        (Err(e), Err(down)) => Err(Error::Harmed { why: e.to_string(), left: vec![down.to_string()] }),
    }
}

/// Gives back the disk space of the zeros in the files of a run's nodes.
#[doc(hidden)]
pub async fn free_zeros(nodes: PathBuf) {
    // If the task fails, the files only take more space.
    let _ = tokio::task::spawn_blocking(move || sparse::dig(&nodes)).await;
}

fn layout(cluster: &Cluster, target: &dyn Target) -> Result<Layout, Error> {
    let nodes = cluster.nodes.iter().map(|node| {
        let name = node.name().to_owned();
        let address = if target.uses_ipv6() { node.ipv6_address() } else { Some(node.address()) };
        let none = || Error::Config(format!("`{}` uses IPv6, but {name} has no IPv6 address", target.name()));
        Ok(NodeLayout { address: address.ok_or_else(none)?, name, data_dir: node.data_dir().to_owned() })
    });
    Ok(Layout { nodes: nodes.collect::<Result<_, Error>>()? })
}

/// A run whose cluster exists.
struct ActiveRun<'a> {
    spec: RunSpec,
    sequel: Option<Sequel<'a>>,
    version: String,
    deployment: Arc<Deployment>,
    writing: Writing,
    progress: Progress,
    background: JoinSet<()>,
    // It outlives the programs, which would otherwise log their lost connections.
    proxy: JoinSet<()>,
    // Whether the cluster was already running; if so, the run neither starts nor stops it.
    found: bool,
    /// Whether the recovery has needed a restart that may have cured other nodes.
    has_restarted_late: AtomicBool,
    // Whether the cluster has served: an exit before that is a failed start, not the target's misbehaviour.
    served: Arc<AtomicBool>,
    survived: crate::watch::survived::Survived,
    // How long a described system took until then.
    first_start: Duration,
    room: Room,
    crash_loops: CrashLoops,
    logs: LongLogs,
    sdk: Collector,
}

impl<'a> ActiveRun<'a> {
    fn start(
        (spec, sequel): (RunSpec, Option<Sequel<'a>>),
        (cluster, job_hosts): (&Cluster, Vec<Arc<dyn squall_cluster::Node>>),
        (version, found): (String, bool),
        stop: Stop,
        progress: Progress,
        watcher: Option<Watcher>,
    ) -> Result<Self, Error> {
        let layout = Arc::new(layout(cluster, &*spec.target)?);
        let room = Room::new(spec.dir.clone(), layout.names());
        let logs = LongLogs::of(&cluster.nodes, spec.target.log_patterns());
        let clock = RunClock::start();
        let (recorder, writing) = Recorder::start(clock, spec.workers, &spec.dir.join(LOG_FILE), watcher)?;
        if sequel.is_some() {
            recorder.hold();
        }
        let mut header = header(&spec, &layout, &version);
        recorder.note(|time| {
            // Stories match times of the log with those of messages, so this is the date of time 0.
            header.started_unix_nanos -= time;
            Entry::Run(Box::new(header))
        });
        let deployment = Deployment::new(
            cluster.nodes.clone(),
            cluster.net.clone(),
            cluster.links.clone(),
            layout,
            spec.target.clone(),
            spec.workers,
            recorder.clone(),
            stop,
        );
        let mut deployment = deployment.with_client_host(cluster.client_host.clone());
        (deployment.job_hosts, deployment.watchdog) = (job_hosts, spec.watchdog);
        let deployment = Arc::new(deployment.with_ready_limit(spec.ready_limit));
        progress.set(|w| {
            w.recorder = Some(recorder);
            w.deployment = Some(deployment.clone());
        });
        Ok(ActiveRun {
            spec,
            sequel,
            version,
            sdk: Collector::new(&deployment),
            deployment,
            writing,
            progress,
            background: JoinSet::new(),
            proxy: JoinSet::new(),
            found,
            has_restarted_late: AtomicBool::default(),
            served: Arc::default(),
            survived: Default::default(),
            first_start: Duration::ZERO,
            room,
            crash_loops: CrashLoops::default(),
            logs,
        })
    }

    async fn finish(mut self) -> Result<Finished, Error> {
        let lived = self.live().await;
        let relayed = self
            .deployment
            .review_proxy()
            .inspect_err(|e| self.note(squall_requests::Board::TROUBLE, e.to_string()));
        // The log of a failed start needs its header too.
        let mut lived = self.take_sequel().and(relayed).and(self.note_crashed_children()).and(lived);
        // A full disk overrides any other result, since it may have caused that result.
        if let Some(full) = self.room.look().await {
            self.note("no-room", full.clone());
            lived = Err(Error::Broken(full));
        }
        self.background.abort_all();
        // A node that outlives another would log an error about that, which may count as `trouble`.
        for node in self.deployment.nodes.iter().skip(1).filter(|_| !self.found) {
            _ = tokio::time::timeout(FREEZE_LIMIT, node.pause()).await;
        }
        for node in &self.deployment.nodes {
            if !self.found {
                // Ignore errors: surviving processes die with their namespace.
                let _ = node.kill().await;
            }
            if let Err(e) = node.gather_logs().await {
                self.note("warning", format!("cannot collect the logs of {}: {e}", node.name()));
            }
        }
        self.sdk.finish(&self.spec.dir);
        if let Err(e) = &lived {
            let broke = Warned { of_target: Some(matches!(e, Error::Target(_))), ..Warned::default() };
            self.tell(broke.note(None, Warning::Broke(&e.to_string()).to_string()));
            // An attached cluster outlives the run, so its faults must be removed.
            if self.found
                && let Err(harm) = self.deployment.heal().await
            {
                self.note("warning", format!("a fault may still be active in the cluster: {harm}"));
                lived = Err(Error::Harmed { why: e.to_string(), left: vec![harm.to_string()] });
            }
        }
        note_trouble(&self.deployment, &self.logs, self.room.is_short())?;
        if !self.room.is_short() && !self.found {
            self.survived.note_all(&self.deployment, &self.logs)?;
        }
        self.note_messages();
        if let Err(e) = keep_messages(&self.deployment, &self.spec.dir) {
            self.note("warning", format!("cannot save the messages between nodes: {e}"));
        }
        self.phase("end");
        self.progress.set(|w| *w = Watched::default());
        let (driven, recovery_seconds) = match lived {
            Ok(lived) => lived,
            Err(e) => {
                self.writing.finish()?;
                return Err(e);
            }
        };
        self.writing.finish()?;
        Ok(Finished {
            target_version: self.version,
            driven,
            recovery_seconds,
            stopped: self.deployment.stop.reason(),
        })
    }

    fn note_crashed_children(&self) -> Result<(), Error> {
        let serves = self.served.load(Ordering::Relaxed);
        for host in &self.deployment.job_hosts {
            self.deployment.note_children_of_job(&**host, None)?;
        }
        (0..self.deployment.nodes.len()).try_for_each(|node| {
            crate::watch::tolerated::note_children(&self.deployment, node, serves, |_| false)
        })
    }

    /// Warns of writable folders of this machine that are mounted beside a faulty disk.
    fn warn_of_mounts(&self) {
        use squall_cluster::container::MountSource::Machine;
        let hosts = self.spec.target.described().map(|described| described.hosts()).unwrap_or_default();
        let with_disk =
            hosts.iter().zip(self.deployment.nodes.iter()).filter(|(_, node)| node.disk().is_some());
        let places: std::collections::BTreeSet<_> = with_disk
            .filter_map(|(host, _)| host.container.as_ref())
            .flat_map(|container| &container.root.mounts)
            .filter(|mount| !mount.read_only && matches!(&mount.source, Machine(path) if !path.is_file()))
            .map(|mount| mount.at.display().to_string())
            .collect();
        for at in places {
            let advice = "use a volume if it holds data, or else mount it read-only";
            self.note("warning", format!("{UNTESTED}disk faults do not reach the mount at {at}: {advice}"));
        }
    }

    async fn live(&mut self) -> Result<(Driven, Option<f64>), Error> {
        self.phase("setup");
        let begun = Instant::now();
        self.warn_of_mounts();
        let preparation = Preparation::of(&self.spec);
        preparation.set_date(&self.deployment)?;
        if preparation.sees_requests {
            proxy::start(&self.deployment, &mut self.proxy).await?;
        }
        let twins = crate::watch::twins::Twins::default();
        let watched = exits::Watched {
            twins: twins.clone(),
            deployment: self.deployment.clone(),
            served: self.served.clone(),
            survived: self.survived.clone(),
            room: self.room.clone(),
            crash_loops: self.crash_loops.clone(),
        };
        watched.watch(&mut self.background);
        self.background.spawn(self.room.clone().watch(self.deployment.stop.clone()));
        self.background.spawn(self.logs.clone().watch());
        self.sdk.watch(&self.deployment, &mut self.background);
        if self.found {
            self.spec.target.take_up(&self.deployment).await?;
        } else {
            for node in 0..self.deployment.nodes.len() {
                self.spec.target.bring_up(node, &self.deployment).await?;
                self.deployment.lives[node].begin_first();
            }
            self.spec.target.bootstrap(&self.deployment).await?;
        }
        ready::wait(&self.deployment, self.spec.op_timeout, self.spec.ready_limit).await?;
        self.note_crashed_children()?;
        self.served.store(true, Ordering::Relaxed);
        // A program may have ended since its probe, or unnoticed by it. That was excused as a part of the start, so it fails the start.
        let is_member =
            |node: &usize| self.deployment.roll.standing(*node) == crate::membership::Standing::Member;
        crate::failed_start::none_exited(
            &self.deployment,
            (0..self.deployment.nodes.len()).filter(is_member),
        )?;
        self.deployment.started.get_or_init(Instant::now);
        self.first_start = self.spec.target.described().map_or(Duration::ZERO, |_| begun.elapsed());
        if self.sequel.is_some() {
            self.take_sequel()?;
            // Branches begin at whole milliseconds, and one at the warm-up must come after the shared start.
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
        self.background.spawn(self.deployment.watch_first_children());
        self.background.spawn({
            let mut tasks = monitor::watch_nodes(self.deployment.clone());
            crate::deployment::published::forward(&self.deployment, &mut tasks).await?;
            async move { while tasks.join_next().await.is_some() {} }
        });
        let workers = self.set_up_workload().await?;
        let target = self.spec.target.clone();
        let commands = match target.described() {
            Some(described) => described.test_commands(&self.deployment, Seed(self.spec.seed)).await?,
            None => None,
        };
        if commands.is_some()
            && target.described().is_some_and(|it| it.test_hosts().is_none() && !it.keys().tries_crash_states)
        {
            let what = "whether the test commands use the system at all, because they run on its own nodes";
            let advice = "to have that checked, remove `on` from `test`, or name an idle role there";
            self.note("warning", format!("{UNTESTED}{what}; {advice}"));
        }
        let (workers, driven, recovery) = self.drive_and_recover(workers, commands.as_deref()).await?;
        twins.failure(&self.deployment).into_iter().for_each(|why| self.note("no-twins", why));
        // The traffic of final checks counts only if they are the whole test.
        let has_load = self.deployment.recorder.tally().started.load(Ordering::Relaxed) > 0;
        if has_load {
            traffic::note(&self.deployment);
        }
        let workers = self.final_phase(workers, recovery != Recovery::Failed).await?;
        if let Some(commands) = commands.filter(|_| recovery != Recovery::Failed) {
            commands.conclude(self.spec.recovery_limit.max(FINAL_LIMIT_MIN)).await?;
            if !has_load {
                traffic::note(&self.deployment);
            }
        }
        if let lies @ 1.. = crate::deployment::taps::end_final(&self.deployment)? {
            self.note(
                described::FINAL_LIES,
                format!("replies to the final checks that were changed: {lies}"),
            );
        }
        traffic::note_refusals(&self.deployment);
        close(workers, Duration::from_millis(200)).await;
        monitor::last_look(&self.deployment).await;
        self.deployment.warn_of_failed_children()?;
        // By now the children that have served connections can no longer stand in for a lost one.
        if recovery != Recovery::Failed {
            self.deployment.warn_of_lost_children().await;
            self.deployment.warn_of_unread_writes();
        }
        // The final reads may also have hit a fatal error.
        self.trouble()?;
        Ok((driven, recovery.seconds()))
    }

    /// The phases from the warm-up to the recovery. Test commands run beside them, and may end after the recovery.
    async fn drive_and_recover(
        &mut self,
        workers: Vec<Worker>,
        commands: Option<&(dyn TestCommands + '_)>,
    ) -> Result<(Vec<Worker>, Driven, Recovery), Error> {
        let (stop, midway) = (self.deployment.stop.clone(), self.spec.warm_up + self.spec.time_limit / 2);
        let (over, hopeless) = (Stop::default(), Stop::default());
        let phases = async {
            let mut load = self.drive_main(workers).await?;
            over.stop("the main phase has ended");
            self.phase("heal");
            let healed = Instant::now();
            self.deployment.heal().await?;
            let recovery = self.recover(healed, &mut load).await?;
            let (workers, _, driven) = load.finish()?;
            if !workers.is_empty() {
                let text =
                    format!("{} operations were scheduled, {} were started", driven.offered, driven.started);
                self.tell(
                    Offered { offered: Some(driven.offered), started: Some(driven.started) }.note(None, text),
                );
            }
            Ok((workers, driven, recovery))
        };
        let Some(commands) = commands else { return phases.await };
        let phases = async {
            let result = phases.await;
            if matches!(result, Err(_) | Ok((_, _, Recovery::Failed))) {
                hopeless.stop("the cluster has not recovered");
            }
            result
        };
        let commanded = async {
            tokio::select! {
                biased;
                result = commands.drive(&over, midway) => result.inspect_err(|e| stop.stop(&e.to_string())),
                () = hopeless.stopped() => Ok(()),
                () = stop.stopped() => Ok(()),
            }
        };
        let (result, commanded) = tokio::join!(phases, commanded);
        commanded.and(result)
    }

    /// Returns an error that voids the run regardless of its history.
    fn trouble(&self) -> Result<(), Error> {
        self.spec.target.trouble().map_or(Ok(()), |trouble| Err(Error::Target(trouble)))
    }

    fn stage(&self) -> Stage {
        Stage {
            target: self.spec.target.clone(),
            net: self.deployment.net.clone(),
            layout: self.deployment.layout.clone(),
            recorder: self.deployment.recorder.clone(),
            stop: self.deployment.stop.clone(),
            seed: Seed(self.spec.seed),
            op_timeout: self.spec.op_timeout,
        }
    }

    fn setting(&self) -> Setting {
        Setting { seed: Seed(self.spec.seed), workers: self.spec.workers, nodes: self.client_nodes() }
    }

    fn client_nodes(&self) -> usize {
        client_nodes(&*self.spec.target, self.spec.nodes)
    }

    async fn set_up_workload(&self) -> Result<Vec<Worker>, Error> {
        if needs_no_client(self.spec.workload.name()) {
            return Ok(Vec::new());
        }
        self.deployment.set_awaited(Some("the first client".into()));
        let mut client = opening::first_connection(&self.deployment, 0).await?;
        tokio::time::timeout(self.spec.ready_limit, client.setup())
            .await
            .map_err(|_| Error::Target("the workload's setup timed out".into()))??;
        client.close().await;
        opening::ask_all(&self.deployment, &*self.spec.workload, self.spec.ready_limit).await?;
        Ok(Worker::all(self.spec.workers, self.client_nodes()))
    }

    /// Warm-up and main phase: clients act throughout and until the last fault has ended, faults in the main phase only.
    async fn drive_main(&mut self, workers: Vec<Worker>) -> Result<Load, Error> {
        self.phase("warm-up");
        let clock = self.deployment.recorder.clock();
        let main_from = clock.now() + self.spec.warm_up.as_nanos() as u64;
        let until = main_from + self.spec.time_limit.as_nanos() as u64;
        self.deployment.main_end.get_or_init(|| clock.instant(until));
        let mut generator = self.spec.workload.generator(&self.setting());
        if let Some(rate) = self.spec.rate {
            generator = Box::new(Rate::new(rate, clock.now(), generator));
        }
        let nemesis = std::mem::replace(&mut self.spec.nemesis, Box::new(Calm));
        let deployment = self.deployment.clone();
        let (over, has_clients) = (Stop::default(), !workers.is_empty());
        let only = Selection::of(&self.spec.options);
        let is_whole = only.is_none();
        if !is_whole {
            self.note("warning", format!("{UNTESTED}the operations that `only_operations` leaves out"));
        }
        let faults = async {
            let stop = deployment.stop.clone();
            tokio::select! {
                () = tokio::time::sleep_until(clock.instant(main_from).into()) => {}
                () = stop.stopped() => return Ok(()),
            }
            self.phase("main");
            let floors = Floors::from_now(&*self.spec.workload, &deployment);
            let surveyed = proxy::begin_survey(&deployment);
            let harmed = surveyed.and(nemesis.run(deployment.clone(), until).await);
            let goes_on = harmed.is_ok() && !deployment.signals.ended_early.is_stopped();
            if goes_on && is_whole && (deployment.was_harmed() || deployment.spared.get().is_some()) {
                floors.reach(until).await;
            }
            if goes_on && !has_clients {
                // No worker keeps the phase going.
                tokio::time::timeout_at(clock.instant(until).into(), stop.stopped()).await.ok();
            }
            over.stop("every fault has ended");
            if let Err(e) = &harmed {
                stop.stop(&format!("a fault could not be applied: {e}"));
            }
            harmed
        };
        let mut load = Load::new(&self.stage(), generator, workers, Some(deployment.clone()));
        load.only = only.map(Arc::new);
        let (driven, harmed) = tokio::join!(load.drive(Some(until), &over), faults);
        harmed.and(driven)?;
        self.trouble()?;
        if self.deployment.recorder.has_failed() {
            return Err(Error::Broken("the run log can no longer be written (is the disk full?)".into()));
        }
        Ok(load)
    }

    /// Waits until replicas had time to converge, then runs the workload's final reads and notes what they covered.
    async fn final_phase(&self, workers: Vec<Worker>, recovered: bool) -> Result<Vec<Worker>, Error> {
        let stop = &self.deployment.stop;
        let generator = self.spec.workload.finish(&self.setting());
        let mut settle =
            generator.as_ref().map_or(Duration::ZERO, |_| self.spec.workload.settle(&self.spec.consistency));
        // After a long partition, TCP may stay silent for as long again. A user's final checks may read replicas too.
        if recovered && (!settle.is_zero() || [OWN, described::COMMANDS].contains(&self.spec.workload.name()))
        {
            let (time, unseen) = self.backoff().await;
            settle += time;
            if let Some(error) = unseen {
                let text =
                    format!("the final checks may come before TCP has resumed after a partition ({error})");
                self.note("warning", text);
            }
        }
        if !recovered
            && !stop.is_stopped()
            && let (time, _) = self.backoff().await
            && !time.is_zero()
        {
            let text = format!(
                "a connection of the nodes still waited for TCP, which retransmits in {:.1} s; if the system may wait for that \
                 instead of connecting again, raise `recovery_limit`",
                time.as_secs_f64()
            );
            self.note("warning", text);
        }
        if recovered && !settle.is_zero() {
            self.deployment.set_awaited(Some(format!("replicas to converge ({settle:?})")));
            tokio::select! {
                () = tokio::time::sleep(settle) => {}
                () = stop.stopped() => {}
            }
        }
        let skipped = match stop.reason() {
            Some(reason) => Some(format!("the run was stopped before its final reads: {reason}")),
            None => {
                (!recovered).then(|| "no final reads, because the cluster was not seen to recover".to_owned())
            }
        };
        if skipped.is_none() {
            self.phase("final");
            self.deployment.lie_to_final_checks(true)?;
            if let Some(target) = self.spec.target.described().filter(|_| self.spec.workload.name() == OWN) {
                let limit = self.spec.recovery_limit.max(FINAL_LIMIT_MIN);
                target.own_workload().conclude(&self.deployment, limit).await?;
            }
        }
        match (generator, skipped) {
            (None, _) => Ok(workers),
            (Some(generator), None) => self.drive_final(generator, workers).await,
            (Some(_), Some(why)) => {
                self.note_coverage(&Coverage::default().incomplete(&why));
                Ok(workers)
            }
        }
    }

    /// The time until each connection that a fault may have silenced has tried again, and why a node does not tell.
    async fn backoff(&self) -> (Duration, Option<Error>) {
        let (deployment, mut longest, mut unseen) = (&self.deployment, Duration::ZERO, None);
        for node in
            (0..deployment.nodes.len()).filter(|it| deployment.was_harmed() && !deployment.roll.is_out(*it))
        {
            match deployment.backoff(node).await {
                Ok(time) => longest = longest.max(time),
                Err(error) => unseen = unseen.or(Some(error)),
            }
        }
        (longest, unseen)
    }

    async fn drive_final(
        &self,
        generator: Box<dyn Generator>,
        workers: Vec<Worker>,
    ) -> Result<Vec<Worker>, Error> {
        let Deployment { excuses, recorder, .. } = &*self.deployment;
        let node = |node| (self.deployment.name(node), !self.deployment.must_serve(node));
        let nodes = (0..self.client_nodes()).map(node).collect();
        // Longer runs have more keys to read.
        let silence = self.spec.recovery_limit.max(FINAL_LIMIT_MIN);
        let total = silence.max(self.spec.time_limit);
        let limits = Limits { silence: silence.as_nanos() as u64, total: total.as_nanos() as u64 };
        let count = workers.len();
        let phase = FinalPhase::new(generator, count, nodes, limits, recorder.clock().now());
        let driven = drive_with_failover(&self.stage(), Box::new(phase.clone()), workers).await;
        let (seed, now) = (Seed(self.spec.seed), recorder.clock().now());
        let coverage = phase.coverage(|worker| Context::new(seed, worker, count, worker as u32, 0, now));
        if !coverage.is_complete() {
            self.note(CUT_SHORT, "the final reads were not completed".into());
            // A system may refuse to read corrupted data.
            if phase.is_stuck() && !(0..self.deployment.nodes.len()).any(|node| excuses.is_spoilt(node)) {
                self.note(described::UNREADABLE, coverage.to_string());
            }
        }
        self.note_coverage(&coverage);
        driven
    }

    fn note_coverage(&self, coverage: &Coverage) {
        self.tell(Note { data: coverage.data(), ..plain(Coverage::NOTE, None, coverage.to_string()) });
    }

    /// Records the message counts, if the network keeps them.
    fn note_messages(&self) {
        let tally = self.deployment.links().map(|links| links.tally()).unwrap_or_default();
        if tally.is_empty() {
            return;
        }
        let data = tally.into_iter().map(|(name, count)| (name, count.into())).collect();
        self.tell(Note { data, ..plain(MESSAGES, None, "message counts by participants and type") });
    }

    fn phase(&self, name: &str) {
        self.deployment.set_awaited(None);
        self.progress.phase(name);
        let name = name.to_owned();
        self.deployment.recorder.note(|time| Entry::Phase(Phase { time, name }));
    }

    fn note(&self, kind: &str, text: String) {
        self.tell(plain(kind, None, text));
    }

    fn tell(&self, note: Note) {
        self.deployment.recorder.tell(note);
    }
}
