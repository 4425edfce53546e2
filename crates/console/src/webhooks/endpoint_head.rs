//! The head of an endpoint's pages: its name, state and actions, and the tabs.
//!
//! Tabs are links, so each has an address and works without scripts. A new page of an endpoint is one more [`Tab`].
//!
//! The head shows a state, so it refreshes: on the overview with `live`, and on the other tabs by itself.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_core::ids::WorkspaceId;
use recadero_core::names;
use recadero_core::report::next_step::NextStep;
use recadero_core::report::state::StateName;
use recadero_core::store::records::{Config, Endpoint};

use crate::layout::page::Page;
use crate::texts::{Text, Texts};
use crate::widgets::webhook_name::WebhookName;

names! {
    /// A page of an endpoint. Its name is its path below the endpoint's.
    #[derive(Clone, Copy, PartialEq, Eq)]
    pub enum Tab {
        Overview = "",
        Attempts = "/attempts",
        Queue = "/queue",
        Dropped = "/dropped",
        Test = "/test",
        Signing = "/signatures",
        Settings = "/settings",
        Activity = "/activity",
    }
    with parse;
}

impl Tab {
    /// The pages that the bar of tabs links to.
    const BAR: [Self; 3] = [Self::Overview, Self::Attempts, Self::Settings];

    /// The tab of the bar that this page is under.
    fn parent(self) -> Self {
        match self {
            Self::Overview | Self::Test => Self::Overview,
            Self::Attempts | Self::Queue | Self::Dropped => Self::Attempts,
            Self::Settings | Self::Signing | Self::Activity => Self::Settings,
        }
    }

    pub fn label(self, texts: &Texts) -> Text {
        match self {
            Self::Overview => texts.overview.title,
            Self::Attempts => texts.terms.events,
            Self::Queue => texts.queue.tab,
            Self::Dropped => texts.dropped.dropped,
            Self::Test => texts.webhooks.test,
            Self::Signing => texts.signing.title,
            Self::Settings => texts.settings.title,
            Self::Activity => texts.audit.activity,
        }
    }
}

/// A part of a page.
#[derive(Template)]
#[template(path = "console/webhooks/endpoint_head.html")]
pub struct EndpointHead {
    texts: &'static Texts,
    name: WebhookName,
    state: StateName,
    label: Text,
    actions: Option<EndpointActions>,
    /// Path, label and the value of `aria-current` for the current page or the tab that it is under.
    tabs: [(String, Text, Option<&'static str>); 3],
    /// Whether this replaces the head of an open page, because the state or the settings have changed.
    is_update: bool,
    /// The URL from which it refreshes by itself.
    source: Option<String>,
}

/// The template escapes its values.
impl HtmlSafe for EndpointHead {}

impl EndpointHead {
    pub fn new(page: &Page, workspace: &WorkspaceId, endpoint: &Endpoint, state: StateName, current: Tab) -> Self {
        let texts = page.texts;
        let path = format!("{}/workspaces/{workspace}/endpoints/{}", page.base(), endpoint.id);
        let mut actions = EndpointActions::of(page, workspace, endpoint, "");
        if let Some(actions) = &mut actions {
            // The sentence about the endpoint's state ends with one.
            actions.has_enable = current == Tab::Overview;
            actions.has_test = current == Tab::Test;
        }
        let tab = |tab: Tab| {
            let mark = if tab == current { "page" } else { "true" };
            (format!("{path}{}", tab.as_str()), tab.label(texts), (tab == current.parent()).then_some(mark))
        };
        Self {
            texts,
            name: WebhookName::of(endpoint),
            state,
            label: (texts.state.label)(state),
            tabs: Tab::BAR.map(tab),
            actions,
            is_update: false,
            source: (current != Tab::Overview).then(|| format!("{path}/head?tab={}", current.as_str())),
        }
    }

    /// The head as an addition to a fragment: htmx puts it in the place of the old one.
    pub fn into_update(self) -> Self {
        Self { is_update: true, ..self }
    }
}

/// What can be done with an endpoint: one button for the most likely action, and a menu with the others.
#[derive(Template)]
#[template(path = "console/webhooks/endpoint_actions.html")]
pub struct EndpointActions {
    texts: &'static Texts,
    path: String,
    /// Added to links, to return to the page with the menu.
    query: &'static str,
    name: String,
    is_disabled: bool,
    enable: Text,
    is_paused: bool,
    /// Whether the page has another button that enables the endpoint.
    has_enable: bool,
    /// Whether the page is the one that sends test events.
    has_test: bool,
    /// The label of a next step whose button is on the overview. It takes the place of *Test*.
    step: Option<String>,
}

/// The template escapes its values.
impl HtmlSafe for EndpointActions {}

impl EndpointActions {
    /// Returns `None` for users who may only read.
    pub fn of(page: &Page, workspace: &WorkspaceId, endpoint: &Endpoint, query: &'static str) -> Option<Self> {
        page.may_write().then(|| Self {
            texts: page.texts,
            path: format!("{}/workspaces/{workspace}/endpoints/{}", page.base(), endpoint.id),
            query,
            name: WebhookName::of(endpoint).text(),
            is_disabled: endpoint.disabled.is_some(),
            enable: page.texts.enable_label(endpoint),
            is_paused: endpoint.paused,
            has_enable: false,
            has_test: false,
            step: None,
        })
    }

    /// The actions of a row in a list, where the button leads to the next step.
    pub fn leading_to(self, next_step: Option<NextStep>, config: &Config) -> Self {
        let step = next_step.filter(|step| *step != NextStep::Test);
        Self { step: step.map(|step| self.texts.step_label(step, config)), ..self }
    }
}
