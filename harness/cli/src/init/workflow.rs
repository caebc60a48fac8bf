//! The GitHub workflow that hunts every night.

use std::path::{Path, PathBuf};

use super::project::Files;
use super::runner::{Language, Runner};
use super::{DESCRIPTION, description};

/// Where a project names the version of a language: a file, and the text before the number. The first that has one counts.
type Places = &'static [(&'static str, &'static str)];
const PYTHON: Places = &[
    (".python-version", ""),
    (".tool-versions", "python "),
    (".venv/pyvenv.cfg", "\nversion = "),
    (".venv/pyvenv.cfg", "\nversion_info = "),
    ("venv/pyvenv.cfg", "\nversion = "),
    ("venv/pyvenv.cfg", "\nversion_info = "),
    ("pyproject.toml", "\nrequires-python = "),
];
const NODE: Places =
    &[(".nvmrc", ""), (".node-version", ""), (".tool-versions", "nodejs "), ("package.json", "\"node\":")];
const GO: Places = &[("go.mod", "\ntoolchain go"), ("go.mod", "\ngo ")];
const JAVA: Places = &[
    (".java-version", ""),
    ("pom.xml", "<java.version>"),
    ("pom.xml", "<maven.compiler.release>"),
    ("pom.xml", "<maven.compiler.source>"),
    ("build.gradle", "JavaLanguageVersion.of("),
    ("build.gradle.kts", "JavaLanguageVersion.of("),
    ("build.gradle.kts", "jvmToolchain("),
    ("build.gradle", "sourceCompatibility = "),
    ("build.gradle.kts", "sourceCompatibility = "),
];

/// The workflow and its place. GitHub reads only those at the top of a repository, which may have several projects.
pub(super) fn of(files: &Files, runners: &[Runner], subject: &str) -> (PathBuf, String) {
    let dir = &*files.dir;
    let top = dir.ancestors().find(|folder| folder.join(".git").exists()).unwrap_or(dir);
    let below = dir.strip_prefix(top).unwrap_or(Path::new("")).to_string_lossy();
    let name = if below.is_empty() {
        "squall".to_owned()
    } else {
        description::plain_name(&format!("squall-{below}"))
    };
    // GitHub evaluates `${{` even inside quotes.
    let folder = description::quoted(&below.replace("${{", "${{ '${{' }}"));
    let within = |indent: &str| match below.is_empty() {
        true => String::new(),
        false => format!("{indent}working-directory: {folder}\n"),
    };
    let step = |command: &str| format!("      - run: {command}\n{}", within("        "));
    let setup: String =
        runners.iter().map(|runner| toolchain(files, &runner.language) + &step(&runner.install)).collect();
    let text = include_str!("workflow.yml")
        .replace(DESCRIPTION, subject)
        .replace("NAME", &name)
        .replace("      # SETUP\n", &setup);
    (top.join(format!(".github/workflows/{name}.yml")), text + &within("          "))
}

/// The step that installs the project's version of a language, or else the latest. A runner's own is often too old.
fn toolchain(files: &Files, language: &Language) -> String {
    let (name, release, places, parts, latest) = match language {
        Language::Python(_) => ("python", 6, PYTHON, 2, "3.15"),
        Language::JavaScript => ("node", 6, NODE, 1, "26"),
        Language::Go => ("go", 6, GO, 2, "1.27"),
        Language::Java => ("java", 5, JAVA, 1, "25"),
    };
    let named = places.iter().find_map(|(file, before)| {
        let text = files.text(file);
        let rest = text.split_once(before)?.1.replace("JavaVersion.VERSION_", "").replace('_', ".");
        // Of a range, the oldest version is certain to fit.
        let rest = rest.trim_start_matches(|c: char| c.is_whitespace() || "v\"'>=~^".contains(c));
        // Java 8 is also called 1.8.
        version(rest.strip_prefix("1.").filter(|_| *language == Language::Java).unwrap_or(rest), parts)
    });
    let more = if *language == Language::Java { ", distribution: temurin" } else { "" };
    let version = named.as_deref().unwrap_or(latest);
    format!(
        "      - uses: actions/setup-{name}@v{release}\n        with: {{{name}-version: \"{version}\"{more}}}\n"
    )
}

/// The first `parts` numbers of the version with which a text begins.
fn version(text: &str, parts: usize) -> Option<String> {
    let number = text.split(|c: char| !c.is_ascii_digit() && c != '.').next()?;
    let numbers = Vec::from_iter(number.split('.').take_while(|it| !it.is_empty()).take(parts));
    (numbers.len() == parts).then(|| numbers.join("."))
}
