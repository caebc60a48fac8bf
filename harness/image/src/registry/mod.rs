//! Pulls from a registry, by the OCI distribution specification.

mod auth;
mod download;
mod http;
mod login;
mod patience;
mod tls;

use std::cell::{OnceCell, RefCell};
use std::collections::BTreeSet;
use std::io::Read;
use std::time::Duration;

use serde::Deserialize;

use crate::error::{Context, Error, Result, bail};
use crate::manifest::{Blob, Blobs, Manifest};
use crate::reference::{DOCKER_HUB, Reference, Version};
use crate::{Progress, limits};
use download::Download;
pub use http::agent;
use http::{Answer, Failure, Http, Response};
use login::Login;

const MANIFEST_TYPES: &str = "application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json, \
    application/vnd.docker.distribution.manifest.list.v2+json, application/vnd.docker.distribution.manifest.v2+json";

/// The pauses before a request or a download is tried again.
const PAUSES: [Duration; 3] = [Duration::from_millis(200), Duration::from_secs(1), Duration::from_secs(3)];

/// One repository in a registry.
pub(crate) struct Repository<'a> {
    reference: &'a Reference,
    progress: Progress<'a>,
    http: Http,
    /// The scheme and the host.
    origin: String,
    /// Looked up only when the registry asks, because a credential helper may prompt the user.
    login: OnceCell<Login>,
    authorization: RefCell<Option<String>>,
    /// The `Warning` headers that were shown.
    warnings: RefCell<BTreeSet<String>>,
}

impl<'a> Repository<'a> {
    /// Also returns the manifest or index that the reference names.
    pub fn connect(reference: &'a Reference, progress: Progress<'a>) -> Result<(Self, Manifest)> {
        let host =
            if reference.registry == DOCKER_HUB { "registry-1.docker.io" } else { &reference.registry };
        let http = Http::new(&reference.registry)?;
        let origin = http.origin(host);
        let repository = Repository {
            reference,
            progress,
            http,
            origin,
            login: OnceCell::new(),
            authorization: RefCell::default(),
            warnings: RefCell::default(),
        };
        let manifest = match &reference.version {
            Version::Digest(digest) => Manifest::read(&repository, &Blob::of(digest.clone(), None))?,
            Version::Tag(tag) => Manifest::parse(
                &limits::read_document(repository.manifest(tag)?).context(|| "its manifest")?,
            )?,
        };
        Ok((repository, manifest))
    }

    fn manifest(&self, version: &str) -> Result<Download<'_>> {
        Download::start(self, format!("manifests/{version}"), &[("Accept", MANIFEST_TYPES)], None)
    }

    fn patiently(&self, request: impl Fn() -> Result<Answer, Failure>) -> Result<Answer> {
        patience::patiently(&self.reference.registry, self.progress, request)
    }

    /// Returns only a successful response. Logs in when asked to, which happens again when a token expires.
    fn get(&self, path: &str, headers: &[(&str, &str)]) -> Result<Response> {
        let url = format!("{}/v2/{}/{path}", self.origin, self.reference.repository);
        let ask = || self.patiently(|| self.http.get(&url, headers, self.authorization.borrow().as_deref()));
        let mut answer = ask()?;
        // A host that the registry redirected to must not be able to ask for the login.
        if answer.response.status() == 401 && !answer.from_elsewhere {
            self.authorization.replace(auth::answer(self, &answer.response)?);
            answer = ask()?;
        }
        self.show_warnings(&answer.response);
        if answer.response.status().is_success() { Ok(answer.response) } else { Err(self.refusal(answer)) }
    }

    /// Registries announce deprecations as `Warning: 299 - "text"`.
    fn show_warnings(&self, response: &Response) {
        let headers = response.headers().get_all("Warning");
        for text in headers.iter().filter_map(|value| value.to_str().ok()?.strip_prefix("299 - ")) {
            if let Some(text) = self.showable(text.trim_matches('"'))
                && self.warnings.borrow_mut().insert(text.clone())
            {
                (self.progress)(&format!("{} warns: {text:?}", self.reference.registry));
            }
        }
    }

    fn login(&self) -> &Login {
        self.login.get_or_init(|| Login::find(self.reference))
    }

    fn refusal(&self, Answer { response, from_elsewhere }: Answer) -> Error {
        let (registry, status) = (&self.reference.registry, response.status());
        let advice = match status.as_u16() {
            401 | 403 if from_elsewhere => {
                " from the host that it redirects to, which gets no login; check that a proxy or firewall allows that host"
                    .to_owned()
            }
            401 | 403 => {
                format!("; {}, so check the name or run `docker login {registry}`", self.login().describe())
            }
            404 => "; check the name and the tag".to_owned(),
            429 => {
                let asked = patience::retry_after(&response).map(|pause| format!(" {} s", pause.as_secs()));
                format!("; wait{}, or run `docker login {registry}` for a higher limit", asked.unwrap_or_default())
            }
            _ => String::new(),
        };
        let reason = self.reason(response).map(|reason| format!(" ({reason:?})")).unwrap_or_default();
        Error(format!("{registry} answered {status}{reason}{advice}"))
    }

    /// The server's own explanation.
    fn reason(&self, response: Response) -> Option<String> {
        #[derive(Deserialize)]
        struct Body {
            errors: Vec<Item>,
        }
        #[derive(Deserialize)]
        struct Item {
            message: String,
        }
        let body = limits::read_document(response.into_body().into_reader()).ok()?;
        self.showable(&serde_json::from_slice::<Body>(&body).ok()?.errors.into_iter().next()?.message)
    }

    /// The beginning of a server's message, unless it repeats a secret.
    fn showable(&self, message: &str) -> Option<String> {
        let mut secrets = self.login.get().map(Login::secrets).unwrap_or_default();
        secrets.extend(
            self.authorization.borrow().iter().filter_map(|sent| Some(sent.split_once(' ')?.1.to_owned())),
        );
        (!secrets.iter().any(|secret| message.contains(secret))).then(|| message.chars().take(300).collect())
    }
}

impl Blobs for Repository<'_> {
    fn open(&self, blob: &Blob) -> Result<Box<dyn Read + '_>> {
        let Some(digest) = &blob.digest else { bail!("{} has no digest", blob.path) };
        Ok(Box::new(Download::start(self, format!("blobs/{digest}"), &[], blob.size)?))
    }

    fn open_manifest(&self, blob: &Blob) -> Result<Box<dyn Read + '_>> {
        let Some(digest) = &blob.digest else { bail!("{} has no digest", blob.path) };
        Ok(Box::new(self.manifest(digest.as_str())?))
    }
}
