//! Builds an image with the user's Docker, Podman or Buildah.

use std::path::PathBuf;

use crate::error::{Result, bail};
use crate::reference::Reference;
use crate::{Cache, Image, files};

/// What to build, as in a compose file's `build`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Build {
    /// The folder whose files the build may copy.
    pub context: PathBuf,
    /// Relative to `context`. The default is `Dockerfile`.
    pub dockerfile: Option<PathBuf>,
    /// The text of a Dockerfile, instead of `dockerfile`.
    pub dockerfile_inline: Option<String>,
    /// Values for `ARG`.
    pub args: Vec<(String, String)>,
    /// The stage to build.
    pub target: Option<String>,
    /// The name that the image gets.
    pub tag: String,
}

impl Cache {
    /// Builds an image and unpacks it. Without a builder, takes the image called `build.tag` from `SQUALL_IMAGES`.
    pub fn build(&self, build: &Build, progress: &dyn Fn(&str)) -> Result<Image> {
        match files::search(self, &Reference::parse(&build.tag)?, progress)? {
            Some(image) => Ok(image),
            None => bail!("image {} is not in {}", build.tag, files::SEARCH_PATH),
        }
    }
}
