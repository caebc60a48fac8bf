use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;
use std::string::String;
use std::vec::Vec;
use std::{format, vec};

use super::*;
use crate::testing::simulate;
use crate::{errno, numbers as nr};

#[test]
fn asking_for_a_reserved_descriptor_is_recorded() {
    simulate(&[0], |w| {
        w.done(1, nr::DUP2, &[0, crate::RESERVED.start() - 1]);
        assert!(w.k.uses.all().is_empty());
        assert!(w.done(1, nr::DUP2, &[0, *crate::RESERVED.end()]) < 0);
        assert_eq!(w.k.uses.all()[0].call, nr::DUP2);
    });
}

#[test]
fn harmless_rows_answer_and_unsupported_calls_are_recorded() {
    simulate(&[0], |w| {
        assert_eq!(w.done(1, nr::RSEQ, &[]), errno::ENOSYS);
        assert!(w.k.uses.all().is_empty());
        for _ in 0..2 {
            assert_eq!(w.done(1, nr::PTRACE, &[]), errno::ENOSYS);
        }
        assert_eq!(w.k.harmless(nr::READ, "a flag without a row"), errno::EINVAL);
        let [call, flag] = w.k.uses.all() else { panic!("{:?}", w.k.uses.all()) };
        assert_eq!((call.call, call.count), (nr::PTRACE, 2));
        assert_eq!(flag.detail.bytes(), b"a flag without a row");
    });
}

#[test]
fn refusals_leave_room_for_an_unsupported_call() {
    simulate(&[0], |w| {
        (0..100).for_each(|value| _ = w.k.unsupported_value(nr::IO_SETUP, "events", value));
        w.done(1, nr::PTRACE, &[]);
        assert!(w.k.uses.all().iter().any(|it| !it.refused));
    });
}

#[test]
fn dispatchers_handle_exactly_the_calls_that_behave_as_on_linux() {
    simulate(&[0], |w| {
        w.memory.answer = errno::EIO;
        let mut wrong = vec![];
        for (number, name) in (0..512).filter_map(|number| Some((number, nr::name(number)?))) {
            let classes: Vec<Class> = rows()
                .filter(|row| row.call == number && row.detail.is_empty())
                .map(|row| row.class)
                .collect();
            let (process, thread) = w.k.spawn(0, 0).unwrap();
            w.k.current = thread as u16;
            let handled = w.k.dispatch(&Call { number, args: [0; 6] }, &mut w.memory) != Step::Unknown;
            if classes.len() != 1 || handled != (classes[0] == Class::Linux) {
                wrong.push(format!("{name}: {classes:?}, handled: {handled}"));
            }
            w.k.discard(process);
        }
        assert!(wrong.is_empty(), "{wrong:#?}");
    });
}

fn sources(folder: &Path) -> String {
    let paths = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    paths
        .filter(|path| !path.ends_with("table"))
        .map(|path| if path.is_dir() { sources(&path) } else { std::fs::read_to_string(path).unwrap() })
        .collect()
}

#[test]
fn every_harmless_answer_has_a_row_with_a_reason() {
    let harmless: Vec<Row> = rows().filter(|row| matches!(row.class, Class::Harmless(_))).collect();
    assert!(harmless.iter().all(|row| !row.note.is_empty()));
    let sources = sources(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src"));
    let calls = sources.split(".harmless(nr::").skip(1);
    let asked: Vec<_> = calls.filter_map(|call| call.split_once("\")")?.0.split_once(", \"")).collect();
    assert!(asked.len() > 5, "{asked:?}");
    for (name, detail) in asked.into_iter().filter(|(name, _)| !name.contains([',', ')'])) {
        let is_it = |row: &Row| nr::name(row.call) == Some(name) && row.detail == detail;
        assert!(harmless.iter().any(is_it), "{name} has no harmless row for {detail:?}");
    }
}

const INTRODUCTION: &str = "# System calls in the simulation

Every system call of Linux is in one of three classes in a [simulated](simulated.md) run. A flag or option is listed
where its class differs from that of its call. ARM lacks the older calls, such as `open`. This page is generated from the
table that the simulated kernel uses, `harness/simulated/kernel/src/table/`.
";

fn section(page: &mut String, heading: &str, last_column: &str, belongs: fn(Class) -> bool) {
    let mut groups: BTreeMap<_, Vec<String>> = BTreeMap::new();
    for row in rows().filter(|row| belongs(row.class)) {
        let answer = match row.class {
            Class::Harmless(0..) => "Succeeds: ",
            Class::Harmless(_) => "Fails: ",
            Class::Linux | Class::Unsupported => "",
        };
        let name = format!("`{}`", nr::name(row.call).unwrap().to_lowercase());
        groups.entry((row.detail, row.note, answer)).or_default().push(name);
    }
    write!(page, "\n## {heading}\n\n| calls | flag or option | {last_column} |\n| --- | --- | --- |\n")
        .unwrap();
    for ((detail, note, answer), mut names) in groups {
        names.sort();
        writeln!(page, "| {} | {detail} | {answer}{note} |", names.join(", ")).unwrap();
    }
}

#[test]
fn the_docs_page_is_up_to_date() {
    let mut page = String::from(INTRODUCTION);
    let unsupported = "Unsupported\n\nThe call fails, the run goes on, and its verdict is `unknown`. Calls newer than this \
                       page are unsupported too.";
    let harmless = "Harmlessly refused or ignored\n\nThe call has no effect, and the verdict stands.";
    section(&mut page, unsupported, "note", |class| class == Class::Unsupported);
    section(&mut page, harmless, "reason", |class| matches!(class, Class::Harmless(_)));
    section(&mut page, "As on Linux", "note", |class| class == Class::Linux);
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../docs/system-calls.md");
    if std::env::var_os("SQUALL_BLESS").is_some() {
        std::fs::write(&path, &page).unwrap();
    }
    let hint = "run SQUALL_BLESS=1 cargo test -p squall-kernel --lib docs_page";
    assert!(std::fs::read_to_string(path).unwrap_or_default() == page, "{hint}");
}
