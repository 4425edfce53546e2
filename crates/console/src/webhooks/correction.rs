//! The button of a next step that changes a webhook's settings, or the addresses that its firewall has to let through.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_core::advice::cause::Cause;
use recadero_core::report::Report;
use recadero_core::report::next_step::NextStep;
use recadero_core::store::records::Endpoint;

use crate::layout::page::Page;
use crate::setup::rotation::newest_secret;
use crate::texts::{Text, Texts};

/// A part of a page. It is empty if the report has neither.
#[derive(Template)]
#[template(path = "console/webhooks/correction.html")]
pub struct Correction {
    page: Page,
    /// The path of the endpoint's page.
    path: String,
    /// `None` for a user who may only read.
    step: Option<NextStep>,
    /// The question whether the event has arrived, which comes before its status is accepted.
    check: Text,
    /// The version of the endpoint's settings.
    version: u64,
    /// The number of its newest secret.
    newest: u64,
    is_chat: bool,
    names_addresses: bool,
}

/// The template escapes its values.
impl HtmlSafe for Correction {}

impl Correction {
    pub fn new(page: &Page, path: &str, endpoint: &Endpoint, report: &Report) -> Self {
        let has_addresses = !page.context.options.egress_addresses.is_empty();
        Self {
            page: page.clone(),
            path: path.to_owned(),
            step: if page.may_write() { report.next_step } else { None },
            check: check(page.texts, report),
            version: endpoint.config.version,
            newest: newest_secret(&endpoint.config),
            is_chat: endpoint.config.format.is_chat(),
            names_addresses: has_addresses && report.receiver.cause().is_some_and(Cause::is_filter),
        }
    }
}

/// The warning above *Enable* and *Resend*, if the receiver's answer does not show that events arrive.
pub fn arrival_check(texts: &Texts, report: &Report) -> Option<String> {
    report.receiver.is_delivery_doubtful().then(|| format!("{} {}", check(texts, report), texts.repair.otherwise_lost))
}

fn check(texts: &Texts, report: &Report) -> Text {
    if report.receiver.is_tested() { texts.repair.check_test } else { texts.repair.check_events }
}
