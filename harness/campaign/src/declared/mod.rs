//! Reads target descriptions from YAML files. Errors point at the line and column.
//!
//! `squall_targets::declared` defines the keys, and the model that every format is read into. A target name that ends in `.yaml` or `.yml` is the path of a
//! description or of a Compose file.

mod compose;
mod decode;
mod image;
mod load;
mod misspelt;
mod nodes;
mod promises;
mod roles;
pub(crate) mod secrets;
mod sections;
pub(crate) mod stored;
mod test;
mod validate_roles;
mod values;
mod vary;
mod weakening;

pub(crate) use compose::PROJECT_NAME;
pub use compose::{compose_file_in, compose_summary, is_compose, read_compose_variables};
pub use load::load;
pub(crate) use load::{is_path, label};
pub(crate) use misspelt::misspelt_options;
pub use nodes::check_nodes;
pub use vary::variations;

/// What `crate::internal` exports of this module.
pub(crate) mod internal {
    pub use super::load::{Descriptions, Loaded};
    pub use super::secrets::{withhold_secrets, withhold_secrets_of_upgrades};
    pub use super::weakening::{
        changed_preparation, description_changes, has_other_promises, is_key_of_check, is_only_a_check,
        may_weaken, weakened_key,
    };
}

#[cfg(test)]
mod tests;
