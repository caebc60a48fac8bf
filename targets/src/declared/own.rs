//! The workload `own`: asks the client program for operations, and for its checks of the recovered cluster.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use serde::Deserialize;
use serde_json::{Value as Json, json};
use squall_engine::described::{OWN, OwnWorkload, UNTESTED, client_nodes};
use squall_engine::protocol::{Layout, Via};
use squall_engine::{Deployment, Error, Operation};
use squall_facts::notes::CheckError;
use squall_history::{Event, Value};

use super::backlog::{Backlog, Prospect, TOO_EARLY, still_draining};
use super::clients::Clients;
use super::part::Part;
use super::written_properties;
use crate::external::{self, ExternalClient, Program, Question, Reply};

/// The timeout of a request that does not reach the system.
const ANSWER_LIMIT: Duration = Duration::from_secs(30);
/// How often an operation is asked for, if the program exits meanwhile.
const TRIES: u32 = 5;
/// The pause between two evaluations of a check is a tenth of the time so far, within these bounds.
const PAUSES: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(2));
/// The size above which a message `history` takes no further operation.
const PART_BYTES: usize = 256 << 10;
const STOPPED: &str = "the run was stopped";

/// The answer to `generate`.
#[derive(Deserialize)]
struct Drawn {
    f: String,
    #[serde(default)]
    key: Value,
    #[serde(default)]
    value: Value,
    #[serde(default)]
    read_only: bool,
}

/// The answer to `evaluate` of an `eventually` that is false and names operations.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NotYet {
    #[serde(default)]
    details: String,
    operations: Vec<usize>,
}

impl NotYet {
    /// Any other answer is taken as the details.
    fn of(answer: &Value) -> NotYet {
        NotYet::deserialize(json!(answer)).unwrap_or_else(|_| NotYet {
            details: answer.as_str().map_or_else(|| answer.to_string(), str::to_owned),
            operations: Vec::new(),
        })
    }
}

/// The answer of a request, or why there is none.
async fn answer(reply: impl Future<Output = Reply>, limit: Duration) -> Result<Value, String> {
    match tokio::time::timeout(limit, reply).await {
        Ok(Reply::Ok(value, _)) => Ok(value.unwrap_or_default()),
        Ok(Reply::Fail(meta, _) | Reply::Info(meta)) => {
            Err(meta.error.unwrap_or_else(|| "no reason given".into()))
        }
        Ok(Reply::Lost(why) | Reply::Unsent(why)) => Err(why),
        Err(_) => Err(format!("no answer within {} s", limit.as_secs())),
    }
}

impl Part {
    /// A running program, and the workload that it declares.
    async fn workload(&self, via: Via<'_>) -> Result<(Arc<Program>, &external::OwnWorkload), Error> {
        let clients = self.clients()?;
        let program = clients.any_program(&via.layout.nodes[0].name, || self.launch(via.layout)).await?;
        let Some(own) = program.own.as_ref().filter(|own| !own.operations.is_empty()) else {
            let text = format!(
                "the client of `{}` defines no operations for the workload `{OWN}`; define one, or list the operations \
                 of another workload in `supports`",
                self.definition.name
            );
            clients.give_up(&text);
            return Err(Error::Target(text));
        };
        let declared = self.workload.get_or_init(|| {
            clients.properties.declare(own);
            own.clone()
        });
        Ok((program, declared))
    }

    async fn draw(&self, request: &Json, via: Via<'_>) -> Result<Operation, String> {
        let (program, declared) = self.workload(via).await.map_err(|e| e.to_string())?;
        let drawn = answer(program.ask(0, &Question::Other("generate", request)), ANSWER_LIMIT).await?;
        let Drawn { f, key, value, read_only } =
            Drawn::deserialize(json!(drawn)).map_err(|e| format!("{drawn}: {e}"))?;
        if !declared.operations.contains(&f) {
            return Err(format!("`{f}` is not among the `operations` of its hello"));
        }
        Ok(Operation { read_only, ..Operation::new(&f.into(), key, value).on(OWN) })
    }

    /// Opens a process that knows the history.
    async fn informed(
        &self,
        node: usize,
        history: &[Json],
        on: &Deployment,
    ) -> Result<ExternalClient, String> {
        let client = tokio::time::timeout(ANSWER_LIMIT, self.open(node, on.via(), || true)).await;
        let client = client.map_err(|_| "connecting timed out")?.map_err(|e| e.to_string())?;
        let mut rest = history;
        while !rest.is_empty() {
            let mut bytes = 0;
            let fits = |op: &&Json| {
                let has_room = bytes < PART_BYTES;
                bytes += op.to_string().len();
                has_room
            };
            let (part, later) = rest.split_at(rest.iter().take_while(fits).count());
            answer(client.ask(&Question::Other("history", &json!({ "operations": part }))), ANSWER_LIMIT)
                .await?;
            rest = later;
        }
        Ok(client)
    }
}

/// Evaluates the checks of a program, and moves to the next node whenever one does not answer.
struct Evaluator<'a> {
    target: &'a Part,
    on: &'a Deployment,
    history: Vec<Json>,
    client: Option<ExternalClient>,
    connections: usize,
    /// How often a check was asked.
    questions: u64,
}

impl Evaluator<'_> {
    async fn once(&mut self, name: &str, limit: Duration) -> Result<Value, String> {
        let client = match self.client.take() {
            Some(client) => client,
            None => {
                let node = self.connections % client_nodes(&*self.on.target, self.on.nodes.len());
                self.connections += 1;
                self.target.informed(node, &self.history, self.on).await?
            }
        };
        self.questions += 1;
        let value = answer(client.ask(&Question::Other("evaluate", &json!({ "name": name }))), limit).await?;
        self.client = Some(client);
        Ok(value)
    }

    /// Evaluates a check until it gives an answer, or until `limit` has passed since `begun`.
    async fn answered(&mut self, name: &str, begun: Instant, limit: Duration) -> Result<Value, String> {
        let questions = self.questions;
        loop {
            match self.once(name, limit).await {
                Err(_) if self.on.stop.is_stopped() => return Err(STOPPED.into()),
                Err(_) if begun.elapsed() < limit => pause(begun).await,
                Err(why) => {
                    if let Ok(Clients { properties, .. }) = self.target.clients() {
                        let has_run = Some(self.questions > questions);
                        properties.tell(CheckError { name, has_run }.note(None, why.clone()));
                    }
                    return Err(why);
                }
                answer => return answer,
            }
        }
    }

    /// Evaluates an `eventually` until it is true (`None`), or stuck. An error says why it has no result.
    async fn eventually(&mut self, name: &str, limit: Duration) -> Result<Option<NotYet>, String> {
        let (begun, mut backlog) = (Instant::now(), Backlog::default());
        loop {
            let not_yet = match self.answered(name, begun, limit).await? {
                Value::Bool(true) => return Ok(None),
                _ if self.on.stop.is_stopped() => return Err(STOPPED.into()),
                Value::Bool(false) => NotYet { details: String::new(), operations: Vec::new() },
                other => NotYet::of(&other),
            };
            match backlog.after(begun.elapsed(), limit, &not_yet.details, not_yet.operations.len()) {
                Prospect::TryAgain => pause(begun).await,
                Prospect::Stuck => return Ok(Some(not_yet)),
                Prospect::Draining => return Err(still_draining(&not_yet.details, begun.elapsed())),
            }
        }
    }

    /// The same where a hunt gives wrong answers. Retries would go on until those happen to fit, so the check first becomes
    /// true without them, and then one false result counts.
    async fn eventually_with_lies(&mut self, name: &str, limit: Duration) -> Result<Option<NotYet>, String> {
        const TRIES: usize = 5;
        let has_lies = self.on.lie_to_final_checks(false).map_err(|e| e.to_string())?;
        let honest = self.eventually(name, limit).await;
        self.on.lie_to_final_checks(true).map_err(|e| e.to_string())?;
        for _ in (0..TRIES).filter(|_| has_lies && matches!(honest, Ok(None))) {
            if self.once(name, limit).await.is_ok_and(|answer| answer != Value::Bool(true)) {
                return Ok(Some(NotYet { details: String::new(), operations: Vec::new() }));
            }
        }
        honest
    }

    /// The same with the excuses of nodes whose disks have failed.
    async fn eventually_after_faults(
        &mut self,
        name: &str,
        limit: Duration,
    ) -> Result<Option<NotYet>, String> {
        let mut stuck = self.eventually_with_lies(name, limit).await?;
        if stuck.is_some() && self.on.restart_for_check().await {
            self.client = None;
            stuck = Some(
                self.eventually_with_lies(name, limit)
                    .await?
                    .ok_or_else(|| self.on.doubt_cure(Some(name)))?,
            );
        }
        let doubt =
            stuck.as_ref().and_then(|it| self.on.doubt_of_stall(&format!("it stays false ({})", it.details)));
        doubt.map_or(Ok(stuck), Err)
    }
}

async fn pause(begun: Instant) {
    tokio::time::sleep((begun.elapsed() / 10).clamp(PAUSES.0, PAUSES.1)).await;
}

#[async_trait]
impl OwnWorkload for Part {
    async fn generate(&self, worker: usize, index: u64, seed: i64, via: Via<'_>) -> Result<Operation, Error> {
        self.generate_only(worker, index, seed, &[], via).await
    }

    async fn generate_only(
        &self,
        worker: usize,
        index: u64,
        seed: i64,
        only: &[Arc<str>],
        via: Via<'_>,
    ) -> Result<Operation, Error> {
        let (clients, mut request) =
            (self.clients()?, json!({"worker": worker, "index": index, "seed": seed}));
        if !only.is_empty() {
            request["only"] = json!(only);
        }
        let mut why = String::new();
        for _ in 0..TRIES {
            match self.draw(&request, via).await {
                Ok(op) => return Ok(op),
                Err(error) => why = error,
            }
        }
        let text = format!("the client did not generate an operation: {why}");
        clients.give_up(&text);
        Err(Error::Target(text))
    }

    fn remember(&self, invoked: &Event, completed: &Event) {
        let reads_history =
            |own: &external::OwnWorkload| !own.eventually.is_empty() || !own.r#final.is_empty();
        if let (Ok(Clients { properties, .. }), true) =
            (self.clients(), self.workload.get().is_some_and(reads_history))
        {
            properties.remember(invoked, completed);
        }
    }

    async fn conclude(&self, on: &Deployment, limit: Duration) -> Result<(), Error> {
        let (declared, properties) = (self.workload(on.via()).await?.1, &self.clients()?.properties);
        let mut evaluator = Evaluator {
            target: self,
            on,
            history: properties.history(),
            client: None,
            connections: 0,
            questions: 0,
        };
        let mut is_settled = true;
        for name in &declared.eventually {
            on.set_awaited(Some(format!("`{name}` to become true")));
            let begun = Instant::now();
            match evaluator.eventually_after_faults(name, limit).await {
                Ok(None) => {
                    properties.record("eventually", name, Some(true), "", &[]);
                    properties.warn_if_slow(name, begun.elapsed(), limit);
                    let (kind, text, data) = squall_checkers::run::internal::took(name, begun.elapsed());
                    properties.note(kind, text, data);
                }
                Ok(Some(NotYet { details, operations })) => {
                    properties.record("eventually", name, Some(false), &details, &operations);
                }
                Err(why) => {
                    properties.record("eventually", name, None, &why, &[]);
                    is_settled = false;
                }
            }
        }
        let mut is_complete = is_settled;
        for name in &declared.r#final {
            on.set_awaited(Some(format!("the final check `{name}`")));
            let answer = match is_settled {
                true => evaluator.answered(name, Instant::now(), limit).await,
                false => Err(TOO_EARLY.to_owned()),
            };
            if answer.as_ref().is_ok_and(|answer| json!(answer)["asserted"] == false) {
                properties.warn(format!(
                    "{UNTESTED}the final check `{name}` asserted nothing; call `always` also when a property holds"
                ));
            }
            let error = answer.err();
            is_complete &= error.is_none();
            properties.record(
                "final",
                name,
                error.is_none().then_some(true),
                &error.unwrap_or_default(),
                &[],
            );
        }
        if is_complete {
            let client = self.launch(on.via().layout).spec;
            properties.warn_of_unevaluated(written_properties::of_command(&client.argv, &client.cwd));
        }
        Ok(())
    }

    fn on_this_machine(&self, dir: &Path) -> Result<(std::process::Command, Vec<u8>), Error> {
        let launch = self.launch(&Layout { nodes: Vec::new() });
        Ok((launch.spec.on_this_machine(dir)?, launch.hello))
    }
}
