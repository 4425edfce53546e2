//! The stored bytes. Two releases share them during an upgrade: if one of these tests has to change, see whether
//! [`FORMAT_NEWEST`] has to rise.

use std::fmt::Debug;

use super::texts::*;
use super::*;

/// Checks both directions. `hex` has a group of digits for each field.
#[track_caller]
fn assert_stored<R: Record + PartialEq + Debug>(record: &R, hex: &str) {
    let stored = record.to_bytes();
    assert_eq!(stored.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().concat(), hex.replace(' ', ""));
    assert_eq!(R::decode(&mut &stored[..]).as_ref(), Some(record));
}

#[test]
fn stored_format_of_an_endpoint() {
    let endpoint = EndpointRecord {
        is_enabled: 1,
        enable_epoch: 2,
        last_seq: 3,
        events_bound: 4,
        bytes_bound: 5,
        config_version: 6,
        generations: 7,
        shares_bodies: 8,
        counted_failures: 9,
        is_restricted: 10,
        spilled_from: 11,
    };
    let hex = "01 0000000000000002 0000000000000003 0000000000000004 0000000000000005 0000000000000006 07 08 00000009 0a \
         000000000000000b";
    assert_stored(&endpoint, hex);
}

#[test]
fn stored_format_of_health() {
    let health = HealthRecord {
        is_probing: 1,
        not_before_ms: 2,
        failed_recoveries: 3,
        can_recover: 4,
        has_own_rate: 5,
        interval_us: 6,
        burst: 7,
        taken_until_us: 8,
        start_pace: 9,
        start_delivered: 10,
        start_failures: 11,
        steady_until_ms: 12,
        prober: "1.2".to_owned(),
        trial_ms: 13,
        trial_wait_ms: 14,
        witness: "1.3".to_owned(),
        last_failure_ms: 15,
        awaits_delivery: 16,
        charged: "1.4".to_owned(),
        start_per_minute: 17,
        refused_per_minute: 18,
    };
    let hex = "01 0000000000000002 00000003 04 05 0000000000000006 00000007 0000000000000008 00000009 0000000a 0000000b \
               000000000000000c 312e3200 000000000000000d 000000000000000e 312e3300 000000000000000f 10 312e3400 \
               00000011 00000012";
    assert_stored(&health, hex);
}

#[test]
fn stored_format_of_a_dropped_list() {
    let list = DroppedListRecord {
        events: 1,
        bytes: 2,
        gone: 3,
        gone_seq: 4,
        warned_ms: 5,
        expiry_warned_ms: 6,
        unwarned_since_ms: 7,
        restored_ms: 8,
        delivered_below: 9,
        discarded: 10,
        behind_warned_ms: 11,
        eviction_warned_ms: 12,
        is_filling: 13,
        full_epoch: 14,
        full_warned_ms: 15,
        overflowed: 16,
        reminded_ms: 17,
        aging_warned_ms: 18,
    };
    let hex = "0000000000000001 0000000000000002 0000000000000003 0000000000000004 0000000000000005 \
               0000000000000006 0000000000000007 0000000000000008 0000000000000009 000000000000000a \
               000000000000000b 000000000000000c 0d 000000000000000e 000000000000000f 0000000000000010 \
               0000000000000011 0000000000000012";
    assert_stored(&list, hex);
}

#[test]
fn stored_format_of_a_lane() {
    let lane = LaneRecord {
        state: 1,
        pool: 2,
        attempt: AttemptRecord { token: [0xaa; 8], seq: 3, retry_cycle: 4, number: 5 },
        due_ms: 6,
        waiting_events: 7,
        waiting_bytes: 8,
        kept_events: 9,
        is_tried: 10,
        enable_epoch: 11,
        failures_at_lease: 12,
        last_commit: LastCommitRecord {
            attempt: AttemptRecord { token: [0xbb; 8], seq: 13, retry_cycle: 14, number: 15 },
            result: CommitReply { step: 16, is_disabled: 17, is_dropped: 18, is_recovered: 19, retry_at_ms: 20 },
        },
        hour: HourRecord { hour: 21, counters: [0, 1, 2, 3, 4, 5, 6, 7, 8, 9] },
        delivered_below: 22,
        followers: 23,
    };
    let hex = "01 02 aaaaaaaaaaaaaaaa 0000000000000003 00000004 00000005 \
               0000000000000006 00000007 0000000000000008 00000009 0a 000000000000000b 0000000c \
               bbbbbbbbbbbbbbbb 000000000000000d 0000000e 0000000f 10 11 12 13 0000000000000014 \
               00000015 00000000 00000001 00000002 00000003 00000004 00000005 00000006 00000007 00000008 00000009 \
               0000000000000016 0017";
    assert_stored(&lane, hex);
    assert!(LaneRecord::lua().contains("'>BBc24I8I4I8I4BI8I4c36c44I8I2'"));
}

#[test]
fn stored_format_of_batches() {
    let size = BatchSizeRecord { events_max: 1, splits: 2, ceiling_bytes: 3, ceiling_until_ms: 4, accepted_bytes: 5 };
    assert_stored(&size, "0001 02 00000003 0000000000000004 00000005");
    assert_stored(&SummaryBatchRecord { id_high: 1, id_low: 2, events: 3 }, "00000001 00000002 0003");
}

#[test]
fn stored_format_of_codes() {
    let constants = constants::lua_constants();
    let values = |names: &str| {
        let value = |name| constants.iter().find(|(known, _)| *known == name).expect("a constant").1.as_str();
        names.split(' ').map(value).collect::<Vec<_>>().join(" ")
    };
    assert_eq!(values("IDLE READY LEASED WAITING HELD WAITING_WITH_TOKEN LEASED_BEFORE_ERASURE"), "0 1 2 3 4 5 6");
    assert_eq!(values("HEALTHY SUSPECT RETRIED_EARLY FAILED_COUNTER DROPPED_COUNTER STATS_HOURS"), "0 1 2 8 9 24");
    let steps = [Step::Next, Step::Idle, Step::Ready, Step::Waiting, Step::Held, Step::Lost, Step::Gone];
    assert_eq!(steps.map(|step| step as u8), [1, 2, 3, 4, 5, 6, 7]);
}

/// `event` and `log_row` test metadata and rows.
#[test]
fn stored_format_of_text_records() {
    let records = [
        (DroppedEventText { dropped_ms: 1, reason: "r", metadata: "m n" }.text(), "1 r m n"),
        (DropText { seq: 1, dropped_ms: 2, reason: "r", event_type: "t", id: "i" }.text(), "1 2 r t i"),
        (FailureText { endpoint: "e", lane: "l", seq: 1, retry_cycle: 2, attempt: 3 }.text(), "e l 1 2 3"),
        (NoticeText { number: "01", kind: "k", at_ms: 2, workspace: "w", details: "d" }.text(), "01\nk\n2\nw\nd"),
        (OutboxMemberText { number: "01", id: "i", channel: "c" }.text(), "01 i c"),
        (FormerDropText { seq: 1, dropped_ms: 2, reason: "r" }.text(), "1,2,r"),
        (ResentCopyText { seq: 1, lane_id: "2.3" }.text(), "1 2.3"),
        (EndpointNoticeText { endpoint: "e", event: "i", reason: "r", count: "", cause: None }.text(), "e\ni\nr\n"),
        (GenerationListText { version: "1", generations: "g" }.text(), "1 g"),
        (GenerationText { number: 1, lanes: 2, first_seq: 3, busy: 4 }.text(), "1:2:3:4"),
        (EndedGenerationText { number: 1, lanes: 2, ended_ms: 3 }.text(), "1:2:3"),
        (DeletedEndpointText { shares_bodies: 1, generations: "g" }.text(), "1 g"),
        (RateText { interval_us: 1, burst: 2 }.text(), "1 2"),
        (RetentionText { log_age_ms: ABSENT, deletes_payloads: 1 }.text(), "- 1"),
        (CertificateText { warn_at_ms: 1, fingerprint: "f" }.text(), "1 f"),
        (EphemeralText { expires_ms: 1, text: "a b" }.text(), "1 a b"),
    ];
    for (text, stored) in records {
        assert_eq!(text, stored);
    }
}

#[test]
fn stored_format_of_the_keys_that_scripts_request() {
    let names = |keys: &[(&str, &str, &str)]| keys.iter().map(|(name, ..)| *name).collect::<Vec<_>>().join(" ");
    assert_eq!(
        names(PARTITION_KEYS),
        "key due_healthy due_suspect bodies body_uses seen_0 seen_1 seen_2 seen_3 seen_4 ids_0 ids_1 ids_2 ids_3 \
         ids_4 outbox notices workspaces disabled troubled backlogs oldest oldest_enabled paced visits releasing \
         replaying spilled borrowers purging journal erasures deferred_gaps durability"
    );
    assert_eq!(names(PARTITION_KEYS).matches("seen_").count(), SEEN_SETS as usize);
    assert_eq!(names(WORKSPACE_KEYS), "key configs failures audit audit_reads");
    assert_eq!(
        names(ENDPOINT_KEYS),
        "key log log_failures log_summaries drops failures dropped dropped_bodies dropped_by_number dropped_by_time \
         resent"
    );
    assert_eq!(names(LANE_KEYS), "queue kept");
}
