//! Connections of the load generator, unencrypted or encrypted with the same cipher for all servers.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use rustls::client::Resumption;
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned, version};

use super::setup_requests::call_api_versions;
use super::tls_certificate::Certificate;

/// The longest time that the load generator waits for a byte from a server.
const SILENCE_MAX: Duration = Duration::from_secs(60);

/// A connection to a measured server, unencrypted or encrypted.
pub type PlainOrTlsStream = Box<dyn ReadWrite>;

/// A stream of bytes in both directions.
pub trait ReadWrite: Read + Write + Send {}

impl<T: Read + Write + Send> ReadWrite for T {}

/// The TLS configuration of the load generator: TLS 1.3 with AES-256-GCM and X25519, which every server supports.
pub struct ClientTls(Arc<ClientConfig>);

impl ClientTls {
    /// Returns the configuration of a client that trusts servers with `certificate`, and that makes a full handshake
    /// each time.
    pub fn trusting(certificate: &Certificate) -> Result<ClientTls> {
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_file(&certificate.keystore)?)?;
        let provider = CryptoProvider {
            cipher_suites: vec![aws_lc_rs::cipher_suite::TLS13_AES_256_GCM_SHA384],
            kx_groups: vec![aws_lc_rs::kx_group::X25519],
            ..aws_lc_rs::default_provider()
        };
        let builder =
            ClientConfig::builder_with_provider(provider.into()).with_protocol_versions(&[&version::TLS13])?;
        let mut config = builder.with_root_certificates(roots).with_no_client_auth();
        config.resumption = Resumption::disabled();
        Ok(ClientTls(Arc::new(config)))
    }

    /// Returns the bytes that a client sends first: its `ClientHello`.
    pub fn first_bytes(&self) -> Result<Vec<u8>> {
        let mut tls = ClientConnection::new(Arc::clone(&self.0), ServerName::try_from("127.0.0.1")?)?;
        let mut bytes = Vec::new();
        tls.write_tls(&mut bytes)?;
        Ok(bytes)
    }
}

/// Opens a connection to `address`, which is `HOST:PORT`, and sends the first request of a client library on it.
pub fn open(address: &str, encryption: Option<&ClientTls>) -> Result<PlainOrTlsStream> {
    let stream = TcpStream::connect(address)?;
    stream.set_nodelay(true)?;
    stream.set_read_timeout(Some(SILENCE_MAX))?;
    let mut link: PlainOrTlsStream = match encryption {
        None => Box::new(stream),
        Some(ClientTls(config)) => {
            let (host, _) = address.rsplit_once(':').context("the address has no port")?;
            let mut tls = ClientConnection::new(Arc::clone(config), ServerName::try_from(host.to_owned())?)?;
            // A whole request is encrypted at once and sent with one system call.
            tls.set_buffer_limit(None);
            Box::new(StreamOwned::new(tls, stream))
        }
    };
    call_api_versions(&mut link)?;
    Ok(link)
}
