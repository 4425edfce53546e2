use std::collections::BTreeMap;

use recadero_core::events::message::{Properties, WORKSPACE_HEADER};
use recadero_core::observe::trace::NoTraces;

use super::calls::{APPEND_BYTES_MAX, fitting_count};
use super::*;

/// Decodes an event whose body has slightly more bytes than this.
fn item(bytes: usize) -> Item {
    let types = EventTypes::new([]);
    let decoder = Decoder {
        now_ms: 0,
        sources: Sources::none(),
        types: &types,
        event_bytes_max: usize::MAX,
        partitions: 1,
        traces: &NoTraces,
    };
    let properties = Properties {
        headers: BTreeMap::from([(WORKSPACE_HEADER.to_owned(), "acme".into())]),
        message_id: Some("m".to_owned()),
        ..Properties::default()
    };
    let message = Message {
        tag: Tag(1),
        routing_key: "message.sent".to_owned(),
        properties,
        body: format!(r#"{{"text":"{}"}}"#, "a".repeat(bytes)).into(),
        redelivered: false,
    };
    decoder.decode(message, &mut Vec::new()).expect("the event is valid")
}

#[test]
fn a_call_contains_at_most_a_mebibyte_of_bodies_unless_one_event_is_larger() {
    const MAX: usize = APPEND_BYTES_MAX as usize;
    for (sizes, expected) in [([MAX / 2, MAX / 2, 1], 1), ([MAX / 4, MAX / 2, MAX / 2], 2), ([MAX, 1, 1], 1)] {
        let items = sizes.map(item);
        assert_eq!(fitting_count(&items.each_ref().map(|item| &item.prepared)), expected, "{sizes:?}");
    }
}
