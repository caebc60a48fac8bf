//! A built-in target as a role. It knows nothing of roles, so it sees the role's nodes as a whole cluster.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use async_trait::async_trait;
use serde_json::Value as Json;
use squall_cluster::Program;
use squall_engine::Error;
use squall_engine::protocol::{Layout, Maintenance, Members, NodeStatus, Target, Via};

use crate::{etcd, raftkv};

/// The built-in targets that can be roles.
pub const BUILT_IN: [&str; 2] = ["etcd", "raftkv"];

/// The named ports of a built-in target; `None` for any other name.
pub fn ports_of_built_in(name: &str) -> Option<BTreeMap<String, u16>> {
    let (client, peer) = match name {
        "etcd" => (etcd::CLIENT_PORT, etcd::PEER_PORT),
        "raftkv" => (raftkv::CLIENT_PORT, raftkv::PEER_PORT),
        _ => return None,
    };
    Some([("client".to_owned(), client), ("peer".to_owned(), peer)].into())
}

/// A built-in target on some nodes of a cluster. Its methods take the cluster's indexes.
#[derive(Debug)]
pub(super) struct BuiltIn {
    pub target: Arc<dyn Target>,
    nodes: Range<usize>,
}

impl BuiltIn {
    /// Builds the target `name`, if that is built in. Paths among its `options` are relative to `dir`.
    pub fn new(
        name: &str,
        mut options: Json,
        dir: &Path,
        nodes: Range<usize>,
    ) -> Result<Option<Self>, Error> {
        let Some(kind) = crate::targets().into_iter().find(|kind| kind.name == name) else { return Ok(None) };
        for (key, value) in options.as_object_mut().into_iter().flatten() {
            if let Some(path) =
                value.as_str().filter(|text| key == "binary" || key == "version" && text.contains('/'))
            {
                *value = dir.join(path).to_string_lossy().into();
            }
        }
        Ok(Some(BuiltIn { target: (kind.build)(&options)?, nodes }))
    }

    fn layout(&self, cluster: &Layout) -> Layout {
        Layout { nodes: cluster.nodes[self.nodes.clone()].to_vec() }
    }

    fn index(&self, node: usize) -> usize {
        node - self.nodes.start
    }

    fn lacks(&self, what: &str) -> Error {
        Error::Config(format!("`{}` has no {what}", self.target.name()))
    }

    fn own_members(&self) -> Result<&dyn Members, Error> {
        self.target.members().ok_or_else(|| self.lacks("membership changes"))
    }

    pub fn programs(&self, node: usize, cluster: &Layout) -> Vec<Program> {
        self.target.programs(self.index(node), &self.layout(cluster))
    }

    pub async fn ready(&self, node: usize, via: Via<'_>) -> Result<(), Error> {
        self.target.ready(self.index(node), Via { layout: &self.layout(via.layout), ..via }).await
    }

    pub async fn status(&self, node: usize, via: Via<'_>) -> Result<NodeStatus, Error> {
        let status = self.target.status().ok_or_else(|| self.lacks("leader"))?;
        status.status(self.index(node), Via { layout: &self.layout(via.layout), ..via }).await
    }
}

#[async_trait]
impl Members for BuiltIn {
    async fn members(&self, ask: usize, via: Via<'_>) -> Result<Vec<String>, Error> {
        self.own_members()?.members(self.index(ask), Via { layout: &self.layout(via.layout), ..via }).await
    }

    async fn remove(&self, ask: usize, node: usize, via: Via<'_>) -> Result<(), Error> {
        let layout = &self.layout(via.layout);
        self.own_members()?.remove(self.index(ask), self.index(node), Via { layout, ..via }).await
    }

    async fn add(&self, ask: usize, node: usize, via: Via<'_>) -> Result<(), Error> {
        let layout = &self.layout(via.layout);
        self.own_members()?.add(self.index(ask), self.index(node), Via { layout, ..via }).await
    }

    fn joining(&self, node: usize, members: &[usize], cluster: &Layout) -> Vec<Program> {
        let own = members.iter().filter(|member| self.nodes.contains(member));
        let own: Vec<usize> = own.map(|member| self.index(*member)).collect();
        let joining = |members: &dyn Members| members.joining(self.index(node), &own, &self.layout(cluster));
        self.target.members().map(joining).unwrap_or_default()
    }

    fn keeps_data(&self) -> bool {
        self.target.members().is_some_and(Members::keeps_data)
    }
}

#[async_trait]
impl Maintenance for BuiltIn {
    fn kinds(&self) -> Vec<String> {
        self.target.maintenance().map(Maintenance::kinds).unwrap_or_default()
    }

    async fn maintain(&self, kind: &str, node: usize, via: Via<'_>) -> Result<String, Error> {
        let tasks = self.target.maintenance().ok_or_else(|| self.lacks("maintenance tasks"))?;
        tasks.maintain(kind, self.index(node), Via { layout: &self.layout(via.layout), ..via }).await
    }
}
