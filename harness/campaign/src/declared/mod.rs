//! Reads target descriptions from YAML files. Errors point at the line and column.
//!
//! `squall_targets::declared` defines the keys. A target name that ends in `.yaml` or `.yml` is the path of a
//! description or of a Compose file.

mod compose;
mod decode;
mod image;
mod load;
mod nodes;
mod roles;
mod sections;
mod test;
mod values;
mod vary;

pub use compose::{compose_file_in, compose_summary, is_compose, read_compose_variables};
pub(crate) use compose::{hidden_variables, use_variables};
pub use load::load;
pub(crate) use load::{is_path, label, make};
pub use nodes::check_nodes;
pub(crate) use nodes::nodes_needed;
pub use vary::variations;

#[cfg(test)]
mod tests;
