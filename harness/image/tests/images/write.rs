//! Writes layers and layouts, including faulty ones that no tool would write.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tar::{EntryType, Header};

pub const MTIME: u64 = 1_600_000_000;
pub const ARCHITECTURE: &str = if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" };
const INDEX_TYPE: &str = "application/vnd.oci.image.index.v1+json";

/// Makes a layer from lines of `KIND NAME [CONTENT_OR_TARGET [MODE [UID]]]`, separated by `;`. Kinds: `f`ile,
/// `d`irectory, `s`ymlink, `h`ard link, `c`haracter device, `p`ipe. Names are written unchecked.
pub fn layer(entries: &str) -> Vec<u8> {
    let mut builder = tar::Builder::new(Vec::new());
    for line in entries.split(';').filter(|line| !line.trim().is_empty()) {
        let words: Vec<&str> = line.split_whitespace().collect();
        let text = words.get(2).copied().unwrap_or_default().as_bytes();
        let kind = match words[0] {
            "f" => EntryType::Regular,
            "d" => EntryType::Directory,
            "s" => EntryType::Symlink,
            "h" => EntryType::Link,
            "c" => EntryType::Char,
            "p" => EntryType::Fifo,
            other => EntryType::new(other.as_bytes()[0]),
        };
        let mut header = Header::new_gnu();
        header.set_entry_type(kind);
        header.as_old_mut().name[..words[1].len()].copy_from_slice(words[1].as_bytes());
        if kind.is_symlink() || kind.is_hard_link() {
            header.set_link_name_literal(text).unwrap();
        }
        let content = if kind.is_file() { text } else { &[] };
        header.set_size(content.len() as u64);
        header.set_mode(words.get(3).map_or(0o755, |mode| u32::from_str_radix(mode, 8).unwrap()));
        let uid = words.get(4).map_or(0, |uid| uid.parse().unwrap());
        header.set_uid(uid);
        header.set_gid(uid * 2);
        header.set_mtime(MTIME);
        header.set_cksum();
        builder.append(&header, content).unwrap();
    }
    builder.into_inner().unwrap()
}

pub fn layer_of_file(name: &str, content: &[u8]) -> Vec<u8> {
    let mut header = Header::new_gnu();
    header.set_size(content.len() as u64);
    header.set_mode(0o644);
    let mut builder = tar::Builder::new(Vec::new());
    builder.append_data(&mut header, name, content).unwrap();
    builder.into_inner().unwrap()
}

/// Bytes that do not compress.
pub fn noise(length: usize) -> Vec<u8> {
    (0usize..).flat_map(|block| Sha256::digest(block.to_le_bytes())).take(length).collect()
}

pub fn digest(bytes: &[u8]) -> String {
    format!("sha256:{}", hex::encode(Sha256::digest(bytes)))
}

pub fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

pub fn config(layers: &[Vec<u8>]) -> Value {
    let diff_ids: Vec<_> = layers.iter().map(|layer| digest(layer)).collect();
    json!({"os": "linux", "architecture": ARCHITECTURE, "rootfs": {"type": "layers", "diff_ids": diff_ids}})
}

/// An OCI layout. Methods that add a blob return its descriptor.
pub struct Layout {
    dir: PathBuf,
    named: Vec<Value>,
}

impl Layout {
    pub fn new(dir: PathBuf) -> Self {
        fs::create_dir_all(dir.join("blobs/sha256")).unwrap();
        fs::write(dir.join("oci-layout"), r#"{"imageLayoutVersion":"1.0.0"}"#).unwrap();
        Layout { dir, named: Vec::new() }
    }

    pub fn blob_path(&self, digest: &str) -> PathBuf {
        self.dir.join("blobs").join(Path::new(&digest.replace(':', "/")))
    }

    fn blob(&self, media_type: &str, bytes: &[u8]) -> Value {
        fs::write(self.blob_path(&digest(bytes)), bytes).unwrap();
        json!({"mediaType": media_type, "digest": digest(bytes), "size": bytes.len()})
    }

    pub fn manifest(&self, config: &Value, layers: &[Vec<u8>]) -> Value {
        let media_type = "application/vnd.oci.image.manifest.v1+json";
        let layer = |layer: &Vec<u8>| self.blob("application/vnd.oci.image.layer.v1.tar+gzip", &gzip(layer));
        let manifest = json!({
            "schemaVersion": 2,
            "mediaType": media_type,
            "config": self.blob("application/vnd.oci.image.config.v1+json", config.to_string().as_bytes()),
            "layers": layers.iter().map(layer).collect::<Vec<_>>(),
        });
        self.blob(media_type, manifest.to_string().as_bytes())
    }

    /// An index of images whose file `/name` holds their architecture.
    pub fn platforms(&self, architectures: &[&str]) -> Value {
        let manifest = |architecture: &&str| {
            let layers = [layer(&format!("f name {architecture}"))];
            let mut config = config(&layers);
            config["architecture"] = json!(architecture);
            let mut descriptor = self.manifest(&config, &layers);
            descriptor["platform"] = json!({"os": "linux", "architecture": architecture});
            descriptor
        };
        let manifests: Vec<_> = architectures.iter().map(manifest).collect();
        let index = json!({"schemaVersion": 2, "mediaType": INDEX_TYPE, "manifests": manifests});
        self.blob(INDEX_TYPE, index.to_string().as_bytes())
    }

    /// Lists a manifest or an index in `index.json`, and returns its digest.
    pub fn name(&mut self, name: &str, mut descriptor: Value) -> String {
        descriptor["annotations"] = json!({"org.opencontainers.image.ref.name": name});
        self.named.push(descriptor.clone());
        let index = json!({"schemaVersion": 2, "manifests": self.named});
        fs::write(self.dir.join("index.json"), index.to_string()).unwrap();
        descriptor["digest"].as_str().unwrap().to_owned()
    }

    pub fn add(&mut self, name: &str, layers: &[Vec<u8>]) -> String {
        self.name(name, self.manifest(&config(layers), layers))
    }
}
