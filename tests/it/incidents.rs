//! Incidents that span many workspaces, handled with the runbook's commands. `RECADERO_FAULTS=full` gives them their real size.

mod bad_deploy;
mod objective;
mod shared_host;

use futures_util::{StreamExt, stream};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::rig::recadero::{ADMIN_TOKEN, Process, run_within};
use crate::rig::receiver::Receiver;
use crate::service::{Endpoint, Service};

/// Two processes with an archive.
struct Installation {
    service: Service,
    second: Process,
    _archive: TempDir,
}

impl Installation {
    async fn start(more: &[(&str, &str)]) -> Self {
        let archive = tempfile::tempdir().unwrap();
        let url = format!("file://{}", archive.path().display());
        let variables = [&[("RECADERO_ARCHIVE_URL", url.as_str())], more].concat();
        let service = Service::start(&variables).await;
        let second = service.start_another(&variables).await;
        Self { service, second, _archive: archive }
    }

    /// Creates the workspaces `w0`, `w1`, …, each with an endpoint whose path is its name, and with an owner.
    async fn connect(&self, numbers: std::ops::Range<usize>, receiver: &Receiver) -> Vec<Endpoint> {
        let connect = async |number: usize| {
            let workspace = format!("w{number}");
            let url = format!("http://127.0.0.1:{}/{workspace}", receiver.port());
            let endpoint = self.service.connect(&workspace, &url).await;
            let owner = json!({"notify": [format!("{workspace}@customer.test")]});
            self.service.call("PATCH", &format!("/v1/workspaces/{workspace}"), owner).await;
            endpoint
        };
        stream::iter(numbers).map(connect).buffered(8).collect().await
    }

    /// Publishes the same events, each a type and an id, to several workspaces.
    async fn publish(&self, endpoints: &[Endpoint], events: &[(&str, String)]) {
        let body = br#"{"contact":{"id":1}}"#.as_slice();
        for (event_type, id) in events {
            let events = endpoints.iter().map(|it| (*event_type, it.workspace.as_str(), id.as_str(), body));
            self.service.publisher.events(events).await;
        }
    }

    /// Runs a command line that must succeed, and returns what it prints.
    async fn run(&self, line: &str) -> String {
        let variables = [("RECADERO_API_URL", &*self.service.process.http()), ("RECADERO_API_TOKEN", ADMIN_TOKEN)];
        let arguments: Vec<_> = line.split(' ').collect();
        let (status, printed) = run_within(std::time::Duration::from_secs(1_800), &arguments, &variables).await;
        assert_eq!(status, 0, "{line}: {printed}");
        printed
    }

    /// The same with `--json`.
    async fn lines(&self, line: &str) -> Vec<Value> {
        let printed = self.run(&format!("{line} --json")).await;
        printed.lines().filter_map(|line| serde_json::from_str(line).ok()).collect()
    }

    /// The actions in the audit log that belongs to no workspace, oldest first.
    async fn audited(&self) -> Vec<String> {
        let log = self.service.call("GET", "/v1/audit", Value::Null).await;
        log["data"].as_array().unwrap().iter().rev().map(|entry| entry["action"].as_str().unwrap().to_owned()).collect()
    }
}

/// The ids of the requests to an endpoint, in order.
fn received(receiver: &Receiver, endpoint: &Endpoint) -> Vec<String> {
    let requests = receiver.requests_at(&format!("/{}", endpoint.workspace));
    requests.iter().map(|request| request.header("webhook-id").unwrap().to_owned()).collect()
}
