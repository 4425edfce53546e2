//! The HTTP API (section 5 of the contract), with one file per resource, and the server that the console uses as well.
//!
//! - Extractors check the caller (`auth`), the path (`path`) and the request body (`body`) before a handler runs. Every
//!   error is a [`Problem`].
//! - A handler decides nothing about limits, entitlement or enabling. The store and the policy do.
//! - Routes are built from the handlers' `utoipa` annotations, so the OpenAPI document ([`openapi`]) has every route.
//! - What a handler does beyond HTTP is a method of [`Service`], which the console calls too.
//!
//! Rejected: a validation crate that derives the checks of fields. Each error must name the field, say what to do and
//! carry the contract's code.

#![warn(clippy::print_stdout, clippy::print_stderr)]

use std::sync::Arc;

use axum::extract::DefaultBodyLimit;
use axum::{Router, middleware};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

mod auth_rate_limiter;
mod console_options;
pub mod demo;
mod event_types;
mod grant;
pub mod library;
pub mod openapi;
pub mod operations;
mod platform;
mod publish;
mod queue;
mod schemas;
pub mod scopes;
mod sequence;
pub mod serve;
mod service;
mod sessions;
mod staff;
mod stats;
pub mod swagger_ui;
mod token_generations;
pub mod verify;
mod workspaces;

// What the console and the public port need as well. It is not part of the library's interface.
#[doc(hidden)]
pub mod admit;
#[doc(hidden)]
pub mod archived;
#[doc(hidden)]
pub mod attempts;
#[doc(hidden)]
pub mod audit;
#[doc(hidden)]
pub mod audit_log;
#[doc(hidden)]
pub mod auth;
#[doc(hidden)]
pub mod batch;
#[doc(hidden)]
pub mod body;
#[doc(hidden)]
pub mod client_certificate;
#[doc(hidden)]
pub mod conditional;
pub mod console_page;
#[doc(hidden)]
pub mod console_session;
#[doc(hidden)]
pub mod dropped;
#[doc(hidden)]
pub mod endpoints;
#[doc(hidden)]
pub mod erasure;
#[doc(hidden)]
pub mod events;
#[doc(hidden)]
pub mod fields;
mod format;
#[doc(hidden)]
pub mod idempotency;
#[doc(hidden)]
pub mod notices;
#[doc(hidden)]
pub mod page;
#[doc(hidden)]
pub mod path;
mod prefer;
#[doc(hidden)]
pub mod problem;
#[doc(hidden)]
pub mod rate;
#[doc(hidden)]
pub mod receiver_auth;
#[doc(hidden)]
pub mod rejected;
#[doc(hidden)]
pub mod replays;
#[doc(hidden)]
pub mod request_metrics;
#[doc(hidden)]
pub mod sample;
#[doc(hidden)]
pub mod signing_keys;
#[doc(hidden)]
pub mod time;
#[doc(hidden)]
pub mod tokens;

pub use auth::{AdminTokens, Caller};
pub use auth_rate_limiter::INVALID_TOKENS_MAX;
pub use console_options::{AccentColor, ConsoleOptions, Spanish, Theme, Vocabulary};
pub use grant::Grant;
pub use problem::{Code, Errors, Problem, ProblemReason};
pub use service::Service;
pub use sessions::CODE_TTL;
pub use staff::StaffGrant;
pub use tokens::{SignedGrant, WorkspaceTokens};
pub use workspaces::WorkspaceState;

/// The routes of the API and of its OpenAPI document. `explorer` is a page to try it.
pub fn routes(service: &Arc<Service>, explorer: Router<Arc<Service>>) -> Router<Arc<Service>> {
    let installation =
        openapi::Installation { event_types: &service.event_types, allow_http: service.guard.allow_http };
    let pages = openapi::pages(&installation, explorer);
    let (routes, _) = documented_routes(service.event_bytes_max).split_for_parts();
    routes.route_layer(middleware::from_fn_with_state(Arc::clone(service), auth::authenticate)).merge(pages)
}

/// The routes of section 5 of the contract, each with its part of the OpenAPI document.
fn documented_routes(event_bytes_max: usize) -> OpenApiRouter<Arc<Service>> {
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
        .routes(routes!(staff::routes::create, staff::routes::list))
        .routes(routes!(staff::routes::revoke))
        // An event may be larger than any other request body.
        .merge(publish.layer(DefaultBodyLimit::max(event_bytes_max)))
        .routes(routes!(endpoints::across::list))
        .routes(routes!(endpoints::check::check))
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
        .routes(routes!(verify::check_signatures))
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
