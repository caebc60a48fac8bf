//! A node program as a system under test.

use std::ffi::OsString;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value as Json;
use squall_checkers::run::COMPLAINT;
use squall_cluster::Program;
use squall_engine::help::{DurationText, Variants};
use squall_engine::protocol::{Client, Layout, LogPattern, Target, Via, options};
use squall_engine::{Deployment, Error, units};

use crate::client::NodeClient;
use crate::net::Trace;
use crate::net::links::{Latency, Spread};
use crate::provider::network;
use crate::script;

/// Options of the target.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct Options {
    /// The program of a node; required.
    #[schemars(extend("default" = null))]
    bin: PathBuf,
    /// Arguments of the program.
    args: Vec<String>,
    /// Mean delay of messages between servers.
    #[serde(with = "units::duration")]
    #[schemars(with = "DurationText")]
    latency: Duration,
    /// Distribution of delays: constant, uniform or exponential.
    #[schemars(with = "Variants<Spread>")]
    latency_dist: Spread,
    /// Print messages as they are sent.
    log_net_send: bool,
    /// Print messages as they arrive.
    log_net_recv: bool,
    /// Show what nodes print on standard error at once.
    log_stderr: bool,
    /// The share of requests that must succeed, 1 for all.
    availability: Option<f64>,
}

/// The target `maelstrom`.
#[derive(Debug)]
pub struct Maelstrom {
    options: Options,
}

/// The program's name on its node, and so that of its log.
const PROGRAM: &str = "node";

impl Maelstrom {
    /// Builds the target from its options.
    pub fn build(given: &Json) -> Result<Arc<dyn Target>, Error> {
        let options: Options = options("maelstrom", given)?;
        if options.bin.as_os_str().is_empty() {
            let text = "`maelstrom` needs a node program, for example `{maelstrom: {bin: ./node.py}}`";
            return Err(Error::Config(text.to_owned()));
        }
        if let Some(share) = options.availability.filter(|share| !(0.0..=1.0).contains(share)) {
            return Err(Error::Config(format!(
                "`availability` of `maelstrom` must be between 0 and 1, not {share}"
            )));
        }
        Ok(Arc::new(Maelstrom { options }))
    }

    fn bin(&self) -> Result<PathBuf, Error> {
        let bin = &self.options.bin;
        let found =
            bin.canonicalize().map_err(|e| Error::Config(format!("the node {}: {e}", bin.display())))?;
        let mode = found.metadata().map_or(0, |about| about.permissions().mode());
        if found.is_dir() || mode & 0o111 == 0 {
            let what = if found.is_dir() { "is a folder" } else { "is not executable: try chmod +x" };
            return Err(Error::Config(format!("the node {} {what}", bin.display())));
        }
        Ok(found)
    }

    fn command(&self) -> Result<Vec<OsString>, Error> {
        let wrong = |what| Error::Config(format!("the node {} {what}", self.options.bin.display()));
        script::command(&self.bin()?).map_err(wrong)
    }
}

#[async_trait]
impl Target for Maelstrom {
    fn name(&self) -> &str {
        "maelstrom"
    }

    async fn prepare(&self) -> Result<String, Error> {
        self.command()?;
        let bin = self.bin()?;
        Ok(bin.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default())
    }

    /// The program's folder, its interpreter and the files among its arguments: a simulated node has its own `/tmp`.
    fn uses(&self) -> Vec<PathBuf> {
        let folder = self.bin().ok().and_then(|bin| bin.parent().map(PathBuf::from));
        let command = self.command().unwrap_or_default().into_iter().map(PathBuf::from);
        let named = command.chain(self.options.args.iter().map(PathBuf::from));
        folder.into_iter().chain(named.filter(|path| path.is_absolute() && path.exists())).collect()
    }

    fn programs(&self, _node: usize, _layout: &Layout) -> Vec<Program> {
        // `prepare` has already checked that the command resolves.
        let command = self.command().unwrap_or_else(|_| vec![self.options.bin.clone().into()]);
        let args = self.options.args.iter().map(Into::into);
        vec![Program::new(PROGRAM, command.into_iter().chain(args))]
    }

    async fn bring_up(&self, node: usize, deployment: &Arc<Deployment>) -> Result<(), Error> {
        if node == 0 {
            let network = network(deployment.via().net).map_err(|e| Error::Config(e.to_string()))?;
            let o = &self.options;
            network.set_latency(Latency { mean: o.latency, spread: o.latency_dist });
            network.set_trace(Trace { sent: o.log_net_send, received: o.log_net_recv });
        }
        if self.options.log_stderr {
            let path = deployment.nodes[node].log_dir().join(format!("{PROGRAM}.log"));
            tokio::spawn(crate::follow::follow(deployment.name(node), path));
        }
        deployment.start(node).await
    }

    async fn ready(&self, node: usize, via: Via<'_>) -> Result<(), Error> {
        let network = network(via.net)?;
        // Wait only briefly, because the caller has a short timeout and retries.
        let _ = tokio::time::timeout(Duration::from_millis(500), network.serves(node)).await;
        network.stage(node).map_err(|why| Error::Target(why.to_owned()))
    }

    async fn connect(&self, node: usize, via: Via<'_>) -> Result<Box<dyn Client>, Error> {
        Ok(Box::new(NodeClient::new(network(via.net)?.client(via.slot), node)))
    }

    fn supports(&self, f: &str) -> bool {
        const PARTS: [&str; 8] =
            ["echo.", "ids.", "broadcast.", "g-set.", "pn-counter.", "append.", "wr.", "kafka."];
        matches!(f, "read" | "write" | "cas") || PARTS.iter().any(|part| f.starts_with(part))
    }

    fn promises(&self) -> &str {
        "linearizable"
    }

    fn log_patterns(&self) -> Vec<LogPattern> {
        // Match only protocol errors, because a node's debug output may contain anything.
        vec![LogPattern::new(COMPLAINT)]
    }
}
