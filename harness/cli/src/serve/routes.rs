//! Routes HTTP requests.

use std::convert::Infallible;
use std::path::PathBuf;
use std::sync::Arc;

use http_body_util::Either;
use hyper::body::Incoming;
use hyper::header::{self, HeaderValue};
use hyper::{Method, Request, StatusCode};

use super::answer::{Answer, kind_of, not_found, page, plain, with};
use super::body::FileBody;
use super::brief::Briefs;
use super::{pages, paths};

/// State shared by all requests.
pub(super) struct Site {
    /// The store's canonical path.
    pub root: PathBuf,
    pub briefs: Briefs,
}

impl Site {
    pub(super) fn new(root: PathBuf) -> Self {
        Site { root, briefs: Briefs::default() }
    }
}

/// Handles a request. Hyper omits the body for HEAD.
pub(super) async fn answer(site: Arc<Site>, request: Request<Incoming>) -> Result<Answer, Infallible> {
    if !matches!(*request.method(), Method::GET | Method::HEAD) {
        return Ok(plain(StatusCode::METHOD_NOT_ALLOWED, "method not allowed: the store is read-only\n"));
    }
    let host = request.headers().get(header::HOST).and_then(|h| h.to_str().ok()).unwrap_or_default();
    if !paths::is_loopback(host) {
        return Ok(plain(StatusCode::FORBIDDEN, "this store is only served to localhost\n"));
    }
    let Some(path) = paths::decode(request.uri().path()) else {
        return Ok(plain(StatusCode::BAD_REQUEST, "invalid path\n"));
    };
    let path = path.trim_start_matches('/').to_owned();
    if let Some(file) = path.strip_prefix("files/") {
        return Ok(send(&site, file).await);
    }
    let query = request.uri().query().unwrap_or_default().to_owned();
    let render = tokio::task::spawn_blocking(move || render(&site, &path, &query)).await;
    Ok(match render {
        Ok(Some(text)) => page(text),
        Ok(None) => not_found(),
        Err(_) => {
            plain(StatusCode::INTERNAL_SERVER_ERROR, "cannot render this page: this is a bug in squall\n")
        }
    })
}

/// Renders the page at `path`, or returns `None` if there is none.
fn render(site: &Site, path: &str, query: &str) -> Option<String> {
    let value = |name| paths::value(query, name);
    let (head, rest) = path.split_once('/').unwrap_or((path, ""));
    match (head, rest.trim_end_matches('/')) {
        ("", "") => Some(pages::list(site, value("q").unwrap_or_default().trim(), value("page").as_deref())),
        ("compare", "") => pages::compare(site, &value("a")?, &value("b")?),
        ("night", night) => pages::night(site, night),
        ("run", run) => pages::run(site, run, value("part").as_deref() == Some("now")),
        _ => None,
    }
}

/// Serves a file from the store.
async fn send(site: &Site, relative: &str) -> Answer {
    let Some(path) = paths::within(&site.root, relative) else { return not_found() };
    // Check the file type first, because opening a named pipe blocks until it has a writer.
    if !tokio::fs::metadata(&path).await.is_ok_and(|meta| meta.is_file()) {
        return not_found();
    }
    let Ok(file) = tokio::fs::File::open(&path).await else { return not_found() };
    let length = match file.metadata().await {
        Ok(meta) if meta.is_file() => meta.len(),
        _ => return not_found(),
    };
    let (kind, download) = kind_of(path.strip_prefix(&site.root).unwrap_or(&path));
    let mut answer = with(StatusCode::OK, kind, Either::Right(FileBody::new(file, length)));
    if download {
        answer.headers_mut().insert(header::CONTENT_DISPOSITION, HeaderValue::from_static("attachment"));
    }
    answer
}
