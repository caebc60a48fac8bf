//! Checks a campaign against its provider before anything starts.

use std::sync::Arc;

use squall_cluster::Provider;

use super::simulation;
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
    // Resolve before probing the machine, so that errors in the file come first.
    campaign.resolve(registry)?;
    let provider = campaign.make_provider()?;
    campaign.spell_out(registry, Some(&*provider));
    campaign.refuse_by(registry, &*provider)?;
    let dropped = campaign.fit_to(registry, &provider.probe().await)?;
    let plans = campaign.resolve(registry)?;
    check_capacity(&*provider, &plans, campaign.parallel)?;
    simulation::refuse(&*provider, &plans)?;
    require_a_target(registry, &*provider, &plans).await?;
    Ok(Fitted { provider, plans, dropped })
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
