//! Builds an image with the user's Docker, Podman or Buildah.

use std::collections::VecDeque;
use std::ffi::OsString;
use std::io::{BufRead, BufReader, Seek, Write};
use std::path::PathBuf;

use squall_secrets::find::is_sensitive;

use crate::digest::Digest;
use crate::engine::Engine;
use crate::error::{Context, Result, bail};
use crate::reference::{Reference, Version};
use crate::{Cache, Image, Progress, files};

/// What to build, as in a compose file's `build`.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Build {
    /// The folder whose files the build may copy.
    pub context: PathBuf,
    /// Relative to `context`. The default is `Dockerfile`.
    pub dockerfile: Option<PathBuf>,
    /// The text of a Dockerfile, instead of `dockerfile`.
    pub dockerfile_inline: Option<String>,
    /// Values for `ARG`.
    pub args: Vec<(String, String)>,
    /// The stage to build.
    pub target: Option<String>,
    /// The name that the image gets.
    pub tag: String,
}

/// How much of a failed build's output the error repeats.
const LAST_LINES: usize = 20;

impl Cache {
    /// Builds an image with the first of Docker, Podman and Buildah that works, and unpacks it. Without one, takes the
    /// image called `build.tag` from `SQUALL_IMAGES`. `progress` receives the builder's output.
    pub fn build(&self, build: &Build, progress: &dyn Fn(&str)) -> Result<Image> {
        let reference = Reference::parse(&build.tag).context(|| format!("invalid image {:?}", build.tag))?;
        self.build_or_find(build, &reference, progress).context(|| format!("image {}", reference.familiar()))
    }

    fn build_or_find(&self, build: &Build, reference: &Reference, progress: Progress) -> Result<Image> {
        if let Version::Digest(_) = reference.version {
            bail!("an image that is built must be named with a tag, not with a digest");
        }
        if build.dockerfile.is_some() && build.dockerfile_inline.is_some() {
            bail!("a build must have `dockerfile` or `dockerfile_inline`, not both");
        }
        let name = reference.familiar();
        let Some(engine) = Engine::allowed()?.into_iter().find(|engine| engine.works()) else {
            return match files::search(self, reference, progress)? {
                Some(image) => Ok(image),
                None => bail!(
                    "it must be built, but there is no Docker, Podman or Buildah to use, and {} does not have it. Run \
                     these commands, the first two on any machine with Docker:\n{}",
                    files::SEARCH_PATH,
                    build.instructions(&name)?
                ),
            };
        };
        // The result is fetched by its tag, which another build must not move in between.
        let waiting = || progress(&format!("waiting for another process to build {name}"));
        let _lock = self.lock(Digest::of(name.as_bytes()).hex(), waiting)?;
        progress(&format!("building {name} with {engine}"));
        self.run_builder(engine, build, &name, progress)?;
        match engine.take(self, &name, progress)? {
            Some(image) => Ok(image),
            None => bail!("`{engine} build` succeeded, but {engine} does not have the image afterwards"),
        }
    }

    fn run_builder(&self, engine: Engine, build: &Build, name: &str, progress: Progress) -> Result<()> {
        if !build.context.is_dir() {
            bail!("the build context {} is not a folder", build.context.display());
        }
        let failed = || format!("cannot run `{engine} build`");
        let mut input = self.scratch_file()?;
        input.write_all(build.dockerfile_inline.as_deref().unwrap_or_default().as_bytes()).context(failed)?;
        input.rewind().context(failed)?;
        let (output, writer) = std::io::pipe().context(failed)?;
        // The command is a temporary, so that its ends of the pipe are closed before the output is read.
        let mut child =
            (engine.command().arg("build").args(engine.build_flags()).args(build.arguments(name)?))
                .envs(
                    build
                        .args
                        .iter()
                        .filter(|(key, value)| is_sensitive(key, value))
                        .map(|(key, value)| (key.as_str(), value.as_str())),
                )
                .stdin(input)
                .stdout(writer.try_clone().context(failed)?)
                .stderr(writer)
                .spawn()
                .context(failed)?;
        let mut last = VecDeque::new();
        for line in BufReader::new(output).split(b'\n').map_while(Result::ok) {
            let line = String::from_utf8_lossy(&line).trim_end().to_owned();
            progress(&line);
            if last.len() == LAST_LINES {
                last.pop_front();
            }
            last.push_back(line);
        }
        let status = child.wait().context(failed)?;
        if !status.success() {
            bail!("`{engine} build` failed ({status}):\n{}", Vec::from(last).join("\n"));
        }
        Ok(())
    }
}

impl Build {
    /// The arguments after `build`, which all three builders understand.
    fn arguments(&self, name: &str) -> Result<Vec<OsString>> {
        let context =
            std::path::absolute(&self.context).context(|| format!("the build context {:?}", self.context))?;
        let mut arguments: Vec<OsString> = vec!["--tag".into(), name.into()];
        if let Some(dockerfile) = &self.dockerfile {
            arguments.extend(["--file".into(), context.join(dockerfile).into()]);
        } else if self.dockerfile_inline.is_some() {
            arguments.extend(["--file".into(), "-".into()]);
        }
        for (key, value) in &self.args {
            // Every user can read a process's arguments. Given only a name, builders take the value from their environment.
            let argument = if is_sensitive(key, value) { key.clone() } else { format!("{key}={value}") };
            arguments.extend(["--build-arg".into(), argument.into()]);
        }
        if let Some(target) = &self.target {
            arguments.extend(["--target".into(), target.into()]);
        }
        arguments.push(context.into());
        Ok(arguments)
    }

    /// Shell commands that build the image and make it available.
    fn instructions(&self, name: &str) -> Result<String> {
        let words: Vec<_> = self.arguments(name)?.iter().map(|word| quote(&word.to_string_lossy())).collect();
        let input = self.dockerfile_inline.as_ref().map(|text| format!("printf %s {} | ", quote(text)));
        let file = format!("{}.tar", name.replace(|c: char| !c.is_ascii_alphanumeric(), "-"));
        Ok(format!(
            "  {}docker build {}\n  docker save --output {file} {}\n  export {variable}=\"$PWD/{file}:${variable}\"",
            input.unwrap_or_default(),
            words.join(" "),
            quote(name),
            variable = files::SEARCH_PATH,
        ))
    }
}

fn quote(word: &str) -> String {
    let plain = !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || "-_./:=@".contains(c));
    if plain { word.to_owned() } else { format!("'{}'", word.replace('\'', r"'\''")) }
}
