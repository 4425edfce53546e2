//! The texts about setting a webhook up: its first steps, its settings, and the help for developers of receivers.

use crate::Locale::{En, Es};
use crate::Text;

texts! {
    /// The page of a new webhook, and the settings.
    Setup {
        test_title { en: "Check that it works", es: "Comprueba que funciona" }
        test_hint {
            en: "Send a sample event to your URL and see how it responds. Real events are sent from now on.",
            es: "Envía un evento de muestra a tu URL y mira cómo responde. Los eventos reales se envían desde ahora.",
        }
        send_test { en: "Send a test", es: "Enviar una prueba" }
        /// Opens the receivers that verify signatures.
        show_code { en: "Code that verifies signatures", es: "Código para verificar las firmas" }
        delivery_hint { en: "Where events go, and which ones.", es: "Adónde van los eventos y cuáles se envían." }
        /// The field for wildcards and unknown event types.
        other_events { en: "Other event types", es: "Otros tipos de evento" }
        other_events_hint {
            en: "Separate them with commas. order.* stands for all types that begin with “order.”.",
            es: "Sepáralos con comas. order.* abarca todos los tipos que empiezan por «order.».",
        }
        /// Event types that a webhook subscribes to, and that have left the catalogue.
        retired_events(names: &str) {
            en: format!("No longer offered: {names}. If you remove a type here, its waiting events are skipped."),
            es: format!("Ya no se ofrece: {names}. Si quitas un tipo de aquí, se omitirán sus eventos en espera."),
        }
        /// With the header of the custom signature.
        custom_signature(header: &str) {
            en: format!("Requests are also signed in {header}, with the same secret. If you already verify that \
                         header, keep your code."),
            es: format!("Las solicitudes también se firman en {header}, con el mismo secreto. Si ya verificas ese \
                         encabezado, conserva tu código."),
        }
        /// The fields for what a receiver requires of requests.
        credentials { en: "Credentials, headers and keys", es: "Credenciales, encabezados y claves" }
        /// Followed by a pattern in JSON.
        example {
            en: "For example, only contacts from Mexico or Colombia:",
            es: "Por ejemplo, solo contactos de México o Colombia:",
        }
        example_pattern {
            en: r#"{"contact": {"countryCode": ["MX", "CO"]}}"#,
            es: r#"{"contact": {"countryCode": ["MX", "CO"]}}"#,
        }
        /// About a condition for an event type that the webhook does not get.
        without_effect {
            en: "No effect: this event is not selected",
            es: "Sin efecto: este evento no está seleccionado",
        }
        activity_hint { en: "Who changed this webhook, and when.", es: "Quién cambió este webhook y cuándo." }
        show_activity { en: "Show activity", es: "Ver actividad" }
        yes { en: "Yes", es: "Sí" }
        no { en: "No", es: "No" }
        no_limit { en: "No limit", es: "Sin límite" }
        /// The pasted text has none of the headers of a signature.
        no_headers {
            en: "The pasted headers contain no signature. Paste all headers of the request, one per line or as JSON.",
            es: "Los encabezados que pegaste no contienen ninguna firma. Pega todos los de la solicitud, uno por línea \
                 o como JSON.",
        }
        /// It lacks the header with this name.
        missing_header(name: &str) {
            en: format!("The pasted headers do not include {name}. Paste all headers of the request."),
            es: format!("Entre los encabezados que pegaste falta {name}. Pega todos los de la solicitud."),
        }
    }

    /// What follows when the last attempt of an event has failed.
    AfterLastAttempt {
        title { en: "If an event keeps failing", es: "Si un evento sigue fallando" }
        drop { en: "Drop it and go on", es: "Descartarlo y continuar" }
        /// With the time for which dropped events are kept.
        drop_hint(kept: &str) {
            en: format!("Later events are sent without it. We tell you, and you can resend it for {kept}."),
            es: format!("Los siguientes se envían sin él. Te avisamos y puedes reenviarlo durante {kept}."),
        }
        hold { en: "Stop the webhook and keep it", es: "Detener el webhook y conservarlo" }
        may_borrow {
            en: "While our storage has room, a queue may exceed that number and size.",
            es: "Mientras nos quede espacio, una cola puede superar esa cantidad y ese tamaño.",
        }
        /// For a backlog that only its age limits.
        hold_for_hint(age: &str) {
            en: format!(
                "Events wait for up to {age}. The price: one bad event stops the webhook until you skip it, or fix your server \
                 and enable the webhook."
            ),
            es: format!(
                "Los eventos esperan hasta {age}. A cambio, un solo evento defectuoso detiene el webhook hasta que lo saltes, o \
                 corrijas tu servidor y lo habilites."
            ),
        }
        /// With the limits of the backlog: events, mebibytes and age.
        hold_hint(waiting: u64, size: u64, age: &str) {
            en: format!(
                "Events wait as long as the queue has room ({}, {size} MiB, {age}). When our storage runs short, the \
                 longest queues lose their oldest events sooner. The price: one bad event stops the webhook until you \
                 skip it, or fix your server and enable the webhook.",
                En.events(waiting),
            ),
            es: format!(
                "Los eventos esperan mientras quepan en la cola ({}, {size} MiB, {age}). Si nos falta espacio, las \
                 colas más largas pierden antes sus eventos más antiguos. A cambio, un solo evento defectuoso detiene \
                 el webhook hasta que lo saltes, o corrijas tu servidor y lo habilites.",
                Es.events(waiting),
            ),
        }
    }

    /// Events that conditions have excluded in the last 24 hours.
    Exclusions {
        title { en: "No event meets the conditions", es: "Ningún evento cumple las condiciones" }
        /// How many were excluded, and how many were checked.
        some(excluded: u64, total: u64) {
            en: format!("Conditions excluded {excluded} of {} in the last 24 hours.", En.events(total)),
            es: format!("Las condiciones excluyeron {excluded} de {} en las últimas 24 horas.", Es.events(total)),
        }
        all(excluded: u64) {
            en: format!(
                "Conditions excluded every event that they apply to in the last 24 hours: {}.",
                En.events(excluded),
            ),
            es: {
                let events = Es.events(excluded);
                format!("En las últimas 24 horas, las condiciones excluyeron todos los eventos a los que se aplican: \
                         {events}.")
            },
        }
        review { en: "Review conditions", es: "Revisar condiciones" }
    }

    /// The help page.
    Help {
        title { en: "Help with webhooks", es: "Ayuda sobre webhooks" }
        intro {
            en: "What your server gets from us, and what it has to do. Pass this page on to whoever looks after it: \
                 they need no account to read it.",
            es: "Qué le enviamos a tu servidor y qué tiene que hacer. Comparte esta página con quien lo administre: no \
                 necesita una cuenta para leerla.",
        }
        request_title { en: "What you receive", es: "Qué recibes" }
        request {
            en: "Each event is one HTTP POST request with a JSON body. Accept fields and event types that you do not \
                 know. These headers come with it:",
            es: "Cada evento es una solicitud HTTP POST con un cuerpo JSON. Acepta los campos y tipos de evento que no \
                 conozcas. Lleva estos encabezados:",
        }
        /// Headers, and what each says.
        headers -> [(Text, Text); 6] {
            en: [
                ("webhook-id", "The ID of the event. It is the same in every attempt."),
                ("webhook-timestamp", "When the request was sent, in Unix seconds."),
                ("webhook-signature", "Proves that the request comes from us."),
                ("X-Webhook-Event", "The event type."),
                ("X-Webhook-Sequence", "The number of the event at this webhook."),
                ("X-Webhook-Test", "Only in test events. Their data is made up, so do not store it."),
            ],
            es: [
                ("webhook-id", "El ID del evento. Es el mismo en todos los intentos."),
                ("webhook-timestamp", "Cuándo se envió la solicitud, en segundos Unix."),
                ("webhook-signature", "Demuestra que la solicitud es nuestra."),
                ("X-Webhook-Event", "El tipo de evento."),
                ("X-Webhook-Sequence", "El número del evento en este webhook."),
                ("X-Webhook-Test", "Solo en los eventos de prueba. Sus datos son ficticios, así que no los guardes."),
            ],
        }
        /// The types of the events in the example of a batch.
        example_types -> [Text; 2] { en: ["contact.created", "message.sent"], es: ["contact.created", "message.sent"] }
        response_title { en: "How to respond", es: "Cómo responder" }
        /// The statuses that count as delivered, and the time limit.
        response(statuses: &str, limit: &str) {
            en: format!("Respond with the status {statuses} within {limit}. Any other status, or a redirect, is a \
                         failure."),
            es: format!("Responde con el estado {statuses} en un máximo de {limit}. Cualquier otro estado o una \
                         redirección cuentan como fallo."),
        }
        respond_first {
            en: "Store the event and respond, then do the work. The next event waits for your response.",
            es: "Guarda el evento, responde y procésalo después. El siguiente evento espera tu respuesta.",
        }
        duplicates {
            en: "An event can arrive twice. Ignore one whose webhook-id you have already handled, unless it has the \
                 header X-Webhook-Resend: true. Someone has then asked for it again, for example because data was lost.",
            es: "Un evento puede llegar dos veces. Ignóralo si ya procesaste su webhook-id, salvo que lleve el \
                 encabezado X-Webhook-Resend: true. En ese caso alguien lo ha pedido de nuevo, por ejemplo porque se \
                 perdieron datos.",
        }
        failure_title { en: "When a delivery fails", es: "Si una entrega falla" }
        /// The waits between attempts.
        retries(waits: &str) {
            en: format!("We try again after these waits: {waits}. After a 429, they can be up to twice as long. \
                         Later events wait, so the order is kept."),
            es: format!("Lo reintentamos tras estas esperas: {waits}. Tras un 429, pueden durar hasta el doble. \
                         Los eventos posteriores esperan para mantener el orden."),
        }
        /// What follows the last attempt, for each default of the operator.
        then_dropped {
            en: "After the last attempt, the event is dropped and you can resend it under Events. In the advanced \
                 settings, you can have the webhook stop instead.",
            es: "Tras el último intento, el evento se descarta y puedes reenviarlo desde Eventos. Si prefieres que el \
                 webhook se detenga, elígelo en la configuración avanzada.",
        }
        then_held {
            en: "After the last attempt, the webhook stops and keeps the event. In the advanced settings, you can have \
                 the event dropped instead.",
            es: "Tras el último intento, el webhook se detiene y conserva el evento. Si prefieres descartarlo, elígelo \
                 en la configuración avanzada.",
        }
        /// The limit of the error quota, and its window.
        quota(limit: u32, window: &str) {
            en: format!("After more than {limit} failures in {window}, we disable the webhook and tell you. Fix your \
                         server, then select Enable to get the events that you missed."),
            es: format!("Con más de {limit} fallos en {window}, deshabilitamos el webhook y te avisamos. Corrige tu \
                         servidor y selecciona Habilitar para recibir los eventos que te faltan."),
        }
        shared_quota {
            en: "The failures of all your webhooks count together.",
            es: "Los fallos de todos tus webhooks se suman.",
        }
        gone {
            en: "The status 410 disables the webhook at once.",
            es: "El estado 410 deshabilita el webhook de inmediato.",
        }
        /// Whether new webhooks are enabled automatically, if the installation can do that.
        recovery(is_default: bool) -> Text {
            match is_default {
                true => {
                    en: "We also try such a webhook again from time to time, and enable it when it works. You can turn \
                         that off in the advanced settings.",
                    es: "Además, lo probamos de nuevo cada cierto tiempo y lo habilitamos cuando funciona. Puedes \
                         desactivarlo en la configuración avanzada.",
                }
                false => {
                    en: "In the advanced settings, you can have us try such a webhook again and enable it when it works.",
                    es: "En la configuración avanzada puedes pedir que lo probemos de nuevo y lo habilitemos cuando \
                         funcione.",
                }
            }
        }
        raw_body {
            en: "Verify the body exactly as it arrived, before you parse it. The secret is in the webhook's settings, \
                 where you can also check a request that does not verify.",
            es: "Verifica el cuerpo tal como llegó, antes de analizarlo. El secreto está en los ajustes del webhook, \
                 donde también puedes comprobar una solicitud cuya firma falla.",
        }
    }
}
