//! The client certificate of an endpoint: the fields of the form, and the warning before it expires.

use askama::Template;
use askama::filters::{HtmlSafe, Safe};
use recadero_api::Problem;
use recadero_api::setup::client_certificate::{CertificateChange, FIELD};
use recadero_core::credentials::client_certificate::ClientCertificate;

use crate::access::form::FormData;
use crate::layout::page::Page;
use crate::layout::problem::explain;
use crate::texts::{Text, Texts};
use crate::widgets::timestamp::Timestamp;

/// The values of the fields as they were entered.
#[derive(Default)]
pub struct CertificateValues {
    certificate: String,
    private_key: String,
    is_removed: bool,
    /// The subject of the current certificate.
    current: Option<String>,
}

impl CertificateValues {
    pub fn from_form(form: &FormData) -> Self {
        Self {
            certificate: form.get("client_certificate_certificate").to_owned(),
            private_key: form.get("client_certificate_private_key").to_owned(),
            is_removed: !form.get("remove_certificate").is_empty(),
            current: None,
        }
    }

    pub fn with_current(self, current: Option<&ClientCertificate>) -> Self {
        Self { current: current.map(|certificate| certificate.subject.clone()), ..self }
    }

    pub fn is_empty(&self) -> bool {
        self.certificate.is_empty() && self.private_key.is_empty() && self.current.is_none()
    }

    pub fn has_private_key(&self) -> bool {
        !self.private_key.is_empty()
    }

    /// What the endpoint has once the form is saved: the subject of the current certificate, a new one, or nothing.
    pub fn summary(&self) -> &str {
        if !self.certificate.is_empty() {
            &self.certificate
        } else if self.is_removed {
            ""
        } else {
            self.current.as_deref().unwrap_or_default()
        }
    }

    /// Returns `None` if the certificate stays as it is, and `Some(None)` if it is removed without a replacement.
    pub fn to_change(&self) -> Option<Option<CertificateChange>> {
        let key = Some(self.private_key.clone()).filter(|key| !key.is_empty());
        if self.certificate.is_empty() && key.is_none() {
            return self.is_removed.then_some(None);
        }
        Some(Some(CertificateChange::new(self.certificate.clone(), key)))
    }
}

/// A part of a form. It never contains a private key, so the user has to enter it again after an error.
#[derive(Template)]
#[template(path = "console/setup/certificate_fields.html")]
pub struct CertificateFields {
    texts: &'static Texts,
    certificate: Safe<String>,
    certificate_error: Option<String>,
    key_error: Option<String>,
    is_removed: bool,
    current: Option<String>,
}

/// The template escapes its values.
impl HtmlSafe for CertificateFields {}

impl CertificateFields {
    pub fn new(page: &Page, texts: &'static Texts, values: &CertificateValues, problem: Option<&Problem>) -> Self {
        let error = |name: &str| {
            let problem = problem?.in_field(&format!("{FIELD}.{name}"))?;
            Some(explain(texts, problem).text)
        };
        Self {
            texts,
            certificate: page.form_value(&values.certificate),
            certificate_error: error("certificate"),
            key_error: error("private_key"),
            is_removed: values.is_removed,
            current: values.current.clone(),
        }
    }
}

/// When the certificate of an endpoint expires or has expired, if its owner should replace it now.
pub fn expiry(texts: &Texts, certificate: Option<&ClientCertificate>, now_ms: u64) -> Option<(Text, Timestamp)> {
    let certificate = certificate.filter(|certificate| certificate.warn_at_ms() <= now_ms)?;
    let has_expired = certificate.expires_ms <= now_ms;
    let label = if has_expired { texts.certificate.expired } else { texts.certificate.expires };
    Some((label, Timestamp(certificate.expires_ms)))
}
