//! The flags `--function`, `--field`, `--status` and `--absent` of `check`, `verify` and `export`, and those of `check` about answers.
//!
//! The structs with the other flags of these commands are released with public fields, so they cannot gain one. These
//! are added to the command line separately, and travel beside them.

use clap::{Arg, ArgAction, ArgMatches};
use squall_history::internal::Notation;

use crate::Refused;
use crate::check::Meaning;

const ABSENT: &str = "absent";
const LITERAL: &str = "literal";
const IGNORE_FIELD: &str = "ignore_field";
const ANSWERS: &str = "answers";
const IGNORE_ANSWERS: &str = "ignore-answers";
/// The flags that take pairs, each with its help.
const PAIRS: [(&str, &str); 3] = [
    (
        "function",
        "Read the history's function FROM as the model's function TO: save=write. Repeat for several",
    ),
    ("field", "Read the history's field FROM as TO: row_id=key. Repeat for several"),
    (
        "status",
        "Read the history's status FROM as ok, fail, info, found, not-found or mismatch: 404=not-found. Repeat for several",
    ),
];

/// What the words of a history stand for.
#[derive(Clone, Debug, Default)]
pub(crate) struct Renames {
    functions: Vec<(String, String)>,
    pub notation: Notation,
    pub meanings: Vec<Meaning>,
    /// The functions whose answers mean nothing.
    pub ignored: Vec<String>,
    /// The same, under their names in the file.
    pub ignored_as_written: Vec<String>,
    /// The fields that say nothing of the operations.
    pub ignored_fields: Vec<String>,
    pub is_literal: bool,
}

impl Renames {
    /// The flags.
    pub fn flags() -> impl Iterator<Item = Arg> {
        let of_pairs = PAIRS.map(|(id, help)| {
            Arg::new(id)
                .long(id)
                .value_name("FROM=TO")
                .action(ArgAction::Append)
                .allow_hyphen_values(id == "status")
                .value_parser(if id == "status" { status } else { pair })
                .help(help)
        });
        let absent = Arg::new(ABSENT).long(ABSENT).value_name("VALUE").allow_negative_numbers(true);
        of_pairs
            .into_iter()
            .chain([absent.help("What reads return for a missing row instead of null, as JSON: 0, '\"-\"'")])
    }

    /// The flag `--initial` for a command that judges nothing.
    pub fn initial() -> Arg {
        let is_json = |text: &str| serde_json::from_str::<serde_json::Value>(text).map(|_| text.to_owned());
        let flag = Arg::new("initial")
            .long("initial")
            .value_name("JSON")
            .value_parser(is_json)
            .allow_negative_numbers(true);
        flag.help("The rows before the first operation, if answers have their values. Pass it to `check` too")
    }

    /// The flags with which `export` leaves out what a verdict may depend on.
    pub fn of_export() -> [Arg; 2] {
        let field = Arg::new(IGNORE_FIELD).long("ignore-field").value_name("NAME").action(ArgAction::Append);
        let literal = Arg::new(LITERAL).long(LITERAL).action(ArgAction::SetTrue);
        [
            field.help("A field that says nothing of the operations. Repeat for several"),
            literal.help("Export the file as it is read, even if `check` might ask about another reading"),
        ]
    }

    /// The flags that only `check` has.
    pub fn of_check() -> [Arg; 3] {
        let list = |id: &'static str, name: &'static str| {
            Arg::new(id).long(id).value_name(name).action(ArgAction::Append)
        };
        let answers = list(ANSWERS, "MEANING").value_parser(clap::value_parser!(Meaning));
        let literal = Arg::new(LITERAL).long(LITERAL).action(ArgAction::SetTrue);
        [
            answers.help("What a write, an append, an add or a delete of a range answers, so that a wrong answer is a violation"),
            list(IGNORE_ANSWERS, "FUNCTION").help("Like --answers nothing, but only for this function. Repeat for several"),
            literal.help("Report a violation even if another notation, such as inclusive bounds, would explain it"),
        ]
    }

    /// Their values in a parsed command line.
    pub fn of(matches: &ArgMatches) -> Result<Self, Refused> {
        let given = matches.subcommand().map_or(matches, |(_, sub)| sub);
        let [functions, fields, statuses] = PAIRS.map(|(id, _)| pairs(given, id));
        let absent = given.try_get_one::<String>(ABSENT).ok().flatten().map(|text| {
            serde_json::from_str(text).map_err(|e| {
                Refused(format!("--absent {text}: not a JSON value ({e}); write for example 0 or '\"-\"'"))
            })
        });
        let notation = Notation::new(fields?, statuses?, absent.transpose()?).map_err(Refused)?;
        // `check` reports an initial value that is no JSON.
        let initial = given
            .try_get_one::<String>("initial")
            .ok()
            .flatten()
            .and_then(|text| serde_json::from_str(text).ok());
        let ignored_fields = Vec::from_iter(
            given.try_get_many::<String>(IGNORE_FIELD).ok().flatten().into_iter().flatten().cloned(),
        );
        let functions = functions?;
        // A function has only its new name when its answers are judged.
        let renamed = |f: &String| functions.iter().find(|it| it.0 == *f).map_or(f, |it| &it.1).clone();
        let ignored_as_written: Vec<String> =
            Vec::from_iter(given.try_get_many(IGNORE_ANSWERS).ok().flatten().into_iter().flatten().cloned());
        let ignored = Vec::from_iter(ignored_as_written.iter().map(renamed));
        let notation = notation.ignoring(ignored_fields.iter()).without_answers_of(ignored.clone());
        let meanings =
            given.try_get_many::<Meaning>(ANSWERS).ok().flatten().into_iter().flatten().copied().collect();
        Ok(Renames {
            functions,
            notation: notation.with_initial(initial.unwrap_or_default()),
            meanings,
            ignored,
            ignored_as_written,
            ignored_fields,
            is_literal: given.try_get_one(LITERAL).ok().flatten() == Some(&true),
        })
    }

    /// The same with another notation.
    pub fn with_notation(&self, notation: Notation) -> Self {
        Renames { notation, ..self.clone() }
    }

    /// The name of each function in the history, with the one that the model has for it.
    pub fn pairs(&self) -> &[(String, String)] {
        &self.functions
    }
}

fn pairs(matches: &ArgMatches, id: &str) -> Result<Vec<(String, String)>, Refused> {
    let given = matches.try_get_many::<(String, String)>(id).ok().flatten();
    let mut pairs: Vec<(String, String)> = given.into_iter().flatten().cloned().collect();
    pairs.sort();
    pairs.dedup();
    if let Some([(from, one), (_, other)]) = pairs.windows(2).find(|two| two[0].0 == two[1].0) {
        return Err(Refused(format!("--{id}: `{from}` cannot be read as both `{one}` and `{other}`")));
    }
    Ok(pairs)
}

/// An error may have any text, such as `code = Unavailable`.
fn status(text: &str) -> Result<(String, String), String> {
    let is_list = |from: &str| {
        ["=ok,", "=fail,", "=info,", "=not-found,", "=mismatch,"].iter().any(|pair| from.contains(pair))
    };
    match text.rsplit_once('=').filter(|(from, _)| {
        from.contains('=') && !is_list(from)
            || matches!(text, "=info" | "=ok" | "=fail" | "=not-found" | "=mismatch")
    }) {
        Some((from, to)) => Ok((from.to_owned(), to.trim().to_owned())),
        None => pair(text),
    }
}

fn pair(text: &str) -> Result<(String, String), String> {
    // Jepsen's users know functions as keywords.
    let name = |part: &str| part.trim().trim_start_matches(':').to_owned();
    let pair = text.split_once('=').map(|(from, to)| (name(from), name(to)));
    pair.filter(|(from, to)| !from.is_empty() && !to.is_empty() && !to.contains(['=', ',']))
        .ok_or_else(|| "expected one pair of names such as put=write; repeat the flag for several".to_owned())
}
