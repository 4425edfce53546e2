//! A service with one endpoint, for stories that are written out.

use std::ops::Range;
use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::sleep;

use crate::owner::WORKSPACE;
use crate::receivers::Behaviour;
use crate::site::Site;

pub struct Shop {
    pub site: Site,
    pub endpoint: String,
}

impl Shop {
    pub async fn start(options: &[(&str, &str)]) -> Self {
        let site = Site::start(options).await;
        site.change("PUT", WORKSPACE, json!({"plan": "advanced", "notify": ["owner@acme.example"]})).await.unwrap();
        let new = json!({"url": "https://billing.acme.example/in", "events": ["*"]});
        let created = site.change("POST", &format!("{WORKSPACE}/endpoints"), new).await.unwrap();
        Self { site, endpoint: created["id"].as_str().unwrap().to_owned() }
    }

    pub fn route(&self, rest: &str) -> String {
        format!("{WORKSPACE}/endpoints/{}{rest}", self.endpoint)
    }

    pub fn page(&self, rest: &str) -> String {
        self.route(rest).replacen("/v1", "/console", 1)
    }

    pub async fn post(&self, rest: &str, body: Value) -> Value {
        self.site.change("POST", &self.route(rest), body).await.unwrap()
    }

    pub fn behave(&self, behaviour: Behaviour) {
        self.site.receivers.with(&self.endpoint, |receiver| receiver.behaviour = behaviour);
    }

    pub async fn publish(&self, numbers: Range<u32>) {
        for id in ids(numbers) {
            let event = json!({"event_type": "message.sent", "event_id": id});
            self.site.change("POST", &format!("{WORKSPACE}/events"), event).await.unwrap();
        }
    }

    /// Lets some time pass, and returns the events that have arrived since the last call.
    pub async fn arrivals(&self) -> Vec<String> {
        sleep(Duration::from_secs(20)).await;
        let requests = self.site.receivers.with(&self.endpoint, |receiver| std::mem::take(&mut receiver.requests));
        requests.into_iter().map(|request| request.id).collect()
    }
}

pub fn ids(numbers: Range<u32>) -> Vec<String> {
    numbers.map(|number| format!("e{number}")).collect()
}
