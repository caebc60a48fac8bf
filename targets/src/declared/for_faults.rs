//! The keys of a role that only faults use.

use std::collections::BTreeMap;
use std::path::Path;

use serde::{Deserialize, Serialize};
use squall_cluster::Program;
use squall_engine::described::{FaultCommands, KeyFiles};
use squall_engine::protocol::Layout;

use super::definition::CommandOf;
use super::forms::{Command, Map};
use super::keys::section;
use super::part::Part;
use super::template::Template;

section! {
    /// The keys of a role that only faults use.
    #[derive(Clone, Debug, Default, Serialize, Deserialize)]
    pub struct ForFaults as "ForFaults" {
        /// What its servers present in TLS. With it, faults on requests see through the encryption.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub tls: Option<TlsOf> => optional TlsOf,
        /// What its programs present to a server that asks for a client certificate.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub client_tls: Option<TlsOf> => optional TlsOf,
        /// Faults of your own by name, which begins with `own-`.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        pub faults: BTreeMap<String, OwnFaultOf> => optional OwnFaults,
    }
}

section! {
    /// Files as PEM, relative to the description or below `{data}`.
    #[derive(Clone, Debug, Default, Serialize, Deserialize)]
    pub struct TlsOf as "Tls" {
        /// The certificate.
        pub certificate: Template => required Template,
        /// Its private key, without a password.
        pub key: Template => required Template,
    }
}

section! {
    /// Commands that run on a node.
    #[derive(Clone, Debug, Default, Serialize, Deserialize)]
    pub struct OwnFaultOf as "OwnFault" {
        /// Begins the fault.
        pub begin: CommandOf => required Command,
        /// Ends it.
        pub end: CommandOf => required Command,
        /// Exits with code 0 while the fault is in effect, and only then.
        pub prove: CommandOf => required Command,
    }
}

/// Faults by name.
#[derive(Debug, schemars::JsonSchema)]
pub struct OwnFaults(pub Map<OwnFaultOf>);

impl ForFaults {
    pub const KEYS: [&str; 3] = ["tls", "client_tls", "faults"];

    /// Those of its clients and of its servers. `dir` is the description's folder, which for a shipped system is not that of `part`.
    pub(super) fn key_files(
        &self,
        part: &Part,
        dir: &Path,
        node: usize,
        layout: &Layout,
    ) -> [Option<KeyFiles>; 2] {
        [&self.client_tls, &self.tls].map(|tls| {
            let (tls, values) = (tls.as_ref()?, part.values(node, layout));
            let [certificate, key] = [&tls.certificate, &tls.key].map(|path| dir.join(path.render(&values)));
            Some(KeyFiles { certificate, key })
        })
    }

    pub(super) fn commands(
        &self,
        part: &Part,
        name: &str,
        node: usize,
        layout: &Layout,
    ) -> Option<FaultCommands> {
        let (fault, values) = (self.faults.get(name)?, part.values(node, layout));
        let [begin, end, prove] = [&fault.begin, &fault.end, &fault.prove].map(|command| Program {
            env: part.image_env(&values),
            ..Program::new(name, part.definition.on_node(command, &values))
        });
        Some(FaultCommands { begin, end, prove })
    }
}
