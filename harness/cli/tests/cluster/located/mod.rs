//! Stories name the lines of the user's code in each language. The servers beside this file mark the two that they must name.

mod causes;
mod replays;

use std::path::Path;
use std::process::Command;

use serde_json::{Value as Json, json};
use squall_testing::Test;
use tempfile::TempDir;

use crate::explained::{LOAD, TARGET, command, project, texts};
use crate::needs::python;
use crate::support::only_run;

const POWER_LOSS: &str = "time_limit: 1s\nschedule: {at: 300ms, fault: power-loss, for: 100ms}\n";
const PYTHON: &str = "/usr/bin/python3 -S {dir}/server.py";
const BUILT: &str = "{dir}/server";
const CC: &str = "cc -g -Wall -Wextra -Werror -pthread -o server";
const JAVAC: &str = "javac -Xlint:all -Werror";

pub fn tests() -> Vec<Test> {
    let of = |language: &str, file: &'static str, build: &str, start: &'static str| {
        let build = build.to_owned();
        Test::new(&format!("a_story_names_the_lines_of_{language}"), move || {
            lines_are_named(file, &build, start)
        })
    };
    let compiled = "java -Xcomp -XX:CompileCommand=compileonly,Server::* -cp {dir} Server";
    let tests = [
        of("c", "server.c", &format!("{CC} -O2 -gz"), BUILT),
        of("static_c", "server.c", &format!("{CC} -O2 -static"), BUILT),
        of("rust", "server.rs", "rustc -g -D warnings", BUILT).needs_program("rustc", "rustc").nightly(),
        of("go", "server.go", "go build", BUILT).needs_program("go", "golang-go"),
        of("python", "server.py", "true", PYTHON),
        // The interpreter's structures change with each release, and the PATH has a newer one than the distribution.
        of("the_default_python", "server.py", "true", "python3 -S {dir}/server.py"),
        of("javascript", "server.mjs", "true", "node {dir}/server.mjs").needs_program("node", "nodejs"),
        of("java", "Server.java", JAVAC, "java -cp {dir} Server")
            .needs_program("javac", "default-jdk-headless"),
        of("compiled_java", "Server.java", JAVAC, compiled)
            .needs_program("javac", "default-jdk-headless")
            .nightly(),
        Test::new("a_story_says_how_to_get_lines", without_debug_information),
        Test::new("a_story_names_the_line_of_a_crash", a_crash_is_located),
        Test::new("a_story_names_the_line_of_a_preemption", a_race_is_located),
        Test::new("a_story_quotes_no_password_of_the_source", a_written_password_is_masked),
        Test::new("a_story_says_that_a_kill_is_enough", a_kill_is_enough),
    ];
    tests.into_iter().chain(causes::tests()).chain(replays::tests()).map(|test| test.needs(python)).collect()
}

fn source(file: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/located").join(file))
        .expect("a server")
}

/// A project whose run has failed.
fn failed(campaign: &str, (file, text): (&str, &str), build: &str, start: &str) -> TempDir {
    let project = project(campaign);
    let target = TARGET.replace("[/usr/bin/python3, -S, '{dir}/server.py']", &format!("'{start}'"));
    for (name, text) in [(file, text), ("target.yaml", &target)] {
        std::fs::write(project.path().join(name), text).expect("a file");
    }
    let built = Command::new("sh").args(["-c", &format!("{build} {file}")]).current_dir(&project).status();
    assert!(built.expect("a shell").success());
    command(project.path(), 1, &["run", "c.yaml"]);
    project
}

fn story(project: &TempDir) -> Json {
    command(project.path(), 0, &["explain", "--time-limit", "1ms"]).json
}

fn decisive(story: &Json) -> &Json {
    story["steps"]
        .as_array()
        .and_then(|all| all.iter().find(|it| it["decisive"] == true))
        .unwrap_or_else(|| panic!("{story}"))
}

fn line_of(text: &str, mark: &str) -> Json {
    json!(text.lines().position(|line| line.ends_with(mark)).expect("a mark") + 1)
}

fn lines_are_named(file: &str, build: &str, start: &str) {
    let text = source(file);
    let project = failed(&format!("{LOAD}{POWER_LOSS}"), (file, &text), build, start);
    let (run, story) = (only_run(&project.path().join("store")), story(&project));
    for (depth, (function, mark)) in [("store", "inner"), ("serve", "outer")].into_iter().enumerate() {
        let location = &decisive(&story)["locations"][depth];
        assert!(location["function"].as_str().is_some_and(|it| it.ends_with(function)), "{story}");
        assert_eq!((&location["file"], &location["line"]), (&json!(file), &line_of(&text, mark)), "{story}");
    }
    let page = std::fs::read_to_string(run.join("report.html")).expect("a report");
    assert!(page.contains(" inner\n</mark>") && story["hint"].is_null());
}

fn without_debug_information() {
    let story = story(&failed(
        &format!("{LOAD}{POWER_LOSS}"),
        ("server.c", &source("server.c")),
        "cc -s -o server",
        BUILT,
    ));
    assert!(story["hint"].as_str().is_some_and(|it| it.contains("`-g`")), "{story}");
    assert_eq!(decisive(&story)["locations"], json!([]));
}

fn a_crash_is_located() {
    let text = source("server.c")
        .replace("!= len) _exit(1)", "&& lseek(file, 0, SEEK_END) > 20) *(volatile int *)0 = 1");
    let story = story(&failed(
        &format!("{LOAD}time_limit: 2s\nrecovery_limit: 2s\nfaults: [none]\n"),
        ("server.c", &text),
        CC,
        BUILT,
    ));
    assert!(
        decisive(&story)["text"].as_str().is_some_and(|it| it.contains("crashes with SIGSEGV")),
        "{story}"
    );
    assert_eq!(decisive(&story)["locations"][0]["line"], line_of(&text, "inner"));
}

fn a_race_is_located() {
    let (text, load) = (source("race.c"), LOAD.replace("rate: 5", "rate: 300").replace("500ms", "0s"));
    let campaign = format!(
        "{load}time_limit: 2s\nschedule: {{at: 0s, for: 2s, fault: {{threads: {{modes: [preempt]}}}}}}\n"
    );
    let story = story(&failed(&campaign, ("race.c", &text), CC, BUILT));
    let calls = story["steps"]
        .as_array()
        .expect("steps")
        .iter()
        .flat_map(|it| it["calls"].as_array().expect("calls"));
    assert!(
        calls.filter(|it| it["verb"] == "stall").any(|it| it["locations"][0]["function"] == "store"),
        "{story}"
    );
}

fn a_written_password_is_masked() {
    let text = source("server.py").replace(
        "file.write(data)",
        "password = \"k7-Swordfish-91\"\n    open('other', 'w').write(password)\n    file.write(data)",
    );
    let story =
        story(&failed(&format!("{LOAD}{POWER_LOSS}"), ("server.py", &text), "true", PYTHON)).to_string();
    assert!(story.contains("***” to `other`") && !story.contains("Swordfish"), "{story}");
}

fn a_kill_is_enough() {
    let text = source("server.py").replace("ab+", "wb+");
    let project = failed(&format!("{LOAD}{POWER_LOSS}"), ("server.py", &text), "true", PYTHON);
    let story = command(project.path(), 0, &["explain"]).json;
    assert_eq!(
        (&story["weaker"], texts(&story, "loss")),
        (&json!("a kill in place of the power-loss"), Vec::new()),
        "{story}"
    );
}
