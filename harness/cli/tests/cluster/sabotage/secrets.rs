//! A program prints and stores secrets from every source, and none may be found afterwards.

use std::fs;
use std::path::Path;

use super::project::Project;

/// A part of every secret.
const MARK: &str = "hush-";
const COMPOSE: &str = "
services:
  db:
    image: 'store:1'
    command: [store, serve]
    environment: {LEAK: '${PLAIN} ${URL} ${ADMIN_TOKEN} hush-in-a-file'}
    healthcheck: {test: [CMD, store, probe, '${PLAIN}', '${URL}']}
    secrets: [own]
secrets: {own: {file: ./secret}}
x-squall: {test: {on: db, workload: [store, probe, '${PLAIN}']}}
";

/// Fails if a name or a file below `path` has a secret.
pub fn search(path: &Path) {
    assert!(!path.to_string_lossy().contains(MARK), "{}", path.display());
    let kind = path.symlink_metadata().expect("it exists").file_type();
    if kind.is_dir() {
        fs::read_dir(path).expect("a folder").for_each(|entry| search(&entry.expect("an entry").path()));
    } else if kind.is_file() {
        let bytes = fs::read(path).expect("a file");
        let text = String::from_utf8_lossy(&zstd::decode_all(&*bytes).unwrap_or(bytes)).into_owned();
        assert_eq!(text.lines().find(|line| line.contains(MARK)), None, "{}", path.display());
    }
}

pub fn stay_out(provider: &str) {
    let project = Project::new("compose", "assertions", "never-restarts");
    project.write("target.yaml", COMPOSE);
    project.write(".env", "PLAIN=hush-in-dotenv\n");
    project.write("secret", "hush-in-a-file\n");
    let said = |args: &str, code: i32, more: &[(&str, &str)]| {
        let mut command = project.command(args);
        let output = command
            .env("URL", "db://me:hush-in-a-url@db/x")
            .envs(more.iter().copied())
            .output()
            .expect("it runs");
        let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        assert!(output.status.code() == Some(code) && !said.contains(MARK), "{args}: {said}");
        said
    };
    let flags = format!(
        r#"campaign.yaml --provider {provider} --target {{"target.yaml":{{"ADMIN_TOKEN":"hush-in-a-flag"}}}}"#
    );
    said("run --target {t:{pass:hush-unclosed", 254, &[]);
    said(&format!("run {flags} --check"), 0, &[]);
    assert!(said(&format!("run {flags}"), 1, &[]).contains("connecting with ****"));
    if provider == "simulated" {
        assert!(said("replay store/latest", 254, &[]).contains("set SQUALL_SECRET_ADMIN_TOKEN"));
        said("replay store/latest", 1, &[("SQUALL_SECRET_ADMIN_TOKEN", "hush-in-a-flag")]);
        said(&format!("hunt {flags} --seeds 1 --no-shrink"), 1, &[]);
    }
    search(&project.dir().join("store"));
}
