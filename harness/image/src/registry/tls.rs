//! The certificates that are trusted for a registry, and the client certificate that is shown to it.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ureq::tls::{Certificate, ClientCert, PemItem, PrivateKey, RootCerts, TlsConfig, parse_pem};

use crate::error::{Context, Result, bail};

/// Where distributions keep their roots. The first that exists is used.
const SYSTEM_BUNDLES: [&str; 4] = [
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
];

pub(super) fn config(registry: &str) -> Result<TlsConfig> {
    let mut roots =
        SYSTEM_BUNDLES.iter().find_map(|bundle| certificates(Path::new(bundle)).ok()).unwrap_or_default();
    if let Some(file) = std::env::var_os("SSL_CERT_FILE").filter(|file| !file.is_empty()) {
        roots.extend(certificates(Path::new(&file)).context(|| "SSL_CERT_FILE")?);
    }
    let mut client = None;
    for file in files_in_certs_d(registry) {
        match file.extension().and_then(|extension| extension.to_str()) {
            Some("crt") => roots.extend(certificates(&file)?),
            Some("cert") if client.is_none() => {
                let path = file.with_extension("key");
                let key = PrivateKey::from_pem(&fs::read(&path).context(|| path.display())?);
                client =
                    Some(ClientCert::new_with_certs(&certificates(&file)?, key.context(|| path.display())?));
            }
            _ => {}
        }
    }
    #[allow(
        deprecated,
        reason = "ring lacks post-quantum key exchange, but the alternative is a large C build"
    )]
    let provider = rustls::crypto::ring::default_provider();
    Ok(TlsConfig::builder()
        .unversioned_rustls_crypto_provider(Arc::new(provider))
        .root_certs(RootCerts::from(roots))
        .client_cert(client)
        .build())
}

fn files_in_certs_d(registry: &str) -> impl Iterator<Item = PathBuf> {
    let home = std::env::home_dir().unwrap_or_default();
    let own = [".config/containers", ".config/docker", ".docker"].map(|folder| home.join(folder));
    let folders = own.into_iter().chain(["/etc/containers", "/etc/docker"].map(PathBuf::from));
    folders.flat_map(move |folder| {
        let files = fs::read_dir(folder.join("certs.d").join(registry)).into_iter().flatten().flatten();
        files.map(|file| file.path()).collect::<std::collections::BTreeSet<_>>()
    })
}

fn certificates(file: &Path) -> Result<Vec<Certificate<'static>>> {
    let mut certificates = Vec::new();
    for item in parse_pem(&fs::read(file).context(|| file.display())?) {
        if let PemItem::Certificate(certificate) = item.context(|| file.display())? {
            certificates.push(certificate);
        }
    }
    if certificates.is_empty() {
        bail!("{} has no certificate in the PEM format", file.display());
    }
    Ok(certificates)
}
