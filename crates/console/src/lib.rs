//! The console: web pages for customers (Settings → Integrations → Webhooks of a workspace) and for the platform's
//! administrators.
//!
//! Pages are rendered on the server from the templates in `templates/console` and work without scripts. Why, and what
//! was rejected: `docs/design.md#console`.
//!
//! Each page has a module, which defines its routes, and a template. All texts are in [`texts`]. `gate` and the
//! extractors of `api::path` check access before a handler runs. Handlers call methods of [`Service`], which hides the
//! store. If they fail with a [`Problem`], `error_page` explains it.
//!
//! All pages follow these rules:
//!
//! - The content security policy forbids inline code, `eval` and forms to other sites. Forms need the same origin and a
//!   MAC of the session. The cookie is `SameSite=Lax`, because a browser does not send a `Strict` cookie when the user
//!   arrives by a link from the platform's site.
//! - Untrusted text is escaped, including direction marks, and cut to keep a page below 200 KB. Only the form of a
//!   webhook can be larger: it has a checkbox for each event type, so that it works without scripts. With more than 30
//!   types, their groups are folded, a field filters them, and one checkbox subscribes to a whole group.
//! - A form that succeeds redirects to a page that shows its result, so *Back* and *Reload* send nothing again. If it
//!   sends events, that page is the webhook's overview, which refreshes.
//! - A form keeps what was typed, and stores none of it in the browser. Its links open in another tab, the language button
//!   sends it to be translated, and the script asks before its page is left.
//! - A part of a page does not refresh while someone uses it. If it cannot refresh, the page says that it is out of date.
//! - A form whose choice does not apply any more changes nothing, and says so (`layout::outdated`).
//! - Before an action runs, the page says how many events it affects.

#![warn(clippy::print_stdout, clippy::print_stderr)]

use std::sync::Arc;

use axum::Router;
use axum::middleware::from_fn_with_state;
use axum::routing::any;
use recadero_api::{Code, Problem, ProblemReason, Service};
use recadero_texts as texts;

mod access;
mod events;
mod layout;
mod platform;
mod setup;
mod webhooks;
mod widgets;
mod workspace;

pub use self::layout::middleware::receive;

/// The console's path, below the path of `RECADERO_PUBLIC_URL`.
const CONSOLE_PATH: &str = "/console";

/// All pages.
pub fn routes(service: &Arc<Service>) -> Router<Arc<Service>> {
    let signed_in = Router::new()
        .merge(layout::home::routes())
        .merge(webhooks::endpoints::routes())
        .merge(setup::endpoint_form::routes())
        .merge(setup::accept_status::routes())
        .merge(setup::chat::routes())
        .merge(setup::new_endpoint::routes())
        .merge(setup::condition_trial::routes())
        .merge(setup::condition_warnings::routes())
        .merge(webhooks::endpoint::routes())
        .merge(events::attempts::routes())
        .merge(events::queue::routes())
        .merge(setup::settings::routes())
        .merge(events::event::routes())
        .merge(events::workspace_events::routes())
        .merge(events::workspace_event::routes())
        .merge(events::dropped::routes())
        .merge(events::send_again::routes())
        .merge(events::replay_progress::routes())
        .merge(webhooks::actions::routes())
        .merge(webhooks::enable::routes())
        .merge(webhooks::speed_up::routes())
        .merge(webhooks::test_event::routes())
        .merge(platform::workspaces::routes())
        .merge(workspace::notices::routes())
        .merge(workspace::addresses::routes())
        .merge(workspace::erasure::routes())
        .merge(workspace::event_types::routes())
        .merge(platform::search::routes())
        .merge(workspace::workspace_rate::routes())
        .merge(setup::signing::routes())
        .merge(platform::attention::routes())
        .merge(platform::rejected::routes())
        .merge(platform::demo::routes())
        .merge(workspace::audit::routes())
        .route("/console/{*path}", any(not_found))
        .route_layer(from_fn_with_state(Arc::clone(service), access::gate::admit));
    signed_in
        .merge(layout::home::root())
        .merge(access::sign_in::routes(service))
        .merge(layout::language::routes())
        .merge(setup::help::routes())
        .merge(workspace::confirm_address::routes())
        .merge(access::view_as_customer::routes())
        .merge(layout::assets::routes())
}

async fn not_found() -> Problem {
    page_not_found()
}

fn page_not_found() -> Problem {
    layout::problem::new(Code::NotFound, ProblemReason::PageNotFound)
}
