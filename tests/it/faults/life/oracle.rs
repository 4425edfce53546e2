//! What has to hold after each step and at the end, in the contract's terms.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::time::{Duration, SystemTime};

use serde_json::Value;

use super::Life;
use super::customers::{ERASING, FAILING, STEADY, TENANTS, personal_data};
use super::mails::RECOVERED;
use crate::rig::{TIMEOUT, until};

/// The gauges of alerts that say that work stands still.
const ALERTS: [&str; 4] = ["store_data_lost", "intake_stopped", "archive_refused", "archive_damaged_files"];

fn time(value: &Value) -> Option<SystemTime> {
    value.as_str().map(|text| humantime::parse_rfc3339(text).unwrap())
}

impl Life {
    /// Waits until Redis has all events, and the receivers that work have got theirs.
    pub async fn until_delivered(&self) {
        for tenant in TENANTS {
            let (endpoint, last) =
                (&self.customers.endpoints[tenant], &self.customers.events_of(tenant).next_back().unwrap().id);
            until(&format!("{last} has arrived, or waits for its receiver"), TIMEOUT, async || {
                if self.customers.accepted.lock().unwrap().contains(last) {
                    return self.site.get(endpoint).await["backlog"]["events"] == 0 || tenant == FAILING;
                }
                tenant == FAILING
                    && self.site.processes[0].api("GET", &format!("{endpoint}/events/{last}"), None).await.0 == 200
            })
            .await;
        }
    }

    /// Publishes, and waits until the archive has those events and their attempts, if there is one.
    pub async fn until_archived(&mut self) {
        let first = self.customers.ledger.0.len();
        self.publish().await;
        self.until_delivered().await;
        if !self.site.has_archive {
            return;
        }
        let now = self.store_time(SystemTime::now());
        for endpoint in &self.customers.endpoints {
            until("the archive has caught up", TIMEOUT, async || {
                tokio::time::sleep(Duration::from_millis(100)).await;
                time(&self.site.get(&format!("{endpoint}/attempts?limit=1")).await["reach"]["archive"]["until"])
                    > Some(now)
            })
            .await;
        }
        let events = self.customers.ledger.0[first..].iter().filter(|event| event.tenant != FAILING);
        self.customers.archived.extend(events.map(|event| event.id.clone()));
    }

    /// Events flow without a further step of the operator, no alert stays, and tokens are valid.
    pub async fn check_that_work_goes_on(&self) {
        self.until_delivered().await;
        for alert in ALERTS {
            self.site.until_metric(alert, |sum| sum == 0.0).await;
        }
        let request = reqwest::Client::new().get(self.site.processes[0].http() + &self.customers.endpoints[STEADY]);
        assert_eq!(request.bearer_auth(&self.customers.token).send().await.unwrap().status(), 200, "a token has ended");
        self.check_numbers();
        self.check_requests();
    }

    pub async fn check_the_end(&mut self) {
        if !self.site.has_preset {
            self.toggle_preset().await;
        }
        let was_disabled = self.site.get(&self.customers.endpoints[FAILING]).await["status"] == "disabled";
        self.customers.is_failing.store(false, Ordering::SeqCst);
        self.until_archived().await;
        until("the endpoint that has failed recovers by itself", TIMEOUT, async || {
            self.site.get(&self.customers.endpoints[FAILING]).await["backlog"]["events"] == 0
        })
        .await;
        if was_disabled {
            self.until_mailed(RECOVERED).await;
        }
        self.check_that_work_goes_on().await;
        self.check_losses().await;
        for tenant in TENANTS {
            self.check_log(tenant).await;
        }
        self.check_erasures().await;
    }

    /// No number means two events, and a new number is higher than all before it.
    pub fn check_numbers(&self) {
        for tenant in TENANTS {
            let mut events = BTreeMap::new();
            for request in self.customers.receiver.requests_at(&format!("/w{tenant}")) {
                let number: u64 = request.header("x-webhook-sequence").unwrap().parse().unwrap();
                let id = request.header("webhook-id").unwrap().to_owned();
                let is_highest = events.range(number..).next().is_none();
                assert!(is_highest || events.contains_key(&number), "{id} has the number {number} after higher ones");
                assert_eq!(*events.entry(number).or_insert(id.clone()), id, "the number {number} means two events");
            }
        }
    }

    /// Events are first sent in order, with the settings of their time, and not after their erasure.
    fn check_requests(&self) {
        let customers = &self.customers;
        for tenant in TENANTS {
            let mut sent = BTreeSet::new();
            for request in customers.receiver.requests_at(&format!("/w{tenant}")) {
                let position: usize = request.header("webhook-id").unwrap()[1..].parse().unwrap();
                let event = &customers.ledger.0[position];
                assert!(
                    request.text().contains(&personal_data(tenant, event.contact)),
                    "{} has another body",
                    event.id
                );
                let is_erased =
                    tenant == ERASING && customers.erased.get(&event.contact).is_some_and(|at| *at < request.at);
                assert!(!is_erased, "{} was sent after its erasure", event.id);
                if request.header("x-webhook-resend").is_none() && sent.insert(position) {
                    assert_eq!(sent.last(), Some(&position), "out of order: {}", event.id);
                    let setting = request.header("x-setting").map_or(0, |value| value.parse().unwrap());
                    let expected = customers.settings.iter().filter(|at| **at < event.confirmed_at).count();
                    assert!(
                        tenant != STEADY || setting >= expected,
                        "{} has the setting {setting}, not {expected}",
                        event.id
                    );
                }
            }
        }
    }

    /// Each event has arrived, or is lost in a way that the manual names. No step takes one from a receiver that works.
    async fn check_losses(&self) {
        let customers = &self.customers;
        let dropped = self.site.get(&format!("{}/dropped?limit=100", customers.endpoints[FAILING])).await;
        let accepted = customers.accepted.lock().unwrap();
        for event in customers.ledger.0.iter().filter(|event| !accepted.contains(&event.id)) {
            let is_dropped = |row: &Value| row["event_id"] == event.id && row["reason"] == "retries";
            let is_named =
                dropped["data"].as_array().unwrap().iter().any(is_dropped) || customers.excused.contains_key(&event.id);
            assert!(is_named && event.tenant == FAILING, "lost: {event:?}");
        }
    }

    /// The log has each row once, all that were archived, and all from the time on that it calls complete.
    async fn check_log(&self, tenant: usize) {
        let customers = &self.customers;
        let (rows, complete_since) = self.attempts(tenant, 100).await;
        assert_eq!(self.attempts(tenant, 7).await.0, rows, "small pages have other rows");
        let distinct = BTreeSet::from_iter(rows.iter().map(Value::to_string));
        assert_eq!(distinct.len(), rows.len(), "a row is listed twice");
        for request in customers.receiver.requests_at(&format!("/w{tenant}")) {
            let id = request.header("webhook-id").unwrap();
            // Days pass only in one direction, so the signature's time is not later than the row's.
            let signed_s = request.header("webhook-timestamp").unwrap().parse().unwrap();
            let is_covered =
                complete_since.is_some_and(|since| since <= SystemTime::UNIX_EPOCH + Duration::from_secs(signed_s));
            let is_listed = rows.iter().any(|row| row["event_id"] == id);
            assert!(is_listed || !customers.archived.contains(id), "the log lacks {id}, which was archived");
            assert!(is_listed || !is_covered, "the log lacks {id}, and calls itself complete");
        }
    }

    async fn attempts(&self, tenant: usize, limit: usize) -> (Vec<Value>, Option<SystemTime>) {
        let (mut rows, mut cursor) = (Vec::new(), String::new());
        loop {
            let page = self
                .site
                .get(&format!("{}/attempts?limit={limit}&cursor={cursor}", self.customers.endpoints[tenant]))
                .await;
            assert!(page["incomplete"].is_null() || page["reach"]["archive"]["gap"].is_object(), "{page}");
            rows.extend(page["data"].as_array().unwrap().clone());
            match page["next_cursor"].as_str() {
                Some(next) => cursor = next.to_owned(),
                None => return (rows, time(&page["reach"]["complete_since"])),
            }
        }
    }

    async fn check_erasures(&self) {
        let customers = &self.customers;
        let mut shown = Value::from(self.attempts(ERASING, 100).await.0).to_string();
        assert!(shown.contains("words of contact"), "the last events were not erased");
        if self.site.has_archive {
            shown += &self.site.command(&["archive", "export"]).await;
        }
        for event in customers.events_of(ERASING).filter(|event| customers.erased.contains_key(&event.contact)) {
            let path = format!("{}/events/{}", customers.endpoints[ERASING], event.id);
            shown += &self.site.try_api("GET", &path, Value::Null).await.1.to_string();
            assert!(!shown.contains(&personal_data(ERASING, event.contact)), "{} is back after its erasure", event.id);
        }
    }

    fn store_time(&self, time: SystemTime) -> SystemTime {
        time + Duration::from_secs(self.site.ahead_s.unsigned_abs())
    }
}
