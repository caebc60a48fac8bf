//! Finds the properties in a client's source. A package reports one only when it is called, so a wrong condition around it would hide it.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use regex_lite::Regex;

const SOURCES: [&str; 7] = ["py", "js", "mjs", "cjs", "ts", "go", "java"];
const BYTES_MAX: u64 = 1 << 20;
const FILES_MAX: usize = 50;

/// The properties in the source files that a command names and in those that they import, each with the name of its file.
pub(super) fn of_command(argv: &[OsString], folder: &Path) -> BTreeMap<String, String> {
    // An argument may be a line for a shell.
    let line = argv.join(" ".as_ref()).to_string_lossy().into_owned();
    let words = line.split(|c: char| c.is_whitespace() || "\"';&|".contains(c));
    let whole = argv.iter().filter_map(|it| it.to_str());
    let mut open = Vec::from_iter(whole.chain(words).filter_map(|word| source(folder, word)));
    let (mut found, mut seen) = (BTreeMap::new(), BTreeSet::new());
    while let Some(path) = open.pop().filter(|_| seen.len() < FILES_MAX) {
        let Some(Ok(bytes)) = seen.insert(path.clone()).then(|| std::fs::read(&path)) else { continue };
        let code = without_comments(&String::from_utf8_lossy(&bytes));
        let file = path.file_name().unwrap_or_default().to_string_lossy();
        found.extend(names(&code).into_iter().map(|name| (name, file.to_string())));
        let beside = path.parent().unwrap_or(folder);
        open.extend(imports(&code).iter().filter_map(|name| source(beside, name)));
    }
    found
}

/// The file that a path, or the name of a module, stands for.
fn source(folder: &Path, name: &str) -> Option<PathBuf> {
    let module = name.trim_start_matches('.').replace('.', "/");
    let paths = [name.to_owned(), format!("{name}.js"), format!("{module}.py")].map(|it| folder.join(it));
    let is_source = |path: &PathBuf| {
        path.extension().is_some_and(|it| SOURCES.iter().any(|known| it == *known))
            && path.metadata().is_ok_and(|it| it.is_file() && it.len() <= BYTES_MAX)
    };
    paths.into_iter().find(is_source)
}

fn without_comments(source: &str) -> String {
    let is_comment =
        |line: &str| ["#", "//", "/*", "* "].iter().any(|mark| line.trim_start().starts_with(mark));
    Vec::from_iter(source.lines().filter(|line| !is_comment(line))).join("\n")
}

/// The modules of Python, and the relative paths of JavaScript.
fn imports(code: &str) -> Vec<String> {
    const IMPORT: &str =
        r#"(?m)^\s*(?:import|from) +([\w.]+(?:, *[\w.]+)*)|(?:from|import|require)[ (]*["'](\.[^"']+)["']"#;
    let import = Regex::new(IMPORT).expect("a valid expression");
    let lists = import.captures_iter(code).filter_map(|it| Some(it.get(1).or(it.get(2))?.as_str()));
    lists.flat_map(|list| list.split(',')).map(|name| name.trim().to_owned()).collect()
}

/// The names that are plain literals. A constant `false` marks a place that must not be reached, so it is left out.
fn names(code: &str) -> Vec<String> {
    const CALL: &str =
        r#"\b(?:[aA]lways|[sS]ometimes)\(\s*(?:"([^"\\\n]+)"|'([^'\\\n]+)')\s*,\s*([fF]alse\b)?"#;
    let call = Regex::new(CALL).expect("a valid expression");
    let conditional = call.captures_iter(code).filter(|it| it.get(3).is_none());
    conditional.filter_map(|it| Some(it.get(1).or(it.get(2))?.as_str().to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_literal_names_with_a_condition_count() {
        let source = r#"
            squall.always(
                "it's kept", x in all)
            if (late) sometimes('late', true);
            squall.Always("of Go", ok, "")
            always("unreachable", False)
            always(f"no row is {kind}", ok)
            always("key " + key, ok)
            # always("commented out", ok)
            not_always("another function", ok)
        "#;
        assert_eq!(names(&without_comments(source)), ["it's kept", "late", "of Go"]);
    }

    #[test]
    fn sources_are_found_however_a_command_names_them() {
        let dir = tempfile::tempdir().unwrap();
        for (name, text) in [
            ("main.py", "import os, checks\nalways('main', x)"),
            ("checks.py", "from main import x\nalways('imported', x)"),
            ("main.js", "require('./checks'); always('main', x)"),
            ("checks.js", "always('imported', x)"),
            ("unused.py", "always('unused', x)"),
        ] {
            std::fs::write(dir.path().join(name), text).unwrap();
        }
        for argv in [
            ["python3", "-u", "main.py"],
            ["sh", "-c", "exec python3 'main.py'"],
            ["python3", "-m", "main"],
            ["env", "node", "main.js"],
        ] {
            let found = of_command(&argv.map(OsString::from), dir.path());
            assert_eq!(Vec::from_iter(found.keys()), ["imported", "main"], "{argv:?}");
        }
    }
}
