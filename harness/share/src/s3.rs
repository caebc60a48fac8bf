//! A place in an S3 bucket. It needs the permissions to put, get and list objects.

use std::time::{Duration, SystemTime};

use roxmltree::{Document, Node};
use ureq::Agent;
use ureq::http::{self, Uri};

use crate::archive::PACKED_MAX;
use crate::place::{Entry, Error, Files};
use crate::signature::{Credentials, Request, encoded};

/// How long a server may be silent. A whole transfer may take any time.
const SILENCE: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub(crate) struct Bucket {
    /// `s3://BUCKET`, for messages.
    name: String,
    scheme: String,
    host: String,
    /// The path of the bucket on that host, without a final slash.
    root: String,
    /// What each key begins with. It is empty, or ends with a slash.
    prefix: String,
    credentials: Credentials,
    agent: Agent,
}

struct Reply {
    body: Vec<u8>,
    /// The time by the server's clock, which also dates the objects.
    now: SystemTime,
}

impl Bucket {
    /// `location` is `BUCKET/PREFIX`. `variable` reads the environment.
    pub fn new(location: &str, variable: &dyn Fn(&str) -> Option<String>) -> Result<Bucket, Error> {
        let (bucket, prefix) = location.split_once('/').unwrap_or((location, ""));
        if bucket.is_empty()
            || encoded(bucket) != bucket
            || prefix.split('/').any(|it| it == "." || it == "..")
        {
            return Err(Error::lasting("this is no place in a bucket; write s3://BUCKET/PREFIX".into()));
        }
        // A secret that comes from a file often ends with a newline.
        let first = |names: &[&str]| {
            names.iter().filter_map(|it| Some(variable(it)?.trim().to_owned())).find(|it| !it.is_empty())
        };
        let name = format!("s3://{bucket}");
        let required = |variable: &str| {
            first(&[variable]).ok_or_else(|| {
                Error::lasting(format!(
                    "{name} needs {variable}, which is not set; for a profile or a role, run \
                     `eval \"$(aws configure export-credentials --format env)\"` first"
                ))
            })
        };
        let credentials = Credentials {
            id: required("AWS_ACCESS_KEY_ID")?,
            secret: required("AWS_SECRET_ACCESS_KEY")?,
            token: first(&["AWS_SESSION_TOKEN"]),
            region: first(&["AWS_REGION", "AWS_DEFAULT_REGION"]).unwrap_or_else(|| "us-east-1".into()),
        };
        let amazon = format!("s3.{}.amazonaws.com", credentials.region);
        let url = match first(&["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL"]) {
            Some(endpoint) => format!("{}/{bucket}", endpoint.trim_end_matches('/')),
            // Amazon's certificate does not cover names with further dots.
            None if bucket.contains('.') => format!("https://{amazon}/{bucket}"),
            None => format!("https://{bucket}.{amazon}"),
        };
        let parts = url.parse::<Uri>().ok().and_then(|uri| {
            let scheme = uri.scheme_str().filter(|it| matches!(*it, "http" | "https"))?;
            let host = uri.authority()?.as_str();
            (!host.contains('@')).then(|| [scheme, host, uri.path().trim_end_matches('/')].map(str::to_owned))
        });
        // The value is not shown, because it may have a password.
        let [scheme, host, root] = parts.ok_or_else(|| {
            Error::lasting("AWS_ENDPOINT_URL or AWS_REGION is malformed; write for example https://HOST:PORT and eu-west-1".into())
        })?;
        let agent =
            squall_image::internal::agent(&url, SILENCE).map_err(|e| Error::lasting(e.to_string()))?;
        let prefix = prefix.split('/').filter(|it| !it.is_empty()).map(|it| format!("{it}/")).collect();
        Ok(Bucket { name, scheme, host, root, prefix, credentials, agent })
    }

    fn path(&self, key: &str) -> String {
        format!("{}{key}", self.prefix)
            .split('/')
            .fold(self.root.clone(), |path, it| path + "/" + &encoded(it))
    }

    /// `None` if the key does not exist.
    fn request(&self, method: &str, path: &str, query: &str, body: &[u8]) -> Result<Option<Reply>, Error> {
        let Bucket { name, scheme, host, .. } = self;
        let mark = if query.is_empty() { "" } else { "?" };
        let mut request =
            http::Request::builder().method(method).uri(format!("{scheme}://{host}{path}{mark}{query}"));
        for (header, value) in
            self.credentials.sign(&Request { method, host, path, query, body }, SystemTime::now())
        {
            request = request.header(header, value);
        }
        let malformed = |_| {
            Error::lasting(format!(
                "the credentials for {name} have a character that HTTP forbids; set them again"
            ))
        };
        let unreachable = |e: ureq::Error| Error::passing(format!("{name} cannot be reached at {host}: {e}"));
        let sent = match method {
            "GET" => self.agent.run(request.body(()).map_err(malformed)?),
            _ => self.agent.run(request.body(body).map_err(malformed)?),
        };
        let mut response = sent.map_err(unreachable)?;
        let date =
            response.headers().get("date").and_then(|it| httpdate::parse_http_date(it.to_str().ok()?).ok());
        let body = response
            .body_mut()
            .with_config()
            .limit(PACKED_MAX as u64 + 1)
            .read_to_vec()
            .map_err(unreachable)?;
        match response.status().as_u16() {
            200 => Ok(Some(Reply { body, now: date.unwrap_or_else(SystemTime::now) })),
            status => self.refusal(status, &body).map_or(Ok(None), Err),
        }
    }

    /// The error in a reply, unless it only says that there is no such key. The rest of a reply can quote the credentials.
    fn refusal(&self, status: u16, body: &[u8]) -> Option<Error> {
        let body = String::from_utf8_lossy(body);
        let document = Document::parse(&body).ok();
        let code = document.as_ref().and_then(|it| text(it.root_element(), "Code")).unwrap_or_default();
        let code: String = code.chars().filter(char::is_ascii_alphanumeric).take(60).collect();
        let said =
            format!("{} at {} answers {}", self.name, self.host, format!("{status} {code}").trim_end());
        let advice = match (status, &*code) {
            (_, "NoSuchKey") => return None,
            (408 | 429 | 500.., _) | (_, "RequestTimeout") => return Some(Error::passing(said)),
            (_, "NoSuchBucket") => "create the bucket first",
            (_, "RequestTimeTooSkewed") => "correct this machine's clock",
            (300..=308, _) | (_, "AuthorizationHeaderMalformed") => "set AWS_REGION to the bucket's region",
            (401 | 403, _) | (_, "ExpiredToken") => "use credentials that may put, get and list its objects",
            _ => "check AWS_ENDPOINT_URL and the bucket's name",
        };
        Some(Error::lasting(format!("{said}; {advice}")))
    }

    fn not_s3(&self) -> Error {
        Error::lasting(format!("{} does not answer as an S3 server does; check AWS_ENDPOINT_URL", self.host))
    }
}

fn text<'a>(parent: Node<'a, '_>, name: &str) -> Option<&'a str> {
    parent.children().find(|it| it.has_tag_name(name))?.text()
}

/// The files of one page of a listing, and the token of the next page.
fn page(reply: &Reply, prefix: &str) -> Option<(Vec<Entry>, Option<String>)> {
    let document = Document::parse(str::from_utf8(&reply.body).ok()?).ok()?;
    let root = Some(document.root_element()).filter(|it| it.has_tag_name("ListBucketResult"))?;
    let entry = |object| {
        let written =
            humantime::parse_rfc3339_weak(text(object, "LastModified")?.trim_end_matches("+00:00")).ok()?;
        Some(Entry {
            name: text(object, "Key")?.strip_prefix(prefix)?.to_owned(),
            size: text(object, "Size")?.parse().ok()?,
            age: reply.now.duration_since(written).unwrap_or_default(),
        })
    };
    let entries =
        root.children().filter(|it| it.has_tag_name("Contents")).map(entry).collect::<Option<_>>()?;
    match text(root, "IsTruncated") {
        Some("true") => Some((entries, Some(text(root, "NextContinuationToken")?.to_owned()))),
        _ => Some((entries, None)),
    }
}

impl Files for Bucket {
    fn put(&self, key: &str, bytes: &[u8]) -> Result<(), Error> {
        self.request("PUT", &self.path(key), "", bytes)?.map(drop).ok_or_else(|| self.not_s3())
    }

    fn get(&self, key: &str) -> Result<Option<Vec<u8>>, Error> {
        Ok(self.request("GET", &self.path(key), "", &[])?.map(|reply| reply.body))
    }

    fn list(&self, folder: &str) -> Result<Vec<Entry>, Error> {
        let (prefix, path) = (format!("{}{folder}/", self.prefix), format!("{}/", self.root));
        let (mut all, mut after) = (Vec::new(), String::new());
        loop {
            let reply =
                self.request("GET", &path, &format!("{after}list-type=2&prefix={}", encoded(&prefix)), &[])?;
            let (entries, next) = reply.and_then(|it| page(&it, &prefix)).ok_or_else(|| self.not_s3())?;
            all.extend(entries);
            let Some(token) = next else { return Ok(all) };
            after = format!("continuation-token={}&", encoded(&token));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bucket(location: &str, more: &[(&str, &str)]) -> Result<Bucket, Error> {
        let all = [more, &[("AWS_ACCESS_KEY_ID", "id"), ("AWS_SECRET_ACCESS_KEY", "secret\n")]].concat();
        Bucket::new(location, &|name| all.iter().find(|it| it.0 == name).map(|it| it.1.to_owned()))
    }

    #[test]
    fn a_place_becomes_a_host_and_a_path() {
        let endpoint = [("AWS_ENDPOINT_URL", "http://localhost:9000/")];
        for (location, variables, wanted) in [
            ("b/night 1//", &[][..], "b.s3.us-east-1.amazonaws.com/night%201/board/x"),
            ("a.b", &[("AWS_REGION", "eu-west-1")], "s3.eu-west-1.amazonaws.com/a.b/board/x"),
            ("b/p", &endpoint, "localhost:9000/b/p/board/x"),
        ] {
            let bucket = bucket(location, variables).unwrap();
            assert_eq!(bucket.host.clone() + &bucket.path("board/x"), wanted);
            assert_eq!(bucket.credentials.secret, "secret");
        }
    }

    #[test]
    fn mistakes_are_refused_without_their_secrets() {
        for (location, variable, wanted) in [
            ("/p", ("", ""), "s3://BUCKET/PREFIX"),
            ("b/../c", ("", ""), "s3://BUCKET/PREFIX"),
            ("b", ("AWS_SECRET_ACCESS_KEY", ""), "needs AWS_SECRET_ACCESS_KEY"),
            ("b", ("AWS_ENDPOINT_URL", "localhost:9000"), "https://HOST:PORT"),
            ("b", ("AWS_ENDPOINT_URL", "http://me:hunter2@localhost"), "https://HOST:PORT"),
        ] {
            let said = bucket(location, &[variable]).unwrap_err().to_string();
            assert!(said.contains(wanted) && !said.contains("hunter2"), "{said}");
        }
        let reply = b"<Error><Code>InvalidToken</Code><Token-0>hunter2</Token-0></Error>";
        let said = bucket("b", &[]).unwrap().refusal(400, reply).unwrap().to_string();
        assert!(said.contains("400 InvalidToken") && !said.contains("hunter2"), "{said}");
    }

    #[test]
    fn a_listing_is_dated_by_the_server_and_anything_else_is_no_empty_one() {
        let now = humantime::parse_rfc3339("2020-01-01T00:01:00Z").unwrap();
        let read = |body: &str| page(&Reply { body: body.into(), now }, "p/board/");
        let (entries, next) = read(
            "<ListBucketResult xmlns='http://s3.amazonaws.com/doc/2006-03-01/'><IsTruncated>true</IsTruncated>\
             <NextContinuationToken>t</NextContinuationToken><Contents><Key>p/board/x</Key><Size>3</Size>\
             <LastModified>2020-01-01T00:00:10.000Z</LastModified></Contents></ListBucketResult>",
        )
        .unwrap();
        assert_eq!((&*entries[0].name, entries[0].size, entries[0].age.as_secs()), ("x", 3, 50));
        assert_eq!(next.as_deref(), Some("t"));
        assert!(read("<html></html>").is_none() && read("").is_none());
    }
}
