//! The page that shows a signing secret, and the code that verifies signatures. It opens once after a form, so no link
//! leads to a secret.

use askama::Template;
use askama::filters::HtmlSafe;
use axum::response::Response;
use recadero_api::Service;
use recadero_core::credentials::custom_signature::CustomSignature;
use recadero_core::ids::WorkspaceId;
use recadero_core::store::records::Endpoint;
use recadero_core::webhook::header_names::{WEBHOOK_SIGNATURE, X_WEBHOOK_SIGNATURE};

use super::condition_warnings::condition_warnings;
use super::rotation::Overlap;
use crate::layout::page::{Breadcrumb, Page, show};
use crate::texts::{Text, Texts};
use crate::webhooks::test_event::sample_type;
use crate::widgets::webhook_name::WebhookName;
use crate::workspace::addresses::AddressForm;
use crate::workspace::notices::{lacks_recipients, notices_path};

/// Why the secret is shown.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Occasion {
    EndpointAdded,
    SecretRotated,
    SecretRevealed,
}

/// A complete receiver that verifies signatures.
struct Snippet {
    language: &'static str,
    /// For `webhook-signature`, which also covers the time of the request.
    standard: &'static str,
    /// For `X-Webhook-Signature`.
    body: &'static str,
}

macro_rules! snippet {
    ($language:literal, $extension:literal) => {
        Snippet {
            language: $language,
            standard: include_str!(concat!("../../templates/console/snippets/standard.", $extension)),
            body: include_str!(concat!("../../templates/console/snippets/body.", $extension)),
        }
    };
}

/// `tests/it/receiving/examples/receivers.rs` runs them.
const SNIPPETS: [Snippet; 4] =
    [snippet!("JavaScript (Node)", "js"), snippet!("Python", "py"), snippet!("PHP", "php"), snippet!("Go", "go")];

/// The signature headers with their snippets, as a part of a page.
#[derive(Template)]
#[template(path = "console/setup/snippets.html")]
pub struct Snippets {
    texts: &'static Texts,
    schemes: Vec<Scheme>,
    /// A sentence about the custom signature.
    custom: Option<String>,
}

/// The template escapes its values.
impl HtmlSafe for Snippets {}

struct Scheme {
    id: &'static str,
    label: String,
    intro: Text,
    /// Language and code.
    snippets: [(&'static str, &'static str); SNIPPETS.len()],
}

impl Snippets {
    pub fn new(texts: &'static Texts, signature: Option<&CustomSignature>) -> Self {
        let standard = Scheme {
            id: "standard",
            label: (texts.secret.recommended)("webhook-signature"),
            intro: texts.secret.standard_intro,
            snippets: SNIPPETS.map(|snippet| (snippet.language, snippet.standard)),
        };
        let body = Scheme {
            id: "body",
            label: "X-Webhook-Signature".to_owned(),
            intro: texts.secret.body_intro,
            snippets: SNIPPETS.map(|snippet| (snippet.language, snippet.body)),
        };
        // The code for a header that the custom signature replaces would refuse every request.
        let is_sent = |name| signature.is_none_or(|signature| !signature.replaces(&name));
        let schemes = [is_sent(WEBHOOK_SIGNATURE).then_some(standard), is_sent(X_WEBHOOK_SIGNATURE).then_some(body)];
        let custom = signature.map(|signature| (texts.setup.custom_signature)(&signature.header().spelling));
        Self { texts, schemes: schemes.into_iter().flatten().collect(), custom }
    }
}

#[derive(Template)]
#[template(path = "console/setup/secret.html")]
struct Secret<'a> {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    title: Text,
    secret: &'a str,
    warnings: Vec<String>,
    overlap: Option<Overlap>,
    /// The type of the first test, if the webhook is new and can be tested.
    test_type: Option<&'a str>,
    /// A channel has no use for the secret.
    is_chat: bool,
    is_unverified: bool,
    endpoint_path: String,
    snippets: Snippets,
    /// Whether the webhook is new, and nobody would be told of its failure.
    asks_for_recipient: bool,
    /// `None` if no address can be added.
    address_form: Option<AddressForm>,
    notices_path: String,
}

/// The secret, after someone has created it or asked for it.
pub async fn page(
    service: &Service,
    page: Page,
    workspace: &WorkspaceId,
    endpoint: &Endpoint,
    occasion: Occasion,
) -> Response {
    let texts = page.texts;
    let title = match occasion {
        Occasion::EndpointAdded => texts.secret.added,
        Occasion::SecretRotated => texts.secret.rotated,
        Occasion::SecretRevealed => texts.secret.shown,
    };
    let path = format!("/workspaces/{workspace}/endpoints/{}", endpoint.id);
    let offers_test = occasion == Occasion::EndpointAdded && !endpoint.config.unverified;
    let asks_for_recipient = occasion == Occasion::EndpointAdded && lacks_recipients(service, workspace).await;
    let secret = Secret {
        breadcrumbs: page.breadcrumbs(vec![
            Breadcrumb { name: WebhookName::of(endpoint).text(), path: Some(path.clone()) },
            Breadcrumb::current(title),
        ]),
        texts,
        title,
        secret: endpoint.config.secrets.newest().map_or("", |secret| &secret.text),
        warnings: if occasion == Occasion::EndpointAdded {
            condition_warnings(service, texts, endpoint)
        } else {
            Vec::new()
        },
        overlap: Overlap::of(service, &page, workspace, endpoint),
        test_type: offers_test.then(|| sample_type(service, &endpoint.config.events)),
        is_chat: endpoint.config.format.is_chat(),
        is_unverified: endpoint.config.unverified,
        endpoint_path: format!("{}{path}", page.base()),
        snippets: Snippets::new(texts, service.policy.signature.as_deref()),
        asks_for_recipient,
        address_form: service.confirmation_page().is_ok().then(|| AddressForm::new(&page, workspace).in_place()),
        notices_path: format!("{}{}", page.base(), notices_path(workspace)),
        page,
    };
    show(&secret)
}
