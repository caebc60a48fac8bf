//! `squall analyze`.

use crate::args::{AnalyzeArgs, Format};
use crate::look::print_result;
use crate::output::print_json;
use crate::store::find_run;
use crate::{Exit, Registry, exit};

/// Checks a stored run again and rewrites its results and its report.
pub fn analyze(registry: &Registry, args: &AnalyzeArgs) -> anyhow::Result<Exit> {
    let dir = find_run(&args.run)?;
    let result = squall_campaign::run::analyze(registry, &dir, args.consistency.as_deref())?;
    print_result(&result);
    let exit = exit::from_code(result.outcome.exit_code());
    if args.format == Format::Json {
        let document = squall_reports::document(Some(dir.to_string_lossy().into_owned()), vec![result]);
        print_json(&document)?;
    }
    Ok(exit)
}
