//! Lines that are parsed ahead give the history, the warnings and the errors of the general readers.

use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::{Config, RngSeed};

use super::ahead::Plain;
use super::reader::Pace;
use super::*;

fn outcome(text: &str, pace: Pace) -> Result<String, String> {
    let options = Options::default();
    let read = Reader { pace, ..Reader::new(&options) }.read(text.as_bytes()).map_err(|e| e.to_string())?;
    let Imported { history, warnings, unknown_fields, .. } = read.imported;
    let history = history.general();
    let ops = history.ops().map(|op| {
        let at = op.index as usize;
        format!(
            "{op:?} {:?} {:?} {:?}\n",
            history.meta(at),
            history.line_of(at, false),
            history.line_of(at, true)
        )
    });
    Ok(format!("{}{warnings:?} {unknown_fields:?} {:?}", String::from_iter(ops), history.notes))
}

fn assert_alike(text: &str) -> Result<(), TestCaseError> {
    let general = outcome(text, Pace::General);
    prop_assert_eq!(&outcome(text, Pace::OneThread), &general, "{}", text);
    prop_assert_eq!(&outcome(text, Pace::TwoThreads), &general, "{}", text);
    Ok(())
}

/// A place, and what is put there instead of so many bytes.
type Damage = Vec<(prop::sample::Index, usize, &'static str)>;

fn damage() -> impl Strategy<Value = Damage> {
    let pieces = [
        "",
        " ",
        "\n",
        "\r",
        "\"",
        "\"\"",
        ",",
        "0",
        "-",
        ".5",
        "x",
        "[",
        "]",
        "}",
        "N",
        "\t",
        "9999999999999999999",
    ];
    prop::collection::vec((any::<prop::sample::Index>(), 0..3usize, select(pieces.to_vec())), 0..2)
}

fn damaged(mut text: String, damage: Damage) -> String {
    for (place, length, piece) in damage {
        let at = place.index(text.len());
        text.replace_range(at..(at + length).min(text.len()), piece);
    }
    text
}

const EDN_VALUES: [&str; 14] = [
    "1", "-7", "0", "nil", "\"a b\"", ":x", "true", "[1 2]", "[1 nil]", "[1 2 3]", "[]", "1.5", "1/3",
    "#{2 1}",
];
const CELLS: [&str; 17] = [
    "1",
    "-7",
    "0",
    "",
    "null",
    "true",
    "word",
    "ok",
    "\"[1,2]\"",
    "\"[]\"",
    "\"[[\"\"w\"\",1,null]]\"",
    "\"\"\"a, b\"\"\"",
    "\"\"\"\"\"\"",
    "\"5\"",
    "1.5",
    "007",
    "\"{\"\"value\"\":1}\"",
];
const HEADERS: [&[&str]; 5] = [
    &[
        "index",
        "process",
        "node",
        "f",
        "key",
        "input",
        "output",
        "outcome",
        "intended_nanos",
        "start_nanos",
        "end_nanos",
        "error",
    ],
    &["f", "value", "start", "end"],
    &["type", "f", "input", "start", "end", "process"],
    &["f", "key", "value", "output", "type", "start", "end"],
    &["f", "value", "input", "start", "end"],
];

fn config() -> Config {
    Config { cases: 400, rng_seed: RngSeed::Fixed(68), failure_persistence: None, ..Config::default() }
}

proptest! {
    #![proptest_config(config())]

    #[test]
    fn edn_is_read_alike(
        ops in prop::collection::vec((select(vec!["read", "write", "scan"]), select(EDN_VALUES.to_vec()), 0..12), 1..60),
        is_keyed: bool,
        damage in damage(),
    ) {
        let mut text = String::new();
        for (n, (f, value, kind)) in ops.into_iter().enumerate() {
            let wrapped = |value: &str| if is_keyed { format!("[{} {value}]", n % 3) } else { value.to_owned() };
            let asked = wrapped(if f == "read" || !is_keyed && value == "[1 nil]" { "nil" } else { value });
            let kind = [":fail", ":info", ":info, :error :timeout"].get(kind as usize).unwrap_or(&":ok");
            text += &format!("{{:index {n}, :time {}, :type :invoke, :process {n}, :f :{f}, :value {asked}}}\n", 2 * n);
            text += &format!("{{:f :{f} :value {} :process {n} :type {kind} :time {}}}\r\n", wrapped(value), 2 * n + 1);
        }
        assert_alike(&damaged(text, damage))?;
    }

    #[test]
    fn tables_are_read_alike(
        rows in prop::collection::vec((select(vec!["read", "write"]), prop::array::uniform3(select(CELLS.to_vec())), 0..12), 1..120),
        header in select(HEADERS.to_vec()),
        delimiter in select(vec![",", "\t", ";"]),
        damage in damage(),
    ) {
        let mut text = header.join(delimiter) + "\n";
        for (n, (f, [key, input, output], kind)) in rows.into_iter().enumerate() {
            let kind = ["fail", "info", "info"].get(kind as usize).unwrap_or(&"ok");
            let cell = |name: &&str| match name.trim_end_matches("_nanos") {
                "index" | "process" => n.to_string(),
                "start" | "intended" => (n ^ 1).to_string(),
                "end" if *kind == "info" && n % 2 == 0 => String::new(),
                "end" => (n + 3).to_string(),
                "f" => f.to_owned(),
                "key" => key.to_owned(),
                "input" => input.to_owned(),
                "value" | "output" => output.to_owned(),
                "outcome" | "type" => (*kind).to_owned(),
                "node" => "n1".to_owned(),
                _ => String::new(),
            };
            text += &(Vec::from_iter(header.iter().map(cell)).join(delimiter) + "\n");
        }
        assert_alike(&damaged(text, damage))?;
    }
}

#[test]
fn what_squall_exports_is_plain() {
    let text = "{:type :invoke, :process 0, :f :cas, :value [7 [1 2]], :time 1}\n{:type :ok, :process 0, :f :cas, :value [7 [1 2]], :time 2}\n";
    let history = tests::import(text).unwrap().history;
    let (mut edn, mut table, mut pool) = (Vec::new(), Vec::new(), crate::pool::Pool::default());
    crate::export::edn(&history, &mut edn).unwrap();
    assert!(edn::plain::Events { splits: true }.parse(&edn, &mut pool).is_some());
    crate::export::csv(&history, &mut table).unwrap();
    let (header, row) = str::from_utf8(&table).unwrap().split_once("\r\n").unwrap();
    let names =
        Vec::from_iter(header.split(',').map(|name| (format!("{name:?}"), crate::fields::field(name))));
    let rows = csv::plain::Rows::of(names.iter().map(|(name, it)| (&**name, it.0, it.1)), b',').unwrap();
    assert_eq!(rows.parse(row.as_bytes(), &mut pool).map(|it| it.1), Some(row.len()));
}
