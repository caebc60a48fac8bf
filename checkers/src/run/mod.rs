//! Checks of a run as a whole: what its operations, faults and notes say beside any model of the data.
//!
//! All are folds over one history: counts ([`Stats`], [`Errors`]), time ([`Latency`], [`Availability`],
//! [`Failover`], [`Recovery`]), the state of the cluster ([`LogScan`], [`Exits`],
//! [`Terms`]) and whether the run proved
//! anything at all ([`Vacuity`], [`Coverage`]). The folds that reports draw from ([`windows`], [`reigns`], [`rates`],
//! [`latencies`], [`Quantiles`]) are public.
//!
//! Invariants: figures are in the units that their names carry; a check that only measures is always valid;
//! a fault is named by what the log says of it, never guessed.
//!
//! Deliberately absent: any idea of a model. A history without phases, faults or notes is judged as far as
//! it goes and never convicted for what its log does not say.

mod assertions;
mod availability;
mod cluster;
mod coverage;
mod crash_states;
mod errors;
mod failover;
mod invariants;
mod latency;
mod part;
mod properties;
mod recovery;
mod served;
mod settled;
mod stats;
mod terms;
mod test_cases;
mod vacuity;
mod windows;

#[cfg(test)]
mod testing;

/// What squall's other crates need beyond the stable API.
pub mod internal {
    pub use super::properties::{PropertyState, SOMETIMES, property_states};
    pub use super::test_cases::{
        CASES_FIGURE, CaseCounts, CaseResult, CaseState, EXECUTION, Executed, TIMES_FIGURE, UNCLEAR,
        case_counts, eventually_seconds, executions, took,
    };
}

#[doc(hidden)]
pub use assertions::{Asserted, AssertedState, Assertions};
pub use availability::Availability;
pub use cluster::{COMPLAINT, Exits, LogScan};
pub use coverage::Coverage;
#[doc(hidden)]
pub use crash_states::CrashStates;
pub use errors::Errors;
pub use failover::Failover;
#[doc(hidden)]
pub use invariants::Invariants;
pub use latency::{Bucket, Latency, Quantiles, latencies, rates};
pub use part::{check_part, renumber};
#[doc(hidden)]
pub use properties::Properties;
pub use recovery::Recovery;
pub use settled::{CUT_SHORT, Settled, without_final_reads};
pub use stats::{Counts, Stats};
pub use terms::Terms;
pub use vacuity::Vacuity;
pub use windows::{Reign, Window, leader_at, node_of, reigns, seconds, span, windows};
