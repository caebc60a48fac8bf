//! Membership changes and maintenance for described targets, done by running the description's commands on a
//! node.

use std::time::Duration;

use async_trait::async_trait;
use squall_cluster::{Exit, Program};
use squall_engine::Error;
use squall_engine::described::Signs;
use squall_engine::protocol::{Layout, Maintenance, Members, Via};

use super::definition::{CommandOf, Membership};
use super::excerpt::one_line;
use super::part::Part;

/// Timeout for a membership command, close to the caller's own timeout.
const LIMIT: Duration = Duration::from_secs(3);
/// Timeout for a maintenance command, which can be slow.
const MAINTENANCE_LIMIT: Duration = Duration::from_secs(20);

impl Part {
    /// How to change the members of this part, if that is known.
    pub(super) fn own_members(&self) -> Option<&dyn Members> {
        match &self.built_in {
            Some(built_in) => built_in.target.members().map(|_| built_in as &dyn Members),
            None => self.definition.members.as_ref().map(|_| self as &dyn Members),
        }
    }

    /// The maintenance tasks of this part. There may be none.
    pub(super) fn tasks(&self) -> &dyn Maintenance {
        self.built_in.as_ref().map_or(self as &dyn Maintenance, |built_in| built_in)
    }

    fn membership(&self) -> Result<&Membership, Error> {
        let none =
            || Error::Config(format!("`{}` has no `members` in its description", self.definition.name));
        self.definition.members.as_ref().ok_or_else(none)
    }

    /// Runs a membership command on node `ask` and returns its output. `member` is the node being added or
    /// removed.
    async fn change(
        &self,
        command: &CommandOf,
        ask: usize,
        member: usize,
        via: Via<'_>,
    ) -> Result<String, Error> {
        let mut values = self.values(ask, via.layout);
        let of = &via.layout.nodes[member];
        values.insert("member.name".into(), of.name.clone());
        values.insert("member.address".into(), of.address.to_string());
        values.insert("member.id".into(), (member - self.group(0).start + 1).to_string());
        let program = Program::new("members", self.definition.on_node(command, &values));
        self.say(ask, Program { env: self.image_env(&values), ..program }, LIMIT).await
    }

    /// Runs a program on a node and returns its standard output. Fails unless it exits with code 0.
    async fn say(&self, node: usize, program: Program, limit: Duration) -> Result<String, Error> {
        let before = || Error::Broken("cannot run a command before the nodes exist".into());
        let handle = self.nodes.get().and_then(|nodes| nodes.get(node)).ok_or_else(before)?;
        let shown = program.argv.iter().map(|word| word.to_string_lossy()).collect::<Vec<_>>().join(" ");
        let output = self.run_on(&**handle, &program, limit, Signs::CrashesAndErrors).await?;
        let said = String::from_utf8_lossy(&output.stdout).into_owned();
        if output.exit == Exit::Code(0) {
            return Ok(said);
        }
        let all = format!("{said}\n{}", String::from_utf8_lossy(&output.stderr));
        let (on, exit) = (handle.name(), output.exit);
        Err(Error::Target(format!("`{shown}` on {on} ended with {exit}: {}", one_line(&all))))
    }
}

#[async_trait]
impl Members for Part {
    async fn members(&self, ask: usize, via: Via<'_>) -> Result<Vec<String>, Error> {
        let said = self.change(&self.membership()?.list, ask, ask, via).await?;
        let words: Vec<&str> = said.split(|c: char| c.is_whitespace() || c == ',').collect();
        let names = via.layout.nodes[self.group(via.layout.nodes.len())].iter().map(|n| n.name.clone());
        Ok(names.filter(|name| words.contains(&name.as_str())).collect())
    }

    async fn remove(&self, ask: usize, node: usize, via: Via<'_>) -> Result<(), Error> {
        self.change(&self.membership()?.remove, ask, node, via).await.map(drop)
    }

    async fn add(&self, ask: usize, node: usize, via: Via<'_>) -> Result<(), Error> {
        self.change(&self.membership()?.add, ask, node, via).await.map(drop)
    }

    fn joining(&self, node: usize, members: &[usize], layout: &Layout) -> Vec<Program> {
        let own = self.definition.members.as_ref().map(|m| &m.joining).filter(|p| !p.is_empty());
        self.rendered_programs(own.unwrap_or(&self.definition.programs), members, node, layout)
    }

    fn keeps_data(&self) -> bool {
        self.definition.members.as_ref().is_some_and(|m| m.keeps_data)
    }
}

#[async_trait]
impl Maintenance for Part {
    fn kinds(&self) -> Vec<String> {
        self.definition.maintenance.keys().cloned().collect()
    }

    async fn maintain(&self, kind: &str, node: usize, via: Via<'_>) -> Result<String, Error> {
        let none = || Error::Config(format!("`{}` has no maintenance task `{kind}`", self.definition.name));
        let command = self.definition.maintenance.get(kind).ok_or_else(none)?;
        let values = self.values(node, via.layout);
        let program = Program::new("maintenance", self.definition.on_node(command, &values));
        let said =
            self.say(node, Program { env: self.image_env(&values), ..program }, MAINTENANCE_LIMIT).await?;
        Ok(said.lines().next().unwrap_or("no output").trim().to_owned())
    }
}
