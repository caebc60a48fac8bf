//! Finds the properties in a client's source. A package reports one only when it is called, so a wrong condition around it would hide it.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::Path;

use regex_lite::Regex;

const SOURCES: [&str; 7] = ["py", "js", "mjs", "cjs", "ts", "go", "java"];
const BYTES_MAX: u64 = 1 << 20;

/// The properties in the source files that a command names, each with the name of its file.
pub(super) fn of_command(argv: &[OsString], folder: &Path) -> BTreeMap<String, String> {
    let mut found = BTreeMap::new();
    for path in argv.iter().map(|word| folder.join(word)) {
        let is_source = path.extension().is_some_and(|it| SOURCES.iter().any(|known| it == *known))
            && path.metadata().is_ok_and(|it| it.is_file() && it.len() <= BYTES_MAX);
        let Some(Ok(text)) = is_source.then(|| std::fs::read_to_string(&path)) else { continue };
        let file = path.file_name().unwrap_or_default().to_string_lossy();
        found.extend(names(&text).into_iter().map(|name| (name, file.to_string())));
    }
    found
}

/// The names that are plain literals. A constant `false` marks a place that must not be reached, so it is left out.
fn names(source: &str) -> Vec<String> {
    const CALL: &str =
        r#"\b(?:[aA]lways|[sS]ometimes)\(\s*(?:"([^"\\\n]+)"|'([^'\\\n]+)')\s*,\s*([fF]alse\b)?"#;
    let is_comment =
        |line: &str| ["#", "//", "/*", "* "].iter().any(|mark| line.trim_start().starts_with(mark));
    let code = Vec::from_iter(source.lines().filter(|line| !is_comment(line))).join("\n");
    let call = Regex::new(CALL).expect("a valid expression");
    let conditional = call.captures_iter(&code).filter(|it| it.get(3).is_none());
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
        assert_eq!(names(source), ["it's kept", "late", "of Go"]);
    }
}
