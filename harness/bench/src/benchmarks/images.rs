//! Benchmarks unpacking a container image, beside `umoci unpack` if it is installed, and starting a node from a cached one.

use std::fs;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::Context as _;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use squall_cluster::container::{Container, ContainerRoot};
use squall_cluster::{ClusterSpec, Exit, NodeName, Program, Provider as _};
use squall_image::{Cache, Image, Pull, Source};
use squall_local::LocalProvider;

use super::Row;

/// The name under which this executable unpacks the image in its working directory.
pub(super) const UNPACK: &str = "images-unpack";

const LAYERS: usize = 3;
const FILES_PER_LAYER: usize = 4_000;
const ROUNDS: usize = 3;
const STARTS: usize = 11;

/// What one unpacking took.
#[derive(Clone, Copy)]
struct Cost {
    seconds: f64,
    processor_seconds: f64,
    megabytes: f64,
}

pub(super) fn unpack(dir: &Path) -> anyhow::Result<Image> {
    Ok(Cache::open(&dir.join("unpacked"))?.obtain(
        &Source::parse("oci:layout", dir)?,
        Pull::Never,
        &|_| {},
    )?)
}

pub(super) fn rows() -> anyhow::Result<Vec<Row>> {
    let scratch = tempfile::tempdir().context("cannot create a temporary folder")?;
    let dir = scratch.path();
    let bytes = write_layout(&dir.join("layout")).context("cannot write the image")?;
    let has_umoci = Command::new("umoci").arg("--version").output().is_ok();
    let (mut ours, mut theirs) = (Vec::new(), Vec::new());
    for _ in 0..ROUNDS {
        if has_umoci {
            let arguments = ["unpack", "--rootless", "--image", "layout:bench", "unpacked"];
            theirs.push(measure(Command::new("umoci").args(arguments), dir).context("umoci")?);
        }
        ours.push(measure(Command::new(std::env::current_exe()?).args(["bench", UNPACK]), dir)?);
    }
    let row = |name: &str, unit, part: fn(&Cost) -> f64| {
        let best = |costs: &[Cost]| costs.iter().map(part).reduce(f64::min);
        let note = format!(
            "best of {ROUNDS}; {} files, {} MB, {LAYERS} layers with gzip",
            LAYERS * FILES_PER_LAYER,
            bytes / 1_000_000
        );
        Row {
            peer: best(&theirs).map(|value| format!("umoci: {value:.2} {unit}")),
            note: Some(note),
            ..Row::new(format!("images/unpack/{name}"), best(&ours).unwrap_or_default(), unit)
        }
    };
    let begun = Instant::now();
    let image = unpack(dir)?;
    let cached = Row::new("images/cached", begun.elapsed().as_secs_f64() * 1e3, "ms");
    anyhow::ensure!(
        image.resolve(file_name(LAYERS - 1, FILES_PER_LAYER - 1)).is_some(),
        "the image is incomplete"
    );
    Ok(vec![
        row("time", "s", |cost| cost.seconds),
        row("processor time", "s", |cost| cost.processor_seconds),
        row("memory", "MB", |cost| cost.megabytes).reach(100.0),
        cached,
        squall_campaign::run::runtime()?.block_on(node_start(&image, dir))?,
    ])
}

/// The time until a program has run on a new node with the image, beside that of a node without one.
async fn node_start(image: &Image, dir: &Path) -> anyhow::Result<Row> {
    // The image has no programs, so the node also mounts the machine's.
    let shown =
        ["/usr", "/bin", "/lib", "/lib64"].map(PathBuf::from).into_iter().filter(|path| path.is_dir());
    let root =
        ContainerRoot { image: image.root().into(), shown: shown.collect(), ..ContainerRoot::default() };
    let container = Container { root, working_dir: "/".into(), ..Container::default() };
    let mut times = [Vec::new(), Vec::new()];
    for round in 0..2 * STARTS {
        let mut name = NodeName::new("n1", None);
        name.container = (round % 2 == 0).then(|| container.clone());
        let (dir, needs, visible) = (dir.join(format!("node-{round}")), Default::default(), Vec::new());
        let spec = ClusterSpec { nodes: 1, clients: 0, seed: 1, dir, needs, pcap: false, visible };
        let begun = Instant::now();
        let cluster = LocalProvider::new().provision_named(&spec, &[name]).await?;
        let output =
            cluster.nodes[0].run(&Program::new("true", ["/bin/true"]), Duration::from_secs(10)).await;
        times[round % 2].push(begun.elapsed().as_secs_f64() * 1e3);
        cluster.shut_down().await?;
        anyhow::ensure!(output?.exit == Exit::Code(0), "/bin/true failed on a node");
    }
    let [with, without] = times.map(|mut times| {
        times.sort_by(f64::total_cmp);
        times[STARTS / 2]
    });
    let note = Some(format!("median of {STARTS}; {without:.1} ms without an image"));
    Ok(Row { note, ..Row::new("images/node start", with, "ms") }.reach(without + 100.0))
}

/// Runs a command that unpacks into `dir/unpacked`.
fn measure(command: &mut Command, dir: &Path) -> anyhow::Result<Cost> {
    if dir.join("unpacked").exists() {
        fs::remove_dir_all(dir.join("unpacked"))?;
    }
    // squall waits for the disk, and must not be charged for what the previous command left unwritten.
    Command::new("sync").arg("-f").arg(dir).status().context("cannot run sync")?;
    let (before, begun) = (processor_seconds_of_children()?, Instant::now());
    let mut child = command.current_dir(dir).stdout(Stdio::null()).spawn()?;
    let mut megabytes = 0.0;
    while child.try_wait()?.is_none() {
        megabytes = peak_megabytes(child.id()).unwrap_or(megabytes);
        std::thread::sleep(Duration::from_millis(5));
    }
    let (seconds, status) = (begun.elapsed().as_secs_f64(), child.wait()?);
    anyhow::ensure!(status.success(), "unpacking failed ({status})");
    Ok(Cost { seconds, processor_seconds: processor_seconds_of_children()? - before, megabytes })
}

fn peak_megabytes(pid: u32) -> Option<f64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    let kibibytes: f64 = status.split_once("VmHWM:")?.1.split_whitespace().next()?.parse().ok()?;
    Some(kibibytes * 1024.0 / 1e6)
}

/// The fields `cutime` and `cstime`, which are in hundredths of a second.
fn processor_seconds_of_children() -> anyhow::Result<f64> {
    let stat = fs::read_to_string("/proc/self/stat")?;
    let fields = stat.rsplit_once(')').context("/proc/self/stat has no name")?.1.split_whitespace();
    Ok(fields.skip(13).take(2).map(str::parse::<f64>).sum::<Result<f64, _>>()? / 100.0)
}

fn file_name(layer: usize, index: usize) -> String {
    format!("usr/lib/layer-{layer}/package-{}/file-{index}", index / 10)
}

/// Writes an image like a distribution's, with many small files and a few large ones. Returns its unpacked size.
fn write_layout(layout: &Path) -> anyhow::Result<usize> {
    fs::create_dir_all(layout.join("blobs/sha256"))?;
    // Machine code and text, which compress as those of an image do.
    let material = fs::read(std::env::current_exe()?)?;
    let (mut layers, mut diff_ids, mut total) = (Vec::new(), Vec::new(), 0);
    for layer in 0..LAYERS {
        let mut archive = tar::Builder::new(Vec::new());
        for index in 0..FILES_PER_LAYER {
            let size = if index % 200 == 0 { 2_000_000 } else { index * 37 % 12_000 }.min(material.len() / 2);
            let start = total % (material.len() - size);
            let mut header = tar::Header::new_gnu();
            header.set_size(size as u64);
            header.set_mode(0o644);
            archive.append_data(&mut header, file_name(layer, index), &material[start..start + size])?;
            total += size;
        }
        let plain = archive.into_inner()?;
        diff_ids.push(format!("sha256:{}", hex::encode(Sha256::digest(&plain))));
        let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
        encoder.write_all(&plain)?;
        layers.push(write_blob(layout, "layer.v1.tar+gzip", &encoder.finish()?)?);
    }
    let architecture = if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" };
    let config = json!({"os": "linux", "architecture": architecture, "rootfs": {"type": "layers", "diff_ids": diff_ids}});
    let config = write_blob(layout, "config.v1+json", config.to_string().as_bytes())?;
    let manifest = json!({"schemaVersion": 2, "config": config, "layers": layers});
    let mut manifest = write_blob(layout, "manifest.v1+json", manifest.to_string().as_bytes())?;
    manifest["annotations"] = json!({"org.opencontainers.image.ref.name": "bench"});
    fs::write(layout.join("index.json"), json!({"schemaVersion": 2, "manifests": [manifest]}).to_string())?;
    fs::write(layout.join("oci-layout"), r#"{"imageLayoutVersion":"1.0.0"}"#)?;
    Ok(total)
}

/// Returns the blob's descriptor.
fn write_blob(layout: &Path, kind: &str, bytes: &[u8]) -> io::Result<Value> {
    let hex = hex::encode(Sha256::digest(bytes));
    fs::write(layout.join("blobs/sha256").join(&hex), bytes)?;
    let media_type = format!("application/vnd.oci.image.{kind}");
    Ok(json!({"mediaType": media_type, "digest": format!("sha256:{hex}"), "size": bytes.len()}))
}
