//! Obtains container images and unpacks them into a cache, without a daemon or root.
//!
//! A [`Source`] names an image. [`Cache::obtain`] finds it, verifies it and flattens its layers into one folder, the
//! root of an [`Image`]. All calls block.

mod archive;
mod build;
mod cache;
mod compression;
mod config;
mod digest;
mod engine;
mod error;
mod files;
mod image;
mod layer;
mod limits;
mod manifest;
mod obtain;
mod owners;
mod paths;
mod prune;
mod reference;
mod registry;
mod source;
mod store;
mod tree;
mod users;

pub use build::Build;
pub use cache::Cache;
pub use config::{Config, Healthcheck};
pub use error::Error;
pub use image::Image;
pub use obtain::Pull;
pub use source::Source;
pub use users::User;

/// What squall's other crates need beyond the stable API.
pub mod internal {
    pub use crate::paths::resolve;
    pub use crate::prune::{Cached, cached, remove};
    pub use crate::registry::agent;
}

/// Receives a line of text before each step that may take long.
type Progress<'a> = &'a dyn Fn(&str);
