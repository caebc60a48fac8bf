//! A store whose rows have versions, which are recorded beside the operations.

use serde_json::{Value as Json, json};
use squall_checkers::Valid;

use super::{lines, valid};

#[derive(Clone, Copy, PartialEq)]
enum Versions {
    /// Changes expect a version, and are declined if it is outdated.
    Checked,
    /// They expect one, but the store ignores it.
    Unchecked,
    /// Changes record the version that they have made or removed.
    Made,
}

/// Reads, plain writes and the change `f` on two rows. Every third change expects an outdated version.
fn history(f: &str, field: &str, versions: Versions) -> String {
    let mut rows = [(Json::Null, 0), (Json::Null, 0)];
    let call = |at: usize| {
        let key = at / 7 % 2;
        let (value, version) = &mut rows[key];
        let mut call = json!({"key": key, "start": 2 * at, "end": 2 * at + 1});
        if matches!(at % 7, 4 | 5) {
            (call["f"], call["output"], call[field]) = (json!("get"), value.clone(), json!(version));
        } else if at % 7 < 6 {
            (*value, *version) = (json!(at), *version + 1);
            (call["f"], call["input"]) = (json!("put"), json!(at));
        } else {
            let is_outdated = at.is_multiple_of(3) && versions != Versions::Made;
            let is_done = !is_outdated || versions == Versions::Unchecked;
            call[field] = json!(*version - i32::from(is_outdated) * (1 + at as i32 % 4));
            (call["f"], call["output"]) = (json!(f), json!(is_done));
            if f == "put-if-present" {
                call["input"] = json!(at);
                if is_done {
                    (*value, *version) = (json!(at), *version + 1);
                }
                if versions == Versions::Made {
                    call[field] = json!(version);
                }
            } else if is_done {
                (*value, *version) = (Json::Null, at as i32 % 3);
            }
            if f == "txn" {
                call["output"] = json!([["delete", super::take(&mut call, "key"), is_done]]);
                call["input"] = json!([["delete", key, null]]);
            }
        }
        call
    };
    lines((0..210).map(call).collect())
}

#[test]
fn the_version_of_any_change_may_be_its_condition() {
    for f in ["put-if-present", "delete", "txn"] {
        for field in ["version", "revision", "_version", "_rev", "_if_match", "index"] {
            for versions in [Versions::Checked, Versions::Unchecked] {
                let judged = valid(&history(f, field, versions), "--model ordered-map");
                assert!(
                    judged.as_ref().is_err_and(|why| why.contains("condition")),
                    "{f} {field}: {judged:?}"
                );
            }
            assert_eq!(
                valid(&history(f, field, Versions::Made), "--model ordered-map"),
                Ok(Valid::Yes),
                "{f} {field}"
            );
        }
    }
}

#[test]
fn the_number_of_a_line_is_no_version() {
    let numbered = history("delete", "note", Versions::Checked);
    let numbered = numbered.lines().zip(1..).map(|(line, at)| format!("{{\"index\":{at},{}\n", &line[1..]));
    assert_eq!(valid(&String::from_iter(numbered), "--model ordered-map --ignore-field note"), Ok(Valid::No));
}

#[test]
fn a_tag_without_an_order_may_be_a_condition() {
    let forms: [fn(i64) -> Json; _] = [
        |it| json!(format!("{:x}", it.wrapping_mul(0x5851_f42d_4c95_7f2d))),
        |it| json!(it as f64 + 0.5),
        |it| json!(format!("2024-05-01T12:00:00.{it}Z")),
    ];
    for (form, field) in forms.into_iter().flat_map(|it| [(it, "_etag"), (it, "_token")]) {
        let tagged = |line: &str| {
            let mut call: Json = serde_json::from_str(line).unwrap();
            if let Some(version) = call[field].as_i64() {
                call[field] = form(version);
            }
            call
        };
        let judged = |versions| {
            let deletes = [0, 1].map(|key| json!({"f": "delete", "key": key, "start": 1000, "end": 1001}));
            let calls = history("put-if-present", field, versions);
            valid(&lines(calls.lines().map(tagged).chain(deletes).collect()), "--model ordered-map")
        };
        for judged in [Versions::Checked, Versions::Unchecked].map(judged) {
            assert!(judged.as_ref().is_err_and(|why| why.contains("condition")), "{field}: {judged:?}");
        }
        assert_eq!(judged(Versions::Made), Ok(Valid::Yes), "{field}");
    }
}

#[test]
fn a_version_may_be_a_part_of_metadata() {
    for (field, versions) in
        ["meta", "metadata"].into_iter().flat_map(|it| [(it, Versions::Checked), (it, Versions::Made)])
    {
        let nested = |line: &str| {
            let mut call: Json = serde_json::from_str(line).unwrap();
            call[field] = json!({"name": "x", "resourceVersion": call[field]});
            call
        };
        let judged = valid(
            &lines(history("delete", field, versions).lines().map(nested).collect()),
            "--model ordered-map",
        );
        match versions {
            Versions::Made => assert_eq!(judged, Ok(Valid::Yes), "{field}"),
            _ => assert!(judged.unwrap_err().contains("condition"), "{field}"),
        }
    }
}
