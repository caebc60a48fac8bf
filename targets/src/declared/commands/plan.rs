//! Chooses the commands of one run.

use std::collections::BTreeSet;

use squall_engine::Error;
use squall_engine::seed::Rng;

use super::discover::Found;
use super::settings::TestOf;
use crate::declared::{CommandOf, Template};

/// When a command runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    First,
    Parallel,
    Serial,
    Singleton,
    Anytime,
    Eventually,
    Finally,
    /// It is no operation, because it prepares the test or its failure is expected.
    Control,
}

const PREFIXES: [(&str, Kind); 7] = [
    ("first_", Kind::First),
    ("parallel_driver_", Kind::Parallel),
    ("serial_driver_", Kind::Serial),
    ("singleton_driver_", Kind::Singleton),
    ("anytime_", Kind::Anytime),
    ("eventually_", Kind::Eventually),
    ("finally_", Kind::Finally),
];

impl Kind {
    pub fn runs_during_faults(self) -> bool {
        matches!(self, Kind::Parallel | Kind::Serial | Kind::Singleton | Kind::Anytime)
    }
}

fn kind(found: &Found) -> Option<Kind> {
    PREFIXES.iter().find(|(prefix, _)| found.file.starts_with(prefix)).map(|(_, kind)| *kind)
}

/// Whether a file of a template is a command, and not a helper.
pub(super) fn is_command(found: &Found) -> bool {
    kind(found).is_some() && found.is_in_template() && !found.template.starts_with("helper_")
}

/// A command of the test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct TestCommand {
    /// The name of its operations and of its violations.
    pub name: String,
    pub kind: Kind,
    pub command: CommandOf,
}

/// The commands that the description lists.
pub(super) fn listed(test: &TestOf) -> Vec<TestCommand> {
    let lists = [
        (&test.setup, Kind::Control),
        (&test.workload, Kind::Parallel),
        (&test.eventually, Kind::Eventually),
        (&test.finally, Kind::Finally),
    ];
    let mut all = Vec::new();
    for (list, kind) in lists {
        all.extend(list.iter().cloned().map(|(name, command)| TestCommand { name, kind, command }));
    }
    all
}

/// The templates that have a driver.
fn usable(files: &[Found]) -> BTreeSet<&str> {
    let is_driver = |found: &&Found| is_command(found) && kind(found).is_some_and(Kind::runs_during_faults);
    files.iter().filter(is_driver).map(|found| &*found.template).collect()
}

/// The files of the templates that a run may use, as `TEMPLATE/FILE`.
#[derive(Debug, Default)]
pub(super) struct Inventory {
    pub commands: Vec<String>,
    /// Commands that never run, because their folder has no driver or is at another depth.
    pub without_driver: Vec<String>,
    /// Executables that are named neither as commands nor as helpers.
    pub without_prefix: Vec<String>,
}

impl Inventory {
    pub fn of(files: &[Found], wanted: Option<&str>) -> Inventory {
        let (usable, mut all) = (usable(files), Inventory::default());
        for found in BTreeSet::from_iter(files) {
            let name = format!("{}/{}", found.template.trim_end_matches('/'), found.file);
            let list = match (kind(found), usable.contains(&*found.template)) {
                _ if name.split('/').any(|it| it.starts_with("helper_")) => continue,
                (_, true) if wanted.is_some_and(|name| name != found.template) => continue,
                (Some(_), true) => &mut all.commands,
                (Some(_), false) if !found.template.contains("__pycache__") => &mut all.without_driver,
                (None, _) if found.is_executable && found.is_in_template() => &mut all.without_prefix,
                _ => continue,
            };
            list.push(name);
        }
        all
    }
}

/// The commands of one template in `dir`: one `first_`, either one singleton or the other drivers, and all `anytime_`.
/// Those for the end come last, in the order in which they are preferred.
pub(super) fn of_template(
    dir: &str,
    mut files: Vec<Found>,
    wanted: Option<&str>,
    rng: &mut Rng,
) -> Result<Vec<TestCommand>, Error> {
    files.retain(is_command);
    files.sort();
    // Several roles may have a command.
    files.dedup();
    let usable = Vec::from_iter(usable(&files));
    let template = match wanted {
        _ if usable.is_empty() => {
            return Err(Error::Target(format!(
                "{dir} has no test template: a folder with a `parallel_driver_`, `serial_driver_`, `singleton_driver_` \
                 or `anytime_` command"
            )));
        }
        Some(name) if !usable.contains(&name) => {
            let known = usable.join(", ");
            return Err(Error::Target(format!(
                "{dir} has no test template `{name}` with a driver; there are: {known}"
            )));
        }
        Some(name) => name,
        None => usable[rng.index(usable.len())],
    };
    let mut all = Vec::new();
    for found in files.iter().filter(|found| found.template == template) {
        let name = format!("{template}/{}", found.file);
        let path = format!("{}/{name}", dir.trim_end_matches('/'));
        if !found.is_executable {
            return Err(Error::Target(format!("the test command {path} is not executable; use `chmod +x`")));
        }
        let command = CommandOf::Arguments(vec![Template::literal(&path)]);
        all.extend(kind(found).map(|kind| TestCommand { name, kind, command }));
    }
    let of = |kinds: &[Kind]| -> Vec<TestCommand> {
        all.iter().filter(|c| kinds.contains(&c.kind)).cloned().collect()
    };
    let mut drivers: Vec<Vec<TestCommand>> =
        of(&[Kind::Singleton]).into_iter().map(|one| vec![one]).collect();
    drivers.extend(Some(of(&[Kind::Parallel, Kind::Serial])).filter(|others| !others.is_empty()));
    let (mut first, mut last) = (of(&[Kind::First]), of(&[Kind::Eventually, Kind::Finally]));
    rng.shuffle(&mut first);
    rng.shuffle(&mut drivers);
    rng.shuffle(&mut last);
    first.truncate(1);
    Ok([first, drivers.pop().unwrap_or_default(), of(&[Kind::Anytime]), last].concat())
}

#[cfg(test)]
mod tests {
    use squall_engine::seed::Seed;

    use super::*;

    fn chosen(files: &str, wanted: Option<&str>, seed: u64) -> Result<String, String> {
        let found = |path: &str| {
            let (template, file) = path.split_once('/').unwrap();
            Found { template: template.into(), file: file.into(), is_executable: !file.ends_with(".txt") }
        };
        let all = of_template("/t", files.split(' ').map(found).collect(), wanted, &mut Seed(seed).key(0, 0));
        Ok(all.map_err(|e| e.to_string())?.into_iter().map(|c| c.name).collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn a_run_has_one_template_one_first_and_a_singleton_or_the_other_drivers() {
        let files = "a/first_1 a/first_2 a/singleton_driver_s a/parallel_driver_p a/serial_driver_q a/helper_h a/notes.txt \
                     b/anytime_x b/finally_y c/first_only helper_d/anytime_z";
        let all: BTreeSet<String> = (0..100).map(|seed| chosen(files, None, seed).unwrap()).collect();
        let expected = [
            "a/first_1 a/parallel_driver_p a/serial_driver_q",
            "a/first_1 a/singleton_driver_s",
            "a/first_2 a/parallel_driver_p a/serial_driver_q",
            "a/first_2 a/singleton_driver_s",
            "b/anytime_x b/finally_y",
        ];
        assert_eq!(Vec::from_iter(all), expected);
        assert!((0..20).all(|seed| chosen(files, Some("b"), seed).unwrap() == expected[4]));
    }

    #[test]
    fn what_cannot_run_is_refused() {
        let refusal = |files, wanted| chosen(files, wanted, 0).unwrap_err();
        assert!(refusal("a/first_1", None).contains("/t has no test template"));
        assert!(refusal("a/anytime_1", Some("b")).ends_with("there are: a"));
        assert!(
            refusal("a/anytime_1 a/finally_x.txt", None).contains("/t/a/finally_x.txt is not executable")
        );
    }
}
