//! Campaigns, good and bad.

mod bad;
mod fake;
mod matrix;
mod plans;
mod support;
