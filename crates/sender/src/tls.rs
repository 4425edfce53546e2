//! The TLS settings of deliveries: which root certificates are trusted.
//!
//! These are the system's and the operator's extra ones (`RECADERO_CA_FILE`). Container images often have no
//! certificates. Mozilla's are then used, which are built in.
//!
//! An endpoint can have a client certificate, which is sent to servers that ask for one.

use std::sync::Arc;

use recadero_core::clock::Clock;
use recadero_core::credentials::client_certificate::ClientCertificate;
use recadero_core::security::renewal::Renewal;
use recadero_core::webhook::client_certificate;
use recadero_core::webhook::client_certificate::CertificateProblem;
use rustls::client::Resumption;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject as _;
use rustls::sign::SingleCertAndKey;
use rustls::{ClientConfig, RootCertStore};

use crate::tls_sessions::TlsSessions;
use crate::verifier::{Trust, Verifier};

/// Makes ring the default cryptography provider of this process, for all TLS clients that do not choose one. Further
/// calls have no effect.
pub fn install_crypto() {
    // Fails only if a provider is already installed.
    let _ = rustls::crypto::ring::default_provider().install_default();
}

/// Why TLS cannot be set up.
#[derive(Debug, thiserror::Error)]
pub enum SetupError {
    /// The extra root certificates are invalid.
    #[error("cannot read the extra root certificates: {0}")]
    ExtraRoots(String),
}

/// Reads `RECADERO_CA_FILE` again.
pub type ExtraRoots = Renewal<Arc<[u8]>>;

/// The TLS configuration of deliveries, without protocols. `connect.rs` adds those.
pub fn config(trust: &Arc<Trust>, clock: &Clock) -> ClientConfig {
    let sessions = Arc::new(TlsSessions::new(clock.clone()));
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let mut config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .expect("ring has the default protocol versions")
        // The verifier leaves every decision to that of rustls.
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(Verifier { trust: trust.clone(), sessions: sessions.clone() }))
        .with_no_client_auth();
    config.resumption = Resumption::store(sessions);
    config
}

/// A configuration with a client certificate. It has sessions of its own, because a server may take the identity of the
/// client from them.
pub fn with_certificate(
    trust: &Arc<Trust>,
    clock: &Clock,
    certificate: &ClientCertificate,
) -> Result<ClientConfig, CertificateProblem> {
    let mut config = config(trust, clock);
    config.client_auth_cert_resolver = Arc::new(SingleCertAndKey::from(client_certificate::load(certificate)?));
    Ok(config)
}

/// The system's roots or else the built-in ones, and the extra ones.
pub fn roots(system: Vec<CertificateDer<'static>>, extra_pem: Option<&[u8]>) -> Result<RootCertStore, SetupError> {
    let mut roots = RootCertStore::empty();
    // Systems often have some certificates that cannot be parsed. They are skipped.
    roots.add_parsable_certificates(system);
    if roots.is_empty() {
        roots.extend(webpki_roots::TLS_SERVER_ROOTS.iter().cloned());
    }
    let Some(pem) = extra_pem else { return Ok(roots) };
    let invalid = |error: &dyn std::fmt::Display| SetupError::ExtraRoots(error.to_string());
    let system_roots = roots.len();
    for certificate in CertificateDer::pem_slice_iter(pem) {
        let certificate = certificate.map_err(|error| invalid(&error))?;
        roots.add(certificate).map_err(|error| invalid(&error))?;
    }
    if roots.len() == system_roots { Err(invalid(&"no certificate found")) } else { Ok(roots) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn certificate() -> (CertificateDer<'static>, String) {
        let generated = rcgen::generate_simple_self_signed(["a.example".to_owned()]).unwrap();
        (generated.cert.der().clone(), generated.cert.pem())
    }

    #[test]
    fn without_system_certificates_the_built_in_ones_are_trusted() {
        assert_eq!(roots(vec![], None).unwrap().len(), webpki_roots::TLS_SERVER_ROOTS.len());
    }

    #[test]
    fn with_system_certificates_only_those_are_trusted() {
        assert_eq!(roots(vec![certificate().0], None).unwrap().len(), 1);
    }

    #[test]
    fn extra_certificates_are_trusted_in_addition() {
        let pem = format!("{}\n{}", certificate().1, certificate().1);
        assert_eq!(roots(vec![certificate().0], Some(pem.as_bytes())).unwrap().len(), 3);
        assert_eq!(roots(vec![], Some(pem.as_bytes())).unwrap().len(), webpki_roots::TLS_SERVER_ROOTS.len() + 2);
    }

    #[test]
    fn an_extra_file_without_certificates_is_an_error() {
        let invalid = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
        for pem in ["", "no certificate", invalid] {
            assert!(roots(vec![], Some(pem.as_bytes())).is_err(), "{pem:?}");
        }
    }
}
