//! Collects the types that routers ignore, and adds them to the store's [list](recadero_core::store::ignored_types).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use recadero_core::observe::telemetry::{Sink, TelemetryEvent};
use recadero_core::parsing::text::one_line;
use recadero_core::process::clock::Clock;
use recadero_core::store::Store;
use recadero_core::store::ignored_types::{self, IgnoredType, TYPES_MAX};
use tokio::time::Instant;

/// The pause between two writes.
const WRITE_EVERY: Duration = Duration::from_secs(2);
/// After this time, the types are collected anew, so those that have expired from the list return to it.
const FORGET_AFTER: Duration = Duration::from_secs(60 * 60);
/// An exchange whose routing keys contain ids has endless types. It must leave room for the others.
const TYPES_PER_EXCHANGE_MAX: usize = TYPES_MAX / 4;
/// The maximum length of a type or an exchange in the list.
const CHARS_MAX: usize = 128;

/// The types that the routers of this process have ignored.
#[derive(Default, Debug)]
pub struct IgnoredTypes(Mutex<Collected>);

#[derive(Default, Debug)]
struct Collected {
    by_exchange: BTreeMap<Option<String>, BTreeSet<String>>,
    count: usize,
}

impl Sink for IgnoredTypes {
    fn record(&self, event: &TelemetryEvent<'_>) {
        let TelemetryEvent::IgnoredType { event_type, exchange } = event else { return };
        let Collected { by_exchange, count } = &mut *self.0.lock();
        if *count < TYPES_MAX {
            let types = by_exchange.entry(exchange.map(|name| one_line(name, CHARS_MAX))).or_default();
            *count +=
                usize::from(types.len() < TYPES_PER_EXCHANGE_MAX && types.insert(one_line(event_type, CHARS_MAX)));
        }
    }
}

impl IgnoredTypes {
    /// Writes new types to the store. It never returns.
    pub async fn write(self: Arc<Self>, store: Arc<dyn Store>, clock: Clock) {
        let (mut written, mut since) = (0, Instant::now());
        loop {
            tokio::time::sleep(WRITE_EVERY).await;
            if self.0.lock().count > written {
                let types = self.collected(clock.unix_ms());
                let count = types.len();
                // The heartbeat reports an outage.
                if ignored_types::add(&*store, types).await.is_ok() {
                    written = count;
                }
            } else if since.elapsed() >= FORGET_AFTER {
                (*self.0.lock(), written, since) = (Collected::default(), 0, Instant::now());
            }
        }
    }

    fn collected(&self, at_ms: u64) -> Vec<IgnoredType> {
        let mut types = Vec::new();
        for (exchange, names) in &self.0.lock().by_exchange {
            types.extend(names.iter().map(|name| IgnoredType {
                exchange: exchange.clone(),
                event_type: name.clone(),
                at_ms,
            }));
        }
        types
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_exchange_with_endless_types_leaves_room_for_the_others() {
        let ignored = IgnoredTypes::default();
        let record = |event_type: &str, exchange: &str| {
            ignored.record(&TelemetryEvent::IgnoredType { event_type, exchange: Some(exchange) });
        };
        (0..1000).for_each(|number| record(&format!("order.{number}.paid"), "noisy"));
        (0..3).for_each(|_| record("two\nlines", "shop"));
        let types = ignored.collected(0);
        assert_eq!(
            (types.len(), &*types[TYPES_PER_EXCHANGE_MAX].event_type),
            (TYPES_PER_EXCHANGE_MAX + 1, "two lines")
        );
        (0..1000).for_each(|number| record("x", &format!("exchange{number}")));
        assert_eq!(ignored.collected(0).len(), TYPES_MAX);
    }
}
