//! Shows a log while it grows.

use std::path::PathBuf;
use std::time::Duration;

use tokio::fs::File;
use tokio::io::{AsyncBufReadExt as _, BufReader};

const LOOK_EVERY: Duration = Duration::from_millis(50);

/// Prints what is added to a file, line by line, for as long as somebody lets it.
pub async fn follow(name: String, path: PathBuf) {
    let file = loop {
        match File::open(&path).await {
            Ok(file) => break file,
            Err(_) => tokio::time::sleep(LOOK_EVERY).await,
        }
    };
    let mut reader = BufReader::new(file);
    let mut line = Vec::new();
    loop {
        match reader.read_until(b'\n', &mut line).await {
            Ok(1..) if line.ends_with(b"\n") => {
                eprintln!("{name}: {}", printable(&line));
                line.clear();
            }
            // The rest of the line is still to come, or the next one.
            Ok(_) => tokio::time::sleep(LOOK_EVERY).await,
            Err(_) => return,
        }
    }
}

/// A node's line without what GitHub's runner would take for a command, or for the start of another line.
pub(crate) fn printable(line: &[u8]) -> String {
    String::from_utf8_lossy(line).trim_end().replace('\r', "\\r").replace("##[", "#\\u0023[")
}
