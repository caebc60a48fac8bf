//! What the commands of a description show of a bug reaches the result, and what faults do to them is no failure.

use squall_testing::Test;

use crate::scripted::Scripted;

const SEGFAULT: &str = "sh -c \"kill -SEGV \\$\\$\"";
const MAINTENANCE: &str = "{at: 1s, for: 15s, fault: maintenance}";
const UPGRADE: &str = "{at: 2s, for: 2s, fault: {upgrade: {to: {v: two}}}}";

struct Case {
    name: &'static str,
    /// Keys of the role `app`. `SEGFAULT` stands for a process that crashes.
    keys: &'static str,
    /// The keys of a role with `once`, if there is one.
    migration: &'static str,
    steps: &'static [&'static str],
    code: i32,
    words: &'static str,
}

const PLAIN: Case = Case { name: "", keys: "", migration: "", steps: &[MAINTENANCE], code: 0, words: "" };

const CASES: [Case; 11] = [
    Case {
        name: "crash_of_a_probe",
        keys: "healed: {command: 'test -e probed && exit; touch probed; exec SEGFAULT'}",
        steps: &["{at: 1s, for: 1s, fault: kill}"],
        words: "`probe` on app ended with signal 11",
        ..PLAIN
    },
    Case {
        name: "crash_in_a_pipeline",
        keys: "maintenance: {dump: 'SEGFAULT | cat'}",
        words: "SIGSEGV",
        ..PLAIN
    },
    Case {
        name: "trouble_before_a_hang",
        keys: "maintenance: {compact: 'test -e done || ( touch done; echo FATAL stuck; sleep 99; )'}",
        steps: &["{at: 1s, for: 25s, fault: maintenance}"],
        words: "`trouble`: FATAL stuck",
        ..PLAIN
    },
    Case {
        name: "trouble_after_repeated_lines",
        keys: "maintenance: {compact: 'seq -f \"FATAL busy at %g\" 50; echo FATAL corrupt'}",
        words: "`trouble`: FATAL corrupt",
        ..PLAIN
    },
    Case {
        name: "exception_of_a_thread",
        keys: "maintenance: {compact: 'printf \"Exception in thread T:\\nTraceback (most recent call last):\\n  File x\\nKeyError: 7\\n\"'}",
        words: "an error: KeyError",
        ..PLAIN
    },
    Case {
        name: "trouble_of_a_job",
        keys: "jobs: [{command: echo FATAL no index}], maintenance: {idle: 'true'}",
        words: "`trouble`: FATAL no index",
        ..PLAIN
    },
    Case {
        name: "trouble_after_a_repeated_migration",
        migration: "restart: on-failure, command: 'test -e tried || ! touch tried || exit 1; test {option.v} = one || echo FATAL dropped'",
        steps: &[UPGRADE],
        code: 1,
        words: "FATAL dropped",
        ..PLAIN
    },
    Case {
        name: "trouble_of_a_migration_beside_a_fault",
        migration: "command: 'test {option.v} = one || ( sleep 0.2; echo FATAL no database; )'",
        steps: &["{at: 1s, for: 2s, fault: kill}", UPGRADE],
        words: "is excused",
        ..PLAIN
    },
    Case {
        name: "trouble_of_a_migration_after_a_disk_error",
        keys: "maintenance: {flush: 'dd if=/dev/zero of=file count=1 conv=fsync status=none; true'}",
        migration: "command: 'test {option.v} = one || echo FATAL the database refuses'",
        steps: &[
            "{at: 500ms, for: 1s, fault: {disk-error: {share: 1}}}",
            "{at: 700ms, for: 500ms, fault: maintenance}",
            UPGRADE,
        ],
        words: "is excused",
        ..PLAIN
    },
    Case {
        name: "migration_that_outlasts_its_step",
        migration: "command: 'test {option.v} != two || sleep 5'",
        steps: &[UPGRADE, "{at: 5s, for: 9s, fault: {upgrade: {to: {v: three}}}}"],
        words: "nodes upgraded 1",
        ..PLAIN
    },
    Case {
        name: "migration_that_hangs",
        migration: "command: 'test {option.v} != two || sleep 999'",
        steps: &[UPGRADE, "{at: 5s, for: 150s, fault: {upgrade: {to: {v: three}}}}"],
        words: "did not end within",
        ..PLAIN
    },
];

pub fn tests() -> Vec<Test> {
    CASES.iter().map(|case| Test::new(&format!("tools_{}", case.name), move || judge(case))).collect()
}

fn judge(&Case { keys, migration, steps, code, words, .. }: &Case) {
    let mut target = format!(
        "name: app\ntrouble: [FATAL]\noptions: {{v: one}}\nroles:\n  \
         app: {{command: [sleep, infinity], env: {{V: '{{option.v}}'}}, ready: {{command: ['true']}}, {keys}}}\n"
    );
    if !migration.is_empty() {
        target += &format!("  migrate: {{once: true, {migration}}}\n");
    }
    let project = Scripted::new("", "");
    project.write("target.yaml", target.replace("SEGFAULT", SEGFAULT));
    project.write("campaign.yaml", format!("targets: [target.yaml]\nschedule: [{}]", steps.join(", ")));
    let run = "run campaign.yaml --provider simulated --seed 1 --warm-up 0s --time-limit 160s";
    let done = project.ends_with(code, run);
    assert!(done.stderr.contains(words), "{}", done.stderr);
}
