//! A cluster and its target in memory. One part of it can be inert: it accepts every request and does nothing.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use async_trait::async_trait;
use serde_json::Value as Json;
use squall_cluster::connections::{Connections, PortPolicy, ReplyRule};
use squall_cluster::interception::{Failpoint, Interceptor, Point, Schedule, Stalls};
use squall_cluster::{
    ClientNet, Clock, ClockChange, ClockReading, Damage, Damaged, Discarded, Disk, DiskCounters, DiskFault,
    Endpoint, Error, Exit, ExitEvent, Limits, LinkCounters, LinkPolicy, Links, Node, Output, PowerLoss,
    Program, ProgramState, Usage,
};
use squall_engine::Error as TargetError;
use squall_engine::protocol::{
    Client, Layout, Maintenance, Members, NodeStatus, Restore, Status, Target, Via,
};
use tokio::sync::broadcast;

pub const NODES: usize = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    Signals,
    Links,
    Limits,
    Clock,
    /// Disk faults and damage.
    Disk,
    Power,
    /// Failpoints and thread schedules.
    Calls,
    /// Only the target knows whether it ran a task or saved a snapshot, so an inert one refuses these.
    Target,
}

#[derive(Debug, Default)]
struct Host {
    down: bool,
    paused: bool,
    removed: bool,
    usage: Usage,
    clock: ClockReading,
    faults: Vec<DiskFault>,
    disk: DiskCounters,
    stalls: Stalls,
}

#[derive(Debug)]
pub struct Fake {
    inert: Option<Part>,
    hosts: [Mutex<Host>; NODES],
    links: Mutex<BTreeMap<(Endpoint, Endpoint), (LinkPolicy, LinkCounters)>>,
}

impl Fake {
    pub fn new(inert: Option<Part>) -> Arc<Fake> {
        Arc::new(Fake { inert, hosts: Default::default(), links: Mutex::default() })
    }

    pub fn nodes(self: &Arc<Self>) -> Vec<Arc<dyn Node>> {
        (0..NODES).map(|index| Arc::new(FakeNode { fake: self.clone(), index }) as Arc<dyn Node>).collect()
    }

    /// Every node sends a packet on each link, uses its disk and reads its clock.
    pub fn work(&self) {
        for (policy, counters) in self.links.lock().unwrap().values_mut() {
            counters.cut += u64::from(policy.down);
            counters.lost += u64::from(policy.loss.is_some());
            counters.delayed += u64::from(policy.delay.is_some() || policy.rate_bytes.is_some());
            counters.duplicated += u64::from(policy.duplicate > 0.0);
            counters.reordered += u64::from(policy.reorder > 0.0);
            counters.corrupted += u64::from(policy.corrupt > 0.0);
            counters.reset += u64::from(policy.reset);
            counters.silenced += u64::from(policy.half_open);
        }
        for host in &self.hosts {
            let Host { clock, faults, disk, .. } = &mut *host.lock().unwrap();
            clock.seen = clock.generation;
            disk.writes += 1;
            for fault in faults {
                *match fault {
                    DiskFault::LostFsync { .. } => &mut disk.lost_fsyncs,
                    DiskFault::Refuse { .. } => &mut disk.io_errors,
                    DiskFault::Full => &mut disk.no_space_errors,
                    DiskFault::Slow { .. } | DiskFault::Throughput { .. } => &mut disk.delayed,
                    DiskFault::StaleReads { .. } => &mut disk.stale_blocks,
                } += 1;
            }
        }
    }

    fn host(&self, node: usize) -> MutexGuard<'_, Host> {
        self.hosts[node].lock().unwrap()
    }

    /// Changes a node, unless `part` is inert.
    fn act<T>(&self, part: Part, node: usize, change: impl FnOnce(&mut Host) -> T) -> Option<T> {
        (self.inert != Some(part)).then(|| change(&mut self.host(node)))
    }

    fn answer<T>(&self, answer: T) -> Result<T, TargetError> {
        self.act(Part::Target, 0, |_| answer).ok_or_else(|| TargetError::Target("refused".into()))
    }
}

#[derive(Clone, Debug)]
struct FakeNode {
    fake: Arc<Fake>,
    index: usize,
}

impl FakeNode {
    fn host(&self) -> MutexGuard<'_, Host> {
        self.fake.host(self.index)
    }

    fn accept(&self, part: Part, change: impl FnOnce(&mut Host)) -> Result<(), Error> {
        self.fake.act(part, self.index, change);
        Ok(())
    }
}

impl Interceptor for FakeNode {
    fn weigh(&self, _: &str, _: f64) -> Result<(), Error> {
        Ok(())
    }

    fn arm(&self, _: &Failpoint) -> Result<u64, Error> {
        Ok(0)
    }

    fn fired(&self, _: u64) -> Result<Option<(Point, Duration)>, Error> {
        let point = Point { after: None, before: Some("write state".into()) };
        Ok(self.fake.act(Part::Calls, self.index, |_| (point, Duration::ZERO)))
    }

    fn disarm(&self, _: u64) -> Result<(), Error> {
        Ok(())
    }

    fn begin_schedule(&self, _: Schedule, _: Duration) -> Result<(), Error> {
        self.accept(Part::Calls, |host| host.stalls.count += 1)
    }

    fn end_schedule(&self, _: Schedule) -> Result<(), Error> {
        Ok(())
    }

    fn stalls(&self) -> Result<Stalls, Error> {
        Ok(self.host().stalls)
    }
}

#[async_trait]
impl Node for FakeNode {
    fn name(&self) -> &str {
        ["n1", "n2", "n3"][self.index]
    }

    fn index(&self) -> usize {
        self.index
    }

    fn address(&self) -> IpAddr {
        Ipv4Addr::LOCALHOST.into()
    }

    fn data_dir(&self) -> &Path {
        Path::new("/nonexistent")
    }

    fn log_dir(&self) -> &Path {
        self.data_dir()
    }

    async fn start(&self, _: &Program) -> Result<(), Error> {
        self.accept(Part::Signals, |host| host.down = false)
    }

    async fn kill(&self) -> Result<usize, Error> {
        let running = usize::from(!self.host().down);
        self.accept(Part::Signals, |host| host.down = true).map(|()| running)
    }

    async fn pause(&self) -> Result<(), Error> {
        self.accept(Part::Signals, |host| host.paused = true)
    }

    async fn resume(&self) -> Result<(), Error> {
        self.accept(Part::Signals, |host| host.paused = false)
    }

    async fn stop(&self, _: &str, _: Duration) -> Result<Exit, Error> {
        self.kill().await.map(|_| Exit::Code(0))
    }

    fn state(&self, _: &str) -> ProgramState {
        if self.host().down {
            ProgramState::Exited(Exit::Signal(9))
        } else {
            ProgramState::Running { pid: 0 }
        }
    }

    async fn is_paused(&self) -> Result<bool, Error> {
        let host = self.host();
        Ok(host.paused || host.usage.cpu_share.is_some())
    }

    async fn run(&self, _: &Program, _: Duration) -> Result<Output, Error> {
        Ok(Output { exit: Exit::Code(0), stdout: Vec::new(), stderr: Vec::new() })
    }

    async fn wipe(&self) -> Result<(), Error> {
        Ok(())
    }

    fn exits(&self) -> broadcast::Receiver<ExitEvent> {
        broadcast::channel(1).1
    }

    fn clock(&self) -> Option<Arc<dyn Clock>> {
        Some(Arc::new(self.clone()))
    }

    fn disk(&self) -> Option<Arc<dyn Disk>> {
        Some(Arc::new(self.clone()))
    }

    fn interceptor(&self) -> Option<Arc<dyn Interceptor>> {
        Some(Arc::new(self.clone()))
    }

    fn limits(&self) -> Option<Arc<dyn Limits>> {
        Some(Arc::new(self.clone()))
    }
}

#[async_trait]
impl Clock for FakeNode {
    async fn change(&self, _: ClockChange) -> Result<(), Error> {
        self.accept(Part::Clock, |host| host.clock.generation += 1)
    }

    fn read(&self) -> ClockReading {
        self.host().clock
    }

    async fn strobe(&self, nanos: i64, _: Duration) -> Result<(), Error> {
        self.change(ClockChange::Jump(nanos)).await
    }
}

#[async_trait]
impl Disk for FakeNode {
    async fn power_loss(&self, _: PowerLoss) -> Result<Discarded, Error> {
        // A power loss proves nothing on a disk that was never used.
        self.host().disk.writes += 1;
        self.accept(Part::Power, |host| host.disk.power_losses += 1).map(|()| Discarded::default())
    }

    async fn set_faults(&self, faults: &[DiskFault]) -> Result<(), Error> {
        self.accept(Part::Disk, |host| host.faults = faults.to_vec())
    }

    fn faults(&self) -> Vec<DiskFault> {
        self.host().faults.clone()
    }

    async fn damage(&self, _: &Damage) -> Result<Vec<Damaged>, Error> {
        let offsets = self.fake.act(Part::Disk, self.index, |_| vec![0]).unwrap_or_default();
        Ok(vec![Damaged { file: "wal".into(), offsets, size: 1 }])
    }

    fn counters(&self) -> DiskCounters {
        self.host().disk
    }
}

#[async_trait]
impl Limits for FakeNode {
    async fn cpu(&self, share: Option<f64>) -> Result<(), Error> {
        self.accept(Part::Limits, |host| host.usage.cpu_share = share)
    }

    async fn memory(&self, bytes: Option<u64>) -> Result<(), Error> {
        self.accept(Part::Limits, |host| host.usage.memory_limit_bytes = bytes)
    }

    async fn usage(&self) -> Result<Usage, Error> {
        Ok(self.host().usage)
    }
}

#[async_trait]
impl Links for Fake {
    async fn apply(&self, changes: &[(Endpoint, Endpoint, LinkPolicy)]) -> Result<(), Error> {
        for (from, to, policy) in changes.iter().filter(|_| self.inert != Some(Part::Links)) {
            self.links.lock().unwrap().entry((*from, *to)).or_default().0 = *policy;
        }
        Ok(())
    }

    async fn heal(&self) -> Result<(), Error> {
        self.links.lock().unwrap().clear();
        Ok(())
    }

    fn policy(&self, from: Endpoint, to: Endpoint) -> LinkPolicy {
        self.links.lock().unwrap().entry((from, to)).or_default().0
    }

    fn counters(&self, from: Endpoint, to: Endpoint) -> LinkCounters {
        self.links.lock().unwrap().entry((from, to)).or_default().1
    }

    fn connections(&self) -> Option<&dyn Connections> {
        Some(self)
    }
}

impl Connections for Fake {
    fn set_ports(&self, _: &[PortPolicy]) -> Result<(), Error> {
        Ok(())
    }

    fn lose_replies(&self, _: u32, _: &ReplyRule) -> Result<(), Error> {
        Ok(())
    }

    fn keep_replies(&self, _: u32) -> Result<u64, Error> {
        Ok((self.inert != Some(Part::Links)).into())
    }
}

#[async_trait]
impl ClientNet for Fake {
    async fn connect(&self, _: usize, _: SocketAddr) -> std::io::Result<tokio::net::TcpStream> {
        Err(std::io::ErrorKind::Unsupported.into())
    }
}

#[async_trait]
impl Target for Fake {
    fn name(&self) -> &str {
        "fake"
    }

    async fn prepare(&self) -> Result<String, TargetError> {
        Ok("1".into())
    }

    fn programs(&self, _: usize, _: &Layout) -> Vec<Program> {
        vec![Program::new("server", ["server"])]
    }

    async fn ready(&self, _: usize, _: Via<'_>) -> Result<(), TargetError> {
        Ok(())
    }

    async fn connect(&self, _: usize, _: Via<'_>) -> Result<Box<dyn Client>, TargetError> {
        Err(TargetError::Target("it has no clients".into()))
    }

    fn supports(&self, _: &str) -> bool {
        false
    }

    fn promises(&self) -> &str {
        "linearizable"
    }

    fn status(&self) -> Option<&dyn Status> {
        Some(self)
    }

    fn members(&self) -> Option<&dyn Members> {
        Some(self)
    }

    fn maintenance(&self) -> Option<&dyn Maintenance> {
        Some(self)
    }

    fn restore(&self) -> Option<&dyn Restore> {
        Some(self)
    }

    fn upgraded(&self, _: &Json) -> Result<Option<Arc<dyn Target>>, TargetError> {
        Ok(Some(Fake::new(None)))
    }
}

#[async_trait]
impl Status for Fake {
    async fn status(&self, node: usize, _: Via<'_>) -> Result<NodeStatus, TargetError> {
        Ok(NodeStatus { leads: node == 0, term: 1, ..NodeStatus::default() })
    }
}

#[async_trait]
impl Members for Fake {
    /// An inert first node lists nobody, like a `list` command that prints nothing.
    async fn members(&self, ask: usize, via: Via<'_>) -> Result<Vec<String>, TargetError> {
        let silent = ask == 0 && self.inert == Some(Part::Target);
        let members = (0..NODES).filter(|node| !silent && !self.host(*node).removed);
        Ok(members.map(|node| via.layout.nodes[node].name.clone()).collect())
    }

    async fn remove(&self, _: usize, node: usize, _: Via<'_>) -> Result<(), TargetError> {
        self.act(Part::Target, node, |host| host.removed = true);
        Ok(())
    }

    async fn add(&self, _: usize, node: usize, _: Via<'_>) -> Result<(), TargetError> {
        self.act(Part::Target, node, |host| host.removed = false);
        Ok(())
    }

    fn joining(&self, node: usize, _: &[usize], layout: &Layout) -> Vec<Program> {
        self.programs(node, layout)
    }

    fn keeps_data(&self) -> bool {
        true
    }
}

#[async_trait]
impl Maintenance for Fake {
    fn kinds(&self) -> Vec<String> {
        vec!["compact".into()]
    }

    async fn maintain(&self, _: &str, _: usize, _: Via<'_>) -> Result<String, TargetError> {
        self.answer("done".into())
    }
}

#[async_trait]
impl Restore for Fake {
    fn possible(&self) -> Result<(), TargetError> {
        Ok(())
    }

    async fn save(&self, _: usize, _: Via<'_>) -> Result<Vec<u8>, TargetError> {
        self.answer(vec![1])
    }

    fn restoring(&self, _: usize, _: &[u8], _: &Layout) -> Result<Program, TargetError> {
        Ok(Program::new("restore", ["restore"]))
    }
}
