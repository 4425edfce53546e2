//! Administration: workspaces, plans, endpoints and tokens. Also the heartbeats and notifications of deliverers.

use recadero_core::attempts::endpoint_status::EndpointStatus;
use recadero_core::ids::Partition;
use recadero_core::reporting::notice::{DisableReason, DropReason};
use recadero_core::settings::policy::Policy;
use recadero_core::store::append::AppendOutcome;
use recadero_core::store::lease::{Claim, NextStep, Pool};
use recadero_core::store::records::{Config, Disabled, PutResult, Retention, Workspace};
use recadero_core::store::seek::Seek;
use recadero_core::store::short_forms::ShortForms;

use crate::fixtures::{endpoint_config, workspace_on};
use crate::store::backends::{Open, PARTITIONS};
use crate::store::store_fixture::{LEASE, SECOND, StoreFixture, ep, lane, ws};

promises! {
    the_record_of_a_workspace_is_stored_unchanged,
    a_conditional_change_of_a_workspace_needs_the_current_record,
    workspaces_are_listed_in_byte_order_with_paging_and_search,
    a_page_of_workspaces_is_whole_if_one_partition_has_most_of_it,
    the_routing_version_increases_only_when_the_plan_or_endpoints_change,
    endpoints_are_listed_in_order_of_creation,
    an_endpoint_can_only_be_changed_from_its_current_version,
    a_workspace_has_a_maximum_number_of_endpoints,
    lanes_are_held_while_the_plan_does_not_include_webhooks,
    paused_and_disabled_are_independent,
    a_workspace_without_a_record_is_on_the_default_plan,
    an_endpoint_with_an_unverified_url_gets_no_events_until_it_is_enabled,
    repeated_enabling_and_disabling_has_no_effect,
    enabling_with_discard_drops_the_backlog,
    discard_does_not_drop_an_event_whose_attempt_is_in_progress,
    enabling_an_enabled_endpoint_discards_nothing,
    deleting_an_endpoint_drops_its_events,
    deleting_a_workspace_deletes_its_endpoints,
    the_routing_version_of_a_deleted_workspace_is_never_reused,
    the_tokens_of_a_workspace_can_be_revoked_and_are_revoked_when_it_is_deleted,
    deliverers_are_alive_for_three_seconds_after_a_heartbeat,
    notifications_reach_only_their_deliverer,
}

async fn the_record_of_a_workspace_is_stored_unchanged(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    let record = Workspace {
        plan: "enterprise".to_owned(),
        name: "Año \"Nuevo\"".to_owned(),
        notify: vec!["a@b.test".to_owned(), "c@d.test".to_owned()],
        locale: "es".to_owned(),
        rate: None,
        retention: Retention { deletes_payloads: true, log_days: Some(3) },
    };
    fixture.store.put_workspace(&ws("w"), &record).await.expect("put_workspace");
    assert_eq!(fixture.store.workspace(&ws("w")).await.expect("workspace"), Some(record));
    assert_eq!(fixture.store.workspace(&ws("none")).await.expect("workspace"), None);
}

async fn a_conditional_change_of_a_workspace_needs_the_current_record(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    let [a, b, c] = ["a", "b", "c"].map(|name| Workspace { name: name.to_owned(), ..workspace_on("advanced") });
    for (expected, record, is_written) in
        [(Some(&a), &c, false), (None, &a, true), (None, &c, false), (Some(&a), &b, true), (Some(&a), &c, false)]
    {
        assert_eq!(fixture.store.put_workspace_if(&ws("new"), expected, record).await.expect("put"), is_written);
    }
    assert_eq!(fixture.store.workspace(&ws("new")).await.expect("workspace"), Some(b));
}

async fn workspaces_are_listed_in_byte_order_with_paging_and_search(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    for name in ["b", "B", "a-1", "a_2", "10", "9"] {
        fixture.set_plan(name, "advanced").await;
    }
    fixture.store.put_endpoint(&ws("only-endpoints"), &ep("ep_x"), &endpoint_config(1, 1)).await.expect("put_endpoint");
    let unknown = fixture.event("unknown", "1", None).await;
    fixture.append(&[unknown]).await;
    let page = async |seek: Seek<&str>, query: Option<&str>, limit| {
        let seek = seek.try_map(|name| Some(ws(name))).expect("a position");
        let names = fixture.store.workspaces(seek.as_ref(), query, limit).await.expect("workspaces").found;
        names.into_iter().map(|name| name.to_string()).collect::<Vec<_>>()
    };
    assert_eq!(page(Seek::First, None, 100).await, ["10", "9", "B", "a-1", "a_2", "b", "only-endpoints", "w"]);
    assert_eq!(page(Seek::After("9"), None, 2).await, ["B", "a-1"]);
    assert_eq!(page(Seek::After("C"), None, 2).await, ["a-1", "a_2"]);
    assert_eq!(page(Seek::First, Some("a"), 100).await, ["a-1", "a_2"]);
    assert_eq!(page(Seek::After("a-1"), Some("a"), 100).await, ["a_2"]);
    assert_eq!(page(Seek::Before("b"), None, 2).await, ["a-1", "a_2"]);
    assert_eq!(page(Seek::Before("C"), None, 100).await, ["10", "9", "B"]);
    assert_eq!(page(Seek::Before("b"), Some("a-"), 2).await, ["a-1"]);
}

async fn a_page_of_workspaces_is_whole_if_one_partition_has_most_of_it(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    let mut names: Vec<_> = (0..100 * PARTITIONS).map(|number| ws(&format!("a-{number:05}"))).collect();
    names.retain(|name| Partition::of(name, PARTITIONS) == Partition(0) || name.as_str().ends_with("77"));
    for name in &names {
        fixture.set_plan(name.as_str(), "advanced").await;
    }
    let page = async |seek| fixture.store.workspaces(seek, None, 50).await.expect("workspaces").found;
    assert_eq!(page(Seek::First).await, names[..50]);
    assert_eq!(page(Seek::After(&names[9])).await, names[10..60]);
    assert_eq!(page(Seek::Before(&names[70])).await, names[20..70]);
}

async fn the_routing_version_increases_only_when_the_plan_or_endpoints_change(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    let version = async || fixture.store.routing(&ws("w")).await.expect("routing").version;
    let first = version().await;
    fixture.set_plan("w", "enterprise").await;
    fixture.create_endpoint("ep_a", 1).await;
    assert_eq!(version().await, first + 2);
    fixture
        .store
        .put_workspace(&ws("w"), &Workspace { name: "other".to_owned(), ..workspace_on("enterprise") })
        .await
        .expect("put_workspace");
    fixture.disable("ep_a").await;
    fixture.enable("ep_a").await;
    fixture.publish(&["1"]).await;
    fixture.deliver_all().await;
    assert_eq!(version().await, first + 2);
    fixture.change_lanes("ep_a", 4).await;
    assert_eq!(version().await, first + 3);
    let routing = fixture.store.routing(&ws("w")).await.expect("routing");
    assert_eq!((routing.plan.as_deref(), routing.routes.len()), (Some("enterprise"), 1));
    let route = &routing.routes[0];
    assert_eq!(
        (&route.endpoint, &route.events, route.generation, route.lanes),
        (&ep("ep_a"), &endpoint_config(1, 1).events, 2, 4)
    );
    fixture.store.delete_endpoint(&ws("w"), &ep("ep_a")).await.expect("delete_endpoint");
    assert_eq!(version().await, first + 4);
    assert_eq!(fixture.store.routing(&ws("none")).await.expect("routing").version, 1);
}

async fn endpoints_are_listed_in_order_of_creation(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    for name in ["ep_c", "ep_a", "ep_b"] {
        fixture.create_endpoint(name, 1).await;
    }
    fixture.change_lanes("ep_c", 2).await;
    fixture.store.delete_endpoint(&ws("w"), &ep("ep_a")).await.expect("delete_endpoint");
    fixture.create_endpoint("ep_0", 1).await;
    let listed = fixture.store.endpoints(&ws("w")).await.expect("endpoints");
    assert_eq!(listed.iter().map(|it| it.id.as_str()).collect::<Vec<_>>(), ["ep_c", "ep_b", "ep_0"]);
    let routes = fixture.store.routing(&ws("w")).await.expect("routing").routes;
    assert_eq!(routes.iter().map(|it| it.endpoint.as_str()).collect::<Vec<_>>(), ["ep_c", "ep_b", "ep_0"]);
    assert_eq!(listed[0], fixture.endpoint("ep_c").await);
    assert_eq!(fixture.store.endpoints(&ws("none")).await.expect("endpoints"), []);
}

async fn an_endpoint_can_only_be_changed_from_its_current_version(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let put = async |id: &str, version| {
        fixture.store.put_endpoint(&ws("w"), &ep(id), &endpoint_config(version, 1)).await.expect("put_endpoint")
    };
    assert_eq!(put("ep_a", 1).await, PutResult::Done, "the configuration is unchanged");
    let other = Config { description: "another".to_owned(), ..endpoint_config(1, 1) };
    let created = fixture.store.put_endpoint(&ws("w"), &ep("ep_a"), &other).await.expect("put_endpoint");
    assert_eq!(created, PutResult::Conflict, "the endpoint exists already");
    assert_eq!(put("ep_a", 3).await, PutResult::Conflict);
    assert_eq!(put("ep_none", 2).await, PutResult::Missing);
    assert_eq!(put("ep_a", 2).await, PutResult::Done);
    let version = fixture.store.routing(&ws("w")).await.expect("routing").version;
    assert_eq!(put("ep_a", 2).await, PutResult::Done, "a caller that got no response repeats the change");
    assert_eq!(
        fixture.store.routing(&ws("w")).await.expect("routing").version,
        version,
        "a repeated change has no effect"
    );
    let other = Config { description: "another".to_owned(), ..endpoint_config(2, 1) };
    let changed = fixture.store.put_endpoint(&ws("w"), &ep("ep_a"), &other).await.expect("put_endpoint");
    assert_eq!(changed, PutResult::Conflict, "the version was used for another change");
    assert_eq!(fixture.endpoint("ep_a").await.config, endpoint_config(2, 1));
    fixture.publish(&["1"]).await;
    assert_eq!(fixture.lease(&lane("ep_a")).await.config.version, 2);
}

async fn a_workspace_has_a_maximum_number_of_endpoints(open: &Open) {
    let mut policy = Policy::default();
    policy.limits.endpoints = 2;
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.create_endpoint("ep_b", 1).await;
    let put = async |id: &str, version| {
        fixture.store.put_endpoint(&ws("w"), &ep(id), &endpoint_config(version, 1)).await.expect("put_endpoint")
    };
    assert_eq!(put("ep_c", 1).await, PutResult::LimitReached);
    assert_eq!(put("ep_a", 1).await, PutResult::Done, "the endpoint exists already");
    assert_eq!(put("ep_a", 2).await, PutResult::Done);
    fixture.store.delete_endpoint(&ws("w"), &ep("ep_b")).await.expect("delete_endpoint");
    assert_eq!(put("ep_c", 1).await, PutResult::Done);
}

async fn lanes_are_held_while_the_plan_does_not_include_webhooks(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2", "3"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.set_plan("w", "none").await;
    assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Held));
    assert_eq!(
        fixture.publish(&["4"]).await.outcomes,
        [AppendOutcome::Unmatched],
        "events without a plan are not stored"
    );
    assert_eq!(fixture.due(Pool::Healthy).await, []);
    fixture.set_plan("w", "enterprise").await;
    assert_eq!(fixture.due(Pool::Healthy).await, [lane("ep_a")]);
    assert_eq!(fixture.endpoint("ep_a").await.enable_epoch, 0);
    assert_eq!(fixture.deliver_all().await, ["2", "3"]);
}

async fn paused_and_disabled_are_independent(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    fixture.disable("ep_a").await;
    let disabled = Some(Disabled { reason: DisableReason::Manual, at_ms: fixture.now_ms() });
    fixture.set_plan("w", "none").await;
    let endpoint = fixture.endpoint("ep_a").await;
    assert_eq!((endpoint.status(), endpoint.paused, endpoint.disabled), (EndpointStatus::Paused, true, disabled));
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Held));
    fixture.set_plan("w", "advanced").await;
    let endpoint = fixture.endpoint("ep_a").await;
    assert_eq!((endpoint.status(), endpoint.disabled), (EndpointStatus::Disabled, disabled));
    assert_eq!(fixture.deliver_all().await, [] as [&str; 0]);
    fixture.set_plan("w", "none").await;
    fixture.enable("ep_a").await;
    assert_eq!(fixture.endpoint("ep_a").await.status(), EndpointStatus::Paused);
    assert_eq!(fixture.deliver_all().await, [] as [&str; 0]);
    fixture.set_plan("w", "advanced").await;
    assert_eq!(fixture.endpoint("ep_a").await.status(), EndpointStatus::Enabled);
    assert_eq!(fixture.deliver_all().await, ["1"]);
}

async fn a_workspace_without_a_record_is_on_the_default_plan(open: &Open) {
    for (default, paused) in [("none", true), ("advanced", false)] {
        let mut policy = Policy::default();
        policy.plans.default = default.to_owned();
        let fixture = StoreFixture::open_with(open, policy).await;
        fixture.store.put_endpoint(&ws("n"), &ep("ep_n"), &endpoint_config(1, 1)).await.expect("put_endpoint");
        let endpoint =
            fixture.store.endpoint(&ws("n"), &ep("ep_n")).await.expect("endpoint").expect("the endpoint exists");
        assert_eq!(endpoint.paused, paused);
        assert_eq!(fixture.store.routing(&ws("n")).await.expect("routing").plan, None);
    }
}

async fn an_endpoint_with_an_unverified_url_gets_no_events_until_it_is_enabled(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    let put = async |config: &Config| {
        let put = fixture.store.put_endpoint(&ws("w"), &ep("ep_a"), config).await;
        assert_eq!(put.expect("put_endpoint"), PutResult::Done);
    };
    put(&Config { unverified: true, recover: true, ..endpoint_config(1, 1) }).await;
    let disabled = Some(Disabled { reason: DisableReason::Unverified, at_ms: fixture.now_ms() });
    assert_eq!((fixture.endpoint("ep_a").await.disabled, fixture.notices().await.len()), (disabled, 0));
    fixture.publish(&["1"]).await;
    assert!(matches!(fixture.claim(&lane("ep_a")).await, Claim::Held));
    put(&endpoint_config(2, 1)).await;
    assert_eq!(fixture.endpoint("ep_a").await.disabled, disabled, "a verified URL does not enable it yet");
    let disabled = fixture.store.attention().await.expect("attention").found.disabled;
    assert_eq!(disabled.into_iter().map(|(_, path)| path).collect::<Vec<_>>(), [(ws("w"), ep("ep_a"))]);
    fixture.enable("ep_a").await;
    assert_eq!(fixture.deliver_all().await, ["1"]);
}

async fn repeated_enabling_and_disabling_has_no_effect(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.enable("ep_a").await;
    assert_eq!(fixture.endpoint("ep_a").await.enable_epoch, 0);
    fixture.disable("ep_a").await;
    let before = fixture.endpoint("ep_a").await;
    fixture.advance(SECOND);
    fixture.disable("ep_a").await;
    assert_eq!(fixture.endpoint("ep_a").await, before);
    assert_eq!(fixture.store.enable_fully(&ws("w"), &ep("none"), true).await.expect("enable"), None);
    assert!(fixture.store.disable(&ws("w"), &ep("none")).await.expect("disable").is_none());
}

async fn enabling_with_discard_drops_the_backlog(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2", "3"]).await;
    fixture.fail(&fixture.lease(&lane("ep_a")).await).await;
    fixture.disable("ep_a").await;
    let dropped = fixture.store.enable_fully(&ws("w"), &ep("ep_a"), true).await.expect("enable");
    assert_eq!(dropped, Some(3), "the event that waits for a retry is included");
    let dropped = fixture.dropped("ep_a").await;
    assert!(dropped.iter().all(|it| it.reason == DropReason::Discarded));
    assert_eq!(fixture.dropped_ids("ep_a").await, ["1", "2", "3"]);
    assert_eq!(fixture.due(Pool::Suspect).await, []);
    fixture.publish(&["4"]).await;
    assert_eq!(fixture.deliver_all().await, ["4"]);
}

async fn discard_does_not_drop_an_event_whose_attempt_is_in_progress(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.disable("ep_a").await;
    assert_eq!(fixture.store.enable_fully(&ws("w"), &ep("ep_a"), true).await.expect("enable"), Some(1));
    assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Idle));

    fixture.publish(&["3"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.advance(LEASE);
    fixture.disable("ep_a").await;
    assert_eq!(fixture.store.enable_fully(&ws("w"), &ep("ep_a"), true).await.expect("enable"), Some(1));
    assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Lost));
}

async fn enabling_an_enabled_endpoint_discards_nothing(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    assert_eq!(fixture.store.enable_fully(&ws("w"), &ep("ep_a"), true).await.expect("enable"), Some(0));
    assert_eq!(fixture.deliver_all().await, ["1"]);
}

async fn deleting_an_endpoint_drops_its_events(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.create_endpoint("ep_b", 1).await;
    fixture.publish(&["1", "2", "3"]).await;
    fixture.fail(&fixture.lease(&lane("ep_a")).await).await;
    assert_eq!(fixture.store.delete_endpoint(&ws("w"), &ep("ep_a")).await.expect("delete_endpoint"), Some(3));
    assert_eq!(fixture.store.delete_endpoint(&ws("w"), &ep("ep_a")).await.expect("delete_endpoint"), None);
    assert_eq!(fixture.store.endpoint(&ws("w"), &ep("ep_a")).await.expect("endpoint"), None);
    assert_eq!((fixture.quota_used().await, fixture.due(Pool::Suspect).await), (0, vec![]));
    fixture.run_maintenance().await;
    let attempts = fixture.store.attempts(&ws("w"), &ep("ep_a"), None, 10).await.expect("attempts");
    assert_eq!((attempts.len(), fixture.dropped("ep_a").await.len()), (0, 0));
    assert_eq!(fixture.deliver_all().await, ["1", "2", "3"], "the events of the other endpoint remain");
}

async fn deleting_a_workspace_deletes_its_endpoints(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.create_endpoint("ep_b", 1).await;
    fixture.publish(&["1", "2"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    assert_eq!(fixture.store.delete_workspace(&ws("w")).await.expect("delete_workspace"), Some(4));
    assert_eq!(fixture.store.delete_workspace(&ws("w")).await.expect("delete_workspace"), None);
    assert!(matches!(fixture.deliver(&lease).await.next_step, NextStep::Gone));
    assert_eq!(fixture.store.workspace(&ws("w")).await.expect("workspace"), None);
    assert_eq!(fixture.store.workspaces(Seek::First, None, 10).await.expect("workspaces").found, []);
    assert_eq!(fixture.store.endpoints(&ws("w")).await.expect("endpoints"), []);
    assert_eq!((fixture.due(Pool::Healthy).await, fixture.partition_stats().await.backlog_events), (vec![], 0));
}

async fn the_routing_version_of_a_deleted_workspace_is_never_reused(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let event = fixture.event("w", "1", None).await;
    fixture.store.delete_workspace(&ws("w")).await.expect("delete_workspace");
    fixture.run_maintenance().await;
    assert_eq!(fixture.append(std::slice::from_ref(&event)).await.outcomes, [AppendOutcome::Outdated]);
    fixture.set_plan("w", "advanced").await;
    fixture.create_endpoint("ep_b", 1).await;
    assert_eq!(fixture.append(&[event]).await.outcomes, [AppendOutcome::Outdated]);
}

async fn the_tokens_of_a_workspace_can_be_revoked_and_are_revoked_when_it_is_deleted(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    let generation = async |name: &str| fixture.store.token_generation(&ws(name)).await.expect("token_generation");
    let revoke = async |name: &str| fixture.store.revoke_tokens(&ws(name)).await.expect("revoke_tokens");
    assert_eq!(generation("w").await, 0);
    let first = revoke("w").await;
    assert_eq!((first, generation("w").await), (fixture.now_ms(), first));
    assert_eq!(revoke("w").await, first + 1, "the second call is in the same millisecond");
    fixture.set_plan("w", "advanced").await;
    assert_eq!(generation("w").await, first + 1, "setting the plan has no effect");
    fixture.advance(SECOND);
    fixture.store.delete_workspace(&ws("w")).await.expect("delete_workspace");
    assert_eq!(generation("w").await, fixture.now_ms());
    assert_eq!(fixture.store.delete_workspace(&ws("w")).await.expect("delete_workspace"), None);

    let unknown = revoke("never-set").await;
    fixture.run_maintenance().await;
    assert_eq!(generation("never-set").await, unknown, "maintenance does not delete it");
    assert_eq!(fixture.store.workspace(&ws("never-set")).await.expect("workspace"), None);
    let names = fixture.store.workspaces(Seek::First, None, 10).await.expect("workspaces").found;
    assert!(!names.contains(&ws("never-set")), "{names:?}");
}

async fn deliverers_are_alive_for_three_seconds_after_a_heartbeat(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    let heartbeat = async |name| fixture.store.heartbeat(name).await.expect("heartbeat");
    assert_eq!(heartbeat(Some("b")).await, ["b"]);
    assert_eq!(heartbeat(Some("a")).await, ["a", "b"]);
    fixture.advance(2 * SECOND);
    assert_eq!(heartbeat(Some("a")).await, ["a", "b"]);
    fixture.advance(SECOND);
    assert_eq!(heartbeat(Some("a")).await, ["a"]);
    heartbeat(Some("b")).await;
    fixture.store.leave("b").await.expect("leave");
    assert_eq!(heartbeat(Some("a")).await, ["a"]);
}

async fn notifications_reach_only_their_deliverer(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    let (mut a, mut b) = (
        fixture.store.ready_notifications("a").await.expect("ready notifications"),
        fixture.store.ready_notifications("b").await.expect("ready notifications"),
    );
    fixture.store.notify_ready("a", &[lane("ep_a"), lane("ep_b")]).await.expect("notify_ready");
    fixture.store.notify_ready("unknown", &[lane("ep_a")]).await.expect("notify_ready");
    let woken = tokio::time::timeout(5 * SECOND, a.recv()).await.expect("the notification arrives");
    assert_eq!(woken, Some(vec![lane("ep_a"), lane("ep_b")]));
    assert!(b.try_recv().is_err());
    drop(a);
    fixture
        .store
        .notify_ready("a", &[lane("ep_a")])
        .await
        .expect("a notification without a subscriber is not an error");
}
