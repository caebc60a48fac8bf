//! The user's Docker, Podman or Buildah, through their command lines.

use std::fmt::{self, Display};
use std::io::Read;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use crate::digest::Digest;
use crate::error::{Context, Result, bail};
use crate::store::Store;
use crate::{Cache, Image, Progress};

const VARIABLE: &str = "SQUALL_IMAGE_ENGINE";

/// A client whose daemon does not answer a simple question within this time counts as absent.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Engine {
    Docker,
    Podman,
    Buildah,
}

impl Engine {
    /// The engines to try, in order. They need not be installed.
    pub fn allowed() -> Result<Vec<Engine>> {
        let all = [Engine::Docker, Engine::Podman, Engine::Buildah];
        match &*std::env::var_os(VARIABLE).unwrap_or_default().to_string_lossy() {
            "" => Ok(all.into()),
            "none" => Ok(Vec::new()),
            name => match all.into_iter().find(|engine| engine.program() == name) {
                Some(engine) => Ok(vec![engine]),
                None => bail!("{VARIABLE} must be docker, podman, buildah or none, not {name:?}"),
            },
        }
    }

    fn program(self) -> &'static str {
        match self {
            Engine::Docker => "docker",
            Engine::Podman => "podman",
            Engine::Buildah => "buildah",
        }
    }

    pub fn command(self) -> Command {
        let mut command = Command::new(self.program());
        command.stdin(Stdio::null());
        command
    }

    /// Whether it is installed and reaches its daemon or storage.
    pub fn works(self) -> bool {
        self.ask(&[if self == Engine::Buildah { "info" } else { "version" }]).is_some()
    }

    pub fn build_flags(self) -> &'static [&'static str] {
        match self {
            // Some drivers of Buildx keep the result to themselves without this flag, which the old builder refuses.
            Engine::Docker => {
                let old = std::env::var_os("DOCKER_BUILDKIT").is_some_and(|value| value == "0");
                if !old && self.ask(&["buildx", "version"]).is_some() { &["--load"] } else { &[] }
            }
            // The default format, OCI, would drop HEALTHCHECK.
            Engine::Podman | Engine::Buildah => &["--format", "docker", "--layers"],
        }
    }

    /// The engine's image of this name, if it has one. It is exported only if its id is new to the cache.
    pub fn take(self, cache: &Cache, name: &str, progress: Progress) -> Result<Option<Image>> {
        let Some(id) = self.id(name) else { return Ok(None) };
        // The id is the image's digest, except in Docker's containerd store.
        let subject = format!("engine {id}");
        if let Some(image) = cache.find(&id)?.or(cache.recall(&subject)?) {
            return Ok(Some(image));
        }
        progress(&format!("taking {name} from {self}"));
        let unpack = || {
            let store = self.export(cache, &id)?;
            let listed = store.list()?;
            let Some(first) = listed.first() else { bail!("it wrote no image") };
            cache.admit(&store, &store.parts(&first.content)?, name, progress)
        };
        cache.remember(&subject, unpack().context(|| format!("from {self}"))?).map(Some)
    }

    fn id(self, name: &str) -> Option<Digest> {
        let answer = match self {
            Engine::Docker | Engine::Podman => self.ask(&["image", "inspect", "--format", "{{.Id}}", name]),
            Engine::Buildah => {
                self.ask(&["inspect", "--type", "image", "--format", "{{.FromImageID}}", name])
            }
        }?;
        Digest::from_hex(answer.trim().trim_start_matches("sha256:"))
    }

    fn export(self, cache: &Cache, id: &Digest) -> Result<Store> {
        let arguments = match self {
            Engine::Docker | Engine::Podman => vec!["save", id.hex()],
            Engine::Buildah => vec!["push", "--quiet", id.hex(), "docker-archive:/dev/stdout"],
        };
        let line = format!("`{self} {}`", arguments.join(" "));
        let failed = || format!("cannot run {line}");
        let file = cache.scratch_file()?;
        let output = self
            .command()
            .args(&arguments)
            .stdout(file.try_clone().context(failed)?)
            .output()
            .context(failed)?;
        if !output.status.success() {
            bail!("{line} failed ({}): {}", output.status, String::from_utf8_lossy(&output.stderr).trim());
        }
        Store::in_archive(file)
    }

    /// The output of a command that succeeds in time. It must be short enough to wait in a pipe.
    fn ask(self, arguments: &[&str]) -> Option<String> {
        let mut child =
            self.command().args(arguments).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().ok()?;
        let started = Instant::now();
        while matches!(child.try_wait(), Ok(None)) {
            if started.elapsed() > ANSWER_TIMEOUT {
                // It may have exited just now.
                let _ = child.kill();
                break;
            }
            std::thread::sleep(Duration::from_millis(2));
        }
        child.wait().ok().filter(|status| status.success())?;
        let mut answer = String::new();
        child.stdout.take()?.read_to_string(&mut answer).ok()?;
        Some(answer)
    }
}

impl Display for Engine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.program())
    }
}
