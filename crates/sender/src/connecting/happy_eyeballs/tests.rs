use std::cell::{Cell, RefCell};
use std::io;

use tokio::time::Instant;

use super::*;

/// How an address reacts when it is dialled.
#[derive(Clone, Copy)]
enum Host {
    Silent,
    ConnectsAfter(u64),
    FailsAfter(u64),
}
use Host::{ConnectsAfter, FailsAfter, Silent};

/// Records the dialled addresses and the open connections.
#[derive(Default)]
struct Network {
    /// Each dialled address, and after how many milliseconds it was dialled.
    dialled: RefCell<Vec<(usize, u64)>>,
    open: Cell<usize>,
    open_max: Cell<usize>,
}

/// Counts a connection as open until it is dropped.
struct Open<'a>(&'a Network);

impl Drop for Open<'_> {
    fn drop(&mut self) {
        self.0.open.set(self.0.open.get() - 1);
    }
}

impl Network {
    /// Connects to the first of these addresses that answers. Returns its number, if any, and the milliseconds it took.
    async fn connect(&self, hosts: &[Host], permits: usize) -> (Option<usize>, u64) {
        let addresses: Vec<IpAddr> = (0..hosts.len()).map(|last| format!("1.1.1.{last}").parse().unwrap()).collect();
        let started = Instant::now();
        let elapsed = || u64::try_from(started.elapsed().as_millis()).unwrap();
        let available = Cell::new(permits);
        let permit = || available.get().checked_sub(1).map(|remaining| available.set(remaining));
        let dial = |address: IpAddr| {
            let number = addresses.iter().position(|other| *other == address).unwrap();
            self.dialled.borrow_mut().push((number, elapsed()));
            self.open.set(self.open.get() + 1);
            self.open_max.set(self.open_max.get().max(self.open.get()));
            let open = Open(self);
            async move {
                let _open = open;
                match hosts[number] {
                    Silent => std::future::pending().await,
                    ConnectsAfter(ms) => tokio::time::sleep(Duration::from_millis(ms)).await,
                    FailsAfter(ms) => {
                        tokio::time::sleep(Duration::from_millis(ms)).await;
                        return Err(io::Error::other(format!("{number} failed")).into());
                    }
                }
                Ok(number)
            }
        };
        let connected = connect_first(&addresses, &DialLog::default(), permit, dial).await;
        assert_eq!(self.open.get(), 0, "all other connections are closed");
        (connected.ok(), elapsed())
    }

    fn dialled(&self) -> Vec<(usize, u64)> {
        self.dialled.borrow().clone()
    }
}

#[test]
fn address_families_alternate_and_the_first_address_stays_first() {
    let order = |addresses: &[&str]| {
        let addresses = addresses.iter().map(|text| text.parse().unwrap()).collect();
        interleave(addresses).iter().map(IpAddr::to_string).collect::<Vec<_>>()
    };
    assert_eq!(
        order(&["1.1.1.1", "1.1.1.2", "1.1.1.3", "::1", "::2"]),
        ["1.1.1.1", "::1", "1.1.1.2", "::2", "1.1.1.3"]
    );
    assert_eq!(order(&["::1", "::2", "1.1.1.1"]), ["::1", "1.1.1.1", "::2"]);
    assert_eq!(order(&["::1"]), ["::1"]);
    assert!(order(&[]).is_empty());
}

#[tokio::test(start_paused = true)]
async fn no_other_address_is_dialled_if_the_first_one_answers_in_time() {
    let network = Network::default();
    assert_eq!(network.connect(&[ConnectsAfter(200), ConnectsAfter(0)], 9).await, (Some(0), 200));
    assert_eq!(network.dialled(), [(0, 0)]);
}

#[tokio::test(start_paused = true)]
async fn the_next_address_is_dialled_250_ms_after_a_silent_one() {
    let network = Network::default();
    assert_eq!(network.connect(&[Silent, Silent, ConnectsAfter(10)], 9).await, (Some(2), 510));
    assert_eq!(network.dialled(), [(0, 0), (1, 250), (2, 500)]);
}

#[tokio::test(start_paused = true)]
async fn the_next_address_is_dialled_at_once_if_one_fails() {
    let network = Network::default();
    assert_eq!(network.connect(&[FailsAfter(20), FailsAfter(0), ConnectsAfter(10)], 9).await, (Some(2), 30));
    assert_eq!(network.dialled(), [(0, 0), (1, 20), (2, 20)]);
    // Only a failure of the latest address starts the next one early.
    let network = Network::default();
    assert_eq!(network.connect(&[FailsAfter(300), ConnectsAfter(240), Silent], 9).await, (Some(1), 490));
    assert_eq!(network.dialled(), [(0, 0), (1, 250)]);
}

#[tokio::test(start_paused = true)]
async fn a_slow_address_is_not_abandoned_for_the_next_one() {
    let network = Network::default();
    assert_eq!(network.connect(&[ConnectsAfter(600), Silent, Silent], 9).await, (Some(0), 600));
}

#[tokio::test(start_paused = true)]
async fn the_first_error_is_returned_if_all_addresses_fail() {
    let network = Network::default();
    assert_eq!(network.connect(&[FailsAfter(300), FailsAfter(0), FailsAfter(0)], 9).await, (None, 300));
    let dial = |address: IpAddr| async move { Err::<(), SendError>(address.to_string().into()) };
    let addresses = ["1.1.1.1".parse().unwrap(), "1.1.1.2".parse().unwrap()];
    let error = connect_first(&addresses, &DialLog::default(), || Some(()), dial).await.unwrap_err();
    assert_eq!(error.to_string(), "1.1.1.1");
}

#[tokio::test(start_paused = true)]
async fn the_number_of_parallel_dials_is_limited_and_every_address_is_dialled() {
    let network = Network::default();
    let mut hosts = [Silent; 16];
    hosts[15] = ConnectsAfter(0);
    assert_eq!(network.connect(&hosts, 99).await, (Some(15), 15 * 250));
    assert_eq!(network.open_max.get(), PARALLEL_MAX);
}

#[tokio::test(start_paused = true)]
async fn without_a_permit_addresses_are_dialled_one_after_the_other() {
    let network = Network::default();
    assert_eq!(network.connect(&[Silent, Silent, ConnectsAfter(0)], 0).await, (Some(2), 2000));
    assert_eq!(network.open_max.get(), 1);
    let network = Network::default();
    assert_eq!(network.connect(&[FailsAfter(400), ConnectsAfter(0)], 0).await, (Some(1), 400));
    assert_eq!((network.dialled(), network.open_max.get()), (vec![(0, 0), (1, 400)], 1));
}
