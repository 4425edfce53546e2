//! Which of a workspace's webhooks are listed, and in which order.

use std::cmp::Ordering;

use futures_util::{StreamExt, TryStreamExt, stream};
use recadero_api::request::page::Params;
use recadero_api::{Problem, Service, UrlAccess};
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::report::state::StateName;
use recadero_core::store::records::Endpoint;
use recadero_core::store::seek::Seek;

use super::{CONCURRENT_READS, cursor};
use crate::webhooks::state::state_name;
use crate::widgets::chart;
use crate::widgets::sort::{Column as _, Sort};
use crate::widgets::url_query::url_query;
use crate::widgets::webhook_name::WebhookName;

/// What the list can be sorted by.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Column {
    Created,
    Name,
    /// By urgency.
    Status,
    /// The share of successful attempts.
    Delivered,
    ResponseTime,
    Queued,
    Dropped,
}

impl crate::widgets::sort::Column for Column {
    const ALL: &'static [(Self, &'static str)] = &[
        (Self::Created, "created"),
        (Self::Name, "name"),
        (Self::Status, "status"),
        (Self::Delivered, "delivered"),
        (Self::ResponseTime, "response_time"),
        (Self::Queued, "queued"),
        (Self::Dropped, "dropped"),
    ];
    const DEFAULT: Sort<Self> = Sort { by: Self::Created, is_descending: false };

    fn starts_descending(self) -> bool {
        matches!(self, Self::ResponseTime | Self::Queued | Self::Dropped)
    }
}

/// The states by urgency.
pub(super) const BY_URGENCY: [StateName; 13] = [
    StateName::Failing,
    StateName::DisabledAutomatically,
    StateName::Retrying,
    StateName::Limited,
    StateName::Postponed,
    StateName::Dropped,
    StateName::Behind,
    StateName::Excluding,
    StateName::Unverified,
    StateName::DisabledManually,
    StateName::Paused,
    StateName::New,
    StateName::Healthy,
];

/// The place of a webhook in the list: the value that it is sorted by, and what tells webhooks with the same value apart.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Position {
    /// `None` if the column has no number, as for a webhook without attempts.
    value: Option<u64>,
    name: String,
    id: EndpointId,
}

impl Position {
    /// Reads the text of a cursor in a list with this order.
    pub fn parse(text: &str, sort: Sort<Column>) -> Option<Self> {
        let mut fields = text.splitn(3, ' ');
        let value = cursor::value_of(fields.next()?.parse().ok()?, sort.by);
        let id = fields.next()?;
        let name = fields.next()?;
        Some(Self { value, name: name.to_owned(), id: EndpointId::trusted(id) })
    }

    pub fn to_text(&self, sort: Sort<Column>) -> String {
        format!("{} {} {}", cursor::number_of(self.value, sort), self.id, self.name)
    }

    /// Webhooks without a value come last in both directions.
    fn compare(&self, other: &Self, sort: Sort<Column>) -> Ordering {
        self.value.is_none().cmp(&other.value.is_none()).then_with(|| sort.direct(self.cmp(other)))
    }

    async fn find(
        service: &Service,
        workspace: &WorkspaceId,
        endpoint: &Endpoint,
        sort: Sort<Column>,
    ) -> Result<Self, Problem> {
        let mut name = String::new();
        let value = match sort.by {
            Column::Created => Some(endpoint.config.created_ms),
            Column::Name => {
                name = WebhookName::of(endpoint).text().to_lowercase();
                None
            }
            Column::Status => {
                let state = state_name(service, workspace, endpoint).await;
                Some(BY_URGENCY.iter().position(|other| *other == state).unwrap_or_default() as u64)
            }
            Column::Delivered => chart::delivered_permille(&service.hours(workspace, &endpoint.id).await?),
            Column::ResponseTime => {
                let bucket = chart::percentile_bucket(&service.hours(workspace, &endpoint.id).await?, 95);
                bucket.map(|bucket| bucket as u64)
            }
            Column::Queued => Some(endpoint.backlog_events),
            Column::Dropped => Some(endpoint.dropped.events),
        };
        Ok(Self { value, name, id: endpoint.id.clone() })
    }
}

/// Which webhooks to list, and in which order. An empty selection has all of them.
pub struct Selection {
    /// A part of the URL, the description or the id.
    pub text: String,
    pub state: Option<StateName>,
    pub sort: Sort<Column>,
}

impl Selection {
    pub fn of(params: &Params) -> Self {
        let state = params.get("state");
        Self {
            text: params.get("query").unwrap_or_default().to_owned(),
            state: state.and_then(StateName::parse),
            sort: Sort::of(params),
        }
    }

    pub fn has_filter(&self) -> bool {
        !self.text.is_empty() || self.state.is_some()
    }

    pub fn is_selected(&self, state: &StateName) -> bool {
        self.state == Some(*state)
    }

    /// The query of a page with this selection.
    pub fn to_query(&self, sort: Sort<Column>, cursor: &str) -> String {
        let (state, sort) = (self.state.map_or("", StateName::as_str), sort.to_param());
        url_query([("query", &*self.text), ("state", state), ("sort", &*sort), ("cursor", cursor)])
    }

    fn matches_text(&self, endpoint: &Endpoint) -> bool {
        let text = self.text.to_lowercase();
        let texts = [&endpoint.config.url, &endpoint.config.description, endpoint.id.as_str()];
        endpoint.config.has_url(&self.text) || texts.iter().any(|candidate| candidate.to_lowercase().contains(&text))
    }

    /// Returns at most `limit` of the selected webhooks with their positions, and how many are selected in total. `total`
    /// is how many there are.
    ///
    /// Without a filter or another order, only the page is read. Otherwise, this reads all webhooks of the workspace, whose
    /// number is limited.
    pub async fn read(
        &self,
        service: &Service,
        access: UrlAccess,
        workspace: &WorkspaceId,
        seek: &Seek<Position>,
        limit: usize,
        total: usize,
    ) -> Result<(Vec<(Position, Endpoint)>, usize), Problem> {
        let sort = self.sort;
        let with_position = async |endpoint: Endpoint| {
            let is_selected = match self.state {
                Some(state) => state_name(service, workspace, &endpoint).await == state,
                None => true,
            };
            let position = Position::find(service, workspace, &endpoint, sort).await?;
            Ok::<_, Problem>(is_selected.then_some((position, endpoint)))
        };
        let is_plain = !self.has_filter() && sort == Column::DEFAULT;
        let endpoints = match is_plain {
            true => {
                let seek = seek.as_ref().try_map(|position| Some((position.value?, position.id.clone())));
                service.endpoints_at(access, workspace, &seek.unwrap_or(Seek::First), limit).await?
            }
            false => service.endpoints(access, workspace).await?,
        };
        let endpoints = endpoints.into_iter().filter(|endpoint| self.matches_text(endpoint));
        let selected: Vec<_> =
            stream::iter(endpoints).map(with_position).buffered(CONCURRENT_READS).try_collect().await?;
        let mut selected: Vec<_> = selected.into_iter().flatten().collect();
        if is_plain {
            return Ok((selected, total));
        }
        let count = selected.len();
        selected.sort_by(|(a, _), (b, _)| a.compare(b, sort));
        let page = seek.select(selected.into_iter(), limit, |(position, _), other| position.compare(other, sort));
        Ok((page, count))
    }
}
