//! Version 4 of the signatures of AWS. The crates for it bring a URL parser with Unicode tables or a whole SDK, which would
//! lengthen every first build for three kinds of request.

use std::fmt::{self, Write as _};
use std::time::SystemTime;

use ring::{digest, hmac};

pub(crate) struct Credentials {
    pub id: String,
    pub secret: String,
    pub token: Option<String>,
    pub region: String,
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credentials").field("region", &self.region).finish_non_exhaustive()
    }
}

/// A request whose `path` and `query` are [`encoded`]. The query is sorted by its names.
pub(crate) struct Request<'a> {
    pub method: &'a str,
    pub host: &'a str,
    pub path: &'a str,
    pub query: &'a str,
    pub body: &'a [u8],
}

impl Credentials {
    /// The headers that authorize a request.
    pub fn sign(&self, request: &Request<'_>, now: SystemTime) -> Vec<(&'static str, String)> {
        let Request { method, host, path, query, body } = request;
        let time = humantime::format_rfc3339_seconds(now).to_string().replace(['-', ':'], "");
        let content = sha256(body);
        let mut headers = vec![
            ("host", (*host).to_owned()),
            ("x-amz-content-sha256", content.clone()),
            ("x-amz-date", time.clone()),
        ];
        headers.extend(self.token.clone().map(|token| ("x-amz-security-token", token)));
        let lines: String = headers.iter().map(|(name, value)| format!("{name}:{value}\n")).collect();
        let names = Vec::from_iter(headers.iter().map(|(name, _)| *name)).join(";");
        let canonical = sha256(format!("{method}\n{path}\n{query}\n{lines}\n{names}\n{content}").as_bytes());
        let parts = [&time[..8], &self.region, "s3", "aws4_request"];
        let scope = parts.join("/");
        let text = format!("AWS4-HMAC-SHA256\n{time}\n{scope}\n{canonical}");
        let chain = |key: Vec<u8>, part: &str| {
            hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), part.as_bytes()).as_ref().to_vec()
        };
        let signature =
            hex(&parts.into_iter().chain([&*text]).fold(format!("AWS4{}", self.secret).into(), chain));
        let id = &self.id;
        let value =
            format!("AWS4-HMAC-SHA256 Credential={id}/{scope},SignedHeaders={names},Signature={signature}");
        headers.push(("authorization", value));
        headers
    }
}

/// Text as a segment of a path or a value in a query.
pub(crate) fn encoded(text: &str) -> String {
    let byte = |byte: u8| match byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) {
        true => char::from(byte).to_string(),
        false => format!("%{byte:02X}"),
    };
    text.bytes().map(byte).collect()
}

pub(crate) fn sha256(bytes: &[u8]) -> String {
    hex(digest::digest(&digest::SHA256, bytes).as_ref())
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().fold(String::new(), |mut text, byte| {
        let _ = write!(text, "{byte:02x}");
        text
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example of listing a bucket in the manual of S3.
    #[test]
    fn a_published_request_has_its_published_signature() {
        let credentials = Credentials {
            id: "AKIAIOSFODNN7EXAMPLE".into(),
            secret: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY".into(),
            token: None,
            region: "us-east-1".into(),
        };
        let host = "examplebucket.s3.amazonaws.com";
        let request = Request { method: "GET", host, path: "/", query: "max-keys=2&prefix=J", body: &[] };
        let headers = credentials.sign(&request, humantime::parse_rfc3339("2013-05-24T00:00:00Z").unwrap());
        let wanted = "Signature=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7";
        assert!(headers.last().unwrap().1.ends_with(wanted), "{headers:?}");
        assert!(!format!("{credentials:?}").contains("EXAMPLE"));
    }
}
