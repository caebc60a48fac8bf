//! A test and its requirements.

use std::path::PathBuf;
use std::time::Duration;

const DEADLINE: Duration = Duration::from_secs(6 * 60);
const NIGHTLY_DEADLINE: Duration = Duration::from_secs(20 * 60);

/// Returns the reason why a test cannot run on this machine, or `None` if it can.
pub(crate) type Requirement = Box<dyn Fn() -> Option<String> + Send>;

/// A test that fails by panicking.
pub struct Test {
    pub(crate) name: String,
    pub(crate) body: Box<dyn FnOnce() + Send>,
    pub(crate) required: Vec<Requirement>,
    pub(crate) optional: Vec<Requirement>,
    pub(crate) deadline: Duration,
    pub(crate) nightly: bool,
}

impl std::fmt::Debug for Test {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Test").field("name", &self.name).finish_non_exhaustive()
    }
}

impl Test {
    /// The name must be unique in its binary, because the test's process finds it by name.
    pub fn new(name: &str, body: impl FnOnce() + Send + 'static) -> Self {
        Test {
            name: name.to_owned(),
            body: Box::new(body),
            required: Vec::new(),
            optional: Vec::new(),
            deadline: DEADLINE,
            nightly: false,
        }
    }

    /// Ignores the test if `missing` returns a reason, or fails it under `SQUALL_REQUIRE=all`.
    pub fn needs(mut self, missing: impl Fn() -> Option<String> + Send + 'static) -> Self {
        self.required.push(Box::new(missing));
        self
    }

    /// Requires a program, which the Debian package `package` installs.
    pub fn needs_program(self, program: &'static str, package: &'static str) -> Self {
        self.needs(move || missing_program(program, package))
    }

    /// Ignores the test if `missing` returns a reason, even under `SQUALL_REQUIRE=all`.
    pub fn ignored_if(mut self, missing: impl Fn() -> Option<String> + Send + 'static) -> Self {
        self.optional.push(Box::new(missing));
        self
    }

    /// Runs the test only with `--ignored` or `--include-ignored`, and with a longer deadline.
    pub fn nightly(self) -> Self {
        Test { nightly: true, ..self }.deadline(NIGHTLY_DEADLINE)
    }

    /// Replaces the default deadline.
    pub fn deadline(self, deadline: Duration) -> Self {
        Test { deadline, ..self }
    }
}

/// An array of tests that are named after their modules and functions.
#[macro_export]
macro_rules! tests {
    ($($function:path),* $(,)?) => {
        [$($crate::Test::new(concat!(module_path!(), "::", stringify!($function)), $function)),*]
    };
}

/// Looks for a file on the `PATH`, or at an absolute path.
pub fn find_program(program: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).map(|folder| folder.join(program)).find(|file| file.is_file())
}

/// Says how to install a program, if it is missing.
pub fn missing_program(program: &str, package: &str) -> Option<String> {
    find_program(program)
        .is_none()
        .then(|| format!("{program} is not on the PATH (apt-get install {package})"))
}
