//! Counts wrong verdicts in both directions, in installations that are drawn from seeds. To see the counts of more seeds:
//!
//! ```sh
//! RECADERO_VERDICT_SEEDS=200 cargo test --test verdicts seeds -- --nocapture
//! ```

use std::collections::BTreeSet;
use std::time::Duration;

use rand::rngs::StdRng;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use rand::{RngExt as _, SeedableRng as _};
use recadero_core::attempts::egress::Fault;
use recadero_core::settings::policy::Policy;

use crate::installation::{Customer, Installation, wait};
use crate::network::{BAD_CERTIFICATE, NAME_GONE, REFUSED, SERVFAIL, SILENT};

/// The number of workspaces of each seed, in rotation.
const SIZES: [usize; 20] = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 12, 14, 16, 20, 25, 30, 50, 100, 200, 1_000];

#[derive(Clone, Copy, PartialEq, Debug)]
enum Outage {
    Absent,
    Total,
    /// A total one, after one of a few seconds.
    Returning,
    /// The resolver has lost its upstream, and has half of the names in its cache.
    WarmCache,
    SparesOneHost,
    /// This share of the connections fails.
    Lossy(f64),
}

#[derive(Clone, Copy, PartialEq)]
enum Fate {
    Works,
    /// It dies, and goes on getting events.
    Dies,
    /// It works once, dies, and gets no further event.
    Abandoned,
    /// The same, and its endpoint is deleted.
    Deleted,
}

#[derive(Default, Debug)]
struct Counts {
    installations: usize,
    working: usize,
    working_disabled: usize,
    dead: usize,
    dead_not_disabled: usize,
    /// Tests of a mistyped URL for which the installation blames itself, although there is no outage.
    typos_excused: usize,
    /// Installations that still alert the operator at the end.
    alerts: usize,
}

struct History {
    random: StdRng,
    installation: Installation,
    customers: Vec<(Customer, Fate)>,
    deliverers: usize,
    typos_excused: usize,
}

impl History {
    async fn draw(seed: u64) -> Self {
        let mut random = StdRng::seed_from_u64(seed);
        let installation = Installation::new(seed, Policy::default());
        let trial_share = random.random_range(0.0..0.7);
        let dying_share = random.random_range(0.05..0.4);
        let sharing_share = random.random_range(0.0..1.0);
        let mut customers = Vec::new();
        for number in 0..SIZES[seed as usize % SIZES.len()] {
            let fate = if random.random_bool(trial_share) {
                if random.random_bool(0.3) { Fate::Deleted } else { Fate::Abandoned }
            } else if random.random_bool(dying_share) {
                Fate::Dies
            } else {
                Fate::Works
            };
            let is_shared = fate == Fate::Works && random.random_bool(sharing_share);
            let host = if is_shared { format!("shared{}.test", number % 3) } else { format!("own{number}.test") };
            customers.push((installation.add_customer(&host).await, fate));
        }
        Self { deliverers: random.random_range(1..=2), random, installation, customers, typos_excused: 0 }
    }

    /// A few customers with this fate, and up to twelve abandoned endpoints whose names do not exist. Both have worked once.
    async fn pilot(seed: u64, fate: Fate, count: u64) -> Self {
        let installation = Installation::new(seed, Policy::default());
        let mut customers = Vec::new();
        for number in 0..count + 2 + seed % 11 {
            let customer = installation.add_customer(&format!("own{number}.test")).await;
            customers.push((customer, if number < count { fate } else { Fate::Abandoned }));
        }
        let random = StdRng::seed_from_u64(seed);
        let mut history = Self { random, installation, customers, deliverers: 1, typos_excused: 0 };
        history.warm_up().await;
        for customer in history.with(&[Fate::Abandoned]) {
            history.installation.network.state().host(&customer.host).fault = Some(NAME_GONE);
        }
        history.maybe_restart().await;
        history
    }

    fn with(&self, fates: &[Fate]) -> Vec<Customer> {
        self.customers.iter().filter(|(_, fate)| fates.contains(fate)).map(|(customer, _)| customer.clone()).collect()
    }

    fn fault(&mut self) -> Fault {
        *[NAME_GONE, REFUSED, SILENT, BAD_CERTIFICATE].choose(&mut self.random).expect("there are four")
    }

    fn kill(&mut self, fates: &[Fate]) {
        for customer in self.with(fates) {
            self.installation.network.state().host(&customer.host).fault = Some(self.fault());
        }
    }

    /// Publishes an event for each of these customers, in random order and spread over this time.
    async fn publish(&mut self, fates: &[Fate], seconds: u64) {
        let mut customers = self.with(fates);
        customers.shuffle(&mut self.random);
        let pause = Duration::from_secs(seconds) / (customers.len() as u32 + 1);
        for customer in customers {
            assert!(self.installation.publish(&customer).await);
            tokio::time::sleep(pause).await;
        }
        tokio::time::sleep(pause).await;
    }

    async fn maybe_restart(&mut self) {
        if self.random.random_bool(0.3) {
            self.installation.restart(self.deliverers).await;
        }
    }

    /// All receivers work once. The trials are days older than the others, or the last that worked.
    async fn warm_up(&mut self) {
        let trials = [Fate::Abandoned, Fate::Deleted];
        let others = [Fate::Works, Fate::Dies];
        self.installation.restart(self.deliverers).await;
        if self.random.random_bool(0.5) {
            self.publish(&trials, 5).await;
            wait(2).await;
            self.installation.restart(0).await;
            wait(2 * 24 * 60 * 60).await;
            self.installation.restart(self.deliverers).await;
            self.publish(&others, 5).await;
        } else {
            self.publish(&others, 5).await;
            self.publish(&trials, 5).await;
        }
        wait(2).await;
        for customer in self.with(&others).iter().take(7).chain(&self.with(&trials)) {
            assert!(self.installation.press_test(customer).await);
        }
        for customer in self.with(&[Fate::Deleted]) {
            self.installation.delete(&customer).await;
        }
        self.kill(&trials);
    }

    fn begin(&mut self, outage: Outage) {
        let fault = self.fault();
        let working = self.with(&[Fate::Works]);
        let mut network = self.installation.network.state();
        for (number, customer) in working.iter().enumerate() {
            network.host(&customer.host).is_cached = outage == Outage::WarmCache && self.random.random_bool(0.5);
            network.host(&customer.host).is_spared |= outage == Outage::SparesOneHost && number == 0;
        }
        network.outage = match outage {
            Outage::Absent => None,
            Outage::Total | Outage::Returning | Outage::SparesOneHost => Some((fault, 1.0)),
            Outage::WarmCache => Some((SERVFAIL, 1.0)),
            Outage::Lossy(share) => Some((fault, share)),
        };
    }

    /// The outage, and the time after it, each outlast the four attempts that disable an endpoint.
    async fn run(&mut self, outage: Outage) {
        self.warm_up().await;
        self.maybe_restart().await;
        if self.random.random_bool(0.5) {
            self.test_a_typo().await;
            wait(15).await;
        }
        if outage == Outage::Returning {
            self.begin(outage);
            self.publish(&[Fate::Works], 3).await;
            self.begin(Outage::Absent);
            wait(15).await;
        }
        self.begin(outage);
        self.kill(&[Fate::Dies]);
        let is_quiet = outage == Outage::Absent && self.random.random_bool(0.5);
        let busy: &[Fate] = if is_quiet { &[Fate::Dies] } else { &[Fate::Works, Fate::Dies] };
        for round in 0..6 {
            self.publish(busy, 40).await;
            if round == 1 {
                self.maybe_restart().await;
            }
        }
        self.begin(Outage::Absent);
        wait(250).await;
    }

    async fn count(&mut self, counts: &mut Counts) {
        counts.installations += 1;
        for customer in self.with(&[Fate::Works]) {
            let endpoint = self.installation.endpoint(&customer).await;
            assert!(endpoint.disabled.is_some() || endpoint.backlog_events == 0, "{} still waits", customer.lane);
            counts.working += 1;
            counts.working_disabled += usize::from(endpoint.disabled.is_some());
        }
        for customer in self.with(&[Fate::Dies]) {
            counts.dead += 1;
            counts.dead_not_disabled += usize::from(!self.installation.is_disabled(&customer).await);
        }
        counts.alerts += usize::from(self.installation.has_outage());
        self.test_a_typo().await;
        counts.typos_excused += self.typos_excused;
    }

    async fn test_a_typo(&mut self) {
        self.installation.network.state().host("typo.test").fault = Some(NAME_GONE);
        let typo = self.installation.add_customer("typo.test").await;
        self.typos_excused += usize::from(!self.installation.press_test(&typo).await);
        self.installation.delete(&typo).await;
    }
}

/// Returns the counts of the installations that have at least this many working hosts. Prints those of the others too.
async fn measure(outage: Outage, hosts_min: usize) -> Counts {
    let seeds = std::env::var("RECADERO_VERDICT_SEEDS").map_or(SIZES.len() as u64, |it| it.parse().expect("a number"));
    let mut decidable = Counts::default();
    let mut small = Counts::default();
    for seed in 0..seeds {
        let mut history = History::draw(seed).await;
        history.run(outage).await;
        let hosts: BTreeSet<_> = history.with(&[Fate::Works]).into_iter().map(|customer| customer.host).collect();
        history.count(if hosts.len() >= hosts_min { &mut decidable } else { &mut small }).await;
        history.installation.restart(0).await;
    }
    println!("{outage:?}, from {hosts_min} working hosts: {decidable:?}\n{outage:?}, with fewer: {small:?}");
    assert!(decidable.working > 0 && decidable.dead > 0);
    decidable
}

async fn assert_no_wrong_verdict(outage: Outage, hosts_min: usize) {
    let counts = measure(outage, hosts_min).await;
    assert_eq!([counts.working_disabled, counts.dead_not_disabled, counts.typos_excused, counts.alerts], [0; 4]);
}

#[tokio::test(start_paused = true)]
async fn beside_two_working_hosts_every_dead_receiver_is_disabled() {
    assert_no_wrong_verdict(Outage::Absent, 2).await;
}

#[tokio::test(start_paused = true)]
async fn a_total_outage_disables_no_working_endpoint() {
    assert_no_wrong_verdict(Outage::Total, 3).await;
}

#[tokio::test(start_paused = true)]
async fn an_outage_that_returns_disables_no_working_endpoint() {
    assert_no_wrong_verdict(Outage::Returning, 3).await;
}

#[tokio::test(start_paused = true)]
async fn an_outage_behind_a_warm_cache_disables_no_working_endpoint() {
    assert_no_wrong_verdict(Outage::WarmCache, 3).await;
}

#[tokio::test(start_paused = true)]
async fn an_outage_that_spares_one_host_disables_no_working_endpoint() {
    assert_no_wrong_verdict(Outage::SparesOneHost, 4).await;
}

#[tokio::test(start_paused = true)]
async fn a_network_that_loses_connections_at_random_disables_few_working_endpoints() {
    for share in [0.3, 0.5, 0.8] {
        let counts = measure(Outage::Lossy(share), 3).await;
        assert!(counts.working_disabled * 20 <= counts.working, "{counts:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_unknown_names_of_a_pilot_neither_fake_an_outage_nor_hide_one() {
    let mut counts = Counts::default();
    for seed in 0..33 {
        let fault = [REFUSED, SILENT, BAD_CERTIFICATE][seed as usize % 3];
        for (fate, count) in [(Fate::Dies, 1 + seed % 2), (Fate::Works, 3)] {
            let mut history = History::pilot(seed, fate, count).await;
            if fate == Fate::Works {
                history.installation.network.state().outage = Some((fault, 1.0));
            }
            for customer in history.with(&[Fate::Dies]) {
                history.installation.network.state().host(&customer.host).fault = Some(fault);
            }
            history.publish(&[fate], 40).await;
            wait(250).await;
            history.begin(Outage::Absent);
            wait(250).await;
            history.count(&mut counts).await;
            history.installation.restart(0).await;
        }
    }
    println!("pilots: {counts:?}");
    assert_eq!([counts.working_disabled, counts.dead_not_disabled, counts.alerts], [0; 3]);
}
