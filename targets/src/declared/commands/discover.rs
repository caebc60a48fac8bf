//! Lists the files of test templates.

use squall_cluster::Exit;
use squall_engine::Error;

use super::execute::Executor;
use crate::declared::excerpt::one_line;

/// A file directly in a template's folder, or a link to one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Found {
    pub template: String,
    pub file: String,
    pub is_executable: bool,
}

/// The files `dir/*/*` where the commands run. This is the only part of a test that needs a shell there.
pub(super) async fn files_of_templates(executor: &Executor<'_>, dir: &str) -> Result<Vec<Found>, Error> {
    const LIST: &str = r#"CDPATH= cd -- "$1" || exit
        for f in */*; do
            if [ -d "$f" ] || { [ ! -e "$f" ] && [ ! -h "$f" ]; }; then continue; fi
            if [ -x "$f" ]; then printf 'x/%s\0' "$f"; else printf 'n/%s\0' "$f"; fi
        done"#;
    let output = executor.ask(&["/bin/sh", "-c", LIST, "sh", dir]).await?;
    if output.exit != Exit::Code(0) {
        return Err(Error::Target(format!(
            "cannot list the test templates in {dir}: {}; set `templates` to their folder, or give `test` a `workload`",
            one_line(&String::from_utf8_lossy(&output.stderr))
        )));
    }
    let found = |entry: &str| {
        let (mode, path) = entry.split_once('/')?;
        let (template, file) = path.split_once('/')?;
        Some(Found { template: template.to_owned(), file: file.to_owned(), is_executable: mode == "x" })
    };
    Ok(String::from_utf8_lossy(&output.stdout).split('\0').filter_map(found).collect())
}
