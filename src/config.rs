//! The configuration of the service. [`ServeOptions`] holds the raw options, and
//! [`ServeOptions::check`] turns them into [`Settings`].
//!
//! All options are validated before anything starts, first each value and then their combination. An invalid option is
//! therefore a line on the terminal at startup, not a failure in the middle of the night. Problems that only appear in
//! use, such as an address that is already in use, become a [`ConfigError`] too.

mod archive;
mod check;
mod credentials;
mod dev;
pub(crate) mod environment;
mod event_rules;
mod event_types_file;
mod options;
mod otel;
mod parse;
mod preset;
mod raw_options;
mod renewals;
mod servers;
mod signature;
mod sources_file;
mod spelling;

use std::net::SocketAddr;
use std::time::Duration;

pub(crate) use archive::{StoredDataOptions, open_archive};
pub(crate) use dev::DevOptions;
pub use event_rules::{EventRuleOptions, EventRules};
use event_types_file::EventTypesFile;
use humantime::format_duration;
use ipnet::IpNet;
pub use raw_options::{ConfigError, RawOptions};
use recadero_amqp::AmqpUrl;
use recadero_amqp::topology::Topology;
use recadero_api::{ConsoleOptions, Vocabulary};
use recadero_archive::Location;
use recadero_core::events::event_types::{Description, EventTypes, UnknownEventTypes};
use recadero_core::events::sources::Sources;
use recadero_core::messaging::publisher::DEFAULT_EXCHANGE;
use recadero_core::process::roles::Roles;
use recadero_core::security::sensitive::Sensitive;
use recadero_core::security::tls::client_name;
use recadero_core::settings::policy::{ArchivePolicy, Limits, MailServer, MenuPath, Plans, Policy, Quota};
use recadero_core::webhook::guard::Guard;
use recadero_notify::smtp::{Sender, SmtpRelay};
use recadero_redis::{Access, Address, Durability, Encryption};
use recadero_sender::EgressProxy;
use recadero_telemetry::log::Log;
use recadero_telemetry::otlp::TracingSettings;
pub(crate) use signature::parse as parse_signature;
use url::Url;

/// The maximum number of retry delays.
const RETRY_DELAYS_MAX: usize = 16;

/// The validated configuration. Its `Debug` output contains no secrets.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The parts of the service that this process runs.
    pub roles: Roles,
    /// What the service may start without.
    pub run_without: Vec<Safeguard>,
    /// RabbitMQ.
    pub amqp: Amqp,
    /// The exchanges of other services whose messages become events.
    pub sources: Sources,
    /// Whether to declare missing exchanges and queues instead of only checking them.
    pub declare: bool,
    /// The maximum number of unacknowledged events per queue, unless it has its default.
    pub prefetch: Option<u16>,
    /// Redis.
    pub store: StoreSettings,
    /// Where the archive is, if there is one. Its rules are in the policy.
    pub archive: Option<Location>,
    /// The address of the API and the console.
    pub http_addr: SocketAddr,
    /// The address of metrics and health checks.
    pub ops_addr: SocketAddr,
    /// Proxies in front of the API whose `X-Forwarded-For` is trusted.
    pub trusted_proxies: Vec<IpNet>,
    /// Tokens with full access. The api role requires at least one.
    pub admin_tokens: Vec<Sensitive>,
    /// Keys for workspace tokens: the first signs, all verify. Without a key there are no workspace tokens.
    pub token_keys: Vec<Sensitive>,
    /// Rules for attempts, retries, the error quota, plans and limits.
    pub policy: Policy,
    /// The accepted event types.
    pub event_types: EventTypes,
    /// The maximum size of an event. Larger events are rejected.
    pub event_bytes_max: usize,
    /// Permits for attempts in this process.
    pub inflight_max: usize,
    /// Permits for slow attempts in this process.
    pub slow_max: usize,
    /// Restrictions and routes for deliveries.
    pub egress: Egress,
    /// E-mail, unless it is off.
    pub mail: Option<Mail>,
    /// The base of links to the console.
    pub public_url: Option<Url>,
    /// How the console looks, and which sites may embed it.
    pub console: ConsoleOptions,
    /// Time to finish attempts after SIGTERM.
    pub shutdown_grace: Duration,
    /// The log's filter and format.
    pub log: Log,
    /// Traces, unless they are off.
    pub tracing: Option<TracingSettings>,
}

recadero_core::names! {
    /// What keeps data safe, and can be waived with `RECADERO_RUN_WITHOUT`.
    #[derive(Clone, Copy, PartialEq, Eq, Debug)]
    pub enum Safeguard {
        /// An archive.
        Archive = "archive",
        /// An encryption key.
        Encryption = "encryption",
        /// A mail server.
        Mail = "mail",
        /// A known limit of Redis's memory.
        MemoryLimit = "memory-limit",
    }
}

/// Settings for RabbitMQ.
#[derive(Clone, Debug)]
pub struct Amqp {
    /// An `amqp://` or `amqps://` URL.
    pub url: AmqpUrl,
    /// The topic exchange for events and the number of its ordered queues.
    pub topology: Topology,
}

/// Settings for Redis.
#[derive(Clone, Debug)]
pub struct StoreSettings {
    /// One URL for a single server or Sentinel, or several for the nodes of a Cluster.
    pub urls: Vec<Sensitive>,
    /// The prefix of all keys.
    pub prefix: String,
    /// The number of hash-tag partitions of all keys.
    pub partitions: u16,
    /// What an event must have reached before it is acknowledged.
    pub durability: Durability,
    /// What is encrypted in Redis, and with which keys.
    pub encryption: Encryption,
    /// TLS, credentials for the Sentinels, and the client name.
    pub access: Access,
}

impl StoreSettings {
    /// The addresses of the servers, without credentials.
    pub fn address(&self) -> String {
        let urls: Vec<_> = self.urls.iter().map(Sensitive::reveal).collect();
        Address::parse(&urls).map(|address| address.to_string()).unwrap_or_default()
    }
}

/// Settings for the connections to endpoints.
#[derive(Clone, Debug)]
pub struct Egress {
    /// The allowed schemes, networks and ports.
    pub guard: Guard,
    /// Name servers to use instead of those in `/etc/resolv.conf`, if any.
    pub name_servers: Vec<SocketAddr>,
    /// Additional root certificates, as validated PEM.
    pub extra_roots: Option<Vec<u8>>,
    /// An HTTP CONNECT proxy.
    pub proxy: Option<EgressProxy>,
}

/// Settings for e-mail.
#[derive(Clone, Debug)]
pub struct Mail {
    /// The SMTP server.
    pub relay: SmtpRelay,
    /// The sender.
    pub from: Sender,
}

/// The options of `recadero serve`, not yet validated.
pub type ServeOptions = RawOptions<options::Serve>;

impl ServeOptions {
    /// Validates every value, and then their combination.
    pub fn check(&self) -> Result<Settings, ConfigError> {
        let options = self.parse()?;
        let roles =
            Roles::select(|role| options.process.roles.iter().any(|name| name.eq_ignore_ascii_case(role.as_str())));
        let client_name = client_name(&roles.name());
        let amqp = servers::amqp(options.rabbitmq, &client_name)?;
        let is_general = options.console.console_wording == Vocabulary::General;
        let menu_path = match options.console.console_menu_path {
            Some(path) => MenuPath::Named(path),
            None if is_general => MenuPath::Unknown,
            None => MenuPath::Integrations,
        };
        let shows_plans = !is_general || !plans(&options.rules).are_all_entitled();
        let sources = sources_file::read(options.intake.sources.sources_file.as_deref(), &amqp.topology)?;
        let settings = Settings {
            roles,
            run_without: options.process.run_without,
            amqp,
            declare: options.intake.declare,
            prefetch: options.intake.amqp_prefetch,
            store: servers::store(options.store, client_name)?,
            http_addr: options.api.http_addr,
            ops_addr: options.api.ops_addr,
            trusted_proxies: options.api.trusted_proxies,
            admin_tokens: options.api.admin_tokens,
            token_keys: options.api.token_keys,
            event_types: event_types(&options.rules, Some(&sources))?,
            sources,
            event_bytes_max: options.rules.max_event_bytes as usize,
            inflight_max: options.limits.max_inflight,
            slow_max: options.limits.max_slow,
            policy: Policy {
                archive: options.archive.policy().map(|archive| ArchivePolicy {
                    extends_backlog_age: options.limits.backlog_max_age.is_none(),
                    extends_dropped_retention: options.limits.dropped_retention.is_none(),
                    ..archive
                }),
                menu_path: menu_path.clone(),
                mail_accent: options.console.console_accent.map(|accent| accent.readable()[0].clone()),
                egress_addresses: options.deliveries.egress_addresses.clone(),
                ..policy(options.rules, options.limits)?
            },
            archive: options.archive.archive_url,
            egress: Egress {
                guard: Guard {
                    allow_http: options.deliveries.allow_http,
                    allow_nets: options.deliveries.allow_nets,
                    allow_ports: options.deliveries.allow_ports.into_iter().collect(),
                },
                name_servers: options.deliveries.name_servers,
                extra_roots: options.deliveries.ca_file,
                proxy: options.deliveries.egress_proxy,
            },
            mail: match (servers::smtp(&options.mail)?, options.mail.mail_from) {
                (None, _) => None,
                (Some(relay), Some(from)) => Some(Mail { relay, from }),
                (Some(_), None) => return Err(ConfigError::new("mail-from", "is missing; --smtp-url requires it")),
            },
            public_url: options.api.public_url,
            console: ConsoleOptions {
                embed_origins: options.console.console_embed_origins,
                name: options.console.console_name,
                logo_url: options.console.console_logo_url,
                accent: options.console.console_accent,
                theme: options.console.console_theme,
                spanish: options.console.console_spanish,
                back_url: options.console.console_back_url,
                sign_in_url: options.console.console_sign_in_url,
                vocabulary: options.console.console_wording,
                shows_plans,
                menu_path,
                egress_addresses: options.deliveries.egress_addresses,
            },
            shutdown_grace: options.process.shutdown_grace,
            log: Log { filter: options.process.log, format: options.process.log_format },
            tracing: otel::tracing(options.process.otel_exporter_otlp_endpoint)?.settings,
        };
        settings.validate()?;
        if settings.roles.api && settings.http_addr == settings.ops_addr && settings.http_addr.port() != 0 {
            // The other one may have its default.
            let [wrong, other] = match self.is_set("ops-addr") {
                true => ["ops-addr", "http-addr"],
                false => ["http-addr", "ops-addr"],
            };
            return Err(ConfigError::new(wrong, format!("must not be the same as --{other}")));
        }
        settings.archive.as_ref().map(archive::open_storage).transpose()?;
        environment::check()?;
        Ok(settings)
    }
}

impl ServeOptions {
    /// The values that are used or ignored although they are probably a mistake.
    pub fn warnings(&self) -> Vec<ConfigError> {
        let endpoint = self.only::<options::Process>().parse().map(|process| process.otel_exporter_otlp_endpoint);
        let of_traces = endpoint.and_then(otel::tracing).map(|tracing| tracing.warnings);
        [self.doubts(), of_traces.unwrap_or_default(), environment::ignored_proxies()].concat()
    }

    /// Validates the options of the store alone. The name of the connections contains `command`.
    pub fn check_store(&self, command: &str) -> Result<StoreSettings, ConfigError> {
        self.only::<options::Store>().check(command)
    }

    /// The options of Redis and the archive.
    pub(crate) fn stored_data(&self) -> StoredDataOptions {
        self.only()
    }

    /// The options of RabbitMQ.
    pub(crate) fn amqp(&self) -> AmqpOptions {
        self.only()
    }
}

impl Settings {
    /// Validates the combination of values.
    fn validate(&self) -> Result<(), ConfigError> {
        if self.roles.api && self.admin_tokens.is_empty() {
            let problem = "is missing; the api role requires a token of at least 32 characters (openssl rand -hex 32). \
                           To run without the API, remove api from --roles";
            return Err(ConfigError::new("admin-tokens", problem));
        }
        let Some(timeout_max) = self.policy.timeout_max else { return Ok(()) };
        if timeout_max < self.policy.timeout {
            let timeout = format_duration(self.policy.timeout);
            let problem = format!("is less than --timeout, which is {timeout}; raise it, or leave it unset");
            return Err(ConfigError::new("timeout-max", problem));
        }
        if timeout_max > self.shutdown_grace {
            let problem = format!(
                "is more than --shutdown-grace, which is {}, so a shutdown would cut attempts off; lower it, or raise \
                 RECADERO_SHUTDOWN_GRACE to {} and allow ten seconds more until SIGKILL",
                format_duration(self.shutdown_grace),
                format_duration(timeout_max)
            );
            return Err(ConfigError::new("timeout-max", problem));
        }
        Ok(())
    }
}

/// The options of commands that only need RabbitMQ, not yet validated.
pub type AmqpOptions = RawOptions<options::RabbitMq>;

impl AmqpOptions {
    /// Validates the options. The name of the connections contains `command`.
    pub fn check(&self, command: &str) -> Result<Amqp, ConfigError> {
        servers::amqp(self.parse()?, &client_name(command))
    }
}

/// The option with the sources, not yet validated.
pub type SourcesOptions = RawOptions<options::SourcesFile>;

impl SourcesOptions {
    /// Reads the sources that are to be bound to this topology.
    pub fn check(&self, topology: &Topology) -> Result<Sources, ConfigError> {
        sources_file::read(self.parse()?.sources_file.as_deref(), topology)
    }
}

/// The options of commands that only need Redis, not yet validated.
pub type StoreOptions = RawOptions<options::Store>;

impl StoreOptions {
    /// Validates the options. The name of the connections contains `command`.
    pub fn check(&self, command: &str) -> Result<StoreSettings, ConfigError> {
        servers::store(self.parse()?, client_name(command))
    }
}

/// The options of commands that print a document, not yet validated.
pub type CatalogueOptions = RawOptions<options::Documents>;

impl CatalogueOptions {
    /// Validates the options.
    pub fn check(&self) -> Result<EventTypes, ConfigError> {
        let options = self.parse()?;
        let topology = Topology { exchange: DEFAULT_EXCHANGE.to_owned(), queues: 1 };
        let sources =
            options.sources.sources_file.map(|path| sources_file::read(Some(&path), &topology)).transpose()?;
        let types = catalogue(&options.catalogue, sources.as_ref())?.with_extra([]);
        // An installation without any type only starts if it accepts unknown ones, or has types without a description.
        Ok(if types.descriptions().is_empty() { types.with_unknown(UnknownEventTypes::Accept) } else { types })
    }
}

/// The option with the server of the OpenAPI document, not yet validated.
pub(crate) type DocumentServerOptions = RawOptions<options::DocumentServer>;

impl DocumentServerOptions {
    pub(crate) fn check(&self) -> Result<Option<Url>, ConfigError> {
        Ok(self.parse()?.public_url)
    }
}

/// A command that does not know the sources accepts the samples of both kinds.
fn catalogue(options: &options::Catalogue, sources: Option<&Sources>) -> Result<EventTypesFile, ConfigError> {
    let mut file = options.event_types_file.clone().unwrap_or_default();
    file.built_in.get_or_insert(options.built_in_event_types);
    match sources {
        Some(sources) => file.with_sources(sources).map_err(|problem| ConfigError::new("event-types-file", problem)),
        None => Ok(file),
    }
}

fn plans(rules: &options::Rules) -> Plans {
    Plans { entitled: rules.entitled_plans.clone(), default: rules.default_plan.clone() }
}

fn event_types(rules: &options::Rules, sources: Option<&Sources>) -> Result<EventTypes, ConfigError> {
    let file = catalogue(&rules.catalogue, sources)?;
    let entitled = plans(rules);
    for Description { event_type, plans, .. } in &file.descriptions {
        if let Some(plan) = plans.iter().find(|plan| !entitled.includes_webhooks(Some(plan))) {
            let problem = format!("{event_type}: the plan {plan} does not include webhooks (RECADERO_ENTITLED_PLANS)");
            return Err(ConfigError::new("event-types-file", problem));
        }
    }
    let types = file.with_extra(rules.extra_event_types.clone()).with_unknown(rules.unknown_event_types);
    if types.iter().next().is_none() && !types.accepts_unknown() {
        let problem = "no event would be accepted, because the standard types are off and there are no others; name \
                       yours in --event-types-file or --extra-event-types, or set this to accept";
        return Err(ConfigError::new("unknown-event-types", problem));
    }
    let mut all_sources = sources.iter().flat_map(|sources| sources.as_slice());
    if types.iter().next().is_none()
        && let Some(source) = all_sources.find(|source| source.mapping.ignores_unknown_types())
    {
        let problem = format!(
            "the source of {} would discard every message, because it ignores unknown types and none is known; name your \
             types in --event-types-file or --extra-event-types",
            source.exchange
        );
        return Err(ConfigError::new("sources-file", problem));
    }
    let samples: Vec<_> = types.descriptions().iter().map(|description| description.sample.as_str()).collect();
    if let Some(link) = &rules.chat_link
        && !samples.is_empty()
    {
        link.check(&samples).map_err(|problem| ConfigError::new("chat-link", problem))?;
    }
    Ok(types.with_unknown_in_all(rules.all_includes_unknown).with_default_link(rules.chat_link.clone()))
}

fn policy(rules: options::Rules, limits: options::Limits) -> Result<Policy, ConfigError> {
    if rules.retry_delays.len() > RETRY_DELAYS_MAX {
        let problem = format!("the list has {} delays; the maximum is {RETRY_DELAYS_MAX}", rules.retry_delays.len());
        return Err(ConfigError::new("retry-delays", problem));
    }
    if rules.recovery.len() > 1 && rules.recovery.contains(&None) {
        return Err(ConfigError::new("recovery", "has both waits and off; remove one or the other"));
    }
    Ok(Policy {
        plans: plans(&rules),
        timeout: rules.timeout,
        timeout_max: rules.timeout_max,
        retry_delays: rules.retry_delays,
        retry_after_max: rules.retry_after_max,
        success: rules.success,
        endpoint_success: rules.endpoint_success,
        gone: rules.gone,
        on_exhausted: rules.on_exhausted,
        quota: Quota { limit: rules.quota_limit, window: rules.quota_window, scope: rules.quota_scope },
        recovery: rules.recovery.into_iter().flatten().collect(),
        recover_by_default: rules.recover_by_default,
        gentle_enable: rules.gentle_enable,
        egress_controls: rules.egress_controls,
        verify_urls: rules.verify_urls,
        signature: rules.signature,
        memory_max: limits.redis_max_memory,
        evict_behind: limits.evict_behind,
        backlog_borrow: limits.backlog_borrow,
        id_conflicts: rules.id_conflicts,
        user_agent: rules.user_agent,
        workspace_header: rules.workspace_header,
        archive: None,
        menu_path: MenuPath::default(),
        mail_accent: None,
        egress_addresses: Vec::new(),
        mail_server: MailServer::Present,
        limits: Limits {
            endpoints: limits.max_endpoints,
            backlog_events: limits.backlog_max_events,
            backlog_bytes: limits.backlog_max_bytes,
            backlog_age: limits.backlog_max_age.unwrap_or(Limits::default().backlog_age),
            dropped_events: limits.dropped_max_events,
            dropped_retention: limits.dropped_retention.unwrap_or(Limits::default().dropped_retention),
            log_attempts: limits.log_attempts,
            log_events: limits.log_events,
            log_age: limits.log_max_age,
            log_payloads: limits.log_payloads,
            dedupe_window: rules.dedupe_window,
        },
    })
}

#[cfg(test)]
mod tests;
