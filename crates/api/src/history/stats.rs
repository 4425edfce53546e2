//! The statistics of an endpoint, per hour.

use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::process::clock::{HOUR_MS, rfc3339};
use recadero_core::store::condition_counts::ConditionCounts;
use recadero_core::store::records::{DURATION_BUCKETS_MS, HourStats};
use serde::Serialize;
use utoipa::ToSchema;

use crate::request::page::Page;
use crate::request::path::EndpointPath;
use crate::{Problem, Service};

/// The number of hours that are returned.
const HOURS: u64 = 24;

/// The statistics of an endpoint for one hour.
#[derive(Serialize, ToSchema)]
#[schema(as = Hour)]
pub struct HourView {
    /// When the hour began.
    #[schema(format = DateTime)]
    pub hour: String,
    /// The number of successful attempts.
    pub delivered: u64,
    /// The number of failed attempts.
    pub failed: u64,
    /// The number of events that were dropped after their last attempt.
    pub dropped: u64,
    /// The number of events that fulfilled a condition of the endpoint. Events of a type without one are not counted.
    pub matched: u64,
    /// The number of events that a condition of the endpoint excluded.
    pub excluded: u64,
    /// The number of attempts by duration.
    pub duration_buckets: Vec<Bucket>,
}

/// Attempts whose duration is at most the bound of this bucket, and above the bound of the previous one.
#[derive(Serialize, ToSchema)]
pub struct Bucket {
    /// The upper bound in milliseconds. Null in the last bucket, which has none.
    pub le_ms: Option<u64>,
    /// The number of attempts.
    pub count: u64,
}

impl HourView {
    fn new(stats: &HourStats, ConditionCounts { matched, excluded }: ConditionCounts) -> Self {
        let bounds = DURATION_BUCKETS_MS.iter().copied().map(Some).chain([None]);
        Self {
            hour: rfc3339(stats.hour_ms),
            delivered: stats.delivered,
            failed: stats.failed,
            dropped: stats.dropped,
            matched,
            excluded,
            duration_buckets: bounds.zip(stats.durations).map(|(le_ms, count)| Bucket { le_ms, count }).collect(),
        }
    }
}

/// Retrieve statistics
///
/// Returns the statistics of an endpoint for the last 24 hours, oldest first. The last item is the current hour.
///
/// Skipped events are not counted. `matched` and `excluded` are saved every two seconds, so a crash can lose some
/// counts.
#[utoipa::path(
    get,
    path = "/v1/workspaces/{workspace}/endpoints/{endpoint}/stats",
    operation_id = "get_stats",
    tag = "Logs",
    params(EndpointPath),
    responses((status = 200, body = Page<HourView>)),
)]
pub async fn list(State(service): State<Arc<Service>>, at: EndpointPath) -> Result<Json<Page<HourView>>, Problem> {
    Ok(Json(Page::whole(service.hour_views(&at).await?)))
}

impl Service {
    /// The statistics of an endpoint with the counts of its conditions, for each of the last 24 hours.
    async fn hour_views(&self, at: &EndpointPath) -> Result<Vec<HourView>, Problem> {
        self.endpoint(&at.workspace, &at.endpoint).await?;
        let hours = self.hours(&at.workspace, &at.endpoint).await?;
        let conditions = self.store.condition_hours(&at.workspace, &at.endpoint).await?;
        let view = |stats: &HourStats| {
            let hour = conditions.iter().find(|hour| hour.hour_ms == stats.hour_ms);
            HourView::new(stats, hour.map(|hour| hour.counts).unwrap_or_default())
        };
        Ok(hours.iter().map(view).collect())
    }

    /// How many events the conditions of an endpoint have let through and excluded in the last 24 hours.
    pub async fn condition_counts(
        &self,
        workspace: &WorkspaceId,
        endpoint: &EndpointId,
    ) -> Result<ConditionCounts, Problem> {
        let mut sum = ConditionCounts::default();
        for hour in self.store.condition_hours(workspace, endpoint).await? {
            sum += hour.counts;
        }
        Ok(sum)
    }

    /// The statistics of an endpoint for the last 24 hours, oldest first, including hours without attempts.
    pub async fn hours(&self, workspace: &WorkspaceId, endpoint: &EndpointId) -> Result<Vec<HourStats>, Problem> {
        let mut known = self.store.stats(workspace, endpoint).await?;
        // The store's clock may have reached an hour that the local one has not.
        let newest = known.last().map_or(0, |hour| hour.hour_ms).max(self.now_ms() / HOUR_MS * HOUR_MS);
        let first = newest.saturating_sub((HOURS - 1) * HOUR_MS);
        let hour = |index| {
            let hour_ms = first + index * HOUR_MS;
            let position = known.iter().position(|hour| hour.hour_ms == hour_ms);
            position.map_or(HourStats { hour_ms, ..HourStats::default() }, |position| known.swap_remove(position))
        };
        Ok((0..HOURS).map(hour).collect())
    }
}
