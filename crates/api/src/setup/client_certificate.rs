//! The client certificate for an endpoint's receiver, in requests and responses.

use recadero_core::credentials::client_certificate::ClientCertificate;
use recadero_core::parsing::input::file;
use recadero_core::process::clock::rfc3339;
use recadero_core::store::records::Config;
use recadero_core::webhook::client_certificate::{CertificateProblem, PEM_CHARS_MAX, check};
use serde::{Deserialize, Deserializer, Serialize};
use utoipa::ToSchema;

use crate::request::body::{not_null, object};
use crate::{Code, Problem, ProblemReason};

/// The field of an endpoint.
pub const FIELD: &str = "client_certificate";

/// The certificate that the receiver gets if it asks for one.
#[derive(Serialize, ToSchema)]
#[schema(as = ClientCertificate)]
pub struct CertificateView {
    /// Who the certificate is for.
    subject: String,
    /// The authority that issued it.
    issuer: String,
    /// When it expires.
    #[schema(format = DateTime)]
    expires_at: String,
    /// Its SHA-256 digest in hexadecimal.
    fingerprint: String,
}

impl From<ClientCertificate> for CertificateView {
    fn from(certificate: ClientCertificate) -> Self {
        let ClientCertificate { subject, issuer, fingerprint, expires_ms, .. } = certificate;
        Self { subject, issuer, expires_at: rfc3339(expires_ms), fingerprint }
    }
}

/// A certificate in a request. Without a private key, the current one stays, because clients cannot read it to send it again.
#[derive(Clone, Serialize)]
#[serde(transparent)]
pub struct CertificateChange(Pem);

#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Pem {
    certificate: String,
    #[serde(default, deserialize_with = "not_null", skip_serializing_if = "Option::is_none")]
    private_key: Option<String>,
}

impl<'de> Deserialize<'de> for CertificateChange {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        // The usual error would repeat a text that is in the wrong place, which may be the key.
        let expected = "must be an object with the texts `certificate` and `private_key`";
        object(deserializer).map(Self).map_err(|_| serde::de::Error::custom(expected))
    }
}

impl CertificateChange {
    /// A certificate and its key, as PEM.
    pub fn new(certificate: String, private_key: Option<String>) -> Self {
        Self(Pem { certificate, private_key })
    }

    /// Checks the certificate with its new key, or with the current one.
    fn apply(self, now_ms: u64, current: Option<&ClientCertificate>) -> Result<ClientCertificate, Problem> {
        let Pem { certificate, private_key } = self.0;
        let private_key = private_key.or_else(|| Some(current?.private_key.clone())).unwrap_or_default();
        for (name, pem) in [("certificate", &certificate), ("private_key", &private_key)] {
            let chars = pem.chars().count();
            if chars > PEM_CHARS_MAX {
                let detail = format!("has {chars} characters; the maximum is {PEM_CHARS_MAX}");
                let reason = ProblemReason::TooLong { chars, chars_max: PEM_CHARS_MAX };
                return Err(invalid(name, detail).with_reason(reason));
            }
        }
        // A certificate that was accepted before is no problem of this request, even if it has expired since.
        let normal = |pem: &str| file::pem(pem.as_bytes());
        let (certificate, private_key) = (normal(&certificate), normal(&private_key));
        if let Some(current) =
            current.filter(|it| normal(&it.chain) == certificate && normal(&it.private_key) == private_key)
        {
            return Ok(current.clone());
        }
        check(certificate, private_key, now_ms).map_err(|problem| {
            let name = if problem.is_about_key() { "private_key" } else { "certificate" };
            invalid(name, &problem).with_reason(ProblemReason::InvalidCertificate(problem))
        })
    }
}

fn invalid(name: &str, sentence: impl std::fmt::Display) -> Problem {
    Problem::with_field(Code::InvalidBody, &format!("{FIELD}.{name}"), sentence)
}

/// Sets or removes the client certificate of an endpoint, or leaves it as it is. Checks that it fits the URL.
pub fn change(config: &mut Config, change: Option<Option<CertificateChange>>, now_ms: u64) -> Result<(), Problem> {
    if let Some(change) = change {
        let current = config.client_certificate.take();
        config.client_certificate = change.map(|change| change.apply(now_ms, current.as_ref())).transpose()?;
    }
    if config.client_certificate.is_none() || !config.url.starts_with("http:") {
        return Ok(());
    }
    let problem = CertificateProblem::NoTls;
    Err(invalid("certificate", &problem).with_reason(ProblemReason::InvalidCertificate(problem)))
}
