//! The order in which places are asked for an image.

use crate::engine::Engine;
use crate::error::{Context, Result, bail};
use crate::reference::Reference;
use crate::registry::Repository;
use crate::source::Kind;
use crate::{Cache, Image, Progress, Source, files};

/// When a registry is asked for a named image.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Pull {
    /// Only if this machine does not have the image.
    #[default]
    Missing,
    /// Every time, unless `SQUALL_IMAGES` has the image. An unchanged image is not downloaded again.
    Always,
    /// Never: the network is not used.
    Never,
}

impl Cache {
    /// Finds an image, and verifies and unpacks it unless the cache has it already.
    ///
    /// A name is looked for in `SQUALL_IMAGES`, in a local Docker, Podman or Buildah, among earlier pulls, and in its
    /// registry. `progress` receives a line before each slow step.
    pub fn obtain(&self, source: &Source, pull: Pull, progress: &dyn Fn(&str)) -> Result<Image> {
        match &source.0 {
            Kind::Files { path, name, .. } => {
                files::obtain(self, path, name.as_deref(), &source.to_string(), progress)
            }
            Kind::Named(reference) => self.obtain_named(reference, pull, progress),
        }
        .context(|| format!("image {source}"))
    }

    fn obtain_named(&self, reference: &Reference, pull: Pull, progress: Progress) -> Result<Image> {
        if let Some(image) = files::search(self, reference, progress)? {
            return Ok(image);
        }
        let subject = format!("pulled {reference}");
        if pull != Pull::Always {
            let name = reference.familiar();
            for engine in Engine::allowed()? {
                if let Some(image) = engine.take(self, &name, progress)? {
                    return Ok(image);
                }
            }
            if let Some(image) = self.recall(&subject)? {
                return Ok(image);
            }
        }
        if pull == Pull::Never {
            bail!(
                "it is not in {0}, a local Docker, Podman or Buildah, or the cache, and pulling is turned off; write \
                 it to a file with `docker save` and name that file in {0}",
                files::SEARCH_PATH
            );
        }
        progress(&format!("pulling {reference}"));
        let (repository, manifest) = Repository::connect(reference, progress)?;
        let parts = manifest.into_parts(&repository)?;
        self.remember(&subject, self.admit(&repository, &parts, &reference.familiar(), progress)?)
    }
}
