//! Turns the files of a project into one tree: overrides, `include` and `extends`.

mod long_forms;
mod merge;

use std::path::{Path, PathBuf};

use crate::error::{Place, Problem, Source, hint};
use crate::text_file::{absolute, clean, folder_of};
use crate::variables::Variables;
use crate::yaml::{self, MAX_DEPTH, Node, Tree};
use long_forms::is_remote;

/// The top-level keys that hold named things.
const SECTIONS: [&str; 6] = ["services", "networks", "volumes", "secrets", "configs", "models"];

/// Returns the name of the project and its merged tree.
pub(crate) fn read_project(
    paths: &[PathBuf],
    dir: &Path,
    variables: &mut Variables,
) -> Result<(String, Node), Problem> {
    let mut documents = Vec::new();
    for path in paths {
        documents.extend(parse(path, None, variables)?);
    }
    let name = project_name(&documents, dir, variables)?;
    variables.set("COMPOSE_PROJECT_NAME", &name);
    let model = Reader { dir, variables, including: paths.iter().map(|path| absolute(path)).collect() };
    Ok((name, model.merged(documents)?))
}

/// The documents of a file; at least one.
fn parse(path: &Path, named_at: Option<&Place>, variables: &Variables) -> Result<Vec<Node>, Problem> {
    let source = Source::named(path, variables.log.read(path, named_at)?);
    let mut documents = yaml::parse(&source)?;
    documents.retain(|document| !document.is_null());
    if documents.is_empty() {
        documents.push(Node::new(&Place { source, line: 1, column: 1 }, Tree::Map(Vec::new())));
    }
    documents.iter().try_for_each(|document| document.map().map(drop))?;
    Ok(documents)
}

fn project_name(documents: &[Node], dir: &Path, variables: &Variables) -> Result<String, Problem> {
    let mut name = variables.get("COMPOSE_PROJECT_NAME").unwrap_or_default();
    if let Some(node) = documents.iter().rev().find_map(|d| d.get("name")).filter(|_| name.is_empty()) {
        name = variables.substitute(&node.text()?, &node.at, &|_| None)?;
    }
    let normalised = |name: &str| {
        let kept = name.to_lowercase().replace(|c: char| !c.is_ascii_alphanumeric() && !"_-".contains(c), "");
        Some(kept.trim_start_matches(['_', '-']).to_owned()).filter(|name| !name.is_empty())
    };
    let folder = dir.file_name().unwrap_or_default().to_string_lossy();
    Ok(normalised(&name).or_else(|| normalised(&folder)).unwrap_or_else(|| "compose".to_owned()))
}

/// As in Compose, the extensions at the top of an included file do not count. A test or a check must not vanish with them.
fn refuse_dropped_keys(included: &Node, document: &Node) -> Result<(), Problem> {
    let Some(Tree::Map(entries)) = included.get("x-squall").map(|it| &it.tree) else { return Ok(()) };
    let is_replaced = |name: &str| matches!(document.get("x-squall").map(|it| &it.tree), Some(Tree::Map(own)) if own.iter().any(|(key, _)| key.name == name));
    match entries.iter().find(|(key, _)| !is_replaced(&key.name)) {
        Some((key, node)) => Err(node.complain(format!(
            "`{0}` would not be used, because `include` leaves out a file's top-level `x-squall`; copy it into the `x-squall` of \
             the including file, or write `{0}: !reset null` there",
            key.name
        ))),
        None => Ok(()),
    }
}

/// Reads the main project or an included one.
struct Reader<'a> {
    /// Relative paths start here, in override files too.
    dir: &'a Path,
    variables: &'a Variables<'a>,
    /// The files that lead to this project, to detect a cycle.
    including: Vec<PathBuf>,
}

impl Reader<'_> {
    fn merged(&self, documents: Vec<Node>) -> Result<Node, Problem> {
        let mut model = Node::new(&documents[0].at, Tree::Map(Vec::new()));
        for mut document in documents {
            self.normalise(&mut document, self.dir)?;
            let mut document = self.with_included(document)?;
            let unextended = document.clone();
            for (key, service) in document.get_mut("services").map(Node::entries_mut).unwrap_or_default() {
                *service = self.extended(&key.name, service, &unextended, self.dir, &mut Vec::new())?;
            }
            merge::merge(&mut model, document, &[]);
            merge::apply_tags(&mut model);
        }
        self.complete(&mut model)?;
        Ok(model)
    }

    fn normalise(&self, document: &mut Node, dir: &Path) -> Result<(), Problem> {
        self.variables.interpolate(document)?;
        long_forms::expand(document, dir, self.variables)?;
        self.variables.log.note_settings(document);
        Ok(())
    }

    /// Puts the included projects under the document, which may override their services.
    fn with_included(&self, mut document: Node) -> Result<Node, Problem> {
        let Some(include) = document.remove("include").filter(|node| !node.is_null()) else {
            return Ok(document);
        };
        let mut all = Node::new(&document.at, Tree::Map(Vec::new()));
        for item in include.list()? {
            let mut project = self.included(item)?;
            refuse_dropped_keys(&project, &document)?;
            if let Tree::Map(entries) = &mut project.tree {
                entries.retain(|(key, _)| key.name != "name" && !key.name.starts_with("x-"));
            }
            merge::merge(&mut all, project, &[]);
        }
        merge::merge(&mut all, document, &[]);
        Ok(all)
    }

    fn included(&self, item: &Node) -> Result<Node, Problem> {
        known_keys(item, &["path", "project_directory", "env_file"])?;
        let paths = if item.as_str().is_some() { item } else { item.required("path")? };
        let (mut documents, mut including) = (Vec::new(), self.including.clone());
        for node in paths.one_or_more() {
            let path = local_path(node, self.dir)?;
            if including.contains(&path) || including.len() > MAX_DEPTH {
                return Err(node.complain(format!("{} includes itself", path.display())));
            }
            documents.extend(parse(&path, Some(&node.at), self.variables)?);
            including.push(path);
        }
        let first = including.get(self.including.len()).ok_or_else(|| paths.complain("the list is empty"))?;
        let dir = item.read("project_directory", |node| local_path(node, self.dir))?;
        let dir = dir.unwrap_or_else(|| folder_of(first));
        let mut variables = self.variables.clone();
        match item.get("env_file") {
            None => variables.add_default_file(&dir)?,
            Some(files) => {
                let files = files.one_or_more().iter().map(|f| Ok((local_path(f, self.dir)?, Some(&f.at))));
                variables.add_files(&files.collect::<Result<Vec<_>, Problem>>()?)?;
            }
        }
        Reader { dir: &dir, variables: &variables, including }.merged(documents)
    }

    /// A service of `document`, merged into the service that it extends. `chain` has the `extends` that led here.
    fn extended(
        &self,
        name: &str,
        service: &Node,
        document: &Node,
        dir: &Path,
        chain: &mut Vec<Place>,
    ) -> Result<Node, Problem> {
        let mut service = service.clone();
        let Some(extends) = service.remove("extends").filter(|node| !node.is_null()) else {
            return Ok(service);
        };
        if chain.contains(&extends.at) || chain.len() > MAX_DEPTH {
            return Err(extends.complain(format!("the service `{name}` extends itself")));
        }
        chain.push(extends.at.clone());
        known_keys(&extends, &["service", "file"])?;
        let reference = if extends.as_str().is_some() { &extends } else { extends.required("service")? };
        let other = extends.read("file", |file| self.extended_file(file, dir))?;
        let (document, dir) = other.as_ref().map_or((document, dir), |(document, dir)| (document, dir));
        let (base_name, services) = (reference.text()?, document.entries_at("services"));
        let Some((_, base)) = services.iter().find(|(key, _)| key.name == base_name) else {
            let hint = hint(&base_name, services.iter().map(|(key, _)| key.name.as_str()));
            return Err(reference.complain(format!("there is no service `{base_name}` to extend; {hint}")));
        };
        let mut base = self.extended(&base_name, base, document, dir, chain)?;
        merge::apply_tags(&mut base);
        merge::merge(&mut base, service, &["services", name]);
        Ok(base)
    }

    /// The file that `extends` names, and its folder.
    fn extended_file(&self, file: &Node, dir: &Path) -> Result<(Node, PathBuf), Problem> {
        let path = local_path(file, dir)?;
        let (mut all, dir) = (Node::new(&file.at, Tree::Null), folder_of(&path));
        for mut document in parse(&path, Some(&file.at), self.variables)? {
            self.normalise(&mut document, &dir)?;
            merge::merge(&mut all, document, &[]);
        }
        Ok((all, dir))
    }

    /// Fills in what depends on this project's folder and variables, before it is merged into an including one.
    fn complete(&self, model: &mut Node) -> Result<(), Problem> {
        for (_, service) in model.get_mut("services").map(Node::entries_mut).unwrap_or_default() {
            if let Some(build) = service.get_mut("build").filter(|build| build.get("context").is_none()) {
                build.set("context", Tree::Text(self.dir.to_string_lossy().into_owned()));
            }
            for path in ["environment", "build.args"] {
                for (key, value) in service.get_mut(path).map(Node::entries_mut).unwrap_or_default() {
                    if value.is_null() {
                        let passed = self.variables.get(&key.name);
                        self.variables.record_bare_use(&key.name, passed.as_deref());
                        value.tree = passed.map_or(Tree::Null, Tree::Text);
                    }
                }
            }
        }
        for section in ["secrets", "configs"] {
            for (_, file) in model.get_mut(section).map(Node::entries_mut).unwrap_or_default() {
                let Some(name) = file.text_at("environment")? else { continue };
                let get = if section == "secrets" { Variables::get_secret } else { Variables::get };
                if let Some(value) = get(self.variables, &name) {
                    file.set(VALUE_OF_VARIABLE, Tree::Text(value));
                }
            }
        }
        Ok(())
    }
}

/// The key under which a secret or config holds the value of its `environment`.
pub(crate) const VALUE_OF_VARIABLE: &str = "x-squall-value";

fn local_path(node: &Node, dir: &Path) -> Result<PathBuf, Problem> {
    match node.text()? {
        url if is_remote(&url) => Err(node.complain(format!(
            "squall does not download Compose files; save `{url}` in the project and name that file"
        ))),
        path => Ok(clean(&dir.join(path))),
    }
}

fn known_keys(node: &Node, known: &[&'static str]) -> Result<(), Problem> {
    let mut keys = node.entries().iter().map(|(key, _)| key);
    match keys.find(|key| !known.contains(&key.name.as_str()) && !key.name.starts_with("x-")) {
        Some(key) => {
            Err(key.at.complain(format!("unknown key `{}`; {}", key.name, hint(&key.name, known.to_vec()))))
        }
        None => Ok(()),
    }
}
