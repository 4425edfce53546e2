//! Short texts that expire, such as one-time codes.

use std::time::Duration;

use recadero_core::store::ephemeral::EphemeralKey;

use crate::store::backends::Open;
use crate::store::store_fixture::{MINUTE, StoreFixture};

promises! {
    the_first_text_of_a_name_is_kept,
    a_text_can_be_read_until_it_is_taken_or_expires,
    a_text_can_be_taken_once,
    a_text_expires,
    a_text_that_is_put_again_replaces_the_first_and_its_expiry,
}

const SHORT: Duration = Duration::from_millis(1);

fn name(text: &str) -> EphemeralKey {
    EphemeralKey::of(&["test", text])
}

async fn the_first_text_of_a_name_is_kept(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    let keep = async |id: &str, text: &str| fixture.store.put_if_absent(&name(id), text, MINUTE).await.expect("keep");
    assert_eq!(keep("a", "first\nline 2 %").await, None);
    assert_eq!(keep("a", "second").await.as_deref(), Some("first\nline 2 %"));
    assert_eq!(keep("a", "first\nline 2 %").await.as_deref(), Some("first\nline 2 %"));
    assert_eq!(keep("b", "").await, None);
    assert_eq!(keep("b", "more").await.as_deref(), Some(""));
}

async fn a_text_can_be_read_until_it_is_taken_or_expires(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    let get = async |id: &str| fixture.store.get(&name(id)).await.expect("get");
    for id in ["a", "b"] {
        fixture.store.put_if_absent(&name(id), "first\nline 2 %", MINUTE).await.expect("keep");
        assert_eq!(get(id).await.as_deref(), Some("first\nline 2 %"));
    }
    assert_eq!(get("c").await, None);
    fixture.store.get_and_delete(&name("a")).await.expect("take");
    assert_eq!(get("a").await, None);
    fixture.advance(MINUTE - SHORT);
    assert!(get("b").await.is_some(), "reading does not delete the text");
    fixture.advance(SHORT);
    assert_eq!(get("b").await, None);
}

async fn a_text_can_be_taken_once(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    let take = async |id: &str| fixture.store.get_and_delete(&name(id)).await.expect("take");
    fixture.store.put_if_absent(&name("a"), "text", MINUTE).await.expect("keep");
    assert_eq!(take("b").await, None);
    assert_eq!((take("a").await.as_deref(), take("a").await), (Some("text"), None));
    assert_eq!(fixture.store.put_if_absent(&name("a"), "again", MINUTE).await.expect("keep"), None);
}

async fn a_text_expires(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    for id in ["a", "b"] {
        fixture.store.put_if_absent(&name(id), "text", MINUTE).await.expect("keep");
    }
    fixture.advance(MINUTE - SHORT);
    assert_eq!(fixture.store.put_if_absent(&name("a"), "other", MINUTE).await.expect("keep").as_deref(), Some("text"));
    fixture.advance(SHORT);
    assert_eq!(fixture.store.get_and_delete(&name("b")).await.expect("take"), None);
    assert_eq!(fixture.store.put_if_absent(&name("a"), "other", MINUTE).await.expect("keep"), None);
    assert_eq!(fixture.store.get_and_delete(&name("a")).await.expect("take").as_deref(), Some("other"));
}

async fn a_text_that_is_put_again_replaces_the_first_and_its_expiry(open: &Open) {
    let fixture = StoreFixture::open(open).await;
    for text in ["first", "second"] {
        fixture.store.put(&name("a"), text, MINUTE).await.expect("put");
        fixture.advance(MINUTE - SHORT);
        assert_eq!(fixture.store.get(&name("a")).await.expect("get").as_deref(), Some(text));
    }
    fixture.advance(SHORT);
    assert_eq!(fixture.store.get(&name("a")).await.expect("get"), None);
}
