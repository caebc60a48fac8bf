//! Finds the properties in a client's source. A package reports one only when it is called, so a wrong condition around it would hide it.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::path::{Path, PathBuf};

use regex_lite::{Captures, Regex};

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
    let (mut sources, mut seen) = (Vec::new(), BTreeSet::new());
    while let Some(path) = open.pop().filter(|_| seen.len() < FILES_MAX) {
        let Some(Ok(bytes)) = seen.insert(path.clone()).then(|| std::fs::read(&path)) else { continue };
        let code = without_comments(&String::from_utf8_lossy(&bytes));
        let beside = path.parent().unwrap_or(folder);
        open.extend(imports(&code).iter().filter_map(|it| source(beside, it).or_else(|| source(folder, it))));
        sources.push((path.file_name().unwrap_or_default().to_string_lossy().into_owned(), code));
    }
    let all = Vec::from_iter(sources.iter().map(|(_, code)| code.as_str())).join("\n");
    let of_file = |(file, code): &(String, String)| {
        Vec::from_iter(names(code, &all).into_iter().map(|name| (name, file.clone())))
    };
    sources.iter().flat_map(of_file).collect()
}

/// The file that a path, or the name of a module, stands for.
fn source(folder: &Path, name: &str) -> Option<PathBuf> {
    let module = name.trim_start_matches('.').replace('.', "/");
    let paths = [
        name.to_owned(),
        format!("{name}.js"),
        format!("{name}/index.js"),
        format!("{module}.py"),
        format!("./{module}/__init__.py"),
    ]
    .map(|it| folder.join(it));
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

/// The modules of Python, and the relative paths of JavaScript. What a package exports may be a module too.
fn imports(code: &str) -> Vec<String> {
    const PYTHON: &str = r"(?m)^\s*(?:from +([\w.]+) +)?import +(?:\(([^)]*)\)|([\w.*, ]+))";
    const JAVASCRIPT: &str = r#"(?:from|import|require)[ (]*["'](\.[^"']+)["']"#;
    let [python, javascript] = [PYTHON, JAVASCRIPT].map(|it| Regex::new(it).expect("a valid expression"));
    let mut found = Vec::from_iter(javascript.captures_iter(code).map(|it| it[1].to_owned()));
    for import in python.captures_iter(code) {
        let [package, enclosed, plain] = [1, 2, 3].map(|at| import.get(at).map_or("", |it| it.as_str()));
        let items = enclosed.split(',').chain(plain.split(',')).filter_map(|it| it.split_whitespace().next());
        found.extend(items.map(|item| format!("{package}.{item}")));
        found.extend((!package.is_empty()).then(|| package.to_owned()));
    }
    found
}

const LITERAL: &str = r#"f?(?:"((?:[^"\\\n]|\\["'])+)"|'((?:[^'\\\n]|\\["'])+)')"#;

/// The names that are plain literals, or constants of `project`. A constant `false` marks a place that must not be reached, so it
/// is left out.
fn names(code: &str, project: &str) -> Vec<String> {
    let call = format!(
        r"\b(?:[aA]lways|[sS]ometimes)\(\s*(?:name *= *)?(?:{LITERAL}|(?:\w+\.)?([A-Z]\w*))\s*,\s*(?:condition *= *)?([fF]alse\b)?"
    );
    let call = Regex::new(&call).expect("a valid expression");
    let conditional = call.captures_iter(code).filter(|it| it.get(4).is_none());
    let name = |it: Captures<'_>| literal(&it).or_else(|| constant(it.get(3)?.as_str(), project));
    conditional.filter_map(name).collect()
}

fn literal(found: &Captures<'_>) -> Option<String> {
    let text = found.get(1).or(found.get(2))?;
    let is_formatted = found[0][..text.start() - found.get(0)?.start() - 1].ends_with('f');
    (!(is_formatted && text.as_str().contains('{'))).then(|| text.as_str().replace('\\', ""))
}

/// The literal that is assigned to a name, unless several are.
fn constant(name: &str, project: &str) -> Option<String> {
    let assignment =
        Regex::new(&format!(r"(?m)\b{name}(?: *: *\w+)? *= *{LITERAL};?(?: *(?:#|//).*)?\r?$")).ok()?;
    let mut values = assignment.captures_iter(project);
    literal(&values.next()?).filter(|_| values.next().is_none())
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
            always(name="by keyword", condition=ok)
            always(name="unreachable too", condition=False)
            KEPT = 'constant'  # a comment
            always(f'isn\'t lost', ok)
            PART = 'of ' + kind
            always(KEPT, ok); always(PART, ok)
        "#;
        let code = without_comments(source);
        assert_eq!(
            names(&code, &code),
            ["it's kept", "late", "of Go", "by keyword", "isn't lost", "constant"]
        );
    }

    #[test]
    fn sources_are_found_however_a_command_names_them() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir(dir.path().join("package")).unwrap();
        for (name, text) in [
            ("main.py", "import os, checks\nalways('main', x)"),
            ("checks.py", "from main import x\nalways('imported', x)"),
            ("main.js", "require('./checks'); always('main', x)"),
            ("checks.js", "always('imported', x)"),
            ("packaged.py", "from package import (\n    first,\n    module as m,\n)"),
            ("package/__init__.py", "always('main', x)"),
            ("package/module.py", "always('imported', x)"),
            ("unused.py", "always('unused', x)"),
        ] {
            std::fs::write(dir.path().join(name), text).unwrap();
        }
        for argv in [
            ["python3", "-u", "main.py"],
            ["sh", "-c", "exec python3 'main.py'"],
            ["python3", "-m", "main"],
            ["python3", "-u", "packaged.py"],
            ["env", "node", "main.js"],
        ] {
            let found = of_command(&argv.map(OsString::from), dir.path());
            assert_eq!(Vec::from_iter(found.keys()), ["imported", "main"], "{argv:?}");
        }
    }
}
