//! Hints for users who pass options of elle-cli or Knossos.

use clap::error::{ContextKind, ContextValue, ErrorKind};

/// Options of other tools: long form, short form and the hint to print.
const OPTIONS: [(&str, &str, &str); 15] = [
    ("--algorithm", "", "omit this option: squall picks the fastest algorithm that can decide the history"),
    ("--anomalies", "-a", "squall looks for and reports all anomalies that --consistency forbids"),
    (
        "--consistency-models",
        "-c",
        "use --consistency with one model, or with `strongest` to check all models",
    ),
    ("--cycle-search-timeout", "-s", "use --time-limit, which limits the whole check"),
    ("--directory", "-d", "no files are written; use --format json for the full result"),
    ("--plot-format", "-p", "no plots are drawn: anomalies are explained in text"),
    ("--plot-timeout", "-t", "no plots are drawn: anomalies are explained in text"),
    ("--max-plot-bytes", "-b", "no plots are drawn: anomalies are explained in text"),
    ("--group-size", "-g", "omit this option: `long-fork` infers the groups from the reads"),
    ("--allow-negative-balances", "-n", "use --negative-balances"),
    ("--max-transfer", "", "omit this option: it does not affect the check"),
    ("--total-amount", "-o", "use the long form, --total-amount"),
    ("--output", "", "use --format json"),
    ("--transaction-order", "", "give each transaction a `commit_ts`, and pass --version-order commits"),
    ("--isolation", "-i", "use --consistency"),
];

/// The hint for a rejected option that belongs to another tool.
pub(crate) fn hint(error: &clap::Error) -> Option<&'static str> {
    let text = |kind| match error.get(kind) {
        Some(ContextValue::String(text)) => Some(text.as_str()),
        _ => None,
    };
    let argument = text(ContextKind::InvalidArg)?;
    match error.kind() {
        ErrorKind::UnknownArgument => {
            let found = OPTIONS.iter().find(|(long, short, _)| argument == *long || argument == *short);
            found.map(|(.., instead)| *instead)
        }
        ErrorKind::InvalidValue if text(ContextKind::InvalidValue) == Some("edn") => {
            Some("--format sets the output format; the input format is detected from the file's content")
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::args::Cli;

    #[test]
    fn options_of_other_checkers_lead_to_ours() {
        let hinted = |words: &[&str]| {
            let error = Cli::try_parse_from(["squall", "check", "x"].iter().chain(words)).unwrap_err();
            hint(&error)
        };
        for (long, short, instead) in OPTIONS {
            if !long.ends_with("total-amount") {
                assert_eq!(hinted(&[long]), Some(instead), "{long}");
            }
            if !short.is_empty() {
                assert_eq!(hinted(&[short]), Some(instead), "{short}");
            }
        }
        assert!(hinted(&["--format", "edn"]).unwrap().contains("content"));
        assert_eq!(hinted(&["--nonsense"]), None);
    }
}
