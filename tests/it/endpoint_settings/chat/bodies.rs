//! What messages say, and that a contact's text stays text.

use std::io::Write;
use std::process::{Command, Stdio};
use std::time::Duration;

use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::TestRunner;
use recadero_core::events::chat_message::{ChatEvent, ChatMessage, LinkTemplate, Occasion, check_template};
use recadero_core::events::event_types::{EventTypes, KNOWN_EVENT_TYPES, Translations};
use recadero_core::ids::{EventId, EventType, WorkspaceId};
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
    "@channel", "@all", "a.@bo", "_@bo", "&#64;all", "ana@customer.test", "..", "/", "?", "%2e",
];

const LINK: &str = "https://app.example/{workspace}/inbox/{contact.id}?a=1&b=2";

#[rustfmt::skip]
const KINDS: &[&str] = &["text", "attachment", "email", "quick_reply", "whatsapp_template", "location", "[new](@all)"];

/// The catalogue of an operator who has set [`LINK`].
fn with_link() -> EventTypes {
    EventTypes::new([]).with_default_link(LinkTemplate::parse(LINK).ok())
}

fn hostile_text() -> impl Strategy<Value = String> {
    let piece = prop_oneof![4 => prop::sample::select(HOSTILE).prop_map(str::to_owned), 1 => any::<char>().prop_map(String::from)];
    let times = prop::sample::select(vec![1_usize, 1, 2, 90, 2_500]);
    (prop::collection::vec(piece, 0..8), times).prop_map(|(pieces, times)| pieces.concat().repeat(times))
}

/// The type and body of an event in which a stranger has written every text.
fn hostile_event() -> impl Strategy<Value = (&'static str, String)> {
    let event_type = prop_oneof![
        Just("message.received"),
        prop::sample::select(KNOWN_EVENT_TYPES).prop_map(|known| known.event_type),
    ];
    let texts = [hostile_text(), hostile_text(), hostile_text()];
    (event_type, prop::sample::select(KINDS), texts, any::<bool>()).prop_map(|(event_type, kind, texts, is_file)| {
        let [id, name, text] = texts;
        let attachment = json!({"type": if is_file { "file" } else { &name }, "fileName": name, "description": text});
        let message = json!({
            "type": kind, "text": text, "subject": name, "title": text, "replies": [name, text],
            "attachment": attachment, "attachments": [attachment], "latitude": name, "longitude": name, "address": text,
            "template": {"name": name, "components": [{"type": "body", "text": text}]},
        });
        let event = json!({
            "contact": {"id": id, "firstName": name, "phone": text}, "channel": {"name": name}, "text": text, "tag": text,
            "message": {"message": message}, "conversation": {"summary": text, "firstIncomingMessage": text},
            "attachments": [attachment],
        });
        (event_type, event.to_string())
    })
}

/// The body for an event that was resent two days ago, which has the longest title.
fn body(format: BodyFormat, locale: &str, event_type: &str, json: &str) -> Value {
    let config = Config { format, locale: Some(locale.to_owned()), ..Config::initial(String::new(), Vec::new(), 0) };
    let event = QueuedEvent {
        id: EventId::trusted("e1"),
        event_type: EventType::trusted(event_type),
        contact: None,
        traceparent: None,
        at_ms: 0,
        waited_ms: 0,
        resend: true,
        original_seq: None,
        first_at_ms: None,
        former_drop: None,
        body: json.to_owned().into(),
    };
    let occasion = chat_body::occasion_of(&event, Duration::from_secs(2 * 86_400));
    let body = chat_body::of_event(&with_link(), &WorkspaceId::trusted("acme"), &config, &event, occasion);
    serde_json::from_slice(&body.unwrap()).unwrap()
}

fn message(types: &EventTypes, locale: &str, event_type: &str, json: &str, occasion: Occasion) -> ChatMessage {
    let event = ChatEvent { workspace: "acme", event_type, id: "e1", body: json.as_bytes(), occasion };
    ChatMessage::of(types, locale, event)
}

fn words(types: &EventTypes, locale: &str, event_type: &str, json: &str) -> String {
    let message = message(types, locale, event_type, json, Occasion::NEWS);
    format!("{} | {}", message.title, message.lines.join(" | "))
}

/// The link that an event must get from [`LINK`], as a parser of URLs confirms it.
fn link_of(event_type: &str, json: &str) -> Option<String> {
    let event: Value = serde_json::from_str(json).unwrap();
    let id = event["contact"]["id"].as_str().unwrap();
    let Some(link) = message(&with_link(), "en", event_type, json, Occasion::NEWS).link else {
        assert!(["", ".", ".."].contains(&id) || id.len() > 300, "{id}");
        return None;
    };
    let url = url::Url::parse(&link.url).unwrap();
    assert_eq!(url.as_str(), link.url);
    assert_eq!((url.host_str(), url.query(), url.fragment()), (Some("app.example"), Some("a=1&b=2"), None));
    let encoded = url.path().strip_prefix("/acme/inbox/").unwrap();
    assert!(encoded.chars().all(|c| c.is_ascii_alphanumeric() || "%-._~".contains(c)), "{encoded}");
    assert_eq!(url::form_urlencoded::parse(encoded.as_bytes()).next().unwrap().0, id);
    Some(link.url)
}

/// The text before the link, which must be whole and the last line.
fn before_link<'a>(text: &'a str, link: Option<&str>) -> &'a str {
    link.map_or(text, |link| text.strip_suffix(link).unwrap().strip_suffix('\n').unwrap())
}

/// Whether Mattermost finds a mention: a word that begins with `@`, even after punctuation within a longer word.
fn has_mention(text: &str) -> bool {
    let mut words = text.split(|c: char| !c.is_alphanumeric() && c != '@');
    words.any(|word| word.starts_with('@') && word.len() > 1)
}

fn within(text: &Value, length_max: usize) -> &str {
    let text = text.as_str().unwrap();
    assert!((1..=length_max).contains(&text.encode_utf16().count()), "{}", text.len());
    assert!(text.lines().count() <= 6 && !text.contains(['\r', '\0', '\u{2028}', '\u{202e}']), "{text}");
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
        let link = link_of(event_type, &event);

        let slack = body(BodyFormat::Slack, "en", event_type, &event);
        let text = before_link(within(&slack["text"], 4_000), link.as_deref());
        prop_assert!(text.starts_with("Earlier event") && slack["mrkdwn"] == false);
        prop_assert!(!text.contains(['<', '>']) && !text.contains("](") && !text.contains("&#"), "{text}");
        prop_assert!(!has_mention(text), "{text}");
        let (blocks, links) = slack["blocks"].as_array().unwrap().split_at(2);
        let links: Vec<_> = links.iter().map(|block| block["text"]["text"].as_str().unwrap()).collect();
        let expected = link.as_ref().map(|link| format!("<{}|Open in app.example>", link.replace('&', "&amp;")));
        prop_assert_eq!(links, Vec::from_iter(expected));
        for block in blocks {
            prop_assert_eq!(&block["text"]["type"], "plain_text");
            within(&block["text"]["text"], if block["type"] == "header" { 150 } else { 3_000 });
        }

        let teams = body(BodyFormat::Teams, "es", event_type, &event);
        let blocks = teams["attachments"][0]["content"]["body"].as_array().unwrap();
        prop_assert!(teams.to_string().len() < 28_000 && blocks.len() <= 5);
        let actions = teams["attachments"][0]["content"]["actions"].as_array().unwrap();
        let urls: Vec<_> = actions.iter().map(|action| action["url"].as_str().unwrap()).collect();
        prop_assert_eq!(urls, Vec::from_iter(link.as_deref()));
        for block in blocks {
            prop_assert_eq!(&block["inlines"][0]["type"], "TextRun");
            let text = within(&block["inlines"][0]["text"], 3_000);
            let has_markup = ["<at", "{{", "]("].iter().any(|sign| text.contains(sign));
            prop_assert!(!has_markup);
        }

        let discord = body(BodyFormat::Discord, "en", event_type, &event);
        prop_assert_eq!(&discord["allowed_mentions"], &json!({"parse": []}));
        for line in before_link(within(&discord["content"], 2_000), link.as_deref()).lines().skip(1).map(markup) {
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
    let expected = r#"Conversation closed | Bo Peña closed the conversation with Ana Lim | Summary: Bought the yearly plan
Conversación cerrada | Bo Peña cerró la conversación con Ana Lim | Resumen: Bought the yearly plan
New contact | Ana Lim | +60123456789 · ana@customer.test
Nuevo contacto | Ana Lim | +60123456789 · ana@customer.test
New outgoing message | Bo Peña to Ana Lim on Facebook: "hello"
Nuevo mensaje saliente | Bo Peña a Ana Lim por Facebook: "hello"
New incoming message | Ana Lim on Facebook: "hi"
Nuevo mensaje entrante | Ana Lim por Facebook: "hi"
Contact updated | Ana Lim | +60123456789 · ana@customer.test
Contacto actualizado | Ana Lim | +60123456789 · ana@customer.test
Conversation opened | Ana Lim: "hello" | Assigned to Bo Peña
Conversación abierta | Ana Lim: "hello" | Asignada a Bo Peña
Contact assignee updated | Ana Lim is assigned to Bo Peña
Asignación de contacto actualizada | Bo Peña atiende ahora a Ana Lim
Contact tag updated | "vip" was added to Ana Lim
Etiqueta de contacto actualizada | Se añadió "vip" a Ana Lim
New comment | About Ana Lim: "Please call back @Bo" | Video
Nuevo comentario | Sobre Ana Lim: "Please call back @Bo" | Vídeo"#;
    assert_eq!(both.collect::<Vec<_>>(), expected.lines().collect::<Vec<_>>());
}

#[test]
fn each_kind_of_message_says_what_it_is() {
    let attachment = |attachment: Value| json!({"type": "attachment", "attachment": attachment});
    let components = json!([{"type": "header", "text": "Shop"}, {"type": "body", "text": "It is on its way"}]);
    for (content, en, es) in [
        (
            attachment(json!({"type": "image", "fileName": "3f9a.jpg", "description": "It arrived broken"})),
            r#"Photo: "It arrived broken""#,
            r#"Foto: "It arrived broken""#,
        ),
        (attachment(json!({"type": "video", "description": ""})), "Video", "Vídeo"),
        (attachment(json!({"type": "audio"})), "Audio", "Audio"),
        (attachment(json!({"type": "file", "fileName": "bill.pdf"})), "File (bill.pdf)", "Archivo (bill.pdf)"),
        (attachment(json!({"type": "sticker"})), "Attachment of type sticker", "Adjunto de tipo sticker"),
        (
            json!({"type": "email", "subject": "Refund", "text": "Hello,\nplease", "attachments": [{}, {}]}),
            r#"E-mail: "Refund" | 2 attachments | "Hello, please""#,
            r#"Correo electrónico: "Refund" | 2 archivos adjuntos | "Hello, please""#,
        ),
        (
            json!({"type": "quick_reply", "title": "Which size?", "replies": ["S", "M"]}),
            r#"Quick reply: "Which size?" | Options: S, M"#,
            r#"Respuesta rápida: "Which size?" | Opciones: S, M"#,
        ),
        (
            json!({"type": "whatsapp_template", "template": {"name": "shipped", "components": components}}),
            r#"WhatsApp template (shipped): "It is on its way""#,
            r#"Plantilla de WhatsApp (shipped): "It is on its way""#,
        ),
        (
            json!({"type": "template", "template": {"name": "ready", "components": [
                {"type": "BODY", "text": "Order {{2}} is ready, {{1}}", "parameters": [{"text": "{{2}}"}, {"text": "7"}]},
            ]}}),
            r#"WhatsApp template (ready): "Order 7 is ready, {{2}}""#,
            r#"Plantilla de WhatsApp (ready): "Order 7 is ready, {{2}}""#,
        ),
        (
            json!({"type": "template", "template": {"name": "ready", "components": [{"type": "body", "text": "Hi {{1}}"}]}}),
            r#"WhatsApp template (ready): "Hi …""#,
            r#"Plantilla de WhatsApp (ready): "Hi …""#,
        ),
        (
            json!({"type": "location", "latitude": 3.15, "longitude": 101.7, "address": "1 Jalan Ampang"}),
            r#"Location (3.15, 101.7): "1 Jalan Ampang""#,
            r#"Ubicación (3.15, 101.7): "1 Jalan Ampang""#,
        ),
        (json!({"type": "location"}), "Location", "Ubicación"),
        (
            json!({"type": "story_reply", "text": "Nice"}),
            r#"Message of type story_reply: "Nice""#,
            r#"Mensaje de tipo story_reply: "Nice""#,
        ),
    ] {
        let event = json!({"contact": {"firstName": "Ana"}, "message": {"message": content}}).to_string();
        let words = |locale| words(&EventTypes::new([]), locale, "message.received", &event);
        assert_eq!(words("en"), format!("New incoming message | Ana | {en}"));
        assert_eq!(words("es"), format!("Nuevo mensaje entrante | Ana | {es}"));
    }
}

#[test]
fn only_news_reads_as_news() {
    let event = |seconds| Occasion::Event { waited: Duration::from_secs(seconds) };
    let resend = |seconds| Occasion::Resend { waited: Duration::from_secs(seconds) };
    for (occasion, en, es) in [
        (event(300), "", ""),
        (event(301), "Delayed by 5 minutes · ", "Con 5 minutos de retraso · "),
        (event(7_199), "Delayed by 119 minutes · ", "Con 119 minutos de retraso · "),
        (event(7_200), "Delayed by 2 hours · ", "Con 2 horas de retraso · "),
        (event(172_800), "Delayed by 2 days · ", "Con 2 días de retraso · "),
        (resend(0), "Earlier event, resent · ", "Evento anterior, reenviado · "),
        (resend(600), "Earlier event, resent 10 minutes ago · ", "Evento anterior, reenviado hace 10 minutos · "),
        (Occasion::Test, "Test with invented data · ", "Prueba con datos inventados · "),
    ] {
        let message = |locale| message(&with_link(), locale, "contact.created", r#"{"contact":{"id":1}}"#, occasion);
        assert_eq!(message("en").title, format!("{en}New contact"));
        assert_eq!(message("es").title, format!("{es}Nuevo contacto"));
        assert_eq!(message("en").link.is_none(), occasion == Occasion::Test);
    }
}

#[test]
fn an_e_mail_address_can_be_copied() {
    let event = r#"{"contact":{"firstName":"@Ana","email":"ana.lim@customer.test"}}"#;
    let text = body(BodyFormat::Slack, "en", "contact.created", event)["text"].as_str().unwrap().to_owned();
    assert!(text.ends_with("@\u{200b}Ana\nana.lim@customer.test"), "{text}");
}

#[test]
fn a_link_is_whole_or_left_out() {
    let own = LinkTemplate::parse("https://shop.example/{id}").unwrap();
    let types = with_link().with_links([("order.paid".to_owned(), own)].into());
    let long = json!({"id": "a".repeat(1_000)}).to_string();
    for (event_type, event, expected) in [
        ("a.b", r#"{"workspace":"other","contact":{"id":7}}"#, Some("https://app.example/acme/inbox/7?a=1&b=2")),
        ("order.paid", r#"{"id":12345678901234567890123}"#, Some("https://shop.example/12345678901234567890123")),
        ("order.paid", r#"{"id":"/e.test/ é"}"#, Some("https://shop.example/%2Fe.test%2F%20%C3%A9")),
        ("order.paid", r#"{"contact":{"id":7}}"#, None),
        ("order.paid", r#"{"id":null}"#, None),
        ("order.paid", r#"{"id":{"name":"Ana"}}"#, None),
        ("order.paid", r#"{"id":".."}"#, None),
        ("order.paid", &long, None),
    ] {
        let link = message(&types, "en", event_type, event, Occasion::NEWS).link;
        assert_eq!(link.map(|link| link.url).as_deref(), expected, "{event}");
    }
}

#[test]
fn a_mistake_in_a_link_is_named() {
    for (template, mistake) in [
        ("javascript:alert({id})", "must begin with https://"),
        ("{id}", "must begin with https://"),
        ("https:///{id}", "must begin with https://"),
        ("https://app.example{id}", "placeholder in its host"),
        ("https://app.example:{id}/", "placeholder in its host"),
        ("https://{workspace}.app.example/", "placeholder in its host"),
        ("https://u:p@app.example/", "credentials"),
        ("https://app.example/a b", "the character ' '"),
        ("https://app.example/{id", "brace"),
        ("https://app.example/{}", "empty placeholder"),
        ("https://app.example/{di}", "no sample has"),
        ("https://app.example/{order}", "no text"),
    ] {
        let checked = LinkTemplate::parse(template).and_then(|link| link.check(&["{}", r#"{"id":1,"order":{}}"#]));
        assert!(checked.as_ref().unwrap_err().contains(mistake), "{template}: {checked:?}");
    }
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
        assert_eq!(message(&types, "es", known.event_type, "{}", Occasion::NEWS).lines, ["e1"]);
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
