//! The certificate authority of a run with HTTPS. Only the measured service trusts it, and its key stays in memory.
//!
//! Each host has its own certificate, with ECDSA on P-256, and offers session tickets. Rejected: one certificate for all
//! hosts. With thousands of names, it would make handshakes dearer than real ones.

use std::io::Write as _;
use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;

use anyhow::Context;
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use rustls::ServerConfig;
use rustls::crypto::ring::Ticketer;
use rustls::pki_types::PrivateKeyDer;
use rustls::server::NoServerSessionStorage;
use tempfile::NamedTempFile;
use tokio_rustls::TlsAcceptor;

/// Issues the certificates of the receivers. Dropping it deletes its file.
pub struct Authority {
    issuer: CertifiedIssuer<'static, KeyPair>,
    file: NamedTempFile,
}

impl Authority {
    pub fn new() -> anyhow::Result<Self> {
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.distinguished_name.push(DnType::CommonName, "recadero bench");
        let issuer = CertifiedIssuer::self_signed(params, KeyPair::generate()?)?;
        let file = NamedTempFile::new().and_then(|mut file| file.write_all(issuer.pem().as_bytes()).map(|()| file));
        Ok(Self {
            issuer,
            file: file.context("cannot write the root certificate; set TMPDIR to a writable directory")?,
        })
    }

    /// The file with the root certificate.
    pub fn file(&self) -> &Path {
        self.file.path()
    }

    /// Accepts connections to a host.
    pub fn acceptor(&self, host: IpAddr) -> anyhow::Result<TlsAcceptor> {
        let key = KeyPair::generate()?;
        let certificate = CertificateParams::new([host.to_string()])?.signed_by(&key, &self.issuer)?;
        let (chain, key) = (vec![certificate.der().clone()], PrivateKeyDer::Pkcs8(key.serialize_der().into()));
        let mut config = ServerConfig::builder_with_provider(Arc::new(recadero_core::security::tls::provider()))
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_single_cert(chain, key)?;
        config.ticketer = Ticketer::new()?;
        config.session_storage = Arc::new(NoServerSessionStorage {});
        Ok(Arc::new(config).into())
    }
}
