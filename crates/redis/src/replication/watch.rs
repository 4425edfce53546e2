//! Follows the primaries and their replicas in the background.

use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::{CancellationToken, DropGuard};

use crate::connection::{Connection, ConnectionPool};
use crate::replication::Replication;

/// The pause between two looks at the servers.
pub(crate) const WATCH_EVERY: Duration = Duration::from_millis(500);

/// Starts to watch the servers, until the result is dropped. See [`Replication::observe`] for `tries_wait`.
///
/// Errors are ignored: the next look repeats everything, and the store's operations report an outage.
pub(crate) async fn start(
    connections: ConnectionPool,
    replication: Option<Arc<Replication>>,
    tries_wait: bool,
) -> DropGuard {
    let stop = CancellationToken::new();
    if connections.connector().has_sentinels() {
        // A task of its own, because a primary that hangs must not delay the news of its successor.
        let connections = connections.clone();
        tokio::spawn(stop.clone().run_until_cancelled_owned(async move {
            connections.connector().follow_sentinels().await;
        }));
    }
    if !connections.is_one_server() {
        let connections = connections.clone();
        tokio::spawn(stop.clone().run_until_cancelled_owned(async move {
            loop {
                connections.connector().ping_primaries().await;
                tokio::time::sleep(WATCH_EVERY).await;
            }
        }));
    }
    if replication.is_some() || !connections.is_one_server() {
        look(&connections, replication.as_deref(), tries_wait).await;
        tokio::spawn(stop.clone().run_until_cancelled_owned(async move {
            loop {
                tokio::time::sleep(WATCH_EVERY).await;
                look(&connections, replication.as_deref(), tries_wait).await;
            }
        }));
    }
    stop.drop_guard()
}

async fn look(connections: &ConnectionPool, replication: Option<&Replication>, tries_wait: bool) {
    let connector = connections.connector();
    let look = async |connection: &mut Connection| {
        let followed = connector.follow_cluster(connection).await;
        match replication {
            Some(replication) => replication.observe(connector, connection, tries_wait).await.and(followed),
            None => followed,
        }
    };
    let _ = connections.with_connection(look).await;
}
