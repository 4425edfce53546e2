//! What is asked before an endpoint is disabled or deleted, or gets a new secret.

use axum::response::Response;
use recadero_api::Service;
use recadero_api::request::path::{EndpointPath, EventPath};
use recadero_core::credentials::signing::{OVERLAP_HOURS, OVERLAP_HOURS_MAX};
use recadero_core::store::records::Endpoint;

use crate::layout::page::{Breadcrumb, Page};
use crate::setup::rotation::newest_secret;
use crate::texts::Texts;
use crate::widgets::confirm::{Choice, Question};
use crate::widgets::timestamp::duration;
use crate::widgets::webhook_name::WebhookName;

/// The value of the parameter `from` if the action was chosen in the list of webhooks.
pub const FROM_LIST: &str = "list";

/// The same as the query of a link.
pub const FROM_LIST_QUERY: &str = "?from=list";

pub fn disable(service: &Service, page: Page, at: &EndpointPath, endpoint: &Endpoint, back: String) -> Response {
    let texts = page.texts;
    let question = Question {
        title: (texts.confirm.disable)(&WebhookName::of(endpoint).text()),
        effects: vec![
            (texts.confirm.disable_effect)(endpoint.backlog_events),
            waiting_limit(service, texts, endpoint),
            texts.confirm.disable_undo.to_owned(),
        ],
        fields: from_field(at, &back),
        button: texts.actions.disable.to_owned(),
        action: format!("{}/disable", endpoint_path(at)),
        cancel: back,
        ..Question::default()
    };
    show(page, at, endpoint, question)
}

/// How long the events of a disabled endpoint wait, and how many.
pub fn waiting_limit(service: &Service, texts: &Texts, endpoint: &Endpoint) -> String {
    let age = duration(endpoint.rules.age);
    if endpoint.spills() {
        (texts.overview.waiting_age)(&age)
    } else {
        (texts.overview.waiting_limit)(&age, service.policy.limits.backlog_events)
    }
}

pub fn delete(page: Page, at: &EndpointPath, endpoint: &Endpoint, back: String) -> Response {
    let texts = page.texts;
    let question = Question {
        title: (texts.confirm.delete)(&WebhookName::of(endpoint).text()),
        effects: vec![(texts.confirm.delete_effect)(endpoint.backlog_events), texts.confirm.cannot_undo.to_owned()],
        button: texts.actions.delete.to_owned(),
        is_dangerous: true,
        action: format!("{}/delete", endpoint_path(at)),
        cancel: back,
        ..Question::default()
    };
    show(page, at, endpoint, question)
}

pub fn rotate(page: Page, at: &EndpointPath, endpoint: &Endpoint, now_ms: u64) -> Response {
    let texts = page.texts;
    let choice = |value, hours| Choice {
        name: "overlap_hours",
        value,
        label: (texts.confirm.hours)(hours),
        hint: String::new(),
        is_selected: hours == OVERLAP_HOURS,
    };
    let effects = [texts.confirm.rotate_standard, texts.confirm.rotate_body, texts.confirm.rotate_undo];
    let question = Question {
        title: (texts.confirm.rotate)(&WebhookName::of(endpoint).text()),
        warning: endpoint.config.secrets.overlap_until_ms(now_ms).map(|_| texts.confirm.rotating.to_owned()),
        effects: effects.map(str::to_owned).to_vec(),
        legend: texts.confirm.switch_after,
        choices: vec![choice("1", 1), choice("24", 24), choice("72", OVERLAP_HOURS_MAX)],
        fields: vec![("newest", newest_secret(&endpoint.config).to_string())],
        button: texts.secret.rotate.to_owned(),
        action: format!("{}/rotate-secret", endpoint_path(at)),
        cancel: format!("{}/signatures", endpoint_path(at)),
        ..Question::default()
    };
    show(page, at, endpoint, question)
}

pub fn show(page: Page, at: &EndpointPath, endpoint: &Endpoint, question: Question) -> Response {
    let name = WebhookName::of(endpoint).text();
    let breadcrumbs = page.breadcrumbs(vec![Breadcrumb { name, path: Some(endpoint_path(at)) }]);
    question.show(page, breadcrumbs)
}

/// The form's field that leads back to the list.
pub fn from_field(at: &EndpointPath, back: &str) -> Vec<(&'static str, String)> {
    if back == endpoint_path(at) { Vec::new() } else { vec![("from", FROM_LIST.to_owned())] }
}

pub fn endpoint_path(at: &EndpointPath) -> String {
    format!("/workspaces/{}/endpoints/{}", at.workspace, at.endpoint)
}

/// The overview of an event's endpoint. It shows the attempt that follows an action on the event.
pub fn overview_path(at: &EventPath) -> String {
    format!("/workspaces/{}/endpoints/{}", at.workspace, at.endpoint)
}
