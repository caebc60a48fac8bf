//! Pulls from a registry, by the OCI distribution specification.

mod auth;
mod download;
mod http;
mod login;
mod tls;

use std::cell::{OnceCell, RefCell};
use std::io::Read;
use std::time::Duration;

use serde::Deserialize;

use crate::error::{Context, Error, Result, bail};
use crate::manifest::{Blob, Blobs, Manifest};
use crate::reference::{DOCKER_HUB, Reference, Version};
use crate::{Progress, limits};
use download::Download;
use http::{Http, Response};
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
        };
        let manifest = match &reference.version {
            Version::Digest(digest) => Manifest::read(&repository, &Blob::of(digest.clone(), None))?,
            Version::Tag(tag) => Manifest::parse(
                &limits::read_document(repository.manifest(tag)?).context(|| "its manifest")?,
            )?,
        };
        Ok((repository, manifest))
    }

    fn manifest(&self, version: &str) -> Result<impl Read + use<>> {
        Ok(self
            .get(&format!("manifests/{version}"), &[("Accept", MANIFEST_TYPES)])?
            .into_body()
            .into_reader())
    }

    /// Returns only a successful response. Logs in when asked to, which happens again when a token expires.
    fn get(&self, path: &str, headers: &[(&str, &str)]) -> Result<Response> {
        let url = format!("{}/v2/{}/{path}", self.origin, self.reference.repository);
        let (mut pauses, mut logged_in) = (PAUSES.iter(), false);
        loop {
            let answer = self.http.get(&url, headers, self.authorization.borrow().as_deref())?;
            let status = answer.response.status();
            if status.is_success() {
                return Ok(answer.response);
            }
            // A host that the registry redirected to must not be able to ask for the login.
            if status == 401 && !answer.from_elsewhere && !logged_in {
                logged_in = true;
                let authorization = auth::answer(self, &answer.response)?;
                self.authorization.replace(authorization);
            } else if status.is_server_error()
                && let Some(pause) = pauses.next()
            {
                std::thread::sleep(*pause);
            } else {
                return Err(self.refusal(answer.response));
            }
        }
    }

    fn login(&self) -> &Login {
        self.login.get_or_init(|| Login::find(self.reference))
    }

    fn refusal(&self, response: Response) -> Error {
        let (registry, status) = (&self.reference.registry, response.status());
        let advice = match status.as_u16() {
            401 | 403 => {
                format!("; {}, so check the name or run `docker login {registry}`", self.login().describe())
            }
            404 => "; check the name and the tag".to_owned(),
            429 => format!("; wait, or run `docker login {registry}` for a higher limit"),
            _ => String::new(),
        };
        let reason = self.reason(response).map(|reason| format!(" ({reason:?})")).unwrap_or_default();
        Error(format!("{registry} answered {status}{reason}{advice}"))
    }

    /// The server's own explanation, unless it repeats a secret.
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
        let message = serde_json::from_slice::<Body>(&body).ok()?.errors.into_iter().next()?.message;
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
        Ok(Box::new(Download::start(self, format!("blobs/{digest}"), blob.size)?))
    }

    fn open_manifest(&self, blob: &Blob) -> Result<Box<dyn Read + '_>> {
        let Some(digest) = &blob.digest else { bail!("{} has no digest", blob.path) };
        Ok(Box::new(self.manifest(digest.as_str())?))
    }
}
