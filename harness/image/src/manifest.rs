//! Indexes and manifests, in the formats of OCI and Docker, and the choice of a platform.

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::io::Read;

use serde::Deserialize;

use crate::digest::Digest;
use crate::error::{Context, Result, bail};

const MAX_INDEX_DEPTH: usize = 8;

/// An index, which has `manifests`, or a manifest, which has `config` and `layers`.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Manifest {
    schema_version: Option<u32>,
    pub manifests: Option<Vec<Descriptor>>,
    config: Option<Descriptor>,
    layers: Option<Vec<Descriptor>>,
}

#[derive(Clone, Deserialize)]
pub(crate) struct Descriptor {
    pub digest: String,
    size: Option<u64>,
    pub platform: Option<Platform>,
    pub annotations: Option<BTreeMap<String, String>>,
}

#[derive(Clone, Debug, Default, Deserialize, serde::Serialize)]
#[serde(default)]
pub(crate) struct Platform {
    os: String,
    architecture: String,
    variant: Option<String>,
}

/// A configuration or a layer, before it is read.
pub(crate) struct Blob {
    /// Its path in a layout or an archive.
    pub path: String,
    /// Absent for the layers of old `docker save` archives, which only their diff ids verify.
    pub digest: Option<Digest>,
    pub size: Option<u64>,
}

/// The parts of one image.
pub(crate) struct Parts {
    pub config: Blob,
    pub layers: Vec<Blob>,
}

/// A layout, an archive or a repository in a registry. Callers verify what they read.
pub(crate) trait Blobs {
    fn open(&self, blob: &Blob) -> Result<Box<dyn Read + '_>>;

    fn open_manifest(&self, blob: &Blob) -> Result<Box<dyn Read + '_>> {
        self.open(blob)
    }
}

impl Blob {
    pub fn of(digest: Digest, size: Option<u64>) -> Self {
        Blob { path: format!("blobs/sha256/{}", digest.hex()), digest: Some(digest), size }
    }

    /// Reads a small blob and verifies it.
    pub fn read(&self, reader: impl Read) -> Result<Vec<u8>> {
        let bytes = crate::limits::read_document(reader).context(|| &self.path)?;
        if let Some(digest) = &self.digest {
            digest.verify(&Digest::of(&bytes)).context(|| &self.path)?;
        }
        Ok(bytes)
    }
}

impl Descriptor {
    pub fn blob(&self) -> Result<Blob> {
        Ok(Blob::of(Digest::parse(&self.digest)?, self.size))
    }
}

impl Manifest {
    pub fn parse(bytes: &[u8]) -> Result<Self> {
        serde_json::from_slice(bytes).context(|| "a manifest or index is invalid")
    }

    pub fn read(blobs: &dyn Blobs, blob: &Blob) -> Result<Self> {
        Self::parse(&blob.read(blobs.open_manifest(blob)?)?)
    }

    /// Follows indexes to the manifest for this machine.
    pub fn into_parts(mut self, blobs: &dyn Blobs) -> Result<Parts> {
        for _ in 0..MAX_INDEX_DEPTH {
            if let Some(config) = &self.config {
                let layers = self.layers.iter().flatten().map(Descriptor::blob).collect::<Result<_>>()?;
                return Ok(Parts { config: config.blob()?, layers });
            }
            let Some(manifests) = &self.manifests else {
                if self.schema_version == Some(1) {
                    bail!("its manifest has the obsolete schema 1; push it again with a current tool");
                }
                bail!("its manifest has neither `config` nor `manifests`");
            };
            let chosen = for_this_machine(manifests, |descriptor| descriptor.platform.as_ref())?;
            self = Self::read(blobs, &chosen.blob()?)?;
        }
        bail!("its indexes are nested more than {MAX_INDEX_DEPTH} deep")
    }
}

/// Chooses the first of the candidates that every processor of this architecture can run.
pub(crate) fn for_this_machine<T>(
    candidates: &[T],
    platform: impl Fn(&T) -> Option<&Platform>,
) -> Result<&T> {
    let rank = |candidate| match platform(candidate) {
        Some(platform) if !platform.runs_here() => None,
        Some(platform) if matches!(platform.variant.as_deref(), None | Some("" | "v1" | "v8")) => Some(0),
        Some(_) => Some(1),
        None => Some(2),
    };
    let ranked = candidates.iter().filter_map(|candidate| Some((rank(candidate)?, candidate)));
    if let Some((_, best)) = ranked.min_by_key(|(rank, _)| *rank) {
        return Ok(best);
    }
    // Attestations have the platform unknown/unknown.
    let offered = candidates.iter().filter_map(&platform).filter(|platform| platform.os != "unknown");
    let offered: Vec<_> = offered.map(Platform::to_string).collect();
    if offered.is_empty() {
        bail!("its index lists no image");
    }
    let host = Platform::host();
    bail!("it is for {}, but this machine is {host}; build it with `--platform {host}`", offered.join(", "))
}

impl Platform {
    pub fn host() -> Self {
        let architecture = match std::env::consts::ARCH {
            "x86_64" => "amd64",
            "aarch64" => "arm64",
            "x86" => "386",
            other => other,
        };
        Platform { os: "linux".to_owned(), architecture: architecture.to_owned(), variant: None }
    }

    /// Like Docker, accepts an image that does not name its system or architecture.
    pub fn runs_here(&self) -> bool {
        ["", "linux"].contains(&&*self.os)
            && ["", &Self::host().architecture, std::env::consts::ARCH].contains(&&*self.architecture)
    }
}

impl Display for Platform {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.os, self.architecture)?;
        self.variant
            .iter()
            .filter(|variant| !variant.is_empty())
            .try_for_each(|variant| write!(f, "/{variant}"))
    }
}
