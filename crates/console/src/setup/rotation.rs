//! The rotation of a signing secret: which secrets sign until when, and the form that finishes the rotation.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::Service;
use recadero_core::ids::WorkspaceId;
use recadero_core::store::records::{Config, Endpoint};

use crate::layout::page::Page;
use crate::texts::Texts;
use crate::widgets::timestamp::Timestamp;

/// A part of a page.
#[derive(Template)]
#[template(path = "console/setup/rotation.html")]
pub struct Overlap {
    texts: &'static Texts,
    endpoint_path: String,
    csrf: String,
    may_write: bool,
    /// The number of the newest secret.
    newest: u64,
    /// The number of secrets that sign.
    secrets: usize,
    /// The headers with signatures, and whether each has a signature of each secret.
    headers: Vec<(String, bool)>,
    /// Until when `X-Webhook-Signature` is made with the oldest secret.
    oldest_until: Timestamp,
    /// Until when `webhook-signature` has a signature of each secret.
    all_until: Timestamp,
}

/// The template escapes its values.
impl HtmlSafe for Overlap {}

impl Overlap {
    /// Returns `None` unless a rotation is in progress.
    pub fn of(service: &Service, page: &Page, workspace: &WorkspaceId, endpoint: &Endpoint) -> Option<Self> {
        let (secrets, now_ms) = (&endpoint.config.secrets, service.now_ms());
        let mut headers = vec![("X-Webhook-Signature".to_owned(), false), ("webhook-signature".to_owned(), true)];
        if let Some(custom) = &service.policy.signature {
            headers.retain(|(name, _)| !custom.header().spelling.eq_ignore_ascii_case(name));
            headers.push((custom.header().spelling.clone(), custom.signs_with_each_secret()));
        }
        Some(Self {
            texts: page.texts,
            endpoint_path: format!("{}/workspaces/{workspace}/endpoints/{}", page.base(), endpoint.id),
            csrf: page.csrf(),
            may_write: page.may_write(),
            newest: newest_secret(&endpoint.config),
            secrets: secrets.signing(now_ms).len(),
            headers,
            oldest_until: Timestamp(secrets.body_signature_until_ms(now_ms)?),
            all_until: Timestamp(secrets.overlap_until_ms(now_ms)?),
        })
    }
}

/// The number of the newest secret. Forms about a rotation send it, because only another secret outdates them.
pub fn newest_secret(config: &Config) -> u64 {
    config.secrets.newest().map_or(0, |secret| secret.number.into())
}
