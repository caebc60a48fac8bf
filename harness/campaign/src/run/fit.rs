//! Checks a campaign against its provider before anything starts.

use std::sync::Arc;

use squall_cluster::internal::support::failed_probes;
use squall_cluster::{Probe, Provider};
use squall_secrets::known::masked;
use squall_secrets::placeholders::for_each_text;

use crate::Registry;
use crate::campaign::{Campaign, Choice, Dropped, RunPlan, check_capacity};

/// A campaign that its provider can run.
#[derive(Debug)]
#[non_exhaustive]
pub struct Fitted {
    pub provider: Arc<dyn Provider>,
    pub plans: Vec<RunPlan>,
    /// Faults that were skipped because the provider cannot inject them.
    pub dropped: Vec<Dropped>,
}

/// Resolves a campaign for its provider. Unsupported settings are rejected before any run starts.
pub async fn fit(registry: &Registry, campaign: &mut Campaign) -> anyhow::Result<Fitted> {
    // Errors in the file come before those of the machine.
    let provider = check(registry, &mut campaign.clone())?.provider;
    let fitted = compare(registry, campaign, provider.clone(), &provider.probe().await)?;
    require_a_target(registry, &*provider, &fitted.plans).await?;
    Ok(fitted)
}

/// Like [`fit`], but refuses only what no machine could run, so it looks at neither this machine nor any host.
pub fn check(registry: &Registry, campaign: &mut Campaign) -> anyhow::Result<Fitted> {
    campaign.resolve(registry)?;
    let provider = campaign.make_provider()?;
    compare(registry, campaign, provider.clone(), &failed_probes(&*provider))
}

pub(crate) fn compare(
    registry: &Registry,
    campaign: &mut Campaign,
    provider: Arc<dyn Provider>,
    probes: &[Probe],
) -> anyhow::Result<Fitted> {
    campaign.spell_out(registry, Some(&*provider));
    campaign.refuse_by(registry, &*provider)?;
    let dropped = campaign.fit_to(registry, probes)?;
    let mut plans = campaign.resolve(registry)?;
    plans.iter_mut().for_each(warn_of_secrets);
    check_capacity(&*provider, &plans, campaign.parallel)?;
    Ok(Fitted { provider, plans, dropped })
}

/// Faults are stored as they are written, because a replay needs them.
fn warn_of_secrets(plan: &mut RunPlan) {
    let faults = plan.faults.iter().chain(plan.schedule.iter().flat_map(|step| &step.faults));
    let triggers = Vec::from_iter(plan.schedule.iter().map(|step| &step.after));
    let mut given = serde_json::json!([Vec::from_iter(faults.map(|it| &it.options)), triggers]);
    let mut found = None;
    for_each_text(&mut given, &mut |text| {
        found = found.take().or(Some(masked(text)).filter(|it| it != text))
    });
    plan.warnings.extend(found.map(|text| {
        format!(
            "`{text}` in a fault has a secret, which will be stored unmasked; match another part of the text"
        )
    }));
}

/// Fails with the first target's error if no target is installed, before the store is touched.
async fn require_a_target(
    registry: &Registry,
    provider: &dyn Provider,
    plans: &[RunPlan],
) -> anyhow::Result<()> {
    if provider.found().is_some() {
        return Ok(());
    }
    let mut missing = None;
    let mut seen: Vec<&Choice> = Vec::new();
    for plan in plans {
        if seen.contains(&&plan.target) {
            continue;
        }
        seen.push(&plan.target);
        match registry.make_target(&plan.target.name, &plan.target.options)?.prepare().await {
            Ok(_) => return Ok(()),
            Err(e) => drop(missing.get_or_insert(e)),
        }
    }
    missing.map_or(Ok(()), |e| Err(e.into()))
}
