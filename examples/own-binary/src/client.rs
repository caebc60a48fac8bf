//! A custom client: gRPC over one connection, without automatic reconnects.

use async_trait::async_trait;
use hyper_util::rt::TokioIo;
use squall::engine::protocol::{Client, Via};
use squall::engine::{Completion, Error, Operation};
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Request, Status};
use tonic_prost::ProstCodec;

use crate::wire::{Answer, Ask, RAISE, READ};

pub struct Connection {
    grpc: Grpc<Channel>,
    broken: bool,
}

/// Connects from the process's address in the client network. Tonic would dial from outside the cluster, so it
/// gets a socket that is already open. There is no second socket, so an attempt to reconnect fails.
pub async fn open(via: Via<'_>, to: std::net::SocketAddr) -> Result<Connection, Error> {
    let told = |e: &dyn std::fmt::Display| Error::Target(format!("{to}: {e}"));
    let stream = via.net.connect(via.slot, to).await.map_err(|e| told(&e))?;
    let mut only = Some(TokioIo::new(stream));
    let connector = tower::service_fn(move |_| {
        let gone = std::io::Error::other("the connection is gone");
        std::future::ready(only.take().ok_or(gone))
    });
    let endpoint = Endpoint::from_static("http://toy");
    let channel = endpoint.connect_with_connector(connector).await.map_err(|e| told(&e))?;
    Ok(Connection { grpc: Grpc::new(channel), broken: false })
}

impl Connection {
    async fn call(&mut self, path: &'static str, ask: Ask) -> Result<Answer, Status> {
        let ready = self.grpc.ready().await;
        ready.map_err(|e| Status::unavailable(e.to_string()))?;
        let path = PathAndQuery::from_static(path);
        self.grpc.unary(Request::new(ask), path, ProstCodec::default()).await.map(|r| r.into_inner())
    }
}

#[async_trait]
impl Client for Connection {
    async fn invoke(&mut self, op: &Operation) -> Completion {
        let path = if &*op.f == "raise" { RAISE } else { READ };
        let number = op.value.as_int().unwrap_or_default();
        // The client stays unusable if the call is cancelled before its answer arrives.
        self.broken = true;
        match self.call(path, Ask { key: op.key.to_string(), number }).await {
            Ok(answer) => {
                self.broken = false;
                Completion::ok(if path == READ { answer.highest } else { number })
            }
            // According to gRPC's status codes the server does not know the method, so it did nothing.
            Err(e) if e.code() == Code::Unimplemented => Completion::fail("unimplemented", e.message()),
            // Any layer may return the other codes, before or after the operation took effect.
            Err(e) => Completion::unclear(op, "status", format!("{:?}: {}", e.code(), e.message())),
        }
    }

    fn is_usable(&self) -> bool {
        !self.broken
    }
}
