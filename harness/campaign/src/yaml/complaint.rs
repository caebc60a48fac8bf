//! Errors with a position in a YAML source.

use std::fmt;
use std::sync::Arc;

use crate::Refused;

/// How many characters of a long line are shown before and after an error, roughly.
const SHOWN_CHARS: usize = 200;

/// A position in a source text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// The line number, from 1.
    pub line: usize,
    /// The column in characters, from 1.
    pub column: usize,
}

/// A source text and its name for error messages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
    /// The file's path, or another description of where the text came from.
    pub name: String,
    /// The full text.
    pub text: String,
}

/// An error in a source text. Displayed as `file:line:column: message`, then the line with carets under it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub struct Complaint {
    text: String,
    at: Option<Place>,
    source_text: Option<Arc<Source>>,
}

impl Complaint {
    /// Creates an error with an optional position.
    pub fn new(text: impl Into<String>, at: Option<Place>) -> Self {
        Complaint { text: text.into(), at, source_text: None }
    }

    /// Attaches the source that the position refers to, unless one is already attached.
    #[must_use]
    pub fn within(mut self, source: Option<&Arc<Source>>) -> Self {
        self.source_text = self.source_text.or_else(|| source.cloned());
        self
    }

    /// The message without the position.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The position of the error, if known.
    pub fn at(&self) -> Option<Place> {
        self.at
    }
}

impl fmt::Display for Complaint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Some(source), Some(at)) = (&self.source_text, self.at) else {
            return match &self.source_text {
                Some(source) => write!(f, "{}: {}", source.name, self.text),
                None => f.write_str(&self.text),
            };
        };
        write!(f, "{}:{}:{}: {}", source.name, at.line, at.column, self.text)?;
        // At the end of the text there may be no line to show.
        let Some(line) = source.text.lines().nth(at.line - 1) else {
            return Ok(());
        };
        // A generated document may be a single line.
        let skipped = if at.column > SHOWN_CHARS { at.column - SHOWN_CHARS / 2 } else { 0 };
        let line = line.chars().skip(skipped).take(2 * SHOWN_CHARS).collect::<String>().replace('\t', " ");
        let column = at.column - skipped;
        let number = at.line.to_string();
        let margin = " ".repeat(number.len());
        let before = " ".repeat(column - 1);
        let carets = "^".repeat(token(&line, column));
        let line = squall_secrets::known::masked_line(&line);
        write!(f, "\n{margin} |\n{number} | {line}\n{margin} | {before}{carets}")
    }
}

/// The length in characters of the token at `column`; at least 1.
fn token(line: &str, column: usize) -> usize {
    let mut rest = line.chars().skip(column - 1).peekable();
    let quote = rest.peek().copied().filter(|c| matches!(c, '"' | '\''));
    let ends = |c: &char| match quote {
        Some(q) => *c == q,
        None => matches!(c, ' ' | ',' | ':' | ']' | '}' | '#'),
    };
    let skipped = usize::from(quote.is_some());
    let inner = rest.skip(skipped).take_while(|c| !ends(c)).count();
    (inner + 2 * skipped).max(1)
}

impl From<Complaint> for Refused {
    fn from(complaint: Complaint) -> Refused {
        Refused(complaint.to_string())
    }
}
