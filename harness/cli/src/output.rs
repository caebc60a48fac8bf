//! Writes messages to standard error and documents to standard output.
//!
//! A broken pipe (`squall list faults | head -1`) ends output silently and never changes the exit code. Colours are
//! handled in `look.rs`.

use std::io::{self, Write};
use std::sync::OnceLock;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::time::Duration;

use serde::Serialize;
use squall_reports::text::inert_lines;

/// Prints to standard error. Control and bidirectional characters are escaped, except line breaks.
///
/// Blocks until the text is written. After an interrupt it waits at most a second, because a full pipe blocks
/// forever.
pub fn say(text: &str) {
    say_raw(&inert_lines(text));
}

/// Like [`say`], for text that is already escaped and may contain colours.
pub(crate) fn say_raw(text: &str) {
    let (done, written) = channel();
    if GIVEN_UP.load(Relaxed) || writer().send((format!("{text}\n"), Some(done))).is_err() {
        return;
    }
    let mut hurried = Duration::ZERO;
    while written.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
        if EXITING.load(Relaxed) {
            hurried += POLL_INTERVAL;
        }
        if hurried >= PATIENCE {
            GIVEN_UP.store(true, Relaxed);
            return;
        }
    }
}

/// Queues raw text without waiting. Drops it if earlier text is still queued.
pub(crate) fn offer(text: String) {
    if PENDING.load(Relaxed) == 0 {
        PENDING.fetch_add(1, Relaxed);
        // A closed standard error must not end the run.
        let _ = writer().send((text, None));
    }
}

/// Limits how long later writes wait for a blocked standard error.
pub(crate) fn hurry() {
    EXITING.store(true, Relaxed);
}

static EXITING: AtomicBool = AtomicBool::new(false);
static GIVEN_UP: AtomicBool = AtomicBool::new(false);
/// The number of texts queued by [`offer`] and not yet written.
static PENDING: AtomicUsize = AtomicUsize::new(0);
const POLL_INTERVAL: Duration = Duration::from_millis(100);
const PATIENCE: Duration = Duration::from_secs(1);

/// A text to write, and an optional sender that is dropped to signal that it was written.
type Line = (String, Option<Sender<()>>);

/// The channel to the thread that writes to standard error, so that a full pipe need not block other threads.
fn writer() -> Sender<Line> {
    static WRITER: OnceLock<Sender<Line>> = OnceLock::new();
    let start = || {
        let (send, lines) = channel::<Line>();
        std::thread::spawn(move || {
            for (text, waits) in lines {
                // If standard error is closed, there is nowhere to report the failure.
                let _ = io::stderr().lock().write_all(text.as_bytes());
                match waits {
                    Some(waits) => drop(waits),
                    None => drop(PENDING.fetch_sub(1, Relaxed)),
                }
            }
        });
        send
    };
    WRITER.get_or_init(start).clone()
}

/// Text without commands for GitHub's runner. The escapes are those of JSON, so a document keeps its meaning.
fn without_commands(text: &str) -> String {
    let plain =
        |line: &str| line.replacen("::", ":\\u003a", usize::from(line.trim_start().starts_with("::")));
    text.split_inclusive(['\n', '\r']).map(plain).collect::<String>().replace("##[", "#\\u0023[")
}

/// Writes text to standard output. Only commands for GitHub's runner are escaped, and only there. A broken pipe is not
/// an error.
pub fn print(text: &str) -> io::Result<()> {
    let escaped = std::env::var_os("GITHUB_ACTIONS").map(|_| without_commands(text));
    let text = escaped.as_deref().unwrap_or(text);
    quietly((|| {
        let mut out = io::stdout().lock();
        out.write_all(text.as_bytes())?;
        out.flush()
    })())
}

/// Prints a document as one line of JSON on standard output.
pub fn print_json<T: Serialize>(document: &T) -> io::Result<()> {
    let mut text = serde_json::to_string(document)?;
    text.push('\n');
    print(&text)
}

/// Treats a broken pipe as success.
pub fn quietly(result: io::Result<()>) -> io::Result<()> {
    match result {
        Err(e) if e.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        other => other,
    }
}
