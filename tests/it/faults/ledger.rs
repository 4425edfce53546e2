//! Compares the events that RabbitMQ confirmed with the requests that a receiver got.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::fmt;
use std::time::{Duration, Instant};

use crate::rig::receiver::Receiver;

/// An event that RabbitMQ confirmed.
#[derive(Clone, Debug)]
pub struct ConfirmedEvent {
    /// The number of its workspace: `w0` has the endpoint `/w0`.
    pub tenant: usize,
    /// Its contact.
    pub contact: u64,
    /// Its id.
    pub id: String,
    /// When RabbitMQ confirmed it.
    pub confirmed_at: Instant,
}

/// The confirmed events, in the order in which they were published.
#[derive(Clone, Debug, Default)]
pub struct Ledger(pub Vec<ConfirmedEvent>);

/// The result of a successful comparison.
#[derive(Clone, Copy, Debug, Default)]
pub struct Findings {
    /// The confirmed events, including the lost ones.
    pub events: usize,
    /// The events that Redis lost, in tests that allow this.
    pub lost: usize,
    /// Attempts of an event that were sent more than once.
    pub repeats: usize,
    /// The most repeats in one lane, or of one contact if the endpoint has several lanes.
    pub repeats_per_lane_max: usize,
    /// Repeats that arrived after a later event of their lane.
    pub late: usize,
    /// Second and later attempts, which follow a recorded failure.
    pub retries: usize,
    /// The longest time between two successive requests to an endpoint.
    pub longest_gap: Duration,
}

impl fmt::Display for Findings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { events, lost, repeats, repeats_per_lane_max, late, retries, longest_gap } = self;
        write!(
            f,
            "{events} events, {lost} lost, {repeats} repeats (at most {repeats_per_lane_max} per lane, {late} late), \
             {retries} retries, longest gap {:.1} s",
            longest_gap.as_secs_f64()
        )
    }
}

impl Findings {
    /// Adds the events that [`Ledger::remove_lost`] has removed.
    pub fn with_lost(self, lost: usize) -> Self {
        Self { events: self.events + lost, lost, ..self }
    }
}

impl Ledger {
    /// Waits until all events have arrived. Panics with the missing ones after `limit`.
    pub async fn wait_for_arrival(&self, receiver: &Receiver, limit: Duration) {
        let start = Instant::now();
        loop {
            let missing = self.missing(receiver);
            if missing.is_empty() {
                return;
            }
            let count = missing.len();
            assert!(
                start.elapsed() < limit,
                "lost: {count} of {} confirmed events did not arrive within {limit:?}: {:?}",
                self.0.len(),
                &missing[..count.min(10)]
            );
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }

    /// Waits until all events have arrived, for as long as that makes progress. For traffic that is almost as fast as its
    /// lanes, whose backlog depends on the speed of the machine.
    pub async fn wait_while_events_arrive(&self, receiver: &Receiver) {
        let mut missing = self.missing(receiver).len();
        while missing > 0 {
            let fewer = async || self.missing(receiver).len() <= missing.saturating_sub(500);
            crate::rig::until(&format!("500 more of {missing} missing events arrive"), super::TIMEOUT, fewer).await;
            missing = self.missing(receiver).len();
        }
    }

    /// The events that have not arrived.
    pub fn missing(&self, receiver: &Receiver) -> Vec<ConfirmedEvent> {
        let requests = receiver.requests();
        let arrived: HashSet<&str> = requests.iter().filter_map(|request| request.header("webhook-id")).collect();
        self.0.iter().filter(|entry| !arrived.contains(entry.id.as_str())).cloned().collect()
    }

    /// Waits until all events have arrived, except those that Redis may have lost.
    pub async fn wait_for_arrival_except(
        &self,
        receiver: &Receiver,
        limit: Duration,
        may_be_lost: impl Fn(&ConfirmedEvent) -> bool,
    ) {
        let safe = self.0.iter().filter(|entry| !may_be_lost(entry)).cloned().collect();
        Self(safe).wait_for_arrival(receiver, limit).await;
    }

    /// Removes the events that have not arrived, and returns their number. Call it when the backlogs are empty.
    pub fn remove_lost(&mut self, receiver: &Receiver) -> usize {
        let lost: HashSet<String> = self.missing(receiver).into_iter().map(|entry| entry.id).collect();
        self.0.retain(|entry| !lost.contains(&entry.id));
        lost.len()
    }

    /// Compares the ledger with the requests. Panics if an event is lost, unknown or out of order. `lanes` has the
    /// number of lanes of each tenant's endpoint. With one lane, all events must be in order; with several, the events
    /// of each contact.
    pub fn verify(&self, receiver: &Receiver, lanes: &[u16]) -> Findings {
        // The events that must arrive in order, by tenant and contact (0 for all contacts), and the position of each
        // event.
        let mut sequences: BTreeMap<(usize, u64), Vec<&str>> = BTreeMap::new();
        let mut positions: HashMap<&str, ((usize, u64), usize)> = HashMap::new();
        for entry in &self.0 {
            let sequence = (entry.tenant, if lanes[entry.tenant] > 1 { entry.contact } else { 0 });
            let ids = sequences.entry(sequence).or_default();
            assert!(positions.insert(&entry.id, (sequence, ids.len())).is_none(), "{} was published twice", entry.id);
            ids.push(&entry.id);
        }

        let mut findings = Findings { events: self.0.len(), ..Findings::default() };
        let mut next: BTreeMap<(usize, u64), usize> = BTreeMap::new();
        let mut repeats: BTreeMap<(usize, u64), usize> = BTreeMap::new();
        let mut seen = HashSet::new();
        let mut last: HashMap<String, Instant> = HashMap::new();
        for request in receiver.requests() {
            let id = request.header("webhook-id").expect("the request has a webhook-id").to_owned();
            let attempt = request.header("x-webhook-attempt").expect("the request has an attempt number").to_owned();
            let Some((sequence, position)) = positions.get(id.as_str()).copied() else {
                panic!("{id} was never published")
            };
            assert_eq!(request.path, format!("/w{}", sequence.0), "{id} arrived at the endpoint of another tenant");
            if let Some(before) = last.insert(request.path.clone(), request.at) {
                findings.longest_gap = findings.longest_gap.max(request.at.saturating_duration_since(before));
            }
            let expected = next.entry(sequence).or_default();
            if position > *expected {
                panic!("out of order: {id} arrived before {}", sequences[&sequence][*expected]);
            }
            let first = position == *expected;
            if first {
                *expected += 1;
            }
            if !seen.insert((id, attempt.clone())) {
                findings.repeats += 1;
                *repeats.entry(sequence).or_default() += 1;
                findings.late += usize::from(position + 1 != *expected);
            } else if attempt != "1" {
                findings.retries += 1;
            }
        }
        for (sequence, ids) in &sequences {
            let arrived = next.get(sequence).copied().unwrap_or_default();
            assert_eq!(arrived, ids.len(), "lost: {} and all later events", ids[arrived]);
        }
        findings.repeats_per_lane_max = repeats.values().copied().max().unwrap_or_default();
        findings
    }
}
