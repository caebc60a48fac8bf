//! The first descriptions of a project. They include the Compose file, which stays as it is.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use squall_compose::internal::default_files;
use squall_compose::{Options, Project, Service};

use super::project::Files;
use super::runner::{Language, Runner};
use super::servers::Server;

/// What a project says of its services.
pub(super) enum Stack {
    /// The Compose file with its override, and what squall makes of them.
    Compose(Vec<PathBuf>, Result<Box<Project>, String>),
    /// The servers that its drivers show.
    Servers(Vec<Server>),
    Unknown,
}

/// A YAML string.
pub(super) fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

/// A name that suits a target, a Compose project and a file.
pub(super) fn plain_name(text: &str) -> String {
    let plain = |c: char| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '-' };
    let name: String = text.chars().map(plain).skip_while(|c| !c.is_ascii_lowercase()).take(60).collect();
    if name.is_empty() { "app".to_owned() } else { name.trim_end_matches('-').to_owned() }
}

fn file_names(files: &[PathBuf]) -> String {
    let names: Vec<_> = files.iter().filter_map(|file| file.file_name()?.to_str()).collect();
    names.join(", ")
}

/// Whether the Compose file in `dir` is a description already. One that includes it would not have its `x-squall`.
pub(super) fn is_described(dir: &Path) -> bool {
    let has_key = |text: &str| {
        text.lines().any(|line| line.trim_start_matches(['\u{feff}', '"', '\'']).starts_with("x-squall"))
    };
    match squall_compose::load(dir, &Options::default()) {
        Ok(project) => project.x_squall.is_some(),
        Err(_) => {
            default_files(dir).iter().any(|file| std::fs::read_to_string(file).is_ok_and(|it| has_key(&it)))
        }
    }
}

/// Whether a service is only a place in which developers type commands.
fn is_workbench(service: &Service, all: &[Service]) -> bool {
    let command = service.command.as_ref().map(|words| words.join(" "));
    let waits = command.map_or(service.stdin_open, |it| {
        ["bash", "/bin/bash", "sh", "sleep infinity", "tail -f /dev/null"].contains(&&*it)
    });
    let is_needed = all.iter().any(|other| other.depends_on.iter().any(|it| it.service == service.name));
    waits
        && service.build.is_some()
        && service.ports.is_empty()
        && service.x_squall.is_none()
        && !is_needed
        && all.len() > 1
}

fn indented(text: &str, indent: &str) -> String {
    text.lines().map(|line| format!("{indent}{line}\n")).collect()
}

impl Stack {
    pub fn of(project: &Files, uses_compose: bool) -> anyhow::Result<Stack> {
        let files = default_files(&project.dir);
        if files.is_empty() || !uses_compose {
            let servers = Server::all_in(project)?;
            return Ok(if servers.is_empty() { Stack::Unknown } else { Stack::Servers(servers) });
        }
        let project = squall_compose::load(&project.dir, &Options::default());
        Ok(Stack::Compose(files, project.map(Box::new).map_err(|e| e.to_string())))
    }

    pub fn summary(&self) -> String {
        match self {
            Stack::Compose(files, Ok(project)) => {
                let services: Vec<&str> = project.services.iter().map(|service| &*service.name).collect();
                format!("Services: {} ({})", services.join(", "), file_names(files))
            }
            Stack::Compose(files, Err(why)) => {
                format!("Services: {} cannot run as it is:\n{why}", file_names(files))
            }
            Stack::Servers(all) => format!(
                "Services: {}, from this machine's packages",
                Vec::from_iter(all.iter().map(Server::system)).join(", ")
            ),
            Stack::Unknown => "Services: no Compose file and no known driver found".to_owned(),
        }
    }

    /// What the user must add before the description can run.
    pub fn missing(&self) -> Option<&'static str> {
        match self {
            Stack::Compose(_, Ok(_)) | Stack::Servers(_) => None,
            Stack::Compose(_, Err(_)) => {
                Some("resolve the problems above; `services` in squall.yaml can skip or change a service")
            }
            Stack::Unknown => Some("write your services under `roles` in squall.yaml"),
        }
    }

    fn servers(&self) -> &[Server] {
        if let Stack::Servers(all) = self { all } else { &[] }
    }

    /// The key `env`, by which programs find the servers.
    fn variables(&self, runners: &[Runner]) -> String {
        let of_servers = self.servers().iter().rev().flat_map(|it| &it.variables);
        let mut all = BTreeMap::from_iter(of_servers.map(|(name, value)| (&**name, &**value)));
        // Without its optimizing compiler a JVM starts in less than half the processor time.
        let has_java = runners.iter().any(|it| it.language == Language::Java);
        all.extend(has_java.then_some(("JAVA_TOOL_OPTIONS", "-XX:TieredStopAtLevel=1")));
        if all.is_empty() {
            return "  # Services are reached by their names, and by their published ports on localhost.\n  # env: {DATABASE_HOST: db}\n".to_owned();
        }
        all.iter().fold("  env:\n".to_owned(), |text, (name, value)| {
            text + &format!("    {name}: {}\n", quoted(value))
        })
    }

    fn migration(&self, files: &Files, runners: &[Runner]) -> Option<String> {
        let of_runner = runners.iter().find_map(|it| it.migration.clone());
        of_runner.or_else(|| self.servers().iter().find_map(|it| it.migration(files)))
    }

    /// The description with the project's tests.
    pub fn with_suite(&self, files: &Files, runners: &[Runner]) -> String {
        let workload = match runners {
            [] => return self.description(files, None),
            [only] => format!(" {}", only.command),
            several => several.iter().map(|runner| format!("\n    {0}: {0}", runner.command)).collect(),
        };
        let setup = self
            .migration(files, runners)
            .map_or("# setup: make migrate".to_owned(), |it| format!("setup: {it}"));
        let test = format!(
            "test:\n  {setup}\n  \
             # Runs in this folder, again and again while faults strike. Name only tests that use the services.\n  \
             workload:{workload}\n{}",
            self.variables(runners)
        );
        self.description(files, Some(&test))
    }

    /// The description with a workload that `command` starts.
    pub fn with_workload(&self, files: &Files, runners: &[Runner], command: &str) -> String {
        let setup = self
            .migration(files, runners)
            .map(|it| format!("test:\n  setup: {it}\n{}", self.variables(runners)));
        let keys =
            format!("client:\n  command: {command}\n{}{}", self.variables(&[]), setup.unwrap_or_default());
        self.description(files, Some(&keys))
    }

    /// The services, and these further `keys`.
    fn description(&self, project: &Files, keys: Option<&str>) -> String {
        let head = "# What squall tests. SQUALL.md has the commands.\n";
        let note =
            "# Without `test`, squall checks only that nothing crashes and that everything recovers.\n";
        let Stack::Compose(files, compose) = self else {
            let name = plain_name(&project.dir.file_name().unwrap_or_default().to_string_lossy());
            let servers = self.servers();
            let roles: String =
                servers.iter().enumerate().map(|(at, it)| it.role(at == 0 && servers.len() > 1)).collect();
            let roles = if roles.is_empty() { ROLES.to_owned() } else { format!("roles:\n{roles}\n") };
            let keys = keys.map_or(format!("# test: {{workload: pytest}}\n{note}"), str::to_owned);
            return format!("{head}name: {name}\n{roles}{keys}");
        };
        // The names of built images and of containers depend on the project's name.
        let name = compose.as_ref().map(|it| format!("name: {}\n", quoted(&it.name))).unwrap_or_default();
        let services = compose.as_ref().map_or(&[][..], |it| &it.services);
        let skipped = services.iter().filter(|it| is_workbench(it, services));
        let mut changes: String = skipped
            .map(|it| {
                format!(
                    "  {}: {{x-squall: {{skip: true}}}}   # it only waits for commands\n",
                    quoted(&it.name)
                )
            })
            .collect();
        // A client needs one service to connect to. The project's own is more likely than a database.
        let servers = Vec::from_iter(services.iter().filter(|it| !it.ports.is_empty()));
        let is_open = servers.len() > 1 && servers.iter().all(|it| it.x_squall.is_none());
        let front = servers
            .iter()
            .min_by_key(|it| it.build.is_none())
            .filter(|_| is_open && keys.is_some_and(|it| it.starts_with("client:")));
        changes.extend(front.map(|it| format!("  {}: {{x-squall: {{clients: true}}}}\n", quoted(&it.name))));
        let changes =
            if changes.is_empty() { OVERRIDES.to_owned() } else { format!("\nservices:\n{changes}\n") };
        let keys = keys.map_or(format!("# x-squall:\n#   test: {{workload: pytest}}\n{note}"), |it| {
            format!("x-squall:\n{}", indented(it, "  "))
        });
        format!("{head}{name}include:\n  - path: [{}]\n{changes}{keys}", file_names(files))
    }
}

const ROLES: &str = r#"# Each role is a service. This file cannot run until it has yours.
roles:
  # db: postgresql                 # or another system of `squall list targets`
  # app:
  #   command: [python3, "{dir}/server.py"]
  #   env: {DB_HOST: "{db.address}"}
  #   ports: {client: 8000}
  #   depends_on: [db]
  #   restart: always

"#;

const OVERRIDES: &str = r#"
# Changes for squall alone go here, as in an override file.
# services:
#   dashboard: {x-squall: {skip: true}}
#   worker: {deploy: {replicas: 2}}

"#;
