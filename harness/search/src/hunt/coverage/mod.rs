//! Keeps the table of what has met which faults, and finds its gaps.
//!
//! The name of a site has a digest of its stack, which changes with each build. A *place* has the names of the functions
//! instead, so hunts of different builds can be added up. Their tables are sets, so a hunt that is inherited twice counts once.

mod run;
#[cfg(test)]
pub(super) mod tests;

use std::collections::{BTreeMap, BTreeSet};

use squall_facts::faults::{INPUT_CALLS, plain_form};
use squall_reports::hunt::{Effort, Exposure, Tried};
use squall_simulated::SiteCount;

use super::layout::{Layout, Part};
use super::sites::{verb_of, without_digest};
pub(super) use run::Struck;

/// The most rows of each table.
const ROWS_MAX: usize = 4000;
/// A row is dropped when so many hunts in a row have not reached it, because its code is probably gone.
const ABSENT_MAX: u32 = 10;
/// The factors for the chance of a site that has never met a fault, and of one that is also new.
const GAP: (f64, f64) = (4.0, 40.0);
const ERROR: &str = "failpoint-error";

/// Rows by their role, name and functions.
#[derive(Clone, Debug, Default)]
struct Table(BTreeMap<(String, String, Vec<String>), Exposure>);

impl Table {
    fn of(rows: impl IntoIterator<Item = Exposure>) -> Table {
        let mut table = Table::default();
        rows.into_iter().for_each(|row| table.add(row));
        table
    }

    fn key(row: &Exposure) -> (String, String, Vec<String>) {
        (row.role.clone(), row.name.clone(), row.functions.clone())
    }

    fn add(&mut self, row: Exposure) {
        let key = Table::key(&row);
        if self.0.len() >= ROWS_MAX && !self.0.contains_key(&key) {
            return;
        }
        let own = self.0.entry(key).or_insert_with(|| row.clone());
        // What an earlier hunt could draw may be left out by now.
        if row.absent < own.absent {
            own.never.clear();
        }
        own.never.extend(row.never.into_iter().filter(|_| row.absent <= own.absent));
        own.met.extend(row.met);
        own.never.retain(|fault| !own.met.contains(fault));
        (own.new, own.absent) = (own.new && row.new, own.absent.min(row.absent));
    }
}

/// Adds the tables and the efforts of another hunt.
pub(super) fn merge(into: &mut Tried, other: Tried) {
    for (own, its) in [
        (&mut into.roles, other.roles),
        (&mut into.requests, other.requests),
        (&mut into.places, other.places),
    ] {
        let mut all = [std::mem::take(own), its].concat();
        // A full table keeps what was reached last.
        all.sort_by_key(|row| row.absent);
        *own = Table::of(all).0.into_values().collect();
    }
    into.includes_earlier |= other.includes_earlier;
    other.scenarios.into_iter().for_each(|effort| add_effort(into, effort));
}

/// What a hunt passes on to one that comes so many hunts later.
pub(super) fn aged(mut tried: Tried, hunts: u32) -> Tried {
    for rows in [&mut tried.roles, &mut tried.requests, &mut tried.places] {
        rows.iter_mut().for_each(|row| (row.new, row.absent) = (false, row.absent.saturating_add(hunts)));
        rows.retain(|row| row.absent <= ABSENT_MAX);
    }
    Tried { includes_earlier: !tried.roles.is_empty(), scenarios: Vec::new(), ..tried }
}

pub(super) fn add_effort(tried: &mut Tried, effort: Effort) {
    match tried
        .scenarios
        .binary_search_by_key(&(&effort.role, &effort.scenario), |it| (&it.role, &it.scenario))
    {
        Err(place) => tried.scenarios.insert(place, effort),
        Ok(place) => {
            let own = &mut tried.scenarios[place];
            own.runs += effort.runs;
            let sum = |a: f64, b: f64| ((a + b) * 100.0).round() / 100.0;
            own.cpu_seconds = sum(own.cpu_seconds, effort.cpu_seconds);
            own.failing_cpu_seconds = sum(own.failing_cpu_seconds, effort.failing_cpu_seconds);
        }
    }
}

/// The tables of one execution.
#[derive(Debug, Default)]
pub(super) struct Coverage {
    /// What was inherited, or tried before a resumption.
    before: Tried,
    earlier_places: Table,
    roles: Table,
    requests: Table,
    /// These rows are named by their sites, whose functions a later run may find.
    sites: Table,
    /// For each site, the role that was the first there, and its functions.
    functions: BTreeMap<String, (String, Vec<String>)>,
    /// The name that each role has in tracks.
    scopes: BTreeMap<String, String>,
}

impl Coverage {
    pub fn after(before: &Tried) -> Coverage {
        Coverage {
            earlier_places: Table::of(before.places.clone()),
            before: before.clone(),
            ..Coverage::default()
        }
    }

    /// The sites whose functions were looked up.
    pub fn named(&self) -> BTreeSet<String> {
        self.functions.keys().cloned().collect()
    }

    pub fn add(&mut self, layout: &Layout, sites: &[SiteCount], struck: &Struck) {
        let new = self.before.includes_earlier;
        let row = |role: &str, name: &str, met: Vec<&String>, possible: Vec<&str>| Exposure {
            role: role.to_owned(),
            name: name.to_owned(),
            met: met.into_iter().cloned().collect(),
            never: possible.into_iter().map(str::to_owned).collect(),
            new,
            ..Exposure::default()
        };
        let hits = struck.located(sites);
        for part in &layout.parts {
            self.scopes.insert(part.label.clone(), part.scope.clone());
            let met =
                struck.nodes.iter().filter(|(node, _)| part.nodes.contains(node)).map(|(_, fault)| fault);
            self.roles.add(row(&part.label, "", met.collect(), part.faults.iter().copied().collect()));
            for site in sites.iter().filter(|site| site.nodes.keys().any(|node| part.nodes.contains(node))) {
                let met = hits.iter().filter(|(hit, at)| *at == site.site && part.nodes.contains(&hit.node));
                let row = row(
                    &part.label,
                    &site.site,
                    met.map(|(hit, _)| &hit.fault).collect(),
                    failpoints(part, &site.site),
                );
                if !row.met.is_empty() || !row.never.is_empty() {
                    self.sites.add(row);
                }
            }
        }
        for (function, met) in &struck.requests {
            let possible = layout.parts.iter().flat_map(|part| part.faults.iter().copied());
            self.requests.add(row(&layout.target, function, met.iter().collect(), possible.collect()));
        }
        for seen in struck.survey.iter().flat_map(|it| &it.requests) {
            let Some([from, to]) = layout.caller_and_server(seen.ends.from, seen.ends.to) else { continue };
            let possible =
                super::sweep::ways(seen).map(|(fault, _)| fault).filter(|it| layout.swept.contains(*it));
            let link = format!("{} → {}", from.label, to.label);
            self.requests.add(row(
                &link,
                &seen.kind.to_string(),
                seen.met.iter().collect(),
                possible.collect(),
            ));
        }
        for (site, (node, functions)) in
            sites.iter().filter_map(|site| Some((&site.site, site.functions.as_ref()?)))
        {
            if let Some(part) = layout.part_of(*node).filter(|_| self.functions.len() < ROWS_MAX) {
                self.functions.entry(site.clone()).or_insert_with(|| (part.label.clone(), functions.clone()));
            }
        }
    }

    /// A site's row under the name of its place. Without a digest, the same site in another role may be in another program.
    fn place(&self, site: &Exposure) -> Exposure {
        let name = without_digest(&site.name);
        let known =
            self.functions.get(&site.name).filter(|(role, _)| *role == site.role || name != site.name);
        Exposure {
            name: name.to_owned(),
            functions: known.map_or(Vec::new(), |it| it.1.clone()),
            ..site.clone()
        }
    }

    /// Replaces the tables of a report.
    pub fn write_to(&self, tried: &mut Tried) {
        let rows = |table: &Table| table.0.values().cloned().collect();
        let places = self.sites.0.values().map(|site| self.place(site)).collect();
        *tried = Tried { scenarios: std::mem::take(&mut tried.scenarios), ..self.before.clone() };
        merge(
            tried,
            Tried { roles: rows(&self.roles), requests: rows(&self.requests), places, ..Tried::default() },
        );
    }

    /// The sites that have never met this fault, each with whether it is new.
    fn gaps(&self, fault: &str) -> impl Iterator<Item = (&Exposure, bool)> {
        self.sites.0.values().filter(move |site| site.never.contains(fault)).filter_map(
            move |site| match self.earlier_places.0.get(&Table::key(&self.place(site))) {
                Some(earlier) => (!earlier.met.contains(fault)).then_some((site, earlier.new)),
                None => Some((site, site.new)),
            },
        )
    }

    /// Factors for the chances that this fault strikes at the sites which have never met it.
    pub fn factors(&self, fault: &str) -> BTreeMap<&str, f64> {
        self.gaps(fault).map(|(site, is_new)| (&*site.name, if is_new { GAP.1 } else { GAP.0 })).collect()
    }

    /// Whether a role changes a file at a place that earlier hunts lacked, and that has not met this fault.
    pub fn has_new_gap(&self, scope: &str, fault: &str) -> bool {
        let is_wanted = |site: &Exposure| {
            let verb = verb_of(&site.name);
            verb != "send"
                && !INPUT_CALLS.contains(&verb)
                && self.scopes.get(&site.role).is_some_and(|it| it == scope)
        };
        self.before.includes_earlier && self.gaps(fault).any(|(site, is_new)| is_new && is_wanted(site))
    }
}

/// The faults that a hunt lets strike at a site of this role.
fn failpoints(part: &Part, site: &str) -> Vec<&'static str> {
    let suits = |fault: &&str| match verb_of(site) {
        "send" => *fault != ERROR,
        verb => *fault == ERROR || !INPUT_CALLS.contains(&verb),
    };
    part.faults.iter().copied().filter(|fault| plain_form(fault).is_some()).filter(suits).collect()
}
