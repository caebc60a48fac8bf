//! The keys under `test`.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use squall_cluster::crash_states::Crash;

use crate::declared::forms::{Command, Map, NodeCount, OneOrMore, Text, Timeout};
use crate::declared::keys::section;
use crate::declared::{CommandOf, Template};

section! {
    /// Commands that test the system. Without `workload`, `eventually` and `finally`, they come from test templates.
    #[derive(Clone, Debug, Default, Serialize, Deserialize)]
    #[non_exhaustive]
    pub struct TestOf as "Test" {
        /// The role on whose nodes the commands run; without roles `first` or `all`. By default they run beside the nodes, in the folder of this file.
        pub on: Option<String> => optional Text,
        /// Environment variables.
        pub env: BTreeMap<String, Template> => optional Map<Template>,
        /// Commands that run once before all others, such as a migration.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub setup: Vec<(String, CommandOf)> => optional Commands,
        /// Commands that are repeated during the faults, and must pass again after them.
        pub workload: Vec<(String, CommandOf)> => optional Commands,
        /// Commands that are repeated after the faults until they pass.
        pub eventually: Vec<(String, CommandOf)> => optional Commands,
        /// Commands that run once at the end, and must pass.
        pub finally: Vec<(String, CommandOf)> => optional Commands,
        /// The folder of Antithesis test templates; /opt/antithesis/test/v1 by default.
        pub templates: Option<Template> => optional Template,
        /// The name of the template to run; by default the seed chooses one.
        pub template: Option<Template> => optional Template,
        /// Whether the commands wait until a program reports `setup_complete`. By default, templates in an image do.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub setup_complete: Option<bool> => optional bool,
        /// The exit codes that are violations even during faults. By default a failure's kind and its connections decide; for templates `any`.
        pub violations: Option<Violations> => optional ExitCodes,
        /// Regular expressions for the messages of failures that are violations even during faults.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub wrong_answer: Vec<String> => optional OneOrMore<Pattern>,
        /// Regular expressions for the messages of failures that a fault may cause.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub outage: Vec<String> => optional OneOrMore<Pattern>,
        /// The JUnit XML files that the commands write, such as `target/surefire-reports/*.xml`.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub reports: Vec<Template> => optional OneOrMore<Template>,
        /// How many commands run at once. Default: 1; for templates 3.
        pub concurrency: Option<usize> => optional NodeCount,
        /// The mean pause between two commands; 500 ms by default.
        pub pause: Option<Duration> => optional Timeout,
        /// The time after which a command is killed; 2 minutes by default.
        pub timeout: Option<Duration> => optional Timeout,
        /// Whether random faults on nodes leave the role `on` alone; by default they do if it has no program or an idle one.
        pub spare: Option<bool> => optional bool,
        /// A command that writes to its working directory, and prints a line for each change that is acknowledged.
        pub write: Option<CommandOf> => optional Command,
        /// A command that checks each state in which a crash can leave that directory. It gets those lines as its input.
        pub verify: Option<CommandOf> => optional Command,
        /// The crashes that `verify` is tried after; all by default.
        pub crashes: Option<Vec<Crash>> => optional OneOrMore<CrashName>,
        /// The bytes that the disk writes as one; 512 by default.
        pub sector: Option<u64> => optional Sector,
        /// The most crash states to try; 5000 by default.
        pub states: Option<u64> => optional StateCount,
        /// The roles in whose images templates were found, if `on` was not given. `on` is then the first of them.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub found_on: Vec<String>,
        /// The variables of the user's toolchains. They belong to this machine, so they are not stored with a run.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        pub toolchain: BTreeMap<String, String>,
    }
}

/// A command, or a map from names to commands.
#[derive(Debug, JsonSchema)]
#[schemars(untagged)]
pub enum Commands {
    One(Command),
    Named(Map<Command>),
}

/// `any`, `none`, or exit codes.
#[derive(Debug, JsonSchema)]
#[schemars(untagged)]
pub enum ExitCodes {
    Word(#[schemars(extend("enum" = ["any", "none"]))] String),
    Codes(OneOrMore<u8>),
}

/// A regular expression.
#[derive(Debug, JsonSchema)]
pub struct Pattern(pub String);

impl Pattern {
    /// Fails if a text is no regular expression, or one that matches everything.
    pub fn check(text: &str) -> Result<(), String> {
        match regex_lite::Regex::new(text) {
            Err(e) => Err(format!("`{text}` is no regular expression: {e}")),
            Ok(regex) if regex.is_match("") => Err(format!(
                "`{text}` matches even an empty message; to judge every failure alike, use `violations`"
            )),
            Ok(_) => Ok(()),
        }
    }
}

/// A way to go wrong.
#[derive(Debug, JsonSchema)]
pub struct CrashName(
    #[schemars(extend("enum" = ["kill", "power-loss", "torn-write", "second-crash", "disk-error"]))]
    pub  String,
);

/// A power of two.
#[derive(Debug, JsonSchema)]
pub struct Sector(#[schemars(range(min = 1, max = 65536))] pub u32);

/// A number of states.
#[derive(Debug, JsonSchema)]
pub struct StateCount(#[schemars(range(min = 1, max = 50000))] pub u32);

/// The failures of a command that are violations even during faults.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Violations {
    /// Every exit code but 0, and every signal that no fault has sent.
    Any,
    /// These exit codes.
    Codes(Vec<i32>),
}

impl TestOf {
    /// Whether the commands come from test templates.
    pub fn has_templates(&self) -> bool {
        self.commands().next().is_none()
    }

    fn commands(&self) -> impl Iterator<Item = &CommandOf> {
        let named = self
            .setup
            .iter()
            .chain(&self.workload)
            .chain(&self.eventually)
            .chain(&self.finally)
            .map(|(_, command)| command);
        named.chain(&self.write).chain(&self.verify)
    }

    pub(super) fn crashes(&self) -> Vec<Crash> {
        self.crashes.clone().unwrap_or_else(|| Crash::ALL.into())
    }

    /// The rendered texts in which the user may name files.
    pub(in crate::declared) fn texts(&self, values: &BTreeMap<String, String>) -> Vec<String> {
        let others = self.env.values().chain(&self.templates).map(|text| text.render(values));
        let others = others.chain(self.toolchain.values().cloned());
        self.commands().flat_map(|command| command.argv(values)).chain(others).collect()
    }

    /// Gives commands that run beside the nodes, in the folder `dir`, the variables of their toolchains.
    pub fn inherit_toolchain(&mut self, dir: &Path) {
        if self.on.is_none() && !self.has_templates() {
            let user = |name: &str| std::env::var(name).ok().filter(|value| !value.is_empty());
            self.toolchain = super::toolchain::inherited(&self.command_texts(), dir, &user);
        }
    }

    fn command_texts(&self) -> Vec<String> {
        self.commands().map(|command| serde_json::json!(command).to_string().replace("\\n", " ")).collect()
    }

    pub(super) fn runs_maven(&self) -> bool {
        super::toolchain::names_any(&self.command_texts(), "mvn mvnw mvnd")
    }

    pub(super) fn concurrency(&self) -> usize {
        self.concurrency.unwrap_or(if self.has_templates() { 3 } else { 1 })
    }

    pub(super) fn pause(&self) -> Duration {
        self.pause.unwrap_or(Duration::from_millis(500))
    }

    pub(super) fn timeout(&self) -> Duration {
        self.timeout.unwrap_or(Duration::from_secs(120))
    }
}

/// Whether a command only keeps its node alive.
pub(super) fn is_idle(argv: &[String]) -> bool {
    let words: Vec<&str> = argv.iter().flat_map(|argument| argument.split_whitespace()).collect();
    let names: Vec<&str> = words.iter().map(|word| word.rsplit('/').next().unwrap_or(word)).collect();
    let command = match &names[..] {
        ["sh" | "bash", "-c", "exec", rest @ ..] | ["sh" | "bash", "-c", rest @ ..] => rest,
        all => all,
    };
    matches!(command, ["sleep", _] | ["tail", "-f" | "-F", "null"])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_commands_that_do_nothing_are_idle() {
        let idle = |argv: &[&str]| is_idle(&argv.iter().map(|word| (*word).to_owned()).collect::<Vec<_>>());
        assert!(idle(&["/bin/sleep", "infinity"]) && idle(&["/bin/sh", "-c", "exec tail -f /dev/null"]));
        assert!(!idle(&["/bin/sh", "-c", "sleep 1; server"]) && !idle(&["server", "sleep", "1"]));
    }
}
