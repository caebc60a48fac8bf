//! Reading the store: which campaigns and runs it holds, and what came of them.
//!
//! A night is one campaign at one time: `store/<campaign>/<time>`, with a folder a run. The folders are the truth,
//! so stores that were copied together, and campaigns that never ended, are read like any other. Nothing is
//! written here, and links are followed nowhere: `latest` is another name for a night that is there anyway.

mod campaign;
mod create;
mod find;
mod lock;
mod past;
pub(crate) mod resume;
pub(crate) mod retention;
mod summary;

pub use campaign::{RESULTS, StoredCampaign, StoredRun, results, stored_campaign, stored_campaigns};
pub use create::{Store, json, time_name, write};
pub use find::{find_run, find_runs};
pub use lock::CampaignLock;
pub use past::{earlier, past};
pub use resume::{MANIFEST, set_aside};
pub(crate) use summary::write_summary;

/// The page with what was said, beside the report.
pub(crate) const MESSAGES_PAGE: &str = "messages.html";
