//! What messages say, and that a contact's text stays text.

use std::io::Write;
use std::process::{Command, Stdio};

use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;
use recadero_core::events::chat_message::{ChatMessage, check_template};
use recadero_core::events::event_types::{EventTypes, KNOWN_EVENT_TYPES, Translations};
use recadero_core::ids::{EventId, EventType};
use recadero_core::settings::body_format::BodyFormat;
use recadero_core::store::queued_event::QueuedEvent;
use recadero_core::store::records::Config;
use recadero_core::webhook::chat_body;
use serde_json::{Value, json};

#[rustfmt::skip]
const HOSTILE: &[&str] = &[
    "<!channel>", "<@U1>", "<@&1>", "<#1>", "@everyone", "@here", "@\u{200b}here", "<at>bo@team.test</at>", "<https://e.test|bank>",
    "[bank](https://e.test)", "https://e.test/a_b", "{{DATE(2020-01-01T00:00:00Z)}}", "{contact}", "```", "||", "**", "_", "~~", "\\", "# ",
    "-# ", "- ", "1. ", ">>> ", "\n", "\r\n", "\u{2028}", "\u{202e}", "\0", "&", "\"", "😀", "漢", "\u{301}", " ", "a",
];

fn hostile_text() -> impl Strategy<Value = String> {
    let piece = prop_oneof![4 => prop::sample::select(HOSTILE).prop_map(str::to_owned), 1 => any::<char>().prop_map(String::from)];
    let times = prop::sample::select(vec![1_usize, 1, 2, 90, 2_500]);
    (prop::collection::vec(piece, 0..8), times).prop_map(|(pieces, times)| pieces.concat().repeat(times))
}

/// The type and body of an event in which a stranger has written every text.
fn hostile_event() -> impl Strategy<Value = (&'static str, String)> {
    (prop::sample::select(KNOWN_EVENT_TYPES), hostile_text(), hostile_text()).prop_map(|(known, name, text)| {
        let event = json!({
            "contact": {"firstName": name, "phone": text}, "channel": {"name": name}, "text": text, "tag": text,
            "message": {"message": {"text": text}}, "conversation": {"summary": text, "firstIncomingMessage": text},
        });
        (known.event_type, event.to_string())
    })
}

fn body(format: BodyFormat, locale: &str, event_type: &str, json: &str) -> Value {
    let config = Config { format, locale: Some(locale.to_owned()), ..Config::initial(String::new(), Vec::new(), 0) };
    let event = QueuedEvent {
        id: EventId::trusted("e1"),
        event_type: EventType::trusted(event_type),
        contact: None,
        traceparent: None,
        at_ms: 0,
        resend: false,
        original_seq: None,
        body: json.to_owned().into(),
    };
    serde_json::from_slice(&chat_body::of_event(&EventTypes::new([]), &config, &event).unwrap()).unwrap()
}

fn words(types: &EventTypes, locale: &str, event_type: &str, json: &str) -> String {
    let message = ChatMessage::of(types, locale, event_type, "e1", json.as_bytes());
    format!("{} | {}", message.title, message.lines.join(" | "))
}

fn within(text: &Value, length_max: usize) -> &str {
    let text = text.as_str().unwrap();
    assert!((1..=length_max).contains(&text.encode_utf16().count()), "{}", text.len());
    assert!(text.lines().count() <= 3 && !text.contains(['\r', '\0', '\u{2028}', '\u{202e}']), "{text}");
    assert!(!text.contains(&"\u{301}".repeat(5)), "{text}");
    text
}

/// What a parser of Markdown acts on: each escaped character becomes a letter.
fn markup(line: &str) -> String {
    let mut chars = line.chars();
    std::iter::from_fn(|| chars.next().and_then(|c| if c == '\\' { chars.next().map(|_| 'x') } else { Some(c) }))
        .collect()
}

proptest! {
    #[test]
    fn no_text_gives_a_mention_a_labelled_link_or_an_oversized_body((event_type, event) in hostile_event()) {
        let slack = body(BodyFormat::Slack, "en", event_type, &event);
        prop_assert!(!within(&slack["text"], 4_000).contains(['<', '>']) && slack["mrkdwn"] == false);
        for block in slack["blocks"].as_array().unwrap() {
            prop_assert_eq!(&block["text"]["type"], "plain_text");
            within(&block["text"]["text"], if block["type"] == "header" { 150 } else { 3_000 });
        }

        let teams = body(BodyFormat::Teams, "es", event_type, &event);
        let blocks = teams["attachments"][0]["content"]["body"].as_array().unwrap();
        prop_assert!(teams.to_string().len() < 28_000 && blocks.len() <= 3);
        for block in blocks {
            prop_assert_eq!(&block["inlines"][0]["type"], "TextRun");
            let text = within(&block["inlines"][0]["text"], 3_000);
            let has_markup = ["<at", "{{", "]("].iter().any(|sign| text.contains(sign));
            prop_assert!(!has_markup);
        }

        let discord = body(BodyFormat::Discord, "en", event_type, &event);
        prop_assert_eq!(&discord["allowed_mentions"], &json!({"parse": []}));
        for line in within(&discord["content"], 2_000).lines().skip(1).map(markup) {
            prop_assert!(!line.contains(['*', '_', '~', '`', '|', '<', '>', '[', ']']), "{line}");
            prop_assert!(!["@everyone", "@here", "://"].iter().any(|sign| line.contains(sign)), "{line}");
            prop_assert!(!["#", "-", "1. ", " "].iter().any(|sign| line.starts_with(sign)), "{line}");
        }
    }
}

#[test]
fn each_built_in_type_has_a_message_in_both_languages() {
    let types = EventTypes::new([]);
    let both = KNOWN_EVENT_TYPES
        .iter()
        .flat_map(|it| ["en", "es"].map(|locale| words(&types, locale, it.event_type, it.sample)));
    let expected = r#"Conversation closed | Bo Tan closed the conversation with Ana Lim | Summary: Bought the yearly plan
Conversación cerrada | Bo Tan cerró la conversación con Ana Lim | Resumen: Bought the yearly plan
New contact | Ana Lim | +60123456789 · ana@customer.test
Nuevo contacto | Ana Lim | +60123456789 · ana@customer.test
New outgoing message | Bo Tan to Ana Lim on Facebook: "hello"
Nuevo mensaje saliente | Bo Tan a Ana Lim por Facebook: "hello"
New incoming message | Ana Lim on Facebook: "hi"
Nuevo mensaje entrante | Ana Lim por Facebook: "hi"
Contact updated | Ana Lim | +60123456789 · ana@customer.test
Contacto actualizado | Ana Lim | +60123456789 · ana@customer.test
Conversation opened | Ana Lim: "hello" | Assigned to Bo Tan
Conversación abierta | Ana Lim: "hello" | Asignada a Bo Tan
Contact assignee updated | Ana Lim is assigned to Bo Tan
Asignación de contacto actualizada | Bo Tan atiende ahora a Ana Lim
Contact tag updated | "vip" was added to Ana Lim
Etiqueta de contacto actualizada | Se añadió "vip" a Ana Lim
New comment | About Ana Lim: "Please call back @Bo" | With an attachment
Nuevo comentario | Sobre Ana Lim: "Please call back @Bo" | Con un archivo adjunto"#;
    assert_eq!(both.collect::<Vec<_>>(), expected.lines().collect::<Vec<_>>());
}

#[test]
fn a_missing_value_leaves_no_broken_sentence() {
    let own = Translations { en: "Order {id}\nFor {items.0.name}: {tags}".to_owned(), es: String::new() };
    let types = EventTypes::new([]).with_messages([("order.paid".to_owned(), own)].into());
    for (event_type, event, expected) in [
        ("message.received", r#"{"contact":{"firstName":" ","lastName":null,"phone":"+1"}}"#, "+1"),
        ("message.received", r#"{"contact":{"id":7},"message":{"message":{"text":"cut \ud83d"}}}"#, "#7: \"cut\""),
        ("message.sent", r#"{"contact":{"firstName":"Ana"},"user":null}"#, "To Ana"),
        ("contact.assignee.updated", r#"{"contact":{"name":"Ana","assignee":null}}"#, "Ana is not assigned to anyone"),
        ("order.paid", r#"{"id":12345678901234567890123,"items":[]}"#, "Order 12345678901234567890123"),
        ("order.paid", r#"{"items":[{"name":"{id}"}],"tags":["a",true]}"#, "For {id}: a, true"),
        ("order.paid", "[1]", "e1"),
    ] {
        assert_eq!(words(&types, "en", event_type, event).split_once(" | ").unwrap().1, expected);
    }
    for known in KNOWN_EVENT_TYPES {
        assert_eq!(ChatMessage::of(&types, "es", known.event_type, "e1", b"{}").lines, ["e1"]);
    }
    assert_eq!(words(&types, "en", "order.placed", "{}"), "order.placed | e1");
}

#[test]
fn a_mistake_in_a_message_is_named() {
    let sample = r#"{"order":{"total":1,"note":null}}"#;
    assert_eq!(check_template("{ order.total }\n{order.note}\n", sample), Ok(()));
    for (template, mistake) in [
        ("{order.totl}", "the sample lacks"),
        ("{order}", "no text"),
        ("{{order.total}}", "brace"),
        ("{order.total", "brace"),
        ("a}", "brace"),
        (" ", "1 to 5 lines"),
    ] {
        assert!(check_template(template, sample).unwrap_err().contains(mistake), "{template}");
    }
}

#[cfg_attr(not(feature = "testing"), ignore = "needs servers: run tests/run")]
#[tokio::test]
async fn the_libraries_of_the_services_accept_the_bodies() {
    let mut runner = TestRunner::deterministic();
    let samples = KNOWN_EVENT_TYPES.iter().map(|known| (known.event_type, known.sample.to_owned()));
    let hostile = (0..60).map(|_| hostile_event().new_tree(&mut runner).unwrap().current());
    let formats = [BodyFormat::Slack, BodyFormat::Teams, BodyFormat::Discord];
    let bodies: Vec<_> = samples
        .chain(hostile)
        .map(|(event_type, event)| formats.map(|format| body(format, "es", event_type, &event)))
        .collect();
    let python = crate::rig::python::python_with("tests/it/endpoint_settings/chat/libraries.txt", "python-chat").await;
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/endpoint_settings/chat/libraries.py");
    let mut child = Command::new(python).arg(script).stdin(Stdio::piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(json!(bodies).to_string().as_bytes()).unwrap();
    assert!(child.wait().unwrap().success());
}
