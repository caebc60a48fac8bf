//! Runs the library in a child process, because much of it depends on the environment.

use std::ffi::OsStr;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use squall_image::{Build, Cache, Error, Image, Pull, Source};
use tempfile::TempDir;

/// In the child: prints the image's root, or the error. Progress goes to the standard error.
pub fn serve_if_asked() -> Option<ExitCode> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let progress = |line: &str| {
        eprintln!("{line}");
        if std::env::var("ABORT_AT").is_ok_and(|text| line.contains(&text)) {
            std::process::exit(9);
        }
    };
    let cache = || Cache::open(&Cache::default_dir()).unwrap();
    let obtain = |text, pull| cache().obtain(&Source::parse(text, Path::new(""))?, pull, &progress);
    let result: Result<Image, Error> = match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["--local", text] => obtain(text, Pull::Never),
        ["--pull", text] => obtain(text, Pull::Missing),
        ["--pull-always", text] => obtain(text, Pull::Always),
        ["--build", tag] => {
            let build = Build {
                context: "my app".into(),
                dockerfile: std::env::var_os("DOCKERFILE").map(PathBuf::from),
                dockerfile_inline: std::env::var("INLINE").ok(),
                args: vec![("NAME".into(), "it's $HOME".into())],
                target: Some("wanted".into()),
                tag: tag.into(),
            };
            cache().build(&build, &progress)
        }
        _ => return None,
    };
    match &result {
        Ok(image) => print!("{}", image.root().display()),
        Err(error) => print!("{error}"),
    }
    Some(ExitCode::from(u8::from(result.is_err())))
}

/// A home folder with an empty cache, no logins and no engine.
pub struct Home {
    dir: TempDir,
    variables: Vec<(String, std::ffi::OsString)>,
}

pub struct Outcome {
    succeeded: bool,
    output: String,
    pub progress: String,
}

impl Home {
    pub fn new() -> Self {
        let mut home = Home { dir: tempfile::tempdir().unwrap(), variables: Vec::new() };
        let path = format!("{}:{}", home.path("bin").display(), std::env::var("PATH").unwrap());
        home.set("PATH", path).set("SQUALL_IMAGE_ENGINE", "none");
        for name in ["HOME", "XDG_RUNTIME_DIR"] {
            home.set(name, home.path(""));
        }
        home
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    pub fn set(&mut self, name: &str, value: impl AsRef<OsStr>) -> &mut Self {
        self.variables.push((name.into(), value.as_ref().into()));
        self
    }

    pub fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        fs::write(self.path(name), content).unwrap();
    }

    /// Puts a shell script first on the `PATH`.
    pub fn install(&self, program: &str, script: &str) {
        let name = format!("bin/{program}");
        self.write(&name, format!("#!/bin/sh\n{script}"));
        fs::set_permissions(self.path(&name), fs::Permissions::from_mode(0o755)).unwrap();
    }

    pub fn command(&self, program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new(program);
        command.env_clear().envs(self.variables.iter().cloned()).current_dir(self.dir.path());
        command
    }

    /// Runs a command line that must succeed, and returns its output.
    pub fn shell(&self, line: &str) -> String {
        let output = self.command("sh").args(["-ec", line]).output().unwrap();
        assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }

    pub fn run(&self, how: &str, image: &str) -> Outcome {
        Outcome::of(self.command(std::env::current_exe().unwrap()).args([how, image]))
    }

    pub fn local(&self, image: &str) -> Outcome {
        self.run("--local", image)
    }

    /// How many entries a part of the cache has.
    pub fn cached(&self, part: &str) -> usize {
        fs::read_dir(self.path(".cache/squall/images").join(part)).unwrap().count()
    }

    /// Obtains a layout or an archive in this process.
    pub fn obtain(&self, text: &str) -> Result<Image, Error> {
        self.cache().obtain(&Source::parse(text, self.dir.path())?, Pull::Never, &|_| {})
    }

    pub fn cache(&self) -> Cache {
        Cache::open(&self.path(".cache/squall/images")).unwrap()
    }
}

impl Outcome {
    pub fn of(command: &mut Command) -> Self {
        let output = command.output().unwrap();
        let text = |bytes| String::from_utf8(bytes).unwrap();
        Outcome {
            succeeded: output.status.success(),
            output: text(output.stdout),
            progress: text(output.stderr),
        }
    }

    #[track_caller]
    pub fn root(&self) -> &Path {
        assert!(self.succeeded, "{}\n{}", self.output, self.progress);
        Path::new(&self.output)
    }

    /// The content of the image's file `/name`.
    #[track_caller]
    pub fn name(&self) -> String {
        fs::read_to_string(self.root().join("name")).unwrap()
    }

    /// Asserts an error with this text in it, and returns the whole.
    #[track_caller]
    pub fn fails_with(&self, text: &str) -> &str {
        assert!(
            !self.succeeded && self.output.contains(text),
            "no {text:?} in: {}\n{}",
            self.output,
            self.progress
        );
        &self.output
    }
}
