//! What other crates of squall need from this one. It is not part of the public API and can change in any release.

pub use crate::disk::{FileLoss, Loss};
pub use crate::gaps::refused_attributes;
pub use crate::halt::{Culprit, Halt};
pub use crate::recording::Recording;
pub use crate::root::{Listings, SYSTEMS_FOLDER, show_folder};
pub use crate::run::debugger::is_attached;
pub use crate::run::{Differences, Machine, VISIT_OUTPUT, Visit, Visited, read_amendment, read_sequel};
pub use crate::snapshot::Snapshots;
pub use crate::traffic::{Flush, Sent, Traffic};
pub use crate::waits::Waits;
pub use crate::witness::{Blocked, Cut, Held, LostReply, TraceLevel, WITNESS_FILE, Witnessed};
use std::ffi::OsString;

use crate::{Controls, Inputs};

/// Lets only the injections with these ids take place.
pub fn limit_faults(controls: &mut Controls, only: Option<std::collections::BTreeSet<u32>>) {
    controls.only_faults = only;
}

/// Gives the engine `plan` when it calls [`read_sequel`]. From then on the simulation decides by `seed`.
pub fn continue_with(controls: &mut Controls, plan: Vec<u8>, seed: u64) {
    controls.sequel = Some(crate::run::DeferredPlan { plan, seed }.into());
}

/// Makes a simulation write what is [`Witnessed`].
pub fn witness(controls: &mut Controls, trace_level: TraceLevel) {
    controls.trace_level = trace_level;
}

/// Makes a simulation write its [`Waits`], and find the functions of all sites but the `known` ones.
pub fn survey(controls: &mut Controls, known: Option<std::sync::Arc<std::collections::BTreeSet<String>>>) {
    controls.namer = known.map(crate::sites::Namer::except);
}

/// Spares a simulation whose folder will be removed the records with which runs are compared.
pub fn discard(controls: &mut Controls) {
    controls.is_discarded = true;
}

/// Ends a simulation with a visit.
pub fn visit(controls: &mut Controls, visit: Option<Visit>) {
    controls.visit = visit;
}

/// Lets a simulation begin at a snapshot of an earlier one that was given the same `plan`.
pub fn use_snapshots(controls: &mut Controls, snapshots: Snapshots, plan: Vec<u8>) {
    controls.snapshots = Some((snapshots, plan));
}

/// Makes a simulation list these folders with these names, whatever they hold now.
pub fn fix_listings(controls: &mut Controls, listings: Listings) {
    controls.listings = listings;
}

/// The programs and libraries of a run that could draw the processor's random numbers, because it could not hide them.
pub fn hardware_random(inputs: &Inputs) -> &[String] {
    &inputs.hardware_random
}

/// The programs and libraries of a run that could read the real time from the processor's counter.
pub fn real_counter(inputs: &Inputs) -> &[String] {
    &inputs.real_counter
}

/// Adds variables to the environment of the engine.
pub fn set_engine_variables(controls: &mut Controls, variables: Vec<(OsString, OsString)>) {
    controls.engine_variables = variables;
}

/// Gives the engine `plan` when it calls [`read_amendment`] for `tick`, and leaves out the `dropped` injections.
pub fn amend(controls: &mut Controls, tick: u64, plan: Vec<u8>, dropped: std::collections::BTreeSet<u32>) {
    (controls.amendment, controls.dropped_faults) =
        (Some(crate::run::PlanChange { tick, plan }.into()), dropped);
}

/// The usual date of a simulation, in nanoseconds since 1970.
pub const EPOCH: u64 = squall_kernel::EPOCH;

/// Adds variables to the environment of all that starts on nodes.
pub fn set_node_variables(controls: &mut Controls, variables: Vec<(String, String)>) {
    controls.node_variables = variables;
}

/// Makes squall place programs in memory, as it does in a container, even if Linux would.
pub fn use_own_addresses(controls: &mut Controls, own_addresses: bool) {
    controls.own_addresses = own_addresses;
}

/// The names of the files that only a run's test has read, and that are gone or have other content in the folder `project`. The machine's own files are left out.
pub fn edited_for_test(inputs: &Inputs, project: &std::path::Path) -> Vec<String> {
    inputs.edited(inputs.only_of_test.iter(), project)
}

/// The same for the files of its system too.
pub fn has_edits(inputs: &Inputs, project: &std::path::Path) -> bool {
    !inputs.edited(inputs.files.keys(), project).is_empty()
}

/// Whether only clients, probes or commands have read this file of a run.
pub fn is_only_of_test(inputs: &Inputs, path: &str) -> bool {
    inputs.only_of_test.contains(path)
}

/// Whether they have read it, and programs of the system have too.
pub fn is_also_of_test(inputs: &Inputs, path: &str) -> bool {
    inputs.also_of_test.contains(path)
}
