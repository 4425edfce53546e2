//! The Redis store reports each operation that the metric has a label for.

use recadero_core::store::records::UrlPart;
use recadero_core::store::short_forms::ShortAppend;
use recadero_core::store::short_forms::ShortForms;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use recadero_core::attempts::batch::BatchLimits;
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::ids::ContactHash;
use recadero_core::memory_pressure::EvictionCandidate;
use recadero_core::memory_pressure::history::HistoryKind;
use recadero_core::observe::operation::StoreOperation;
use recadero_core::observe::telemetry::{Sink, Telemetry, TelemetryEvent};
use recadero_core::parsing::search_text::SearchText;
use recadero_core::process::clock::Clock;
use recadero_core::reporting::audit::{ActorKind, AuditAction, AuditEntry};
use recadero_core::reporting::notice::Channel;
use recadero_core::settings::policy::Policy;
use recadero_core::store::append::ReservedPermits;
use recadero_core::store::ephemeral::EphemeralKey;
use recadero_core::store::hand_over::HandoverRequest;
use recadero_core::store::lease::{Commit, Pool};
use recadero_core::store::notice_addresses::AddressChange;
use recadero_core::store::outbox::NoticeResult;
use recadero_core::store::records::{ResendFrom, Unblock};
use recadero_core::store::restore::restore;
use recadero_core::store::search::Search;
use recadero_core::store::seek::Seek;
use recadero_redis::{Durability, Options, RedisStore};

use super::backends::{ManualClock, redis_options};
use super::contract::replays::new_replay;
use super::store_fixture::{MINUTE, StoreFixture, ep, erase_contact, ev, failed, lane, partition_of, ws};
use crate::rig::redis::Redis;

#[derive(Clone, Default)]
struct Emitted(Arc<Mutex<BTreeSet<StoreOperation>>>);

impl Sink for Emitted {
    fn record(&self, event: &TelemetryEvent<'_>) {
        if let TelemetryEvent::StoreOperation { operation, .. } = event {
            self.0.lock().unwrap().insert(*operation);
        }
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn every_store_operation_is_reported() {
    let server = Redis::start_with(&["--appendonly", "yes", "--appendfsync", "always"]).await;
    let (emitted, time) = (Emitted::default(), ManualClock::default());
    let mut policy = Policy { archive: Some(Default::default()), ..Policy::default() };
    policy.limits.backlog_events = 3;
    let options = Options { durability: Durability::Disk, ..redis_options(&server, policy.clone()) };
    let telemetry = Telemetry::new([Arc::new(emitted.clone()) as Arc<dyn Sink>]);
    let redis = RedisStore::open_at(options, telemetry, Clock::new(time.clone())).await.expect("opens");
    let fixture = StoreFixture::with_clock(Arc::new(redis.clone()), time, policy).await;
    let (store, workspace, endpoint) = (&fixture.store, ws("w"), ep("ep_a"));
    fixture.create_endpoint("ep_a", 1).await;

    // Events: more than the limit allows; one is given back, one dropped after a failure, one delivered.
    fixture.publish(&["1", "2", "3", "4", "5"]).await;
    let appender = store.open_appender().await.expect("appender");
    let event = [fixture.event("w", "6", None).await];
    appender.append_plainly(&event, ReservedPermits::NONE).await.expect("append");
    appender.persist().await.expect("persist");
    fixture.due(Pool::Healthy).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    store.renew(&lease, MINUTE).await.expect("renew");
    store.lease_followers(&lease, BatchLimits::default()).await.expect("lease_followers");
    store.give_back_one(&lease.lane, lease.token).await.expect("give_back");
    let lease = fixture.lease(&lane("ep_a")).await;
    let dropped = lease.event.id.clone();
    fixture.commit(&Commit { next: AfterFailure::Drop, ..fixture.commit_of(&lease, failed()) }).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.deliver(&lease).await;

    // Queries of the API and the console.
    store.workspace(&workspace).await.expect("workspace");
    store.workspaces(Seek::First, None, 10).await.expect("workspaces");
    store.overview(10).await.expect("overview");
    store.attention().await.expect("attention");
    store.find_endpoints("ep_a", UrlPart::Whole, 10).await.expect("find_endpoints");
    store.search(&Search::new(SearchText::new("w").expect("not blank"), 10)).await.expect("search");
    store.count_conditions(&[]).await.expect("count_conditions");
    store.condition_hours(&workspace, &endpoint).await.expect("condition_hours");
    restore(&**store, &workspace, &endpoint, fixture.policy.timeout).await.expect("restore");
    store.hand_over(&workspace, &endpoint, HandoverRequest { last_seq: 0, limit: 1 }).await.expect("hand_over");
    store.find_event(&ev("6")).await.expect("find_event");
    fixture.endpoint("ep_a").await;
    store.endpoints(&workspace).await.expect("endpoints");
    store.endpoints_among(&workspace, std::slice::from_ref(&endpoint)).await.expect("endpoints_among");
    store.revoke_tokens(&workspace).await.expect("revoke_tokens");
    let entry = AuditEntry::automatic(ActorKind::Quota, AuditAction::EndpointDisabled, &endpoint, 1);
    store.record_audit(Some(&workspace), &entry).await.expect("record_audit");
    store.audit_log(Some(&workspace), Seek::First, 10).await.expect("audit_log");
    store.put_notice_url(&workspace, Channel::Slack, None).await.expect("put_notice_url");
    store.notice_urls(&workspace).await.expect("notice_urls");
    let no_change = AddressChange { before: &[], after: &[], to_confirm: None };
    store.change_notice_addresses(&workspace, no_change).await.expect("change_notice_addresses");
    store.notice_addresses(&workspace).await.expect("notice_addresses");
    store.token_generation(&workspace).await.expect("token_generation");
    store.quota(&workspace).await.expect("quota");
    let attempts = store.attempts(&workspace, &endpoint, None, 10).await.expect("attempts");
    store.record_test(&workspace, &endpoint, &attempts[0].row).await.expect("record_test");
    store.history(&workspace, &endpoint, 0, 10).await.expect("history");
    store.retrying(&workspace, &endpoint, 10).await.expect("retrying");
    store.unblock(&lane("ep_a"), &ev("6"), Unblock::Retry).await.expect("unblock");
    store.stats(&workspace, &endpoint).await.expect("stats");
    store.dropped(&workspace, &endpoint, Seek::First, 10).await.expect("dropped");
    store.payload(&workspace, &endpoint, &ev("6")).await.expect("payload");
    store.kept_payloads(&workspace, &endpoint, 10).await.expect("kept_payloads");
    store.resendable(&workspace, &endpoint, 0, 10).await.expect("resendable");
    store.replay(&workspace, &endpoint).await.expect("replay");
    assert!(store.put_replay(&workspace, &endpoint, &new_replay(1)).await.expect("put_replay"));
    store.replaying(&[partition_of("w")]).await.expect("replaying");
    store.resend(&workspace, &endpoint, ResendFrom::Dropped, &[dropped]).await.expect("resend");
    erase_contact(store.as_ref(), &workspace, &endpoint, ContactHash(1)).await;

    // Held lanes, maintenance, eviction, notices and short texts.
    fixture.disable("ep_a").await;
    fixture.claim(&lane("ep_a")).await;
    fixture.run_maintenance().await;
    let candidate = EvictionCandidate { bytes: u64::MAX, workspace: workspace.clone(), endpoint: endpoint.clone() };
    store.evict(&candidate, 1).await.expect("evict");
    store.cut_history(&candidate, HistoryKind::Deliveries).await.expect("cut_history");
    store.log_reach(&workspace, &endpoint).await.expect("log_reach");
    store.put_memory_report(partition_of("w"), &Default::default()).await.expect("put_memory_report");
    store.memory_reports().await.expect("memory_reports");
    fixture.enable("ep_a").await;
    fixture.set_plan("w", "none").await;
    fixture.claim(&lane("ep_a")).await;
    fixture.set_plan("w", "advanced").await;
    fixture.run_maintenance().await;
    fixture.partition_stats().await;
    store.memory_usage().await.expect("memory");
    let notices = fixture.notices().await;
    store
        .settle(partition_of("w"), &notices[0].notice.id, notices[0].channel, NoticeResult::Done)
        .await
        .expect("settle");
    let name = EphemeralKey::of(&["test"]);
    store.put_if_absent(&name, "text", MINUTE).await.expect("put_if_absent");
    store.get(&name).await.expect("get");
    store.get_and_delete(&name).await.expect("get_and_delete");

    // The archive.
    let (journal, partition) = (store.journal().expect("the archive is on"), partition_of("w"));
    journal.journal_status(&[partition]).await.remove(0).expect("journal_status");
    let part = journal.read_journal(partition).await.expect("read_journal");
    journal.trim_journal(partition, &part, 1).await.expect("trim_journal");
    journal.cut_journal(partition, 0).await.expect("cut_journal");
    store.begin_spill(&workspace, &endpoint).await.expect("begin_spill");

    // Deliverers.
    store.read_interventions().await.expect("read_interventions");
    store.heartbeat(Some("one")).await.expect("heartbeat");
    store.notify_ready("one", &[lane("ep_a")]).await.expect("notify_ready");
    store.leave("one").await.expect("leave");

    store.delete_endpoint(&workspace, &endpoint).await.expect("delete_endpoint");
    store.delete_workspace(&workspace).await.expect("delete_workspace");
    fixture.run_maintenance().await;
    drop(fixture);
    redis.erase().await.expect("erase");

    let emitted = emitted.0.lock().unwrap().clone();
    let missing: Vec<_> = StoreOperation::ALL.iter().filter(|operation| !emitted.contains(operation)).collect();
    assert!(missing.is_empty(), "never reported: {missing:?}");
}
