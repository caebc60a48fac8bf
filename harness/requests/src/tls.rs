//! Sees through TLS: squall shows the client the server's own certificate, and the server that of the client.
//!
//! It verifies neither, because the programs do. It makes sure that each is shown what the other has presented.

use std::io;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{ResolvesClientCert, Resumption};
use rustls::crypto::ring;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use rustls::server::Acceptor;
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{
    ClientConfig, DigitallySignedStruct, DistinguishedName, Error, InconsistentKeys, ServerConfig,
    SignatureScheme,
};
use tokio::net::TcpStream;
use tokio_rustls::{LazyConfigAcceptor, TlsConnector, client, server};

/// A certificate and its key, as PEM. They are read when they are needed, because a set-up may make them or a program renew them.
#[derive(Clone, Debug)]
pub struct KeyFiles {
    pub certificate: PathBuf,
    pub key: PathBuf,
}

/// The servers' keys that were read so far. A server goes on with its old one after its files are renewed.
#[derive(Debug, Default)]
pub(crate) struct Identities(Mutex<Vec<CertifiedKey>>);

impl Identities {
    /// The key for the chain that a server has presented.
    fn find(&self, chain: &[CertificateDer<'static>], files: &KeyFiles) -> Result<CertifiedKey, Failure> {
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let is_presented = |it: &&CertifiedKey| it.cert.first() == chain.first();
        if !known.iter().any(|it| is_presented(&it)) {
            known.push(files.load()?);
        }
        let file = files.certificate.display();
        let found =
            known.iter().find(is_presented).map(|it| CertifiedKey::new(chain.to_vec(), it.key.clone()));
        found.ok_or_else(|| {
            Failure::Ours(format!("the server presents another certificate than {file}; correct `tls`"))
        })
    }
}

pub(crate) enum Failure {
    /// One of the programs has ended the handshake.
    Ended,
    /// The programs may have got on without squall.
    Ours(String),
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Failure {
        use rustls::AlertDescription::{HandshakeFailure, InsufficientSecurity, ProtocolVersion};
        match error.get_ref().and_then(|inner| inner.downcast_ref::<Error>()) {
            Some(
                error @ (Error::PeerIncompatible(_)
                | Error::AlertReceived(HandshakeFailure | InsufficientSecurity | ProtocolVersion)),
            ) => error.clone().into(),
            _ => Failure::Ended,
        }
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        Failure::Ours(format!(
            "the handshake failed ({error}); allow TLS 1.2 or 1.3 with ECDHE on both sides, or remove `tls`"
        ))
    }
}

#[allow(deprecated, reason = "it lacks post-quantum algorithms, which a test's traffic does not need")]
fn provider() -> rustls::crypto::CryptoProvider {
    ring::default_provider()
}

impl KeyFiles {
    fn load(&self) -> Result<CertifiedKey, Failure> {
        let (certificate, key) = (self.certificate.display(), self.key.display());
        // The parser's error may quote a line of the key.
        let missing = |what: &str| Failure::Ours(format!("there is no {what}; correct the path in the role"));
        let chain =
            CertificateDer::pem_file_iter(&self.certificate).and_then(Iterator::collect::<Result<Vec<_>, _>>);
        let chain = chain
            .ok()
            .filter(|it| !it.is_empty())
            .ok_or_else(|| missing(&format!("certificate as PEM in {certificate}")))?;
        let signer = PrivateKeyDer::from_pem_file(&self.key)
            .ok()
            .and_then(|it| ring::sign::any_supported_type(&it).ok());
        let kinds = "RSA of 2,048 to 4,096 bits, P-256, P-384 or Ed25519";
        let signer = signer.ok_or_else(|| missing(&format!("unencrypted key ({kinds}) as PEM in {key}")))?;
        let loaded = CertifiedKey::new(chain, signer);
        match loaded.keys_match() {
            Err(Error::InconsistentKeys(InconsistentKeys::KeyMismatch)) => {
                Err(missing(&format!("key for {certificate} in {key}")))
            }
            _ => Ok(loaded),
        }
    }
}

/// How to connect to the server as its client does.
#[derive(Clone)]
pub(crate) struct Connector(TlsConnector, ServerName<'static>, Arc<Caller>);

impl Connector {
    /// Whether the server has asked for the client's certificate.
    pub fn is_mutual(&self) -> bool {
        self.2.is_asked.load(Ordering::Relaxed)
    }

    pub async fn connect(&self, server: TcpStream) -> io::Result<client::TlsStream<TcpStream>> {
        self.0.connect(self.1.clone(), server).await
    }
}

/// Makes both handshakes. The server's comes first, because it chooses the protocol and whether the client needs a certificate.
pub(crate) async fn intercept(
    (client, of_client): (TcpStream, Option<&KeyFiles>),
    (server, of_server): (TcpStream, &KeyFiles),
    identities: &Identities,
) -> Result<(server::TlsStream<TcpStream>, client::TlsStream<TcpStream>, Connector), Failure> {
    let caller = Arc::new(Caller {
        identity: of_client.map(KeyFiles::load).transpose()?.map(Arc::new),
        is_asked: false.into(),
    });
    let start = LazyConfigAcceptor::new(Acceptor::default(), client).await?;
    let (hello, mut provider) = (start.client_hello(), provider());
    // Otherwise the proxy would join two programs that have no version or cipher in common.
    provider.cipher_suites.retain(|it| hello.cipher_suites().contains(&it.suite()));
    let provider = Arc::new(provider);
    let builder =
        ClientConfig::builder_with_provider(provider.clone()).with_safe_default_protocol_versions()?;
    let mut config = builder
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(Trusting))
        .with_client_cert_resolver(caller.clone());
    config.alpn_protocols = hello.alpn().into_iter().flatten().map(<[u8]>::to_vec).collect();
    config.resumption = Resumption::disabled();
    let name = hello.server_name().and_then(|name| ServerName::try_from(name.to_owned()).ok());
    // No name is sent for an address.
    let connector = Connector(
        Arc::new(config).into(),
        name.unwrap_or(std::net::Ipv4Addr::LOCALHOST.into()),
        caller.clone(),
    );
    let server = connector.connect(server).await?;
    let chain = server.get_ref().1.peer_certificates().unwrap_or_default();
    let identity = identities.find(chain, of_server)?;
    let is_asked = connector.is_mutual();
    let builder = ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions()?;
    let builder = if is_asked {
        builder.with_client_cert_verifier(Arc::new(Trusting))
    } else {
        builder.with_no_client_auth()
    };
    let mut config = builder.with_cert_resolver(Arc::new(SingleCertAndKey::from(identity)));
    config.alpn_protocols.extend(server.get_ref().1.alpn_protocol().map(<[u8]>::to_vec));
    config.send_tls13_tickets = 0;
    let client = start.into_stream(Arc::new(config)).await?;
    let presented = client.get_ref().1.peer_certificates();
    if is_asked && presented != caller.identity.as_ref().map(|it| &it.cert[..]) {
        let cure = "make `client_tls` of the caller's role name a file with exactly that chain, or remove `tls` from the server's";
        let length = presented.map_or(0, <[_]>::len);
        return Err(Failure::Ours(format!(
            "the server asks for a client certificate, and the caller presents a chain of {length}; {cure}"
        )));
    }
    Ok((client, server, connector))
}

/// The client's certificate, and whether the server has asked for it.
#[derive(Debug)]
struct Caller {
    identity: Option<Arc<CertifiedKey>>,
    is_asked: AtomicBool,
}

impl ResolvesClientCert for Caller {
    fn resolve(&self, _: &[&[u8]], _: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        self.is_asked.store(true, Ordering::Relaxed);
        self.identity.clone()
    }

    fn has_certs(&self) -> bool {
        true
    }
}

#[derive(Debug)]
struct Trusting;

/// The methods that both kinds of verifier have.
macro_rules! trust_signatures {
    ($($method:ident),*) => {
        $(fn $method(&self, _: &[u8], _: &CertificateDer<'_>, _: &DigitallySignedStruct) -> Result<HandshakeSignatureValid, Error> {
            Ok(HandshakeSignatureValid::assertion())
        })*

        fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
            provider().signature_verification_algorithms.supported_schemes()
        }
    };
}

impl ServerCertVerifier for Trusting {
    trust_signatures!(verify_tls12_signature, verify_tls13_signature);

    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }
}

impl ClientCertVerifier for Trusting {
    trust_signatures!(verify_tls12_signature, verify_tls13_signature);

    fn client_auth_mandatory(&self) -> bool {
        false
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &[]
    }

    fn verify_client_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        Ok(ClientCertVerified::assertion())
    }
}
