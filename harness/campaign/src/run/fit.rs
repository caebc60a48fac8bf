//! Checks a campaign against its provider before anything starts.

use std::sync::Arc;

use squall_cluster::Provider;

use super::simulation;
use crate::Registry;
use crate::campaign::{Campaign, Choice, Dropped, RunPlan, bearable};

/// A campaign that its provider can run.
#[derive(Debug)]
#[non_exhaustive]
pub struct Fitted {
    pub provider: Arc<dyn Provider>,
    pub plans: Vec<RunPlan>,
    /// Faults that cannot be had.
    pub dropped: Vec<Dropped>,
}

/// Fits a campaign to its provider. What cannot work is refused before anything is started.
pub async fn fit(registry: &Registry, campaign: &mut Campaign) -> anyhow::Result<Fitted> {
    // Once before anything is asked of the machine, so that a mistake is said with its place.
    campaign.resolve(registry)?;
    let provider = campaign.make_provider()?;
    campaign.spell_out(registry, Some(&*provider));
    campaign.refuse_by(registry, &*provider)?;
    let dropped = campaign.fit_to(registry, &provider.probe().await)?;
    let plans = campaign.resolve(registry)?;
    bearable(&*provider, &plans, campaign.parallel)?;
    simulation::refuse(&*provider, &plans)?;
    require_a_target(registry, &*provider, &plans).await?;
    Ok(Fitted { provider, plans, dropped })
}

/// Where no target of the campaign can be had, there is nothing to store: the first that is missing is named.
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
