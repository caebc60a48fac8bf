//! Selects combinations for `exclude` and `overrides`.

use serde::Serialize;

use super::values::Choice;
use super::{ALL, NONE, is_everything};
use crate::yaml::{Complaint, Fields, Node, list, text};

/// A filter on the names of a combination's target, workload and faults. An empty field matches everything.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Select {
    /// One of these targets.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub target: Vec<String>,
    /// One of these workloads.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub workload: Vec<String>,
    /// All of these faults, perhaps with others; `none` for no fault.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub faults: Vec<String>,
}

impl Select {
    pub(crate) fn decode(node: &Node) -> Result<Self, Complaint> {
        let mut fields = Fields::of(node, "a map such as `{target: etcd, faults: clock}`")?;
        let select = Select::read(&mut fields)?;
        fields.finish()?;
        if select == Select::default() {
            return Err(node.complain("an `exclude` entry must name a target, workload or faults"));
        }
        Ok(select)
    }

    /// Reads the filter's keys from a map that may have other keys too.
    pub(super) fn read(fields: &mut Fields<'_>) -> Result<Self, Complaint> {
        let mut select = Select::default();
        fields.set("target", &mut select.target, |n| list(n, text))?;
        fields.set("workload", &mut select.workload, |n| list(n, text))?;
        fields.set("faults", &mut select.faults, |n| list(n, text))?;
        Ok(select)
    }

    /// Whether the filter selects this combination.
    pub fn matches(&self, target: &Choice, workload: &Choice, faults: &[Choice]) -> bool {
        let among = |names: &[String], name: &str| names.is_empty() || names.iter().any(|n| n == name);
        let has = |name: &String| match name.as_str() {
            NONE => faults.is_empty(),
            ALL => is_everything(faults),
            name => faults.iter().any(|f| f.name == name),
        };
        among(&self.target, &target.name)
            && among(&self.workload, &workload.name)
            && self.faults.iter().all(has)
    }
}
