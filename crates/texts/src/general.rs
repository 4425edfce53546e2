//! The wording for a platform that is not about messaging (`RECADERO_CONSOLE_WORDING=general`).
//!
//! It replaces the texts that speak of contacts and conversations. What the API calls a contact is a *subject*: the person
//! or thing that an event is about.

use recadero_core::reporting::audit::AuditAction;

use crate::Texts;
use crate::console::audit::Audit;

/// The words of the console.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Vocabulary {
    /// Those of a messaging platform, with contacts, conversations and plans.
    #[default]
    Messaging,
    /// Those that fit any platform.
    General,
}

/// Defines `english` and `spanish`, which replace texts of a catalogue.
macro_rules! replace {
    ($($group:ident.$name:ident { en: $en:expr, es: $es:expr $(,)? })*) => {
        pub(crate) const fn english(mut texts: Texts) -> Texts {
            $(texts.$group.$name = $en;)*
            texts
        }

        pub(crate) const fn spanish(mut texts: Texts) -> Texts {
            $(texts.$group.$name = $es;)*
            texts
        }
    };
}

replace! {
    event_list.contact { en: "Subject", es: "Sujeto" }
    workspace_events.field { en: "ID, or text in the body", es: "ID o texto del cuerpo" }
    workspace_events.field_for_ids { en: "Event ID or subject ID", es: "ID de evento o de sujeto" }
    workspace_events.of_contacts { en: "Events of matching subjects", es: "Eventos de los sujetos que coinciden" }
    workspace_events.unwanted_kept {
        en: "It also has those that no webhook wanted, from the day on which we began to keep them.",
        es: "También contiene los que ningún webhook pedía, desde que empezamos a conservarlos.",
    }
    log.contact_id { en: "Subject ID", es: "ID del sujeto" }
    audit.action {
        en: |action| match action {
            AuditAction::ContactErased => "Personal data erased",
            _ => (Audit::ENGLISH.action)(action),
        },
        es: |action| match action {
            AuditAction::ContactErased => "Datos personales borrados",
            _ => (Audit::SPANISH.action)(action),
        },
    }
    webhooks.search_label {
        en: "URL, description, event ID or subject ID",
        es: "URL, descripción, ID de evento o de sujeto",
    }
    webhooks.find { en: "Find an event or a subject", es: "Buscar un evento o un sujeto" }
    webhooks.intro {
        en: "Webhooks tell your own systems at once when something happens in your account.",
        es: "Los webhooks avisan al instante a tus sistemas cuando ocurre algo en tu cuenta.",
    }
    endpoint_form.lanes_hint {
        en: |lanes_max| format!(
            "With 1, all events arrive in order, one at a time. With more, events about different subjects, such as two \
             users, are sent at the same time, and those about each subject stay in order. Up to {lanes_max}."
        ),
        es: |lanes_max| format!(
            "Con 1, todos los eventos llegan en orden, de uno en uno. Con más, los de sujetos distintos, como dos usuarios, \
             se envían a la vez y los de cada sujeto siguen en orden. Hasta {lanes_max}."
        ),
    }
    speed_up.order {
        en: "The events about each subject, such as a user, stay in order. Those about different subjects can overtake each \
             other.",
        es: "Los eventos de cada sujeto, como un usuario, siguen en orden. Los de sujetos distintos pueden adelantarse entre \
             sí.",
    }
    endpoint_form.subject {
        en: |prefix| if prefix.is_empty() { "Other" } else { prefix }.to_owned(),
        es: |prefix| if prefix.is_empty() { "Otros" } else { prefix }.to_owned(),
    }
    setup.example {
        en: "For example, only orders from Mexico or Colombia:",
        es: "Por ejemplo, solo pedidos de México o Colombia:",
    }
    setup.example_pattern {
        en: r#"{"order": {"country": ["MX", "CO"]}}"#,
        es: r#"{"order": {"country": ["MX", "CO"]}}"#,
    }
    help.example_types { en: ["order.paid", "order.shipped"], es: ["order.paid", "order.shipped"] }
    erasure.title { en: "Erase personal data", es: "Eliminar datos personales" }
    erasure.intro {
        en: "Use this when somebody asks you to erase their personal data. Enter the ID that their events have as their \
             subject. It applies to all webhooks of this workspace.",
        es: "Úsalo cuando alguien te pida que elimines sus datos personales. Introduce el ID que sus eventos tienen como \
             sujeto. Se aplica a todos los webhooks de este espacio de trabajo.",
    }
    erasure.no_contact { en: "Enter the ID of the subject.", es: "Introduce el ID del sujeto." }
    erasure.question {
        en: |subject| format!("Erase the data about {subject}?"),
        es: |subject| format!("¿Eliminar los datos de {subject}?"),
    }
    erasure.of_event { en: "Erase the data about this subject", es: "Eliminar los datos de este sujeto" }
    erasure.question_by_event {
        en: |event| format!("Erase the data about the subject of event {event}?"),
        es: |event| format!("¿Eliminar los datos del sujeto del evento {event}?"),
    }
    erasure.effect {
        en: "We erase the subject's events and what identifies the subject in the log. Queued events are not sent any \
             more, and earlier events cannot be resent.",
        es: "Eliminamos los eventos del sujeto y lo que lo identifica en el registro. Los eventos en cola ya no se \
             enviarán y los anteriores no podrán reenviarse.",
    }
    erasure.no_effect {
        en: "Data that your endpoints have already received is not erased. New events about the subject are sent as usual.",
        es: "No se eliminan los datos que tus endpoints ya hayan recibido. Los eventos nuevos del sujeto se enviarán con \
             normalidad.",
    }
    erasure.complete { en: "The subject's data was erased.", es: "Se han eliminado los datos del sujeto." }
    search.hint {
        en: "Enter a part of a workspace's name or e-mail address, a part of a webhook's description or URL, or the ID of \
             a workspace, webhook or event. For the subject of events, put the workspace ID first: acme 12345.",
        es: "Escribe parte del nombre o del correo de un espacio de trabajo, parte de la descripción o de la URL de un \
             webhook, o el ID de un espacio de trabajo, un webhook o un evento. Para el sujeto de los eventos, pon \
             delante el ID del espacio de trabajo: acme 12345.",
    }
    search.search_logs {
        en: "Find events with this event ID or subject ID",
        es: "Buscar eventos con este ID de evento o de sujeto",
    }
}
