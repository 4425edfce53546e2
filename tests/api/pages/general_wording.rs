//! The console with `RECADERO_PRESET=general`.

use std::collections::BTreeSet;
use std::sync::Arc;

use recadero::config::ServeOptions;
use recadero_core::attempts::attempt::{FailureReason, Outcome};
use recadero_core::attempts::retry::AfterFailure;

use crate::console::Browser;
use crate::service::{Service, StoreKind, TOKEN};

/// Words that only a messaging platform with plans uses, in both languages.
const WORDS: [&str; 6] = ["plan", "contact", "conversa", "integra", "message.", "comment."];

/// What a page says: its text, and the attributes that people see or hear.
fn said(html: &str) -> String {
    let parts = html.split('<').filter_map(|part| part.split_once('>')).map(|(tag, text)| {
        let shown = ["title=\"", "placeholder=\"", "aria-label=\"", "data-name=\""].map(|name| tag.split(name).nth(1));
        let shown: Vec<_> = shown.into_iter().filter_map(|value| value?.split('"').next()).collect();
        format!("{} {text} ", shown.join(" "))
    });
    parts.collect::<String>().to_lowercase()
}

/// Follows all links from the start, and returns the words of [`WORDS`] that pages have, and the number of pages.
async fn words_on_pages(options: &[(&str, &str)]) -> (BTreeSet<String>, usize) {
    let mut options = options.to_vec();
    options.push(("admin-tokens", TOKEN));
    let settings = ServeOptions::from_pairs(options).check().unwrap();
    let mut service = Service::with_policy(StoreKind::Memory, settings.policy).await;
    service.address = service
        .replica(|api| (api.event_types, api.console) = (settings.event_types, Arc::new(settings.console)))
        .await;
    assert_eq!(service.put("/v1/workspaces/acme", r#"{"name": "Acme"}"#).await.status, 200);
    let endpoint = service.endpoint().await;
    for event in ["e1", "e2", "e3"] {
        service.append_for(&endpoint, 0, event, Some("42"), "{}").await;
    }
    service.attempt(&endpoint, Outcome::Delivered, AfterFailure::Drop).await;
    service.attempt(&endpoint, Outcome::Failed(FailureReason::Timeout), AfterFailure::Drop).await;
    assert_eq!(service.delete("/v1/workspaces/acme/contacts/7/data").await.status, 200);

    let (mut found, mut seen) = (BTreeSet::new(), BTreeSet::new());
    for language in ["en", "es"] {
        let mut browser = Browser::new(&service);
        browser.headers = format!("Accept-Language: {language}\r\n");
        let mut pages = vec![browser.get("/console/sign-in").await];
        browser.post("/console/sign-in", &[("token", TOKEN)]).await;
        let mut paths = ["/console/workspaces", "/console/help", "/console/search?q=42"].map(str::to_owned).to_vec();
        while let Some(path) = paths.pop() {
            if seen.insert((language, path.clone())) {
                let page = browser.get(&path).await;
                let links = page.text.split("href=\"").skip(1).filter_map(|rest| rest.split(['"', '?', '#']).next());
                let is_page = |link: &&str| link.starts_with("/console/") && !link.contains("/assets/");
                paths.extend(links.filter(is_page).filter(|link| !link.contains("/language")).map(str::to_owned));
                pages.push(page);
            }
        }
        for page in pages {
            // The events of this test have a built-in type.
            let text = said(&page.text).replace("message.sent", "");
            let words = text.split(|c: char| !c.is_alphabetic() && c != '.');
            found.extend(words.filter(|word| WORDS.iter().any(|start| word.starts_with(start))).map(str::to_owned));
        }
    }
    (found, seen.len())
}

#[tokio::test]
async fn no_page_speaks_of_plans_contacts_or_conversations() {
    let (words, pages) = words_on_pages(&[("preset", "general")]).await;
    assert_eq!(words, BTreeSet::new());
    assert!(pages > 30, "{pages}");
    let (words, _) = words_on_pages(&[("preset", "general"), ("console-wording", "messaging")]).await;
    assert!(["plan", "contact", "contacto", "integrations"].iter().all(|word| words.contains(*word)), "{words:?}");
}

#[tokio::test]
async fn the_addresses_of_deliveries_are_shown_if_the_operator_names_them() {
    let service = Service::start(StoreKind::Memory).await;
    for addresses in ["", "203.0.113.7, 2001:DB8::/64"] {
        let options = ServeOptions::from_pairs([("admin-tokens", TOKEN), ("egress-addresses", addresses)]);
        let mut browser = Browser::of(&service, "acme", true).await;
        browser.address = service.replica(|api| api.console = Arc::new(options.check().unwrap().console)).await;
        for path in ["/console/workspaces/acme/event-types", "/console/help"] {
            let page = browser.get(path).await;
            let shown =
                ["Where requests come from", ">203.0.113.7<", ">2001:db8::/64<"].map(|it| page.text.contains(it));
            assert_eq!((page.status, shown), (200, [!addresses.is_empty(); 3]), "{path}");
        }
        assert_eq!(browser.get("/console/workspaces/other/event-types").await.status, 403);
    }
}
