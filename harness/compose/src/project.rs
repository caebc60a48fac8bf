//! A Compose project after variables, merges and short forms are resolved.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::{IpAddr, Ipv4Addr};
use std::path::PathBuf;
use std::time::Duration;

use crate::error::{Place, printable};
use crate::yaml::Node;

/// The services to run. `Display` gives a summary for people, without the values of variables and secrets.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Project {
    /// `COMPOSE_PROJECT_NAME`, the key `name`, or the name of the folder.
    pub name: String,
    /// The absolute path of the first file's folder.
    pub dir: PathBuf,
    /// The absolute paths of the Compose files and files of variables that were read.
    pub files: Vec<PathBuf>,
    /// At least one service, in the order of the files. Their dependencies are among them and form no cycle.
    pub services: Vec<Service>,
    /// The services that do not run.
    pub left_out: Vec<LeftOut>,
    /// Every variable that was looked up, by name.
    pub variables: Vec<Variable>,
    /// What is probably not meant.
    pub warnings: Vec<Warning>,
    /// The keys that are accepted without effect.
    pub notes: Vec<Note>,
    /// The top-level `x-squall`, merged and with variables substituted.
    pub x_squall: Option<Node>,
}

/// A service that is skipped, has no active profile, or has no replicas.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LeftOut {
    /// The name of the service.
    pub name: String,
    /// Why it does not run.
    pub reason: String,
}

/// A variable that the reading depends on.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Variable {
    /// The name.
    pub name: String,
    /// `None` if it is not set.
    pub value: Option<String>,
    /// The `.env` that set it. `None` for the options and the process.
    pub file: Option<PathBuf>,
    /// Whether it is the content of one of the `secrets`.
    pub secret: bool,
    /// The defaults, as in `${NAME:-default}`, that were used in place of its value.
    pub(crate) defaults: BTreeSet<String>,
}

impl Variable {
    /// The defaults, as in `${NAME:-default}`, that were used in place of its value. A use without one gives `""`.
    #[doc(hidden)]
    pub fn defaults(&self) -> impl Iterator<Item = &str> {
        self.defaults.iter().map(String::as_str)
    }

    /// Whether the value should not be shown or stored: it is a secret, its name suggests one, or it contains a password.
    pub fn is_sensitive(&self) -> bool {
        self.secret
            || squall_secrets::find::is_sensitive(&self.name, self.value.as_deref().unwrap_or_default())
    }
}

/// Something that Compose accepts too, but that is probably not meant.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Warning {
    /// The message without the position.
    pub text: String,
    /// The position.
    pub at: Place,
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.at, printable(&self.text))
    }
}

/// A key that is accepted without effect.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Note {
    /// `None` for a key outside of the services.
    pub service: Option<String>,
    /// The path of the key in its service or file, such as `deploy.resources.limits`.
    pub key: String,
    /// Why it has no effect.
    pub reason: String,
    /// The position.
    pub at: Place,
}

/// A service. It has an `image`, a `build`, or both.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Service {
    /// Letters, digits, `.`, `_` and `-`.
    pub name: String,
    /// The position of the name.
    pub at: Place,
    /// The reference as it is written.
    pub image: Option<String>,
    /// How to build the image.
    pub build: Option<Build>,
    /// When to pull or build the image.
    pub pull_policy: Option<PullPolicy>,
    /// Replaces the image's entrypoint, and discards the image's command. It may be empty.
    pub entrypoint: Option<Vec<String>>,
    /// Replaces the image's command. It may be empty.
    pub command: Option<Vec<String>>,
    /// `env_file` and `environment` together.
    pub environment: BTreeMap<String, String>,
    /// Names in `environment` that have no value anywhere. They are removed from the image's environment.
    pub unset_environment: Vec<String>,
    /// `USER[:GROUP]`, as names or numbers.
    pub user: Option<String>,
    /// The working directory in the container.
    pub working_dir: Option<String>,
    /// A name such as `SIGINT` or `INT`, or a number, as it is written.
    pub stop_signal: Option<String>,
    /// How long the program may take to end after that signal.
    pub stop_grace_period: Option<Duration>,
    /// At least 1.
    pub replicas: u32,
    /// What happens when the program ends.
    pub restart: Restart,
    /// How often it is started again, under any condition. `None` for no limit.
    pub max_restarts: Option<u32>,
    /// `depends_on` and `links`, without the services that are left out.
    pub depends_on: Vec<Dependency>,
    /// The health check.
    pub healthcheck: Healthcheck,
    /// The container's TCP ports from `ports` and then `expose`, each once.
    pub ports: Vec<u16>,
    /// The TCP ports of the host that lead to the container, each with its port there.
    pub published: Vec<(u16, u16)>,
    /// The host name inside the container.
    pub hostname: Option<String>,
    /// Other names of the service: `container_name`, `hostname`, and the aliases of networks and links.
    pub aliases: Vec<String>,
    /// More lines for `/etc/hosts`.
    pub extra_hosts: Vec<(String, IpAddr)>,
    /// At least one; `default` if the file names none.
    pub networks: Vec<Network>,
    /// `volumes` and `tmpfs`, each target once.
    pub mounts: Vec<Mount>,
    /// The secrets, each target once.
    pub secrets: Vec<File>,
    /// The configs, each target once.
    pub configs: Vec<File>,
    /// Whether an init process runs the program.
    pub init: bool,
    /// Whether the program's standard streams are a terminal.
    pub tty: bool,
    /// Whether its standard input stays open.
    pub stdin_open: bool,
    /// The domain of `hostname`.
    pub domainname: Option<String>,
    /// What replaces the names `PROJECT-SERVICE-N`.
    pub container_name: Option<String>,
    /// The aliases of its `links`, each with the service that it stands for.
    pub links: Vec<(String, String)>,
    /// The commands that run in the container once it has started.
    pub post_start: Vec<Hook>,
    /// How long the service may take to become healthy.
    pub health_timing: HealthTiming,
    /// The service's `x-squall` without `ignore` and `skip`; `None` if nothing else is in it.
    pub x_squall: Option<Node>,
}

/// A command of `post_start`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Hook {
    /// A program and its arguments.
    pub command: Vec<String>,
    /// Replaces the service's user.
    pub user: Option<String>,
    /// Replaces the service's working directory.
    pub working_dir: Option<String>,
    /// Is added to the service's environment.
    pub environment: BTreeMap<String, String>,
}

/// The keys of `healthcheck` that say when a service counts as unhealthy. `None` for the image's value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct HealthTiming {
    /// For so long after a start, failures do not count.
    pub start_period: Option<Duration>,
    /// The time between two checks after that.
    pub interval: Option<Duration>,
    /// How many of them may fail.
    pub retries: Option<u32>,
}

/// How an image is built.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Build {
    /// An absolute path or a URL.
    pub context: String,
    /// Absolute, or relative to the context. `None` if there is `inline`.
    pub dockerfile: Option<String>,
    /// The text of the Dockerfile.
    pub inline: Option<String>,
    /// The build arguments that have a value.
    pub args: BTreeMap<String, String>,
    /// The stage to build.
    pub target: Option<String>,
}

/// When an image is pulled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PullPolicy {
    /// Before each run.
    Always,
    /// Never.
    Never,
    /// If it is not on the machine.
    Missing,
    /// Never; it is built, even if it is on the machine.
    Build,
}

/// When a program that ended is started again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Restart {
    /// Never.
    No,
    /// After any end: `always`, `unless-stopped` or `any`.
    Always,
    /// After an exit code other than 0.
    OnFailure {
        /// `None` for no limit.
        max_attempts: Option<u32>,
    },
}

/// A service that another one waits for.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Dependency {
    /// Its name.
    pub service: String,
    /// What is waited for.
    pub condition: Condition,
    /// The position of the name in `depends_on` or `links`.
    pub at: Place,
}

/// The state that a dependency must reach.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Condition {
    /// `service_started`.
    Started,
    /// `service_healthy`.
    Healthy,
    /// `service_completed_successfully`.
    Completed,
}

/// How the health of a service is checked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Healthcheck {
    /// By the image's check, if it has one.
    Inherited {
        /// Replaces the image's timeout.
        timeout: Option<Duration>,
    },
    /// Not at all, even if the image has a check.
    Disabled,
    /// By a command.
    Test {
        /// The command.
        test: HealthTest,
        /// `None` for the image's timeout, or else 30 s.
        timeout: Option<Duration>,
    },
}

/// The command of a health check.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HealthTest {
    /// A program and its arguments: `CMD`.
    Exec(Vec<String>),
    /// A line for the image's shell: `CMD-SHELL` or a string.
    Shell(String),
}

/// A network that a service is on.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Network {
    /// The key under `networks`.
    pub name: String,
    /// The fixed address that the file gives the service.
    pub ipv4_address: Option<Ipv4Addr>,
    /// Docker's name for it: its `name`, or else `PROJECT_KEY`.
    pub full_name: String,
    /// The service's other names on this network.
    pub aliases: Vec<String>,
    /// Its IPv4 subnets, each with the length of its prefix.
    pub subnets: Vec<(Ipv4Addr, u8)>,
}

/// A folder or file that is mounted in a container.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Mount {
    /// What is mounted.
    pub source: MountSource,
    /// An absolute path without `.` and `..`, and never `/`.
    pub target: String,
    /// Whether the container cannot write there.
    pub read_only: bool,
    /// Whether a volume begins without the image's files.
    pub nocopy: bool,
    /// If other nodes have the same folder, a name for it that all their mounts have.
    pub shared_as: Option<String>,
    /// The position of the item.
    pub at: Place,
}

/// What a mount shows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MountSource {
    /// A volume, by its key under `volumes`: letters, digits, `.`, `_` and `-`.
    Volume(String),
    /// A volume without a name.
    Anonymous,
    /// An absolute path on this machine. If it does not exist, it stands for an empty folder.
    Bind(PathBuf),
    /// An empty folder in memory.
    Tmpfs,
}

/// A secret or config: a read-only file in the container.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct File {
    /// The key under `secrets` or `configs`.
    pub name: String,
    /// An absolute path without `.` and `..`.
    pub target: String,
    /// Where the content comes from.
    pub content: Content,
    /// The permissions, if the file gives them.
    pub mode: Option<u32>,
}

/// The content of a secret or config.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Content {
    /// An absolute path on this machine, which exists.
    HostFile(PathBuf),
    /// The text of `content`.
    Text(String),
    /// The variable that `environment` names.
    Variable {
        /// Its name.
        name: String,
        /// Its value.
        value: String,
    },
}
