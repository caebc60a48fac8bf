//! Reads what a program has printed before it exited, to tell a panic from an exit that it has chosen.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom};
use std::path::Path;

use squall_cluster::{Exit, ExitEvent};
use squall_facts::details::Uncaught;

use crate::Deployment;

/// Go may print the stacks of all goroutines after its message.
const BYTES_MAX: u64 = 1 << 20;

/// How far the log of each program of a node has been read. All lives of a program share one log.
#[derive(Debug, Default)]
pub(crate) struct LastWords(BTreeMap<String, u64>);

impl LastWords {
    /// The error that has caused this exit.
    pub fn uncaught(&mut self, deployment: &Deployment, node: usize, event: &ExitEvent) -> Option<Uncaught> {
        let (Exit::Code(code @ 1..128), Some(target)) = (event.exit, deployment.target.described()) else {
            return None;
        };
        let log = deployment.nodes[node].log_dir().join(format!("{}.log", event.program));
        target.uncaught(&read_on(&log, self.0.entry(event.program.clone()).or_default()).ok()?, code)
    }
}

fn read_on(log: &Path, offset: &mut u64) -> io::Result<String> {
    let (mut file, mut bytes) = (File::open(log)?, Vec::new());
    let length = file.metadata()?.len();
    let start = Some(std::mem::replace(offset, length)).filter(|it| *it <= length).unwrap_or(0);
    file.seek(SeekFrom::Start(start.max(length.saturating_sub(BYTES_MAX))))?;
    file.take(BYTES_MAX).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
