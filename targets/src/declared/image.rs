//! The image of a role: what the description says, and what comes of it once the image is on this machine.
//!
//! # Rules
//!
//! - `squall-compose` only reads files, and `squall-image` only obtains images. `harness/campaign/src/declared/compose`
//!   turns services into roles, and `targets/src/declared/image.rs` turns a role's image into a `Container` for the
//!   provider.
//! - An unpacked image and a bound folder are only ever a lower layer or the source of a copy. No path below an image is
//!   changed through its links. A shared folder lies on a node's disk only if that node is its only writer.
//! - `harness/cluster/src/network` decides the names for both providers. On `local` the fabric answers DNS, and in a
//!   simulation the outer squall. The engine forwards published ports (`deployment/published.rs`).
//! - An entrypoint is process 1. On `local` each start gets pid and mount namespaces below the node's (`spaces.rs`). In a
//!   simulation ids stay unique, and only the container's own programs see a 1 (`kernel/src/container.rs`).
//! - The engine inside a simulation gets no path of an image on the machine. The paths go to the simulator directly.
//! - On `local` a container has one real user, even if squall is root (`harness/local/src/clock/users.rs`).

use std::collections::{BTreeMap, HashMap};
use std::path::{Path, PathBuf};
use std::str::FromStr as _;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::Duration;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use squall_cluster::container::{Container, ContainerRoot, Main, Mount, MountSource};
use squall_engine::Error;
use squall_engine::described::HealthLimits;
use squall_image::{Build, Cache, Image, Pull, Source};

use super::commands::{Found, files_in_image};
use super::definition::{CommandOf, ProbeOf};
use super::mounts::{beside_disks, without_links};
use super::template::Template;

/// Docker's defaults.
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
const HEALTH_TIMEOUT: Duration = Duration::from_secs(30);
const HEALTH_INTERVAL: Duration = Duration::from_secs(30);
const HEALTH_RETRIES: u32 = 3;
/// No run waits longer for a health check, whatever it allows.
const HEALTH_WAIT_MAX: Duration = Duration::from_secs(3600);
/// The real-time signals, as the C library and Docker number them.
const REAL_TIME: std::ops::RangeInclusive<i32> = 34..=64;

static PROGRESS: OnceLock<fn(&str)> = OnceLock::new();

static IS_PREVIEW: AtomicBool = AtomicBool::new(false);

/// While this is set, images are neither pulled nor built, so only those on this machine are found.
pub fn use_only_local_images(only: bool) {
    IS_PREVIEW.store(only, Ordering::Relaxed);
}

/// Lets the user know when an image is being built, pulled or unpacked, which can take minutes.
pub fn report_image_progress(report: fn(&str)) {
    PROGRESS.get_or_init(|| report);
}

/// The image of a role, and how it is run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ImageOf {
    pub name: Template,
    pub build: Option<Build>,
    pub pull: Pull,
    /// Whether the role's command, which may be empty, is given to the entrypoint.
    pub has_entrypoint: bool,
    /// What replaces the image's entrypoint. The image's command is then dropped too.
    pub entrypoint: Option<Vec<Template>>,
    /// Whether an empty command means none, instead of the image's.
    pub drops_command: bool,
    pub user: Option<String>,
    pub working_dir: Option<PathBuf>,
    pub stop_signal: Option<i32>,
    pub hostname: Option<String>,
    /// See [`Main`].
    pub init: bool,
    pub terminal: bool,
    pub input: bool,
    /// What runs once the program has started for the first time.
    pub hooks: Vec<HookOf>,
    /// Their paths may still lead through links of the image.
    pub mounts: Vec<Mount>,
    /// Where the mounts lie that other nodes have too, by their paths in `mounts`.
    pub shared: BTreeMap<PathBuf, MountSource>,
    /// Whether commands name the description's folder.
    pub shows_dir: bool,
    /// The role's environment, which probes get too.
    pub env: BTreeMap<String, Template>,
    /// Variables of the image that are removed.
    pub unset: Vec<String>,
    /// What replaces the timeout of the image's health check.
    pub health_timeout: Option<Duration>,
    /// Whether the image's health check is ignored.
    pub no_health_check: bool,
    /// What replaces the other times of the image's health check.
    pub health_timing: HealthTiming,
    /// The port that tells whether a node is ready, if no check does.
    pub ready_port: Option<u16>,
    /// Without that, the ports that it may serve beside those that the image exposes. The first is the likeliest.
    pub ports: Vec<u16>,
    /// Whether other roles depend on this one, which makes it likely to be a server.
    pub is_needed: bool,
    #[serde(serialize_with = "write_obtained", deserialize_with = "read_obtained")]
    pub(super) obtained: OnceLock<Obtained>,
}

/// A command that runs beside a container's program.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct HookOf {
    pub command: Vec<Template>,
    pub user: Option<String>,
    pub working_dir: Option<PathBuf>,
    pub env: BTreeMap<String, Template>,
}

impl HookOf {
    /// The name of the command for the hook at this place.
    pub(super) fn name(place: usize) -> String {
        format!("post_start hook {}", place + 1)
    }
}

/// The times of a health check that say when a container counts as unhealthy.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct HealthTiming {
    pub start_period: Option<Duration>,
    pub interval: Option<Duration>,
    pub retries: Option<u32>,
}

fn write_obtained<S: Serializer>(obtained: &OnceLock<Obtained>, to: S) -> Result<S::Ok, S::Error> {
    obtained.get().map(Obtained::portable).serialize(to)
}

fn read_obtained<'de, D: Deserializer<'de>>(from: D) -> Result<OnceLock<Obtained>, D::Error> {
    Ok(Option::<Obtained>::deserialize(from)?.map(OnceLock::from).unwrap_or_default())
}

/// What a role needs to know of its image.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Obtained {
    pub name: String,
    pub digest: String,
    entrypoint: Vec<String>,
    command: Vec<String>,
    health_check: Option<(Vec<String>, Duration)>,
    health_timing: HealthTiming,
    pub exposed_ports: Vec<u16>,
    /// The paths of shared mounts that disk faults do not reach, and of those that could not be shared.
    pub beside_disks: Vec<PathBuf>,
    pub unshared: Vec<PathBuf>,
    /// Its test templates, if it has their folder.
    pub templates: Option<Vec<Found>>,
    pub container: Container,
}

/// The number of a signal that is written as `SIGINT`, `INT`, `2` or `SIGRTMIN+3`.
pub fn signal_number(text: &str) -> Result<i32, String> {
    use nix::sys::signal::Signal;
    let name = text.to_ascii_uppercase();
    let by_name = Signal::from_str(&name).or_else(|_| Signal::from_str(&format!("SIG{name}"))).ok();
    let offset = |rest: &str| if rest.is_empty() { Some(0) } else { rest.parse::<i8>().ok().map(i32::from) };
    let number = match name.trim_start_matches("SIG").split_at_checked("RTMIN".len()) {
        Some(("RTMIN", rest)) => {
            offset(rest).map(|n| REAL_TIME.start() + n).filter(|n| REAL_TIME.contains(n))
        }
        Some(("RTMAX", rest)) => offset(rest).map(|n| REAL_TIME.end() + n).filter(|n| REAL_TIME.contains(n)),
        _ => text.parse().ok().filter(|n| REAL_TIME.contains(n) || Signal::try_from(*n).is_ok()),
    };
    by_name
        .map(|signal| signal as i32)
        .or(number)
        .ok_or_else(|| format!("`{text}` is not a signal such as SIGTERM or 15"))
}

/// The arguments of a health check in Docker's form. `None` if it is switched off.
fn health_command(test: &[String]) -> Option<Vec<String>> {
    match test.split_first()? {
        (kind, command) if kind == "CMD" => Some(command.to_vec()),
        (kind, line) if kind == "CMD-SHELL" => Some(vec!["/bin/sh".into(), "-c".into(), line.join(" ")]),
        _ => None,
    }
}

impl ImageOf {
    /// Brings the image to this machine, which blocks. `values` are the description's placeholders.
    pub(super) fn obtain(
        &self,
        role: &str,
        values: &BTreeMap<String, String>,
        dir: &Path,
    ) -> Result<(), Error> {
        if self.obtained.get().is_some() {
            return Ok(());
        }
        let name = self.name.render(values);
        let about = |why: String| format!("the image `{name}` of `{role}`: {why}");
        let image = self.fetch(&name, dir).map_err(|why| Error::Missing(about(why)))?;
        let config = image.config();
        let health = config.healthcheck.as_ref().filter(|_| !self.no_health_check);
        let health_check = health.and_then(|check| {
            Some((
                health_command(&check.test)?,
                self.health_timeout.or(check.timeout).unwrap_or(HEALTH_TIMEOUT),
            ))
        });
        let (own, of_image) = (self.health_timing, config.healthcheck.clone().unwrap_or_default());
        let health_timing = HealthTiming {
            start_period: own.start_period.or(of_image.start_period),
            interval: own.interval.or(of_image.interval),
            retries: own.retries.or(of_image.retries),
        };
        let container = self.container(role, &image, dir).map_err(|why| Error::Config(about(why)))?;
        let (digest, entrypoint, command) =
            (image.digest().to_owned(), config.entrypoint.clone(), config.cmd.clone());
        let templates = files_in_image(&image);
        self.obtained.get_or_init(|| Obtained {
            name,
            digest,
            entrypoint,
            command,
            health_check,
            health_timing,
            exposed_ports: config.exposed_ports.clone(),
            beside_disks: beside_disks(&container.root.mounts),
            unshared: self.unshared(image.root(), &container.root.mounts),
            templates,
            container,
        });
        Ok(())
    }

    /// Each image is looked for once in the life of this process, so that all runs of a hunt have the same one.
    fn fetch(&self, name: &str, dir: &Path) -> Result<Image, String> {
        static FOUND: Mutex<Option<HashMap<String, Image>>> = Mutex::new(None);
        let source = Source::parse(name, dir).map_err(|e| e.to_string())?;
        let is_preview = IS_PREVIEW.load(Ordering::Relaxed);
        let key = format!("{source} {:?} {is_preview}", self.build);
        let mut found = FOUND.lock().unwrap_or_else(PoisonError::into_inner);
        let found = found.get_or_insert_default();
        if let Some(image) = found.get(&key).filter(|image| image.root().is_dir()) {
            return Ok(image.clone());
        }
        let progress = |text: &str| PROGRESS.get().map_or((), |report| report(text));
        let cache = Cache::open(&Cache::default_dir()).map_err(|e| e.to_string())?;
        let image = match &self.build {
            _ if is_preview => cache.obtain(&source, Pull::Never, &progress),
            Some(build) => cache.build(build, &progress),
            None => cache.obtain(&source, self.pull, &progress),
        };
        let image = image.map_err(|e| e.to_string())?;
        found.insert(key, image.clone());
        Ok(image)
    }

    fn container(&self, role: &str, image: &Image, dir: &Path) -> Result<Container, String> {
        let config = image.config();
        let user = self.user.as_deref().or(config.user.as_deref()).unwrap_or("0");
        let user = image.user(user).map_err(|e| e.to_string())?;
        let mut env =
            BTreeMap::from([("PATH".to_owned(), PATH.to_owned()), ("HOME".to_owned(), user.home.clone())]);
        env.extend(config.env.iter().filter(|(name, _)| !self.unset.contains(name)).cloned());
        let working_dir = self.working_dir.clone().or(config.working_dir.as_ref().map(PathBuf::from));
        let working_dir = Path::new("/").join(working_dir.unwrap_or_default());
        let stop_signal = match self.stop_signal {
            Some(signal) => signal,
            None => signal_number(config.stop_signal.as_deref().unwrap_or("SIGTERM"))?,
        };
        let root = ContainerRoot {
            image: image.root().to_owned(),
            mounts: self.all_mounts(image.root(), &config.volumes, dir)?,
            shown: self.shows_dir.then(|| dir.to_owned()).into_iter().collect(),
            folders: vec![without_links(image.root(), &working_dir)?],
            user: [user.uid, user.gid],
            hostname: self.hostname.clone(),
        };
        let (init, terminal, input) = (self.init, self.terminal, self.input);
        let main = self.has_entrypoint.then(|| Main { program: role.to_owned(), init, terminal, input });
        if terminal {
            env.entry("TERM".to_owned()).or_insert_with(|| "xterm".to_owned());
        }
        let mut users = BTreeMap::new();
        for (place, user) in
            self.hooks.iter().enumerate().filter_map(|(at, it)| Some((at, it.user.as_ref()?)))
        {
            let user = image.user(user).map_err(|e| e.to_string())?;
            users.insert(HookOf::name(place), [user.uid, user.gid]);
        }
        Ok(Container { root, env, working_dir, stop_signal, main, users })
    }

    /// The whole command of a program whose own `arguments` may be empty.
    pub(super) fn command(&self, arguments: Vec<String>, values: &BTreeMap<String, String>) -> Vec<String> {
        let Some(obtained) = self.obtained.get().filter(|_| self.has_entrypoint) else { return arguments };
        match &self.entrypoint {
            Some(own) => own.iter().map(|word| word.render(values)).chain(arguments).collect(),
            None if arguments.is_empty() && !self.drops_command => {
                [&obtained.entrypoint[..], &obtained.command].concat()
            }
            None => [obtained.entrypoint.clone(), arguments].concat(),
        }
    }

    /// The probe of a role that has no `ready`.
    pub(super) fn probe(&self) -> Option<ProbeOf> {
        let of_image = self.obtained.get().and_then(|obtained| obtained.health_check.as_ref());
        let of_image = of_image.map(|(command, limit)| ProbeOf::Command {
            command: CommandOf::Arguments(command.iter().map(|word| Template::literal(word)).collect()),
            contains: String::new(),
            limit: *limit,
        });
        of_image.or(self.ready_port.map(ProbeOf::Port))
    }

    /// What its health check is allowed, or the `probes` that replace it.
    pub(super) fn health_limits(&self, probes: &[ProbeOf]) -> HealthLimits {
        let of_image = self.probe().filter(|_| probes.is_empty());
        let limit = |probe: &ProbeOf| {
            if let ProbeOf::Command { limit, .. } = probe { *limit } else { Duration::ZERO }
        };
        let start_period = self.obtained.get().and_then(|obtained| obtained.health_timing.start_period);
        HealthLimits {
            timeout: probes.iter().chain(&of_image).map(|probe| limit(probe).min(HEALTH_WAIT_MAX)).sum(),
            start_period: start_period.unwrap_or_default().min(HEALTH_WAIT_MAX),
            has_command: false,
        }
    }

    /// How long the first start may take, if others may take `usual`. Compose waits until all retries have failed.
    pub(super) fn start_limit(&self, usual: Duration) -> Duration {
        let timing = self.obtained.get().map(|obtained| obtained.health_timing).unwrap_or_default();
        let retrying = match (timing.interval, timing.retries) {
            (None, None) => Duration::ZERO,
            (interval, retries) => {
                interval.unwrap_or(HEALTH_INTERVAL).saturating_mul(retries.unwrap_or(HEALTH_RETRIES))
            }
        };
        self.health_limits(&[]).start_period + usual.max(retrying.min(HEALTH_WAIT_MAX))
    }
}

impl Obtained {
    /// Without what depends on this machine or may be secret. An engine inside a simulation needs no more.
    fn portable(&self) -> Obtained {
        let root =
            ContainerRoot { hostname: self.container.root.hostname.clone(), ..ContainerRoot::default() };
        Obtained { container: Container { root, ..self.container.clone() }, ..self.clone() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn signals_are_read_as_docker_writes_them() {
        assert_eq!(["SIGINT", "quit", "15"].map(|text| signal_number(text).unwrap()), [2, 3, 15]);
        assert_eq!(["SIGRTMIN+3", "RTMAX", "40"].map(|text| signal_number(text).unwrap()), [37, 64, 40]);
        assert!(["SIGRTMIN-1", "SIGRTMAX+1", "32", "0"].iter().all(|text| signal_number(text).is_err()));
        assert!(signal_number("SIGNOPE").unwrap_err().contains("`SIGNOPE` is not a signal"));
    }
}
