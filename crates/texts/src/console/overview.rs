//! The texts of a webhook's first page.

use recadero_core::report::blame::Standing;

use crate::Locale::{En, Es};
use crate::Text;

texts! {
    /// The state of a webhook in one sentence, and what to do next.
    Overview {
        tabs { en: "Pages of this webhook", es: "Páginas de este webhook" }
        title { en: "Overview", es: "Resumen" }
        latest_attempts { en: "Latest events", es: "Últimos eventos" }
        all_attempts { en: "See all", es: "Ver todos" }
        new { en: "Waiting for the first event", es: "A la espera del primer evento" }
        new_next {
            en: "Events appear here as soon as something happens in this workspace.",
            es: "Los eventos aparecerán aquí en cuanto ocurra algo en este espacio de trabajo.",
        }
        quiet { en: "No recent events", es: "Sin eventos recientes" }
        test_passed { en: "Your server answers again", es: "Tu servidor vuelve a responder" }
        web_page { en: "A web page answered the test", es: "Una página web respondió a la prueba" }
        swallowed { en: "Your events probably do not arrive", es: "Es probable que tus eventos no lleguen" }
        test_failed { en: "The last test failed", es: "La última prueba ha fallado" }
        send_test { en: "Send a test", es: "Enviar una prueba" }
        healthy { en: "Events are being delivered", es: "Los eventos se entregan con normalidad" }
        catching_up(waiting: u64) {
            en: format!("Events are being delivered: {waiting} still waiting"),
            es: format!("Los eventos se están entregando: {waiting} aún en espera"),
        }
        behind { en: "Events are not delivered fast enough", es: "Los eventos no se entregan lo bastante rápido" }
        limited { en: "Your server limits how fast we can send", es: "Tu servidor limita el ritmo de los envíos" }
        /// Follows it if the settings have changed since the last 429.
        limited_changed {
            en: "The settings have changed since. The next attempts show whether that helps.",
            es: "Los ajustes han cambiado desde entonces. Los próximos intentos mostrarán si ha servido.",
        }
        /// Follows it while its host recovers.
        limited_by_recovery {
            en: "The service that hosts it had an outage, and many webhooks are catching up at once. You do not need to do anything.",
            es: "El servicio que lo aloja sufrió una caída y muchos webhooks se están poniendo al día a la vez. No tienes que hacer nada.",
        }
        swallowed_events {
            en: "Some events count as delivered, but the answers show that they probably did not arrive. A resend includes \
                 all events of that period, so your server gets those that did arrive a second time.",
            es: "Algunos eventos cuentan como entregados, pero las respuestas indican que probablemente no llegaron. El \
                 reenvío incluye todos los eventos de ese periodo, así que los que sí llegaron se recibirán otra vez.",
        }
        swallowed_period { en: "Period", es: "Periodo" }
        only_latest_stored {
            en: "Only the latest events are still stored. If the resend has fewer than you lack, get the others in another way.",
            es: "Solo se conservan los últimos eventos. Si el reenvío incluye menos de los que te faltan, obtén los demás \
                 por otra vía.",
        }
        resend_swallowed { en: "Resend the events that did not arrive", es: "Reenviar los eventos que no llegaron" }
        /// The webhook works, but has dropped events.
        missing(dropped: u64) {
            en: format!("Your server is missing {}", En.events(dropped)),
            es: format!("A tu servidor le {} {}", if dropped == 1 { "falta" } else { "faltan" }, Es.events(dropped)),
        }
        /// The same if it has also lost events, which have their own count.
        missing_some { en: "Your server is missing events", es: "A tu servidor le faltan eventos" }
        missing_next {
            en: "New events are sent as usual. Resend the dropped ones before they expire.",
            es: "Los eventos nuevos se envían con normalidad. Reenvía los descartados antes de que caduquen.",
        }
        /// In place of `missing`, if the status of these events counts as delivered now.
        not_counted(dropped: u64) {
            en: format!("{} did not count as delivered", En.events(dropped)),
            es: format!("No contamos la entrega de {}", Es.events(dropped)),
        }
        not_counted_next {
            en: "New events are sent as usual. Resend the dropped ones before they expire, unless your server has them all.",
            es: "Los eventos nuevos se envían con normalidad. Reenvía los descartados antes de que caduquen, salvo \
                 que tu servidor los tenga todos.",
        }
        /// Follows the number of lost events.
        lost_archived {
            en: "They exceeded a limit before your server got them. Resend them if you have not done so yet.",
            es: "Superaron un límite antes de llegar a tu servidor. Reenvíalos si aún no lo has hecho.",
        }
        lost_until_repair {
            en: "They are in the event history. You can get them here once the webhook is enabled and works.",
            es: "Están en el historial de eventos. Podrás recibirlos desde aquí cuando el webhook esté habilitado y \
                 funcione.",
        }
        lost_resent {
            en: "Those in the event history have been resent.",
            es: "Los que estaban en el historial de eventos ya se han reenviado.",
        }
        lost_for_good {
            en: "They exceeded a limit before your server got them, and cannot be resent. Check whether your system \
                 lacks data.",
            es: "Superaron un límite antes de llegar a tu servidor y no se pueden reenviar. Comprueba si a tu sistema \
                 le faltan datos.",
        }
        last_loss { en: "Last loss", es: "Última pérdida" }
        retrying { en: "An event failed and will be retried", es: "Un evento ha fallado y se reintentará" }
        /// Unfolds the lanes that wait for a retry.
        retries { en: "Events that will be retried", es: "Eventos que se reintentarán" }
        unavailable { en: "Your server is unavailable", es: "Tu servidor no está disponible" }
        postponed {
            en: "Events are delayed by a problem on the platform's side",
            es: "Los eventos se retrasan por un problema de la plataforma",
        }
        postponed_next {
            en: "You do not need to do anything. They wait in order, and we send them as soon as the problem is over.",
            es: "No tienes que hacer nada. Esperan en orden y los enviaremos en cuanto se resuelva el problema.",
        }
        unavailable_next {
            en: "We retry one event. The others wait until it is delivered.",
            es: "Reintentamos un evento. Los demás esperan hasta que se entregue.",
        }
        dropped { en: "The last event could not be delivered", es: "No se ha podido entregar el último evento" }
        failed { en: "The last attempt failed", es: "El último intento ha fallado" }
        disabled_by_quota {
            en: "We disabled this webhook after too many failed deliveries",
            es: "Deshabilitamos este webhook por demasiadas entregas fallidas",
        }
        why_disabled { en: "Why it was disabled", es: "Por qué se deshabilitó" }
        /// The number of failures that are allowed, and the time window.
        quota_exceeded(limit: u32, window: &str) {
            en: format!("More than {limit} attempts failed within {window}."),
            es: format!("Fallaron más de {limit} intentos en {window}."),
        }
        /// Why the log has many more failures than that.
        overlapping { en: "Failures at the same time count as one.", es: "Los fallos simultáneos cuentan como uno." }
        disabled_by_gone {
            en: "We disabled this webhook because your server answered 410 Gone",
            es: "Deshabilitamos este webhook porque tu servidor respondió 410 Gone",
        }
        disabled_by_event {
            en: "We disabled this webhook because an event failed every attempt",
            es: "Deshabilitamos este webhook porque un evento falló en todos sus intentos",
        }
        disabled_by_event_next {
            en: "The event is kept, and is sent first when you enable the webhook. If your server cannot accept it, it \
                 stops the webhook until you skip it.",
            es: "El evento se conserva y será el primero en enviarse cuando habilites el webhook. Si tu servidor no \
                 puede aceptarlo, detendrá el webhook hasta que lo omitas.",
        }
        skip { en: "Skip this event", es: "Omitir este evento" }
        disabled_manually { en: "This webhook is disabled", es: "Este webhook está deshabilitado" }
        disabled_next {
            en: "New events wait until you enable it.",
            es: "Los eventos nuevos esperan hasta que lo habilites.",
        }
        /// The limits of a backlog's age and of its events.
        waiting_limit(age: &str, events: u64) {
            en: format!("Each waits for up to {age}. After that, or beyond {events} events, the oldest can be dropped."),
            es: format!("Cada uno espera hasta {age}. Después, o a partir de {events} eventos, podemos descartar los más \
                         antiguos."),
        }
        /// The same if only the age limits it.
        waiting_age(age: &str) {
            en: format!("Each waits for up to {age}, and is then dropped."),
            es: format!("Cada uno espera hasta {age} y después se descarta."),
        }
        unverified { en: "Your endpoint has not confirmed its URL yet", es: "Tu endpoint aún no ha confirmado su URL" }
        unverified_next {
            en: "To confirm it, your receiver must return the challenge in the event endpoint.verification. The \
                 receivers below do that. Start yours, then select Verify. New events wait until then.",
            es: "Para confirmarla, tu receptor debe devolver el campo challenge del evento endpoint.verification. Los \
                 receptores de abajo ya lo hacen. Inicia el tuyo y selecciona Verificar. Hasta entonces, los eventos \
                 nuevos esperan.",
        }
        receivers { en: "Receivers that confirm the URL", es: "Receptores que confirman la URL" }
        recovers {
            en: "We try it again automatically, and enable it when an event is delivered.",
            es: "Lo probamos de nuevo automáticamente y lo habilitaremos en cuanto se entregue un evento.",
        }
        paused {
            en: "This webhook is paused because your plan does not include webhooks",
            es: "Este webhook está en pausa porque tu plan no incluye webhooks",
        }
        paused_next {
            en: "Waiting events are delivered in order once your plan includes webhooks again.",
            es: "Los eventos en espera se entregarán en orden cuando tu plan vuelva a incluir webhooks.",
        }
        last_error { en: "Last error", es: "Último error" }
        show_attempt { en: "Show this attempt", es: "Ver este intento" }
    }

    /// The steps from a failing webhook to a working one.
    Repair {
        title { en: "Repair the webhook", es: "Reparar el webhook" }
        go_on { en: "Continue the repair", es: "Continuar la reparación" }
        change_url { en: "Change URL", es: "Cambiar URL" }
        set_rate { en: "Set a maximum rate", es: "Fijar un ritmo máximo" }
        lower_rate { en: "Lower the maximum rate", es: "Bajar el ritmo máximo" }
        passed { en: "The test has passed, so this seems to be solved.", es: "La prueba ha funcionado, así que parece resuelto." }
        changed {
            en: "The settings have changed since the last failure. Test whether that has helped.",
            es: "Los ajustes han cambiado desde el último fallo. Haz una prueba para ver si ha servido.",
        }
        check_secret {
            en: "Check that your server has the new secret.",
            es: "Comprueba que tu servidor tiene el secreto nuevo.",
        }
        changed_since_test {
            en: "The settings have changed since the last test. Test again.",
            es: "Los ajustes han cambiado desde la última prueba. Vuelve a probar.",
        }
        web_page {
            en: "We cannot tell whether this is solved: a working script and a sign-in page can answer alike.",
            es: "No podemos saber si está resuelto: un script que funciona y un inicio de sesión pueden responder igual.",
        }
        /// The result of a test that something in front of the receiver has answered with an accepted status.
        swallowed {
            en: "The test counts as delivered, but your events would probably be lost.",
            es: "La prueba cuenta como entregada, pero es probable que tus eventos se pierdan.",
        }
        same_url {
            en: "The URL has not changed. Test whether it works again.",
            es: "La URL no ha cambiado. Haz una prueba para ver si vuelve a funcionar.",
        }
        shared_quota {
            en: "Your webhooks share one error quota, so the failures of others count too, even if you have deleted them.",
            es: "Tus webhooks comparten la cuota de errores, así que también cuentan los fallos de los demás, aunque los \
                 hayas eliminado.",
        }
        /// Followed by the name of a webhook that has these failures of those that the quota allows.
        quota_in_use(failures: u32, limit: u32) {
            en: format!("Another webhook has used {failures} of the {limit} failures that your webhooks share. A few \
                         more can disable this webhook. Repair or disable the other one:"),
            es: format!("Otro webhook ha usado {failures} de los {limit} fallos que comparten tus webhooks. Con unos \
                         pocos más, este podría deshabilitarse. Repara o deshabilita el otro:"),
        }
        expired {
            en: "The log no longer has the failed attempts. Test whether your server works.",
            es: "El registro ya no conserva los intentos fallidos. Haz una prueba para ver si tu servidor funciona.",
        }
        /// Another webhook, its failures, and those of this one.
        sibling(name: &str, failures: u32, own: u32) {
            en: format!("{name} had {failures} of the failures, and this webhook only {own}. They share one error quota."),
            es: format!("{name} tuvo {failures} de los fallos y este webhook solo {own}. Comparten la cuota de errores."),
        }
        /// Stands for the name of that webhook, if it was deleted.
        deleted_sibling { en: "A webhook that was deleted since", es: "Un webhook ya eliminado" }
        sibling_next(standing: Standing) -> Text {
            match standing {
                Standing::Failing => {
                    en: "This webhook may well work. Repair or disable the other one too, or this can happen again.",
                    es: "Es posible que este webhook funcione bien. Repara o deshabilita también el otro para que no se \
                         repita.",
                }
                Standing::Repaired => {
                    en: "This webhook may well work, and the other one works again.",
                    es: "Es posible que este webhook funcione bien, y el otro vuelve a funcionar.",
                }
                Standing::Disabled => {
                    en: "This webhook may well work. The other one is disabled, so it causes no more failures.",
                    es: "Es posible que este webhook funcione bien. El otro está deshabilitado, así que ya no causa fallos.",
                }
                Standing::Deleted => {
                    en: "This webhook may well work, and the other one causes no more failures.",
                    es: "Es posible que este webhook funcione bien, y el otro ya no causa fallos.",
                }
            }
        }
        open(name: &str) { en: format!("Open {name}"), es: format!("Abrir {name}") }
        allow_addresses {
            en: "The firewall can also let our addresses through:",
            es: "El firewall también puede permitir nuestras direcciones:",
        }
        check_events {
            en: "First check that the latest events have arrived in your application.",
            es: "Primero comprueba que los últimos eventos hayan llegado a tu aplicación.",
        }
        check_test {
            en: "First check that the test event has arrived.",
            es: "Primero comprueba que haya llegado el evento de prueba.",
        }
        check_first {
            en: "If not, do not select this button: events would be lost without a warning.",
            es: "Si no, no selecciones este botón: perderías eventos sin ningún aviso.",
        }
        /// Follows one of the checks above *Enable* and *Resend*.
        otherwise_lost { en: "Otherwise the events would be lost.", es: "De lo contrario, los eventos se perderían." }
        probably_has(status: u16) {
            en: format!("Your server probably already has the events to which it answered {status}, and may store them again."),
            es: format!("Es probable que tu servidor ya tenga los eventos a los que respondió {status} y puede guardarlos \
                         otra vez."),
        }
        not_repaired {
            en: "The last request to this webhook failed. Until a test passes, these events may fail too, and be dropped.",
            es: "La última solicitud a este webhook falló. Hasta que una prueba funcione, estos eventos también podrían \
                 fallar y descartarse.",
        }
        resend_hint {
            en: "After a passed test. They arrive after newer events.",
            es: "Cuando la prueba funcione. Llegan después de los eventos más recientes.",
        }
        others_disabled(webhooks: usize) {
            match webhooks {
                1 => { en: "Another webhook is still disabled:", es: "Otro webhook sigue deshabilitado:" }
                _ => {
                    en: format!("{webhooks} other webhooks are still disabled:"),
                    es: format!("Otros {webhooks} webhooks siguen deshabilitados:"),
                }
            }
        }
        what_went_wrong { en: "What went wrong", es: "Qué ha fallado" }
        what_happened { en: "What happened", es: "Qué ha pasado" }
        test_hint { en: "Sends your server a sample with invented data.", es: "Envía a tu servidor un ejemplo ficticio." }
        test_first { en: "Not sure that your server works?", es: "¿No sabes si tu servidor ya funciona?" }
        details { en: "Details", es: "Detalles" }
        enable_hint { en: "Sends the waiting events, in order.", es: "Tu servidor recibe lo pendiente, en orden." }
        accept(status: u16) { en: format!("Count {status} as delivered"), es: format!("Contar {status} como entregado") }
        accepted(status: u16) {
            en: format!("From now on, {status} counts as delivered."),
            es: format!("A partir de ahora, {status} cuenta como entregado."),
        }
    }

    /// The labels of the numbers about a webhook, and the lines below them.
    Figures {
        waiting { en: "Waiting", es: "En espera" }
        /// Followed by an age.
        oldest { en: "Oldest:", es: "El más antiguo:" }
        dropped { en: "Dropped", es: "Descartados" }
        lost { en: "Lost", es: "Perdidos" }
        /// Followed by the time at which the first dropped event expires.
        expires { en: "Kept until", es: "Se conservan hasta el" }
        /// The same in a narrow column.
        until { en: "until", es: "hasta el" }
        delivered { en: "Delivered", es: "Entregados" }
        failed { en: "Failed attempts", es: "Intentos fallidos" }
    }
}
