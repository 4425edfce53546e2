//! TLS settings for RabbitMQ and Redis: additional root certificates, and client certificates.
//!
//! Each server has its own settings. They do not affect deliveries, which use `RECADERO_CA_FILE`.
//!
//! Rejected: `SSL_CERT_FILE`. It replaces the system's root certificates for the whole process, including deliveries.

use std::fmt::{self, Write};
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use rustls::{ClientConfig, Error, InconsistentKeys, RootCertStore};

/// The cryptography of TLS connections.
#[expect(
    deprecated,
    reason = "ring has no post-quantum key exchange, but it also signs and encrypts, and builds quickly"
)]
pub fn provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}

/// Maximum length of a line of base64 in PEM.
const PEM_COLUMNS: usize = 64;

/// The TLS settings for a server.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct ServerTls {
    /// Additional trusted root certificates, as PEM.
    pub extra_roots: Option<Vec<u8>>,
    /// The client certificate, for servers that request one.
    pub identity: Option<ClientIdentity>,
}

/// A client certificate with its chain, and its private key.
#[derive(Clone, PartialEq, Eq)]
pub struct ClientIdentity {
    certificate: Vec<u8>,
    key: Vec<u8>,
}

impl ServerTls {
    /// Whether no setting is changed.
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }

    /// The settings for rustls. They trust the system's root certificates and the additional ones.
    pub fn client_config(&self) -> Result<ClientConfig, Error> {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(self.roots());
        let builder = ClientConfig::builder_with_provider(Arc::new(provider()));
        let builder = builder.with_safe_default_protocol_versions()?.with_root_certificates(roots);
        let Some(identity) = &self.identity else { return Ok(builder.with_no_client_auth()) };
        let key = PrivateKeyDer::from_pem_slice(&identity.key).expect("the key was checked");
        builder.with_client_auth_cert(certificates(&identity.certificate).collect(), key)
    }

    /// The system's and the additional root certificates as PEM, for clients that cannot combine them. `None` if
    /// there are no additional ones.
    pub fn all_roots(&self) -> Option<String> {
        self.extra_roots.is_some().then(|| pem(self.roots()))
    }

    /// The system's root certificates, followed by the additional ones.
    fn roots(&self) -> impl Iterator<Item = CertificateDer<'static>> {
        let extra_roots = certificates(self.extra_roots.as_deref().unwrap_or_default());
        // Some clients reject the whole list if it contains an invalid certificate.
        let mut usable = RootCertStore::empty();
        let native = rustls_native_certs::load_native_certs().certs.into_iter();
        native.filter(move |root| usable.add(root.clone()).is_ok()).chain(extra_roots)
    }
}

impl ClientIdentity {
    /// Checks that the certificate and the key belong together. Both are PEM.
    ///
    /// # Errors
    /// Returns what is wrong with the key, in one line. The certificate must be valid.
    pub fn new(certificate: Vec<u8>, key: Vec<u8>) -> Result<Self, String> {
        let der =
            PrivateKeyDer::from_pem_slice(&key).map_err(|_| "contains no private key in unencrypted PEM".to_owned())?;
        let provider = provider();
        match CertifiedKey::from_der(certificates(&certificate).collect(), der, &provider) {
            Ok(_) | Err(Error::InconsistentKeys(InconsistentKeys::Unknown)) => Ok(Self { certificate, key }),
            Err(Error::InconsistentKeys(_)) => Err("is not the key of the client certificate".to_owned()),
            Err(error) => Err(format!("cannot be used with the client certificate: {error}")),
        }
    }

    /// The certificate and its chain, as PEM.
    pub fn certificate(&self) -> &[u8] {
        &self.certificate
    }

    /// The private key, as PEM.
    pub fn key(&self) -> &[u8] {
        &self.key
    }
}

impl fmt::Debug for ClientIdentity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ClientIdentity")
    }
}

/// Parses the certificates in a valid PEM text.
fn certificates(pem: &[u8]) -> impl Iterator<Item = CertificateDer<'static>> {
    CertificateDer::pem_slice_iter(pem).filter_map(Result::ok)
}

fn pem(certificates: impl Iterator<Item = CertificateDer<'static>>) -> String {
    certificates.fold(String::new(), |mut text, certificate| {
        text.push_str("-----BEGIN CERTIFICATE-----\n");
        let encoded = STANDARD.encode(&certificate);
        for line in encoded.as_bytes().chunks(PEM_COLUMNS) {
            let _ = writeln!(text, "{}", String::from_utf8_lossy(line));
        }
        text.push_str("-----END CERTIFICATE-----\n");
        text
    })
}

/// Explains a TLS error, if its cause is known. `option` is the option for the server's CA certificate.
pub fn advice(error: &str, option: &str) -> Option<String> {
    let untrusted = ["UnknownIssuer", "BadSignature"].iter().any(|kind| error.contains(kind));
    if untrusted {
        return Some(format!("its CA is not trusted; add it to {option}"));
    }
    // `openssl req -x509` makes such a certificate by default.
    if error.contains("CaUsedAsEndEntity") {
        return Some(format!(
            "the server's certificate is marked as that of a CA; make a new one with `openssl req -x509 -addext \
             basicConstraints=critical,CA:FALSE -addext subjectAltName=DNS:HOST`, and add it to {option}"
        ));
    }
    if error.contains("InvalidContentType") {
        return Some("the server does not use TLS on this port".to_owned());
    }
    let client_alerts = [
        "CertificateRequired",
        "HandshakeFailure",
        "BadCertificate",
        "CertificateUnknown",
        "UnknownCA",
        "DecryptError",
    ];
    client_alerts
        .iter()
        .any(|kind| error.contains(kind) && error.contains("alert"))
        .then(|| "the server requires a client certificate that it trusts".to_owned())
}

/// The name of this process's connections: `recadero-ROLES@HOST`. Characters that Redis does not allow are replaced.
pub fn client_name(role: &str) -> Arc<str> {
    let host = hostname::get().unwrap_or_default();
    let host = host.to_string_lossy();
    let clean = |text: &str| text.replace(|c: char| !c.is_ascii_alphanumeric() && !"._-+".contains(c), "-");
    format!("recadero-{}@{}", clean(role), clean(&host)).into()
}

/// The roles in a name that [`client_name`] has made.
pub fn roles_in_client_name(name: &str) -> Option<&str> {
    Some(name.strip_prefix("recadero-")?.split_once('@')?.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn identity() -> (Vec<u8>, Vec<u8>) {
        let generated = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap();
        (generated.cert.pem().into_bytes(), generated.signing_key.serialize_pem().into_bytes())
    }

    #[test]
    fn a_client_key_must_belong_to_its_certificate() {
        let ((certificate, key), (_, other)) = (identity(), identity());
        let identity = ClientIdentity::new(certificate.clone(), key).unwrap();
        assert_eq!(format!("{identity:?}"), "ClientIdentity");
        assert_eq!(
            ClientIdentity::new(certificate.clone(), other).unwrap_err(),
            "is not the key of the client certificate"
        );
        let error = ClientIdentity::new(certificate.clone(), certificate).unwrap_err();
        assert!(error.contains("no private key"), "{error}");
    }

    #[test]
    fn extra_roots_are_added_to_those_of_the_system() {
        let (certificate, _) = identity();
        let commented = [b"# ours\n".as_slice(), &certificate].concat();
        let tls = ServerTls { extra_roots: Some(commented), identity: None };
        let system = rustls_native_certs::load_native_certs().certs.len();
        let all = tls.all_roots().unwrap();
        assert!(CertificateDer::pem_slice_iter(all.as_bytes()).count() <= system + 1);
        let root = CertificateDer::from_pem_slice(&certificate).unwrap();
        assert!(CertificateDer::pem_slice_iter(all.as_bytes()).any(|other| other.unwrap() == root));
        assert_eq!(tls.roots().last().unwrap(), root);
        assert_eq!(ServerTls::default().all_roots(), None);
    }

    #[test]
    fn client_names_contain_only_visible_ascii() {
        let name = client_name("router+api");
        assert!(name.starts_with("recadero-router+api@"), "{name}");
        assert!(name.bytes().all(|byte| byte.is_ascii_graphic()), "{name}");
        assert!(client_name("a b\n").starts_with("recadero-a-b-@"));
    }
}
