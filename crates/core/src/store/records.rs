//! The records that people configure and look up: workspaces, endpoints, attempts and dropped events.

mod causes;
mod chat;
mod secrecy;
#[cfg(any(test, feature = "testing"))]
mod testing;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

pub use self::secrecy::{ShownResponse, Unmasked, UrlPart};
use super::journal::spill::{BacklogRules, Spill};
use crate::attempts::attempt::{ConnectTimes, Outcome, SuccessRule};
use crate::attempts::batch::{BatchLabel, BatchLimits, BatchVerdict};
use crate::attempts::endpoint_status::EndpointStatus;
use crate::attempts::health::Health;
use crate::attempts::remark::Remark;
use crate::credentials::client_certificate::ClientCertificate;
use crate::credentials::receiver_auth::ReceiverAuth;
use crate::credentials::signing::{Secrets, SignedBy, SigningKey};
use crate::ids::{ContactHash, EndpointId, EventId, EventType, LaneId};
use crate::names;
use crate::process::clock::millis;
use crate::reporting::loss::Loss;
use crate::reporting::notice::{DisableReason, DropReason};
use crate::reporting::swallowed::Swallowed;
use crate::routing::conditions::Conditions;
use crate::settings::body_format::BodyFormat;
use crate::settings::found_pace::Throttling;
use crate::settings::pace::Rate;
use crate::settings::policy::{OnExhausted, Policy};
use crate::store::queued_event::QueuedEvent;

/// The maximum number of lane generations that an endpoint can have at once. A further change of `lanes` is refused
/// until the oldest one is empty.
pub const LANE_GENERATIONS_MAX: usize = 8;

/// The maximum size of all conditions of a workspace. Every router that knows the workspace has them in memory.
pub const WORKSPACE_CONDITIONS_BYTES_MAX: usize = 256 << 10;

/// The record of a workspace.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Workspace {
    /// The plan, which decides whether the workspace can use webhooks.
    pub plan: String,
    /// The display name.
    pub name: String,
    /// The recipients of e-mails about its endpoints.
    pub notify: Vec<String>,
    /// The language of these e-mails: `en` or `es`.
    pub locale: String,
    /// The rate for endpoints that have none of their own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate: Option<Rate>,
    /// How long data about its events is kept.
    #[serde(default)]
    pub retention: Retention,
}

/// How long a workspace keeps data about its events, if that is shorter than the operator's limits.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct Retention {
    /// Whether payloads are deleted once their events were delivered or skipped.
    pub deletes_payloads: bool,
    /// The maximum age of the logs in days.
    pub log_days: Option<u16>,
}

impl Retention {
    /// How long the archive can send the workspace's events again. `None` if it has no payloads.
    pub fn archived_for(self, policy: &Policy) -> Option<Duration> {
        let archive = policy.archive?;
        (!self.deletes_payloads).then(|| self.log_age(archive.retention))
    }

    /// The maximum age of the logs. `limit` is that of the operator.
    pub fn log_age(self, limit: Duration) -> Duration {
        self.log_days.map_or(limit, |days| limit.min(Duration::from_secs(24 * 60 * 60 * u64::from(days))))
    }
}

/// The configuration of an endpoint. The store itself reads `version`, `lanes`, `events`, `rate`, `format`, `recover`,
/// `external_id` and, in version 1, `unverified` and `starts_disabled`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Config {
    /// The version, which starts at 1 and increases by one with each change.
    pub version: u64,
    /// The platform's own id of the endpoint. No other endpoint of the workspace has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub external_id: Option<String>,
    /// The URL that events are sent to.
    pub url: String,
    /// The URLs before this one, newest first, at most [`PAST_URLS_MAX`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub past_urls: Vec<PastUrl>,
    /// The event types that the endpoint subscribes to, or `*`.
    pub events: Vec<EventType>,
    /// Which events of these types it wants. They apply when an event is routed.
    #[serde(default, skip_serializing_if = "Conditions::is_empty")]
    pub conditions: Conditions,
    /// A note by the owner.
    pub description: String,
    /// Texts by name, which only the API's clients use.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub metadata: BTreeMap<String, String>,
    /// The number of lanes, from 1 to 64.
    pub lanes: u16,
    /// Names and values of the custom headers. The values are secrets.
    pub headers: Vec<(String, String)>,
    /// The credentials for the receiver, if it requires any. They are secrets.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub auth: Option<ReceiverAuth>,
    /// The certificate that the receiver gets, if it requires one. Its private key is a secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_certificate: Option<ClientCertificate>,
    /// The secrets that sign deliveries.
    pub secrets: Secrets,
    /// The key for Ed25519 signatures, if the endpoint has them. It is a secret.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signing_key: Option<SigningKey>,
    /// How fast events are sent. Without it, the rate of the workspace applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate: Option<Rate>,
    /// The limits of its batches. Without them, each event has a request of its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub batch: Option<BatchLimits>,
    /// Whether the endpoint may be enabled automatically after failed attempts have disabled it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub recover: bool,
    /// What follows an event's last attempt. Without it, the operator's rule applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub on_exhausted: Option<OnExhausted>,
    /// Which statuses count as delivered. Without it, the operator's rule applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub success: Option<SuccessRule>,
    /// The time limit of its attempts. Without it, that of the operator applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout_seconds: Option<u32>,
    /// Whether it gets events, or messages for a chat service.
    #[serde(default, skip_serializing_if = "BodyFormat::is_json")]
    pub format: BodyFormat,
    /// The language of these messages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub locale: Option<String>,
    /// The last version with a chat format before the endpoint returned to JSON.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub chat_until_version: Option<u64>,
    /// Whether the endpoint is created disabled. It says nothing about its status afterwards.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub starts_disabled: bool,
    /// Whether it has the id of an endpoint that was lost. The archive's rows from before have another `contact_key`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_restored_id: bool,
    /// Whether the URL still has to answer a challenge. Such an endpoint is created disabled.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unverified: bool,
    /// The key of the contact hashes in the attempts log. It is random, so nobody can compare them with those of other
    /// endpoints, or with a table.
    #[serde(default)]
    pub contact_key: u64,
    /// The time of creation, in Unix milliseconds.
    pub created_ms: u64,
    /// The time of the last change, in Unix milliseconds.
    pub updated_ms: u64,
    /// Set by [`Config::mask_urls`].
    #[serde(skip)]
    pub unmasked: Option<Unmasked>,
}

/// The number of earlier URLs that a configuration remembers.
pub const PAST_URLS_MAX: usize = 20;

/// A URL that an endpoint had.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct PastUrl {
    /// The last version of the configuration with this URL.
    pub until_version: u64,
    pub url: String,
}

impl Config {
    /// The first version of an endpoint with the default of every optional setting. It has no secret yet.
    pub fn initial(url: String, events: Vec<EventType>, now_ms: u64) -> Self {
        Self {
            version: 1,
            url,
            past_urls: Vec::new(),
            events,
            conditions: Conditions::default(),
            description: String::new(),
            metadata: BTreeMap::new(),
            lanes: 1,
            headers: Vec::new(),
            auth: None,
            client_certificate: None,
            secrets: Secrets::default(),
            signing_key: None,
            rate: None,
            recover: false,
            on_exhausted: None,
            unverified: false,
            external_id: None,
            success: None,
            starts_disabled: false,
            has_restored_id: false,
            batch: None,
            timeout_seconds: None,
            format: BodyFormat::Json,
            locale: None,
            chat_until_version: None,
            contact_key: 0,
            created_ms: now_ms,
            updated_ms: now_ms,
            unmasked: None,
        }
    }

    /// About how much memory this takes. Its JSON stands for all that its fields point to.
    pub fn memory_bytes(&self) -> usize {
        size_of::<Self>() + 2 * serde_json::to_vec(self).map_or(0, |json| json.len())
    }

    /// The success rule that is in force: the endpoint's own if the operator allows one, or else that of its chat service, or
    /// else the operator's.
    pub fn success_under(&self, policy: &Policy) -> SuccessRule {
        self.success.filter(|_| policy.endpoint_success).or(self.format.success()).unwrap_or(policy.success)
    }

    /// The policy with that rule and the endpoint's time limit, by which its failures are explained.
    pub fn policy_under<'a>(&self, policy: &'a Policy) -> Cow<'a, Policy> {
        let success = self.success_under(policy);
        let timeout = self.timeout_under(policy);
        if success == policy.success && timeout == policy.timeout {
            return Cow::Borrowed(policy);
        }
        Cow::Owned(Policy { success, timeout, ..policy.clone() })
    }

    /// The time limit that is in force: the endpoint's own up to the operator's maximum, or else the operator's.
    pub fn timeout_under(&self, policy: &Policy) -> Duration {
        match self.timeout_seconds {
            Some(seconds) => Duration::from_secs(seconds.into()).min(policy.longest_timeout()),
            None => policy.timeout,
        }
    }

    /// Sets the URL. [`Config::version`] must still be that of the old one.
    pub fn change_url(&mut self, url: String) {
        if url != self.url {
            let past = PastUrl { until_version: self.version, url: std::mem::replace(&mut self.url, url) };
            self.past_urls.insert(0, past);
            self.past_urls.truncate(PAST_URLS_MAX);
        }
    }

    /// The URL in a version of the configuration, or `None` if it is no longer known.
    pub fn url_in(&self, version: u64) -> Option<&str> {
        let is_known = self.past_urls.len() < PAST_URLS_MAX
            || self.past_urls.last().is_none_or(|oldest| version >= oldest.until_version);
        let past = self.past_urls.iter().rev().find(|past| version <= past.until_version);
        is_known.then(|| past.map_or(&*self.url, |past| &past.url))
    }
}

/// How many of the newest rows of a log are searched for [`Endpoint::last_test`].
pub const TEST_ROWS: u64 = 10;

/// The current state of an endpoint.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Endpoint {
    pub id: EndpointId,
    pub config: Config,
    /// Set if the workspace's plan does not include webhooks. This takes precedence over `disabled` in `status`.
    pub paused: bool,
    /// Why and since when the endpoint is disabled.
    pub disabled: Option<Disabled>,
    /// The enable epoch: how often the endpoint has been disabled and enabled.
    pub enable_epoch: u64,
    /// Whether it is failing, and how fast events are sent to it.
    pub health: Health,
    /// When only one lane may make attempts: when its next one is due, in Unix milliseconds. `None` while it is in progress.
    pub next_probe_ms: Option<u64>,
    /// The number of events that wait, including current and spilled ones.
    pub backlog_events: u64,
    /// Those that wait only in the archive.
    pub spill: Option<Spill>,
    pub rules: BacklogRules,
    /// When the oldest of these events was received, in Unix milliseconds.
    pub oldest_ms: Option<u64>,
    /// The last attempt, unless it is older than the maximum age of the log. Skipped events and test events do not count.
    pub last_attempt: Option<Attempt>,
    /// The last test, if it follows the last attempt and is among the newest [`TEST_ROWS`] rows of the log.
    pub last_test: Option<Attempt>,
    /// Whether the head of any lane has failed, and is being retried.
    pub has_retrying_lane: bool,
    /// Whether a replay of its events is running.
    pub is_replaying: bool,
    /// What is remembered of its receiver's 429s.
    pub throttling: Throttling,
    /// The failures in the error quota at the moment when that disabled it, by endpoint in the order of ids. It is empty if the
    /// endpoint is not disabled for that reason.
    pub quota_shares: Vec<(EndpointId, u32)>,
    /// The dropped events that can be resent.
    pub dropped: DroppedSummary,
    /// What it has lost in its last outage with a loss.
    pub loss: Option<Loss>,
    /// The events that were last swallowed.
    pub swallowed: Option<Swallowed>,
    /// The rule that is in force: its own, or the operator's.
    pub on_exhausted: OnExhausted,
}

/// An endpoint's dropped list in figures.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct DroppedSummary {
    /// The number of events.
    pub events: u64,
    /// When the first of them was dropped, in Unix milliseconds.
    pub oldest_ms: Option<u64>,
    /// When that event is deleted, in Unix milliseconds.
    pub expires_ms: Option<u64>,
    /// How many of them the owner has skipped or discarded.
    pub discarded: u64,
    /// Further dropped events that are no longer stored; see [`RestoreProgress::Done`](super::restore::RestoreProgress::Done).
    pub gone: u64,
}

impl DroppedSummary {
    /// The summary of a list that keeps its events for `retention`.
    pub fn new(events: u64, oldest_ms: Option<u64>, retention: Duration) -> Self {
        let expires_ms = oldest_ms.map(|oldest_ms| oldest_ms.saturating_add(millis(retention)));
        Self { events, oldest_ms, expires_ms, discarded: 0, gone: 0 }
    }

    /// The number of events in the list that were dropped against the owner's will.
    pub fn missed(&self) -> u64 {
        self.events.saturating_sub(self.discarded)
    }
}

/// An attempt is overdue this long after it could have begun.
const OVERDUE_AFTER_MS: u64 = 2_000;

impl Endpoint {
    /// Whether its backlog can continue in the archive, so that only the age limits it.
    pub fn spills(&self) -> bool {
        self.rules.may_spill || self.spill.is_some()
    }

    /// The number of its waiting events that only the archive has.
    pub fn archived_events(&self) -> u64 {
        self.spill.map_or(0, |spill| spill.events)
    }

    /// Whether its next attempt should have begun. An egress outage concerns such endpoints.
    pub fn is_overdue(&self, now_ms: u64) -> bool {
        let (EndpointStatus::Enabled, Some(oldest_ms)) = (self.status(), self.oldest_ms) else { return false };
        let mut due_ms = oldest_ms;
        if let Some(last) = &self.last_attempt {
            let paced_ms = last.at_ms + self.health.pace.interval_us / 1_000;
            // The next attempt of a slow receiver takes about as long as the last one.
            due_ms = due_ms.max(last.next_attempt_ms.unwrap_or(paced_ms)) + last.row.duration_ms;
        }
        now_ms > due_ms + OVERDUE_AFTER_MS && !self.is_in_pause(now_ms)
    }

    /// Whether it is enabled, and makes no attempts because its receiver has asked for a pause.
    pub fn is_in_pause(&self, now_ms: u64) -> bool {
        self.disabled.is_none() && self.health.probe.is_some_and(|probe| probe.not_before_ms > now_ms)
    }

    /// Whether [`Attention::troubled`](super::overview::Attention::troubled) has to list it.
    pub fn is_troubled(&self, now_ms: u64) -> bool {
        let has_failed = self.last_attempt.as_ref().is_some_and(|last| matches!(last.row.outcome, Outcome::Failed(_)));
        let may_be_limited = self.backlog_events > 0 && self.throttling.at_ms > 0;
        let lacks_events = self.dropped.missed() > 0
            || self.loss.is_some_and(|loss| loss.is_recent(now_ms))
            || self.swallowed.is_some_and(|swallowed| swallowed.is_missing(now_ms));
        has_failed || self.health.probe.is_some() || may_be_limited || lacks_events
    }

    /// The status, as in the contract.
    pub fn status(&self) -> EndpointStatus {
        match (self.paused, &self.disabled) {
            (true, _) => EndpointStatus::Paused,
            (false, Some(_)) => EndpointStatus::Disabled,
            (false, None) => EndpointStatus::Enabled,
        }
    }
}

/// Why and since when an endpoint is disabled.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Disabled {
    pub reason: DisableReason,
    /// The time, in Unix milliseconds of the store's clock.
    pub at_ms: u64,
}

/// The result of [`AdminStore::put_endpoint`](super::AdminStore::put_endpoint).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PutResult {
    /// The endpoint has this configuration.
    Done,
    /// The version is not the next one, because someone else has changed the endpoint. For version 1: the id exists.
    Conflict,
    /// The workspace has the maximum number of endpoints.
    LimitReached,
    /// The conditions of the workspace's endpoints would be larger than [`WORKSPACE_CONDITIONS_BYTES_MAX`].
    ConditionsLimit,
    /// The endpoint already has [`LANE_GENERATIONS_MAX`] lane generations, because events still wait in the older ones.
    Draining,
    /// The endpoint does not exist.
    Missing,
    /// Another endpoint of the workspace has the external id.
    ExternalIdTaken,
}

/// The use of the error quota.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct QuotaUse {
    /// The number of failures in the window.
    pub used: u32,
    /// The same by endpoint, in the order of ids. Endpoints without failures are left out.
    pub by_endpoint: Vec<(EndpointId, u32)>,
    /// When the oldest failure leaves the window, in Unix milliseconds.
    pub next_leaves_ms: Option<u64>,
}

/// What a worker records about an attempt or a skipped event. The store adds the times.
///
/// Of older deliveries and skipped events, the log keeps only a [summary](AttemptRow::summary).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AttemptRow {
    pub event_id: EventId,
    pub event_type: EventType,
    /// The event's contact, hashed with [`Config::contact_key`].
    pub contact: Option<ContactHash>,
    /// The number of the attempt in its retry cycle, from 1. For a skipped event, the attempt that would have been
    /// next.
    pub attempt: u32,
    /// The time from the start to the status line or the failure.
    pub duration_ms: u64,
    pub outcome: Outcome,
    /// The status code of the response, if one was received.
    pub status: Option<u16>,
    /// Whether the request had the header `X-Webhook-Resend`.
    pub resend: bool,
    /// The beginning of the response's body.
    pub excerpt: String,
    /// The headers of the response, one per line, if a failed attempt or a test had a status other than 200, or if
    /// they show a redirect or a bot filter.
    pub response_headers: String,
    /// One line about how the attempt was made or ended. It may be empty.
    pub detail: String,
    /// What the detail says, as types, beginning with the cause of a failure. Empty if only the text is known.
    pub remarks: Vec<Remark>,
    /// Whether the request was sent again on a new connection, within the same attempt.
    pub reconnected: bool,
    /// How long it took to open the connection, if it was a new one.
    pub connect_times: ConnectTimes,
    /// The time of the signature, in Unix milliseconds; 0 in a summary.
    pub signed_ms: u64,
    /// The secrets that made the signatures. They are recorded because a later rotation must not change what the log
    /// shows.
    pub signed_by: SignedBy,
    /// The version of the endpoint's configuration, which had the URL of the request.
    pub config_version: u64,
    /// The batch in which the event was sent. The rows of its followers are summaries.
    pub batch: Option<BatchLabel>,
    /// Whether the batch was not split although its [verdict](BatchVerdict::of) says so: the receiver asked to wait, or the
    /// release that sent it split fewer failures.
    pub kept_whole: bool,
    /// The rules that were applied to a failed attempt or an automatic try. `None` for other rows.
    pub applied: Option<Applied>,
}

/// The rules that were applied to an attempt.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Applied {
    /// The worker records these. A summary lacks them.
    pub limits: Option<AppliedLimits>,
    /// The store records this, unless the row shows a retry anyway. [`Attempt::consequence`] covers both.
    pub consequence: Option<Consequence>,
}

impl Applied {
    /// `None` if neither is known.
    pub fn of(limits: Option<AppliedLimits>, consequence: Option<Consequence>) -> Option<Self> {
        (limits.is_some() || consequence.is_some()).then_some(Self { limits, consequence })
    }
}

names! {
    /// What an attempt meant for its event, at that moment.
    ///
    /// The names are stored, and shown in the API.
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    pub enum Consequence {
        /// Another attempt was planned.
        Retry = "retry",
        /// The event stayed in its lane, and the endpoint was disabled.
        Held = "held",
        Dropped = "dropped",
        /// The attempt tested whether a disabled endpoint had recovered, and used none of the event's attempts.
        AutomaticTry = "automatic_try",
    }
    with parse;
}

/// The limits under which an attempt was made. The settings can change afterwards.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AppliedLimits {
    pub timeout_ms: u64,
    /// How many attempts the event had in all.
    pub attempts: usize,
}

impl AttemptRow {
    /// What is left of the row when it is old and the attempt has not failed: nothing about the request and the response.
    #[must_use]
    pub fn summary(&self) -> Self {
        Self {
            event_id: self.event_id.clone(),
            event_type: self.event_type.clone(),
            excerpt: String::new(),
            response_headers: String::new(),
            detail: String::new(),
            remarks: Vec::new(),
            reconnected: false,
            connect_times: ConnectTimes::default(),
            signed_ms: 0,
            signed_by: SignedBy::default(),
            config_version: 0,
            applied: Applied::of(None, self.applied.and_then(|applied| applied.consequence)),
            ..*self
        }
    }

    /// The limits of the attempt, if the row has them.
    pub fn limits(&self) -> Option<AppliedLimits> {
        self.applied?.limits
    }

    /// The timeout of the attempt, if the row has it.
    pub fn timeout(&self) -> Option<Duration> {
        match (self.limits(), self.remarks.first()) {
            (Some(applied), _) => Some(Duration::from_millis(applied.timeout_ms)),
            (None, Some(Remark::StatusTimeout { ms })) => Some(Duration::from_millis(*ms)),
            (None, _) => None,
        }
    }

    /// What is left of the row when the data of its contact is erased.
    #[must_use]
    pub fn without_contact(&self) -> Self {
        Self { contact: None, ..self.summary() }
    }

    /// Whether the request had further events. Its response may then be about any of them.
    pub fn shares_request(&self) -> bool {
        self.batch.is_some_and(|batch| batch.events > 1)
    }

    /// What the outcome says about the batch, if the request was one.
    pub fn verdict(&self) -> BatchVerdict {
        if self.kept_whole { BatchVerdict::Unrelated } else { BatchVerdict::of(self.outcome, self.status) }
    }

    /// Whether the request was a batch that was [split](crate::attempts::batch), which uses no attempt of the event.
    pub fn is_split(&self) -> bool {
        self.batch.is_some_and(|batch| self.verdict().splits(batch.events))
    }

    /// Whether this is a summary.
    pub fn is_summary(&self) -> bool {
        self.signed_ms == 0
    }
}

/// A row of the attempts log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Attempt {
    /// The number of the row at its endpoint. Numbers increase.
    pub number: u64,
    /// The number of the event at its endpoint; 0 for a test event.
    pub seq: u64,
    /// When the attempt ended, in Unix milliseconds of the store's clock.
    pub at_ms: u64,
    /// When the next attempt is due, if there is one.
    pub next_attempt_ms: Option<u64>,
    /// What the worker recorded.
    pub row: AttemptRow,
}

impl Attempt {
    /// Whether a person has asked for it, with a test event.
    pub fn is_test(&self) -> bool {
        self.seq == 0
    }

    /// What it meant for its event. `None` for a usual delivery, and if an earlier release has not recorded it.
    pub fn consequence(&self) -> Option<Consequence> {
        let shows_retry = self.next_attempt_ms.is_some() || self.row.is_split();
        self.row.applied.and_then(|applied| applied.consequence).or(shows_retry.then_some(Consequence::Retry))
    }
}

/// How many of the newest rows [`AdminStore::record_test`](super::AdminStore::record_test) searches for its row.
pub const TEST_REPEAT_ROWS: usize = 100;

/// The number of hours that the statistics cover, including the current one.
pub const STATS_HOURS: u64 = 24;

/// The upper bounds of the duration buckets in the statistics, in milliseconds. The last bucket has no upper bound.
pub const DURATION_BUCKETS_MS: [u64; 7] = [50, 100, 250, 500, 1000, 2500, 5000];

/// The statistics of an endpoint for one hour. An attempt belongs to the hour in which the store recorded it.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct HourStats {
    /// The start of the hour, in Unix milliseconds.
    pub hour_ms: u64,
    /// Successful attempts.
    pub delivered: u64,
    /// Failed attempts.
    pub failed: u64,
    /// Events that were dropped after their last attempt.
    pub dropped: u64,
    /// The number of attempts in each bucket of [`DURATION_BUCKETS_MS`], and in the one above.
    pub durations: [u64; DURATION_BUCKETS_MS.len() + 1],
}

/// A dropped event that can still be resent.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DroppedEvent {
    /// The number of the event at its endpoint, which gives the original order.
    pub seq: u64,
    /// When the event was dropped, in Unix milliseconds of the store's clock.
    pub dropped_ms: u64,
    /// Why it was dropped.
    pub reason: DropReason,
    pub event: QueuedEvent,
}

/// Where the events to resend are.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ResendFrom {
    /// In the dropped list.
    Dropped,
    /// Among the kept payloads of delivered events.
    Kept,
}

/// What has changed about the status of an endpoint. Reading the endpoint before cannot tell that: the error quota, a
/// recovery or another request may come in between.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StatusChange {
    /// It had this status already.
    Nothing,
    /// It was enabled and is disabled, or the other way round.
    Status,
    /// It was disabled already, for another reason.
    Reason,
}

/// How to end the wait of an event that has failed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unblock {
    /// Try it again now.
    Retry,
    /// Drop it, so that the events behind it are sent.
    Skip,
}

/// The result of [`AdminStore::resend`](super::AdminStore::resend).
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ResendResult {
    /// For each event, in order, whether it is in its lane.
    pub done: Vec<bool>,
    /// Lanes that became ready.
    pub ready: Vec<LaneId>,
    /// Whether the endpoint [spills](super::journal::spill), so that nothing was resent.
    pub is_spilled: bool,
}
