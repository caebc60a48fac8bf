//! Names of images, such as `postgres:15`, normalised as Docker does.

use std::fmt::{self, Display};

use crate::digest::Digest;
use crate::error::{Result, bail};

pub(crate) const DOCKER_HUB: &str = "docker.io";

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Reference {
    /// The host, with its port if it has one.
    pub registry: String,
    pub repository: String,
    pub version: Version,
}

/// A tag beside a digest is dropped, because the digest alone selects the image.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Version {
    Tag(String),
    Digest(Digest),
}

impl Reference {
    pub fn parse(text: &str) -> Result<Self> {
        if text.contains("://") {
            bail!("a name must not begin with a scheme; write it like `ghcr.io/owner/app:1.2`");
        }
        let (name, digest) = match text.split_once('@') {
            Some((name, digest)) => (name, Some(Digest::parse(digest)?)),
            None => (text, None),
        };
        let (name, tag) =
            name.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).unwrap_or((name, "latest"));
        if !is_tag(tag) {
            bail!(
                "the tag {tag:?} must be 1 to 128 letters, digits, `_`, `.` or `-`, and not begin with `.` or `-`"
            );
        }
        let (registry, repository) = match name.split_once('/') {
            Some(("index.docker.io", rest)) => (DOCKER_HUB, rest),
            Some((first, rest)) if looks_like_host(first) => (first, rest),
            _ => (DOCKER_HUB, name),
        };
        if !is_host(registry) {
            bail!("the registry {registry:?} must be a host name or an address, with an optional port");
        }
        if repository.len() > 255 || !repository.split('/').all(is_component) {
            bail!(
                "the repository {repository:?} must be lowercase letters and digits, separated by `/`, `.`, `_` or \
                 `-`; for files write `oci:DIR`, `oci-archive:FILE` or `docker-archive:FILE`"
            );
        }
        let library = if registry == DOCKER_HUB && !repository.contains('/') { "library/" } else { "" };
        Ok(Reference {
            registry: registry.to_owned(),
            repository: format!("{library}{repository}"),
            version: digest.map_or_else(|| Version::Tag(tag.to_owned()), Version::Digest),
        })
    }

    /// The name that Podman and Buildah give to an image that was built with this name but without a registry.
    pub fn on_localhost(&self) -> Option<Reference> {
        (self.registry == DOCKER_HUB).then(|| Reference {
            registry: "localhost".to_owned(),
            repository: self.short_repository().to_owned(),
            version: self.version.clone(),
        })
    }

    fn short_repository(&self) -> &str {
        self.repository
            .strip_prefix("library/")
            .filter(|rest| !rest.contains('/'))
            .unwrap_or(&self.repository)
    }

    /// The name as people write it: without Docker Hub's prefix.
    pub fn familiar(&self) -> String {
        let first = self.repository.split('/').next().unwrap_or_default();
        if self.registry == DOCKER_HUB && !looks_like_host(first) {
            format!("{}{}", self.short_repository(), self.version)
        } else {
            self.to_string()
        }
    }
}

impl Display for Reference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}{}", self.registry, self.repository, self.version)
    }
}

impl Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Version::Tag(tag) => write!(f, ":{tag}"),
            Version::Digest(digest) => write!(f, "@{digest}"),
        }
    }
}

fn looks_like_host(first: &str) -> bool {
    first == "localhost" || first.contains(|c: char| c == '.' || c == ':' || c.is_ascii_uppercase())
}

fn is_host(text: &str) -> bool {
    let host = match text.rsplit_once(':') {
        Some((host, port)) if port.parse::<u16>().is_ok() => host,
        _ => text,
    };
    if let Some(address) = host.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
        return address.parse::<std::net::Ipv6Addr>().is_ok();
    }
    host.split('.').all(|label| {
        label.starts_with(|c: char| c.is_ascii_alphanumeric())
            && label.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
    })
}

fn is_tag(text: &str) -> bool {
    (1..=128).contains(&text.len())
        && !text.starts_with(['.', '-'])
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "_.-".contains(c))
}

fn is_component(text: &str) -> bool {
    let plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    text.starts_with(plain)
        && text.ends_with(plain)
        && text.split(plain).all(|gap| matches!(gap, "." | "_" | "__") || gap.chars().all(|c| c == '-'))
}
