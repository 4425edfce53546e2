//! The priorities with which the routers of several processes share the queues.
//!
//! RabbitMQ 4 gives a quorum queue to the consumer with the highest priority. It stops delivering to the active consumer, and
//! waits until that has acknowledged all of its messages, so the order is kept. Each process derives a priority for each queue
//! from its name. When a process comes or goes, only its own share of the queues moves. RabbitMQ 3 ignores the priorities.
//!
//! A subscription has its priority only if the store has just accepted a write from its router. Otherwise a process that cannot
//! store events would take queues from those that can. It stands by without a priority, and still gets a queue that nobody else
//! consumes.
//!
//! Rejected:
//!
//! - Dividing the queues through the store, as deliverers divide partitions. RabbitMQ already decides who is active, and two
//!   deciders can disagree.
//! - Requeueing a message that delays a hand-over. Before RabbitMQ 4.1.2, that can leave the queue without an active consumer.

use std::num::NonZeroU16;
use std::time::Duration;

use recadero_core::flow::backoff::Backoff;
use recadero_core::ids::fnv1a;
use recadero_core::store::AppendStore;

/// How long a router waits for its write before it subscribes without a priority.
pub(super) const WRITE_WAIT_MAX: Duration = Duration::from_secs(1);

/// The priority of a process for a queue.
///
/// The queues form pairs, and the second of a pair ranks the processes in the opposite order. With independent hashes, one of
/// two processes would get all of four queues in every eighth installation.
pub(super) fn of(process: &str, queue: usize) -> NonZeroU16 {
    let pair = queue / 2;
    let hash = fnv1a(format!("{process} {pair}").as_bytes());
    let rank = u16::try_from(hash % u64::from(u16::MAX)).expect("a remainder of a u16 fits into a u16");
    let rank = if queue.is_multiple_of(2) { rank } else { u16::MAX - 1 - rank };
    NonZeroU16::MIN.saturating_add(rank)
}

/// Tries a write until the store has accepted one.
pub(super) async fn await_write(store: &dyn AppendStore, queue: usize, mut backoff: Backoff) {
    let mut has_warned = false;
    loop {
        let Err(error) = try_write(store).await else { return };
        if !has_warned {
            tracing::warn!(queue, %error, "router cannot write to the store; it leaves the queue to others");
            has_warned = true;
        }
        tokio::time::sleep(backoff.next_delay()).await;
    }
}

async fn try_write(store: &dyn AppendStore) -> recadero_core::store::Result<()> {
    store.open_appender().await?.try_write().await
}

#[cfg(test)]
mod tests {
    use super::*;

    /// For each queue, the process with the highest priority.
    fn winners(processes: &[String], queues: usize) -> Vec<&String> {
        (0..queues).map(|queue| processes.iter().max_by_key(|process| of(process, queue)).unwrap()).collect()
    }

    #[test]
    fn no_process_gets_more_than_half_of_the_queues_and_only_the_share_of_one_that_leaves_moves() {
        for installation in 0..100 {
            let processes: Vec<_> = (0..3).map(|number| format!("recadero-{installation}-{number}")).collect();
            let of_three = winners(&processes, 8);
            let of_two = winners(&processes[..2], 8);
            for process in &processes {
                assert!(of_three.iter().filter(|winner| **winner == process).count() <= 4, "{of_three:?}");
            }
            assert_eq!(of_two.iter().filter(|winner| ***winner == processes[0]).count(), 4, "{of_two:?}");
            for (before, after) in of_three.iter().zip(&of_two) {
                assert!(before == after || **before == processes[2]);
            }
        }
    }
}
