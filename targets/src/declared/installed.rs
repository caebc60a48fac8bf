//! What a part of a system needs on this machine, and how to install what is missing.

use std::path::PathBuf;
use std::time::Duration;

use squall_cluster::internal::confinement::confined;
use squall_engine::Error;

use super::definition::{AS_NOBODY, CommandOf};
use super::excerpt::one_line;
use super::part::Part;
use crate::external::temporary_paths;
use crate::on_path::find_on_path;

impl Part {
    /// Fails if a program or folder that the part needs is not on this machine.
    pub(super) fn check_installed(&self) -> Result<(), Error> {
        let d = &self.definition;
        if let Some(root) = d.root.as_ref().filter(|r| !r.is_dir()) {
            return Err(Error::Missing(format!(
                "the root directory {} does not exist{}",
                root.display(),
                self.how_to_install()
            )));
        }
        let missing = self.executables().into_iter().find(|e| !is_there(e, &d.dir));
        missing.map_or(Ok(()), |what| Err(self.missing(&what)))
    }

    /// Asks for the version, if the part says how.
    pub(super) async fn version(&self) -> Result<Option<String>, Error> {
        if let Some(built_in) = &self.built_in {
            return built_in.target.prepare().await.map(Some);
        }
        let d = &self.definition;
        let Some(version) = &d.version else { return Ok(None) };
        let argv = version.argv(&self.common());
        let (shown, argv) = (argv.join(" "), confined(argv));
        let output = tokio::process::Command::new(&argv[0])
            .args(&argv[1..])
            .current_dir(&d.dir)
            // This command runs on the host, so it must not leave bytecode next to the user's modules.
            .env("PYTHONDONTWRITEBYTECODE", "1")
            .stdin(std::process::Stdio::null())
            .kill_on_drop(true)
            .output();
        // A JVM with hundreds of libraries can take over 10 s to start on a busy machine.
        let output = tokio::time::timeout(Duration::from_secs(60), output)
            .await
            .map_err(|_| Error::Missing(format!("`{shown}` did not print a version within 60 s")))?
            .map_err(|e| Error::Missing(format!("cannot run the version command `{shown}`: {e}")))?;
        let text = [output.stdout, output.stderr].concat();
        let text = String::from_utf8_lossy(&text);
        let line = text.lines().find(|l| !l.trim().is_empty()).filter(|_| output.status.success());
        let line = line.ok_or_else(|| {
            let (said, how) = (one_line(&text), self.how_to_install());
            let status = output.status;
            Error::Missing(format!(
                "`{shown}` did not print a version and exit with 0 ({status}): {said}{how}"
            ))
        })?;
        Ok(Some(one_line(line)))
    }

    /// Fails if the client's executable is not on this machine.
    pub(super) fn check_client(&self) -> Result<(), Error> {
        let d = &self.definition;
        let client = match &d.client.command {
            CommandOf::Arguments(argv) => argv.first().map(|a| a.render(&self.common())),
            CommandOf::Shell(_) => None,
        };
        client.filter(|c| !is_there(c, &d.dir)).map_or(Ok(()), |what| Err(self.missing(&what)))
    }

    /// The paths of this machine that its programs need.
    pub(super) fn uses(&self) -> Vec<PathBuf> {
        let d = &self.definition;
        let named = self.executables().into_iter().chain(self.named_files());
        let paths = named.filter(|e| e.contains('/')).map(|e| d.dir.join(e));
        let built_in = self.built_in.iter().flat_map(|built_in| built_in.target.uses());
        let all = [d.dir.clone()].into_iter().chain(d.root.clone()).chain(paths).chain(built_in);
        all.filter(|p| p.exists()).collect()
    }

    /// The end of an error about something that is not installed.
    pub(super) fn how_to_install(&self) -> String {
        match (&self.install, &self.definition.package) {
            (Some(install), _) => format!("; to install it:\n{}", install.render(&self.common()).trim_end()),
            (None, Some(package)) => format!("; on Debian and Ubuntu: apt-get install {package}"),
            (None, None) => String::new(),
        }
    }

    fn missing(&self, what: &str) -> Error {
        let how = self.how_to_install();
        let place = if what.contains('/') { "does not exist" } else { "is not on the PATH" };
        Error::Missing(format!("`{what}`, which the target `{}` needs, {place}{how}", self.definition.name))
    }

    /// Paths under the host's temporary directories that appear in commands or environment variables. Nodes
    /// have private versions of these directories.
    fn named_files(&self) -> Vec<String> {
        let d = &self.definition;
        let common = self.common();
        let mut texts: Vec<String> = d.commands().flat_map(|c| c.argv(&common)).collect();
        let envs = d.programs.iter().map(|p| &p.env).chain([&d.client.env]);
        texts.extend(envs.flat_map(|env| env.values().map(|value| value.render(&common))));
        texts.extend(self.test.iter().flat_map(|test| test.texts(&common)));
        texts.iter().flat_map(|text| temporary_paths(text)).map(str::to_owned).collect()
    }

    /// The required executables, as far as they can be determined without a node.
    fn executables(&self) -> Vec<String> {
        let d = &self.definition;
        let common = self.common();
        let first = |command: &CommandOf| match command {
            CommandOf::Arguments(argv) => argv.first().map(|a| a.render(&common)),
            CommandOf::Shell(_) => None,
        };
        let mut all: Vec<String> = d.requires.iter().map(|r| r.render(&common)).collect();
        all.extend(d.commands().filter(|_| self.image.is_none()).filter_map(first));
        all.extend(d.unprivileged.then(|| AS_NOBODY[0].to_owned()));
        all
    }
}

fn is_there(what: &str, dir: &std::path::Path) -> bool {
    if what.contains('/') {
        return dir.join(what).exists();
    }
    find_on_path(what).is_some()
}
