//! A fault of this binary: idle connections to the toy. Its `variations` let a hunt draw it.

use std::collections::BTreeSet;

use async_trait::async_trait;
use serde_json::{Map, Value as Json, json};
use squall::cluster::Capability;
use squall::engine::protocol::{Evidence, Fault, Injected, Target};
use squall::engine::seed::Rng;
use squall::engine::vary::FaultVariations;
use squall::engine::{Error, Injection};
use tokio::net::TcpStream;

use crate::target::PORT;

/// Opens up to `most` connections to the server, and sends nothing on them.
#[derive(Debug)]
pub struct Flood {
    most: u64,
}

impl Flood {
    /// Builds the fault from its options in a campaign, such as `{most: 50}`.
    pub fn new(options: &Json) -> Result<Flood, Error> {
        let given =
            options.as_object().filter(|map| map.len() == 1).and_then(|map| map.get("most")?.as_u64());
        match (options, given) {
            (Json::Null, _) => Ok(Flood { most: 5 }),
            (_, Some(most @ 1..=500)) => Ok(Flood { most }),
            _ => Err(Error::Config(format!("options of `flood`: most, from 1 to 500; not {options}"))),
        }
    }
}

#[async_trait]
impl Fault for Flood {
    fn name(&self) -> &str {
        "flood"
    }

    fn needs(&self) -> BTreeSet<Capability> {
        BTreeSet::new()
    }

    fn fits(&self, target: &dyn Target) -> Result<(), Error> {
        match target.name() {
            "toy" => Ok(()),
            other => {
                Err(Error::Config(format!("`flood` knows only the port of `toy`, not that of `{other}`")))
            }
        }
    }

    /// A correct server survives this fault, so a hunt may draw it: half as often as `kill`, with few or many connections.
    fn variations(&self) -> FaultVariations {
        FaultVariations::new(8, [json!({ "most": 50 })])
    }

    fn plan(&self, rng: &mut Rng, _nodes: usize) -> Map<String, Json> {
        Map::from_iter([("connections".to_owned(), (1 + rng.below(self.most)).into())])
    }

    async fn begin(&self, plan: &Map<String, Json>, on: &Injection) -> Result<Box<dyn Injected>, Error> {
        let wanted = plan.get("connections").and_then(Json::as_u64);
        let wanted =
            wanted.ok_or_else(|| Error::Config("`connections` of `flood` must be a whole number".into()))?;
        let (via, mut open) = (on.deployment.via(), Vec::new());
        for _ in 0..wanted {
            // Another fault may have paused the server, whose queue of connections then fills up.
            let opening = via.net.connect(via.slot, via.layout.socket(0, PORT));
            let Ok(Ok(connection)) = tokio::time::timeout(on.lasts, opening).await else { break };
            open.push(connection);
        }
        Ok(Box::new(Open(open)))
    }
}

struct Open(Vec<TcpStream>);

#[async_trait]
impl Injected for Open {
    fn nodes(&self) -> Vec<usize> {
        vec![0]
    }

    fn description(&self) -> String {
        format!("opened {} idle connections", self.0.len())
    }

    async fn end(self: Box<Self>, _on: &Injection) -> Result<Evidence, Error> {
        let description = format!("{} connections were accepted, and are closed again", self.0.len());
        Ok(Evidence { effective: !self.0.is_empty(), description, ..Evidence::default() })
    }
}
