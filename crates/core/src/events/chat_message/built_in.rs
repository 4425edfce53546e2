//! The messages of the built-in event types. Where a value can be missing, they have a shorter sentence without it.

use super::content;
use super::template::fill;
use super::values::Values;

/// The lines for an event. Other types have none.
pub fn lines(event_type: &str, language: &str, values: &Values<'_>) -> Vec<String> {
    let say = |en: &str, es: &str| fill(if language == "es" { es } else { en }, values);
    let contact = || values.text("contact");
    let on_channel = || say("{contact} on {channel.name}", "{contact} por {channel.name}").or_else(contact);
    let quote = |source: Option<String>, path: &str| content::quote(source, values.text(path));
    let lines = match event_type {
        "message.received" => return message(on_channel(), language, values),
        "message.sent" => {
            let sender = say("{user} to", "{user} a").or_else(|| say("To", "Para"));
            let source = sender.zip(on_channel()).map(|(sender, recipient)| format!("{sender} {recipient}"));
            return message(source, language, values);
        }
        "comment.created" => {
            [quote(say("About {contact}", "Sobre {contact}"), "text"), content::attachments(values, language)]
        }
        "conversation.opened" => [
            quote(contact(), "conversation.firstIncomingMessage"),
            say("Assigned to {contact.assignee}", "Asignada a {contact.assignee}"),
        ],
        "conversation.closed" => [
            say(
                "{conversation.closedBy} closed the conversation with {contact}",
                "{conversation.closedBy} cerró la conversación con {contact}",
            )
            .or_else(contact),
            say("Summary: {conversation.summary}", "Resumen: {conversation.summary}"),
        ],
        "contact.created" | "contact.updated" => {
            let name = contact();
            let details = ["contact.phone", "contact.email"].map(|path| values.text(path));
            let details = details.into_iter().filter(|detail| *detail != name).flatten();
            let details = details.reduce(|phone, email| format!("{phone} · {email}"));
            [name, details]
        }
        "contact.assignee.updated" => [
            say("{contact} is assigned to {contact.assignee}", "{contact.assignee} atiende ahora a {contact}")
                .or_else(|| say("{contact} is not assigned to anyone", "{contact} está sin asignar")),
            None,
        ],
        "contact.tag.updated" => {
            let change = match values.text("action").as_deref() {
                Some("add") => say("\"{tag}\" was added to {contact}", "Se añadió \"{tag}\" a {contact}"),
                Some("remove") => say("\"{tag}\" was removed from {contact}", "Se quitó \"{tag}\" de {contact}"),
                _ => None,
            };
            [change.or_else(|| quote(contact(), "tag")), None]
        }
        _ => [None, None],
    };
    lines.into_iter().flatten().collect()
}

/// The lines for a message between a contact and the team. `source` says who wrote to whom.
fn message(source: Option<String>, language: &str, values: &Values<'_>) -> Vec<String> {
    let message = values.object("message.message");
    match content::lines(&message, language) {
        Some(lines) => source.into_iter().chain(lines).collect(),
        None => Vec::from_iter(content::quote(source, message.text("text"))),
    }
}
