//! The question before an action that has consequences. It says what will happen, how many events are affected, and
//! whether it can be undone.
//!
//! It is a page and not a dialog, so it works without scripts.

use askama::Template;
use axum::response::Response;
use recadero_api::audit;

use crate::events::replay_progress::ReplayProgress;
use crate::events::send_again::SendAgain;
use crate::layout::page::{Breadcrumb, Page, show};
use crate::texts::{Text, Texts};
use crate::webhooks::figures::Figures;
use crate::webhooks::quick_test::QuickTest;
use crate::widgets::timestamp::Timestamp;

#[derive(Template)]
#[template(path = "console/widgets/confirm.html")]
struct ConfirmPage {
    page: Page,
    breadcrumbs: Vec<Breadcrumb>,
    texts: &'static Texts,
    question: Question,
}

/// The content of the page.
#[derive(Default)]
pub struct Question {
    pub title: String,
    /// What speaks against it.
    pub warning: Option<String>,
    /// What the user must check first.
    pub check: Option<String>,
    /// A fact that may change the user's choice.
    pub note: Option<String>,
    /// The numbers of the events that it is about.
    pub figures: Option<Figures>,
    /// When those events were received.
    pub period: Option<(Timestamp, Timestamp)>,
    /// The last resend, which may have done already what the user is asked about.
    pub last_replay: Option<ReplayProgress>,
    /// A test of the receiver, before the user decides.
    pub test: Option<QuickTest>,
    /// What will happen, one sentence or more in each.
    pub effects: Vec<String>,
    /// What the choices are about.
    pub legend: Text,
    pub choices: Vec<Choice>,
    /// A button that asks again, about other events.
    pub alternative: Option<SendAgain>,
    /// Hidden fields of the form.
    pub fields: Vec<(&'static str, String)>,
    /// The button that does it.
    pub button: String,
    pub is_dangerous: bool,
    /// Whether another step is recommended first.
    pub is_discouraged: bool,
    /// Where the form is posted, below the console's path.
    pub action: String,
    /// Where to return to without doing it, below the console's path.
    pub cancel: String,
}

/// A radio button.
pub struct Choice {
    pub name: &'static str,
    pub value: &'static str,
    pub label: String,
    pub hint: String,
    pub is_selected: bool,
}

impl Question {
    /// Responds with the page. The breadcrumbs are those above it.
    pub fn show(self, page: Page, above: Vec<Breadcrumb>) -> Response {
        let breadcrumbs = above.into_iter().chain([Breadcrumb::current(&self.button)]).collect();
        let texts = page.texts;
        audit::describe_void();
        show(&ConfirmPage { page, breadcrumbs, texts, question: self })
    }
}
