//! The console with a catalogue of 2,000 event types.

use recadero_core::events::event_types::{Description, EventTypes, Translations};
use recadero_core::ids::EventType;
use serde_json::json;

use crate::ENDPOINTS;
use crate::console::{Browser, link, location};
use crate::service::{Service, StoreKind};

const WEBHOOKS: &str = "/console/workspaces/acme";

/// A browser at a replica with 100 subjects of 20 types each. Each sample has 2 KB.
async fn browser(service: &Service) -> Browser {
    let description = |number: usize| {
        let event_type = EventType::trusted(format!("subject{:02}.action{:02}", number / 20, number % 20));
        Description {
            names: Translations { en: format!("Name {number}"), es: String::new() },
            sample: json!({"filler": "x".repeat(2_000)}).to_string(),
            ..Description::bare(event_type)
        }
    };
    let types = EventTypes::with_descriptions([], (0..2_000).map(description));
    let mut browser = Browser::of(service, "acme", false).await;
    browser.address = service.replica(|api| api.event_types = types).await;
    browser
}

#[tokio::test]
async fn the_form_groups_types_by_prefix_and_has_fields_only_for_conditions_that_are_set() {
    let service = Service::start(StoreKind::Memory).await;
    let mut browser = browser(&service).await;
    let new = format!("{WEBHOOKS}/endpoints/new");
    let form = browser.get(&new).await;
    assert!(
        form.text.contains("<summary>subject07 <small>(20)</small>") && form.text.contains("value=\"subject07.*\"")
    );
    assert!(!form.text.contains("name=\"condition/") && !form.text.contains("filler"));

    let pattern = "condition/subject07.action03/pattern";
    let options = browser.get(&format!("{WEBHOOKS}/endpoints/options?event_type=subject07.action03")).await.text;
    assert!(options.contains(&format!("name=\"{pattern}\"")) && options.contains("filler"), "{options}");
    assert_eq!(browser.get(&format!("{WEBHOOKS}/endpoints/options?event_type=none")).await.status, 404);

    let fields = [
        ("url", "https://r.example/"),
        ("events", "subject07.*"),
        ("events", "subject99.action19"),
        (pattern, r#"{"filler": ["x"]}"#),
    ];
    let edit = location(&browser.send(&form, &new, &fields).await).replace("/created", "/edit");
    let endpoint = &service.get(ENDPOINTS).await.body["data"][0];
    assert_eq!(endpoint["events"], json!(["subject07.*", "subject99.action19"]));
    assert_eq!(endpoint["conditions"], json!({"subject07.action03": {"filler": ["x"]}}));
    let form = browser.get(&edit).await.text;
    assert!(form.contains("value=\"subject07.*\" checked") && !form.contains("name=\"other_events\""));
    assert_eq!((form.matches("name=\"condition/").count(), form.matches("<details open><summary>").count()), (1, 2));
}

#[tokio::test]
async fn the_page_of_event_types_has_a_filter_and_pages() {
    let service = Service::start(StoreKind::Memory).await;
    let mut browser = browser(&service).await;
    let count = |page: &str| page.matches("<h2 id=\"type-").count();
    let path = format!("{WEBHOOKS}/event-types");
    assert_eq!(count(&browser.get(&path).await.text), 30);
    let first = browser.get(&format!("{path}?query=SUBJECT1+action0")).await.text;
    let second = browser.get(&link(&first, "Next").unwrap()).await.text;
    assert!(first.contains("subject12.action09") && second.contains("subject13.action00") && second.contains("filler"));
    let none = browser.get(&format!("{path}?query=nothing")).await.text;
    assert!(count(&none) == 0 && none.contains("No event types match."), "{none}");
}
