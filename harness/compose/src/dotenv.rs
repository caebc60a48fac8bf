//! Parses `.env` and the files of `env_file` in Compose's dialect. Errors never quote a value.

use std::collections::BTreeMap;
use std::path::Path;

use crate::error::{Place, Problem, Source};
use crate::variables::{Fallback, Variables};

/// In a value, a variable of the project wins over one of `earlier`, and that over one of this file.
pub(crate) fn parse(
    path: &Path,
    text: &str,
    variables: &Variables,
    earlier: Fallback,
) -> Result<BTreeMap<String, String>, Problem> {
    let mut at = Place { source: Source::named(path, String::new()), line: 1, column: 1 };
    let mut values = BTreeMap::<String, String>::new();
    let (mut rest, mut counted) = (text.trim_start(), 0);
    while !rest.is_empty() {
        let offset = text.len() - rest.len();
        at.line += text[std::mem::replace(&mut counted, offset)..offset].matches('\n').count();
        let (line, next_lines) = rest.split_once('\n').unwrap_or((rest, ""));
        if line.starts_with('#') {
            rest = next_lines.trim_start();
            continue;
        }
        let separator = line.find(['=', ':']);
        let name = name(&line[..separator.unwrap_or(line.len())], &at)?;
        let fallback = |name: &str| earlier(name).or_else(|| values.get(name).cloned());
        let (value, after) = match separator {
            None => (variables.get(name).or_else(|| earlier(name)), next_lines),
            Some(separator) => {
                let value =
                    rest[separator + 1..].trim_start_matches(|c: char| c.is_whitespace() && c != '\n');
                let (template, after) = template(value).ok_or_else(|| {
                    at.complain(format!("the value of `{name}` begins with a quote that is never closed"))
                })?;
                (Some(variables.substitute(&template, &at, &fallback)?), after)
            }
        };
        values.extend(value.map(|value| (name.to_owned(), value)));
        rest = after.trim_start();
    }
    Ok(values)
}

/// Parses a file with `format: raw`, in which quotes and dollar signs mean nothing.
pub(crate) fn parse_raw(text: &str, variables: &Variables) -> BTreeMap<String, String> {
    let lines = text.lines().map(str::trim_start).filter(|line| !line.is_empty() && !line.starts_with('#'));
    let pair = |line: &str| match line.split_once('=') {
        Some((name, value)) => Some((name.to_owned(), value.to_owned())),
        None => Some((line.to_owned(), variables.get(line)?)),
    };
    lines.filter_map(pair).collect()
}

fn name<'a>(written: &'a str, at: &Place) -> Result<&'a str, Problem> {
    let exported = written.strip_prefix("export").filter(|rest| rest.starts_with(char::is_whitespace));
    let name = exported.unwrap_or(written).trim();
    match name.chars().find(|c| !c.is_alphanumeric() && !"_.-[]".contains(*c)) {
        Some(c) => Err(at.complain(format!("expected NAME=value, but the name contains {c:?}"))),
        None if name.is_empty() => Err(at.complain("expected NAME=value, but the name is missing")),
        None => Ok(name),
    }
}

/// Splits off a value, with each literal dollar sign doubled. Returns `None` if a quote is not closed.
fn template(text: &str) -> Option<(String, &str)> {
    let Some(quote) = text.chars().next().filter(|c| matches!(c, '"' | '\'')) else {
        let (line, rest) = text.split_once('\n').unwrap_or((text, ""));
        return Some((line.split_once(" #").map_or(line, |(value, _)| value).trim_end().to_owned(), rest));
    };
    let (mut value, mut chars) = (String::new(), text[1..].chars());
    loop {
        match chars.next()? {
            c if c == quote => break,
            '\\' => match chars.next()? {
                c if c == quote => value.push(c),
                c if quote == '\'' => value.extend(['\\', c]),
                '$' => value.push_str("$$"),
                '0' => match chars.as_str().get(..3).and_then(|digits| u8::from_str_radix(digits, 8).ok()) {
                    Some(code) => {
                        value.push(code.into());
                        chars.nth(2);
                    }
                    None => value.push('\\'),
                },
                c => match "abfnrtv\\".find(c) {
                    Some(index) => value.push(b"\x07\x08\x0c\n\r\t\x0b\\"[index].into()),
                    None => value.extend(['\\', c]),
                },
            },
            c => value.push(c),
        }
    }
    Some((if quote == '\'' { value.replace('$', "$$") } else { value }, chars.as_str()))
}
