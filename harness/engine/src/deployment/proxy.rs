//! The proxy through which a run's connections pass if it has faults on requests.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use squall_cluster::Endpoint;
use squall_cluster::connections::{Diversion, Halves};
use squall_cluster::network::NameCommand;
use squall_facts::UNTESTED;
use squall_facts::notes::{plain, warning};
use squall_history::Note;
use squall_requests::{Board, Dial, Ends, Opaque, Surroundings, Survey, relay};
use tokio::task::JoinSet;

use crate::described::role_of;
use crate::{Deployment, Error};

#[derive(Debug, Default)]
pub(crate) struct Proxy {
    board: OnceLock<Arc<Board>>,
    /// The lookups of names while the cluster started.
    early_lookups: OnceLock<BTreeSet<(usize, usize)>>,
    warnings: Mutex<BTreeSet<String>>,
    /// Why it has stopped accepting connections.
    broken: OnceLock<String>,
}

impl Deployment {
    /// The rules for requests.
    #[doc(hidden)]
    pub fn requests(&self) -> Result<&Board, Error> {
        let why = "this run was started without the proxy; name the fault under `faults` or `schedule`";
        self.proxy.board.get().map(|it| &**it).ok_or_else(|| Error::Config(why.into()))
    }

    /// Says why a fault could not look into some connections, and warns of that once.
    #[doc(hidden)]
    pub fn warn_of_opaque(&self, ends: Ends, why: Opaque) -> String {
        let text = self.undecoded(ends, why);
        if self.proxy.warnings.lock().unwrap_or_else(PoisonError::into_inner).insert(text.clone()) {
            self.recorder.tell(warning(None, format!("{UNTESTED}{text}")));
        }
        text
    }

    fn undecoded(&self, ends: Ends, why: Opaque) -> String {
        format!("requests on the connections {} that {why}", self.between(ends))
    }

    /// A job's host is no part of the cluster, so no fault looks into its connections.
    fn is_of_job(&self, Ends { from, to, .. }: Ends) -> bool {
        from.unwrap_or(0).max(to) >= self.nodes.len()
    }

    fn between(&self, Ends { from, to, port }: Ends) -> String {
        let name = |node: usize| match role_of(&*self.target, node) {
            Some(role) => role.name.clone(),
            None if node < self.nodes.len() => self.name(node),
            None => self.job_hosts[node - self.nodes.len()].name().to_owned(),
        };
        format!("from {} to {}:{port}", from.map_or_else(|| "clients".to_owned(), name), name(to))
    }

    /// Like [`Deployment::check_proxy`], after the run. A server that wants a client's certificate only after the handshake gets none
    /// from the proxy.
    pub(crate) fn review_proxy(&self) -> Result<(), Error> {
        self.check_proxy()?;
        let Some(ends) = self.proxy.board.get().and_then(|board| board.unasked_caller()) else {
            return Ok(());
        };
        Err(Error::Config(format!(
            "no handshake {} has asked for the certificate of `client_tls`, and squall cannot present it later; remove `client_tls` \
             if this server does not need it, or else `tls` from the server's role",
            self.between(ends)
        )))
    }

    /// An error if the proxy has broken a connection by itself. The system cannot be blamed for what follows.
    fn check_proxy(&self) -> Result<(), Error> {
        if let Some((ends, why)) = self.proxy.board.get().and_then(|board| board.trouble()) {
            return Err(Error::Config(format!("cannot see through TLS {}: {why}", self.between(ends))));
        }
        self.proxy.broken.get().map_or(Ok(()), |why| Err(Error::Broken(why.clone())))
    }
}

/// Relays all connections between hosts until `tasks` end.
pub(crate) async fn start(deployment: &Arc<Deployment>, tasks: &mut JoinSet<()>) -> Result<(), Error> {
    let diversion =
        deployment.links()?.connections()?.divert(deployment.workers, deployment.net.clone()).await?;
    tasks.spawn(accept(
        diversion,
        deployment.proxy.board.get_or_init(Arc::default).clone(),
        deployment.clone(),
    ));
    Ok(())
}

async fn accept(diversion: Box<dyn Diversion>, board: Arc<Board>, deployment: Arc<Deployment>) {
    let mut connections = JoinSet::new();
    loop {
        match diversion.next().await {
            Ok(halves) => _ = connections.spawn(serve(halves, board.clone(), deployment.clone())),
            Err(e) if e.kind() == std::io::ErrorKind::ConnectionAborted => {}
            Err(e) => {
                let why = format!(
                    "the proxy for requests cannot accept a connection: {e}; it needs two descriptors for each"
                );
                return deployment.stop.stop(deployment.proxy.broken.get_or_init(|| why));
            }
        }
        while connections.try_join_next().is_some() {}
    }
}

async fn serve(
    Halves { from, to: (to, address), client, server, unacknowledged }: Halves,
    board: Arc<Board>,
    deployment: Arc<Deployment>,
) {
    let Ok(server) = server.await else { return drop(client.set_zero_linger()) };
    let from = if let Endpoint::Node(node) = from { Some(node) } else { None };
    let ends = Ends { from, to, port: address.port() };
    let described = deployment.target.described().filter(|_| !deployment.is_of_job(ends));
    let keys =
        |node| described.zip(node).map(|(it, node)| it.tls(node, &deployment.layout)).unwrap_or_default();
    let ([of_client, _], [_, of_server]) = (keys(from), keys(Some(to)));
    let (net, slot) = (deployment.net.clone(), deployment.workers);
    let dial: Dial = Box::new(move || {
        let net = net.clone();
        Box::pin(async move { net.connect(slot, address).await })
    });
    relay(client, server, Surroundings { board, ends, keys: [of_client, of_server], dial, unacknowledged })
        .await;
    if let Err(e) = deployment.check_proxy() {
        deployment.stop.stop(&e.to_string());
    }
}

fn take_lookups(deployment: &Deployment) -> Result<BTreeSet<(usize, usize)>, Error> {
    Ok(deployment.links()?.connections()?.names(NameCommand::TakeLookups)?.lookups)
}

/// Forgets the requests so far, which no fault could meet.
pub(crate) fn begin_survey(deployment: &Deployment) -> Result<(), Error> {
    if let Some(board) = deployment.proxy.board.get() {
        board.take_seen();
        deployment.proxy.early_lookups.set(take_lookups(deployment)?).ok();
    }
    Ok(())
}

/// Ends the faults on requests, and records what the nodes have asked of each other.
pub(crate) fn heal(deployment: &Deployment) -> Result<(), Error> {
    let Some(board) = deployment.proxy.board.get() else { return Ok(()) };
    board.heal();
    let (late, early) =
        (take_lookups(deployment)?, deployment.proxy.early_lookups.get_or_init(BTreeSet::new));
    let lookups = late.union(early).map(|lookup| (lookup.0, lookup.1, late.contains(lookup))).collect();
    let role = |node| role_of(&*deployment.target, node).map(|role| role.name.clone());
    let (undecoded, opaque) = board
        .opaque()
        .into_iter()
        .filter(|(ends, _)| {
            !deployment.is_of_job(*ends) && ends.from.is_some_and(|it| role(it) != role(ends.to))
        })
        .map(|(ends, why)| (deployment.undecoded(ends, why), ends))
        .unzip();
    let mut requests = board.take_seen();
    requests.retain(|it| !deployment.is_of_job(it.ends));
    let survey = Survey { requests, lookups, undecoded, opaque };
    let text = format!("{} requests were decoded", survey.requests.iter().map(|it| it.count).sum::<u64>());
    let data = serde_json::from_value(serde_json::json!(survey)).unwrap_or_default();
    deployment.recorder.tell(Note { data, ..plain(Survey::NOTE, None, text) });
    Ok(())
}
