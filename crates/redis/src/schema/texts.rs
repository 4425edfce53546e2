//! The records that are stored as text.
//!
//! Redis creates the functions of a script on each call. The scripts that run for each event therefore use patterns and
//! formats from `constants` where they can. These places depend on the order of fields, and have to change with it:
//!
//! - `push_event`, `append_event`, `log_attempt` and `newest_attempt` complete metadata and rows by concatenation.
//! - `lanes/generations.lua` lists the fields of generations in order, and `packed_summary.lua` those of rows.

use crate::encoding::text_record::{TextFormat, text_record};

/// The value of a field for which there is nothing to store.
pub const ABSENT: &str = "-";

text_record! {
    /// An event in a lane, without its body. Rust writes it from `bytes` to `traceparent`.
    struct MetadataText<'a> as "metadata" separated by ' ' {
        /// The number of the event at its endpoint.
        seq: u64,
        /// When it was received.
        at_ms: u64,
        /// The size of its body, or 0 if it was erased.
        bytes: u64,
        /// 1 if it was resent.
        resent: u8,
        /// The hash of its contact, as 16 hexadecimal digits, or `ABSENT`.
        contact: &'a str,
        event_type: &'a str,
        id: &'a str,
        /// `ABSENT` if it has none.
        traceparent: &'a str,
        /// The field of the hash `bodies`, if several lanes share the body.
        body_id: Option<u64>,
        /// Further words, each beginning with a letter: `ORIGINAL_SEQ_PREFIX` and `RECEIVED_PREFIX` with the first number
        /// and time of a resent event, `FORMER_DROP_PREFIX` with its place in the dropped list, `WAITED_PREFIX` with the wait in
        /// RabbitMQ, and those that a later release has added.
        unknown: Option<&'a str>,
    }
}

text_record! {
    /// The entry of the dropped list that a resent event was taken from.
    struct FormerDropText<'a> as "former_drop" separated by ',' {
        seq: u64,
        dropped_ms: u64,
        reason: &'a str,
    }
}

text_record! {
    /// A value of the hash `dropped`.
    struct DroppedEventText<'a> as "dropped_event" separated by ' ' {
        dropped_ms: u64,
        reason: &'a str,
        metadata: &'a str,
    }
}

text_record! {
    /// An element of the list `drops`.
    struct DropText<'a> as "drop" separated by ' ', extensible {
        seq: u64,
        dropped_ms: u64,
        reason: &'a str,
        event_type: &'a str,
        id: &'a str,
    }
}

text_record! {
    /// In a journal, an event that was resent or restored.
    struct RequeuedText<'a> as "requeued" separated by ' ', extensible {
        earlier_seq: u64,
        seq: u64,
        event_type: &'a str,
        id: &'a str,
    }
}

text_record! {
    /// The summary of an attempt, which is the first line of a row of the attempts log. Rust writes it from `seq` on.
    /// `log_row` describes the second line.
    struct RowText<'a> as "row" separated by ' ', extensible {
        ended_ms: u64,
        /// When the next attempt is due, or 0.
        retry_at_ms: u64,
        /// The number of the event.
        seq: u64,
        /// `<outcome>` or `<outcome>:<reason>`.
        outcome: &'a str,
        /// The HTTP status, or 0.
        status: u16,
        attempt: u32,
        duration_ms: u64,
        /// 1 if the event was resent.
        resent: u8,
        /// The keyed hash of the contact, or `ABSENT`.
        contact: &'a str,
        event_type: &'a str,
        event_id: &'a str,
    }
}

text_record! {
    /// A row outside the list `log`: an element of `log_failures`, one of `log_summaries` that is not packed, or the
    /// field `last_attempt`.
    struct NumberedRowText<'a> as "numbered_row" separated by ' ' {
        number: u64,
        row: &'a str,
    }
}

text_record! {
    /// A member of the sorted set `failures`.
    struct FailureText<'a> as "failure" separated by ' ', extensible {
        endpoint: &'a str,
        lane: &'a str,
        seq: u64,
        retry_cycle: u32,
        attempt: u32,
    }
}

text_record! {
    /// A notice in the hash `notices`.
    struct NoticeText<'a> as "notice" separated by '\n' {
        /// Its place in the order of recording, as 16 digits.
        number: &'a str,
        kind: &'a str,
        at_ms: u64,
        workspace: &'a str,
        /// For the kind `audit`, the entry as JSON. Otherwise the record `endpoint_notice`.
        details: &'a str,
    }
}

text_record! {
    /// A member of the sorted set `outbox`: a notice for one channel.
    struct OutboxMemberText<'a> as "outbox_member" separated by ' ' {
        /// As in the record `notice`.
        number: &'a str,
        id: &'a str,
        channel: &'a str,
    }
}

text_record! {
    /// An event that was resent. A value of the hash `resent` lists the copies of one id, each followed by a comma.
    struct ResentCopyText<'a> as "resent_copy" separated by ' ', extensible {
        seq: u64,
        /// `<generation>.<index>`
        lane_id: &'a str,
    }
}

text_record! {
    /// The details of a notice about an endpoint. `event` and `count` may be empty.
    struct EndpointNoticeText<'a> as "endpoint_notice" separated by '\n' {
        endpoint: &'a str,
        event: &'a str,
        reason: &'a str,
        count: &'a str,
        /// The cause of a warning that was recorded in `FORMAT_REPORTS` or later.
        cause: Option<&'a str>,
    }
}

text_record! {
    /// The field `generations` of an endpoint's hash.
    struct GenerationListText<'a> as "generation_list" separated by ' ' {
        /// A number that increases when the list changes.
        version: &'a str,
        /// Records `generation`, oldest first, separated by commas.
        generations: &'a str,
    }
}

text_record! {
    /// A lane generation that has not ended.
    struct GenerationText as "generation" separated by ':' {
        number: u32,
        lanes: u16,
        /// The number of the first event that it can have.
        first_seq: u64,
        /// The number of lanes that are not idle. They are counted only if there are several generations.
        busy: u16,
    }
}

text_record! {
    /// A lane generation that is empty. In the field `ended_generations` of an endpoint's hash, a comma follows each.
    struct EndedGenerationText as "ended_generation" separated by ':' {
        number: u32,
        lanes: u16,
        ended_ms: u64,
    }
}

text_record! {
    /// A value of the hash `purging`.
    struct DeletedEndpointText<'a> as "deleted_endpoint" separated by ' ' {
        /// As in the record `endpoint`.
        shares_bodies: u8,
        /// Its records `ended_generation` and `generation`, separated by commas.
        generations: &'a str,
    }
}

text_record! {
    /// The field `rate` of a workspace's hash, or the rate of an endpoint in a call. The text is empty without a rate.
    struct RateText as "rate" separated by ' ', extensible {
        /// The time between two events.
        interval_us: u64,
        burst: u32,
    }
}

text_record! {
    /// The field `postponed` of an endpoint's hash: the last time that an egress outage made one of its lanes wait. It is
    /// only set if the endpoint may lose events meanwhile.
    struct PostponementText as "postponement" separated by ' ', extensible {
        at_ms: u64,
        /// The number of that lane's head.
        seq: u64,
    }
}

text_record! {
    /// The field `retention` of a workspace's hash.
    struct RetentionText<'a> as "retention" separated by ' ', extensible {
        /// The maximum age of logs, or `ABSENT`.
        log_age_ms: &'a str,
        /// 1 if payloads of delivered events are deleted.
        deletes_payloads: u8,
    }
}

text_record! {
    /// The field `certificate` of an endpoint's hash.
    struct CertificateText<'a> as "certificate" separated by ' ', extensible {
        /// When to warn that the client certificate expires.
        warn_at_ms: u64,
        fingerprint: &'a str,
    }
}

text_record! {
    /// A process in the hash `meta`.
    struct ProcessText<'a> as "process" separated by ' ', extensible {
        /// The time of its last heartbeat.
        seen_ms: u64,
        /// The newest format that it can serve.
        newest_format: u64,
        /// The version of its release.
        version: &'a str,
        /// Its name as a deliverer, or `ABSENT`.
        member: &'a str,
        /// The name of its connections, which has its roles, or `ABSENT`.
        name: &'a str,
        /// Those of its roles that work; see `census`. Missing if it does not say.
        working: Option<&'a str>,
    }
}

text_record! {
    /// The fields of a `Stamp`.
    struct StampText<'a> as "stamp" separated by ' ', extensible {
        /// Too large for a number in Lua.
        identity: &'a str,
        age_s: u64,
        appends: u64,
    }
}

text_record! {
    /// The value of an ephemeral key.
    struct EphemeralText<'a> as "ephemeral" separated by ' ' {
        expires_ms: u64,
        text: &'a str,
    }
}

text_record! {
    /// The fields of a `Gap`.
    struct GapText as "gap" separated by ' ', extensible {
        since_ms: u64,
        until_ms: u64,
        records: u64,
    }
}

/// The records that scripts can request.
pub(super) const FORMATS: &[TextFormat] = &[
    MetadataText::FORMAT,
    FormerDropText::FORMAT,
    DroppedEventText::FORMAT,
    DropText::FORMAT,
    RequeuedText::FORMAT,
    NumberedRowText::FORMAT,
    FailureText::FORMAT,
    NoticeText::FORMAT,
    OutboxMemberText::FORMAT,
    ResentCopyText::FORMAT,
    EndpointNoticeText::FORMAT,
    GenerationListText::FORMAT,
    EndedGenerationText::FORMAT,
    DeletedEndpointText::FORMAT,
    RateText::FORMAT,
    PostponementText::FORMAT,
    RetentionText::FORMAT,
    CertificateText::FORMAT,
    ProcessText::FORMAT,
    StampText::FORMAT,
    EphemeralText::FORMAT,
    GapText::FORMAT,
];
