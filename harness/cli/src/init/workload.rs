//! A workload in the project's language, which cannot pass until its two functions are filled in.

use squall_targets::external::package_for;

use super::project::Files;
use super::runner::Language;

pub(super) const FOLDER: &str = "squall-workload";
pub(super) const DESCRIPTION: &str = "squall-workload.yaml";

pub(super) struct Workload {
    /// Below [`FOLDER`]; the one to fill in comes first.
    pub files: Vec<(&'static str, String)>,
    /// As YAML.
    pub command: String,
    /// The command that compiles it, in the project's folder.
    pub build: Option<String>,
}

/// A module of its own, which can import the project's.
fn go_module(project: &Files) -> String {
    let text = project.text("go.mod");
    let name = text.lines().find_map(|line| line.strip_prefix("module ")?.split_whitespace().next());
    // Without the requirement, `go mod tidy` would take the latest drivers instead of the project's.
    let parent = name.map_or_else(String::new, |name| {
        let major =
            name.rsplit_once("/v").or(name.rsplit_once(".v")).and_then(|(_, it)| it.parse::<u32>().ok());
        format!("\nrequire {name} v{}.0.0\n\nreplace {name} => ../\n", major.unwrap_or(0))
    });
    format!("module workload\n\ngo 1.27\n\nrequire squall v0.0.0\n\nreplace squall => ./squall\n{parent}")
}

impl Workload {
    pub fn of(language: &Language, project: &Files) -> Workload {
        let (files, command, build) = match language {
            Language::Python(python) => (
                vec![("workload.py", include_str!("workloads/workload.py").to_owned())],
                format!("[{python}, -m, {FOLDER}.workload]"),
                None,
            ),
            Language::JavaScript => (
                vec![("workload.mjs", include_str!("workloads/workload.mjs").to_owned())],
                format!("[node, {FOLDER}/workload.mjs]"),
                None,
            ),
            Language::Go => (
                vec![
                    ("main.go", include_str!("workloads/main.go").to_owned()),
                    ("go.mod", go_module(project)),
                ],
                format!("[{FOLDER}/workload]"),
                Some(format!("(cd {FOLDER} && go mod tidy && go build)")),
            ),
            Language::Java => {
                let classes = if project.has("pom.xml") {
                    "target/classes"
                } else {
                    "build/classes/java/main:build/classes/kotlin/main:build/resources/main"
                };
                let path = format!("{classes}:{FOLDER}/lib/*");
                (
                    vec![("Main.java", include_str!("workloads/Main.java").to_owned())],
                    format!(
                        r#"[java, -ea, "-XX:TieredStopAtLevel=1", -cp, "{FOLDER}/classes:{path}", Main]"#
                    ),
                    Some(format!("javac -cp '{FOLDER}:{path}' -d {FOLDER}/classes {FOLDER}/Main.java")),
                )
            }
        };
        Workload { files, command, build }
    }

    /// The files of the package that it is compiled with, for the folder `squall` beside it.
    pub fn package(&self) -> &'static [(&'static str, &'static str)] {
        package_for(&Vec::from_iter(self.files.iter().map(|(name, text)| (*name, text.as_str()))))
    }
}
