//! Reads and checks the folder that etcd's robustness tests save.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::path::Path;

use squall_checkers::etcd_report::Report;
use squall_history::import::Keyed;

use super::limits::Limits;
use crate::args::{CheckArgs, Renames};

const OPERATIONS: &str = "operations.json";
const WATCHES: &str = "watch.json";

/// The names of the clients' folders, if `path` is a report.
pub(super) fn clients(path: &Path) -> Option<Vec<String>> {
    let names = fs::read_dir(path).ok()?.filter_map(|entry| entry.ok()?.file_name().into_string().ok());
    let mut clients: Vec<String> =
        names.filter(|name| name.starts_with("client-") && path.join(name).is_dir()).collect();
    clients.sort_by_key(|name| (name.len(), name.clone()));
    clients.iter().any(|name| path.join(name).join(OPERATIONS).exists()).then_some(clients)
}

/// The error for a flag that has no meaning for a report, which has its own model.
pub(super) fn unsupported_flag(args: &CheckArgs, renames: &Renames) -> Option<String> {
    let flags = [
        ("--model", args.model.is_some()),
        ("--check", args.check.is_some()),
        ("--consistency", args.consistency.is_some()),
        ("--initial", args.initial.is_some()),
        ("--total-amount", args.total_amount.is_some()),
        ("--negative-balances", args.negative_balances),
        ("--ignore-field", !args.ignore_field.is_empty()),
        ("--keyed", Keyed::from(args.keyed) != Keyed::Auto),
        ("--clock-error", !args.clock_error.is_zero()),
        ("--ignore-answers", !renames.ignored.is_empty()),
        ("--function", !renames.pairs().is_empty()),
        ("--field, --status or --absent", !renames.notation.is_usual()),
    ];
    let (flag, _) = flags.iter().find(|(_, given)| *given)?;
    Some(format!(
        "{flag} does not apply to an etcd robustness report, which is checked against etcd's own guarantees"
    ))
}

/// Reads the files of all clients.
pub(super) fn read(path: &Path, clients: &[String], limits: &Limits) -> Result<Report, String> {
    let mut report = Report::default();
    for client in clients {
        for (name, add) in [(OPERATIONS, Report::add_operations as Add), (WATCHES, Report::add_watches)] {
            let file = format!("{client}/{name}");
            match content(&path.join(&file), limits) {
                Ok(json) => add(&mut report, &file, &json).map_err(|e| format!("{file}: {e}"))?,
                // etcd leaves out the files that would be empty.
                Err(e) if e.kind() == ErrorKind::NotFound => {}
                Err(e) => return Err(format!("cannot read {file}: {e}")),
            }
        }
    }
    Ok(report)
}

type Add = fn(&mut Report, &str, &[u8]) -> Result<(), String>;

fn content(path: &Path, limits: &Limits) -> io::Result<Vec<u8>> {
    let (mut file, mut bytes) = (File::open(path)?, Vec::new());
    loop {
        match file.by_ref().take(1 << 20).read_to_end(&mut bytes)? {
            0 => return Ok(bytes),
            read => limits.guard(read)?,
        }
    }
}
