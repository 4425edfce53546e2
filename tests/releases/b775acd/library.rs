//! Written by tests/releases/record_library.py. Never edit it.

use recadero as r;
use super::any;
use axum::{Json};
use axum::body::{Body};
use axum::extract::{State};
use bytes::{Bytes};
use clap::{Args, FromArgMatches};
use http::{HeaderMap, HeaderName, HeaderValue, Method};
use ipnet::{IpNet};
use lapin::{BasicProperties, Connection};
use r::api::{Api, ConsoleOptions};
use r::api::demo::{Demo};
use r::api::scopes::{Scopes};
use r::clock::{Clock};
use r::config::{StoreSettings};
use r::consume::{Broker, ReadyNotifier};
use r::consume::amqp::{AmqpUrl};
use r::consume::amqp::topology::{Report, Topology};
use r::consume::intake_health::{IntakeHealth};
use r::decide::attempt::{ConnectTimes, FailureReason, FinishedAttempt, Postponed, Shortage, SuccessRule};
use r::decide::audit::{AuditAction, AuditEntry};
use r::decide::batch::{BatchLabel, BatchLimits, BatchVerdict, SentBatch};
use r::decide::client_certificate::{ClientCertificate};
use r::decide::conditions::{Conditions, Pattern};
use r::decide::custom_signature::{CustomSignature, Encoding, Name};
use r::decide::endpoint_status::{EndpointStatus};
use r::decide::event::{Event, Header, PublishedMessage, Rejection};
use r::decide::event_types::{Description, EventTypes};
use r::decide::health::{LaneNumber};
use r::decide::health::outage::{Evidence, LastFailure, Trials};
use r::decide::ids::{ContactHash, EndpointId, EventId, EventType, LaneId, Partition, WorkspaceId};
use r::decide::json::{Document, JsonError, JsonWriter, Pointer};
use r::decide::memory_pressure::{EvictionCandidate};
use r::decide::memory_pressure::history::{HistoryKind};
use r::decide::memory_pressure::report::{EndpointMemory, Footprint, MemoryReport, NodeMemory};
use r::decide::notice::{Channel, DisableReason, DropReason, EnableReason, Notice, NoticeKind};
use r::decide::pace::{Pace, Rate};
use r::decide::policy::{GoneRule, IdConflicts, MenuPath, OnExhausted, Plans, Policy};
use r::decide::receiver_auth::{OAuth2Client, ReceiverAuth};
use r::decide::retry::{AfterFailure};
use r::decide::route::{Routing, RoutingTable};
use r::decide::search_text::{SearchText};
use r::decide::signing::{Secrets, SignedBy, SigningKey};
use r::decide::sources::{Sources};
use r::decide::subscription::{SkipReason};
use r::decide::success::{InvalidSuccessRule, Statuses};
use r::decide::trace::{Traceparent};
use r::deliver::{Waker};
use r::deliver::members::{Members};
use r::deliver::resolve::{Lookup};
use r::deliver::send::{EgressProxy};
use r::deliver::sign::{Diagnosis, KeyPair, Secret};
use r::message::{Message, Properties, Tag};
use r::notify::{NotificationChannel, SendFailure};
use r::notify::mail::{EmailWriter};
use r::notify::smtp::{SmtpRelay};
use r::observe::finding::{Finding};
use r::observe::health::{Roles};
use r::observe::log::{Log};
use r::observe::metrics::{Metrics};
use r::observe::operation::{StoreOperation};
use r::observe::telemetry::{IntakeStop, Sink, Telemetry, TelemetryEvent};
use r::observe::trace::{EventAttributes, Traces};
use r::publisher::{BrokerError, OutgoingMessage, Publisher};
use r::rejects::{RejectedMessages, Summary};
use r::sensitive::{Sensitive};
use r::store::{AdminStore, AppendStore, AuditStore, EphemeralStore, ErasureStore, LeaseStore, MaintenanceStore, MembershipStore, OutboxStore, QueryStore, ReplayStore, Store, StoreError};
use r::store::append::{Append, Appender, MemoryUsage, PermitReservation};
use r::store::audit::{AuditRow};
use r::store::condition_counts::{ConditionCounts, ConditionHour, EndpointCounts};
use r::store::damage::{Readable, StorePart};
use r::store::dropped_events::{DroppedEvents};
use r::store::ephemeral::{EphemeralKey};
use r::store::erasure::{ErasurePosition, ErasureStep};
use r::store::format::{MigrationStep};
use r::store::hand_over::{HandoverRequest, HandoverStep};
use r::store::history::{History, LogReach};
use r::store::lease::{Claim, ClaimRequest, Commit, CommitResult, Due, DueQuery, Follower, Lease, Token};
use r::store::maintenance::{Evicted, HistoryCut, MaintenanceStep, PartitionStats};
use r::store::notice_urls::{NoticeUrl, NoticeUrls};
use r::store::outbox::{LeasedNotice, NoticeResult};
use r::store::overview::{Overview};
use r::store::queue_place::{LocatedEvent};
use r::store::queued_event::{QueuedEvent};
use r::store::records::{Attempt, AttemptRow, Config, DroppedEvent, DroppedSpan, Endpoint, HourStats, PutResult, QuotaUse, ResendFrom, ResendResult, Switch, Switched, Unblock, Workspace};
use r::store::redis::{Durability, Encryption};
use r::store::replays::{Replay, ReplayFilter, ResendableEvent};
use r::store::restore::{RestoreRequest, RestoreStep};
use r::store::retrying_lane::{RetryingLane};
use r::store::search::{Found, Search};
use r::store::seek::{Seek};
use r::tls::{ServerTls};
use r::webhook::{PreparedEndpoints};
use r::webhook::access_tokens::{AccessTokens};
use r::webhook::batch::{Batch};
use r::webhook::client_certificate::{CertificateProblem};
use r::webhook::custom_headers::{CustomHeaders};
use r::webhook::guard::{Guard, ResolveError};
use r::webhook::headers::{HeaderInput};
use r::webhook::notice_post::{PostFailure};
use redis::{ConnectionInfo};
use rustls::{ClientConfig};
use rustls::sign::{CertifiedKey};
use serde::{Deserialize, Serialize};
use serde::de::{DeserializeOwned};
use serde_json::{Value};
use serde_path_to_error::{Path};
use std::borrow::{Cow};
use std::boxed::{Box};
use std::clone::{Clone};
use std::cmp::{Eq, Ord, Ordering, PartialEq, PartialOrd};
use std::collections::{BTreeMap, BTreeSet};
use std::convert::{From, Into, TryFrom};
use std::default::{Default};
use std::ffi::{OsStr};
use std::fmt::{Debug, Display};
use std::iter::{DoubleEndedIterator, IntoIterator, Iterator, Sum};
use std::marker::{Copy, Send, Sized, Sync, Unpin};
use std::net::{IpAddr, SocketAddr};
use std::ops::{Add, AddAssign, ControlFlow, Fn, FnMut, FnOnce, Range, RangeInclusive};
use std::option::{Option};
use std::process::{ExitCode};
use std::str::{FromStr};
use std::string::{String};
use std::sync::{Arc};
use std::time::{Duration};
use std::vec::{Vec};
use tokio::net::{TcpListener};
use tokio::sync::{Mutex};
use tokio::time::{Instant};
use tokio_util::sync::{CancellationToken};
use tracing_subscriber::util::{TryInitError};
use url::{Url};
use utoipa::{PartialSchema, ToSchema};
use utoipa::openapi::{OpenApi};

async fn library() {
{ use r::{};
}
{ use r::api::{AccentColor, Api, CODE_TTL, ConsoleOptions, Grant, INVALID_TOKENS_MAX, Spanish, StaffGrant, Theme};
call!(<AccentColor>::readable, (AccentColor) -> [String; 2]);
implements!(AccentColor: Clone + Eq + PartialEq + Debug + Copy + Send + Sync + FromStr<Err = String>);
fields!(Api { store: Arc<dyn Store>, sender: Arc<dyn r::webhook::Sender>, publisher: Arc<dyn Publisher>, rejected_messages: Arc<dyn RejectedMessages>, exchange: String, policy: Policy, event_types: EventTypes, event_bytes_max: usize, guard: Guard, admin_tokens: _, tokens: _, public_url: Option<Url>, console: Arc<ConsoleOptions>, demo: Option<Arc<dyn Demo>>, clock: Clock, telemetry: Telemetry }); let _: Api = literal!(Api { store sender publisher rejected_messages exchange policy event_types event_bytes_max guard admin_tokens tokens public_url console demo clock telemetry });
awaits!(<Api>::read_endpoints, (&Api, &[(WorkspaceId, EndpointId)]) -> std::result::Result<Vec<(WorkspaceId, Endpoint)>, _>);
call!(<Api>::caller, (&Api, &str) -> Option<_>);
call!(<Api>::now_ms, (&Api) -> u64);
call!(<Api>::new_config, (&Api, _) -> std::result::Result<Config, _>);
call!(<Api>::report_dropped, (&Api, &WorkspaceId, &EndpointId, DropReason, u64) -> ());
call!(<Api>::parse_patch, (&Api, &_) -> std::result::Result<_, _>);
call!(<Api>::require_format, (&Api, u64, &str, &str) -> std::result::Result<(), _>);
call!(<Api>::default_on_exhausted, (&Api) -> OnExhausted);
call!(<Api>::is_code_authentic, (&Api, &str) -> bool);
awaits!(<Api>::attempts, (&Api, &WorkspaceId, &EndpointId, &_, Option<u64>, usize) -> std::result::Result<Vec<Attempt>, _>);
awaits!(<Api>::record_sign_in, (&Api, &_) -> ());
awaits!(<Api>::audit_log, (&Api, Option<&WorkspaceId>, &_, Seek<u64>, usize) -> std::result::Result<Vec<AuditRow>, _>);
awaits!(<Api>::dropped, (&Api, &WorkspaceId, &EndpointId, &_, u64, usize) -> std::result::Result<Vec<ResendableEvent>, _>);
awaits!(<Api>::recover, (&Api, &WorkspaceId, &EndpointId, Range<u64>) -> std::result::Result<u64, _>);
awaits!(<Api>::resend_dropped, (&Api, &WorkspaceId, &EndpointId, &[EventId]) -> std::result::Result<u64, _>);
awaits!(<Api>::endpoints_at, (&Api, &WorkspaceId, &Seek<(u64, EndpointId)>, usize) -> std::result::Result<Vec<Endpoint>, _>);
awaits!(<Api>::endpoint, (&Api, &WorkspaceId, &EndpointId) -> std::result::Result<Endpoint, _>);
awaits!(<Api>::create_endpoint, (&Api, &WorkspaceId, &_, _) -> std::result::Result<(Endpoint, Option<_>), _>);
awaits!(<Api>::try_condition, (&Api, &WorkspaceId, Option<&EndpointId>, &EventType, Option<&Pattern>) -> std::result::Result<Vec<_>, _>);
awaits!(<Api>::rotate_secret, (&Api, &WorkspaceId, &EndpointId, &_, u16) -> std::result::Result<Endpoint, _>);
awaits!(<Api>::finish_secret_rotation, (&Api, &WorkspaceId, &EndpointId, &_) -> std::result::Result<Endpoint, _>);
awaits!(<Api>::enable_endpoint, (&Api, &WorkspaceId, &EndpointId, bool) -> std::result::Result<u64, _>);
awaits!(<Api>::enable_endpoint_with, (&Api, &WorkspaceId, &EndpointId, _) -> std::result::Result<_, _>);
awaits!(<Api>::enable_endpoint_after, (&Api, &WorkspaceId, &EndpointId, &EventId) -> std::result::Result<u64, _>);
awaits!(<Api>::restorable_events, (&Api, &WorkspaceId, &EndpointId) -> std::result::Result<u64, _>);
awaits!(<Api>::disable_endpoint, (&Api, &WorkspaceId, &EndpointId) -> std::result::Result<(), _>);
awaits!(<Api>::delete_endpoint, (&Api, &WorkspaceId, &EndpointId, &_) -> std::result::Result<u64, _>);
awaits!(<Api>::update_endpoint, (&Api, &WorkspaceId, &EndpointId, &_, _) -> std::result::Result<Endpoint, _>);
awaits!(<Api>::erase_contact, (&Api, &WorkspaceId, &str, Option<_>, usize) -> std::result::Result<_, _>);
awaits!(<Api>::require_event_types, (&Api, &WorkspaceId, Option<&EndpointId>, &[EventType]) -> std::result::Result<(), _>);
awaits!(<Api>::plan, (&Api, &WorkspaceId) -> std::result::Result<String, _>);
awaits!(<Api>::event, (&Api, &WorkspaceId, &EndpointId, &EventId) -> std::result::Result<Option<(Option<LocatedEvent>, Vec<Attempt>)>, _>);
awaits!(<Api>::resend_event, (&Api, &WorkspaceId, &EndpointId, EventId) -> std::result::Result<(), _>);
awaits!(<Api>::unblock, (&Api, &_, Unblock) -> std::result::Result<(), _>);
awaits!(<Api>::claim_id, (&Api, &WorkspaceId, &_, &str) -> std::result::Result<_, _>);
awaits!(<Api>::release_id, (&Api, &_) -> std::result::Result<(), _>);
awaits!(<Api>::notice_urls, (&Api, &WorkspaceId) -> std::result::Result<Vec<_>, _>);
awaits!(<Api>::set_notice_url, (&Api, &WorkspaceId, Channel, &str) -> std::result::Result<_, _>);
awaits!(<Api>::remove_notice_url, (&Api, &WorkspaceId, Channel) -> std::result::Result<(), _>);
awaits!(<Api>::send_test_notice, (&Api, &WorkspaceId, Channel) -> std::result::Result<std::result::Result<u16, PostFailure>, _>);
awaits!(<Api>::publish, (&Api, &_, &WorkspaceId, Bytes, Option<&str>, Option<EventId>, Option<&str>) -> std::result::Result<EventId, _>);
awaits!(<Api>::list_rejected, (&Api, usize, usize) -> std::result::Result<Vec<Summary>, _>);
awaits!(<Api>::replay, (&Api, Option<&str>) -> std::result::Result<_, _>);
awaits!(<Api>::start_replay, (&Api, &WorkspaceId, &EndpointId, &_, ReplayFilter) -> std::result::Result<Replay, _>);
awaits!(<Api>::cancel_replay, (&Api, &WorkspaceId, &EndpointId) -> std::result::Result<Replay, _>);
awaits!(<Api>::last_replay, (&Api, &WorkspaceId, &EndpointId) -> std::result::Result<Replay, _>);
awaits!(<Api>::count_resendable, (&Api, &WorkspaceId, &EndpointId, &ReplayFilter) -> std::result::Result<(u64, u64), _>);
awaits!(<Api>::send_test_event, (&Api, &WorkspaceId, &EndpointId, &str, Option<_>) -> std::result::Result<(QueuedEvent, Attempt), _>);
awaits!(<Api>::create_code, (&Api, &Grant) -> std::result::Result<Option<String>, _>);
awaits!(<Api>::redeem_code, (&Api, &str) -> std::result::Result<Option<_>, _>);
awaits!(<Api>::take_page_of_code, (&Api, &str, &WorkspaceId) -> std::result::Result<Option<_>, _>);
awaits!(<Api>::peek_code, (&Api, &str) -> std::result::Result<Option<_>, _>);
awaits!(<Api>::condition_counts, (&Api, &WorkspaceId, &EndpointId) -> std::result::Result<ConditionCounts, _>);
awaits!(<Api>::hours, (&Api, &WorkspaceId, &EndpointId) -> std::result::Result<Vec<HourStats>, _>);
awaits!(<Api>::is_revoked, (&Api, &Grant) -> std::result::Result<bool, _>);
awaits!(<Api>::refresh_token_generation, (&Api, &WorkspaceId) -> ());
awaits!(<Api>::revoke_tokens, (&Api, &WorkspaceId) -> std::result::Result<(), _>);
awaits!(<Api>::diagnose_signatures, (&Api, &WorkspaceId, &EndpointId, HeaderMap, Bytes, u64) -> std::result::Result<Diagnosis, _>);
awaits!(<Api>::existing_workspace, (&Api, &WorkspaceId) -> std::result::Result<Workspace, _>);
awaits!(<Api>::set_workspace_rate, (&Api, &WorkspaceId, Option<Rate>) -> std::result::Result<(), _>);
awaits!(<Api>::require_plan, (&Api, &WorkspaceId) -> std::result::Result<(), _>);
implements!(Api: Clone + Send + Sync);
let _: Duration = CODE_TTL;
fields!(ConsoleOptions { embed_origins: Vec<String>, name: String, logo_url: Option<Url>, accent: Option<AccentColor>, theme: Theme, spanish: Spanish, back_url: Option<Url>, sign_in_url: Option<Url>, vocabulary: _, shows_plans: bool, menu_path: MenuPath, egress_addresses: Vec<String> }); let _: ConsoleOptions = literal!(ConsoleOptions { embed_origins name logo_url accent theme spanish back_url sign_in_url vocabulary shows_plans menu_path egress_addresses });
implements!(ConsoleOptions: Clone + Default + Debug + Send + Sync);
fields!(Grant { workspace: WorkspaceId, scopes: Scopes, name: String, until_s: u64, generation: u64 }); let _: Grant = literal!(Grant { workspace scopes name until_s generation });
call!(<Grant>::to_bytes, (&Grant) -> Vec<u8>);
call!(<Grant>::from_bytes, (&[u8]) -> Option<Grant>);
implements!(Grant: Clone + Eq + PartialEq + Debug + Send + Sync);
let _: u32 = INVALID_TOKENS_MAX;
exhaustive!(Spanish, Spanish: Spain LatinAmerica); units!(Spanish: Spain LatinAmerica);
implements!(Spanish: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
fields!(StaffGrant { name: String, scopes: Scopes, until_s: u64 });
implements!(StaffGrant: Clone + Eq + PartialEq + Debug + Send + Sync);
exhaustive!(Theme, Theme: Auto Light Dark); units!(Theme: Auto Light Dark);
call!(<Theme>::attribute, (Theme) -> Option<&'static str>);
implements!(Theme: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
}
{ use r::api::demo::{CaughtEmail, Demo, Receiver};
fields!(CaughtEmail { at_ms: u64, to: Vec<String>, id: String, subject: String, text: String }); let _: CaughtEmail = literal!(CaughtEmail { at_ms to id subject text });
implements!(CaughtEmail: Clone + Debug + Send + Sync);
implements!(dyn Demo: Send + Sync);
call!(Demo::token, (&dyn Demo) -> &str);
call!(Demo::workspace, (&dyn Demo) -> &WorkspaceId);
call!(Demo::receivers, (&dyn Demo) -> Vec<Receiver>);
call!(Demo::behaviours, (&dyn Demo) -> Vec<&'static str>);
call!(Demo::set_behaviour, (&dyn Demo, &str, &str) -> bool);
call!(Demo::caught_emails, (&dyn Demo) -> Vec<CaughtEmail>);
fields!(Receiver { name: &'static str, endpoint: EndpointId, behaviour: &'static str }); let _: Receiver = literal!(Receiver { name endpoint behaviour });
implements!(Receiver: Clone + Debug + Send + Sync);
}
{ use r::api::openapi::{DOCUMENT, Installation, document, document_of, pages};
let _: &str = DOCUMENT;
fields!(Installation<'_> { event_types: &EventTypes, allow_http: bool }); let _: Installation<'_> = literal!(Installation { event_types allow_http });
implements!(Installation<'_>: Send + Sync);
call!(document, (&EventTypes) -> OpenApi);
call!(document_of, (&Installation<'_>) -> OpenApi);
{ async fn f<S>() where S: Clone + Send + Sync + 'static { call!(pages, (&Installation<'_>, axum::Router<S>) -> axum::Router<S>); } }
}
{ use r::api::operations::{Access, OPERATIONS, Operation};
exhaustive!(Access, Access: Everyone With Admin Staff); call!(Access::With, (Scopes) -> Access); units!(Access: Everyone Admin Staff);
implements!(Access: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
let _: &[Operation] = OPERATIONS;
fields!(Operation { method: &'static str, path: &'static str, access: Access, action: Option<AuditAction> }); let _: Operation = literal!(Operation { method path access action });
call!(<Operation>::find, (&Method, &str) -> Option<&'static Operation>);
call!(<Operation>::check, (&Operation, &_) -> std::result::Result<(), _>);
implements!(Operation: Clone + Debug + Copy + Send + Sync);
}
{ use r::api::scopes::{Scopes};
let _: Scopes = <Scopes>::ENDPOINTS_READ;
let _: Scopes = <Scopes>::ENDPOINTS_WRITE;
let _: Scopes = <Scopes>::PAYLOADS_READ;
let _: Scopes = <Scopes>::EVENTS_PUBLISH;
let _: Scopes = <Scopes>::READ_ONLY;
let _: Scopes = <Scopes>::ALL;
call!(<Scopes>::and, (Scopes, Scopes) -> Scopes);
call!(<Scopes>::include, (Scopes, Scopes) -> bool);
opaque!(<Scopes>::names, (Scopes) -> dyn Iterator<Item = &'static str>);
call!(<Scopes>::parse, (&[String]) -> std::result::Result<Scopes, _>);
implements!(Scopes: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
}
{ use r::api::serve::{CHUNK_BYTES_MAX, CONNECTIONS_MAX, ClientAddress, ForwardedHttps, HEAD_BYTES_MAX, HEAD_TIME_MAX, ListenError, OPS_CONNECTIONS_MAX, Options, STALLED_TIME_MAX, TrustedProxies, client_prefix, listen, serve, with_guard};
let _: usize = CHUNK_BYTES_MAX;
let _: usize = CONNECTIONS_MAX;
fields!(ClientAddress { 0: IpAddr }); let _: ClientAddress = literal!(ClientAddress { 0 });
implements!(ClientAddress: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
let _ = ForwardedHttps;
implements!(ForwardedHttps: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
let _: usize = HEAD_BYTES_MAX;
let _: Duration = HEAD_TIME_MAX;
implements!(ListenError: std::error::Error + Debug + Display + Send + Sync);
let _: usize = OPS_CONNECTIONS_MAX;
fields!(Options { connections_max: usize, proxies: TrustedProxies }); let _: Options = literal!(Options { connections_max proxies });
implements!(Options: Clone + Default + Debug + Send + Sync);
let _: Duration = STALLED_TIME_MAX;
call!(<TrustedProxies>::new, (Vec<IpNet>) -> TrustedProxies);
call!(<TrustedProxies>::contains, (&TrustedProxies, IpAddr) -> bool);
call!(<TrustedProxies>::client, (&TrustedProxies, IpAddr, &HeaderMap) -> ClientAddress);
call!(<TrustedProxies>::forwarded_https, (&TrustedProxies, IpAddr, &HeaderMap) -> Option<ForwardedHttps>);
implements!(TrustedProxies: Clone + Default + Debug + Send + Sync);
call!(client_prefix, (IpAddr) -> IpAddr);
awaits!(listen, (SocketAddr) -> std::result::Result<TcpListener, ListenError>);
awaits!(serve, (TcpListener, axum::Router, Options, CancellationToken, Duration) -> ());
{ async fn f<G>() where G: Send + Unpin + 'static { call!(with_guard, (Body, G) -> Body); } }
}
{ use r::api::verify::{ReceivedRequest, SignatureCheck, SignatureVerdict, signature_headers, signature_headers_with, verify};
implements!(ReceivedRequest: Deserialize<'static> + Send + Sync + PartialSchema + ToSchema);
implements!(SignatureCheck: Serialize + From<&'static Diagnosis> + Send + Sync + ToSchema);
implements!(SignatureVerdict: Serialize + From<&'static std::result::Result<Vec<usize>, r::deliver::sign::Mistake>> + Send + Sync + ToSchema);
{ async fn f<'a, I1: IntoIterator<Item = (&'a str, &'a str)>>() { call!(signature_headers, (I1) -> HeaderMap); } }
{ async fn f<'a, I1: IntoIterator<Item = (&'a str, &'a str)>>() { call!(signature_headers_with, (Option<&CustomSignature>, I1) -> HeaderMap); } }
awaits!(verify, (State<Arc<Api>>, _, _) -> std::result::Result<Json<SignatureCheck>, _>);
}
{ use r::app::{Components, Options, run};
fields!(Components { store: Arc<dyn Store>, broker: Arc<dyn Broker>, publisher: Arc<dyn Publisher>, mail: Option<Arc<dyn NotificationChannel>>, notice_urls: Vec<(Channel, Arc<dyn NotificationChannel>)>, sender: Arc<dyn r::webhook::Sender>, clock: Clock, telemetry: Telemetry }); let _: Components = literal!(Components { store broker publisher mail notice_urls sender clock telemetry });
implements!(Components: Clone + Send + Sync);
fields!(Options { router: bool, deliverer: bool, notifier: bool, name: String, partitions: u16, policy: Arc<Policy>, event_types: Arc<EventTypes>, prefetch: u16, whole_lanes_max: usize, event_bytes_max: usize, inflight_max: usize, slow_max: usize, grace: Duration, seed: [u8; 32] }); let _: Options = literal!(Options { router deliverer notifier name partitions policy event_types prefetch whole_lanes_max event_bytes_max inflight_max slow_max grace seed });
implements!(Options: Clone + Debug + Send + Sync);
awaits!(run, (Options, Components, CancellationToken) -> ());
}
{ use r::cli::{exit_code, main};
call!(exit_code, (anyhow::Result<()>) -> ExitCode);
call!(main, () -> ExitCode);
}
{ use r::cli::publish::{Options, run};
implements!(Options: Args + FromArgMatches + Clone + Send + Sync);
call!(run, (Options) -> anyhow::Result<()>);
}
{ use r::cli::serve::{Options, run, store_options};
implements!(Options: Args + FromArgMatches + Clone + Send + Sync);
call!(run, (Options) -> anyhow::Result<()>);
call!(store_options, (&StoreSettings, &Policy) -> r::store::redis::Options);
}
{ use r::cli::topology::{Options, run};
implements!(Options: Args + FromArgMatches + Clone + Send + Sync);
call!(run, (Options) -> anyhow::Result<()>);
}
{ use r::clock::{Clock, HOUR_MS, TimeSource, TimeUnit, in_whole_unit, micros, millis, processor_time, rfc3339};
call!(<Clock>::system, () -> Clock);
{ async fn f<I1: TimeSource + 'static>() { call!(<Clock>::new, (I1) -> Clock); } }
call!(<Clock>::monotonic, (&Clock) -> Duration);
call!(<Clock>::unix, (&Clock) -> Duration);
call!(<Clock>::unix_ms, (&Clock) -> u64);
implements!(Clock: Clone + Debug + Send + Sync);
let _: u64 = HOUR_MS;
implements!(dyn TimeSource: Send + Sync);
call!(TimeSource::monotonic, (&dyn TimeSource) -> Duration);
call!(TimeSource::unix, (&dyn TimeSource) -> Duration);
exhaustive!(TimeUnit, TimeUnit: Millisecond Second Minute Hour); units!(TimeUnit: Millisecond Second Minute Hour);
implements!(TimeUnit: Clone + Eq + Ord + PartialEq + PartialOrd + Debug + Copy + Send + Sync);
call!(in_whole_unit, (Duration, TimeUnit) -> (u64, TimeUnit));
call!(micros, (Duration) -> u64);
call!(millis, (Duration) -> u64);
call!(processor_time, () -> Duration);
call!(rfc3339, (u64) -> String);
}
{ use r::command::{Colour, EXIT_USAGE, Style, UsageError, exit_code, main, stop_on_signals, stop_on_signals_with};
exhaustive!(Colour, Colour: Bold Dim Red Green); units!(Colour: Bold Dim Red Green);
implements!(Colour: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
let _: u8 = EXIT_USAGE;
exhaustive!(Style, Style: Terminal Plain); units!(Style: Terminal Plain);
call!(<Style>::of_stdout, () -> Style);
call!(<Style>::paint, (Style, Colour, &str) -> String);
call!(<Style>::time_of_day, (Style, &str) -> String);
implements!(Style: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
fields!(UsageError { option: &'static str, problem: String }); let _: UsageError = literal!(UsageError { option problem });
implements!(UsageError: std::error::Error + Debug + Display + Send + Sync);
{ async fn f<I1: FnOnce(&anyhow::Error) -> bool>() { call!(exit_code, (anyhow::Result<()>, I1) -> ExitCode); } }
call!(stop_on_signals, () -> anyhow::Result<CancellationToken>);
{ async fn f<I1: FnOnce(&'static str) + Send + 'static>() { call!(stop_on_signals_with, (I1) -> anyhow::Result<CancellationToken>); } }
}
{ use r::config::{Amqp, AmqpOptions, CatalogueOptions, ConfigError, Egress, EventRuleOptions, EventRules, Mail, RawOptions, ServeOptions, Settings, SourcesOptions, StoreOptions, StoreSettings};
fields!(Amqp { url: AmqpUrl, topology: Topology }); let _: Amqp = literal!(Amqp { url topology });
implements!(Amqp: Clone + Debug + Send + Sync);
let _: AmqpOptions = any::<RawOptions<_>>();
let _: CatalogueOptions = any::<RawOptions<_>>();
fields!(ConfigError { option: String, problem: String }); let _: ConfigError = literal!(ConfigError { option problem });
{ async fn f<I1: Display>() { call!(<ConfigError>::new, (&str, I1) -> ConfigError); } }
{ async fn f<I1: Display>() { call!(<ConfigError>::reported, (&str, I1) -> ConfigError); } }
call!(<ConfigError>::flag, (&ConfigError) -> Option<&str>);
implements!(ConfigError: Clone + Eq + PartialEq + From<clap::Error> + std::error::Error + Debug + Display + Send + Sync);
fields!(Egress { guard: Guard, name_servers: Vec<SocketAddr>, extra_roots: Option<Vec<u8>>, proxy: Option<EgressProxy> }); let _: Egress = literal!(Egress { guard name_servers extra_roots proxy });
implements!(Egress: Clone + Debug + Send + Sync);
call!(<EventRuleOptions>::check, (&EventRuleOptions) -> std::result::Result<EventRules, ConfigError>);
implements!(EventRuleOptions: Args + FromArgMatches + Clone + Send + Sync);
fields!(EventRules { types: EventTypes, event_bytes_max: usize }); let _: EventRules = literal!(EventRules { types event_bytes_max });
implements!(EventRules: Clone + Debug + Send + Sync);
fields!(Mail { relay: SmtpRelay, from: r::notify::smtp::Sender }); let _: Mail = literal!(Mail { relay from });
implements!(Mail: Clone + Debug + Send + Sync);
{ async fn f<'a, T, I1: IntoIterator<Item = (&'a str, &'a str)>>() where T: Args { call!(<RawOptions<T>>::from_pairs, (I1) -> RawOptions<T>); } }
{ async fn f<'a, T, I1: IntoIterator<Item = (&'a str, &'a str)>>() where T: Args { call!(<RawOptions<T>>::with, (RawOptions<T>, I1) -> RawOptions<T>); } }
{ async fn f<T>() where T: Args { call!(<RawOptions<T>>::without, (RawOptions<T>, &str) -> RawOptions<T>); } }
{ async fn f<T>() where T: Args { call!(<RawOptions<T>>::is_set, (&RawOptions<T>, &str) -> bool); } }
{ async fn f<T>() where T: Args { opaque!(<RawOptions<T>>::environment, (&RawOptions<T>) -> dyn Iterator<Item = (String, &OsStr)>); } }
call!(<ServeOptions>::check, (&ServeOptions) -> std::result::Result<Settings, ConfigError>);
call!(<ServeOptions>::warnings, (&ServeOptions) -> Vec<ConfigError>);
call!(<ServeOptions>::check_store, (&ServeOptions, &str) -> std::result::Result<StoreSettings, ConfigError>);
call!(<AmqpOptions>::check, (&AmqpOptions, &str) -> std::result::Result<Amqp, ConfigError>);
call!(<SourcesOptions>::check, (&SourcesOptions, &Topology) -> std::result::Result<Sources, ConfigError>);
call!(<StoreOptions>::check, (&StoreOptions, &str) -> std::result::Result<StoreSettings, ConfigError>);
call!(<CatalogueOptions>::check, (&CatalogueOptions) -> std::result::Result<EventTypes, ConfigError>);
{ async fn f<T>() where T: Send { implements!(RawOptions<T>: Send); } }
{ async fn f<T>() where T: Sync { implements!(RawOptions<T>: Sync); } }
{ async fn f<T>() where T: Clone { implements!(RawOptions<T>: Clone); } }
{ async fn f<T>() where T: Args { implements!(RawOptions<T>: FromArgMatches); } }
{ async fn f<T>() where T: Args { implements!(RawOptions<T>: Args); } }
let _: ServeOptions = any::<RawOptions<_>>();
fields!(Settings { roles: Roles, amqp: Amqp, sources: Sources, declare: bool, prefetch: u16, store: StoreSettings, http_addr: SocketAddr, ops_addr: SocketAddr, trusted_proxies: Vec<IpNet>, admin_tokens: Vec<Sensitive>, token_keys: Vec<Sensitive>, policy: Policy, event_types: EventTypes, event_bytes_max: usize, inflight_max: usize, slow_max: usize, egress: Egress, mail: Option<Mail>, public_url: Option<Url>, console: ConsoleOptions, shutdown_grace: Duration, log: Log, tracing: Option<_> });
implements!(Settings: Clone + Debug + Send + Sync);
let _: SourcesOptions = any::<RawOptions<_>>();
let _: StoreOptions = any::<RawOptions<_>>();
fields!(StoreSettings { urls: Vec<Sensitive>, prefix: String, partitions: u16, durability: Durability, encryption: Encryption, access: r::store::redis::Access }); let _: StoreSettings = literal!(StoreSettings { urls prefix partitions durability encryption access });
call!(<StoreSettings>::address, (&StoreSettings) -> String);
implements!(StoreSettings: Clone + Debug + Send + Sync);
}
{ use r::consume::{Broker, QueueDepth, ReadyNotifier, RejectedQueue, Subscription, TopologyStatus};
implements!(dyn Broker: Send + Sync);
call!(Broker::queues, (&dyn Broker) -> usize);
call!(Broker::sources, (&dyn Broker) -> &Sources);
awaits!(Broker::subscribe, (&dyn Broker, usize, u16) -> std::result::Result<Box<dyn Subscription>, BrokerError>);
awaits!(Broker::reject, (&dyn Broker, Vec<OutgoingMessage>) -> std::result::Result<(), BrokerError>);
awaits!(Broker::queue_depth, (&dyn Broker, usize) -> std::result::Result<Option<QueueDepth>, BrokerError>);
awaits!(Broker::rejected_queue, (&dyn Broker) -> std::result::Result<Option<RejectedQueue>, BrokerError>);
awaits!(Broker::check_topology, (&dyn Broker) -> std::result::Result<Option<TopologyStatus>, BrokerError>);
fields!(QueueDepth { name: String, ready: u64 }); let _: QueueDepth = literal!(QueueDepth { name ready });
implements!(QueueDepth: Clone + Eq + PartialEq + Debug + Send + Sync);
implements!(dyn ReadyNotifier: Send + Sync);
call!(ReadyNotifier::notify_ready, (&dyn ReadyNotifier, Vec<LaneId>) -> ());
call!(ReadyNotifier::may_reserve, (&dyn ReadyNotifier, Partition) -> bool);
call!(ReadyNotifier::reserve, (&dyn ReadyNotifier, &[Append]) -> Option<Box<dyn PermitReservation>>);
fields!(RejectedQueue { messages: u64, newly_expired: u64 }); let _: RejectedQueue = literal!(RejectedQueue { messages newly_expired });
implements!(RejectedQueue: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
implements!(dyn Subscription: Send);
awaits!(Subscription::next, (&mut dyn Subscription, usize) -> std::result::Result<Vec<Message>, BrokerError>);
awaits!(Subscription::closed, (&mut dyn Subscription) -> BrokerError);
awaits!(Subscription::ack, (&mut dyn Subscription, Tag) -> std::result::Result<(), BrokerError>);
awaits!(Subscription::ack_each, (&mut dyn Subscription, &[Tag]) -> std::result::Result<(), BrokerError>);
awaits!(Subscription::dead_letter, (&mut dyn Subscription, &[Tag]) -> std::result::Result<(), BrokerError>);
awaits!(Subscription::close, (Box<dyn Subscription>) -> ());
fields!(TopologyStatus { restored: Vec<String>, missing: Option<String> }); let _: TopologyStatus = literal!(TopologyStatus { restored missing });
implements!(TopologyStatus: Clone + Eq + PartialEq + Default + Debug + Send + Sync);
}
{ use r::consume::amqp::{AmqpBroker, AmqpPublisher, AmqpRejectedMessages, AmqpUrl, SourceStatus, connect, inspect, inspect_policies, inspect_source_keys, inspect_sources, prepare, prepare_sources, remove, to_amqp};
call!(<AmqpBroker>::new, (&AmqpUrl, Topology, bool, Arc<AmqpPublisher>) -> AmqpBroker);
call!(<AmqpBroker>::with_sources, (&AmqpUrl, Topology, Sources, bool, Arc<AmqpPublisher>) -> AmqpBroker);
awaits!(<AmqpBroker>::close, (&AmqpBroker) -> ());
implements!(AmqpBroker: Broker + Send + Sync);
call!(<AmqpPublisher>::new, (&AmqpUrl) -> AmqpPublisher);
call!(<AmqpPublisher>::declaring_outcomes, (AmqpPublisher, bool) -> AmqpPublisher);
awaits!(<AmqpPublisher>::close, (&AmqpPublisher) -> ());
implements!(AmqpPublisher: Publisher + Send + Sync);
call!(<AmqpRejectedMessages>::new, (&AmqpUrl, Arc<dyn Publisher>) -> AmqpRejectedMessages);
call!(<AmqpRejectedMessages>::with_sources, (AmqpRejectedMessages, Sources) -> AmqpRejectedMessages);
awaits!(<AmqpRejectedMessages>::close, (&AmqpRejectedMessages) -> ());
implements!(AmqpRejectedMessages: RejectedMessages + Send + Sync);
call!(<AmqpUrl>::reveal, (&AmqpUrl) -> &str);
call!(<AmqpUrl>::is_encrypted, (&AmqpUrl) -> bool);
call!(<AmqpUrl>::with_tls, (AmqpUrl, ServerTls) -> AmqpUrl);
call!(<AmqpUrl>::with_client_name, (AmqpUrl, &str) -> AmqpUrl);
implements!(AmqpUrl: Clone + Eq + PartialEq + Debug + Display + Send + Sync + FromStr<Err = String>);
fields!(SourceStatus { exchange: String, problem: Option<String> });
implements!(SourceStatus: Clone + Eq + PartialEq + Debug + Send + Sync);
awaits!(connect, (&AmqpUrl, &str) -> lapin::Result<Connection>);
awaits!(inspect, (&AmqpUrl, &Topology, Roles, bool) -> Vec<Finding>);
awaits!(inspect_policies, (&AmqpUrl, &Topology, Option<&Url>) -> Vec<Finding>);
awaits!(inspect_source_keys, (&AmqpUrl, &Sources, Option<&Url>) -> Vec<Finding>);
awaits!(inspect_sources, (&AmqpUrl, &Topology, &Sources, bool) -> Vec<Finding>);
awaits!(prepare, (&AmqpUrl, &Topology, bool) -> std::result::Result<Report, BrokerError>);
awaits!(prepare_sources, (&AmqpUrl, &Topology, &Sources, bool) -> std::result::Result<Vec<SourceStatus>, BrokerError>);
awaits!(remove, (&AmqpUrl, &Topology) -> std::result::Result<(), BrokerError>);
call!(to_amqp, (&Properties) -> std::result::Result<BasicProperties, BrokerError>);
}
{ use r::consume::amqp::topology::{Report, Topology};
implements!(Report: Clone + Eq + PartialEq + Debug + Display + Send + Sync);
fields!(Topology { exchange: String, queues: u16 }); let _: Topology = literal!(Topology { exchange queues });
call!(<Topology>::queue, (&Topology, usize) -> String);
awaits!(<Topology>::prepare, (&Topology, &Connection, bool) -> std::result::Result<Report, BrokerError>);
awaits!(<Topology>::delete, (&Topology, &Connection) -> std::result::Result<(), BrokerError>);
call!(<Topology>::has_exchange, (&Topology, &str) -> bool);
implements!(Topology: Clone + Eq + PartialEq + Debug + Send + Sync);
}
{ use r::consume::intake_health::{IntakeHealth};
call!(<IntakeHealth>::new, (usize, Telemetry) -> IntakeHealth);
implements!(IntakeHealth: Send + Sync);
}
{ use r::consume::local::{LocalBroker};
{ async fn f<I1: Into<String>>() { call!(<LocalBroker>::new, (I1) -> LocalBroker); } }
call!(<LocalBroker>::rejected, (&LocalBroker) -> Vec<OutgoingMessage>);
call!(<LocalBroker>::outcomes, (&LocalBroker) -> Vec<OutgoingMessage>);
call!(<LocalBroker>::depth, (&LocalBroker) -> (usize, usize));
implements!(LocalBroker: Broker + Publisher + RejectedMessages + Clone + Send + Sync);
}
{ use r::consume::queue_monitor::{run};
awaits!(run, (Arc<dyn Broker>, Arc<IntakeHealth>, Telemetry, CancellationToken) -> ());
}
{ use r::consume::router::{Options, Router, STORE_WAIT_MAX, WHOLE_LANES_MAX};
fields!(Options { queue: usize, prefetch: u16, event_bytes_max: usize, partitions: u16, types: Arc<EventTypes>, plans: Plans, store_wait_max: Duration, whole_lanes_max: usize, seed: u64 }); let _: Options = literal!(Options { queue prefetch event_bytes_max partitions types plans store_wait_max whole_lanes_max seed });
implements!(Options: Clone + Debug + Send + Sync);
call!(<Router>::new, (Arc<dyn Broker>, Arc<dyn AppendStore>, Arc<dyn ReadyNotifier>, Telemetry, Options) -> Router);
call!(<Router>::with_id_conflicts, (Router, IdConflicts) -> Router);
call!(<Router>::with_intake_health, (Router, Arc<IntakeHealth>) -> Router);
awaits!(<Router>::run, (Router, CancellationToken) -> ());
implements!(Router: Send + Sync);
let _: Duration = STORE_WAIT_MAX;
let _: usize = WHOLE_LANES_MAX;
}
{ use r::decide::{};
}
{ use r::decide::attempt::{AttemptResult, ConnectTimes, FailureReason, FinishedAttempt, Outcome, Postponed, Shortage, SuccessRule, Transport};
exhaustive!(AttemptResult, AttemptResult: Response Failed); variant!(AttemptResult::Response { status: u16, excerpt: String }); let _: AttemptResult = literal!(AttemptResult::Response { status excerpt }); variant!(AttemptResult::Failed { reason: FailureReason, detail: String }); let _: AttemptResult = literal!(AttemptResult::Failed { reason detail });
call!(<AttemptResult>::outcome, (&AttemptResult, SuccessRule) -> Outcome);
implements!(AttemptResult: Clone + Eq + PartialEq + Debug + Send + Sync);
fields!(ConnectTimes { dns_ms: Option<u64>, tcp_ms: Option<u64>, tls_ms: Option<u64> }); let _: ConnectTimes = literal!(ConnectTimes { dns_ms tcp_ms tls_ms });
call!(<ConnectTimes>::is_empty, (&ConnectTimes) -> bool);
call!(<ConnectTimes>::total_ms, (&ConnectTimes) -> u64);
implements!(ConnectTimes: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
exhaustive!(FailureReason, FailureReason: Timeout Dns Connect Tls Protocol Status Blocked Auth); units!(FailureReason: Timeout Dns Connect Tls Protocol Status Blocked Auth);
call!(<FailureReason>::as_str, (FailureReason) -> &'static str);
let _: &[FailureReason] = &<FailureReason>::ALL;
implements!(FailureReason: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Debug + Display + std::hash::Hash + Copy + Send + Sync);
fields!(FinishedAttempt { result: AttemptResult, transport: Transport, duration: Duration, response_headers: String, retry_after: Option<Duration>, challenge: Option<String>, challenge_response: Option<String> }); let _: FinishedAttempt = literal!(FinishedAttempt { result transport duration response_headers retry_after challenge challenge_response });
call!(<FinishedAttempt>::new, (AttemptResult, Duration) -> FinishedAttempt);
call!(<FinishedAttempt>::status, (&FinishedAttempt) -> Option<u16>);
call!(<FinishedAttempt>::excerpt, (&FinishedAttempt) -> &str);
call!(<FinishedAttempt>::detail, (&FinishedAttempt) -> String);
implements!(FinishedAttempt: Clone + Eq + PartialEq + Debug + Send + Sync);
exhaustive!(Outcome, Outcome: Delivered Failed Skipped); call!(Outcome::Failed, (FailureReason) -> Outcome); call!(Outcome::Skipped, (SkipReason) -> Outcome); units!(Outcome: Delivered);
call!(<Outcome>::as_str, (Outcome) -> &'static str);
call!(<Outcome>::reason, (Outcome) -> Option<&'static str>);
call!(<Outcome>::parse, (&str, Option<&str>) -> Option<Outcome>);
call!(<Outcome>::is_skip, (Outcome) -> bool);
implements!(Outcome: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Debug + std::hash::Hash + Copy + Send + Sync);
fields!(Postponed { 0: Shortage }); let _: Postponed = literal!(Postponed { 0 });
implements!(Postponed: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
exhaustive!(Shortage, Shortage: Lookups Descriptors Ports Memory Proxy NameServers Connect Tls); units!(Shortage: Lookups Descriptors Ports Memory Proxy NameServers Connect Tls);
call!(<Shortage>::as_str, (Shortage) -> &'static str);
let _: &[Shortage] = &<Shortage>::ALL;
call!(<Shortage>::is_outage, (Shortage) -> bool);
implements!(Shortage: Clone + Eq + PartialEq + Debug + std::hash::Hash + Copy + Send + Sync);
exhaustive!(SuccessRule, SuccessRule: Exactly200 Any2xx Listed); call!(SuccessRule::Listed, (Statuses) -> SuccessRule); units!(SuccessRule: Exactly200 Any2xx);
call!(<SuccessRule>::accepts, (SuccessRule, u16) -> bool);
call!(<SuccessRule>::in_words, (SuccessRule, &str, &str) -> String);
implements!(SuccessRule: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Debug + Display + Copy + Send + Sync + FromStr<Err = InvalidSuccessRule>);
fields!(Transport { reconnected: bool, notes: Vec<String>, connect_times: ConnectTimes });
implements!(Transport: Clone + Eq + PartialEq + Default + Debug + Send + Sync);
}
{ use r::decide::audit::{Actor, ActorKind, AuditAction, AuditEntry};
fields!(Actor { kind: ActorKind, token: Option<String>, console: bool }); let _: Actor = literal!(Actor { kind token console });
implements!(Actor: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Debug + Send + Sync);
exhaustive!(ActorKind, ActorKind: Admin Workspace Quota Gone Recovery Exhausted Staff); units!(ActorKind: Admin Workspace Quota Gone Recovery Exhausted Staff);
call!(<ActorKind>::as_str, (ActorKind) -> &'static str);
let _: &[ActorKind] = <ActorKind>::ALL;
call!(<ActorKind>::parse, (&str) -> Option<ActorKind>);
implements!(ActorKind: Deserialize<'static> + Serialize + Clone + Eq + Ord + PartialEq + PartialOrd + Debug + std::hash::Hash + Copy + Send + Sync);
exhaustive!(AuditAction, AuditAction: SignedIn WorkspaceChanged WorkspaceDeleted TokenCreated TokensRevoked EndpointCreated EndpointChanged EndpointEnabled EndpointDisabled EndpointDeleted SecretRotated SecretRotationFinished SecretRevealed TestSent PayloadRead EventsResent EventRetried EventSkipped ReplayStarted ReplayCancelled ContactErased RejectedReplayed StaffTokenRevoked); units!(AuditAction: SignedIn WorkspaceChanged WorkspaceDeleted TokenCreated TokensRevoked EndpointCreated EndpointChanged EndpointEnabled EndpointDisabled EndpointDeleted SecretRotated SecretRotationFinished SecretRevealed TestSent PayloadRead EventsResent EventRetried EventSkipped ReplayStarted ReplayCancelled ContactErased RejectedReplayed StaffTokenRevoked);
call!(<AuditAction>::as_str, (AuditAction) -> &'static str);
let _: &[AuditAction] = <AuditAction>::ALL;
call!(<AuditAction>::parse, (&str) -> Option<AuditAction>);
implements!(AuditAction: Deserialize<'static> + Serialize + Clone + Eq + Ord + PartialEq + PartialOrd + Debug + std::hash::Hash + Copy + Send + Sync);
fields!(AuditEntry { id: String, actor: Actor, action: AuditAction, endpoint: Option<EndpointId>, event: Option<EventId>, fields: Vec<String>, token: Option<String> }); let _: AuditEntry = literal!(AuditEntry { id actor action endpoint event fields token });
call!(<AuditEntry>::automatic, (ActorKind, AuditAction, &EndpointId, u64) -> AuditEntry);
implements!(AuditEntry: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Debug + Send + Sync);
}
{ use r::decide::batch::{BATCH_BYTES_MAX, BATCH_EVENTS_MAX, BATCH_ID_PREFIX, BatchId, BatchLabel, BatchLimits, BatchSize, BatchVerdict, CEILING_MS, SPLITS_MAX, SentBatch};
let _: u32 = BATCH_BYTES_MAX;
let _: u16 = BATCH_EVENTS_MAX;
let _: &str = BATCH_ID_PREFIX;
fields!(BatchId { 0: u64 }); let _: BatchId = literal!(BatchId { 0 });
{ async fn f<'a, I1: IntoIterator<Item = (u64, &'a EventId)>>() { call!(<BatchId>::of, (I1) -> BatchId); } }
call!(<BatchId>::parse, (&str) -> Option<BatchId>);
implements!(BatchId: Clone + Eq + PartialEq + Debug + Display + std::hash::Hash + Copy + Send + Sync);
fields!(BatchLabel { id: BatchId, events: u16 }); let _: BatchLabel = literal!(BatchLabel { id events });
implements!(BatchLabel: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
fields!(BatchLimits { max_events: u16, max_bytes: u32 }); let _: BatchLimits = literal!(BatchLimits { max_events max_bytes });
implements!(BatchLimits: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
call!(<BatchSize>::restrict, (BatchSize, BatchLimits, u64) -> BatchLimits);
call!(<BatchSize>::record, (&mut BatchSize, SentBatch, u64) -> ());
implements!(BatchSize: Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
exhaustive!(BatchVerdict, BatchVerdict: Accepted BadContent TooLarge Unrelated Unanswered); units!(BatchVerdict: Accepted BadContent TooLarge Unrelated Unanswered);
call!(<BatchVerdict>::of, (r::decide::attempt::Outcome, Option<u16>) -> BatchVerdict);
call!(<BatchVerdict>::splits, (BatchVerdict, u16) -> bool);
implements!(BatchVerdict: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
let _: u64 = CEILING_MS;
let _: u8 = SPLITS_MAX;
fields!(SentBatch { verdict: BatchVerdict, events: u16, bytes: u32, followers: u16 }); let _: SentBatch = literal!(SentBatch { verdict events bytes followers });
implements!(SentBatch: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
}
{ use r::decide::client_certificate::{ClientCertificate};
fields!(ClientCertificate { chain: String, private_key: String, subject: String, issuer: String, fingerprint: String, valid_from_ms: u64, expires_ms: u64 }); let _: ClientCertificate = literal!(ClientCertificate { chain private_key subject issuer fingerprint valid_from_ms expires_ms });
call!(<ClientCertificate>::warn_at_ms, (&ClientCertificate) -> u64);
implements!(ClientCertificate: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Debug + Send + Sync);
}
{ use r::decide::clock_steps::{CLOCK_TOLERANCE_MS, ClockReading, ClockWatch, EXPIRY_SUSPENSION_MS, WaitLimits};
let _: u64 = CLOCK_TOLERANCE_MS;
fields!(ClockReading { store_ms: u64, asked_at: Duration, answered_at: Duration }); let _: ClockReading = literal!(ClockReading { store_ms asked_at answered_at });
implements!(ClockReading: Clone + Debug + Copy + Send + Sync);
call!(<ClockWatch>::trusted_until_ms, (&ClockWatch, Partition, Duration) -> Option<u64>);
call!(<ClockWatch>::step_ms, (&ClockWatch, Partition, ClockReading) -> Option<i64>);
call!(<ClockWatch>::record, (&mut ClockWatch, Partition, ClockReading) -> ());
implements!(ClockWatch: Default + Debug + Send + Sync);
let _: u64 = EXPIRY_SUSPENSION_MS;
fields!(WaitLimits { retry_ms: u64, enabled_ms: u64, disabled_ms: u64 }); let _: WaitLimits = literal!(WaitLimits { retry_ms enabled_ms disabled_ms });
call!(<WaitLimits>::of, (&Policy) -> WaitLimits);
implements!(WaitLimits: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
}
{ use r::decide::conditions::{Conditions, Content, PATTERN_BYTES_MAX, PATTERN_LEVELS_MAX, Pattern, PatternError, PatternJson, UnknownPath};
call!(<Conditions>::is_empty, (&Conditions) -> bool);
call!(<Conditions>::size, (&Conditions) -> usize);
opaque!(<Conditions>::iter, (&Conditions) -> dyn Iterator<Item = (&EventType, &Pattern)>);
call!(<Conditions>::get, (&Conditions, &EventType) -> Option<&Pattern>);
call!(<Conditions>::set, (&mut Conditions, EventType, Option<Pattern>) -> ());
opaque!(<Conditions>::unknown_paths, (&Conditions, &EventTypes) -> dyn Iterator<Item = UnknownPath>);
opaque!(<Conditions>::covering, (&Conditions, &EventType) -> dyn Iterator<Item = &Pattern>);
call!(<Conditions>::accept, (&Conditions, &EventType, &Content<'_>) -> bool);
implements!(Conditions: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Default + Debug + Send + Sync);
call!(<Content<'_>>::new, (&str) -> Content<'_>);
implements!(Content<'_>: Debug + Send);
let _: usize = PATTERN_BYTES_MAX;
let _: usize = PATTERN_LEVELS_MAX;
call!(<Pattern>::parse, (&str) -> std::result::Result<Pattern, PatternError>);
call!(<Pattern>::check, (&Pattern) -> std::result::Result<(), PatternError>);
call!(<Pattern>::operator_of_format_4, (&Pattern) -> Option<&'static str>);
call!(<Pattern>::unknown_paths, (&Pattern, &Description) -> Vec<UnknownPath>);
call!(<Pattern>::as_str, (&Pattern) -> &str);
call!(<Pattern>::matches, (&Pattern, &Content<'_>) -> bool);
implements!(Pattern: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Debug + Send + Sync);
implements!(PatternError: Clone + Eq + PartialEq + std::error::Error + Debug + Display + Send + Sync);
call!(<PatternJson>::parse, (&str) -> std::result::Result<PatternJson, serde_json::Error>);
call!(<PatternJson>::as_str, (&PatternJson) -> &str);
call!(<PatternJson>::to_value, (&PatternJson) -> Value);
implements!(PatternJson: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Debug + Send + Sync);
fields!(UnknownPath { event_type: EventType, path: String, nearest: String }); let _: UnknownPath = literal!(UnknownPath { event_type path nearest });
implements!(UnknownPath: Clone + Eq + PartialEq + Debug + Display + Send + Sync);
}
{ use r::decide::custom_signature::{Content, CustomSignature, Encoding, Hash, Key, Name, PRESETS, Placeholder, SignatureDescription, Template};
exhaustive!(Content, Content: Id Time Type Workspace Constant); call!(Content::Constant, (&'static str) -> Content); units!(Content: Id Time Type Workspace);
implements!(Content: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
call!(<CustomSignature>::preset, (&str) -> Option<CustomSignature>);
call!(<CustomSignature>::new, (SignatureDescription) -> std::result::Result<CustomSignature, String>);
call!(<CustomSignature>::for_url, (&CustomSignature, &str) -> Cow<'_, CustomSignature>);
call!(<CustomSignature>::header, (&CustomSignature) -> &Name);
call!(<CustomSignature>::signs_with_each_secret, (&CustomSignature) -> bool);
opaque!(<CustomSignature>::names, (&CustomSignature) -> dyn Iterator<Item = &Name>);
call!(<CustomSignature>::replaces, (&CustomSignature, &HeaderName) -> bool);
call!(<CustomSignature>::header_with, (&CustomSignature, Content) -> Option<&HeaderName>);
call!(<CustomSignature>::add_headers, (&CustomSignature, &mut HeaderMap, &WorkspaceId, &HeaderInput<'_>) -> ());
implements!(CustomSignature: Clone + Eq + PartialEq + Debug + Send + Sync);
exhaustive!(Encoding, Encoding: Hex Base64); units!(Encoding: Hex Base64);
implements!(Encoding: Deserialize<'static> + Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
exhaustive!(Hash, Hash: Sha1 Sha256 Sha384 Sha512); units!(Hash: Sha1 Sha256 Sha384 Sha512);
implements!(Hash: Deserialize<'static> + Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
exhaustive!(Key, Key: Text Decoded); units!(Key: Text Decoded);
implements!(Key: Deserialize<'static> + Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
fields!(Name { name: HeaderName, spelling: String }); let _: Name = literal!(Name { name spelling });
implements!(Name: Clone + Eq + PartialEq + Debug + Send + Sync);
let _: &[&str] = &PRESETS;
exhaustive!(Placeholder, Placeholder: Id Time Body Signature Url Type); units!(Placeholder: Id Time Body Signature Url Type);
call!(<Placeholder>::as_str, (Placeholder) -> &'static str);
implements!(Placeholder: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
fields!(SignatureDescription { header: String, signed: Option<String>, hash: Hash, encoding: Encoding, key: Key, format: Option<String>, separator: Option<String>, id_header: Option<String>, time_header: Option<String>, type_header: Option<String> }); let _: SignatureDescription = literal!(SignatureDescription { header signed hash encoding key format separator id_header time_header type_header });
implements!(SignatureDescription: Deserialize<'static> + Clone + Default + Debug + Send + Sync);
call!(<Template>::has, (&Template, Placeholder) -> bool);
{ async fn f<'a, I1: Fn(Placeholder) -> &'a [u8]>() { opaque!(<Template>::fill, (&'a Template, I1) -> dyn Iterator<Item = &'a [u8]>); } }
call!(<Template>::read, (&Template, &str, Placeholder) -> Option<&str>);
implements!(Template: Clone + Eq + PartialEq + Debug + Send + Sync);
}
{ use r::decide::drop_warnings::{DROP_WARNING_INTERVAL_MS, DropWarnings, expiry_warning_after_ms};
let _: u64 = DROP_WARNING_INTERVAL_MS;
call!(<DropWarnings>::warns_of_drop, (&mut DropWarnings, u64) -> bool);
call!(<DropWarnings>::warns_of_being_behind, (&mut DropWarnings, u64) -> bool);
call!(<DropWarnings>::warns_of_eviction, (&mut DropWarnings, u64) -> bool);
call!(<DropWarnings>::times_mut, (&mut DropWarnings) -> Vec<&mut u64>);
call!(<DropWarnings>::record_kept, (&mut DropWarnings, u64) -> ());
call!(<DropWarnings>::record_empty, (&mut DropWarnings) -> ());
call!(<DropWarnings>::warns_of_expiry, (&mut DropWarnings, Duration, u64) -> bool);
implements!(DropWarnings: Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
call!(expiry_warning_after_ms, (Duration) -> u64);
}
{ use r::decide::endpoint_status::{EndpointStatus};
exhaustive!(EndpointStatus, EndpointStatus: Enabled Disabled Paused); units!(EndpointStatus: Enabled Disabled Paused);
call!(<EndpointStatus>::as_str, (EndpointStatus) -> &'static str);
implements!(EndpointStatus: Deserialize<'static> + Serialize + Clone + Eq + Ord + PartialEq + PartialOrd + Debug + Copy + Send + Sync);
}
{ use r::decide::event::{Event, Header, ID_CONFLICT_ADVICE, PublishedMessage, RejectReason, Rejection, check_ids_of_format_3, check_not_ignored, decode, reject_id_conflict, reject_invalid_json, reject_non_object, reject_too_large, reject_unknown_type};
fields!(Event { id: EventId, event_type: EventType, workspace: WorkspaceId, contact: Option<ContactHash>, traceparent: Option<Arc<str>>, body: Bytes }); let _: Event = literal!(Event { id event_type workspace contact traceparent body });
implements!(Event: Clone + Eq + PartialEq + Debug + Send + Sync);
implements!(EventAttributes<'_>: From<&'static Event>);
exhaustive!(Header<'_>, Header: Absent Text Integer Other); call!(Header::Text, (&str) -> Header<'_>); call!(Header::Integer, (i64) -> Header<'_>); units!(Header<'_>: Absent Other);
implements!(Header<'_>: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
let _: &str = ID_CONFLICT_ADVICE;
fields!(PublishedMessage<'_> { routing_key: &str, body: &[u8], content_encoding: Option<&str>, message_id: Option<&str>, workspace_id: Header<'_>, contact_id: Header<'_>, traceparent: Option<&str> }); let _: PublishedMessage<'_> = literal!(PublishedMessage { routing_key body content_encoding message_id workspace_id contact_id traceparent });
implements!(PublishedMessage<'_>: Clone + Debug + Copy + Send + Sync);
exhaustive!(RejectReason, RejectReason: TooLarge NotJson NotAnObject MissingWorkspaceId InvalidWorkspaceId MissingEventId EventIdMismatch InvalidEventId EventTypeMismatch UnknownEventType StoreError InvalidProperties MissingEventType MissingPayload IdConflict); units!(RejectReason: TooLarge NotJson NotAnObject MissingWorkspaceId InvalidWorkspaceId MissingEventId EventIdMismatch InvalidEventId EventTypeMismatch UnknownEventType StoreError InvalidProperties MissingEventType MissingPayload IdConflict);
call!(<RejectReason>::as_str, (RejectReason) -> &'static str);
let _: &[RejectReason] = &<RejectReason>::ALL;
{ async fn f<I1: Into<String>>() { call!(<RejectReason>::with_detail, (RejectReason, I1) -> Rejection); } }
implements!(RejectReason: Clone + Eq + PartialEq + Debug + Display + std::hash::Hash + Copy + Send + Sync);
fields!(Rejection { reason: RejectReason, detail: String }); let _: Rejection = literal!(Rejection { reason detail });
implements!(Rejection: Clone + Eq + PartialEq + std::error::Error + Debug + Display + Send + Sync);
call!(check_ids_of_format_3, (&Event) -> std::result::Result<(), Rejection>);
call!(check_not_ignored, (&str, &EventTypes) -> std::result::Result<(), Rejection>);
call!(decode, (&PublishedMessage<'_>, &EventTypes, usize) -> std::result::Result<Event, Rejection>);
call!(reject_id_conflict, (&EventId) -> Rejection);
call!(reject_invalid_json, (JsonError, Option<&str>) -> Rejection);
call!(reject_non_object, (&Document) -> Rejection);
call!(reject_too_large, (usize, usize) -> Rejection);
call!(reject_unknown_type, (&str, &EventTypes) -> Rejection);
}
{ use r::decide::event_types::{Description, EventTypes, KNOWN_EVENT_TYPES, KnownEventType, PlansByType, Translations, UnknownEventTypes, relocate_references};
fields!(Description { event_type: EventType, names: Translations, uses: Translations, sample: String, schema: Option<Value>, deprecated: bool, plans: Vec<String> }); let _: Description = literal!(Description { event_type names uses sample schema deprecated plans });
call!(<Description>::bare, (EventType) -> Description);
call!(<Description>::is_in_plan, (&Description, &str) -> bool);
call!(<Description>::sample_with_id, (&Description, &EventId) -> String);
call!(<Description>::schema_or_shape, (&Description) -> Value);
implements!(Description: Clone + Eq + PartialEq + From<&'static KnownEventType> + Debug + Send + Sync);
{ async fn f<I1: IntoIterator<Item = EventType>>() { call!(<EventTypes>::new, (I1) -> EventTypes); } }
{ async fn f<I1: IntoIterator<Item = EventType>, I2: IntoIterator<Item = Description>>() { call!(<EventTypes>::with_descriptions, (I1, I2) -> EventTypes); } }
{ async fn f<I1: IntoIterator<Item = EventType>, I2: IntoIterator<Item = Description>>() { call!(<EventTypes>::without_built_in, (I1, I2) -> EventTypes); } }
call!(<EventTypes>::with_unknown, (EventTypes, UnknownEventTypes) -> EventTypes);
call!(<EventTypes>::with_unknown_in_all, (EventTypes, bool) -> EventTypes);
call!(<EventTypes>::unknown, (&EventTypes) -> UnknownEventTypes);
call!(<EventTypes>::accepts_unknown, (&EventTypes) -> bool);
call!(<EventTypes>::accept, (&EventTypes, &str) -> Option<EventType>);
call!(<EventTypes>::ignores, (&EventTypes, &str) -> bool);
call!(<EventTypes>::contains, (&EventTypes, &str) -> bool);
call!(<EventTypes>::get, (&EventTypes, &str) -> Option<&EventType>);
call!(<EventTypes>::typed, (&EventTypes, &str) -> Option<&EventType>);
opaque!(<EventTypes>::iter, (&EventTypes) -> dyn Iterator<Item = &EventType>);
call!(<EventTypes>::descriptions, (&EventTypes) -> &[Description]);
call!(<EventTypes>::description, (&EventTypes, &str) -> Option<&Description>);
call!(<EventTypes>::for_test, (&EventTypes, &str) -> Option<Cow<'_, Description>>);
opaque!(<EventTypes>::undescribed, (&EventTypes) -> dyn Iterator<Item = &EventType>);
implements!(EventTypes: Clone + Eq + PartialEq + Debug + Send + Sync);
let _: &[KnownEventType] = KNOWN_EVENT_TYPES;
fields!(KnownEventType { event_type: &'static str, sample: &'static str }); let _: KnownEventType = literal!(KnownEventType { event_type sample });
call!(<KnownEventType>::with_id, (&KnownEventType, &EventId) -> String);
implements!(KnownEventType: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
implements!(Description: From<&'static KnownEventType>);
call!(<PlansByType>::new, (&EventTypes, Plans) -> PlansByType);
call!(<PlansByType>::of, (&PlansByType, &EventType) -> &Plans);
implements!(PlansByType: Clone + Eq + PartialEq + Debug + Send + Sync);
fields!(Translations { en: String, es: String }); let _: Translations = literal!(Translations { en es });
call!(<Translations>::get, (&Translations, &str) -> &str);
implements!(Translations: Clone + Eq + PartialEq + Default + Debug + Send + Sync);
exhaustive!(UnknownEventTypes, UnknownEventTypes: Reject Accept Ignore); units!(UnknownEventTypes: Reject Accept Ignore);
call!(<UnknownEventTypes>::discards, (UnknownEventTypes, &Rejection) -> bool);
implements!(UnknownEventTypes: Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
call!(relocate_references, (&mut Value, &str) -> ());
}
{ use r::decide::health::{FailureScope, Health, LANES_PER_SECOND, LaneNumber, Probe, RECOVERY_TIME_MAX, Turn, failure_scope, recovery_ms, resume_ms};
exhaustive!(FailureScope, FailureScope: Event Endpoint TokenServer Gone); units!(FailureScope: Event Endpoint TokenServer Gone);
implements!(FailureScope: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
fields!(Health { counted_failures: u32, probe: Option<Probe>, failed_recoveries: u32, pace: Pace, last_failure: Option<LastFailure> }); let _: Health = literal!(Health { counted_failures probe failed_recoveries pace last_failure });
{ async fn f<I1: Fn(LaneNumber) -> bool>() { call!(<Health>::excuses, (&Health, LaneNumber, Evidence, I1, u64) -> bool); } }
call!(<Health>::note_charged, (&mut Health, LaneNumber, Evidence, u64) -> ());
call!(<Health>::note_excused, (&mut Health, LaneNumber, Evidence, u64) -> ());
call!(<Health>::note_delivery, (&mut Health, LaneNumber) -> bool);
call!(<Health>::witness, (&Health) -> Option<LaneNumber>);
call!(<Health>::set_witness, (&mut Health, Option<LaneNumber>) -> ());
call!(<Health>::offer_witness, (&mut Health, LaneNumber) -> ());
call!(<Health>::is_restricted, (&Health) -> bool);
call!(<Health>::turn_of, (&mut Health, LaneNumber, u64) -> Turn);
call!(<Health>::is_prober, (&Health, LaneNumber) -> bool);
call!(<Health>::end_pause, (&mut Health, u64) -> bool);
call!(<Health>::start_probing, (&mut Health, LaneNumber, u64) -> ());
call!(<Health>::counts, (&Health, u32) -> bool);
implements!(Health: Clone + Eq + PartialEq + Default + Debug + Send + Sync);
let _: u64 = LANES_PER_SECOND;
let _: LaneNumber = any::<(u32, u16)>();
fields!(Probe { lane: Option<LaneNumber>, not_before_ms: u64, trials: Option<Trials> }); let _: Probe = literal!(Probe { lane not_before_ms trials });
implements!(Probe: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
let _: Duration = RECOVERY_TIME_MAX;
exhaustive!(Turn, Turn: Now From AfterProber); call!(Turn::From, (u64) -> Turn); units!(Turn: Now AfterProber);
implements!(Turn: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
call!(failure_scope, (r::decide::attempt::Outcome, Option<u16>, GoneRule) -> FailureScope);
call!(recovery_ms, (&[Duration], u32, u64, u64) -> Option<u64>);
call!(resume_ms, (u64, usize) -> u64);
}
{ use r::decide::health::outage::{CLOSE_MS, Evidence, LastFailure, TRIAL_WAIT_MS, TRIAL_WAIT_MS_MAX, Trials};
let _: u64 = CLOSE_MS;
exhaustive!(Evidence, Evidence: None Weak Conclusive); units!(Evidence: None Weak Conclusive);
call!(<Evidence>::of, (r::decide::attempt::Outcome, Option<u16>, Option<Duration>, u16) -> Evidence);
implements!(Evidence: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
fields!(LastFailure { at_ms: u64, awaits_delivery: bool, charged: Option<LaneNumber> }); let _: LastFailure = literal!(LastFailure { at_ms awaits_delivery charged });
implements!(LastFailure: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
let _: u64 = TRIAL_WAIT_MS;
let _: u64 = TRIAL_WAIT_MS_MAX;
fields!(Trials { witness: Option<LaneNumber>, not_before_ms: u64, wait_ms: u64 }); let _: Trials = literal!(Trials { witness not_before_ms wait_ms });
call!(<Trials>::due_ms, (Trials, u64) -> u64);
implements!(Trials: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
}
{ use r::decide::ids::{ContactHash, EVENT_ID_PATTERN, EVENT_ID_RULE, EVENT_TYPE_RULE, EndpointId, EventId, EventType, ID_BYTES_MAX, LaneId, Partition, WORKSPACE_PATTERN, WORKSPACE_RULE, WorkspaceId, fnv1a};
fields!(ContactHash { 0: u64 }); let _: ContactHash = literal!(ContactHash { 0 });
call!(<ContactHash>::of, (&str) -> ContactHash);
call!(<ContactHash>::of_typed, (&str) -> Vec<ContactHash>);
call!(<ContactHash>::keyed, (ContactHash, u64) -> ContactHash);
implements!(ContactHash: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Debug + std::hash::Hash + Copy + Send + Sync);
let _: &str = EVENT_ID_PATTERN;
let _: &str = EVENT_ID_RULE;
let _: &str = EVENT_TYPE_RULE;
{ async fn f<I1: Into<Arc<str>>>() { call!(<EndpointId>::trusted, (I1) -> EndpointId); } }
call!(<EndpointId>::as_str, (&EndpointId) -> &str);
implements!(EndpointId: Deserialize<'static> + Serialize + Clone + Eq + Ord + PartialEq + PartialOrd + Debug + Display + std::hash::Hash + Send + Sync);
{ async fn f<I1: Into<Arc<str>>>() { call!(<EventId>::trusted, (I1) -> EventId); } }
call!(<EventId>::as_str, (&EventId) -> &str);
call!(<EventId>::parse, (&str) -> Option<EventId>);
call!(<EventId>::webhook_id, (&EventId) -> Cow<'_, str>);
implements!(EventId: Deserialize<'static> + Serialize + Clone + Eq + Ord + PartialEq + PartialOrd + Debug + Display + std::hash::Hash + Send + Sync);
{ async fn f<I1: Into<Arc<str>>>() { call!(<EventType>::trusted, (I1) -> EventType); } }
call!(<EventType>::as_str, (&EventType) -> &str);
call!(<EventType>::parse, (&str) -> Option<EventType>);
implements!(EventType: Deserialize<'static> + Serialize + Clone + Eq + Ord + PartialEq + PartialOrd + Debug + Display + std::hash::Hash + Send + Sync);
let _: usize = ID_BYTES_MAX;
fields!(LaneId { workspace: WorkspaceId, endpoint: EndpointId, generation: u32, index: u16 }); let _: LaneId = literal!(LaneId { workspace endpoint generation index });
call!(<LaneId>::parse, (&str) -> Option<LaneId>);
implements!(LaneId: Clone + Eq + Ord + PartialEq + PartialOrd + Debug + Display + std::hash::Hash + Send + Sync);
fields!(Partition { 0: u16 }); let _: Partition = literal!(Partition { 0 });
call!(<Partition>::of, (&WorkspaceId, u16) -> Partition);
implements!(Partition: Clone + Eq + Ord + PartialEq + PartialOrd + Debug + std::hash::Hash + Copy + Send + Sync);
let _: &str = WORKSPACE_PATTERN;
let _: &str = WORKSPACE_RULE;
{ async fn f<I1: Into<Arc<str>>>() { call!(<WorkspaceId>::trusted, (I1) -> WorkspaceId); } }
call!(<WorkspaceId>::as_str, (&WorkspaceId) -> &str);
call!(<WorkspaceId>::parse, (&str) -> Option<WorkspaceId>);
call!(<WorkspaceId>::from_path_segment, (&str) -> Option<WorkspaceId>);
call!(<WorkspaceId>::path_segment, (&WorkspaceId) -> String);
call!(<WorkspaceId>::has_punctuation, (&WorkspaceId) -> bool);
implements!(WorkspaceId: Deserialize<'static> + Serialize + Clone + Eq + Ord + PartialEq + PartialOrd + Debug + Display + std::hash::Hash + Send + Sync);
call!(fnv1a, (&[u8]) -> u64);
}
{ use r::decide::input::{};
}
{ use r::decide::input::file::{Decoder, NotText, pem, text};
call!(<Decoder>::push, (&mut Decoder, &[u8], bool, &mut String) -> std::result::Result<(), NotText>);
implements!(Decoder: Default + Send + Sync);
exhaustive!(NotText, NotText: Format Encoding); call!(NotText::Format, (&'static str) -> NotText); variant!(NotText::Encoding { line: usize, encoding: &'static str }); let _: NotText = literal!(NotText::Encoding { line encoding });
implements!(NotText: Clone + Eq + PartialEq + std::error::Error + Debug + Display + Copy + Send + Sync);
call!(pem, (&[u8]) -> std::result::Result<String, NotText>);
call!(text, (&[u8]) -> std::result::Result<Cow<'_, str>, NotText>);
}
{ use r::decide::input::json::{read};
{ async fn f<T>() where T: DeserializeOwned { call!(read, (&str) -> std::result::Result<T, r::decide::input::mistake::Mistake>); } }
}
{ use r::decide::input::mistake::{Mistake};
fields!(Mistake { field: String, place: Option<(usize, usize)>, sentence: String }); let _: Mistake = literal!(Mistake { field place sentence });
call!(<Mistake>::of_serde, (&Path, &str) -> Mistake);
implements!(Mistake: Clone + Eq + PartialEq + std::error::Error + Debug + Display + Send + Sync);
}
{ use r::decide::input::typed::{choice, clean, language, trim, unquoted};
{ async fn f<T, I1: IntoIterator<Item = T>, I2: Fn(&T) -> &str>() { call!(choice, (&str, I1, I2) -> Option<T>); } }
call!(clean, (&str) -> Cow<'_, str>);
call!(language, (&str, &[&'static str]) -> Option<&'static str>);
call!(trim, (&str) -> &str);
call!(unquoted, (&str) -> Option<&str>);
}
{ use r::decide::json::{Change, ChangeKind, Document, ErrorKind, Field, JsonError, JsonWriter, NESTING_MAX, POINTER_BYTES_MAX, Pointer, compact, find_changes, is_same_json};
fields!(Change { path: String, kind: ChangeKind }); let _: Change = literal!(Change { path kind });
implements!(Change: Clone + Eq + PartialEq + Debug + Display + Send + Sync);
exhaustive!(ChangeKind, ChangeKind: Notation Precision KeyOrder LoneSurrogate); variant!(ChangeKind::Notation { from: String, to: String }); let _: ChangeKind = literal!(ChangeKind::Notation { from to }); variant!(ChangeKind::Precision { from: String, to: String }); let _: ChangeKind = literal!(ChangeKind::Precision { from to }); variant!(ChangeKind::KeyOrder { key: String }); let _: ChangeKind = literal!(ChangeKind::KeyOrder { key }); units!(ChangeKind: LoneSurrogate);
implements!(ChangeKind: Clone + Eq + PartialEq + Debug + Send + Sync);
call!(<Document>::is_object, (&Document) -> bool);
call!(<Document>::event_id, (&Document) -> Field<'_>);
call!(<Document>::event_type, (&Document) -> Field<'_>);
call!(<Document>::contact_id, (&Document) -> Field<'_>);
call!(<Document>::complete, (Document, &str, &str) -> Box<[u8]>);
call!(<Document>::as_str, (&Document) -> &str);
implements!(Document: Clone + Eq + PartialEq + Debug + Send + Sync);
exhaustive!(ErrorKind, ErrorKind: Empty Blank ByteOrderMark Compressed WideCharacters InvalidUtf8 EncodedSurrogate TruncatedCharacter Truncated ExpectedValue ExpectedKey ExpectedColon ExpectedCommaOrBrace ExpectedCommaOrBracket ExpectedDigit NotAllowed UnknownEscape ControlCharacter DuplicateKey TooDeep TrailingData); call!(ErrorKind::Compressed, (&'static str) -> ErrorKind); call!(ErrorKind::InvalidUtf8, (u8) -> ErrorKind); call!(ErrorKind::NotAllowed, (&'static str) -> ErrorKind); units!(ErrorKind: Empty Blank ByteOrderMark WideCharacters EncodedSurrogate TruncatedCharacter Truncated ExpectedValue ExpectedKey ExpectedColon ExpectedCommaOrBrace ExpectedCommaOrBracket ExpectedDigit UnknownEscape ControlCharacter DuplicateKey TooDeep TrailingData);
call!(<ErrorKind>::is_encoding, (ErrorKind) -> bool);
implements!(ErrorKind: Clone + Eq + PartialEq + std::error::Error + Debug + Display + Copy + Send + Sync);
exhaustive!(Field<'_>, Field: Absent Null Text LoneSurrogate Number Other); call!(Field::Text, (Cow<'_, str>) -> Field<'_>); call!(Field::LoneSurrogate, (String) -> Field<'_>); call!(Field::Number, (&str) -> Field<'_>); units!(Field<'_>: Absent Null Other);
implements!(Field<'_>: Clone + Eq + PartialEq + Debug + Send + Sync);
fields!(JsonError { kind: ErrorKind, at: usize }); let _: JsonError = literal!(JsonError { kind at });
implements!(JsonError: Clone + Eq + PartialEq + std::error::Error + Debug + Display + Copy + Send + Sync);
exhaustive!(JsonWriter, JsonWriter: JavaScript Python PythonCompact PythonUnicode PythonCompactUnicode PythonSorted PythonCompactSorted Php Go); units!(JsonWriter: JavaScript Python PythonCompact PythonUnicode PythonCompactUnicode PythonSorted PythonCompactSorted Php Go);
let _: &[JsonWriter] = &<JsonWriter>::ALL;
call!(<JsonWriter>::rewrite, (JsonWriter, &Document) -> String);
call!(<JsonWriter>::wrote, (JsonWriter, &[u8], &Document) -> bool);
implements!(JsonWriter: Clone + Eq + PartialEq + Debug + Display + Copy + Send + Sync);
let _: usize = NESTING_MAX;
let _: usize = POINTER_BYTES_MAX;
call!(<Pointer>::parse, (&str) -> Option<Pointer>);
call!(<Pointer>::root, () -> Pointer);
call!(<Pointer>::is_root, (&Pointer) -> bool);
implements!(Pointer: Clone + Eq + PartialEq + Debug + Display + Send + Sync);
call!(compact, (&[u8]) -> std::result::Result<Document, JsonError>);
call!(find_changes, (&Document) -> Vec<Change>);
call!(is_same_json, (&[u8], &[u8]) -> bool);
}
{ use r::decide::mail_address::{MAIL_ADDRESS_BYTES_MAX, is_mail_address};
let _: usize = MAIL_ADDRESS_BYTES_MAX;
call!(is_mail_address, (&str) -> bool);
}
{ use r::decide::memory_pressure::{CRITICAL_PERCENT, EvictionCandidate, EvictionCandidates, MemoryPressure, PRESSURE_PERCENT, bytes_to_free, critical_bytes, history_to_free, is_near_pressure, usage_permille};
let _: u64 = CRITICAL_PERCENT;
fields!(EvictionCandidate { bytes: u64, workspace: WorkspaceId, endpoint: EndpointId }); let _: EvictionCandidate = literal!(EvictionCandidate { bytes workspace endpoint });
implements!(EvictionCandidate: Clone + Eq + Ord + PartialEq + PartialOrd + Debug + Send + Sync);
call!(<EvictionCandidates>::update, (&mut EvictionCandidates, EvictionCandidate) -> ());
call!(<EvictionCandidates>::add, (&mut EvictionCandidates, EvictionCandidate) -> ());
call!(<EvictionCandidates>::largest, (&EvictionCandidates) -> Option<&EvictionCandidate>);
implements!(EvictionCandidates: Default + Debug + Send + Sync);
call!(<MemoryPressure>::update, (&mut MemoryPressure, (u64, u64)) -> bool);
call!(<MemoryPressure>::is_active, (&MemoryPressure) -> bool);
implements!(MemoryPressure: Default + Debug + Send + Sync);
let _: u64 = PRESSURE_PERCENT;
call!(bytes_to_free, ((u64, u64)) -> u64);
call!(critical_bytes, ((u64, u64)) -> u64);
call!(history_to_free, ((u64, u64)) -> u64);
call!(is_near_pressure, ((u64, u64)) -> bool);
call!(usage_permille, (u64, u64) -> u64);
}
{ use r::decide::memory_pressure::behind::{BEHIND_AFTER_US, BEHIND_ROWS, Backlog, Delivery};
let _: u64 = BEHIND_AFTER_US;
let _: u64 = BEHIND_ROWS;
fields!(Backlog { events: u64, longest_lane: u64, in_failing_lanes: u64, interval_us: u64, deliveries: Vec<Delivery> }); let _: Backlog = literal!(Backlog { events longest_lane in_failing_lanes interval_us deliveries });
call!(<Backlog>::is_behind, (&Backlog) -> bool);
implements!(Backlog: Clone + Default + Debug + Send + Sync);
fields!(Delivery { duration_ms: u64, events: u64 }); let _: Delivery = literal!(Delivery { duration_ms events });
implements!(Delivery: Clone + Debug + Copy + Send + Sync);
}
{ use r::decide::memory_pressure::drain_time::{DrainTime};
call!(<DrainTime>::extend, (&mut DrainTime, u64, u64) -> ());
call!(<DrainTime>::adopt, (&mut DrainTime, u64, u64) -> ());
call!(<DrainTime>::until_ms, (&DrainTime, u64) -> u64);
implements!(DrainTime: Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
}
{ use r::decide::memory_pressure::forecast::{FORECAST_MAX, Forecast};
let _: Duration = FORECAST_MAX;
call!(<Forecast>::update, (&mut Forecast, Duration, (u64, u64)) -> Duration);
implements!(Forecast: Default + Debug + Send + Sync);
}
{ use r::decide::memory_pressure::history::{HistoryKind, ROWS_FLOOR, failures_after_cut, rows_after_cut};
exhaustive!(HistoryKind, HistoryKind: Deliveries Failures); units!(HistoryKind: Deliveries Failures);
implements!(HistoryKind: Clone + Eq + Ord + PartialEq + PartialOrd + Debug + Copy + Send + Sync);
let _: u64 = ROWS_FLOOR;
call!(failures_after_cut, (u64) -> u64);
call!(rows_after_cut, (u64, u64) -> (u64, u64));
}
{ use r::decide::memory_pressure::relief::{BehindRule, Evictions, Holder, Relief, evictions, lower_largest, scale, share};
exhaustive!(BehindRule, BehindRule: Kept Draining Evicted); units!(BehindRule: Kept Draining Evicted);
implements!(BehindRule: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
fields!(Evictions<'_> { losses: Vec<(Holder<'_>, u64)>, includes_behind: bool, warned: Vec<Holder<'_>> }); let _: Evictions<'_> = literal!(Evictions { losses includes_behind warned });
call!(<Evictions<'_>>::of, (&NodeMemory, u64, BehindRule) -> Evictions<'_>);
implements!(Evictions<'_>: Clone + Eq + PartialEq + Default + Debug + Send + Sync);
let _: Holder<'_> = any::<(Partition, &WorkspaceId)>();
fields!(Relief { deliveries: u64, failures: u64, events: u64 }); let _: Relief = literal!(Relief { deliveries failures events });
call!(<Relief>::of, (&NodeMemory) -> Relief);
implements!(Relief: Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
call!(evictions, (&NodeMemory, u64) -> Vec<((Partition, &WorkspaceId), u64)>);
{ async fn f<T>() { call!(lower_largest, (Vec<(T, u64)>, u64) -> Vec<(T, u64)>); } }
call!(scale, (u64, u64, u64) -> u64);
{ async fn f<I1: Fn(Partition) -> bool>() { call!(share, (&NodeMemory, HistoryKind, u64, I1) -> u64); } }
}
{ use r::decide::memory_pressure::report::{EndpointMemory, Footprint, MemoryReport, NodeMemory, WORKSPACES_LISTED, rank};
fields!(EndpointMemory { workspace: WorkspaceId, endpoint: EndpointId, footprint: Footprint, may_send: bool }); let _: EndpointMemory = literal!(EndpointMemory { workspace endpoint footprint may_send });
implements!(EndpointMemory: Clone + Eq + PartialEq + Debug + Send + Sync);
fields!(Footprint { waiting: u64, dropped: u64, history: u64, ids: u64, spare_deliveries: u64, spare_failures: u64, evictable: u64, behind: u64 }); let _: Footprint = literal!(Footprint { waiting dropped history ids spare_deliveries spare_failures evictable behind });
call!(<Footprint>::kinds, (&Footprint) -> [(&'static str, u64); 4]);
call!(<Footprint>::total, (&Footprint) -> u64);
call!(<Footprint>::spare, (&Footprint, HistoryKind) -> u64);
implements!(Footprint: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Default + Debug + Sum + Copy + Send + Sync + Add<Output = Footprint>);
fields!(MemoryReport { footprint: Footprint, is_under_pressure: bool, largest: Vec<(WorkspaceId, u64)>, evictable: Vec<(WorkspaceId, u64)>, behind: Vec<(WorkspaceId, u64)>, served_workspaces: u64, drain_until_ms: u64 }); let _: MemoryReport = literal!(MemoryReport { footprint is_under_pressure largest evictable behind served_workspaces drain_until_ms });
call!(<MemoryReport>::add, (&mut MemoryReport, &[EndpointMemory]) -> ());
implements!(MemoryReport: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Default + Debug + Send + Sync);
fields!(NodeMemory { usage: (u64, u64), partitions: Vec<(Partition, MemoryReport)> }); let _: NodeMemory = literal!(NodeMemory { usage partitions });
call!(<NodeMemory>::footprint, (&NodeMemory) -> Footprint);
call!(<NodeMemory>::firm_bytes, (&NodeMemory) -> u64);
implements!(NodeMemory: Clone + Eq + PartialEq + Default + Debug + Send + Sync);
let _: usize = WORKSPACES_LISTED;
call!(rank, (&mut Vec<(WorkspaceId, u64)>, &WorkspaceId, u64) -> ());
}
{ use r::decide::no_effect::{NoEffect, find, spelling};
variant!(NoEffect::Wildcard { field: &'static str, wildcard: EventType, nearest: Option<String> }); let _: NoEffect = literal!(NoEffect::Wildcard { field wildcard nearest }); call!(NoEffect::Condition, (EventType) -> NoEffect);
implements!(NoEffect: Clone + Eq + PartialEq + Debug + Display + Send + Sync);
call!(find, (&[EventType], &Conditions, &EventTypes) -> Vec<NoEffect>);
call!(spelling, (&str, &EventTypes) -> Option<String>);
}
{ use r::decide::notice::{Channel, DisableReason, DropReason, EVICTION_WARNING_PREFIX, EnableReason, Notice, NoticeKind, WarningReason};
exhaustive!(Channel, Channel: Amqp Mail Slack Teams Webhook); units!(Channel: Amqp Mail Slack Teams Webhook);
call!(<Channel>::as_str, (Channel) -> &'static str);
let _: &[Channel] = &<Channel>::ALL;
call!(<Channel>::parse, (&str) -> Option<Channel>);
let _: &[Channel] = &<Channel>::WITH_URL;
implements!(Channel: Clone + Eq + Ord + PartialEq + PartialOrd + Debug + Display + std::hash::Hash + Copy + Send + Sync);
exhaustive!(DisableReason, DisableReason: Quota Manual Gone Unverified Exhausted); units!(DisableReason: Quota Manual Gone Unverified Exhausted);
call!(<DisableReason>::as_str, (DisableReason) -> &'static str);
call!(<DisableReason>::parse, (&str) -> Option<DisableReason>);
call!(<DisableReason>::allows_recovery, (DisableReason) -> bool);
implements!(DisableReason: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Debug + std::hash::Hash + Copy + Send + Sync);
exhaustive!(DropReason, DropReason: Retries BacklogEvents BacklogBytes BacklogAge Discarded EndpointDeleted); units!(DropReason: Retries BacklogEvents BacklogBytes BacklogAge Discarded EndpointDeleted);
call!(<DropReason>::as_str, (DropReason) -> &'static str);
let _: &[DropReason] = &<DropReason>::ALL;
call!(<DropReason>::parse, (&str) -> Option<DropReason>);
call!(<DropReason>::is_resendable, (DropReason) -> bool);
call!(<DropReason>::is_requested, (DropReason) -> bool);
call!(<DropReason>::sends_notice, (DropReason) -> bool);
implements!(DropReason: Deserialize<'static> + Serialize + Clone + Eq + Ord + PartialEq + PartialOrd + Debug + std::hash::Hash + Copy + Send + Sync);
let _: &str = EVICTION_WARNING_PREFIX;
exhaustive!(EnableReason, EnableReason: Manual Recovered); units!(EnableReason: Manual Recovered);
call!(<EnableReason>::as_str, (EnableReason) -> &'static str);
implements!(EnableReason: Clone + Eq + PartialEq + Debug + std::hash::Hash + Copy + Send + Sync);
fields!(Notice { id: String, kind: NoticeKind, at_ms: u64, workspace: WorkspaceId, endpoint: EndpointId, event: Option<EventId>, reason: String, count: Option<u64>, audit: Option<Box<AuditEntry>> }); let _: Notice = literal!(Notice { id kind at_ms workspace endpoint event reason count audit });
call!(<Notice>::of_audit, (AuditEntry, WorkspaceId, u64) -> Notice);
call!(<Notice>::is_about_certificate, (&Notice) -> bool);
call!(<Notice>::is_about_eviction, (&Notice) -> bool);
call!(<Notice>::is_for_owner, (&Notice) -> bool);
implements!(Notice: Clone + Eq + PartialEq + Debug + Send + Sync);
exhaustive!(NoticeKind, NoticeKind: Disabled Enabled Warning Dropped Audit); units!(NoticeKind: Disabled Enabled Warning Dropped Audit);
call!(<NoticeKind>::as_str, (NoticeKind) -> &'static str);
let _: &[NoticeKind] = &<NoticeKind>::ALL;
call!(<NoticeKind>::parse, (&str) -> Option<NoticeKind>);
implements!(NoticeKind: Clone + Eq + Ord + PartialEq + PartialOrd + Debug + std::hash::Hash + Copy + Send + Sync);
exhaustive!(WarningReason, WarningReason: Quota Certificate Dropped Expiring Behind); units!(WarningReason: Quota Certificate Dropped Expiring Behind);
call!(<WarningReason>::as_str, (WarningReason) -> &'static str);
implements!(WarningReason: Clone + Eq + PartialEq + Debug + std::hash::Hash + Copy + Send + Sync);
}
{ use r::decide::pace::{FULL_PACE, GentleStart, PAUSE_MS, Pace, Rate, STEADY_MS, STEADY_MS_MAX};
let _: u32 = FULL_PACE;
fields!(GentleStart { pace: u32, delivered: u32, steady_until_ms: u64, failures: u32 }); let _: GentleStart = literal!(GentleStart { pace delivered steady_until_ms failures });
implements!(GentleStart: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
let _: u64 = PAUSE_MS;
fields!(Pace { interval_us: u64, burst: u32, taken_until_us: u64, start: Option<GentleStart> }); let _: Pace = literal!(Pace { interval_us burst taken_until_us start });
call!(<Pace>::is_limited, (&Pace) -> bool);
call!(<Pace>::set_rate, (&mut Pace, Option<Rate>) -> ());
call!(<Pace>::start_gently, (&mut Pace) -> ());
call!(<Pace>::delays_events, (&Pace, u64) -> bool);
call!(<Pace>::in_flight_max, (&Pace) -> Option<u32>);
call!(<Pace>::token_interval_us, (&Pace) -> u64);
call!(<Pace>::take_token, (&mut Pace, u64) -> u64);
call!(<Pace>::return_token, (&mut Pace) -> ());
call!(<Pace>::record_delivery, (&mut Pace, u64) -> ());
call!(<Pace>::record_failure, (&mut Pace, u64) -> ());
implements!(Pace: Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
fields!(Rate { events: u32, per_seconds: u32, burst: u32 }); let _: Rate = literal!(Rate { events per_seconds burst });
let _: u32 = <Rate>::EVENTS_MAX;
let _: u32 = <Rate>::PER_SECONDS_MAX;
let _: u32 = <Rate>::BURST_MAX;
call!(<Rate>::interval_us, (Rate) -> u64);
implements!(Rate: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
let _: u64 = STEADY_MS;
let _: u64 = STEADY_MS_MAX;
}
{ use r::decide::policy::{ALL_PLANS, ArchivePolicy, ArchivedEvents, GoneRule, IdConflicts, Limits, MenuPath, OnExhausted, Plans, Policy, Quota, QuotaScope};
let _: &str = ALL_PLANS;
fields!(ArchivePolicy { retention: Duration, interval: Duration, buffer_bytes: u64, events: ArchivedEvents });
implements!(ArchivePolicy: Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
units!(ArchivedEvents: Routed All);
implements!(ArchivedEvents: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
exhaustive!(GoneRule, GoneRule: Disable Fail); units!(GoneRule: Disable Fail);
implements!(GoneRule: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
units!(IdConflicts: Discard Reject);
implements!(IdConflicts: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
fields!(Limits { endpoints: u32, backlog_events: u64, backlog_bytes: u64, backlog_age: Duration, dropped_events: u64, dropped_retention: Duration, log_attempts: u64, log_events: u64, log_age: Duration, log_payloads: u64, dedupe_window: Duration }); let _: Limits = literal!(Limits { endpoints backlog_events backlog_bytes backlog_age dropped_events dropped_retention log_attempts log_events log_age log_payloads dedupe_window });
implements!(Limits: Clone + Eq + PartialEq + Default + Debug + Send + Sync);
call!(MenuPath::Named, (String) -> MenuPath); units!(MenuPath: Integrations Unknown);
implements!(MenuPath: Clone + Eq + PartialEq + Default + Debug + Send + Sync);
exhaustive!(OnExhausted, OnExhausted: Drop Hold); units!(OnExhausted: Drop Hold);
call!(<OnExhausted>::as_str, (OnExhausted) -> &'static str);
implements!(OnExhausted: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
fields!(Plans { entitled: Vec<String>, default: String }); let _: Plans = literal!(Plans { entitled default });
call!(<Plans>::check_name, (&str) -> std::result::Result<String, String>);
call!(<Plans>::includes_webhooks, (&Plans, Option<&str>) -> bool);
call!(<Plans>::are_all_entitled, (&Plans) -> bool);
call!(<Plans>::spelling, (&Plans, String) -> String);
implements!(Plans: Clone + Eq + PartialEq + Debug + Send + Sync);
fields!(Policy { timeout: Duration, timeout_max: Option<Duration>, retry_delays: Vec<Duration>, retry_after_max: Duration, success: SuccessRule, endpoint_success: bool, gone: GoneRule, on_exhausted: OnExhausted, quota: Quota, recovery: Vec<Duration>, recover_by_default: bool, gentle_enable: bool, egress_controls: bool, verify_urls: bool, signature: Option<Arc<CustomSignature>>, plans: Plans, limits: Limits, memory_max: Option<u64>, evict_behind: bool, id_conflicts: IdConflicts, user_agent: Option<HeaderValue>, archive: Option<ArchivePolicy>, menu_path: MenuPath });
call!(<Policy>::longest_timeout, (&Policy) -> Duration);
implements!(Policy: Clone + Eq + PartialEq + Default + Debug + Send + Sync);
fields!(Quota { limit: u32, window: Duration, scope: QuotaScope }); let _: Quota = literal!(Quota { limit window scope });
implements!(Quota: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
exhaustive!(QuotaScope, QuotaScope: Workspace Endpoint); units!(QuotaScope: Workspace Endpoint);
implements!(QuotaScope: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
}
{ use r::decide::quota::{ErrorWindow, TOKEN_FAILURE_INTERVAL_MS, crosses_half, exceeds};
call!(<ErrorWindow>::record, (&mut ErrorWindow, u64, &EndpointId) -> ());
call!(<ErrorWindow>::has_recent, (&ErrorWindow, &EndpointId, u64, u64) -> bool);
call!(<ErrorWindow>::expire, (&mut ErrorWindow, u64, u64) -> ());
call!(<ErrorWindow>::remove_after, (&mut ErrorWindow, u64) -> ());
call!(<ErrorWindow>::remove_endpoint, (&mut ErrorWindow, &EndpointId) -> ());
call!(<ErrorWindow>::oldest_ms, (&ErrorWindow) -> Option<u64>);
call!(<ErrorWindow>::count, (&ErrorWindow) -> u32);
call!(<ErrorWindow>::count_of, (&ErrorWindow, &EndpointId) -> u32);
implements!(ErrorWindow: Clone + Default + Debug + Send + Sync);
let _: u64 = TOKEN_FAILURE_INTERVAL_MS;
call!(crosses_half, (u32, u32) -> bool);
call!(exceeds, (u32, u32) -> bool);
}
{ use r::decide::receiver_auth::{CREDENTIAL_CHARS_MAX, ClientAuth, OAuth2Client, OWN_TOKEN_PARAMS, ReceiverAuth, TOKEN_PARAMS_MAX};
let _: usize = CREDENTIAL_CHARS_MAX;
exhaustive!(ClientAuth, ClientAuth: Basic Post); units!(ClientAuth: Basic Post);
call!(<ClientAuth>::as_str, (ClientAuth) -> &'static str);
let _: &[ClientAuth] = &<ClientAuth>::ALL;
call!(<ClientAuth>::is_default, (&ClientAuth) -> bool);
implements!(ClientAuth: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
fields!(OAuth2Client { token_url: String, client_id: String, client_secret: String, scope: String, params: BTreeMap<String, String>, client_auth: ClientAuth }); let _: OAuth2Client = literal!(OAuth2Client { token_url client_id client_secret scope params client_auth });
implements!(OAuth2Client: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Default + Send + Sync);
let _: &[&str] = &OWN_TOKEN_PARAMS;
exhaustive!(ReceiverAuth, ReceiverAuth: Basic OAuth2); variant!(ReceiverAuth::Basic { username: String, password: String }); let _: ReceiverAuth = literal!(ReceiverAuth::Basic { username password }); call!(ReceiverAuth::OAuth2, (OAuth2Client) -> ReceiverAuth);
implements!(ReceiverAuth: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Debug + Send + Sync);
let _: usize = TOKEN_PARAMS_MAX;
}
{ use r::decide::retry::{AfterFailure, after_failure};
exhaustive!(AfterFailure, AfterFailure: RetryAfter Drop Hold); call!(AfterFailure::RetryAfter, (Duration) -> AfterFailure); units!(AfterFailure: Drop Hold);
call!(<AfterFailure>::under, (AfterFailure, OnExhausted) -> AfterFailure);
implements!(AfterFailure: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
call!(after_failure, (u32, &[Duration]) -> AfterFailure);
}
{ use r::decide::retry_after::{applies_to, parse};
call!(applies_to, (u16) -> bool);
call!(parse, (&str, Duration) -> Option<Duration>);
}
{ use r::decide::route::{Route, Routing, RoutingTable, next_routing_version};
fields!(Route { endpoint: EndpointId, events: Vec<EventType>, generation: u32, lanes: u16, conditions: Conditions }); let _: Route = literal!(Route { endpoint events generation lanes conditions });
call!(<Route>::lane, (&Route, &WorkspaceId, Option<ContactHash>) -> LaneId);
implements!(Route: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Debug + Send + Sync);
fields!(Routing { version: u64, plan: Option<String>, routes: Vec<Route> }); let _: Routing = literal!(Routing { version plan routes });
call!(<Routing>::conditions_size, (&Routing) -> usize);
implements!(Routing: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Default + Debug + Send + Sync);
implements!(RoutingTable: From<Routing>);
call!(<RoutingTable>::new, (Routing, &EventTypes) -> RoutingTable);
call!(<RoutingTable>::version, (&RoutingTable) -> u64);
call!(<RoutingTable>::lanes, (&RoutingTable, &Event, &Plans) -> Vec<LaneId>);
call!(<RoutingTable>::lane_count, (&RoutingTable, &Event, &Plans) -> usize);
call!(<RoutingTable>::subscriber_count, (&RoutingTable, &EventType, &Plans) -> usize);
opaque!(<RoutingTable>::with_condition, (&RoutingTable, &EventType, &Plans) -> dyn Iterator<Item = &EndpointId>);
implements!(RoutingTable: From<Routing> + Default + Debug + Send + Sync);
call!(next_routing_version, (u64, u64) -> u64);
}
{ use r::decide::search_text::{SearchText};
call!(<SearchText>::new, (&str) -> Option<SearchText>);
call!(<SearchText>::is_in, (&SearchText, &str) -> bool);
call!(<SearchText>::is, (&SearchText, &str) -> bool);
implements!(SearchText: Clone + Eq + PartialEq + Debug + Send + Sync);
}
{ use r::decide::signing::{OVERLAP_HOURS, OVERLAP_HOURS_MAX, SECRETS_MAX, Secrets, SignedBy, SigningKey, SigningSecret, TooManySecrets};
let _: u16 = OVERLAP_HOURS;
let _: u16 = OVERLAP_HOURS_MAX;
let _: usize = SECRETS_MAX;
call!(<Secrets>::new, (String) -> Secrets);
opaque!(<Secrets>::iter, (&Secrets) -> dyn Iterator<Item = &SigningSecret>);
call!(<Secrets>::newest, (&Secrets) -> Option<&SigningSecret>);
call!(<Secrets>::signing, (&Secrets, u64) -> &[SigningSecret]);
call!(<Secrets>::signed_by, (&Secrets, u64) -> SignedBy);
call!(<Secrets>::body_signature_until_ms, (&Secrets, u64) -> Option<u64>);
call!(<Secrets>::overlap_until_ms, (&Secrets, u64) -> Option<u64>);
call!(<Secrets>::rotate, (&mut Secrets, String, u64, u16) -> std::result::Result<(), TooManySecrets>);
call!(<Secrets>::import, (&mut Secrets, String, Vec<(String, u64)>, u64) -> ());
call!(<Secrets>::finish, (&mut Secrets, u64) -> bool);
implements!(Secrets: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Default + Debug + Send + Sync);
fields!(SignedBy { oldest: u32, newest: u32 }); let _: SignedBy = literal!(SignedBy { oldest newest });
call!(<SignedBy>::is_first, (&SignedBy) -> bool);
call!(<SignedBy>::contains, (SignedBy, u32) -> bool);
implements!(SignedBy: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
fields!(SigningKey { private_key: String, since_version: u64 }); let _: SigningKey = literal!(SigningKey { private_key since_version });
implements!(SigningKey: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Debug + Send + Sync);
fields!(SigningSecret { text: String, number: u32, until_ms: Option<u64> }); let _: SigningSecret = literal!(SigningSecret { text number until_ms });
implements!(SigningSecret: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Debug + Send + Sync);
let _ = TooManySecrets;
implements!(TooManySecrets: Clone + Eq + PartialEq + std::error::Error + Debug + Display + Copy + Send + Sync);
}
{ use r::decide::sources::{Format, Mapping, Origin, Origins, Property, Source, Sources};
exhaustive!(Format, Format: CloudEvents NestJs); units!(Format: CloudEvents NestJs);
call!(<Format>::as_str, (Format) -> &'static str);
let _: &[Format] = &<Format>::ALL;
call!(<Format>::origins, (Format, Origin) -> Origins);
implements!(Format: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
call!(<Mapping>::new, (Origins) -> Mapping);
call!(<Mapping>::with_format, (Mapping, Format) -> Mapping);
call!(<Mapping>::with_id_parts, (Mapping, Vec<Origin>) -> Mapping);
call!(<Mapping>::with_types, (Mapping, BTreeMap<String, EventType>) -> Mapping);
call!(<Mapping>::with_published_to, (Mapping, Vec<String>) -> Mapping);
call!(<Mapping>::generates_ids, (&Mapping) -> bool);
opaque!(<Mapping>::renamed_types, (&Mapping) -> dyn Iterator<Item = &EventType>);
call!(<Mapping>::identify, (&Mapping, &Message, usize) -> [Option<String>; 2]);
call!(<Mapping>::published_type, (&Mapping, &Message, usize) -> Option<String>);
call!(<Mapping>::order_key, (&Mapping, &Message) -> Option<String>);
implements!(Mapping: Clone + Eq + PartialEq + Debug + Send + Sync);
exhaustive!(Origin, Origin: Body Header Property RoutingKey Segment Value); call!(Origin::Body, (Pointer) -> Origin); call!(Origin::Header, (String) -> Origin); call!(Origin::Property, (Property) -> Origin); call!(Origin::Segment, (usize) -> Origin); call!(Origin::Value, (String) -> Origin); units!(Origin: RoutingKey);
implements!(Origin: Clone + Eq + PartialEq + Debug + Display + Send + Sync);
fields!(Origins { workspace: Origin, event_type: Origin, event_id: Option<Origin>, order_key: Option<Origin>, payload: Pointer }); let _: Origins = literal!(Origins { workspace event_type event_id order_key payload });
implements!(Origins: Clone + Eq + PartialEq + Debug + Send + Sync);
exhaustive!(Property, Property: MessageId CorrelationId Type AppId UserId ReplyTo ClusterId ContentType Timestamp); units!(Property: MessageId CorrelationId Type AppId UserId ReplyTo ClusterId ContentType Timestamp);
call!(<Property>::as_str, (Property) -> &'static str);
let _: &[Property] = &<Property>::ALL;
implements!(Property: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
fields!(Source { exchange: String, keys: Vec<String>, mapping: Mapping }); let _: Source = literal!(Source { exchange keys mapping });
{ async fn f<I1: FnOnce() -> EventId>() { call!(<Source>::decode, (&Source, &Message, &EventTypes, usize, I1) -> std::result::Result<Event, Rejection>); } }
call!(<Source>::has_key_for, (&Source, &str) -> bool);
implements!(Source: Clone + Eq + PartialEq + Debug + Send + Sync);
call!(<Sources>::new, (Vec<Source>) -> Sources);
call!(<Sources>::none, () -> &'static Sources);
call!(<Sources>::as_slice, (&Sources) -> &[Source]);
call!(<Sources>::has_exchange, (&Sources, &str) -> bool);
call!(<Sources>::of, (&Sources, &Message) -> Option<&Source>);
implements!(Sources: Clone + Eq + PartialEq + Default + Debug + Send + Sync);
}
{ use r::decide::subscription::{ALL_EVENTS, SkipReason, includes, is_subscribed, overlaps, parse_wildcard, skip_reason, wildcard_prefix};
let _: &str = ALL_EVENTS;
exhaustive!(SkipReason, SkipReason: Unsubscribed Erased); units!(SkipReason: Unsubscribed Erased);
call!(<SkipReason>::as_str, (SkipReason) -> &'static str);
let _: &[SkipReason] = &<SkipReason>::ALL;
implements!(SkipReason: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Debug + std::hash::Hash + Copy + Send + Sync);
call!(includes, (&str, &str) -> bool);
call!(is_subscribed, (&[EventType], &EventType) -> bool);
call!(overlaps, (&[EventType], &EventType) -> bool);
call!(parse_wildcard, (&str) -> Option<EventType>);
call!(skip_reason, (&[EventType], &EventType, bool, bool) -> Option<SkipReason>);
call!(wildcard_prefix, (&str) -> Option<&str>);
}
{ use r::decide::success::{FINAL_STATUSES, InvalidSuccessRule, Statuses, SuccessRule};
let _: RangeInclusive<u16> = FINAL_STATUSES;
let _ = InvalidSuccessRule;
implements!(InvalidSuccessRule: Clone + Eq + PartialEq + std::error::Error + Debug + Display + Copy + Send + Sync);
opaque!(<Statuses>::iter, (Statuses) -> dyn Iterator<Item = u16>);
implements!(Statuses: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
}
{ use r::decide::takeover::{LEASE_MARGIN, StoreAvailability};
let _: Duration = LEASE_MARGIN;
call!(<StoreAvailability>::record_reply, (&mut StoreAvailability, Duration) -> ());
call!(<StoreAvailability>::record_failure, (&mut StoreAvailability, Partition, Duration) -> ());
call!(<StoreAvailability>::record_due_lanes, (&mut StoreAvailability, Partition, u64) -> ());
call!(<StoreAvailability>::takeover_until_ms, (&StoreAvailability, Partition, Duration) -> u64);
implements!(StoreAvailability: Default + Debug + Send + Sync);
}
{ use r::decide::text::{BYTE_ORDER_MARK, check_name, escape_invisible, is_invisible, is_invisible_outside_words, one_line, unicode_escape};
let _: char = BYTE_ORDER_MARK;
call!(check_name, (&str, usize, &str) -> std::result::Result<&str, String>);
call!(escape_invisible, (&str) -> Cow<'_, str>);
call!(is_invisible, (char) -> bool);
call!(is_invisible_outside_words, (char) -> bool);
call!(one_line, (&str, usize) -> String);
call!(unicode_escape, (char) -> String);
}
{ use r::decide::trace::{Traceparent};
call!(<Traceparent>::parse, (&str) -> Option<Traceparent>);
call!(<Traceparent>::attempt, (Traceparent, &EndpointId, &EventId, u32, Duration) -> Traceparent);
call!(<Traceparent>::append, (Option<Traceparent>, &WorkspaceId, &EventId) -> Traceparent);
call!(<Traceparent>::continue_or_start, (Option<Traceparent>, u128, u64) -> Traceparent);
call!(<Traceparent>::sampled, (Traceparent) -> Traceparent);
call!(<Traceparent>::is_sampled, (Traceparent) -> bool);
call!(<Traceparent>::trace, (Traceparent) -> u128);
call!(<Traceparent>::span, (Traceparent) -> u64);
implements!(Traceparent: Clone + Eq + PartialEq + Debug + Display + Copy + Send + Sync);
}
{ use r::deliver::{Components, Deliverer, Options, Waker};
fields!(Components { store: Arc<dyn Store>, sender: Arc<dyn r::webhook::Sender>, clock: Clock, telemetry: Telemetry }); let _: Components = literal!(Components { store sender clock telemetry });
implements!(Components: Clone + Send + Sync);
call!(<Deliverer>::new, (Options, Components, Arc<Members>) -> Deliverer);
call!(<Deliverer>::waker, (&Deliverer) -> Waker);
awaits!(<Deliverer>::run, (Deliverer, CancellationToken) -> ());
implements!(Deliverer: Send + Sync);
fields!(Options { member: String, partitions: u16, policy: Arc<Policy>, inflight_max: usize, slow_max: usize, grace: Duration, seed: [u8; 32] }); let _: Options = literal!(Options { member partitions policy inflight_max slow_max grace seed });
implements!(Options: Clone + Debug + Send + Sync);
call!(<Waker>::notify_ready, (&Waker, Vec<LaneId>) -> ());
awaits!(<Waker>::listen, (Waker, String, Arc<dyn Store>, CancellationToken) -> ());
call!(<Waker>::reserve, (&Waker, &[Append]) -> Option<Box<dyn PermitReservation>>);
implements!(Waker: Clone + Send + Sync);
}
{ use r::deliver::announce::{Announcer};
call!(<Announcer>::start, (Arc<Members>, Option<Waker>, u16, Arc<dyn Store>, CancellationToken) -> Announcer);
call!(<Announcer>::may_reserve, (&Announcer, Partition) -> bool);
call!(<Announcer>::reserve, (&Announcer, &[Append]) -> Option<Box<dyn PermitReservation>>);
call!(<Announcer>::notify_ready, (&Announcer, Vec<LaneId>) -> ());
implements!(Announcer: ReadyNotifier + Clone + Send + Sync);
}
{ use r::deliver::members::{Members};
call!(<Members>::new, (Option<String>, u16) -> Arc<Members>);
call!(<Members>::owner, (&Members, Partition) -> Option<String>);
call!(<Members>::is_mine, (&Members, Partition) -> bool);
awaits!(<Members>::leave, (&Members, &dyn Store) -> ());
awaits!(<Members>::send_heartbeats, (Arc<Members>, Arc<dyn Store>, Telemetry, CancellationToken) -> ());
implements!(Members: Send + Sync);
}
{ use r::deliver::resolve::{ADDRESSES_MAX, Lookup, NameServersDown, Resolver, SOCKETS_PER_LOOKUP, SystemResolver};
let _: usize = ADDRESSES_MAX;
implements!(dyn Lookup: Send + Sync);
awaits!(Lookup::lookup, (&dyn Lookup, &str) -> std::io::Result<Vec<IpAddr>>);
call!(Lookup::known, (&dyn Lookup, &str) -> Option<std::io::Result<Vec<IpAddr>>>);
awaits!(Lookup::were_down, (&dyn Lookup, Instant) -> bool);
let _ = NameServersDown;
implements!(NameServersDown: Clone + std::error::Error + Debug + Display + Copy + Send + Sync);
call!(<Resolver>::new, (Arc<Guard>, Arc<dyn Lookup>, Arc<_>) -> Resolver);
awaits!(<Resolver>::resolve, (&Resolver, &str, &WorkspaceId, Option<_>) -> std::result::Result<Vec<IpAddr>, ResolveError>);
awaits!(<Resolver>::were_down, (&Resolver, Instant) -> bool);
implements!(Resolver: Clone + Send + Sync);
let _: usize = SOCKETS_PER_LOOKUP;
let _ = SystemResolver;
implements!(SystemResolver: Lookup + Send + Sync);
}
{ use r::deliver::send::{EgressProxy, HttpOptions, HttpSender, SetupError, install_crypto};
call!(<EgressProxy>::parse, (&str) -> std::result::Result<EgressProxy, _>);
implements!(EgressProxy: Clone + Debug + Send + Sync);
fields!(HttpOptions { timeout: Duration, extra_roots: Option<Vec<u8>>, egress_proxy: Option<EgressProxy> }); let _: HttpOptions = literal!(HttpOptions { timeout extra_roots egress_proxy });
implements!(HttpOptions: Clone + Debug + Send + Sync);
call!(<HttpSender>::new, (&HttpOptions, Arc<Guard>, Arc<dyn Lookup>, Clock) -> std::result::Result<HttpSender, SetupError>);
call!(<HttpSender>::with_names_of, (HttpSender, Option<&CustomSignature>) -> HttpSender);
implements!(HttpSender: r::webhook::Sender + Debug + Send + Sync);
exhaustive!(SetupError, SetupError: ExtraRoots); call!(SetupError::ExtraRoots, (String) -> SetupError);
implements!(SetupError: std::error::Error + Debug + Display + Send + Sync);
call!(install_crypto, () -> ());
}
{ use r::deliver::send::dns::{Dns};
}
{ use r::deliver::send::dns::system::{SystemLookup};
}
{ use r::deliver::send::resolve::{ADDRESSES_MAX, Lookup, NameServersDown, Resolver, SOCKETS_PER_LOOKUP, SystemResolver};
}
{ use r::deliver::send::shortage::{of};
}
{ use r::deliver::shortage::{of};
call!(of, (&std::io::Error) -> Option<Shortage>);
}
{ use r::deliver::sign::{Context, Diagnosis, Forged, InvalidPrivateKey, KeyPair, KeyPart, Mistake, PREFIX, Received, SECRET_BYTES, SECRET_TEXT_MAX, SIGNATURE_BYTES, Secret, SecretProblem, Signature, TOLERANCE, Verdict, VerificationError, diagnose, diagnose_with, private_key};
fields!(Context<'_> { signing: &[Secret], expired: &[Secret], others: &[(EndpointId, Secret)], sent_body: Option<&[u8]>, now: Duration, tolerance: Duration }); let _: Context<'_> = literal!(Context { signing expired others sent_body now tolerance });
implements!(Context<'_>: Clone + Debug + Copy + Send + Sync);
fields!(Diagnosis { standard: Verdict, body: Verdict, custom: Option<(Name, Verdict)> }); let _: Diagnosis = literal!(Diagnosis { standard body custom });
call!(<Diagnosis>::is_genuine, (&Diagnosis) -> bool);
call!(<Diagnosis>::is_unexplained, (&Diagnosis) -> bool);
opaque!(<Diagnosis>::verdicts, (&Diagnosis) -> dyn Iterator<Item = (&str, &Verdict)>);
implements!(Diagnosis: Clone + Eq + PartialEq + Debug + Send + Sync);
let _ = InvalidPrivateKey;
implements!(InvalidPrivateKey: Clone + Eq + PartialEq + std::error::Error + Debug + Display + Copy + Send + Sync);
call!(<KeyPair>::parse, (EndpointId, &str) -> std::result::Result<KeyPair, InvalidPrivateKey>);
call!(<KeyPair>::public_key, (&KeyPair) -> String);
call!(<KeyPair>::sign, (&KeyPair, &str, &str, &[u8]) -> String);
call!(<KeyPair>::challenge_response, (&KeyPair, &str) -> String);
implements!(KeyPair: Debug + Send + Sync);
exhaustive!(KeyPart, KeyPart: Whole Encoded Decoded WholeDecoded); units!(KeyPart: Whole Encoded Decoded WholeDecoded);
implements!(KeyPart: Clone + Eq + PartialEq + Debug + Display + Copy + Send + Sync);
exhaustive!(Mistake, Mistake: MissingHeader InvalidTimestamp OutsideTolerance PreviousSecret OtherEndpoint WrongKey OnlyBodySigned Hexadecimal WrongFormat NotInFormat OuterWhitespace Reserialized BodyChanged Unknown); call!(Mistake::MissingHeader, (HeaderName) -> Mistake); variant!(Mistake::OutsideTolerance { age_seconds: i64 }); let _: Mistake = literal!(Mistake::OutsideTolerance { age_seconds }); call!(Mistake::OtherEndpoint, (EndpointId) -> Mistake); variant!(Mistake::WrongKey { used: KeyPart, expected: KeyPart }); let _: Mistake = literal!(Mistake::WrongKey { used expected }); variant!(Mistake::NotInFormat { format: String, encoding: Encoding }); let _: Mistake = literal!(Mistake::NotInFormat { format encoding }); variant!(Mistake::Reserialized { by: Option<JsonWriter> }); let _: Mistake = literal!(Mistake::Reserialized { by }); variant!(Mistake::BodyChanged { at: usize }); let _: Mistake = literal!(Mistake::BodyChanged { at }); units!(Mistake: InvalidTimestamp PreviousSecret OnlyBodySigned Hexadecimal WrongFormat OuterWhitespace Unknown);
let _: &[&str] = &<Mistake>::CODES;
call!(<Mistake>::code, (&Mistake) -> &'static str);
implements!(Mistake: Clone + Eq + PartialEq + Debug + Display + Send + Sync);
let _: &str = PREFIX;
fields!(Received<'_> { id: &str, timestamp: &str, body: &[u8] }); let _: Received<'_> = literal!(Received { id timestamp body });
implements!(Received<'_>: Clone + Debug + Copy + Send + Sync);
let _: usize = SECRET_BYTES;
let _: usize = SECRET_TEXT_MAX;
let _: usize = SIGNATURE_BYTES;
call!(<Secret>::verify_body, (&Secret, &[u8], &str) -> bool);
call!(<Secret>::verify_standard, (&Secret, Received<'_>, &str, Duration, Duration) -> std::result::Result<(), VerificationError>);
call!(<Secret>::from_random, ([u8; 24]) -> Secret);
call!(<Secret>::from_text, (&str) -> Secret);
call!(<Secret>::is_standard, (&str) -> bool);
call!(<Secret>::parse, (&str) -> std::result::Result<Secret, SecretProblem>);
call!(<Secret>::expose, (&Secret) -> &str);
call!(<Secret>::sign_body, (&Secret, &[u8]) -> Signature);
call!(<Secret>::sign_standard, (&Secret, &str, &str, &[u8]) -> Option<Signature>);
call!(<Secret>::challenge_response, (&Secret, &str) -> Option<String>);
implements!(Secret: Clone + Eq + PartialEq + Debug + Send + Sync);
exhaustive!(SecretProblem, SecretProblem: Length NotBase64); units!(SecretProblem: Length NotBase64);
implements!(SecretProblem: Clone + Eq + PartialEq + std::error::Error + Debug + Display + Copy + Send + Sync);
call!(<Signature>::as_str, (&Signature) -> &str);
call!(<Signature>::as_bytes, (&Signature) -> &[u8]);
implements!(Signature: Clone + Debug + Copy + Send + Sync);
let _: Duration = TOLERANCE;
let _: Verdict = any::<std::result::Result<Vec<usize>, Mistake>>();
exhaustive!(VerificationError, VerificationError: UnsupportedSecret InvalidTimestamp OutsideTolerance Mismatch); units!(VerificationError: UnsupportedSecret InvalidTimestamp OutsideTolerance Mismatch);
implements!(VerificationError: Clone + Eq + PartialEq + std::error::Error + Debug + Display + Copy + Send + Sync);
call!(diagnose, (&HeaderMap, &[u8], &Context<'_>) -> Diagnosis);
call!(diagnose_with, (Option<&CustomSignature>, &HeaderMap, &[u8], &Context<'_>) -> Diagnosis);
call!(private_key, ([u8; 32]) -> String);
}
{ use r::dev::{Options, run};
implements!(Options: Args + FromArgMatches + Clone + Debug + Send + Sync);
call!(run, (Options, axum::Router<Arc<Api>>) -> anyhow::Result<()>);
}
{ use r::dns::{Dns};
call!(<Dns>::new, (&[u8], &[u8]) -> std::io::Result<Dns>);
call!(<Dns>::from_servers, (&[SocketAddr], &[u8]) -> std::io::Result<Dns>);
implements!(Dns: Lookup + Send + Sync);
}
{ use r::dns::system::{SystemLookup};
call!(<SystemLookup>::new, (Vec<SocketAddr>) -> SystemLookup);
implements!(SystemLookup: Lookup + Default + Send + Sync);
}
{ use r::message::{BODY_BYTES_HEADER, CONTACT_HEADER, FieldValue, ID_HEADER, Message, Properties, READER_HEADERS, SOURCE_HEADER, TRACEPARENT_HEADER, Tag, UNREADABLE_HEADER, USER_HEADER, WORKSPACE_HEADER};
let _: &str = BODY_BYTES_HEADER;
let _: &str = CONTACT_HEADER;
exhaustive!(FieldValue, FieldValue: Text Boolean Int8 UInt8 Int16 UInt16 Int32 UInt32 Int64 Float Double Decimal Timestamp Bytes Array Table Void); call!(FieldValue::Text, (Vec<u8>) -> FieldValue); call!(FieldValue::Boolean, (bool) -> FieldValue); call!(FieldValue::Int8, (i8) -> FieldValue); call!(FieldValue::UInt8, (u8) -> FieldValue); call!(FieldValue::Int16, (i16) -> FieldValue); call!(FieldValue::UInt16, (u16) -> FieldValue); call!(FieldValue::Int32, (i32) -> FieldValue); call!(FieldValue::UInt32, (u32) -> FieldValue); call!(FieldValue::Int64, (i64) -> FieldValue); call!(FieldValue::Float, (f32) -> FieldValue); call!(FieldValue::Double, (f64) -> FieldValue); variant!(FieldValue::Decimal { scale: u8, value: u32 }); let _: FieldValue = literal!(FieldValue::Decimal { scale value }); call!(FieldValue::Timestamp, (u64) -> FieldValue); call!(FieldValue::Bytes, (Vec<u8>) -> FieldValue); call!(FieldValue::Array, (Vec<FieldValue>) -> FieldValue); call!(FieldValue::Table, (BTreeMap<String, FieldValue>) -> FieldValue); units!(FieldValue: Void);
call!(<FieldValue>::as_text, (&FieldValue) -> Option<&str>);
implements!(FieldValue: Clone + PartialEq + From<&'static str> + Debug + Send + Sync);
let _: &str = ID_HEADER;
fields!(Message { tag: Tag, routing_key: String, properties: Properties, body: Bytes, redelivered: bool }); let _: Message = literal!(Message { tag routing_key properties body redelivered });
call!(<Message>::decode, (&Message, &EventTypes, usize) -> std::result::Result<Event, Rejection>);
call!(<Message>::decode_with, (&Message, &Sources, &EventTypes, usize) -> std::result::Result<Event, Rejection>);
call!(<Message>::published_type, (&Message, &Sources, usize) -> Option<String>);
call!(<Message>::source, (&Message) -> Option<&str>);
call!(<Message>::set_source, (&mut Message, &[u8]) -> ());
call!(<Message>::user, (&Message) -> Option<&str>);
call!(<Message>::identify, (&Message, &Sources) -> [Option<String>; 2]);
call!(<Message>::is_excerpt, (&Message) -> bool);
call!(<Message>::body_bytes, (&Message) -> usize);
call!(<Message>::memory_bytes, (&Message) -> usize);
call!(<Message>::as_published, (&Message) -> PublishedMessage<'_>);
call!(<Message>::workspace, (&Message) -> Option<String>);
call!(<Message>::event_id, (&Message) -> Option<String>);
call!(<Message>::header, (&Message, &str) -> Header<'_>);
call!(<Message>::to_rejected, (&Message, &Rejection) -> OutgoingMessage);
implements!(Message: Clone + PartialEq + Debug + Send + Sync);
fields!(Properties { content_type: Option<String>, content_encoding: Option<String>, headers: BTreeMap<String, FieldValue>, delivery_mode: Option<u8>, priority: Option<u8>, correlation_id: Option<String>, reply_to: Option<String>, expiration: Option<String>, message_id: Option<String>, timestamp: Option<u64>, kind: Option<String>, user_id: Option<String>, app_id: Option<String>, cluster_id: Option<String> }); let _: Properties = literal!(Properties { content_type content_encoding headers delivery_mode priority correlation_id reply_to expiration message_id timestamp kind user_id app_id cluster_id });
call!(<Properties>::memory_bytes, (&Properties) -> usize);
implements!(Properties: Clone + PartialEq + Default + Debug + Send + Sync);
let _: &[&str] = &READER_HEADERS;
let _: &str = SOURCE_HEADER;
let _: &str = TRACEPARENT_HEADER;
fields!(Tag { 0: u64 }); let _: Tag = literal!(Tag { 0 });
implements!(Tag: Clone + Eq + Ord + PartialEq + PartialOrd + Debug + Copy + Send + Sync);
let _: &str = UNREADABLE_HEADER;
let _: &str = USER_HEADER;
let _: &str = WORKSPACE_HEADER;
}
{ use r::notify::{NotificationChannel, NotificationChannels, SendFailure, SendResult, run};
implements!(dyn NotificationChannel: Send + Sync);
awaits!(NotificationChannel::send, (&dyn NotificationChannel, &Notice) -> std::result::Result<SendResult, SendFailure>);
fields!(NotificationChannels { amqp: Option<Arc<dyn NotificationChannel>>, mail: Option<Arc<dyn NotificationChannel>>, urls: Vec<(Channel, Arc<dyn NotificationChannel>)> }); let _: NotificationChannels = literal!(NotificationChannels { amqp mail urls });
implements!(NotificationChannels: Clone + Default + Send + Sync);
exhaustive!(SendFailure, SendFailure: NoticeRefused Throttled Undeliverable ChannelUnavailable Postponed); call!(SendFailure::NoticeRefused, (String) -> SendFailure); call!(SendFailure::Throttled, (String, Duration) -> SendFailure); call!(SendFailure::Undeliverable, (String) -> SendFailure); call!(SendFailure::ChannelUnavailable, (String) -> SendFailure); call!(SendFailure::Postponed, (Shortage) -> SendFailure);
implements!(SendFailure: Clone + Eq + PartialEq + std::error::Error + Debug + Display + Send + Sync);
exhaustive!(SendResult, SendResult: Sent NoRecipients); units!(SendResult: Sent NoRecipients);
implements!(SendResult: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
awaits!(run, (u16, Arc<dyn Store>, NotificationChannels, Telemetry, CancellationToken) -> ());
}
{ use r::notify::mail::{EmailBody, EmailWriter};
fields!(EmailBody { subject: String, text: String, html: String, link: Option<String> }); let _: EmailBody = literal!(EmailBody { subject text html link });
call!(<EmailBody>::of, (&Notice, &_, &Policy, Option<&Url>) -> EmailBody);
implements!(EmailBody: Clone + Eq + PartialEq + Debug + Send + Sync);
fields!(EmailWriter { store: Arc<dyn Store>, policy: Arc<Policy>, public_url: Option<Url>, platform: String }); let _: EmailWriter = literal!(EmailWriter { store policy public_url platform });
awaits!(<EmailWriter>::write, (&EmailWriter, &Notice) -> std::result::Result<Option<(Vec<String>, EmailBody)>, String>);
awaits!(<EmailWriter>::write_body, (&EmailWriter, &Notice) -> std::result::Result<EmailBody, String>);
implements!(EmailWriter: Clone + Send + Sync);
}
{ use r::notify::outcome::{AuditMessage, Outcome, OutcomeChannel, example_audit_message, example_message, routing_key};
implements!(AuditMessage<'_>: Serialize + Send + Sync + ToSchema);
implements!(Outcome<'_>: Serialize + Send + Sync + ToSchema);
fields!(OutcomeChannel { 0: Arc<dyn Publisher> }); let _: OutcomeChannel = literal!(OutcomeChannel { 0 });
implements!(OutcomeChannel: NotificationChannel + Send + Sync);
call!(example_audit_message, () -> Bytes);
call!(example_message, (NoticeKind, &str) -> Bytes);
call!(routing_key, (AuditAction) -> String);
}
{ use r::notify::smtp::{EmailChannel, Sender, SmtpRelay};
fields!(EmailChannel { writer: EmailWriter, relay: SmtpRelay, from: Sender }); let _: EmailChannel = literal!(EmailChannel { writer relay from });
implements!(EmailChannel: NotificationChannel + Send + Sync);
call!(<Sender>::parse, (&str) -> Option<Sender>);
call!(<Sender>::address, (&Sender) -> &lettre::Address);
implements!(Sender: Clone + Eq + PartialEq + Debug + Display + Send + Sync);
call!(<SmtpRelay>::parse, (&str) -> std::result::Result<SmtpRelay, _>);
call!(<SmtpRelay>::with_credentials, (SmtpRelay, String, String) -> Option<SmtpRelay>);
call!(<SmtpRelay>::address, (&SmtpRelay) -> String);
awaits!(<SmtpRelay>::check, (&SmtpRelay) -> std::result::Result<(), String>);
{ async fn f<I1: FnOnce(&[lettre::Address]) -> Vec<u8>>() { awaits!(<SmtpRelay>::send, (&SmtpRelay, &lettre::Address, &[lettre::Address], I1) -> std::result::Result<Vec<String>, SendFailure>); } }
implements!(SmtpRelay: Clone + Debug + Send + Sync);
}
{ use r::notify::urls::{UrlChannel};
call!(<UrlChannel>::all, (&EmailWriter, &Arc<dyn r::webhook::Sender>, &Clock) -> Vec<(Channel, Arc<dyn NotificationChannel>)>);
implements!(UrlChannel: NotificationChannel + Send + Sync);
}
{ use r::observe::{};
}
{ use r::observe::finding::{Finding, Severity};
fields!(Finding { severity: Severity, subject: &'static str, text: String }); let _: Finding = literal!(Finding { severity subject text });
{ async fn f<I1: Into<String>>() { call!(<Finding>::new, (Severity, &'static str, I1) -> Finding); } }
implements!(Finding: Serialize + Clone + Eq + PartialEq + Debug + Send + Sync);
exhaustive!(Severity, Severity: Ok Skipped Warning Problem); units!(Severity: Ok Skipped Warning Problem);
call!(<Severity>::as_str, (Severity) -> &'static str);
implements!(Severity: Serialize + Clone + Eq + Ord + PartialEq + PartialOrd + Debug + Copy + Send + Sync);
}
{ use r::observe::health::{Health, Missing, Readiness, Roles, ops_routes};
call!(<Health>::new, (Roles) -> Health);
call!(<Health>::drain, (&Health) -> ());
call!(<Health>::readiness, (&Health) -> Readiness);
call!(<Health>::readiness_of, (&Health, &str) -> Readiness);
implements!(Health: Sink + Send + Sync);
fields!(Missing { what: &'static str, needed_by: Vec<&'static str>, detail: String }); let _: Missing = literal!(Missing { what needed_by detail });
implements!(Missing: Serialize + Clone + Eq + PartialEq + Debug + Send + Sync);
fields!(Readiness { ready: bool, missing: Vec<Missing>, degraded: Vec<Missing> }); let _: Readiness = literal!(Readiness { ready missing degraded });
implements!(Readiness: Serialize + Clone + Eq + PartialEq + Debug + Send + Sync);
fields!(Roles { router: bool, deliverer: bool, api: bool, notifier: bool }); let _: Roles = literal!(Roles { router deliverer api notifier });
call!(<Roles>::name, (Roles) -> String);
implements!(Roles: Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
call!(ops_routes, (Arc<Metrics>, Arc<Health>) -> axum::Router);
}
{ use r::observe::log::{Log, LogError, LogFormat, LogSink, check_filter, init};
fields!(Log { filter: String, format: LogFormat }); let _: Log = literal!(Log { filter format });
implements!(Log: Clone + Eq + PartialEq + Debug + Send + Sync);
exhaustive!(LogError, LogError: InvalidFilter AlreadyInitialised); call!(LogError::InvalidFilter, (tracing_subscriber::filter::ParseError) -> LogError); call!(LogError::AlreadyInitialised, (TryInitError) -> LogError);
implements!(LogError: From<tracing_subscriber::filter::ParseError> + From<TryInitError> + std::error::Error + Debug + Display + Send + Sync);
exhaustive!(LogFormat, LogFormat: Json Text); units!(LogFormat: Json Text);
implements!(LogFormat: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
implements!(LogSink: Sink + Default + Debug + Send + Sync);
call!(check_filter, (&str) -> std::result::Result<(), String>);
call!(init, (&Log) -> std::result::Result<(), LogError>);
}
{ use r::observe::metrics::{CONTENT_TYPE, Metrics};
let _: &str = CONTENT_TYPE;
call!(<Metrics>::new, (&EventTypes) -> Metrics);
call!(<Metrics>::set_schema_version, (&Metrics, u64) -> ());
call!(<Metrics>::attempts_in_progress, (&Metrics) -> i64);
call!(<Metrics>::render, (&Metrics) -> Vec<u8>);
implements!(Metrics: Sink + Send + Sync);
}
{ use r::observe::operation::{StoreOperation};
exhaustive!(StoreOperation, StoreOperation: Append Attempts AuditLog Claim Commit ConditionHours CountConditions CutHistory CutJournal DeleteEndpoint DeleteWorkspace Disable Dropped DroppedSpan Due Enable Endpoint Endpoints EndpointsAmong Erase EraseContact Evict FindEndpoints FindEvent Get GetAndDelete GiveBack Heartbeat History JournalStatus KeptPayloads LeaseFollowers LeaseNotices Leave LocateEvent LogReach Maintain MemoryReports MemoryUsage NoticeUrls NotifyReady Overview PartitionStats Persist PutEndpoint PutIfAbsent PutMemoryReport PutNoticeUrl PutReplay PutWorkspace Quota ReadJournal RecordAudit RecordTest Renew Replay Replaying Resend Resendable Restore HandOver Retrying RevokeTokens Routing Search Settle Stats TokenGeneration TrimJournal Unblock Workspace Workspaces); units!(StoreOperation: Append Attempts AuditLog Claim Commit ConditionHours CountConditions CutHistory CutJournal DeleteEndpoint DeleteWorkspace Disable Dropped DroppedSpan Due Enable Endpoint Endpoints EndpointsAmong Erase EraseContact Evict FindEndpoints FindEvent Get GetAndDelete GiveBack Heartbeat History JournalStatus KeptPayloads LeaseFollowers LeaseNotices Leave LocateEvent LogReach Maintain MemoryReports MemoryUsage NoticeUrls NotifyReady Overview PartitionStats Persist PutEndpoint PutIfAbsent PutMemoryReport PutNoticeUrl PutReplay PutWorkspace Quota ReadJournal RecordAudit RecordTest Renew Replay Replaying Resend Resendable Restore HandOver Retrying RevokeTokens Routing Search Settle Stats TokenGeneration TrimJournal Unblock Workspace Workspaces);
call!(<StoreOperation>::as_str, (StoreOperation) -> &'static str);
let _: &[StoreOperation] = <StoreOperation>::ALL;
implements!(StoreOperation: Clone + Eq + Ord + PartialEq + PartialOrd + Debug + Display + Copy + Send + Sync);
}
{ use r::observe::telemetry::{ArchiveWork, DurabilityGap, InflightPool, IntakeStop, NoticeOutcome, Sink, Telemetry, TelemetryEvent};
units!(ArchiveWork: Write Read Clean);
call!(<ArchiveWork>::as_str, (ArchiveWork) -> &'static str);
let _: &[ArchiveWork] = <ArchiveWork>::ALL;
implements!(ArchiveWork: Clone + Eq + Ord + PartialEq + PartialOrd + Debug + std::hash::Hash + Copy + Send + Sync);
exhaustive!(DurabilityGap, DurabilityGap: ReplicaMissing WaitRefused); units!(DurabilityGap: ReplicaMissing WaitRefused);
call!(<DurabilityGap>::as_str, (DurabilityGap) -> &'static str);
let _: &[DurabilityGap] = &<DurabilityGap>::ALL;
implements!(DurabilityGap: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
exhaustive!(InflightPool, InflightPool: Healthy Suspect Slow); units!(InflightPool: Healthy Suspect Slow);
call!(<InflightPool>::as_str, (InflightPool) -> &'static str);
let _: &[InflightPool] = &<InflightPool>::ALL;
implements!(InflightPool: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
exhaustive!(IntakeStop, IntakeStop: StoreFull StoreUnavailable StoreRefuses Durability StoreLost); units!(IntakeStop: StoreFull StoreUnavailable StoreRefuses Durability StoreLost);
call!(<IntakeStop>::as_str, (IntakeStop) -> &'static str);
let _: &[IntakeStop] = &<IntakeStop>::ALL;
implements!(IntakeStop: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
exhaustive!(NoticeOutcome, NoticeOutcome: Sent Failed GivenUp); units!(NoticeOutcome: Sent Failed GivenUp);
call!(<NoticeOutcome>::as_str, (NoticeOutcome) -> &'static str);
let _: &[NoticeOutcome] = &<NoticeOutcome>::ALL;
implements!(NoticeOutcome: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
implements!(dyn Sink: Send + Sync);
call!(Sink::record, (&dyn Sink, &TelemetryEvent<'_>) -> ());
{ async fn f<I1: IntoIterator<Item = Arc<dyn Sink>>>() { call!(<Telemetry>::new, (I1) -> Telemetry); } }
call!(<Telemetry>::with_traces, (Telemetry, Arc<dyn Traces>) -> Telemetry);
call!(<Telemetry>::traces, (&Telemetry) -> &dyn Traces);
call!(<Telemetry>::emit, (&Telemetry, &TelemetryEvent<'_>) -> ());
implements!(Telemetry: Clone + Default + Send + Sync);
variant!(TelemetryEvent::Received { event: &Event }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Received { event }); variant!(TelemetryEvent::SchemaMismatch { event: &Event, rule: &str }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::SchemaMismatch { event rule }); variant!(TelemetryEvent::SchemaUnchecked { event: &Event }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::SchemaUnchecked { event }); variant!(TelemetryEvent::Routed { event_type: &EventType, workspace: &WorkspaceId, event_id: &EventId, lanes: usize, traceparent: Option<&str> }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Routed { event_type workspace event_id lanes traceparent }); variant!(TelemetryEvent::Duplicate { workspace: &WorkspaceId, event_id: &EventId, traceparent: Option<&str> }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Duplicate { workspace event_id traceparent }); variant!(TelemetryEvent::IdConflict { event: &Event }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::IdConflict { event }); variant!(TelemetryEvent::Filtered { event_type: &EventType, endpoints: usize }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Filtered { event_type endpoints }); variant!(TelemetryEvent::Unmatched { workspace: &WorkspaceId, event_id: &EventId, traceparent: Option<&str> }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Unmatched { workspace event_id traceparent }); variant!(TelemetryEvent::Ignored { detail: &str }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Ignored { detail }); variant!(TelemetryEvent::IgnoredType { event_type: &str, exchange: Option<&str> }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::IgnoredType { event_type exchange }); variant!(TelemetryEvent::Rejected { reason: &str, detail: &str, workspace: Option<&str>, event_id: Option<&str>, traceparent: Option<&str> }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Rejected { reason detail workspace event_id traceparent }); variant!(TelemetryEvent::RejectsHeld { count: usize, detail: Option<&str> }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::RejectsHeld { count detail }); variant!(TelemetryEvent::Prioritized { event: &Event, priority: u8 }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Prioritized { event priority }); variant!(TelemetryEvent::Expired { count: u64 }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Expired { count }); variant!(TelemetryEvent::RejectedQueue { messages: u64 }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::RejectedQueue { messages }); variant!(TelemetryEvent::TopologyRestored { entity: &str }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::TopologyRestored { entity }); variant!(TelemetryEvent::Topology { missing: Option<&str> }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Topology { missing }); variant!(TelemetryEvent::Attempted { lane: &LaneId, event_id: &EventId, event_type: &EventType, traceparent: Option<&str>, attempt: u32, outcome: r::decide::attempt::Outcome, status: Option<u16>, detail: Option<&str>, duration: Duration, reconnected: bool, latency: Option<Duration>, queued: bool, retry_in: Option<Duration> }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Attempted { lane event_id event_type traceparent attempt outcome status detail duration reconnected latency queued retry_in }); variant!(TelemetryEvent::BatchSent { lane: &LaneId, batch: BatchLabel, event_id: &EventId, split: Option<FailureReason>, status: Option<u16> }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::BatchSent { lane batch event_id split status }); variant!(TelemetryEvent::Postponed { lane: &LaneId, event_id: &EventId, traceparent: Option<&str>, shortage: Shortage }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Postponed { lane event_id traceparent shortage }); variant!(TelemetryEvent::Skipped { lane: &LaneId, event_id: &EventId, event_type: &EventType, traceparent: Option<&str>, reason: SkipReason }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Skipped { lane event_id event_type traceparent reason }); variant!(TelemetryEvent::Dropped { reason: DropReason, count: u64, workspace: &WorkspaceId, endpoint: Option<&EndpointId>, event_id: Option<&EventId>, traceparent: Option<&str> }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Dropped { reason count workspace endpoint event_id traceparent }); variant!(TelemetryEvent::Disabled { workspace: &WorkspaceId, endpoint: &EndpointId, reason: DisableReason }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Disabled { workspace endpoint reason }); variant!(TelemetryEvent::Enabled { workspace: &WorkspaceId, endpoint: &EndpointId, reason: EnableReason }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Enabled { workspace endpoint reason }); variant!(TelemetryEvent::Restored { workspace: &WorkspaceId, endpoint: &EndpointId, count: u64, left: u64, gone: u64 }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Restored { workspace endpoint count left gone }); variant!(TelemetryEvent::HandedOver { workspace: &WorkspaceId, endpoint: &EndpointId, count: u64 }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::HandedOver { workspace endpoint count }); variant!(TelemetryEvent::Resent { workspace: &WorkspaceId, endpoint: &EndpointId, count: u64, event_id: Option<&EventId> }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Resent { workspace endpoint count event_id }); variant!(TelemetryEvent::ContactErased { workspace: &WorkspaceId, events: u64, attempts: u64, is_complete: bool }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::ContactErased { workspace events attempts is_complete }); variant!(TelemetryEvent::LeaseLost { lane: &LaneId, event_id: &EventId, traceparent: Option<&str> }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::LeaseLost { lane event_id traceparent }); variant!(TelemetryEvent::Notice { id: &str, workspace: &WorkspaceId, endpoint: &EndpointId, channel: Channel, outcome: NoticeOutcome, detail: Option<&str> }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Notice { id workspace endpoint channel outcome detail }); variant!(TelemetryEvent::Broker { connected: bool, detail: Option<&str> }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Broker { connected detail }); variant!(TelemetryEvent::Intake { is_running: bool, reason: Option<IntakeStop>, detail: Option<&str> }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Intake { is_running reason detail }); variant!(TelemetryEvent::Store { connected: bool, detail: Option<&str> }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Store { connected detail }); variant!(TelemetryEvent::Format { format: u64, pending: Option<MigrationStep> }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Format { format pending }); variant!(TelemetryEvent::DataLost { loss: Option<(Partition, &'static str)> }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::DataLost { loss }); variant!(TelemetryEvent::Census { census: _ }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Census { census }); variant!(TelemetryEvent::UnknownRows { list: &'static str, count: u64 }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::UnknownRows { list count }); variant!(TelemetryEvent::PassedOver { work: &'static str, part: &StorePart, error: &StoreError }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::PassedOver { work part error }); variant!(TelemetryEvent::ClockStepped { partition: Partition, step_ms: i64 }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::ClockStepped { partition step_ms }); variant!(TelemetryEvent::WaitsShortened { partition: Partition }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::WaitsShortened { partition }); variant!(TelemetryEvent::Gauges { is_incomplete: bool }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Gauges { is_incomplete }); variant!(TelemetryEvent::NoWorkspaces { events: u64 }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::NoWorkspaces { events }); variant!(TelemetryEvent::Durability { gap: DurabilityGap, is_open: bool, detail: Option<&str> }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Durability { gap is_open detail }); variant!(TelemetryEvent::Inflight { pool: InflightPool, count: usize, max: usize }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Inflight { pool count max }); variant!(TelemetryEvent::Queue { name: &str, ready: u64, lag: Duration }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Queue { name ready lag }); variant!(TelemetryEvent::Request { method: &'static str, route: &str, status: u16, duration: Duration }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Request { method route status duration }); variant!(TelemetryEvent::BacklogEvents { status: EndpointStatus, count: u64 }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::BacklogEvents { status count }); variant!(TelemetryEvent::Backlog { oldest: Duration, oldest_enabled: Duration }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Backlog { oldest oldest_enabled }); variant!(TelemetryEvent::Endpoints { status: EndpointStatus, count: u64 }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Endpoints { status count }); variant!(TelemetryEvent::PacedEndpoints { count: u64 }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::PacedEndpoints { count }); variant!(TelemetryEvent::Memory { used: u64, max: u64 }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Memory { used max }); variant!(TelemetryEvent::MemoryByKind { footprint: Footprint, full_in: Duration }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::MemoryByKind { footprint full_in }); variant!(TelemetryEvent::HistoryCut { rows: u64, payloads: u64 }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::HistoryCut { rows payloads }); variant!(TelemetryEvent::DroppedEvicted { workspace: &WorkspaceId, endpoint: &EndpointId, count: u64 }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::DroppedEvicted { workspace endpoint count }); variant!(TelemetryEvent::ArchiveBacklog { bytes: u64, bytes_max: u64, lag: Duration }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::ArchiveBacklog { bytes bytes_max lag }); variant!(TelemetryEvent::Archived { records: u64 }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::Archived { records }); variant!(TelemetryEvent::ArchiveLost { partition: Partition, records: u64 }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::ArchiveLost { partition records }); variant!(TelemetryEvent::ArchiveFailed { work: ArchiveWork, detail: &str }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::ArchiveFailed { work detail }); variant!(TelemetryEvent::StoreOperation { operation: StoreOperation, duration: Duration }); let _: TelemetryEvent<'_> = literal!(TelemetryEvent::StoreOperation { operation duration });
implements!(TelemetryEvent<'_>: Clone + From<&'static DroppedEvents> + Debug + Send + Sync);
}
{ use r::observe::trace::{AttemptAttributes, EventAttributes, NoTraces, StartedSpan, Traces};
fields!(AttemptAttributes<'_> { lane: &LaneId, event: EventAttributes<'_>, traceparent: Option<&str>, attempt: u32, url: &str }); let _: AttemptAttributes<'_> = literal!(AttemptAttributes { lane event traceparent attempt url });
implements!(AttemptAttributes<'_>: Clone + Debug + Copy + Send + Sync);
fields!(EventAttributes<'_> { workspace: &WorkspaceId, id: &EventId, event_type: &EventType, bytes: usize }); let _: EventAttributes<'_> = literal!(EventAttributes { workspace id event_type bytes });
implements!(EventAttributes<'_>: Clone + From<&'static Event> + Debug + Copy + Send + Sync);
let _ = NoTraces;
implements!(NoTraces: Traces + Send + Sync);
fields!(StartedSpan { parent: Option<Traceparent>, context: Traceparent, at: Duration }); let _: StartedSpan = literal!(StartedSpan { parent context at });
implements!(StartedSpan: Clone + Debug + Copy + Send + Sync);
implements!(dyn Traces: Send + Sync);
call!(Traces::begin_publish, (&dyn Traces, Option<Traceparent>) -> Option<StartedSpan>);
call!(Traces::end_publish, (&dyn Traces, Option<StartedSpan>, EventAttributes<'_>, Option<&'static str>) -> ());
call!(Traces::begin_append, (&dyn Traces, Option<&str>, &WorkspaceId, &EventId) -> Option<StartedSpan>);
call!(Traces::end_append, (&dyn Traces, Option<StartedSpan>, EventAttributes<'_>, usize, usize) -> ());
call!(Traces::record_attempt, (&dyn Traces, &AttemptAttributes<'_>, &FinishedAttempt, r::decide::attempt::Outcome, Duration) -> ());
}
{ use r::public_port::{routes};
call!(routes, (Arc<Api>, axum::Router<Arc<Api>>) -> axum::Router);
}
{ use r::publisher::{BrokerError, DEFAULT_EXCHANGE, OUTCOMES, OutgoingMessage, PERSISTENT, Publisher, ROUTING_KEY_BYTES_MAX};
exhaustive!(BrokerError, BrokerError: Unavailable Refused Unroutable); call!(BrokerError::Unavailable, (String) -> BrokerError); call!(BrokerError::Refused, (String) -> BrokerError); call!(BrokerError::Unroutable, (String) -> BrokerError);
{ async fn f<I1: FnOnce(&str) -> Option<String>>() { call!(<BrokerError>::with_address, (BrokerError, &str, I1) -> BrokerError); } }
implements!(BrokerError: Clone + Eq + PartialEq + std::error::Error + Debug + Display + Send + Sync);
let _: &str = DEFAULT_EXCHANGE;
let _: &str = OUTCOMES;
fields!(OutgoingMessage { exchange: String, routing_key: String, properties: Properties, body: Bytes, mandatory: bool }); let _: OutgoingMessage = literal!(OutgoingMessage { exchange routing_key properties body mandatory });
call!(<OutgoingMessage>::event, (&str, &WorkspaceId, &EventType, Option<&EventId>, Bytes) -> OutgoingMessage);
call!(<OutgoingMessage>::outcome, (&str, &str, Bytes) -> OutgoingMessage);
call!(<OutgoingMessage>::with_header, (OutgoingMessage, &str, &str) -> OutgoingMessage);
implements!(OutgoingMessage: Clone + PartialEq + Debug + Send + Sync);
let _: u8 = PERSISTENT;
implements!(dyn Publisher: Send + Sync);
awaits!(Publisher::publish, (&dyn Publisher, Vec<OutgoingMessage>) -> std::result::Result<(), BrokerError>);
awaits!(Publisher::connect, (&dyn Publisher) -> std::result::Result<(), BrokerError>);
let _: usize = ROUTING_KEY_BYTES_MAX;
}
{ use r::rejects::{DEATH_EXPIRED, DEATH_REASON_HEADER, DEATH_REJECTED, DETAIL_HEADER, EXCERPT_BYTES, EXPIRATION_HEADER, IdHasher, LIST_MAX, OMITTED_HEADER, REASON_HEADER, REJECTED, REPAIRED_HEADER, RejectedMessages, ReplayResult, Summarize, Summary, USER_HEADER, detail, id, infer_rejection, reason, replay_all, restore};
let _: &str = DEATH_EXPIRED;
let _: &str = DEATH_REASON_HEADER;
let _: &str = DEATH_REJECTED;
let _: &str = DETAIL_HEADER;
let _: usize = EXCERPT_BYTES;
let _: &str = EXPIRATION_HEADER;
call!(<IdHasher>::new, (&Message) -> IdHasher);
call!(<IdHasher>::update, (&mut IdHasher, &[u8]) -> ());
call!(<IdHasher>::finish, (IdHasher) -> String);
implements!(IdHasher: Send + Sync);
let _: usize = LIST_MAX;
let _: &str = OMITTED_HEADER;
let _: &str = REASON_HEADER;
let _: &str = REJECTED;
let _: &str = REPAIRED_HEADER;
implements!(dyn RejectedMessages: Send + Sync);
call!(RejectedMessages::sources, (&dyn RejectedMessages) -> &Sources);
awaits!(RejectedMessages::list, (&dyn RejectedMessages, usize, usize) -> std::result::Result<Vec<Message>, BrokerError>);
awaits!(RejectedMessages::summaries, (&dyn RejectedMessages, usize, usize, Summarize<'_>) -> std::result::Result<Vec<Summary>, BrokerError>);
awaits!(RejectedMessages::replay, (&dyn RejectedMessages, &str, Option<&str>, usize) -> std::result::Result<ReplayResult, BrokerError>);
fields!(ReplayResult { count: usize, remaining: usize }); let _: ReplayResult = literal!(ReplayResult { count remaining });
implements!(ReplayResult: Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
let _: Summarize<'_> = any::<&(dyn Fn(&Message) -> Summary + Sync)>();
fields!(Summary { id: String, reason: String, detail: String, routing_key: String, workspace: Option<String>, message_id: Option<String>, body_bytes: usize, body_excerpt: String });
call!(<Summary>::of, (&Message, Option<Rejection>) -> Summary);
call!(<Summary>::by_rules, (&Message, &Sources, &EventTypes, usize) -> Summary);
implements!(Summary: Clone + Eq + PartialEq + Debug + Send + Sync);
call!(detail, (&Message) -> String);
call!(id, (&Message) -> String);
call!(infer_rejection, (&Message, &EventTypes, usize) -> Option<Rejection>);
call!(reason, (&Message) -> String);
{ async fn f<I1: Fn() -> bool>() { awaits!(replay_all, (&dyn RejectedMessages, &str, I1) -> std::result::Result<ReplayResult, BrokerError>); } }
call!(restore, (&Message, &str) -> OutgoingMessage);
}
{ use r::sensitive::{Sensitive};
{ async fn f<I1: Into<String>>() { call!(<Sensitive>::new, (I1) -> Sensitive); } }
call!(<Sensitive>::reveal, (&Sensitive) -> &str);
implements!(Sensitive: Clone + Eq + PartialEq + Debug + Send + Sync);
}
{ use r::store::{AdminStore, AppendStore, AuditStore, EphemeralStore, ErasureStore, LeaseStore, MaintenanceStore, MembershipStore, OutboxStore, PAGE_ROWS_MAX, QueryStore, ReplayStore, Result, Store, StoreError};
implements!(dyn AdminStore: Send + Sync);
awaits!(AdminStore::put_workspace, (&dyn AdminStore, &WorkspaceId, &Workspace) -> Result<()>);
awaits!(AdminStore::delete_workspace, (&dyn AdminStore, &WorkspaceId) -> Result<Option<u64>>);
awaits!(AdminStore::revoke_tokens, (&dyn AdminStore, &WorkspaceId) -> Result<u64>);
awaits!(AdminStore::put_endpoint, (&dyn AdminStore, &WorkspaceId, &EndpointId, &Config) -> Result<PutResult>);
awaits!(AdminStore::delete_endpoint, (&dyn AdminStore, &WorkspaceId, &EndpointId) -> Result<Option<u64>>);
awaits!(AdminStore::enable, (&dyn AdminStore, &WorkspaceId, &EndpointId, bool) -> Result<Option<u64>>);
awaits!(AdminStore::restore, (&dyn AdminStore, &WorkspaceId, &EndpointId, RestoreRequest) -> Result<RestoreStep>);
awaits!(AdminStore::hand_over, (&dyn AdminStore, &WorkspaceId, &EndpointId, HandoverRequest) -> Result<HandoverStep>);
awaits!(AdminStore::disable, (&dyn AdminStore, &WorkspaceId, &EndpointId) -> Result<bool>);
awaits!(AdminStore::switch, (&dyn AdminStore, &WorkspaceId, &EndpointId, Switch) -> Result<Option<Switched>>);
awaits!(AdminStore::resend, (&dyn AdminStore, &WorkspaceId, &EndpointId, ResendFrom, &[EventId]) -> Result<ResendResult>);
awaits!(AdminStore::record_test, (&dyn AdminStore, &WorkspaceId, &EndpointId, &AttemptRow) -> Result<Option<u64>>);
awaits!(AdminStore::unblock, (&dyn AdminStore, &LaneId, &EventId, Unblock) -> Result<bool>);
implements!(dyn AppendStore: Send + Sync);
awaits!(AppendStore::open_appender, (&dyn AppendStore) -> Result<Box<dyn Appender>>);
call!(AppendStore::call_group, (&dyn AppendStore, Partition) -> u16);
call!(AppendStore::append_format, (&dyn AppendStore) -> u64);
awaits!(AppendStore::memory_usage, (&dyn AppendStore) -> Result<MemoryUsage>);
awaits!(AppendStore::count_conditions, (&dyn AppendStore, &[EndpointCounts]) -> Result<()>);
implements!(dyn AuditStore: Send + Sync);
awaits!(AuditStore::record_audit, (&dyn AuditStore, Option<&WorkspaceId>, &AuditEntry) -> Result<()>);
awaits!(AuditStore::audit_log, (&dyn AuditStore, Option<&WorkspaceId>, Seek<u64>, usize) -> Result<Vec<AuditRow>>);
implements!(dyn EphemeralStore: Send + Sync);
awaits!(EphemeralStore::put_if_absent, (&dyn EphemeralStore, &EphemeralKey, &str, Duration) -> Result<Option<String>>);
awaits!(EphemeralStore::get, (&dyn EphemeralStore, &EphemeralKey) -> Result<Option<String>>);
awaits!(EphemeralStore::get_and_delete, (&dyn EphemeralStore, &EphemeralKey) -> Result<Option<String>>);
implements!(dyn ErasureStore: Send + Sync);
awaits!(ErasureStore::erase_contact, (&dyn ErasureStore, &WorkspaceId, &EndpointId, ContactHash, u64, ErasurePosition) -> Result<ErasureStep>);
implements!(dyn LeaseStore: Send + Sync);
awaits!(LeaseStore::due, (&dyn LeaseStore, &[DueQuery]) -> Result<Vec<Vec<Due>>>);
awaits!(LeaseStore::claim, (&dyn LeaseStore, &[ClaimRequest]) -> Result<Vec<Claim>>);
awaits!(LeaseStore::renew, (&dyn LeaseStore, &Lease, Duration) -> Result<bool>);
awaits!(LeaseStore::lease_followers, (&dyn LeaseStore, &Lease, BatchLimits) -> Result<Vec<Follower>>);
awaits!(LeaseStore::commit, (&dyn LeaseStore, &[Commit]) -> Result<Vec<CommitResult>>);
awaits!(LeaseStore::give_back, (&dyn LeaseStore, &LaneId, Token) -> Result<()>);
implements!(dyn MaintenanceStore: Send + Sync);
awaits!(MaintenanceStore::maintain, (&dyn MaintenanceStore, Partition, Option<u64>) -> Result<MaintenanceStep>);
awaits!(MaintenanceStore::maintain_due, (&dyn MaintenanceStore, Partition, Option<u64>) -> Result<MaintenanceStep>);
awaits!(MaintenanceStore::evict, (&dyn MaintenanceStore, &EvictionCandidate, u64) -> Result<Evicted>);
awaits!(MaintenanceStore::evict_behind, (&dyn MaintenanceStore, &EvictionCandidate, u64) -> Result<Evicted>);
awaits!(MaintenanceStore::warn_behind, (&dyn MaintenanceStore, &EvictionCandidate) -> Result<bool>);
awaits!(MaintenanceStore::cut_history, (&dyn MaintenanceStore, &EvictionCandidate, HistoryKind) -> Result<HistoryCut>);
awaits!(MaintenanceStore::put_memory_report, (&dyn MaintenanceStore, Partition, &MemoryReport) -> Result<()>);
awaits!(MaintenanceStore::memory_reports, (&dyn MaintenanceStore) -> Result<Vec<NodeMemory>>);
awaits!(MaintenanceStore::partition_stats, (&dyn MaintenanceStore, &[Partition]) -> Result<PartitionStats>);
implements!(dyn MembershipStore: Send + Sync);
awaits!(MembershipStore::heartbeat, (&dyn MembershipStore, Option<&str>) -> Result<Vec<String>>);
call!(MembershipStore::format, (&dyn MembershipStore) -> u64);
call!(MembershipStore::census, (&dyn MembershipStore) -> Option<_>);
call!(MembershipStore::is_data_lost, (&dyn MembershipStore) -> bool);
awaits!(MembershipStore::watch_data, (&dyn MembershipStore, bool) -> ());
awaits!(MembershipStore::leave, (&dyn MembershipStore, &str) -> Result<()>);
awaits!(MembershipStore::notify_ready, (&dyn MembershipStore, &str, &[LaneId]) -> Result<()>);
awaits!(MembershipStore::ready_notifications, (&dyn MembershipStore, &str) -> Result<tokio::sync::mpsc::Receiver<Vec<LaneId>>>);
implements!(dyn OutboxStore: Send + Sync);
awaits!(OutboxStore::lease_notices, (&dyn OutboxStore, Partition, usize) -> Result<Vec<LeasedNotice>>);
awaits!(OutboxStore::settle, (&dyn OutboxStore, Partition, &str, Channel, NoticeResult) -> Result<()>);
awaits!(OutboxStore::put_notice_url, (&dyn OutboxStore, &WorkspaceId, Channel, Option<&NoticeUrl>) -> Result<bool>);
awaits!(OutboxStore::notice_urls, (&dyn OutboxStore, &WorkspaceId) -> Result<NoticeUrls>);
let _: usize = PAGE_ROWS_MAX;
implements!(dyn QueryStore: Send + Sync);
awaits!(QueryStore::workspace, (&dyn QueryStore, &WorkspaceId) -> Result<Option<Workspace>>);
awaits!(QueryStore::workspaces, (&dyn QueryStore, Seek<&WorkspaceId>, Option<&str>, usize) -> Result<Vec<WorkspaceId>>);
awaits!(QueryStore::readable_workspaces, (&dyn QueryStore, Seek<&WorkspaceId>, Option<&str>, usize) -> Result<Readable<Vec<WorkspaceId>>>);
awaits!(QueryStore::overview, (&dyn QueryStore, usize) -> Result<Overview>);
awaits!(QueryStore::find_endpoints, (&dyn QueryStore, &str, usize) -> Result<Vec<(WorkspaceId, EndpointId)>>);
awaits!(QueryStore::find_readable_endpoints, (&dyn QueryStore, &str, usize) -> Result<Readable<Vec<(WorkspaceId, EndpointId)>>>);
awaits!(QueryStore::search, (&dyn QueryStore, &Search) -> Result<Found>);
awaits!(QueryStore::find_event, (&dyn QueryStore, &EventId) -> Result<Vec<WorkspaceId>>);
awaits!(QueryStore::find_readable_event, (&dyn QueryStore, &EventId) -> Result<Readable<Vec<WorkspaceId>>>);
awaits!(QueryStore::token_generation, (&dyn QueryStore, &WorkspaceId) -> Result<u64>);
awaits!(QueryStore::routing, (&dyn QueryStore, &WorkspaceId) -> Result<Routing>);
awaits!(QueryStore::endpoints, (&dyn QueryStore, &WorkspaceId) -> Result<Vec<Endpoint>>);
awaits!(QueryStore::endpoints_among, (&dyn QueryStore, &WorkspaceId, &[EndpointId]) -> Result<Vec<Endpoint>>);
awaits!(QueryStore::endpoint, (&dyn QueryStore, &WorkspaceId, &EndpointId) -> Result<Option<Endpoint>>);
awaits!(QueryStore::resolve_external_ids, (&dyn QueryStore, &WorkspaceId, &[&str]) -> Result<Vec<Option<EndpointId>>>);
awaits!(QueryStore::quota, (&dyn QueryStore, &WorkspaceId) -> Result<QuotaUse>);
awaits!(QueryStore::attempts, (&dyn QueryStore, &WorkspaceId, &EndpointId, Option<u64>, usize) -> Result<Vec<Attempt>>);
awaits!(QueryStore::log_reach, (&dyn QueryStore, &WorkspaceId, &EndpointId) -> Result<LogReach>);
awaits!(QueryStore::retrying, (&dyn QueryStore, &WorkspaceId, &EndpointId, usize) -> Result<Vec<RetryingLane>>);
awaits!(QueryStore::history, (&dyn QueryStore, &WorkspaceId, &EndpointId, u64, usize) -> Result<History>);
awaits!(QueryStore::stats, (&dyn QueryStore, &WorkspaceId, &EndpointId) -> Result<Vec<HourStats>>);
awaits!(QueryStore::condition_hours, (&dyn QueryStore, &WorkspaceId, &EndpointId) -> Result<Vec<ConditionHour>>);
awaits!(QueryStore::dropped, (&dyn QueryStore, &WorkspaceId, &EndpointId, Seek<u64>, usize) -> Result<Vec<DroppedEvent>>);
awaits!(QueryStore::dropped_span, (&dyn QueryStore, &WorkspaceId, &EndpointId, Range<u64>, Option<u64>, usize) -> Result<DroppedSpan>);
awaits!(QueryStore::kept_payloads, (&dyn QueryStore, &WorkspaceId, &EndpointId, usize) -> Result<Vec<QueuedEvent>>);
awaits!(QueryStore::locate_event, (&dyn QueryStore, &WorkspaceId, &EndpointId, &EventId) -> Result<Option<LocatedEvent>>);
awaits!(QueryStore::waiting_seq, (&dyn QueryStore, &WorkspaceId, &EndpointId, &EventId) -> Result<Option<u64>>);
awaits!(QueryStore::payload, (&dyn QueryStore, &WorkspaceId, &EndpointId, &EventId) -> Result<Option<QueuedEvent>>);
implements!(dyn ReplayStore: Send + Sync);
awaits!(ReplayStore::replay, (&dyn ReplayStore, &WorkspaceId, &EndpointId) -> Result<Option<Replay>>);
awaits!(ReplayStore::put_replay, (&dyn ReplayStore, &WorkspaceId, &EndpointId, &Replay) -> Result<bool>);
awaits!(ReplayStore::replaying, (&dyn ReplayStore, &[Partition]) -> Result<Vec<(WorkspaceId, EndpointId)>>);
awaits!(ReplayStore::resendable, (&dyn ReplayStore, &WorkspaceId, &EndpointId, u64, usize) -> Result<Vec<ResendableEvent>>);
{ async fn f<T>() { let _: Result<T> = any::<std::result::Result<T, StoreError>>(); } }
implements!(dyn Store: AppendStore + LeaseStore + MaintenanceStore + MembershipStore + AdminStore + QueryStore + ReplayStore + ErasureStore + OutboxStore + AuditStore + EphemeralStore);
{ async fn f<S>() where S: AppendStore + LeaseStore + MaintenanceStore + MembershipStore + AdminStore + QueryStore + ReplayStore + ErasureStore + OutboxStore + AuditStore + EphemeralStore { implements!(S: Store); } }
exhaustive!(StoreError, StoreError: Unavailable Full NotDurable Refused); call!(StoreError::Unavailable, (String) -> StoreError); call!(StoreError::Full, (String) -> StoreError); call!(StoreError::NotDurable, (String) -> StoreError); call!(StoreError::Refused, (String) -> StoreError);
call!(<StoreError>::with_address, (StoreError, &str) -> StoreError);
call!(<StoreError>::intake_stop, (&StoreError) -> IntakeStop);
implements!(StoreError: Clone + std::error::Error + Debug + Display + Send + Sync);
}
{ use r::store::append::{Append, AppendOutcome, AppendStore, Appended, Appender, MemoryUsage, Part, PermitReservation, PreLease, ReadyNotifier, ReservedPermits};
fields!(Append { workspace: WorkspaceId, id: EventId, event_type: EventType, contact: Option<ContactHash>, traceparent: Option<Arc<str>>, body: Bytes, routing_version: u64, lanes: Vec<LaneId>, part: Part }); let _: Append = literal!(Append { workspace id event_type contact traceparent body routing_version lanes part });
call!(<Append>::new, (&Event, &RoutingTable, &Plans) -> Append);
call!(<Append>::of_part, (&Event, u64, Vec<LaneId>, Part) -> Append);
call!(<Append>::content_digest, (&Append) -> [u8; 4]);
call!(<Append>::queued_event, (&Append, u64) -> QueuedEvent);
implements!(Append: Clone + Debug + Send + Sync);
exhaustive!(AppendOutcome, AppendOutcome: Stored Partial Duplicate Unmatched Outdated); units!(AppendOutcome: Stored Partial Duplicate Unmatched Outdated);
call!(<AppendOutcome>::is_final, (AppendOutcome) -> bool);
implements!(AppendOutcome: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
fields!(Appended { outcomes: Vec<AppendOutcome>, conflicts: Vec<usize>, ready: Vec<LaneId>, pre_leases: Vec<PreLease>, dropped: Vec<DroppedEvents>, routings: Vec<(WorkspaceId, Routing)>, stored_until: Vec<(usize, EndpointId)> });
implements!(Appended: Clone + Default + Debug + Send + Sync);
implements!(dyn Appender: Send + Sync);
awaits!(Appender::append, (&dyn Appender, &[Append], ReservedPermits) -> r::store::Result<Appended>);
awaits!(Appender::persist, (&dyn Appender) -> r::store::Result<()>);
fields!(MemoryUsage { used: u64, max: u64, fullest: (u64, u64), is_incomplete: bool }); let _: MemoryUsage = literal!(MemoryUsage { used max fullest is_incomplete });
implements!(MemoryUsage: Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
fields!(Part { after: Option<EndpointId>, until: Option<EndpointId> }); let _: Part = literal!(Part { after until });
let _: Part = <Part>::WHOLE;
implements!(Part: Clone + Eq + PartialEq + Debug + Send + Sync);
implements!(dyn PermitReservation: Send + Sync);
call!(PermitReservation::permits, (&dyn PermitReservation) -> ReservedPermits);
call!(PermitReservation::use_pre_leases, (Box<dyn PermitReservation>, Vec<PreLease>) -> ());
fields!(PreLease { lane: LaneId, token: Token, seq: u64, enable_epoch: u64, config_version: u64, event: Arc<QueuedEvent> }); let _: PreLease = literal!(PreLease { lane token seq enable_epoch config_version event });
call!(<PreLease>::lease, (PreLease, Arc<Config>) -> Lease);
implements!(PreLease: Clone + Eq + PartialEq + Debug + Send + Sync);
fields!(ReservedPermits { token: Token, count: usize }); let _: ReservedPermits = literal!(ReservedPermits { token count });
let _: ReservedPermits = <ReservedPermits>::NONE;
implements!(ReservedPermits: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
}
{ use r::store::audit::{AUDIT_AGE_MAX, AUDIT_ENTRIES_MAX, AUDIT_NUMBERS_PER_MS, AUDIT_READS_MAX, AuditRow, AuditStore};
let _: Duration = AUDIT_AGE_MAX;
let _: usize = AUDIT_ENTRIES_MAX;
let _: u64 = AUDIT_NUMBERS_PER_MS;
let _: usize = AUDIT_READS_MAX;
fields!(AuditRow { number: u64, entry: AuditEntry }); let _: AuditRow = literal!(AuditRow { number entry });
call!(<AuditRow>::at_ms, (&AuditRow) -> u64);
implements!(AuditRow: Clone + Eq + PartialEq + Debug + Send + Sync);
}
{ use r::store::condition_counts::{ConditionCounts, ConditionHour, EndpointCounts};
fields!(ConditionCounts { matched: u64, excluded: u64 }); let _: ConditionCounts = literal!(ConditionCounts { matched excluded });
call!(<ConditionCounts>::excludes_all, (ConditionCounts) -> bool);
implements!(ConditionCounts: Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync + AddAssign);
fields!(ConditionHour { hour_ms: u64, counts: ConditionCounts }); let _: ConditionHour = literal!(ConditionHour { hour_ms counts });
implements!(ConditionHour: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
fields!(EndpointCounts { workspace: WorkspaceId, endpoint: EndpointId, counts: ConditionCounts }); let _: EndpointCounts = literal!(EndpointCounts { workspace endpoint counts });
implements!(EndpointCounts: Clone + Eq + PartialEq + Debug + Send + Sync);
}
{ use r::store::damage::{Omissions, Readable, StorePart};
call!(<Omissions>::new, (&Telemetry, &'static str) -> Omissions);
call!(<Omissions>::add, (&Omissions, &StorePart, &StoreError) -> ());
call!(<Omissions>::include, (&Omissions, bool) -> ());
{ async fn f<T>() { call!(<Omissions>::take, (&Omissions, Readable<T>) -> T); } }
{ async fn f<T, I1: FnOnce() -> StorePart>() { call!(<Omissions>::unless_failed, (&Omissions, r::store::Result<T>, I1) -> Option<T>); } }
{ async fn f<T, I1: FnOnce() -> StorePart>() { call!(<Omissions>::unless_damaged, (&Omissions, r::store::Result<T>, I1) -> r::store::Result<Option<T>>); } }
call!(<Omissions>::is_incomplete, (&Omissions) -> bool);
{ async fn f<T>() { call!(<Omissions>::finish, (&Omissions, T) -> Readable<T>); } }
implements!(Omissions: Send + Sync);
{ async fn f<T>() { fields!(Readable<T> { found: T, is_incomplete: bool }); let _: Readable<T> = literal!(Readable { found is_incomplete }); } }
{ async fn f<T>() { call!(<Readable<T>>::complete, (T) -> Readable<T>); } }
{ async fn f<T>() { call!(<Readable<T>>::require_complete, (Readable<T>) -> r::store::Result<T>); } }
{ async fn f<T>() where T: Send { implements!(Readable<T>: Send); } }
{ async fn f<T>() where T: Sync { implements!(Readable<T>: Sync); } }
{ async fn f<T>() where T: Clone { implements!(Readable<T>: Clone); } }
{ async fn f<T>() where T: PartialEq { implements!(Readable<T>: PartialEq); } }
{ async fn f<T>() where T: Eq { implements!(Readable<T>: Eq); } }
{ async fn f<T>() where T: Default { implements!(Readable<T>: Default); } }
{ async fn f<T>() where T: Debug { implements!(Readable<T>: Debug); } }
exhaustive!(StorePart, StorePart: Partition Workspace Endpoint); call!(StorePart::Partition, (Partition) -> StorePart); call!(StorePart::Workspace, (WorkspaceId) -> StorePart); call!(StorePart::Endpoint, (WorkspaceId, EndpointId) -> StorePart);
implements!(StorePart: Clone + Eq + Ord + PartialEq + PartialOrd + Debug + Send + Sync);
}
{ use r::store::dropped_events::{DroppedEvents};
fields!(DroppedEvents { reason: DropReason, workspace: WorkspaceId, endpoint: EndpointId, count: u64 }); let _: DroppedEvents = literal!(DroppedEvents { reason workspace endpoint count });
call!(<DroppedEvents>::add_to, (DroppedEvents, &mut Vec<DroppedEvents>) -> ());
implements!(DroppedEvents: Clone + Eq + Ord + PartialEq + PartialOrd + Debug + Send + Sync);
implements!(TelemetryEvent<'_>: From<&'static DroppedEvents>);
}
{ use r::store::ephemeral::{EphemeralKey, EphemeralStore};
call!(<EphemeralKey>::of, (&[&str]) -> EphemeralKey);
call!(<EphemeralKey>::as_str, (&EphemeralKey) -> &str);
implements!(EphemeralKey: Clone + Eq + Ord + PartialEq + PartialOrd + Debug + Display + Send + Sync);
}
{ use r::store::erasure::{ErasedData, ErasurePosition, ErasureStep, ErasureStore};
fields!(ErasedData { waiting_events: u64, payloads: u64, dropped_events: u64, attempts: u64 }); let _: ErasedData = literal!(ErasedData { waiting_events payloads dropped_events attempts });
implements!(ErasedData: Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync + AddAssign + Add<Output = ErasedData>);
fields!(ErasurePosition { part: u8, after: u64 }); let _: ErasurePosition = literal!(ErasurePosition { part after });
implements!(ErasurePosition: Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
fields!(ErasureStep { erased: ErasedData, next: Option<ErasurePosition> }); let _: ErasureStep = literal!(ErasureStep { erased next });
implements!(ErasureStep: Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
}
{ use r::store::format::{FORMAT_ARCHIVE, FORMAT_BATCHES, FORMAT_COMPACT, FORMAT_FOREIGN_IDS, FORMAT_HOLDING, FORMAT_ID_CONTENTS, FORMAT_IMPORTS, FORMAT_NEWEST, FORMAT_ORIGINAL_SEQUENCES, FORMAT_STAFF_TOKENS, FORMAT_TEST_ROWS, FORMAT_TIMEOUTS, FORMAT_WILDCARDS, FORMAT_WILDCARD_CONDITIONS, MigrationStep};
let _: u64 = FORMAT_ARCHIVE;
let _: u64 = FORMAT_BATCHES;
let _: u64 = FORMAT_COMPACT;
let _: u64 = FORMAT_FOREIGN_IDS;
let _: u64 = FORMAT_HOLDING;
let _: u64 = FORMAT_ID_CONTENTS;
let _: u64 = FORMAT_IMPORTS;
let _: u64 = FORMAT_NEWEST;
let _: u64 = FORMAT_ORIGINAL_SEQUENCES;
let _: u64 = FORMAT_STAFF_TOKENS;
let _: u64 = FORMAT_TEST_ROWS;
let _: u64 = FORMAT_TIMEOUTS;
let _: u64 = FORMAT_WILDCARDS;
let _: u64 = FORMAT_WILDCARD_CONDITIONS;
exhaustive!(MigrationStep, MigrationStep: Migrate Clean); units!(MigrationStep: Migrate Clean);
call!(<MigrationStep>::as_str, (MigrationStep) -> &'static str);
let _: &[MigrationStep] = &<MigrationStep>::ALL;
call!(<MigrationStep>::advice, (MigrationStep) -> &'static str);
implements!(MigrationStep: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
}
{ use r::store::hand_over::{HANDOVER_STEP_EVENTS, HandoverRequest, HandoverStep, hand_over, try_hand_over};
let _: usize = HANDOVER_STEP_EVENTS;
fields!(HandoverRequest { last_seq: u64, limit: usize }); let _: HandoverRequest = literal!(HandoverRequest { last_seq limit });
implements!(HandoverRequest: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
exhaustive!(HandoverStep, HandoverStep: Done More Leased NotDisabled); call!(HandoverStep::Done, (u64) -> HandoverStep); call!(HandoverStep::More, (u64) -> HandoverStep); units!(HandoverStep: Leased NotDisabled);
implements!(HandoverStep: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
{ async fn f<I1: AdminStore + ?Sized, I2: FnMut(u64)>() { awaits!(hand_over, (&I1, &WorkspaceId, &EndpointId, u64, Duration, I2) -> r::store::Result<()>); } }
{ async fn f<I1: AdminStore + ?Sized, I2: FnMut(u64)>() { awaits!(try_hand_over, (&I1, &WorkspaceId, &EndpointId, u64, Duration, I2) -> r::store::Result<bool>); } }
}
{ use r::store::history::{EventState, History, LogReach, PastEvent, first_seq};
exhaustive!(EventState, EventState: Waiting Delivered Skipped Dropped); call!(EventState::Skipped, (SkipReason) -> EventState); call!(EventState::Dropped, (DropReason) -> EventState); units!(EventState: Waiting Delivered);
call!(<EventState>::as_str, (EventState) -> &'static str);
call!(<EventState>::reason, (EventState) -> Option<&'static str>);
implements!(EventState: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
fields!(History { events: Vec<PastEvent>, next: Option<u64> }); let _: History = literal!(History { events next });
call!(<History>::part, (Vec<PastEvent>, u64, usize, u64) -> History);
implements!(History: Clone + Eq + PartialEq + Default + Debug + Send + Sync);
fields!(LogReach { oldest_ms: Option<u64>, complete_since_ms: Option<u64>, cut_ms: Option<u64> }); let _: LogReach = literal!(LogReach { oldest_ms complete_since_ms cut_ms });
implements!(LogReach: Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
fields!(PastEvent { seq: u64, id: EventId, event_type: EventType, state: EventState, at_ms: u64 }); let _: PastEvent = literal!(PastEvent { seq id event_type state at_ms });
call!(<PastEvent>::of_attempt, (&Attempt) -> Option<PastEvent>);
implements!(PastEvent: Clone + Eq + PartialEq + Debug + Send + Sync);
{ async fn f<I1: QueryStore + ?Sized>() { awaits!(first_seq, (&I1, &WorkspaceId, &EndpointId, &EventId) -> r::store::Result<Option<u64>>); } }
}
{ use r::store::lease::{Claim, ClaimRequest, Commit, CommitResult, Due, DueQuery, Follower, LEASE_MARGIN, LEASE_RENEWAL, Lease, LeaseStore, NextStep, Pool, ReadAhead, Token};
exhaustive!(Claim, Claim: Leased Held Waiting Unavailable); call!(Claim::Leased, (Box<Lease>) -> Claim); call!(Claim::Waiting, (Duration) -> Claim); units!(Claim: Held Unavailable);
implements!(Claim: Clone + Debug + Send + Sync);
fields!(ClaimRequest { lane: LaneId, token: Token, config: Option<Arc<Config>>, takeover_until_ms: u64 }); let _: ClaimRequest = literal!(ClaimRequest { lane token config takeover_until_ms });
call!(<ClaimRequest>::new, (LaneId, Token, Option<Arc<Config>>) -> ClaimRequest);
implements!(ClaimRequest: Clone + Debug + Send + Sync);
fields!(Commit { lane: LaneId, token: Token, seq: u64, retry_cycle: u32, attempt: u32, enable_epoch: u64, outcome: r::decide::attempt::Outcome, next: AfterFailure, retry_after: Option<Duration>, ended_ago: Duration, row: Arc<AttemptRow>, wants_next: bool, config: Arc<Config>, body_bytes: usize, has_more: bool, read_ahead: ReadAhead, followers: Arc<[Follower]> }); let _: Commit = literal!(Commit { lane token seq retry_cycle attempt enable_epoch outcome next retry_after ended_ago row wants_next config body_bytes has_more read_ahead followers });
call!(<Commit>::of, (&Lease, AttemptRow, AfterFailure) -> Commit);
call!(<Commit>::finished_followers, (&Commit) -> &[Follower]);
call!(<Commit>::sent_batch, (&Commit) -> Option<SentBatch>);
call!(<Commit>::evidence, (&Commit) -> Evidence);
call!(<Commit>::repeat_delay, (&Commit, &Policy) -> Duration);
call!(<Commit>::pool_after, (&Commit, Pool) -> Pool);
implements!(Commit: Clone + Debug + Send + Sync);
fields!(CommitResult { next_step: NextStep, disabled: bool, exhausted: bool, dropped: bool, recovered: bool, excused: bool }); let _: CommitResult = literal!(CommitResult { next_step disabled exhausted dropped recovered excused });
implements!(CommitResult: Clone + Debug + Send + Sync);
fields!(Due { lane: LaneId, due_ms: u64, late_ms: u64 }); let _: Due = literal!(Due { lane due_ms late_ms });
implements!(Due: Clone + Eq + PartialEq + Debug + Send + Sync);
fields!(DueQuery { partition: Partition, pool: Pool, limit: usize }); let _: DueQuery = literal!(DueQuery { partition pool limit });
implements!(DueQuery: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
fields!(Follower { seq: u64, event: Arc<QueuedEvent> }); let _: Follower = literal!(Follower { seq event });
call!(<Follower>::skip_reason, (&Follower, &Config) -> Option<SkipReason>);
call!(<Follower>::row, (&Follower, &AttemptRow, &Config) -> AttemptRow);
implements!(Follower: Clone + Eq + PartialEq + Debug + Send + Sync);
let _: Duration = LEASE_RENEWAL;
fields!(Lease { lane: LaneId, token: Token, seq: u64, retry_cycle: u32, attempt: u32, enable_epoch: u64, pool: Pool, event: Arc<QueuedEvent>, config: Arc<Config>, has_more: bool, read_ahead: ReadAhead }); let _: Lease = literal!(Lease { lane token seq retry_cycle attempt enable_epoch pool event config has_more read_ahead });
implements!(Lease: Clone + Debug + Send + Sync);
exhaustive!(NextStep, NextStep: Next Idle Ready Waiting Held Lost Gone); call!(NextStep::Next, (Box<Lease>) -> NextStep); variant!(NextStep::Waiting { at_ms: u64, wait: Duration }); let _: NextStep = literal!(NextStep::Waiting { at_ms wait }); units!(NextStep: Idle Ready Held Lost Gone);
implements!(NextStep: Clone + Debug + Send + Sync);
exhaustive!(Pool, Pool: Healthy Suspect); units!(Pool: Healthy Suspect);
implements!(Pool: Clone + Eq + Ord + PartialEq + PartialOrd + Debug + std::hash::Hash + Copy + Send + Sync);
call!(<ReadAhead>::new, (Vec<(u64, Arc<QueuedEvent>)>) -> ReadAhead);
call!(<ReadAhead>::events_read, (&ReadAhead) -> usize);
call!(<ReadAhead>::get, (&ReadAhead, u64) -> Option<(Arc<QueuedEvent>, ReadAhead)>);
implements!(ReadAhead: Clone + Default + Debug + Send + Sync);
fields!(Token { 0: u64 }); let _: Token = literal!(Token { 0 });
implements!(Token: Clone + Eq + PartialEq + Debug + Display + std::hash::Hash + Copy + Send + Sync);
}
{ use r::store::maintenance::{Evicted, HistoryCut, MaintenanceStep, MaintenanceStore, PartitionStats};
fields!(Evicted { freed_bytes: u64, dropped: u64, ready: Vec<LaneId>, deleted: u64 }); let _: Evicted = literal!(Evicted { freed_bytes dropped ready deleted });
implements!(Evicted: Clone + Eq + PartialEq + Default + Debug + Send + Sync);
fields!(HistoryCut { rows: u64, payloads: u64, freed_bytes: u64, left: Footprint }); let _: HistoryCut = literal!(HistoryCut { rows payloads freed_bytes left });
implements!(HistoryCut: Clone + Eq + PartialEq + Default + Debug + Send + Sync);
fields!(MaintenanceStep { next: Option<u64>, visited: u64, dropped: Vec<DroppedEvents>, ready: Vec<LaneId>, oldest_ms: u64, oldest_enabled_ms: u64, paced_endpoints: u64, expiring_certificates: Vec<(WorkspaceId, EndpointId)>, eviction_candidates: Vec<EvictionCandidate>, memory: Vec<EndpointMemory>, ids_bytes: u64, served_workspaces: BTreeSet<WorkspaceId>, is_incomplete: bool, clock_step_ms: Option<i64>, has_shortened_waits: bool }); let _: MaintenanceStep = literal!(MaintenanceStep { next visited dropped ready oldest_ms oldest_enabled_ms paced_endpoints expiring_certificates eviction_candidates memory ids_bytes served_workspaces is_incomplete clock_step_ms has_shortened_waits });
implements!(MaintenanceStep: Clone + Default + Debug + Send + Sync);
fields!(PartitionStats { backlog_events: u64, held_events: Vec<(EndpointStatus, u64)>, suppressed_notices: u64, endpoints: Vec<(EndpointStatus, u64)> }); let _: PartitionStats = literal!(PartitionStats { backlog_events held_events suppressed_notices endpoints });
implements!(PartitionStats: Clone + Eq + PartialEq + Default + Debug + Sum + Send + Sync);
}
{ use r::store::membership::{MembershipStore};
}
{ use r::store::memory::{MemoryStore};
call!(<MemoryStore>::new, (Policy, u16, Clock) -> MemoryStore);
call!(<MemoryStore>::footprint, (&MemoryStore) -> Footprint);
implements!(MemoryStore: AdminStore + AppendStore + AuditStore + EphemeralStore + ErasureStore + LeaseStore + MaintenanceStore + MembershipStore + OutboxStore + QueryStore + ReplayStore + Appender + Clone + Send + Sync);
}
{ use r::store::notice_status::{NoticeStatus, find, record};
exhaustive!(NoticeStatus, NoticeStatus: Sent Failed NoRecipients); units!(NoticeStatus: Sent Failed NoRecipients);
implements!(NoticeStatus: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
{ async fn f<S>() where S: EphemeralStore + ?Sized { awaits!(find, (&S, &EndpointId, u64, Channel) -> r::store::Result<Option<NoticeStatus>>); } }
{ async fn f<S>() where S: EphemeralStore + ?Sized { awaits!(record, (&S, &Notice, Channel, NoticeStatus) -> r::store::Result<()>); } }
}
{ use r::store::notice_urls::{NoticeUrl, NoticeUrls};
fields!(NoticeUrl { url: String, secret: String }); let _: NoticeUrl = literal!(NoticeUrl { url secret });
implements!(NoticeUrl: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Debug + Send + Sync);
let _: NoticeUrls = any::<BTreeMap<Channel, NoticeUrl>>();
}
{ use r::store::outbox::{DROP_NOTICE_PERIOD_MS, LeasedNotice, NOTICE_LEASE, NOTICE_PAUSE_MAX, NoticeResult, OUTBOX_ENTRIES_MAX, OUTBOX_ENTRIES_SUPPRESS, OutboxStore};
let _: u64 = DROP_NOTICE_PERIOD_MS;
fields!(LeasedNotice { notice: Notice, channel: Channel, tries: u32 }); let _: LeasedNotice = literal!(LeasedNotice { notice channel tries });
implements!(LeasedNotice: Clone + Eq + PartialEq + Debug + Send + Sync);
let _: Duration = NOTICE_LEASE;
let _: Duration = NOTICE_PAUSE_MAX;
exhaustive!(NoticeResult, NoticeResult: Done Retry Postponed); call!(NoticeResult::Retry, (Duration) -> NoticeResult); call!(NoticeResult::Postponed, (Duration) -> NoticeResult); units!(NoticeResult: Done);
implements!(NoticeResult: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
let _: usize = OUTBOX_ENTRIES_MAX;
let _: usize = OUTBOX_ENTRIES_SUPPRESS;
}
{ use r::store::overview::{Overview, SUSPECT_LANES_MAX};
fields!(Overview { backlog_events: u64, endpoints: Vec<(EndpointStatus, u64)>, disabled: Vec<(WorkspaceId, EndpointId)>, suspect: Vec<(WorkspaceId, EndpointId)>, largest: Vec<(WorkspaceId, EndpointId)>, oldest: Vec<(WorkspaceId, EndpointId)>, is_incomplete: bool }); let _: Overview = literal!(Overview { backlog_events endpoints disabled suspect largest oldest is_incomplete });
{ async fn f<P>() where P: Ord { call!(<Overview>::first, (Vec<(P, (WorkspaceId, EndpointId))>, usize) -> Vec<(WorkspaceId, EndpointId)>); } }
implements!(Overview: Clone + Eq + PartialEq + Default + Debug + Send + Sync);
let _: usize = SUSPECT_LANES_MAX;
}
{ use r::store::queue_place::{LocatedEvent, QueuePlace};
fields!(LocatedEvent { event: QueuedEvent, place: Option<QueuePlace> }); let _: LocatedEvent = literal!(LocatedEvent { event place });
implements!(LocatedEvent: Clone + Eq + PartialEq + Debug + Send + Sync);
fields!(QueuePlace { lane: LaneId, events_ahead: u64, retry: Option<RetryingLane>, waits_for_older_lanes: bool }); let _: QueuePlace = literal!(QueuePlace { lane events_ahead retry waits_for_older_lanes });
implements!(QueuePlace: Clone + Eq + PartialEq + Debug + Send + Sync);
}
{ use r::store::queued_event::{QueuedEvent};
fields!(QueuedEvent { id: EventId, event_type: EventType, contact: Option<ContactHash>, traceparent: Option<Arc<str>>, at_ms: u64, resend: bool, original_seq: Option<u64>, body: Bytes }); let _: QueuedEvent = literal!(QueuedEvent { id event_type contact traceparent at_ms resend original_seq body });
call!(<QueuedEvent>::is_erased, (&QueuedEvent) -> bool);
call!(<QueuedEvent>::skip_reason, (&QueuedEvent, &Config) -> Option<SkipReason>);
call!(<QueuedEvent>::original_of, (&QueuedEvent, u64) -> Option<u64>);
call!(<QueuedEvent>::tombstone, (&QueuedEvent) -> QueuedEvent);
implements!(QueuedEvent: Clone + Eq + PartialEq + Debug + Send + Sync);
}
{ use r::store::records::{Attempt, AttemptRow, Config, DURATION_BUCKETS_MS, Disabled, DroppedEvent, DroppedSpan, DroppedSummary, Endpoint, HourStats, LANE_GENERATIONS_MAX, PAST_URLS_MAX, PastUrl, PutResult, QuotaUse, ResendFrom, ResendResult, Retention, STATS_HOURS, StatusChange, Switch, Switched, TEST_REPEAT_ROWS, Unblock, WORKSPACE_CONDITIONS_BYTES_MAX, Workspace};
fields!(Attempt { number: u64, seq: u64, at_ms: u64, next_attempt_ms: Option<u64>, row: AttemptRow }); let _: Attempt = literal!(Attempt { number seq at_ms next_attempt_ms row });
call!(<Attempt>::is_test, (&Attempt) -> bool);
implements!(Attempt: Clone + Eq + PartialEq + Debug + Send + Sync);
fields!(AttemptRow { event_id: EventId, event_type: EventType, contact: Option<ContactHash>, attempt: u32, duration_ms: u64, outcome: r::decide::attempt::Outcome, status: Option<u16>, resend: bool, excerpt: String, response_headers: String, detail: String, reconnected: bool, connect_times: ConnectTimes, signed_ms: u64, signed_by: SignedBy, config_version: u64, batch: Option<BatchLabel>, kept_whole: bool });
call!(<AttemptRow>::summary, (&AttemptRow) -> AttemptRow);
call!(<AttemptRow>::without_contact, (&AttemptRow) -> AttemptRow);
call!(<AttemptRow>::shares_request, (&AttemptRow) -> bool);
call!(<AttemptRow>::verdict, (&AttemptRow) -> BatchVerdict);
call!(<AttemptRow>::is_split, (&AttemptRow) -> bool);
call!(<AttemptRow>::is_summary, (&AttemptRow) -> bool);
call!(<AttemptRow>::response, (&AttemptRow) -> &str);
implements!(AttemptRow: Clone + Eq + PartialEq + Debug + Send + Sync);
fields!(Config { version: u64, external_id: Option<String>, url: String, past_urls: Vec<PastUrl>, events: Vec<EventType>, conditions: Conditions, description: String, lanes: u16, headers: Vec<(String, String)>, auth: Option<ReceiverAuth>, client_certificate: Option<ClientCertificate>, secrets: Secrets, signing_key: Option<SigningKey>, rate: Option<Rate>, batch: Option<BatchLimits>, recover: bool, on_exhausted: Option<OnExhausted>, success: Option<SuccessRule>, timeout_seconds: Option<u32>, starts_disabled: bool, unverified: bool, contact_key: u64, created_ms: u64, updated_ms: u64 });
call!(<Config>::initial, (String, Vec<EventType>, u64) -> Config);
call!(<Config>::success_under, (&Config, &Policy) -> SuccessRule);
call!(<Config>::policy_under, (&Config, &Policy) -> Cow<'_, Policy>);
call!(<Config>::timeout_under, (&Config, &Policy) -> Duration);
call!(<Config>::change_url, (&mut Config, String) -> ());
call!(<Config>::url_in, (&Config, u64) -> Option<&str>);
implements!(Config: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Debug + Send + Sync);
let _: &[u64] = &DURATION_BUCKETS_MS;
fields!(Disabled { reason: DisableReason, at_ms: u64 }); let _: Disabled = literal!(Disabled { reason at_ms });
implements!(Disabled: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
fields!(DroppedEvent { seq: u64, dropped_ms: u64, reason: DropReason, event: QueuedEvent }); let _: DroppedEvent = literal!(DroppedEvent { seq dropped_ms reason event });
implements!(DroppedEvent: Clone + Eq + PartialEq + Debug + Send + Sync);
fields!(DroppedSpan { events: Vec<EventId>, next: Option<u64> }); let _: DroppedSpan = literal!(DroppedSpan { events next });
implements!(DroppedSpan: Clone + Eq + PartialEq + Default + Debug + Send + Sync);
fields!(DroppedSummary { events: u64, oldest_ms: Option<u64>, expires_ms: Option<u64>, discarded: u64, gone: u64 }); let _: DroppedSummary = literal!(DroppedSummary { events oldest_ms expires_ms discarded gone });
call!(<DroppedSummary>::new, (u64, Option<u64>, Duration) -> DroppedSummary);
call!(<DroppedSummary>::missed, (&DroppedSummary) -> u64);
implements!(DroppedSummary: Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
fields!(Endpoint { id: EndpointId, config: Config, paused: bool, disabled: Option<Disabled>, enable_epoch: u64, health: r::decide::health::Health, next_probe_ms: Option<u64>, backlog_events: u64, oldest_ms: Option<u64>, last_attempt: Option<Attempt>, dropped: DroppedSummary, on_exhausted: OnExhausted }); let _: Endpoint = literal!(Endpoint { id config paused disabled enable_epoch health next_probe_ms backlog_events oldest_ms last_attempt dropped on_exhausted });
call!(<Endpoint>::is_in_pause, (&Endpoint, u64) -> bool);
call!(<Endpoint>::status, (&Endpoint) -> EndpointStatus);
implements!(Endpoint: Clone + Eq + PartialEq + Debug + Send + Sync);
fields!(HourStats { hour_ms: u64, delivered: u64, failed: u64, dropped: u64, durations: [u64; 8] }); let _: HourStats = literal!(HourStats { hour_ms delivered failed dropped durations });
implements!(HourStats: Clone + Eq + PartialEq + Default + Debug + Send + Sync);
let _: usize = LANE_GENERATIONS_MAX;
let _: usize = PAST_URLS_MAX;
fields!(PastUrl { until_version: u64, url: String }); let _: PastUrl = literal!(PastUrl { until_version url });
implements!(PastUrl: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Debug + Send + Sync);
exhaustive!(PutResult, PutResult: Done Conflict LimitReached ConditionsLimit Draining Missing ExternalIdTaken); units!(PutResult: Done Conflict LimitReached ConditionsLimit Draining Missing ExternalIdTaken);
implements!(PutResult: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
fields!(QuotaUse { used: u32, by_endpoint: Vec<(EndpointId, u32)>, next_leaves_ms: Option<u64> }); let _: QuotaUse = literal!(QuotaUse { used by_endpoint next_leaves_ms });
implements!(QuotaUse: Clone + Eq + PartialEq + Default + Debug + Send + Sync);
exhaustive!(ResendFrom, ResendFrom: Dropped Kept); units!(ResendFrom: Dropped Kept);
implements!(ResendFrom: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
fields!(ResendResult { done: Vec<bool>, ready: Vec<LaneId> }); let _: ResendResult = literal!(ResendResult { done ready });
implements!(ResendResult: Clone + Eq + PartialEq + Default + Debug + Send + Sync);
fields!(Retention { deletes_payloads: bool, log_days: Option<u16> }); let _: Retention = literal!(Retention { deletes_payloads log_days });
call!(<Retention>::log_age, (Retention, Duration) -> Duration);
implements!(Retention: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
let _: u64 = STATS_HOURS;
exhaustive!(StatusChange, StatusChange: Nothing Status Reason); units!(StatusChange: Nothing Status Reason);
implements!(StatusChange: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
exhaustive!(Switch, Switch: Enable Disable); variant!(Switch::Enable { discard: bool }); let _: Switch = literal!(Switch::Enable { discard }); units!(Switch: Disable);
implements!(Switch: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
fields!(Switched { change: StatusChange, discarded: u64 }); let _: Switched = literal!(Switched { change discarded });
implements!(Switched: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
let _: usize = TEST_REPEAT_ROWS;
exhaustive!(Unblock, Unblock: Retry Skip); units!(Unblock: Retry Skip);
implements!(Unblock: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
let _: usize = WORKSPACE_CONDITIONS_BYTES_MAX;
fields!(Workspace { plan: String, name: String, notify: Vec<String>, locale: String, rate: Option<Rate>, retention: Retention }); let _: Workspace = literal!(Workspace { plan name notify locale rate retention });
implements!(Workspace: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Default + Debug + Send + Sync);
}
{ use r::store::redis::{Access, Address, Durability, Encryption, EncryptionKey, Options, RedisStore, Rotation, SCHEMA_VERSION, Script, inspect, scripts};
fields!(Access { tls: ServerTls, sentinel_username: Option<String>, sentinel_password: Option<String>, sentinel_tls: Option<bool>, client_name: Option<Arc<str>> }); let _: Access = literal!(Access { tls sentinel_username sentinel_password sentinel_tls client_name });
implements!(Access: Clone + Default + Debug + Send + Sync);
exhaustive!(Address, Address: Nodes Sentinels); call!(Address::Nodes, (Vec<ConnectionInfo>) -> Address); call!(Address::Sentinels, (_) -> Address);
call!(<Address>::parse, (&[&str]) -> std::result::Result<Address, String>);
call!(<Address>::is_sentinel, (&Address) -> bool);
call!(<Address>::is_encrypted, (&Address) -> bool);
implements!(Address: Clone + Display + Send + Sync);
exhaustive!(Durability, Durability: Memory Disk Replica Auto); units!(Durability: Memory Disk Replica Auto);
implements!(Durability: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
call!(<Encryption>::new, (Vec<EncryptionKey>, bool) -> Encryption);
call!(<Encryption>::is_on, (&Encryption) -> bool);
implements!(Encryption: Clone + Default + Debug + Send + Sync);
call!(<EncryptionKey>::parse, (&str) -> std::result::Result<EncryptionKey, String>);
call!(<EncryptionKey>::id, (&EncryptionKey) -> &str);
implements!(EncryptionKey: Clone + Debug + Send + Sync);
fields!(Options { url: String, prefix: String, partitions: u16, durability: Durability, policy: Policy, encryption: Encryption, access: Access }); let _: Options = literal!(Options { url prefix partitions durability policy encryption access });
implements!(Options: Clone + Debug + Send + Sync);
awaits!(<RedisStore>::rotate_keys, (&RedisStore) -> r::store::Result<Rotation>);
awaits!(<RedisStore>::until_format_is_unknown, (&RedisStore) -> StoreError);
awaits!(<RedisStore>::open, (Options, Telemetry) -> r::store::Result<RedisStore>);
awaits!(<RedisStore>::try_durability, (&RedisStore) -> r::store::Result<()>);
awaits!(<RedisStore>::erase, (RedisStore) -> r::store::Result<()>);
implements!(RedisStore: AdminStore + AppendStore + AuditStore + EphemeralStore + ErasureStore + LeaseStore + MaintenanceStore + MembershipStore + OutboxStore + QueryStore + ReplayStore + Clone + Send + Sync);
fields!(Rotation { values: u64, retired: Vec<String> }); let _: Rotation = literal!(Rotation { values retired });
implements!(Rotation: Clone + Eq + PartialEq + Default + Debug + Send + Sync);
let _: u64 = SCHEMA_VERSION;
fields!(Script { text: String, hash: String });
implements!(Script: Debug + Send + Sync);
awaits!(inspect, (Options, &Clock) -> Vec<Finding>);
opaque!(scripts, () -> dyn Iterator<Item = (&'static str, &'static Script)>);
}
{ use r::store::redis::migrate::{Counts, Decisions, MemoryNeed, Migration, OldProcesses, Plan, Progress, Reporter};
fields!(Counts { workspaces: u64, endpoints: u64, waiting_events: u64, dropped_events: u64, kept_events: u64, log_rows: u64, quota_failures: u64, ids_seen: u64, notices: u64 });
implements!(Counts: Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync + Add<Output = Counts>);
fields!(Decisions { no_old_processes: bool, removes_old_keys: bool }); let _: Decisions = literal!(Decisions { no_old_processes removes_old_keys });
implements!(Decisions: Clone + Default + Debug + Copy + Send + Sync);
fields!(MemoryNeed { server: String, needed: u64, used: u64, max: u64 }); let _: MemoryNeed = literal!(MemoryNeed { server needed used max });
implements!(MemoryNeed: Clone + Eq + PartialEq + Debug + Send + Sync);
awaits!(<Migration>::open, (r::store::redis::Options) -> r::store::Result<Migration>);
awaits!(<Migration>::plan, (&Migration, Reporter<'_>) -> r::store::Result<Option<Plan>>);
awaits!(<Migration>::run, (&Migration, &Plan, Decisions, Reporter<'_>) -> r::store::Result<Option<Counts>>);
awaits!(<Migration>::remove_old_keys, (&Migration, Reporter<'_>) -> r::store::Result<u64>);
implements!(Migration: Send + Sync);
fields!(OldProcesses { seen: BTreeSet<String>, unseen: Vec<String> }); let _: OldProcesses = literal!(OldProcesses { seen unseen });
implements!(OldProcesses: Clone + Eq + PartialEq + Default + Debug + Send + Sync);
fields!(Plan { format: u64, copy: Option<Counts>, memory: Vec<MemoryNeed>, old_processes: OldProcesses, has_old_keys: bool }); let _: Plan = literal!(Plan { format copy memory old_processes has_old_keys });
call!(<Plan>::obstacles, (&Plan, Decisions) -> Vec<String>);
implements!(Plan: Clone + Debug + Send + Sync);
exhaustive!(Progress, Progress: LookingForOldProcesses RemovingPartialCopy Copying Comparing SettingFormat RemovingOldKeys); variant!(Progress::Copying { done: u64, total: u64 }); let _: Progress = literal!(Progress::Copying { done total }); variant!(Progress::Comparing { done: u64, total: u64 }); let _: Progress = literal!(Progress::Comparing { done total }); variant!(Progress::RemovingOldKeys { done: u64 }); let _: Progress = literal!(Progress::RemovingOldKeys { done }); units!(Progress: LookingForOldProcesses RemovingPartialCopy SettingFormat);
implements!(Progress: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
let _: Reporter<'_> = any::<&(dyn Fn(Progress) + Sync)>();
}
{ use r::store::replays::{Replay, ReplayFilter, ReplayState, ReplayStore, ResendableEvent};
fields!(Replay { version: u64, id: String, filter: ReplayFilter, state: ReplayState, created_ms: u64, matched: u64, resent: u64, after: u64, until: u64 });
implements!(Replay: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Debug + Send + Sync);
fields!(ReplayFilter { since_ms: Option<u64>, until_ms: Option<u64>, event_types: Vec<EventType>, reason: Option<DropReason>, dropped: Option<bool>, contact: Option<ContactHash>, archive: bool });
call!(<ReplayFilter>::period, (&ReplayFilter) -> Range<u64>);
call!(<ReplayFilter>::matches, (&ReplayFilter, &ResendableEvent) -> bool);
implements!(ReplayFilter: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Default + Debug + Send + Sync);
exhaustive!(ReplayState, ReplayState: Running Done Cancelled); units!(ReplayState: Running Done Cancelled);
implements!(ReplayState: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
fields!(ResendableEvent { seq: u64, id: EventId, event_type: EventType, contact: Option<ContactHash>, received_ms: u64, dropped: Option<(DropReason, u64)> }); let _: ResendableEvent = literal!(ResendableEvent { seq id event_type contact received_ms dropped });
implements!(ResendableEvent: Clone + Eq + PartialEq + Debug + Send + Sync);
}
{ use r::store::restore::{RESTORE_STEP_BYTES, RESTORE_STEP_EVENTS, RestoreProgress, RestoreRequest, RestoreStep, Restored, count_restorable, restore};
let _: u64 = RESTORE_STEP_BYTES;
let _: usize = RESTORE_STEP_EVENTS;
exhaustive!(RestoreProgress, RestoreProgress: Done Below Leased); variant!(RestoreProgress::Done { gone: u64 }); let _: RestoreProgress = literal!(RestoreProgress::Done { gone }); call!(RestoreProgress::Below, (u64) -> RestoreProgress); units!(RestoreProgress: Leased);
implements!(RestoreProgress: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
fields!(RestoreRequest { below: Option<u64>, limit: usize, only_counts: bool }); let _: RestoreRequest = literal!(RestoreRequest { below limit only_counts });
implements!(RestoreRequest: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
fields!(RestoreStep { restored: u64, progress: RestoreProgress }); let _: RestoreStep = literal!(RestoreStep { restored progress });
let _: RestoreStep = <RestoreStep>::NOTHING;
implements!(RestoreStep: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
fields!(Restored { events: u64, gone: u64 }); let _: Restored = literal!(Restored { events gone });
implements!(Restored: Clone + Eq + PartialEq + Default + Debug + Copy + Send + Sync);
{ async fn f<I1: AdminStore + ?Sized>() { awaits!(count_restorable, (&I1, &WorkspaceId, &EndpointId) -> r::store::Result<Restored>); } }
{ async fn f<I1: AdminStore + ?Sized>() { awaits!(restore, (&I1, &WorkspaceId, &EndpointId, Duration) -> r::store::Result<Restored>); } }
}
{ use r::store::retrying_lane::{RetryingLane};
fields!(RetryingLane { lane: LaneId, event: EventId, attempt: u32, due_ms: Option<u64>, events: u64 }); let _: RetryingLane = literal!(RetryingLane { lane event attempt due_ms events });
call!(<RetryingLane>::longest, (Vec<RetryingLane>, usize) -> Vec<RetryingLane>);
implements!(RetryingLane: Clone + Eq + PartialEq + Debug + Send + Sync);
}
{ use r::store::search::{Found, STEP_RECORDS, Search};
fields!(Found { workspaces: Vec<WorkspaceId>, endpoints: Vec<(WorkspaceId, EndpointId)>, records: usize, next: Option<WorkspaceId>, is_incomplete: bool }); let _: Found = literal!(Found { workspaces endpoints records next is_incomplete });
implements!(Found: Clone + Eq + PartialEq + Default + Debug + Send + Sync);
let _: usize = STEP_RECORDS;
fields!(Search { text: SearchText, has_endpoints: bool, after: Option<WorkspaceId>, results_max: usize, records_max: usize }); let _: Search = literal!(Search { text has_endpoints after results_max records_max });
call!(<Search>::new, (SearchText, usize) -> Search);
call!(<Search>::examine, (&Search, &WorkspaceId, Option<&Workspace>, Vec<(EndpointId, Arc<Config>)>, &mut Found) -> ControlFlow<()>);
implements!(Search: Clone + Debug + Send + Sync);
}
{ use r::store::seek::{Seek};
{ async fn f<T>() { exhaustive!(Seek<T>, Seek: First After Before); call!(Seek::After, (T) -> Seek<T>); call!(Seek::Before, (T) -> Seek<T>); units!(Seek<T>: First); } }
{ async fn f<T>() { call!(<Seek<T>>::after, (Option<T>) -> Seek<T>); } }
{ async fn f<T>() { call!(<Seek<T>>::is_backward, (&Seek<T>) -> bool); } }
{ async fn f<T>() { call!(<Seek<T>>::as_ref, (&Seek<T>) -> Seek<&T>); } }
{ async fn f<T, U, I1: FnOnce(T) -> Option<U>>() { call!(<Seek<T>>::try_map, (Seek<T>, I1) -> Option<Seek<U>>); } }
{ async fn f<T, R, I1: DoubleEndedIterator<Item = R>, I2: Fn(&R, &T) -> Ordering>() { call!(<Seek<T>>::select, (&Seek<T>, I1, usize, I2) -> Vec<R>); } }
{ async fn f<T>() where T: Send { implements!(Seek<T>: Send); } }
{ async fn f<T>() where T: Sync { implements!(Seek<T>: Sync); } }
{ async fn f<T>() where T: Clone { implements!(Seek<T>: Clone); } }
{ async fn f<T>() where T: Copy { implements!(Seek<T>: Copy); } }
{ async fn f<T>() where T: PartialEq { implements!(Seek<T>: PartialEq); } }
{ async fn f<T>() where T: Eq { implements!(Seek<T>: Eq); } }
{ async fn f<T>() { implements!(Seek<T>: Default); } }
{ async fn f<T>() where T: Debug { implements!(Seek<T>: Debug); } }
}
{ use r::testing::{Bug, is_active};
units!(Bug: AckBeforeAppend UnconfirmedAppendSucceeds DuplicatesStored PartStoredTwice StaleRouting StoresForPaused NewGenerationReadyEarly GenerationEndsEarly SecondLease CommitWithoutToken CommitNotRepeated StartsAfterLease TakeoverAfterOutage TakeoverByOldClaim LostRetry RetryDelayFromStart FifthAttempt AnySuccess WindowOffByOne LateFailureCounts FailuresKeptAfterDisable ClaimsDisabled UnverifiedEnabled ClaimsPaused LanesHeldAfterUpgrade ClaimsDeleted OldUrl RetryCycleContinues AgeLimitDropsAttempted DropLosesEntry DroppedBytesIgnored NoticeTwice NoticeRecordedBeforeSending RejectedMessageLost ResentUnmarked DeletedWorkspaceReturns NoPoll SendsUnsubscribed SkipsAsFailure ReconnectAsFailure PostponedAsFailure OverlapsCount SeveralProbers LanesHeldAfterProbe ProbeNotPassedOn RetryAfterIgnored PauseContinues GoneIgnored RateIgnored AbruptStart RecoveryUsesAttempt RecoversManual RestoresOvertaken RestoresDiscarded RestoresDuringAttempt RestoresOneStep RestoresBeyondLimit RestoresToNewestLanes RestoresBehindHead RestoredExpire HandsOverTooMany HandoverLeavesNamed HandsOverOneStep HandoverKeepsDropped HeldWithoutDisabling HoldIgnored HeldNeverRecovers WarnsOfEachDrop ConditionsIgnored ErasureLeavesWaiting EvictsBeforeHistory HistoryKept EvictsHealthy PartialBatchCommit DroppedBatch SkippedBatchMember SplitUsesAttempt NeverAlone LimitDropsFollowers RefusedBatchCharged OutageChargesAllLanes OneFailureStopsLanes BehindStopsIntake EvictsSmallInstead DamageStopsMaintenance DamageStopsReplays JumpExpiresEvents RetryOutlastsStep LeaseNotRenewed ConflictUnnoticed WildcardConditionsIgnored TrimsUnstored ArchivedTwice CutsInSilence);
implements!(Bug: Clone + Eq + PartialEq + Debug + Copy + Send + Sync);
call!(is_active, (Bug) -> bool);
}
{ use r::tls::{ClientIdentity, ServerTls, advice, client_name};
call!(<ClientIdentity>::new, (Vec<u8>, Vec<u8>) -> std::result::Result<ClientIdentity, String>);
call!(<ClientIdentity>::certificate, (&ClientIdentity) -> &[u8]);
call!(<ClientIdentity>::key, (&ClientIdentity) -> &[u8]);
implements!(ClientIdentity: Clone + Eq + PartialEq + Debug + Send + Sync);
fields!(ServerTls { extra_roots: Option<Vec<u8>>, identity: Option<ClientIdentity> }); let _: ServerTls = literal!(ServerTls { extra_roots identity });
call!(<ServerTls>::is_default, (&ServerTls) -> bool);
call!(<ServerTls>::client_config, (&ServerTls) -> std::result::Result<ClientConfig, rustls::Error>);
call!(<ServerTls>::all_roots, (&ServerTls) -> Option<String>);
implements!(ServerTls: Clone + Eq + PartialEq + Default + Debug + Send + Sync);
call!(advice, (&str, &str) -> Option<String>);
call!(client_name, (&str) -> Arc<str>);
}
{ use r::webhook::{BEGIN_WITHIN, IDLE_MAX, PreparedEndpoints, Request, Sender, attempt_row, status_with_code};
let _: Duration = BEGIN_WITHIN;
let _: Duration = IDLE_MAX;
call!(<PreparedEndpoints>::new, (Arc<dyn Sender>) -> PreparedEndpoints);
call!(<PreparedEndpoints>::with_signature, (PreparedEndpoints, Option<Arc<CustomSignature>>) -> PreparedEndpoints);
call!(<PreparedEndpoints>::with_policy, (PreparedEndpoints, &Policy) -> PreparedEndpoints);
call!(<PreparedEndpoints>::config, (&PreparedEndpoints, &EndpointId) -> Option<Arc<Config>>);
awaits!(<PreparedEndpoints>::send, (&PreparedEndpoints, &Lease, Duration, Duration) -> std::result::Result<FinishedAttempt, Postponed>);
awaits!(<PreparedEndpoints>::send_in, (&PreparedEndpoints, &Lease, Option<&Batch>, Duration, Duration) -> std::result::Result<FinishedAttempt, Postponed>);
implements!(PreparedEndpoints: Clone + Send + Sync);
fields!(Request { workspace: WorkspaceId, begin_by: Duration, url: Arc<Url>, body: Bytes, headers: HeaderMap, tokens: Option<Arc<AccessTokens>> }); let _: Request = literal!(Request { workspace begin_by url body headers tokens });
implements!(Request: Clone + Debug + Send + Sync);
implements!(dyn Sender: Send + Sync);
awaits!(Sender::send, (&dyn Sender, Request) -> std::result::Result<FinishedAttempt, Postponed>);
call!(Sender::with_certificate, (Arc<dyn Sender>, &ClientCertificate) -> std::result::Result<Arc<dyn Sender>, CertificateProblem>);
call!(Sender::with_timeout, (&dyn Sender, Duration) -> Option<Arc<dyn Sender>>);
call!(attempt_row, (&Lease, r::decide::attempt::Outcome, Option<&FinishedAttempt>, Duration) -> AttemptRow);
call!(status_with_code, (u16, &str) -> String);
}
{ use r::webhook::access_tokens::{AccessToken, AccessTokens, FetchedToken, TOKEN_SERVER};
fields!(AccessToken { authorization: HeaderValue, renew_at: Duration }); let _: AccessToken = literal!(AccessToken { authorization renew_at });
implements!(AccessToken: Clone + Send + Sync);
fields!(AccessTokens { url: Arc<Url>, headers: HeaderMap, body: Bytes, last: Mutex<Option<FetchedToken>> });
call!(<AccessTokens>::new, (&OAuth2Client) -> std::result::Result<AccessTokens, url::ParseError>);
call!(<AccessTokens>::shortage, (&AccessTokens) -> Option<Shortage>);
call!(<AccessTokens>::set_shortage, (&AccessTokens, Option<Shortage>) -> ());
implements!(AccessTokens: Debug + Send + Sync);
fields!(FetchedToken { at: Duration, token: std::result::Result<AccessToken, String> }); let _: FetchedToken = literal!(FetchedToken { at token });
implements!(FetchedToken: Clone + Send + Sync);
let _: &str = TOKEN_SERVER;
}
{ use r::webhook::batch::{Batch, EVENT_TYPE, body_of_one};
fields!(Batch { label: BatchLabel, body: Bytes, followers: Arc<[Follower]> }); let _: Batch = literal!(Batch { label body followers });
call!(<Batch>::new, (&Lease, Vec<Follower>, usize) -> Batch);
implements!(Batch: Clone + Debug + Send + Sync);
let _: &str = EVENT_TYPE;
call!(body_of_one, (u64, &QueuedEvent) -> Bytes);
}
{ use r::webhook::challenge::{EVENT_TYPE, Unconfirmed, WEBHOOK_CHALLENGE, WEBHOOK_CHALLENGE_RESPONSE, answer, send, send_with};
let _: &str = EVENT_TYPE;
fields!(Unconfirmed { failure: Option<FailureReason>, status: Option<u16>, detail: String }); let _: Unconfirmed = literal!(Unconfirmed { failure status detail });
implements!(Unconfirmed: Clone + Eq + PartialEq + Debug + Send + Sync);
let _: HeaderName = WEBHOOK_CHALLENGE;
let _: HeaderName = WEBHOOK_CHALLENGE_RESPONSE;
call!(answer, (&[u8]) -> String);
awaits!(send, (Arc<dyn r::webhook::Sender>, SuccessRule, LaneId, Endpoint, Duration, Duration) -> std::result::Result<std::result::Result<(), Unconfirmed>, Postponed>);
awaits!(send_with, (PreparedEndpoints, SuccessRule, LaneId, Endpoint, Duration, Duration) -> std::result::Result<std::result::Result<(), Unconfirmed>, Postponed>);
}
{ use r::webhook::client_certificate::{CertificateProblem, PEM_CHARS_MAX, check, load};
exhaustive!(CertificateProblem, CertificateProblem: NoCertificate Expired NoTls NoKey EncryptedKey UnsupportedKey OtherKey); call!(CertificateProblem::Expired, (String) -> CertificateProblem); units!(CertificateProblem: NoCertificate NoTls NoKey EncryptedKey UnsupportedKey OtherKey);
call!(<CertificateProblem>::is_about_key, (&CertificateProblem) -> bool);
implements!(CertificateProblem: Clone + Eq + PartialEq + std::error::Error + Debug + Display + Send + Sync);
let _: usize = PEM_CHARS_MAX;
call!(check, (String, String, u64) -> std::result::Result<ClientCertificate, CertificateProblem>);
call!(load, (&ClientCertificate) -> std::result::Result<CertifiedKey, CertificateProblem>);
}
{ use r::webhook::custom_headers::{CUSTOM_HEADERS_MAX, CustomHeaders, HEADER_NAME_BYTES_MAX, HEADER_VALUE_BYTES_MAX, HeaderProblem, reserved_names};
let _: usize = CUSTOM_HEADERS_MAX;
{ async fn f<I1: IntoIterator<Item = (String, String)>>() { call!(<CustomHeaders>::check, (I1) -> std::result::Result<CustomHeaders, HeaderProblem>); } }
call!(<CustomHeaders>::len, (&CustomHeaders) -> usize);
call!(<CustomHeaders>::is_empty, (&CustomHeaders) -> bool);
opaque!(<CustomHeaders>::names, (&CustomHeaders) -> dyn Iterator<Item = &str>);
implements!(CustomHeaders: Deserialize<'static> + Serialize + Clone + Eq + PartialEq + TryFrom<BTreeMap<String, String>, Error = HeaderProblem> + Default + Debug + Send + Sync);
implements!(BTreeMap<String, String>: From<CustomHeaders>);
let _: usize = HEADER_NAME_BYTES_MAX;
let _: usize = HEADER_VALUE_BYTES_MAX;
exhaustive!(HeaderProblem, HeaderProblem: TooMany Name Value Duplicate SetByRecadero ConnectionHeader); call!(HeaderProblem::Name, (String) -> HeaderProblem); call!(HeaderProblem::Value, (HeaderName) -> HeaderProblem); call!(HeaderProblem::Duplicate, (HeaderName) -> HeaderProblem); call!(HeaderProblem::SetByRecadero, (HeaderName) -> HeaderProblem); call!(HeaderProblem::ConnectionHeader, (HeaderName) -> HeaderProblem); units!(HeaderProblem: TooMany);
implements!(HeaderProblem: Clone + Eq + PartialEq + std::error::Error + Debug + Display + Send + Sync);
call!(reserved_names, () -> (Vec<String>, &'static str));
}
{ use r::webhook::guard::{AllowedPorts, Blocked, Guard, ResolveError, URL_BYTES_MAX, UrlProblem};
fields!(AllowedPorts { 0: Option<BTreeSet<u16>> }); let _: AllowedPorts = literal!(AllowedPorts { 0 });
implements!(AllowedPorts: Clone + Eq + PartialEq + Debug + Display + Send + Sync);
fields!(Blocked { 0: &'static str }); let _: Blocked = literal!(Blocked { 0 });
implements!(Blocked: Clone + Eq + PartialEq + std::error::Error + Debug + Display + Copy + Send + Sync);
implements!(UrlProblem: From<Blocked>);
fields!(Guard { allow_http: bool, allow_nets: Vec<IpNet>, allow_ports: Option<BTreeSet<u16>> }); let _: Guard = literal!(Guard { allow_http allow_nets allow_ports });
call!(<Guard>::check_url, (&Guard, &str) -> std::result::Result<Url, UrlProblem>);
call!(<Guard>::check, (&Guard, &Url) -> std::result::Result<(), UrlProblem>);
call!(<Guard>::check_ip, (&Guard, IpAddr) -> std::result::Result<(), Blocked>);
implements!(Guard: Clone + Default + Debug + Send + Sync);
exhaustive!(ResolveError, ResolveError: Unresolved NoAddress Blocked Postponed); call!(ResolveError::Unresolved, (std::io::Error) -> ResolveError); call!(ResolveError::Blocked, (Blocked) -> ResolveError); call!(ResolveError::Postponed, (Shortage) -> ResolveError); units!(ResolveError: NoAddress);
implements!(ResolveError: std::error::Error + Debug + Display + Send + Sync);
let _: usize = URL_BYTES_MAX;
exhaustive!(UrlProblem, UrlProblem: TooLong Empty NotAUrl NotHttps NotHttp SchemeTwice NoHost SpaceInHost NotAHost Credentials Fragment Port Address); call!(UrlProblem::NotAUrl, (url::ParseError) -> UrlProblem); variant!(UrlProblem::Port { port: u16, allowed: AllowedPorts }); let _: UrlProblem = literal!(UrlProblem::Port { port allowed }); call!(UrlProblem::Address, (Blocked) -> UrlProblem); units!(UrlProblem: TooLong Empty NotHttps NotHttp SchemeTwice NoHost SpaceInHost NotAHost Credentials Fragment);
implements!(UrlProblem: Clone + Eq + PartialEq + From<Blocked> + std::error::Error + Debug + Display + Send + Sync);
}
{ use r::webhook::header_names::{LOWER_CASE, RESERVED, SET_BY_RECADERO, TRACEPARENT, WEBHOOK_ID, WEBHOOK_SIGNATURE, WEBHOOK_TIMESTAMP, X_WEBHOOK_ATTEMPT, X_WEBHOOK_BATCH, X_WEBHOOK_EVENT, X_WEBHOOK_EVENT_ID, X_WEBHOOK_ORIGINAL_SEQUENCE, X_WEBHOOK_RESEND, X_WEBHOOK_SEQUENCE, X_WEBHOOK_SIGNATURE, X_WEBHOOK_TEST};
let _: &[HeaderName] = &LOWER_CASE;
let _: &[HeaderName] = &RESERVED;
let _: &[HeaderName] = &SET_BY_RECADERO;
let _: HeaderName = TRACEPARENT;
let _: HeaderName = WEBHOOK_ID;
let _: HeaderName = WEBHOOK_SIGNATURE;
let _: HeaderName = WEBHOOK_TIMESTAMP;
let _: HeaderName = X_WEBHOOK_ATTEMPT;
let _: HeaderName = X_WEBHOOK_BATCH;
let _: HeaderName = X_WEBHOOK_EVENT;
let _: HeaderName = X_WEBHOOK_EVENT_ID;
let _: HeaderName = X_WEBHOOK_ORIGINAL_SEQUENCE;
let _: HeaderName = X_WEBHOOK_RESEND;
let _: HeaderName = X_WEBHOOK_SEQUENCE;
let _: HeaderName = X_WEBHOOK_SIGNATURE;
let _: HeaderName = X_WEBHOOK_TEST;
}
{ use r::webhook::headers::{HeaderInput, Traceparent, build};
fields!(HeaderInput<'_> { event: &EventId, event_type: &EventType, seq: u64, attempt: u32, at: Duration, body: &[u8], secrets: &[Secret], body_secret: Option<&Secret>, key_pair: Option<&KeyPair>, traceparent: Option<r::decide::trace::Traceparent>, custom_headers: &CustomHeaders, resend: bool }); let _: HeaderInput<'_> = literal!(HeaderInput { event event_type seq attempt at body secrets body_secret key_pair traceparent custom_headers resend });
implements!(HeaderInput<'_>: Clone + Debug + Copy + Send + Sync);
call!(build, (&HeaderInput<'_>) -> HeaderMap);
}
{ use r::webhook::notice_post::{NoticePost, PostFailure};
fields!(NoticePost { id: String, kind: String, title: String, text: String, link: Option<String>, document: Bytes }); let _: NoticePost = literal!(NoticePost { id kind title text link document });
awaits!(<NoticePost>::send, (&NoticePost, &dyn r::webhook::Sender, &Clock, &WorkspaceId, Channel, &NoticeUrl) -> std::result::Result<u16, PostFailure>);
awaits!(<NoticePost>::try_send, (&NoticePost, &dyn r::webhook::Sender, &Clock, &WorkspaceId, Channel, &NoticeUrl) -> std::result::Result<std::result::Result<u16, PostFailure>, Postponed>);
implements!(NoticePost: Send + Sync);
fields!(PostFailure { status: Option<u16>, detail: String, retry_after: Option<Duration>, is_final: bool });
implements!(PostFailure: Clone + Eq + PartialEq + std::error::Error + Debug + Display + Send + Sync);
}
{ use r::webhook::probe::{probe, probe_with};
awaits!(probe, (Arc<dyn r::webhook::Sender>, SuccessRule, LaneId, Endpoint, QueuedEvent, Duration, Duration) -> std::result::Result<AttemptRow, Postponed>);
awaits!(probe_with, (PreparedEndpoints, SuccessRule, LaneId, Endpoint, QueuedEvent, Duration, Duration) -> std::result::Result<AttemptRow, Postponed>);
}
{ use r::webhook::reconstructed_headers::{HIDDEN, body, headers, headers_with};
let _: &str = HIDDEN;
call!(body, (&Attempt, &QueuedEvent) -> Option<Bytes>);
call!(headers, (&EndpointId, &Attempt, Option<&QueuedEvent>, &Config) -> HeaderMap);
call!(headers_with, (Option<(&CustomSignature, &WorkspaceId)>, &EndpointId, &Attempt, Option<&QueuedEvent>, &Config) -> HeaderMap);
}
{ use r::webhook::sign::{Context, Diagnosis, InvalidPrivateKey, KeyPair, KeyPart, Mistake, PREFIX, Received, SECRET_BYTES, SECRET_TEXT_MAX, SIGNATURE_BYTES, Secret, SecretProblem, Signature, TOLERANCE, Verdict, VerificationError, diagnose, diagnose_with, private_key};
}
}
