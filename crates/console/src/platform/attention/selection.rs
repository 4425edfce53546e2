//! Which webhooks the page lists. Its counts are links that select the webhooks of one list, with one cause or on one host.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use recadero_api::Service;
use recadero_api::endpoints::Reported;
use recadero_api::endpoints::attention::Place;
use recadero_api::request::page::Params;
use recadero_core::attempts::attempt::FailureReason;
use recadero_core::failures::FailureCause;
use recadero_core::names;
use recadero_core::report::state::State;

use crate::texts::{Text, Texts};
use crate::webhooks::state::cause_label;
use crate::widgets::result;
use crate::widgets::url_query::url_query;
use crate::widgets::webhook_name::WebhookName;

/// The value of `list` for the table of hosts.
pub const HOSTS: &str = "hosts";

/// The number of causes and hosts that are counted separately: the most frequent ones.
const COUNTS_MAX: usize = 10;

names! {
    /// The lists, by their names in the page's URL.
    #[derive(Clone, Copy, PartialEq, Eq)]
    pub enum Group {
        Failing = "failing",
        Missing = "missing",
        Disabled = "disabled",
    }
    with all;
}

impl Group {
    /// The title of the list, and what stands in place of its rows if it has none.
    pub fn titles(self, texts: &Texts) -> (Text, Text) {
        let texts = &texts.attention;
        match self {
            Self::Failing => (texts.failing_list, texts.none_failing),
            Self::Missing => (texts.missing_list, texts.none_missing),
            Self::Disabled => (texts.disabled_list, texts.none_disabled),
        }
    }
}

/// A webhook that needs attention, with all that it is selected and counted by.
pub struct Entry {
    pub reported: Reported,
    pub place: Place,
    pub group: Group,
    pub host: String,
    /// Its cause in the page's URL, and in words.
    cause: Option<(String, String)>,
}

impl Entry {
    /// `None` if the webhook needs none.
    pub fn of(service: &Service, texts: &Texts, reported: Reported) -> Option<Self> {
        let Reported { endpoint, report, .. } = &reported;
        let group = match report.state {
            _ if endpoint.disabled.is_some() => Group::Disabled,
            state if state.has_failures() => Group::Failing,
            State::Paused => return None,
            _ if report.missing.has_resendable() => Group::Missing,
            _ => return None,
        };
        let cause = match report.evidence().and_then(FailureCause::of) {
            // Webhooks can have different time limits.
            Some(FailureCause { reason: FailureReason::Timeout, .. }) => {
                Some((FailureReason::Timeout.as_str().to_owned(), texts.endpoint_form.timeout.to_owned()))
            }
            Some(failure) => Some((cause_param(failure), result::failure(texts, failure, service.policy.timeout))),
            None => {
                report.cause.map(|cause| cause.as_str().to_owned()).zip(cause_label(service, texts, endpoint, report))
            }
        };
        Some(Self { place: Place::of(&reported), group, host: WebhookName::of(endpoint).host, cause, reported })
    }
}

/// How many webhooks of a host or a workspace are in each list, and how many events wait for them.
#[derive(Clone, Copy, Default)]
pub struct Tally {
    pub failing: usize,
    pub missing: usize,
    pub disabled: usize,
    pub queued: u64,
}

impl Tally {
    pub fn add(&mut self, entry: &Entry) {
        match entry.group {
            Group::Failing => self.failing += 1,
            Group::Missing => self.missing += 1,
            Group::Disabled => self.disabled += 1,
        }
        self.queued += entry.reported.endpoint.backlog_events;
    }

    pub fn webhooks(&self) -> usize {
        self.failing + self.missing + self.disabled
    }
}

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

    pub fn has_one_list(&self) -> bool {
        !self.list.is_empty()
    }

    pub fn shows(&self, group: Group) -> bool {
        self.list.is_empty() || self.list == group.as_str()
    }

    pub fn shows_hosts(&self) -> bool {
        self.list == HOSTS
    }

    pub fn matches(&self, entry: &Entry) -> bool {
        let has_cause = self.cause.is_empty() || entry.cause.as_ref().is_some_and(|(cause, _)| *cause == self.cause);
        let has_host = self.host.is_empty() || entry.host == self.host;
        (self.shows_hosts() || self.shows(entry.group)) && has_cause && has_host
    }

    /// The URL of a page of one list.
    pub fn page_of(&self, path: &str, list: &str, cursor: &str) -> String {
        format!(
            "{path}?{}",
            url_query([("list", list), ("cause", &self.cause), ("host", &self.host), ("cursor", cursor)])
        )
    }

    /// The URL of all lists, with the selected webhooks of one host.
    pub fn on_host(&self, path: &str, host: &str) -> String {
        format!("{path}?{}", url_query([("cause", &*self.cause), ("host", host)]))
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

    pub fn count_causes(&self, texts: &Texts, path: &str, entries: &[Entry]) -> Vec<Count> {
        let any_cause = Self { cause: String::new(), ..self.clone() };
        let causes = entries.iter().filter(|entry| any_cause.matches(entry)).filter_map(|entry| entry.cause.clone());
        self.count(texts.attention.others, path, Criterion::Cause, causes)
    }

    pub fn count_hosts(&self, texts: &Texts, path: &str, entries: &[Entry]) -> Vec<Count> {
        let any_host = Self { host: String::new(), ..self.clone() };
        let selected = entries.iter().filter(|entry| any_host.matches(entry));
        let hosts = selected.map(|entry| (entry.host.clone(), entry.host.clone()));
        self.count(texts.attention.others, path, Criterion::Host, hosts)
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

/// A cause in the page's URL.
fn cause_param(FailureCause { reason, status }: FailureCause) -> String {
    status.map_or_else(|| reason.as_str().to_owned(), |status| format!("{}-{status}", reason.as_str()))
}
