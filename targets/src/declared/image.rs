//! The image of a role: what the description says, and what comes of it once the image is on this machine.

use std::collections::{BTreeMap, HashMap};
use std::path::{Path, PathBuf};
use std::str::FromStr as _;
use std::sync::{Mutex, OnceLock, PoisonError};
use std::time::Duration;

use nix::errno::Errno;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use squall_cluster::container::{Container, ContainerRoot, Mount, MountSource};
use squall_engine::Error;
use squall_image::{Build, Cache, Image, Pull, Source};

use super::commands::{Found, files_in_image};
use super::definition::{CommandOf, ProbeOf};
use super::template::Template;

/// Docker's defaults.
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
const HEALTH_TIMEOUT: Duration = Duration::from_secs(30);

static PROGRESS: OnceLock<fn(&str)> = OnceLock::new();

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
    /// More lines for `/etc/hosts`.
    pub hosts: String,
    /// Their paths may still lead through links of the image.
    pub mounts: Vec<Mount>,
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
    /// The port that tells whether a node is ready, if nothing else does.
    pub ready_port: Option<u16>,
    #[serde(serialize_with = "write_obtained", deserialize_with = "read_obtained")]
    pub(super) obtained: OnceLock<Obtained>,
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
    /// Its test templates, if it has their folder.
    pub templates: Option<Vec<Found>>,
    pub container: Container,
}

/// The number of a signal that is written as `SIGINT`, `INT` or `2`.
pub fn signal_number(text: &str) -> Result<i32, String> {
    use nix::sys::signal::Signal;
    let name = text.to_ascii_uppercase();
    let by_name = Signal::from_str(&name).or_else(|_| Signal::from_str(&format!("SIG{name}"))).ok();
    let signal = by_name.or_else(|| Signal::try_from(text.parse::<i32>().ok()?).ok());
    signal
        .map(|signal| signal as i32)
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
        let container = self.container(&image, dir).map_err(|why| Error::Config(about(why)))?;
        let (digest, entrypoint, command) =
            (image.digest().to_owned(), config.entrypoint.clone(), config.cmd.clone());
        let templates = files_in_image(&image);
        self.obtained.get_or_init(|| Obtained {
            name,
            digest,
            entrypoint,
            command,
            health_check,
            templates,
            container,
        });
        Ok(())
    }

    /// Each image is looked for once in the life of this process, so that all runs of a hunt have the same one.
    fn fetch(&self, name: &str, dir: &Path) -> Result<Image, String> {
        static FOUND: Mutex<Option<HashMap<String, Image>>> = Mutex::new(None);
        let source = Source::parse(name, dir).map_err(|e| e.to_string())?;
        let key = format!("{source} {:?}", self.build);
        let mut found = FOUND.lock().unwrap_or_else(PoisonError::into_inner);
        let found = found.get_or_insert_default();
        if let Some(image) = found.get(&key).filter(|image| image.root().is_dir()) {
            return Ok(image.clone());
        }
        let progress = |text: &str| PROGRESS.get().map_or((), |report| report(text));
        let cache = Cache::open(&Cache::default_dir()).map_err(|e| e.to_string())?;
        let image = match &self.build {
            Some(build) => cache.build(build, &progress),
            None => cache.obtain(&source, self.pull, &progress),
        };
        let image = image.map_err(|e| e.to_string())?;
        found.insert(key, image.clone());
        Ok(image)
    }

    fn container(&self, image: &Image, dir: &Path) -> Result<Container, String> {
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
            mounts: self.all_mounts(image.root(), &config.volumes)?,
            shown: self.shows_dir.then(|| dir.to_owned()).into_iter().collect(),
            folders: vec![without_links(image.root(), &working_dir)?],
            user: [user.uid, user.gid],
            hostname: self.hostname.clone(),
            hosts: self.hosts.clone(),
        };
        Ok(Container { root, env, working_dir, stop_signal })
    }

    /// The role's mounts, and a volume for each of the image's `volumes` that they do not cover.
    fn all_mounts(&self, root: &Path, volumes: &[String]) -> Result<Vec<Mount>, String> {
        let of_image = volumes.iter().map(|at| Mount {
            at: Path::new("/").join(at),
            source: MountSource::Volume(String::new()),
            read_only: false,
        });
        let mut mounts: BTreeMap<PathBuf, Mount> = BTreeMap::new();
        for mount in of_image.chain(self.mounts.iter().cloned()) {
            let at = without_links(root, &mount.at)?;
            if ["/proc", "/sys", "/squall"].iter().any(|own| at.starts_with(own)) || at.parent().is_none() {
                return Err(format!("nothing can be mounted at {}", at.display()));
            }
            let anonymous = || {
                let mut name = at.to_string_lossy()[1..].replace('/', "-");
                let is_taken = |name: &String| {
                    let mut others = self.mounts.iter().chain(mounts.values().filter(|it| it.at != at));
                    others.any(|other| matches!(&other.source, MountSource::Volume(taken) if taken == name))
                };
                while is_taken(&name) {
                    name.push('_');
                }
                MountSource::Volume(name)
            };
            let is_empty = |folder: &Path| folder.read_dir().is_ok_and(|mut names| names.next().is_none());
            let covered = root.join(at.strip_prefix("/").unwrap_or(&at));
            let hides_nothing = !covered.exists() || is_empty(&covered);
            let source = match mount.source {
                MountSource::Volume(name) if name.is_empty() => anonymous(),
                MountSource::Machine(path) => match path.canonicalize() {
                    // An empty folder is there for the program's data, which belongs on the faulty disk.
                    Ok(real) if !mount.read_only && is_empty(&real) && hides_nothing => anonymous(),
                    Ok(real) if real.is_dir() || real.is_file() => MountSource::Machine(real),
                    Ok(_) => return Err(format!("{} is neither a file nor a folder", path.display())),
                    // Docker would create an empty folder there, for the program's data.
                    Err(e) if e.kind() == std::io::ErrorKind::NotFound => anonymous(),
                    Err(e) => return Err(format!("cannot read {}: {e}", path.display())),
                },
                other => other,
            };
            mounts.insert(at.clone(), Mount { at, source, read_only: mount.read_only });
        }
        Ok(mounts.into_values().collect())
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
}

impl Obtained {
    /// Without what depends on this machine or may be secret. An engine inside a simulation needs no more.
    fn portable(&self) -> Obtained {
        let root =
            ContainerRoot { hostname: self.container.root.hostname.clone(), ..ContainerRoot::default() };
        Obtained { container: Container { root, ..self.container.clone() }, ..self.clone() }
    }
}

/// Where an absolute path leads within an image. Its last names need not exist.
fn without_links(root: &Path, path: &Path) -> Result<PathBuf, String> {
    match squall_image::internal::resolve(root, path, |_| Ok(())) {
        Ok(found) => Ok(Path::new("/").join(found)),
        Err(e) if e.raw_os_error() == Some(Errno::ELOOP as i32) => {
            Err(format!("{} has too many links", path.display()))
        }
        Err(e) => Err(format!("cannot follow {} in the image: {e}", path.display())),
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn links_are_followed_within_the_image() {
        let root = tempfile::tempdir().unwrap();
        std::fs::create_dir(root.path().join("var")).unwrap();
        for (target, link) in [("/run", "var/run"), ("../../../../srv", "var/www"), ("loop", "loop")] {
            symlink(target, root.path().join(link)).unwrap();
        }
        let found = |path: &str| without_links(root.path(), Path::new(path));
        assert_eq!(found("/var/run/db/./a").unwrap(), Path::new("/run/db/a"));
        assert_eq!(found("/var/www/x").unwrap(), Path::new("/srv/x"));
        assert_eq!(found("/var/../../new").unwrap(), Path::new("/new"));
        assert_eq!(found("/loop/x").unwrap_err(), "/loop/x has too many links");
    }

    #[test]
    fn every_volume_has_a_folder_of_its_own() {
        let volume = |at: &str, name: &str| Mount {
            at: at.into(),
            source: MountSource::Volume(name.into()),
            read_only: false,
        };
        let image = ImageOf { mounts: vec![volume("/srv", "data")], ..ImageOf::default() };
        let of_image = ["/data", "/a/b", "/a-b", "/srv"].map(str::to_owned);
        assert_eq!(
            image.all_mounts(tempfile::tempdir().unwrap().path(), &of_image).unwrap(),
            [volume("/a/b", "a-b"), volume("/a-b", "a-b_"), volume("/data", "data_"), volume("/srv", "data")]
        );
    }

    #[test]
    fn signals_are_read_as_docker_writes_them() {
        assert_eq!(["SIGINT", "quit", "15"].map(|text| signal_number(text).unwrap()), [2, 3, 15]);
        assert!(signal_number("SIGNOPE").unwrap_err().contains("`SIGNOPE` is not a signal"));
    }
}
