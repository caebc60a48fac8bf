//! Campaigns with flags, and their documentation.

mod documented;
#[path = "../../../../campaign/src/campaign/tests/fake.rs"]
mod fake;
mod flags;
