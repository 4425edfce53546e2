//! Replays from the store that take several rounds. The seeds have too few events for these.

use std::time::Duration;

use serde_json::json;
use tokio::time::sleep;

use crate::owner::WORKSPACE;
use crate::site::Site;

#[tokio::test(start_paused = true)]
async fn a_long_replay_sends_each_event_once_however_many_copies_are_kept() {
    let site = Site::start(&[("log-payloads", "1000")]).await;
    site.change("PUT", WORKSPACE, json!({"plan": "advanced"})).await.unwrap();
    let new = json!({"url": "https://billing.acme.example/in", "events": ["*"]});
    let created = site.change("POST", &format!("{WORKSPACE}/endpoints"), new).await.unwrap();
    let endpoint = created["id"].as_str().unwrap();
    let ids = Vec::from_iter((0..210).map(|number| format!("e{number}")));
    for id in &ids {
        let event = json!({"event_type": "message.sent", "event_id": id});
        site.change("POST", &format!("{WORKSPACE}/events"), event).await.unwrap();
    }
    for _ in 0..3 {
        sleep(Duration::from_secs(20)).await;
        let requests = site.receivers.with(endpoint, |receiver| std::mem::take(&mut receiver.requests));
        assert_eq!(Vec::from_iter(requests.into_iter().map(|request| request.id)), ids);
        let replay = site.change("POST", &format!("{WORKSPACE}/endpoints/{endpoint}/replay"), json!({})).await.unwrap();
        assert_eq!(replay["matched"], ids.len());
    }
}
