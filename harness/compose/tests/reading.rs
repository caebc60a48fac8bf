//! What `docker-compose config` cannot confirm: refusals, errors, notes, recorded inputs and the summary.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::collections::BTreeMap;

use squall_compose::{MountSource, Options, Project, find_in, is_compose_file, load};

struct Folder(tempfile::TempDir);

impl Folder {
    fn with(files: &[(&str, &str)]) -> Folder {
        let folder = Folder(tempfile::tempdir().unwrap());
        files.iter().for_each(|(name, text)| std::fs::write(folder.path(name), text).unwrap());
        folder
    }

    fn path(&self, name: &str) -> std::path::PathBuf {
        self.0.path().join(name)
    }

    fn load(&self, options: Options) -> Result<Project, String> {
        let options = Options { process_env: options.process_env.or(Some(BTreeMap::new())), ..options };
        load(self.0.path(), &options).map_err(|e| e.to_string().replace(self.path("").to_str().unwrap(), ""))
    }
}

fn read(text: &str) -> Result<Project, String> {
    Folder::with(&[("compose.yaml", text)]).load(Options::default())
}

/// A project whose service `a` has these keys, beside a service `b`.
fn service(keys: &str) -> Result<Project, String> {
    read(&format!(
        "services:\n  a: {{image: i, {keys}}}\n  b: {{image: i}}\n\
         volumes: {{v: {{}}, old: {{external: true}}, nfs: {{driver_opts: {{type: nfs}}}}}}\n\
         secrets: {{vault: {{external: true}}, lost: {{file: lost}}, unset: {{environment: UNSET}}}}\n"
    ))
}

fn variables(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

#[test]
fn each_refusal_names_the_key_that_accepts_it() {
    for (keys, key, reason) in [
        ("network_mode: host", "network_mode", "an address of its own"),
        ("network_mode: 'service:b'", "network_mode", "an address of its own"),
        ("network_mode: none", "network_mode", "an address of its own"),
        ("privileged: true", "privileged", "no privileges"),
        ("cap_add: [NET_ADMIN, cap_sys_module]", "cap_add", "no capabilities"),
        ("sysctls: [net.ipv4.tcp_keepalive_time=1]", "sysctls", "no kernel parameters"),
        ("platform: linux/s390x", "platform", "no other processor"),
        ("ipc: host", "ipc", "share no memory"),
        ("build: {ssh: [default]}", "build.ssh", "build the image yourself"),
        (
            "deploy: {resources: {reservations: {devices: [{}]}}}",
            "deploy.resources.reservations.devices",
            "devices",
        ),
        ("extra_hosts: ['h:host-gateway']", "extra_hosts", "cannot reach the machine"),
        ("dns: 10.0.0.2, networks: {default: {ipv4_address: 10.0.0.2}}", "dns", "name server"),
        ("volumes: ['/var/run/docker.sock:/s:ro']", "volumes", "is a socket"),
        ("volumes: ['/tmp/../proc/1:/p']", "volumes", "/proc/1 belongs to the machine's kernel"),
        ("volumes: ['/:/host']", "volumes", "holds the machine's sockets"),
        (
            "volumes: [{type: bind, source: x, target: /x, bind: {create_host_path: false}}]",
            "volumes",
            "not exist",
        ),
        ("volumes: [{type: npipe, source: x, target: /x}]", "volumes", "the type `npipe`"),
        ("post_start: [{command: a, privileged: true}]", "post_start.privileged", "no privileges"),
        ("volumes: ['old:/v']", "volumes", "`volumes.old.external` is set"),
        ("volumes: ['nfs:/v']", "volumes", "without a driver"),
        ("secrets: [vault]", "secrets", "`secrets.vault.external` is set"),
        ("secrets: [lost]", "secrets", "lost does not exist"),
        ("secrets: [unset]", "secrets", "`UNSET` is not set"),
    ] {
        let error = service(keys).unwrap_err();
        let named = format!("`{key}` of the service `a` is refused");
        assert!(error.contains(&named) && error.contains(reason), "{keys}: {error}");
        assert!(error.contains(&format!("x-squall: {{ignore: [{key}]}}")), "{error}");
        let project = service(&format!("{keys}, x-squall: {{ignore: [{key}]}}")).unwrap();
        assert!(
            project.notes.iter().any(|note| note.key == key && note.reason.starts_with("ignored")),
            "{keys}"
        );
        let a = &project.services[0];
        assert!(a.mounts.iter().all(|mount| matches!(mount.source, MountSource::Volume(_))), "{keys}");
        assert!(a.secrets.is_empty() && a.extra_hosts.is_empty() && a.x_squall.is_none(), "{keys}");
        assert_eq!(service(&format!("{keys}, x-squall: {{skip: true}}")).unwrap().services[0].name, "b");
    }
}

#[test]
fn only_the_platform_of_this_machine_is_accepted() {
    for (platform, processor) in
        [("linux/amd64", "x86_64"), ("linux/arm64/v8", "aarch64"), ("linux/arm/v7", "arm")]
    {
        assert_eq!(
            service(&format!("platform: {platform}")).is_ok(),
            processor == std::env::consts::ARCH,
            "{platform}"
        );
    }
}

#[test]
fn harmless_values_are_notes() {
    let keys = "network_mode: bridge, privileged: false, devices: [], cap_add: [NET_ADMIN], platform: linux, \
                sysctls: {net.core.somaxconn: 1}, deploy: {resources: {limits: {memory: 1.5G}}}, x-other: 1";
    let notes: Vec<String> = service(keys).unwrap().notes.into_iter().map(|note| note.key).collect();
    assert_eq!(notes, ["network_mode", "cap_add", "platform", "sysctls", "deploy.resources.limits"]);
}

#[test]
fn a_socket_is_recognised_under_any_name() {
    let folder =
        Folder::with(&[("compose.yaml", "services: {a: {image: i, volumes: ['./link:/a', './agent:/b']}}")]);
    std::os::unix::fs::symlink("/dev/null", folder.path("link")).unwrap();
    let _socket = std::os::unix::net::UnixListener::bind(folder.path("agent")).unwrap();
    let error = folder.load(Options::default()).unwrap_err();
    assert!(
        error.contains("link belongs to the machine's kernel") && error.contains("agent is a socket"),
        "{error}"
    );
}

#[test]
fn folders_that_several_nodes_mount_are_shared() {
    let project = |a: &str, b: &str| {
        let text = format!(
            "services: {{a: {{image: i, volumes: [{a}]}}, b: {{image: i, volumes: {b}}}}}\n\
             volumes: {{v: {{}}, w: {{name: same}}, x: {{name: same}}}}"
        );
        read(&text).unwrap()
    };
    let shared = |a: &str, b: &str| {
        let mounts = project(a, b).services.into_iter().flat_map(|service| service.mounts);
        mounts.map(|mount| mount.shared_as.unwrap_or("-".into())).collect::<Vec<_>>().join(" ")
    };
    assert_eq!(shared("'v:/1', 'v:/2'", "['w:/v']"), "- - -");
    assert_eq!(shared("'w:/v'", "['x:/v:ro']"), "w w");
    assert_eq!(shared("", "['v:/v', /anonymous], scale: 2"), "v -");
    assert_eq!(shared("'v:/v'", "['v:/v'], x-squall: {ignore: [volumes]}"), "- -");
    assert_eq!(shared("'./d:/v:ro'", "['./d:/v:ro']"), "- -");
    assert_eq!(shared("'./d:/srv/d'", "['./d:/v:ro']"), "a+srv+d a+srv+d");
    let is_warned = |outer: &str| {
        let warnings = project(&format!("'{outer}:/v'"), "['./d/e:/v']").warnings;
        warnings.iter().any(|warning| warning.text.contains("neither sees what the other writes"))
    };
    assert!(is_warned("./d") && !is_warned("."));
}

#[test]
fn all_problems_are_reported_at_once_each_in_its_file() {
    let folder = Folder::with(&[
        ("compose.yaml", "services:\n  a:\n    image: i\n    enviroment: {}\n    network_mode: bridge\n"),
        ("compose.override.yaml", "services:\n  a:\n    network_mode: host\n    restart: alway\n"),
    ]);
    let error = folder.load(Options::default()).unwrap_err();
    let problems: Vec<&str> = error.split("\n\n").collect();
    assert_eq!(problems.len(), 3, "{error}");
    assert!(problems[0].starts_with("compose.override.yaml:3:5: `network_mode`"), "{error}");
    assert!(
        problems[1]
            .starts_with("compose.override.yaml:4:14: `alway` is not a valid value; did you mean `always`?")
    );
    let unknown = "compose.yaml:4:5: unknown key `enviroment`; did you mean `environment`?\n  |\n\
                   4 |     enviroment: {}\n  |     ^^^^^^^^^^";
    assert_eq!(problems[2], unknown);
}

#[test]
fn bad_values_get_one_clear_error() {
    for (keys, message) in [
        ("healthcheck: {tests: x}", "unknown key `tests`; did you mean `test`?"),
        ("healthcheck: {test: [curl]}", "CMD or CMD-SHELL"),
        ("healthcheck: {timeout: 5}", "a duration with its unit"),
        ("healthcheck: curl", "expected a map, found `curl`"),
        ("x-squal: {}", "did you mean `x-squall`?"),
        ("deploy: {x-squall: {}}", "directly in a service"),
        ("x-squall: {ignore: [priviliged]}", "did you mean `privileged`?"),
        ("depends_on: [c]", "there is no service `c`"),
        ("depends_on: {b: {condition: healthy}}", "service_healthy"),
        ("links: [a]", "a cycle: a → a"),
        ("ports: ['80:70000']", "from 1 to 65535"),
        ("ports: [80/tpc]", "must be tcp, udp or sctp"),
        ("networks: {default: {ipv4_address: 127.0.0.2}}", "an IPv4 address that a host can have"),
        ("post_start: [{user: root}]", "needs a `command`"),
        ("post_start: [{command: a, usr: root}]", "did you mean `user`?"),
        ("networks: [n]", "`networks` does not define `n`"),
        ("volumes: ['w:/w']", "does not define `w`; did you mean `v`?"),
        ("volumes: ['v:data']", "must be an absolute path"),
        ("volumes: ['v:/a/..']", "other than /"),
        ("volumes: ['v:/v:r0']", "did you mean `ro`?"),
        (r"volumes: ['C:\data:/v']", "a path of Windows"),
        ("volumes: [':/v']", "no part empty"),
        ("hostname: \"a\\nb\"", r"the host name `a\nb`"),
        ("scale: 2, deploy: {replicas: 3}", "`scale` is 2"),
        ("scale: 2, container_name: c", "2 replicas cannot share"),
        ("command: 'a \"b'", "a quote is not closed"),
        ("environment: [A: 1]", "write NAME=value"),
        ("user: '${USER:?who}'", "`USER` needs a value (who)"),
        ("user: '${USER'", "write `$$`"),
        ("user: !secret x", "unknown tag `!secret`"),
        ("env_file: none.env", "cannot read none.env"),
        ("extends: a", "extends itself"),
        ("extends: {service: c, file: compose.yaml}", "no service `c` to extend"),
        ("image: j", "`image` appears twice"),
    ] {
        let error = service(keys).unwrap_err();
        assert!(error.starts_with("compose.yaml:2:") && error.contains(message), "{keys}: {error}");
        assert_eq!(error.lines().count(), 4, "{error}");
    }
    for (text, message) in [
        ("", "no service to run"),
        ("services:\u{a0}a: b: c", "line 1 has a no-break space"),
        ("services: {a: {build: 'C:\\app'}}", "a path of Windows"),
        ("- a", "expected a map, found a list"),
        ("services: {a: {}}", "needs an `image` or a `build`"),
        ("services: {..: {image: i}}", "must consist of letters"),
        ("services: {a: {image: i, profiles: [p]}}", "`a`: it needs the profile p"),
        ("include: [compose.yaml]", "includes itself"),
        ("include: ['oci://registry.example/p']", "does not download"),
        ("services: &s {a: *s}", "inside its own anchor"),
    ] {
        let error = read(text).unwrap_err();
        assert!(error.starts_with("compose.yaml:1:") && error.contains(message), "{text}: {error}");
    }
}

#[test]
fn an_included_test_is_not_dropped_silently() {
    let base = "services: {a: {image: i}}\nx-squall: {test: {workload: pytest}, trouble: [BROKEN]}";
    let load = |keys: &str| {
        let own = format!("include: [base.yaml]\n{keys}");
        Folder::with(&[("compose.yaml", &own), ("base.yaml", base)]).load(Options::default())
    };
    assert!(load("").unwrap_err().contains("`test` would not be used"));
    assert!(load("x-squall: {test: {workload: make}}").unwrap_err().contains("`trouble` would not be used"));
    let project = load("x-squall: {test: {workload: make}, trouble: !reset null}").unwrap();
    assert!(!format!("{:?}", project.x_squall.unwrap()).contains("trouble"));
}

#[test]
fn small_files_cannot_expand_without_limit() {
    let aliases = (1..12).map(|n| format!("x-{n}: &a{n} [{}]\n", vec![format!("*a{}", n - 1); 9].join(",")));
    assert!(
        read(&format!("x-0: &a0 a\n{}", String::from_iter(aliases))).unwrap_err().contains("250000 values")
    );
    assert!(read(&format!("x-0: {}{}", "[".repeat(70), "]".repeat(70))).unwrap_err().contains("64 deep"));
    assert!(read(&format!("x-0: {}{}", "${A:-".repeat(70), "}".repeat(70))).unwrap_err().contains("64 deep"));
    let folder = Folder::with(&[("compose.yaml", ""), (".env", &format!("A=a\n{}", "A=$A$A\n".repeat(60)))]);
    assert!(folder.load(Options::default()).unwrap_err().contains("more than 64 MiB"));
}

#[test]
fn options_select_profiles_and_overrides() {
    let text =
        "services: {a: {image: i, depends_on: [b, c]}, b: {image: i, profiles: [full]}, c: {image: i}}";
    let folder = Folder::with(&[
        ("compose.yaml", text),
        ("compose.override.yaml", "services: {a: {image: automatic}}"),
        ("test.yaml", "services: {c: {x-squall: {skip: true}}}"),
    ]);
    assert!(
        folder
            .load(Options::default())
            .unwrap_err()
            .contains("`b` does not run, because it needs the profile")
    );
    let with = |profile: &str| Options { profiles: vec![profile.into()], ..Options::default() };
    assert!(folder.load(with("ful")).unwrap_err().contains("did you mean `full`?"));
    assert_eq!(folder.load(with("*")).unwrap().services[0].image.as_deref(), Some("automatic"));
    let project = folder.load(Options { overrides: vec![folder.path("test.yaml")], ..with("full") }).unwrap();
    let a = &project.services[0];
    assert_eq!((a.image.as_deref(), a.depends_on.len(), &*project.left_out[0].name), (Some("i"), 1, "c"));
    assert_eq!(project.files, [folder.path("compose.yaml"), folder.path("test.yaml")]);
}

#[test]
fn the_variables_that_were_read_are_recorded() {
    let text =
        "services: {a: {image: $A$B$C$D, x-squall: {role: $A}}}\nx-squall:\n  mask: 0022\n  file: $C\n";
    let folder = Folder::with(&[("compose.yaml", text), (".env", "A=file\nB=file\nC=file\nUNUSED=1")]);
    let process_env = Some(variables(&[("A", "process"), ("B", "process"), ("OTHER", "1")]));
    let project = folder
        .load(Options { env: variables(&[("A", "option")]), process_env, ..Options::default() })
        .unwrap();
    let read = project.variables.iter().filter(|variable| !variable.name.starts_with("COMPOSE_"));
    let read: Vec<_> = read.map(|v| (&*v.name, v.value.as_deref(), v.file.is_some())).collect();
    let expected = [
        ("A", Some("option"), false),
        ("B", Some("process"), false),
        ("C", Some("file"), true),
        ("D", None, false),
    ];
    assert_eq!(read, expected);
    assert!(project.warnings[0].text.contains("`D` is not set"));
    assert_eq!(project.services[0].x_squall.as_ref().unwrap().to_json()["role"], "option");
    let own = project.x_squall.unwrap();
    let (mask, file) = (own.child("mask").unwrap(), own.child("file").unwrap());
    assert_eq!((mask.written.as_deref(), file.to_json()), (Some("0022"), "file".into()));
    assert_eq!((file.at.line, file.at.column), (4, 9));
}

#[test]
fn an_error_in_a_file_of_variables_has_the_line_but_not_the_value() {
    let folder = Folder::with(&[("compose.yaml", ""), (".env", "A='1\n2'\n\nPASSWORD=\"hunter2\n")]);
    let error = folder.load(Options::default()).unwrap_err();
    assert_eq!(error, ".env:4:1: the value of `PASSWORD` begins with a quote that is never closed");
}

#[test]
fn a_fixed_address_lies_in_its_subnet_and_belongs_to_one_service() {
    let with = |subnet: &str, address: &str| {
        read(&format!(
            "services: {{a: {{image: i, networks: {{n: {{ipv4_address: 10.0.0.2}}}}}}, \
             b: {{image: i, networks: {{n: {{ipv4_address: {address}}}}}}}}}\n\
             networks: {{n: {{ipam: {{config: [{{subnet: 'fd00::/64'}}, {{subnet: {subnet}}}]}}}}}}"
        ))
    };
    let project = with("10.0.0.1/24", "10.0.0.3").unwrap();
    assert!(project.notes.is_empty() && project.warnings.is_empty());
    assert_eq!(project.services[0].networks[0].subnets, [([10, 0, 0, 0].into(), 24)]);
    assert!(with("10.0.0.0/24", "10.0.0.2").unwrap_err().contains("`a` has the address 10.0.0.2 too"));
    assert!(with("10.0.0.0/24", "10.0.1.2").unwrap_err().contains("10.0.1.2 lies in no `subnet`"));
    assert!(with("10.0.0.0/33", "10.0.0.3").unwrap_err().contains("expected a subnet"));
}

#[test]
fn files_are_read_as_editors_save_them() {
    let text = "\u{feff}services:\r\n  a:\r\n    image: $IMAGE\r\n    command: |\r\n      é\r\n      b\r\n";
    let folder = Folder::with(&[(".env", "\u{feff}IMAGE=i\r\n")]);
    for bytes in [text.as_bytes().to_vec(), text.encode_utf16().flat_map(u16::to_le_bytes).collect()] {
        std::fs::write(folder.path("compose.yaml"), bytes).unwrap();
        let a = folder.load(Options::default()).unwrap().services.remove(0);
        assert_eq!((a.image.unwrap(), a.command.unwrap()), ("i".into(), vec!["é".into(), "b".into()]));
    }
}

#[test]
fn compose_files_are_told_from_descriptions() {
    for (text, expected) in [
        ("{\"services\": {}}", true),
        ("include: [a.yaml]", true),
        ("services:\n  a: [unclosed", true),
        ("services: {}\nroles: {}", false),
        ("programs: [unclosed\nservices:", false),
        ("name: x\nx: {services: 1}", false),
    ] {
        assert_eq!(is_compose_file(&Folder::with(&[("f", text)]).path("f")), expected, "{text}");
    }
    let folder = Folder::with(&[("docker-compose.yaml", ""), ("compose.yml", "")]);
    assert_eq!(find_in(folder.0.path()), Some(folder.path("compose.yml")));
    assert!(!is_compose_file(folder.0.path()) && find_in(&folder.path("none")).is_none());
}

#[test]
fn the_summary_shows_no_secret() {
    let text = r#"
name: shop
services:
  db:
    image: db:1
    command: [serve, "--password=$DB_PASSWORD", "a b\e"]
    environment: {PASSWORD: literal}
    healthcheck: {test: ping $PHRASE, start_interval: 1s}
    volumes: ["data:/data", ".:/src:ro"]
    secrets: [phrase]
  app:
    build: {target: test}
    command: serve > log
    scale: 2
    expose: [80, 90-93]
    restart: on-failure
    depends_on: {db: {condition: service_healthy}}
  debug: {image: i, profiles: [debug]}
volumes: {data: {}}
secrets: {phrase: {environment: PHRASE}}
"#;
    let folder = Folder::with(&[("compose.yaml", text), (".env", "DB_PASSWORD=hunter2\nPHRASE=sesame")]);
    let summary = folder.load(Options::default()).unwrap().to_string();
    let expected = r"Compose project shop
  files        ./.env, ./compose.yaml

db
  image        db:1
  command      serve --password=${DB_PASSWORD} 'a b\u{1b}'
  environment  PASSWORD
  health check ping ${PHRASE}
  mount        /data: volume data
  mount        /src: private copy of ./, read-only
  secret       /run/secrets/phrase: from the variable PHRASE

app (2 replicas)
  build        ./, Dockerfile, stage test
  command      serve
  waits for    db (healthy)
  health check the image's, if it has one
  restart      on failure
  ports        80, 90-93

Left out
  debug: it needs the profile debug

Without effect
  healthcheck.start_interval (db): squall repeats a health check at its own pace

Warnings
  compose.yaml:13:14: `command` is not run by a shell, and as in Compose it ends before `>`; use `sh -c '…'` to keep the rest
";
    assert_eq!(summary.replace(folder.path("").to_str().unwrap(), ""), expected);
}
