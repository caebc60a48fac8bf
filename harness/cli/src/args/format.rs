//! The `--format` flag.

use clap::ValueEnum;

/// The output format.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// Human-readable text, on standard error
    #[default]
    Human,
    /// One JSON document, on standard output
    Json,
}
