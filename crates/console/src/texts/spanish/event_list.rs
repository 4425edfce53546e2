//! The list of events, in Spanish.

use crate::texts::event_list::EventList;

pub const EVENT_LIST: EventList = EventList {
    views: "Qué eventos",
    sent: "Enviados",
    delivered: "Entregados",
    waiting: "En espera",
    failed: "Fallidos",
    dropped: "Descartados",
    contact: "Contacto",
    resend_all: "Reenviar todos",
    waiting_since: "En espera desde",
    test: "Prueba",
    test_hint: "Un evento de prueba con datos inventados. No se reintenta, su cuerpo no se guarda y no cuenta como fallo \
                del webhook.",
    later_attempt: |number| format!("Intento {number}"),
    queued_again: "De nuevo en cola",
    likely_cause: "Causa probable",
    what_to_do: "Qué hacer",
    curl_signature: "La firma es la de este intento. Un servidor que compruebe webhook-timestamp la rechazará pasados unos \
                     5 minutos; reenvía el evento para obtener una nueva.",
    skipped_while_disabled: "Evento omitido. Los siguientes se enviarán cuando habilites el webhook.",
};
