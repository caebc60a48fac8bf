//! Renders `--consistency strongest`: the strongest models that hold, the weakest that are violated, and those
//! implied.

use std::fmt::Write;

use serde_json::{Map, Value as Json};

/// The line width for lists of names.
const LINE_WIDTH: usize = 110;

/// Renders the results per model, with a newline before each line. Empty if `details` has no such results.
pub(super) fn render(details: &Map<String, Json>) -> String {
    let Some(models) = details.get("models").and_then(Json::as_object) else { return String::new() };
    let names = |key: &str| -> Vec<&str> {
        details.get(key).and_then(Json::as_array).into_iter().flatten().filter_map(Json::as_str).collect()
    };
    let (strongest, weakest) = (names("strongest"), names("weakest_violated"));
    let others = |word: &str, shown: &[&str]| -> Vec<&str> {
        let of = models.iter().filter(|(_, w)| w.as_str() == Some(word)).map(|(name, _)| name.as_str());
        of.filter(|name| !shown.contains(name)).collect()
    };
    let mut out = String::new();
    group("strongest not violated", &strongest, &mut out);
    group("also not violated", &others("holds", &strongest), &mut out);
    group("weakest VIOLATED", &weakest, &mut out);
    for name in &weakest {
        let Some(found) = details.get("violations").and_then(|v| v.get(name)) else { continue };
        let text = |key: &str| found[key].as_str().unwrap_or_default();
        let _ = write!(out, "\n    {name}: {}:", text("type"));
        text("explanation").lines().for_each(|line| {
            let _ = write!(out, "\n      {line}");
        });
    }
    group("also violated", &others("violated", &weakest), &mut out);
    let mut reasons: Vec<(&str, Vec<&str>)> = Vec::new();
    for name in others("undecided", &[]) {
        let why = details.get("undecided").and_then(|u| u[name].as_str()).unwrap_or("no reason is known");
        match reasons.iter_mut().find(|(w, _)| *w == why) {
            Some((_, names)) => names.push(name),
            None => reasons.push((why, vec![name])),
        }
    }
    for (why, names) in &reasons {
        group("undecided", names, &mut out);
        let _ = write!(out, "\n    because {why}");
    }
    out
}

/// Appends a heading and a wrapped list of names, unless the list is empty.
fn group(heading: &str, names: &[&str], out: &mut String) {
    if names.is_empty() {
        return;
    }
    let mut line = format!("\n  {heading}: ");
    for (i, name) in names.iter().enumerate() {
        let end = if i + 1 < names.len() { ", " } else { "" };
        if line.len() + name.len() > LINE_WIDTH {
            out.push_str(line.trim_end());
            line = "\n    ".to_owned();
        }
        line.push_str(name);
        line.push_str(end);
    }
    out.push_str(line.trim_end());
}
