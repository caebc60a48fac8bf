//! A folder or archive that holds images: an OCI layout, the output of `docker save`, or both at once.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::archive::Archive;
use crate::compression::{Compression, decompress};
use crate::digest::Digest;
use crate::error::{Context, Result, bail};
use crate::manifest::{Blob, Blobs, Manifest, Parts, Platform};
use crate::{Cache, Progress, limits, paths};

const OCI_INDEX: &str = "index.json";
const DOCKER_INDEX: &str = "manifest.json";
const NAME_ANNOTATIONS: [&str; 2] = ["io.containerd.image.name", "org.opencontainers.image.ref.name"];

pub(crate) enum Store {
    Folder(PathBuf),
    Archive(Archive),
}

/// An image or a multi-platform index, as a store lists it.
#[derive(Serialize, Deserialize)]
pub(crate) struct Listed {
    /// Tags or whole references, as the tool wrote them.
    pub names: Vec<String>,
    pub platform: Option<Platform>,
    pub content: Content,
    /// Whether this repeats an image of `manifest.json`, and is only listed to be found by its digest.
    pub repeated: bool,
}

#[derive(Serialize, Deserialize, PartialEq)]
pub(crate) enum Content {
    Manifest { digest: String },
    Saved { config: String, layers: Vec<String> },
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Saved {
    config: String,
    repo_tags: Option<Vec<String>>,
    layers: Option<Vec<String>>,
}

impl Store {
    pub fn is_in_folder(path: &Path) -> bool {
        path.join("oci-layout").is_file() || path.join("repositories").is_file()
    }

    pub fn open(path: &Path, cache: &Cache, progress: Progress) -> Result<Self> {
        if path.is_dir() {
            return Ok(Store::Folder(path.to_owned()));
        }
        let file = File::open(path).context(|| "cannot open it")?;
        let spooled = match decompress(&file)? {
            (Compression::None, _) if path.is_file() => None,
            (_, plain) => {
                progress(&format!("decompressing {}", path.display()));
                Some(cache.spool(plain)?)
            }
        };
        Self::in_archive(spooled.unwrap_or(file))
    }

    pub fn in_archive(file: File) -> Result<Self> {
        Archive::index(file).map(Store::Archive).context(|| "cannot read the archive")
    }

    /// Docker 25 and later write both indexes. `manifest.json` comes first, as it names the platform that was saved.
    pub fn list(&self) -> Result<Vec<Listed>> {
        let (docker, oci) = (self.document(DOCKER_INDEX)?, self.document(OCI_INDEX)?);
        let mut listed = Vec::new();
        if let Some(bytes) = &docker {
            let saved: Vec<Saved> =
                serde_json::from_slice(bytes).context(|| format!("{DOCKER_INDEX} is invalid"))?;
            listed.extend(saved.into_iter().map(|saved| Listed {
                names: saved.repo_tags.unwrap_or_default(),
                platform: None,
                content: Content::Saved { config: saved.config, layers: saved.layers.unwrap_or_default() },
                repeated: false,
            }));
        }
        if let Some(bytes) = &oci {
            let repeated = !listed.is_empty();
            for descriptor in Manifest::parse(bytes).context(|| OCI_INDEX)?.manifests.unwrap_or_default() {
                let mut annotations = descriptor.annotations.unwrap_or_default();
                listed.push(Listed {
                    // Where containerd's full name is present, the other annotation is only its tag.
                    names: NAME_ANNOTATIONS
                        .iter()
                        .find_map(|key| annotations.remove(*key))
                        .into_iter()
                        .collect(),
                    platform: descriptor.platform,
                    content: Content::Manifest { digest: descriptor.digest },
                    repeated,
                });
            }
        }
        Ok(listed)
    }

    pub fn parts(&self, content: &Content) -> Result<Parts> {
        match content {
            Content::Manifest { digest } => {
                Manifest::read(self, &Blob::of(Digest::parse(digest)?, None))?.into_parts(self)
            }
            Content::Saved { config, layers } => {
                // The old format names the configuration `HEX.json`, the new one every blob `blobs/sha256/HEX`.
                let blob = |path: &String, hex: Option<&str>| Blob {
                    digest: hex.or(path.strip_prefix("blobs/sha256/")).and_then(Digest::from_hex),
                    path: path.clone(),
                    size: None,
                };
                let layers = layers.iter().map(|path| blob(path, None)).collect();
                Ok(Parts { config: blob(config, config.strip_suffix(".json")), layers })
            }
        }
    }

    fn document(&self, name: &str) -> Result<Option<Vec<u8>>> {
        match self.member(name) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            member => limits::read_document(member.context(|| name)?).map(Some).context(|| name),
        }
    }

    fn member(&self, name: &str) -> io::Result<Box<dyn Read + '_>> {
        let name = paths::clean(Path::new(name)).ok_or_else(|| io::Error::other("the path leads outside"))?;
        Ok(match self {
            Store::Folder(folder) => Box::new(File::open(folder.join(name))?),
            Store::Archive(archive) => Box::new(archive.open(&name)?),
        })
    }
}

impl Blobs for Store {
    fn open(&self, blob: &Blob) -> Result<Box<dyn Read + '_>> {
        match self.member(&blob.path) {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                bail!("{:?} is missing; save the image again, for {}", blob.path, Platform::host())
            }
            member => member.context(|| format!("cannot read {:?}", blob.path)),
        }
    }
}
