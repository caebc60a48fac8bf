//! `squall export`: reads a history from a run or a file and writes it in the requested format.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::Path;

use clap::ValueEnum;
use squall_engine::run::LOG_FILE;
use squall_history::import::{self, Format};
use squall_history::internal::{clues, is_empty_text_unclear, with_separate_times, without_sessions};
use squall_history::{History, export as forms};
use squall_reports::Document;

use super::unpack::unpack;
use crate::args::{ExportArgs, Renames};
use crate::check::{Source, lost_in_export, lost_in_table, not_understood};
use crate::output::{quietly, say};
use crate::store::find_run;
use crate::{Exit, Refused, store};

/// The output formats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum To {
    /// JSON lines, one event per line, as read by `check`
    Jsonl,
    /// Jepsen's EDN, one event per line
    Edn,
    /// One row per operation, for spreadsheets and data frames
    Csv,
    /// Spans of operations and faults for ui.perfetto.dev
    Perfetto,
    /// JUnit XML of the stored verdicts of a run or campaign: one suite per run, one case per check
    Junit,
}

/// Writes a run's history in another form.
pub fn export(args: &ExportArgs) -> anyhow::Result<Exit> {
    export_renaming(args, &Renames::default())
}

/// The same for a history with words of its own.
pub(crate) fn export_renaming(args: &ExportArgs, renames: &Renames) -> anyhow::Result<Exit> {
    if args.to == To::Junit {
        let text = squall_reports::junit(&judged(&args.run)?);
        match &args.output {
            None => quietly(io::stdout().lock().write_all(text.as_bytes()))?,
            Some(file) => to_file(|out| out.write_all(text.as_bytes()), file)?,
        }
        return Ok(Exit::Valid);
    }
    let log = if args.run.is_dir() { find_run(&args.run)?.join(LOG_FILE) } else { args.run.clone() };
    let path = log.as_path();
    let renames = &renames.with_notation(renames.notation.clone().or_literal());
    let refuse = |why: String| Refused(format!("{}: {why}", path.display()));
    let source = Source::open(path).map_err(|e| refuse(import::ImportError::Io(e).to_string()))?;
    let read = |renames: &Renames, clock_error| {
        let options = import::Options { clock_error, ..import::Options::default() };
        let reader = import::Reader::new(&options).renaming(renames.pairs()).with_notation(&renames.notation);
        reader.read(source.bytes()).map(|it| it.imported)
    };
    let import::Imported { history, format, warnings, unknown_fields, .. } =
        read(renames, 0).map_err(|e| refuse(e.to_string()))?;
    let mut history = history.general();
    if args.to != To::Perfetto && format != Format::RunLog && !renames.is_literal {
        let again = |renames: &Renames, clock_error| Some(read(renames, clock_error).ok()?.history.general());
        let loss = not_understood(&unknown_fields, &renames.ignored_fields)
            .or_else(|| lost_in_export(&history, format, renames, &again))
            .or_else(|| lost_in_table(&history, renames).filter(|_| args.to == To::Csv));
        loss.map_or(Ok(()), |why| Err(refuse(why)))?;
        // A reader of the export would take assigned processes for sessions.
        if clues(&history).has_assigned_processes
            && history.ops().any(|op| op.process != history.op(0).process)
        {
            history = without_sessions(history);
        }
        if args.to == To::Csv {
            let why = "operations of one process overlap, which a table cannot express; export --to jsonl, or pass --literal";
            history = with_separate_times(history).ok_or_else(|| refuse(why.to_owned()))?;
        }
    }
    if format != Format::RunLog
        && args.to != To::Perfetto
        && is_empty_text_unclear(&history, renames.notation.has_absent())
    {
        let why = "nobody writes \"\", and an export cannot keep whether it stands for a missing row; if it does, pass --absent '\"\"'";
        return Err(refuse(why.to_owned()).into());
    }
    for warning in &warnings {
        say(&format!("warning: {warning}"));
    }
    let write = |out: &mut dyn Write| match (args.to, format) {
        (To::Jsonl, Format::RunLog) if renames.pairs().is_empty() => unpack(path, out),
        (to, _) => write(&history, to, out),
    };
    match &args.output {
        None => quietly(write(&mut io::stdout().lock()))?,
        Some(file) => to_file(write, file)?,
    }
    Ok(Exit::Valid)
}

/// Loads the results of a run, or of all runs of a campaign.
fn judged(path: &Path) -> anyhow::Result<Document> {
    let results = match store::results(path).filter(|_| path.is_dir()) {
        Some(one) => vec![one],
        None => store::stored_campaign(path)?.results(),
    };
    if results.is_empty() {
        return Err(Refused(format!(
            "{} has no results; run `squall analyze` to create them",
            path.display()
        ))
        .into());
    }
    let store = Some(path.to_string_lossy().into_owned());
    Ok(squall_reports::document(store, results.into_iter().map(|r| r.run).collect()))
}

/// Writes a new file. Never overwrites an existing one, and leaves no partial file.
fn to_file(write: impl Fn(&mut dyn Write) -> io::Result<()>, path: &Path) -> anyhow::Result<()> {
    let failed = |e: io::Error| Refused(format!("cannot write {}: {e}", path.display()));
    let mut file = File::create_new(path).map_err(failed)?;
    if let Err(e) = write(&mut file).and_then(|()| file.sync_all()) {
        // Remove the partial file, which this call created.
        let _ = fs::remove_file(path);
        return Err(anyhow::Error::new(e).context(format!("cannot write {}", path.display())));
    }
    Ok(())
}

fn write(history: &History, to: To, out: &mut dyn Write) -> io::Result<()> {
    let mut out = BufWriter::with_capacity(1 << 16, out);
    match to {
        To::Jsonl => forms::jsonl(history, &mut out)?,
        To::Edn => forms::edn(history, &mut out)?,
        To::Csv => forms::csv(history, &mut out)?,
        To::Perfetto => forms::perfetto(history, &mut out)?,
        // JUnit needs verdicts, which a history does not contain.
        To::Junit => return Err(io::Error::other("JUnit is made from results")),
    }
    out.flush()
}
