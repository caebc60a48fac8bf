//! A Compose file for Antithesis, without any key of squall's.

use std::collections::BTreeSet;
use std::process::Command;

use serde_json::json;
use squall::history::runlog::read_log_file;

use super::{Project, expect};

const COMPOSE: &str = "services:
  init: {image: base, command: [/init]}
  db: {image: base, command: [/serve], depends_on: {init: {condition: service_completed_successfully}}}
  client: {image: tests, entrypoint: [/wait], depends_on: [db]}
  auditor: {image: audit, command: [sleep, infinity]}
";
const INIT: &str = r#"#!/bin/sh
echo '{"antithesis_assert": {"id": "a", "message": "the schema exists", "assert_type": "always", "hit": true, "condition": true}}' \
  >> "$ANTITHESIS_OUTPUT_DIR/sdk.jsonl"
"#;
const SERVE: &str = r#"#!/bin/sh
echo '{"started": {}}' > "$ANTITHESIS_OUTPUT_DIR/sdk.jsonl"
exec perl -MSocket -e 'socket(S, PF_INET, SOCK_STREAM, 0); setsockopt(S, SOL_SOCKET, SO_REUSEADDR, 1);
  bind(S, sockaddr_in(7000, INADDR_ANY)); listen(S, 9); while (accept(C, S)) { print C "hello\n"; close C }'
"#;
const WAIT: &str = r#"#!/bin/sh
sleep 2; : > /tmp/ready
echo '{"antithesis_setup": {"status": "complete", "details": null}}' > "$ANTITHESIS_OUTPUT_DIR/sdk.jsonl"
while sleep 60; do :; done
"#;
/// Waits for the long kill, and stops it.
const DRIVER: &str = r#"#!/bin/bash
test -e /tmp/ready || exit 1
up() { read -r word < /dev/tcp/db/7000; }
while up; do sleep 0.1; done
"$ANTITHESIS_STOP_FAULTS" soon && exit 1
"$ANTITHESIS_STOP_FAULTS" 600 || exit 1
until up; do sleep 0.1; done
"#;

/// Writes the images as `docker save` does. Each has the programs of this machine, and the folder with its name.
fn save_images(project: &Project) {
    let script = r#"umask 022; mkdir -p base/bin base/tmp; chmod 1777 base/tmp
        for name in sh bash sleep perl; do cp -L /bin/$name base/bin; done
        socket=$(perl -MSocket -e 'print join "\n", values %INC, @DynaLoader::dl_shared_objects')
        { ldd base/bin/* | grep -o '[[:space:]]/[^ ]*'; echo "$socket"; } | sort -u | xargs cp -L --parents -t base
        for image in base tests audit; do tar -cf $image.tar -C $image .; sha256sum < $image.tar; done"#;
    let output =
        Command::new("sh").args(["-ec", script]).current_dir(project.path()).output().expect("a shell");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let ids = Vec::from_iter(
        String::from_utf8_lossy(&output.stdout).lines().map(|it| format!("sha256:{}", &it[..64])),
    );
    let mut manifest = Vec::new();
    for (name, id) in ["base", "tests", "audit"].into_iter().zip(&ids) {
        let count = if name == "base" { 1 } else { 2 };
        let (ids, layers) = ([&ids[0], id], ["base.tar".to_owned(), format!("{name}.tar")]);
        let config = json!({"architecture": std::env::consts::ARCH, "os": "linux", "rootfs": {"type": "layers", "diff_ids": ids[..count]}});
        project.write(&format!("{name}.json"), &config.to_string());
        manifest.push(json!({"Config": format!("{name}.json"), "RepoTags": [format!("{name}:latest")], "Layers": layers[..count]}));
    }
    project.write("manifest.json", &json!(manifest).to_string());
    let tar =
        Command::new("sh").args(["-c", "tar -cf images *.json *.tar"]).current_dir(project.path()).status();
    assert!(tar.expect("a shell").success());
}

pub fn runs(provider: &str) {
    let project = Project::new(&[
        ("compose.yaml", COMPOSE),
        ("base/init", INIT),
        ("base/serve", SERVE),
        ("tests/wait", WAIT),
        ("tests/opt/antithesis/test/v1/main/singleton_driver_quiet", DRIVER),
        ("audit/opt/antithesis/test/v1/main/finally_audit", "#!/bin/sh\ntest ! -e /wait\n"),
    ]);
    save_images(&project);
    let with_images = |mut command: Command| {
        command.env("SQUALL_IMAGES", project.path().join("images")).env("SQUALL_IMAGE_ENGINE", "none");
        command.env("XDG_CACHE_HOME", project.path().join("cache"));
        command
    };
    let preview = |images: &str| {
        let mut command = with_images(crate::support::squall());
        command
            .current_dir(project.path())
            .args(["run", "compose.yaml", "--check"])
            .env("SQUALL_IMAGES", images);
        String::from_utf8_lossy(&command.output().expect("the binary starts").stdout).into_owned()
    };
    let (without, with) = (preview(""), preview("images"));
    assert!(without.contains("`auditor` are not on this machine; if they have test templates"), "{without}");
    assert!(with.contains("the test templates of `client`, `auditor`, 60 s"), "{with}");
    let keys = "targets: [compose.yaml]\ntime_limit: 12s\n\
                schedule: [{at: 500ms, for: 11s, fault: {kill: {targets: [all]}}}, {at: 11s, for: 1s, fault: kill}]";
    let says = [
        "kills and pauses spare `client`",
        "a scheduled `kill` was left out",
        "main/finally_audit: 1 passed",
    ];
    let done = expect(&mut with_images(project.campaign(provider, keys)), 0, &says);
    let result = &done.json["runs"][0];
    assert_eq!((&result["workload"], &result["faults"][0]["nodes"]), (&json!("commands"), &json!(["db"])));
    let seconds = |key: &str| result["faults"][0][key].as_f64().expect("a time");
    assert!(seconds("end_seconds") - seconds("start_seconds") < 10.0, "{}", done.stderr);
    assert!(project.stored("results.json").contains("the schema exists"));
    let history = read_log_file(&project.last_run().join("history.jsonl.zst")).expect("a log").0;
    let events = history.notes.iter().filter(|note| note.kind == "sdk-event").map(|note| &*note.text);
    assert_eq!(BTreeSet::from_iter(events), ["setup complete", "started", "stop faults"].into());
    if provider == "simulated" {
        let replayed = expect(&mut with_images(project.command("replay store/latest")), 0, &[]);
        assert!(replayed.stderr.contains(result["hash"].as_str().expect("a hash")), "{}", replayed.stderr);
        let health = "targets: [compose.yaml]\ntime_limit: 1s\nworkloads: [health]";
        expect(&mut with_images(project.campaign(provider, health)), 0, &["not tested: the test templates"]);
    }
}

/// Calls the library as the instrumentation header of the C++ SDK does.
pub fn coverage_of_c_is_kept() {
    let program = r#"#include <dlfcn.h>
#include <unistd.h>
static unsigned guards[5];
int main(void) {
    void *library = dlopen("/usr/lib/libvoidstar.so", RTLD_NOW);
    void (*init)(unsigned *, unsigned *) = dlsym(library, "__sanitizer_cov_trace_pc_guard_init");
    void (*reach)(unsigned *, unsigned long) = dlsym(library, "__sanitizer_cov_trace_pc_guard_internal");
    init(guards, guards + 5);
    for (int at = 0; at < 3; at++) reach(guards + at, 0);
    return pause();
}"#;
    let project = Project::new(&[
        ("app.c", program),
        ("target.yaml", "name: c\nroles: {app: {command: ['{dir}/app']}}"),
    ]);
    let built = Command::new("cc").args(["app.c", "-o", "app", "-ldl"]).current_dir(project.path()).status();
    assert!(built.expect("a compiler").success());
    expect(&mut project.campaign("simulated", "targets: [target.yaml]\ntime_limit: 1s"), 0, &[]);
    assert_eq!(std::fs::read(project.last_run().join("coverage.bin")).expect("coverage").len(), 3 * 4);
}

/// Harnesses are often built with Go's race detector, which maps its shadow memory over whatever is there.
pub fn shadow_memory_is_harmless() {
    let program = r#"#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>
int main(int count, char **words) {
    int ends[2];
    char byte = 0;
    if (pipe(ends)) return 1;
    if (fork() == 0) {
        mmap((void *)strtoul(words[1], 0, 16), 1ul << 30, 3, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_FIXED, -1, 0);
        if (write(ends[1], "x", 1) == 1) pause();
    }
    return read(ends[0], &byte, 1) == 1 && byte == 'x' ? pause() : 1;
}"#;
    let project = Project::new(&[("app.c", program)]);
    let built = Command::new("cc").args(["app.c", "-o", "app"]).current_dir(project.path()).status();
    assert!(built.expect("a compiler").success());
    for (address, code, says) in
        [("0x200000800000", 0, "Valid"), ("0x550000800000", 2, "the simulator's memory")]
    {
        project.write(
            "target.yaml",
            &format!("name: c\nroles: {{app: {{command: ['{{dir}}/app', '{address}']}}}}"),
        );
        expect(&mut project.campaign("simulated", "targets: [target.yaml]\ntime_limit: 1s"), code, &[says]);
    }
}
