//! The entry point of the fuzz target `client`.

use squall_engine::Operation;
use squall_history::Value;

use super::message::Question;
use super::program::parse;

/// Parses a client's standard output and returns the number of well-formed answers.
pub fn answers(output: &[u8]) -> usize {
    let mut accepted = 0;
    for answer in output.split(|&byte| byte == b'\n').filter_map(|line| parse(line).ok()) {
        accepted += 1;
        // Workloads use values from answers in later requests, whose JSON is assembled manually.
        let op = Operation::new(&"write".into(), Value::Nil, answer.value.unwrap_or(Value::Nil));
        let id = accepted as u64;
        let mut line = Vec::new();
        Question::Invoke(&op).write(0, id, &mut line);
        assert_eq!(line.iter().position(|&byte| byte == b'\n'), Some(line.len() - 1));
        let request: serde_json::Value = serde_json::from_slice(&line).expect("a request is JSON");
        assert_eq!(request["id"], id);
    }
    accepted
}

#[test]
fn seeds_are_accepted_or_refused_as_named() {
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../fuzz/seeds/client");
    for seed in std::fs::read_dir(folder).unwrap().map(Result::unwrap) {
        let bad = seed.file_name().to_string_lossy().starts_with("bad-");
        assert_eq!(answers(&std::fs::read(seed.path()).unwrap()) == 0, bad, "{seed:?}");
    }
}
