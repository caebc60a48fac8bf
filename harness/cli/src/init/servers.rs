//! Finds the databases and brokers of a project without a Compose file, by its drivers and its addresses.
//!
//! No password is ever copied: the roles accept any.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use regex_lite::Regex;

use super::project::{Files, file_name};

/// A shipped system that can stand in for a project's server.
struct Kind {
    system: &'static str,
    role: &'static str,
    port: u16,
    /// The words by which manifests name its drivers.
    drivers: &'static str,
    /// The schemes of its URLs, as a regular expression.
    schemes: &'static str,
    /// The variable that usually has its URL, with a value for the role.
    usual: (&'static str, &'static str),
}

const POSTGRESQL: &str = "postgresql";
const KINDS: [Kind; 7] = [
    Kind {
        system: POSTGRESQL,
        role: "postgres",
        port: 5432,
        drivers: "psycopg psycopg2 asyncpg pg8000 pg pgx pq postgres postgresql",
        schemes: "postgres(?:ql)?",
        usual: ("DATABASE_URL", "postgresql://postgres@ADDRESS/NAME?sslmode=disable"),
    },
    Kind {
        system: "mariadb",
        role: "mysql",
        port: 3306,
        drivers: "pymysql mysqlclient aiomysql mysql mysql2 mariadb",
        schemes: "mysql|mariadb",
        usual: ("DATABASE_URL", "mysql://root@ADDRESS/NAME"),
    },
    Kind {
        system: "redis",
        role: "redis",
        port: 6379,
        drivers: "redis ioredis jedis lettuce redisson redigo rueidis bullmq asynq",
        schemes: "redis",
        usual: ("REDIS_URL", "redis://ADDRESS"),
    },
    Kind {
        system: "rabbitmq",
        role: "rabbitmq",
        port: 5672,
        drivers: "pika amqplib amqp amqp091 rabbitmq",
        schemes: "amqp",
        usual: ("AMQP_URL", "amqp://ADDRESS"),
    },
    Kind {
        system: "mongodb",
        role: "mongo",
        port: 27017,
        drivers: "pymongo mongoose mongodb",
        schemes: "mongodb",
        usual: ("MONGODB_URI", "mongodb://ADDRESS"),
    },
    Kind {
        system: "memcached",
        role: "memcached",
        port: 11211,
        drivers: "pymemcache pylibmc memjs gomemcache spymemcached memcached",
        schemes: "memcached",
        usual: ("MEMCACHED_SERVERS", "ADDRESS"),
    },
    Kind {
        system: "kafka",
        role: "kafka",
        port: 9092,
        drivers: "kafka kafkajs aiokafka sarama",
        schemes: "kafka",
        usual: ("KAFKA_BROKERS", "ADDRESS"),
    },
];
const MANIFESTS: [&str; 9] = [
    "pyproject.toml",
    "setup.py",
    "setup.cfg",
    "Pipfile",
    "go.mod",
    "pom.xml",
    "build.gradle",
    "build.gradle.kts",
    "libs.versions.toml",
];
const SETTINGS: [&str; 8] = [".yml", ".yaml", ".properties", ".toml", ".ini", ".cfg", ".conf", "Makefile"];
const SOURCES: [&str; 8] = [".py", ".js", ".mjs", ".cjs", ".ts", ".go", ".java", ".kt"];
/// The most users, databases and variables of a server.
const NAMES_MAX: usize = 8;

/// A server that the project uses, as its files describe it.
pub(super) struct Server {
    kind: &'static Kind,
    /// Its port on localhost.
    port: u16,
    users: BTreeSet<String>,
    databases: BTreeSet<String>,
    pub variables: BTreeMap<String, String>,
}

/// The words in the project's lists of dependencies.
pub(super) fn dependencies(files: &Files) -> BTreeSet<String> {
    let mut text = String::new();
    for path in files.paths.iter().filter(|path| !is_aside(path)) {
        let name = file_name(path);
        if name == "package.json" {
            let manifest: serde_json::Value = serde_json::from_str(&files.text(path)).unwrap_or_default();
            text.extend(
                ["dependencies", "devDependencies", "peerDependencies"]
                    .map(|key| format!("{}\n", manifest[key])),
            );
        } else if MANIFESTS.contains(&name) || path.contains("requirements") && name.ends_with(".txt") {
            text += &(files.text(path) + "\n");
        }
    }
    let is_direct = |line: &&str| {
        !line.trim_start().starts_with(['#', '/'])
            && !["// indirect", "description", "keywords"].iter().any(|it| line.contains(it))
    };
    text.lines()
        .filter(is_direct)
        .flat_map(|line| line.split(|c: char| !c.is_alphanumeric()))
        .map(str::to_lowercase)
        .collect()
}

fn main_database(all: &BTreeSet<String>) -> Option<&str> {
    all.iter().take(NAMES_MAX).min_by_key(|it| !it.contains("test")).map(String::as_str)
}

fn is_aside(path: &str) -> bool {
    path.starts_with("squall")
        || ["example", "doc/", "docs/", "bench"].iter().any(|start| path.starts_with(start))
}

impl Server {
    pub fn all_in(files: &Files) -> anyhow::Result<Vec<Server>> {
        let words = dependencies(files);
        let used = KINDS.iter().filter(|kind| kind.drivers.split(' ').any(|driver| words.contains(driver)));
        used.map(|kind| Server::read(kind, files)).collect()
    }

    fn read(kind: &'static Kind, files: &Files) -> anyhow::Result<Server> {
        // A host with a dot is somebody's real server, unless it is this machine.
        let url = Regex::new(&format!(
            r#"(?:\b(?<variable>[A-Z][A-Z0-9_]+)\s*[?:]?[=:]\s*["']?)?(?<scheme>(?:jdbc:)?(?:{})(?:\+\w+)?)://(?:(?<user>[\w-]*)(?::\S*)?@)?(?<host>127\.0\.0\.1|[\w-]+)(?::(?<port>\d+))?(?:/(?<database>[\w-]*))?(?<end>\?sslmode=disable|[?\s"'`]|$)"#,
            kind.schemes
        ))?;
        let published = Regex::new(&format!(r#"(?m)^ *- *["']?(?:[\d.]+:)?([1-9]\d*):{}\b"#, kind.port))?;
        let named = Regex::new(
            r#"(?m)(?:POSTGRES_(?:DB|(USER))|PG(?:DATABASE|(USER))|MYSQL_DATABASE|datasource\.(username))\s*[=:] *["']?(?<name>\w[\w-]*)["']?\s*$"#,
        )?;
        let (mut users, mut databases, mut variables, mut port) =
            (BTreeSet::new(), BTreeSet::new(), BTreeMap::new(), None);
        // What tests say comes before the settings for development.
        let mut paths = Vec::from_iter(files.paths.iter().filter(|path| !is_aside(path)));
        paths.sort_by_key(|path| !path.contains("test"));
        for path in paths {
            let is_setting = SETTINGS.iter().any(|end| path.ends_with(end))
                || file_name(path).starts_with(".env")
                || path.ends_with("conftest.py");
            if !(is_setting || path.contains("test") && SOURCES.iter().any(|end| path.ends_with(end))) {
                continue;
            }
            let text = files.text(path);
            for found in
                text.lines().filter(|line| line.contains("://")).filter_map(|line| url.captures(line))
            {
                let part = |name| found.name(name).map(|it| it.as_str()).filter(|it| !it.is_empty());
                let user = part("user").filter(|_| kind.has_tables());
                users.extend(user.map(str::to_owned));
                databases.extend(part("database").map(str::to_owned));
                // Tests also have made-up addresses.
                if is_setting && ["localhost", "127.0.0.1"].contains(&&found["host"]) {
                    port.get_or_insert(
                        part("port").and_then(|it| it.parse().ok()).filter(|it| *it > 0).unwrap_or(kind.port),
                    );
                }
                if let Some(variable) = part("variable").filter(|_| is_setting && variables.len() < NAMES_MAX)
                {
                    let user = user.map(|user| format!("{user}@")).unwrap_or_default();
                    let (database, query) = (
                        part("database").unwrap_or_default(),
                        part("end").filter(|it| it.len() > 1).unwrap_or_default(),
                    );
                    variables
                        .entry(variable.to_owned())
                        .or_insert(format!("{}://{user}ADDRESS/{database}{query}", &found["scheme"]));
                }
            }
            let mapped = published.captures(&text).filter(|_| is_setting);
            port = port.or(mapped.and_then(|it| it[1].parse().ok()));
            for found in named.captures_iter(if is_setting { &text } else { "" }) {
                let is_user = (1..=3).any(|group| found.get(group).is_some());
                if is_user { &mut users } else { &mut databases }.insert(found["name"].to_owned());
            }
        }
        let port = port.unwrap_or(kind.port);
        if variables.is_empty() {
            let database = main_database(&databases).unwrap_or(kind.role);
            variables.insert(kind.usual.0.to_owned(), kind.usual.1.replace("NAME", database));
            variables
                .extend((kind.system == POSTGRESQL).then(|| ("PGDATABASE".to_owned(), database.to_owned())));
        }
        variables
            .values_mut()
            .for_each(|value| *value = value.replace("ADDRESS", &format!("localhost:{port}")));
        if kind.system == POSTGRESQL {
            let own = [
                ("PGHOST", "localhost".to_owned()),
                ("PGPORT", port.to_string()),
                ("PGUSER", "postgres".to_owned()),
            ];
            variables.extend(own.map(|(name, value)| (name.to_owned(), value)));
        }
        Ok(Server { kind, port, users, databases, variables })
    }

    pub fn system(&self) -> &str {
        self.kind.system
    }

    /// The entry under `roles`.
    pub fn role(&self, is_for_clients: bool) -> String {
        let Kind { system, role, .. } = self.kind;
        let mut text = format!(
            "  {role}:\n    system: {system}\n    publish: {{client: {}}}   # on localhost\n",
            self.port
        );
        text += if is_for_clients { "    clients: true\n" } else { "" };
        let is_new = |name: &&String| {
            !["postgres", "template0", "template1", "public", "mysql"].contains(&name.as_str())
                && !name.starts_with("pg_")
        };
        let [users, databases] =
            [&self.users, &self.databases].map(|all| all.iter().filter(is_new).take(NAMES_MAX));
        let mut jobs = Vec::new();
        if *system == POSTGRESQL {
            text.extend(postgresql_bin().map(|bin| format!("    options: {{bin: {bin}}}\n")));
            jobs.extend(
                users.map(|user| format!("createuser -h {{address}} -U postgres --superuser -- {user}")),
            );
            jobs.extend(databases.map(|name| format!("createdb -h {{address}} -U postgres -- {name}")));
        } else if self.kind.has_tables() {
            jobs.extend(
                databases
                    .map(|name| format!("mariadb-admin --no-defaults -h {{address}} -u root create {name}")),
            );
        }
        text += if jobs.is_empty() { "" } else { "    jobs:\n" };
        for job in jobs {
            let _ = writeln!(text, "      - command: {job}");
        }
        text
    }

    /// The command that loads the project's `schema.sql`.
    pub fn migration(&self, files: &Files) -> Option<String> {
        let file = ["schema.sql", "db/schema.sql", "sql/schema.sql", "db/structure.sql"]
            .into_iter()
            .find(|it| files.has(it))?;
        let database = main_database(&self.databases).unwrap_or("postgres");
        (self.kind.system == POSTGRESQL).then(|| format!("psql -v ON_ERROR_STOP=1 -d {database} -f {file}"))
    }
}

impl Kind {
    fn has_tables(&self) -> bool {
        self.usual.0 == "DATABASE_URL"
    }
}

/// The programs of the latest PostgreSQL that Debian's or Ubuntu's packages have installed.
fn postgresql_bin() -> Option<String> {
    const FOLDER: &str = "/usr/lib/postgresql";
    let servers =
        std::fs::read_dir(FOLDER).ok()?.flatten().filter(|it| it.path().join("bin/postgres").exists());
    let latest = servers.filter_map(|it| it.file_name().to_str()?.parse::<u32>().ok()).max()?;
    Some(format!("{FOLDER}/{latest}/bin"))
}
