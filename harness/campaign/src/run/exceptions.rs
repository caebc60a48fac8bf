//! Exceptions from the user's own code that a client took for outages. Each may come from a driver, or be a check.

use std::collections::BTreeSet;
use std::path::Path;

use squall_history::{History, Op};

/// The keys of `meta` with the file and the line, and with the exception. After a retry the operation has no `error`.
const PLACE: &str = "raised_in";
const RAISED: &str = "raised";
const NAMED_MAX: usize = 10;

/// One warning for each place and class of exception in the run in `dir`.
pub(crate) fn warnings(history: &History, dir: &Path) -> Vec<String> {
    let mut seen = BTreeSet::new();
    let warning = |op: Op<'_>| {
        let meta = history.meta(op.index as usize)?;
        let (place, error) = (meta.more.get(PLACE)?.as_str()?, meta.more.get(RAISED)?.as_str()?);
        seen.insert((place, error.split(':').next())).then(|| {
            format!(
                "an exception at {} counts as an outage of `{}`: {error}; if it is a check, use `always`, otherwise `Info`",
                super::target_folder::restore(place, dir),
                op.f
            )
        })
    };
    history.ops().filter_map(warning).take(NAMED_MAX).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use squall_history::{Builder, Event, EventKind, Order, Value};

    use super::*;

    #[test]
    fn one_exception_does_not_hide_another_of_its_file() {
        let mut builder = Builder::new(Order::ByTime);
        let errors =
            [("w.py:3", "Down: n1"), ("w.py:3", "Down: n2"), ("w.py:3", "Lost: 7"), ("w.py:9", "Lost: 8")];
        for (process, (place, error)) in (0..).zip(errors) {
            let meta = serde_json::from_value(json!({RAISED: error, PLACE: place})).unwrap();
            for (kind, time, meta) in [(EventKind::Invoke, 1, None), (EventKind::Fail, 2, Some(meta))] {
                let (f, key, value) = ("read".into(), Value::Nil, Value::Nil);
                builder.push(Event { kind, process, time, intended: time, f, key, value, meta }).unwrap();
            }
        }
        let said = warnings(&builder.finish().unwrap(), Path::new("/"));
        let named = ["Down: n1", "Down: n2", "Lost: 7", "Lost: 8"]
            .map(|it| said.iter().any(|text| text.contains(it)));
        assert_eq!(named, [true, false, true, true]);
    }
}
