//! `maelstrom test`: converts the flags into a campaign and runs it.

use std::time::Duration;

use serde_json::{Map, Value as Json, json};
use squall_campaign::campaign::{Campaign, Choice, Rate, Timing};

use super::args::{HowArgs, Suite, TestArgs, seconds};
use super::figures;
use crate::args::RunArgs;
use crate::output::say;
use crate::run::run_campaign;
use crate::{Exit, Refused, Registry};

/// The environment variable that sets the wait before the final reads.
const SETTLE: &str = "SQUALL_SETTLE";

/// Runs the test and prints its statistics. `settle` replaces the workload's default wait before its final reads.
pub(super) fn test(
    registry: &Registry,
    args: &TestArgs,
    settle: Option<Duration>,
    simulated: bool,
) -> anyhow::Result<Exit> {
    let given = std::env::var_os(SETTLE).filter(|text| !text.is_empty()).map(|text| {
        let text = text.to_string_lossy();
        seconds(&text).map_err(|why| Refused(format!("{SETTLE}={text}: {why}")))
    });
    let mut campaign = campaign(args, given.transpose()?.or(settle))?;
    if simulated {
        campaign.prefer_simulation();
    }
    let (folder, seed) = (campaign.store.join(&campaign.name), campaign.seed);
    let whole = RunArgs { format: args.how.format, ..RunArgs::default() };
    let exit = run_campaign(registry, campaign, &whole)?;
    let Some(run) = figures::newest(&folder, seed) else { return Ok(exit) };
    if simulated && (args.how.log_stderr || args.how.log_net_send || args.how.log_net_recv) {
        // The simulated engine cannot print to the terminal.
        let printed = std::fs::read(run.join("engine.log")).unwrap_or_default();
        say(String::from_utf8_lossy(&printed).trim_end());
    }
    figures::tell(&run);
    Ok(exit)
}

/// Builds a campaign from the flags.
pub(super) fn campaign(args: &TestArgs, settle: Option<Duration>) -> Result<Campaign, Refused> {
    let how = &args.how;
    let rate = how.rate.unwrap_or(5.0);
    if !rate.is_finite() || rate < 0.0 || !how.latency.is_finite() || how.latency < 0.0 {
        return Err(Refused::new("--rate and --latency must be finite and at least 0"));
    }
    let name = word(args.workload);
    let names = names(how)?;
    let nodes = how.node_count.unwrap_or(names.len() as u32);
    let latency = Duration::from_secs_f64(how.latency / 1000.0);
    let slow = latency.saturating_mul(10).max(Duration::from_secs(1));
    // Allow more startup time for more nodes: they share the CPUs, and some language runtimes start slowly.
    let startup = Duration::from_secs(20 + u64::from(nodes));
    let defaults = Campaign::default();
    Ok(Campaign {
        name: name.clone(),
        seed_drawn: how.seed.is_none(),
        seed: how.seed.unwrap_or(defaults.seed),
        nodes,
        concurrency: how.concurrency,
        rate: Rate(Some(rate).filter(|rate| *rate > 0.0)),
        warm_up: Duration::ZERO,
        time_limit: how.time_limit.unwrap_or(Duration::from_secs(60)),
        ready_limit: startup,
        // A node has recovered when it has answered `init` again. This also bounds the retries of final reads.
        recovery_limit: startup,
        op_timeout: (args.workload == Suite::LinKv).then_some(slow),
        provider: json!({ "maelstrom": { "names": names } }).to_string().parse().map_err(Refused)?,
        targets: vec![Choice { options: target(args), ..Choice::named("maelstrom") }],
        workloads: vec![if rate == 0.0 { Choice::named("idle") } else { workload(args, &name, settle) }],
        faults: vec![faults(&how.nemesis, nodes)?],
        timing: Timing {
            on: how.nemesis_interval,
            off: how.nemesis_interval,
            min: Timing::default().min.min(how.nemesis_interval),
            max: how.nemesis_interval * 2,
        },
        repeat: how.test_count,
        stop_on_anomaly: how.stop_on_anomaly,
        store: how.store.clone(),
        ..defaults
    })
}

/// The node names from the flags; empty if `--node-count` is given.
fn names(how: &HowArgs) -> Result<Vec<String>, Refused> {
    let names = match (&how.nodes_file, &how.node[..]) {
        _ if how.node_count.is_some() => Vec::new(),
        (Some(file), _) => {
            let text = std::fs::read_to_string(file)
                .map_err(|e| Refused(format!("--nodes-file {}: {e}", file.display())))?;
            let names: Vec<String> = text.split_whitespace().map(str::to_owned).collect();
            if names.is_empty() {
                return Err(Refused(format!("--nodes-file {}: it names no node", file.display())));
            }
            names
        }
        (None, []) => how.nodes.clone(),
        (None, named) => named.to_vec(),
    };
    check_names(&names)?;
    Ok(names)
}

/// The command-line spelling of an enum value.
pub(super) fn word(value: impl clap::ValueEnum) -> String {
    value.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
}

/// Rejects node names that are malformed, duplicated or reserved for clients and services.
fn check_names(names: &[String]) -> Result<(), Refused> {
    let taken = |name: &String| {
        let client = name.strip_prefix('c').is_some_and(|rest| rest.parse::<u64>().is_ok());
        client || matches!(&**name, "lin-kv" | "seq-kv" | "lww-kv" | "lin-tso")
    };
    let odd = |name: &String| {
        let fits = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
        !name.starts_with(|c: char| c.is_ascii_alphanumeric()) || !name.chars().all(fits)
    };
    let twice = |(at, name): (usize, &String)| names[..at].contains(name);
    if let Some(name) = names.iter().find(|name| taken(name) || odd(name)) {
        return Err(Refused::new(format!("--nodes: `{name}` cannot be the name of a node")));
    }
    match names.iter().enumerate().find(|(at, name)| twice((*at, name))) {
        Some((_, name)) => Err(Refused::new(format!("--nodes: `{name}` appears twice"))),
        None => Ok(()),
    }
}

fn target(args: &TestArgs) -> Json {
    let (how, mut options) = (&args.how, Map::new());
    let mut set = |name: &str, value: Json| drop(options.insert(name.to_owned(), value));
    set("bin", args.bin.to_string_lossy().into());
    if !args.args.is_empty() {
        set(
            "args",
            args.args.iter().map(|arg| arg.to_string_lossy().into_owned()).collect::<Vec<_>>().into(),
        );
    }
    if how.latency > 0.0 {
        set("latency", format!("{}us", (how.latency * 1000.0).round() as u64).into());
        set("latency_dist", how.latency_dist.clone().into());
    }
    if let Some(share) = how.availability {
        set("availability", share.into());
    }
    for (name, on) in [
        ("log_stderr", how.log_stderr),
        ("log_net_send", how.log_net_send),
        ("log_net_recv", how.log_net_recv),
    ] {
        if on {
            set(name, true.into());
        }
    }
    Json::Object(options)
}

fn workload(args: &TestArgs, name: &str, settle: Option<Duration>) -> Choice {
    let (how, mut options) = (&args.how, Map::new());
    let mut set = |name: &str, value: Json| drop(options.insert(name.to_owned(), value));
    match args.workload {
        Suite::Broadcast => set("topology", how.topology.clone().into()),
        Suite::TxnListAppend | Suite::TxnRwRegister => {
            set("max_txn_length", how.max_txn_length.into());
            set("max_writes_per_key", how.max_writes_per_key.into());
            set("consistency_models", how.consistency_models.clone().into());
        }
        Suite::Kafka => set("max_writes_per_key", how.max_writes_per_key.into()),
        _ => {}
    }
    let waits = matches!(
        args.workload,
        Suite::Broadcast | Suite::GSet | Suite::GCounter | Suite::PnCounter | Suite::Kafka
    );
    if let Some(settle) = settle.filter(|_| waits) {
        set("settle", format!("{}ms", settle.as_millis()).into());
    }
    let keyed = matches!(args.workload, Suite::TxnListAppend | Suite::TxnRwRegister | Suite::Kafka);
    if let Some(keys) = how.key_count.filter(|_| keyed) {
        set("key_count", keys.into());
    }
    let options = if options.is_empty() { Json::Null } else { Json::Object(options) };
    Choice { options, ..Choice::named(name) }
}

/// Parses `--nemesis`. The default partitions only separate nodes, so clients can always reach their node.
fn faults(nemesis: &str, nodes: u32) -> Result<Vec<Choice>, Refused> {
    let mut faults = Choice::parse_list(nemesis).map_err(|e| Refused(format!("--nemesis: {e}")))?;
    faults.retain(|fault| fault.name != "none");
    if nodes < 2 && faults.iter().any(|fault| fault.name == "partition") {
        say("there will be no partition: it needs at least two nodes");
        faults.retain(|fault| fault.name != "partition");
    }
    for fault in faults.iter_mut().filter(|fault| fault.name == "partition" && fault.options.is_null()) {
        fault.options = json!({ "shapes": ["halves", "minority", "isolate-one", "majority-ring"] });
    }
    Ok(faults)
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::args::{Cli, Command};
    use crate::maelstrom::args::MaelstromCommand;

    fn read(flags: &str) -> Result<Campaign, Refused> {
        let all = format!("squall maelstrom test --bin ./node {flags}");
        let Command::Maelstrom(args) = Cli::parse_from(all.split_whitespace()).command else {
            panic!("{all}")
        };
        let MaelstromCommand::Test(args) = args.command else { panic!("{all}") };
        campaign(&args, None)
    }

    #[test]
    fn defaults_are_those_of_maelstrom() {
        let campaign = read("").unwrap();
        assert_eq!((&*campaign.name, campaign.nodes), ("lin-kv", 5));
        assert_eq!(campaign.concurrency.workers(5), 5);
        assert_eq!((campaign.rate.0, campaign.time_limit.as_secs()), (Some(5.0), 60));
        assert_eq!(campaign.faults, [Vec::new()]);
        assert_eq!(campaign.provider.to_string(), r#"{"maelstrom":{"names":["n1","n2","n3","n4","n5"]}}"#);
        assert_eq!(read("--node-count 3").unwrap().provider.to_string(), r#"{"maelstrom":{"names":[]}}"#);
    }

    #[test]
    fn every_flag_reaches_its_place() {
        let flags = "-w txn-rw-register --latency 0.5 --latency-dist exponential --availability total \
                     --consistency-models read-committed,read-uncommitted --max-txn-length 2 --key-count 3 \
                     --nemesis partition,kill --nemesis-interval 3 --concurrency 4n -- --verbose 7";
        let campaign = read(flags).unwrap();
        let target = &campaign.targets[0].options;
        assert_eq!(target["latency"], "500us");
        assert_eq!(target["args"], json!(["--verbose", "7"]));
        assert_eq!(target["availability"], 1.0);
        let workload = &campaign.workloads[0].options;
        assert_eq!(workload["consistency_models"], json!(["read-committed", "read-uncommitted"]));
        assert_eq!((&workload["max_txn_length"], &workload["key_count"]), (&json!(2), &json!(3)));
        let faults: Vec<&str> = campaign.faults[0].iter().map(|fault| &*fault.name).collect();
        assert_eq!((faults, campaign.timing.on.as_secs()), (vec!["partition", "kill"], 3));
        assert_eq!(read("-w broadcast --topology tree").unwrap().workloads[0].options["topology"], "tree");
        assert_eq!(read("--rate 0").unwrap().workloads[0].name, "idle");
    }

    #[test]
    fn names_that_others_have_are_refused() {
        for bad in ["n1,n1", "c3", "lin-kv", "../n1"] {
            assert!(read(&format!("--nodes {bad}")).is_err(), "{bad}");
        }
        assert!(read("--nodes a,b").is_ok());
    }
}
