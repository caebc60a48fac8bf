//! Opening pages in a real browser.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::io::Read;
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

fn find() -> Option<PathBuf> {
    ["chromium", "chromium-browser", "google-chrome"].into_iter().find_map(crate::find_program)
}

/// The requirement of a test that opens a page.
pub fn missing() -> Option<String> {
    find().is_none().then(|| "Chromium is not on the PATH (apt-get install chromium)".to_owned())
}

/// Opens a page and gives its document once the script ran, and what the console said.
pub fn open(page: &str, hash: &str) -> (String, String) {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("a page.html");
    std::fs::write(&file, page).unwrap();
    visit(&format!("file://{}{hash}", file.display()).replace(' ', "%20"))
}

/// Like `open`, for a URL.
pub fn visit(url: &str) -> (String, String) {
    let dir = tempfile::tempdir().unwrap();
    let mut child = Command::new(find().expect("the test requires a browser"))
        .args(["--headless", "--disable-gpu", "--disable-quic", "--no-first-run"])
        .args(["--disable-background-networking", "--disable-component-update", "--disable-sync"])
        .args(["--enable-logging=stderr", "--virtual-time-budget=3000", "--dump-dom"])
        .arg(format!("--user-data-dir={}", dir.path().join("profile").display()))
        // Chromium refuses to run as root with its sandbox.
        .args(nix::unistd::geteuid().is_root().then_some("--no-sandbox"))
        .arg(url)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let (dom, log) = (read(child.stdout.take().unwrap()), read(child.stderr.take().unwrap()));
    let limit = Instant::now() + Duration::from_secs(180);
    while child.try_wait().unwrap().is_none() {
        if Instant::now() > limit {
            child.kill().unwrap();
            child.wait().unwrap();
            panic!("timed out waiting for the browser to load {url}");
        }
        std::thread::sleep(Duration::from_millis(50));
    }
    (dom.join().unwrap(), log.join().unwrap())
}

/// Reads to the end in a thread of its own, so that neither pipe can fill up.
fn read(mut from: impl Read + Send + 'static) -> std::thread::JoinHandle<String> {
    std::thread::spawn(move || {
        let mut bytes = Vec::new();
        from.read_to_end(&mut bytes).unwrap();
        String::from_utf8_lossy(&bytes).into_owned()
    })
}

/// Asserts that the page wrote nothing to the console.
pub fn quiet(log: &str) {
    let said: Vec<&str> = log.lines().filter(|l| l.contains("CONSOLE")).collect();
    assert!(said.is_empty(), "the console says: {said:#?}");
}
