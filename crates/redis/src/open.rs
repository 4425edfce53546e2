//! Opens the store, and refuses a server that cannot keep the promises of the contract. Also deletes a store.

use std::fmt;
use std::sync::Arc;

use recadero_core::observe::operation::StoreOperation;
use recadero_core::observe::telemetry::Telemetry;
use recadero_core::process::clock::Clock;
use recadero_core::security::renewal::Renewal;
use recadero_core::settings::policy::Policy;
use recadero_core::store::{Result, StoreError};

use crate::admin::writers::Writers;
use crate::connection::reply::{array, array_of, optional_string, string};
use crate::connection::{Access, ConnectionPool, Connector, permissions, server_checks, store_error};
use crate::durability::{Check, Durability};
use crate::encryption::{Encryption, check_stored_keys, register_key};
use crate::identity::Identities;
use crate::membership::format::{Registration, StoredFormat};
use crate::membership::interventions::KnownInterventions;
use crate::replication::Replication;
use crate::replication::watch;
use crate::schema::keys::Keys;
use crate::{RedisStore, schema};

/// The number of keys that a step of [`RedisStore::erase`] looks at.
const ERASE_KEYS_PER_STEP: usize = 1_000;
/// A deliverer that does not exist. Its channel has no subscribers, so it can be used to test permissions.
pub(super) const UNUSED_DELIVERER: &str = "permissions";

/// The options of a store.
#[derive(Clone)]
pub struct Options {
    /// A Redis URL, or the URLs of several nodes of a Cluster, separated by commas.
    pub url: String,
    /// The prefix of all keys. Stores with different prefixes are independent.
    pub prefix: String,
    /// The number of partitions. It is fixed when the store is first used.
    pub partitions: u16,
    /// What an event must have reached before it is acknowledged.
    pub durability: Durability,
    /// The operator's limits and rules.
    pub policy: Policy,
    /// What is encrypted, and with which keys.
    pub encryption: Encryption,
    /// Settings for connections that the URL does not contain.
    pub access: Access,
}

impl fmt::Debug for Options {
    /// Omits the URL, which contains the password.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { url: _, prefix, partitions, durability, policy, encryption, access } = self;
        let mut output = f.debug_struct("Options");
        output.field("prefix", prefix).field("partitions", partitions).field("durability", durability);
        output.field("policy", policy).field("encryption", encryption).field("access", access).finish_non_exhaustive()
    }
}

impl RedisStore {
    /// Connects to the server and checks it. Each new connection takes its passwords and certificates from `renewal`.
    ///
    /// # Errors
    /// - `Refused`, with one line that says what to change, if the server or the options are unsuitable
    /// - `Unavailable`, if it is worth trying again
    pub async fn open(options: Options, renewal: Renewal<Options>, telemetry: Telemetry) -> Result<Self> {
        Self::open_with(options, renewal, telemetry, None, true).await
    }

    /// Like [`RedisStore::open`], but the scripts use the time of this clock instead of the server's.
    #[cfg(feature = "testing")]
    pub async fn open_at(options: Options, telemetry: Telemetry, clock: Clock) -> Result<Self> {
        Self::open_with(options, Renewal::default(), telemetry, Some(clock), true).await
    }

    /// Like [`RedisStore::open`], for looking at a store: it records neither a format nor a key.
    pub async fn open_unchanged(options: Options) -> Result<Self> {
        let options = Options { durability: Durability::Memory, ..options };
        Self::open_with(options, Renewal::default(), Telemetry::default(), None, false).await
    }

    async fn open_with(
        options: Options,
        renewal: Renewal<Options>,
        telemetry: Telemetry,
        script_clock: Option<Clock>,
        may_write: bool,
    ) -> Result<Self> {
        let keys = Keys::new(&options.prefix);
        let encryption = options.encryption;
        let client_name = options.access.client_name.clone();
        let connector = Connector::parse(&options.url, options.access)?.renewing(renewal);
        let (connector, mut connection) = connector.open().await?;
        let address = connection.address().to_owned();
        let known_interventions = Arc::new(KnownInterventions::default());
        let checks = async {
            server_checks::check_eviction_policy(&mut connection).await?;
            check_stored_keys(&mut connection, &keys, &encryption).await?;
            if options.durability.is_strict() {
                // This refuses an unsuitable server. Each appender makes its own choice.
                Check::choose(&connector, &mut connection, &keys, options.durability).await?;
            }
            let format = if may_write {
                StoredFormat::read_or_start(&mut connection, &keys, options.partitions).await?
            } else {
                StoredFormat::read(&mut connection, &keys).await?.unwrap_or(StoredFormat::UNUSED)
            };
            format.check_start()?;
            format.check_partitions(options.partitions)?;
            if may_write {
                register_key(&mut connection, &keys, &encryption).await?;
            }
            // Another process may have registered a different key with the same id at the same time.
            check_stored_keys(&mut connection, &keys, &encryption).await?;
            let (channel, channels) = (keys.ready_channel(UNUSED_DELIVERER), keys.all());
            permissions::warn_if_missing(&connector, &mut connection, &channel, &channels).await?;
            // A process that starts during a pause must not deliver before its first heartbeat.
            let mut read = redis::cmd("HGET");
            read.arg(keys.meta()).arg("interventions");
            let stored = optional_string(connection.send(&read).await.map_err(store_error)?)?;
            known_interventions.update(stored.unwrap_or_default())?;
            let all_partitions = keys.all_partitions(options.partitions);
            Ok((format, server_checks::accepts_all_keys(&mut connection, &all_partitions).await?))
        };
        let (format, spans_partitions) = checks.await.map_err(|error: StoreError| error.with_address(&address))?;
        if connection.is_one_server() && !spans_partitions {
            tracing::info!(server = address, "Redis is sharded behind a proxy; each call covers one partition");
        }
        let connections = ConnectionPool::new(connector);
        let waits_for_replicas = matches!(options.durability, Durability::Auto | Durability::Replica);
        let replication = waits_for_replicas.then(|| Arc::new(Replication::new(telemetry.clone())));
        let watch = watch::start(connections.clone(), replication.clone(), options.durability == Durability::Auto);
        Ok(Self {
            keys,
            connections,
            registration: Registration::new(format, client_name, &telemetry),
            known_interventions,
            identities: Arc::new(Identities::new(options.partitions)),
            spans_partitions,
            replication,
            _watch: Arc::new(watch.await),
            failures: Arc::default(),
            policy_arguments: [false, true].map(|archives| {
                [false, true].map(|has_reports| schema::policy_argument(&options.policy, archives, has_reports))
            }),
            policy: Arc::new(options.policy),
            partitions: options.partitions,
            encryption,
            durability: options.durability,
            first_check: Arc::default(),
            tries_fast_paths: true,
            writers: Writers::default(),
            scans: Arc::default(),
            clock: Clock::system(),
            script_clock,
            clock_watch: Arc::default(),
            limit_readings: Arc::default(),
            overflowed: Arc::default(),
            due_moves: Arc::default(),
            telemetry,
        })
    }

    /// Tries whether the server makes a write as durable as `RECADERO_DURABILITY` requires.
    ///
    /// # Errors
    /// - `Refused`, with one line that says what to change, if it cannot work with this server
    /// - `NotDurable`, if it will work once a replica is connected
    /// - `Unavailable`, if it is worth trying again
    pub async fn try_durability(&self) -> Result<()> {
        let mut connection = self.connections.connector().connect().await?;
        let check = self.choose_check(&mut connection).await?;
        check.try_out(&mut connection, &self.keys, self.partitions, self.durability).await
    }

    /// Deletes all keys with the prefix, even if other processes use them. For benchmarks; does not support a Cluster.
    pub async fn erase(self) -> Result<()> {
        let mut cursor = 0;
        loop {
            let mut scan = redis::cmd("SCAN");
            scan.arg(cursor).arg("MATCH").arg(self.keys.all()).arg("COUNT").arg(ERASE_KEYS_PER_STEP);
            let [next_cursor, keys] = array_of(self.timed(StoreOperation::Erase, self.connections.send(&scan)).await?)?;
            let keys = array(keys)?;
            if !keys.is_empty() {
                let mut unlink = redis::cmd("UNLINK");
                for key in keys {
                    unlink.arg(string(key)?);
                }
                self.connections.send(&unlink).await?;
            }
            cursor = string(next_cursor)?.parse().unwrap_or(0);
            if cursor == 0 {
                return Ok(());
            }
        }
    }
}
