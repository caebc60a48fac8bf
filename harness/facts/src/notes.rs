//! The notes of a run's log that one crate writes and another reads. `docs/format.md` describes them for users.

use serde::{Deserialize, Serialize};
use squall_history::{History, Note};

use crate::record::records;

/// The start of the `cause` of a recovery that is undecided because the system serves only in part.
pub const UNSTEADY: &str = "unsteady";

/// Defines a record for each kind of note, and the enum of them all.
macro_rules! notes {
    ($($(#[$about:meta])* $kind:literal => $name:ident $(<$life:lifetime>)? { $($fields:tt)* })*) => {
        /// What a note says.
        #[derive(Clone, Debug, PartialEq)]
        pub enum Fact<'a> {
            $($name($name $(<$life>)?),)*
            /// A note that has only a text, or that belongs to one check.
            Other,
        }

        impl<'a> Fact<'a> {
            pub fn of(note: &'a Note) -> Fact<'a> {
                match &*note.kind {
                    $($kind => Fact::$name($name::read(&note.data)),)*
                    _ => Fact::Other,
                }
            }
        }

        $(
            records! { $(#[$about])* $name $(<$life>)? { $($fields)* } }

            impl<'a> $name $(<$life>)? {
                pub const KIND: &'static str = $kind;

                /// The notes of this kind in a log, with what they say.
                pub fn all(history: &'a History) -> impl DoubleEndedIterator<Item = (&'a Note, Self)> + Clone {
                    history.notes.iter().filter(|note| note.kind == $kind).map(|note| (note, Self::read(&note.data)))
                }

                /// Its note, with a sentence for people. The recorder sets the time.
                pub fn note(&self, node: Option<&str>, text: impl Into<String>) -> Note {
                    Note { data: self.fields().collect(), ..plain($kind, node, text) }
                }
            }
        )*
    };
}

notes! {
    /// A program has ended.
    "exit" => ProgramExit<'a> {
        program: &'a str,
        /// Whether squall has ended it.
        expected: Option<bool>,
        /// Whether a fault or `restart` allows it to end.
        excused: bool,
        code: Option<i32>,
        signal: Option<i32>,
        /// The last lines of its log.
        log_end: Option<&'a str>,
    }

    /// A program has failed without making its run invalid. A hunt counts these, and does not pass over a crash.
    "tolerated-exit" => Tolerated<'a> {
        program: &'a str,
        /// The signal, if the exit is a crash that its circumstances do not explain.
        crash: Option<i32> = null,
        /// The same for a panic or an uncaught exception: its message.
        panic: Option<&'a str>,
    }

    /// The commands of the test templates from which a run has drawn its own.
    "template-commands" => TemplateCommands<'a> {
        names: Vec<&'a str>,
    }

    /// A line of a node's log shows trouble.
    "panic" => Panic<'a> {
        file: &'a str,
        line: Option<LogLine<'a>>,
        /// When the line was written. Logs are searched when the run ends.
        written_nanos: Option<u64>,
        /// The message, if it is not the beginning of the line: the end of a Python traceback, the next line in Rust, or fields in JSON.
        exception: Option<&'a str>,
        /// The innermost function of a traceback.
        function: Option<&'a str>,
        /// The place of its pattern among the target's. Logs of releases lack it.
        pattern: Option<u64>,
    }

    /// A node is seen to have been elected.
    "leader" => Election {
        term: Option<u64>,
        /// The last time at which it was seen not to lead.
        elected_after_nanos: Option<u64>,
    }

    /// A node reports another term or role.
    "term" => Term {
        term: Option<u64>,
        leads: bool,
    }

    /// squall begins to look at a source of a node's states.
    "state-source" => StateSource<'a> {
        source: &'a str,
        /// The fields of [`NodeState`] that it should give.
        fields: Vec<&'a str>,
        /// Older logs name no cluster, and compare only the nodes of one source.
        cluster: Option<&'a str>,
        /// The same for sources that are known to compute their digests in the same way.
        digest_kind: &'a str,
        /// Set for a system with a description.
        described: Option<bool>,
    }

    /// What a node says of itself at one moment. It reports 0 for each number until it has loaded its state.
    "state" => NodeState<'a> {
        source: &'a str,
        /// Its cluster and its consensus group.
        group: &'a str,
        /// The log that it is from. Only the states of one log are known to be in order.
        file: Option<&'a str>,
        /// A number that changes whenever a program of the node is started.
        life: Option<u64>,
        term: Option<u64>,
        role: Option<&'a str>,
        /// Set only if it leads.
        leads: Option<bool>,
        commit: Option<u64>,
        /// The term of the entry at `commit`.
        commit_term: Option<u64>,
        last: Option<u64>,
        applied: Option<u64>,
        digest: Option<&'a str>,
        digest_kind: Option<&'a str>,
        /// Why one of its fields could not be read.
        unreadable: Option<&'a str>,
        /// Set after a fault that may end a program, which a script may have started again unseen.
        may_give_up: Option<bool>,
        /// A program of the node that ends and is restarted by design. Its restarts are not counted in `life`.
        beside_job: Option<&'a str>,
        /// Its role in the system, if that names no cluster.
        unnamed: Option<&'a str>,
        /// The same if the role has several nodes, which may be a cluster by themselves.
        apart: Option<&'a str>,
    }

    /// A source has given no state. The note's text says why.
    "state-missing" => StateMissing<'a> {
        source: &'a str,
        /// Set if the node's programs ran meanwhile.
        running: Option<bool>,
        /// Set if its logs were read, and no line matched.
        quiet: Option<bool>,
        /// Set if it has given a state before the node's last restart.
        restarted: Option<bool>,
    }

    /// The search for crash states has begun or ended. Its other fields are figures.
    "crash-states" => CrashSearch<'a> {
        /// The number that was tried, once the search has ended.
        states: Option<u64>,
        /// What it has left untested.
        gap: Option<&'a str>,
        /// Folders that were written, and that no crash changes.
        outside: Vec<&'a str>,
    }

    /// A node reports its time.
    "clock" => ClockOffset {
        offset_seconds: Option<f64>,
    }

    /// Links between nodes have changed.
    "links" => LinkChanges {
        links: Vec<LinkChange>,
    }

    /// A store that may lose writes has crashed.
    "lossy-crash" => LossyCrash<'a> {
        /// `None` for a whole node.
        program: Option<&'a str>,
        down_since_nanos: Option<u64>,
        /// The greatest age of a write that may be lost.
        within_nanos: Option<u64>,
        /// How often the node has lost power so far, if the end of a program is enough to lose writes.
        power_losses: Option<u64>,
    }

    /// A stop has killed a program or its children, although the system promises nothing after SIGKILL.
    "ruled-out-crash" => RuledOutCrash<'a> {
        program: &'a str,
    }

    /// Whether the cluster serves again after the faults.
    "recovery" => Recovered<'a> {
        /// `None` if that is undecided.
        recovered: Option<bool> = null,
        seconds: Option<f64>,
        unready: Option<Vec<Unready<'a>>>,
        /// What is wrong although the probes pass. It is part of a signature.
        cause: Option<&'a str> = null,
    }

    /// How many operations were scheduled, and how many of them were sent.
    "offered" => Offered {
        offered: Option<u64>,
        started: Option<u64>,
    }

    /// What the test has sent to the nodes since the first fault.
    "traffic" => TestTraffic {
        packets: Option<u64>,
        /// Whether no connection has carried data.
        only_refusals: Option<bool>,
    }

    /// A result of a client program's property, or of a test command.
    "property" => Property<'a> {
        kind: &'a str,
        name: &'a str,
        /// `None` if it could not be evaluated.
        holds: Option<bool> = null,
        details: &'a str,
        /// The end of a failed command's output.
        output: Option<&'a str>,
        /// What has failed in it: the name of each test case, and on a second line its message.
        cases: Option<Vec<&'a str>>,
        /// Each by its process and its start, because the engine does not know their numbers yet.
        operations: Vec<(u32, u64)>,
    }

    /// A declaration or a result of an assertion of an Antithesis SDK.
    "assertion" => SdkAssertion<'a> {
        kind: &'a str,
        name: &'a str,
        /// `None` in a declaration.
        holds: Option<bool> = null,
        location: &'a str,
        function: &'a str,
        details: &'a str,
    }

    /// A lifecycle event of an SDK, which the note's text names.
    "sdk-event" => SdkEvent<'a> {
        details: &'a str,
    }

    "sdk-totals" => SdkTotals {
        edges: u64,
        events_omitted: u64,
    }

    /// A check of the client program has raised an error.
    "check-error" => CheckError<'a> {
        name: &'a str,
        /// Whether the check itself has run, which it cannot without a connection.
        has_run: Option<bool>,
    }

    /// A failpoint has fired and taken effect.
    "failpoint" => FailpointHit<'a> {
        /// The id of its injection.
        fault: Option<u32>,
        /// The fault that does the same.
        way: Option<&'a str>,
        fired_nanos: Option<u64>,
        /// The system calls around it.
        after: Option<&'a str>,
        before: Option<&'a str>,
        stalled_seconds: Option<f64>,
        discarded_bytes: Option<u64>,
        discarded_names: Option<u64>,
    }

    /// `rotate` takes a node out, or lets it return.
    "rotation" => RotationTurn<'a> {
        /// The id of its injection.
        fault: Option<u32>,
        /// The fault that takes the node out. `None` if it returns.
        way: Option<&'a str>,
    }

    /// Something that the user should know.
    "warning" => Warned<'a> {
        /// If the run has broken: whether by an error of the target or its test.
        of_target: Option<bool>,
        /// If an `eventually` was slow: the time that it had.
        limit_seconds: Option<u64>,
        /// Whether it quotes errors that programs have logged and got over, as sound ones do too.
        is_of_log: Option<bool>,
        /// If it quotes one such error: its message, and whether its class usually means a bug.
        error: Option<&'a str>,
        is_bug: Option<bool>,
    }
}

/// The number of a line, whose text is then that of the note, or its text.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum LogLine<'a> {
    Number(u64),
    Text(&'a str),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum LinkChange {
    /// The sender, the receiver and the new state.
    Known([String; 3]),
    /// An entry of another form, which must not hide the rest.
    Other(serde_json::Value),
}

/// A node that did not recover, and what its probe last said.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Unready<'a> {
    #[serde(default)]
    pub node: String,
    pub said: &'a str,
}

impl Tolerated<'_> {
    pub fn is_crash(&self) -> bool {
        self.crash.is_some() || self.panic.is_some()
    }
}

impl Property<'_> {
    /// The kind for a command that runs during the faults, and must pass at least once.
    pub const DRIVER: &'static str = "command";
    /// The kinds of the properties that a test command passes: during the faults, after them, as an `eventually`, and at the end.
    pub const UNDER_FAULTS: &'static str = "faulted-command";
    pub const REPEATED: &'static str = "repeated-command";
    pub const EVENTUAL: &'static str = "eventual-command";
    pub const FINAL: &'static str = "final-command";
    /// Stands for the name in `cases` before any other line that a failure has.
    pub const FURTHER: &'static str = "+";
}

/// A note without data.
pub fn plain(kind: &str, node: Option<&str>, text: impl Into<String>) -> Note {
    Note { kind: kind.to_owned(), node: node.map(str::to_owned), text: text.into(), ..Note::default() }
}

/// A warning, which the run's summary and report show.
pub fn warning(node: Option<&str>, text: impl Into<String>) -> Note {
    plain(Warned::KIND, node, text)
}

impl Panic<'_> {
    /// A log has a note for so many lines, and after them only for lines with a new message.
    pub const REPEATS_MAX: usize = 10;

    /// The words of its `line` that a repetition has too: those without digits.
    pub fn message(&self, line: &str) -> String {
        let words = [line, self.exception.unwrap_or_default(), self.function.unwrap_or_default()]
            .into_iter()
            .flat_map(|text| text.split(|c: char| !c.is_alphanumeric()));
        let varies =
            |word: &str| word.contains(char::is_numeric) || word.bytes().all(|b| b.is_ascii_hexdigit());
        let kept =
            words.filter_map(|word| if varies(word) { beside_numbers(word) } else { Some(word.to_owned()) });
        Vec::from_iter(kept).join(" ")
    }
}

/// The text around the numbers in a word, if it is no identifier: a script without spaces such as Chinese, a name such as `S3UploadTimeout`,
/// or what follows the code of a terminal's colour, such as `31mFATAL`.
pub fn beside_numbers(word: &str) -> Option<String> {
    let after_digits = word.trim_start_matches(|c: char| c.is_ascii_digit());
    let coloured =
        after_digits.strip_prefix('m').filter(|_| (1..=2).contains(&(word.len() - after_digits.len())));
    if let Some(text) = coloured.filter(|it| it.len() > 2 && it.chars().all(char::is_alphabetic)) {
        return Some(text.to_lowercase());
    }
    let is_name = |run: &str| {
        let humps = Vec::from_iter(run.split(|c: char| c.is_ascii_uppercase()).skip(1));
        humps.len() > 1 && humps.iter().all(|rest| rest.len() > 2)
    };
    let runs = word.split(|c: char| c.is_ascii_digit()).filter(|run| !run.is_ascii() || is_name(run));
    Some(String::from_iter(runs).to_lowercase()).filter(|it| it.chars().count() > 2)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_note_is_stored_as_the_releases_did_and_reads_back() {
        let property =
            Property { kind: "always", name: "a", operations: vec![(1, 2)], ..Property::default() };
        let note = property.note(None, "");
        assert_eq!(
            json!(note.data),
            json!({"kind": "always", "name": "a", "holds": null, "details": "", "operations": [[1, 2]]})
        );
        assert_eq!(Fact::of(&note), Fact::Property(property));
    }

    #[test]
    fn a_field_of_another_type_does_not_hide_the_others() {
        let data = json!({"program": 7, "expected": false, "signal": 11});
        assert_eq!(
            ProgramExit::read(&data),
            ProgramExit { expected: Some(false), signal: Some(11), ..ProgramExit::default() }
        );
    }
}
