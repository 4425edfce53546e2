//! The rate for webhooks of a workspace that have none of their own. Only administrators can set it, like the other settings
//! of a workspace.

use std::sync::Arc;

use askama::Template;
use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::Response;
use axum::routing::get;
use recadero_api::access::auth::Admin;
use recadero_api::request::path::WorkspacePath;
use recadero_api::{Problem, Service};
use recadero_core::ids::WorkspaceId;

use crate::access::form::FormData;
use crate::layout::flash::Flash;
use crate::layout::page::{Breadcrumb, Page, show_as};
use crate::texts::Texts;
use crate::widgets::rate::{RateFields, RateValues};

#[derive(Template)]
#[template(path = "console/workspace/workspace_rate.html")]
struct WorkspaceRate {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    workspace: WorkspaceId,
    rate: RateFields,
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/workspaces/{workspace}/rate", get(form).post(save))
}

async fn form(
    page: Page,
    _: Admin,
    WorkspacePath(workspace): WorkspacePath,
    State(service): State<Arc<Service>>,
) -> Result<Response, Problem> {
    let rate = service.existing_workspace(&workspace).await?.rate;
    let page = page.in_workspace(&service, &workspace).await?;
    Ok(show_form(page, workspace, &RateValues::from_rate(rate), None))
}

async fn save(
    page: Page,
    _: Admin,
    WorkspacePath(workspace): WorkspacePath,
    State(service): State<Arc<Service>>,
    form: FormData,
) -> Result<Response, Problem> {
    let values = RateValues::from_form(&form);
    match values.parse() {
        Ok(rate) => {
            service.set_workspace_rate(&workspace, rate).await?;
            Ok(Flash::success((page.texts.rate.saved)(workspace.as_str())).redirect(&page, "/workspaces"))
        }
        Err(problem) => {
            let page = page.in_workspace(&service, &workspace).await?;
            Ok(show_form(page, workspace, &values, Some(&problem)))
        }
    }
}

fn show_form(page: Page, workspace: WorkspaceId, values: &RateValues, problem: Option<&Problem>) -> Response {
    let texts = page.texts;
    let title = texts.rate.title;
    let breadcrumbs = page.breadcrumbs(vec![Breadcrumb::current(title)]);
    let rate = RateFields::new(texts, title, texts.rate.of_workspace_hint, values, problem);
    let status = problem.map_or(StatusCode::OK, Problem::status);
    show_as(status, &WorkspaceRate { page, breadcrumbs, texts, workspace, rate })
}
