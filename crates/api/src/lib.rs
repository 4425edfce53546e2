//! The HTTP API (section 5 of the contract), with one file per resource, and the server that the console uses as well.
//!
//! - Extractors check the caller (`auth`), the path (`path`) and the request body (`body`) before a handler runs. Every
//!   error is a [`Problem`].
//! - A handler decides nothing about limits, entitlement or enabling. The store and the policy do.
//! - Routes are built from the handlers' `utoipa` annotations, so the OpenAPI document ([`openapi`]) has every route.
//! - What a handler does beyond HTTP is a method of [`Api`], which the console calls too.
//!
//! Rejected: a validation crate that derives the checks of fields. Each error must name the field, say what to do and
//! carry the contract's code.

use std::sync::Arc;

use axum::extract::DefaultBodyLimit;
use axum::{Extension, Router, middleware};
use url::Url;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

use crate::clock::Clock;
use crate::decide::event_types::EventTypes;
use crate::decide::policy::Policy;
use crate::observe::telemetry::Telemetry;
use crate::publisher::Publisher;
use crate::rejects::RejectedMessages;
use crate::store::Store;
use crate::webhook::Sender;
use crate::webhook::guard::Guard;

pub(crate) mod admit;
pub(crate) mod attempts;
pub(crate) mod audit;
pub(crate) mod audit_log;
pub(crate) mod auth;
mod auth_rate_limiter;
pub(crate) mod body;
pub(crate) mod client_certificate;
pub(crate) mod conditional;
mod console_options;
pub mod demo;
pub(crate) mod dropped;
pub(crate) mod endpoints;
pub(crate) mod erasure;
mod event_types;
pub(crate) mod events;
pub(crate) mod fields;
mod grant;
pub(crate) mod idempotency;
pub(crate) mod notices;
pub mod openapi;
pub mod operations;
pub(crate) mod page;
pub(crate) mod path;
pub(crate) mod problem;
mod publish;
pub(crate) mod rate;
pub(crate) mod receiver_auth;
pub(crate) mod rejected;
pub(crate) mod replays;
pub(crate) mod request_metrics;
pub(crate) mod sample;
mod schemas;
pub mod scopes;
mod sequence;
pub mod serve;
mod sessions;
pub(crate) mod signing_keys;
mod stats;
pub(crate) mod time;
mod token_generations;
pub(crate) mod tokens;
pub mod verify;
mod workspaces;

pub use auth::{AdminTokens, Caller};
pub use auth_rate_limiter::INVALID_TOKENS_MAX;
pub use console_options::{AccentColor, ConsoleOptions, Spanish, Theme};
pub use grant::Grant;
pub use problem::{Code, Problem};
pub(crate) use problem::{Errors, ProblemReason};
pub use sessions::CODE_TTL;
pub use tokens::{SignedGrant, WorkspaceTokens};

/// The state that the API's handlers and the console share.
pub struct Api {
    /// Stores workspaces, endpoints, events and attempts.
    pub store: Arc<dyn Store>,
    /// Sends test events to endpoints.
    pub sender: Arc<dyn Sender>,
    /// Publishes events to RabbitMQ.
    pub publisher: Arc<dyn Publisher>,
    /// Lists and replays rejected messages.
    pub rejected_messages: Arc<dyn RejectedMessages>,
    /// The exchange that events are published to.
    pub exchange: String,
    /// The plans that include webhooks, the limits and the error quota.
    pub policy: Policy,
    /// The event types that an endpoint can subscribe to.
    pub event_types: EventTypes,
    /// The largest event, in bytes.
    pub event_bytes_max: usize,
    /// Checks the URLs of endpoints.
    pub guard: Guard,
    /// The tokens that give access to everything.
    pub admin_tokens: AdminTokens,
    /// Signs and verifies workspace tokens.
    pub tokens: WorkspaceTokens,
    /// The base of links to the console. If it is `None`, the links are relative.
    pub public_url: Option<Url>,
    /// How the console looks, and which sites may embed it.
    pub console: Arc<ConsoleOptions>,
    /// The demo that the API belongs to, in `recadero dev`.
    pub demo: Option<Arc<dyn demo::Demo>>,
    /// Gives the time for timestamps, expiry and rate limits.
    pub clock: Clock,
    /// Receives an event for each change that a user makes.
    pub telemetry: Telemetry,
}

/// The routes of the API and of its OpenAPI document. `explorer` is a page to try it.
pub(crate) fn routes(gate: auth::Gate, explorer: Router<Arc<Api>>) -> Router<Arc<Api>> {
    let api = &gate.api;
    let installation = openapi::Installation { event_types: &api.event_types, allow_http: api.guard.allow_http };
    let pages = openapi::pages(&installation, explorer);
    let (routes, _) = documented_routes(api.event_bytes_max).split_for_parts();
    routes.route_layer(middleware::from_fn_with_state(gate, auth::authenticate)).merge(pages)
}

/// The routes of section 5 of the contract, each with its part of the OpenAPI document.
fn documented_routes(event_bytes_max: usize) -> OpenApiRouter<Arc<Api>> {
    let publish = OpenApiRouter::new().routes(routes!(publish::publish));
    OpenApiRouter::new()
        .routes(routes!(event_types::list))
        .routes(routes!(audit_log::list))
        .routes(routes!(workspaces::list))
        .routes(routes!(workspaces::put, workspaces::get, workspaces::delete))
        .routes(routes!(workspaces::quota))
        .routes(routes!(notices::list))
        .routes(routes!(notices::put, notices::delete))
        .routes(routes!(notices::test))
        .routes(routes!(erasure::erase_contact))
        .routes(routes!(sessions::create))
        .routes(routes!(sessions::revoke_all))
        // An event may be larger than any other request body.
        .merge(
            publish
                .layer(DefaultBodyLimit::max(event_bytes_max))
                .layer(Extension(Arc::<publish::PublishLimiter>::default())),
        )
        .routes(routes!(endpoints::across::list))
        .routes(routes!(endpoints::create::create, endpoints::list))
        .routes(routes!(endpoints::get, endpoints::update::patch, endpoints::delete))
        .routes(routes!(endpoints::enable))
        .routes(routes!(endpoints::disable))
        .routes(routes!(endpoints::rotate::reveal_secret))
        .routes(routes!(endpoints::rotate::rotate_secret))
        .routes(routes!(endpoints::rotate::finish_secret_rotation))
        .routes(routes!(endpoints::public_key::get))
        .routes(routes!(endpoints::matching::try_condition))
        .routes(routes!(sample::send))
        .routes(routes!(verify::verify))
        .routes(routes!(stats::list))
        .routes(routes!(attempts::list))
        .routes(routes!(sequence::list))
        .routes(routes!(events::get))
        .routes(routes!(events::resend))
        .routes(routes!(events::unblock::retry))
        .routes(routes!(events::unblock::skip))
        .routes(routes!(dropped::list))
        .routes(routes!(dropped::resend))
        .routes(routes!(dropped::recover))
        .routes(routes!(replays::create, replays::get))
        .routes(routes!(replays::cancel))
        .routes(routes!(rejected::list))
        .routes(routes!(rejected::replay))
}
