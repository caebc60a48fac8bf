//! Reads Compose files into a typed [`Project`]. `docs/compose.md` describes the result for users.
//!
//! The steps are: parse (`yaml`), substitute variables (`variables`), expand short forms and merge (`files`), select
//! the services (`selection`), classify every key (`keys`, `review`), decode (`service`), and check the services
//! against each other (`consistency`). This crate reads files. It writes nothing and runs no program.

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
mod text_file;
mod values;
mod variables;
mod yaml;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

pub use error::{Error, Place, Problem, Source};
use findings::Findings;
pub use project::*;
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
    let Ok(text) = text_file::read(path) else { return false };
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
    first_file(dir, DEFAULT_NAMES)
}

fn first_file(dir: &Path, names: [&str; 4]) -> Option<PathBuf> {
    names.into_iter().map(|name| dir.join(name)).find(|path| path.is_file())
}

/// Reads a Compose file, or the one in a folder. The error lists everything that squall refuses in it.
pub fn load(path: &Path, options: &Options) -> Result<Project, Error> {
    let paths = files_to_merge(path, options)?;
    let dir = text_file::folder_of(&paths[0]);
    let log = variables::Log::default();
    let mut variables = variables::Variables::new(options, &log);
    variables.add_default_file(&dir)?;
    let (name, model) = files::read_project(&paths, &dir, &mut variables)?;

    let mut findings = Findings::default();
    let selection = selection::select(&model, options, &variables)?;
    review::review(&model, &selection, &mut findings);
    let mut services = Vec::new();
    for entry in &selection.active {
        match service::decode(entry, &model, &selection, &variables, &mut findings) {
            Ok(service) => services.push(service),
            Err(problem) => findings.problems.push(problem),
        }
    }
    consistency::check(&services, &model, &selection, &mut findings);

    let (notes, warnings) = findings.finish()?;
    let (variables, files, unset) = log.finish();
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

fn files_to_merge(path: &Path, options: &Options) -> Result<Vec<PathBuf>, Problem> {
    let first = match path.is_dir() {
        true => find_in(path).ok_or_else(|| {
            Problem::new(format!("{} has none of the files {}", path.display(), DEFAULT_NAMES.join(", ")))
        })?,
        false => path.to_owned(),
    };
    let has_default_name = DEFAULT_NAMES.iter().any(|name| first.ends_with(name));
    let automatic = first.parent().filter(|_| has_default_name && options.overrides.is_empty());
    let automatic = automatic.and_then(|dir| first_file(dir, OVERRIDE_NAMES));
    Ok([first].into_iter().chain(automatic).chain(options.overrides.iter().cloned()).collect())
}
