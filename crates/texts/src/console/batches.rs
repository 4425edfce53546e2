//! The texts about batches: in the form, the log and the help.

use crate::Locale::{En, Es};
use crate::Text;

texts! {
    Batches {
        title { en: "Batches", es: "Lotes" }
        enable { en: "Send several events in one request", es: "Enviar varios eventos en una solicitud" }
        hint {
            en: "Faster when many events wait, and still in order. The body of every request changes, so prepare your \
                 server first: it gets a list of events, and recognises repeats by the id of each.",
            es: "Es más rápido cuando hay muchos eventos en espera y mantiene el orden. El cuerpo de todas las \
                 solicitudes cambia, así que prepara antes tu servidor: recibirá una lista de eventos y debe reconocer \
                 los repetidos por el id de cada uno.",
        }
        help { en: "How to receive batches", es: "Cómo recibir lotes" }
        max_events { en: "Maximum events per request", es: "Máximo de eventos por solicitud" }
        max_bytes { en: "Maximum bytes per request", es: "Máximo de bytes por solicitud" }
        /// The maximum numbers of events and bytes in words.
        limits(count: u64, bytes: u32) {
            en: format!("Up to {} and {bytes} bytes per request", En.events(count)),
            es: format!("Hasta {} y {bytes} bytes por solicitud", Es.events(count)),
        }
        off { en: "No: one event per request", es: "No: un evento por solicitud" }
        /// With the usual duration of a request.
        suggestion(time: &str) {
            en: format!("Each request to your server takes about {time}. Batches would get the waiting events there \
                         sooner."),
            es: format!("Cada solicitud a tu servidor tarda alrededor de {time}. Con lotes, los eventos en espera \
                         llegarían antes."),
        }
        id { en: "Batch ID", es: "ID del lote" }
        /// Followed by the id of the batch.
        sent_in(count: u64) {
            en: format!("Sent in a batch of {}:", En.events(count)),
            es: format!("Enviado en un lote de {}:", Es.events(count)),
        }
        /// Stands in place of the number of an attempt.
        split { en: "Batch split, no attempt used", es: "Lote dividido, no cuenta como intento" }
        after_split { en: "Continues in a smaller batch", es: "Continúa en un lote más pequeño" }
        /// The warning about a batch that was answered with 207.
        multi_status {
            en: "Your server answered a batch with 207. All of its events count as delivered, even those that it \
                 refused. To refuse an event, answer 400: we then send smaller batches and retry only that event.",
            es: "Tu servidor respondió 207 a un lote. Todos sus eventos cuentan como entregados, incluso los que \
                 rechazó. Para rechazar un evento, responde 400: así enviamos lotes más pequeños y reintentamos solo \
                 ese evento.",
        }
        summary {
            en: "The request and the response of a batch are stored only with its first event, for a limited time.",
            es: "La solicitud y la respuesta de un lote solo se guardan con su primer evento, por un tiempo limitado.",
        }
        show_first { en: "Show request and response", es: "Ver la solicitud y la respuesta" }
        no_body {
            en: "The body of the whole batch is not stored, so its signatures and a cURL command cannot be shown.",
            es: "El cuerpo del lote completo no se guarda, así que no se pueden mostrar sus firmas ni un comando cURL.",
        }
        download { en: "Download the body of this batch", es: "Descargar el cuerpo de este lote" }
        /// Followed by an example.
        body {
            en: "If you turn batches on in the advanced settings, each request has a list of events in order, even if \
                 there is only one. Each payload is the body that the event would have on its own. We never wait to \
                 fill a batch.",
            es: "Si activas los lotes en la configuración avanzada, cada solicitud lleva una lista ordenada de \
                 eventos, aunque solo haya uno. Cada payload es el cuerpo que tendría el evento por separado. Nunca \
                 esperamos a llenar un lote.",
        }
        duplicates {
            en: "Recognise repeats by the id of each event, not by webhook-id: an event can arrive again in another \
                 batch. A batch with X-Webhook-Resend: true has only events that someone has asked for again.",
            es: "Reconoce los repetidos por el id de cada evento, no por webhook-id: un evento puede volver en otro \
                 lote. Un lote con X-Webhook-Resend: true solo contiene eventos que alguien ha pedido de nuevo.",
        }
        headers -> [(Text, Text); 7] {
            en: [
                ("webhook-id", "The ID of the batch. It changes when its events do."),
                ("webhook-signature", "Covers the whole body, as in any request."),
                ("X-Webhook-Event", "Always “batch”."),
                ("X-Webhook-Batch", "The number of events."),
                ("X-Webhook-Sequence", "The number of the first event."),
                ("X-Webhook-Attempt", "The attempt of the first event."),
                ("X-Webhook-Resend", "Only if the events were resent."),
            ],
            es: [
                ("webhook-id", "El ID del lote. Cambia cuando cambian sus eventos."),
                ("webhook-signature", "Cubre todo el cuerpo, como en cualquier solicitud."),
                ("X-Webhook-Event", "Siempre «batch»."),
                ("X-Webhook-Batch", "La cantidad de eventos."),
                ("X-Webhook-Sequence", "El número del primer evento."),
                ("X-Webhook-Attempt", "El intento del primer evento."),
                ("X-Webhook-Resend", "Solo si los eventos se reenviaron."),
            ],
        }
        failures {
            en: "Your response counts for the whole batch. After 400, 413, 422, 500 or a timeout, we send smaller \
                 batches until the first event goes alone, and only then count failures. Any other failure is an \
                 attempt of the first event. The rate limit counts a batch as one event.",
            es: "Tu respuesta vale para todo el lote. Si es 400, 413, 422 o 500, o no llega a tiempo, enviamos lotes \
                 más pequeños hasta que el primer evento va solo, y solo entonces contamos los fallos. Cualquier otro \
                 fallo es un intento del primer evento. El límite de velocidad cuenta cada lote como un evento.",
        }
    }
}
