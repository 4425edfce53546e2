//! Which webhooks the page lists. Its counts are links that select the webhooks of one list, with one cause or on one host.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use recadero_api::Service;
use recadero_api::request::page::Params;
use recadero_core::attempts::attempt::FailureReason;
use recadero_core::failures::FailureCause;
use recadero_core::ids::WorkspaceId;
use recadero_core::store::records::Endpoint;

use crate::texts::{Text, Texts};
use crate::widgets::result;
use crate::widgets::url_query::url_query;
use crate::widgets::webhook_name::WebhookName;

/// The number of causes and hosts that are counted separately: the most frequent ones.
const COUNTS_MAX: usize = 10;

/// A criterion, by its name in the page's URL.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Criterion {
    List,
    Cause,
    Host,
}

/// The selected value of each criterion. An empty one selects all webhooks.
#[derive(Clone, Default)]
pub struct Selection {
    list: String,
    cause: String,
    host: String,
}

/// A link that selects webhooks, or no longer does if they are selected.
pub struct SelectionLink {
    pub href: String,
    pub is_selected: bool,
}

/// A number of webhooks with something in common.
pub struct Count {
    pub label: String,
    pub count: usize,
    /// `None` for all that are not counted separately.
    pub link: Option<SelectionLink>,
}

impl Selection {
    pub fn of(params: &Params) -> Self {
        let text = |name| params.get(name).unwrap_or_default().to_owned();
        Self { list: text("list"), cause: text("cause"), host: text("host") }
    }

    pub fn is_empty(&self) -> bool {
        self.to_url_query().is_empty()
    }

    pub fn has_list(&self, id: &str) -> bool {
        self.list.is_empty() || self.list == id
    }

    pub fn matches(&self, endpoint: &Endpoint) -> bool {
        let has_cause = || cause(endpoint).is_some_and(|cause| cause_param(cause) == self.cause);
        (self.cause.is_empty() || has_cause()) && (self.host.is_empty() || WebhookName::of(endpoint).host == self.host)
    }

    /// `path` is that of the page.
    pub fn link(&self, path: &str, criterion: Criterion, value: &str) -> SelectionLink {
        let mut other = self.clone();
        let selected = match criterion {
            Criterion::List => &mut other.list,
            Criterion::Cause => &mut other.cause,
            Criterion::Host => &mut other.host,
        };
        let is_selected = selected == value;
        *selected = if is_selected { String::new() } else { value.to_owned() };
        SelectionLink { href: format!("{path}?{}", other.to_url_query()), is_selected }
    }

    fn to_url_query(&self) -> String {
        url_query([("list", &self.list), ("cause", &self.cause), ("host", &self.host)])
    }

    /// The webhooks by the cause of their last failure.
    pub fn count_causes(
        &self,
        service: &Service,
        texts: &Texts,
        path: &str,
        endpoints: &[&(WorkspaceId, Endpoint)],
    ) -> Vec<Count> {
        let causes = endpoints.iter().filter_map(|(_, endpoint)| cause(endpoint));
        let timeouts_differ = endpoints.iter().any(|(_, endpoint)| endpoint.config.timeout_seconds.is_some());
        let label = |cause: FailureCause| match cause.reason {
            FailureReason::Timeout if timeouts_differ => texts.endpoint_form.timeout.to_owned(),
            _ => result::failure(texts, cause, service.policy.timeout),
        };
        let causes = causes.map(|cause| (cause_param(cause), label(cause)));
        self.count(texts.attention.others, path, Criterion::Cause, causes)
    }

    pub fn count_hosts(&self, texts: &Texts, path: &str, endpoints: &[&(WorkspaceId, Endpoint)]) -> Vec<Count> {
        let hosts = endpoints.iter().map(|(_, endpoint)| WebhookName::of(endpoint).host);
        self.count(texts.attention.others, path, Criterion::Host, hosts.map(|host| (host.clone(), host)))
    }

    /// Counts values with their labels, most frequent first.
    fn count(
        &self,
        others: Text,
        path: &str,
        criterion: Criterion,
        values: impl Iterator<Item = (String, String)>,
    ) -> Vec<Count> {
        let mut counts = BTreeMap::<_, usize>::new();
        values.for_each(|value| *counts.entry(value).or_default() += 1);
        let mut counts: Vec<_> = counts.into_iter().collect();
        counts.sort_by_key(|(_, count)| Reverse(*count));
        let rest: usize = counts.iter().skip(COUNTS_MAX).map(|(_, count)| count).sum();
        let count = |((value, label), count): ((String, String), usize)| Count {
            label,
            count,
            link: Some(self.link(path, criterion, &value)),
        };
        let mut counts: Vec<_> = counts.into_iter().take(COUNTS_MAX).map(count).collect();
        counts.extend((rest > 0).then(|| Count { label: others.to_owned(), count: rest, link: None }));
        counts
    }
}

/// Why the last attempt failed. `None` if it did not.
fn cause(endpoint: &Endpoint) -> Option<FailureCause> {
    endpoint.last_attempt.as_ref().and_then(FailureCause::of)
}

/// A cause in the page's URL.
fn cause_param(FailureCause { reason, status }: FailureCause) -> String {
    status.map_or_else(|| reason.as_str().to_owned(), |status| format!("{}-{status}", reason.as_str()))
}
