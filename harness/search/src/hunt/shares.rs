//! Shares a hunt's processor time among its tracks, by weighted fair queueing.
//!
//! Each scenario first gets one brief run on each role. After that, the next run is that of the track which would then have
//! had the least time for its weight. So cheap tracks get many runs, and an expensive one waits until it has earned its turn.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::space::Track;

/// How much a full run is taken to cost, in brief ones, until that is measured.
pub(super) const FULL_COST: f64 = 3.0;
/// During the first round, one run in so many goes by the shares. A system of many roles would otherwise wait long for faults
/// in several of them at once.
const FAIR_EVERY: u64 = 5;

#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
struct Account {
    runs: u64,
    cost: f64,
    /// The cost with its penalties.
    charged: f64,
    #[serde(skip)]
    running: u64,
}

/// What each track has had.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Shares {
    accounts: BTreeMap<String, Account>,
    /// The tracks that earlier hunts have run.
    earlier: BTreeSet<String>,
}

fn key(track: &Track, is_brief: bool) -> String {
    format!("{} {} {} {is_brief}", track.target, track.role, track.scenario)
}

impl Shares {
    fn account(&self, track: &Track, is_brief: bool) -> Account {
        self.accounts.get(&key(track, is_brief)).copied().unwrap_or_default()
    }

    /// The mean cost of the track's runs, or else a guess from those of others.
    fn expected(&self, track: &Track) -> f64 {
        let mean = |it: Account| (it.runs > 0).then(|| it.cost / it.runs as f64);
        let all = self.accounts.values().fold(Account::default(), |sum, it| Account {
            runs: sum.runs + it.runs,
            cost: sum.cost + it.cost,
            ..sum
        });
        let brief = mean(self.account(track, true)).or(mean(all)).unwrap_or(1.0);
        if track.is_brief { brief } else { mean(self.account(track, false)).unwrap_or(brief * FULL_COST) }
    }

    /// The track whose turn it is. Each comes with a factor for its weight, and one below 1 has no place in the first round.
    pub fn next<'a>(&self, tracks: &[(&'a Track, f64)]) -> Option<&'a Track> {
        let begun = |it: Account| it.runs + it.running;
        let number = self.accounts.values().copied().map(begun).sum::<u64>() + 1;
        let untried = tracks
            .iter()
            .filter(|(it, factor)| it.is_brief && *factor >= 1.0 && begun(self.account(it, true)) == 0);
        let first =
            untried.min_by_key(|(it, factor)| (*factor <= 1.0, self.earlier.contains(&key(it, true))));
        let finish = |(track, factor): &(&Track, f64)| {
            let account = self.account(track, track.is_brief);
            (account.charged + (account.running + 1) as f64 * self.expected(track)) / (track.weight * factor)
        };
        let fairest = || tracks.iter().min_by(|a, b| finish(a).total_cmp(&finish(b)));
        first.filter(|_| !number.is_multiple_of(FAIR_EVERY)).or_else(fairest).map(|(track, _)| *track)
    }

    pub fn begin(&mut self, track: &Track) {
        self.accounts.entry(key(track, track.is_brief)).or_default().running += 1;
    }

    /// Counts a run, whose `cost` is held against its track `penalty` times. Its first run has no penalty: that may have met a
    /// shallow bug by chance, and a slow system would not come back to the track.
    pub fn charge(&mut self, track: &Track, cost: f64, penalty: f64) {
        let account = self.accounts.entry(key(track, track.is_brief)).or_default();
        let penalty = if account.runs == 0 { 1.0 } else { penalty };
        (account.runs, account.running) = (account.runs + 1, account.running.saturating_sub(1));
        (account.cost, account.charged) = (account.cost + cost, account.charged + cost * penalty);
    }

    /// Notes what another hunt has run. Its costs are left out, because the system may have changed.
    pub fn inherit(&mut self, other: Shares) {
        let run = other.accounts.into_iter().filter(|(_, account)| account.runs > 0).map(|(key, _)| key);
        self.earlier.extend(run.chain(other.earlier));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::hunt::space::Scenario::{self, Crashes, Random, Tears};

    /// The scenarios of so many runs, among tracks of equal weight that each have a cost and a penalty.
    fn hunt(shares: &mut Shares, kinds: &[(Scenario, f64, f64)], runs: usize) -> Vec<Scenario> {
        let track = |scenario| Track { target: 0, role: "all".into(), scenario, is_brief: true, weight: 1.0 };
        let tracks = Vec::from_iter(kinds.iter().map(|kind| track(kind.0)));
        let run = |_| {
            let track = shares.next(&Vec::from_iter(tracks.iter().map(|it| (it, 1.0)))).unwrap();
            let (_, cost, penalty) = kinds.iter().find(|kind| kind.0 == track.scenario).unwrap();
            shares.begin(track);
            shares.charge(track, *cost, *penalty);
            track.scenario
        };
        (0..runs).map(run).collect()
    }

    #[test]
    fn each_scenario_runs_once_and_then_they_share_time_not_runs() {
        let kinds = [(Random, 1.0, 1.0), (Crashes, 20.0, 1.0), (Tears, 1.0, 10.0)];
        let runs = hunt(&mut Shares::default(), &kinds, 231);
        assert_eq!(runs[..3], [Random, Crashes, Tears]);
        assert_eq!(kinds.map(|kind| runs.iter().filter(|it| **it == kind.0).count()), [200, 10, 21]);
    }

    #[test]
    fn a_scenario_is_held_back_only_by_its_second_wasted_run() {
        let runs = hunt(&mut Shares::default(), &[(Random, 1.0, 1.0), (Tears, 1.0, 13.0)], 10);
        assert_eq!(runs.iter().filter(|it| **it == Tears).count(), 2);
    }

    #[test]
    fn the_next_hunt_begins_with_what_the_last_one_did_not_reach() {
        let kinds = [Random, Crashes, Tears].map(|it| (it, 1.0, 1.0));
        let (mut first, mut second) = (Shares::default(), Shares::default());
        hunt(&mut first, &kinds, 2);
        second.inherit(first);
        assert_eq!(hunt(&mut second, &kinds, 3), [Tears, Random, Crashes]);
    }
}
