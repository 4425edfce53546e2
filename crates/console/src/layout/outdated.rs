//! Forms whose choice does not apply any more, because another tab, another person or the service was faster.
//!
//! Such a form changes nothing, leaves no entry in the audit log, and leads to a page with the present state and a warning. It
//! has a hidden field with what its choice depends on, so that an unrelated change does not stop it.

use axum::response::Response;
use recadero_api::{Problem, ProblemReason, audit};

use super::flash::Flash;
use super::page::Page;
use super::problem::explain;
use crate::access::form::FormData;

/// Whether a form was made for another value than the present one. Without the field, it applies to any, like a request
/// without `If-Match`.
pub fn is_outdated(form: &FormData, field: &str, present: u64) -> bool {
    let shown = form.get(field);
    !shown.is_empty() && shown.parse() != Ok(present)
}

/// Redirects to a page that says why nothing was done.
pub fn redirect(page: &Page, path: &str, why: impl Into<String>) -> Response {
    audit::describe_void();
    Flash::warning(why).redirect(page, path)
}

/// The same if the service has refused a form because its subject has changed or is gone. Other problems stay errors.
pub fn redirect_or_fail(page: &Page, path: &str, problem: Problem) -> Result<Response, Problem> {
    match problem.reason() {
        Some(
            ProblemReason::EventNotRetrying
            | ProblemReason::EventWaitsForEnabling
            | ProblemReason::EventWaitsForAnother { .. }
            | ProblemReason::AddressNotFound
            | ProblemReason::NoticeUrlNotFound,
        ) => Ok(redirect(page, path, explain(page.texts, &problem).text)),
        _ => Err(problem),
    }
}
