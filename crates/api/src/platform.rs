//! The queries of administrators, which cover all workspaces. They skip the parts of the store that fail, and add
//! these to the caller's [`Omissions`].

use std::collections::BTreeSet;

use recadero_core::events::event_types::UnknownEventTypes;
use recadero_core::ids::{EventId, WorkspaceId};
use recadero_core::parsing::search_text::SearchText;
use recadero_core::process::roles::Census;
use recadero_core::store::damage::Omissions;
use recadero_core::store::ignored_types::{self, IgnoredType};
use recadero_core::store::overview::Overview;
use recadero_core::store::search::{Found, Search};
use recadero_core::store::seek::Seek;

use crate::{Problem, Service};

impl Service {
    /// Begins a query that skips the parts that fail.
    pub fn omissions(&self) -> Omissions {
        Omissions::new(&self.telemetry, "search")
    }

    /// The processes of the installation, if the store knows them.
    pub fn census(&self) -> Option<Census> {
        self.store.census()
    }

    /// Whether the store has lost its data.
    pub fn is_data_lost(&self) -> bool {
        self.store.is_data_lost()
    }

    /// The event types that routers have discarded, if the installation or a source ignores unknown ones.
    pub async fn ignored_types(&self, omissions: &Omissions) -> Vec<IgnoredType> {
        let sources = self.rejected_messages.sources().as_slice();
        let has_ignoring_source = sources.iter().any(|source| source.mapping.ignores_unknown_types());
        if self.event_types.unknown() != UnknownEventTypes::Ignore && !has_ignoring_source {
            return Vec::new();
        }
        let types = ignored_types::list(&*self.store).await;
        omissions.include(types.is_err());
        types.unwrap_or_default()
    }

    /// The totals, and at most `limit` endpoints with the largest backlogs and with the oldest.
    pub async fn overview(&self, limit: usize, omissions: &Omissions) -> Result<Overview, Problem> {
        let overview = self.store.overview(limit).await?;
        omissions.include(overview.is_incomplete);
        Ok(overview)
    }

    /// One step of a search for workspaces and endpoints.
    pub async fn search(&self, search: &Search, omissions: &Omissions) -> Result<Found, Problem> {
        let found = self.store.search(search).await?;
        omissions.include(found.is_incomplete);
        Ok(found)
    }

    /// The workspaces that have a record of an event.
    pub async fn workspaces_of_event(
        &self,
        event: &EventId,
        omissions: &Omissions,
    ) -> Result<Vec<WorkspaceId>, Problem> {
        Ok(omissions.take(self.store.find_event(event).await?))
    }

    /// At most `limit` workspaces at a position. With a query, only those whose id contains it.
    pub(crate) async fn workspace_ids(
        &self,
        seek: Seek<&WorkspaceId>,
        query: Option<&str>,
        limit: usize,
        omissions: &Omissions,
    ) -> Result<Vec<WorkspaceId>, Problem> {
        Ok(omissions.take(self.store.workspaces(seek, query, limit).await?))
    }

    /// At most `limit` workspaces at a position. Names and addresses are matched in one step of a search, ids in all
    /// workspaces.
    pub async fn matching_workspaces(
        &self,
        seek: Seek<&WorkspaceId>,
        query: &str,
        limit: usize,
        omissions: &Omissions,
    ) -> Result<Vec<WorkspaceId>, Problem> {
        let Some(text) = SearchText::new(query) else {
            return self.workspace_ids(seek, None, limit, omissions).await;
        };
        let found = self.search(&Search { has_endpoints: false, ..Search::new(text, usize::MAX) }, omissions).await?;
        let mut ids = BTreeSet::from_iter(found.workspaces);
        if found.next.is_some() {
            ids.extend(self.workspace_ids(seek, Some(query), limit, omissions).await?);
        }
        Ok(seek.select(ids.iter(), limit, Ord::cmp).into_iter().cloned().collect())
    }
}
