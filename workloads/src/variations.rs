//! How a hunt uses each workload.
//!
//! The weights favour workloads that reach a subsystem of their own, such as watches or leases, over those that only
//! check the same transactions in another way.

use squall_engine::vary::{Varied, WorkloadVariations};

/// Half of the runs keep an option's default.
const HALF: f64 = 0.5;

/// Leases depend on time, which stands still for a paused node and jumps with its clock.
fn of_timeouts(mut variations: WorkloadVariations) -> WorkloadVariations {
    variations.faults = vec!["pause".to_owned(), "clock".to_owned()];
    variations.checks_timeouts = true;
    variations
}

/// A store's history is rewritten by maintenance, and rebuilt after a crash.
fn of_history(mut variations: WorkloadVariations) -> WorkloadVariations {
    variations.faults = vec!["maintenance".to_owned(), "kill".to_owned()];
    variations
}

pub(crate) fn register() -> WorkloadVariations {
    let options = [
        Varied::new("keys", HALF, [1, 3, 30]),
        Varied::new("reads", HALF, [0.1, 2.0]),
        // Models weaker than linearizability, and some clients, lack compare-and-set.
        Varied::new("cas", HALF, [0.0]),
        Varied::new("deletes", HALF, [0.1]),
    ];
    WorkloadVariations::new(4, options)
}

pub(crate) fn set() -> WorkloadVariations {
    let options = [
        Varied::new("keys", HALF, [1, 12]),
        Varied::new("reads", HALF, [0.05]),
        Varied::new("every_node", 0.7, [true]),
    ];
    WorkloadVariations::new(3, options)
}

pub(crate) fn append() -> WorkloadVariations {
    let options = [
        Varied::new("keys", HALF, [3, 30]),
        Varied::new("length_max", HALF, [2, 16]),
        Varied::new("reads", HALF, [0.3]),
    ];
    WorkloadVariations::new(3, options)
}

pub(crate) fn predicates() -> WorkloadVariations {
    let options = [
        Varied::new("groups", HALF, [1, 6]),
        Varied::new("rows", HALF, [2, 16]),
        Varied::new("life", HALF, ["100ms", "2s"]),
    ];
    let mut variations = WorkloadVariations::new(3, options);
    variations.is_recent = true;
    variations
}

pub(crate) fn ordered_map() -> WorkloadVariations {
    let options = [
        Varied::new("groups", HALF, [1, 6]),
        Varied::new("rows", HALF, [2, 16]),
        Varied::new("life", HALF, ["100ms", "2s"]),
        // Some clients cannot delete a range.
        Varied::new("range_deletes", HALF, [0.0, 0.2]),
    ];
    let mut variations = WorkloadVariations::new(3, options);
    variations.is_recent = true;
    variations
}

pub(crate) fn lock() -> WorkloadVariations {
    let options = [
        Varied::new("keys", 0.8, [20, 20, 50]),
        Varied::new("ttl", 0.3, ["1s", "3s"]),
        Varied::new("hold_max", 0.8, ["3s", "8s", "8s"]),
        Varied::new("sleepers", HALF, [0.0]),
    ];
    let mut variations = of_timeouts(WorkloadVariations::new(6, options));
    // No store can stop a holder that is cut off from being overtaken.
    variations.required.push(("fenced".to_owned(), true.into()));
    variations
}

pub(crate) fn lease() -> WorkloadVariations {
    of_timeouts(WorkloadVariations::new(3, [Varied::new("time_to_live", 0.7, ["2s"])]))
}

pub(crate) fn log() -> WorkloadVariations {
    let options = [
        Varied::new("keys", HALF, [1, 12]),
        Varied::new("subscribe", HALF, [true]),
        Varied::new("transactions", HALF, [true]),
    ];
    WorkloadVariations::new(4, options)
}

pub(crate) fn watch() -> WorkloadVariations {
    let options = [
        Varied::new("keys", HALF, [1, 2, 40]),
        Varied::new("stay", 1.0, [2]),
        Varied::new("stay_max", 0.85, [20, 200, 200, 1_000_000]),
        Varied::new("bookmarks", 0.15, [true]),
        Varied::new("look_back", HALF, [0.0, 0.8, 0.8]),
        Varied::new("look_ahead", 0.4, [0.3, 0.7]),
        Varied::new("stall", 0.9, ["100ms", "300ms", "300ms", "2s"]),
        Varied::new("deletes", HALF, [0.5]),
    ];
    of_history(WorkloadVariations::new(14, options))
}

pub(crate) fn replicas() -> WorkloadVariations {
    let options = [
        Varied::new("keys", HALF, [5, 500]),
        Varied::new("puts", HALF, [1, 5]),
        Varied::new("looks", HALF, [0.0]),
    ];
    let mut variations = of_history(WorkloadVariations::new(7, options));
    variations.alone.push(Varied::new("old_reads", 0.6, [0.2]));
    variations.accompanies = true;
    variations.nodes_min = 2;
    variations
}
