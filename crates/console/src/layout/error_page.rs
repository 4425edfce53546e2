//! The page that explains a [`Problem`].

use askama::Template;
use axum::response::Response;
use recadero_api::{Code, Problem, ProblemReason};

use super::page::{Page, show_as};
use super::problem::{Explanation, explain};
use super::request_context::RequestContext;
use crate::texts::{Text, Texts};

#[derive(Template)]
#[template(path = "console/layout/error_page.html")]
struct ErrorPage {
    page: Page,
    texts: &'static Texts,
    title: Text,
    explanation: Explanation,
}

pub fn page(context: &RequestContext, problem: &Problem) -> Response {
    let page = Page::of(context.clone());
    let texts = page.texts;
    let title = match problem.code() {
        Code::NotFound => texts.error_page.not_found,
        Code::Forbidden | Code::PlanRequired | Code::Unauthorized => texts.error_page.access_denied,
        Code::StoreUnavailable | Code::BrokerUnavailable | Code::Overloaded | Code::TimedOut => {
            texts.error_page.unavailable
        }
        Code::Conflict => texts.error_page.conflict,
        _ => texts.error_page.other,
    };
    let mut explanation = explain(texts, problem);
    // Usually another tab has switched the workspace.
    if problem.reason() == Some(&ProblemReason::NoWorkspaceAccess)
        && let Some(workspace) = context.session.as_ref().and_then(|session| session.caller.workspace())
    {
        explanation.text = format!("{} {}", explanation.text, (texts.sign_in.signed_in_to)(workspace.as_str()));
    }
    show_as(problem.status(), &ErrorPage { page, texts, title, explanation })
}
