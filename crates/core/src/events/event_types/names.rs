//! The names and uses of the built-in event types. They are data of the catalogue of types, like those in an operator's file.

/// What people read about an event type, in English and Spanish.
pub struct EventTexts {
    pub event_type: &'static str,
    pub name: [&'static str; 2],
    /// What customers use it for.
    pub uses: [&'static str; 2],
}

/// Looks up a built-in type.
pub fn find(event_type: &str) -> &'static EventTexts {
    let texts = NAMES.iter().find(|texts| texts.event_type == event_type);
    texts.expect("a test checks that each built-in type has texts")
}

pub const NAMES: &[EventTexts] = &[
    EventTexts {
        event_type: "conversation.closed",
        name: ["Conversation Closed", "Conversación cerrada"],
        uses: [
            "log closed conversations, update contact details, count closures",
            "registrar las conversaciones cerradas, actualizar datos de contacto, contar los cierres",
        ],
    },
    EventTexts {
        event_type: "contact.created",
        name: ["New Contact", "Nuevo contacto"],
        uses: [
            "add contacts to a CRM, send a welcome message, notify your team",
            "añadir contactos a un CRM, enviar un mensaje de bienvenida, avisar al equipo",
        ],
    },
    EventTexts {
        event_type: "message.sent",
        name: ["New Outgoing Message", "Nuevo mensaje saliente"],
        uses: [
            "log messages in a CRM, send notifications, tag or score contacts",
            "registrar mensajes en un CRM, enviar avisos, etiquetar o puntuar contactos",
        ],
    },
    EventTexts {
        event_type: "message.received",
        name: ["New Incoming Message", "Nuevo mensaje entrante"],
        uses: [
            "log messages in a CRM, send notifications, tag or score contacts",
            "registrar mensajes en un CRM, enviar avisos, etiquetar o puntuar contactos",
        ],
    },
    EventTexts {
        event_type: "contact.updated",
        name: ["Contact Updated", "Contacto actualizado"],
        uses: ["keep a CRM up to date, notify your team", "mantener un CRM actualizado, avisar al equipo"],
    },
    EventTexts {
        event_type: "conversation.opened",
        name: ["Conversation Opened", "Conversación abierta"],
        uses: ["notify your team immediately", "avisar al equipo de inmediato"],
    },
    EventTexts {
        event_type: "contact.assignee.updated",
        name: ["Contact Assignee Updated", "Asignación de contacto actualizada"],
        uses: [
            "notify the assignee, schedule follow-ups, send reminders",
            "avisar a la persona asignada, programar seguimientos, enviar recordatorios",
        ],
    },
    EventTexts {
        event_type: "contact.tag.updated",
        name: ["Contact Tag Updated", "Etiqueta de contacto actualizada"],
        uses: [
            "score contacts, update mailing lists, start campaigns",
            "puntuar contactos, actualizar listas de correo, iniciar campañas",
        ],
    },
    EventTexts {
        event_type: "comment.created",
        name: ["New Comment", "Nuevo comentario"],
        uses: [
            "send notifications, sync comments with other systems",
            "enviar avisos, sincronizar comentarios con otros sistemas",
        ],
    },
];
