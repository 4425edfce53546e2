//! Single installations, each with one promise.

use std::time::Duration;

use recadero_core::attempts::egress::Fault;
use recadero_core::settings::policy::Policy;

use crate::installation::{Customer, Installation, wait};
use crate::network::{NAME_GONE, REFUSED, SERVFAIL, SILENT};

async fn start(policy: Policy, deliverers: usize) -> Installation {
    let mut installation = Installation::new(0, policy);
    installation.restart(deliverers).await;
    wait(2).await;
    installation
}

/// Adds customers on so many hosts, and delivers an event to each.
async fn served(installation: &Installation, name: &str, count: usize, hosts: usize) -> Vec<Customer> {
    let mut customers = Vec::new();
    for number in 0..count {
        customers.push(installation.add_customer(&format!("{name}{}.test", number % hosts)).await);
    }
    publish(installation, &customers).await;
    wait(3).await;
    customers
}

async fn publish(installation: &Installation, customers: &[Customer]) {
    for customer in customers {
        assert!(installation.publish(customer).await, "the intake has stopped");
    }
}

fn kill(installation: &Installation, customers: &[Customer], fault: Fault) {
    for customer in customers {
        installation.network.state().host(&customer.host).fault = Some(fault);
    }
}

fn deliveries(installation: &Installation) -> usize {
    installation.network.state().hosts.values().map(|host| host.deliveries).sum()
}

fn probes(installation: &Installation, customers: &[Customer]) -> usize {
    customers.iter().map(|customer| installation.network.state().host(&customer.host).probes).sum()
}

#[tokio::test(start_paused = true)]
async fn abandoned_endpoints_do_not_keep_a_dead_receiver_enabled() {
    for (fault, restarts) in [(NAME_GONE, false), (NAME_GONE, true), (REFUSED, false), (SILENT, true)] {
        let mut installation = start(Policy::default(), 1).await;
        served(&installation, "working", 12, 3).await;
        let dead = served(&installation, "dead", 1, 1).await;
        kill(&installation, &served(&installation, "trial", 4, 4).await, NAME_GONE);
        kill(&installation, &dead, fault);
        if restarts {
            installation.restart(1).await;
        }
        publish(&installation, &dead).await;
        wait(210).await;
        assert!(installation.is_disabled(&dead[0]).await);
        assert_eq!(installation.postponed(), 0);
    }
}

#[tokio::test(start_paused = true)]
async fn the_host_of_a_deleted_endpoint_gets_no_probe() {
    let installation = start(Policy::default(), 1).await;
    for customer in served(&installation, "working", 3, 3).await {
        assert!(installation.press_test(&customer).await);
    }
    let deleted = served(&installation, "tunnel", 4, 4).await;
    for customer in &deleted {
        assert!(installation.press_test(customer).await);
        installation.delete(customer).await;
    }
    kill(&installation, &deleted, NAME_GONE);
    let typo = [installation.add_customer("typo.test").await];
    kill(&installation, &typo, NAME_GONE);
    for number in 0..3 {
        assert!(installation.press_test(&typo[0]).await, "test {number}");
        wait(6).await;
    }
    assert_eq!(probes(&installation, &deleted), 0);
}

#[tokio::test(start_paused = true)]
async fn beside_one_working_host_receivers_that_die_one_by_one_are_disabled() {
    let installation = start(Policy::default(), 1).await;
    served(&installation, "working", 10, 1).await;
    let dying = served(&installation, "dying", 6, 6).await;
    for customers in dying.chunks(2) {
        kill(&installation, customers, REFUSED);
        publish(&installation, customers).await;
        wait(10).await;
    }
    wait(190).await;
    for customer in &dying {
        assert!(installation.is_disabled(customer).await);
    }
    assert_eq!(installation.postponed(), 0);
}

#[tokio::test(start_paused = true)]
async fn a_retry_delay_counts_from_the_end_of_the_attempt_even_if_probes_are_slow() {
    let installation = start(Policy::default(), 1).await;
    let customers = served(&installation, "host", 4, 4).await;
    installation.network.state().probe_delay = Duration::from_millis(1_600);
    kill(&installation, &customers[..1], REFUSED);
    publish(&installation, &customers[..1]).await;
    wait(200).await;
    let attempts = installation.network.state().host("host0.test").attempts.clone();
    assert_eq!(Vec::from_iter(attempts[1..].windows(2).map(|pair| (pair[1] - pair[0]).as_secs())), [30, 60, 90]);
}

#[tokio::test(start_paused = true)]
async fn a_dead_receiver_causes_two_probes_for_each_attempt() {
    let installation = start(Policy::default(), 1).await;
    let customers = served(&installation, "host", 20, 20).await;
    kill(&installation, &customers[..1], REFUSED);
    publish(&installation, &customers[..1]).await;
    wait(200).await;
    assert_eq!(probes(&installation, &customers), 2 * 4);
}

#[tokio::test(start_paused = true)]
async fn attempts_during_an_outage_grow_neither_with_lanes_nor_deliverers_and_all_lanes_resume_promptly() {
    for (lanes, deliverers) in [(40, 1), (400, 1), (400, 3)] {
        let installation = start(Policy::default(), deliverers).await;
        let customers = served(&installation, "host", lanes, lanes).await;
        installation.network.state().outage = Some((REFUSED, 1.0));
        publish(&installation, &customers).await;
        wait(30).await;
        let before = installation.postponed();
        wait(60).await;
        let attempts = installation.postponed() - before;
        assert!((1..=5 * 60).contains(&attempts), "{attempts} for {lanes} lanes and {deliverers} deliverers");
        installation.network.state().outage = None;
        wait(6).await;
        assert_eq!(deliveries(&installation), 2 * lanes);
        assert!(!installation.has_outage());
    }
}

#[tokio::test(start_paused = true)]
async fn an_outage_ends_when_no_postponed_lane_remains() {
    for deliverers in [1, 3] {
        let installation = start(Policy::default(), deliverers).await;
        let customers = served(&installation, "host", 5, 5).await;
        kill(&installation, &customers, REFUSED);
        publish(&installation, &customers[..1]).await;
        wait(60).await;
        assert!(installation.has_outage());
        installation.delete(&customers[0]).await;
        wait(30).await;
        assert!(!installation.has_outage(), "{deliverers} deliverers");
    }
}

#[tokio::test(start_paused = true)]
async fn a_host_that_the_outage_spares_does_not_queue_behind_the_others_after_one_failure() {
    let installation = start(Policy::default(), 1).await;
    let customers = served(&installation, "host", 400, 400).await;
    installation.network.state().host("host0.test").is_spared = true;
    installation.network.state().outage = Some((REFUSED, 1.0));
    publish(&installation, &customers[1..]).await;
    for fault in [None, Some(REFUSED), Some(REFUSED)] {
        wait(5).await;
        installation.network.state().host("host0.test").fault = fault;
        publish(&installation, &customers[..1]).await;
        wait(1).await;
        installation.network.state().host("host0.test").fault = None;
        wait(3).await;
        assert_eq!(installation.endpoint(&customers[0]).await.backlog_events, 0);
    }
}

/// Has room for less than a thousand events.
fn small_store() -> Policy {
    Policy { memory_max: Some(1_000_000), ..Policy::default() }
}

#[tokio::test(start_paused = true)]
async fn while_most_workspaces_are_served_the_largest_postponed_backlog_does_not_stop_the_intake() {
    for (deliverers, fault) in [(1, REFUSED), (1, SILENT), (3, REFUSED)] {
        let installation = start(small_store(), deliverers).await;
        let working = served(&installation, "working", 10, 1).await;
        let dead = served(&installation, "dead", 3, 3).await;
        kill(&installation, &dead, fault);
        for _ in 0..5 {
            publish(&installation, &dead).await;
        }
        for _ in 0..100 {
            publish(&installation, &vec![dead[0].clone(); 20]).await;
            wait(1).await;
        }
        assert!(installation.has_outage(), "the verdict is wrong");
        publish(&installation, &working).await;
        wait(2).await;
        assert_eq!(installation.network.state().host("working0.test").deliveries, 20);
        assert!((700..900).contains(&installation.endpoint(&dead[0]).await.backlog_events));
        assert_eq!(installation.endpoint(&dead[1]).await.backlog_events, 5);
    }
}

#[tokio::test(start_paused = true)]
async fn in_a_total_outage_the_intake_waits_although_most_workspaces_have_had_no_event_since() {
    let installation = start(small_store(), 2).await;
    let customers = served(&installation, "host", 10, 10).await;
    installation.network.state().outage = Some((REFUSED, 1.0));
    let mut stored = 0;
    for _ in 0..100 {
        while installation.publish(&customers[0]).await {
            stored += 1;
        }
        wait(1).await;
    }
    installation.network.state().outage = None;
    wait(60).await;
    assert_eq!(deliveries(&installation), 10 + stored);
}

#[tokio::test(start_paused = true)]
async fn a_lookup_that_fails_is_evidence_about_connecting_and_an_unknown_name_is_not() {
    for (fault, is_outage) in [(NAME_GONE, false), (SERVFAIL, true)] {
        let installation = start(Policy::default(), 1).await;
        let customer = served(&installation, "customer", 1, 1).await;
        kill(&installation, &served(&installation, "unused", 2, 2).await, fault);
        kill(&installation, &customer, REFUSED);
        publish(&installation, &customer).await;
        wait(210).await;
        assert_eq!(installation.has_outage(), is_outage, "{fault:?}");
        assert_eq!(installation.is_disabled(&customer[0]).await, !is_outage, "{fault:?}");
    }
}
