//! The console: web pages for customers (Settings → Integrations → Webhooks of a workspace) and for the platform's
//! administrators.
//!
//! Pages are rendered on the server from the templates in `templates/console` and work without scripts. Why, and what
//! was rejected: [ADR 19](../docs/adr/0019-server-rendered-console.md).
//!
//! Each page has a module, which defines its routes, and a template. All texts are in `texts`. `gate` and the
//! extractors of `api::path` check access before a handler runs. Handlers call methods of [`Api`].
//! If they fail with a [`Problem`], `error_page` explains it.

use std::sync::Arc;

use axum::Router;
use axum::middleware::from_fn_with_state;
use axum::routing::any;

use crate::api::auth::Gate;
use crate::api::{Api, Code, Problem, ProblemReason};

mod accept_language;
mod actions;
mod assets;
mod attempt_summary;
mod attempts;
mod attention;
mod audit;
mod body;
mod chart;
mod client_certificate;
mod condition_trial;
mod confirm;
mod customer_view;
mod delay;
mod demo;
mod dropped;
mod endpoint;
mod endpoint_form;
mod endpoint_head;
mod endpoint_tab;
mod endpoints;
mod erasure;
mod error_page;
mod event;
mod event_log;
mod event_names;
mod failures_by_webhook;
mod flash;
mod form;
mod gate;
mod home;
mod language;
mod list_page;
mod live;
mod middleware;
mod new_endpoint;
mod notices;
mod page;
mod panel;
mod problem;
mod questions;
mod queue;
mod quota;
mod rate;
mod receiver_auth;
mod rejected;
mod request_context;
mod result;
mod retries;
mod rotation;
mod search;
mod secret;
mod session;
mod settings;
mod sign_in;
mod signing;
mod sort;
mod state;
mod story;
mod test_event;
mod texts;
mod time_field;
mod timestamp;
mod url_query;
mod view_as_customer;
mod webhook_name;
mod workspace_rate;
mod workspaces;

pub(crate) use self::middleware::receive;

/// The console's path, below the path of `RECADERO_PUBLIC_URL`.
const CONSOLE_PATH: &str = "/console";

/// All pages.
pub(crate) fn routes(gate: Gate) -> Router<Arc<Api>> {
    let signed_in = Router::new()
        .merge(home::routes())
        .merge(endpoints::routes())
        .merge(endpoint_form::routes())
        .merge(new_endpoint::routes())
        .merge(condition_trial::routes())
        .merge(endpoint::routes())
        .merge(attempts::routes())
        .merge(queue::routes())
        .merge(settings::routes())
        .merge(event::routes())
        .merge(dropped::routes())
        .merge(actions::routes())
        .merge(test_event::routes())
        .merge(workspaces::routes())
        .merge(notices::routes())
        .merge(erasure::routes())
        .merge(search::routes())
        .merge(workspace_rate::routes())
        .merge(signing::routes())
        .merge(attention::routes())
        .merge(rejected::routes())
        .merge(demo::routes())
        .merge(audit::routes())
        .route("/console/{*path}", any(not_found))
        .route_layer(from_fn_with_state(Arc::clone(&gate.api), gate::admit));
    signed_in
        .merge(home::root())
        .merge(sign_in::routes(gate))
        .merge(language::routes())
        .merge(view_as_customer::routes())
        .merge(assets::routes())
}

async fn not_found() -> Problem {
    page_not_found()
}

fn page_not_found() -> Problem {
    problem::new(Code::NotFound, ProblemReason::PageNotFound)
}
