//! The client programs of a run. They start on demand and are restarted if they die. A protocol violation
//! ends the run.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use squall_cluster::Node;
use squall_engine::described::UNTESTED;
use squall_engine::protocol::Via;
use squall_engine::recorder::Recorder;
use squall_engine::{Deployment, Error, Stop};
use squall_history::{Entry, Note};
use tokio::sync::Mutex;

use super::properties::Properties;
use crate::external::{ExternalClient, Greeting, Host, Open, Program, Spec, Trouble, UnboundTraffic};

/// A program that dies this often without ever having answered an operation cannot work.
const DEATHS_MAX: u32 = 5;
/// The maximum number of exits to report, so that a crash loop does not flood the report.
const TOLD_MAX: u32 = 10;

/// The slot for the program of a node (or of a process, with `per_process`). Locked while the program starts.
type Place = Arc<Mutex<Option<Arc<Program>>>>;

/// How to start a client program.
pub(super) struct Launch {
    pub spec: Spec,
    pub hello: Vec<u8>,
}

/// The place of the program that serves no process, with `per_process`.
const UNATTACHED: usize = usize::MAX;

/// The client programs of a run.
#[derive(Debug)]
pub(super) struct Clients {
    pub host: Arc<dyn Node>,
    pub recorder: Recorder,
    pub stop: Stop,
    pub per_process: bool,
    pub supports: Vec<String>,
    pub properties: Arc<Properties>,
    unbound: Arc<UnboundTraffic>,
    programs: Mutex<HashMap<usize, Place>>,
    trouble: Arc<std::sync::Mutex<Option<String>>>,
    told: AtomicU32,
    barren: AtomicU32,
    has_warned: AtomicBool,
}

impl Clients {
    pub fn new(
        host: Arc<dyn Node>,
        deployment: &Arc<Deployment>,
        per_process: bool,
        supports: Vec<String>,
    ) -> Self {
        let (recorder, stop) = (deployment.recorder.clone(), deployment.stop.clone());
        Clients {
            properties: Arc::new(Properties::new(recorder.clone())),
            host,
            recorder,
            stop,
            per_process,
            supports,
            unbound: Arc::new(UnboundTraffic::new(Arc::downgrade(deployment))),
            programs: Mutex::default(),
            trouble: Arc::default(),
            told: AtomicU32::new(0),
            barren: AtomicU32::new(0),
            has_warned: AtomicBool::new(false),
        }
    }

    /// The fatal client error, if any.
    pub fn trouble(&self) -> Option<String> {
        self.trouble.lock().unwrap_or_else(std::sync::PoisonError::into_inner).clone()
    }

    /// Opens a process on a node.
    pub async fn connect(
        &self,
        node: usize,
        via: Via<'_>,
        launch: impl Fn() -> Launch,
        port: u16,
        is_up: impl Fn() -> bool,
    ) -> Result<ExternalClient, Error> {
        let me = &via.layout.nodes[node];
        let place = if self.per_process { via.slot } else { node };
        let program = self.program(&me.name, place, launch, is_up).await?;
        let open = Open {
            node: me.name.clone(),
            host: me.address.to_string(),
            port,
            bind: via.net.address(via.slot, me.address).map(|a| a.to_string()),
        };
        Ok(ExternalClient::open(program, &open, self.per_process).await?.beside(self.unbound.clone()))
    }

    /// A running program for requests that belong to no process. `first` is the name of the first node.
    pub async fn any_program(&self, first: &str, launch: impl Fn() -> Launch) -> Result<Arc<Program>, Error> {
        self.program(first, if self.per_process { UNATTACHED } else { 0 }, launch, || true).await
    }

    /// The program at a place. It is started if it is missing or dead, or if it belonged to an earlier process.
    async fn program(
        &self,
        node: &str,
        place: usize,
        launch: impl Fn() -> Launch,
        is_up: impl Fn() -> bool,
    ) -> Result<Arc<Program>, Error> {
        if let Some(trouble) = self.trouble() {
            return Err(Error::Target(trouble));
        }
        let is_shared = !self.per_process || place == UNATTACHED;
        let slot = self.programs.lock().await.entry(place).or_default().clone();
        let mut current = slot.lock().await;
        let program = match &*current {
            Some(program) if is_shared && self.is_alive(program) => program.clone(),
            before => {
                if let (Some(program), true) = (before, self.per_process) {
                    self.is_alive(program);
                    program.end().await;
                }
                let started = self.start(node, place, launch()).await;
                // Many clients connect before the handshake, so count a failure only if the node is up.
                let failed = |e: &Error| {
                    if is_up() {
                        self.count_failure(&e.to_string())
                    }
                };
                let program = Arc::new(started.inspect_err(failed)?);
                if self.per_process {
                    self.barren.store(0, Ordering::Relaxed);
                }
                *current = Some(program.clone());
                program
            }
        };
        Ok(program)
    }

    /// Whether the program is still usable. If not, records its failure.
    fn is_alive(&self, program: &Program) -> bool {
        match program.trouble() {
            None => return true,
            Some(Trouble::Broke(text)) => self.give_up(&text),
            Some(Trouble::Died(text)) => {
                if program.answered() > 2 {
                    self.barren.store(0, Ordering::Relaxed);
                    if !self.per_process {
                        self.note(&text);
                    }
                } else if !self.per_process {
                    self.count_failure(&text);
                }
            }
        }
        false
    }

    /// Counts a failed handshake or an early exit, and gives up after `DEATHS_MAX` in a row.
    fn count_failure(&self, text: &str) {
        if self.barren.fetch_add(1, Ordering::Relaxed) + 1 >= DEATHS_MAX {
            self.give_up(&format!("{text} (the {DEATHS_MAX}th time in a row)"));
        } else {
            self.note(text);
        }
    }

    async fn start(
        &self,
        node: &str,
        place: usize,
        Launch { spec, hello }: Launch,
    ) -> Result<Program, Error> {
        let name = match place {
            UNATTACHED => "client-workload".to_owned(),
            _ if self.per_process => format!("client-{node}-{place}"),
            _ => format!("client-{node}"),
        };
        let (spec, host) = (Spec { name, ..spec }, Host::Cluster(self.host.clone()));
        let properties = self.properties.clone();
        let greeting =
            Greeting { line: hello, listener: Box::new(move |report| properties.reported(report)) };
        let program = Program::greeted(&host, &spec, &format!("the client of {node}"), greeting).await?;
        // Only the workload `own` needs its operations, and says so itself if there are none.
        let lacks = |f: &&String| !program.supports.contains(f) && *f != squall_engine::described::OWN;
        if !program.supports.is_empty()
            && let Some(f) = self.supports.iter().find(lacks)
        {
            let says = program.supports.join(", ");
            program.end().await;
            return Err(Error::Target(format!(
                "the target's `supports` lists `{f}`, but the hello of `{}` lists only: {says}",
                spec.command()
            )));
        }
        self.warn_of_unused_checks(&program);
        self.watch(&program);
        Ok(program)
    }

    /// Only the workload `own` calls the operations, checks and model that a program defines.
    fn warn_of_unused_checks(&self, program: &Program) {
        let is_used = self.supports.iter().any(|it| it == squall_engine::described::OWN);
        let Some(own) = program.own.as_ref().filter(|_| !is_used) else { return };
        let named = own.eventually.iter().chain(&own.r#final).map(|name| format!("the check `{name}`"));
        let unused: Vec<String> = named.chain(own.model.then(|| "the model".to_owned())).collect();
        if !unused.is_empty() && !self.has_warned.swap(true, Ordering::Relaxed) {
            self.properties.warn(format!(
                "{UNTESTED}{} of the client, which only the workload `own` runs; define an operation and add `own` to \
                 `supports`, or assert with `always` in a handler",
                unused.join(", ")
            ));
        }
    }

    /// Stops the run as soon as the program violates the protocol, without waiting for the next `connect`.
    fn watch(&self, program: &Program) {
        let (stop, trouble) = (self.stop.clone(), self.trouble.clone());
        program.on_trouble(move |what| {
            if let Trouble::Broke(text) = what {
                tell(&trouble, &stop, text);
            }
        });
    }

    /// Ends the run with this error.
    pub fn give_up(&self, text: &str) {
        tell(&self.trouble, &self.stop, text);
    }

    fn note(&self, text: &str) {
        if self.told.fetch_add(1, Ordering::Relaxed) < TOLD_MAX {
            note(&self.recorder, text);
        }
    }
}

fn tell(trouble: &std::sync::Mutex<Option<String>>, stop: &Stop, text: &str) {
    let mut trouble = trouble.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
    if trouble.is_none() {
        // This text becomes the run's error, so no separate note is needed.
        stop.stop(text);
        *trouble = Some(text.to_owned());
    }
}

fn note(recorder: &Recorder, text: &str) {
    let text = text.to_owned();
    recorder.note(|time| {
        Entry::Note(Box::new(Note {
            time,
            kind: "warning".into(),
            node: None,
            text,
            data: Default::default(),
        }))
    });
}
