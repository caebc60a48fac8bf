//! What a user writes after `image:`.

use std::fmt::{self, Display};
use std::path::{Path, PathBuf};

use crate::error::{Context, Result, bail};
use crate::reference::Reference;

const TRANSPORTS: [&str; 3] = ["oci", "oci-archive", "docker-archive"];

/// Where an image comes from. Its text can be parsed again, and then names the same image.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Source(pub(crate) Kind);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Kind {
    Files { transport: &'static str, path: PathBuf, name: Option<String> },
    Named(Reference),
}

impl Source {
    /// Parses `oci:DIR[:TAG]`, `oci-archive:FILE[:TAG]`, `docker-archive:FILE[:NAME]` or a name such as `postgres:15`.
    /// Paths are relative to `base_dir`. No file is read.
    pub fn parse(text: &str, base_dir: &Path) -> Result<Source> {
        for transport in TRANSPORTS {
            let Some(rest) = text.strip_prefix(transport).and_then(|rest| rest.strip_prefix(':')) else {
                continue;
            };
            let (path, name) = rest.split_once(':').map_or((rest, None), |(path, name)| (path, Some(name)));
            if path.is_empty() || name == Some("") {
                bail!("invalid image {text:?}: write `{transport}:PATH` or `{transport}:PATH:NAME`");
            }
            let path = base_dir.join(path).components().collect();
            return Ok(Source(Kind::Files { transport, path, name: name.map(str::to_owned) }));
        }
        Ok(Source(Kind::Named(Reference::parse(text).context(|| format!("invalid image {text:?}"))?)))
    }
}

impl Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Kind::Files { transport, path, name: None } => write!(f, "{transport}:{}", path.display()),
            Kind::Files { transport, path, name: Some(name) } => {
                write!(f, "{transport}:{}:{name}", path.display())
            }
            Kind::Named(reference) => f.write_str(&reference.familiar()),
        }
    }
}
