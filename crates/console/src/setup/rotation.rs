//! The rotation of a signing secret: which secrets sign until when, and the form that finishes the rotation.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_core::decide::ids::WorkspaceId;
use recadero_core::store::records::Endpoint;

use crate::frame::page::Page;
use crate::texts::Texts;
use crate::widgets::timestamp::Timestamp;

/// A part of a page.
#[derive(Template)]
#[template(path = "console/rotation.html")]
pub struct Overlap {
    texts: &'static Texts,
    endpoint_path: String,
    csrf: String,
    may_write: bool,
    version: u64,
    /// The number of secrets that sign.
    secrets: usize,
    /// Until when `X-Webhook-Signature` is made with the oldest secret.
    oldest_until: Timestamp,
    /// Until when `webhook-signature` has a signature of each secret.
    all_until: Timestamp,
}

/// The template escapes its values.
impl HtmlSafe for Overlap {}

impl Overlap {
    /// Returns `None` unless a rotation is in progress.
    pub fn of(page: &Page, workspace: &WorkspaceId, endpoint: &Endpoint, now_ms: u64) -> Option<Self> {
        let secrets = &endpoint.config.secrets;
        Some(Self {
            texts: page.texts,
            endpoint_path: format!("{}/workspaces/{workspace}/endpoints/{}", page.base(), endpoint.id),
            csrf: page.csrf(),
            may_write: page.may_write(),
            version: endpoint.config.version,
            secrets: secrets.signing(now_ms).len(),
            oldest_until: Timestamp(secrets.body_signature_until_ms(now_ms)?),
            all_until: Timestamp(secrets.overlap_until_ms(now_ms)?),
        })
    }
}
