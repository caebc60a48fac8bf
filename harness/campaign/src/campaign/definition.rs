//! The campaign's keys, their defaults and their parsing. The published schema is derived from this definition, and
//! tests check the documentation against it.

use std::hash::{BuildHasher, Hasher, RandomState};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use schemars::JsonSchema;
use serde::Serialize;
use squall_cluster::Provider;
use squall_engine::units;

use super::decode::{check_repeat, infer_repeat, name, together};
use super::{
    Choice, Concurrency, Expect, Keep, Liveness, MAX_NODES, MAX_REPEAT, Override, ProviderChoice, Rate,
    Select, Settings, Shard, StepPlan, Timing,
};
use crate::forms;
use crate::yaml::{
    Complaint, Fields, Node, Source, duration, flag, list, positive_duration, size, text, whole, word,
};
use crate::{Refused, home};

/// A campaign of squall: every target with every workload under every set of faults.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
#[schemars(deny_unknown_fields, transform = super::date::add_to_schema)]
pub struct Campaign {
    /// Name of the campaign and of its folder in the store.
    #[schemars(with = "Option<String>")]
    pub name: String,
    /// Seed of all random decisions. If not given, it is random and printed.
    #[schemars(with = "Option<u64>")]
    pub seed: u64,
    /// Nodes of each cluster.
    #[schemars(with = "Option<u32>", range(min = 1, max = 99))]
    pub nodes: u32,
    /// Number of concurrent client processes; `2n` means two for each node.
    #[schemars(with = "Option<forms::Concurrency>")]
    pub concurrency: Concurrency,
    /// Operations per second of all processes together, or `max` for no limit.
    #[schemars(with = "Option<forms::Rate>")]
    pub rate: Rate,
    /// Time during which clients run before the first fault.
    #[serde(with = "units::duration")]
    #[schemars(with = "Option<forms::Duration>")]
    pub warm_up: Duration,
    /// Length of the main phase, in which faults occur.
    #[serde(with = "units::duration")]
    #[schemars(with = "Option<forms::Duration>")]
    pub time_limit: Duration,
    /// Time the cluster may take to serve again after all faults were removed.
    #[serde(with = "units::duration")]
    #[schemars(with = "Option<forms::Duration>")]
    pub recovery_limit: Duration,
    /// Time the cluster may take to serve after it was started.
    #[serde(with = "units::duration")]
    #[schemars(with = "Option<forms::Duration>")]
    pub ready_limit: Duration,
    /// Time after which an operation without an answer counts as `info`.
    #[serde(with = "units::duration::option")]
    #[schemars(with = "Option<forms::Duration>")]
    pub op_timeout: Option<Duration>,
    /// Where nodes run.
    #[schemars(with = "Option<forms::Provider>")]
    pub provider: ProviderChoice,
    /// Systems under test.
    #[schemars(with = "Option<forms::OneOrMore<forms::Target>>")]
    pub targets: Vec<Choice>,
    /// What clients do and how it is checked.
    #[schemars(with = "Option<forms::OneOrMore<forms::Workload>>")]
    pub workloads: Vec<Choice>,
    /// Alternatives: each is a fault, a list of faults injected together, `none`, or `all`.
    #[schemars(with = "Option<forms::OneOrMore<forms::Together>>")]
    pub faults: Vec<Vec<Choice>>,
    /// How long faults are on and off.
    #[schemars(with = "Option<forms::Timing>")]
    pub timing: Timing,
    /// Faults at fixed times or after events, in addition to `faults`.
    #[schemars(with = "Option<forms::OneOrMore<forms::Step>>")]
    pub schedule: Vec<StepPlan>,
    /// Whether each run uses a random subset of its faults, with random timing.
    #[schemars(with = "Option<bool>")]
    pub swarm: bool,
    /// Number of faults that are active at the same time; each injection draws its kind at random.
    #[schemars(with = "Option<u32>", range(min = 1, max = 64))]
    pub lanes: Option<u32>,
    /// Delay after which a program that exited by itself is restarted; by default it is not.
    #[serde(with = "units::duration::option")]
    #[schemars(with = "Option<forms::Duration>")]
    pub watchdog: Option<Duration>,
    /// Whether to keep a packet capture of each node.
    #[schemars(with = "Option<bool>")]
    pub pcap: bool,
    /// Whether a run ends as soon as a check finds an anomaly.
    #[schemars(with = "Option<bool>")]
    pub stop_on_anomaly: bool,
    /// Combinations to leave out.
    #[schemars(with = "Option<forms::OneOrMore<forms::Select>>")]
    pub exclude: Vec<Select>,
    /// Different settings for some combinations.
    #[schemars(with = "Option<forms::OneOrMore<forms::Override<Settings>>>")]
    pub overrides: Vec<Override>,
    /// Runs of each combination.
    #[schemars(with = "Option<u32>", range(min = 1, max = 100_000))]
    pub repeat: u32,
    /// Runs at the same time. More than one needs spare cores, or the lack of processor time causes elections.
    #[schemars(with = "Option<u32>", range(min = 1, max = 64))]
    pub parallel: u32,
    /// Expected result of every run.
    #[schemars(with = "Option<forms::Expect>")]
    pub expect: Expect,
    /// Whether a cluster that does not recover makes the run fail or is a warning.
    #[schemars(with = "Option<forms::Liveness>")]
    pub liveness: Liveness,
    /// Folder for the results.
    #[schemars(with = "Option<String>")]
    pub store: PathBuf,
    /// Whether runs that passed keep all files, or only results and plan.
    #[schemars(with = "Option<forms::Keep>")]
    pub keep: Keep,
    /// Maximum size of the store. Old runs are reduced to their results, passed runs first.
    #[schemars(with = "Option<forms::Size>")]
    pub store_limit: Option<u64>,
    /// Whether the file says how many nodes there are.
    #[serde(skip)]
    pub nodes_said: bool,
    /// Whether the seed is random rather than given.
    #[serde(skip)]
    pub seed_drawn: bool,
    /// Which part of the campaign this machine runs.
    #[serde(skip)]
    pub shard: Option<Shard>,
    /// Whether unavailable faults are skipped with a warning instead of rejected.
    #[serde(skip)]
    pub faults_may_drop: bool,
    /// The text that it was read from, for complaints.
    #[serde(skip)]
    pub source: Option<Arc<Source>>,
}

impl Default for Campaign {
    /// The defaults: the built-in target without faults, with a random seed.
    fn default() -> Self {
        Campaign {
            name: "campaign".to_owned(),
            seed: draw_seed(),
            nodes: 5,
            concurrency: Concurrency::PerNode(2),
            rate: Rate(Some(1000.0)),
            warm_up: Duration::from_secs(5),
            time_limit: Duration::from_secs(60),
            recovery_limit: Duration::from_secs(60),
            ready_limit: Duration::from_secs(30),
            op_timeout: None,
            provider: ProviderChoice::default(),
            targets: vec![Choice::named("raftkv")],
            workloads: vec![Choice::named("register")],
            faults: vec![Vec::new()],
            timing: Timing::default(),
            schedule: Vec::new(),
            swarm: false,
            lanes: None,
            watchdog: None,
            pcap: false,
            stop_on_anomaly: false,
            exclude: Vec::new(),
            overrides: Vec::new(),
            repeat: 1,
            parallel: 1,
            expect: Expect::Valid,
            liveness: Liveness::Fail,
            store: PathBuf::from("store"),
            keep: Keep::All,
            store_limit: None,
            nodes_said: false,
            seed_drawn: true,
            shard: None,
            faults_may_drop: false,
            source: None,
        }
    }
}

impl Campaign {
    /// Parses a campaign. `name`, usually the path, appears in errors.
    pub fn parse(name: &str, text: &str) -> Result<Campaign, Complaint> {
        let source = Arc::new(Source { name: name.to_owned(), text: text.to_owned() });
        let node = Node::parse(&source)?;
        let mut campaign = Campaign { source: Some(source.clone()), ..Campaign::default() };
        read(&node, &mut campaign).map_err(|c| c.within(Some(&source)))?;
        Ok(campaign)
    }

    /// Whether it was read from a file that lacks this key.
    pub(super) fn omits(&self, key: &'static str) -> bool {
        let Some(node) = self.source.as_ref().and_then(|it| Node::parse(it).ok()) else { return false };
        Fields::of(&node, "a campaign").is_ok_and(|mut fields| fields.get(key).is_none())
    }

    /// Builds the campaign's provider.
    pub fn make_provider(&self) -> Result<Arc<dyn Provider>, Refused> {
        let provider = self.provider.make().map_err(|c| c.within(self.source.as_ref()))?;
        Ok(self.for_maelstrom_nodes(provider))
    }

    /// The operation timeout: the campaign's, or else the provider's default.
    pub fn op_timeout(&self) -> Duration {
        self.op_timeout.unwrap_or(self.provider.kind().op_timeout)
    }
}

/// Reads every key of a campaign file. The error for an unknown key lists the valid keys in this order.
fn read(node: &Node, campaign: &mut Campaign) -> Result<(), Complaint> {
    let mut fields = Fields::of(node, "a campaign: a map with keys such as `targets` and `faults`")?;
    let f = &mut fields;
    f.set("name", &mut campaign.name, name)?;
    if let Some(n) = f.get("seed") {
        (campaign.seed, campaign.seed_drawn) = (whole(n, 0, u64::MAX)?, false);
    }
    if let Some(n) = f.get("nodes") {
        (campaign.nodes, campaign.nodes_said) = (whole(n, 1, MAX_NODES as u64)? as u32, true);
    }
    f.set("concurrency", &mut campaign.concurrency, Concurrency::decode)?;
    f.set("rate", &mut campaign.rate, Rate::decode)?;
    f.set("warm_up", &mut campaign.warm_up, duration)?;
    f.set("time_limit", &mut campaign.time_limit, positive_duration)?;
    f.set("recovery_limit", &mut campaign.recovery_limit, positive_duration)?;
    f.set("ready_limit", &mut campaign.ready_limit, positive_duration)?;
    f.set("op_timeout", &mut campaign.op_timeout, |n| positive_duration(n).map(Some))?;
    f.set("provider", &mut campaign.provider, ProviderChoice::decode)?;
    if let Some(n) = f.get(super::date::START_TIME) {
        campaign.provider = campaign.provider.starting_at(Some(&text(n)?)).map_err(|why| n.complain(why))?;
    }
    f.set("targets", &mut campaign.targets, |n| list(n, Choice::decode))?;
    f.set("workloads", &mut campaign.workloads, |n| list(n, Choice::decode))?;
    f.set("faults", &mut campaign.faults, |n| list(n, together))?;
    f.set("timing", &mut campaign.timing, Timing::decode)?;
    f.set("schedule", &mut campaign.schedule, |n| list(n, StepPlan::decode))?;
    f.set("swarm", &mut campaign.swarm, flag)?;
    f.set("lanes", &mut campaign.lanes, |n| Ok(Some(whole(n, 1, 64)? as u32)))?;
    f.set("watchdog", &mut campaign.watchdog, |n| positive_duration(n).map(Some))?;
    f.set("pcap", &mut campaign.pcap, flag)?;
    f.set("stop_on_anomaly", &mut campaign.stop_on_anomaly, flag)?;
    f.set("exclude", &mut campaign.exclude, |n| list(n, Select::decode))?;
    let overrides = f.get("overrides");
    let repeat = f.get("repeat");
    if let Some(n) = repeat {
        campaign.repeat = whole(n, 1, MAX_REPEAT as u64)? as u32;
    }
    f.set("parallel", &mut campaign.parallel, |n| Ok(whole(n, 1, 64)? as u32))?;
    if let Some(n) = f.get("expect") {
        campaign.expect = Expect::decode(n)?;
        infer_repeat(n, repeat, campaign)?;
    }
    if let Some(n) = overrides {
        campaign.overrides = list(n, |n| {
            let o = Override::decode(n)?;
            check_repeat(n, o.set.expect.as_ref(), campaign.repeat).map(|()| o)
        })?;
    }
    f.set("liveness", &mut campaign.liveness, |n| {
        word(n, &[("fail", Liveness::Fail), ("warn", Liveness::Warn)])
    })?;
    f.set("store", &mut campaign.store, |n| Ok(home::expand(Path::new(&text(n)?))))?;
    f.set("keep", &mut campaign.keep, |n| word(n, &[("all", Keep::All), ("failures", Keep::Failures)]))?;
    f.set("store_limit", &mut campaign.store_limit, |n| size(n).map(Some))?;
    fields.finish()
}

/// A random seed of 32 bits, so that it is easy to type.
fn draw_seed() -> u64 {
    // The standard library seeds its hash maps from the operating system.
    RandomState::new().build_hasher().finish() & 0xffff_ffff
}
