//! The outbox: notices are recorded once, leased, and sent again until they are settled.

use recadero_core::attempts::attempt::Outcome;
use recadero_core::attempts::retry::AfterFailure;
use recadero_core::reporting::notice::{Channel, DropReason, NoticeKind};
use recadero_core::settings::policy::Policy;
use recadero_core::store::append::Append;
use recadero_core::store::lease::{Commit, NextStep};
use recadero_core::store::notice_addresses::{AddressChange, AddressChangeResult};
use recadero_core::store::notice_urls::NoticeUrl;
use recadero_core::store::outbox::{
    LeasedNotice, NOTICE_LEASE, NoticeResult, OUTBOX_ENTRIES_MAX, OUTBOX_ENTRIES_SUPPRESS,
};
use recadero_core::store::records::{Config, PutResult};

use crate::fixtures::{client_certificate, endpoint_config, notice_address};
use crate::store::backends::Open;
use crate::store::store_fixture::{MINUTE, SECOND, StoreFixture, ep, ev, failed, lane, partition_of, ws};

promises! {
    a_leased_notice_is_not_available_to_others_until_its_lease_ends,
    a_notice_is_settled_per_channel,
    notices_to_the_owner_also_go_to_the_urls_of_the_workspace,
    addresses_change_only_from_what_was_read_and_their_link_goes_only_to_e_mail,
    a_failed_notice_is_due_again_after_the_delay,
    a_postponed_notice_is_due_after_the_delay_and_not_counted_as_tried,
    notices_are_returned_longest_due_first,
    notices_due_at_the_same_time_are_in_the_order_in_which_they_were_recorded,
    notices_of_an_endpoint_are_published_one_after_the_other,
    a_notice_of_a_disabling_has_all_details,
    an_event_dropped_after_its_retries_has_its_own_notice,
    events_dropped_by_the_limits_have_one_notice_per_minute,
    the_owner_of_a_client_certificate_is_warned_once_before_it_expires,
    deleting_an_endpoint_records_no_notice_of_drops,
    in_a_long_outbox_drops_after_retries_have_one_notice_per_minute,
    a_full_outbox_accepts_only_notices_of_disabling_and_enabling,
    settling_an_unknown_notice_has_no_effect,
}

async fn a_leased_notice_is_not_available_to_others_until_its_lease_ends(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.disable("ep_a").await;
    let first = fixture.notices().await;
    assert_eq!(first.iter().map(|it| it.tries).collect::<Vec<_>>(), [0, 0]);
    fixture.advance(NOTICE_LEASE - SECOND);
    assert_eq!(fixture.notices().await, []);
    fixture.advance(SECOND);
    let again = fixture.notices().await;
    assert_eq!(again.iter().map(|it| it.tries).collect::<Vec<_>>(), [1, 1]);
    assert_eq!(again[0].notice, first[0].notice, "a repeated notice is identical");
}

async fn a_notice_is_settled_per_channel(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.disable("ep_a").await;
    let first = fixture.notices().await;
    let mut channels: Vec<Channel> = first.iter().map(|it| it.channel).collect();
    channels.sort();
    assert_eq!(channels, [Channel::Amqp, Channel::Mail]);
    fixture
        .store
        .settle(partition_of("w"), "disabled-ep_a-1", Channel::Amqp, NoticeResult::Done)
        .await
        .expect("settle");
    fixture.advance(NOTICE_LEASE);
    let unsettled = fixture.notices().await;
    assert_eq!(unsettled.iter().map(|it| it.channel).collect::<Vec<_>>(), [Channel::Mail]);
}

async fn notices_to_the_owner_also_go_to_the_urls_of_the_workspace(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let store = &fixture.store;
    let url = NoticeUrl { url: "https://a.example/1".to_owned(), secret: "whsec_AAAA".to_owned() };
    let put =
        async |workspace: &str, channel, url| store.put_notice_url(&ws(workspace), channel, url).await.expect("put");
    assert!(!put("unknown", Channel::Slack, Some(&url)).await);
    for channel in Channel::WITH_URL {
        assert!(put("w", channel, Some(&url)).await);
    }
    assert!(put("w", Channel::Teams, None).await);
    let urls = store.notice_urls(&ws("w")).await.expect("read");
    assert_eq!(urls.into_iter().collect::<Vec<_>>(), [(Channel::Slack, url.clone()), (Channel::Webhook, url)]);
    let channels = async || {
        let mut channels: Vec<Channel> = fixture.settle_notices().await.iter().map(|it| it.channel).collect();
        channels.sort();
        channels
    };
    fixture.disable("ep_a").await;
    assert_eq!(channels().await, [Channel::Amqp, Channel::Mail, Channel::Slack, Channel::Webhook]);
    fixture.enable("ep_a").await;
    assert_eq!(channels().await, [Channel::Amqp], "the owner has enabled it");
    store.delete_workspace(&ws("w")).await.expect("delete");
    assert_eq!(store.notice_urls(&ws("w")).await.expect("read").len(), 0);
}

async fn addresses_change_only_from_what_was_read_and_their_link_goes_only_to_e_mail(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let store = &fixture.store;
    let added = [notice_address("ana", 1)];
    let change = AddressChange { before: &[], after: &added, to_confirm: added.first() };
    let apply = async |workspace| store.change_notice_addresses(&ws(workspace), change).await.expect("change");
    assert_eq!(apply("unknown").await, AddressChangeResult::NoWorkspace);
    assert_eq!(apply("w").await, AddressChangeResult::Stored);
    let notices: Vec<_> = fixture.settle_notices().await.into_iter().map(|it| (it.channel, it.notice)).collect();
    assert_eq!(notices, [(Channel::Mail, added[0].notice(&ws("w"), notices[0].1.at_ms))]);
    assert_eq!(apply("w").await, AddressChangeResult::Outdated);
    assert_eq!(fixture.notices().await, []);
    assert_eq!(store.notice_addresses(&ws("w")).await.expect("read"), added);
    store.delete_workspace(&ws("w")).await.expect("delete");
    assert_eq!(store.notice_addresses(&ws("w")).await.expect("read"), []);
}

async fn a_failed_notice_is_due_again_after_the_delay(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.disable("ep_a").await;
    fixture.settle_notices().await;
    fixture.enable("ep_a").await;
    fixture.notices().await;
    let again = NoticeResult::Retry(5 * SECOND);
    fixture.store.settle(partition_of("w"), "enabled-ep_a-2", Channel::Amqp, again).await.expect("settle");
    fixture.advance(4 * SECOND);
    assert_eq!(fixture.notices().await, []);
    fixture.advance(SECOND);
    let due = fixture.notices().await;
    assert_eq!((due.len(), due[0].notice.kind, due[0].tries), (1, NoticeKind::Enabled, 1));
}

async fn a_postponed_notice_is_due_after_the_delay_and_not_counted_as_tried(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.disable("ep_a").await;
    for (tries, sent) in
        [(0, NoticeResult::Postponed(5 * SECOND)), (0, NoticeResult::Retry(5 * SECOND)), (1, NoticeResult::Done)]
    {
        let due = fixture.notices().await;
        assert_eq!(due.iter().map(|it| it.tries).collect::<Vec<_>>(), [tries, tries], "{sent:?}");
        for it in due {
            fixture.store.settle(partition_of("w"), &it.notice.id, it.channel, sent).await.expect("settle");
        }
        assert_eq!(fixture.notices().await, []);
        fixture.advance(5 * SECOND);
    }
    assert_eq!(fixture.notices().await, []);
}

async fn notices_are_returned_longest_due_first(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_b").await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.disable("ep_b").await;
    fixture.advance(SECOND);
    fixture.disable("ep_a").await;
    let first = fixture.store.lease_notices(partition_of("w"), 2).await.expect("notices");
    assert!(first.iter().all(|it| it.notice.endpoint == ep("ep_b")) && first.len() == 2);
    assert_eq!(fixture.notices().await.len(), 2);
}

fn ids(notices: &[LeasedNotice], channel: Channel) -> Vec<String> {
    let of_channel = notices.iter().filter(|it| it.channel == channel);
    of_channel.map(|it| it.notice.id.clone()).collect()
}

async fn notices_due_at_the_same_time_are_in_the_order_in_which_they_were_recorded(open: &Open) {
    let mut policy = Policy::default();
    policy.quota.limit = u32::MAX;
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    // All notices are recorded in the same millisecond. There are more than ten of each, because "10" sorts before "2".
    let (mut dropped, mut disabled) = (Vec::new(), vec![format!("drops-ep_a-{}", fixture.now_ms())]);
    for round in 0..12 {
        fixture.publish(&[&format!("e{round}")]).await;
        let lease = fixture.lease(&lane("ep_a")).await;
        fixture.commit(&Commit { next: AfterFailure::Drop, ..fixture.commit_of(&lease, failed()) }).await;
        dropped.push(format!("dropped-ep_a-{}", lease.seq));
        fixture.disable("ep_a").await;
        disabled.push(format!("disabled-ep_a-{}", 2 * round + 1));
        fixture.enable("ep_a").await;
    }
    let first = fixture.notices().await;
    let drops = |notices: &[LeasedNotice]| -> Vec<String> {
        ids(notices, Channel::Amqp).into_iter().filter(|id| id.starts_with("dropped")).collect()
    };
    assert_eq!((drops(&first), ids(&first, Channel::Mail)), (dropped.clone(), disabled.clone()));
    // The order is the same after the leases have ended, and after all of them failed.
    fixture.advance(NOTICE_LEASE);
    let again = fixture.notices().await;
    assert_eq!((drops(&again), ids(&again, Channel::Mail)), (dropped.clone(), disabled.clone()));
    for it in &again {
        fixture
            .store
            .settle(partition_of("w"), &it.notice.id, it.channel, NoticeResult::Retry(SECOND))
            .await
            .expect("settle");
    }
    fixture.advance(SECOND);
    let last = fixture.notices().await;
    assert_eq!((drops(&last), ids(&last, Channel::Mail)), (dropped, disabled));
}

async fn notices_of_an_endpoint_are_published_one_after_the_other(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.create_endpoint("ep_b", 1).await;
    let mut recorded = Vec::new();
    for round in 0..6 {
        fixture.disable("ep_a").await;
        fixture.enable("ep_a").await;
        recorded.extend([format!("disabled-ep_a-{}", 2 * round + 1), format!("enabled-ep_a-{}", 2 * round + 2)]);
    }
    fixture.disable("ep_b").await;
    assert_eq!(ids(&fixture.notices().await, Channel::Amqp), ["disabled-ep_a-1", "disabled-ep_b-1"]);
    // The next notice is not available while the previous one is leased or waits for its retry.
    let settle =
        async |id: &str, sent| fixture.store.settle(partition_of("w"), id, Channel::Amqp, sent).await.expect("settle");
    settle("disabled-ep_b-1", NoticeResult::Done).await;
    assert_eq!(fixture.notices().await, []);
    settle("disabled-ep_a-1", NoticeResult::Retry(5 * SECOND)).await;
    fixture.advance(4 * SECOND);
    // Settling a notice that was not leased changes nothing.
    settle("enabled-ep_a-2", NoticeResult::Retry(SECOND)).await;
    settle("enabled-ep_a-2", NoticeResult::Done).await;
    assert_eq!(fixture.notices().await, []);
    fixture.advance(SECOND);
    let mut sent = Vec::new();
    loop {
        let due = ids(&fixture.notices().await, Channel::Amqp);
        let [id] = &*due else { break };
        settle(id, NoticeResult::Done).await;
        sent.push(id.clone());
    }
    assert_eq!(sent, recorded);
    // All notices have been sent, so the next one is available at once.
    fixture.disable("ep_a").await;
    assert_eq!(ids(&fixture.notices().await, Channel::Amqp), ["disabled-ep_a-13"]);
}

async fn a_notice_of_a_disabling_has_all_details(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.fail_times("ep_a", 31).await;
    let notices = fixture.notices().await;
    let notice = &notices.iter().find(|it| it.notice.kind == NoticeKind::Disabled).expect("there is a notice").notice;
    assert_eq!((notice.id.as_str(), notice.reason.as_str()), ("disabled-ep_a-1", "quota"));
    assert_eq!((&notice.workspace, &notice.endpoint, notice.at_ms), (&ws("w"), &ep("ep_a"), fixture.now_ms()));
    assert_eq!((&notice.event, notice.count), (&None, None));
}

async fn an_event_dropped_after_its_retries_has_its_own_notice(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    let lease = fixture.lease(&lane("ep_a")).await;
    fixture.commit(&Commit { next: AfterFailure::Drop, ..fixture.commit_of(&lease, failed()) }).await;
    let mut notices = fixture.notices().await;
    notices.retain(|it| it.notice.kind != NoticeKind::Warning);
    assert_eq!(notices.len(), 1);
    let notice = &notices[0].notice;
    assert_eq!((notice.kind, notices[0].channel), (NoticeKind::Dropped, Channel::Amqp));
    assert_eq!(notice.id, format!("dropped-ep_a-{}", lease.seq));
    assert_eq!((&notice.event, notice.reason.as_str(), notice.count), (&Some(ev("1")), "retries", None));
}

async fn events_dropped_by_the_limits_have_one_notice_per_minute(open: &Open) {
    let mut policy = Policy::default();
    policy.limits.backlog_events = 1;
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.advance(10 * SECOND);
    let first_ms = fixture.now_ms();
    fixture.publish(&["1", "2", "3"]).await;
    fixture.advance(49 * SECOND);
    fixture.publish(&["4"]).await;
    assert_eq!(fixture.notice_ids(NoticeKind::Dropped).await, [] as [&str; 0], "the minute has not ended");
    fixture.advance(SECOND);
    fixture.publish(&["5"]).await;
    let notices = fixture.notices().await;
    assert_eq!(notices.len(), 1);
    let notice = &notices[0].notice;
    assert_eq!(notice.id, format!("dropped-ep_a-backlog_events-{}", first_ms / 60_000));
    assert_eq!((notice.at_ms, &notice.event, notice.count), (first_ms, &None, Some(3)));
    assert_eq!(notice.reason, DropReason::BacklogEvents.as_str());
}

async fn deleting_an_endpoint_records_no_notice_of_drops(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    fixture.store.delete_endpoint(&ws("w"), &ep("ep_a")).await.expect("delete_endpoint");
    fixture.advance(MINUTE);
    assert_eq!(fixture.notices().await, []);
}

async fn in_a_long_outbox_drops_after_retries_have_one_notice_per_minute(open: &Open) {
    let mut policy = Policy::default();
    policy.quota.limit = u32::MAX;
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    for first in (0..OUTBOX_ENTRIES_MAX + 2).step_by(500) {
        let ids: Vec<String> = (first..(first + 500).min(OUTBOX_ENTRIES_MAX + 2)).map(|id| id.to_string()).collect();
        let base = fixture.event("w", "0", None).await;
        let group: Vec<_> = ids.iter().map(|id| Append { id: ev(id), ..base.clone() }).collect();
        fixture.append(&group).await;
    }
    let mut lease = fixture.lease(&lane("ep_a")).await;
    for _ in 0..OUTBOX_ENTRIES_MAX + 2 {
        let committed =
            fixture.commit(&Commit { next: AfterFailure::Drop, ..fixture.commit_of(&lease, failed()) }).await;
        lease = match committed.next_step {
            NextStep::Next(lease) => *lease,
            NextStep::Ready => fixture.lease(&lane("ep_a")).await,
            _ => break,
        };
    }
    fixture.advance(MINUTE);
    let notices = fixture.store.lease_notices(partition_of("w"), OUTBOX_ENTRIES_MAX + 10).await.expect("notices");
    assert_eq!(notices.len(), OUTBOX_ENTRIES_MAX + 1);
    let counted: Vec<_> = notices.iter().filter_map(|it| it.notice.count.map(|_| &it.notice)).collect();
    assert_eq!(counted.len(), 1);
    // The warning of the first drop takes two entries.
    assert_eq!((counted[0].count, counted[0].reason.as_str()), (Some(2 + 2), "retries"));
}

async fn a_full_outbox_accepts_only_notices_of_disabling_and_enabling(open: &Open) {
    let mut policy = Policy::default();
    policy.limits.backlog_events = 1;
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    fixture.create_endpoint("ep_b", 1).await;
    fixture.publish(&["1", "2"]).await;
    assert_eq!(fixture.notice_ids(NoticeKind::Warning).await.len(), 4, "each endpoint warns of its first drop");
    // Disabling an endpoint records two notices, enabling it records one.
    let (cycles, drop_notices) = ((OUTBOX_ENTRIES_SUPPRESS - 2).div_ceil(3), 2);
    for _ in 0..cycles {
        fixture.disable("ep_a").await;
        fixture.enable("ep_a").await;
    }
    assert_eq!(fixture.partition_stats().await.suppressed_notices, 0);
    assert_eq!(fixture.publish(&["3"]).await.dropped.len(), 2, "one event of each endpoint");
    assert_eq!(fixture.partition_stats().await.suppressed_notices, 0, "the notice of this minute is recorded already");
    fixture.advance(MINUTE);
    fixture.publish(&["4"]).await;
    assert_eq!(fixture.partition_stats().await.suppressed_notices, 2);
    fixture.deliver_all().await;
    fixture.fail_times("ep_a", 16).await;
    assert_eq!(
        fixture.partition_stats().await.suppressed_notices,
        2 + 16 + 1,
        "the drops, and the warning about the error quota"
    );
    fixture.disable("ep_b").await;
    let notices = fixture.settle_notices().await;
    assert_eq!(notices.len(), 3 * cycles + drop_notices + 2);
    let drops = notices.iter().filter(|it| it.notice.kind == NoticeKind::Dropped);
    assert!(drops.map(|it| it.notice.count).eq([Some(2), Some(2)]));
    assert!(notices.iter().any(|it| it.notice.id == "disabled-ep_b-1"));
}

async fn settling_an_unknown_notice_has_no_effect(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.publish(&["1"]).await;
    fixture.commit(&fixture.commit_of(&fixture.lease(&lane("ep_a")).await, Outcome::Delivered)).await;
    for sent in [NoticeResult::Done, NoticeResult::Retry(SECOND)] {
        fixture.store.settle(partition_of("w"), "disabled-ep_a-1", Channel::Mail, sent).await.expect("settle");
    }
    fixture.advance(MINUTE);
    assert_eq!(fixture.notices().await, []);
}

async fn the_owner_of_a_client_certificate_is_warned_once_before_it_expires(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    let put = async |version, client_certificate| {
        let config = Config { client_certificate, ..endpoint_config(version, 1) };
        let put = fixture.store.put_endpoint(&ws("w"), &ep("ep_a"), &config).await.expect("put_endpoint");
        assert_eq!(put, PutResult::Done);
    };
    let warned = async || {
        let expiring = fixture.run_maintenance().await.expiring_certificates;
        let notices = fixture.settle_notices().await;
        assert!(notices.iter().all(|it| it.notice.reason == "certificate" && it.notice.endpoint == ep("ep_a")));
        assert_eq!(notices.len(), 2 * expiring.len(), "one for RabbitMQ and one for the owner");
        notices.into_iter().next().map(|it| it.notice.id)
    };
    let first = client_certificate("aa", fixture.now_ms() + 60_000);
    put(2, Some(first.clone())).await;
    assert_eq!(warned().await, None);
    fixture.advance(MINUTE);
    assert_eq!(warned().await.as_deref(), Some("certificate-ep_a-aa"));
    assert_eq!(warned().await, None);
    put(3, Some(first)).await;
    assert_eq!(warned().await, None, "another change does not repeat the warning");
    put(4, Some(client_certificate("bb", fixture.now_ms()))).await;
    assert_eq!(warned().await.as_deref(), Some("certificate-ep_a-bb"), "a new certificate has its own");
    put(5, Some(client_certificate("cc", fixture.now_ms() + 60_000))).await;
    put(6, None).await;
    fixture.advance(MINUTE);
    assert_eq!(warned().await, None, "it was removed");
}
