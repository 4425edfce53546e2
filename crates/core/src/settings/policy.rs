//! The rules that an operator can configure. The defaults are those of `recadero serve`.

use std::sync::Arc;
use std::time::Duration;

use super::success::SuccessRule;
use crate::credentials::custom_signature::CustomSignature;
use crate::names;
use crate::parsing::input::typed;
use crate::parsing::text::check_name;

/// All configurable rules.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Policy {
    /// The time limit of an attempt, from the DNS lookup to the status line.
    pub timeout: Duration,
    /// The longest time limit that an endpoint can have, if that is more than `timeout`.
    pub timeout_max: Option<Duration>,
    /// The waits between the attempts of an event. When the attempt after the last wait fails, the event is dropped.
    pub retry_delays: Vec<Duration>,
    /// The longest wait that a receiver can ask for with `Retry-After`.
    pub retry_after_max: Duration,
    /// Which HTTP statuses count as delivered, at endpoints without a rule of their own.
    pub success: SuccessRule,
    /// Whether endpoints may have such a rule.
    pub endpoint_success: bool,
    /// What a response with the status 410 means.
    pub gone: GoneRule,
    /// What follows an event's last attempt, at endpoints without a rule of their own.
    pub on_exhausted: OnExhausted,
    pub quota: Quota,
    /// The waits before a disabled endpoint is probed. The last one repeats. Without any, no endpoint recovers
    /// automatically.
    pub recovery: Vec<Duration>,
    /// Whether a new endpoint may recover automatically, unless its creator says otherwise.
    pub recover_by_default: bool,
    /// Whether events are sent slowly at first after an endpoint was enabled.
    pub gentle_enable: bool,
    /// Whether probes decide if a failure before the request is an outage of our own network.
    pub egress_controls: bool,
    /// Whether a new URL must answer a challenge before it gets events.
    pub verify_urls: bool,
    /// The signature that requests have besides Recadero's own.
    pub signature: Option<Arc<CustomSignature>>,
    /// Which plans include webhooks.
    pub plans: Plans,
    /// Limits on stored data.
    pub limits: Limits,
    /// The memory limit of each node of the store that does not show one of its own, in bytes.
    pub memory_max: Option<u64>,
    /// Whether endpoints that are [behind](crate::memory_pressure::behind) can lose events to memory pressure.
    pub evict_behind: bool,
    /// Whether backlogs may exceed their limits on events and bytes while the store has room.
    pub backlog_borrow: bool,
    /// What becomes of an event whose id is known with other content.
    pub id_conflicts: IdConflicts,
    /// The header `User-Agent` of requests, instead of Recadero's.
    pub user_agent: Option<http::HeaderValue>,
    /// Whether requests name their workspace in a header.
    pub workspace_header: bool,
    /// The rules of the archive, if this process has one.
    pub archive: Option<ArchivePolicy>,
    /// Where e-mails send people in the platform.
    pub menu_path: MenuPath,
    /// The colour of links and buttons in e-mails, as `#rrggbb`. White text on it must be readable.
    pub mail_accent: Option<String>,
    /// The addresses that e-mails tell owners to let through a firewall.
    pub egress_addresses: Vec<String>,
    /// Whether e-mails are sent, as far as this process knows.
    pub mail_server: MailServer,
}

/// Whether the installation has a mail server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MailServer {
    Present,
    Absent,
    /// This process has none, but the notifier runs in another.
    Unknown,
}

/// Where the users of a platform find its webhooks (`RECADERO_CONSOLE_MENU_PATH`).
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub enum MenuPath {
    /// Under Settings → Integrations → Webhooks, in the reader's language.
    #[default]
    Integrations,
    /// In the operator's words.
    Named(String),
    /// It is not mentioned.
    Unknown,
}

/// How the archive is written and kept.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ArchivePolicy {
    /// How long records are kept.
    pub retention: Duration,
    /// How long a record waits in the store for others to share its file.
    pub interval: Duration,
    /// The size of all records that may wait in the store. Beyond it, the intake waits for the writer.
    pub buffer_bytes: u64,
    /// Which events are kept.
    pub events: ArchivedEvents,
    /// Whether [backlogs continue](crate::store::journal::spill) in it. The storage formats before 9 do not allow that.
    pub holds_backlogs: bool,
    /// Whether events then wait, and dropped ones are kept, for as long as it keeps them. An operator's own limit wins.
    pub extends_backlog_age: bool,
    pub extends_dropped_retention: bool,
}

/// Which events the archive keeps (`RECADERO_ARCHIVE_EVENTS`).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ArchivedEvents {
    /// Those that an endpoint got. This is the default.
    Routed,
    /// Also those that a subscription to `*` would have got.
    All,
}

impl Default for ArchivePolicy {
    fn default() -> Self {
        Self {
            retention: Duration::from_secs(30 * 24 * 60 * 60),
            interval: Duration::from_secs(60),
            buffer_bytes: 256 << 20,
            events: ArchivedEvents::Routed,
            holds_backlogs: true,
            extends_backlog_age: true,
            extends_dropped_retention: true,
        }
    }
}

impl Policy {
    /// Whether the archive is to keep events that no endpoint got.
    pub fn keeps_unrouted_events(&self) -> bool {
        self.archive.is_some_and(|archive| archive.events == ArchivedEvents::All)
    }

    /// The longest time limit that an attempt can have.
    pub fn longest_timeout(&self) -> Duration {
        self.timeout.max(self.timeout_max.unwrap_or_default())
    }
}

/// What becomes of an event whose id is known with other content (`RECADERO_ID_CONFLICTS`). It is counted either way.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum IdConflicts {
    /// It is acknowledged like a duplicate.
    Discard,
    /// It is kept in `recadero.rejected`. This is the default.
    Reject,
}

/// What a response with the status 410 (Gone) means (`RECADERO_GONE`).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum GoneRule {
    /// The endpoint is disabled at once. This is the default.
    Disable,
    /// The attempt failed, as with other statuses.
    Fail,
}

names! {
    /// What follows when the last attempt of an event has failed (`RECADERO_ON_EXHAUSTED`).
    #[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
    pub enum OnExhausted {
        /// The event is dropped, and the next one is sent.
        #[default]
        Drop = "drop",
        /// The event stays, and the endpoint is disabled.
        Hold = "hold",
    }
    with serde;
}

/// The error quota.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Quota {
    /// How many failures the window can hold. The next one disables the endpoint.
    pub limit: u32,
    /// How long a failure counts.
    pub window: Duration,
    /// Which endpoints share a count.
    pub scope: QuotaScope,
}

/// Which endpoints share an error quota (`RECADERO_QUOTA_SCOPE`).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum QuotaScope {
    /// All endpoints of a workspace. This is the default.
    Workspace,
    /// Each endpoint has its own.
    Endpoint,
}

/// Maximum length of a plan's name, in bytes.
pub(crate) const PLAN_BYTES_MAX: usize = 64;

/// Stands for every plan, on a platform that has none.
pub const ALL_PLANS: &str = "*";

/// Which plans include webhooks.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Plans {
    /// The plans that include webhooks, or [`ALL_PLANS`].
    pub entitled: Vec<String>,
    /// The plan of a workspace whose plan was never set.
    pub default: String,
}

impl Plans {
    /// Validates a plan's name.
    pub fn check_name(text: &str) -> Result<String, String> {
        check_name(text, PLAN_BYTES_MAX, "._-").map(str::to_owned)
    }

    /// Whether a plan includes webhooks, in any letter case. `None` stands for a plan that was never set.
    pub fn includes_webhooks(&self, plan: Option<&str>) -> bool {
        let plan = plan.unwrap_or(&self.default);
        self.entitled.iter().any(|entitled| entitled.eq_ignore_ascii_case(plan) || entitled == ALL_PLANS)
    }

    /// Whether every plan includes webhooks.
    pub fn are_all_entitled(&self) -> bool {
        self.entitled.iter().any(|entitled| entitled == ALL_PLANS)
    }

    /// A plan as the operator spells it.
    pub fn spelling(&self, plan: String) -> String {
        typed::choice(&plan, &self.entitled, |entitled| entitled).cloned().unwrap_or(plan)
    }
}

/// Limits on the data of a workspace and of each endpoint.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Limits {
    /// Maximum number of endpoints of a workspace.
    pub endpoints: u32,
    /// Maximum number of waiting events.
    pub backlog_events: u64,
    /// Maximum total size of the bodies of waiting and dropped events, in bytes.
    pub backlog_bytes: u64,
    /// How long an event can wait, unless the [archive extends that](crate::store::journal::spill::BacklogRules).
    pub backlog_age: Duration,
    /// How many dropped events are kept for resending.
    pub dropped_events: u64,
    /// How long a dropped event is kept for resending, with the same exception.
    pub dropped_retention: Duration,
    /// Maximum number of complete rows in the attempts log, and of older failures.
    pub log_attempts: u64,
    /// Maximum number of older deliveries in the attempts log, and of dropped events in the history.
    pub log_events: u64,
    /// How long a row of the attempts log is kept.
    pub log_age: Duration,
    /// How many delivered events keep their payload.
    pub log_payloads: u64,
    /// How long event ids are remembered to detect duplicates.
    pub dedupe_window: Duration,
}

impl Default for Policy {
    fn default() -> Self {
        Self {
            timeout: Duration::from_secs(5),
            timeout_max: None,
            retry_delays: [30, 60, 90].map(Duration::from_secs).to_vec(),
            retry_after_max: Duration::from_secs(15 * 60),
            success: SuccessRule::Exactly200,
            endpoint_success: true,
            gone: GoneRule::Disable,
            on_exhausted: OnExhausted::Drop,
            quota: Quota { limit: 30, window: Duration::from_secs(30 * 60), scope: QuotaScope::Workspace },
            recovery: Vec::new(),
            gentle_enable: true,
            verify_urls: false,
            signature: None,
            plans: Plans { entitled: vec!["advanced".to_owned(), "enterprise".to_owned()], default: "none".to_owned() },
            limits: Limits::default(),
            memory_max: None,
            evict_behind: true,
            backlog_borrow: true,
            egress_controls: true,
            id_conflicts: IdConflicts::Reject,
            user_agent: None,
            workspace_header: true,
            archive: None,
            recover_by_default: false,
            menu_path: MenuPath::default(),
            mail_accent: None,
            egress_addresses: Vec::new(),
            mail_server: MailServer::Present,
        }
    }
}

impl Default for Limits {
    fn default() -> Self {
        const HOUR: Duration = Duration::from_secs(60 * 60);
        Self {
            endpoints: 1000,
            backlog_events: 100_000,
            backlog_bytes: 64 << 20,
            backlog_age: 72 * HOUR,
            dropped_events: 10_000,
            dropped_retention: 72 * HOUR,
            log_attempts: 500,
            log_events: 5_000,
            log_age: 168 * HOUR,
            log_payloads: 50,
            dedupe_window: HOUR,
        }
    }
}
