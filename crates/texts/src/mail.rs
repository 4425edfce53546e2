//! The sentences of e-mails. A name in braces stands for a value, which [`fill`](crate::fill) inserts.

mod occasion;

pub use self::occasion::Occasion;

use crate::Text;

texts! {
    /// The sentences of e-mails in one language.
    Mail {
        /// Begins the subject.
        title(occasion: Occasion) -> Text {
            match occasion {
                Occasion::Quota => { en: "Webhook disabled", es: "Webhook deshabilitado" }
                Occasion::Exhausted => { en: "Webhook disabled", es: "Webhook deshabilitado" }
                Occasion::Gone => { en: "Webhook disabled", es: "Webhook deshabilitado" }
                Occasion::Manual => { en: "Webhook disabled manually", es: "Webhook deshabilitado manualmente" }
                Occasion::Recovered => { en: "Webhook enabled again", es: "Webhook habilitado de nuevo" }
                Occasion::HostRecovered => { en: "Webhook outage is over", es: "La caída del webhook ha terminado" }
                Occasion::QuotaWarning => { en: "Webhook failing", es: "Webhook con fallos" }
                Occasion::Certificate => {
                    en: "Client certificate expires soon",
                    es: "El certificado de cliente caduca pronto",
                }
                Occasion::Dropping => { en: "Webhook missing events", es: "Webhook con eventos descartados" }
                Occasion::Expiring => { en: "Dropped events expire soon", es: "Los eventos descartados caducan pronto" }
                Occasion::Behind => { en: "Webhook falling behind", es: "Webhook con retraso" }
                Occasion::Delayed => { en: "Webhook is behind", es: "Webhook atrasado" }
                Occasion::Filling => { en: "Webhook queue filling up", es: "La cola del webhook se está llenando" }
                Occasion::Waiting => { en: "Webhook still disabled", es: "El webhook sigue deshabilitado" }
                Occasion::Aging => { en: "Queued events expire soon", es: "Los eventos en cola caducan pronto" }
                Occasion::Evicted => { en: "Webhook missing events", es: "Webhook con eventos eliminados" }
                Occasion::Swallowed => { en: "Webhook missing events", es: "Webhook con eventos que no llegan" }
            }
        }
        /// The first paragraph.
        opening(occasion: Occasion) -> Text {
            match occasion {
                Occasion::Quota => {
                    en: "We disabled this webhook in {workspace} on {at}, because more than {limit} delivery attempts \
                         failed within {window}.",
                    es: "Deshabilitamos este webhook de {workspace} el {at}, porque en {window} fallaron más de \
                         {limit} intentos de entrega.",
                }
                Occasion::Exhausted => {
                    en: "We disabled this webhook in {workspace} on {at}, because the last attempt to deliver an event \
                         failed.",
                    es: "Deshabilitamos este webhook de {workspace} el {at}, porque falló el último intento de \
                         entregar un evento.",
                }
                Occasion::Gone => {
                    en: "We disabled this webhook in {workspace} on {at}, because your server answered with status 410 \
                         (Gone).",
                    es: "Deshabilitamos este webhook de {workspace} el {at}, porque tu servidor respondió con el \
                         código 410 (Gone).",
                }
                Occasion::Manual => {
                    en: "This webhook in {workspace} was disabled manually on {at}.",
                    es: "Este webhook de {workspace} se deshabilitó manualmente el {at}.",
                }
                Occasion::Recovered => {
                    en: "This webhook in {workspace} works again. It was disabled after failed deliveries. We tried it \
                         again, it accepted an event on {at}, and we have enabled it.",
                    es: "Este webhook de {workspace} vuelve a funcionar. Estaba deshabilitado por fallos de entrega. \
                         Lo probamos de nuevo, aceptó un evento el {at} y lo hemos habilitado.",
                }
                Occasion::HostRecovered => {
                    en: "The service that hosts this webhook in {workspace} had an outage, which is over. The webhook is \
                         enabled, and we are sending the events that it missed. You do not need to do anything.",
                    es: "El servicio que aloja este webhook de {workspace} sufrió una caída, que ya ha terminado. El webhook \
                         está habilitado y estamos enviando los eventos que no recibió. No tienes que hacer nada.",
                }
                Occasion::QuotaWarning => {
                    en: "{failures} delivery attempts to this webhook in {workspace} failed within {window}. If there \
                         are more than {limit}, we disable it.",
                    es: "En {window} fallaron {failures} intentos de entrega a este webhook de {workspace}. Si superan \
                         los {limit}, lo deshabilitaremos.",
                }
                Occasion::Certificate => {
                    en: "The client certificate that we show the server of this webhook in {workspace} expires on \
                         {certificate_expires}.",
                    es: "El certificado de cliente que presentamos al servidor de este webhook de {workspace} caduca \
                         el {certificate_expires}.",
                }
                Occasion::Dropping => {
                    en: "This webhook in {workspace} has missed events.",
                    es: "Hay eventos que no han llegado a este webhook de {workspace}.",
                }
                Occasion::Expiring => {
                    en: "This webhook in {workspace} has missed events that we will soon delete.",
                    es: "Pronto eliminaremos eventos que no llegaron a este webhook de {workspace}.",
                }
                Occasion::Behind => {
                    en: "This webhook in {workspace} is behind, and we are running out of room for its events. If \
                         that continues, we delete the oldest ones.",
                    es: "Este webhook de {workspace} va con retraso y se agota el espacio para sus eventos. Si sigue \
                         así, eliminaremos los más antiguos.",
                }
                Occasion::Delayed => {
                    en: "This webhook in {workspace} has been behind for over an hour, and is not about to catch up.",
                    es: "Este webhook de {workspace} lleva más de una hora atrasado y tardará en ponerse al día.",
                }
                Occasion::Filling => {
                    en: "On {at}, the queue of this webhook in {workspace} was at least half full. Once it is full, we \
                         may have to delete the oldest events.",
                    es: "El {at}, la cola de este webhook de {workspace} superaba la mitad. Si se llena, podríamos \
                         eliminar los eventos más antiguos.",
                }
                Occasion::Waiting => {
                    en: "This webhook in {workspace} is still disabled, and its events have been waiting for days.",
                    es: "Este webhook de {workspace} sigue deshabilitado y sus eventos llevan días en espera.",
                }
                Occasion::Aging => {
                    en: "The oldest events of this webhook in {workspace} have waited for almost {kept_for}. After that, \
                         we drop them.",
                    es: "Los eventos más antiguos de este webhook de {workspace} llevan casi {kept_for} en espera. \
                         Después los descartaremos.",
                }
                Occasion::Evicted => {
                    en: "We ran out of room for the events of this webhook in {workspace}. On {at}, we began to delete \
                         the oldest ones. More may follow.",
                    es: "Se agotó el espacio para los eventos de este webhook de {workspace}. El {at} empezamos a \
                         eliminar los más antiguos. Podríamos eliminar más.",
                }
                Occasion::Swallowed => {
                    en: "On {at}, this webhook in {workspace} got an answer that shows that its event probably did not \
                         arrive. Such events count as delivered, so they are not retried.",
                    es: "El {at}, este webhook de {workspace} recibió una respuesta que indica que su evento probablemente \
                         no llegó. Esos eventos cuentan como entregados, así que no se reintentan.",
                }
            }
        }
        /// The first paragraph if all webhooks of the workspace share the error quota.
        shared_quota {
            en: "We disabled this webhook in {workspace} on {at}, because more than {limit} delivery attempts in the \
                 workspace failed within {window}.",
            es: "Deshabilitamos este webhook de {workspace} el {at}, porque en {window} fallaron más de {limit} \
                 intentos de entrega del espacio de trabajo.",
        }
        shared_quota_warning {
            en: "{failures} delivery attempts to the webhooks of {workspace} failed within {window}. If there are more \
                 than {limit}, we disable the webhook that failed last.",
            es: "En {window} fallaron {failures} intentos de entrega a los webhooks de {workspace}. Si superan los \
                 {limit}, deshabilitaremos el último webhook que haya fallado.",
        }
        /// What ends the wait, at a webhook that is or is not enabled automatically.
        enabled(recovers: bool) -> Text {
            match recovers {
                true => { en: "it works again or you enable it", es: "vuelva a funcionar o lo habilites" }
                false => { en: "you enable it again", es: "vuelvas a habilitarlo" }
            }
        }
        /// The first paragraph if the certificate has been removed since.
        certificate_removed {
            en: "The client certificate that we show the server of this webhook in {workspace} expires soon.",
            es: "El certificado de cliente que presentamos al servidor de este webhook de {workspace} caduca pronto.",
        }
        /// What introduces the webhook in a warning about a shared quota.
        most_failures { en: "This webhook failed most often:", es: "Este es el webhook que más ha fallado:" }
        last_failure_at {
            en: "The last of these failures, on {at}, was at this webhook:",
            es: "El último de esos fallos, el {at}, se produjo en este webhook:",
        }
        at_stake(events: &str, deadline: &str) {
            en: format!("Not delivered: {events}, kept until {deadline} if there is room."),
            es: format!("Sin entregar: {events}. Los conservamos hasta el {deadline}, si hay espacio."),
        }
        /// The same for a backlog that only its age limits.
        at_stake_until(events: &str, deadline: &str) {
            en: format!("Not delivered: {events}, kept until {deadline}."),
            es: format!("Sin entregar: {events}. Los conservamos hasta el {deadline}."),
        }
        event_is_held {
            en: "The webhook is set to keep an event whose last attempt fails, so that event is still first in line.",
            es: "El webhook está configurado para conservar el evento cuyo último intento falla, así que ese evento \
                 sigue siendo el primero de la cola.",
        }
        while_disabled {
            en: "The events of a disabled webhook wait until {enabled}.",
            es: "Los eventos de un webhook deshabilitado quedan en espera hasta que {enabled}.",
        }
        why_dropped {
            en: "We drop an event when its last attempt fails, or when it cannot wait any longer, and do not resend it \
                 unless you ask.",
            es: "Descartamos un evento cuando falla su último intento o cuando no puede esperar más, y solo lo \
                 reenviamos si lo pides.",
        }
        deleted { en: "deleted since", es: "eliminado después" }
        waiting { en: "Waiting now", es: "En espera ahora" }
        waiting_note {
            en: "Kept in order for up to {kept_for}, as long as there is room.",
            es: "Se conservan en orden hasta {kept_for}, mientras haya espacio.",
        }
        waiting_age_note { en: "Kept in order for up to {kept_for}.", es: "Se conservan en orden hasta {kept_for}." }
        dropped { en: "Dropped", es: "Descartados" }
        dropped_note {
            en: "You can resend all until {dropped_expire}, when the oldest expires.",
            es: "Puedes reenviarlos todos hasta el {dropped_expire}, cuando caduca el más antiguo.",
        }
        /// The same if another step comes before resending, or enabling restores them.
        dropped_kept_note {
            en: "All are kept until {dropped_expire}, when the oldest expires.",
            es: "Se conservan todos hasta el {dropped_expire}, cuando caduca el más antiguo.",
        }
        /// Dropped events that are no longer stored.
        gone { en: "No longer stored", es: "Ya no se conservan" }
        gone_note { en: "These cannot be resent.", es: "No se pueden reenviar." }
        /// The same events, if the archive has them.
        lost { en: "Lost from the queue", es: "Perdidos de la cola" }
        lost_note {
            en: "The event history keeps each for up to {archived_for} after we received it.",
            es: "El historial de eventos conserva cada uno hasta {archived_for} después de recibirlo.",
        }
        lost_copies(copies: u64) {
            en: format!("Resent copies among them: {copies}. Your server may already have those events."),
            es: format!("Copias reenviadas entre ellos: {copies}. Puede que tu servidor ya tenga esos eventos."),
        }
        /// Follows the advice to resend lost events.
        history_incomplete {
            en: "The history is incomplete and may lack some of them, so also check whether your system lacks data.",
            es: "El historial está incompleto y podrían faltar algunos, así que comprueba también si a tu sistema le \
                 faltan datos.",
        }
        resend_lost {
            en: "Once the webhook is delivering events, open it to resend the lost ones.",
            es: "Cuando el webhook esté entregando eventos, ábrelo para reenviar los perdidos.",
        }
        /// Follows a warning that events will be deleted, with or without an archive that has them.
        after_deletion(is_archived: bool) -> Text {
            match is_archived {
                true => {
                    en: "Deleted events can only be resent from the event history, for up to {archived_for} \
                         after we received them.",
                    es: "Los eliminados solo se pueden reenviar desde el historial de eventos, hasta {archived_for} \
                         después de que los recibiéramos.",
                }
                false => { en: "Deleted events cannot be resent.", es: "Los eliminados no se pueden reenviar." }
            }
        }
        fetch_gone {
            en: "Check whether your system lacks data, and get it from {platform} in another way.",
            es: "Comprueba si a tu sistema le faltan datos y obtenlos de {platform} por otra vía.",
        }
        what_happened { en: "What happened", es: "Qué pasó" }
        likely_cause { en: "Likely cause", es: "Causa probable" }
        what_to_do { en: "What to do", es: "Qué hacer" }
        answer_in_time {
            en: "Make sure that your server answers with status {success} within {timeout}.",
            es: "Asegúrate de que tu servidor responda con el código {success} en un máximo de {timeout}.",
        }
        channel_gone {
            en: "We disabled this webhook in {workspace} on {at}, because its chat channel is not available.",
            es: "Deshabilitamos este webhook de {workspace} el {at}, porque su canal de chat no está disponible.",
        }
        /// Follows the first paragraph of a warning about a delay, if its length is known.
        late {
            en: "New events arrive about {delay} late.",
            es: "Los eventos nuevos llegan con un retraso aproximado de {delay}.",
        }
        our_outage {
            en: "An outage on our side has kept us from sending events.",
            es: "Una interrupción de nuestro servicio nos ha impedido enviar eventos.",
        }
        after_our_outage {
            en: "Your server needs no change. We send the waiting events in order as soon as we can.",
            es: "No tienes que cambiar nada en tu servidor. Enviaremos en orden los eventos en espera lo antes posible.",
        }
        starting {
            en: "The webhook was just enabled. We send slowly at first, to protect your server, and speed up \
                 automatically.",
            es: "El webhook se acaba de habilitar. Al principio enviamos despacio para proteger tu servidor y después \
                 aceleramos automáticamente.",
        }
        /// Follows the advice on the repair, with the label of the recommended button.
        select(button: &str) {
            en: format!("Then open the webhook, and select {button}."),
            es: format!("Después, abre el webhook y selecciona {button}."),
        }
        leads_to_enable {
            en: "That page then leads you to Enable, and the waiting events arrive in order.",
            es: "Esa página te llevará hasta Habilitar, y los eventos en espera llegarán en orden.",
        }
        enable {
            en: "Open the webhook, and select Enable. The waiting events arrive in order.",
            es: "Abre el webhook y selecciona Habilitar. Los eventos en espera llegarán en orden.",
        }
        dropped_after_test {
            en: "Once a test passes, that page offers the dropped events.",
            es: "Cuando la prueba funcione, esa página te ofrecerá los eventos descartados.",
        }
        swallowed_after_test {
            en: "Once a test passes, that page offers to resend the events that did not arrive.",
            es: "Cuando la prueba funcione, esa página te ofrecerá reenviar los eventos que no llegaron.",
        }
        resend_swallowed {
            en: "Ask whoever runs the site to exempt this URL from the bot filter, and then resend the events.",
            es: "Pide a quien administra el sitio que excluya esta URL del filtro de bots y, después, reenvía los eventos.",
        }
        test_and_enable {
            en: "Then open the webhook, select Test, and then Enable. The waiting events arrive in order.",
            es: "Después, abre el webhook, selecciona Probar y luego Habilitar. Los eventos en espera llegarán en orden.",
        }
        until_enabled {
            en: "The webhook gets no events until you enable it.",
            es: "El webhook no recibirá eventos hasta que lo habilites.",
        }
        enable_if_unintended {
            en: "If this was intended, nothing. Otherwise, enable the webhook: the waiting events then arrive in \
                 order.",
            es: "Si fue intencional, nada. Si no, habilita el webhook y llegarán en orden los eventos en espera.",
        }
        with_dropped {
            en: "You can include dropped events that fit into the queue.",
            es: "Puedes incluir los eventos descartados que quepan en la cola.",
        }
        with_all_dropped { en: "You can include dropped events.", es: "Puedes incluir los eventos descartados." }
        or_skip {
            en: "If your server can never accept the first event, skip that event before you enable the webhook.",
            es: "Si tu servidor nunca va a aceptar el primer evento, omítelo antes de habilitar el webhook.",
        }
        /// In place of `until_enabled`, if the webhook is enabled automatically.
        retried_at {
            en: "We try the webhook again automatically, next on {retried_at}, and enable it when it works.",
            es: "Probaremos el webhook de nuevo automáticamente, la próxima vez el {retried_at}, y lo habilitaremos \
                 cuando funcione.",
        }
        resend_dropped {
            en: "Resend the dropped events that you need before they expire.",
            es: "Reenvía los eventos descartados que necesites antes de que caduquen.",
        }
        replace_certificate {
            en: "Before that, enter a new certificate in the settings of the webhook. Afterwards, your server may \
                 refuse its events.",
            es: "Antes de esa fecha, introduce un certificado nuevo en la configuración del webhook. Después, tu \
                 servidor podría rechazar los eventos.",
        }
        enabled_again { en: "It has been enabled again since.", es: "Ya se volvió a habilitar." }
        disabled_again { en: "It has been disabled again since.", es: "Después se volvió a deshabilitar." }
        fails_after_outage {
            en: "The service that hosts this webhook in {workspace} had an outage, which is over. We enabled the webhook, but it \
                 has been disabled again since. Open it to see why.",
            es: "El servicio que aloja este webhook de {workspace} sufrió una caída, que ya ha terminado. Habilitamos el webhook, \
                 pero después se volvió a deshabilitar. Ábrelo para ver el motivo.",
        }
        nothing_to_do { en: "You don't need to do anything.", es: "No tienes que hacer nada." }
        enable_button { en: "Test and enable the webhook", es: "Probar y habilitar el webhook" }
        resend_button { en: "Resend the missing events", es: "Reenviar los eventos que faltan" }
        open_button { en: "Open the webhook", es: "Abrir el webhook" }
        /// Where the platform has its webhooks.
        path {
            en: "In {platform}, you find it under {menu_path}.",
            es: "En {platform}, lo encuentras en {menu_path}.",
        }
        path_to_enable {
            en: "In {platform}, go to {menu_path}, and select Enable in the Action column.",
            es: "En {platform}, ve a {menu_path} y selecciona Habilitar en la columna Acción.",
        }
        signatures { en: "How to verify signatures", es: "Cómo verificar las firmas" }
        failed_attempts {
            en: "Latest failed attempts to this webhook",
            es: "Últimos intentos fallidos de este webhook",
        }
        last_failure { en: "Last failure, on {failed_at}", es: "Último fallo, el {failed_at}" }
        others { en: "Other webhooks with failed attempts", es: "Otros webhooks con intentos fallidos" }
        footer {
            en: "{platform} · workspace {workspace_id}, webhook {endpoint_id}, notice {notice_id}",
            es: "{platform} · espacio de trabajo {workspace_id}, webhook {endpoint_id}, aviso {notice_id}",
        }
        /// Between the last two statuses that count as delivered.
        or { en: "or", es: "o" }
    }
}
