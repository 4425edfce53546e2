//! The settings of an endpoint: what it is subscribed to, its signing secret, and how to disable or delete it.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::get;
use recadero_api::request::path::EndpointPath;
use recadero_api::{Problem, Service};
use recadero_core::credentials::receiver_auth::ReceiverAuth;
use recadero_core::ids::EventType;
use recadero_core::routing::conditions::Pattern;
use recadero_core::settings::subscription::{ALL_EVENTS, overlaps};
use recadero_core::store::records::{Config, Endpoint};
use recadero_texts::Locale;

use super::after_last_attempt::Rule;
use super::condition_warnings::condition_warnings;
use super::endpoint_form::conditions::ConditionFields;
use super::exclusions::Exclusions;
use super::signing::Signing;
use crate::layout::page::{Page, show};
use crate::texts::{Text, Texts};
use crate::webhooks::endpoint_head::Tab;
use crate::webhooks::endpoint_tab::EndpointTab;
use crate::widgets::event_names::{includes_all, name};
use crate::widgets::timestamp::{Timestamp, duration};

#[derive(Template)]
#[template(path = "console/setup/settings.html")]
struct SettingsPage {
    page: Page,
    texts: &'static Texts,
    tab: EndpointTab,
    endpoint: Endpoint,
    /// The name of the language of its chat messages.
    language: Text,
    has_all_events: bool,
    event_types: Vec<ListedType>,
    warnings: Vec<String>,
    exclusions: Option<Exclusions>,
    /// The statuses that count as delivered.
    statuses: String,
    /// The time limit of an attempt.
    timeout: String,
    after_last_attempt: Rule,
    signing: Signing,
    header_names: String,
    /// The rate that is in force.
    rate: Option<String>,
    /// The limits of its batches.
    batch: Option<String>,
    /// Whether endpoints can be enabled automatically.
    can_recover: bool,
    changed: Timestamp,
}

/// An event type that the endpoint is subscribed to by name, or has a condition for.
struct ListedType {
    name: String,
    is_subscribed: bool,
    /// The condition as the fields of the form have it.
    fields: Vec<(Text, String)>,
    /// What the fields cannot show, as JSON.
    pattern: String,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/workspaces/{workspace}/endpoints/{endpoint}/settings", get(settings))
}

async fn settings(page: Page, at: EndpointPath, State(service): State<Arc<Service>>) -> Result<Response, Problem> {
    let texts = page.texts;
    let endpoint = service.endpoint_for(page.url_access(), &at.workspace, &at.endpoint).await?;
    let page = page.in_workspace(&service, &at.workspace).await?;
    let rate = service.rate_in_force(&at.workspace, &endpoint).await?;
    let header_names: Vec<_> = endpoint.config.headers.iter().map(|(name, _)| name.as_str()).collect();
    Ok(show(&SettingsPage {
        texts,
        tab: EndpointTab::find(&service, &page, &at, &endpoint, Tab::Settings).await?,
        language: Texts::of(Locale::of(endpoint.config.locale.as_deref().unwrap_or_default())).language_name,
        has_all_events: includes_all(&endpoint.config.events),
        event_types: listed_types(&service, texts, &endpoint.config),
        warnings: condition_warnings(&service, texts, &endpoint),
        exclusions: Exclusions::find(&service, &page, &at.workspace, &endpoint).await?.map(Exclusions::without_link),
        statuses: (texts.settings.statuses)(endpoint.config.success_under(&service.policy)),
        timeout: duration(endpoint.config.timeout_under(&service.policy)),
        after_last_attempt: Rule::new(texts, &service.policy, endpoint.rules, endpoint.on_exhausted),
        signing: Signing::new(&service, &page, &at, &endpoint),
        header_names: header_names.join(", "),
        rate: rate.map(texts.rate.value),
        batch: endpoint.config.batch.map(|limits| (texts.batches.limits)(limits.max_events.into(), limits.max_bytes)),
        can_recover: !service.policy.recovery.is_empty(),
        changed: Timestamp(endpoint.config.updated_ms),
        endpoint,
        page,
    }))
}

fn listed_types(service: &Service, texts: &Texts, config: &Config) -> Vec<ListedType> {
    let named: Vec<_> = config.events.iter().filter(|it| it.as_str() != ALL_EVENTS).collect();
    let others = config.conditions.iter().map(|(event_type, _)| event_type).filter(|it| !named.contains(it));
    let listed = |event_type: &EventType| {
        let pattern = config.conditions.get(event_type).map(Pattern::as_str);
        let condition = ConditionFields::from_pattern(event_type.as_str(), pattern);
        ListedType {
            name: name(texts, &service.event_types, event_type),
            is_subscribed: overlaps(&config.events, event_type),
            fields: condition.in_words(texts),
            pattern: condition.pattern,
        }
    };
    named.iter().copied().chain(others).map(listed).collect()
}
