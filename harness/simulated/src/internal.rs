//! What other crates of squall need from this one. It is not part of the public API and can change in any release.

pub use crate::root::{SYSTEMS_FOLDER, show_folder};
