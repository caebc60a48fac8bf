//! A campaign from its file, the environment and flags, in this order.

use std::io::Read;
use std::path::Path;

use anyhow::Context;
use squall_campaign::campaign::{Campaign, Choice, Complaint, Expect, set_of_faults};
use squall_campaign::internal::descriptions;

use crate::args::RunArgs;
use crate::output::say;
use crate::{Refused, Registry, home};

/// The maximum size of a campaign file.
const MAX_BYTES: u64 = 1 << 20;

/// Loads the campaign that `args` describe. Uses `built_in` if they name no file.
pub(crate) fn load(args: &RunArgs, built_in: fn() -> Campaign) -> anyhow::Result<Campaign> {
    let mut campaign = match &args.file {
        None => built_in(),
        Some(path) => read_campaign(path)?,
    };
    apply_flags(&mut campaign, args).map_err(Refused::from)?;
    campaign.select_maelstrom_provider();
    campaign.nodes_said |= args.nodes.is_some();
    campaign.count_nodes(campaign.nodes_said)?;
    Ok(campaign)
}

/// The campaign in a file, without flags.
pub(crate) fn read_campaign(path: &Path) -> anyhow::Result<Campaign> {
    let (name, text) = read(path)?;
    let mut campaign = Campaign::parse(&name, &text).map_err(Refused::from)?;
    campaign.resolve_paths(path);
    Ok(campaign)
}

/// Like [`load`], and also finds the shipped systems that the campaign names, and a workload if it names none.
pub(crate) fn load_for(
    registry: &Registry,
    args: &RunArgs,
    built_in: fn() -> Campaign,
) -> anyhow::Result<Campaign> {
    let mut campaign = load(args, built_in)?;
    squall_targets::declared::internal::use_only_local_images(args.check);
    campaign.locate_systems(registry)?;
    campaign.targets.iter_mut().try_for_each(|target| prepare_target(registry, target))?;
    squall_campaign::internal::withhold_secrets_of_upgrades(&mut campaign);
    if args.workload.is_empty() && campaign.workloads.iter().all(|workload| workload.at.is_none()) {
        if args.consistency.is_none() {
            campaign.find_templates(registry);
        }
        campaign.choose_workload(registry);
    }
    campaign.choose_faults(registry);
    if args.file.is_none() && args.provider.is_none() && campaign.tries_crash_states(registry) {
        campaign.provider = "simulated".parse().map_err(Refused::new)?;
    }
    if campaign.tries_crash_states(registry) {
        warn_of_unused_settings(&campaign, args, &built_in());
    }
    Ok(campaign)
}

/// Crash states have no phases and no clients. Their settings are not refused, because printed commands have them all.
fn warn_of_unused_settings(campaign: &Campaign, args: &RunArgs, built_in: &Campaign) {
    let is_set = |differs: &dyn Fn(&Campaign) -> bool| differs(built_in) && differs(&Campaign::default());
    let settings = [
        (
            "`--time-limit` (`time_limit`)",
            args.time_limit.is_some() || is_set(&|it| it.time_limit != campaign.time_limit),
        ),
        ("`--warm-up` (`warm_up`)", args.warm_up.is_some() || is_set(&|it| it.warm_up != campaign.warm_up)),
        ("`--rate`", args.rate.is_some()),
        ("`--concurrency`", args.concurrency.is_some()),
        ("`--op-timeout`", args.op_timeout.is_some()),
    ];
    for (name, _) in settings.iter().filter(|(_, is_given)| *is_given) {
        say(&format!(
            "warning: {name} does not apply to crash states; `states` of `test` limits a search, and `timeout` each command"
        ));
    }
}

/// Withholds secret options, gives a Compose file its variables, and lets the user know of its warnings and of work on images.
pub(crate) fn prepare_target(registry: &Registry, target: &mut Choice) -> Result<(), Refused> {
    squall_targets::declared::internal::report_image_progress(say);
    squall_campaign::internal::withhold_secrets(target);
    descriptions(registry)
        .read_compose_variables(target)?
        .iter()
        .for_each(|warning| say(&format!("warning: {warning}")));
    Ok(())
}

/// Overrides the campaign's settings with flags and environment variables.
pub(super) fn apply_flags(campaign: &mut Campaign, args: &RunArgs) -> Result<(), Complaint> {
    let flag = |name: &str, text: String| Complaint::new(format!("{name}: {text}"), None);
    if !args.target.is_empty() {
        campaign.targets.clone_from(&args.target);
    }
    if !args.workload.is_empty() {
        campaign.workloads.clone_from(&args.workload);
    }
    if !args.faults.is_empty() {
        let sets = args.faults.iter().map(|t| set_of_faults(t.0.clone()));
        campaign.faults = sets.collect::<Result<_, _>>().map_err(|text| flag("--faults", text))?;
        campaign.faults_may_drop = false;
    }
    let set = |place: &mut u32, given: Option<u32>| *place = given.unwrap_or(*place);
    set(&mut campaign.nodes, args.nodes);
    set(&mut campaign.repeat, args.repeat);
    // To name the campaign's own provider again must not drop its branches or its amendment.
    let is_the_same = args.provider.as_ref().is_some_and(|it| {
        it.name() == campaign.provider.name()
            && it.name() == squall_simulated::PROVIDER
            && serde_json::json!(it).is_string()
    });
    if let Some(provider) = args.provider.as_ref().filter(|_| !is_the_same) {
        if !serde_json::json!(campaign.provider)[squall_simulated::PROVIDER]["amendment"].is_null()
            && provider.name() != squall_simulated::PROVIDER
        {
            let why = format!(
                "`{}` would drop the campaign's `amendment`; write its faults as a `schedule`",
                provider.name()
            );
            return Err(flag("--provider", why));
        }
        campaign.provider =
            provider.starting_at(campaign.provider.start_time()).map_err(|why| flag("--provider", why))?;
    }
    campaign.concurrency = args.concurrency.unwrap_or(campaign.concurrency);
    campaign.rate = args.rate.unwrap_or(campaign.rate);
    campaign.seed_drawn &= args.seed.is_none();
    campaign.seed = args.seed.unwrap_or(campaign.seed);
    campaign.op_timeout = args.op_timeout.or(campaign.op_timeout);
    campaign.shard = args.shard.or(campaign.shard);
    campaign.stop_on_anomaly |= args.stop_on_anomaly;
    campaign.warm_up = args.warm_up.unwrap_or(campaign.warm_up);
    if let Some(consistency) = &args.consistency {
        for workload in &mut campaign.workloads {
            if !workload.options.is_object() {
                workload.options = serde_json::json!({});
            }
            workload.options["consistency"] = consistency.clone().into();
        }
    }
    if let Some(limit) = args.time_limit {
        campaign.time_limit = limit;
    }
    if let Some(store) = &args.store {
        campaign.store = home::expand(store);
    }
    if campaign.time_limit.is_zero() {
        return Err(flag("--time-limit", "must be longer than zero".to_owned()));
    }
    if campaign.op_timeout().is_zero() {
        return Err(flag("--op-timeout", "must be longer than zero".to_owned()));
    }
    let own = campaign.overrides.iter().filter_map(|o| o.set.expect.as_ref());
    let mut shares = own.chain([&campaign.expect]).filter_map(|e| match e {
        Expect::Invalid { at_least, .. } => at_least.as_ref(),
        Expect::Valid | Expect::AllOf { .. } => None,
    });
    if let Some(repeat) = args.repeat
        && let Some(at_least) = shares.find(|s| s.of != repeat)
    {
        let text = format!("the file expects an anomaly in {} of {} repeats", at_least.count, at_least.of);
        return Err(flag("--repeat", text));
    }
    Ok(())
}

fn read(path: &Path) -> anyhow::Result<(String, String)> {
    let name = path.display().to_string();
    let mut bytes = Vec::new();
    let read = if name == "-" {
        std::io::stdin().lock().take(MAX_BYTES + 1).read_to_end(&mut bytes)
    } else {
        std::fs::File::open(path).and_then(|file| file.take(MAX_BYTES + 1).read_to_end(&mut bytes))
    };
    // Any read error counts as a bad argument.
    read.map_err(|e| Refused(format!("cannot read the campaign {name}: {e}")))?;
    if bytes.len() as u64 > MAX_BYTES {
        return Err(Refused(format!("{name} is too large: a campaign file must be at most 1 MiB")).into());
    }
    let name = if name == "-" { "standard input".to_owned() } else { name };
    let text = String::from_utf8(bytes)
        .map_err(|e| {
            Refused(format!(
                "{name} is not a campaign file: byte {} is not UTF-8",
                e.utf8_error().valid_up_to()
            ))
        })
        .context("reading the campaign")?;
    Ok((name, text))
}
