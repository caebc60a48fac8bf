//! `squall serve`: binds the address, prints the URL and serves requests until interrupted.

use std::sync::Arc;

use anyhow::Context as _;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::TcpListener;

use super::routes::{Site, answer};
use crate::args::ServeArgs;
use crate::output::{print, say};
use crate::run::Endings;
use crate::{Exit, Refused};

/// The timeout for reading request headers.
const HEADER_LIMIT: std::time::Duration = std::time::Duration::from_secs(30);

/// Serves the store until it is interrupted.
pub(crate) fn serve(args: &ServeArgs) -> anyhow::Result<Exit> {
    let address = args.listen;
    if !address.ip().is_loopback() {
        let text =
            format!("{address} is not a loopback address: the store can only be served to this machine");
        return Err(Refused(text).into());
    }
    let root = std::fs::canonicalize(&args.store)
        .map_err(|e| Refused(format!("cannot open the store {}: {e}", args.store.display())))?;
    if !root.is_dir() {
        return Err(
            Refused(format!("cannot open the store {}: not a directory", args.store.display())).into()
        );
    }
    let site = Arc::new(Site::new(root));
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    let served = runtime.block_on(async {
        let listener = TcpListener::bind(address)
            .await
            .map_err(|e| Refused(format!("cannot listen on {address}: {e}")))?;
        let bound = listener.local_addr().context("cannot read the listening address")?;
        print(&format!("http://{bound}/\n"))?;
        say("serving the store; press Ctrl-C to stop");
        let mut endings = Endings::watch()?;
        tokio::select! {
            () = accept(listener, site) => {}
            () = endings.next() => {}
        }
        Ok(Exit::Valid)
    });
    // Exit without waiting for blocking tasks, such as a slow file read.
    runtime.shutdown_background();
    served
}

async fn accept(listener: TcpListener, site: Arc<Site>) {
    loop {
        let stream = match listener.accept().await {
            Ok((stream, _)) => stream,
            Err(e) => {
                say(&format!("a connection was lost: {e}"));
                // Probably out of file descriptors. Back off to avoid a busy loop.
                tokio::time::sleep(std::time::Duration::from_millis(100)).await;
                continue;
            }
        };
        let site = site.clone();
        tokio::spawn(async move {
            let service = service_fn(move |request| answer(site.clone(), request));
            let mut http = http1::Builder::new();
            http.timer(TokioTimer::new()).header_read_timeout(HEADER_LIMIT);
            // Browsers often disconnect early; that is not worth reporting.
            let _ = http.serve_connection(TokioIo::new(stream), service).await;
        });
    }
}
