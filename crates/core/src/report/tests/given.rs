//! Builds the facts of the table. Each method adds one, and later ones happen later. Times are milliseconds before now.

use crate::advice::cause::Cause;
use crate::attempts::attempt::{ConnectTimes, FailureReason, Outcome};
use crate::credentials::signing::{Secrets, SignedBy};
use crate::ids::{ContactHash, EndpointId, EventId, EventType};
use crate::report::missing::Lost;
use crate::report::next_step::NextStep;
use crate::report::{Facts, Report, blame};
use crate::reporting::loss::Loss;
use crate::reporting::notice::DisableReason;
use crate::reporting::progress::{Progress, Reading};
use crate::reporting::swallowed::Swallowed;
use crate::settings::body_format::BodyFormat;
use crate::settings::found_pace::Throttling;
use crate::settings::pace::{Ramp, RampReason, Rate};
use crate::settings::policy::Policy;
use crate::store::condition_counts::ConditionCounts;
use crate::store::records::{Applied, Attempt, AttemptRow, Consequence, Disabled, Endpoint};
use crate::store::replays::{Replay, ReplayFilter, ReplayState, Selection};

pub const SECOND: u64 = 1_000;
pub const MINUTE: u64 = 60 * SECOND;
pub const HOUR: u64 = 60 * MINUTE;
const NOW: u64 = 1_000 * HOUR;

pub const PAGE: &str = "<html><head></head></html>";
pub const CAPTCHA: &str = "<p>Verify you are human</p>";

#[derive(Clone)]
pub struct Given {
    endpoint: Endpoint,
    is_our_outage: bool,
    is_host_busy: bool,
    log: Vec<Attempt>,
    progress: Option<Progress>,
    conditions: ConditionCounts,
    lost: Option<Lost>,
    replay: Option<Replay>,
    culprit: Option<Endpoint>,
}

/// A new endpoint.
pub fn given() -> Given {
    Given {
        endpoint: Endpoint::for_tests(),
        is_our_outage: false,
        is_host_busy: false,
        log: Vec::new(),
        progress: None,
        conditions: ConditionCounts::default(),
        lost: None,
        replay: None,
        culprit: None,
    }
}

impl Given {
    fn facts(&self) -> Facts<'_> {
        let Self { is_our_outage, is_host_busy, log, progress, conditions, lost, replay, culprit, .. } = self.clone();
        Facts {
            is_our_outage,
            is_host_busy,
            log,
            progress,
            conditions,
            lost,
            replay,
            culprit,
            ..Facts::of_record(&self.endpoint, NOW)
        }
    }

    pub fn report(&self) -> Report {
        Report::of(&self.facts(), &Policy::default())
    }

    pub fn summary(&self) -> String {
        let Report { state, cause, next_step, .. } = self.report();
        let (cause, step) = (cause.map_or("-", Cause::as_str), next_step.map_or("-", NextStep::as_str));
        format!("{} {cause} {step}", state.name().as_str())
    }

    /// Without the facts that a list does not read.
    pub fn as_read_for_a_list(&self) -> Self {
        let mut listed = self.clone();
        if !self.facts().may_be_behind() {
            listed.progress = None;
            if blame::culprit(&self.endpoint).is_none() {
                listed.log.clear();
            }
        }
        listed
    }

    // The settings.

    pub fn at(mut self, url: &str) -> Self {
        self.endpoint.config.url = url.to_owned();
        self
    }

    pub fn chat(mut self, format: BodyFormat) -> Self {
        self.endpoint.config.format = format;
        self.endpoint.health.pace.set_rate(self.endpoint.config.chat_rate());
        self
    }

    pub fn accepting(mut self, status: u16) -> Self {
        self.endpoint.config.success = Some(serde_json::from_str(&format!("[200, {status}]")).unwrap());
        self
    }

    pub fn at_rate(mut self, events: u32, per_seconds: u32) -> Self {
        self.endpoint.config.rate = Some(Rate { events, per_seconds, burst: 1 });
        self.endpoint.health.pace.set_rate(self.endpoint.config.rate);
        self
    }

    /// Any setting has just changed.
    pub fn changed(mut self) -> Self {
        self.endpoint.config.version += 1;
        self.endpoint.config.updated_ms = NOW;
        self
    }

    /// The URL has.
    pub fn moved(mut self) -> Self {
        self.endpoint.config.change_url("https://other.test".to_owned());
        self.changed()
    }

    /// The last attempt was signed during a rotation, which goes on.
    pub fn rotating(mut self) -> Self {
        let secrets = &mut self.endpoint.config.secrets;
        *secrets = Secrets::new("old".to_owned());
        secrets.rotate("new".to_owned(), NOW, 24).unwrap();
        self.last().row.signed_by = self.endpoint.config.secrets.signed_by(NOW);
        self
    }

    // Attempts and tests.

    fn row(&self, status: u16, body: &str) -> Attempt {
        let is_delivered = self.endpoint.config.success_under(&Policy::default()).accepts(status);
        let number = self.log.len() as u64 + 1;
        let row = AttemptRow {
            event_id: EventId::trusted("e"),
            event_type: EventType::trusted("message.sent"),
            contact: Some(ContactHash::of(&number.to_string())),
            attempt: 1,
            duration_ms: 10,
            outcome: if is_delivered { Outcome::Delivered } else { Outcome::Failed(FailureReason::Status) },
            status: Some(status),
            resend: false,
            excerpt: body.to_owned(),
            response_headers: String::new(),
            detail: String::new(),
            remarks: Vec::new(),
            reconnected: false,
            connect_times: ConnectTimes::default(),
            signed_ms: NOW,
            signed_by: SignedBy::default(),
            config_version: self.endpoint.config.version,
            batch: None,
            kept_whole: false,
            applied: None,
        };
        Attempt { number, seq: number, at_ms: NOW, next_attempt_ms: None, row }
    }

    fn last(&mut self) -> &mut Attempt {
        self.endpoint.last_attempt.as_mut().unwrap()
    }

    pub fn answered(self, status: u16) -> Self {
        self.answered_with(status, "")
    }

    pub fn answered_with(mut self, status: u16, body: &str) -> Self {
        self.log.insert(0, self.row(status, body));
        self.endpoint.last_attempt = self.log.first().cloned();
        self.endpoint.last_test = None;
        self
    }

    pub fn tested(self, status: u16) -> Self {
        self.tested_with(status, "")
    }

    pub fn tested_with(mut self, status: u16, body: &str) -> Self {
        self.endpoint.last_test = Some(Attempt { seq: 0, ..self.row(status, body) });
        self
    }

    /// Ten events were delivered, each in so many milliseconds.
    pub fn delivering(mut self, duration_ms: u64) -> Self {
        for _ in 0..10 {
            self = self.answered(200);
            self.log[0].row.duration_ms = duration_ms;
        }
        self.last().row.duration_ms = duration_ms;
        self
    }

    /// The event of the last attempt is retried in 30 seconds.
    pub fn retried(mut self) -> Self {
        self.last().next_attempt_ms = Some(NOW + 30 * SECOND);
        self
    }

    /// It was dropped.
    pub fn given_up(mut self) -> Self {
        self.last().row.applied = Applied::of(None, Some(Consequence::Dropped));
        self
    }

    /// The log has only its summary.
    pub fn without_response(mut self) -> Self {
        self.last().row = self.last().row.summary();
        self
    }

    pub fn silent_for(mut self, ms: u64) -> Self {
        self.last().at_ms = NOW - ms;
        self
    }

    pub fn with_retrying_lane(mut self) -> Self {
        self.endpoint.has_retrying_lane = true;
        self
    }

    pub fn in_outage(mut self) -> Self {
        self.endpoint.health.start_probing((1, 0), 0);
        self
    }

    /// The last 429 asked for a pause of 30 seconds.
    pub fn refused(mut self, ago_ms: u64) -> Self {
        self.endpoint.throttling = Throttling { at_ms: NOW - ago_ms, pause_ms: 30 * SECOND, ..Throttling::default() };
        self
    }

    pub fn at_found_pace(mut self, pace: u32) -> Self {
        let reason = RampReason::Throttled { refused_per_minute: 0 };
        self.endpoint.health.pace.ramp =
            Some(Ramp { per_minute: 60 * pace, delivered: 0, steady_until_ms: NOW, reason });
        self
    }

    // The status.

    pub fn disabled(mut self, reason: DisableReason) -> Self {
        self.endpoint.disabled = Some(Disabled { reason, at_ms: NOW });
        self
    }

    /// `culprit` is the other endpoint as it is now.
    pub fn sharing_quota(mut self, own: u32, of_other: u32, culprit: Option<Self>) -> Self {
        self.endpoint.quota_shares = vec![(self.endpoint.id.clone(), own), (EndpointId::trusted("ep_b"), of_other)];
        self.culprit = culprit.map(|culprit| culprit.endpoint);
        self
    }

    pub fn paused(mut self) -> Self {
        self.endpoint.paused = true;
        self
    }

    pub fn in_our_outage(mut self) -> Self {
        self.is_our_outage = true;
        self
    }

    pub fn on_busy_host(mut self) -> Self {
        self.is_host_busy = true;
        self
    }

    pub fn excluding(mut self, excluded: u64) -> Self {
        self.conditions = ConditionCounts { matched: 0, excluded };
        self
    }

    // Events.

    /// These events have arrived together.
    pub fn waiting(mut self, events: u64, age_ms: u64) -> Self {
        self.endpoint.backlog_events = events;
        self.endpoint.oldest_ms = Some(NOW - age_ms);
        let now = Reading { at_ms: NOW, last_seq: 100_000, waiting: events };
        self.progress = Some(Progress {
            readings: None,
            now,
            longest_lane: events,
            newest_ms: Some(NOW - age_ms),
            limit_drop_ms: None,
        });
        self
    }

    /// In each of the last two periods of 30 seconds, `left` events have left. The last one arrived `silence_ms` ago.
    pub fn measured(mut self, left: u64, arrivals: [u64; 2], silence_ms: u64) -> Self {
        let progress = self.progress.as_mut().unwrap();
        let before = |later: Reading, arrived| Reading {
            at_ms: later.at_ms - 30 * SECOND,
            last_seq: later.last_seq - arrived,
            waiting: later.waiting + left - arrived,
        };
        let newer = before(progress.now, arrivals[1]);
        progress.readings = Some([before(newer, arrivals[0]), newer]);
        progress.newest_ms = Some(NOW - silence_ms);
        self
    }

    /// A limit has just dropped an event.
    pub fn overflowing(mut self) -> Self {
        self.progress.as_mut().unwrap().limit_drop_ms = Some(NOW - 8 * SECOND);
        self
    }

    pub fn dropped(mut self, events: u64) -> Self {
        self.endpoint.dropped.events = events;
        self
    }

    pub fn lost(mut self, events: u64, is_archived: bool) -> Self {
        let loss = Loss {
            events,
            copies: 0,
            unarchived: 0,
            since_ms: NOW - HOUR,
            last_ms: NOW - MINUTE,
            last_seq: 9,
            epoch: 1,
            is_told: true,
        };
        self.endpoint.loss = Some(loss);
        self.lost = Some(Lost { loss, is_archived, is_archive_incomplete: false, since_ms: loss.since_ms });
        self
    }

    pub fn swallowed(mut self, since_ago_ms: u64, until_ago_ms: u64) -> Self {
        let (since_ms, until_ms) = (NOW - since_ago_ms, NOW - until_ago_ms);
        self.endpoint.swallowed =
            Some(Swallowed { since_ms, until_ms, last_ms: until_ms, warned_ms: since_ms, resent_ms: 0 });
        self
    }

    /// A replay of this period is done.
    pub fn replayed(mut self, since_ago_ms: u64, until_ago_ms: u64) -> Self {
        self.replay = Some(Replay {
            version: 1,
            id: String::new(),
            filter: ReplayFilter {
                since_ms: Some(NOW - since_ago_ms),
                until_ms: Some(NOW - until_ago_ms),
                ..ReplayFilter::default()
            },
            state: ReplayState::Done,
            created_ms: NOW,
            matched: 1,
            resent: 1,
            after: 0,
            until: 0,
            gaps: Vec::new(),
            selection: Selection::default(),
            progress: Default::default(),
        });
        let resent_ms = self.replay.as_ref().unwrap().resent_deliveries_ms();
        self.endpoint.swallowed.iter_mut().for_each(|swallowed| swallowed.record_resend(&resent_ms, NOW));
        self
    }

    pub fn resending(mut self) -> Self {
        self.endpoint.is_replaying = true;
        self
    }
}
