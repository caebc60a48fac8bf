//! Commands with placeholders, `{node}`.
//!
//! Values are quoted for the shell where they need it.

use std::collections::BTreeMap;

use crate::placeholders::Piece;
use crate::shell_word;

/// What placeholders stand for.
pub type Values = BTreeMap<&'static str, String>;

/// The placeholder of a whole command.
pub(super) const COMMAND: &str = "command";

fn pieces(text: &str) -> Vec<Piece<'_>> {
    crate::placeholders::pieces(text, |word| {
        !word.is_empty() && word.chars().all(|c| c.is_ascii_lowercase() || c == '_')
    })
}

/// The placeholders of a text, in order.
pub fn placeholders(text: &str) -> Vec<&str> {
    let name = |piece| if let Piece::Placeholder(name) = piece { Some(name) } else { None };
    pieces(text).into_iter().filter_map(name).collect()
}

/// The first placeholder that is not among those known.
pub fn missing<'a>(text: &'a str, known: &[&str]) -> Option<&'a str> {
    placeholders(text).into_iter().find(|name| !known.contains(name))
}

/// The text with its placeholders filled in. One that has no value stays: files are checked when they are read.
pub fn render(text: &str, values: &Values) -> String {
    let filled = |piece| match piece {
        Piece::Text(text) => text.to_owned(),
        Piece::Placeholder(name) => match values.get(name) {
            // Words of a shell already: quoted once more they would be one.
            Some(value) if name == COMMAND => value.clone(),
            Some(value) => shell_word(value).to_string(),
            None => format!("{{{name}}}"),
        },
    };
    pieces(text).into_iter().map(filled).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_word_in_braces_is_a_placeholder() {
        let text = r#"awk '{print $1}' ${HOME} {{node}} {node}:{port_x} {"a": {}} {Node} {"#;
        assert_eq!(placeholders(text), ["node", "port_x"]);
        assert_eq!(missing(text, &["node"]), Some("port_x"));
        let values = Values::from([("node", "n1".to_owned()), ("port_x", "7000".to_owned())]);
        assert_eq!(render(text, &values), r#"awk '{print $1}' ${HOME} {node} n1:7000 {"a": {}} {Node} {"#);
    }

    #[test]
    fn values_are_one_word_of_the_shell_whatever_they_hold() {
        let values = Values::from([("dir", "a b; rm 'x'".to_owned()), ("node", "n-1.x".to_owned())]);
        assert_eq!(render("cd {dir} && {node}", &values), r"cd 'a b; rm '\''x'\''' && n-1.x");
        assert_eq!(shell_word(""), "''");
    }
}
