//! Compares squall's reading with that of `docker-compose config`, field by field.
//!
//! The gate compares the fixtures with `expected.json`, which holds Compose's reading. The nightly tests ask Compose
//! itself; with `SQUALL_BLESS=1` they rewrite `expected.json`.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod generated;
mod ours;
mod theirs;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use serde_json::{Value as Json, json};
use squall_compose::Options;
use squall_testing::{Test, find_program, tests};

/// Names a folder that is searched for Compose files of other projects.
const FOLDER: &str = "SQUALL_COMPOSE_FILES";

fn main() -> ExitCode {
    let missing = || {
        let advice = "docker-compose is not on the PATH (bash .ci/systems docker-compose)";
        find_program("docker-compose").is_none().then(|| advice.to_owned())
    };
    let unset = || std::env::var_os(FOLDER).is_none().then(|| format!("{FOLDER} is not set"));
    let nightly = tests![
        compose_reads_the_fixtures_as_recorded,
        generated::commands_are_split_alike,
        generated::variables_are_substituted_alike,
        generated::files_of_variables_are_read_alike,
    ];
    let others = tests![files_of_other_projects_are_read_alike].map(|test| test.ignored_if(unset));
    let nightly = nightly.into_iter().chain(others).map(|test| test.needs(missing).nightly());
    squall_testing::main(
        1,
        nightly.chain(tests![squall_reads_the_fixtures_as_recorded]).collect::<Vec<Test>>(),
    )
}

/// The whole environment of both readers.
fn options() -> Options {
    let variables = [("HOME", "/home/user"), ("SET", "outer"), ("EMPTY", "")];
    let variables: BTreeMap<_, _> = variables.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    Options { process_env: Some(variables), ..Options::default() }
}

fn fixtures() -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures");
    let folders: Vec<_> = root.read_dir().unwrap().map(|entry| entry.unwrap().path()).collect();
    assert!(folders.len() >= 4, "{folders:?}");
    folders
}

fn portable(reading: &Json, dir: &Path) -> Json {
    serde_json::from_str(&reading.to_string().replace(dir.to_str().unwrap(), "DIR")).unwrap()
}

fn assert_recorded(reading: &Json, dir: &Path) {
    let expected = serde_json::from_slice(&std::fs::read(dir.join("expected.json")).unwrap()).unwrap();
    let found = differences(&portable(reading, dir), &expected, "");
    assert!(found.is_empty(), "{}:\n{}", dir.display(), found.join("\n"));
}

fn differences(ours: &Json, theirs: &Json, path: &str) -> Vec<String> {
    match (ours.as_object(), theirs.as_object()) {
        (Some(a), Some(b)) => {
            let keys = a.keys().chain(b.keys().filter(|key| !a.contains_key(*key)));
            let absent = json!("(absent)");
            let of_key = |k| {
                differences(a.get(k).unwrap_or(&absent), b.get(k).unwrap_or(&absent), &format!("{path}/{k}"))
            };
            keys.flat_map(of_key).collect()
        }
        _ if ours == theirs => Vec::new(),
        _ => vec![format!("{path}: {ours}, but Compose has {theirs}")],
    }
}

/// Removes what a service does not set, which keeps `expected.json` short.
fn without_defaults(mut service: Json) -> Json {
    service.as_object_mut().unwrap().retain(|key, value| {
        let is_empty = [json!([]), json!({}), json!(false)].contains(value);
        !value.is_null() && (!is_empty || key == "command" || key == "entrypoint")
    });
    service
}

fn squall_reads_the_fixtures_as_recorded() {
    for dir in fixtures() {
        let project = squall_compose::load(&dir, &options()).unwrap_or_else(|error| panic!("{error}"));
        assert_recorded(&ours::reading(&project), &dir);
    }
}

fn compose_reads_the_fixtures_as_recorded() {
    for dir in fixtures() {
        let reading = theirs::reading(&dir, None).unwrap_or_else(|error| panic!("{error}"));
        if std::env::var_os("SQUALL_BLESS").is_some() {
            std::fs::write(dir.join("expected.json"), format!("{:#}\n", portable(&reading, &dir))).unwrap();
        }
        assert_recorded(&reading, &dir);
    }
}

fn compose_files(dir: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for path in dir.read_dir().unwrap().map(|entry| entry.unwrap().path()).filter(|path| !path.is_symlink()) {
        let name = path.file_name().unwrap().to_string_lossy();
        let is_yaml = name.ends_with(".yaml") || name.ends_with(".yml");
        if path.is_dir() {
            found.extend(compose_files(&path));
        } else if is_yaml && name.contains("compose") && squall_compose::is_compose_file(&path) {
            found.push(path);
        }
    }
    found.sort();
    found
}

fn files_of_other_projects_are_read_alike() {
    let files = compose_files(&Path::new(&std::env::var_os(FOLDER).unwrap()).canonicalize().unwrap());
    assert!(!files.is_empty(), "{FOLDER} has no Compose files");
    let (mut outcomes, mut failures) = (BTreeMap::<&str, usize>::new(), Vec::new());
    for file in &files {
        match compare(file) {
            Ok(outcome) => *outcomes.entry(outcome).or_default() += 1,
            Err(failure) => failures.push(format!("{}:\n{failure}", file.display())),
        }
    }
    println!("{} files: {outcomes:?}", files.len());
    assert!(failures.is_empty(), "{} differ:\n{}", failures.len(), failures.join("\n\n"));
}

/// A file that squall refuses is compared too, with the refused keys ignored.
fn compare(file: &Path) -> Result<&'static str, String> {
    let empty = tempfile::NamedTempFile::new().unwrap();
    let options = Options { overrides: vec![empty.path().to_owned()], ..options() };
    let first = squall_compose::load(file, &options);
    let mut ignored = BTreeMap::<&str, Vec<&str>>::new();
    for problem in first.as_ref().err().iter().flat_map(|error| &error.problems) {
        if problem.text.contains("does not download") {
            return Ok("not compared, because Compose would download a file");
        }
        if let ["", key, " of the service ", service, ..] = problem.text.split('`').collect::<Vec<_>>()[..] {
            ignored.entry(service).or_default().push(key);
        }
    }
    let services: Json =
        ignored.iter().map(|(name, keys)| (*name, json!({"x-squall": {"ignore": keys}}))).collect();
    std::fs::write(empty.path(), json!({"services": services}).to_string()).unwrap();
    let (ours, mut theirs) =
        match (squall_compose::load(file, &options), theirs::reading(file.parent().unwrap(), Some(file))) {
            (Ok(project), Ok(theirs)) => (ours::reading(&project), theirs),
            (Err(_), Err(_)) => return Ok("an error for both"),
            (Err(error), Ok(_)) => return Err(format!("only squall fails: {error}")),
            (Ok(_), Err(error)) => return Err(format!("only Compose fails: {error}")),
        };
    // squall leaves out the mounts and hosts that it refused.
    for (name, key) in ignored.iter().flat_map(|(name, keys)| keys.iter().map(move |key| (*name, *key))) {
        let service = &mut theirs["services"][name];
        if let Some(items) = service.get_mut(key).and_then(Json::as_object_mut) {
            items.retain(|target, _| ours["services"][name][key].get(target).is_some());
        }
        *service = without_defaults(service.take());
    }
    match &differences(&ours, &theirs, "")[..] {
        [] if ignored.is_empty() => Ok("accepted and alike"),
        [] => Ok("refused, otherwise alike"),
        found => Err(found.join("\n")),
    }
}
