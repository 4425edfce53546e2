//! The TLS settings of deliveries: which root certificates are trusted.
//!
//! These are the system's and the operator's extra ones (`RECADERO_CA_FILE`). Container images often have no
//! certificates. Mozilla's are then used, which are built in.
//!
//! An endpoint can have a client certificate, which is sent to servers that ask for one.
//!
//! The connections of such an endpoint are not shared with others, and are not reused after the endpoint changes.
//! Neither are connections shared by an endpoint whose timeout differs from the default.

use std::sync::Arc;

use recadero_core::credentials::client_certificate::ClientCertificate;
use recadero_core::process::clock::Clock;
use recadero_core::security::renewal::Renewal;
use recadero_core::webhook::client_certificate::{self, CertificateProblem};
use rustls::ClientConfig;
use rustls::client::Resumption;
use rustls::sign::SingleCertAndKey;

use crate::connecting::tls_sessions::TlsSessions;
use crate::connecting::verifier::{Trust, Verifier};

/// Makes ring the default cryptography provider of this process, for all TLS clients that do not choose one. Further
/// calls have no effect.
pub fn install_crypto() {
    // Fails only if a provider is already installed.
    let _ = recadero_core::security::tls::provider().install_default();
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
    let provider = Arc::new(recadero_core::security::tls::provider());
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
