//! Errors with a position. A merged project has values from several files, so each position names its source.

use std::fmt;
use std::path::Path;
use std::sync::Arc;

/// How many characters of a long line are shown on each side of an error.
const SHOWN_CHARS: usize = 100;

/// A file's name for messages, and its text.
#[derive(PartialEq, Eq)]
pub struct Source {
    /// The path, relative to the working directory if the file is below it.
    pub name: String,
    /// The full text. It is empty for files of variables, whose lines must not appear in messages.
    pub text: String,
}

impl Source {
    pub(crate) fn named(path: &Path, text: String) -> Arc<Source> {
        let below = std::env::current_dir().ok().and_then(|dir| path.strip_prefix(dir).ok());
        Arc::new(Source { name: below.unwrap_or(path).display().to_string(), text })
    }
}

impl fmt::Debug for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

/// A position in a file. Displayed as `file:line:column`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Place {
    /// The file.
    pub source: Arc<Source>,
    /// The line number, from 1.
    pub line: usize,
    /// The column in characters, from 1.
    pub column: usize,
}

impl Place {
    /// Creates an error at this position.
    pub fn complain(&self, text: impl Into<String>) -> Problem {
        Problem { text: text.into(), at: Some(self.clone()) }
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", self.source.name, self.line, self.column)
    }
}

/// One error. Displayed as `file:line:column: message`, then the line with carets under it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Problem {
    /// The message without the position.
    pub text: String,
    /// The position, if the error is in a file.
    pub at: Option<Place>,
}

impl Problem {
    pub(crate) fn new(text: String) -> Problem {
        Problem { text, at: None }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = printable(&self.text);
        let Some(at) = &self.at else { return f.write_str(&text) };
        write!(f, "{at}: {text}")?;
        let Some(line) = at.source.text.lines().nth(at.line - 1) else { return Ok(()) };
        let skipped = (at.column - 1).saturating_sub(SHOWN_CHARS);
        let blank = |c: char| if c.is_control() { ' ' } else { c };
        let line: String = line.chars().skip(skipped).take(2 * SHOWN_CHARS).map(blank).collect();
        let before = at.column - 1 - skipped;
        let width = line.chars().skip(before).take_while(|c| !" ,:]}".contains(*c)).count().max(1);
        let margin = " ".repeat(at.line.to_string().len());
        write!(f, "\n{margin} |\n{} | {line}\n{margin} | {:before$}{}", at.line, "", "^".repeat(width))
    }
}

impl std::error::Error for Problem {}

/// Everything that is wrong with a project or refused in it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Error {
    /// At least one problem, sorted by file and line.
    pub problems: Vec<Problem>,
}

impl From<Problem> for Error {
    fn from(problem: Problem) -> Error {
        Error { problems: vec![problem] }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.problems.iter().map(Problem::to_string).collect::<Vec<_>>().join("\n\n"))
    }
}

impl std::error::Error for Error {}

/// Escapes control characters, so that a file's text cannot break a line or command the terminal.
pub(crate) fn printable(text: &str) -> String {
    text.chars().map(|c| if c.is_control() { c.escape_default().to_string() } else { c.into() }).collect()
}

/// The name that was probably meant, as a question, or else all names.
pub(crate) fn hint<'a>(written: &str, names: impl IntoIterator<Item = &'a str>) -> String {
    let names: Vec<&str> = names.into_iter().collect();
    let written = written.to_lowercase().replace('-', "_");
    let distance = |name: &str| strsim::osa_distance(&written, &name.to_lowercase().replace('-', "_"));
    let near = |name: &&str| {
        distance(name) <= (name.len() / 3).max(1) || (written.len() >= 3 && name.starts_with(&written))
    };
    match names.iter().copied().filter(near).min_by_key(|name| distance(name)) {
        Some(name) => format!("did you mean `{name}`?"),
        None if names.is_empty() => "there are none".to_owned(),
        None => format!("there are: {}", names.join(", ")),
    }
}
