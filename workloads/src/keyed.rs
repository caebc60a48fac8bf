//! Options of workloads whose keys are in use for a while, and are then replaced by new ones.

/// Defines an options struct with `keys`, `life_min`, `life_max` and the workload's own fields, all with
/// defaults.
macro_rules! keyed {
    (
        $(#[$about:meta])*
        $name:ident, $keys:literal keys for $min:literal to $max:literal seconds,
        $($(#[$means:meta])* $option:ident: $type:ty = $default:expr,)*
    ) => {
        $(#[$about])*
        #[derive(Clone, Debug, serde::Deserialize, schemars::JsonSchema)]
        #[serde(deny_unknown_fields, default)]
        pub(crate) struct $name {
            /// Number of keys in use at a time.
            keys: usize,
            /// Shortest time that a key is in use.
            #[serde(with = "squall_engine::units::duration")]
            #[schemars(with = "squall_engine::help::DurationText")]
            life_min: std::time::Duration,
            /// Longest time that a key is in use; then a new one replaces it.
            #[serde(with = "squall_engine::units::duration")]
            #[schemars(with = "squall_engine::help::DurationText")]
            life_max: std::time::Duration,
            $($(#[$means])* $option: $type,)*
        }

        impl Default for $name {
            fn default() -> Self {
                let [life_min, life_max] = [$min, $max].map(std::time::Duration::from_secs);
                $name { keys: $keys, life_min, life_max, $($option: $default,)* }
            }
        }

        impl $name {
            /// Whether the options for keys are valid.
            fn has_keys(&self) -> bool {
                self.keys > 0 && self.life_min <= self.life_max
            }

            /// The keys, of which the hottest has this share of the traffic.
            fn pool(&self, seed: squall_engine::seed::Seed, hot: f64) -> squall_engine::generator::KeyPool {
                squall_engine::generator::KeyPool::new(seed, self.keys, hot, self.life_min, self.life_max)
            }
        }
    };
}

pub(crate) use keyed;
