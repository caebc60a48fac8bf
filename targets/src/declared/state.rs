//! The key `state`: what nodes say of their term, role, indexes and data, in a probe's answer or in their logs.

use std::collections::BTreeMap;
use std::time::Duration;

use regex_lite::{Captures, Regex};
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};
use squall_engine::Error;
use squall_engine::inside::{Source, State};
use squall_engine::protocol::Via;
use squall_facts::without_colours;

use super::definition::{CommandOf, ProbeOf};
use super::excerpt::one_line;
use super::forms::{Command, Map, Port, Text, Timeout};
use super::keys::section;
use super::log_tails::{Disruptions, Line, Look, Tails};
use super::part::Part;
use super::probe;
use super::system::RoleDefinition;
use super::template::Template;

/// What a source can give.
const FIELDS: [&str; 8] = ["term", "role", "commit", "commit_term", "last", "applied", "digest", "group"];
/// The roles that lead, in lower case.
const LEADING: [&str; 6] = ["leader", "leading", "stateleader", "primary", "master", "true"];
const PAUSE: Duration = Duration::from_millis(100);
const HTTP_PATIENCE: Duration = Duration::from_secs(1);

section! {
    /// Where a node shows its `term`, `role`, `commit`, `last` and `applied` index, `commit_term`, `digest` and `group`.
    #[derive(Clone, Debug, Default)]
    #[non_exhaustive]
    pub struct StateKeys as "State" {
        /// A regular expression for lines of the node's logs, with groups such as `(?P<term>\d+)`.
        pub log: Option<String> => optional Text,
        /// The path to request.
        pub http: Option<Template> => optional Template,
        /// The port to connect to.
        pub port: Option<u16> => optional Port,
        /// A command on the node.
        pub command: Option<CommandOf> => optional Command,
        /// Timeout of the command; 2 s by default.
        pub limit: Option<Duration> => optional Timeout,
        /// A regular expression for the response or output, with such groups.
        pub pattern: Option<String> => optional Text,
        /// Where a response or output in JSON has each of them, such as `{term: raft.term}`.
        pub fields: BTreeMap<String, String> => optional Map<Text>,
        /// The name of the role's cluster. Only roles with the same name, or with none, are compared.
        pub cluster: Option<String> => optional Text,
    }
}

/// One source of a node's state.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StateOf {
    /// `None` for the logs.
    pub probe: Option<ProbeOf>,
    /// If there is none, the text is JSON.
    pub pattern: Option<String>,
    pub fields: BTreeMap<String, String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster: Option<String>,
}

impl StateOf {
    fn regex(&self) -> Result<Option<Regex>, String> {
        self.pattern
            .as_deref()
            .map(Regex::new)
            .transpose()
            .map_err(|e| format!("the regular expression is invalid: {e}"))
    }

    fn names(&self) -> Result<Vec<String>, String> {
        let groups =
            self.regex()?.map(|regex| regex.capture_names().flatten().map(str::to_owned).collect::<Vec<_>>());
        Ok(groups.unwrap_or_else(|| self.fields.keys().cloned().collect()))
    }

    /// Fails unless every field is known and serves an invariant.
    pub fn validate(&self) -> Result<(), String> {
        const NEEDS: [(&str, &str); 6] = [
            ("commit_term", "commit"),
            ("role", "term"),
            ("last", "role"),
            ("digest", "applied"),
            ("applied", "digest"),
            ("last", "term"),
        ];
        let names = self.names()?;
        let has = |name: &str| names.iter().any(|it| it == name);
        if let Some(name) = names.iter().find(|name| !FIELDS.contains(&name.as_str())) {
            Err(format!("a state has no `{name}`; it has {}", FIELDS.join(", ")))
        } else if let Some((name, other)) = NEEDS.iter().find(|(name, other)| has(name) && !has(other)) {
            Err(format!(
                "`{name}` can be checked only with the `{other}` of the same moment; add that, or remove `{name}`"
            ))
        } else if !["term", "commit", "digest"].into_iter().any(has) {
            Err("nothing can be checked without `term`, `commit` or `digest`; name one, as in `(?P<term>\\d+)`".to_owned())
        } else {
            Ok(())
        }
    }
}

/// A state from the texts of its fields.
fn state(field: impl Fn(&str) -> Option<String>) -> State {
    let field = |name: &str| field(name).filter(|text| !text.trim().is_empty());
    let mut unreadable = None;
    let [term, commit, commit_term, last, applied] = ["term", "commit", "commit_term", "last", "applied"]
        .map(|name| {
            let text = field(name)?;
            let number = text.trim().parse::<i128>().ok();
            if number.is_none() {
                unreadable = Some(format!("`{name}` must be a whole number, not `{}`", one_line(&text)));
            }
            // Logs that count from 0 report -1 while they are empty.
            number.map(|number| u64::try_from(number).unwrap_or(0))
        });
    let role = field("role").map(|role| one_line(&role.trim().to_lowercase()));
    let leads = role.as_deref().filter(|role| LEADING.contains(role)).map(|_| true);
    let group = field("group").unwrap_or_default();
    State {
        group,
        term,
        role,
        leads,
        commit,
        commit_term,
        last,
        applied,
        digest: field("digest"),
        unreadable,
        ..State::default()
    }
}

fn of_match(found: Captures<'_>) -> State {
    state(|name| Some(found.name(name)?.as_str().to_owned()))
}

fn of_json(text: &str, fields: &BTreeMap<String, String>) -> Result<State, String> {
    let json: Json =
        serde_json::from_str(text).map_err(|e| format!("the answer is no JSON ({e}): {}", one_line(text)))?;
    Ok(state(|name| match json.pointer(&format!("/{}", fields.get(name)?.replace('.', "/")))? {
        Json::Null => None,
        Json::String(text) => Some(text.clone()),
        other => Some(other.to_string()),
    }))
}

/// The sources of a role, each with how far it has read the logs.
#[derive(Debug, Default)]
pub(super) struct Sources {
    all: Vec<(StateOf, Option<Regex>, Tails)>,
    cluster: Option<String>,
}

/// Refuses roles of which only some name their cluster, because a forgotten name would leave them uncompared.
pub(super) fn check_clusters(roles: &[RoleDefinition]) -> Result<(), Error> {
    let described = roles.iter().filter(|role| role.system.is_none() && !role.state.is_empty());
    let (named, unnamed): (Vec<_>, Vec<_>) =
        described.partition(|role| role.state.iter().any(|of| of.cluster.is_some()));
    named.first().zip(unnamed.first()).map_or(Ok(()), |(with, without)| {
        Err(Error::Config(format!(
            "the `state` of the role `{}` names a `cluster`, but that of `{}` does not; give it the same name to compare \
             them, or another one",
            with.name, without.name
        )))
    })
}

impl Sources {
    pub fn new(role: &RoleDefinition) -> Result<Sources, Error> {
        let all = role
            .state
            .iter()
            .map(|of| Ok((of.clone(), of.regex().map_err(Error::Config)?, Tails::default())));
        let mut names = role.state.iter().filter_map(|of| of.cluster.clone());
        let named = names.next();
        if let Some((one, other)) = named.as_ref().zip(names.find(|name| Some(name) != named.as_ref())) {
            return Err(Error::Config(format!(
                "`state` names the clusters `{one}` and `{other}`, but a role is in one; for shards use the field `group`"
            )));
        }
        // A shipped system never joins the nodes of another role.
        let cluster = named.or_else(|| role.system.as_ref().map(|_| format!("role {}", role.name)));
        Ok(Sources { all: all.collect::<Result<_, Error>>()?, cluster })
    }

    /// The same for the sources of all roles that get a digest in the same way. Each role may have a port of its own, so that
    /// counts only where it tells two sources of one role apart.
    fn digest_kind(&self, of: &StateOf) -> String {
        let parts = |of: &StateOf| {
            let (asked, port) = match &of.probe {
                Some(ProbeOf::Http { port, path, .. }) => (json!(path), Some(*port)),
                Some(ProbeOf::Command { command, .. }) => (json!(command), None),
                Some(ProbeOf::Port(_)) | None => (Json::Null, None),
            };
            (json!([asked, of.pattern, of.fields.get("digest")]), port)
        };
        let (way, port) = parts(of);
        let is_shared = self.all.iter().map(|(other, ..)| parts(other)).any(|it| it.0 == way && it.1 != port);
        let text = json!([way, port.filter(|_| is_shared)]).to_string();
        format!("{:x}", squall_hash::fnv(squall_hash::FNV_START, text.as_bytes()))
    }
}

impl Part {
    pub(super) fn sources(&self) -> Vec<Source> {
        let role =
            self.role.as_ref().map_or_else(String::new, |(roles, at)| format!(" of `{}`", roles[*at].name));
        let source = |(place, (of, ..)): (usize, &(StateOf, _, _))| {
            let mut fields = of.names().unwrap_or_default();
            fields.extend(fields.iter().any(|name| name == "role").then(|| "leads".to_owned()));
            Source {
                name: format!("entry {} of `state`{role}", place + 1),
                fields,
                digest_kind: self.state.digest_kind(of),
                pause: if matches!(of.probe, Some(ProbeOf::Command { .. })) {
                    probe::SIMULATED_PAUSE
                } else {
                    PAUSE
                },
                cluster: self.state.cluster.clone(),
            }
        };
        self.state.all.iter().enumerate().map(source).collect()
    }

    pub(super) async fn look(
        &self,
        node: usize,
        source: usize,
        has_stayed_up: bool,
        via: Via<'_>,
    ) -> Result<Vec<State>, Error> {
        let (of, regex, tails) = &self.state.all[source];
        let text = match &of.probe {
            Some(probe @ ProbeOf::Command { .. }) => probe::answer(self, probe, node, via).await?,
            Some(probe) => {
                let answer = tokio::time::timeout(HTTP_PATIENCE, probe::answer(self, probe, node, via)).await;
                answer.map_err(|_| Error::Target(format!("no response within {HTTP_PATIENCE:?}")))??
            }
            None => {
                let Some((nodes, regex)) = self.nodes.get().zip(regex.as_ref()) else {
                    return Ok(Vec::new());
                };
                let harms =
                    || nodes[node].disk().map(|disk| Disruptions::of(&disk.counters())).unwrap_or_default();
                let wanted = |line: &str| {
                    regex.is_match(line) || line.contains('\u{1b}') && regex.is_match(&without_colours(line))
                };
                let look = Look { wanted: &wanted, has_stayed_up, harms: &harms };
                let lines = tails.new_lines(nodes[node].log_dir(), &look);
                let lines = lines.map_err(|e| Error::io("reading the logs", e))?.into_iter();
                let state = |Line { file, text, may_be_old }| {
                    // The codes of colours have digits, which a pattern would take for a term.
                    let plain = without_colours(&text);
                    let found = regex.captures(&plain).or_else(|| regex.captures(&text))?;
                    Some(State { file: Some(file), may_be_old, ..of_match(found) })
                };
                return Ok(lines.filter_map(state).collect());
            }
        };
        let plain =
            Some(without_colours(&text)).filter(|plain| regex.as_ref().is_none_or(|it| it.is_match(plain)));
        let text = plain.unwrap_or(text);
        let states = match regex {
            Some(regex) if !regex.is_match(&text) => {
                Err(format!("the pattern does not match: {}", one_line(&text)))
            }
            Some(regex) => Ok(regex.captures_iter(&text).map(of_match).collect()),
            None => of_json(&text, &of.fields).map(|state| vec![state]),
        };
        states.map_err(Error::Target)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn logged(pattern: &str) -> StateOf {
        StateOf { probe: None, pattern: Some(pattern.into()), fields: BTreeMap::new(), cluster: None }
    }

    #[test]
    fn fields_are_read_from_json_and_from_patterns() {
        let fields = [("term", "raft.term"), ("role", "raft.state"), ("commit", "ranges.0")]
            .map(|(a, b)| (a.into(), b.into()))
            .into();
        let expected = State {
            term: Some(7),
            role: Some("leader".into()),
            leads: Some(true),
            commit: Some(0),
            ..State::default()
        };
        assert_eq!(
            of_json(r#"{"raft": {"term": "7", "state": "Leader"}, "ranges": [-1]}"#, &fields),
            Ok(expected)
        );
        assert!(
            of_json(r#"{"raft": {"term": "x"}}"#, &fields)
                .unwrap()
                .unreadable
                .unwrap()
                .contains("whole number, not `x`")
        );
        let regex = logged(r"became (?P<role>\w+) at term (?P<term>\d+)").regex().unwrap().unwrap();
        let expected = State { term: Some(3), role: Some("follower".into()), ..State::default() };
        assert_eq!(of_match(regex.captures("n1 became follower at term 3").unwrap()), expected);
    }

    #[test]
    fn a_source_that_could_check_nothing_is_refused() {
        for (pattern, error) in [
            ("(", "invalid"),
            ("term", "nothing can be checked"),
            ("(?P<trem>.)", "no `trem`"),
            ("(?P<digest>.)", "`applied`"),
        ] {
            assert!(logged(pattern).validate().unwrap_err().contains(error), "{pattern}");
        }
    }
}
