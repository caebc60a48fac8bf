//! Faults that are laid down once, stand, and are taken off at the end.

use async_trait::async_trait;
use serde_json::{Map, Value as Json};
use squall_engine::protocol::{Evidence, Injected};
use squall_engine::{Error, Injection};

struct Held<F> {
    nodes: Vec<usize>,
    description: String,
    end: F,
}

/// A fault that is on. `end` is given the nodes that it harms, undoes it and says what it did.
pub(crate) fn held<F, E>(nodes: Vec<usize>, description: String, end: F) -> Box<dyn Injected>
where
    F: FnOnce(Vec<usize>, Injection) -> E + Send + Sync + 'static,
    E: Future<Output = Result<Evidence, Error>> + Send,
{
    Box::new(Held { nodes, description, end })
}

#[async_trait]
impl<F, E> Injected for Held<F>
where
    F: FnOnce(Vec<usize>, Injection) -> E + Send + Sync + 'static,
    E: Future<Output = Result<Evidence, Error>> + Send,
{
    fn nodes(&self) -> Vec<usize> {
        self.nodes.clone()
    }

    fn description(&self) -> String {
        self.description.clone()
    }

    async fn end(self: Box<Self>, on: &Injection) -> Result<Evidence, Error> {
        (self.end)(self.nodes, on.clone()).await
    }
}

/// Evidence whose description is also among its measurements, because results show only those, and numbers would not say what to do.
pub(crate) fn told(effective: bool, description: String, mut measured: Map<String, Json>) -> Evidence {
    measured.insert("outcome".into(), description.clone().into());
    Evidence { effective, description, measured }
}
