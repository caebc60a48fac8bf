//! Looks up variables, substitutes them in text, and records what was read.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::error::{Place, Problem};
use crate::project::{Variable, Warning};
use crate::snapshot::Snapshot;
use crate::yaml::{MAX_DEPTH, Node, Tree};
use crate::{Options, dotenv, text_file};

/// These limits end files that include each other, or variables that double each other, many times over.
const MAX_READS: usize = 5000;
const MAX_SUBSTITUTED_BYTES: usize = 64 << 20;

/// The inputs that one reading of a project has used.
#[derive(Default)]
pub(crate) struct Log {
    pub snapshot: Arc<Snapshot>,
    pub from_env_files: RefCell<Vec<(String, String)>>,
    variables: RefCell<BTreeMap<(String, Option<PathBuf>), Variable>>,
    unset: RefCell<BTreeMap<String, Place>>,
    /// Where each variable is used, and where any file has given a service a command or an environment.
    uses: RefCell<BTreeMap<String, BTreeSet<Spot>>>,
    settings: RefCell<BTreeSet<Spot>>,
    files: RefCell<Vec<PathBuf>>,
    reads: Cell<usize>,
    substituted_bytes: Cell<usize>,
}

/// A [`Place`] that can be sorted: the file's name, the line and the column.
type Spot = (String, usize, usize);

fn spot(at: &Place) -> Spot {
    (at.source.name.clone(), at.line, at.column)
}

/// Where the commands and environments of a document's services are written.
fn settings(document: &Node) -> BTreeSet<Spot> {
    let services = document.entries_at("services").iter();
    let mut nodes: Vec<&Node> = services
        .flat_map(|(_, it)| ["environment", "command", "entrypoint"].map(|key| it.child(key)))
        .flatten()
        .collect();
    let mut all = BTreeSet::new();
    while let Some(node) = nodes.pop() {
        all.insert(spot(&node.at));
        match &node.tree {
            Tree::List(items) => nodes.extend(items),
            Tree::Map(entries) => nodes.extend(entries.iter().map(|(_, value)| value)),
            _ => {}
        }
    }
    all
}

impl Log {
    /// Notes what a file sets, before it is merged.
    pub fn note_settings(&self, document: &Node) {
        self.settings.borrow_mut().extend(settings(document));
    }

    /// If later files have replaced all uses of a variable, its default has reached no service. That counts as a use without one.
    pub fn note_replaced(&self, merged: &Node) {
        let (replaced, uses) = (&self.settings.take() - &settings(merged), self.uses.take());
        for variable in self.variables.borrow_mut().values_mut().filter(|it| !it.defaults.is_empty()) {
            if uses.get(&variable.name).is_some_and(|spots| spots.is_subset(&replaced)) {
                variable.defaults.insert(String::new());
            }
        }
    }

    pub fn reading(snapshot: Arc<Snapshot>) -> Log {
        Log { snapshot, ..Log::default() }
    }

    /// Reads a file. `named_at` is the place that names it.
    pub fn read(&self, path: &Path, named_at: Option<&Place>) -> Result<String, Problem> {
        let fail = |text| Problem { text, at: named_at.cloned() };
        if self.reads.replace(self.reads.get() + 1) >= MAX_READS {
            return Err(fail(format!("the project refers to files more than {MAX_READS} times")));
        }
        let text =
            self.snapshot.text(path).map_err(|why| fail(format!("cannot read {}: {why}", path.display())))?;
        let (mut files, path) = (self.files.borrow_mut(), text_file::absolute(path));
        if !files.contains(&path) {
            files.push(path);
        }
        Ok(text)
    }

    /// The variables, the files, and a warning for each variable that was used without being set.
    pub fn finish(&self) -> (Vec<Variable>, Vec<PathBuf>, Vec<Warning>) {
        let warn =
            |(name, at)| Warning { text: format!("the variable `{name}` is not set, so it is empty"), at };
        let warnings = self.unset.take().into_iter().map(warn).collect();
        (self.variables.take().into_values().collect(), self.files.take(), warnings)
    }
}

/// The variables of a project. An included project has a copy with its own `.env` added.
#[derive(Clone)]
pub(crate) struct Variables<'a> {
    /// Each value with the file that it comes from.
    values: BTreeMap<String, (String, Option<PathBuf>)>,
    pub log: &'a Log,
}

/// Values that apply where the project has no variable of that name.
pub(crate) type Fallback<'a> = &'a dyn Fn(&str) -> Option<String>;

impl<'a> Variables<'a> {
    pub fn new(options: &Options, log: &'a Log) -> Variables<'a> {
        let process = options.process_env.clone().unwrap_or_else(|| {
            let unicode = std::env::vars_os().map(|(name, value)| (name.into_string(), value.into_string()));
            // Compose sets it if no shell has.
            let pwd = std::env::current_dir()
                .ok()
                .and_then(|dir| Some(("PWD".to_owned(), dir.to_str()?.to_owned())));
            pwd.into_iter()
                .chain(unicode.filter_map(|(name, value)| Some((name.ok()?, value.ok()?))))
                .collect()
        });
        let values =
            process.into_iter().chain(options.env.clone()).map(|(name, value)| (name, (value, None)));
        Variables { values: values.collect(), log }
    }

    /// Adds the `.env` of a folder, if it has one. A Python environment of that name is a folder and is passed over.
    pub fn add_default_file(&mut self, dir: &Path) -> Result<(), Problem> {
        let path = dir.join(".env");
        if self.log.snapshot.is_file(&path) { self.add_files(&[(path, None)]) } else { Ok(()) }
    }

    /// Adds the variables of files. Those that are set already stay; among the files, the last wins.
    pub fn add_files(&mut self, files: &[(PathBuf, Option<&Place>)]) -> Result<(), Problem> {
        let mut added = BTreeMap::<String, (String, Option<PathBuf>)>::new();
        for (path, named_at) in files {
            let earlier = |name: &str| added.get(name).map(|(value, _)| value.clone());
            let values = dotenv::parse(path, &self.log.read(path, *named_at)?, self, &earlier)?;
            added.extend(values.into_iter().map(|(name, value)| (name, (value, Some(path.clone())))));
        }
        added.append(&mut self.values);
        self.values = added;
        Ok(())
    }

    pub fn set(&mut self, name: &str, value: &str) {
        self.values.insert(name.to_owned(), (value.to_owned(), None));
    }

    pub fn get(&self, name: &str) -> Option<String> {
        self.record(name, false)
    }

    /// Like `get`, for a variable that holds a secret.
    pub fn get_secret(&self, name: &str) -> Option<String> {
        self.record(name, true)
    }

    fn record(&self, name: &str, secret: bool) -> Option<String> {
        let (value, file) = self.values.get(name).cloned().unzip();
        let variable = Variable {
            name: name.to_owned(),
            value: value.clone(),
            file: file.flatten(),
            secret,
            defaults: Default::default(),
        };
        let mut read = self.log.variables.borrow_mut();
        read.entry((name.to_owned(), variable.file.clone())).or_insert(variable).secret |= secret;
        value
    }

    /// A use that gets neither a value nor a default counts as one with the empty default.
    pub fn record_bare_use(&self, name: &str, value: Option<&str>) {
        if value.is_none_or(str::is_empty) {
            self.record_default(name, "");
        }
    }

    fn record_default(&self, name: &str, default: &str) {
        let file = self.values.get(name).and_then(|(_, file)| file.clone());
        if let Some(variable) = self.log.variables.borrow_mut().get_mut(&(name.to_owned(), file)) {
            variable.defaults.insert(default.to_owned());
        }
    }

    /// Substitutes variables in all values. Keys stay as they are written.
    pub fn interpolate(&self, node: &mut Node) -> Result<(), Problem> {
        match &mut node.tree {
            Tree::Text(text) => *text = self.substitute(text, &node.at, &|_| None)?,
            Tree::List(items) => items.iter_mut().try_for_each(|item| self.interpolate(item))?,
            Tree::Map(entries) => entries.iter_mut().try_for_each(|(_, value)| self.interpolate(value))?,
            _ => {}
        }
        Ok(())
    }

    pub fn substitute(&self, text: &str, at: &Place, fallback: Fallback) -> Result<String, Problem> {
        Substitution { variables: self, at, fallback }.expand(text, 0)
    }
}

struct Substitution<'a> {
    variables: &'a Variables<'a>,
    at: &'a Place,
    fallback: Fallback<'a>,
}

impl Substitution<'_> {
    fn expand(&self, mut text: &str, depth: usize) -> Result<String, Problem> {
        if depth > MAX_DEPTH {
            return Err(self.at.complain(format!("variables are nested more than {MAX_DEPTH} deep")));
        }
        let mut result = String::new();
        while let Some((before, after)) = text.split_once('$') {
            let (value, rest) = match (after.strip_prefix('{'), split_name(after)) {
                (Some(inner), _) => {
                    let end = closing_brace(inner).ok_or_else(|| self.malformed())?;
                    (self.braced(&inner[..end], depth)?, &inner[end + 1..])
                }
                (None, ("", _)) => ("$".to_owned(), after.strip_prefix('$').unwrap_or(after)),
                (None, (name, rest)) => (self.plain(name), rest),
            };
            let bytes = &self.variables.log.substituted_bytes;
            if bytes.replace(bytes.get() + value.len()) > MAX_SUBSTITUTED_BYTES {
                let limit = MAX_SUBSTITUTED_BYTES >> 20;
                return Err(self.at.complain(format!("the variables expand to more than {limit} MiB")));
            }
            result.extend([before, &value]);
            text = rest;
        }
        Ok(result + text)
    }

    fn lookup(&self, name: &str) -> Option<String> {
        self.variables.log.uses.borrow_mut().entry(name.to_owned()).or_default().insert(spot(self.at));
        self.variables.get(name).or_else(|| (self.fallback)(name))
    }

    fn plain(&self, name: &str) -> String {
        self.variables.record_bare_use(name, self.lookup(name).as_deref());
        self.lookup(name).unwrap_or_else(|| {
            self.variables.log.unset.borrow_mut().entry(name.to_owned()).or_insert_with(|| self.at.clone());
            String::new()
        })
    }

    /// The value of `${inner}`.
    fn braced(&self, inner: &str, depth: usize) -> Result<String, Problem> {
        let (name, modifier) = match split_name(inner) {
            ("", _) => return Err(self.malformed()),
            (name, "") => return Ok(self.plain(name)),
            parts => parts,
        };
        let without_colon = modifier.strip_prefix(':');
        let value = self.lookup(name).filter(|value| without_colon.is_none() || !value.is_empty());
        let operator = without_colon.unwrap_or(modifier).split_at_checked(1);
        if !matches!((operator, &value), (Some(("-", _)), None)) {
            self.variables.record_bare_use(name, value.as_deref());
        }
        match (operator, value) {
            (Some(("-" | "?", _)), Some(value)) => Ok(value),
            (Some(("-", other)), None) => {
                self.expand(other, depth + 1).inspect(|default| self.variables.record_default(name, default))
            }
            (Some(("+", other)), Some(_)) => self.expand(other, depth + 1),
            (Some(("+", _)), None) => Ok(String::new()),
            (Some(("?", message)), None) => {
                let message = self.expand(message, depth + 1)?;
                let message = if message.is_empty() { message } else { format!(" ({message})") };
                Err(self.at.complain(format!(
                    "the variable `{name}` needs a value{message}; set it in the environment or in .env"
                )))
            }
            _ => Err(self.malformed()),
        }
    }

    fn malformed(&self) -> Problem {
        self.at.complain(
            "`${` must begin a variable such as ${NAME}, ${NAME:-default}, ${NAME:+other} or ${NAME:?error}; \
             write `$$` for a dollar sign that the container should see",
        )
    }
}

/// Splits off the name of a variable, which may be empty.
fn split_name(text: &str) -> (&str, &str) {
    let in_name =
        |(at, c): &(usize, char)| *c == '_' || c.is_ascii_alphabetic() || (*at > 0 && c.is_ascii_digit());
    text.split_at(text.char_indices().take_while(in_name).count())
}

/// The brace that closes a variable on its line. If the braces of a default do not balance, it is the last one.
fn closing_brace(text: &str) -> Option<usize> {
    let (mut depth, mut last) = (1, None);
    for (at, c) in text.char_indices().take_while(|(_, c)| *c != '\n') {
        match c {
            '{' => depth += 1,
            '}' if depth == 1 => return Some(at),
            '}' => (depth, last) = (depth - 1, Some(at)),
            _ => {}
        }
    }
    last
}
