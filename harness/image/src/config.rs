//! An image's configuration: how to run it, its platform and the digests of its layers.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::digest::Digest;
use crate::error::{Context, Result, bail};
use crate::manifest::Platform;

/// How the image wants to be run. An empty text in the image is `None` here.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Config {
    pub entrypoint: Vec<String>,
    pub cmd: Vec<String>,
    pub env: Vec<(String, String)>,
    /// See [`Image::user`](crate::Image::user).
    pub user: Option<String>,
    pub working_dir: Option<String>,
    /// As in the image: `SIGINT`, `INT` or a number.
    pub stop_signal: Option<String>,
    /// Sorted.
    pub volumes: Vec<String>,
    /// The TCP ports, sorted.
    pub exposed_ports: Vec<u16>,
    /// `None` also if the image disables its health check.
    pub healthcheck: Option<Healthcheck>,
}

/// An image's `HEALTHCHECK`. `None` stands for Docker's default.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Healthcheck {
    /// `CMD` and a program with its arguments, or `CMD-SHELL` and a command line.
    pub test: Vec<String>,
    pub interval: Option<Duration>,
    pub timeout: Option<Duration>,
    pub start_period: Option<Duration>,
    pub start_interval: Option<Duration>,
    pub retries: Option<u32>,
}

/// The configuration's JSON. Tools write `null` for almost any field.
#[derive(Deserialize)]
pub(crate) struct Document {
    #[serde(flatten)]
    platform: Platform,
    config: Option<Settings>,
    rootfs: Option<Rootfs>,
}

#[derive(Deserialize)]
struct Rootfs {
    diff_ids: Option<Vec<String>>,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Settings {
    entrypoint: Option<Vec<String>>,
    cmd: Option<Vec<String>>,
    env: Option<Vec<String>>,
    user: Option<String>,
    working_dir: Option<String>,
    stop_signal: Option<String>,
    volumes: Option<BTreeMap<String, IgnoredAny>>,
    exposed_ports: Option<BTreeMap<String, IgnoredAny>>,
    healthcheck: Option<Health>,
}

/// Durations are nanoseconds.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Health {
    test: Option<Vec<String>>,
    interval: Option<u64>,
    timeout: Option<u64>,
    start_period: Option<u64>,
    start_interval: Option<u64>,
    retries: Option<u32>,
}

impl Document {
    pub fn parse(bytes: &[u8]) -> Result<Self> {
        serde_json::from_slice(bytes).context(|| "its configuration is invalid")
    }

    pub fn check_platform(&self) -> Result<()> {
        let (own, host) = (&self.platform, Platform::host());
        if !own.runs_here() {
            bail!("it is for {own}, but this machine is {host}; pull or build it with `--platform {host}`");
        }
        Ok(())
    }

    /// The digests of the uncompressed layers, from the lowest to the highest.
    pub fn diff_ids(&self) -> Result<Vec<Digest>> {
        let Some(rootfs) = &self.rootfs else {
            bail!("it is not a container image: its configuration has no `rootfs`")
        };
        rootfs.diff_ids.iter().flatten().map(|id| Digest::parse(id)).collect()
    }

    pub fn into_config(self) -> Config {
        let settings = self.config.unwrap_or_default();
        let given = |text: Option<String>| text.filter(|text| !text.is_empty());
        let pairs = settings.env.iter().flatten().filter_map(|pair| pair.split_once('='));
        let ports = settings.exposed_ports.unwrap_or_default();
        let mut exposed_ports: Vec<u16> = ports.keys().filter_map(|port| tcp_ports(port)).flatten().collect();
        exposed_ports.sort_unstable();
        exposed_ports.dedup();
        Config {
            entrypoint: settings.entrypoint.unwrap_or_default(),
            cmd: settings.cmd.unwrap_or_default(),
            env: pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            user: given(settings.user),
            working_dir: given(settings.working_dir),
            stop_signal: given(settings.stop_signal),
            volumes: settings.volumes.unwrap_or_default().into_keys().collect(),
            exposed_ports,
            healthcheck: settings.healthcheck.and_then(Health::into_healthcheck),
        }
    }
}

impl Health {
    fn into_healthcheck(self) -> Option<Healthcheck> {
        let duration = |nanos: Option<u64>| nanos.filter(|&nanos| nanos > 0).map(Duration::from_nanos);
        Some(Healthcheck {
            test: self.test.filter(|test| test.first().is_some_and(|kind| kind != "NONE"))?,
            interval: duration(self.interval),
            timeout: duration(self.timeout),
            start_period: duration(self.start_period),
            start_interval: duration(self.start_interval),
            retries: self.retries.filter(|&retries| retries > 0),
        })
    }
}

/// Reads `80`, `80/tcp` or `80-82/tcp`.
fn tcp_ports(text: &str) -> Option<std::ops::RangeInclusive<u16>> {
    let ports = text.strip_suffix("/tcp").unwrap_or(text);
    let (first, last) = ports.split_once('-').unwrap_or((ports, ports));
    Some(first.parse().ok()?..=last.parse().ok()?)
}
