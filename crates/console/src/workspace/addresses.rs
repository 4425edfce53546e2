//! The form that adds an address for notices, on the page of notices and on the first page of a new webhook.
//!
//! That first page opens only once and shows the secret. With scripts, its form therefore shows the result in place.

use std::sync::Arc;

use askama::Template;
use askama::filters::HtmlSafe;
use axum::Router;
use axum::extract::State;
use axum::response::Response;
use axum::routing::post;
use recadero_api::request::path::{AddressPath, WorkspacePath};
use recadero_api::workspace::notice_addresses::AddressStatus;
use recadero_api::{Problem, Service, audit};
use recadero_core::ids::WorkspaceId;

use super::notices::{self, notices_path};
use crate::access::form::FormData;
use crate::layout::flash::Flash;
use crate::layout::outdated;
use crate::layout::page::{Page, show};
use crate::layout::problem::explain;

/// The form, as a part of a page.
#[derive(Template)]
#[template(path = "console/workspace/address_form.html")]
pub struct AddressForm {
    page: Page,
    action: String,
    /// Whether the result replaces the form, and the page stays open.
    answers_in_place: bool,
    /// The value of the field, after it was refused.
    value: String,
    error: Option<String>,
    /// The result that is shown in place of the form.
    result: Option<String>,
}

/// The template escapes its values.
impl HtmlSafe for AddressForm {}

impl AddressForm {
    pub fn new(page: &Page, workspace: &WorkspaceId) -> Self {
        Self {
            action: format!("{}{}/addresses", page.base(), notices_path(workspace)),
            page: page.clone(),
            answers_in_place: false,
            value: String::new(),
            error: None,
            result: None,
        }
    }

    pub fn in_place(self) -> Self {
        Self { answers_in_place: true, ..self }
    }
}

pub fn routes() -> Router<Arc<Service>> {
    Router::new()
        .route("/console/workspaces/{workspace}/notices/addresses", post(add))
        .route("/console/workspaces/{workspace}/notices/addresses/{id}/remove", post(remove))
}

async fn add(
    page: Page,
    WorkspacePath(workspace): WorkspacePath,
    State(service): State<Arc<Service>>,
    submitted: FormData,
) -> Result<Response, Problem> {
    let texts = page.texts;
    let value = submitted.get("address").to_owned();
    let form = AddressForm::new(&page, &workspace);
    match service.add_notice_address(&workspace, &value, Some(texts.language)).await {
        Ok(added) => {
            let result = match added.status {
                AddressStatus::Confirmed => (texts.addresses.already_confirmed)(&added.address),
                _ => (texts.addresses.added)(&added.address),
            };
            if page.context.is_htmx {
                return Ok(show(&AddressForm { result: Some(result), ..form }));
            }
            Ok(Flash::success(result).redirect(&page, &notices_path(&workspace)))
        }
        Err(problem) => {
            let form = AddressForm { value, error: Some(explain(texts, &problem).text), ..form };
            let is_refused = problem.status().is_client_error();
            if page.context.is_htmx {
                // htmx shows only responses with the status 200, which the audit log would take for a change.
                if is_refused {
                    audit::describe_void();
                }
                return Ok(show(&form.in_place()));
            }
            if !is_refused {
                return Err(problem);
            }
            notices::show_refused_address(page, &service, &workspace, form, problem).await
        }
    }
}

async fn remove(page: Page, at: AddressPath, State(service): State<Arc<Service>>) -> Result<Response, Problem> {
    if let Err(problem) = service.remove_notice_address(&at.workspace, &at.id).await {
        return outdated::redirect_or_fail(&page, &notices_path(&at.workspace), problem);
    }
    Ok(Flash::success(page.texts.addresses.removed).redirect(&page, &notices_path(&at.workspace)))
}
