//! `squall list faults clock`: one item with its options, their defaults and an example.

use std::fmt::Write as _;

use serde::Serialize;
use squall_engine::help::Help;
use squall_history::SCHEMA_VERSION;

use super::list::Item;
use super::options::{self, Setting};
use crate::args::{Format, Listed};
use crate::look::{columns, wrapped};
use crate::output::{print, print_json};
use crate::suggest::hint;
use crate::{Exit, Refused, Registry};

#[derive(Serialize)]
struct Document<'a> {
    schema_version: u32,
    #[serde(flatten)]
    item: &'a Item,
    options: Vec<Setting>,
    /// An example snippet for a campaign file.
    #[serde(skip_serializing_if = "Option::is_none")]
    example: Option<&'static str>,
}

/// Prints the details of the item called `name`.
pub(super) fn show(
    registry: &Registry,
    what: Listed,
    items: &[Item],
    name: &str,
    format: Format,
) -> anyhow::Result<Exit> {
    let item = items.iter().find(|item| item.name == name || item.aliases.contains(&name));
    let item = item.ok_or_else(|| {
        let known = hint(name, items.iter().map(|item| item.name));
        Refused(format!("there is no `{name}` among the {}; {known}", word(what)))
    })?;
    let help = options::help(registry, what, item.name);
    match format {
        Format::Json => print_json(&Document {
            schema_version: SCHEMA_VERSION,
            item,
            options: help.map(options::settings).unwrap_or_default(),
            example: help.map(Help::example),
        })?,
        Format::Human => {
            match squall_campaign::systems::find(name).filter(|_| item.kind == Some(super::list::SHIPPED)) {
                Some(system) => {
                    let runs: String = system
                        .campaigns()
                        .flat_map(|campaign| ["\n  squall run ", name, "/", campaign])
                        .collect();
                    print(&format!(
                        "{name}: {}\n\ncampaigns:{runs}\n\n{}",
                        system.summary,
                        system.description()
                    ))?;
                }
                None => print(&text(item, help, columns()))?,
            }
        }
    }
    Ok(Exit::Valid)
}

fn word(what: Listed) -> &'static str {
    match what {
        Listed::Targets => "targets",
        Listed::Workloads => "workloads",
        Listed::Faults => "faults",
        Listed::Models => "models",
    }
}

fn text(item: &Item, help: Option<&Help>, columns: usize) -> String {
    let mut out = wrapped(&format!("{}: ", item.name), item.summary, 0, columns);
    if !item.needs.is_empty() {
        out += &wrapped("needs ", item.needs, 0, columns);
    }
    let Some(help) = help else { return out };
    let (settings, example) = (options::settings(help), help.example());
    out += if settings.is_empty() { "\nIt has no options.\n" } else { "\nOptions:\n" };
    let width = settings.iter().map(|s| s.name.len()).max().unwrap_or(0);
    for Setting { name, default, means } in &settings {
        out += &wrapped(&format!("  {name:width$}  "), means, width + 4, columns);
        if !default.is_empty() {
            let head = format!("{:1$}default: ", "", width + 4);
            out += &wrapped(&head, default, head.len(), columns);
        }
    }
    let _ = writeln!(out, "\nIn a campaign:\n  {example}");
    if let Some((flag, value)) = flag(example) {
        let _ = writeln!(out, "On the command line:\n  squall run --{flag} '{value}'");
    }
    out
}

/// Converts an example with a single campaign key into the equivalent flag and value.
fn flag(example: &str) -> Option<(&'static str, String)> {
    let flags = [("targets: [", "target"), ("workloads: [", "workload"), ("faults: [", "faults")];
    let (flag, rest) = flags.iter().find_map(|(key, flag)| Some((*flag, example.strip_prefix(key)?)))?;
    // The value is printed in single quotes, so it must not contain any.
    Some((flag, rest.strip_suffix(']')?.replace('\'', "\"")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_is_told_with_options_defaults_and_an_example() {
        let item = Item { name: "clock", summary: "moves clocks", needs: "clock", kind: None, aliases: &[] };
        let told = text(&item, Registry::default().fault_help("clock"), 60);
        assert!(told.starts_with("clock: moves clocks\nneeds clock\n\nOptions:\n  kinds "), "{told}");
        assert!(told.contains("\n              default: 262s\n"), "{told}");
        assert!(told.ends_with("squall run --faults '{clock: {kinds: [jump, walk], max_offset: 60s}}'\n"));
        let prose = told.lines().take_while(|line| *line != "In a campaign:");
        assert!(prose.into_iter().all(|line| line.chars().count() <= 60), "{told}");
        assert_eq!(text(&item, None, 60), "clock: moves clocks\nneeds clock\n", "a kind without help");
    }
}
