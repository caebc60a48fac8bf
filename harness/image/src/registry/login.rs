//! The login that `docker login` or `podman login` stored for a registry.

use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use docker_credential::{CredentialRetrievalError, DockerCredential, get_credential_from_reader};

use crate::reference::{DOCKER_HUB, Reference};

/// Has no `Debug`, so that it cannot be printed by accident.
pub(super) enum Login {
    Found {
        credential: DockerCredential,
        file: PathBuf,
    },
    /// A broken file or helper does not prevent pulling a public image, so it is reported only after a refusal.
    Absent {
        problem: Option<String>,
    },
}

impl Login {
    pub fn find(reference: &Reference) -> Login {
        let mut problem = None;
        for (file, has_repositories) in files() {
            let mut report = |what: String| {
                problem.get_or_insert(format!("{}: {what}", file.display()));
            };
            let text = match std::fs::read_to_string(&file) {
                Ok(text) => text,
                Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::PermissionDenied) => {
                    continue;
                }
                Err(error) => {
                    report(error.to_string());
                    continue;
                }
            };
            for key in keys(reference, has_repositories) {
                match get_credential_from_reader(text.trim_start_matches('\u{feff}').as_bytes(), &key) {
                    Ok(credential) => return Login::Found { credential, file },
                    Err(CredentialRetrievalError::NoCredentialConfigured) => {}
                    // A helper's output may hold a secret, so it is not shown.
                    Err(CredentialRetrievalError::HelperFailure { helper, stdout, .. }) => {
                        if !stdout.contains("credentials not found") {
                            report(format!("`{helper} get` failed"));
                        }
                    }
                    Err(error) => report(error.to_string()),
                }
            }
        }
        Login::Absent { problem }
    }

    /// The value of an `Authorization` header, if the login is a password.
    pub fn basic(&self) -> Option<String> {
        match self {
            Login::Found { credential: DockerCredential::UsernamePassword(user, password), .. } => {
                Some(format!("Basic {}", encode(user, password)))
            }
            _ => None,
        }
    }

    pub fn identity_token(&self) -> Option<&str> {
        match self {
            Login::Found { credential: DockerCredential::IdentityToken(token), .. } => Some(token),
            _ => None,
        }
    }

    /// The texts that no message may contain.
    pub fn secrets(&self) -> Vec<String> {
        match self {
            Login::Found { credential: DockerCredential::UsernamePassword(user, password), .. } => {
                vec![password.clone(), encode(user, password)]
            }
            Login::Found { credential: DockerCredential::IdentityToken(token), .. } => vec![token.clone()],
            Login::Absent { .. } => Vec::new(),
        }
    }

    pub fn describe(&self) -> String {
        match self {
            Login::Found { file, .. } => format!("the login from {} was used", file.display()),
            Login::Absent { problem: Some(problem) } => format!("no login could be read ({problem})"),
            Login::Absent { problem: None } => "no login is stored for it".to_owned(),
        }
    }
}

fn encode(user: &str, password: &str) -> String {
    STANDARD.encode(format!("{user}:{password}"))
}

/// The files in order, and whether each may have logins for single repositories, as Podman's do.
fn files() -> impl Iterator<Item = (PathBuf, bool)> {
    let variable = |name| std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let in_home = |path| Some(std::env::home_dir()?.join(path));
    let runtime = match variable("XDG_RUNTIME_DIR") {
        Some(folder) => folder.join("containers"),
        None => Path::new("/run/containers")
            .join(std::fs::metadata("/proc/self").map_or(0, |own| own.uid()).to_string()),
    };
    let docker = variable("DOCKER_CONFIG").or_else(|| in_home(".docker"));
    let config = variable("XDG_CONFIG_HOME").or_else(|| in_home(".config"));
    [
        (variable("REGISTRY_AUTH_FILE"), true),
        (docker.map(|folder| folder.join("config.json")), false),
        (Some(runtime.join("auth.json")), true),
        (config.map(|folder| folder.join("containers/auth.json")), true),
    ]
    .into_iter()
    .filter_map(|(file, has_repositories)| Some((file?, has_repositories)))
}

/// The keys under which the login may be stored, the most specific first.
fn keys(reference: &Reference, has_repositories: bool) -> Vec<String> {
    let mut keys = Vec::new();
    let mut repository = has_repositories.then_some(&*reference.repository);
    while let Some(path) = repository {
        keys.push(format!("{}/{path}", reference.registry));
        repository = path.rsplit_once('/').map(|(parent, _)| parent);
    }
    if reference.registry == DOCKER_HUB {
        keys.push("https://index.docker.io/v1/".to_owned());
    }
    keys.push(reference.registry.clone());
    keys
}
