//! Pulls from Debian's `docker-registry` on loopback, which skopeo fills.

use std::io::{self, Read};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::process::{Child, Stdio};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use serde_json::{Value, json};
use squall_testing::{Test, tests};

use crate::mock_registry::{Server, response};
use crate::process::Home;
use crate::write::{ARCHITECTURE, Layout, digest, gzip, layer, layer_of_file, noise};

/// The login `tester`, as a password, as Docker stores it, and as the registry does.
pub const PASSWORD: &str = "open-sesame-7";
pub const AUTH: &str = "dGVzdGVyOm9wZW4tc2VzYW1lLTc=";
const HTPASSWD: &str = "tester:$2b$04$abcdefghijklmnopqrstuuoo6vcs4TXp/lPMyN9RFZqRZihSap0R6";

pub fn all() -> Vec<Test> {
    let tests = tests![
        tls_logins_and_platforms,
        tokens_and_client_certificates,
        pull_policies,
        broken_and_damaged_downloads
    ];
    let needs = |test, program| Test::needs_program(test, program, program);
    tests.map(|test| ["docker-registry", "skopeo", "openssl"].into_iter().fold(test, needs)).into()
}

struct Registry {
    process: Child,
    host: String,
}

impl Registry {
    /// `http` and `auth` are sections of the registry's configuration.
    fn start(home: &Home, mut http: Value, auth: Option<Value>) -> Self {
        http["addr"] = json!("127.0.0.1:0");
        let storage = json!({"filesystem": {"rootdirectory": home.path("storage")}});
        let mut config =
            json!({"version": "0.1", "log": {"level": "info"}, "storage": storage, "http": http});
        if let Some(auth) = auth {
            config["auth"] = auth;
        }
        home.write("registry.yml", config.to_string());
        let log = std::fs::File::create(home.path("registry.log")).unwrap();
        let mut command = home.command("docker-registry");
        let process =
            command.args(["serve", "registry.yml"]).stdout(Stdio::null()).stderr(log).spawn().unwrap();
        let mut registry = Registry { process, host: String::new() };
        loop {
            let log = std::fs::read_to_string(home.path("registry.log")).unwrap();
            if let Some((host, _)) =
                log.split_once("listening on ").and_then(|(_, rest)| rest.split_once([',', '"']))
            {
                registry.host = host.to_owned();
                return registry;
            }
            assert!(registry.process.try_wait().unwrap().is_none(), "{log}");
            std::thread::sleep(Duration::from_millis(20));
        }
    }

    /// Pushes an image of the home's layout as `app:1`, and returns that name in full.
    fn push(&self, home: &Home, name: &str, flags: &str) -> String {
        let image = format!("{}/app:1", self.host);
        home.shell(&format!(
            "skopeo --insecure-policy copy --all --dest-tls-verify=false {flags} oci:layout:{name} docker://{image}"
        ));
        image
    }
}

impl Drop for Registry {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Writes `ca.crt`, and `leaf.crt` for 127.0.0.1, with their keys. Returns the registry's settings for them.
fn certificates(home: &Home) -> Value {
    home.shell(
        "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=ca -keyout ca.key -out ca.crt
         openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=leaf -keyout leaf.key \
           -out leaf.crt -CA ca.crt -CAkey ca.key -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE",
    );
    json!({"tls": {"certificate": "leaf.crt", "key": "leaf.key"}})
}

fn tls_logins_and_platforms() {
    let mut home = Home::new();
    home.write("htpasswd", HTPASSWD);
    let auth = json!({"htpasswd": {"realm": "test", "path": "htpasswd"}});
    let registry = Registry::start(&home, certificates(&home), Some(auth));
    let mut layout = Layout::new(home.path("layout"));
    let index = layout.name("multi", layout.platforms(&["s390x", ARCHITECTURE, "riscv64"]));
    let login = format!("--dest-creds tester:{PASSWORD}");
    let (image, host) = (registry.push(&home, "multi", &login), &registry.host);
    let pull = |home: &Home| home.run("--pull-always", &image);

    pull(&home).fails_with("UnknownIssuer; its certificate must be signed");
    home.set("SSL_CERT_FILE", "ca.crt");
    pull(&home)
        .fails_with(&format!("no login is stored for it, so check the name or run `docker login {host}`"));
    home.write(
        ".docker/config.json",
        json!({"auths": {host: {"auth": STANDARD.encode("tester:no")}}}).to_string(),
    );
    pull(&home).fails_with(".docker/config.json was used");
    home.write(".docker/config.json", json!({"auths": {host: {"auth": AUTH}}}).to_string());
    assert_eq!(pull(&home).name(), ARCHITECTURE);
    assert_eq!(home.run("--pull", &format!("{host}/app@{index}")).name(), ARCHITECTURE);
    home.run("--pull", &format!("{host}/app:2")).fails_with("404 Not Found (\"manifest unknown\")");

    home.write(".docker/config.json", json!({"auths": {host: {}}, "credsStore": "test"}).to_string());
    home.install("docker-credential-test", &format!("cat; echo {PASSWORD}; exit 1"));
    assert!(!pull(&home).fails_with("`docker-credential-test get` failed").contains(PASSWORD));
    let secret = json!({"Username": "tester", "Secret": PASSWORD});
    home.install("docker-credential-test", &format!("[ \"$(cat)\" = {host} ] && echo '{secret}'"));
    assert_eq!(pull(&home).name(), ARCHITECTURE);

    // A login as Podman stores it, and an index in Docker's format.
    home.shell(&format!("rm -r .docker; skopeo login --tls-verify=false -u tester -p {PASSWORD} {host}/app"));
    registry.push(&home, "multi", "--format v2s2");
    assert_eq!(pull(&home).name(), ARCHITECTURE);
    home.shell(&format!("! grep -r -e {PASSWORD} -e {AUTH} .cache"));
}

fn tokens_and_client_certificates() {
    let home = Home::new();
    let mut http = certificates(&home);
    http["tls"]["clientcas"] = json!(["ca.crt"]);
    let ca = home.shell("openssl x509 -in ca.crt -outform der | base64 -w0");
    let access = json!([{"type": "repository", "name": "app", "actions": ["pull", "push"]}]);
    let claims = json!({"iss": "test", "aud": "test", "exp": 1u64 << 33, "access": access});
    let signed = [json!({"typ": "JWT", "alg": "RS256", "x5c": [ca]}), claims];
    let signed = signed.map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".");
    let signature =
        home.shell(&format!("printf %s {signed} | openssl dgst -sha256 -sign ca.key | base64 -w0"));
    let token = format!("{signed}.{}", URL_SAFE_NO_PAD.encode(STANDARD.decode(signature).unwrap()));
    let tokens = Server::start(move |_, request| match request.contains(AUTH) {
        true => response(200, "", json!({"token": token}).to_string().as_bytes()),
        false => response(401, "", b""),
    });
    let realm = format!("http://{}/token", tokens.host);
    let auth =
        json!({"token": {"realm": realm, "service": "test", "issuer": "test", "rootcertbundle": "ca.crt"}});
    let registry = Registry::start(&home, http, Some(auth));
    let folder = format!(".config/containers/certs.d/{}", registry.host);
    home.shell(&format!("mkdir -p {folder}; cp ca.crt leaf.key {folder}; cp leaf.crt {folder}/leaf.cert"));
    Layout::new(home.path("layout")).add("it", &[layer("f name app")]);
    let image =
        registry.push(&home, "it", &format!("--dest-cert-dir {folder} --dest-creds tester:{PASSWORD}"));

    home.run("--pull", &image).fails_with("no login is stored");
    home.write(".docker/config.json", json!({"auths": {&registry.host: {"auth": AUTH}}}).to_string());
    assert_eq!(home.run("--pull", &image).name(), "app");
    assert!(tokens.requests().contains("GET /token?scope=repository%3Aapp%3Apull&service=test "));
}

fn pull_policies() {
    let home = Home::new();
    let registry = Registry::start(&home, json!({}), None);
    let mut layout = Layout::new(home.path("layout"));
    layout.add("old", &[layer("f name old")]);
    layout.add("new", &[layer("f name new")]);
    let image = registry.push(&home, "old", "");
    home.local(&image).fails_with("pulling is turned off");
    assert_eq!(home.run("--pull", &image).name(), "old");
    assert!(!home.run("--pull-always", &image).progress.contains("layer"));
    registry.push(&home, "new", "");
    assert_eq!(home.run("--pull", &image).name(), "old");
    assert_eq!(home.run("--pull-always", &image).name(), "new");
    drop(registry);
    assert_eq!(home.local(&image).name(), "new");
    home.run("--pull-always", &image).fails_with("cannot reach 127.0.0.1:");
}

/// Forwards connections to `host`, and cuts each after `bytes` of answers. Returns its own address.
fn cutting_proxy(host: String, bytes: u64) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    std::thread::spawn(move || {
        for client in listener.incoming() {
            let (client, server) = (client.unwrap(), TcpStream::connect(&host).unwrap());
            let (mut from, mut to) = (client.try_clone().unwrap(), server.try_clone().unwrap());
            std::thread::spawn(move || io::copy(&mut from, &mut to));
            std::thread::spawn(move || {
                io::copy(&mut server.take(bytes), &mut &client).and(client.shutdown(Shutdown::Both))
            });
        }
    });
    address
}

fn broken_and_damaged_downloads() {
    let mut home = Home::new();
    let registry = Registry::start(&home, certificates(&home), None);
    let content = noise(300_000);
    let layers = [layer_of_file("noise", &content)];
    Layout::new(home.path("layout")).add("it", &layers);
    let image = registry.push(&home, "it", "");
    home.set("SSL_CERT_FILE", "ca.crt");

    let mut blob = gzip(&layers[0]);
    let name = digest(&blob);
    let stored = format!("storage/docker/registry/v2/blobs/sha256/{}/{}/data", &name[7..9], &name[7..]);
    blob[150_000] ^= 1;
    home.write(&stored, &blob);
    home.run("--pull", &image).fails_with(&format!("but must be {name}"));
    assert_eq!((home.cached("unpacked"), home.cached("partial")), (0, 0));
    blob[150_000] ^= 1;
    home.write(&stored, &blob);

    let outcome = home.run("--pull", &format!("{}/app:1", cutting_proxy(registry.host.clone(), 100_000)));
    assert!(std::fs::read(outcome.root().join("noise")).unwrap() == content);
    assert!(outcome.progress.matches("the download broke").count() >= 3, "{}", outcome.progress);
}
