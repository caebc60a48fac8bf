//! Broken stores and weak tests that crash states must not pass without a word, each beside a sound one.

use tempfile::TempDir;

use super::{compiled, judged};
use crate::support::squall;

const CRASHES: &str = "crashes: [kill, power-loss]";
const ERRORS: &str = "crashes: [disk-error, power-loss]";
const LOSSY: &str = "may_lose: {within: any, by: kill}";

/// The program `log.c`.
struct Log {
    program: String,
    _dir: TempDir,
}

impl Log {
    fn new() -> Log {
        let dir = tempfile::tempdir().expect("a folder");
        Log { program: compiled(dir.path(), "log"), _dir: dir }
    }

    /// A description with these keys at its top and in its `test`. Each of `tails` ends one command.
    fn description(&self, top: &str, habits: &str, tails: [&str; 2], keys: &str) -> String {
        let (program, [write, verify]) = (&self.program, tails);
        format!(
            "{top}\ntest: {{write: '{program} write {habits} {write}', verify: '{program} verify {habits} {verify}', {keys}}}"
        )
    }

    fn expect(
        &self,
        (top, habits, tails, keys): (&str, &str, [&str; 2], &str),
        code: i32,
        words: &str,
    ) -> String {
        let description = self.description(top, habits, tails, keys);
        let (done, _) = judged(&description, &[]);
        assert!(
            done.code == Some(code) && done.stderr.contains(words),
            "{description}\n{:?} {}",
            done.code,
            done.stderr
        );
        done.stderr
    }
}

pub fn disk_errors_are_followed_up() {
    let log = Log::new();
    for (top, habits, tail, code, words) in [
        ("", "sound", "", 0, "all that squall lists"),
        ("", "ignores", "", 1, "failed with EIO. Then `write` lost power"),
        ("", "retries", "", 1, "failed with EIO. Then `write` lost power"),
        ("", "segfaults", "", 1, "it died of SIGSEGV"),
        ("", "segfaults", "&& true", 1, "it died of SIGSEGV"),
        ("", "aborts", "", 0, "`write` aborted after a disk error"),
        ("", "aborts", "; true", 0, "`write` aborted after a disk error"),
        ("trouble: [cannot go on]", "sound", "", 0, "it printed “cannot go on”"),
        ("", "sound", "; ended=$?; echo handles SIGSEGV >&2; exit $ended", 0, "all that squall lists"),
    ] {
        log.expect((top, habits, [tail, ""], ERRORS), code, words);
    }
}

pub fn buffered_lines_are_noticed() {
    let log = Log::new();
    for (habits, tail, code, words) in [
        ("lazy", "", 1, "a record is lost"),
        ("lazy,buffers", "", 2, "as a buffer does"),
        ("lazy,buffers,marks", "", 2, "as a buffer does"),
        ("lazy,buffers,picky", "", 1, "as a buffer does"),
        ("lazy", "| grep .", 2, "as a buffer does"),
        ("long,buffers", "", 2, "as a buffer does"),
        ("batches", "", 0, "all that squall lists"),
    ] {
        log.expect(("", habits, [tail, ""], CRASHES), code, words);
    }
}

pub fn a_verifier_must_be_able_to_fail() {
    let log = Log::new();
    log.expect((LOSSY, "lazy,forgives", ["", ""], CRASHES), 0, "all that squall lists");
    log.expect((LOSSY, "lazy,forgives", ["", "| cat"], CRASHES), 2, "would not notice any damage");
    let top = format!("{LOSSY}\ntrouble: [is short]");
    log.expect((&top, "lazy,forgives,complains", ["", ""], CRASHES), 1, "a line matches `trouble`");
}

pub fn only_unexpected_failures_of_children_are_named() {
    const WARNING: &str = "a child process failed";
    let log = Log::new();
    let said = log.expect(("", "sound", ["", "&& true"], CRASHES), 0, "all that squall lists");
    assert!(!said.contains(WARNING), "{said}");
    let second_step = format!("; {} verify lazy,forgives", log.program);
    log.expect((LOSSY, "lazy", ["", &second_step], CRASHES), 0, WARNING);
}

pub fn outside_files_are_named() {
    let log = Log::new();
    for (tail, folder) in [
        ("&& mkdir /srv/db && echo 1 > /srv/db/new && mv /srv/db/new /srv/db/1", Some("/srv/db")),
        ("&& echo 1 > /tmp/db", Some("/tmp")),
        ("&& echo 1 > /tmp/db && rm /tmp/db && echo 1 > /srv/db.pid", None),
    ] {
        let said = log.expect(("", "sound", [tail, ""], "crashes: kill"), 0, "all that squall lists");
        let named =
            said.split_once("does not reach the files in ").and_then(|(_, rest)| rest.split(':').next());
        assert_eq!(named, folder, "{said}");
    }
}

pub fn the_command_line_says_what_does_not_fit() {
    let dir = tempfile::tempdir().expect("a folder");
    std::fs::write(dir.path().join("target.yaml"), "name: t\ntest: {write: 'true', verify: 'true'}")
        .expect("own folder");
    std::fs::write(
        dir.path().join("campaign.yaml"),
        "targets: [./target.yaml]\nprovider: simulated\ntime_limit: 1s",
    )
    .expect("own folder");
    let said = |arguments: &[&str]| {
        let output = squall().current_dir(dir.path()).arg("run").args(arguments).output();
        String::from_utf8_lossy(&output.expect("the binary starts").stderr).into_owned()
    };
    let warns = |arguments: &[&str]| said(arguments).contains("does not apply to crash states");
    assert!(warns(&["target.yaml", "--check", "--time-limit", "1s"]) && warns(&["campaign.yaml", "--check"]));
    assert!(!warns(&["target.yaml", "--check"]));
    std::fs::write(dir.path().join("store"), "a program").expect("own folder");
    let refusal = said(&["target.yaml"]);
    assert!(refusal.contains("`store` is a file") && refusal.contains("--store"), "{refusal}");
}
