//! Compares the logs of the workspaces' events with the ledger, and follows one of them through the whole life.

use std::collections::BTreeSet;

use serde_json::Value;

use super::Life;
use super::Step::{self, *};
use super::customers::{ERASING, STEADY, TENANTS};

/// A program that reads the events of the steady customer, from each process in turn.
#[derive(Default)]
pub struct Follower {
    cursor: String,
    /// The places in the ledger of the events that it got.
    seen: BTreeSet<usize>,
    /// The size of the ledger when it has last caught up.
    known_events: usize,
}

fn place(event: &Value) -> usize {
    event["event_id"].as_str().unwrap()[1..].parse().unwrap()
}

/// Whether Redis can lose records in a step. RabbitMQ may then deliver their events again.
fn sets_back(step: Step) -> bool {
    matches!(step, FailOver | FailOverWithLag | LoseRedis | Restore | RestoreWhileRunning)
}

impl Life {
    /// The follower gets the events of a step in order and once, or is told of a gap. All have been delivered.
    pub async fn follow(&mut self, step: Step) {
        let first = std::mem::replace(&mut self.follower.known_events, self.customers.ledger.0.len());
        if !self.site.has_archive {
            return;
        }
        let Self { follower, site, customers, .. } = self;
        let mut has_gap = false;
        let mut has_more = true;
        while has_more {
            site.processes.reverse();
            let page = site
                .get(&format!("/v1/workspaces/w{STEADY}/events?order=asc&limit=4&cursor={}", follower.cursor))
                .await;
            for place in page["data"].as_array().unwrap().iter().map(place) {
                let is_next = follower.seen.last() < Some(&place);
                let is_new = follower.seen.insert(place);
                assert!(is_next || sets_back(step) && !is_new, "the follower gets e{place} again, or out of order");
            }
            page["next_cursor"].as_str().unwrap().clone_into(&mut follower.cursor);
            has_gap |= page["gaps"].is_array();
            has_more = page["has_more"] == true;
        }
        assert!(
            !has_gap || sets_back(step) || matches!(step, ToggleArchive | ChangeRetention),
            "the follower is told of a gap: {step:?}"
        );
        for place in (first..follower.known_events).filter(|place| customers.ledger.0[*place].tenant == STEADY) {
            let is_excused = has_gap || step == ToggleArchive;
            assert!(follower.seen.contains(&place) || is_excused, "the follower lacks e{place}, and knows of no gap");
        }
    }

    /// Each log has what was archived with its true state, nothing of another workspace, and nothing that was erased.
    pub async fn check_event_logs(&self) {
        if !self.site.has_archive {
            return;
        }
        let customers = &self.customers;
        for tenant in TENANTS {
            let events = self.events(tenant, "limit=100").await;
            assert_eq!(self.events(tenant, "limit=7").await, events, "small pages have other events");
            let is_erased = |contact: u64| tenant == ERASING && customers.erased.contains_key(&contact);
            for event in &events {
                let published = &customers.ledger.0[place(event)];
                assert!(published.tenant == tenant && !is_erased(published.contact), "the log shows {event}");
                let is_delivered = event["deliveries"][0]["state"] == "delivered";
                assert!(!is_delivered || customers.accepted.lock().unwrap().contains(&published.id), "{event}");
            }
            let archived = customers.events_of(tenant).filter(|event| customers.archived.contains(&event.id));
            for published in archived.filter(|event| !is_erased(event.contact)) {
                let is_delivered =
                    |event: &Value| event["event_id"] == published.id && event["deliveries"][0]["state"] == "delivered";
                assert!(events.iter().any(is_delivered), "the log lacks the delivery of {}", published.id);
                let of_contact = self.events(tenant, &format!("contact_id={}", published.contact)).await;
                assert!(of_contact.iter().any(is_delivered), "its contact does not find {}", published.id);
            }
        }
    }

    async fn events(&self, tenant: usize, query: &str) -> Vec<Value> {
        let (mut events, mut cursor) = (Vec::new(), String::new());
        loop {
            let page = self.site.get(&format!("/v1/workspaces/w{tenant}/events?{query}&cursor={cursor}")).await;
            events.extend(page["data"].as_array().unwrap().clone());
            match page["next_cursor"].as_str() {
                Some(next) => cursor = next.to_owned(),
                None => return events,
            }
        }
    }
}
