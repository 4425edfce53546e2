//! What is asked before an endpoint is enabled, disabled or deleted, or gets a new secret.

use axum::response::Response;
use recadero_api::Api;
use recadero_api::path::EndpointPath;
use recadero_core::decide::signing::{OVERLAP_HOURS, OVERLAP_HOURS_MAX};
use recadero_core::store::records::Endpoint;

use crate::frame::page::{Breadcrumb, Page};
use crate::widgets::confirm::{Choice, Question};
use crate::widgets::timestamp::duration;
use crate::widgets::webhook_name::WebhookName;

/// The value of the parameter `from` if the action was chosen in the list of webhooks.
pub const FROM_LIST: &str = "list";

/// The same as the query of a link.
pub const FROM_LIST_QUERY: &str = "?from=list";

/// What is known when a user enables an endpoint.
#[derive(Default)]
pub struct Enable {
    /// The page to return to.
    pub back: String,
    /// Whether to discard the queued events.
    pub discard: bool,
    /// Why the test event failed, if one was sent.
    pub failure: Option<String>,
}

pub fn enable(api: &Api, page: Page, at: &EndpointPath, endpoint: &Endpoint, given: Enable) -> Response {
    let texts = page.texts;
    let Enable { back, discard, failure } = given;
    let queued = endpoint.backlog_events;
    let retention = duration(api.policy.limits.dropped_retention);
    let choice = |value, label: fn(u64) -> String, hint, is_selected| Choice {
        name: "backlog",
        value,
        label: label(queued),
        hint,
        is_selected,
    };
    let mut fields = from_field(at, &back);
    let is_unverified = endpoint.config.unverified;
    let title = if is_unverified { texts.confirm.verify } else { texts.confirm.enable };
    let effect = if is_unverified { texts.confirm.verify_effect } else { texts.confirm.enable_effect };
    let mut question = Question {
        title: title(&WebhookName::of(&endpoint.config).text()),
        effects: vec![effect.to_owned()],
        button: texts.enable_label(endpoint).to_owned(),
        action: format!("{}/enable", endpoint_path(at)),
        cancel: back,
        ..Question::default()
    };
    if queued > 0 {
        question.legend = texts.queue.title;
        question.choices = vec![
            choice("deliver", texts.confirm.deliver, String::new(), !discard),
            choice("discard", texts.confirm.discard, (texts.confirm.discard_effect)(&retention), discard),
        ];
    }
    if let Some(failure) = failure {
        question.warning = Some((texts.confirm.still_failing)(&failure));
        question.button = texts.confirm.enable_anyway.to_owned();
        fields.push(("anyway", "1".to_owned()));
    }
    question.fields = fields;
    show(page, at, endpoint, question)
}

pub fn disable(page: Page, at: &EndpointPath, endpoint: &Endpoint, back: String) -> Response {
    let texts = page.texts;
    let question = Question {
        title: (texts.confirm.disable)(&WebhookName::of(&endpoint.config).text()),
        effects: vec![(texts.confirm.disable_effect)(endpoint.backlog_events), texts.confirm.disable_undo.to_owned()],
        fields: from_field(at, &back),
        button: texts.actions.disable.to_owned(),
        action: format!("{}/disable", endpoint_path(at)),
        cancel: back,
        ..Question::default()
    };
    show(page, at, endpoint, question)
}

pub fn delete(page: Page, at: &EndpointPath, endpoint: &Endpoint, back: String) -> Response {
    let texts = page.texts;
    let question = Question {
        title: (texts.confirm.delete)(&WebhookName::of(&endpoint.config).text()),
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
        title: (texts.confirm.rotate)(&WebhookName::of(&endpoint.config).text()),
        warning: endpoint.config.secrets.overlap_until_ms(now_ms).map(|_| texts.confirm.rotating.to_owned()),
        effects: effects.map(str::to_owned).to_vec(),
        legend: texts.confirm.switch_after,
        choices: vec![choice("1", 1), choice("24", 24), choice("72", OVERLAP_HOURS_MAX)],
        fields: vec![("version", endpoint.config.version.to_string())],
        button: texts.secret.rotate.to_owned(),
        action: format!("{}/rotate-secret", endpoint_path(at)),
        cancel: format!("{}/signatures", endpoint_path(at)),
        ..Question::default()
    };
    show(page, at, endpoint, question)
}

fn show(page: Page, at: &EndpointPath, endpoint: &Endpoint, question: Question) -> Response {
    let name = WebhookName::of(&endpoint.config).text();
    let breadcrumbs = page.breadcrumbs(vec![Breadcrumb { name, path: Some(endpoint_path(at)) }]);
    question.show(page, breadcrumbs)
}

/// The form's field that leads back to the list.
fn from_field(at: &EndpointPath, back: &str) -> Vec<(&'static str, String)> {
    if back == endpoint_path(at) { Vec::new() } else { vec![("from", FROM_LIST.to_owned())] }
}

pub fn endpoint_path(at: &EndpointPath) -> String {
    format!("/workspaces/{}/endpoints/{}", at.workspace, at.endpoint)
}
