//! What Redis lacks to keep events safe. `recadero serve` asks before it opens the store, and so does `recadero doctor`.

use recadero_core::security::renewal::Renewal;
use recadero_core::store::{Result, StoreError};

use crate::connection::{Connector, server_checks};
use crate::durability::Check;
use crate::maintenance::memory;
use crate::open::Options;
use crate::schema::keys::Keys;

/// What the primaries lack.
#[derive(Clone, Default, Debug)]
pub struct MissingSettings {
    /// Whether one of them shows no `maxmemory`, and `RECADERO_REDIS_MAX_MEMORY` is not set.
    pub lacks_memory_limit: bool,
    /// Why they cannot provide `RECADERO_DURABILITY`, and what to do.
    pub durability: Option<String>,
}

/// Asks the primaries, and changes nothing. The connection takes its passwords and certificates from `renewal`.
pub async fn missing_settings(options: &Options, renewal: Renewal<Options>) -> Result<MissingSettings> {
    let connector = Connector::parse(&options.url, options.access.clone())?.renewing(renewal);
    let (connector, mut connection) = connector.open().await?;
    let address = connection.address().to_owned();
    let read = async {
        let keys = Keys::new(&options.prefix);
        let memory_max = options.policy.memory_max;
        let lacks_memory_limit = match server_checks::memory_info(&mut connection).await? {
            Some(infos) => infos.iter().any(|info| !has_memory_limit(info, memory_max)),
            None => memory_max.is_none(),
        };
        let durability = match Check::choose(&connector, &mut connection, &keys, options.durability).await {
            Ok(_) => None,
            Err(StoreError::Refused(cause)) => Some(cause),
            Err(error) => return Err(error),
        };
        Ok(MissingSettings { lacks_memory_limit, durability })
    };
    read.await.map_err(|error: StoreError| error.with_address(&address))
}

pub(super) fn has_memory_limit(info: &server_checks::ServerInfo, memory_max: Option<u64>) -> bool {
    let (_, limit) = memory::usage(info, memory_max);
    limit > 0
}
