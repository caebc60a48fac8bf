//! The environment in which test runners work as they do in the user's terminal.
//!
//! A command has a `HOME` of its own, and none of the user's variables, which may be secret. So the variables of the
//! project's toolchains are passed on by name, and name the caches that the toolchain would find in the user's home.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

struct Toolchain {
    /// It is in use if a command has one of these words, or the project one of these files.
    programs: &'static str,
    files: &'static str,
    /// The variables that are passed on.
    variables: &'static str,
    /// More of them, each with its default below the user's home.
    folders: &'static [(&'static str, &'static str)],
}

const GO: Toolchain = Toolchain {
    programs: "go gotestsum ginkgo",
    files: "go.mod go.work",
    variables: "GOROOT GOMODCACHE GOFLAGS GOTOOLCHAIN GOWORK GOEXPERIMENT GODEBUG GOPROXY GOPRIVATE GONOSUMDB GOSUMDB \
                CGO_ENABLED CGO_CFLAGS CGO_LDFLAGS CC CXX PKG_CONFIG_PATH",
    folders: &[("GOPATH", "go"), ("GOCACHE", ".cache/go-build"), ("GOENV", ".config/go/env")],
};
const OTHERS: [Toolchain; 4] = [
    Toolchain {
        programs: "pytest py.test unittest tox nox uv poetry",
        files: "pyproject.toml setup.py setup.cfg pytest.ini tox.ini conftest.py requirements.txt",
        variables: "VIRTUAL_ENV CONDA_PREFIX PYTHONPATH PYTHONHOME PYENV_VERSION PYTEST_ADDOPTS PYTEST_PLUGINS \
                    DJANGO_SETTINGS_MODULE",
        folders: &[
            ("PYTHONUSERBASE", ".local"),
            ("PYENV_ROOT", ".pyenv"),
            ("UV_CACHE_DIR", ".cache/uv"),
            ("POETRY_CACHE_DIR", ".cache/pypoetry"),
        ],
    },
    Toolchain {
        programs: "npm npx yarn pnpm",
        files: "package.json",
        variables: "NODE_OPTIONS NODE_PATH NODE_ENV NODE_EXTRA_CA_CERTS NVM_DIR PNPM_HOME",
        folders: &[
            ("npm_config_cache", ".npm"),
            ("VOLTA_HOME", ".volta"),
            ("COREPACK_HOME", ".cache/node/corepack"),
            ("PLAYWRIGHT_BROWSERS_PATH", ".cache/ms-playwright"),
        ],
    },
    Toolchain {
        programs: "cargo",
        files: "Cargo.toml",
        variables: "RUSTUP_TOOLCHAIN RUSTFLAGS CARGO_TARGET_DIR",
        folders: &[("CARGO_HOME", ".cargo"), ("RUSTUP_HOME", ".rustup")],
    },
    Toolchain {
        programs: "mvn mvnw gradle gradlew",
        files: "pom.xml build.gradle build.gradle.kts settings.gradle settings.gradle.kts",
        variables: "JAVA_HOME MAVEN_OPTS MAVEN_ARGS MAVEN_USER_HOME GRADLE_OPTS",
        // `harness/reporters/prepare.sh` finds Maven's files there.
        folders: &[("GRADLE_USER_HOME", ".gradle"), ("SQUALL_USER_HOME", "")],
    },
];
/// What every toolchain may need: libraries, and the managers of versions.
const SHARED: Toolchain = Toolchain {
    programs: "",
    files: "",
    variables: "LD_LIBRARY_PATH",
    folders: &[("ASDF_DATA_DIR", ".asdf"), ("MISE_DATA_DIR", ".local/share/mise")],
};

/// Flags that make runners name the tests that pass, and never answer from a cache. The user's own follow them, and win.
const FLAGS: [(&str, &str); 2] = [("PYTEST_ADDOPTS", "-rA"), ("GOFLAGS", "-count=1 -test.v=true")];
/// npm would ask a registry for a newer version of itself, and write a log for each execution.
const SETTINGS: [(&str, &str); 2] = [("npm_config_update_notifier", "false"), ("npm_config_logs_max", "0")];

/// Looks up a variable of the user's.
type Variables<'a> = &'a dyn Fn(&str) -> Option<String>;

/// A path that is given relative to the user's home.
fn at_home(path: &str, user: Variables<'_>) -> Option<PathBuf> {
    let moved = [(".cache/", "XDG_CACHE_HOME"), (".config/", "XDG_CONFIG_HOME")];
    let moved =
        moved.iter().find_map(|(start, name)| Some(Path::new(&user(name)?).join(path.strip_prefix(start)?)));
    moved.or_else(|| Some(Path::new(&user("HOME")?).join(path)))
}

/// Whether a command has one of these words.
pub(super) fn names_any(commands: &[String], programs: &str) -> bool {
    let mut words = commands.iter().flat_map(|text| text.split(|c: char| !c.is_alphanumeric() && c != '.'));
    words.any(|word| programs.split_whitespace().any(|program| program == word))
}

impl Toolchain {
    fn is_used(&self, commands: &[String], dir: &Path) -> bool {
        names_any(commands, self.programs)
            || self.files.split_whitespace().any(|file| dir.join(file).exists())
    }

    fn variables(&self, user: Variables<'_>) -> Vec<(String, String)> {
        let existing = |path| Some(at_home(path, user).filter(|it| it.exists())?.to_str()?.to_owned());
        let folders = self.folders.iter().map(|(name, path)| (*name, user(name).or_else(|| existing(path))));
        let all = self.variables.split_whitespace().map(|name| (name, user(name))).chain(folders);
        all.filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
    }
}

/// The variables for these commands of the project in `dir`.
pub(super) fn inherited(commands: &[String], dir: &Path, user: Variables<'_>) -> BTreeMap<String, String> {
    let mut all = BTreeMap::new();
    if GO.is_used(commands, dir) {
        // A variable takes precedence over what `go env -w` has written, so a default must not hide that.
        let file = user("GOENV").map(PathBuf::from).or_else(|| at_home(".config/go/env", user));
        let written = file.and_then(|file| std::fs::read_to_string(file).ok()).unwrap_or_default();
        let in_file = |name: &str| {
            written.lines().find_map(|line| Some(line.strip_prefix(name)?.strip_prefix('=')?.to_owned()))
        };
        all.extend(GO.variables(&|name| user(name).or_else(|| in_file(name))));
    }
    all.extend(OTHERS.iter().filter(|it| it.is_used(commands, dir)).flat_map(|it| it.variables(user)));
    if !all.is_empty() {
        all.extend(SHARED.variables(user));
    }
    all
}

/// Adds what runners need under squall to a command's variables. `below` are those of its image.
pub(super) fn adapt(env: &mut BTreeMap<String, String>, below: Option<&BTreeMap<String, String>>) {
    let own =
        |env: &BTreeMap<String, String>, name: &str| env.get(name).or_else(|| below?.get(name)).cloned();
    for (name, flags) in FLAGS {
        let value = own(env, name).map_or_else(|| flags.to_owned(), |own| format!("{flags} {own}"));
        env.insert(name.to_owned(), value);
    }
    for (name, value) in SETTINGS {
        env.insert(name.to_owned(), own(env, name).unwrap_or_else(|| value.to_owned()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_variables_and_existing_caches_of_the_toolchain_in_use_are_passed_on() {
        let home = tempfile::tempdir().unwrap();
        for folder in ["go", ".cache/go-build", ".config/go", ".npm"] {
            std::fs::create_dir_all(home.path().join(folder)).unwrap();
        }
        std::fs::write(home.path().join(".config/go/env"), "GOCACHE=/fast\nGOFLAGS=-mod=vendor\n").unwrap();
        let path = home.path().to_str().unwrap();
        let set = [("HOME", path), ("CGO_ENABLED", "0"), ("NODE_ENV", "test"), ("GOOGLE_TOKEN", "secret")];
        let user =
            |name: &str| set.iter().find(|(its, _)| *its == name).map(|(_, value)| (*value).to_owned());
        let of = |command: &str| inherited(&[command.to_owned()], home.path(), &user);
        assert_eq!(of("./audit.sh main.go"), BTreeMap::new());
        let mut env = of("cd api && go test ./...");
        adapt(&mut env, None);
        let shown =
            Vec::from_iter(env.iter().map(|(name, value)| format!("{name}={}", value.replace(path, "~"))));
        let expected = [
            "CGO_ENABLED=0",
            "GOCACHE=/fast",
            "GOENV=~/.config/go/env",
            "GOFLAGS=-count=1 -test.v=true -mod=vendor",
            "GOPATH=~/go",
        ];
        assert_eq!(shown[..5], expected);
        std::fs::write(home.path().join("package.json"), "{}").unwrap();
        assert_eq!(Vec::from_iter(of("make check").into_keys()), ["NODE_ENV", "npm_config_cache"]);
    }
}
