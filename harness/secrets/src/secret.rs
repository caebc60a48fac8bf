//! A value that may be secret, and how far it must be hidden.

use crate::names::{Hint, is_about_security, names_setting, suggests_secret};

/// Shorter values would match all over a log: any, one that is only guessed from a setting or an option, and a number or a value
/// with an ordinary name.
pub(crate) const BYTES_MIN: usize = 4;
pub(crate) const GUESSED_BYTES_MIN: usize = 6;
pub(crate) const UNNAMED_BYTES_MIN: usize = 8;
/// From this length, words under a name such as `signing_key` are a passphrase.
pub(crate) const PHRASE_BYTES: usize = 16;
/// A longer run of letters is no word.
const WORD_LETTERS_MAX: usize = 14;
/// Values that everybody would guess, and that descriptions and programs also have as words.
const DEFAULT_PASSWORDS: &str = "test testing pass password secret token admin root guest user example default local none null \
    true false postgres mysql redis";

/// A value that must not be stored.
#[derive(Clone, Debug)]
pub struct Secret {
    name: String,
    /// The name in its placeholder.
    pub(crate) label: String,
    pub(crate) value: String,
    /// Whether its place, such as a URL, says that it is a secret.
    is_by_place: bool,
}

/// Where a value is replaced for good.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Scope {
    /// It is too short to keep anything secret.
    Nowhere,
    /// Only in the signatures of findings, because it is an ordinary setting.
    Signatures,
    /// In what programs print. It reads like ordinary words, so a program's source may have it for another reason.
    Output,
    /// Also in squall's reports, as for a piece of a secret.
    Reports,
    Everywhere,
}

impl Secret {
    /// The value of a variable from a file of variables, or of one whose name suggests a secret.
    pub fn variable(name: &str, value: &str) -> Secret {
        Secret {
            name: name.to_owned(),
            label: name.replace(['>', '='], "_"),
            value: value.to_owned(),
            is_by_place: false,
        }
    }

    /// A value that is secret whatever its name.
    pub fn certain(name: &str, value: &str) -> Secret {
        Secret { is_by_place: true, ..Secret::variable(name, value) }
    }

    pub(crate) fn stored_as(self, label: &str) -> Secret {
        Secret { label: label.to_owned(), ..self }
    }

    /// Whether its name or its place says that it is a secret. Otherwise it only comes from a file of variables.
    pub fn is_sensitive(&self) -> bool {
        self.is_by_place || suggests_secret(&self.name)
    }

    /// Whether it is more than an ordinary word, a setting or an address.
    pub(crate) fn is_telling(&self) -> bool {
        let value = &self.value;
        let has_token = value.split(['/', '?', '&', '=', '.', '@', ':']).any(|part| {
            part.len() >= PHRASE_BYTES && !is_ordinary(part)
                || part.len() >= UNNAMED_BYTES_MIN && !is_ordinary(part.trim_end_matches(char::is_numeric))
        });
        let is_plain = if value.contains("://") {
            !has_token
        } else {
            value.len() < PHRASE_BYTES && is_ordinary(value) && !is_like_password(value)
        };
        (self.is_by_place || is_about_security(&self.name) || !is_plain)
            && value.lines().any(|line| self.scope(line.trim()) == Scope::Everywhere)
    }

    /// Where a line of the value is replaced.
    pub(crate) fn scope(&self, line: &str) -> Scope {
        let hint = if self.is_by_place { Hint::Certain } else { Hint::of(&self.name) };
        let is_named =
            (self.is_sensitive() || hint > Hint::None && !is_ordinary(line)) && line.parse::<f64>().is_err();
        if line.len() < if is_named { BYTES_MIN } else { UNNAMED_BYTES_MIN }
            || ["true", "false"].contains(&line)
        {
            Scope::Nowhere
        } else if !is_ordinary(line) {
            Scope::Everywhere
        } else if hint < Hint::Certain && names_setting(&self.name) {
            Scope::Signatures
        } else if hint < Hint::Ambiguous
            || DEFAULT_PASSWORDS.split(' ').any(|it| it.eq_ignore_ascii_case(line))
        {
            Scope::Output
        } else {
            Scope::Everywhere
        }
    }
}

/// Whether a value consists of words and small numbers, as `production`, `eu-west-1`, `db.internal:5432` and `FileStore` do.
pub(crate) fn is_ordinary(value: &str) -> bool {
    let is_plain = |part: &str| {
        let letters = part.trim_end_matches(|c: char| c.is_ascii_digit());
        is_words(letters) && part.len() - letters.len() <= if letters.is_empty() { 5 } else { 2 }
    };

    value.split(['-', '_', '.', ':', '/', ' ', ',']).all(is_plain) && !has_all_classes(value)
}

/// Whether a value that stands where passwords do looks like one: it is not ordinary, or a word with digits such as `hunter2`.
pub(crate) fn is_like_password(value: &str) -> bool {
    !is_ordinary(value)
        || value.starts_with(char::is_alphabetic)
            && value.ends_with(char::is_numeric)
            && value.chars().all(char::is_alphanumeric)
}

/// Whether letters are one word, or several in camel case.
fn is_words(letters: &str) -> bool {
    let mut humps = letters.split(|c: char| c.is_ascii_uppercase()).enumerate();
    let is_hump = |(at, rest): (usize, &str)| {
        rest.bytes().all(|c| c.is_ascii_lowercase())
            && (at.min(1) * 2..=WORD_LETTERS_MAX).contains(&rest.len())
    };
    letters.len() <= WORD_LETTERS_MAX && letters.bytes().all(|c| c.is_ascii_uppercase()) || humps.all(is_hump)
}

/// Whether a value has capitals, small letters and digits.
pub(crate) fn has_all_classes(value: &str) -> bool {
    [char::is_uppercase, char::is_lowercase, char::is_numeric].iter().all(|class| value.contains(class))
}
