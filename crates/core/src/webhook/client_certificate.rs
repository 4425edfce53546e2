//! Checks the client certificate of an endpoint, and loads it for TLS.

use std::sync::Arc;

use rustls::crypto::ring::sign::any_supported_type;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SigningKey};
use x509_cert::Certificate;
use x509_cert::der::Decode as _;
use x509_cert::spki::SubjectPublicKeyInfoRef;

use crate::credentials::client_certificate::ClientCertificate;
use crate::parsing::text::one_line;
use crate::process::clock::{millis, rfc3339};
use crate::security::sha256;

/// The longest chain and the longest private key, in characters. The largest keys that are supported have 3,300.
pub const PEM_CHARS_MAX: usize = 16 * 1024;

/// The longest subject or issuer that is shown, in characters.
const NAME_CHARS_MAX: usize = 500;

/// Why a certificate or its key cannot be used. The message never contains any part of the key.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum CertificateProblem {
    /// The text has no certificate.
    #[error("must have a certificate in PEM format, which begins with `-----BEGIN CERTIFICATE-----`")]
    NoCertificate,
    /// The certificate is no longer valid.
    #[error("the certificate expired at {0}")]
    Expired(String),
    /// The endpoint does not use TLS.
    #[error("can only be used with a URL that begins with `https://`")]
    NoTls,
    /// The text has no private key.
    #[error("must be a private key in PEM format, which begins with `-----BEGIN PRIVATE KEY-----` or similar")]
    NoKey,
    /// The key has a passphrase.
    #[error("the key is encrypted with a passphrase; decrypt it, for example with `openssl pkey`")]
    EncryptedKey,
    /// The key has another algorithm or size.
    #[error("the key is not supported; use RSA with 2,048 to 4,096 bits, ECDSA with P-256 or P-384, or Ed25519")]
    UnsupportedKey,
    /// The key belongs to another certificate.
    #[error("the key does not fit the certificate, which must be the first of its chain")]
    OtherKey,
}

impl CertificateProblem {
    /// Whether the problem is about the private key, not the certificate.
    pub fn is_about_key(&self) -> bool {
        !matches!(self, Self::NoCertificate | Self::Expired(_) | Self::NoTls)
    }
}

/// Checks a certificate with its intermediate authorities, and its private key. Both are PEM.
///
/// # Errors
///
/// The first problem found.
pub fn check(chain: String, private_key: String, now_ms: u64) -> Result<ClientCertificate, CertificateProblem> {
    let certificates = read_chain(&chain)?;
    let der = &certificates[0];
    let certificate = Certificate::from_der(der).map_err(|_| CertificateProblem::NoCertificate)?;
    let certificate = certificate.tbs_certificate();
    let expires_ms = millis(certificate.validity().not_after.to_unix_duration());
    if expires_ms <= now_ms {
        return Err(CertificateProblem::Expired(rfc3339(expires_ms)));
    }
    let key = read_key(&private_key)?;
    // Compared here and not by rustls, which cannot read certificates of version 1. Many client certificates have it.
    let public_key = key.public_key();
    let public_key = public_key.as_ref().and_then(|key| SubjectPublicKeyInfoRef::from_der(key).ok());
    let certified = &certificate.subject_public_key_info().subject_public_key;
    if public_key.is_none_or(|key| key.subject_public_key.raw_bytes() != certified.raw_bytes()) {
        return Err(CertificateProblem::OtherKey);
    }
    Ok(ClientCertificate {
        subject: one_line(&certificate.subject().to_string(), NAME_CHARS_MAX),
        issuer: one_line(&certificate.issuer().to_string(), NAME_CHARS_MAX),
        fingerprint: sha256::hex(sha256::digest(&[der])),
        valid_from_ms: millis(certificate.validity().not_before.to_unix_duration()),
        expires_ms,
        chain,
        private_key,
    })
}

/// Loads a certificate for TLS. It may have expired.
///
/// # Errors
///
/// If it was not checked.
pub fn load(certificate: &ClientCertificate) -> Result<CertifiedKey, CertificateProblem> {
    Ok(CertifiedKey::new(read_chain(&certificate.chain)?, read_key(&certificate.private_key)?))
}

/// The certificates in a text, at least one.
fn read_chain(pem: &str) -> Result<Vec<CertificateDer<'static>>, CertificateProblem> {
    let certificates = CertificateDer::pem_slice_iter(pem.as_bytes()).collect::<Result<Vec<_>, _>>();
    certificates.ok().filter(|certificates| !certificates.is_empty()).ok_or(CertificateProblem::NoCertificate)
}

fn read_key(pem: &str) -> Result<Arc<dyn SigningKey>, CertificateProblem> {
    // In the names of PKCS#8 blocks and in the headers of older ones.
    if pem.contains("ENCRYPTED") {
        return Err(CertificateProblem::EncryptedKey);
    }
    let key = PrivateKeyDer::from_pem_slice(pem.as_bytes()).map_err(|_| CertificateProblem::NoKey)?;
    any_supported_type(&key).map_err(|_| CertificateProblem::UnsupportedKey)
}

/// When a certificate in DER expires, as Unix time. `None` if it cannot be read.
pub fn valid_until(der: &[u8]) -> Option<std::time::Duration> {
    Some(Certificate::from_der(der).ok()?.tbs_certificate().validity().not_after.to_unix_duration())
}

#[cfg(test)]
mod tests {
    use rcgen::{CertificateParams, DnType, KeyPair, date_time_ymd};

    use super::*;

    const NOW_MS: u64 = 1_800_000_000_000;

    fn issue(key: &KeyPair, until_year: i32) -> String {
        let mut params = CertificateParams::new([]).unwrap();
        params.distinguished_name.push(DnType::OrganizationName, "Acme\u{202e}");
        (params.not_before, params.not_after) = (date_time_ymd(2020, 1, 1), date_time_ymd(until_year, 1, 1));
        params.self_signed(key).unwrap().pem()
    }

    #[test]
    fn a_certificate_with_its_key_is_described() {
        let key = KeyPair::generate().unwrap();
        let certificate = check(issue(&key, 2030), key.serialize_pem(), NOW_MS).unwrap();
        assert_eq!(certificate.subject, "O=Acme\\u202e,CN=rcgen self signed cert");
        assert_eq!((certificate.valid_from_ms, certificate.expires_ms), (1_577_836_800_000, 1_893_456_000_000));
        assert_eq!(certificate.fingerprint.len(), 64);
        assert!(load(&certificate).is_ok() && !format!("{certificate:?}").contains("PRIVATE"));
    }

    #[test]
    fn each_mistake_has_its_own_message() {
        let key = KeyPair::generate().unwrap();
        let (pem, other) = (key.serialize_pem(), KeyPair::generate().unwrap().serialize_pem());
        let check = |chain: &str, key: &str| check(chain.to_owned(), key.to_owned(), NOW_MS).unwrap_err();
        let valid = issue(&key, 2030);
        let damaged = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
        for chain in ["", "AAAA", damaged, &pem, &valid[..valid.len() / 2]] {
            assert_eq!(check(chain, &pem), CertificateProblem::NoCertificate, "{chain}");
        }
        assert_eq!(check(&issue(&key, 2021), &pem), CertificateProblem::Expired("2021-01-01T00:00:00.000Z".to_owned()));
        assert_eq!(check(&valid, &other), CertificateProblem::OtherKey);
        assert_eq!(check(&valid, &valid), CertificateProblem::NoKey);
        let of_another_kind = "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n";
        assert_eq!(check(&valid, of_another_kind), CertificateProblem::UnsupportedKey);
        let encrypted = "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-128-CBC,00\n\nAAAA\n";
        for encrypted in
            [encrypted, "-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----\n"]
        {
            assert_eq!(check(&valid, encrypted), CertificateProblem::EncryptedKey);
        }
    }
}
