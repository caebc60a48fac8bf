//! The hidden command behind `squall.check(history, model=...)` in Python. It checks a history file against a model that
//! its caller supplies: requests go to standard output, answers come from standard input, and the last line is the verdict.

use std::ffi::OsString;
use std::io::Write as _;

use serde_json::json;
use squall_campaign::run::check_model;
use squall_history::import;

use crate::output::print;
use crate::{Exit, Refused};

pub(crate) const COMMAND: &str = "check-model";

pub(crate) fn command(args: &[OsString]) -> anyhow::Result<Exit> {
    let [file] = args else { return Err(Refused(format!("`{COMMAND}` needs one history file")).into()) };
    let read = import::read_file(file.as_ref(), &import::Options::default());
    let history = read.map_err(|e| Refused(format!("{}: {e}", file.display())))?.history;
    let mut exchange = |request: &[u8]| {
        let (mut output, mut line) = (std::io::stdout(), String::new());
        let sent = output.write_all(request).and_then(|()| output.flush());
        sent.and_then(|()| std::io::stdin().read_line(&mut line)).map(|_| line).map_err(|e| e.to_string())
    };
    let verdict = check_model(&history, &mut exchange, None)
        .map_err(|why| anyhow::anyhow!("the model failed: {why}"))?;
    print(&format!("{}\n", json!({"type": "verdict", "verdict": verdict})))?;
    Ok(Exit::Valid)
}
