//! What imports need of the store: external ids, endpoints that start disabled, and large workspaces.

use recadero_core::ids::EndpointId;
use recadero_core::reporting::notice::DisableReason;
use recadero_core::settings::policy::Policy;
use recadero_core::store::append::AppendOutcome;
use recadero_core::store::lease::Claim;
use recadero_core::store::records::{Config, Disabled, PutResult};

use crate::fixtures::endpoint_config;
use crate::store::backends::Open;
use crate::store::store_fixture::{SECOND, StoreFixture, ep, lane, ws};

promises! {
    an_external_id_belongs_to_one_endpoint_until_that_gives_it_up,
    an_endpoint_that_starts_disabled_collects_events_without_a_notice_and_does_not_recover,
    the_routing_of_a_large_workspace_has_every_endpoint_in_order,
}

async fn put(fixture: &StoreFixture, endpoint: &str, version: u64, external_id: &str) -> PutResult {
    let config = Config { external_id: Some(external_id.to_owned()), ..endpoint_config(version, 1) };
    fixture.store.put_endpoint(&ws("w"), &ep(endpoint), &config).await.expect("put_endpoint")
}

async fn an_external_id_belongs_to_one_endpoint_until_that_gives_it_up(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    let holders = async || fixture.store.resolve_external_ids(&ws("w"), &["x", "y"]).await.expect("external ids");
    for (endpoint, version, external_id, expected) in [
        ("ep_a", 1, "x", PutResult::Done),
        ("ep_a", 1, "x", PutResult::Done),
        ("ep_b", 1, "x", PutResult::ExternalIdTaken),
        ("ep_a", 2, "y", PutResult::Done),
        ("ep_b", 1, "x", PutResult::Done),
        ("ep_b", 2, "y", PutResult::ExternalIdTaken),
        ("ep_b", 2, "x", PutResult::Done),
    ] {
        assert_eq!(put(&fixture, endpoint, version, external_id).await, expected, "{endpoint} {version} {external_id}");
    }
    assert_eq!(holders().await, [Some(ep("ep_b")), Some(ep("ep_a"))]);
    fixture.store.delete_endpoint(&ws("w"), &ep("ep_b")).await.expect("delete_endpoint");
    assert_eq!(holders().await, [None, Some(ep("ep_a"))]);
    fixture.store.delete_workspace(&ws("w")).await.expect("delete_workspace");
    assert_eq!(holders().await, [None, None]);
}

async fn an_endpoint_that_starts_disabled_collects_events_without_a_notice_and_does_not_recover(open: &Open) {
    let policy = Policy { recovery: vec![SECOND], gentle_enable: false, ..Policy::default() };
    let fixture = StoreFixture::open_with(open, policy).await;
    let put = async |version| {
        let config = Config { starts_disabled: true, recover: true, ..endpoint_config(version, 1) };
        fixture.store.put_endpoint(&ws("w"), &ep("ep_a"), &config).await.expect("put_endpoint")
    };
    assert_eq!(put(1).await, PutResult::Done);
    let disabled = Some(Disabled { reason: DisableReason::Manual, at_ms: fixture.now_ms() });
    fixture.publish(&["1", "2"]).await;
    fixture.advance(10 * SECOND);
    fixture.run_maintenance().await;
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Held));
    assert_eq!((fixture.endpoint("ep_a").await.disabled, fixture.notices().await.len()), (disabled, 0));
    fixture.enable("ep_a").await;
    assert_eq!(put(2).await, PutResult::Done);
    assert_eq!(fixture.deliver_all().await, ["1", "2"]);
}

/// The Redis store keeps the newest routes of such a workspace apart from the others.
async fn the_routing_of_a_large_workspace_has_every_endpoint_in_order(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    let routing = async || fixture.store.routing(&ws("w")).await.expect("routing");
    let mut expected: Vec<EndpointId> = Vec::new();
    for number in 0..450 {
        let (id, before) = (format!("ep_{}", 1000 - number), routing().await.version);
        fixture.create_endpoint(&id, 1).await;
        expected.push(ep(&id));
        assert!(routing().await.version > before);
        match number {
            110 => assert_eq!(fixture.change_lanes(&id, 2).await, PutResult::Done),
            120 => fixture.set_plan("w", "enterprise").await,
            130 => {
                let deleted = fixture.store.delete_endpoint(&ws("w"), &expected.remove(125)).await;
                assert_eq!(deleted.expect("delete_endpoint"), Some(0));
            }
            _ => {}
        }
    }
    let mut outdated = fixture.event("w", "1", None).await;
    outdated.lanes.truncate(1);
    fixture.create_endpoint("ep_last", 1).await;
    expected.push(ep("ep_last"));
    let (appended, routing) = (fixture.append(std::slice::from_ref(&outdated)).await, routing().await);
    assert_eq!(routing.routes.iter().map(|route| route.endpoint.clone()).collect::<Vec<_>>(), expected);
    assert_eq!((routing.plan.as_deref(), routing.routes[110].lanes), (Some("enterprise"), 2));
    outdated.routing_version = routing.version;
    assert_eq!(appended.routings, [(ws("w"), routing)]);
    assert_eq!(fixture.append(&[outdated]).await.outcomes, [AppendOutcome::Stored]);
}
