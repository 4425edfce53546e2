//! The audit log.

use futures_util::future::join_all;
use recadero_core::reporting::audit::{Actor, ActorKind, AuditAction, AuditEntry};
use recadero_core::reporting::notice::{Channel, NoticeKind};
use recadero_core::settings::policy::Policy;
use recadero_core::store::audit::{AUDIT_AGE_MAX, AUDIT_ENTRIES_MAX, AUDIT_READS_MAX, AuditRow};
use recadero_core::store::seek::Seek;

use crate::store::backends::Open;
use crate::store::store_fixture::{MINUTE, SECOND, StoreFixture, ep, lane, ws};

promises! {
    entries_are_listed_newest_first_and_by_workspace,
    a_repeated_entry_has_no_effect,
    a_new_entry_has_a_notice,
    an_entry_is_kept_for_90_days_and_the_number_of_entries_is_limited,
    payloads_that_were_read_do_not_push_out_the_changes,
    automatic_changes_of_an_endpoint_have_entries,
}

fn entry(id: &str) -> AuditEntry {
    AuditEntry {
        id: id.to_owned(),
        actor: Actor { kind: ActorKind::Workspace, token: Some("line\n\"2\" ñ".to_owned()), console: true },
        action: AuditAction::EndpointChanged,
        endpoint: Some(ep("ep_a")),
        event: None,
        fields: vec!["url".to_owned(), "events".to_owned()],
        token: None,
    }
}

async fn log(fixture: &StoreFixture) -> Vec<AuditRow> {
    fixture.store.audit_log(Some(&ws("w")), Seek::First, 500).await.expect("audit log")
}

fn ids(rows: &[AuditRow]) -> Vec<&str> {
    rows.iter().map(|row| row.entry.id.as_str()).collect()
}

async fn entries_are_listed_newest_first_and_by_workspace(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    for id in ["b", "a", "c"] {
        fixture.store.record_audit(Some(&ws("w")), &entry(id)).await.expect("record");
    }
    fixture.store.record_audit(None, &entry("d")).await.expect("record");
    fixture.store.delete_workspace(&ws("w")).await.expect("delete");
    let rows = log(&fixture).await;
    assert_eq!((ids(&rows), rows[2].at_ms()), (vec!["c", "a", "b"], fixture.now_ms()), "also of a deleted workspace");
    assert_eq!(rows[1].entry, entry("a"));
    let older = fixture.store.audit_log(Some(&ws("w")), Seek::After(rows[0].number), 1).await.expect("audit log");
    assert_eq!(older, rows[1..2]);
    let newer = async |number, limit| {
        fixture.store.audit_log(Some(&ws("w")), Seek::Before(number), limit).await.expect("audit log")
    };
    assert_eq!(newer(rows[2].number, 9).await, rows[..2]);
    assert_eq!(newer(rows[2].number, 1).await, rows[1..2], "the nearest one");
    assert_eq!(ids(&fixture.store.audit_log(None, Seek::First, 9).await.expect("audit log")), ["d"]);
}

async fn a_repeated_entry_has_no_effect(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.store.record_audit(Some(&ws("w")), &entry("a")).await.expect("record");
    let rows = log(&fixture).await;
    fixture.settle_notices().await;
    fixture.advance(SECOND);
    fixture.store.record_audit(Some(&ws("w")), &entry("a")).await.expect("record");
    assert_eq!((log(&fixture).await, fixture.notices().await), (rows, Vec::new()));
}

async fn a_new_entry_has_a_notice(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.store.record_audit(Some(&ws("w")), &entry("a")).await.expect("record");
    let notices = fixture.settle_notices().await;
    let [leased] = &*notices else { panic!("{notices:?}") };
    let notice = &leased.notice;
    assert_eq!((leased.channel, notice.kind, notice.id.as_str()), (Channel::Amqp, NoticeKind::Audit, "audit-a"));
    assert_eq!((&notice.workspace, notice.at_ms), (&ws("w"), fixture.now_ms()));
    assert_eq!(notice.audit.as_deref(), Some(&entry("a")));
}

async fn an_entry_is_kept_for_90_days_and_the_number_of_entries_is_limited(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.store.record_audit(Some(&ws("w")), &entry("old")).await.expect("record");
    fixture.advance(AUDIT_AGE_MAX - SECOND);
    fixture.store.record_audit(Some(&ws("w")), &entry("new")).await.expect("record");
    assert_eq!(ids(&log(&fixture).await), ["new", "old"]);
    fixture.advance(SECOND);
    assert_eq!(ids(&log(&fixture).await), ["new"]);
    let many: Vec<_> = (0..AUDIT_ENTRIES_MAX).map(|number| entry(&number.to_string())).collect();
    let workspace = ws("w");
    for results in many
        .chunks(500)
        .map(|some| join_all(some.iter().map(|entry| fixture.store.record_audit(Some(&workspace), entry))))
    {
        assert!(results.await.iter().all(Result::is_ok));
    }
    let (mut before, mut count) = (None, 0);
    loop {
        let rows = fixture.store.audit_log(Some(&ws("w")), Seek::after(before), 500).await.expect("audit log");
        assert!(rows.iter().all(|row| row.entry.id != "new"));
        let Some(last) = rows.last() else { break };
        (before, count) = (Some(last.number), count + rows.len());
    }
    assert_eq!(count, AUDIT_ENTRIES_MAX);
}

async fn payloads_that_were_read_do_not_push_out_the_changes(open: &Open) {
    let fixture = StoreFixture::with_endpoint(open, "ep_a").await;
    fixture.store.record_audit(Some(&ws("w")), &entry("change")).await.expect("record");
    let reads = (0..AUDIT_READS_MAX + 10).map(|number| number.to_string());
    for id in reads {
        let read = AuditEntry { action: AuditAction::PayloadRead, ..entry(&id) };
        fixture.store.record_audit(Some(&ws("w")), &read).await.expect("record");
    }
    let oldest =
        async |limit| fixture.store.audit_log(Some(&ws("w")), Seek::Before(0), limit).await.expect("audit log");
    assert_eq!(ids(&oldest(2).await), ["10", "change"], "the oldest reads are gone");
    let (mut seek, mut count) = (Seek::First, 0);
    while let Some(last) = {
        let rows = fixture.store.audit_log(Some(&ws("w")), seek, 500).await.expect("audit log");
        count += rows.len();
        rows.last().map(|row| row.number)
    } {
        seek = Seek::After(last);
    }
    assert_eq!(count, AUDIT_READS_MAX + 1);
}

async fn automatic_changes_of_an_endpoint_have_entries(open: &Open) {
    let policy = Policy { recovery: vec![MINUTE], ..Policy::default() };
    let fixture = StoreFixture::open_with(open, policy).await;
    fixture.create_endpoint("ep_a", 1).await;
    let mut config = fixture.endpoint("ep_a").await.config;
    (config.version, config.recover) = (config.version + 1, true);
    fixture.store.put_endpoint(&ws("w"), &ep("ep_a"), &config).await.expect("put");
    fixture.fail_times("ep_a", 31).await;
    fixture.publish(&["e"]).await;
    fixture.advance(MINUTE);
    let lease = fixture.lease(&lane("ep_a")).await;
    assert!(fixture.deliver(&lease).await.recovered);
    fixture.disable("ep_a").await;
    fixture.enable("ep_a").await;
    let automatic = |kind, action, epoch| AuditEntry::automatic(kind, action, &ep("ep_a"), epoch);
    let entries: Vec<_> = log(&fixture).await.into_iter().map(|row| row.entry).collect();
    let expected = [
        automatic(ActorKind::Recovery, AuditAction::EndpointEnabled, 2),
        automatic(ActorKind::Quota, AuditAction::EndpointDisabled, 1),
    ];
    assert_eq!(entries, expected, "the API records what people do");
}
