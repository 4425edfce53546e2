//! What customers do, and the record of it. Each has one endpoint with one lane.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use serde_json::{Value, json};

use super::Life;
use super::checks::Received;
use super::mails::DISABLED;
use super::site::Site;
use crate::faults::ledger::{ConfirmedEvent, Ledger};
use crate::rig::publish::Publisher;
use crate::rig::receiver::{Receiver, Response};
use crate::rig::{TIMEOUT, until};

/// One changes settings and replays, one erases, and one has a receiver that fails at times.
pub const STEADY: usize = 0;
pub const ERASING: usize = 1;
pub const FAILING: usize = 2;
pub const TENANTS: [usize; 3] = [STEADY, ERASING, FAILING];

pub struct Customers {
    pub receiver: Receiver,
    publisher: Publisher,
    pub endpoints: Vec<String>,
    /// A workspace token that has to be valid.
    pub token: String,
    /// Each burst has a contact of its own.
    pub ledger: Ledger,
    pub is_failing: Arc<AtomicBool>,
    /// The events that the receiver has answered with 200.
    pub accepted: Arc<Mutex<BTreeSet<String>>>,
    /// Each request with its answer.
    pub answered: Arc<Mutex<Vec<Received>>>,
    /// The events that may be missing, each with the words of its row in the manual's table.
    pub excused: BTreeMap<String, &'static str>,
    /// The number of events in the ledger that are days old.
    pub aged: usize,
    /// The events whose attempts the current archive has.
    pub archived: BTreeSet<String>,
    pub erased: BTreeMap<u64, Instant>,
    /// When each value of the header `x-setting` was set, from 1.
    pub settings: Vec<Instant>,
}

impl Customers {
    pub async fn sign_up(site: &Site) -> Self {
        let (is_failing, accepted) = (Arc::new(AtomicBool::new(false)), Arc::new(Mutex::new(BTreeSet::new())));
        let answered = Arc::new(Mutex::new(Vec::new()));
        let receiver = Receiver::start({
            let answered = answered.clone();
            let (is_failing, accepted) = (is_failing.clone(), accepted.clone());
            move |request| {
                let fails = request.path == format!("/w{FAILING}") && is_failing.load(Ordering::SeqCst);
                answered.lock().unwrap().push(Received {
                    id: request.header("webhook-id").unwrap().to_owned(),
                    sequence: request.header("x-webhook-sequence").unwrap().parse().unwrap(),
                    attempt: request.header("x-webhook-attempt").unwrap().parse().unwrap(),
                    status: if fails { 500 } else { 200 },
                    path: request.path.clone(),
                    has_own_header: request.header("x-setting").is_some(),
                    was_disabled: None,
                });
                if fails {
                    return Response::status(500);
                }
                accepted.lock().unwrap().insert(request.header("webhook-id").unwrap().to_owned());
                // The log then has personal data too.
                Response::ok().body(request.body.clone())
            }
        })
        .await;
        let mut endpoints = Vec::new();
        for tenant in TENANTS {
            let workspace = json!({"plan": "advanced", "notify": [address_of(tenant)], "locale": "en"});
            site.api("PUT", &format!("/v1/workspaces/w{tenant}"), workspace).await;
            let list = format!("/v1/workspaces/w{tenant}/endpoints");
            let created =
                site.api("POST", &list, json!({"url": format!("{}/w{tenant}", receiver.url()), "events": ["*"]})).await;
            endpoints.push(format!("{list}/{}", created["id"].as_str().unwrap()));
        }
        Self {
            receiver,
            publisher: Publisher::connect(site.rabbit.url()).await,
            endpoints,
            token: new_token(site).await,
            ledger: Ledger::default(),
            is_failing,
            accepted,
            answered,
            excused: BTreeMap::new(),
            aged: 0,
            archived: BTreeSet::new(),
            erased: BTreeMap::new(),
            settings: Vec::new(),
        }
    }

    pub fn events_of(&self, tenant: usize) -> impl DoubleEndedIterator<Item = &ConfirmedEvent> {
        self.ledger.0.iter().filter(move |event| event.tenant == tenant)
    }

    /// Allows the events from this place in the ledger on to be missing.
    pub fn excuse(&mut self, from: usize, words: &'static str) {
        self.excused.extend(self.ledger.0[from..].iter().map(|event| (event.id.clone(), words)));
    }

    /// Allows the events that are days old to be missing.
    pub fn excuse_aged(&mut self, words: &'static str) {
        self.excused.extend(self.ledger.0[..self.aged].iter().map(|event| (event.id.clone(), words)));
    }
}

pub async fn new_token(site: &Site) -> String {
    site.api("POST", "/v1/workspaces/w0/tokens", json!({"name": "n"})).await["token"].as_str().unwrap().to_owned()
}

pub fn address_of(tenant: usize) -> String {
    format!("owner@w{tenant}.test")
}

pub fn personal_data(tenant: usize, contact: u64) -> String {
    format!("words of contact {contact} in w{tenant}")
}

impl Life {
    /// Publishes a few events for each customer, and waits only for RabbitMQ.
    pub async fn publish(&mut self) {
        let Customers { ledger, publisher, .. } = &mut self.customers;
        let contact = ledger.0.len() as u64;
        for tenant in [STEADY, ERASING, FAILING, STEADY, ERASING, STEADY] {
            let id = format!("e{}", ledger.0.len());
            let body = json!({"contact": {"id": contact}, "text": personal_data(tenant, contact)}).to_string();
            publisher.event("message.sent", &format!("w{tenant}"), &id, body.as_bytes()).await;
            ledger.0.push(ConfirmedEvent { tenant, contact, id, confirmed_at: Instant::now() });
        }
    }

    pub async fn toggle_failures(&mut self) {
        // A failover can lose the record of a delivery. If its repeat failed, Recadero could not know that it has arrived.
        until("the working receiver has its repeats", TIMEOUT, async || {
            let endpoint = self.site.get(&self.customers.endpoints[FAILING]).await;
            let is_failing = self.customers.is_failing.load(Ordering::SeqCst);
            is_failing || endpoint["status"] != "enabled" || endpoint["backlog"]["events"] == 0
        })
        .await;
        let was_failing = self.customers.is_failing.fetch_not(Ordering::SeqCst);
        if !was_failing && self.site.has_preset {
            self.publish().await;
            let is_disabled = async || self.site.get(&self.customers.endpoints[FAILING]).await["status"] == "disabled";
            until("the failing endpoint is disabled", TIMEOUT, is_disabled).await;
            self.until_mailed(DISABLED).await;
        }
    }

    pub async fn change_setting(&mut self) {
        let headers = json!({"headers": {"x-setting": (self.customers.settings.len() + 1).to_string()}});
        self.site.api("PATCH", &self.customers.endpoints[STEADY], headers).await;
        self.customers.settings.push(Instant::now());
    }

    /// Both customers whose receivers work have everything sent again.
    pub async fn replay(&mut self) {
        let first = self.customers.receiver.count();
        let paths = [STEADY, ERASING].map(|tenant| format!("{}/replay", self.customers.endpoints[tenant]));
        for path in &paths {
            self.site
                .api("POST", path, json!({"archive": self.site.has_archive, "filter": {"since": "2020-01-01"}}))
                .await;
        }
        for path in &paths {
            until("the replay is done", TIMEOUT, async || self.site.get(path).await["state"] == "done").await;
        }
        self.until_delivered().await;
        let requests = self.customers.receiver.requests();
        for event in self.customers.events_of(STEADY).filter(|event| self.customers.archived.contains(&event.id)) {
            let is_resent = requests[first..].iter().any(|request| request.header("webhook-id") == Some(&event.id));
            assert!(is_resent, "the replay lacks {}", event.id);
        }
    }

    /// Erases a contact from the middle of the history.
    pub async fn erase(&mut self) {
        self.until_delivered().await;
        let contact = self.customers.ledger.0[self.customers.ledger.0.len() / 2].contact;
        self.erase_contact(contact).await;
        self.customers.erased.entry(contact).or_insert_with(Instant::now);
    }

    pub async fn erase_contact(&self, contact: u64) {
        self.site.api("DELETE", &format!("/v1/workspaces/w{ERASING}/contacts/{contact}/data"), Value::Null).await;
    }
}
