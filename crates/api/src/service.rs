//! The service layer, which the API's handlers and the console's pages both call.
//!
//! The operations and queries are methods of [`Service`], in the file of their resource. Only the settings that pages
//! show are public, so the console cannot reach the store, the sender, the broker or a key.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use recadero_core::events::event_types::EventTypes;
use recadero_core::flow::keyed_permits::KeyedPermits;
use recadero_core::flow::rate_limiter::RateLimiter;
use recadero_core::ids::WorkspaceId;
use recadero_core::messaging::broker::Broker;
use recadero_core::messaging::publisher::Publisher;
use recadero_core::messaging::rejects::RejectedMessages;
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::process::clock::Clock;
use recadero_core::settings::policy::Policy;
use recadero_core::store::Store;
use recadero_core::store::archive::Archive;
use recadero_core::webhook::Sender;
use recadero_core::webhook::guard::Guard;
use url::Url;

use crate::access::auth_rate_limiter::AuthRateLimiter;
use crate::console::demo::Demo;
use crate::endpoints::SWITCHES;
use crate::endpoints::egress_outage::EgressOutage;
use crate::endpoints::restored_ids::StoredIds;
use crate::endpoints::url_access::GuardedStore;
use crate::history::event_log::EventLogLimits;
use crate::intake::publish::PublishLimiter;
use crate::serve::admit::Admission;
use crate::setup::sample::{TEST_EVENTS_MAX, TEST_EVENTS_PER_WORKSPACE_MAX};
use crate::workspace::erasure::RECORDED_CONTACTS;
use crate::{AdminTokens, ConsoleOptions, WorkspaceTokens};

/// What a [`Service`] is made of.
#[derive(Clone)]
pub struct Parts {
    /// Stores workspaces, endpoints, events and attempts.
    pub store: Arc<dyn Store>,
    /// The archive, into which logs, resends and replays reach.
    pub archive: Option<Arc<dyn Archive>>,
    /// Sends test events to endpoints.
    pub sender: Arc<dyn Sender>,
    /// Publishes events to RabbitMQ.
    pub publisher: Arc<dyn Publisher>,
    /// Tells how many events wait in RabbitMQ.
    pub broker: Arc<dyn Broker>,
    /// Lists and replays rejected messages.
    pub rejected_messages: Arc<dyn RejectedMessages>,
    /// The exchange that events are published to.
    pub exchange: String,
    /// The plans that include webhooks, the limits and the error quota.
    pub policy: Policy,
    /// The event types that an endpoint can subscribe to.
    pub event_types: EventTypes,
    /// The largest event, in bytes.
    pub event_bytes_max: usize,
    /// Checks the URLs of endpoints.
    pub guard: Guard,
    /// The tokens that give access to everything.
    pub admin_tokens: AdminTokens,
    /// Signs and verifies workspace tokens.
    pub tokens: WorkspaceTokens,
    /// The base of links to the console. If it is `None`, the links are relative.
    pub public_url: Option<Url>,
    /// How the console looks, and which sites may embed it.
    pub console: Arc<ConsoleOptions>,
    /// The demo that the API belongs to, in `recadero dev`.
    pub demo: Option<Arc<dyn Demo>>,
    /// Gives the time for timestamps, expiry and rate limits.
    pub clock: Clock,
    /// Receives an event for each change that a user makes.
    pub telemetry: Telemetry,
}

/// The operations and queries of one public port, with its limits.
///
/// Other crates cannot reach the store:
///
/// ```compile_fail,E0616
/// fn page(service: &recadero_api::Service) {
///     let _ = &service.store;
/// }
/// ```
pub struct Service {
    pub policy: Policy,
    pub event_types: EventTypes,
    pub guard: Guard,
    pub public_url: Option<Url>,
    pub console: Arc<ConsoleOptions>,
    pub demo: Option<Arc<dyn Demo>>,
    pub clock: Clock,
    pub(crate) store: GuardedStore,
    pub(crate) archive: Option<Arc<dyn Archive>>,
    pub(crate) sender: Arc<dyn Sender>,
    pub(crate) publisher: Arc<dyn Publisher>,
    pub(crate) broker: Arc<dyn Broker>,
    pub(crate) rejected_messages: Arc<dyn RejectedMessages>,
    pub(crate) exchange: String,
    pub(crate) event_bytes_max: usize,
    pub(crate) admin_tokens: AdminTokens,
    pub(crate) tokens: WorkspaceTokens,
    pub(crate) telemetry: Telemetry,
    pub(crate) egress_outage: EgressOutage,
    pub(crate) stored_ids: StoredIds,
    pub(crate) limiters: Limiters,
    /// The body of `GET /v1/event-types`. It can have megabytes, so all responses share it.
    pub(crate) listed_event_types: OnceLock<Bytes>,
}

/// What the clients of a service have used of its limits. The API and the console share them.
pub(crate) struct Limiters {
    pub admission: Arc<Admission>,
    pub invalid_tokens: AuthRateLimiter,
    pub published: PublishLimiter,
    pub event_log: EventLogLimits,
    /// How often endpoints were enabled and disabled.
    pub switches: RateLimiter<WorkspaceId>,
    /// How many erased contacts were recorded one by one.
    pub recorded_contacts: RateLimiter<WorkspaceId>,
    /// Test events, test notices and challenges that are in progress.
    pub tests: KeyedPermits<WorkspaceId>,
}

impl Service {
    /// A service on these parts, whose limits are unused.
    pub fn new(parts: Parts) -> Self {
        Self {
            policy: parts.policy.clone(),
            event_types: parts.event_types,
            guard: parts.guard,
            public_url: parts.public_url,
            console: parts.console,
            demo: parts.demo,
            clock: parts.clock,
            store: GuardedStore::new(parts.store),
            archive: parts.archive,
            sender: parts.sender,
            publisher: parts.publisher,
            broker: parts.broker,
            rejected_messages: parts.rejected_messages,
            exchange: parts.exchange,
            event_bytes_max: parts.event_bytes_max,
            admin_tokens: parts.admin_tokens,
            tokens: parts.tokens,
            telemetry: parts.telemetry,
            egress_outage: EgressOutage::default(),
            stored_ids: StoredIds::default(),
            listed_event_types: OnceLock::new(),
            limiters: Limiters {
                admission: Admission::new(parts.event_bytes_max, parts.policy.longest_timeout()),
                invalid_tokens: AuthRateLimiter::default(),
                published: PublishLimiter::default(),
                event_log: EventLogLimits::default(),
                switches: RateLimiter::new(SWITCHES),
                recorded_contacts: RateLimiter::new(RECORDED_CONTACTS),
                tests: KeyedPermits::new(TEST_EVENTS_MAX, TEST_EVENTS_PER_WORKSPACE_MAX),
            },
        }
    }
}

/// What a proxy in front adds to all paths, such as `/hooks`. It is empty without a public URL.
pub(crate) fn path_prefix(public_url: Option<&Url>) -> &str {
    public_url.map_or("", |url| url.path().trim_end_matches('/'))
}
