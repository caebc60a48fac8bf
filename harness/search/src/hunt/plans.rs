//! Chooses the run plan for each seed of a hunt.

use squall_campaign::campaign::{Campaign, Choice, Expect, ProviderChoice, RunPlan, drawn};
use squall_campaign::registry::suits;
use squall_campaign::{Refused, Registry};

/// The default workloads, each of which finds different bugs. Unfenced locks are excluded: no store can stop a
/// partitioned holder from being overtaken.
const WORKLOADS: [&str; 6] =
    ["register", "append", "{lock: {fenced: true}}", "counter", "watch", "write-skew"];

/// Replaces the workloads with the default ones that all targets support, if there are any.
pub fn use_default_workloads(registry: &Registry, campaign: &mut Campaign) {
    let can = |workload: &Choice| {
        let workload = registry.make_workload(&workload.name, &workload.options);
        let suited = |target: &Choice| {
            let target = registry.make_target(&target.name, &target.options);
            target.is_ok_and(|target| workload.as_ref().is_ok_and(|w| suits(&*target, &**w)))
        };
        campaign.targets.iter().all(suited)
    };
    let workloads: Vec<Choice> =
        WORKLOADS.into_iter().filter_map(|text| text.parse().ok()).filter(can).collect();
    if !workloads.is_empty() {
        campaign.workloads = workloads;
    }
}

/// Selects the simulator in place of the default provider, and rejects providers that are not deterministic.
pub(super) fn deterministic(mut campaign: Campaign) -> Result<Campaign, Refused> {
    if campaign.provider == ProviderChoice::default() {
        campaign.provider = squall_simulated::PROVIDER.parse().map_err(Refused)?;
    }
    if !campaign.make_provider()?.is_deterministic() {
        return Err(Refused(format!(
            "a hunt needs a deterministic provider, and `{}` is not; use `provider: simulated`",
            campaign.provider
        )));
    }
    Ok(Campaign { repeat: 1, ..campaign })
}

/// Maps seeds to plans.
#[derive(Debug)]
pub(super) struct Plans {
    combinations: Vec<RunPlan>,
    swarm: bool,
}

impl Plans {
    /// `combinations` must be resolved with swarm mode off, because it is applied here for each seed.
    pub fn new(combinations: Vec<RunPlan>, swarm: bool) -> Plans {
        // A hunt reports every anomaly, even one that the campaign expects.
        let plain = |plan| RunPlan { expect: Expect::Valid, warnings: Vec::new(), ..plan };
        Plans { combinations: combinations.into_iter().map(plain).collect(), swarm }
    }

    /// The plan for `seed`. Consecutive seeds cycle through the combinations.
    pub fn of(&self, seed: u64) -> RunPlan {
        let plan = &self.combinations[(seed % self.combinations.len() as u64) as usize];
        let name = format!("{}-seed{seed}", plan.combination);
        let plan = RunPlan { name, seed, ..plan.clone() };
        if self.swarm { drawn(plan) } else { plan }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn combinations_take_turns_and_each_seed_has_faults_of_its_own() {
        let text =
            "workloads: [register, append]\nfaults: [[partition, kill, pause]]\nexpect: {invalid: [lost]}\n";
        let plans = Campaign::parse("c", text).unwrap().resolve(&Registry::default()).unwrap();
        let plans = Plans::new(plans, true);
        let names = |seed| (plans.of(seed).workload.name, plans.of(seed + 1).workload.name);
        assert_eq!(names(4), ("register".into(), "append".into()));
        assert_eq!(plans.of(7), plans.of(7));
        let faults = |seed| plans.of(seed).faults.into_iter().map(|f| f.name).collect::<Vec<_>>();
        assert!((0..50).map(faults).collect::<BTreeSet<_>>().len() > 4);
        assert!((0..50).all(|seed| plans.of(seed).seed == seed && plans.of(seed).expect == Expect::Valid));
    }
}
