//! Enabling a webhook, in Spanish.

use super::events;
use crate::texts::count;
use crate::texts::enable::Enable;

pub const ENABLE: Enable = Enable {
    question: |webhook| format!("¿Habilitar {webhook}?"),
    effect: "Empezamos por el evento más antiguo y te mostramos cómo ha ido.",
    effect_without_events: "No hay eventos en espera. Los eventos nuevos se enviarán a partir de ahora.",
    verify: |webhook| format!("¿Verificar {webhook}?"),
    verify_effect: "Enviamos a tu endpoint un texto aleatorio. Si lo devuelve, habilitamos el webhook.",
    legend: "¿Qué quieres que reciba tu servidor?",
    all: |total| format!("Todo lo que se perdió: {}", events(total)),
    all_hint: |dropped, waiting| {
        format!("{} y {waiting} en espera, en su orden original.", count(dropped, "descartado", "descartados"))
    },
    deliver: |waiting| format!("{} en espera, en orden", events(waiting)),
    deliver_hint: |dropped| format!("No incluye lo descartado: {}.", events(dropped)),
    only_new: "Solo los eventos nuevos",
    discard_hint: |waiting, retention| {
        format!("Descarta {} en espera. Tienes {retention} para recuperar lo descartado.", events(waiting))
    },
    not_restorable: |dropped| {
        format!(
            "Queda fuera lo omitido, lo descartado a mano, lo anterior a la última entrega y lo que no cabe en la \
             cola: {}. Podrás recuperarlo después.",
            events(dropped)
        )
    },
    enabled: "Webhook habilitado.",
    first_delivered: "El primer evento se ha entregado.",
    first_failed: |error| format!("El primer evento ha fallado: {error}."),
    first_pending: "El primer evento está en camino. Recarga la página para ver cómo ha ido.",
    restored: |restored| {
        format!("{}.", count(restored, "evento descartado recuperado", "eventos descartados recuperados"))
    },
    left: |left| format!("{} en Descartados.", count(left, "evento sigue", "eventos siguen")),
    gone: |gone| format!("{}.", count(gone, "evento ya no se conserva", "eventos ya no se conservan")),
    discarded: |discarded| format!("{}.", count(discarded, "evento descartado", "eventos descartados")),
};
