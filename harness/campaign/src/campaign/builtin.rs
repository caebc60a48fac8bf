//! The default campaigns.

use std::time::Duration;

use squall_facts::faults::Trait;

use super::{Campaign, Choice, Rate, Timing};

impl Campaign {
    /// Raft KV on five nodes with a register, partitions and clock skew, for 30 seconds. Unavailable faults are
    /// skipped with a warning.
    pub fn built_in() -> Campaign {
        Campaign {
            name: "built-in".to_owned(),
            warm_up: Duration::from_secs(2),
            time_limit: Duration::from_secs(30),
            faults: vec![vec![Choice::named("partition"), Choice::named("clock")]],
            faults_may_drop: true,
            ..Campaign::default()
        }
    }

    /// The default for hunts: about one second of CPU time per seed, each with different faults.
    pub fn to_hunt() -> Campaign {
        let second = Duration::from_secs(1);
        Campaign {
            name: "hunt".to_owned(),
            rate: Rate(Some(200.0)),
            warm_up: second,
            time_limit: 10 * second,
            faults: vec![Trait::Hunted.faults().map(Choice::named).collect()],
            timing: Timing { on: second, off: second, min: second / 2, max: 5 * second },
            swarm: true,
            ..Campaign::default()
        }
    }
}
