use std::time::Duration;

use futures_util::FutureExt;
use proptest::prelude::*;
use tokio::time::{Instant, sleep};

use super::*;

#[derive(Clone, Debug)]
enum Step {
    Acquire { key: u8, count: usize },
    Grow { at: usize, more: usize },
    Drop { at: usize },
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        (0..4_u8, 0..6_usize).prop_map(|(key, count)| Step::Acquire { key, count }),
        (any::<usize>(), 0..6_usize).prop_map(|(at, more)| Step::Grow { at, more }),
        any::<usize>().prop_map(|at| Step::Drop { at }),
    ]
}

/// The number of permits in use, by all keys and by this one.
fn in_use(permits: &KeyedPermits<u8>, total: usize, key: u8) -> (usize, usize) {
    let own = permits.0.by_key.lock().get(&key).map_or(0, |share| permits.share() - share.free.available_permits());
    (total - permits.0.total.available_permits(), own)
}

proptest! {
    #[test]
    fn limits_are_never_exceeded_and_all_permits_are_returned(
        total in 0..16_usize,
        share in 0..16_usize,
        steps in prop::collection::vec(step(), 0..64),
    ) {
        let permits = KeyedPermits::new(total, share);
        let mut held: Vec<(u8, Permit<u8>)> = Vec::new();
        for step in steps {
            match step {
                Step::Acquire { key, count } => {
                    let (all, own) = in_use(&permits, total, key);
                    match permits.try_acquire_many(key, count) {
                        Ok(permit) => held.push((key, permit)),
                        Err(Exhausted::Share) => prop_assert!(own + count > share),
                        Err(Exhausted::Total) => prop_assert!(all + count > total),
                    }
                }
                Step::Grow { at, more } if !held.is_empty() => {
                    let at = at % held.len();
                    let before = held[at].1.count;
                    let grown = held[at].1.try_grow(more).is_ok();
                    prop_assert_eq!(held[at].1.count, if grown { before + more } else { before });
                }
                Step::Drop { at } if !held.is_empty() => {
                    let at = at % held.len();
                    held.swap_remove(at);
                }
                Step::Grow { .. } | Step::Drop { .. } => {}
            }
            let sum: usize = held.iter().map(|(_, permit)| permit.count).sum();
            prop_assert!(sum <= total);
            for key in 0..4 {
                let own: usize = held.iter().filter(|(holder, _)| *holder == key).map(|(_, permit)| permit.count).sum();
                prop_assert_eq!(in_use(&permits, total, key), (sum, own));
                prop_assert!(own <= share);
            }
        }
        held.clear();
        prop_assert_eq!(permits.0.total.available_permits(), total);
        prop_assert!(permits.0.by_key.lock().is_empty(), "unused keys take no memory");
    }
}

#[test]
fn a_key_at_its_limit_does_not_affect_other_keys() {
    let permits = KeyedPermits::new(3, 2);
    let own: Vec<_> = (0..2).map(|_| permits.try_acquire("a")).collect();
    assert!(own.iter().all(Result::is_ok));
    assert_eq!(permits.try_acquire("a").err(), Some(Exhausted::Share));
    let other = permits.try_acquire("b");
    assert!(other.is_ok());
    assert_eq!(permits.try_acquire("c").err(), Some(Exhausted::Total));
    drop(own);
    assert!(permits.try_acquire("c").is_ok());
}

#[tokio::test]
async fn a_cancelled_task_returns_its_permit() {
    let permits = KeyedPermits::new(1, 1);
    let permit = permits.try_acquire("a");
    let task = tokio::spawn(async move {
        let _permit = permit;
        std::future::pending::<()>().await;
    });
    assert_eq!(permits.try_acquire("b").err(), Some(Exhausted::Total));
    task.abort();
    assert!(task.await.is_err_and(|error| error.is_cancelled()));
    assert!(permits.try_acquire("b").is_ok());
}

#[tokio::test]
async fn a_key_only_waits_for_its_own_permits_and_takes_no_memory_afterwards() {
    let permits = KeyedPermits::new(usize::MAX, 4);
    let mut taken: Vec<_> = (0..5).filter_map(|_| permits.acquire("a").now_or_never()).collect();
    assert_eq!(taken.len(), 4);
    let mut next = Box::pin(permits.acquire("a"));
    assert!(next.as_mut().now_or_never().is_none());
    assert!(permits.acquire("b").now_or_never().is_some());
    taken.pop();
    assert!(next.now_or_never().is_some());
    drop(taken);
    assert!(permits.0.by_key.lock().is_empty());
}

#[tokio::test]
async fn a_caller_that_stops_waiting_for_the_total_returns_the_permit_of_its_key() {
    let permits = KeyedPermits::new(2, 2);
    let (own, other) = (permits.acquire("a").await, permits.acquire("b").await);
    assert!(permits.acquire("a").now_or_never().is_none());
    drop(other);
    assert!(permits.try_acquire("a").is_ok());
    drop(own);
}

/// Starts callers that hold a permit for 5 s each, and lets 7 s pass.
async fn busy_keys(total: usize, share: usize, keys: usize) -> Arc<KeyedPermits<usize>> {
    let permits = Arc::new(KeyedPermits::new(total, share));
    for number in 0..keys * 1000 {
        let permits = permits.clone();
        tokio::spawn(async move {
            let _permit = permits.acquire(number % keys).await;
            sleep(Duration::from_secs(5)).await;
        });
    }
    sleep(Duration::from_secs(7)).await;
    permits
}

#[tokio::test(start_paused = true)]
async fn a_key_with_many_waiting_callers_does_not_delay_others() {
    let permits = busy_keys(256, 64, 1).await;
    assert!(permits.try_acquire(0).is_err());
    assert!(permits.try_acquire(1).is_ok());
}

/// Twenty keys hold all permits. Another one waits for their shares, not for all their callers.
#[tokio::test(start_paused = true)]
async fn the_wait_for_a_permit_does_not_depend_on_the_number_of_callers_of_other_keys() {
    let (permits, started) = (busy_keys(256, 16, 20).await, Instant::now());
    permits.acquire(20).await;
    assert!(started.elapsed() < Duration::from_secs(10), "{:?}", started.elapsed());
}
