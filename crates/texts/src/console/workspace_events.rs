//! The texts of a workspace's events: their list, the search, and an event at all webhooks.

use crate::Locale::{En, Es};

texts! {
    WorkspaceEvents {
        /// What the search field takes, if the bodies can be searched and if not.
        field { en: "Name, phone, text or ID", es: "Nombre, teléfono, texto o ID" }
        field_for_ids { en: "Event ID or contact ID", es: "ID de evento o de contacto" }
        /// In place of the list, if the installation has no archive.
        search_only {
            en: "Enter an ID to see what became of an event at each webhook.",
            es: "Introduce un ID para ver qué pasó con un evento en cada webhook.",
        }
        empty { en: "No events yet.", es: "Aún no hay eventos." }
        /// A search has ended without a result.
        not_found { en: "No event was found.", es: "No se ha encontrado ningún evento." }
        /// Above the results. A webhook's field leads here too.
        of_all_webhooks { en: "Results from all webhooks", es: "Resultados de todos los webhooks" }
        quoted {
            en: "Words in quotation marks must be in the same field. Try without them.",
            es: "Las palabras entre comillas deben estar en el mismo campo. Prueba sin comillas.",
        }
        unwanted { en: "Received; no webhook wanted it", es: "Recibido; ningún webhook lo pedía" }
        /// The state of an event at a webhook.
        unknown { en: "Result not known", es: "Resultado desconocido" }
        deleted_webhook { en: "Deleted webhook", es: "Webhook eliminado" }
        more_webhooks { en: "Further webhooks got it too.", es: "También se envió a más webhooks." }
        older { en: "Older events", es: "Eventos anteriores" }
        no_older { en: "There are no older events.", es: "No hay eventos anteriores." }
        /// The two tables of a search, and the link that continues the second.
        of_contacts { en: "Events of matching contacts", es: "Eventos de los contactos que coinciden" }
        mentions { en: "Other events with these words", es: "Otros eventos con estas palabras" }
        older_mentions { en: "More events with these words", es: "Más eventos con estas palabras" }

        empty_period { en: "The period must end after it begins.", es: "El final del periodo debe ser posterior a su inicio." }
        search_bodies { en: "Search the bodies for this text", es: "Buscar este texto en el cuerpo de los eventos" }
        /// Followed by a time.
        bodies_searched {
            en: "We searched the stored bodies for whole words, back to",
            es: "Hemos buscado palabras completas en los cuerpos conservados desde:",
        }
        bodies_no_log {
            en: "Bodies were not searched, because this service keeps no archive of events.",
            es: "No se ha buscado en los cuerpos porque este servicio no guarda un archivo de eventos.",
        }
        bodies_no_access {
            en: "Bodies were not searched, because your access does not include them.",
            es: "No se ha buscado en los cuerpos porque tu acceso no los incluye.",
        }
        bodies_not_kept {
            en: "Bodies were not searched, because this workspace does not keep them.",
            es: "No se ha buscado en los cuerpos porque este espacio de trabajo no los conserva.",
        }
        bodies_too_long(chars_max: usize) {
            en: format!("Bodies were not searched, because the text has more than {chars_max} characters."),
            es: format!("No se ha buscado en los cuerpos porque el texto tiene más de {chars_max} caracteres."),
        }
        bodies_too_often {
            en: "The search of the bodies is not finished, because there were too many searches. Try again in a moment.",
            es: "La búsqueda en los cuerpos no ha terminado porque ha habido demasiadas búsquedas. Vuelve a intentarlo en \
                 un momento.",
        }
        bodies_unavailable {
            en: "The search of the bodies is not finished, because they cannot be read at the moment.",
            es: "La búsqueda en los cuerpos no ha terminado porque ahora no se pueden leer.",
        }

        /// Followed by a time.
        has_routed {
            en: "The log has the events that a webhook wanted since",
            es: "El registro contiene los eventos que pedía algún webhook desde:",
        }
        unwanted_kept {
            en: "It also has those that no webhook wanted, from the day on which we began to keep them, if your plan had \
                 webhooks.",
            es: "También contiene los que ningún webhook pedía, desde que empezamos a conservarlos y si tu plan incluía \
                 webhooks.",
        }
        unwanted_not_kept {
            en: "Events that no webhook wanted are not kept, so they look like events that never existed.",
            es: "Los eventos que ningún webhook pedía no se conservan, así que no se distinguen de los que nunca \
                 existieron.",
        }
        /// What a search without an archive has looked at.
        searched(age: &str) {
            en: format!("We searched the waiting events, the dropped events, and the attempts of up to {age}."),
            es: format!("Hemos buscado en los eventos en espera, los descartados y los intentos de hasta {age}."),
        }
        /// Followed by a time.
        complete_since {
            en: "Some logs lack attempts from before",
            es: "En algunos registros faltan intentos anteriores al",
        }
        waiting_left(events: u64) {
            en: format!("Of the long queues, {} could only be searched by event ID.", En.events(events)),
            es: format!("En las colas largas hay {} en los que solo se pudo buscar por ID de evento.", Es.events(events)),
        }
        not_reached(events: u64) {
            en: format!("The search did not reach {} at the end of long queues.", En.events(events)),
            es: format!("La búsqueda no llegó a {} al final de las colas largas.", Es.events(events)),
        }
        newest(shown: usize, total: usize) {
            en: format!("The {shown} most recent of {total} events are shown."),
            es: format!("Se muestran los {shown} eventos más recientes de {total}."),
        }
        incomplete {
            en: "Some entries cannot be read at the moment, so events may be missing. Try again in a few minutes.",
            es: "Ahora no se pueden leer algunas entradas, así que pueden faltar eventos. Vuelve a intentarlo en unos \
                 minutos.",
        }

        /// The link from an event at one webhook.
        all_webhooks { en: "This event at all webhooks", es: "Este evento en todos los webhooks" }
        recipients { en: "Webhooks that wanted it", es: "Webhooks que lo pedían" }
        /// How many webhooks a page lists, and how many there are.
        shown(shown: usize, total: usize) {
            en: format!("{shown} of {total} webhooks are shown."),
            es: format!("Se muestran {shown} de {total} webhooks."),
        }
        more_attempts { en: "All attempts", es: "Todos los intentos" }
        others { en: "Other webhooks", es: "Otros webhooks" }
        others_hint {
            en: "The reasons come from today's settings, which may have changed since.",
            es: "Los motivos se deducen de la configuración actual, que puede haber cambiado desde entonces.",
        }
        added_later { en: "Added after the event", es: "Creado después del evento" }
        not_subscribed { en: "Not subscribed to this type", es: "No está suscrito a este tipo" }
        has_condition { en: "Has a condition for this type", es: "Tiene una condición para este tipo" }
        no_record { en: "No record of this event", es: "No consta este evento" }
        body_gone { en: "The body is not stored.", es: "El cuerpo no se conserva." }
    }
}
