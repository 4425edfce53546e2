//! Batches, in Spanish.

use super::events;
use crate::texts::batches::Batches;

pub const BATCHES: Batches = Batches {
    title: "Lotes",
    enable: "Enviar varios eventos en una solicitud",
    hint: "Es más rápido cuando hay muchos eventos en espera y mantiene el orden. El cuerpo de todas las solicitudes cambia, \
           así que prepara antes tu servidor: recibirá una lista de eventos y debe reconocer los repetidos por el id de cada uno.",
    help: "Cómo recibir lotes",
    max_events: "Máximo de eventos por solicitud",
    max_bytes: "Máximo de bytes por solicitud",
    limits: |count, bytes| format!("Hasta {} y {bytes} bytes por solicitud", events(count)),
    off: "No: un evento por solicitud",
    suggestion: |time| {
        format!(
            "Los eventos se acumulan porque cada solicitud a tu servidor tarda alrededor de {time}. Con lotes o más envíos \
             simultáneos llegarían antes."
        )
    },
    set_up: "Acelerar las entregas",
    id: "ID del lote",
    sent_in: |count| format!("Enviado en un lote de {}:", events(count)),
    split: "Lote dividido, no cuenta como intento",
    after_split: "Continúa en un lote más pequeño",
    multi_status: "Tu servidor respondió 207 a un lote. Todos sus eventos cuentan como entregados, incluso los que rechazó. \
                   Para rechazar un evento, responde 400: así enviamos lotes más pequeños y reintentamos solo ese evento.",
    summary: "La solicitud y la respuesta de un lote solo se guardan con su primer evento, por un tiempo limitado.",
    show_first: "Ver la solicitud y la respuesta",
    no_body: "El cuerpo del lote completo no se guarda, así que no se pueden mostrar sus firmas ni un comando cURL.",
    download: "Descargar el cuerpo de este lote",
    body: "Si activas los lotes en la configuración avanzada, cada solicitud lleva una lista ordenada de eventos, aunque solo \
           haya uno. Cada payload es el cuerpo que tendría el evento por separado. Nunca esperamos a llenar un lote.",
    duplicates: "Reconoce los repetidos por el id de cada evento, no por webhook-id: un evento puede volver en otro lote.",
    headers: [
        ("webhook-id", "El ID del lote. Cambia cuando cambian sus eventos."),
        ("webhook-signature", "Cubre todo el cuerpo, como en cualquier solicitud."),
        ("X-Webhook-Event", "Siempre «batch»."),
        ("X-Webhook-Batch", "La cantidad de eventos."),
        ("X-Webhook-Sequence", "El número del primer evento."),
        ("X-Webhook-Attempt", "El intento del primer evento."),
        ("X-Webhook-Resend", "Solo si los eventos se reenviaron."),
    ],
    failures: "Tu respuesta vale para todo el lote. Si es 400, 413, 422 o 500, o no llega a tiempo, enviamos lotes más pequeños \
               hasta que el primer evento va solo, y solo entonces contamos los fallos. Cualquier otro fallo es un intento del \
               primer evento. El límite de velocidad cuenta cada lote como un evento.",
};
