//! Replays that take several rounds or both sources. The seeds have too few events and too little time for these.

use std::time::Duration;

use serde_json::json;
use tokio::time::sleep;

use crate::checks::{FrontEnds, between};
use crate::owner::hidden_fields;
use crate::shop::{Shop, ids};

#[tokio::test(start_paused = true)]
async fn a_long_replay_sends_each_event_once_however_many_copies_are_kept() {
    let shop = Shop::start(&[("log-payloads", "1000")]).await;
    shop.publish(0..210).await;
    assert_eq!(shop.arrivals().await, ids(0..210));
    for _ in 0..2 {
        assert_eq!(shop.site.change("POST", &shop.route("/replay"), json!({})).await.unwrap()["matched"], 210);
        assert_eq!(shop.arrivals().await, ids(0..210));
    }
}

#[tokio::test(start_paused = true)]
async fn one_confirmation_sends_the_events_from_before_the_archive_and_then_the_archived_ones() {
    let shop =
        Shop::start(&[("archive-url", "file:///archive"), ("archive-retention", "5m"), ("log-payloads", "1")]).await;
    shop.site.change("POST", &shop.route("/disable"), json!({})).await.unwrap();
    shop.publish(0..2).await;
    sleep(Duration::from_secs(400)).await;
    shop.site.change("POST", &shop.route("/enable"), json!({"backlog": "discard"})).await.unwrap();
    shop.publish(2..6).await;
    assert_eq!(shop.arrivals().await, ids(2..6));

    let path = shop.page("/replay");
    let list = shop.site.found(&path.replace("/replay", "/attempts")).await.unwrap();
    let button = hidden_fields(between(&list, "<form class=\"send-again", "</form>").next().unwrap());
    let page = shop.site.ask(&path, button.replace("exclude_discarded=1", "exclude_discarded=")).await;
    assert!(page.contains("Resend 6 events?"), "{page}");
    let form = hidden_fields(between(&page, "question\"", "</form>").next().unwrap());
    assert_eq!(shop.site.request("POST", &path, form).await.status(), 303);
    assert_eq!(shop.arrivals().await, ids(0..6));
    let replay = shop.site.json(&shop.route("/replay")).await;
    assert_eq!(json!([replay["state"], replay["matched"], replay["resent"]]), json!(["done", 6, 6]));
}
