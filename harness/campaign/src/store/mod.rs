//! The store: the folders that hold campaigns, runs and results.
//!
//! Each execution of a campaign is `store/<campaign>/<time>`, with one folder per run. There is no index, so merged
//! stores and unfinished campaigns are read like any other. Listings skip symbolic links such as `latest`.

mod campaign;
mod create;
mod find;
pub(crate) mod leftovers;
mod lock;
mod past;
pub(crate) mod remove;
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

/// The file name of a run's messages page.
pub(crate) const MESSAGES_PAGE: &str = "messages.html";
