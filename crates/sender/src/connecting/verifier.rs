//! Verifies the certificates of receivers with the current roots, and tells the sessions until when that holds.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use recadero_core::webhook::client_certificate::valid_until;
use rustls::client::WebPkiServerVerifier;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::{DigitallySignedStruct, Error, SignatureScheme};

use crate::connecting::tls::{ExtraRoots, SetupError};
use crate::connecting::tls_sessions::TlsSessions;

/// The roots that deliveries trust.
#[derive(Debug)]
pub struct Trust {
    system: Vec<CertificateDer<'static>>,
    renewal: ExtraRoots,
    current: Mutex<Current>,
}

/// The extra roots, and what verifies with them.
type Current = (Option<Arc<[u8]>>, Arc<WebPkiServerVerifier>);

impl Trust {
    pub fn new(extra_pem: Option<&[u8]>, renewal: ExtraRoots) -> Result<Self, SetupError> {
        let system = rustls_native_certs::load_native_certs().certs;
        let verifier = verifier(&system, extra_pem)?;
        Ok(Self { system, renewal, current: Mutex::new((extra_pem.map(Arc::from), verifier)) })
    }

    fn verifier(&self) -> Arc<WebPkiServerVerifier> {
        let renewed = self.renewal.current();
        let mut current = self.current.lock();
        // The renewal returns only valid roots.
        if let Some(pem) = renewed.filter(|pem| current.0.as_ref() != Some(pem))
            && let Ok(verifier) = verifier(&self.system, Some(&pem))
        {
            *current = (Some(pem), verifier);
        }
        current.1.clone()
    }
}

fn verifier(
    system: &[CertificateDer<'static>],
    extra_pem: Option<&[u8]>,
) -> Result<Arc<WebPkiServerVerifier>, SetupError> {
    let roots = recadero_http::roots(system.to_vec(), extra_pem).map_err(|error| SetupError::ExtraRoots(error.0))?;
    let provider = Arc::new(recadero_core::security::tls::provider());
    Ok(WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider)
        .build()
        .expect("there is a root, and no CRL"))
}

/// Takes part in each full handshake of the connections that share some sessions.
#[derive(Debug)]
pub struct Verifier {
    pub trust: Arc<Trust>,
    pub sessions: Arc<TlsSessions>,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let verified =
            self.trust.verifier().verify_server_cert(end_entity, intermediates, server_name, ocsp_response, now)?;
        let now = Duration::from_secs(now.as_secs());
        // Servers also send expired certificates that the chain does not need.
        let of_issuers = intermediates.iter().filter_map(|issuer| valid_until(issuer)).filter(|end| *end > now);
        let end = of_issuers.chain(valid_until(end_entity)).min();
        self.sessions.record_handshake(server_name, end.map(|end| end.saturating_sub(now)));
        Ok(verified)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.trust.verifier().verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.trust.verifier().verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.trust.verifier().supported_verify_schemes()
    }
}
