//! Summaries for the list of runs, cached until a run's `results.json` changes.
//!
//! The summary fields precede the potentially long verdicts, so usually only the start of the file is read.

use std::collections::HashMap;
use std::fmt;
use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::SystemTime;

use serde::de::{DeserializeSeed, Error as _, IgnoredAny, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use squall_reports::{Operations, RunOutcome};

use crate::store::RESULTS;

/// A run's summary. Other keys, such as the verdicts, are ignored.
#[derive(Debug, Deserialize)]
pub(super) struct Brief {
    pub name: String,
    pub target: String,
    pub target_version: String,
    pub workload: String,
    pub seed: u64,
    pub outcome: RunOutcome,
    pub reason: String,
    pub operations: Operations,
}

type Known = HashMap<PathBuf, (SystemTime, u64, Arc<Brief>)>;

/// A cache of summaries, invalidated by the file's modification time and size.
#[derive(Debug, Default)]
pub(super) struct Briefs(Mutex<Known>);

impl Briefs {
    /// The summary of a run, or `None` if it has no readable results.
    pub(super) fn of(&self, run: &Path) -> Option<Arc<Brief>> {
        let path = run.join(RESULTS);
        let meta = std::fs::metadata(&path).ok()?;
        let (changed, length) = (meta.modified().ok()?, meta.len());
        let known = || self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((at, of, brief)) = known().get(&path)
            && (*at, *of) == (changed, length)
        {
            return Some(brief.clone());
        }
        let brief = Arc::new(read(&path)?);
        known().insert(path, (changed, length, brief.clone()));
        Some(brief)
    }
}

/// The number of bytes to read first. They normally contain all summary fields.
const HEAD: u64 = 4 << 10;

fn read(path: &Path) -> Option<Brief> {
    let mut file = File::open(path).ok()?;
    let mut bytes = Vec::with_capacity(HEAD as usize);
    file.by_ref().take(HEAD).read_to_end(&mut bytes).ok()?;
    if let Some(brief) = early(&bytes) {
        return Some(brief);
    }
    file.read_to_end(&mut bytes).ok()?;
    serde_json::from_slice(&bytes).ok()
}

/// Parses a summary from a prefix of the results file. Returns `None` if a field is missing.
fn early(bytes: &[u8]) -> Option<Brief> {
    let mut seen = Seen::default();
    // An error is expected: the visitor aborts once it has all fields, or the prefix ends mid-document.
    let _ = Early(&mut seen).deserialize(&mut serde_json::Deserializer::from_slice(bytes));
    Some(Brief {
        name: seen.name?,
        target: seen.target?,
        target_version: seen.target_version?,
        workload: seen.workload?,
        seed: seen.seed?,
        outcome: seen.outcome?,
        reason: seen.reason?,
        operations: seen.operations?,
    })
}

#[derive(Default)]
struct Seen {
    name: Option<String>,
    target: Option<String>,
    target_version: Option<String>,
    workload: Option<String>,
    seed: Option<u64>,
    outcome: Option<RunOutcome>,
    reason: Option<String>,
    operations: Option<Operations>,
}

impl Seen {
    fn is_whole(&self) -> bool {
        let texts = [&self.name, &self.target, &self.target_version, &self.workload, &self.reason];
        let others = self.seed.is_some() && self.outcome.is_some() && self.operations.is_some();
        others && texts.into_iter().all(Option::is_some)
    }
}

/// A visitor that stops parsing once it has all summary fields.
struct Early<'a>(&'a mut Seen);

impl<'de> DeserializeSeed<'de> for Early<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, d: D) -> Result<(), D::Error> {
        d.deserialize_map(self)
    }
}

impl<'de> Visitor<'de> for Early<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a run's results")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        let seen = self.0;
        while let Some(key) = map.next_key::<String>()? {
            match key.as_str() {
                "name" => seen.name = Some(map.next_value()?),
                "target" => seen.target = Some(map.next_value()?),
                "target_version" => seen.target_version = Some(map.next_value()?),
                "workload" => seen.workload = Some(map.next_value()?),
                "seed" => seen.seed = Some(map.next_value()?),
                "outcome" => seen.outcome = Some(map.next_value()?),
                "reason" => seen.reason = Some(map.next_value()?),
                "operations" => seen.operations = Some(map.next_value()?),
                _ => drop(map.next_value::<IgnoredAny>()?),
            }
            if seen.is_whole() {
                return Err(A::Error::custom("enough"));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn results(filler: &str) -> String {
        format!(
            r#"{{"schema_version": 1, "name": "a", "target": "t", "target_version": "1", "workload": "w", "seed": 7,
            "outcome": "fail", "valid": false, "reason": "{filler}",
            "operations": {{"offered": 5, "started": 4, "ok": 3, "fail": 1, "info": 0}}, "checks": {{"x": [1"#
        )
    }

    #[test]
    fn no_more_is_read_than_is_shown() {
        let brief = early(results("because").as_bytes()).expect("what follows is not looked at");
        assert_eq!((brief.name.as_str(), brief.seed, brief.operations.started), ("a", 7, 4));
        assert_eq!((brief.outcome, brief.reason.as_str()), (RunOutcome::Fail, "because"));
        assert!(early(&results("because").as_bytes()[..150]).is_none());
        assert!(early(b"[]").is_none() && early(b"").is_none());
    }

    #[test]
    fn a_long_file_is_read_whole_where_that_is_needed() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("results.json");
        let whole = format!("{}]}}}}", results(&"x".repeat(9_000)));
        std::fs::write(&path, &whole).unwrap();
        assert_eq!(read(&path).map(|b| b.reason.len()), Some(9_000));
        // If the prefix lacks a field, the whole file must be valid JSON.
        std::fs::write(&path, results(&"x".repeat(9_000))).unwrap();
        assert!(read(&path).is_none());
    }
}
