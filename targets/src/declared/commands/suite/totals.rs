//! The number of test cases in a runner's summary. By default many runners name only the cases that fail.

use squall_engine::described::CaseTotals;

/// The sum of the numbers that stand before one of these words.
fn sum_before(line: &str, wanted: &[&str]) -> u64 {
    let words: Vec<&str> = line.split([' ', ',']).filter(|word| !word.is_empty()).collect();
    let pairs = words.windows(2).filter(|pair| wanted.contains(&pair[1]));
    pairs.filter_map(|pair| pair[0].parse::<u32>().ok()).map(u64::from).sum()
}

/// The cases that a line of a summary counts, and those of them that were skipped or expected to fail.
fn counts(line: &str) -> Option<(u64, u64)> {
    let line = line.trim_matches([' ', '=']);
    let is_counted = line.starts_with(|c: char| c.is_ascii_digit());
    let is_of_pytest = is_counted && line.contains(" in ") && line.ends_with(['s', ')']);
    if line.starts_with("Ran ") {
        Some((sum_before(line, &["test", "tests"]), 0))
    } else if let Some(rest) = line.strip_prefix("OK (").or(line.strip_prefix("FAILED (")) {
        let pairs = rest.trim_end_matches(')').split(", ").filter_map(|it| it.split_once('='));
        let skipped = pairs.filter(|(name, _)| ["skipped", "expected failures"].contains(name));
        Some((0, skipped.filter_map(|(_, count)| count.parse::<u32>().ok()).map(u64::from).sum()))
    } else if is_of_pytest || line.starts_with("Tests:") || line.starts_with("Tests ") {
        let skipped = sum_before(line, &["skipped", "xfailed", "deselected"]);
        Some((sum_before(line, &["passed", "failed"]) + skipped, skipped)).filter(|(all, _)| *all > 0)
    } else {
        None
    }
}

/// Mocha has a line for each number.
fn of_mocha(output: &str) -> Option<(u64, u64)> {
    let is_first =
        |line: &&str| line.split_once(" passing (").is_some_and(|it| it.0.trim().parse::<u32>().is_ok());
    let summary = Vec::from_iter(output.lines().skip_while(|line| !is_first(line)).take(3)).join(" ");
    (!summary.is_empty()).then(|| {
        (sum_before(&summary, &["passing", "pending", "failing"]), sum_before(&summary, &["pending"]))
    })
}

/// What the summaries of unittest, pytest, Jest, Mocha or Vitest count. `None` without one.
pub(in crate::declared::commands) fn totals(output: &str) -> Option<CaseTotals> {
    let sums =
        output.lines().filter_map(counts).chain(of_mocha(output)).reduce(|a, b| (a.0 + b.0, a.1 + b.1));
    sums.map(|(all, skipped)| CaseTotals { evaluated: all.saturating_sub(skipped), skipped })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn evaluated_and_skipped_cases_are_counted_apart() {
        for (output, expected) in [
            ("Ran 2 tests in 0.001s\n\nFAILED (failures=1)", Some((2, 0))),
            ("Ran 3 tests in 0.001s\n\nOK (skipped=1, expected failures=1)", Some((1, 2))),
            ("Ran 0 tests in 0.000s\n\nOK", Some((0, 0))),
            ("=== 1 failed, 2 passed, 1 skipped, 1 xfailed in 0.12s ===", Some((3, 2))),
            ("1 skipped in 61.20s (0:01:01)", Some((0, 1))),
            ("Test Suites: 1 passed, 1 total\nTests:       1 skipped, 2 passed, 3 total", Some((2, 1))),
            (" Test Files  1 failed (1)\n      Tests  1 failed | 2 passed (3)", Some((3, 0))),
            ("  0 passing (7ms)\n  2 pending\n", Some((0, 2))),
            ("12 rows in 3 tables\nok  \tshop\t0.1s", None),
        ] {
            assert_eq!(totals(output).map(|it| (it.evaluated, it.skipped)), expected, "{output}");
        }
    }
}
