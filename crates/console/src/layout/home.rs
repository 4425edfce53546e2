//! The start pages: `/` leads to the console, and the console to the first page that the session may see.

use std::sync::Arc;

use axum::extract::State;
use axum::response::{Redirect, Response};
use axum::routing::get;
use axum::{Extension, Router};
use recadero_api::{Caller, Service};

use super::page::Page;
use crate::CONSOLE_PATH;

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console", get(home)).route("/console/", get(home))
}

/// The page of the whole service. It needs no session, because it only leads to a page that asks for one.
pub fn root() -> Router<Arc<Service>> {
    Router::new().route("/", get(redirect_to_console))
}

async fn redirect_to_console(State(service): State<Arc<Service>>) -> Redirect {
    let prefix = service.public_url.as_ref().map_or("", |url| url.path().trim_end_matches('/'));
    Redirect::to(&format!("{prefix}{CONSOLE_PATH}"))
}

async fn home(page: Page, State(service): State<Arc<Service>>, Extension(caller): Extension<Caller>) -> Response {
    match (&service.demo, &caller) {
        (Some(demo), Caller::Admin) => page.context.redirect(&format!("/workspaces/{}", demo.workspace())),
        _ => page.context.redirect(&start_path(&caller)),
    }
}

/// The path of the first page, below the console's.
pub fn start_path(caller: &Caller) -> String {
    match caller {
        Caller::Admin | Caller::Staff(_) => "/workspaces".to_owned(),
        Caller::Workspace(grant) => format!("/workspaces/{}", grant.workspace),
    }
}
