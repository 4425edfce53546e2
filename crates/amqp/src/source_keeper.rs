//! Keeps the exchanges of sources bound while the service runs.
//!
//! AMQP cannot show a binding, and RabbitMQ 4.2 writes to its Raft log even for one that exists. So each check binds only a
//! few keys again, in turn. All keys are bound at the start, and after a loss was found.
//!
//! An exchange that could not be bound is bound within ten seconds once that is possible. A single lost binding is back
//! within ten seconds if the exchange has up to six keys, and otherwise within about five minutes. Events keep flowing
//! meanwhile.

use std::time::Duration;

use lapin::Connection;
use recadero_core::events::sources::Sources;
use recadero_core::messaging::publisher::BrokerError;
use tokio::time::Instant;

use crate::error::{AmqpError, with_timeout};
use crate::sources::{Step, bind, explain, keys_by_exchange};
use crate::topology::Topology;

/// The fewest keys of an exchange that a check binds.
const KEYS_PER_CHECK_MIN: usize = 2;
/// Within this many checks, each key has its turn. They take about five minutes.
const CHECKS_PER_ROUND_MAX: usize = 100;
/// How long a check may bind further keys. The exchanges share this time, and the next check continues.
const BINDING_TIME_MAX: Duration = Duration::from_secs(4);

#[derive(Default)]
pub(super) struct SourceKeeper(Vec<Exchange>);

struct Exchange {
    name: String,
    keys: Vec<String>,
    /// The position of the key whose turn is next.
    next: usize,
    /// How many keys from there on may be unbound.
    doubtful: usize,
    state: State,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    NeverBound,
    Bound,
    /// It was bound, and has had a problem since.
    Lost,
}

/// What a check has found.
#[derive(Default)]
pub(super) struct Kept {
    pub(super) problems: Vec<String>,
    /// The exchanges that are bound again.
    pub(super) restored: Vec<String>,
}

impl SourceKeeper {
    pub(super) fn new(sources: &Sources) -> Self {
        let exchanges = keys_by_exchange(sources).into_iter().map(|(name, keys)| Exchange {
            name: name.to_owned(),
            doubtful: keys.len(),
            keys: keys.into_iter().map(str::to_owned).collect(),
            next: 0,
            state: State::NeverBound,
        });
        Self(exchanges.collect())
    }

    /// Lets the next checks bind all keys.
    pub(super) fn doubt_all(&mut self) {
        self.0.iter_mut().for_each(|exchange| exchange.doubtful = exchange.keys.len());
    }

    /// Binds the keys whose turn it is. It can be cancelled at any point.
    ///
    /// # Errors
    /// Only if the connection is lost.
    pub(super) async fn keep(&mut self, connection: &Connection, topology: &Topology) -> Result<Kept, BrokerError> {
        let mut kept = Kept::default();
        let share = BINDING_TIME_MAX.div_f64(self.0.len().max(1) as f64);
        for exchange in &mut self.0 {
            match exchange.bind_next(connection, topology, Instant::now() + share).await {
                Ok(()) if exchange.doubtful > 0 => {}
                Ok(()) => match std::mem::replace(&mut exchange.state, State::Bound) {
                    State::NeverBound => tracing::info!(exchange = exchange.name, "source bound"),
                    State::Lost => kept.restored.push(exchange.name.clone()),
                    State::Bound => {}
                },
                Err(error) if error.refusal.is_some() => {
                    exchange.doubtful = exchange.keys.len();
                    if exchange.state == State::Bound {
                        exchange.state = State::Lost;
                    }
                    kept.problems.push(explain(error, topology, &exchange.name, Step::Bind)?);
                }
                Err(AmqpError { error, .. }) if connection.status().connected() => {
                    kept.problems.push(format!("the exchange {} of a source cannot be bound: {error}", exchange.name));
                }
                Err(error) => return Err(error.into()),
            }
        }
        Ok(kept)
    }
}

impl Exchange {
    /// Binds a few keys, and then doubtful ones until the deadline.
    async fn bind_next(
        &mut self,
        connection: &Connection,
        topology: &Topology,
        deadline: Instant,
    ) -> Result<(), AmqpError> {
        let count_min = self.keys.len().div_ceil(CHECKS_PER_ROUND_MAX).max(KEYS_PER_CHECK_MIN).min(self.keys.len());
        let channel = with_timeout(async { Ok(connection.create_channel().await?) }).await?;
        let mut count = 0;
        while count < count_min || self.doubtful > 0 && Instant::now() < deadline {
            bind(&channel, topology, &self.name, &self.keys[self.next]).await?;
            self.next = (self.next + 1) % self.keys.len();
            self.doubtful = self.doubtful.saturating_sub(1);
            count += 1;
        }
        with_timeout(async { Ok(channel.close(200, "OK".into()).await?) }).await
    }
}
