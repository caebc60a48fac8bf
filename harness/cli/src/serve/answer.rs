//! HTTP responses and their headers.

use std::path::Path;

use http_body_util::{Either, Full};
use hyper::body::Bytes;
use hyper::header::{self, HeaderName, HeaderValue};
use hyper::{Response, StatusCode};

use super::body::FileBody;

pub(super) type Answer = Response<Either<Full<Bytes>, FileBody>>;

/// The Content-Security-Policy: pages load nothing from other origins.
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; img-src data:; \
    connect-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

const HEADERS: [(HeaderName, &str); 4] = [
    (header::CONTENT_SECURITY_POLICY, POLICY),
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (header::REFERRER_POLICY, "no-referrer"),
    (header::CACHE_CONTROL, "no-store"),
];

/// Builds a response with the content type `kind` and the security headers.
pub(super) fn with(status: StatusCode, kind: &'static str, body: Either<Full<Bytes>, FileBody>) -> Answer {
    let mut answer = Response::new(body);
    *answer.status_mut() = status;
    let headers = answer.headers_mut();
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(kind));
    for (name, value) in HEADERS {
        headers.insert(name, HeaderValue::from_static(value));
    }
    answer
}

pub(super) fn page(text: String) -> Answer {
    with(StatusCode::OK, "text/html; charset=utf-8", Either::Left(Full::new(text.into())))
}

/// A plain-text response.
pub(super) fn plain(status: StatusCode, text: &'static str) -> Answer {
    with(status, "text/plain; charset=utf-8", Either::Left(Full::new(Bytes::from_static(text.as_bytes()))))
}

pub(super) fn not_found() -> Answer {
    plain(StatusCode::NOT_FOUND, "not found in the store\n")
}

/// Chooses how to serve a file by its path in the store. Only squall's own pages are served as HTML. Other markup
/// is served as text, and binary files as downloads.
pub(super) fn kind_of(path: &Path) -> (&'static str, bool) {
    let parts: Vec<_> = path.iter().map(|part| part.to_string_lossy()).collect();
    let name = parts.last().map_or("", |name| name);
    // The target wrote the files under a run's `nodes`. Skip the campaign's name and time when looking for it.
    let of_a_target = parts.iter().skip(2).any(|part| part == "nodes");
    match name {
        "report.html" | "messages.html" | "index.html" if !of_a_target => ("text/html; charset=utf-8", false),
        _ => match name.rsplit_once('.').map_or("", |(_, end)| end) {
            "json" => ("application/json", false),
            "yaml" | "log" | "txt" | "html" | "xml" | "svg" | "" => ("text/plain; charset=utf-8", false),
            _ => ("application/octet-stream", true),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_pages_of_squall_are_pages() {
        let is_page = |path: &str| kind_of(Path::new(path)).0.starts_with("text/html");
        assert!(is_page("c/20260101T000000Z/index.html") && is_page("c/20260101T000000Z/run/report.html"));
        assert!(is_page("nodes/20260101T000000Z/index.html"), "a campaign may be called so");
        for page in ["nodes/n1/data/index.html", "nodes/n1/report.html", "other.html"] {
            assert_eq!(kind_of(Path::new("c/t/run").join(page).as_path()).0, "text/plain; charset=utf-8");
        }
    }
}
