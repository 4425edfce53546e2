//! The page that explains a [`Problem`].

use askama::Template;
use axum::response::Response;
use recadero_api::{Code, Problem};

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
        _ => texts.error_page.other,
    };
    let explanation = explain(texts, problem);
    show_as(problem.status(), &ErrorPage { page, texts, title, explanation })
}
