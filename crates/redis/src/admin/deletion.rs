//! Deletes an endpoint, or a workspace with its endpoints.
//!
//! A large workspace loses its endpoints in short steps. The last step deletes the workspace itself, so a deletion that has
//! failed can be repeated.

use recadero_core::flow::batching::fitting_prefix;
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::observe::operation::StoreOperation;
use recadero_core::routing::route::Route;
use recadero_core::store::Result;

use super::scripts::Delete;
use super::{RoutingToChange, routing_change};
use crate::RedisStore;

/// How many lanes one step deletes. An endpoint's own keys cost as much as [`LANES_LIKE_AN_ENDPOINT`].
const LANES_PER_STEP: u64 = 2_000;
const LANES_LIKE_AN_ENDPOINT: u64 = 8;

#[derive(Default)]
struct Deletion {
    routes: Vec<Route>,
    /// The number of dropped events. `None` if there was nothing to delete.
    dropped: Option<u64>,
    has_more: bool,
}

impl RedisStore {
    /// Deletes an endpoint, or without one the workspace. Returns the number of dropped events, or `None` if there was nothing
    /// to delete.
    pub(super) async fn delete(
        &self,
        operation: StoreOperation,
        workspace: &WorkspaceId,
        endpoint: Option<&EndpointId>,
    ) -> Result<Option<u64>> {
        let delete = |store: Self| async move {
            if endpoint.is_none() {
                store.cut_unused_journal(workspace).await?;
            }
            let mut all = Deletion::default();
            loop {
                let step = store.writers.change(workspace, || store.try_delete(workspace, endpoint)).await?;
                all.routes.extend(step.routes);
                if let Some(dropped) = step.dropped {
                    *all.dropped.get_or_insert(0) += dropped;
                }
                if !step.has_more {
                    return Ok(all);
                }
            }
        };
        let deletion = self.change(operation, self.partition(workspace), delete).await?;
        for route in &deletion.routes {
            self.purge(workspace, &route.endpoint).await?;
        }
        Ok(deletion.dropped)
    }

    /// One step. Returns `None` if the routing has changed since it was read.
    async fn try_delete(&self, workspace: &WorkspaceId, endpoint: Option<&EndpointId>) -> Result<Option<Deletion>> {
        let RoutingToChange { mut routing, stored, next_version } = self.routing_to_change(workspace).await?;
        let read_version = routing.version;
        let routes: Vec<Route> = if let Some(endpoint) = endpoint {
            routing.routes.extract_if(.., |route| route.endpoint == *endpoint).collect()
        } else {
            let costs = routing.routes.iter().map(|route| u64::from(route.lanes) + LANES_LIKE_AN_ENDPOINT);
            let count = fitting_prefix(costs, LANES_PER_STEP).min(routing.routes.len());
            routing.routes.drain(..count).collect()
        };
        if endpoint.is_some() && routes.is_empty() {
            return Ok(Some(Deletion::default()));
        }
        let is_of_workspace = endpoint.is_none();
        let has_more = is_of_workspace && !routing.routes.is_empty();
        let deletes_workspace = is_of_workspace && !has_more;
        routing.version = next_version;
        if deletes_workspace {
            routing.plan = None;
        }
        let mut frame = self.frame();
        frame.add_workspace(workspace);
        routes.iter().for_each(|route| frame.add_endpoint(workspace, &route.endpoint));
        let routing = routing_change(read_version, &routing, &stored);
        let delete = Delete { routing, is_of_workspace, deletes_workspace };
        let reply = self.connections.run(&self.frame_call(&frame.sorted(), &delete)).await?;
        Ok(match reply.dropped {
            _ if reply.has_routing_changed => None,
            None => Some(Deletion::default()),
            dropped => Some(Deletion { routes, dropped, has_more }),
        })
    }
}
