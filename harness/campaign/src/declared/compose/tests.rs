use serde_json::json;
use squall_targets::declared::CommandOf;
use squall_targets::declared::internal::RoleDefinition;

use super::*;

fn loaded(text: &str, options: &Json) -> Result<Vec<RoleDefinition>, String> {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("compose.yaml");
    std::fs::write(&path, text).unwrap();
    load(path.to_str().unwrap(), options, &Arc::default()).map(|loaded| loaded.system.roles).map_err(|e| e.0)
}

fn command(role: &RoleDefinition, values: &[(&str, &str)]) -> Vec<String> {
    let values = values.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    CommandOf::argv(&role.definition.programs[0].command, &values)
}

#[test]
fn an_option_has_the_default_that_its_variable_got() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("compose.yaml");
    let command = "db ${SYNC:-lazy} ${READS-local} ${TRACE:+-v} ${DB_PASSWORD:-swordfish}";
    std::fs::write(&path, format!("name: shop\nservices: {{db: {{image: db, command: '{command}'}}}}"))
        .unwrap();
    let loaded = load(path.to_str().unwrap(), &json!({"READS": "quorum"}), &Arc::default()).unwrap();
    let values = ["SYNC", "READS", "TRACE", "DB_PASSWORD"].map(|name| &loaded.system.whole.options[name]);
    assert_eq!(values, ["lazy", "quorum", "", ""]);
}

#[test]
fn a_default_that_an_override_replaces_decides_no_condition() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("compose.yaml");
    let condition = "x-squall: {may_lose: {within: 1s, when: SAVE=lazy}}";
    for environment in ["{SAVE: '${SAVE:-lazy}'}", "['SAVE=${SAVE:-lazy}']"] {
        let text =
            format!("name: shop\n{condition}\nservices: {{db: {{image: db, environment: {environment}}}}}");
        std::fs::write(&path, text).unwrap();
        for (set, is_decided) in
            [("SAVE: always", false), ("LOG: all", true), ("SAVE: '${SAVE:-lazy}'", true)]
        {
            let text = format!("services: {{db: {{environment: {{{set}}}}}}}");
            std::fs::write(dir.path().join("compose.override.yaml"), text).unwrap();
            let loaded = load(path.to_str().unwrap(), &json!({}), &Arc::default());
            assert_eq!(loaded.is_ok(), is_decided, "{environment}, {set}");
        }
    }
}

#[test]
fn a_service_has_its_time_to_stop() {
    let roles =
        loaded("name: shop\nservices: {db: {image: db, stop_grace_period: 1m30s}}", &json!({})).unwrap();
    assert_eq!(roles[0].stop_grace, Some(std::time::Duration::from_secs(90)));
}

#[test]
fn a_condition_is_decided_by_one_default_whatever_its_name() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("compose.yaml");
    let load = |command: &str, options| {
        let condition = "x-squall: {may_lose: {within: 1s, when: KEYDB_SAVE=lazy}}";
        let text = format!("name: shop\n{condition}\nservices: {{db: {{image: db, command: '{command}'}}}}");
        std::fs::write(&path, text).unwrap();
        let loaded = load(path.to_str().unwrap(), &options, &Arc::default()).map_err(|it| it.0)?;
        Ok::<_, String>(loaded.system.whole.options["KEYDB_SAVE"].clone())
    };
    assert_eq!(load("db ${KEYDB_SAVE:-lazy}", json!({})).unwrap(), "lazy");
    let two = "db ${KEYDB_SAVE:-always} ${KEYDB_SAVE:-lazy}";
    for ambiguous in [two, "db $KEYDB_SAVE ${KEYDB_SAVE:-lazy}", "db ${KEYDB_SAVE:+-s} ${KEYDB_SAVE:-lazy}"] {
        for options in [json!({}), json!({"KEYDB_SAVE": ""})] {
            assert!(load(ambiguous, options).unwrap_err().contains("`KEYDB_SAVE` is also used with another"));
        }
    }
    assert_eq!(load(two, json!({"KEYDB_SAVE": "always"})).unwrap(), "always");
}

#[test]
fn services_become_roles_and_those_that_finish_come_last() {
    let text = "services:
  Set.Up: {image: a, depends_on: [db]}
  db: {image: b, container_name: the_db}
  first:
    image: c
    scale: 2
    ports: ['80:8000']
    depends_on: {Set.Up: {condition: service_completed_successfully}, db: {condition: service_healthy}}
";
    let roles = loaded(text, &Json::Null).unwrap();
    let outline: Vec<_> = roles.iter().map(|role| (&*role.name, role.count, role.once)).collect();
    assert_eq!(outline, [("service-first", 2, false), ("db", 1, false), ("set-up", 1, true)]);
    assert_eq!(roles[0].definition.ports["client"], 8000);
    assert_eq!(
        (&roles[0].depends_on, &roles[2].after),
        (&vec!["set-up".into(), "db".into()], &vec!["db".into()])
    );
    assert_eq!(
        [&roles[0].aliases[..], &roles[1].aliases, &roles[2].aliases],
        [["first"], ["the_db"], ["Set.Up"]]
    );
}

#[test]
fn texts_stay_as_they_are() {
    let text = "services:
  a:
    image: a
    command: [run, '{name} {{id}} {nope}', '${WORD:-none}', '10.0.0.2:80,10.0.0.20,110.0.0.2']
    networks: {net: {ipv4_address: 10.0.0.2}}
networks: {net: {}}
";
    let roles = loaded(text, &json!({"WORD": 7})).unwrap();
    let argv = command(&roles[0], &[("a.address", "A"), ("name", "wrong")]);
    assert_eq!(argv, ["run", "{name} {{id}} {nope}", "7", "10.0.0.2:80,10.0.0.20,110.0.0.2"]);
}

#[test]
fn errors_in_x_squall_point_into_the_compose_file() {
    let error = |own: &str| {
        loaded(&format!("services:\n  a:\n    image: a\n    x-squall: {own}\n"), &Json::Null).unwrap_err()
    };
    let misspelled = error("{raedy: {port: 1}}");
    assert!(misspelled.contains("compose.yaml:4:16: ") && misspelled.contains("`ready`"), "{misspelled}");
    assert!(error("{count: 2}").contains("cannot have `count`; use Compose's `deploy.replicas`"));
}

#[test]
fn the_environment_is_copied_into_the_campaign_without_secrets() {
    // Cargo sets both for tests.
    let (plain, secret) = ("CARGO_PKG_NAME", "CARGO_PKG_VERSION");
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("compose.yaml");
    let text = format!(
        "services: {{a: {{image: a, command: ['${plain}'], secrets: [s]}}}}\nsecrets: {{s: {{environment: {secret}}}}}"
    );
    std::fs::write(&path, text).unwrap();
    let target = &mut Choice::named(path.to_str().unwrap());
    read_compose_variables(target).unwrap();
    assert_eq!(target.options, json!({plain: env!("CARGO_PKG_NAME"), secret: null}));
    let stored = Descriptions::default().of(target).unwrap().unwrap().stored_json(None).unwrap().to_string();
    assert!(
        stored.contains(env!("CARGO_PKG_NAME")) && !stored.contains(env!("CARGO_PKG_VERSION")),
        "{stored}"
    );
}
