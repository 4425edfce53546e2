//! Applies the checks of `tests/story` to the real binary and real servers.

use std::time::{Duration, SystemTime};

use reqwest::Client;
use reqwest::redirect::Policy;

use super::Life;
use super::checks::{self, FrontEnds, Truth};
use super::customers::{ERASING, TENANTS};
use super::site::Site;
use crate::rig::recadero::ADMIN_TOKEN;

/// The pages of every so many events are read.
const SAMPLE_STEP: usize = 5;

struct Administrator<'a> {
    site: &'a Site,
    client: Client,
    cookie: String,
}

impl FrontEnds for Administrator<'_> {
    async fn read(&self, path: &str) -> (u16, String) {
        let request = self.client.get(self.site.processes[0].http() + path);
        let response = request.bearer_auth(ADMIN_TOKEN).header("cookie", &self.cookie).send().await.unwrap();
        (response.status().as_u16(), response.text().await.unwrap())
    }

    async fn output(&self, arguments: &[&str]) -> String {
        self.site.try_command(arguments).await.1
    }

    fn now(&self) -> SystemTime {
        SystemTime::now() + Duration::from_secs(self.site.ahead_s.unsigned_abs())
    }
}

impl Life {
    /// The API, the console and the commands agree with the receiver's record. Nothing is being sent.
    pub async fn check_what_is_said(&self) {
        let client = Client::builder().redirect(Policy::none()).build().unwrap();
        let sign_in = client.post(self.site.processes[0].http() + "/console/sign-in");
        let response = sign_in.body(format!("token={ADMIN_TOKEN}")).send().await.unwrap();
        let cookie = response.headers()["set-cookie"].to_str().unwrap().split(';').next().unwrap().to_owned();
        let administrator = Administrator { site: &self.site, client, cookie };
        for tenant in TENANTS {
            let truth = self.truth(tenant);
            let sample = Vec::from_iter(truth.published.iter().rev().step_by(SAMPLE_STEP).cloned());
            let findings = checks::compare(&administrator, &truth, &sample, true).await;
            assert!(findings.broken.is_empty(), "in w{tenant}:\n{findings}");
        }
    }

    pub fn truth(&self, tenant: usize) -> Truth {
        let customers = &self.customers;
        let published = Vec::from_iter(customers.events_of(tenant).map(|event| event.id.clone()));
        let erased = customers.events_of(ERASING).filter(|event| customers.erased.contains_key(&event.contact));
        let mut requests = customers.answered.lock().unwrap().clone();
        requests.retain(|request| request.path == format!("/w{tenant}"));
        Truth {
            workspace: format!("w{tenant}"),
            endpoint: customers.endpoints[tenant].rsplit('/').next().unwrap().to_owned(),
            erased: erased.map(|event| event.id.clone()).collect(),
            requests,
            holds: false,
            has_archive: self.site.has_archive,
            forgotten: published.iter().filter(|id| !customers.archived.contains(*id)).cloned().collect(),
            published,
        }
    }
}
