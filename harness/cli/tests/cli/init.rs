//! `squall init` in projects as people have them.

use std::fs;

use tempfile::TempDir;

use crate::{code, squall, stderr, stdout};

const COMPOSE: &str = "name: mail\nservices:\n  redis: {image: 'redis:7', ports: ['6379:6379']}\n";
const PACKAGE: &str = r#"{"scripts": {"test": "node --test"}, "dependencies": {"ioredis": "5"}}"#;

fn project(files: &[(&str, &str)]) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    for (name, text) in files {
        fs::create_dir_all(dir.path().join(name).parent().unwrap()).unwrap();
        fs::write(dir.path().join(name), text).unwrap();
    }
    dir
}

/// The exit code, and all that was printed.
fn said(dir: &TempDir, args: &[&str]) -> (i32, String) {
    let output = squall(dir.path(), args).output().unwrap();
    (code(&output), format!("{}{}", stdout(&output), stderr(&output)))
}

fn read(dir: &TempDir, name: &str) -> String {
    fs::read_to_string(dir.path().join(name)).unwrap()
}

#[test]
fn the_description_has_the_services_and_every_test_runner() {
    let dir = project(&[
        ("docker-compose.yml", COMPOSE),
        ("docker-compose.override.yml", "services: {worker: {image: mail}}"),
        ("package.json", &format!("\u{feff}{PACKAGE}")),
        ("package-lock.json", "{}"),
        ("go.mod", "module mail"),
        ("internal/queue/queue_test.go", ""),
        ("node_modules/other/test_other.py", ""),
    ]);
    let (exit, text) = said(&dir, &["init"]);
    assert!(
        exit == 0 && text.contains("Services: redis, worker") && text.contains("squall run squall.yaml"),
        "{text}"
    );
    let description = read(&dir, "squall.yaml");
    assert!(
        description.contains("npm test: npm test\n      go test ./...: go test ./...\n"),
        "{description}"
    );
    assert!(!description.contains("pytest") && description.lines().count() <= 20, "{description}");
    let (exit, text) = said(&dir, &["run", ".", "--check"]);
    assert!(exit == 0 && ["mail", "worker", "commands"].iter().all(|word| text.contains(word)), "{text}");
    let workflow: serde_json::Value =
        serde_yaml::from_str(&read(&dir, ".github/workflows/squall.yml")).unwrap();
    let steps = &workflow["jobs"]["hunt"]["steps"];
    assert_eq!(
        [&steps[2]["run"], &steps[4]["run"], &steps[5]["with"]["file"]],
        ["npm ci", "go mod download", "squall.yaml"]
    );
}

#[test]
fn the_workflow_installs_the_version_of_the_language_that_the_project_names() {
    let (python, node) = (("test_mail.py", ""), ("package.json", PACKAGE));
    let (go, java) = (("mail_test.go", ""), ("src/test/MailTest.java", ""));
    for (files, language, version) in [
        ([python, (".python-version", "3.13.2\r\n")], "python", "3.13"),
        ([python, (".venv/pyvenv.cfg", "home = /usr/bin\nversion = 3.12.3\n")], "python", "3.12"),
        ([python, (".python-version", "${{ secrets.KEY }}")], "python", "3.15"),
        ([python, ("pyproject.toml", "[project]\nrequires-python = \">=3.11,<3.13\"")], "python", "3.11"),
        ([go, ("go.mod", "module mail\n\ngo 1.24.0\n")], "go", "1.24"),
        ([java, ("build.gradle", "sourceCompatibility = JavaVersion.VERSION_17")], "java", "17"),
        ([node, (".tool-versions", "python 3.12.1\nnodejs 22.3.0\n")], "node", "22"),
        ([node, (".nvmrc", "v24.1.0\n")], "node", "24"),
        ([node, (".nvmrc", "lts/*")], "node", "26"),
        ([go, ("go.mod", "module mail\n\ngo 1.24\n\ntoolchain go1.26.2\n")], "go", "1.26"),
        ([java, ("pom.xml", "<java.version>1.8</java.version>")], "java", "8"),
        ([java, ("build.gradle.kts", "languageVersion = JavaLanguageVersion.of(21)")], "java", "21"),
    ] {
        let dir = project(&files);
        assert_eq!(said(&dir, &["init"]).0, 0);
        let workflow: serde_json::Value =
            serde_yaml::from_str(&read(&dir, ".github/workflows/squall.yml")).unwrap();
        let step = &workflow["jobs"]["hunt"]["steps"][1];
        assert_eq!(step["with"][format!("{language}-version")], version, "{files:?}");
        assert!(step["uses"].as_str().unwrap().starts_with(&format!("actions/setup-{language}@")), "{step}");
    }
}

#[test]
fn nothing_is_overwritten() {
    let dir = project(&[
        ("compose.yaml", COMPOSE),
        ("squall.yaml", "mine"),
        (".github/workflows/squall.yml", "mine"),
    ]);
    std::os::unix::fs::symlink("elsewhere", dir.path().join("SQUALL.md")).unwrap();
    let (exit, text) = said(&dir, &["init"]);
    assert!(exit == 0 && text.matches("which exists").count() == 3, "{text}");
    assert_eq!([read(&dir, "squall.yaml"), read(&dir, ".github/workflows/squall.yml")], ["mine"; 2]);
    assert!(!dir.path().join("elsewhere").exists() && read(&dir, "compose.yaml") == COMPOSE);
    assert_eq!(said(&dir, &["init", "missing"]).0, 254);
}

#[test]
fn a_project_within_a_repository_gets_its_workflow_at_the_top() {
    let dir =
        project(&[(".git/HEAD", ""), ("my: app/compose.yaml", COMPOSE), ("my: app/tests/test_mail.py", "")]);
    assert_eq!(said(&dir, &["init", "my: app"]).0, 0);
    let workflow: serde_json::Value =
        serde_yaml::from_str(&read(&dir, ".github/workflows/squall-my--app.yml")).unwrap();
    let steps = &workflow["jobs"]["hunt"]["steps"];
    assert_eq!([&steps[2]["working-directory"], &steps[3]["with"]["working-directory"]], ["my: app"; 2]);
    assert!(read(&dir, "my: app/squall.yaml").contains("workload: pytest\n"));
}

#[test]
fn what_is_missing_is_said_and_cannot_pass() {
    let refused = "services: {app: {image: app, privileged: true}}";
    for (files, next, error) in [
        (
            &[("package.json", &*PACKAGE.replace("ioredis", "express"))][..],
            "under `roles` in squall.yaml\n  npm install",
            "`roles` is empty; write",
        ),
        (&[("compose.yaml", refused)], "privileged", "privileged"),
    ] {
        let dir = project(files);
        let (exit, text) = said(&dir, &["init"]);
        assert!(exit == 0 && text.contains(next), "{text}");
        let (exit, text) = said(&dir, &["run", "squall.yaml"]);
        assert!(exit == 254 && text.contains(error), "{text}");
    }
    let dir = project(&[("compose.yaml", COMPOSE)]);
    assert!(said(&dir, &["init"]).1.contains("Tests: none found"));
    let (exit, text) = said(&dir, &["run", "squall.yaml", "--check"]);
    assert!(exit == 0 && text.contains("health"), "{text}");
}

#[test]
fn drivers_and_addresses_become_roles_without_their_passwords() {
    let settings = "TEST_DB=postgresql+psycopg://shop:Tiger55abc@localhost:5433/shop_test?password=Tiger55abc\r\n\
                    LIVE_DB=postgres://boss:Tiger55abc@db.example.test/live\r\n";
    let dir = project(&[
        ("requirements.txt", "psycopg\nredis\ntestcontainers\n# pymysql\n"),
        (".env", settings),
        ("alembic.ini", ""),
        ("tests/test_shop.py", ""),
    ]);
    let (_, text) = said(&dir, &["init"]);
    assert!(
        text.contains("Services: postgresql, redis, from") && text.contains("use testcontainers"),
        "{text}"
    );
    for name in ["squall.yaml", "squall-workload.yaml"] {
        let text = read(&dir, name);
        let url = r#"TEST_DB: "postgresql+psycopg://shop@localhost:5433/shop_test""#;
        for part in [
            url,
            "publish: {client: 5433}",
            "--superuser -- shop\n",
            "-- shop_test\n",
            "setup: alembic upgrade head",
        ] {
            assert!(text.contains(part), "`{part}` in {text}");
        }
        assert!(["Tiger", "boss", "LIVE"].iter().all(|word| !text.contains(word)), "{text}");
        let (exit, text) = said(&dir, &["run", name, "--check"]);
        assert_eq!(exit, 0, "{text}");
    }
}

#[test]
fn maven_and_gradle_are_found_and_a_workbench_is_skipped() {
    let compose =
        format!("{COMPOSE}  dev: {{build: ., command: bash}}\n  web: {{image: web, ports: ['80:80']}}\n");
    for (file, command) in [("pom.xml", "mvn test"), ("build.gradle.kts", "./gradlew test")] {
        let dir = project(&[
            ("compose.yaml", &compose),
            (file, ""),
            ("gradlew", ""),
            ("a/src/test/kotlin/A.kt", ""),
        ]);
        assert_eq!(said(&dir, &["init"]).0, 0);
        assert!(read(&dir, "squall.yaml").contains(&format!("workload: {command}\n")));
        for name in ["squall.yaml", "squall-workload.yaml"] {
            let (exit, text) = said(&dir, &["run", name, "--check"]);
            assert!(exit == 0 && read(&dir, name).contains(r#""dev": {x-squall: {skip: true}}"#), "{text}");
        }
    }
}

#[test]
fn a_compose_file_with_a_test_stays_the_description() {
    let dir = project(&[("compose.yaml", &format!("{COMPOSE}x-squall: {{test: {{finally: 'false'}}}}\n"))]);
    assert!(said(&dir, &["init"]).1.contains("squall run . "));
    let (exit, text) = said(&dir, &["run", ".", "--check"]);
    assert!(exit == 0 && text.contains("commands"), "{text}");
}

#[test]
fn a_job_needs_a_description_and_is_the_only_file_written() {
    let dir = project(&[]);
    let (code, text) = said(&dir, &["init", "--job", "slurm"]);
    assert!(code == 254 && text.contains("run `squall init` first"), "{text}");
    let dir = project(&[("squall.yaml", "name: mine\n"), ("squall-job.sh", "mine")]);
    for engine in ["kubernetes", "slurm"] {
        assert_eq!(said(&dir, &["init", "--job", engine]).0, 0);
    }
    let jobs: serde_json::Value = serde_yaml::from_str(&read(&dir, "squall-job.yaml")).unwrap();
    let command = &jobs["items"][0]["spec"]["template"]["spec"]["containers"][0]["command"];
    assert_eq!([&command[2], &command[3]], ["squall.yaml", "--share"]);
    assert_eq!(read(&dir, "squall-job.sh"), "mine");
    assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 3);
}
