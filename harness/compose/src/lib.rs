//! Reads Compose files into a typed [`Project`]. `docs/compose.md` describes the result for users.
//!
//! The steps are: parse (`yaml`), substitute variables (`variables`), expand short forms and merge (`files`), select
//! the services (`selection`), classify every key (`keys`, `review`), decode (`service`), find the folders that
//! services share (`sharing`), and check the services against each other (`consistency`). This crate reads files. It writes nothing and runs no program.

mod consistency;
mod dotenv;
mod error;
mod files;
mod findings;
mod keys;
mod project;
mod render;
mod review;
mod selection;
mod service;
mod sharing;
mod snapshot;
mod text_file;
mod values;
mod variables;
mod yaml;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

pub use error::{Error, Place, Problem, Source};
use findings::Findings;
pub use project::{
    Build, Condition, Content, Dependency, File, HealthTest, HealthTiming, Healthcheck, Hook, LeftOut, Mount,
    MountSource, Network, Note, Project, PullPolicy, Restart, Service, Variable, Warning,
};
use snapshot::Snapshot;
pub use yaml::{Key, Node, Tree};

/// In the order in which Compose prefers them.
const DEFAULT_NAMES: [&str; 4] = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
const OVERRIDE_NAMES: [&str; 4] = [
    "compose.override.yml",
    "compose.override.yaml",
    "docker-compose.override.yml",
    "docker-compose.override.yaml",
];

/// What Compose takes from its command line and its environment.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// Files that are merged into the first, in order. As with Compose's `-f`, they replace the automatic override.
    pub overrides: Vec<PathBuf>,
    /// The active profiles; `*` stands for all. If there are none, `COMPOSE_PROFILES` names them.
    pub profiles: Vec<String>,
    /// Variables that take precedence over those of the process and of `.env`.
    pub env: BTreeMap<String, String>,
    /// Replaces the environment of the process.
    pub process_env: Option<BTreeMap<String, String>>,
}

/// Whether a file is a Compose file, as opposed to a description of a target.
///
/// A file with a syntax error is judged by its unindented lines, so that the right reader reports the error.
pub fn is_compose_file(path: &Path) -> bool {
    text_file::read(path).is_ok_and(|text| is_compose_text(path, text))
}

fn is_compose_text(path: &Path, text: String) -> bool {
    let source = Source::named(path, text);
    let documents = yaml::parse(&source);
    let has = |name: &str| match &documents {
        Ok(documents) => documents.iter().any(|document| document.child(name).is_some()),
        Err(_) => source.text.lines().any(|line| line.split_once(':').is_some_and(|(key, _)| key == name)),
    };
    ["services", "include"].into_iter().any(has) && !["client", "programs", "roles"].into_iter().any(has)
}

/// The file that Compose would read in a folder. Parent folders are not searched.
pub fn find_in(dir: &Path) -> Option<PathBuf> {
    first_file(dir, DEFAULT_NAMES, &Snapshot::default())
}

fn first_file(dir: &Path, names: [&str; 4], files: &Snapshot) -> Option<PathBuf> {
    names.into_iter().map(|name| dir.join(name)).find(|path| files.is_file(path))
}

/// Reads a Compose file, or the one in a folder. The error lists everything that squall refuses in it.
pub fn load(path: &Path, options: &Options) -> Result<Project, Error> {
    load_logged(path, options, &variables::Log::default())
}

fn load_logged(path: &Path, options: &Options, log: &variables::Log) -> Result<Project, Error> {
    let paths = files_to_merge(path, options, &log.snapshot)?;
    let dir = text_file::folder_of(&paths[0]);
    let mut variables = variables::Variables::new(options, log);
    variables.add_default_file(&dir)?;
    let (name, model) = files::read_project(&paths, &dir, &mut variables)?;
    log.note_replaced(&model);

    let mut findings = Findings::default();
    let selection = selection::select(&model, options, &variables)?;
    review::review(&model, &selection, &mut findings);
    let mut services = Vec::new();
    for entry in &selection.active {
        match service::decode(entry, &name, &model, &selection, &variables, &mut findings) {
            Ok(service) => services.push(service),
            Err(problem) => findings.problems.push(problem),
        }
    }
    sharing::find(&mut services, &model, &selection, &mut findings);
    consistency::check(&services, &selection, &mut findings);

    let (variables, files, unset) = log.finish();
    let (notes, warnings) = findings.finish().map_err(|mut error| {
        // An empty value is a common cause, and its problem does not name the variable.
        error
            .problems
            .extend(unset.iter().map(|it| it.at.complain(format!("{}; that may be the cause", it.text))));
        error.problems.sort_by_key(|it| it.at.as_ref().map(|at| (at.source.name.clone(), at.line)));
        error
    })?;
    Ok(Project {
        name,
        dir,
        files,
        services,
        left_out: selection.left_out,
        variables,
        warnings: unset.into_iter().chain(warnings).collect(),
        notes,
        x_squall: model.get("x-squall").cloned(),
    })
}

fn files_to_merge(path: &Path, options: &Options, files: &Snapshot) -> Result<Vec<PathBuf>, Problem> {
    let first = match path.is_dir() {
        true => find_in(path).ok_or_else(|| {
            Problem::new(format!("{} has none of the files {}", path.display(), DEFAULT_NAMES.join(", ")))
        })?,
        false => path.to_owned(),
    };
    let has_default_name = DEFAULT_NAMES.iter().any(|name| first.ends_with(name));
    let automatic = first.parent().filter(|_| has_default_name && options.overrides.is_empty());
    let automatic = automatic.and_then(|dir| first_file(dir, OVERRIDE_NAMES, files));
    Ok([first].into_iter().chain(automatic).chain(options.overrides.iter().cloned()).collect())
}

/// What squall's other crates need beyond the stable API.
pub mod internal {
    use std::path::Path;
    use std::sync::Arc;

    /// The file that Compose would read in a folder, and the override file that it would merge into that.
    pub fn default_files(dir: &Path) -> Vec<std::path::PathBuf> {
        super::files_to_merge(dir, &super::Options::default(), &Snapshot::default()).unwrap_or_default()
    }

    pub use crate::keys::honoured as honoured_keys;
    pub use crate::snapshot::Snapshot;
    use crate::{Error, Options, Project, variables};

    /// The names and values of the variables that files under `env_file` have set.
    pub type FromEnvFiles = Vec<(String, String)>;

    /// Like [`crate::is_compose_file`], for the file as `files` has it.
    pub fn is_compose_file(path: &Path, files: &Snapshot) -> bool {
        files.text(path).is_ok_and(|text| crate::is_compose_text(path, text))
    }

    /// Like [`crate::load`], for the files as `files` has them.
    pub fn load(
        path: &Path,
        options: &Options,
        files: &Arc<Snapshot>,
    ) -> Result<(Project, FromEnvFiles), Error> {
        let log = variables::Log::reading(files.clone());
        Ok((crate::load_logged(path, options, &log)?, log.from_env_files.take()))
    }
}
