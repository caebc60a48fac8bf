//! The user's secrets stay out of exports, arguments and leftovers, and programs beside the cluster change no file.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::{Command, Stdio};

use squall_testing::Test;

use crate::needs::clusters;
use crate::sabotage::secrets::search;
use crate::scripted::{RUN, Scripted};
use crate::support::{finish, squall, wait_until};

pub fn tests() -> Vec<Test> {
    vec![
        Test::new("a_campaign_shows_no_password", a_campaign_shows_no_password),
        Test::new("a_replay_asks_for_the_secret_of_an_upgrade", a_replay_asks_for_the_secret_of_an_upgrade),
        Test::new("an_export_has_no_secret_and_still_fails", an_export_has_no_secret_and_still_fails),
        Test::new("an_export_that_blanking_breaks_is_refused", an_export_that_blanking_breaks_is_refused),
        Test::new("killed_commands_leave_no_secret_for_long", killed_commands_leave_no_secret_for_long),
        clusters("a_version_command_changes_no_file", a_version_command_changes_no_file),
    ]
}

fn a_replay_asks_for_the_secret_of_an_upgrade() {
    let project = Scripted::new(
        "",
        "options: {password: none}\nsetup: {command: 'true', env: {P: '{option.password}'}}",
    );
    project.write(
        "campaign.yaml",
        "targets: [target.yaml]\nschedule: [{at: 0s, fault: {upgrade: {to: {password: hush-of-two}}}, for: 500ms}]",
    );
    finish(
        &mut project.command("run campaign.yaml --nodes 1 --provider simulated --warm-up 0s --time-limit 1s"),
    );
    let run = project.latest();
    search(&project.path("store"));
    assert!(
        project.ends_with(254, "replay store/latest").stderr.contains("set SQUALL_SECRET_UPGRADED_PASSWORD")
    );
    assert_eq!(project.path("store/latest").canonicalize().ok().as_deref(), Path::new(&run).parent());
}

fn an_export_has_no_secret_and_still_fails() {
    let script = "cat $here/app.xml $here/.env.local; printf '\\377\\n'; . $here/production.conf; [ $cache = on ] && echo FATAL $(tail -c 32 $here/app.xml)";
    let project = Scripted::new(script, "");
    project.write("app.xml", b"<!-- Gr\xf6\xdfe --><password>hush-in-xml</password>\n");
    project.write(".env.local", "TIER=production\nSIGNING_KEY=\"hush-1\nhush-2\"\n");
    project.write("production.conf", "cache=on\n");
    project.ends_with(1, RUN);
    let run = project.latest();
    project.ends_with(0, "explain --time-limit 1s --export bug");
    search(&project.path("bug"));
    let traced = project.ends_with(1, &format!("replay {run} --trace n1")).json;
    let trace = fs::read_to_string(project.path(traced["trace"].as_str().expect("a path"))).expect("a trace");
    assert!(trace.contains("<password>***") && !trace.contains("hush-"), "{trace}");
    assert!(
        fs::read_to_string(project.path("bug/README.md"))
            .expect("a report")
            .contains("and showed the failure")
    );
    assert!(project.ends_with(0, "run bug/smallest.yaml").stderr.contains("INVALID (as expected)"));
}

fn an_export_that_blanking_breaks_is_refused() {
    let project = Scripted::new("password=hush-in-code\ncase $password in h*) echo FATAL; esac", "");
    project.ends_with(1, RUN);
    assert!(project.ends_with(254, "explain --time-limit 1s --export bug").stderr.contains("system/app.sh"));
    assert!(!project.path("bug").exists());
}

/// The command lines of the processes below this one.
fn arguments_below(process: &str) -> String {
    let read = |path: String| fs::read_to_string(path).unwrap_or_default();
    let tasks = fs::read_dir(format!("/proc/{process}/task")).into_iter().flatten().flatten();
    let children: String = tasks.map(|task| read(format!("{}/children", task.path().display()))).collect();
    children
        .split_whitespace()
        .map(|child| read(format!("/proc/{child}/cmdline")) + &arguments_below(child))
        .collect()
}

fn killed_commands_leave_no_secret_for_long() {
    let script = ". $here/.env; echo $DB_PASSWORD > $DB_PASSWORD; while sleep 1; do :; done";
    let project = Scripted::new(script, "setup: {command: 'true', env: {API_TOKEN: hush-in-env}}");
    project.write(".env", "DB_PASSWORD=hush-in-dotenv\n");
    for command in
        [RUN.replace("1s", "100h"), "hunt target.yaml --nodes 1 --provider simulated --parallel 1".to_owned()]
    {
        let mut child =
            project.command(&command).stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("it starts");
        let (mut arguments, mut grep) = (String::new(), Command::new("grep"));
        grep.args(["-rqs", "hush-in-dotenv"]).arg(project.path("store"));
        wait_until("the secret is written", || {
            arguments = arguments_below(&child.id().to_string());
            arguments.contains("simulated-engine") && grep.status().is_ok_and(|it| it.success())
        });
        child.kill().and_then(|()| child.wait()).expect("it ends");
        assert!(!arguments.contains("hush-"), "{arguments}");
        let left = fs::read_dir(project.path("store/latest"))
            .expect("a folder")
            .flatten()
            .filter_map(|it| it.metadata().ok());
        assert!(left.filter(|it| it.is_dir()).any(|it| it.permissions().mode() & 0o77 == 0));
        // A child that was being started holds the lock for a moment longer.
        wait_until("the next command clears the store", || {
            project.ends_with(0, RUN);
            grep.status().is_ok_and(|it| !it.success())
        });
        search(&project.path("store"));
    }
}

fn a_version_command_changes_no_file() {
    let project = Scripted::new("", "version: 'echo 1.2.3 > notes && cat notes'");
    project.write("notes", "mine");
    assert_eq!(
        project.ends_with(0, &RUN.replace("simulated", "local")).json["runs"][0]["target_version"],
        "1.2.3"
    );
    let without_namespaces = ["__squall-confined", "landlock", "sh", "-c", "echo > notes"];
    assert!(
        finish(squall().current_dir(project.path("")).args(without_namespaces))
            .stderr
            .contains("Permission denied")
    );
    assert_eq!(fs::read_to_string(project.path("notes")).expect("a file"), "mine");
}

fn a_campaign_shows_no_password() {
    let project = Scripted::new("", "options: {password: none}");
    for (target, code) in [("target", 0), ("misspelt", 254)] {
        let keys = "provider: simulated\nnodes: 1\nfaults: [none]\ntime_limit: 1s";
        project.write("c.yaml", format!("targets: [{{./{target}.yaml: {{password: 8461927355}}}}]\n{keys}"));
        let done = project.ends_with(code, "run c.yaml");
        assert!(!format!("{}{}", done.stderr, done.json).contains("8461927355"), "{}", done.stderr);
    }
}
