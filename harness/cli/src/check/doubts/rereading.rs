//! Doubts that only reading the file once more can settle, because its history lacks what they are about.

use std::collections::HashSet;
use std::fs::File;
use std::io::Read as _;

use squall_checkers::Valid;
use squall_history::import::{Format, Held};
use squall_history::{Op, Outcome, plain_name, usual_name};

use super::SYSTEMATIC;
use crate::args::Renames;
use crate::check::checker::By;
use crate::check::choice::Case;
use crate::check::folder::history_in;

/// Each field, with the names that are usually for people and so are ignored, but may stand for it.
const CANDIDATES: [(&str, &[&str]); 3] = [
    ("key", &["id", "_id", "index", "uuid", "label"]),
    ("error", &["message", "msg", "reason", "cause", "details"]),
    ("input", &["meta", "metadata", "extra"]),
];
/// So much of a file is searched for these names.
const SEARCHED_BYTES: u64 = 4 << 20;

/// Refuses an invalid history that is valid with one of its ignored fields. `read` reads the file again.
pub(in crate::check) fn ignored_fields(
    case: Case<'_>,
    by: &By,
    renames: &Renames,
    read: impl Fn(&Renames) -> Option<Held>,
) -> Result<(), String> {
    let file = history_in(case.path);
    // A pipe cannot be read again.
    if case.is_literal
        || !file.is_file()
        || !matches!(case.format, Format::JsonEvents | Format::JsonOperations | Format::Csv)
    {
        return Ok(());
    }
    let mut start = Vec::new();
    File::open(&file)
        .and_then(|it| it.take(SEARCHED_BYTES).read_to_end(&mut start))
        .map_err(|e| e.to_string())?;
    let text = String::from_utf8_lossy(&start);
    let has = |name: &str| match case.format {
        Format::Csv => text
            .lines()
            .take(10)
            .flat_map(|line| line.split([',', ';', '\t', '|']))
            .any(|it| it.trim().trim_matches('"') == name),
        _ => text.contains(&format!("\"{name}\"")),
    };
    for (field, names) in CANDIDATES.into_iter().filter(|(field, _)| *field == "error" || !has(field)) {
        for name in names.iter().filter(|name| has(name)) {
            let Some(notation) = renames.notation.with_field(name, field) else { continue };
            let Some(history) = read(&renames.with_notation(notation)).map(Held::general) else { continue };
            // The number of an operation would give each its own object.
            let is_plausible =
                field != "key" || 4 * HashSet::<_>::from_iter(history.keys()).len() <= history.len();
            let is_valid = |history| {
                case.judge(Some(by), Held::General(history), &mut Vec::new())
                    .is_ok_and(|(_, it)| it.valid == Valid::Yes)
            };
            if is_plausible && is_valid(history) {
                return Err(format!(
                    "the history is invalid only without its field `{name}`. If that is the {field} of an operation, pass --field {name}={field}; \
                     if not, --literal"
                ));
            }
        }
    }
    Ok(())
}

/// Whether one function that deletes often answers something, and sometimes nothing.
pub(in crate::check) fn has_silent_deletes(held: &Held) -> bool {
    let Held::General(history) = held else { return false };
    let mut deletes = history.functions().iter().filter(|f| usual_name(&plain_name(f)) == Some("delete"));
    deletes.any(|f| {
        let done =
            || history.ops().filter(|op| op.f == &**f && op.outcome == Outcome::Ok && !op.key.is_nil());
        let is_silent = |op: &Op<'_>| op.output.is_nil() || op.output.as_map().is_some_and(<[_]>::is_empty);
        done().filter(|op| !is_silent(op)).nth(SYSTEMATIC - 1).is_some() && done().any(|op| is_silent(&op))
    })
}

/// Refuses a valid history with such deletes if it is invalid where they say whether there was a row. Go leaves out a false flag.
pub(in crate::check) fn omitted_flags(
    case: Case<'_>,
    by: Option<&By>,
    renames: &Renames,
    read: impl Fn(&Renames) -> Option<Held>,
) -> Result<(), String> {
    let is_open = !case.ignores("delete") && history_in(case.path).is_file();
    let notation = renames.notation.with_status("null", "not-found").filter(|_| is_open);
    let judged = notation
        .and_then(|it| read(&renames.with_notation(it)))
        .map(|it| case.judge(by, it, &mut Vec::new()));
    match judged {
        Some(Ok((_, verdict))) if verdict.valid == Valid::No => Err(
            "some deletes answer and others do not, and the history is valid only if that says nothing of their rows. Pass --status \
             null=not-found if no answer means no row, or else --ignore-answers delete"
                .to_owned(),
        ),
        _ => Ok(()),
    }
}
