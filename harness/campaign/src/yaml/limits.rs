//! Limits on YAML, so that a small file cannot expand to a huge document through aliases.

use serde_yaml::budget::BudgetBreach;
use serde_yaml::{Error, Options};

/// These two count the document with all aliases expanded.
const MAX_VALUES: usize = 250_000;
const MAX_TEXT_BYTES: usize = 16 << 20;

const MAX_DEPTH: usize = 64;

/// Parser options that limit the expanded document, however many anchors and aliases produce it.
pub(super) fn options() -> Options {
    serde_yaml::options! {
        budget: serde_yaml::budget! {
            max_nodes: MAX_VALUES,
            max_total_scalar_bytes: MAX_TEXT_BYTES,
            max_depth: MAX_DEPTH,
            max_aliases: MAX_VALUES,
            max_anchors: MAX_VALUES,
            max_merge_keys: MAX_VALUES,
            enforce_alias_anchor_ratio: false,
        },
    }
}

/// The message for an error that is about a limit.
pub(super) fn explain(error: &Error) -> Option<String> {
    let too_large = |limit: String| {
        format!("the document is too large: with its aliases expanded, it has more than {limit}")
    };
    Some(match error {
        Error::AliasError { error, .. } => return explain(error),
        Error::Budget { breach: BudgetBreach::Depth { .. }, .. } => {
            format!("lists and maps are nested more than {MAX_DEPTH} deep")
        }
        Error::Budget {
            breach: BudgetBreach::ScalarBytes { .. } | BudgetBreach::RecordedAnchorBytes { .. },
            ..
        } => too_large(format!("{} MiB of text", MAX_TEXT_BYTES >> 20)),
        Error::Budget {
            breach:
                BudgetBreach::Nodes { .. }
                | BudgetBreach::Events { .. }
                | BudgetBreach::RecordedAnchorEvents { .. },
            ..
        }
        | Error::AliasReplayLimitExceeded { .. } => too_large(format!("{MAX_VALUES} values")),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::super::{Source, to_json};

    fn parse(text: String) -> Result<serde_json::Value, String> {
        to_json(Source { name: "t".into(), text }).map_err(|complaint| complaint.text().to_owned())
    }

    #[test]
    fn one_anchor_may_be_used_often() {
        let text = format!("base: &b {{for: 1s}}\nsteps:\n{}", "  - {<<: *b, same: *b}\n".repeat(600));
        let steps = &parse(text).unwrap()["steps"];
        assert_eq!(steps[599], serde_json::json!({"for": "1s", "same": {"for": "1s"}}));
    }

    #[test]
    fn an_integer_beyond_64_bits_is_read() {
        let read =
            parse("[100000000000000000000, -100000000000000000000, 0x00112233445566778899aabb]".into());
        assert_eq!(read.unwrap(), serde_json::json!([1e20, -1e20, "0x00112233445566778899aabb"]));
    }

    #[test]
    fn an_error_shows_only_a_part_of_a_long_line() {
        let text = format!("{{a: [{ones}], a: [{ones}]}}", ones = "1,".repeat(2000));
        let error = to_json(Source { name: "t".into(), text }).unwrap_err().to_string();
        let lines: Vec<&str> = error.lines().collect();
        assert!(error.len() < 700, "{error}");
        assert_eq!(lines[2].find("a: "), lines[3].find('^'), "{error}");
    }

    #[test]
    fn a_document_that_expands_too_far_is_refused() {
        let levels = |first: String| {
            let level = |n: usize| format!("l{n}: &l{n} [{}]\n", vec![format!("*l{}", n - 1); 9].join(", "));
            format!("l0: &l0 {first}\n") + &(1..10).map(level).collect::<String>()
        };
        for (text, limit) in [
            (levels("lol".into()), "more than 250000 values"),
            (levels("x".repeat(50_000)), "more than 16 MiB of text"),
            (format!("{}{}", "[".repeat(65), "]".repeat(65)), "more than 64 deep"),
        ] {
            // The stack of a main thread, where files are parsed; unoptimized, 64 levels exceed that of a test.
            let thread = std::thread::Builder::new().stack_size(8 << 20).spawn(|| parse(text));
            let error = thread.unwrap().join().unwrap().unwrap_err();
            assert!(error.contains(limit), "{error}");
        }
    }
}
