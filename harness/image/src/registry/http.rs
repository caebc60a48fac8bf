//! HTTP for registries. It follows redirects itself, to decide where a login may go.

use std::io::ErrorKind;
use std::net::IpAddr;
use std::time::Duration;

use ureq::http::Uri;
use ureq::{Agent, Body};

use super::tls;
use crate::error::{Error, Result, bail};

pub(super) type Response = ureq::http::Response<Body>;

const MAX_REDIRECTS: usize = 10;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a server may be silent. A whole download may take any time.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(60);

pub(super) struct Http {
    agent: Agent,
    registry: String,
    on_loopback: bool,
}

pub(super) struct Answer {
    pub response: Response,
    /// Whether a redirect led to another scheme, host or port.
    pub from_elsewhere: bool,
}

/// Why a request got no answer.
pub(super) enum Failure {
    /// The server was reached, but the connection ended or fell silent.
    Dropped(Error),
    Lasting(Error),
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Failure::Lasting(error)
    }
}

/// A client for the server at `url`, with the proxy and the certificates that a registry there would get. It follows no
/// redirects, and gives up if the server is silent for so long.
pub fn agent(url: &str, silence: Duration) -> Result<Agent> {
    let uri = url.parse::<Uri>().unwrap_or_default();
    configured(host(&uri), is_loopback(&uri), [silence; 2])
}

fn configured(host: &str, on_loopback: bool, [connect, silence]: [Duration; 2]) -> Result<Agent> {
    let config = Agent::config_builder()
        .tls_config(tls::config(host)?)
        .proxy(ureq::Proxy::try_from_env().filter(|_| !on_loopback))
        .user_agent(concat!("squall/", env!("CARGO_PKG_VERSION")))
        .http_status_as_error(false)
        .max_redirects(0)
        .timeout_resolve(Some(connect))
        .timeout_connect(Some(connect))
        .timeout_per_read(Some(silence))
        .timeout_per_write(Some(silence));
    Ok(config.build().into())
}

impl Http {
    pub fn new(registry: &str) -> Result<Self> {
        let on_loopback = registry.parse().is_ok_and(|uri| is_loopback(&uri));
        Ok(Http {
            agent: configured(registry, on_loopback, [CONNECT_TIMEOUT, SILENCE_TIMEOUT])?,
            registry: registry.to_owned(),
            on_loopback,
        })
    }

    /// HTTPS, unless the host is on loopback and does not speak TLS at all.
    pub fn origin(&self, host: &str) -> String {
        let speaks_tls = || match self.agent.get(format!("https://{host}/v2/")).call() {
            Ok(_) => true,
            Err(error) => {
                tls_error(&error).is_some_and(|error| !matches!(error, rustls::Error::InvalidMessage(_)))
            }
        };
        format!("{}://{host}", if !self.on_loopback || speaks_tls() { "https" } else { "http" })
    }

    /// `authorization` is sent only to the scheme, host and port of `url`.
    pub fn get(
        &self,
        url: &str,
        headers: &[(&str, &str)],
        authorization: Option<&str>,
    ) -> Result<Answer, Failure> {
        let first = self.permit(url)?;
        let mut uri = first.clone();
        for _ in 0..=MAX_REDIRECTS {
            let from_elsewhere = (uri.scheme(), uri.authority()) != (first.scheme(), first.authority());
            let login = authorization.filter(|_| !from_elsewhere).map(|value| ("Authorization", value));
            let mut request = self.agent.get(&uri);
            for &(name, value) in headers.iter().chain(&login) {
                request = request.header(name, value);
            }
            let response = request.call().map_err(|error| self.unreachable(&uri, &error))?;
            let location = response.headers().get("Location").and_then(|location| location.to_str().ok());
            match location.filter(|_| response.status().is_redirection()) {
                Some(location) => uri = self.permit(&join(&uri, location))?,
                None => return Ok(Answer { response, from_elsewhere }),
            }
        }
        Err(Error(format!("{} redirects more than {MAX_REDIRECTS} times", host(&first))).into())
    }

    /// Follows no redirect, because the form holds a secret.
    pub fn post(&self, url: &str, form: &[(&str, &str)]) -> Result<Answer, Failure> {
        let uri = self.permit(url)?;
        let sent = self.agent.post(&uri).send_form(form.iter().copied());
        Ok(Answer { response: sent.map_err(|error| self.unreachable(&uri, &error))?, from_elsewhere: false })
    }

    /// Errors show only the host of a URL: the rest may be a signature that grants access.
    fn permit(&self, url: &str) -> Result<Uri> {
        let Ok(uri) = url.parse::<Uri>() else { bail!("{} named an invalid URL", self.registry) };
        match uri.scheme_str() {
            Some("https") => Ok(uri),
            Some("http") if self.on_loopback && is_loopback(&uri) => Ok(uri),
            _ => bail!(
                "{} refers to {} without HTTPS, which is allowed only on loopback",
                self.registry,
                host(&uri)
            ),
        }
    }

    fn unreachable(&self, uri: &Uri, error: &ureq::Error) -> Failure {
        let advice = match tls_error(error) {
            Some(rustls::Error::InvalidCertificate(_)) => format!(
                "; its certificate must be signed by a separate CA whose certificate is in SSL_CERT_FILE or in \
                 ~/.config/containers/certs.d/{}/ca.crt",
                self.registry
            ),
            _ => "; without a registry, name a file from `docker save` in SQUALL_IMAGES".to_owned(),
        };
        let told = Error(format!("cannot reach {}: {error}{advice}", host(uri)));
        if is_dropped(error) { Failure::Dropped(told) } else { Failure::Lasting(told) }
    }
}

fn is_dropped(error: &ureq::Error) -> bool {
    use ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, UnexpectedEof};
    match error {
        ureq::Error::Io(error) => {
            [UnexpectedEof, ConnectionReset, ConnectionAborted, BrokenPipe].contains(&error.kind())
        }
        ureq::Error::Timeout(reason) => !matches!(reason, ureq::Timeout::Resolve | ureq::Timeout::Connect),
        _ => false,
    }
}

fn tls_error(error: &ureq::Error) -> Option<&rustls::Error> {
    match error {
        ureq::Error::Rustls(error) => Some(error),
        ureq::Error::Io(error) => error.get_ref()?.downcast_ref(),
        _ => None,
    }
}

fn is_loopback(uri: &Uri) -> bool {
    let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

/// The host and port, without a user or password.
fn host(uri: &Uri) -> &str {
    uri.authority().and_then(|authority| authority.as_str().rsplit('@').next()).unwrap_or_default()
}

/// Makes the target of a redirect absolute.
fn join(base: &Uri, location: &str) -> String {
    let scheme = base.scheme_str().unwrap_or_default();
    if location.starts_with("//") {
        format!("{scheme}:{location}")
    } else if location.starts_with('/') {
        format!("{scheme}://{}{location}", host(base))
    } else if location.split(['/', '?']).next().is_some_and(|first| first.ends_with(':')) {
        location.to_owned()
    } else {
        let folder = base.path().rsplit_once('/').map_or("", |(folder, _)| folder);
        format!("{scheme}://{}{folder}/{location}", host(base))
    }
}
