//! The commands that `squall init` prints and writes into its guides, in a small project with Redis.

use std::process::Command;

use super::{PYTHON, Project, expect};
use crate::support::squall;

const SUITE: &str = "import os, redis, unittest\n\nclass Cache(unittest.TestCase):\n    def test_keeps(self):\n        \
    cache, value = redis.from_url(os.environ['REDIS_URL'], socket_timeout=1), os.urandom(8)\n        \
    cache.set(value, value)\n        self.assertEqual(cache.get(value), value)\n\nunittest.main()\n";

fn shell(project: &Project, line: &str) -> Command {
    let binary = std::path::PathBuf::from(squall().get_program());
    let folders =
        [binary.as_path(), PYTHON.as_ref()].map(|it| it.parent().expect("a folder").display().to_string());
    let mut command = Command::new("/bin/sh");
    let path = format!("{}:{}", folders.join(":"), std::env::var("PATH").unwrap_or_default());
    command.args(["-c", &format!("exec >&2; {line}")]).current_dir(project.path()).env("PATH", path);
    command
}

/// The commands that it prints after this heading.
fn printed(said: &str, heading: &str) -> Vec<String> {
    let lines = said.lines().skip_while(|line| !line.starts_with(heading)).skip(1);
    lines.map_while(|line| Some(line.strip_prefix("  ")?.split('#').next()?.trim().to_owned())).collect()
}

pub fn every_command_works() {
    let project = Project::new(&[("requirements.txt", "redis\n"), ("runtests.py", SUITE)]);
    let said = expect(&mut shell(&project, "squall init"), 0, &["Services: redis"]).stderr;
    let read = |name: &str| std::fs::read_to_string(project.path().join(name)).expect("a file");
    let client = "__import__('redis').Redis(node.host, socket_timeout=1)";
    let filled = read("squall-workload/workload.py")
        .replace(r#"raise NotImplementedError("fill in `store`")"#, &format!("{client}.sadd('items', item)"))
        .replace(
            r#"raise NotImplementedError("fill in `load`")"#,
            &format!("return list(map(int, {client}.smembers('items')))"),
        );
    project.write("squall-workload/workload.py", &filled);
    let guides = read("SQUALL.md") + &read(".agents/skills/squall/SKILL.md");
    let blocks = guides.split("```sh\n").skip(1).filter_map(|rest| rest.lines().next());
    let quoted = guides
        .lines()
        .flat_map(|line| line.split('`').skip(1).step_by(2))
        .chain(blocks)
        .filter(|it| it.starts_with("squall "));
    let mut all =
        [printed(&said, "Next"), printed(&said, "A workload"), quoted.map(str::to_owned).collect()].concat();
    all.sort();
    all.dedup();
    let (of_failure, others): (Vec<_>, Vec<_>) = all.iter().partition(|line| line.contains("RUN"));
    assert!(others.len() >= 12 && of_failure.len() == 2, "{all:?}");
    for line in others {
        let limit = match line.split(' ').nth(1) {
            Some("hunt") => " --seeds 3 --faults kill",
            Some("run") => " --time-limit 10s",
            _ => "",
        };
        expect(&mut shell(&project, &format!("{line}{limit}")), 0, &[]);
    }
    let lazy =
        read("squall-workload.yaml").replace("system: redis", "system: redis\n    options: {fsync: 'no'}");
    project.write("squall-workload.yaml", &lazy);
    let fail = "squall run squall-workload.yaml --provider simulated --seed 1 --faults power-loss --rate 20 --time-limit 10s --store lazy";
    expect(&mut shell(&project, fail), 1, &["nothing is lost"]);
    let run = crate::support::only_run(&project.path().join("lazy"));
    for line in of_failure {
        let code = i32::from(line.contains("replay"));
        expect(&mut shell(&project, &line.replace("RUN", &run.to_string_lossy())), code, &[]);
    }
}

pub fn an_empty_workload_builds_and_cannot_pass() {
    for files in [
        [("requirements.txt", "redis"), ("test_a.py", "")],
        [
            ("package.json", r#"{"scripts": {"test": "jest"}, "dependencies": {"ioredis": "5"}}"#),
            ("a.test.js", ""),
        ],
        [("go.mod", "module example.test/redis\n"), ("a_test.go", "")],
        [("pom.xml", "<artifactId>jedis</artifactId>"), ("src/test/java/A.java", "")],
    ] {
        let project = Project::new(&files);
        let said = expect(&mut shell(&project, "squall init"), 0, &[]).stderr;
        let line = printed(&said, "A workload")
            .join(" && ")
            .replace("squall hunt", "squall doctor --provider simulated");
        let mut command = shell(&project, &line);
        expect(command.env("TMPDIR", project.path()), 1, &["fill in `store`"]);
    }
}
