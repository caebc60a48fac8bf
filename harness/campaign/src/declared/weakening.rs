//! Tells the changes of a description that may fix its system from those that may only make its test check less.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde_json::Value as Json;

use super::stored::{by_key, changes, read};

/// The keys in which the systems of two runs differ, such as `roles.db.programs`. Empty if one has no stored system.
pub fn description_changes(before: &Path, after: &Path) -> Vec<String> {
    read(before).zip(read(after)).map(|(before, after)| changes(&before, &after)).unwrap_or_default()
}

/// The keys that say what runs. A change of any other may make a run check less.
const OF_PROGRAMS: [&str; 26] = [
    "name",
    "dir",
    "package",
    "root",
    "options",
    "ports",
    "lists",
    "requires",
    "version",
    "ipv6",
    "unprivileged",
    "shared",
    "setup",
    "programs",
    "start",
    "bootstrap",
    "members",
    "system_options",
    "depends_on",
    "after",
    "aliases",
    "networking",
    "image",
    "jobs",
    "published",
    "count",
];
/// Lists to which a check can be added without weakening the others.
const OF_CHECKS: [&str; 5] = ["trouble", "state", "ready", "healed", "logs"];

/// The keys whose commands only judge or harm the system.
const OF_JUDGES: [&str; 5] = ["ready", "healed", "state", "leader", "faults"];

/// The name of a key without its role.
fn name_of(key: &str) -> &str {
    key.rsplit('.').next().unwrap_or(key)
}

/// Whether a key from [`description_changes`] says what runs, so that its change may be a fix.
fn is_key_of_programs(key: &str) -> bool {
    OF_PROGRAMS.contains(&name_of(key))
}

/// Whether a change of such a key may weaken a check, as far as its name tells. Checks may use options and lists.
pub fn may_weaken(key: &str) -> bool {
    !is_key_of_programs(key) || ["options", "lists"].contains(&name_of(key))
}

/// Whether such a key only says what is checked.
pub fn is_key_of_check(key: &str) -> bool {
    OF_CHECKS.contains(&name_of(key))
}

/// The names of the options or lists under `key` that differ.
fn changed_names(
    key: &str,
    old: &BTreeMap<String, &Json>,
    new: &BTreeMap<String, &Json>,
) -> BTreeSet<String> {
    let [old, new] =
        [old, new].map(|keys| keys.get(key).and_then(|it| it.as_object()).cloned().unwrap_or_default());
    old.keys().chain(new.keys()).filter(|option| old.get(*option) != new.get(*option)).cloned().collect()
}

/// Whether the value of a key depends on an option, by a placeholder or a condition.
fn uses(key: &str, value: &Json, option: &str) -> bool {
    let text = value.to_string();
    text.contains(&format!("\"option.{option}\""))
        || key == "promises" && text.contains(&format!("[\"{option}\","))
        || key == "may_lose" && text.contains(&format!("\"{option}="))
}

/// Whether the systems of two runs may promise different models.
pub fn has_other_promises(before: &Path, after: &Path) -> bool {
    let Some((before, after)) = read(before).zip(read(after)) else { return false };
    let (old, new, key) = (by_key(&before), by_key(&after), "promises");
    let is_condition = |option: &String| new.get(key).is_some_and(|it| uses(key, it, option));
    old.get(key) != new.get(key) || changed_names("options", &old, &new).iter().any(is_condition)
}

/// The first key in which the system of the run `after` may check less than that of the run `before`. `only_tests_name` says
/// whether a file's name stands only in scripts of the test.
pub fn weakened_key(before: &Path, after: &Path, only_tests_name: impl Fn(&str) -> bool) -> Option<String> {
    let (before, after) = read(before).zip(read(after))?;
    let (old, new) = (by_key(&before), by_key(&after));
    let checks = written_checks(&before);
    let is_of_script = |path: &str| {
        let file = path.rsplit('/').next().unwrap_or(path);
        !new.iter().any(|(key, it)| is_key_of_programs(key) && names_file(it, file)) && only_tests_name(file)
    };
    let is_weaker = |key: &String| {
        let (role, name) = key.rsplit_once('.').map_or(("", &**key), |(role, name)| (role, name));
        let is_of_new_role = !role.is_empty() && !old.contains_key(&format!("{role}.count"));
        let list = |keys: &BTreeMap<String, &Json>| {
            keys.get(key).and_then(|it| it.as_array()).cloned().unwrap_or_default()
        };
        let has_grown = OF_CHECKS.contains(&name) && list(&old).iter().all(|it| list(&new).contains(it));
        let cluster = |keys| list(keys).iter().find_map(|source| source.get("cluster").cloned());
        let has_left = !list(&old).is_empty() && cluster(&old) != cluster(&new);
        // Fewer nodes may have no way to disagree, and a program that is left out cannot fail.
        let count = |keys: &BTreeMap<String, &Json>| keys.get(key).and_then(|it| it.as_u64());
        let has_shrunk = name == "count" && count(&new) < count(&old)
            || name == "programs"
                && list(&old).iter().any(|it| !list(&new).iter().any(|now| is_placed_alike(it, now)));
        let changes_the_test = name == "options" && {
            let is_of_test = |option: &str| {
                uses("", &checks, option)
                    || old.iter().any(|(key, value)| !is_key_of_programs(key) && uses(key, value, option))
            };
            // A client is told all options. Those of Compose leave no placeholder, but change the keys that use them.
            let is_applied = after["options_are_applied"] == true && changes(&before, &after).len() > 1;
            let reaches_client =
                role.is_empty() && old.get("client").is_some_and(|it| !it.is_null()) && !is_applied;
            changed_names(key, &old, &new)
                .iter()
                .any(|option| is_of_test(option) || reaches_client && !uses("", &after, option))
        };
        let changes_a_list = name == "lists"
            && changed_names(key, &old, &new).iter().any(|list| {
                old.iter().any(|(key, value)| !is_key_of_programs(key) && uses_list(value, list))
            });
        let [written, writes] =
            [&old, &new].map(|keys| keys.get(key).map(|it| written_files(it)).unwrap_or_default());
        let rewrites_a_check = written.iter().any(|(path, text)| {
            writes.get(path) != Some(text) && (checks.get(path).is_some() || is_of_script(path))
        });
        has_shrunk
            || changes_a_list
            || rewrites_a_check
            || changes_the_test
            || !(OF_PROGRAMS.contains(&name) || is_of_new_role || has_grown && !has_left)
    };
    let spares_more = left_out_restarts(&after).iter().any(|it| !left_out_restarts(&before).contains(it));
    changes(&before, &after).into_iter().find(is_weaker).or(spares_more.then(|| "leave_out".to_owned()))
}

/// The first key whose change may reach the files that are prepared on a node. Both its programs and its checks can read those.
pub fn changed_preparation(before: &Path, after: &Path) -> Option<String> {
    let (before, after) = read(before).zip(read(after))?;
    let (old, new) = (by_key(&before), by_key(&after));
    let prepared = |key: &str, value: &Json| match name_of(key) {
        "setup" => value.clone(),
        _ => serde_json::json!(written_files(value)),
    };
    let all = Json::from_iter(new.iter().map(|(key, value)| prepared(key, value)));
    changes(&before, &after).into_iter().find(|key| match name_of(key) {
        "options" => changed_names(key, &old, &new).iter().any(|option| uses("", &all, option)),
        "lists" => changed_names(key, &old, &new).iter().any(|list| uses_list(&all, list)),
        _ => {
            let [old, new] = [&old, &new].map(|keys| prepared(key, keys.get(key).unwrap_or(&&Json::Null)));
            old != new
        }
    })
}

fn uses_list(value: &Json, list: &str) -> bool {
    value.to_string().contains(&format!("\"placeholder\":\"{list}\""))
}

fn is_placed_alike(program: &Json, other: &Json) -> bool {
    ["name", "on"].iter().all(|key| program[key] == other[key])
}

/// Whether a file of this name is a final check, a probe or a fault of the stored system, and is used for nothing else. Other files of a
/// test may hold the code under test, such as a client library.
pub fn is_only_a_check(run: &Path, file: &str) -> bool {
    read(run).is_some_and(|system| is_check_of(&system, &written_checks(&system), file))
}

/// `checks` has the written files that are known to be checks. What only they name is one too.
fn is_check_of(system: &Json, checks: &Json, file: &str) -> bool {
    let mut system = system.clone();
    forget_files(&mut system, checks);
    let is_final = ["eventually", "finally"].map(|key| {
        let commands = system.pointer_mut(&format!("/test/{key}")).map(Json::take);
        commands.is_some_and(|it| names_file(&it, file)) || file.starts_with(&format!("{key}_"))
    });
    let (judges, others): (Vec<_>, Vec<_>) = by_key(&system)
        .into_iter()
        .filter(|(_, value)| names_file(value, file))
        .partition(|(key, _)| OF_JUDGES.contains(&name_of(key)));
    (is_final.contains(&true) || !judges.is_empty() || names_file(checks, file)) && others.is_empty()
}

/// Removes these paths from all `files`.
fn forget_files(json: &mut Json, paths: &Json) {
    match json {
        Json::Array(all) => all.iter_mut().for_each(|it| forget_files(it, paths)),
        Json::Object(all) => {
            if let Some(files) = all.get_mut("files").and_then(Json::as_array_mut) {
                files.retain(|file| file[0].as_str().is_none_or(|path| paths.get(path).is_none()));
            }
            all.values_mut().for_each(|it| forget_files(it, paths));
        }
        _ => {}
    }
}

/// The entries of `leave_out` that change how a run stops and restarts its nodes.
fn left_out_restarts(system: &Json) -> Vec<&Json> {
    let all = system["variations"]["left_out"].as_array().into_iter().flatten();
    all.filter(|it| ["kill", "crashes", "stop"].iter().any(|name| it["name"] == *name)).collect()
}

/// The texts of the files that a stored system writes only for its checks, by their paths.
pub(super) fn written_checks(system: &Json) -> Json {
    let all = Vec::from_iter(by_key(system).into_values().flat_map(written_files));
    let mut checks = Json::Object(Default::default());
    while let Some((path, text)) = all.iter().find(|(path, _)| {
        checks.get(path).is_none() && is_check_of(system, &checks, path.rsplit('/').next().unwrap_or(path))
    }) {
        checks[path] = (*text).clone();
    }
    checks
}

/// The `files` of a list of steps or programs, by their paths.
fn written_files(steps: &Json) -> BTreeMap<&str, &Json> {
    let files = steps.as_array().into_iter().flatten().filter_map(|step| step["files"].as_array()).flatten();
    files.filter_map(|file| Some((file[0].as_str()?, &file[1]))).collect()
}

/// Whether a command or a text names the file. The path under which `files` writes it is no use of it.
fn names_file(json: &Json, file: &str) -> bool {
    match json {
        Json::String(text) => {
            text.split(|c: char| !c.is_alphanumeric() && !"._-".contains(c)).any(|word| word == file)
        }
        Json::Array(all) => all.iter().any(|it| names_file(it, file)),
        Json::Object(all) => all.iter().any(|(key, it)| match it.as_array().filter(|_| key == "files") {
            Some(files) => files.iter().any(|it| names_file(&it[1], file)),
            None => names_file(it, file),
        }),
        _ => false,
    }
}
