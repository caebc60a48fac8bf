//! Recognizes a project's test runners and migrations by their files.

use serde_json::Value as Json;

use super::project::Files;

#[derive(Clone, Debug, PartialEq)]
pub(super) enum Language {
    /// With the project's interpreter.
    Python(String),
    JavaScript,
    Go,
    Java,
}

/// A way to run a project's tests.
#[derive(Debug, PartialEq)]
pub(super) struct Runner {
    pub language: Language,
    /// As people type it.
    pub command: String,
    /// The command that prepares a fresh checkout for it.
    pub install: String,
    /// The command that creates the database's tables, unless the tests do that.
    pub migration: Option<String>,
}

impl Runner {
    pub fn all_in(files: &Files) -> Vec<Runner> {
        [python(files), node(files), go(files), java(files)].into_iter().flatten().collect()
    }

    /// What to do first, if its dependencies are evidently not there. Nodes cannot download them.
    pub fn missing(&self, files: &Files) -> Option<String> {
        let lacks = |folder| !files.dir.join(folder).exists();
        let is_missing = match self.language {
            Language::JavaScript => {
                manifest(files).is_some_and(|it| has_dependencies(&it)) && lacks("node_modules")
            }
            Language::Java => lacks("target") && lacks("build"),
            Language::Python(_) | Language::Go => false,
        };
        is_missing.then(|| self.install.clone())
    }
}

fn python(files: &Files) -> Option<Runner> {
    let is_test =
        |name: &str| name.ends_with("_test.py") || name.starts_with("test_") && name.ends_with(".py");
    let venv = [".venv", "venv"].into_iter().find(|it| files.has(&format!("{it}/bin/python")));
    let tool = |name: &str| venv.map_or_else(|| name.to_owned(), |venv| format!("{venv}/bin/{name}"));
    let python = tool("python3");
    let lists = ["requirements.txt", "requirements-dev.txt", "requirements-test.txt"];
    let names_pytest = files.any(|name| ["conftest.py", "pytest.ini"].contains(&name))
        || ["pyproject.toml", "setup.cfg", "tox.ini"]
            .iter()
            .chain(&lists)
            .any(|it| files.text(it).contains("pytest"));
    let command = if files.has("runtests.py") && !names_pytest {
        format!("{python} runtests.py")
    } else if files.has("manage.py") && !names_pytest {
        format!("{python} manage.py test --noinput")
    } else if !files.any(is_test) && !names_pytest {
        return None;
    } else if venv.is_some() && !names_pytest && !files.has(&tool("pytest")) {
        format!("{python} -m unittest")
    } else {
        tool("pytest")
    };
    let mut wanted =
        Vec::from_iter(lists.iter().filter(|name| files.has(name)).map(|name| format!("-r {name}")));
    wanted.extend(
        (wanted.is_empty() && (files.has("setup.py") || files.text("pyproject.toml").contains("[project]")))
            .then(|| ".".to_owned()),
    );
    wanted.push("pytest".to_owned());
    let create = venv.map(|venv| format!("python3 -m venv {venv} && ")).unwrap_or_default();
    Some(Runner {
        command,
        install: format!("{create}{} install {}", tool("pip"), wanted.join(" ")),
        migration: files.has("alembic.ini").then(|| format!("{} upgrade head", tool("alembic"))),
        language: Language::Python(python),
    })
}

fn manifest(files: &Files) -> Option<Json> {
    serde_json::from_str(&files.text("package.json")).ok()
}

fn has_dependencies(manifest: &Json) -> bool {
    ["dependencies", "devDependencies"]
        .iter()
        .any(|key| manifest[key].as_object().is_some_and(|it| !it.is_empty()))
}

fn node(files: &Files) -> Option<Runner> {
    let manifest = manifest(files)?;
    let scripts = manifest["scripts"].as_object()?;
    // `npm init` writes a script that only complains.
    let test = scripts.get("test")?.as_str().filter(|script| !script.contains("no test specified"))?;
    let starts_runner = |script: &str| {
        script.split(' ').any(|word| ["jest", "vitest", "mocha", "--test", "tape", "ava"].contains(&word))
    };
    let is_plain = |name: &str| name.chars().all(|c| c.is_ascii_alphanumeric() || ":-_".contains(c));
    let parts = scripts.iter().filter(|(name, script)| {
        name.starts_with("test:")
            && is_plain(name)
            && !name.contains("watch")
            && script.as_str().is_some_and(starts_runner)
    });
    // A script that only calls others usually runs the linters too.
    let command = match &Vec::from_iter(parts)[..] {
        [(only, _)] if !starts_runner(test) && (test.contains("test:*") || test.contains(*only)) => {
            format!("npm run {only}")
        }
        _ => "npm test".to_owned(),
    };
    let locks = [
        ("package-lock.json", "npm ci"),
        ("pnpm-lock.yaml", "npx pnpm install --frozen-lockfile"),
        ("yarn.lock", "yarn install"),
    ];
    let install = locks.iter().find(|(lock, _)| files.has(lock)).map_or("npm install", |(_, how)| how);
    let tools =
        [("prisma/schema.prisma", "npx prisma migrate deploy"), ("knexfile.js", "npx knex migrate:latest")];
    let script = ["db:migrate", "migrate"].into_iter().find(|name| scripts.contains_key(*name));
    let tool = tools.iter().find(|(file, _)| files.has(file)).map(|(_, how)| (*how).to_owned());
    let migration = script.map(|name| format!("npm run {name}")).or(tool);
    Some(Runner { language: Language::JavaScript, command, install: install.to_owned(), migration })
}

fn go(files: &Files) -> Option<Runner> {
    (files.has("go.mod") && files.any(|name| name.ends_with("_test.go"))).then(|| Runner {
        language: Language::Go,
        command: "go test ./...".to_owned(),
        install: "go mod download".to_owned(),
        migration: None,
    })
}

/// Both tools fetch a part of their runners only when tests run, so `install` runs them and ignores that they lack their servers.
fn java(files: &Files) -> Option<Runner> {
    let tool =
        |name: &str| if files.has(&format!("{name}w")) { format!("./{name}w") } else { name.to_owned() };
    let of_gradle = ["build.gradle", "build.gradle.kts", "settings.gradle", "settings.gradle.kts"];
    let (tool, install) = if files.has("pom.xml") {
        (tool("mvn"), "-B test -Dmaven.test.failure.ignore")
    } else if of_gradle.iter().any(|it| files.has(it)) {
        (tool("gradle"), "test --continue || true")
    } else {
        return None;
    };
    files.paths.iter().any(|path| path.contains("src/test/")).then(|| Runner {
        language: Language::Java,
        command: format!("{tool} test"),
        install: format!("{tool} {install}"),
        migration: None,
    })
}
