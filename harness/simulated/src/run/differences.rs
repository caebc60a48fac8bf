//! What two runs have found differently on the machine, other than the contents of files.

use std::path::Path;

use super::inputs::Inputs;
use crate::root::Listings;

/// How the surroundings of a later run differ from those of an earlier one. The lists hold clauses for people.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Differences {
    /// Programs that the `PATH` finds elsewhere, or else the `PATH` itself if it differs.
    pub programs: Vec<String>,
    /// Entries that are new in a folder that both runs have listed, or gone from it.
    pub entries: Vec<String>,
    /// These folders as the earlier run has listed them.
    pub listings: Listings,
    /// Files that the later run has read at another path, and files that only the earlier run has read.
    pub files: Vec<String>,
}

impl Differences {
    /// Compares the inputs of two runs.
    pub fn between(before: &Inputs, now: &Inputs) -> Differences {
        let mut all = Differences::default();
        for (name, file) in &now.programs {
            let Some(earlier) = before.programs.get(name).filter(|earlier| *earlier != file) else {
                continue;
            };
            let place =
                |file: &Option<String>| file.as_ref().map_or("nowhere".into(), |file| format!("at {file}"));
            all.programs.push(format!(
                "the PATH finds `{name}` {} instead of {}",
                place(file),
                place(earlier)
            ));
        }
        if all.programs.is_empty() && before.path != now.path && !before.path.is_empty() {
            all.programs.push(format!("the run's PATH is {} instead of {}", now.path, before.path));
        }
        for (key, folder) in &now.folders {
            let Some(earlier) = before.folders.get(key).filter(|it| it.names != folder.names) else {
                continue;
            };
            let new = folder.names.difference(&earlier.names).map(|name| (name, "is new"));
            let gone = earlier.names.difference(&folder.names).map(|name| (name, "is gone"));
            let clause =
                |(name, what)| format!("{} {what}", Path::new(&folder.path).join::<&String>(name).display());
            all.entries.extend(new.chain(gone).map(clause));
            all.listings.insert(key.clone(), earlier.names.clone());
        }
        for (path, digest) in before.files.iter().filter(|(path, _)| !now.files.contains_key(*path)) {
            let moved =
                now.files.iter().find(|(to, other)| *other == digest && !before.files.contains_key(*to));
            match moved {
                Some((to, _)) if now.shown.iter().any(|shown| Path::new(to).starts_with(shown)) => {}
                Some((to, _)) => all.files.push(format!("{path} has moved to {to}")),
                None => all.files.push(format!("{path} is no longer read")),
            }
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn programs_entries_and_files_are_named() {
        let inputs = |files, programs, names| -> Inputs {
            let folders = json!({"/seen": {"path": "/real", "names": names}});
            let all = json!({"squall": "", "files": files, "programs": programs, "folders": folders});
            serde_json::from_value(all).unwrap()
        };
        let before =
            inputs(json!({"/ci/db": "1", "/a": "2"}), json!({"db": "/ci/db", "x": "/x"}), json!(["a", "b/"]));
        let now =
            inputs(json!({"/me/db": "1"}), json!({"db": "/me/db", "x": null, "y": null}), json!(["a", "c"]));
        let found = Differences::between(&before, &now);
        assert_eq!(
            found.programs,
            [
                "the PATH finds `db` at /me/db instead of at /ci/db",
                "the PATH finds `x` nowhere instead of at /x"
            ]
        );
        assert_eq!(found.entries, ["/real/c is new", "/real/b/ is gone"]);
        assert_eq!(json!(found.listings), json!({"/seen": ["a", "b/"]}));
        assert_eq!(found.files, ["/a is no longer read", "/ci/db has moved to /me/db"]);
        assert_eq!(Differences::between(&now, &now), Differences::default());
    }
}
