//! The names and uses of the built-in event types, one catalogue per language.
//!
//! Rejected: keeping them in `wording`. They are the defaults of the event catalogue, which is in `decide`, and `decide`
//! cannot use `wording`.

/// What people read about an event type.
pub struct EventTexts {
    pub event_type: &'static str,
    pub name: &'static str,
    /// What customers use it for.
    pub uses: &'static str,
}

/// Looks up a built-in type in [`ENGLISH`] or [`SPANISH`].
pub fn find(catalogue: &'static [EventTexts], event_type: &str) -> &'static EventTexts {
    let texts = catalogue.iter().find(|texts| texts.event_type == event_type);
    texts.expect("a test checks that each built-in type has texts")
}

pub const ENGLISH: &[EventTexts] = &[
    EventTexts {
        event_type: "conversation.closed",
        name: "Conversation Closed",
        uses: "log closed conversations, update contact details, count closures",
    },
    EventTexts {
        event_type: "contact.created",
        name: "New Contact",
        uses: "add contacts to a CRM, send a welcome message, notify your team",
    },
    EventTexts {
        event_type: "message.sent",
        name: "New Outgoing Message",
        uses: "log messages in a CRM, send notifications, tag or score contacts",
    },
    EventTexts {
        event_type: "message.received",
        name: "New Incoming Message",
        uses: "log messages in a CRM, send notifications, tag or score contacts",
    },
    EventTexts {
        event_type: "contact.updated",
        name: "Contact Updated",
        uses: "keep a CRM up to date, notify your team",
    },
    EventTexts { event_type: "conversation.opened", name: "Conversation Opened", uses: "notify your team immediately" },
    EventTexts {
        event_type: "contact.assignee.updated",
        name: "Contact Assignee Updated",
        uses: "notify the assignee, schedule follow-ups, send reminders",
    },
    EventTexts {
        event_type: "contact.tag.updated",
        name: "Contact Tag Updated",
        uses: "score contacts, update mailing lists, start campaigns",
    },
    EventTexts {
        event_type: "comment.created",
        name: "New Comment",
        uses: "send notifications, sync comments with other systems",
    },
];

pub const SPANISH: &[EventTexts] = &[
    EventTexts {
        event_type: "conversation.closed",
        name: "Conversación cerrada",
        uses: "registrar las conversaciones cerradas, actualizar datos de contacto, contar los cierres",
    },
    EventTexts {
        event_type: "contact.created",
        name: "Nuevo contacto",
        uses: "añadir contactos a un CRM, enviar un mensaje de bienvenida, avisar al equipo",
    },
    EventTexts {
        event_type: "message.sent",
        name: "Nuevo mensaje saliente",
        uses: "registrar mensajes en un CRM, enviar avisos, etiquetar o puntuar contactos",
    },
    EventTexts {
        event_type: "message.received",
        name: "Nuevo mensaje entrante",
        uses: "registrar mensajes en un CRM, enviar avisos, etiquetar o puntuar contactos",
    },
    EventTexts {
        event_type: "contact.updated",
        name: "Contacto actualizado",
        uses: "mantener un CRM actualizado, avisar al equipo",
    },
    EventTexts {
        event_type: "conversation.opened",
        name: "Conversación abierta",
        uses: "avisar al equipo de inmediato",
    },
    EventTexts {
        event_type: "contact.assignee.updated",
        name: "Asignación de contacto actualizada",
        uses: "avisar a la persona asignada, programar seguimientos, enviar recordatorios",
    },
    EventTexts {
        event_type: "contact.tag.updated",
        name: "Etiqueta de contacto actualizada",
        uses: "puntuar contactos, actualizar listas de correo, iniciar campañas",
    },
    EventTexts {
        event_type: "comment.created",
        name: "Nuevo comentario",
        uses: "enviar avisos, sincronizar comentarios con otros sistemas",
    },
];
