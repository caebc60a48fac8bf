//! Seeded stores, sound and with one bug, as careless recorders write them. The sound twin is never invalid, and the other never valid.

mod outcomes;
mod steps;
mod stores;
mod times;
mod values;
mod versions;

use serde_json::Value as Json;
use squall_checkers::Valid;

use super::notation_tests::valid;
use stores::Store;

fn lines(records: Vec<Json>) -> String {
    records.iter().map(|record| format!("{record}\n")).collect()
}

/// A recorder that changes each record by itself.
fn each(change: impl Fn(&mut Json)) -> impl Fn(Vec<Json>) -> String {
    move |mut records| {
        records.iter_mut().for_each(&change);
        lines(records)
    }
}

fn take(record: &mut Json, field: &str) -> Json {
    record.as_object_mut().unwrap().remove(field).unwrap_or_default()
}

/// The verdicts of the sound and of the broken twin, for several seeds.
fn twins(store: Store, write: impl Fn(Vec<Json>) -> String, flags: &str) -> Vec<[Result<Valid, String>; 2]> {
    let of_seed = |seed| {
        [false, true]
            .map(|is_broken| valid(&write(store.run(seed, is_broken)), &format!("{} {flags}", store.flags())))
    };
    (1..=3).map(of_seed).collect()
}

/// Requires both verdicts.
#[track_caller]
fn judges(store: Store, write: impl Fn(Vec<Json>) -> String, flags: &str) {
    for verdicts in twins(store, write, flags) {
        assert_eq!(verdicts, [Ok(Valid::Yes), Ok(Valid::No)]);
    }
}

/// Requires that no twin has the wrong verdict, and that one is refused with this advice.
#[track_caller]
fn asks(store: Store, write: impl Fn(Vec<Json>) -> String, advice: &str) {
    for verdicts in twins(store, write, "") {
        let is_asked = verdicts.iter().any(|it| it.as_ref().is_err_and(|why| why.contains(advice)));
        assert!(is_asked && verdicts[0] != Ok(Valid::No) && verdicts[1] != Ok(Valid::Yes), "{verdicts:?}");
    }
}

#[test]
fn plain_recordings_get_their_verdicts() {
    for store in Store::ALL {
        judges(store, lines, "");
    }
}
