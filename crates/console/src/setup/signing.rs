//! The signing secret, receivers that verify signatures, and the check of a request that a receiver got. E-mails about
//! rejected requests link to this page.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use recadero_api::endpoints::public_key::public_key;
use recadero_api::path::EndpointPath;
use recadero_api::verify::signature_headers;
use recadero_api::{Api, Problem};
use recadero_core::webhook::sign::Verdict;

use super::rotation::Overlap;
use super::secret::Snippets;
use crate::access::form::FormData;
use crate::frame::page::{Page, show};
use crate::texts::Texts;
use crate::webhooks::endpoint_head::Tab;
use crate::webhooks::endpoint_tab::EndpointTab;

#[derive(Template)]
#[template(path = "console/signing.html")]
struct Signing {
    page: Page,
    texts: &'static Texts,
    tab: EndpointTab,
    overlap: Option<Overlap>,
    /// The key for Ed25519 signatures.
    public_key: Option<String>,
    snippets: Snippets,
    headers: String,
    body: String,
    results: Vec<CheckResult>,
}

/// The result for one signature.
struct CheckResult {
    header: &'static str,
    is_valid: bool,
    text: String,
}

impl CheckResult {
    fn of(texts: &Texts, header: &'static str, verdict: &Verdict) -> Self {
        let text = match verdict {
            Ok(secrets) if secrets.contains(&0) => texts.check.valid.to_owned(),
            Ok(_) => texts.check.valid_with_earlier.to_owned(),
            Err(mistake) => (texts.mistake)(mistake),
        };
        Self { header, is_valid: verdict.is_ok(), text }
    }
}

pub fn routes() -> Router<Arc<Api>> {
    Router::new().route("/console/workspaces/{workspace}/endpoints/{endpoint}/signatures", get(show_empty).post(check))
}

async fn show_empty(page: Page, at: EndpointPath, State(api): State<Arc<Api>>) -> Result<Response, Problem> {
    let page = page.in_workspace(&api, &at.workspace).await?;
    show_page(&api, page, &at, [String::new(), String::new()], Vec::new()).await
}

async fn check(page: Page, at: EndpointPath, State(api): State<Arc<Api>>, form: FormData) -> Result<Response, Problem> {
    // Not trimmed, because whitespace matters. Browsers send line breaks as CR LF.
    let text = |name| form.get_all(name).next().unwrap_or_default().replace("\r\n", "\n");
    let (headers, body) = (text("headers"), text("body"));
    let pairs = headers.lines().filter_map(|line| line.split_once(':'));
    let (headers_map, sent) = (signature_headers(pairs), body.clone().into());
    let diagnosis = api.diagnose_signatures(&at.workspace, &at.endpoint, headers_map, sent, api.now_ms()).await?;
    let page = page.in_workspace(&api, &at.workspace).await?;
    let results = vec![
        CheckResult::of(page.texts, "webhook-signature", &diagnosis.standard),
        CheckResult::of(page.texts, "X-Webhook-Signature", &diagnosis.body),
    ];
    show_page(&api, page, &at, [headers, body], results).await
}

async fn show_page(
    api: &Api,
    page: Page,
    at: &EndpointPath,
    [headers, body]: [String; 2],
    results: Vec<CheckResult>,
) -> Result<Response, Problem> {
    let texts = page.texts;
    let endpoint = api.endpoint(&at.workspace, &at.endpoint).await?;
    Ok(show(&Signing {
        texts,
        tab: EndpointTab::find(api, &page, at, &endpoint, Tab::Signing).await?,
        overlap: Overlap::of(&page, &at.workspace, &endpoint, api.now_ms()),
        public_key: public_key(&endpoint),
        snippets: Snippets::new(texts),
        headers,
        body,
        results,
        page,
    }))
}
