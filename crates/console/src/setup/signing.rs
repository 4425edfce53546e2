//! The signing secret, receivers that verify signatures, and the check of a request that a receiver got. They are a part
//! of the settings, and also a page of their own, to which e-mails about rejected requests link.

use std::sync::Arc;

use askama::Template;
use askama::filters::HtmlSafe;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use recadero_api::endpoints::public_key::public_key;
use recadero_api::request::path::EndpointPath;
use recadero_api::setup::verify::signature_headers;
use recadero_api::{Problem, Service};
use recadero_core::store::records::Endpoint;
use recadero_core::webhook::sign::{Mistake, Verdict};

use super::pasted_headers::pasted_headers;
use super::rotation::Overlap;
use super::secret::Snippets;
use crate::access::form::Submission;
use crate::layout::page::{Page, show};
use crate::texts::Texts;
use crate::webhooks::endpoint_head::Tab;
use crate::webhooks::endpoint_tab::EndpointTab;
use crate::webhooks::questions::endpoint_path;

#[derive(Template)]
#[template(path = "console/setup/signing.html")]
struct SigningPage {
    page: Page,
    texts: &'static Texts,
    tab: EndpointTab,
    signing: Signing,
}

/// A part of a page.
#[derive(Template)]
#[template(path = "console/setup/signing_section.html")]
pub struct Signing {
    page: Page,
    texts: &'static Texts,
    /// The path of the endpoint's page.
    path: String,
    overlap: Option<Overlap>,
    /// The key for Ed25519 signatures.
    public_key: Option<String>,
    snippets: Snippets,
    /// Whether the check and the code are unfolded.
    is_open: bool,
    check: Check,
}

/// The template escapes its values.
impl HtmlSafe for Signing {}

/// A pasted request, and what was found.
#[derive(Default)]
struct Check {
    headers: String,
    body: String,
    results: Vec<CheckResult>,
}

/// The result for one signature, or for a request without any.
struct CheckResult {
    header: Option<String>,
    is_valid: bool,
    text: String,
}

impl Signing {
    pub fn new(service: &Service, page: &Page, at: &EndpointPath, endpoint: &Endpoint) -> Self {
        Self {
            page: page.clone(),
            texts: page.texts,
            path: format!("{}{}", page.base(), endpoint_path(at)),
            overlap: Overlap::of(service, page, &at.workspace, endpoint),
            public_key: public_key(endpoint),
            snippets: Snippets::new(page.texts, service.policy.signature.as_deref()),
            is_open: false,
            check: Check::default(),
        }
    }
}

impl CheckResult {
    fn of(texts: &Texts, header: &str, verdict: &Verdict) -> Self {
        let text = match verdict {
            Ok(secrets) if secrets.contains(&0) => texts.check.valid.to_owned(),
            Ok(_) => texts.check.valid_with_earlier.to_owned(),
            // People often paste only some headers, so this says nothing about the request.
            Err(Mistake::MissingHeader(name)) => (texts.setup.missing_header)(name.as_str()),
            Err(mistake) => (texts.mistakes.mistake)(mistake),
        };
        Self { header: Some(header.to_owned()), is_valid: verdict.is_ok(), text }
    }
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/workspaces/{workspace}/endpoints/{endpoint}/signatures", get(show_empty).post(check))
}

async fn show_empty(page: Page, at: EndpointPath, State(service): State<Arc<Service>>) -> Result<Response, Problem> {
    show_page(&service, page, &at, Check::default()).await
}

async fn check(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    Submission { form, .. }: Submission,
) -> Result<Response, Problem> {
    // Not trimmed, because whitespace matters. Browsers send line breaks as CR LF.
    let text = |name| form.get_all(name).next().unwrap_or_default().replace("\r\n", "\n");
    let (headers, body) = (text("headers"), text("body"));
    let pasted = pasted_headers(&headers);
    let known =
        signature_headers(service.policy.signature.as_deref(), pasted.iter().map(|(name, value)| (&**name, &**value)));
    let results = if known.is_empty() {
        vec![CheckResult { header: None, is_valid: false, text: page.texts.setup.no_headers.to_owned() }]
    } else {
        let sent = body.clone().into();
        let diagnosis = service.diagnose_signatures(&at.workspace, &at.endpoint, known, sent, service.now_ms()).await?;
        diagnosis.verdicts().map(|(header, verdict)| CheckResult::of(page.texts, header, verdict)).collect()
    };
    show_page(&service, page, &at, Check { headers, body, results }).await
}

async fn show_page(service: &Service, page: Page, at: &EndpointPath, check: Check) -> Result<Response, Problem> {
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let page = page.in_workspace(service, &at.workspace).await?;
    Ok(show(&SigningPage {
        texts: page.texts,
        tab: EndpointTab::find(service, &page, at, &endpoint, Tab::Signing).await?,
        signing: Signing { is_open: true, check, ..Signing::new(service, &page, at, &endpoint) },
        page,
    }))
}
