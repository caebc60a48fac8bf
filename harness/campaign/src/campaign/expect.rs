//! The `expect` key: the expected result of a run.

use std::str::FromStr;

use serde::{Deserialize, Serialize};
use squall_reports::Expected;

use crate::suggest::hint;
use crate::yaml::{Complaint, Fields, Node, Tree, list, text};

/// What a run is expected to show.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Expect {
    /// No anomaly.
    #[default]
    Valid,
    /// Some of these anomalies and no other: a known bug that must be found.
    Invalid {
        /// Types of anomalies, such as `G-single`.
        anomalies: Vec<String>,
        /// How many repeats of a combination must find an anomaly; by default all of them.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        at_least: Option<AtLeast>,
    },
    /// Every run must find all anomalies in `must`, may find those in `may`, and must find no others.
    AllOf {
        /// Required anomaly types.
        must: Vec<String>,
        /// Anomaly types that are allowed but not required.
        may: Vec<String>,
    },
}

/// A required number of repeats, written as `1 of 5`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AtLeast {
    /// The minimum number of repeats that must find an anomaly.
    pub count: u32,
    /// The total number of repeats.
    pub of: u32,
}

impl FromStr for AtLeast {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parsed = text.split_once(" of ").and_then(|(count, of)| {
            Some(AtLeast { count: count.trim().parse().ok()?, of: of.trim().parse().ok()? })
        });
        match parsed {
            Some(a) if a.count >= 1 && a.count <= a.of => Ok(a),
            _ => Err(format!("`{text}` is not a valid `at_least`; write for example 1 of 5")),
        }
    }
}

impl Expect {
    pub(crate) fn decode(node: &Node) -> Result<Self, Complaint> {
        match &node.tree {
            Tree::Text(word) if word == "valid" => return Ok(Expect::Valid),
            Tree::Text(word) => {
                let hint = hint(word, ["valid"]);
                return Err(node.complain(format!(
                    "`{word}` is not a valid expectation; {hint} Or name anomalies: {{invalid: [G-single]}}"
                )));
            }
            _ => {}
        }
        let mut fields = Fields::of(node, "`valid`, or `{invalid: [anomalies]}`")?;
        let anomalies = fields.get("invalid").map(|n| list(n, text)).transpose()?;
        let must = fields.get("all_of").map(|n| list(n, text)).transpose()?;
        let at_least = match fields.get("at_least") {
            None => None,
            Some(n) => Some(text(n)?.parse::<AtLeast>().map_err(|e| n.complain(e))?),
        };
        fields.finish()?;
        match (must, anomalies) {
            (Some(_), _) if at_least.is_some() => {
                Err(node.complain("`at_least` cannot be used with `all_of`, which applies to every run"))
            }
            (Some(must), may) => Ok(Expect::AllOf { must, may: may.unwrap_or_default() }),
            (None, Some(anomalies)) => Ok(Expect::Invalid { anomalies, at_least }),
            (None, None) => Err(node.complain("expected `invalid` with the anomalies that must be found")),
        }
    }
}

/// Converts to the type that reports use.
impl From<&Expect> for Expected {
    fn from(expect: &Expect) -> Expected {
        match expect {
            Expect::Valid => Expected::Valid,
            Expect::Invalid { anomalies, .. } => Expected::Invalid(anomalies.clone()),
            Expect::AllOf { must, may } => Expected::AllOf { must: must.clone(), may: may.clone() },
        }
    }
}
