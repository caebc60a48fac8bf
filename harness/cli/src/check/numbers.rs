//! Numbers that a history has as texts. They can be compared for equality, but as texts they have another order.

use squall_history::internal::clues;
use squall_history::{History, Value, plain_name, usual_name};

use super::doubts::steps;

/// The error for a history whose verdict would depend on the order of such numbers.
pub(super) fn unordered(history: &History, has_priorities: bool) -> Option<String> {
    too_long(history, has_priorities).or_else(|| in_predicates(history))
}

/// The error for priorities or keys of ranges that are too long for numbers. As texts they would have another order.
fn too_long(history: &History, has_priorities: bool) -> Option<String> {
    fn long_number(value: &Value) -> Option<&str> {
        let is_long = |text: &&str| text.len() > 16 && text.parse::<f64>().is_ok();
        let mut parts = value
            .as_list()
            .unwrap_or_default()
            .iter()
            .chain(value.as_map().unwrap_or_default().iter().map(|it| &it.1));
        value
            .as_str()
            .filter(|_| value.as_float().is_none())
            .filter(is_long)
            .or_else(|| parts.find_map(long_number))
    }
    clues(history).has_inexact.then_some(())?;
    let is_ranged =
        |f: &str| f == "rp" || matches!(usual_name(&plain_name(f)), Some("scan" | "delete-range"));
    let steps = || history.ops().flat_map(|op| steps(&op));
    let number = if has_priorities {
        history
            .ops()
            .find_map(|op| long_number(op.input.as_list().and_then(<[_]>::first).unwrap_or(op.input)))
    } else {
        steps().find(|step| is_ranged(step.0)).and_then(|_| steps().find_map(|step| long_number(step.1)))
    }?;
    Some(format!(
        "{number} is neither a signed 64-bit integer nor a float, so squall cannot order it; record all such keys or priorities as texts of \
         one length, with leading zeros"
    ))
}

/// The operands of the parts of a predicate that order values or calculate with them.
fn operands(predicate: &Value) -> Vec<&Value> {
    match predicate
        .as_list()
        .and_then(<[_]>::split_first)
        .and_then(|(name, rest)| Some((name.as_str()?, rest)))
    {
        Some(("and", parts)) => parts.iter().flat_map(operands).collect(),
        Some(("<" | "<=" | ">" | ">=" | "mod", operands)) => operands.iter().collect(),
        _ => Vec::new(),
    }
}

/// The error for predicates that compare numbers in texts with numbers, or with texts of another form.
fn in_predicates(history: &History) -> Option<String> {
    history.function("txn").filter(|_| history.run.is_none())?;
    let all = || history.ops().flat_map(|op| steps(&op));
    let mut compared = Vec::from_iter(all().filter(|step| step.0 == "rp").flat_map(|step| operands(step.1)));
    compared.first()?;
    compared.extend(all().filter(|step| matches!(step.0, "w" | "insert")).map(|step| step.2));
    compared.extend(
        history.ops().filter(|op| matches!(op.f, "write" | "put" | "set" | "insert")).map(|op| op.input),
    );
    let is_number = |value: &Value| value.as_int().is_some() || value.as_float().is_some();
    let digits = |value: &'_ Value| {
        let text = value.as_str().filter(|_| !is_number(value))?;
        text.parse::<f64>()
            .is_ok_and(f64::is_finite)
            .then(|| (text.find('.').unwrap_or(text.len()), text.contains(['-', 'e', 'E'])))
    };
    let example = compared.iter().find(|it| digits(it).is_some())?;
    // Texts with equally many digits before the point have the order of their numbers.
    let differs =
        |it: &&Value| is_number(it) || digits(it).is_some_and(|form| form.1 || Some(form) != digits(example));
    compared.iter().any(differs).then(|| {
        format!(
            "predicates compare values such as {example}, which is a text or has too many digits for a number, so it would be ordered by its \
             characters. Record values and bounds as 64-bit numbers, or all as texts of one length"
        )
    })
}
