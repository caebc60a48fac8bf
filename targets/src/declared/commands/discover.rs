//! Lists the files of test templates.

use std::os::unix::fs::PermissionsExt as _;

use serde::{Deserialize, Serialize};
use squall_cluster::Exit;
use squall_engine::Error;
use squall_image::Image;

use super::execute::Executor;
use crate::declared::excerpt::one_line;

/// Where Antithesis looks for templates.
pub(in crate::declared) const TEMPLATES: &str = "/opt/antithesis/test/v1";

/// A file directly in a template's folder, or a link to one. For one at another depth, `template` is its folder with a slash at the end.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(in crate::declared) struct Found {
    pub template: String,
    pub file: String,
    pub is_executable: bool,
}

impl Found {
    pub fn is_in_template(&self) -> bool {
        !self.template.ends_with('/')
    }
}

/// The files of the templates in an image, if it has their folder.
pub(in crate::declared) fn files_in_image(image: &Image) -> Option<Vec<Found>> {
    image.resolve(TEMPLATES).filter(|folder| folder.is_dir())?;
    let names = |folder: &str| {
        let entries = image.resolve(folder).and_then(|real| real.read_dir().ok()).into_iter().flatten();
        entries.filter_map(|entry| entry.ok()?.file_name().into_string().ok())
    };
    let mut all = Vec::new();
    for template in names(TEMPLATES) {
        for file in names(&format!("{TEMPLATES}/{template}")) {
            let about =
                image.resolve(format!("{TEMPLATES}/{template}/{file}")).and_then(|real| real.metadata().ok());
            if about.as_ref().is_none_or(|about| !about.is_dir()) {
                let is_executable = about.is_some_and(|about| about.permissions().mode() & 0o111 != 0);
                all.push(Found { template: template.clone(), file, is_executable });
            }
        }
    }
    all.sort();
    Some(all)
}

/// The files `dir/*/*` of the role of `node`, and those above and up to two levels below that may be misplaced commands.
pub(super) async fn files_of_templates(
    executor: &Executor<'_>,
    node: usize,
    dir: &str,
) -> Result<Vec<Found>, Error> {
    const LIST: &str = r#"CDPATH= cd -- "$1" || exit
        for f in *_* */* */*/*_* */*/*/*_*; do
            if [ -d "$f" ] || { [ ! -e "$f" ] && [ ! -h "$f" ]; }; then continue; fi
            if [ -x "$f" ]; then printf 'x/%s\0' "$f"; else printf 'n/%s\0' "$f"; fi
        done"#;
    let in_image = executor.image(node).and_then(|image| image.obtained.get()?.templates.as_ref());
    let listed = executor.ask(node, &["/bin/sh", "-c", LIST, "sh", dir]).await;
    // A shell also sees what is mounted, but an image need not have one.
    let has_shell = listed.as_ref().is_ok_and(|output| output.exit == Exit::Code(0));
    if let Some(files) = in_image.filter(|_| dir == TEMPLATES && !has_shell) {
        return Ok(files.clone());
    }
    let output =
        listed.map_err(|e| Error::Target(format!("cannot list the test templates in {dir}: {e}")))?;
    if output.exit != Exit::Code(0) {
        return Err(Error::Target(format!(
            "cannot list the test templates in {dir}: {}; set `templates` to their folder, or give `test` a `workload`",
            one_line(&String::from_utf8_lossy(&output.stderr))
        )));
    }
    let found = |entry: &str| {
        let (mode, path) = entry.split_once('/')?;
        let (folder, file) = path.rsplit_once('/').unwrap_or((".", path));
        let template = if path.matches('/').count() == 1 { folder.to_owned() } else { format!("{folder}/") };
        Some(Found { template, file: file.to_owned(), is_executable: mode == "x" })
    };
    Ok(String::from_utf8_lossy(&output.stdout).split('\0').filter_map(found).collect())
}
