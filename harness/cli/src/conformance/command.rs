//! The `check-client` command.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::sync::Arc;

use anyhow::Context;
use serde::Serialize;
use squall_history::SCHEMA_VERSION;
use squall_reports::text::inert_lines;
use squall_targets::external::{Hello, NodeHello, PROTOCOL, Program, Spec};
use tokio::net::{TcpListener, TcpStream};

use super::exam::{Exam, Graded, Mark, PerProcess};
use super::place::Place;
use super::server::Server;
use crate::args::{CheckClientArgs, Format};
use crate::output::{print, print_json};
use crate::run::Endings;
use crate::schema::operations;
use crate::suggest::nearest;
use crate::{Exit, Refused, Registry};

#[derive(Serialize)]
struct Document {
    schema_version: u32,
    /// Whether no check failed.
    valid: bool,
    client: String,
    supports: Vec<String>,
    findings: Vec<Graded>,
}

/// Tests a client program, allowing the operations of the built-in workloads. Exit code 1 if a check fails.
pub fn check_client(args: &CheckClientArgs) -> anyhow::Result<Exit> {
    check_client_for(&Registry::default(), args)
}

/// Like [`check_client`], but with the workloads of `registry`.
pub fn check_client_for(registry: &Registry, args: &CheckClientArgs) -> anyhow::Result<Exit> {
    let known = operations(registry);
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
    let examined = runtime.context("the runtime cannot be started")?.block_on(async {
        let mut endings = Endings::watch().context("cannot install signal handlers")?;
        tokio::select! {
            document = examine(args, &known) => document.map(Some),
            // Dropping the check cleans up what it created.
            () = endings.next() => Ok(None),
        }
    })?;
    let Some(document) = examined else { return Ok(Exit::Interrupted) };
    match args.format {
        Format::Json => print_json(&document)?,
        Format::Human => print(&text(&document))?,
    }
    Ok(if document.valid { Exit::Valid } else { Exit::Invalid })
}

async fn examine(args: &CheckClientArgs, known: &BTreeSet<String>) -> anyhow::Result<Document> {
    if let Some(server) = args.server
        && let Err(e) = TcpStream::connect(server).await
    {
        return Err(Refused(format!("cannot connect to --server {server}: {e}")).into());
    }
    let spec = Spec {
        name: "client".into(),
        argv: args.command.clone(),
        env: BTreeMap::new(),
        cwd: std::env::current_dir().context("cannot determine the current directory")?,
    };
    let (place, listener) = Place::make(&spec).await?;
    let tried = try_out(args, known, &spec, &place, listener).await;
    place.leave().await?;
    tried
}

async fn try_out(
    args: &CheckClientArgs,
    known: &BTreeSet<String>,
    spec: &Spec,
    place: &Place,
    listener: TcpListener,
) -> anyhow::Result<Document> {
    let server = Server::start(listener, args.server).context("the server has no address")?;
    let node = NodeHello {
        name: "n1".into(),
        address: server.address.ip().to_string(),
        ports: [("client".to_owned(), server.address.port())].into(),
    };
    let hello = Hello {
        protocol: PROTOCOL,
        target: "check-client".into(),
        options: BTreeMap::new(),
        nodes: vec![node],
    };
    let finding = |name, result, text: String| Graded { name, result, text };
    let outside = place.outside.iter().map(|why| {
        let text = format!(
            "this machine cannot create nodes, so the client ran without isolation, with access to \
             your files and environment: {why}"
        );
        finding("place", Mark::Skipped, text)
    });
    let mut findings: Vec<Graded> = outside.collect();
    let program = match Program::start(&place.host, spec, "the client", &hello).await {
        Ok(program) => Arc::new(program),
        Err(e) => {
            findings.push(finding("hello", Mark::Fail, e.to_string()));
            return Ok(Document {
                schema_version: SCHEMA_VERSION,
                valid: false,
                client: String::new(),
                supports: Vec::new(),
                findings,
            });
        }
    };
    findings.push(match program.supports.iter().find(|name| !known.contains(*name)) {
        Some(name) => finding("hello", Mark::Fail, unknown(name, known)),
        None => {
            let said = format!("the client sent its hello and supports: {}", program.supports.join(", "));
            finding("hello", Mark::Pass, said)
        }
    });
    let (real, bind) = (args.server.is_some(), place.bind);
    let per_process = crate::declared::load("./target.yaml")
        .is_ok_and(|description| description.client.per_process)
        .then(|| PerProcess { host: &place.host, spec, hello: &hello, started: Default::default() });
    let mut exam =
        Exam { program: &program, per_process, server: &server, bind, real, requests: 1, findings };
    exam.sit().await;
    for program in exam.programs() {
        program.end().await;
    }
    let findings = exam.findings;
    Ok(Document {
        schema_version: SCHEMA_VERSION,
        valid: findings.iter().all(|f| f.result != Mark::Fail),
        client: program.client.clone(),
        supports: program.supports.clone(),
        findings,
    })
}

/// The message for an operation that no workload uses.
fn unknown(name: &str, known: &BTreeSet<String>) -> String {
    let meant = nearest(name, known.iter().map(String::as_str));
    let meant = meant.map_or_else(String::new, |meant| format!("; did you mean `{meant}`?"));
    format!("`supports` lists `{name}`, but no workload has such an operation{meant}")
}

fn text(document: &Document) -> String {
    let mut out = String::new();
    for finding in &document.findings {
        let mark = match finding.result {
            Mark::Pass => "ok     ",
            Mark::Fail => "MISTAKE",
            Mark::Skipped => "skipped",
        };
        let _ = writeln!(out, "{mark}  {:9} {}", finding.name, finding.text);
    }
    out.push_str(if document.valid {
        "No problems found."
    } else {
        "The client failed some checks: see above."
    });
    // Much of this text comes from the client program and is untrusted.
    inert_lines(&out) + "\n"
}
