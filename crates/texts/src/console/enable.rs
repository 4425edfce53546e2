//! The texts of the question before a webhook is enabled, and of its result.

use crate::Locale::{En, Es};
use crate::count;

texts! {
    /// Enabling a webhook.
    Enable {
        question(webhook: &str) { en: format!("Enable {webhook}?"), es: format!("¿Habilitar {webhook}?") }
        effect {
            en: "We start with the oldest event, and show you how it went.",
            es: "Empezamos por el evento más antiguo y te mostramos cómo ha ido.",
        }
        effect_without_events {
            en: "No events are waiting. New events are sent from now on.",
            es: "No hay eventos en espera. Los eventos nuevos se enviarán a partir de ahora.",
        }
        verify(webhook: &str) { en: format!("Verify {webhook}?"), es: format!("¿Verificar {webhook}?") }
        verify_effect {
            en: "We send your endpoint a challenge. If it returns the challenge, we enable the webhook.",
            es: "Enviamos a tu endpoint un texto aleatorio. Si lo devuelve, habilitamos el webhook.",
        }
        legend { en: "What should your server get?", es: "¿Qué quieres que reciba tu servidor?" }
        all(total: u64) {
            en: format!("Everything it missed: {}", En.events(total)),
            es: format!("Todo lo que se perdió: {}", Es.events(total)),
        }
        /// The same if other events were lost.
        all_kept(total: u64) {
            en: format!("Dropped and waiting: {}", En.events(total)),
            es: format!("Descartados y en espera: {}", Es.events(total)),
        }
        /// The numbers of dropped and of waiting events.
        all_hint(dropped: u64, waiting: u64) {
            en: format!("{dropped} dropped and {waiting} waiting, in their original order."),
            es: format!("{} y {waiting} en espera, en su orden original.", count(dropped, "descartado", "descartados")),
        }
        deliver(waiting: u64) {
            en: format!("{}, in order", count(waiting, "waiting event", "waiting events")),
            es: format!("{} en espera, en orden", Es.events(waiting)),
        }
        deliver_hint(dropped: u64) {
            en: format!("Without {}.", count(dropped, "dropped event", "dropped events")),
            es: format!("No incluye lo descartado: {}.", Es.events(dropped)),
        }
        /// How long the events of a choice take.
        time(time: &str) {
            en: format!("Sending them takes about {time}, and new events wait behind them."),
            es: format!("Enviarlos llevará aproximadamente {time}, y los eventos nuevos esperarán detrás."),
        }
        still_discarding {
            en: "The waiting events are being discarded. The webhook is enabled as soon as that is done.",
            es: "Se están descartando los eventos en espera. El webhook se habilitará en cuanto termine el proceso.",
        }
        discarding {
            en: "The waiting events are being discarded. You can enable the webhook when that is done.",
            es: "Se están descartando los eventos en espera. Podrás habilitar el webhook cuando termine el proceso.",
        }
        only_new { en: "Only new events", es: "Solo los eventos nuevos" }
        /// The number of waiting events, and how long dropped events are kept.
        discard_hint(waiting: u64, retention: &str) {
            en: {
                let waiting = count(waiting, "waiting event", "waiting events");
                format!("Discards {waiting}. Discarded events stay in Dropped for {retention}.")
            },
            es: format!("Descarta {} en espera. Lo descartado se conserva durante {retention}.", Es.events(waiting)),
        }
        /// The same if the dropped list holds only some of them.
        discard_many_hint(waiting: u64, kept: u64, retention: &str) {
            en: {
                let waiting = count(waiting, "waiting event", "waiting events");
                format!("Discards {waiting}. Dropped keeps only the newest {kept}, for {retention}.")
            },
            es: format!(
                "Descarta {} en espera. En Descartados solo se conservan los {kept} más recientes, durante {retention}.",
                Es.events(waiting),
            ),
        }
        /// The same if some of them wait in the archive.
        discard_archived_hint(waiting: u64) {
            en: {
                let waiting = count(waiting, "waiting event", "waiting events");
                format!("Discards {waiting}. Dropped lists only the oldest, but you can resend any period from the log.")
            },
            es: format!(
                "Descarta {} en espera. En Descartados solo aparecen los más antiguos, pero puedes reenviar cualquier periodo \
                 desde el registro.",
                Es.events(waiting),
            ),
        }
        /// Dropped events that enabling cannot restore.
        not_restorable(dropped: u64) {
            en: format!(
                "Not included: {}, skipped, discarded, older than the last delivery, or beyond the limit of the queue.",
                count(dropped, "dropped event", "dropped events"),
            ),
            es: format!(
                "Queda fuera lo omitido, lo descartado a mano, lo anterior a la última entrega y lo que no cabe en la \
                 cola: {}.",
                Es.events(dropped),
            ),
        }
        enabled { en: "Webhook enabled.", es: "Webhook habilitado." }
        first_delivered { en: "The first event was delivered.", es: "El primer evento se ha entregado." }
        first_failed(error: &str) {
            en: format!("The first event failed: {error}."),
            es: format!("El primer evento ha fallado: {error}."),
        }
        first_pending {
            en: "The first event is on its way. Reload the page to see how it went.",
            es: "El primer evento está en camino. Recarga la página para ver cómo ha ido.",
        }
        restored(restored: u64) {
            en: format!("{} included.", count(restored, "dropped event", "dropped events")),
            es: format!("{}.", count(restored, "evento descartado incluido", "eventos descartados incluidos")),
        }
        left(left: u64) {
            en: format!("{} left in Dropped.", En.events(left)),
            es: format!("{} en Descartados.", count(left, "evento sigue", "eventos siguen")),
        }
        gone(gone: u64) {
            en: format!("Lost from the queue: {}. The overview says what you can do.", En.events(gone)),
            es: format!("Perdidos de la cola: {}. El resumen indica qué puedes hacer.", Es.events(gone)),
        }
        discarded(discarded: u64) {
            en: format!("{} discarded.", En.events(discarded)),
            es: format!("{}.", count(discarded, "evento descartado", "eventos descartados")),
        }
    }
}
