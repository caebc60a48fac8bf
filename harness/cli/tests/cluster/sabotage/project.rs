//! One store, written in each way to describe a system and to give a workload.

use std::path::Path;
use std::process::Command;

use serde_json::{Value as Json, json};
use tempfile::TempDir;

use crate::support::{Done, finish, squall};

/// Builds the store, its test template, and an image with both.
const BUILD: &str = r#"
    mkdir -p root/bin root/data root/tmp root/opt/antithesis/test/v1/main
    cc -static -s -Wall -Wextra -Werror -DSABOTAGE="\"$SABOTAGE\"" -o root/bin/store "$SOURCES/store.c"
    ln root/bin/store root/bin/sleep
    [ "$WORKLOAD" != templates ] || ln root/bin/store root/opt/antithesis/test/v1/main/parallel_driver_append
    cp "$SOURCES"/*.py .
    tar -cf layer.tar -C root .
    printf '{"os": "linux", "config": {"WorkingDir": "/data", "Volumes": {"/data": {}}},
        "rootfs": {"type": "layers", "diff_ids": ["sha256:%.64s"]}}' "$(sha256sum layer.tar)" > config.json
    echo '[{"Config": "config.json", "RepoTags": ["store:1"], "Layers": ["layer.tar"]}]' > manifest.json
    tar -cf image.tar manifest.json config.json layer.tar
    cat > etcd <<END; chmod +x etcd
#!/bin/sh
case "\$1" in --version | --help) ;; *) mkdir /tmp/lock || case $SABOTAGE in
    never-restarts) exit 1 ;;
    crash-loop) (sleep 1; kill -9 \$\$) & ;;
    hangs) exec sleep 9999 ;;
    endless-loop) while :; do :; done ;;
    loses-everything) rm -rf ./*/member ./member ;;
esac ;; esac
exec etcd "\$@"
END
"#;

pub struct Project(TempDir);

impl Project {
    /// A folder with `campaign.yaml`, in which the store is killed once.
    pub fn new(system: &str, workload: &str, sabotage: &str) -> Project {
        let project = Project(tempfile::tempdir().expect("a folder"));
        let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/cluster/sabotage");
        let mut build = Command::new("sh");
        build
            .args(["-ec", BUILD])
            .current_dir(project.dir())
            .env("SABOTAGE", sabotage)
            .env("WORKLOAD", workload)
            .env("SOURCES", sources);
        let built = finish(&mut build);
        assert_eq!(built.code, Some(0), "{}", built.stderr);
        let mut campaign = json!({
            "provider": "simulated", "seed": 1, "warm_up": "1s", "time_limit": "5s", "recovery_limit": "10s",
            "concurrency": 2, "rate": 60, "schedule": [{"at": "2s", "for": "1s", "fault": "kill"}],
        });
        let target = match system {
            "built-in" => json!({"etcd": {"binary": project.dir().join("etcd")}}),
            "maelstrom" => json!({"maelstrom": {"bin": "./node.py", "args": [sabotage]}}),
            _ => {
                project.write("target.yaml", &format!("{:#}", description(system, workload, sabotage)));
                json!("target.yaml")
            }
        };
        campaign["targets"] = json!([target]);
        if workload == "client" {
            campaign["workloads"] = json!([if system == "maelstrom" { "g-set" } else { "set" }]);
        }
        if ["plain", "built-in", "maelstrom"].contains(&system) {
            campaign["nodes"] = 1.into();
            if sabotage == "crash-loop" {
                campaign["watchdog"] = "500ms".into();
            }
        } else {
            campaign["schedule"][0]["on"] = "db".into();
        }
        project.write("campaign.yaml", &campaign.to_string());
        project
    }

    pub fn dir(&self) -> &Path {
        self.0.path()
    }

    pub fn write(&self, file: &str, text: &str) {
        std::fs::write(self.dir().join(file), text).expect("a file");
    }

    pub fn command(&self, args: &str) -> Command {
        let mut command = squall();
        command.current_dir(self.dir()).args(args.split(' '));
        command
            .env("SQUALL_IMAGES", self.dir().join("image.tar"))
            .env("XDG_CACHE_HOME", self.dir().join("cache"));
        command
    }

    pub fn squall(&self, args: &str) -> Done {
        finish(&mut self.command(args))
    }
}

fn description(system: &str, workload: &str, sabotage: &str) -> Json {
    let has_image = ["image", "compose"].contains(&system);
    let root = if has_image { "" } else { "{dir}/root" };
    let store = format!("{root}/bin/store");
    // Without a workload, only a probe can tell that the store hangs.
    let (command, ready) = match workload {
        "assertions" => (json!([store, "serve", "and test"]), json!({"command": [store, "probe"]})),
        _ => (json!([store, "serve"]), json!({"port": "client"})),
    };
    let client = json!({"command": ["/usr/bin/python3", "-S", "client.py", sabotage]});
    let env = json!({"HOST": if system == "plain" { "{address}" } else { "{db.address}" }});
    let mut top = match workload {
        "client" => json!({"client": client, "supports": ["set.add", "set.read"]}),
        "own" => json!({"client": client}),
        "commands" => json!({"test": {"env": env, "workload": {"append": [store]}}}),
        "templates" => json!({"test": {
            "env": env, "templates": format!("{root}/opt/antithesis/test/v1"), "violations": [3], "concurrency": 1,
        }}),
        _ => json!({}),
    };
    let ports = json!({"client": 7000});
    let mut roles = match system {
        "compose" => json!({"db": {"command": command, "expose": [7000], "x-squall": {"ready": ready}}}),
        _ => json!({"db": {"command": command, "ports": ports, "ready": ready}}),
    };
    if sabotage == "crash-loop" {
        roles["db"]["restart"] = "always".into();
    }
    if has_image {
        roles["db"]["image"] = "store:1".into();
        if let Some(test) = top.get_mut("test") {
            test["on"] = "tester".into();
            roles["tester"] = json!({"image": "store:1", "command": ["sleep", "infinity"]});
        }
    }
    match system {
        "compose" => return json!({"name": "store", "services": roles, "x-squall": top}),
        "plain" => {
            (top["programs"], top["ports"], top["ready"]) =
                (json!([{"name": "db", "command": command}]), ports, ready)
        }
        _ => top["roles"] = roles,
    }
    top["name"] = "store".into();
    top
}
