//! The endpoints of all workspaces that need a person. The staff's page and `GET /v1/endpoints` both list them from here.
//!
//! The store has an index of those that may, so a request does not visit the others.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt, stream};
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::store::StoreError;
use recadero_core::store::damage::{Omissions, StorePart};
use recadero_core::store::records::Endpoint;

use super::Reported;
use crate::{Problem, Service, UrlAccess};

/// The number of calls to the store at the same time.
const CONCURRENT_READS: usize = 8;

/// The most endpoints that one call to the store names.
const ENDPOINTS_PER_READ: usize = 128;

/// The place of an endpoint in the list, which stays the same from one page to the next: first those that are not disabled, by
/// their ids, and then the disabled ones, the last one first.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Place {
    disabled_ms: Option<Reverse<u64>>,
    path: (WorkspaceId, EndpointId),
}

impl Place {
    pub fn of(Reported { workspace, endpoint, .. }: &Reported) -> Self {
        let disabled_ms = endpoint.disabled.map(|disabled| Reverse(disabled.at_ms));
        Self { disabled_ms, path: (workspace.clone(), endpoint.id.clone()) }
    }

    pub fn is_disabled(&self) -> bool {
        self.disabled_ms.is_some()
    }

    /// Reads the text of a cursor.
    pub fn parse(text: &str) -> Option<Self> {
        let mut fields = text.splitn(3, ' ');
        let disabled_ms = match fields.next()? {
            "-" => None,
            time => Some(Reverse(time.parse().ok()?)),
        };
        let endpoint = EndpointId::trusted(fields.next()?);
        Some(Self { disabled_ms, path: (WorkspaceId::trusted(fields.next()?), endpoint) })
    }

    pub fn to_text(&self) -> String {
        let time = self.disabled_ms.map_or_else(|| "-".to_owned(), |Reverse(at_ms)| at_ms.to_string());
        let (workspace, endpoint) = &self.path;
        format!("{time} {endpoint} {workspace}")
    }
}

impl Service {
    /// The places of all endpoints that may need a person, in order.
    pub async fn attention(&self, omissions: &Omissions) -> Result<Vec<Place>, Problem> {
        let mut attention = omissions.take(self.store.attention().await?);
        let mut places = Vec::new();
        for (at_ms, path) in attention.disabled {
            attention.troubled.remove(&path);
            places.push(Place { disabled_ms: Some(Reverse(at_ms)), path });
        }
        places.extend(attention.troubled.into_iter().map(|path| Place { disabled_ms: None, path }));
        places.sort_unstable();
        Ok(places)
    }

    /// Reads the endpoints at these places with their reports.
    pub async fn reported_at(&self, access: UrlAccess, places: &[Place], omissions: &Omissions) -> Vec<Reported> {
        let paths: Vec<_> = places.iter().map(|place| place.path.clone()).collect();
        self.with_reports(access, self.readable_endpoints(access, &paths, omissions).await).await
    }

    /// Reads endpoints, many in one call, and keeps their order. Deleted and repeated ones are left out, and
    /// those that cannot be read are skipped.
    pub async fn readable_endpoints(
        &self,
        access: UrlAccess,
        wanted: &[(WorkspaceId, EndpointId)],
        omissions: &Omissions,
    ) -> Vec<(WorkspaceId, Endpoint)> {
        let mut by_call_group = BTreeMap::<_, Vec<_>>::new();
        for path in wanted.iter().collect::<BTreeSet<_>>() {
            let call_group = self.store.workspace_partition(&path.0).map(|partition| self.store.call_group(partition));
            by_call_group.entry(call_group).or_default().push(path.clone());
        }
        let groups: Vec<_> = by_call_group.values().flat_map(|paths| paths.chunks(ENDPOINTS_PER_READ)).collect();
        let reads: Vec<_> = groups.into_iter().map(|paths| self.read_group(paths, omissions)).collect();
        let groups: Vec<Vec<_>> = stream::iter(reads).buffered(CONCURRENT_READS).collect().await;
        let mut by_path = BTreeMap::new();
        for (workspace, mut endpoint) in groups.into_iter().flatten() {
            self.check_egress(std::slice::from_ref(&endpoint)).await;
            access.mask(std::slice::from_mut(&mut endpoint));
            by_path.insert((workspace, endpoint.id.clone()), endpoint);
        }
        let in_order = wanted.iter().filter_map(|path| by_path.remove_entry(path));
        in_order.map(|((workspace, _), endpoint)| (workspace, endpoint)).collect()
    }

    /// Reads sorted endpoints of one call group. If a part is damaged, each workspace is read by itself.
    async fn read_group(
        &self,
        paths: &[(WorkspaceId, EndpointId)],
        omissions: &Omissions,
    ) -> Vec<(WorkspaceId, Endpoint)> {
        match self.store.endpoints_across(paths).await {
            Ok(endpoints) => return endpoints,
            Err(StoreError::Refused(_)) => {}
            Err(error) => {
                omissions.add(&StorePart::Workspace(paths[0].0.clone()), &error);
                return Vec::new();
            }
        }
        let mut endpoints = Vec::new();
        for paths in paths.chunk_by(|one, next| one.0 == next.0) {
            let workspace = &paths[0].0;
            let ids: Vec<_> = paths.iter().map(|(_, id)| id.clone()).collect();
            let readable = omissions.endpoints_among(&*self.store, workspace, &ids).await;
            endpoints.extend(readable.into_iter().map(|endpoint| (workspace.clone(), endpoint)));
        }
        endpoints
    }
}
