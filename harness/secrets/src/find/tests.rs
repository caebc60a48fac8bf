use super::*;
use crate::Mask;

fn blanked(file: &str, bytes: &[u8]) -> String {
    let mut bytes = bytes.to_owned();
    Mask::new(&in_file(Path::new(file), &text_of(&bytes).unwrap()), &[]).for_sources().blank(&mut bytes);
    text_of(&bytes).unwrap()
}

#[test]
fn passwords_are_found_in_each_format_and_encoding() {
    for (file, template) in [
        ("a.conf", "requirepass §\nuser a >§"),
        ("a.conf", "sentinel auth-pass mymaster §"),
        ("a.sh", "curl -H 'Authorization: Basic §' db"),
        ("a.sh", "curl -u admin:§ db"),
        ("a.sh", "redis-cli -a § ping"),
        ("a.sh", "mysql -p§ shop"),
        ("a.csv", "name,password,role\nalice,§,manager"),
        ("a.conf", "masterauth §"),
        ("a.conf", "# password=§"),
        ("a.conf", "primary_conninfo = 'host=db password=§ port=1'"),
        ("a.ini", "url = postgres://app:§@db/app"),
        ("a.ini", "proxy = https://§@proxy.test"),
        ("a.ini", "dsn = Server=db;Pwd=§;Database=shop"),
        ("a.properties", "db.password=§\r\nport=1"),
        ("a.json", r#"{"user":"app","password":"§","port":1}"#),
        ("a.json", r#"{"url":"redis://:§@db","mail":"a@b.test"}"#),
        ("a.json", r#"  "apiKey": "§","#),
        ("a.xml", "<db><password>§</password></db>"),
        ("a.xml", r#"<db user="a" password="§"/>"#),
        ("a.xml", r#"<property name="db.password" value="§"/>"#),
        ("a.xml", r#"<entry key="password">§</entry>"#),
        ("a.xml", "<name>db.password</name>\n<value>§</value>"),
        ("a.yaml", "db: {user: app, password: §, port: 1}"),
        ("a.yaml", "password: |\n  §\n  §\nport: 123456"),
        ("a.yaml", "- name: DB_PASSWORD\n  value: §"),
        ("a.yaml", "command: [redis-server, --requirepass, §]"),
        ("a.yaml", "DB_PASSWORD: ${DB_PASSWORD:-§}"),
        ("a.yaml", "dsn: root:§@tcp(db:3306)/shop"),
        ("a.acl", "user default on >§ ~* +@all"),
        ("a.yaml", "api_keys: [\"§\"]"),
        ("a.yaml", "passwords:\n  alice: §\nid: A1b2C3d4"),
        ("a.yaml", "password:\n  §"),
        ("a.toml", "secret = \"\"\"\n§\n\"\"\""),
        ("a.sh", "PGPASSWORD=§ psql shop"),
        ("a.sh", "app --password § --port 1"),
        ("a.sh", "curl -H 'X: Bearer §' web"),
        ("a.sql", "CREATE USER a WITH PASSWORD '§';"),
        ("a.sql", "CREATE USER a IDENTIFIED BY '§';"),
        ("a.py", "connect(user='a', password='§')"),
        ("a.py", "connect('host=db password=§')"),
        ("a.py", "os.getenv('DB_PASSWORD', '§')"),
        ("a.py", "config['SECRET_KEY'] = b'§'"),
        ("a.py", "os.getenv('DB_PASSWORD') or '§'"),
        ("a.py", "get(url, auth=('admin', '§'))"),
        ("a.py", "SECRET_KEY = (\n  r'§'\n)"),
        ("a.yaml", "credentials:\n  admin: § # live"),
        ("a.js", "const p = process.env.DB_PASSWORD || '§';"),
        (".netrc", "machine db login a password §"),
        ("rsyncd.secrets", "alice:§\nbob:§"),
        ("users.txt", "alice:§"),
        (".pgpass", "db:5432:shop:app:§"),
        ("secrets/db", "§\n"),
        (".env.local", "export A=\"§\n§\"\nB: §"),
    ] {
        let [text, expected] = ["Lemon-71q", "xxxxxxxxx"].map(|it| template.replace('§', it));
        assert_eq!(blanked(file, text.as_bytes()), expected);
        let wide = Vec::from_iter(format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes));
        assert_eq!(blanked(file, &wide), expected);
    }
    assert_eq!(blanked("a.ini", b"# Gr\xf6\xdfe\npass = sword f\xefsh"), "# Größe\npass = xxxxxxxxxx");
}

#[test]
fn methods_variables_paths_and_prose_stay() {
    for (file, text) in [
        ("a.conf", "auth: password\nkey = orders\nssl_key /etc/a.pem\npassword: ${DB_PASSWORD}\npass 1"),
        ("a.conf", "proxy_pass http://backend;\npassword_encryption = scram-sha-256\n# the password expires"),
        (
            "a.py",
            "password = settings.DB_PW\nprint('password: ', given, 'refused')\nif token == 'number': pass",
        ),
        ("a.py", "url = f'redis://:{password}@db'\nfields = ('password', 'address')"),
        (
            "a.yaml",
            "# second pass: replication is checked\nsecrets:\n  - db_password\nauth:\n  image: web2go",
        ),
        ("a.py", "dsn = f\"password={conf['password']}\""),
        ("users.txt", "alice:ready"),
        ("a.py", "token = login('customer1')"),
        ("a.py", "key = hashlib.new('sha512_256')"),
        ("a.sh", "app --password \"$DB_PASSWORD\" --no-password --verbose"),
    ] {
        assert_eq!(blanked(file, text.as_bytes()), text);
    }
}

#[test]
fn each_reading_of_a_variable_is_masked() {
    let text = "A_KEY=\"first-1\nsecond-2\"\nB_TOKEN=\"third-3\\nfourth-4\" # note\nC_PW: fifth-5\nD_PW=\"open-6\nE_PW=\"a\\\"b-7\"";
    let masked =
        Mask::new(&variables(text), &[]).text("first-1 second-2 third-3 fourth-4 fifth-5 open-6 a\"b-7 note");
    assert_eq!(masked.replace('*', "").trim(), "note");
}

#[test]
fn a_file_that_may_be_unused_gives_only_its_real_secrets() {
    let dir = tempfile::tempdir().unwrap();
    let text = "TIER=payments\nORDERS_KEY=orders\nCACHE=redis://cache001:6379\nDB=pg://a:walnut@db\nDB_PASSWORD_PROD=quince";
    std::fs::write(dir.path().join(".env.test"), text).unwrap();
    let masked =
        Mask::new(&in_folder(dir.path()), &[]).text("payments orders redis://cache001:6379 walnut quince");
    assert_eq!(masked, "payments orders redis://cache001:6379 ****** ******");
}

#[test]
fn files_beside_and_below_a_description_are_searched() {
    let root = tempfile::tempdir().unwrap();
    std::fs::create_dir_all(root.path().join("tests/api")).unwrap();
    for (file, text) in [
        (".env", "TOKEN=Above77token\nMODE=orders"),
        ("tests/api/.env", "TOKEN=Below77token"),
        ("a.ini", "password = Beside77word"),
    ] {
        std::fs::write(root.path().join(file), text).unwrap();
    }
    let all = [in_folder(&root.path().join("tests")), in_outside_file(&root.path().join("a.ini"))].concat();
    assert_eq!(
        Mask::new(&all, &[]).text("Above77token Below77token Beside77word orders").replace('*', ""),
        "   orders"
    );
}

#[test]
fn a_secret_is_masked_where_it_is_cut_or_part_of_a_signature() {
    let mask = Mask::new(&[Secret::certain("token", "Quince.Hush77")], &[]);
    assert!(mask.text(&format!("{} Quince.Hu", "a".repeat(290))).ends_with("a *********"));
    assert_eq!(mask.text("crash/quince-hush77"), "crash/*************");
}

#[test]
fn tokens_are_found_in_defaults_in_programs_and_in_cut_lines() {
    let token = "k3j9x0q7m2v8b4n6";
    assert!(
        !blanked("a.py", format!("add_argument('--password', default='{token}')").as_bytes()).contains(token)
    );
    let found = in_binary(format!("\0http://user:password@host\0postgres://app:{token}@db\0").as_bytes());
    assert_eq!(
        Mask::new(&found, &[]).text(&format!("password {} ok", &token[..13])),
        "password ************* ok"
    );
}

#[test]
fn a_password_is_found_before_any_comment_and_within_json() {
    for line in [
        "DB_PASSWORD=Moose66xq\t# staging",
        "DB_PASSWORD=Moose66xq#staging",
        r#"DB={"user":"app","password":"Moose66xq"}"#,
    ] {
        assert_eq!(Mask::new(&variables(line), &[]).text("is Moose66xq."), "is *********.", "{line}");
    }
}

#[test]
fn a_password_with_spaces_is_found_whole_in_a_connection_string() {
    for line in ["DB=host=db password='ox7 mango9' user=app", "DB=Server=db;Password=ox7 mango9;"] {
        assert_eq!(Mask::new(&variables(line), &[]).text("is ox7 mango9."), "is **********.", "{line}");
    }
}

#[test]
fn code_that_computes_a_header_stays() {
    let code = r#"{"Authorization":"Basic "+base64.b64encode(login).decode()}"#;
    assert_eq!(blanked("client.py", code.as_bytes()), code);
}
