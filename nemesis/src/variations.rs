//! Shorthands for [`squall_engine::protocol::Fault::variations`].
//!
//! Only faults that every correct system survives have a weight. Those that can destroy acknowledged data, such as
//! `bit-flip`, and those that need the user's input, such as `upgrade`, are used only if the user names them. Faults that
//! only the scenarios of a hunt use, such as `rotate`, have the weight 0 too.

use serde_json::{Value as Json, json};
use squall_engine::vary::FaultVariations;

use crate::victims::Victims;

/// The arguments are the fields of [`FaultVariations`].
pub(crate) fn hunted(weight: u32, nodes_min: u32, includes: &[&str], variants: &[Json]) -> FaultVariations {
    let mut variations = FaultVariations::new(weight, variants.iter().cloned());
    variations.nodes_min = nodes_min;
    variations.includes = includes.iter().map(|name| (*name).to_owned()).collect();
    variations
}

/// For a fault that only the user names, and after which nodes may start again.
pub(crate) fn restarting() -> FaultVariations {
    let mut variations = FaultVariations::default();
    variations.restarts = true;
    variations
}

/// The options of a fault that always takes these victims.
pub(crate) fn only(victims: Victims) -> Json {
    json!({ "targets": [victims] })
}
