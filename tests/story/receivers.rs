//! The customer's side: receivers that record every request, and a mailbox.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use recadero::notify::mail::EmailWriter;
use recadero::notify::{NotificationChannel, SendFailure, SendResult};
use recadero::store::Store;
use recadero::webhook::client_certificate::CertificateProblem;
use recadero::webhook::{Request, Sender};
use recadero_core::attempts::attempt::{AttemptResult, FinishedAttempt, Postponed};
use recadero_core::credentials::client_certificate::ClientCertificate;
use recadero_core::reporting::notice::Notice;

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
    pub requests: Vec<Received>,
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
        let body: serde_json::Value = serde_json::from_slice(&request.body).unwrap();
        let status = self.with(endpoint.id.as_str(), |receiver| {
            let status = match receiver.behaviour {
                Behaviour::Answers(status) => status,
                Behaviour::Refuses(contact) if body["contact"]["id"] == contact => 422,
                Behaviour::Works | Behaviour::Refuses(_) => 200,
            };
            receiver.requests.push(Received {
                id: header("webhook-id").to_owned(),
                sequence: header("x-webhook-sequence").parse().unwrap(),
                attempt: header("x-webhook-attempt").parse().unwrap(),
                status,
                path: request.url.path().to_owned(),
                has_own_header: request.headers.contains_key("x-setting"),
                was_disabled: Some(endpoint.disabled.is_some()),
            });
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
