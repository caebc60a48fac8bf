//! What other crates of squall need from this one. It is not part of the public API and can change in any release.

pub use crate::halt::{Culprit, Halt};
pub use crate::root::{Listings, SYSTEMS_FOLDER, show_folder};
pub use crate::run::Differences;
use crate::{Controls, Inputs};

/// Makes a simulation list these folders with these names, whatever they hold now.
pub fn fix_listings(controls: &mut Controls, listings: Listings) {
    controls.listings = listings;
}

/// The programs and libraries of a run that could draw the processor's random numbers, because it could not hide them.
pub fn hardware_random(inputs: &Inputs) -> &[String] {
    &inputs.hardware_random
}
