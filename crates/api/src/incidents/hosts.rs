//! The hosts whose endpoints fail, are disabled or have dropped events.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Json;
use axum::extract::State;
use recadero_core::parsing::host::host_of;
use recadero_core::process::clock::rfc3339;
use recadero_core::report::state::State as EndpointState;
use serde::Serialize;
use utoipa::ToSchema;

use crate::access::auth::Staff;
use crate::endpoints::Reported;
use crate::request::page::Page;
use crate::{Problem, Service, UrlAccess};

/// A host with endpoints that need attention. Each endpoint is counted once.
#[derive(Default, Serialize, ToSchema)]
#[schema(as = Host)]
pub struct HostView {
    /// The host, with its port unless that is the default.
    host: String,
    /// The endpoints that were disabled automatically.
    disabled: u64,
    /// The enabled endpoints whose attempts fail, or whose receiver limits them.
    failing: u64,
    /// The other enabled endpoints, if they lack events that can be resent.
    dropping: u64,
    /// The events that wait for all these endpoints.
    waiting_events: u64,
    /// The events in their dropped lists, except those that their owners have discarded.
    dropped_events: u64,
    /// After a recovery, until when its 429s use no attempt and no error quota. Otherwise null.
    #[schema(format = DateTime)]
    busy_until: Option<String>,
}

/// List hosts with failures
///
/// Lists the hosts with endpoints that were disabled automatically, fail or have dropped events. Those with the most such
/// endpoints come first, and there are no pages. Requires an admin token or a staff token.
#[utoipa::path(
    get,
    path = "/v1/hosts",
    operation_id = "list_hosts",
    tag = "Incidents",
    responses((status = 200, body = Page<HostView>)),
)]
pub async fn list(State(service): State<Arc<Service>>, _: Staff) -> Result<Json<Page<HostView>>, Problem> {
    let omissions = service.omissions();
    let places = service.attention(&omissions).await?;
    let interventions = service.store.interventions();
    let mut hosts = BTreeMap::<String, HostView>::new();
    for Reported { endpoint, report, .. } in service.reported_at(UrlAccess::MASKED, &places, &omissions).await {
        let is_disabled = matches!(report.state, EndpointState::DisabledAutomatically { .. });
        let is_failing = report.state.has_failures();
        let is_dropping = endpoint.disabled.is_none() && !endpoint.paused && report.missing.has_resendable();
        let Some(name) = host_of(&endpoint.config.url).filter(|_| is_disabled || is_failing || is_dropping) else {
            continue;
        };
        let host = hosts.entry(name.clone()).or_insert_with(|| {
            let busy_until = interventions.busy_until_ms(&endpoint.config.url, service.now_ms()).map(rfc3339);
            HostView { host: name, busy_until, ..HostView::default() }
        });
        if is_disabled {
            host.disabled += 1;
        } else if is_failing {
            host.failing += 1;
        } else {
            host.dropping += 1;
        }
        host.waiting_events += endpoint.backlog_events;
        host.dropped_events += endpoint.dropped.missed();
    }
    let mut hosts: Vec<_> = hosts.into_values().collect();
    hosts.sort_by_key(|host| Reverse(host.disabled + host.failing + host.dropping));
    Ok(Json(Page { incomplete: omissions.is_incomplete(), ..Page::whole(hosts) }))
}
