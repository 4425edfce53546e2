//! A router that cannot write keeps no queue from one that can.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::fakes::{Failure, Op};
use super::fixture::RouterFixture;

/// Another process with the same servers, whose calls do not fail with the fixture's.
async fn neighbour_of(fixture: &RouterFixture) -> RouterFixture {
    let (broker, memory) = (fixture.broker.clone(), fixture.memory.clone());
    let neighbour = RouterFixture { broker, memory, faults: Arc::default(), ..RouterFixture::new().await };
    for process in [fixture, &neighbour] {
        process.faults.routers.lock().working = 2;
    }
    neighbour
}

fn lose_the_store(fixture: &RouterFixture) {
    *fixture.faults.plan.lock() = (1..1_000).map(|nth| (Op::OpenAppender, nth, Failure::Before)).collect();
}

#[tokio::test(start_paused = true)]
async fn two_working_routers_subscribe_once() {
    let first = RouterFixture::new().await;
    let second = neighbour_of(&first).await;
    first.publish_thirty().await;
    let stop = CancellationToken::new();
    tokio::join!(first.router(8).run(stop.clone()), second.router(8).run(stop.clone()), async {
        sleep(Duration::from_secs(600)).await;
        stop.cancel();
    });
    first.assert_thirty("").await;
    assert_eq!([&first, &second].map(|it| it.faults.count(Op::Subscribe)), [1, 1]);
}

#[tokio::test(start_paused = true)]
async fn a_router_that_cannot_write_passes_its_queue_on_and_does_not_subscribe_again() {
    let broken = RouterFixture::new().await;
    let working = neighbour_of(&broken).await;
    lose_the_store(&broken);
    broken.publish_thirty().await;
    let (stop, began_at) = (CancellationToken::new(), Instant::now());
    let joining = async {
        sleep(Duration::from_secs(1)).await;
        working.router(8).run(stop.clone()).await;
    };
    tokio::join!(broken.router(8).run(stop.clone()), joining, async {
        working.until("the queue is empty", || working.broker.depth() == (0, 0)).await;
        assert!((15..20).contains(&began_at.elapsed().as_secs()), "{:?}", began_at.elapsed());
        sleep(Duration::from_secs(600)).await;
        stop.cancel();
    });
    working.assert_thirty("").await;
    assert_eq!([&broken, &working].map(|it| it.faults.count(Op::Subscribe)), [1, 1]);
}
