//! Counts the call sites of simulated runs, so that failpoints prefer those that are rare or untried.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::steering::Steering;

const COUNTED_MAX: usize = 2000;
/// The number of weights in a plan. Sites without one have the weight 1, like a site that was never tried.
const WEIGHTS_MAX: usize = 300;

/// `a > b @1a2b3c` without its digest.
pub(super) fn without_digest(site: &str) -> &str {
    site.rsplit_once(" @").map_or(site, |(calls, _)| calls)
}

/// The call that is made at a site, such as `write state`.
pub(super) fn call_of(site: &str) -> &str {
    without_digest(site).rsplit(" > ").next().unwrap_or(site)
}

pub(super) fn verb_of(site: &str) -> &str {
    call_of(site).split(' ').next().unwrap_or(site)
}

/// For each site, the number of runs that reached it and of runs in which a failpoint fired there.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Sites(BTreeMap<String, (u64, u64)>);

impl Sites {
    /// Counts a run's sites, each with the number of failpoints that fired there.
    pub fn add(&mut self, sites: Vec<(String, u64)>) {
        for (site, hits) in sites {
            if self.0.len() < COUNTED_MAX || self.0.contains_key(&site) {
                let (reached, tried) = self.0.entry(site).or_default();
                (*reached, *tried) = (*reached + 1, *tried + u64::from(hits > 0));
            }
        }
    }

    /// Weights that fall with the number of runs that tried a site, and are higher for sites that few runs reach.
    /// Sites at which a crash keeps repeating a finding get less, because one such hit can end a run of many crashes.
    /// `factors` raise some.
    pub fn weights(&self, spoilers: &Steering, factors: &BTreeMap<&str, f64>) -> BTreeMap<String, f64> {
        let most = self.0.values().map(|(reached, _)| *reached).max().unwrap_or(0);
        let weight = |(site, &(reached, tried)): (&String, &(u64, u64))| {
            let weight = if reached * 4 < most { 4.0 } else { 1.0 } / (1 + tried) as f64;
            let weight = weight * (1.0 - spoilers.skip_chance(std::slice::from_ref(site))).powi(3);
            let weight = weight * factors.get(&**site).unwrap_or(&1.0);
            (site.clone(), (weight * 1000.0).ceil() / 1000.0)
        };
        let mut weights = Vec::from_iter(self.0.iter().map(weight).filter(|(_, weight)| *weight != 1.0));
        weights.sort_by(|a, b| b.1.ln().abs().total_cmp(&a.1.ln().abs()));
        weights.into_iter().take(WEIGHTS_MAX).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn untried_and_rare_sites_weigh_most() {
        let site = |name: &str, hits| (name.to_owned(), hits);
        let mut sites = Sites::default();
        (0..9).for_each(|_| sites.add(vec![site("tried", 3), site("untried", 0)]));
        sites.add(vec![site("rare", 0)]);
        let mut spoilers = Steering::default();
        assert_eq!(
            sites.weights(&spoilers, &[].into()),
            [("rare".into(), 4.0), ("tried".into(), 0.1)].into()
        );
        for _ in 0..20 {
            spoilers.add(vec!["tried".to_owned()], 1.0);
            spoilers.add(vec!["rare".to_owned()], 0.0);
        }
        assert_eq!(
            sites.weights(&spoilers, &[("rare", 2.0)].into()),
            [("rare".into(), 8.0), ("tried".into(), 0.001)].into()
        );
    }
}
