//! *Speed up deliveries*: the remedies that help a webhook that is behind. More lanes are set here, beside their price and
//! the time that they save. The other remedies lead to their fields in the form. While a webhook has several
//! lanes, its overview leads to a question that takes them back.

use std::sync::Arc;

use askama::Template;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use axum::{Extension, Router};
use recadero_api::endpoints::Depth;
use recadero_api::endpoints::update::Patch;
use recadero_api::request::conditional::IfMatch;
use recadero_api::request::path::EndpointPath;
use recadero_api::{Caller, Problem, Service};
use recadero_core::process::clock::{about, millis};
use recadero_core::report::Report;
use recadero_core::report::remedies::{Obstacle, Remedy};

use super::questions::{self, endpoint_path};
use crate::access::form::FormData;
use crate::layout::flash::Flash;
use crate::layout::outdated::{self, is_outdated};
use crate::layout::page::{Breadcrumb, Page, show};
use crate::texts::{Text, Texts};
use crate::widgets::confirm::{Choice, Question};
use crate::widgets::timestamp::duration;
use crate::widgets::webhook_name::WebhookName;

/// The fewest lanes that deliver the backlog within this time are preselected, because more may overload the receiver.
const GOOD_ENOUGH_MS: u64 = 15 * 60_000;

/// The numbers of lanes that a webhook can return to, each with its value in the form.
const FEWER_LANES: [(u16, &str); 3] = [(1, "1"), (4, "4"), (16, "16")];

#[derive(Template)]
#[template(path = "console/webhooks/speed_up.html")]
struct SpeedUp {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    path: String,
    /// How late events are, and why.
    situation: String,
    offers: Vec<Offer>,
    lane_choices: Vec<LaneChoice>,
    /// Whether all events are in order so far.
    has_one_lane: bool,
    /// The version of the endpoint's settings.
    version: u64,
}

/// A remedy in words.
struct Offer {
    remedy: Remedy,
    heading: Text,
    effect: Text,
    button: Text,
    /// Where its button leads, below the path of the webhook.
    target: &'static str,
}

struct LaneChoice {
    lanes: u16,
    /// The time that the waiting events then take.
    hint: String,
    is_selected: bool,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new()
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/speed-up", get(offer).post(set_lanes))
        .route("/console/workspaces/{workspace}/endpoints/{endpoint}/slow-down", get(ask_fewer_lanes))
}

async fn offer(page: Page, at: EndpointPath, State(service): State<Arc<Service>>) -> Result<Response, Problem> {
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let report = service.report(page.url_access(), &at.workspace, &endpoint, Depth::Full).await;
    // The link in an e-mail may be old. The overview says what the state is.
    if report.remedies.is_empty() {
        return Ok(page.context.redirect(&endpoint_path(&at)));
    }
    let page = page.in_workspace(&service, &at.workspace).await?;
    let texts = page.texts;
    let webhook = Breadcrumb { name: WebhookName::of(&endpoint).text(), path: Some(endpoint_path(&at)) };
    Ok(show(&SpeedUp {
        breadcrumbs: page.breadcrumbs(vec![webhook, Breadcrumb::current(texts.speed_up.title)]),
        texts,
        path: format!("{}{}", page.base(), endpoint_path(&at)),
        situation: situation(texts, endpoint.backlog_events, &report),
        lane_choices: lane_choices(texts, &report, millis(endpoint.config.timeout_under(&service.policy))),
        offers: report.remedies.iter().map(|remedy| Offer::of(texts, *remedy)).collect(),
        has_one_lane: endpoint.config.lanes == 1,
        version: endpoint.config.version,
        page,
    }))
}

fn situation(texts: &Texts, waiting: u64, report: &Report) -> String {
    let mut sentences = vec![(texts.speed_up.waiting)(waiting)];
    if let Some(delay_ms) = report.delay.and_then(|delay| delay.wait_ms) {
        sentences.push((texts.delay.late)(&duration(about(delay_ms))));
    }
    if report.speed.chat_interval_us.is_some() {
        sentences.push(texts.speed_up.chat_limit.to_owned());
    } else if report.speed.obstacle == Some(Obstacle::Refusals) {
        sentences.push(texts.speed_up.refusals.to_owned());
    }
    sentences.join(" ")
}

/// Only a number that is safe for any receiver is preselected.
fn lane_choices(texts: &Texts, report: &Report, timeout_ms: u64) -> Vec<LaneChoice> {
    let present_ms = report.delay.and_then(|delay| delay.wait_ms).unwrap_or_default();
    let time_ms = |lanes| report.speed.time_ms_with(lanes, present_ms);
    let choices = report.speed.lane_choices();
    let safe: Vec<_> = choices.iter().filter(|lanes| report.speed.is_safe_with(**lanes, timeout_ms)).collect();
    let selected = safe.iter().find(|lanes| time_ms(***lanes) <= GOOD_ENOUGH_MS).or(safe.last()).copied();
    let choice = |lanes: &u16| {
        let mut hint = (texts.speed_up.saving)(&duration(about(time_ms(*lanes))), &duration(about(present_ms)));
        if !safe.contains(&lanes) {
            hint = format!("{hint} {}", texts.speed_up.needs_workers);
        }
        LaneChoice { lanes: *lanes, hint, is_selected: Some(lanes) == selected }
    };
    choices.iter().map(choice).collect()
}

async fn ask_fewer_lanes(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
) -> Result<Response, Problem> {
    page.require_write()?;
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let texts = &page.texts.speed_up;
    let present = endpoint.config.lanes;
    if present == 1 {
        return Ok(outdated::redirect(&page, &endpoint_path(&at), texts.already_one_lane));
    }
    let choice = |(lanes, value)| Choice {
        name: "lanes",
        value,
        label: (texts.at_a_time)(lanes),
        hint: if lanes == 1 { texts.all_in_order.to_owned() } else { String::new() },
        is_selected: lanes == 1,
    };
    let question = Question {
        title: texts.fewer_question.to_owned(),
        effects: vec![format!("{} {}", (texts.lanes_set)(present), texts.fewer_effect)],
        legend: texts.how_many,
        choices: FEWER_LANES.into_iter().filter(|(lanes, _)| *lanes < present).map(choice).collect(),
        fields: vec![("version", endpoint.config.version.to_string())],
        button: texts.fewer.to_owned(),
        action: format!("{}/speed-up", endpoint_path(&at)),
        cancel: endpoint_path(&at),
        ..Question::default()
    };
    let page = page.in_workspace(&service, &at.workspace).await?;
    Ok(questions::show(page, &at, &endpoint, question))
}

async fn set_lanes(
    page: Page,
    at: EndpointPath,
    State(service): State<Arc<Service>>,
    Extension(caller): Extension<Caller>,
    form: FormData,
) -> Result<Response, Problem> {
    // What is not a number becomes 0, which the service refuses.
    let lanes = form.get("lanes").parse().unwrap_or(0);
    let version = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?.config.version;
    if is_outdated(&form, "version", version) {
        return Ok(outdated::redirect(&page, &endpoint_path(&at), page.texts.outdated.settings_changed));
    }
    let patch = Patch { lanes: Some(lanes), ..Patch::default() };
    service.update_endpoint(&caller, &at.workspace, &at.endpoint, &IfMatch::version(version), patch).await?;
    Ok(Flash::success((page.texts.speed_up.lanes_set)(lanes)).redirect(&page, &endpoint_path(&at)))
}

impl Offer {
    fn of(texts: &Texts, remedy: Remedy) -> Self {
        let texts = &texts.speed_up;
        let target = match remedy {
            Remedy::Lanes | Remedy::ReceiverLimit => "",
            Remedy::Batches | Remedy::LargerBatches => "/edit#batch",
            Remedy::HigherRate => "/edit#rate_events",
            Remedy::FewerEvents => "/edit#events",
        };
        Self {
            remedy,
            heading: (texts.heading)(remedy),
            effect: (texts.effect)(remedy),
            button: (texts.button)(remedy),
            target,
        }
    }
}
