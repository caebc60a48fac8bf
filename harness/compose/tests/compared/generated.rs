//! Compares the small grammars on every short sequence of their special tokens.

use std::path::Path;

use serde_json::{Value as Json, json};

use crate::{differences, options, ours, theirs};

/// Compose stops at its first error, so each text that squall rejects costs a process. This many are tried.
const REJECTED_SAMPLES: usize = 60;

fn sequences(tokens: &[&str], length: usize) -> Vec<String> {
    let mut all = vec![String::new()];
    let mut start = 0;
    for _ in 0..length {
        let longer: Vec<_> =
            all[start..].iter().flat_map(|s| tokens.iter().map(move |t| format!("{s}{t}"))).collect();
        start = all.len();
        all.extend(longer);
    }
    all
}

/// `service` gives the keys of a service that uses a text.
fn compare(texts: Vec<String>, service: impl Fn(&Path, usize, &str) -> Json) {
    let dir = tempfile::Builder::new().prefix("generated").tempdir().unwrap();
    let dir = dir.path();
    let write = |texts: &[&String]| {
        let services = texts.iter().enumerate().map(|(n, text)| {
            let mut service = service(dir, n, text);
            service["image"] = json!("i");
            (format!("s{n}"), service)
        });
        let file = json!({"services": services.collect::<Json>()});
        std::fs::write(dir.join("compose.yaml"), format!("{file:#}")).unwrap();
    };
    let (accepted, rejected): (Vec<_>, Vec<_>) = texts.iter().partition(|text| {
        write(&[text]);
        squall_compose::load(dir, &options()).is_ok()
    });
    println!("{} accepted, {} rejected", accepted.len(), rejected.len());
    assert!(accepted.len() > 500 && rejected.len() > REJECTED_SAMPLES);
    let mut failures = Vec::new();
    let mut batches: Vec<_> = accepted.chunks(250).collect();
    while let Some(batch) = batches.pop().filter(|_| failures.len() < 30) {
        write(batch);
        let ours = ours::reading(&squall_compose::load(dir, &options()).unwrap());
        match theirs::reading(dir, None) {
            Ok(theirs) => failures.extend(batch.iter().enumerate().flat_map(|(n, text)| {
                let name = format!("s{n}");
                differences(&ours["services"][&name], &theirs["services"][&name], &format!("{text:?} "))
            })),
            Err(error) if batch.len() == 1 => {
                failures.push(format!("{batch:?}: only Compose fails: {error}"))
            }
            Err(_) => batches.extend(batch.chunks(batch.len().div_ceil(2))),
        }
    }
    for text in rejected.iter().step_by(rejected.len() / REJECTED_SAMPLES) {
        write(&[text]);
        if let Ok(theirs) = theirs::reading(dir, None) {
            failures.push(format!("{text:?}: only squall fails; Compose has {}", theirs["services"]["s0"]));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

pub fn commands_are_split_alike() {
    let tokens = ["t", "2", " ", "'", "\"", "\\", "`", "$$(", ")", ">", ";", "#"];
    compare(sequences(&tokens, 4), |_, _, text| json!({"command": text}));
}

pub fn variables_are_substituted_alike() {
    let tokens = ["$", "${SET", "${EMPTY", "${NONE", "$SET", "}", "{", ":", "-", "+", "?", "$NONE}"];
    compare(sequences(&tokens, 4), |_, _, text| json!({"environment": {"A": text}}));
}

pub fn files_of_variables_are_read_alike() {
    let tokens = ["n", " ", "#", "'", "\"", "\\", "$SET", "$B", "\nC=", "\r\n"];
    compare(sequences(&tokens, 4), |dir, n, text| {
        std::fs::write(dir.join(format!("{n}.env")), format!("B=b\nA={text}\n")).unwrap();
        json!({"env_file": format!("{n}.env")})
    });
}
