//! The options of `recadero serve`. Their comments are the help, from which `docs/generate` writes the reference.
//!
//! `hide_env_values` marks values that are or contain secrets. These can also be read from a file, and their parsers
//! must not repeat them in errors.

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use clap::{ArgAction, Args};
use ipnet::IpNet;
use recadero_amqp::AmqpUrl;
use recadero_api::{AccentColor, Spanish, Theme, Vocabulary};
use recadero_core::attempts::attempt::SuccessRule;
use recadero_core::credentials::custom_signature::CustomSignature;
use recadero_core::events::chat_message::LinkTemplate;
use recadero_core::events::event_types::UnknownEventTypes;
use recadero_core::ids::EventType;
use recadero_core::security::sensitive::Sensitive;
use recadero_core::settings::policy::{GoneRule, IdConflicts, OnExhausted, Plans, QuotaScope};
use recadero_notify::smtp::{Sender, SmtpRelay};
use recadero_redis::{Durability, EncryptionKey};
use recadero_sender::EgressProxy;
use recadero_telemetry::log::LogFormat;
use url::Url;

use super::archive::ArchiveOptions;
use super::event_types_file::EventTypesFile;
use super::parse::{choice, count, duration, duration_or_off, size};
use super::{Safeguard, check, event_types_file, preset, signature};

const MS: Duration = Duration::from_millis(1);
const HOUR: Duration = Duration::from_secs(60 * 60);
pub const DAY: Duration = Duration::from_secs(24 * 60 * 60);
/// 365.25 days, which humantime shows as `1year`.
pub const YEAR: Duration = Duration::from_secs(31_557_600);

/// The content of a file. Clap would take `Vec<u8>` for a list.
pub type Pem = Vec<u8>;

/// All options, in the order of the help.
#[derive(Args, Clone)]
pub struct Serve {
    #[command(flatten)]
    pub process: Process,
    #[command(flatten)]
    pub rabbitmq: RabbitMq,
    #[command(flatten)]
    pub intake: Intake,
    #[command(flatten)]
    pub store: Store,
    #[command(flatten)]
    pub archive: ArchiveOptions,
    #[command(flatten)]
    pub api: Api,
    #[command(flatten)]
    pub console: Console,
    #[command(flatten)]
    pub rules: Rules,
    #[command(flatten)]
    pub limits: Limits,
    #[command(flatten)]
    pub deliveries: Deliveries,
    #[command(flatten)]
    pub mail: Mail,
}

#[derive(Args, Clone)]
#[command(next_help_heading = "Process")]
pub struct Process {
    /// Parts of the service that this process runs: router (RabbitMQ to the store), deliverer (store to endpoints), api
    /// (API and console), notifier (e-mail and outcomes)
    #[arg(long, env = "RECADERO_ROLES", value_name = "LIST")]
    #[arg(default_value = "router,deliverer,api,notifier", value_delimiter = ',')]
    #[arg(value_parser = ["router", "deliverer", "api", "notifier"])]
    pub roles: Vec<String>,
    /// What `serve` may start without, although that puts data at risk: archive, encryption, mail, memory-limit
    ///
    /// Without this option, `serve` needs RECADERO_ARCHIVE_URL, RECADERO_ENCRYPTION_KEYS, RECADERO_SMTP_URL for the role
    /// notifier, and `maxmemory` or RECADERO_REDIS_MAX_MEMORY. Naming something that is present has no effect.
    #[arg(long, env = "RECADERO_RUN_WITHOUT", value_name = "LIST", value_delimiter = ',')]
    #[arg(value_parser = choice(&[
        ("archive", Safeguard::Archive), ("encryption", Safeguard::Encryption),
        ("mail", Safeguard::Mail), ("memory-limit", Safeguard::MemoryLimit),
    ]))]
    pub run_without: Vec<Safeguard>,
    /// Time to finish attempts after SIGTERM
    #[arg(long, env = "RECADERO_SHUTDOWN_GRACE", value_name = "DURATION")]
    #[arg(default_value = "20s", value_parser = duration(Duration::ZERO..=HOUR))]
    pub shutdown_grace: Duration,
    /// Log level (off, error, warn, info, debug, trace), or levels of modules such as info,recadero=debug
    ///
    /// A filter that hides every line is refused.
    #[arg(long, env = "RECADERO_LOG", value_name = "FILTER", default_value = "info", value_parser = check::log_filter)]
    pub log: String,
    /// Log format; if it is unset and stderr is a terminal, text
    #[arg(long, env = "RECADERO_LOG_FORMAT", value_name = "FORMAT")]
    #[arg(default_value = "json", value_parser = choice(&[("json", LogFormat::Json), ("text", LogFormat::Text)]))]
    pub log_format: LogFormat,
    /// URL of the OpenTelemetry collector for traces; without it, nothing is traced. OpenTelemetry's other variables
    /// apply, too
    ///
    /// These are OTEL_SERVICE_NAME, OTEL_RESOURCE_ATTRIBUTES, OTEL_TRACES_SAMPLER, OTEL_TRACES_SAMPLER_ARG,
    /// `OTEL_BSP_*`, OTEL_TRACES_EXPORTER (otlp or none) and OTEL_SDK_DISABLED. The exporter takes ENDPOINT, HEADERS,
    /// TIMEOUT, COMPRESSION, CERTIFICATE and PROTOCOL (only http/protobuf), each after the prefix `OTEL_EXPORTER_OTLP_`
    /// or `OTEL_EXPORTER_OTLP_TRACES_`.
    ///
    /// An invalid endpoint is an error. Any other invalid or unsupported value is ignored with a warning.
    #[arg(long, env = "OTEL_EXPORTER_OTLP_ENDPOINT", hide_env_values = true, value_name = "URL")]
    #[arg(value_parser = |text: &str| Ok::<_, Infallible>(Sensitive::new(text)))]
    pub otel_exporter_otlp_endpoint: Option<Sensitive>,
}

/// The connection to RabbitMQ, which several commands need.
#[derive(Args, Clone)]
#[command(next_help_heading = "RabbitMQ")]
pub struct RabbitMq {
    /// URL of RabbitMQ, amqp:// or amqps://, or the URLs of several nodes of its cluster, comma-separated
    ///
    /// The default virtual host is written `/%2f`. A URL that ends in `/` is refused, because it names a virtual host
    /// with an empty name.
    #[arg(long, env = "RECADERO_AMQP_URL", hide_env_values = true, value_name = "URL")]
    #[arg(default_value = "amqp://127.0.0.1:5672/%2f")]
    pub amqp_url: AmqpUrl,
    /// User for RabbitMQ, if it is not in the URL; not percent-encoded
    #[arg(long, env = "RECADERO_AMQP_USERNAME", hide_env_values = true, value_name = "TEXT")]
    pub amqp_username: Option<String>,
    /// Password for RabbitMQ, if it is not in the URL; not percent-encoded
    #[arg(long, env = "RECADERO_AMQP_PASSWORD", hide_env_values = true, value_name = "TEXT")]
    pub amqp_password: Option<String>,
    /// Additional root certificates for RabbitMQ (PEM); not trusted for deliveries
    ///
    /// It needs an amqps URL, and also applies to the management API that `recadero doctor` asks. If only that API has
    /// TLS, add the CA to a copy of the system's CA file, and name the copy in SSL_CERT_FILE. Do that for `recadero
    /// doctor` alone, because the variable would also replace the roots for deliveries.
    #[arg(long, env = "RECADERO_AMQP_CA_FILE", value_name = "FILE", value_parser = check::certificates)]
    pub amqp_ca_file: Option<Pem>,
    /// Client certificate chain for RabbitMQ (PEM); requires the key as well
    #[arg(long, env = "RECADERO_AMQP_CLIENT_CERT_FILE", value_name = "FILE", value_parser = check::client_certificate)]
    pub amqp_client_cert_file: Option<Pem>,
    /// Private key of the client certificate for RabbitMQ (PEM)
    #[arg(long, env = "RECADERO_AMQP_CLIENT_KEY_FILE", value_name = "FILE", value_parser = check::pem_file)]
    pub amqp_client_key_file: Option<Pem>,
    /// Topic exchange that upstream services publish to
    #[arg(long, env = "RECADERO_AMQP_EXCHANGE", value_name = "NAME")]
    #[arg(default_value = "recadero.events", value_parser = check::exchange)]
    pub amqp_exchange: String,
    /// Number of ordered queues that events are distributed over, by workspace; more than 1 requires RabbitMQ's
    /// consistent-hash exchange plugin
    ///
    /// They are quorum queues, named `recadero.events.0` and so on. Each has a single active consumer, which keeps its
    /// events in order.
    #[arg(long, env = "RECADERO_AMQP_QUEUES", value_name = "COUNT")]
    #[arg(default_value = "1", value_parser = count::<u16>(1..=256))]
    pub amqp_queues: u16,
}

/// How `serve` consumes events.
#[derive(Args, Clone)]
#[command(next_help_heading = "RabbitMQ")]
pub struct Intake {
    /// Declare missing exchanges and queues at startup; if false, only check them
    ///
    /// Routers also check the exchanges, queues and bindings every three seconds. They restore a deleted one within ten
    /// seconds, and log `topology restored`. If they cannot or may not declare it, they log `topology incomplete` until
    /// you run `recadero topology`. If false, only that command binds the exchanges of sources.
    #[arg(long, env = "RECADERO_DECLARE", value_name = "BOOL")]
    #[arg(default_value = "true", action = ArgAction::Set, num_args = 0..=1, default_missing_value = "true")]
    pub declare: bool,
    /// Maximum number of unacknowledged events per queue; by default 4096, or 512 before storage format 9
    ///
    /// Without replicas of Redis, an event waits about a second for the disk before it is acknowledged. This is then also
    /// about the most events that a queue takes in a second. Give all routers the same value.
    ///
    /// Workspaces take turns among the next 1,024 events. If you set more here, they take turns among that many. A larger
    /// burst delays the other workspaces of its queue, because their events stand behind it.
    #[arg(long, env = "RECADERO_AMQP_PREFETCH", value_name = "COUNT", value_parser = count::<u16>(1..=65_535))]
    pub amqp_prefetch: Option<u16>,
    #[command(flatten)]
    pub sources: SourcesFile,
}

/// The sources, which the commands that bind them and that check their messages need, too.
#[derive(Args, Clone)]
#[command(next_help_heading = "RabbitMQ")]
pub struct SourcesFile {
    /// File that binds exchanges of other services and says where their messages have the parts of an event, in YAML or
    /// JSON
    #[arg(long, env = "RECADERO_SOURCES_FILE", value_name = "FILE")]
    pub sources_file: Option<String>,
}

#[derive(Args, Clone)]
#[command(next_help_heading = "Store")]
pub struct Store {
    /// URL of Redis 7 or Valkey 7.2+, redis:// or rediss://
    ///
    /// Sentinel: redis-sentinel://h1:26379;h2:26379/service/db, or rediss-sentinel:// with TLS. Cluster: its configuration
    /// endpoint, or the URLs of several nodes, comma-separated.
    #[arg(long, env = "RECADERO_REDIS_URL", hide_env_values = true, value_name = "URL")]
    #[arg(default_value = "redis://127.0.0.1:6379", value_delimiter = ',')]
    pub redis_url: Vec<String>,
    /// User for Redis, if it is neither in the URL nor the default user; not percent-encoded
    #[arg(long, env = "RECADERO_REDIS_USERNAME", hide_env_values = true, value_name = "TEXT")]
    pub redis_username: Option<String>,
    /// Password for Redis, if it is not in the URL; not percent-encoded
    #[arg(long, env = "RECADERO_REDIS_PASSWORD", hide_env_values = true, value_name = "TEXT")]
    pub redis_password: Option<String>,
    /// Additional root certificates for Redis and its Sentinels (PEM); not trusted for deliveries
    #[arg(long, env = "RECADERO_REDIS_CA_FILE", value_name = "FILE", value_parser = check::certificates)]
    pub redis_ca_file: Option<Pem>,
    /// Client certificate chain for Redis and its Sentinels (PEM); requires the key as well
    #[arg(long, env = "RECADERO_REDIS_CLIENT_CERT_FILE", value_name = "FILE", value_parser = check::client_certificate)]
    pub redis_client_cert_file: Option<Pem>,
    /// Private key of the client certificate for Redis (PEM)
    #[arg(long, env = "RECADERO_REDIS_CLIENT_KEY_FILE", value_name = "FILE", value_parser = check::pem_file)]
    pub redis_client_key_file: Option<Pem>,
    /// User name for the Sentinels, if it is not their default user
    #[arg(long, env = "RECADERO_REDIS_SENTINEL_USERNAME", hide_env_values = true, value_name = "TEXT")]
    pub redis_sentinel_username: Option<String>,
    /// Password for the Sentinels; the one in the Redis URL is for the primary
    #[arg(long, env = "RECADERO_REDIS_SENTINEL_PASSWORD", hide_env_values = true, value_name = "TEXT")]
    pub redis_sentinel_password: Option<String>,
    /// Use TLS for the Sentinels; if unset, the scheme of the Redis URL decides
    #[arg(long, env = "RECADERO_REDIS_SENTINEL_TLS", value_name = "BOOL")]
    #[arg(num_args = 0..=1, default_missing_value = "true")]
    pub redis_sentinel_tls: Option<bool>,
    /// Prefix of all keys
    #[arg(long, env = "RECADERO_REDIS_PREFIX", value_name = "TEXT")]
    #[arg(default_value = "recadero", value_parser = check::redis_prefix)]
    pub redis_prefix: String,
    /// Number of hash-tag partitions of all keys, 1 to 1024; fixed when the store is first used
    #[arg(long, env = "RECADERO_PARTITIONS", value_name = "COUNT")]
    #[arg(default_value = "64", value_parser = count::<u16>(1..=1024))]
    pub partitions: u16,
    /// What an event must have reached before it is acknowledged to RabbitMQ: auto (all replicas, or the disk if Redis has
    /// none), memory (Redis has answered), disk (fsynced) or replica (on one replica)
    ///
    /// With auto, a planned failover loses no acknowledged event, and no change that the API or the console has
    /// confirmed. Recadero waits 5 s for a missing or lagging replica. It then continues without the replica, if a
    /// majority of the Sentinels or of the Cluster's primaries confirm the primary, and none reports a failover. A
    /// single server needs no confirmation. If a server refuses WAIT or INFO, nothing waits for its replicas.
    ///
    /// With auto, Redis needs a replica or an append-only file. With disk, it needs the file. The file must have
    /// `appendfsync everysec` or `always`, and `no-appendfsync-on-rewrite no`. If Redis hides these settings, auto
    /// assumes that it has them, and disk tests them with WAITAOF.
    ///
    /// If the server cannot provide the durability, `serve` exits with status 2. If only a replica is missing, it starts.
    /// With replica, events then stay in RabbitMQ.
    ///
    /// With replica, an event also waits for the replica's disk if the primary supports WAITAOF, has `appendonly yes`,
    /// and does not have `appendfsync no`. If that becomes true later, restart Recadero. Other changes of the server's
    /// settings, and a new primary, take effect within 5 s. Changes through the API and the console wait as with auto.
    #[arg(long, env = "RECADERO_DURABILITY", value_name = "LEVEL", default_value = "auto")]
    #[arg(value_parser = choice(&[
        ("memory", Durability::Memory), ("disk", Durability::Disk),
        ("replica", Durability::Replica), ("auto", Durability::Auto),
    ]))]
    pub durability: Durability,
    /// Keys that encrypt secrets in Redis, <id>:<32 bytes in base64> (openssl rand -base64 32), comma-separated: the first
    /// encrypts, all decrypt
    ///
    /// An id has 1 to 32 characters of `A-Z a-z 0-9 . _ -`. The keys protect the URLs of endpoints and notices, custom
    /// headers, credentials, client certificates and signing secrets. A process
    /// with a missing or wrong key for stored data exits before it writes anything.
    #[arg(long, env = "RECADERO_ENCRYPTION_KEYS", hide_env_values = true, value_name = "LIST")]
    #[arg(value_delimiter = ',', value_parser = EncryptionKey::parse)]
    pub encryption_keys: Vec<EncryptionKey>,
    /// Encrypt event bodies and responses in Redis as well, and the archive
    #[arg(long, env = "RECADERO_ENCRYPT_PAYLOADS", value_name = "BOOL")]
    #[arg(default_value = "false", action = ArgAction::Set, num_args = 0..=1, default_missing_value = "true")]
    pub encrypt_payloads: bool,
}

/// Listeners and authentication.
#[derive(Args, Clone)]
#[command(next_help_heading = "API")]
pub struct Api {
    /// Address of the API and the console
    #[arg(long, env = "RECADERO_HTTP_ADDR", value_name = "ADDR")]
    #[arg(default_value = "0.0.0.0:8080", value_parser = check::address)]
    pub http_addr: SocketAddr,
    /// Address of /metrics, /healthz and /readyz; it has no authentication, so keep it private
    ///
    /// While a server is unreachable or refuses the credentials, the process is not ready, and /readyz shows the server
    /// and the cause. `/readyz?role=api` answers for that role alone, and lists what other roles lack under `degraded`.
    ///
    /// While Redis has lost its data, the process stays ready, and lists `data` under `degraded`. A deliverer that
    /// cannot poll some partitions lists `partitions` there.
    #[arg(long, env = "RECADERO_OPS_ADDR", value_name = "ADDR")]
    #[arg(default_value = "0.0.0.0:9464", value_parser = check::address)]
    pub ops_addr: SocketAddr,
    /// CIDRs of proxies in front of the API and the console whose X-Forwarded-For is trusted, such as 10.20.0.0/16
    ///
    /// Some limits apply per client address. For a connection from a trusted proxy, Recadero reads the header from the
    /// right, and takes the first address that is not a trusted proxy.
    #[arg(long, env = "RECADERO_TRUSTED_PROXIES", value_name = "LIST")]
    #[arg(value_delimiter = ',', value_parser = check::network)]
    pub trusted_proxies: Vec<IpNet>,
    /// Bearer tokens of at least 32 characters (openssl rand -hex 32), comma-separated; required by the api role
    #[arg(long, env = "RECADERO_ADMIN_TOKENS", hide_env_values = true, value_name = "LIST")]
    #[arg(value_delimiter = ',', value_parser = check::secret)]
    pub admin_tokens: Vec<Sensitive>,
    /// Keys of at least 32 characters for workspace and staff tokens, comma-separated: the first signs, all verify.
    /// Without a key there are no such tokens
    #[arg(long, env = "RECADERO_TOKEN_KEYS", hide_env_values = true, value_name = "LIST")]
    #[arg(value_delimiter = ',', value_parser = check::secret)]
    pub token_keys: Vec<Sensitive>,
    /// URL at which customers reach the service, such as https://hooks.example.com, without /console. Links in e-mails
    /// and `console_url` begin with it; with https, session cookies are secure
    ///
    /// It can have a path, which your proxy removes. Links, redirects, /docs and the `servers` of the OpenAPI document
    /// include that path. Cookies are also secure if a trusted proxy sends `X-Forwarded-Proto: https`. The names of
    /// secure cookies begin with `__Host-`.
    #[arg(long, env = "RECADERO_PUBLIC_URL", hide_env_values = true, value_name = "URL")]
    #[arg(value_parser = check::base_url)]
    pub public_url: Option<Url>,
}

/// How the console looks, and which sites may embed it.
#[derive(Args, Clone)]
#[command(next_help_heading = "Console")]
pub struct Console {
    /// Sites that may show the console in a frame, such as https://app.example.com
    ///
    /// A frame works only over https. Its cookie is partitioned by site, and does not affect other sessions.
    #[arg(long, env = "RECADERO_CONSOLE_EMBED_ORIGINS", value_name = "LIST")]
    #[arg(value_delimiter = ',', value_parser = check::origin)]
    pub console_embed_origins: Vec<String>,
    /// Name of the platform in the console's header and titles, and in e-mails
    #[arg(long, env = "RECADERO_CONSOLE_NAME", value_name = "TEXT", default_value = "Recadero")]
    pub console_name: String,
    /// Logo in the console's header
    #[arg(long, env = "RECADERO_CONSOLE_LOGO_URL", value_name = "URL", value_parser = check::web_url)]
    pub console_logo_url: Option<Url>,
    /// Colour of links and buttons in the console and in e-mails, such as #3b3bd6; it is adjusted where its contrast is too low
    #[arg(long, env = "RECADERO_CONSOLE_ACCENT", value_name = "COLOR")]
    pub console_accent: Option<AccentColor>,
    /// Colours of the console: auto (as the browser prefers), light or dark
    #[arg(long, env = "RECADERO_CONSOLE_THEME", value_name = "THEME", default_value = "auto")]
    #[arg(value_parser = choice(&[("auto", Theme::Auto), ("light", Theme::Light), ("dark", Theme::Dark)]))]
    pub console_theme: Theme,
    /// Spanish of the console: es-ES (the button "Añadir webhook") or es-419 ("Agregar webhook")
    #[arg(long, env = "RECADERO_CONSOLE_SPANISH", value_name = "LOCALE", default_value = "es-ES")]
    #[arg(value_parser = choice(&[("es-ES", Spanish::Spain), ("es-419", Spanish::LatinAmerica)]))]
    pub console_spanish: Spanish,
    /// Words of the console and of e-mails: messaging (contacts, conversations and plans) or general
    ///
    /// With general, the contact of an event is called its subject, and examples are about orders. No plan is named if
    /// RECADERO_ENTITLED_PLANS is `*`. Fields of the API keep their names.
    #[arg(long, env = "RECADERO_CONSOLE_WORDING", value_name = "WORDING", default_value = "messaging")]
    #[arg(value_parser = choice(&[("messaging", Vocabulary::Messaging), ("general", Vocabulary::General)]))]
    pub console_wording: Vocabulary,
    /// Where users find webhooks in the platform, for e-mails and the sign-in page, such as Developers → Webhooks
    ///
    /// Both languages quote it. Without it, the wording messaging says "Settings → Integrations → Webhooks", and
    /// general names no place.
    #[arg(long, env = "RECADERO_CONSOLE_MENU_PATH", value_name = "TEXT", value_parser = check::menu_path)]
    pub console_menu_path: Option<String>,
    /// Page of the platform that the console links back to
    #[arg(long, env = "RECADERO_CONSOLE_BACK_URL", value_name = "URL", value_parser = check::web_url)]
    pub console_back_url: Option<Url>,
    /// Page of the platform that signs its users in to the console; it gets `workspace` and `page` in its query
    #[arg(long, env = "RECADERO_CONSOLE_SIGN_IN_URL", value_name = "URL", value_parser = check::web_url)]
    pub console_sign_in_url: Option<Url>,
}

/// The delivery policy.
#[derive(Args, Clone)]
#[command(next_help_heading = "Rules")]
pub struct Rules {
    /// Time limit of an attempt, from the first DNS packet to the response's status line
    #[arg(long, env = "RECADERO_TIMEOUT", value_name = "DURATION")]
    #[arg(default_value = "5s", value_parser = duration(MS..=Duration::from_secs(300)))]
    pub timeout: Duration,
    /// Longest time limit that an endpoint can choose: at least --timeout, which it defaults to, and at most --shutdown-grace
    #[arg(long, env = "RECADERO_TIMEOUT_MAX", value_name = "DURATION")]
    #[arg(value_parser = duration(MS..=Duration::from_secs(300)))]
    pub timeout_max: Option<Duration>,
    /// Delays before the 2nd, 3rd, … attempt; after the last attempt the event is dropped or held
    #[arg(long, env = "RECADERO_RETRY_DELAYS", value_name = "LIST")]
    #[arg(default_value = "30s,60s,90s", value_delimiter = ',', value_parser = duration(MS..=DAY))]
    pub retry_delays: Vec<Duration>,
    /// Longest wait that a receiver can ask for with `Retry-After`
    #[arg(long, env = "RECADERO_RETRY_AFTER_MAX", value_name = "DURATION")]
    #[arg(default_value = "15m", value_parser = duration(Duration::ZERO..=DAY))]
    pub retry_after_max: Duration,
    /// Statuses that count as delivered; also a list such as 200,204
    #[arg(long, env = "RECADERO_SUCCESS", value_name = "STATUS", default_value = "200")]
    #[arg(value_parser = super::parse::Success)]
    pub success: SuccessRule,
    /// Let each endpoint choose the statuses that count as delivered
    ///
    /// If false, an endpoint's own rule is refused, and stored ones are ignored.
    #[arg(long, env = "RECADERO_ENDPOINT_SUCCESS", value_name = "BOOL")]
    #[arg(default_value = "true", action = ArgAction::Set, num_args = 0..=1, default_missing_value = "true")]
    pub endpoint_success: bool,
    /// What the status 410 (Gone) does: disable the endpoint at once, or fail the attempt like other statuses
    #[arg(long, env = "RECADERO_GONE", value_name = "RULE", default_value = "disable")]
    #[arg(value_parser = choice(&[("disable", GoneRule::Disable), ("fail", GoneRule::Fail)]))]
    pub gone: GoneRule,
    /// What follows an event's last attempt, unless its endpoint says otherwise: drop the event, or hold it and disable the endpoint
    #[arg(long, env = "RECADERO_ON_EXHAUSTED", value_name = "RULE", default_value = "drop")]
    #[arg(value_parser = choice(&[("drop", OnExhausted::Drop), ("hold", OnExhausted::Hold)]))]
    pub on_exhausted: OnExhausted,
    /// Failed attempts allowed within the quota window; the next one disables its endpoint
    #[arg(long, env = "RECADERO_QUOTA_LIMIT", value_name = "COUNT")]
    #[arg(default_value = "30", value_parser = count::<u32>(0..=100_000))]
    pub quota_limit: u32,
    /// Length of the quota window
    #[arg(long, env = "RECADERO_QUOTA_WINDOW", value_name = "DURATION")]
    #[arg(default_value = "30m", value_parser = duration(MS..=7 * DAY))]
    pub quota_window: Duration,
    /// Whose failed attempts count together: workspace (all of its endpoints) or endpoint
    #[arg(long, env = "RECADERO_QUOTA_SCOPE", value_name = "SCOPE", default_value = "workspace")]
    #[arg(value_parser = choice(&[("workspace", QuotaScope::Workspace), ("endpoint", QuotaScope::Endpoint)]))]
    pub quota_scope: QuotaScope,
    /// Waits before an endpoint that was disabled by the quota or by a held event is tried again, such as 5m,15m,60m,6h; the
    /// last one repeats for 72 hours. Only endpoints with `recover` are tried. Without it, or with off, people enable endpoints
    #[arg(long, env = "RECADERO_RECOVERY", value_name = "LIST")]
    #[arg(value_delimiter = ',', value_parser = duration_or_off(MS..=3 * DAY))]
    pub recovery: Vec<Option<Duration>>,
    /// Turn `recover` on for a new endpoint, unless its creator says otherwise
    #[arg(long, env = "RECADERO_RECOVER_BY_DEFAULT", value_name = "BOOL")]
    #[arg(default_value = "false", action = ArgAction::Set, num_args = 0..=1, default_missing_value = "true")]
    pub recover_by_default: bool,
    /// Send the waiting events slowly at first after an endpoint was enabled
    #[arg(long, env = "RECADERO_GENTLE_ENABLE", value_name = "BOOL")]
    #[arg(default_value = "true", action = ArgAction::Set, num_args = 0..=1, default_missing_value = "true")]
    pub gentle_enable: bool,
    /// When a receiver cannot be reached, probe a few others that worked, without a request. If they fail too, the outage is
    /// ours: the attempt is postponed and not counted
    #[arg(long, env = "RECADERO_EGRESS_CONTROLS", value_name = "BOOL")]
    #[arg(default_value = "true", action = ArgAction::Set, num_args = 0..=1, default_missing_value = "true")]
    pub egress_controls: bool,
    /// Require the receiver at a new URL to answer a challenge before it gets events
    #[arg(long, env = "RECADERO_VERIFY_URLS", value_name = "BOOL")]
    #[arg(default_value = "false", action = ArgAction::Set, num_args = 0..=1, default_missing_value = "true")]
    pub verify_urls: bool,
    /// Signature to send beside Recadero's own: github, stripe, shopify, svix, or a description in YAML or JSON
    #[arg(long, env = "RECADERO_SIGNATURE", value_name = "SIGNATURE", value_parser = signature::parse)]
    pub signature: Option<Arc<CustomSignature>>,
    /// Header User-Agent of requests to endpoints, instead of Recadero's name and version
    #[arg(long, env = "RECADERO_USER_AGENT", value_name = "TEXT", value_parser = check::user_agent)]
    pub user_agent: Option<http::HeaderValue>,
    /// Name the workspace in the header X-Webhook-Workspace; turn it off if receivers must not learn its id
    #[arg(long, env = "RECADERO_WORKSPACE_HEADER", value_name = "BOOL")]
    #[arg(default_value = "true", action = ArgAction::Set, num_args = 0..=1, default_missing_value = "true")]
    pub workspace_header: bool,
    /// Plans that include webhooks, or * for every workspace, even one that was never set up
    #[arg(long, env = "RECADERO_ENTITLED_PLANS", value_name = "LIST")]
    #[arg(default_value = "advanced,enterprise", value_delimiter = ',', value_parser = check::entitled_plan)]
    pub entitled_plans: Vec<String>,
    /// Plan of a workspace that was never set up
    #[arg(long, env = "RECADERO_DEFAULT_PLAN", value_name = "PLAN")]
    #[arg(default_value = "none", value_parser = Plans::check_name)]
    pub default_plan: String,
    /// Event types to accept in addition to the standard ones
    #[arg(long, env = "RECADERO_EXTRA_EVENT_TYPES", value_name = "LIST")]
    #[arg(value_delimiter = ',', value_parser = check::event_type)]
    pub extra_event_types: Vec<EventType>,
    /// What becomes of events of other types: reject, accept or ignore
    ///
    /// With accept, an event goes to the endpoints that subscribe to its type by name or wildcard. The type must be 1
    /// to 128 characters of `A-Z a-z 0-9 . _ -`.
    ///
    /// With ignore, an event is acknowledged and discarded, even if it is invalid, unless a source needs its body to
    /// find the type. Over HTTP, an otherwise valid event gets 202. `recadero doctor` and the console list up to 64
    /// types that were ignored in the last day. If they show 16 or more for one exchange, there may be others.
    #[arg(long, env = "RECADERO_UNKNOWN_EVENT_TYPES", value_name = "RULE", default_value = "reject")]
    #[arg(value_parser = choice(&[
        ("reject", UnknownEventTypes::Reject), ("accept", UnknownEventTypes::Accept), ("ignore", UnknownEventTypes::Ignore),
    ]))]
    pub unknown_event_types: UnknownEventTypes,
    /// Send accepted events of other types to endpoints that subscribe to *
    #[arg(long, env = "RECADERO_ALL_INCLUDES_UNKNOWN", value_name = "BOOL")]
    #[arg(default_value = "false", action = ArgAction::Set, num_args = 0..=1, default_missing_value = "true")]
    pub all_includes_unknown: bool,
    #[command(flatten)]
    pub catalogue: Catalogue,
    /// Link from a chat message to its subject, such as https://app.example.com/{workspace}/inbox/{contact.id}
    ///
    /// `{workspace}` is the id of the workspace. Other placeholders are paths in the event, and the sample of some event type
    /// must have each of them. A type's own `link` in the file of event types replaces this one.
    #[arg(long, env = "RECADERO_CHAT_LINK", value_name = "URL", value_parser = LinkTemplate::parse)]
    pub chat_link: Option<LinkTemplate>,
    /// Maximum size of an event; larger events are rejected
    #[arg(long, env = "RECADERO_MAX_EVENT_BYTES", value_name = "SIZE")]
    #[arg(default_value = "262144", value_parser = size(1..=16 << 20))]
    pub max_event_bytes: u64,
    /// What becomes of an event whose id is known with other content: reject it, which keeps it, or discard it
    ///
    /// Recadero compares a short digest of the type and the delivered body. Choose `discard` only if your publishers
    /// repeat events with other bytes, such as a new timestamp. A discarded event is counted, and logged at most once a
    /// minute per type. Over HTTP, the response is 202 with either rule.
    #[arg(long, env = "RECADERO_ID_CONFLICTS", value_name = "RULE", default_value = "reject")]
    #[arg(value_parser = choice(&[("discard", IdConflicts::Discard), ("reject", IdConflicts::Reject)]))]
    pub id_conflicts: IdConflicts,
    /// The minimum time for which an event id is remembered to detect duplicates
    ///
    /// An id is remembered at most a quarter longer. Each repeat with the same content restarts the time.
    #[arg(long, env = "RECADERO_DEDUPE_WINDOW", value_name = "DURATION")]
    #[arg(default_value = "1h", value_parser = duration(MS..=7 * DAY))]
    pub dedupe_window: Duration,
}

/// The event catalogue, which the commands that print documents need, too.
#[derive(Args, Clone)]
pub struct Catalogue {
    /// Other defaults for several options. general: any 2xx delivers, there are no plans, any event type is accepted,
    /// failed events are held, and endpoints recover by themselves
    #[arg(long, env = "RECADERO_PRESET", value_name = "PRESET", value_parser = [preset::GENERAL])]
    pub preset: Option<String>,
    /// Offer the nine standard event types, unless the file of event types says otherwise
    #[arg(long, env = "RECADERO_BUILT_IN_EVENT_TYPES", value_name = "BOOL")]
    #[arg(default_value = "true", action = ArgAction::Set, num_args = 0..=1, default_missing_value = "true")]
    pub built_in_event_types: bool,
    /// File that describes event types, in YAML or JSON: names, samples, schemas, plans. It adds types and can change or
    /// replace the standard ones
    #[arg(long, env = "RECADERO_EVENT_TYPES_FILE", value_name = "FILE", value_parser = event_types_file::read)]
    pub event_types_file: Option<EventTypesFile>,
}

/// What the commands that print documents need. The sources decide the shape of samples.
#[derive(Args, Clone)]
pub struct Documents {
    #[command(flatten)]
    pub catalogue: Catalogue,
    #[command(flatten)]
    pub sources: SourcesFile,
}

/// The server of the OpenAPI document.
#[derive(Args, Clone)]
pub struct DocumentServer {
    /// Public URL of the service, which the document names as its server
    #[arg(long, env = "RECADERO_PUBLIC_URL", hide_env_values = true, value_name = "URL", value_parser = check::base_url)]
    pub public_url: Option<Url>,
}

/// Limits on what is kept and on concurrency.
#[derive(Args, Clone)]
#[command(next_help_heading = "Limits")]
pub struct Limits {
    /// Maximum number of endpoints per workspace
    #[arg(long, env = "RECADERO_MAX_ENDPOINTS", value_name = "COUNT")]
    #[arg(default_value = "1000", value_parser = count::<u32>(1..=100_000))]
    pub max_endpoints: u32,
    /// Permits for attempts in this process: three quarters for healthy lanes, one quarter for suspect ones
    #[arg(long, env = "RECADERO_MAX_INFLIGHT", value_name = "COUNT")]
    #[arg(default_value = "1024", value_parser = count::<usize>(1..=1_000_000))]
    pub max_inflight: usize,
    /// Permits for slow attempts in this process; lowered to what the file descriptor limit allows
    #[arg(long, env = "RECADERO_MAX_SLOW", value_name = "COUNT")]
    #[arg(default_value = "16384", value_parser = count::<usize>(0..=1_000_000))]
    pub max_slow: usize,
    /// Maximum number of an endpoint's events that wait in Redis; further ones wait in the archive, or, where that is not
    /// possible, the oldest are dropped
    #[arg(long, env = "RECADERO_BACKLOG_MAX_EVENTS", value_name = "COUNT")]
    #[arg(default_value = "100000", value_parser = count::<u64>(1..=100_000_000))]
    pub backlog_max_events: u64,
    /// Maximum size of an endpoint's waiting and dropped events in Redis together
    ///
    /// Events count as they were published, before compression.
    #[arg(long, env = "RECADERO_BACKLOG_MAX_BYTES", value_name = "SIZE")]
    #[arg(default_value = "64MiB", value_parser = size(1..=1 << 40))]
    pub backlog_max_bytes: u64,
    /// Let a backlog that cannot continue in the archive grow to fifty times its limits on events and bytes while Redis has free memory; off by
    /// default if you have set either limit below its default
    ///
    /// It needs the command INFO, and either maxmemory or RECADERO_REDIS_MAX_MEMORY. The age limit
    /// and RECADERO_DROPPED_MAX_EVENTS stay the same. Restoring dropped events can borrow, but a replay cannot.
    ///
    /// A backlog that has borrowed keeps the larger limits until it is within the plain ones again, even if you turn
    /// the option off.
    #[arg(long, env = "RECADERO_BACKLOG_BORROW", value_name = "BOOL")]
    #[arg(default_value = "true", action = ArgAction::Set, num_args = 0..=1, default_missing_value = "true")]
    pub backlog_borrow: bool,
    /// Memory limit of each Redis primary whose maxmemory is unset or hidden; near it, history is cut and then the largest
    /// backlogs are evicted, and at it the intake waits
    ///
    /// It needs the command INFO. Redis can exceed the limit by the events that arrive in a tenth of a second.
    #[arg(long, env = "RECADERO_REDIS_MAX_MEMORY", value_name = "SIZE", value_parser = size(1 << 20..=1 << 50))]
    pub redis_max_memory: Option<u64>,
    /// Evict the oldest events of endpoints whose own rate or receiver is too slow, if Redis would otherwise fill up and stop
    /// the intake for other workspaces. If false, only disabled and failing endpoints lose events within their
    /// backlog limits. Borrowed events are evicted either way
    #[arg(long, env = "RECADERO_EVICT_BEHIND", value_name = "BOOL")]
    #[arg(default_value = "true", action = ArgAction::Set, num_args = 0..=1, default_missing_value = "true")]
    pub evict_behind: bool,
    /// Maximum time that an event waits; by default as long as the archive keeps the workspace's payloads, and at least 72h
    ///
    /// The default for chat channels is 72h. If the archive keeps events for less than this time, backlogs stay in Redis.
    ///
    /// An event whose delivery is in progress expires only once its endpoint is disabled or paused. A held event
    /// therefore expires like any other.
    #[arg(long, env = "RECADERO_BACKLOG_MAX_AGE", value_name = "DURATION")]
    #[arg(value_parser = duration(MS..=YEAR))]
    pub backlog_max_age: Option<Duration>,
    /// Maximum number of dropped events per endpoint that are kept for resending
    #[arg(long, env = "RECADERO_DROPPED_MAX_EVENTS", value_name = "COUNT")]
    #[arg(default_value = "10000", value_parser = count::<u64>(0..=100_000_000))]
    pub dropped_max_events: u64,
    /// How long dropped events are kept for resending; the default is that of RECADERO_BACKLOG_MAX_AGE
    #[arg(long, env = "RECADERO_DROPPED_RETENTION", value_name = "DURATION")]
    #[arg(value_parser = duration(MS..=YEAR))]
    pub dropped_retention: Option<Duration>,
    /// Maximum number of attempts in an endpoint's log
    #[arg(long, env = "RECADERO_LOG_ATTEMPTS", value_name = "COUNT")]
    #[arg(default_value = "500", value_parser = count::<u64>(1..=100_000))]
    pub log_attempts: u64,
    /// Maximum number of older deliveries in an endpoint's log, of which only a summary is kept
    #[arg(long, env = "RECADERO_LOG_EVENTS", value_name = "COUNT")]
    #[arg(default_value = "5000", value_parser = count::<u64>(0..=1_000_000))]
    pub log_events: u64,
    /// Maximum age of the attempts in an endpoint's log
    #[arg(long, env = "RECADERO_LOG_MAX_AGE", value_name = "DURATION")]
    #[arg(default_value = "168h", value_parser = duration(MS..=YEAR))]
    pub log_max_age: Duration,
    /// Number of delivered and skipped events per lane whose payload is kept, for viewing and resending
    #[arg(long, env = "RECADERO_LOG_PAYLOADS", value_name = "COUNT")]
    #[arg(default_value = "50", value_parser = count::<u64>(0..=100_000))]
    pub log_payloads: u64,
}

/// Outgoing connections to endpoints.
#[derive(Args, Clone)]
#[command(next_help_heading = "Deliveries")]
pub struct Deliveries {
    /// Allow http:// endpoint URLs
    #[arg(long, env = "RECADERO_ALLOW_HTTP", value_name = "BOOL")]
    #[arg(default_value = "false", action = ArgAction::Set, num_args = 0..=1, default_missing_value = "true")]
    pub allow_http: bool,
    /// CIDRs exempt from the ban on private addresses, such as 10.20.0.0/16,fd12::/16
    #[arg(long, env = "RECADERO_ALLOW_NETS", value_name = "LIST", value_delimiter = ',', value_parser = check::network)]
    pub allow_nets: Vec<IpNet>,
    /// Ports that endpoints may use: all, or a list such as 443,8443
    #[arg(long, env = "RECADERO_ALLOW_PORTS", value_name = "LIST")]
    #[arg(default_value = "all", value_delimiter = ',', value_parser = check::port_or_all)]
    pub allow_ports: Vec<Option<u16>>,
    /// Name servers for endpoint hosts instead of those in /etc/resolv.conf, such as 10.0.0.2 or 127.0.0.1:5353
    ///
    /// Entries in /etc/hosts come first.
    #[arg(long, env = "RECADERO_NAME_SERVERS", value_name = "LIST")]
    #[arg(value_delimiter = ',', value_parser = check::name_server)]
    pub name_servers: Vec<SocketAddr>,
    /// Additional root certificates for deliveries, and for commands that call the API (PEM)
    #[arg(long, env = "RECADERO_CA_FILE", value_name = "FILE", value_parser = check::certificates)]
    pub ca_file: Option<Pem>,
    /// HTTP CONNECT proxy for deliveries, http://[user:password@]host:port; Recadero still resolves and checks the
    /// address, and CONNECT names that address
    #[arg(long, env = "RECADERO_EGRESS_PROXY", hide_env_values = true, value_name = "URL")]
    #[arg(value_parser = EgressProxy::parse)]
    pub egress_proxy: Option<EgressProxy>,
    /// IP addresses or CIDRs that receivers see deliveries come from; they are only shown to owners
    #[arg(long, env = "RECADERO_EGRESS_ADDRESSES", value_name = "LIST")]
    #[arg(value_delimiter = ',', value_parser = check::address_or_network)]
    pub egress_addresses: Vec<String>,
}

/// E-mail notices.
#[derive(Args, Clone)]
#[command(next_help_heading = "E-mail")]
pub struct Mail {
    /// SMTP server, smtp://user:password@host:587?tls=required (STARTTLS; also tls=opportunistic and tls=none) or smtps://host
    ///
    /// A path, as in smtp://host/hooks.example.com, is the name for EHLO. The default is the machine's name if it has a dot,
    /// and otherwise the domain of the sender.
    #[arg(long, env = "RECADERO_SMTP_URL", hide_env_values = true, value_name = "URL", value_parser = check::smtp_url)]
    pub smtp_url: Option<SmtpRelay>,
    /// User for the SMTP server, if it is not in the URL; not percent-encoded
    #[arg(long, env = "RECADERO_SMTP_USERNAME", hide_env_values = true, value_name = "TEXT")]
    pub smtp_username: Option<String>,
    /// Password for the SMTP server, if it is not in the URL; not percent-encoded
    #[arg(long, env = "RECADERO_SMTP_PASSWORD", hide_env_values = true, value_name = "TEXT")]
    pub smtp_password: Option<String>,
    /// Additional root certificates for the SMTP server, as PEM
    #[arg(long, env = "RECADERO_SMTP_CA_FILE", value_name = "FILE", value_parser = check::certificates)]
    pub smtp_ca_file: Option<Pem>,
    /// Sender of e-mails, such as Webhooks <webhooks@example.com>
    #[arg(long, env = "RECADERO_MAIL_FROM", value_name = "ADDRESS", value_parser = check::sender)]
    pub mail_from: Option<Sender>,
}
