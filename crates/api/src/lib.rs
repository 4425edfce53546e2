//! The HTTP API, in folders by subject, and the server that the console uses as well.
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

use crate::access::{auth, sessions, staff};
use crate::document::openapi;
use crate::history::{attempts, dropped, event_log, events, replays, sequence, stats};
use crate::incidents::{hosts, pause, recalls, recovery};
use crate::intake::{event_types, publish, rejected};
use crate::setup::{sample, verify};
use crate::workspace::{audit_log, contacts, erasure, notice_addresses, notices, workspaces};

pub mod access;
pub mod audit;
pub mod console;
pub mod document;
pub mod endpoints;
pub mod history;
mod incidents;
pub mod intake;
mod platform;
pub mod problem;
pub mod request;
pub mod serve;
mod service;
pub mod setup;
pub mod workspace;

pub use access::auth::{AdminTokens, Caller};
pub use access::auth_rate_limiter::INVALID_TOKENS_MAX;
pub use access::grant::Grant;
pub use access::sessions::CODE_TTL;
pub use access::staff::StaffGrant;
pub use access::tokens::{SignedGrant, WorkspaceTokens};
pub use console::console_options::{AccentColor, ConsoleOptions, Spanish, Theme, Vocabulary};
pub use endpoints::url_access::UrlAccess;
pub use problem::{Code, Errors, Problem, ProblemReason};
pub use service::{Parts, Service};
pub use workspace::workspaces::WorkspaceState;

/// The routes of the API, of its OpenAPI document, and of a page to try it.
pub fn routes(service: &Arc<Service>) -> Router<Arc<Service>> {
    let installation =
        openapi::Installation { event_types: &service.event_types, allow_http: service.guard.allow_http };
    let pages = openapi::pages(service.public_url.as_ref(), &installation);
    let (routes, _) = documented_routes(service.event_bytes_max).split_for_parts();
    routes.route_layer(middleware::from_fn_with_state(Arc::clone(service), auth::authenticate)).merge(pages)
}

/// The routes, each with its part of the OpenAPI document.
fn documented_routes(event_bytes_max: usize) -> OpenApiRouter<Arc<Service>> {
    let publish = OpenApiRouter::new().routes(routes!(publish::publish));
    OpenApiRouter::new()
        .routes(routes!(event_types::list))
        .routes(routes!(audit_log::list))
        .routes(routes!(workspace::list::list))
        .routes(routes!(workspaces::put, workspaces::get, workspaces::patch, workspaces::delete))
        .routes(routes!(workspaces::quota))
        .routes(routes!(notices::list))
        .routes(routes!(notices::put, notices::delete))
        .routes(routes!(notices::test))
        .routes(routes!(notice_addresses::list, notice_addresses::add))
        .routes(routes!(notice_addresses::delete))
        .routes(routes!(contacts::get))
        .routes(routes!(contacts::of_event))
        .routes(routes!(erasure::erase_contact))
        .routes(routes!(sessions::create))
        .routes(routes!(sessions::revoke_all))
        .routes(routes!(staff::routes::create, staff::routes::list))
        .routes(routes!(staff::routes::revoke))
        // An event may be larger than any other request body.
        .merge(publish.layer(DefaultBodyLimit::max(event_bytes_max)))
        .routes(routes!(event_log::list))
        .routes(routes!(event_log::get))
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
        .routes(routes!(pause::get, pause::put, pause::delete))
        .routes(routes!(recalls::create, recalls::list))
        .routes(routes!(recalls::undo))
        .routes(routes!(hosts::list))
        .routes(routes!(recovery::recover))
        .routes(routes!(rejected::list))
        .routes(routes!(rejected::replay))
}
