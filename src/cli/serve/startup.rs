//! What `recadero serve` logs at the start, before it connects to any server: one line each for the version, the
//! addresses and the limits, and warnings about what is probably a mistake.
//!
//! The start logs the version, roles, servers, limits and unknown `RECADERO_*` variables. The store adds a warning if
//! Redis denies pub/sub on its prefix, `INFO` or `CONFIG GET`.

use recadero_api::serve::{CONNECTIONS_MAX, OPS_CONNECTIONS_MAX};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use crate::cli::missing;
use crate::cli::unknown_variables::{UnknownVariable, unknown_variables};
use crate::config::{ConfigError, ServeOptions, Settings};

/// File descriptors for everything except attempts: the maximum number of client connections, and the connections to
/// Redis and RabbitMQ, idle connections to endpoints and the log.
const RESERVED_DESCRIPTORS: usize = CONNECTIONS_MAX + OPS_CONNECTIONS_MAX + 1024;

/// The options that say where the servers are, with the names of the servers.
const SERVERS: [(&str, &str); 2] = [("amqp-url", "RabbitMQ"), ("redis-url", "Redis")];

/// Raises the file descriptor limit to the maximum, and lowers the number of slow attempts to what it allows.
pub fn apply_descriptor_limit(settings: &mut Settings) -> DescriptorLimit {
    let limit = getrlimit(Resource::Nofile);
    let raised = Rlimit { current: limit.maximum, maximum: limit.maximum };
    let current = if setrlimit(Resource::Nofile, raised).is_ok() { limit.maximum } else { limit.current };
    let descriptors = current.map_or(usize::MAX, |current| usize::try_from(current).unwrap_or(usize::MAX));
    let slow_max = descriptors.saturating_sub(settings.inflight_max).saturating_sub(RESERVED_DESCRIPTORS);
    let configured_slow_max = settings.slow_max;
    settings.slow_max = configured_slow_max.min(slow_max);
    DescriptorLimit { descriptors, configured_slow_max }
}

/// The number of file descriptors, and what it limits.
#[derive(Clone, Copy, Debug)]
pub struct DescriptorLimit {
    descriptors: usize,
    configured_slow_max: usize,
}

impl DescriptorLimit {
    /// What is wrong with the limit, and what to do. `None` if it allows as many slow attempts as others.
    pub fn shortage(self, settings: &Settings) -> Option<String> {
        let is_short = settings.slow_max < self.configured_slow_max.min(settings.inflight_max);
        is_short.then(|| {
            format!(
                "{} file descriptors allow only {} slow attempts, fewer than --max-inflight ({}): hanging receivers delay \
                 others; raise the limit (ulimit -n, LimitNOFILE) to at least {}",
                self.descriptors,
                settings.slow_max,
                settings.inflight_max,
                2 * settings.inflight_max + RESERVED_DESCRIPTORS
            )
        })
    }
}

/// Writes the lines. Addresses contain no credentials.
pub fn log(options: &ServeOptions, settings: &Settings, limit: DescriptorLimit) {
    tracing::info!(version = env!("CARGO_PKG_VERSION"), roles = settings.roles.name(), "recadero starting");
    tracing::info!(
        api = settings.roles.api.then(|| settings.http_addr.to_string()),
        ops = %settings.ops_addr,
        rabbitmq = %settings.amqp.url,
        redis = settings.store.address(),
        archive = settings.archive.as_ref().map(ToString::to_string),
        smtp = settings.mail.as_ref().map(|mail| mail.relay.address()),
        "addresses"
    );
    let defaults: Vec<_> =
        SERVERS.iter().filter(|(option, _)| !options.is_set(option)).map(|(_, name)| *name).collect();
    if !defaults.is_empty() {
        tracing::info!(servers = defaults.join(", "), "no address is set for some servers; using the defaults");
    }
    let limits = &settings.policy.limits;
    tracing::info!(
        max_inflight = settings.inflight_max,
        max_slow = settings.slow_max,
        lowered_from = (limit.configured_slow_max > settings.slow_max).then_some(limit.configured_slow_max),
        file_descriptors = limit.descriptors,
        backlog_max_events = limits.backlog_events,
        backlog_max_bytes = limits.backlog_bytes,
        backlog_borrow = settings.policy.backlog_borrow,
        max_event_bytes = settings.event_bytes_max,
        "limits"
    );
    for source in settings.sources.as_slice().iter().filter(|source| source.mapping.generates_ids()) {
        let (exchange, keys) = (&source.exchange, source.keys.join(", "));
        tracing::info!(exchange, keys, "source with random ids; a redelivered message becomes a second event");
    }
    for source in settings.sources.as_slice() {
        let types = source.mapping.applicable_types(&settings.event_types);
        for event_type in source.mapping.renamed_types().filter(|it| types.accept(it.as_str()).is_none()) {
            let exchange = &source.exchange;
            tracing::warn!(exchange, %event_type, "a source renames a type to one that this installation does not accept");
        }
    }
    if let Some(shortage) = limit.shortage(settings) {
        tracing::warn!("{shortage}");
    }
    warn_of_mistakes(options);
    missing::log_options(settings);
}

/// Warns of unknown variables and doubtful values.
pub fn warn_of_mistakes(options: &ServeOptions) {
    for UnknownVariable { name, nearest } in unknown_variables() {
        tracing::warn!(variable = name, nearest, "unknown environment variable; it has no effect");
    }
    for ConfigError { option, problem } in options.warnings() {
        tracing::warn!(option, detail = problem, "doubtful value of an option");
    }
}
