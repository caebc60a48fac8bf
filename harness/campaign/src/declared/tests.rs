use super::load;

const GOOD: &str = r#"name: mydb
ports: {client: 70}
options: {sync: "yes"}
lists: {peers: {each: "{address}:{port.client}"}}
promises: {default: linearizable, sync=no: sequential}
supports: [read, write]
programs:
  - {name: db, command: [mydb, --peers, "{peers}", --sync, "{option.sync}"]}
ready: {port: client}
client: {command: [python3, "{dir}/client.py"]}
"#;

const COMMAND: &str = r#"[mydb, --peers, "{peers}", --sync, "{option.sync}"]"#;

fn refusal(text: &str) -> String {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("target.yaml");
    std::fs::write(&path, text).unwrap();
    let path = path.to_string_lossy().into_owned();
    match load(&path) {
        Ok(_) => "accepted".to_owned(),
        Err(e) => e.0.replace(&path, "target.yaml"),
    }
}

#[test]
fn a_description_is_read() {
    assert_eq!(refusal(GOOD), "accepted");
    assert_eq!(refusal(&GOOD.replace("[mydb, ", "[mydb, --socket, \"{run}/s\", ")), "accepted");
    // Descriptions from before `{run}` may have a list of this name.
    assert_eq!(refusal(&GOOD.replace("peers", "run")), "accepted");
}

/// What is changed in a good description, where the complaint points, and what it says.
#[test]
fn what_is_wrong_is_said_with_its_place() {
    let cases = [
        ("{peers}", "{piers}", "target.yaml:8:", "no placeholder is named `{piers}`"),
        ("port: client}", "port: cleint}", "target.yaml:9:", "no port is named `cleint`"),
        ("default: linearizable", "default: linearisable", "target.yaml:5:", "no consistency model"),
        ("sync=no", "snyc=no", "target.yaml:5:", "neither `default` nor `option=value`"),
        ("ready:", "raedy:", "target.yaml:9:", "unknown key `raedy`; did you mean `ready`?"),
        ("ready:", "refuses: {clok: why}\nready:", "target.yaml:9:", "did you mean `clock`"),
        ("name: mydb\n", "", "target.yaml:1:", "`name` is missing"),
        ("ready: {port: client}\n", "", "target.yaml:1:", "`ready` is missing"),
        ("{dir}/client.py", "{address}", "target.yaml:10:", "no placeholder is named `{address}`"),
        ("client: 70", "client: 70000", "target.yaml:2:", "from 1 to 65535"),
        ("name: db, command", "name: a/b, command", "target.yaml:8:", "without `/`"),
        ("{peers: {each", "{count: {each", "target.yaml:4:", "`count` is a placeholder already"),
        ("name: db,", "name: db, first_start: {on: first},", "target.yaml:8:", "`command` is missing"),
        ("client: {command", "clinet: {command", "target.yaml:10:", "did you mean `client`?"),
        ("ready:", "start: one-by-on\nready:", "target.yaml:9:", "did you mean `one-by-one`?"),
        ("{address}:", "{peers}:", "target.yaml:4:", "no placeholder is named `{peers}`"),
        ("{dir}/", "{root}/", "target.yaml:10:", "no placeholder is named `{root}`"),
        ("ready:", "vary: {options: {snyc: [a]}}\nready:", "target.yaml:9:", "did you mean `sync`?"),
        ("ready:", "vary: {nodes: [0]}\nready:", "target.yaml:9:", "from 1 to"),
        ("ready:", "vary: {leave_out: [power-los]}\nready:", "target.yaml:9:", "did you mean `power-loss`?"),
        ("ready:", "vary: {leave_out: {sync: kill}}\nready:", "target.yaml:9:", "neither `always` nor"),
        ("ready:", "vary: {workloads: {set: {kyes: 1}}}\nready:", "target.yaml:9:", "kyes"),
        (COMMAND, "7", "target.yaml:8:", "expected a command"),
    ];
    for (good, bad, place, why) in cases {
        assert!(GOOD.contains(good), "{good}");
        let said = refusal(&GOOD.replacen(good, bad, 1));
        assert!(said.starts_with(place) && said.contains(why), "{bad}: {said}");
        assert!(said.contains('^'), "a caret: {said}");
    }
    assert!(load("/no/such/target.yaml").unwrap_err().0.contains("cannot read the target"));
}

const WITH_ROLES: &str = r#"name: shop
roles:
  db: postgresql
  app:
    count: 2
    depends_on: [db]
    ports: {client: 80}
    command: [app, "{db.address}:{db.port.client}"]
client: {command: [client, "{app.endpoints.client}"]}
"#;

#[test]
fn a_mistake_in_a_role_has_a_place_and_a_suggestion() {
    assert_eq!(refusal(WITH_ROLES), "accepted");
    for (from, to, line, said) in [
        ("postgresql", "postgres", 3, "did you mean `postgresql`?"),
        ("postgresql", "{system: postgresql, options: {isolaton: x}}", 3, "did you mean `isolation`?"),
        ("postgresql", "{system: postgresql, command: x}", 3, "decides `command` itself"),
        ("postgresql", "{system: postgresql, depends_on: app}", 3, "cycle"),
        ("postgresql", "shop", 3, "has roles of its own"),
        ("[db]", "[dbb]", 6, "did you mean `db`?"),
        ("count", "cuont", 5, "did you mean `count`?"),
        ("{db.address}", "{db.adress}", 8, "no placeholder is named `{db.adress}`"),
        ("  db: ", "  app2: redis\n  db: ", 5, "a host named `app2`"),
        ("  db: ", "  clients: redis\n  db: ", 3, "reserved"),
        ("  db: ", "  web: {command: x, ports: {client: 1}}\n  db: ", 3, "`clients: true`"),
        ("  db: ", "  job: {count: 1}\n  db: ", 3, "exactly one of `command`"),
        ("name: shop", "name: shop\nready: {port: 1}", 2, "within each role"),
    ] {
        let told = refusal(&WITH_ROLES.replace(from, to));
        assert!(
            told.contains(&format!("target.yaml:{line}:")) && told.contains(said) && told.contains('^'),
            "{to}: {told}"
        );
    }
}

#[test]
fn a_mistake_in_an_aim_has_a_place_and_a_suggestion() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("target.yaml");
    std::fs::write(&path, WITH_ROLES).unwrap();
    let told = |keys: &str| {
        let campaign =
            crate::campaign::Campaign::parse("c", &format!("targets: [{path:?}]\nworkloads: own\n{keys}"));
        let plans = campaign.unwrap().resolve(&crate::Registry::default());
        plans.map_or_else(|e| e.0, |plans| format!("{} nodes, {} clients", plans[0].nodes, plans[0].workers))
    };
    assert_eq!(told("faults: {reset: {from: app, to: db, port: client}}"), "3 nodes, 4 clients");
    assert!(told("nodes: 5").contains("have 3 nodes, not 5"));
    for (keys, column, said) in [
        ("faults: {kill: {on: ap}}", 17, "did you mean `app`?"),
        ("faults: {kill: {on: db, program: postgre}}", 25, "did you mean `postgres`?"),
        ("faults: {delay: {to: db, port: clint}}", 26, "did you mean `client`?"),
        ("faults: {partition: {groups: [app, app1]}}", 22, "overlap"),
        ("faults: {partition: {on: all}}", 22, "names every node"),
        ("faults: {loss: {between: [db]}}", 17, "two sides"),
        ("faults: {loss: {between: [db, db]}}", 10, "no link between"),
        ("faults: {pause: {program: app}}", 18, "unknown field `program`"),
        ("schedule: {at: 1s, for: 1s, fault: kill, on: app3}", 46, "did you mean `app`?"),
    ] {
        let told = told(keys);
        assert!(told.contains(&format!("c:3:{column}")) && told.contains(said), "{keys}: {told}");
    }
}

#[test]
fn a_test_is_checked_against_the_rest_of_its_description() {
    let roles = "name: t\nroles: {db: {command: db, ports: {sql: 1}}, tests: {env: {A: b}}}\n";
    let plain = GOOD.replace("supports: [read, write]\n", "");
    let no_client = plain.replace("client: {command", "#");
    for (text, test, says) in [
        (roles, "{on: tests, workload: 'check {db.port.sql}'}", "accepted"),
        (roles, "{on: tests}", "accepted"),
        (roles, "{on: db}", "needs exactly one of `command`"),
        (roles, "{on: tests, workload: 'check {port.sql}'}", "no placeholder is named `{port.sql}`"),
        (roles, "{on: tests, finally: a, template: b}", "templates cannot be combined"),
        (roles, "{on: tests, violations: [0]}", "exit codes from 1 to 125"),
        (roles, "{on: tests, workload: {}}", "the map is empty"),
        ("name: t\nroles: {db: redis}\n", "{on: bd}", "did you mean `db`?"),
        (&no_client, "{on: first, workload: {a: [check, '{peers}']}}", "accepted"),
        (&no_client, "{on: n2}", "must be `first` or `all`"),
        (&no_client, "{spare: true}", "one of several roles"),
        (&plain, "{finally: check}", "accepted"),
        (&plain, "{workload: check}", "beside a `client`"),
        (&GOOD.replace("client: {command", "#"), "{finally: check}", "`client` is missing"),
    ] {
        let refusal = refusal(&format!("{text}test: {test}\n"));
        assert!(refusal.contains(says), "{test}: {refusal}");
    }
}

#[test]
fn the_keys_of_an_image_are_checked() {
    for (role, says) in [
        ("{image: a, volumes: [/data, './target.yaml:/etc/a:ro'], stop_signal: INT}", "accepted"),
        (
            "{image: a, volumes: ['./typo.sql:/a']}",
            "typo.sql does not exist; for an empty volume, write only `/a`",
        ),
        ("{image: a, volumes: [data]}", "with an absolute path of the image, found `data`"),
        ("{image: a, stop_signal: STOPP}", "`STOPP` is not a signal"),
        ("{image: a, unprivileged: true}", "use `user`"),
        ("{command: a, user: me}", "`user` is about an image"),
        ("{image: a, once: true, count: 2}", "a role with `once` cannot have `count`"),
        ("{image: a, once: true}", "every role has `once`"),
    ] {
        let refusal = refusal(&format!("name: t\nroles: {{a: {role}}}\n"));
        assert!(refusal.contains(says), "{role}: {refusal}");
    }
}
