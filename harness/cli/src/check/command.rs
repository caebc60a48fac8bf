//! Runs `squall check` on each file and combines the exit codes.

use std::path::Path;

use anyhow::Context;
use squall_checkers::Certificate;
use squall_history::Value;
use squall_local::allocator::LastWords;
use squall_reports::text::inert_lines;

use super::checker::By;
use super::file::{check_renamed, out_of_memory};
use crate::args::{CheckArgs, Format, Renames};
use crate::output::{print_json, say};
use crate::{Exit, Refused};

/// Judges every file.
pub fn check(args: &CheckArgs) -> anyhow::Result<Exit> {
    check_renaming(args, &Renames::default())
}

/// [`check`] with `--function`.
pub(crate) fn check_renaming(args: &CheckArgs, renames: &Renames) -> anyhow::Result<Exit> {
    if args.certificate.is_some() && args.files.len() > 1 {
        return Err(Refused::new("--certificate requires a single history").into());
    }
    let by = by(args)?;
    let mut exits = Vec::new();
    for file in &args.files {
        let _last_words = last_words(file, by.as_ref(), args, &exits)?;
        match check_renamed(file, by.as_ref(), args, renames) {
            Ok((answer, mut certificate)) => {
                let body = certificate.as_mut().and_then(|it| it.body.as_object_mut());
                if let Some(body) = body.filter(|_| !args.clock_error.is_zero()) {
                    let nanoseconds = u64::try_from(args.clock_error.as_nanos()).unwrap_or(u64::MAX);
                    body.insert(crate::verify::CLOCK_ERROR.to_owned(), nanoseconds.into());
                }
                if let Some(path) = &args.certificate {
                    keep(path, certificate.as_ref())?;
                }
                exits.push(Exit::from(answer.valid));
                match args.format {
                    Format::Json => print_json(&answer)?,
                    Format::Human => say(&answer.text()),
                }
            }
            Err(unreadable) => {
                exits.push(Exit::BadInput);
                say(&format!("squall: {}: {}", unreadable.file, unreadable.error));
                if args.format == Format::Json {
                    print_json(&unreadable)?;
                }
            }
        }
    }
    Ok(Exit::worst(exits))
}

/// The checker that the flags select, or `None` to infer it from each file.
pub(super) fn by(args: &CheckArgs) -> Result<Option<By>, Refused> {
    let initial = initial(args)?;
    let by = match (&args.check, &args.model, &args.consistency) {
        (Some(check), ..) => By::of_check(check, args.consistency.as_deref(), initial)?,
        (None, None, None) => return Ok(None),
        (None, model, consistency) => By::find(model.as_deref(), consistency.as_deref(), initial)?,
    };
    with_flags(by, args).map(Some)
}

/// Gives a checker the flags that adjust it, or refuses those that it cannot use.
pub(super) fn with_flags(by: By, args: &CheckArgs) -> Result<By, Refused> {
    let by = by.with_setting(args.total_amount, args.negative_balances)?;
    Ok(if args.certificate.is_some() { by.with_certificate() } else { by })
}

/// Prepares the output for the case that an allocation fails during this file. `exits` are those of the earlier files.
fn last_words(file: &Path, by: Option<&By>, args: &CheckArgs, exits: &[Exit]) -> anyhow::Result<LastWords> {
    let answer = out_of_memory(file, by);
    let json =
        if args.format == Format::Json { serde_json::to_string(&answer)? + "\n" } else { String::new() };
    let later = if exits.len() + 1 < args.files.len() { "; the files after it were not checked" } else { "" };
    let text =
        inert_lines(&format!("{}: unknown: {}{later}", answer.file, answer.reason.unwrap_or_default()))
            .to_string();
    let exit = Exit::worst([Exit::worst(exits.iter().copied()), Exit::Unknown]);
    Ok(LastWords::new(json, text + "\n", exit.code()))
}

/// Writes the certificate, or prints a notice if the verdict has none.
fn keep(path: &Path, certificate: Option<&Certificate>) -> anyhow::Result<()> {
    match certificate {
        None => say("squall: this verdict has no certificate"),
        Some(certificate) => {
            let text = serde_json::to_string(certificate)? + "\n";
            std::fs::write(path, text).with_context(|| format!("cannot write {}", path.display()))?;
        }
    }
    Ok(())
}

/// The value before the first operation.
pub(super) fn initial(args: &CheckArgs) -> Result<Value, Refused> {
    let Some(text) = &args.initial else { return Ok(Value::Nil) };
    serde_json::from_str(text).map_err(|e| {
        Refused(format!("--initial {text}: not a JSON value ({e}); write for example 0, null or '\"a\"'"))
    })
}
