//! A private certificate authority that issues certificates for servers and clients.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, date_time_ymd};
use recadero_core::process::clock::Clock;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tempfile::TempDir;
use tokio_rustls::TlsAcceptor;

/// A certificate authority.
pub struct Ca {
    issuer: CertifiedIssuer<'static, KeyPair>,
    directory: TempDir,
}

/// A certificate and its key, as PEM files. They are deleted with their authority.
pub struct Files {
    pub certificate: PathBuf,
    pub key: PathBuf,
}

impl Files {
    pub fn certificate(&self) -> &str {
        self.certificate.to_str().unwrap()
    }

    pub fn key(&self) -> &str {
        self.key.to_str().unwrap()
    }

    /// Accepts TLS connections with this certificate. If `protocols` is not empty, it negotiates them by ALPN.
    pub fn acceptor(&self, protocols: &[&[u8]]) -> TlsAcceptor {
        let chain = vec![CertificateDer::from_pem_file(&self.certificate).unwrap()];
        let key = PrivateKeyDer::from_pem_file(&self.key).unwrap();
        let provider = Arc::new(recadero_core::security::tls::provider());
        let config = rustls::ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
        let mut config = config.unwrap().with_no_client_auth().with_single_cert(chain, key).unwrap();
        config.alpn_protocols = protocols.iter().map(|protocol| protocol.to_vec()).collect();
        TlsAcceptor::from(Arc::new(config))
    }
}

impl Ca {
    /// Creates an authority. All of them have the same name, as if one replaced another.
    pub fn new() -> Self {
        let mut params = CertificateParams::new([]).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.distinguished_name.push(DnType::CommonName, "test authority");
        let issuer = CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap();
        let directory = tempfile::Builder::new().prefix("recadero-ca-").tempdir().unwrap();
        std::fs::write(directory.path().join("ca.pem"), issuer.pem()).unwrap();
        Self { issuer, directory }
    }

    /// The file with the authority's own certificate.
    pub fn file(&self) -> PathBuf {
        self.directory.path().join("ca.pem")
    }

    /// The path of [`Ca::file`].
    pub fn path(&self) -> String {
        self.file().to_str().unwrap().to_owned()
    }

    /// Issues a certificate for a host name or IP address.
    pub fn issue(&self, host: &str) -> Files {
        self.write(host, CertificateParams::new([host.to_owned()]).unwrap())
    }

    /// Issues one certificate for a host name and an IP address.
    pub fn issue_with_address(&self, host: &str, address: &str) -> Files {
        self.write(address, CertificateParams::new([host.to_owned(), address.to_owned()]).unwrap())
    }

    /// Issues a certificate for a host that is also marked as that of an authority.
    pub fn issue_as_ca(&self, host: &str) -> Files {
        let mut params = CertificateParams::new([host.to_owned()]).unwrap();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        self.write(host, params)
    }

    /// Issues a certificate that has expired.
    pub fn issue_expired(&self, host: &str) -> Files {
        let mut params = CertificateParams::new([host.to_owned()]).unwrap();
        (params.not_before, params.not_after) = (date_time_ymd(2020, 1, 1), date_time_ymd(2021, 1, 1));
        self.write("expired", params)
    }

    /// Issues a certificate that expires after this time.
    pub fn issue_for(&self, host: &str, lifetime: Duration) -> Files {
        let mut params = CertificateParams::new([host.to_owned()]).unwrap();
        params.not_after = date_time_ymd(1970, 1, 1) + Clock::system().unix() + lifetime;
        self.write(host, params)
    }

    fn write(&self, name: &str, mut params: CertificateParams) -> Files {
        params.distinguished_name.push(DnType::CommonName, name);
        let key = KeyPair::generate().unwrap();
        let certificate = params.signed_by(&key, &self.issuer).unwrap();
        let path = |kind: &str| self.directory.path().join(format!("{name}.{kind}.pem"));
        let files = Files { certificate: path("certificate"), key: path("key") };
        std::fs::write(&files.certificate, certificate.pem()).unwrap();
        std::fs::write(&files.key, key.serialize_pem()).unwrap();
        files
    }
}

/// Replaces the content of a file, as Kubernetes does when a Secret changes.
pub fn replace(file: &Path, new: &Path) {
    std::fs::copy(new, file).unwrap();
}
