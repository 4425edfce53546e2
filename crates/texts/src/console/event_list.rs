//! The texts of the list of events, and of an event that is opened from it.

texts! {
    EventList {
        /// The name of the filters above the list.
        views { en: "Which events", es: "Qué eventos" }
        sent { en: "Sent", es: "Enviados" }
        delivered { en: "Delivered", es: "Entregados" }
        waiting { en: "Waiting", es: "En espera" }
        dropped { en: "Dropped", es: "Descartados" }
        /// The menu with the following states.
        other_views { en: "Other", es: "Otros" }
        tests { en: "Tests", es: "Pruebas" }
        skipped { en: "Skipped automatically", es: "Omitidos automáticamente" }
        discarded { en: "Skipped or discarded by hand", es: "Omitidos o descartados a mano" }
        period { en: "Period", es: "Periodo" }
        /// Followed by a filter and its value.
        remove_filter { en: "Remove the filter", es: "Quitar el filtro" }
        order { en: "Order", es: "Orden" }
        newest_first { en: "Newest first", es: "Más recientes primero" }
        oldest_first { en: "Oldest first", es: "Más antiguos primero" }
        slowest_first { en: "Slowest first", es: "Más lentos primero" }
        fastest_first { en: "Fastest first", es: "Más rápidos primero" }
        contact { en: "Contact", es: "Contacto" }
        waiting_since { en: "Waiting since", es: "En espera desde" }
        /// Marks a test event.
        test { en: "Test", es: "Prueba" }
        test_hint {
            en: "A test event with invented data. It is not retried, its body is not kept, and it does not count \
                 against the webhook.",
            es: "Un evento de prueba con datos inventados. No se reintenta, su cuerpo no se guarda y no cuenta como \
                 fallo del webhook.",
        }
        /// The number of an attempt that delivered an event after others had failed.
        later_attempt(number: u32) { en: format!("Attempt {number}"), es: format!("Intento {number}") }
        /// In place of *Received*, once that time has been replaced.
        queued_again { en: "Queued again", es: "De nuevo en cola" }
        likely_cause { en: "Likely cause", es: "Causa probable" }
        what_to_do { en: "What to do", es: "Qué hacer" }
        curl_signature {
            en: "The signature is that of this attempt. A receiver that checks webhook-timestamp refuses it after \
                 about 5 minutes.",
            es: "La firma es la de este intento. Un servidor que compruebe webhook-timestamp la rechazará pasados unos \
                 5 minutos.",
        }
        skipped_while_disabled {
            en: "Event skipped. Later events are sent when you enable the webhook.",
            es: "Evento omitido. Los siguientes se enviarán cuando habilites el webhook.",
        }
    }
}
