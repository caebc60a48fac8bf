//! `squall verify`: accepts or rejects the certificate of a verdict.
//!
//! The verifier is independent of the checkers. Exit code 0 if the certificate is accepted, 1 if it is rejected, 2 if
//! there is none.

use std::fs;
use std::path::{Path, PathBuf};

use serde::Serialize;
use squall_checkers::internal::{REENTRANT, ROW_KINDS};
use squall_checkers::{Certificate, linear, txn};
use squall_engine::run::LOG_FILE;
use squall_history::{History, SCHEMA_VERSION, import};

use crate::args::{Format, Renames, VerifyArgs};
use crate::check::functions;
use crate::output::{print_json, say};
use crate::{Exit, Refused};

/// A certificate's name in a run's folder.
const FILE: &str = "certificate.json";

/// The field of a certificate with the nanoseconds of `--clock-error`.
pub(crate) const CLOCK_ERROR: &str = "clock_error";

#[derive(Serialize)]
struct Document {
    schema_version: u32,
    run: String,
    /// Null if there is no certificate.
    accepted: Option<bool>,
    /// What the certificate claims to prove.
    kind: Option<String>,
    reason: String,
}

/// Verifies a certificate against its history and prints the result.
pub(crate) fn verify(args: &VerifyArgs, renames: &Renames) -> anyhow::Result<Exit> {
    let (history, file) = files(args)?;
    let document = match certificate(&file)? {
        None => Document {
            schema_version: SCHEMA_VERSION,
            run: args.run.display().to_string(),
            accepted: None,
            kind: None,
            reason: format!("there is no {}: the verdict came without a certificate", file.display()),
        },
        Some(certificate) => {
            let clock_error = certificate.body[CLOCK_ERROR].as_u64().unwrap_or(0);
            let options = import::Options { keyed: args.keyed.into(), clock_error };
            let initial = serde_json::from_value(certificate.body["initial"].clone()).unwrap_or_default();
            let notation = renames.notation.clone().with_initial(initial);
            let reader = import::Reader::new(&options).renaming(renames.pairs()).with_notation(&notation);
            let read = std::fs::File::open(&history).map_err(Into::into).and_then(|file| reader.read(file));
            let read = read.map_err(|e| Refused(format!("{}: {e}", history.display())))?;
            let mut history = read.imported.history.general();
            // Normalize operation names as `squall check` does.
            let known = match certificate.body["model"].as_str() {
                Some(REENTRANT) => functions::LOCK,
                name => name
                    .and_then(|name| name.parse().ok())
                    .map_or(functions::TRANSACTIONS, functions::of_model),
            };
            let swaps =
                Vec::from_iter(history.functions().iter().map(|f| squall_history::internal::is_swap(f)));
            let swap = history
                .ops()
                .find(|op| swaps[usize::from(op.f_id)] && op.outcome == squall_history::Outcome::Ok)
                .map(|op| op.f.to_owned());
            functions::settle(&mut history, known);
            let has_keys = history.keys().iter().any(|key| *key != history.keys()[0]);
            let verdict = match swap.filter(|_| claims_valid(&certificate)) {
                Some(f) => Err(format!("it says nothing of the previous values that `{f}` answers")),
                None if has_keys && certificate.body["keyed"] == false => {
                    Err("it takes all keys for one object, but each key is an object of its own".to_owned())
                }
                None => accept(&history, &certificate)?,
            };
            let reason = match &verdict {
                Ok(()) => format!(
                    "the certificate ({}) proves the verdict: {}",
                    certificate.kind,
                    claim(&certificate)
                ),
                Err(why) => why.clone(),
            };
            Document {
                schema_version: SCHEMA_VERSION,
                run: args.run.display().to_string(),
                accepted: Some(verdict.is_ok()),
                kind: Some(certificate.kind),
                reason,
            }
        }
    };
    let (exit, word) = match document.accepted {
        Some(true) => (Exit::Valid, "accepted"),
        Some(false) => (Exit::Invalid, "REJECTED"),
        None => (Exit::Unknown, "nothing to verify"),
    };
    match args.format {
        Format::Json => print_json(&document)?,
        Format::Human => say(&format!("{}: {word}: {}", document.run, document.reason)),
    }
    Ok(exit)
}

fn claims_valid(certificate: &Certificate) -> bool {
    ["linearization", "order", "arbitration", "session-orders", "row-order"]
        .contains(&certificate.kind.as_str())
}

/// What a certificate proves and assumes. Whoever has the file can change both.
fn claim(certificate: &Certificate) -> String {
    let (holds, body) = (claims_valid(certificate), &certificate.body);
    let given =
        ["model", "consistency", "initial", CLOCK_ERROR].into_iter().filter(|name| !body[name].is_null());
    let given: String = given.map(|name| format!(", {name} {}", body[name])).collect();
    format!("{}{given}", if holds { "valid" } else { "invalid" })
}

/// The paths of the history and the certificate that `args` select.
fn files(args: &VerifyArgs) -> anyhow::Result<(PathBuf, PathBuf)> {
    if args.run.is_dir() {
        let dir = crate::store::find_run(&args.run)?;
        let certificate = args.certificate.clone().unwrap_or_else(|| dir.join(FILE));
        return Ok((dir.join(LOG_FILE), certificate));
    }
    match &args.certificate {
        Some(certificate) => Ok((args.run.clone(), certificate.clone())),
        None => {
            let run = args.run.display();
            Err(Refused(format!("{run} is not a run folder; name its certificate with --certificate")).into())
        }
    }
}

fn certificate(path: &Path) -> Result<Option<Certificate>, Refused> {
    let refuse = |e: String| Refused(format!("{}: {e}", path.display()));
    match fs::read(path) {
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => Ok(None),
        Err(e) => Err(refuse(e.to_string())),
        Ok(bytes) => {
            serde_json::from_slice(&bytes).map(Some).map_err(|e| refuse(format!("not a certificate: {e}")))
        }
    }
}

/// Verifies the certificate. The outer error means that its kind is unsupported.
fn accept(history: &History, certificate: &Certificate) -> Result<Result<(), String>, Refused> {
    match certificate.kind.as_str() {
        "linearization" | "nonlinearizable" => Ok(linear::verify::accept(history, certificate)),
        kind if txn::verify::KINDS.contains(&kind) || ROW_KINDS.contains(&kind) => {
            Ok(txn::verify::verify(history, certificate))
        }
        other => Err(Refused(format!("unsupported certificate kind `{other}`"))),
    }
}
