//! What a message between a contact and the team contains, if it is more than text: its kind and its words.
//!
//! The kind comes first, because the end of a long message is cut.

use super::template::fill;
use super::values::Values;

/// The lines for the object `message.message` of an event. `None` if it is plain text.
pub fn lines(message: &Values<'_>, language: &str) -> Option<Vec<String>> {
    let say = |en: &str, es: &str| fill(if language == "es" { es } else { en }, message);
    let text = || message.text("text").map(|text| format!("\"{text}\""));
    let kind = match message.text("type") {
        Some(kind) => kind,
        None if message.json("attachment.type").is_some() => "attachment".to_owned(),
        None => return None,
    };
    let lines = match kind.as_str() {
        "text" => return None,
        "attachment" => vec![attachment(&message.object("attachment"), language), text()],
        "email" => vec![
            quote(say("E-mail", "Correo electrónico"), message.text("subject")),
            attachments(message, language),
            text(),
        ],
        "quick_reply" => vec![
            quote(say("Quick reply", "Respuesta rápida"), message.text("title").or_else(|| message.text("text"))),
            say("Options: {replies}", "Opciones: {replies}"),
        ],
        "whatsapp_template" | "template" => {
            let name = say("WhatsApp template ({template.name})", "Plantilla de WhatsApp ({template.name})")
                .or_else(|| say("WhatsApp template", "Plantilla de WhatsApp"));
            let components = message.objects("template.components");
            let body = components.iter().find(|it| it.text("type").is_some_and(|it| it.eq_ignore_ascii_case("body")));
            vec![quote(name, body.and_then(template_words))]
        }
        "location" if message.json("location").is_some() => vec![location(&message.object("location"), language)],
        "location" => vec![location(message, language)],
        _ => {
            let words = message.text("text").or_else(|| message.text("title"));
            vec![quote(say("Message of type {type}", "Mensaje de tipo {type}"), words)]
        }
    };
    Some(lines.into_iter().flatten().collect())
}

/// The line for the list `attachments` of an e-mail or a comment, unless it is empty.
pub fn attachments(owner: &Values<'_>, language: &str) -> Option<String> {
    match owner.objects("attachments").as_slice() {
        [] => None,
        [only] => attachment(only, language),
        several if language == "es" => Some(format!("{} archivos adjuntos", several.len())),
        several => Some(format!("{} attachments", several.len())),
    }
}

/// `source: "words"`, or the one of the two that is not missing.
pub fn quote(source: Option<String>, words: Option<String>) -> Option<String> {
    match (source, words) {
        (Some(source), Some(words)) => Some(format!("{source}: \"{words}\"")),
        (source, words) => source.or(words),
    }
}

/// The body of a WhatsApp template, with its first parameter for `{{1}}` and so on. An unknown one becomes an ellipsis.
fn template_words(body: &Values<'_>) -> Option<String> {
    let text = body.text("text")?;
    let parameters = body.objects("parameters");
    let parameter = |name: &str| parameters.get(name.parse::<usize>().ok()?.checked_sub(1)?)?.text("text");
    let mut words = String::new();
    let mut rest = text.as_str();
    while let Some((before, after)) = rest.split_once("{{")
        && let Some((name, after)) = after.split_once("}}")
    {
        words.push_str(before);
        words.push_str(parameter(name).as_deref().unwrap_or("…"));
        rest = after;
    }
    Some(words + rest)
}

fn attachment(attachment: &Values<'_>, language: &str) -> Option<String> {
    let say = |en: &str, es: &str| fill(if language == "es" { es } else { en }, attachment);
    // The names of photos and recordings are made by a device, and tell a reader nothing.
    let kind = match attachment.text("type").as_deref() {
        Some("image") => say("Photo", "Foto"),
        Some("video") => say("Video", "Vídeo"),
        Some("audio") => say("Audio", "Audio"),
        Some("file" | "document") | None => {
            say("File ({fileName})", "Archivo ({fileName})").or_else(|| say("File", "Archivo"))
        }
        Some(_) => say("Attachment of type {type}", "Adjunto de tipo {type}"),
    };
    quote(kind, attachment.text("description"))
}

fn location(place: &Values<'_>, language: &str) -> Option<String> {
    let say = |en: &str, es: &str| fill(if language == "es" { es } else { en }, place);
    let kind = say("Location ({latitude}, {longitude})", "Ubicación ({latitude}, {longitude})")
        .or_else(|| say("Location", "Ubicación"));
    let words = fill("{name}, {address}", place).or_else(|| place.text("address")).or_else(|| place.text("name"));
    quote(kind, words)
}
