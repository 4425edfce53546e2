//! The customer's side: receivers that record every request, and a mailbox.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use recadero_core::attempts::attempt::{AttemptResult, FinishedAttempt, Postponed};
use recadero_core::credentials::client_certificate::ClientCertificate;
use recadero_core::reporting::notice::Notice;
use recadero_core::store::Store;
use recadero_core::webhook::client_certificate::CertificateProblem;
use recadero_core::webhook::{Request, Sender};
use recadero_notify::mail::EmailWriter;
use recadero_notify::{NotificationChannel, SendFailure, SendResult};
use serde_json::{Value, json};

use crate::checks::Received;

#[derive(Clone, Copy, Default, Debug)]
pub enum Behaviour {
    #[default]
    Works,
    Answers(u16),
    /// Answers 422 to the events of one contact.
    Refuses(u64),
}

#[derive(Default)]
pub struct Receiver {
    pub behaviour: Behaviour,
    /// An accepted batch counts once for each member. A refused one counts for its first member only, as in the log.
    pub requests: Vec<Received>,
    /// The `edition` of each event that has one, with the answer.
    pub editions: Vec<(u64, u16)>,
    /// The events that were accepted behind the first member of a batch.
    pub later_members: Vec<String>,
}

pub struct Receivers {
    pub store: Arc<dyn Store>,
    pub by_endpoint: Mutex<BTreeMap<String, Receiver>>,
}

impl Receivers {
    pub fn with<T>(&self, endpoint: &str, action: impl FnOnce(&mut Receiver) -> T) -> T {
        action(self.by_endpoint.lock().unwrap().entry(endpoint.to_owned()).or_default())
    }
}

#[async_trait]
impl Sender for Receivers {
    async fn send(&self, request: Request) -> Result<FinishedAttempt, Postponed> {
        let endpoints = self.store.endpoints(&request.workspace).await.unwrap();
        let host = request.url.host_str().unwrap();
        let endpoint = endpoints.iter().find(|endpoint| endpoint.config.url.contains(host)).unwrap();
        let header = |name: &str| request.headers[name].to_str().unwrap();
        let body: Value = serde_json::from_slice(&request.body).unwrap();
        let first_sequence: u64 = header("x-webhook-sequence").parse().unwrap();
        let members = match body["events"].as_array() {
            Some(members) => members.clone(),
            None => vec![json!({"id": header("webhook-id"), "sequence": first_sequence, "payload": body})],
        };
        let status = self.with(endpoint.id.as_str(), |receiver| {
            let status = match receiver.behaviour {
                Behaviour::Answers(status) => status,
                Behaviour::Refuses(contact) if members.iter().any(|it| it["payload"]["contact"]["id"] == contact) => {
                    422
                }
                Behaviour::Works | Behaviour::Refuses(_) => 200,
            };
            for (place, member) in members.iter().enumerate().filter(|(place, _)| *place == 0 || status == 200) {
                let id = member["id"].as_str().unwrap().to_owned();
                if place > 0 {
                    receiver.later_members.push(id.clone());
                }
                receiver.editions.extend(member["payload"]["edition"].as_u64().map(|edition| (edition, status)));
                receiver.requests.push(Received {
                    id,
                    sequence: member["sequence"].as_u64().unwrap(),
                    attempt: if place == 0 { header("x-webhook-attempt").parse().unwrap() } else { 1 },
                    status,
                    path: request.url.path().to_owned(),
                    has_own_header: request.headers.contains_key("x-setting"),
                    was_disabled: Some(endpoint.disabled.is_some()),
                });
            }
            status
        });
        Ok(FinishedAttempt::new(AttemptResult::Response { status, excerpt: String::new() }, Duration::ZERO))
    }

    fn with_certificate(self: Arc<Self>, _: &ClientCertificate) -> Result<Arc<dyn Sender>, CertificateProblem> {
        Ok(self)
    }
}

pub struct Mailbox {
    pub writer: EmailWriter,
    pub mails: Mutex<Vec<String>>,
}

impl Mailbox {
    /// The subjects and texts of the e-mails about an endpoint, oldest first.
    pub fn about(&self, endpoint: &str) -> Vec<String> {
        let footer = format!("webhook {endpoint},");
        self.mails.lock().unwrap().iter().filter(|mail| mail.contains(&footer)).cloned().collect()
    }
}

#[async_trait]
impl NotificationChannel for Mailbox {
    async fn send(&self, notice: &Notice) -> Result<SendResult, SendFailure> {
        let (_, mail) = self.writer.write(notice).await.unwrap().unwrap();
        self.mails.lock().unwrap().push(format!("{}\n{}", mail.subject, mail.text));
        Ok(SendResult::Sent)
    }
}
