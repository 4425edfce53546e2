//! The texts about what became of a webhook's events: queue, error quota, attempts and dropped events.

use crate::Locale::{En, Es};
use crate::count;

texts! {
    /// An endpoint's queued events.
    Queue {
        title { en: "Queued events", es: "Eventos en cola" }
        /// The name of the page.
        tab { en: "Queue", es: "Cola" }
        /// The title of the list of events that have failed and that others wait for.
        blocked { en: "Waiting for a retry", es: "A la espera de un reintento" }
        next { en: "Next events", es: "Próximos eventos" }
        order_in_lanes {
            en: "Each lane sends its events in this order.",
            es: "Cada carril envía sus eventos en este orden.",
        }
        empty { en: "No queued events", es: "Sin eventos en cola" }
        queued(events: u64) {
            en: count(events, "queued event", "queued events"),
            es: count(events, "evento en cola", "eventos en cola"),
        }
        held_by_disabling {
            en: "No events are sent while the webhook is disabled.",
            es: "No se envían eventos mientras el webhook está deshabilitado.",
        }
        lacks_archived {
            en: "We cannot read all of them at the moment, so they may be late.",
            es: "Ahora no podemos leerlos todos, así que pueden retrasarse.",
        }
        resend_must_wait {
            en: "This webhook has a long queue. You can resend single events when it has caught up. A resend of several waits \
                 until then.",
            es: "Este webhook tiene una cola larga. Podrás reenviar eventos sueltos cuando se ponga al día. Un reenvío de varios \
                 espera hasta entonces.",
        }
        held_by_plan {
            en: "No events are sent because the plan does not include webhooks.",
            es: "No se envían eventos porque el plan no incluye webhooks.",
        }
        held_by_failure {
            en: "The endpoint is not available. Events are sent when it has recovered.",
            es: "El endpoint no está disponible. Los eventos se enviarán cuando se recupere.",
        }
        held_by_older_lanes {
            en: "The number of lanes was changed. The waiting events are moving to their new lanes.",
            es: "Se ha cambiado el número de carriles. Los eventos en espera están pasando a sus nuevos carriles.",
        }
        /// How many events are sent before another one.
        ahead(events: u64) {
            match events {
                0 => { en: "This event is the next one.", es: "Este evento es el siguiente." }
                1 => { en: "1 event is ahead of this one.", es: "Hay 1 evento por delante de este." }
                _ => {
                    en: format!("{events} events are ahead of this one."),
                    es: format!("Hay {events} eventos por delante de este."),
                }
            }
        }
        /// Followed by the first event in the lane.
        first_failed { en: "The first one has failed:", es: "El primero ha fallado:" }
        lane(number: u16) { en: format!("Lane {number}"), es: format!("Carril {number}") }
        attempt_at(number: u32) { en: format!("Attempt {number} at"), es: format!("Intento {number} a las") }
        attempt_in_progress(number: u32) {
            en: format!("Attempt {number} in progress"),
            es: format!("Intento {number} en curso"),
        }
        attempt_after_recovery(number: u32) {
            en: format!("Attempt {number} when the endpoint has recovered"),
            es: format!("Intento {number} cuando el endpoint se recupere"),
        }
        later_events(events: u64) {
            en: count(events, "later event waiting", "later events waiting"),
            es: count(events, "evento posterior a la espera", "eventos posteriores a la espera"),
        }
        retrying(retrying: usize, lanes: usize) {
            en: format!("Lanes waiting for a retry: {retrying} of {lanes}"),
            es: format!("Carriles a la espera de un reintento: {retrying} de {lanes}"),
        }
        retrying_more_than(shown: usize) {
            en: format!("More than {shown} lanes are waiting for a retry. Those with most events:"),
            es: format!("Más de {shown} carriles esperan un reintento. Los que tienen más eventos son:"),
        }
    }

    Quota {
        used(used: u32, limit: u32, window: &str) {
            en: format!("{used} of {limit} failures allowed per {window}"),
            es: format!("{used} de {limit} fallos permitidos en {window}"),
        }
        shared {
            en: "The enabled webhooks of this workspace share the quota. The one that exceeds it is disabled.",
            es: "Los webhooks habilitados de este espacio de trabajo comparten la cuota. Se deshabilita el que la \
                 supera.",
        }
        per_webhook {
            en: "The webhook is disabled when it exceeds the quota.",
            es: "El webhook se deshabilita cuando supera la cuota.",
        }
        next_expiry { en: "Oldest failure expires at", es: "El fallo más antiguo caduca a las" }
        this_webhook { en: "This webhook", es: "Este webhook" }
        other_webhooks { en: "Other webhooks", es: "Otros webhooks" }
    }

    /// The log of attempts.
    Log {
        empty { en: "No attempts yet", es: "Aún sin intentos" }
        empty_hint {
            en: "Attempts appear here when events are sent. Send a test event to check your endpoint.",
            es: "Los intentos aparecerán aquí cuando se envíen eventos. Envía un evento de prueba para comprobar tu \
                 endpoint.",
        }
        no_matches { en: "No attempts match these filters.", es: "Ningún intento coincide." }
        /// A link to an event without attempts.
        open_event {
            en: "Open the event, which has no attempts here",
            es: "Abrir el evento, que no tiene intentos aquí",
        }
        /// How many attempts are complete, and as many older failures, how many others have a summary, and for how long.
        kept(attempts: u64, older: u64, age: &str) {
            en: format!("The log keeps the last {attempts} attempts, and up to {attempts} older failures and {older} \
                         summaries, for {age}."),
            es: format!("El registro conserva durante {age} los últimos {attempts} intentos y, de los anteriores, \
                         hasta {attempts} fallos y {older} resúmenes."),
        }
        /// Both are followed by a time.
        complete_since { en: "It has every attempt since", es: "Contiene todos los intentos desde el" }
        cut_at {
            en: "Older entries were deleted early to make room for events, most recently on",
            es: "Se eliminaron entradas antiguas antes de tiempo para dejar espacio a los eventos; la última vez, el",
        }
        archived(age: &str) {
            en: format!("The log keeps events and attempts for {age}."),
            es: format!("El registro conserva los eventos y los intentos durante {age}."),
        }
        /// Two times follow.
        gap { en: "Some entries may be missing from", es: "Pueden faltar entradas desde el" }
        gap_until { en: "to", es: "hasta el" }
        incomplete {
            en: "Older entries cannot be read at the moment, so this list may be incomplete. Try again in a few minutes.",
            es: "Ahora no se pueden leer las entradas antiguas, así que la lista puede estar incompleta. Vuelve a \
                 intentarlo en unos minutos.",
        }
        nothing_recent { en: "No recent attempts.", es: "No hay intentos recientes." }
        reach { en: "How far back this goes", es: "Hasta dónde llega el registro" }
        last_hour { en: "Last hour", es: "Última hora" }
        last_day { en: "Last day", es: "Último día" }
        yesterday { en: "Yesterday", es: "Ayer" }
        last_week { en: "Last week", es: "Última semana" }
        day { en: "Day", es: "Día" }
        find { en: "Find", es: "Buscar" }
        older { en: "Look further back", es: "Buscar más atrás" }
        /// A search has stopped at a bound.
        unfinished {
            en: "The search has not reached the oldest entries yet.",
            es: "La búsqueda aún no ha llegado a las entradas más antiguas.",
        }
        time { en: "Time", es: "Hora" }
        attempt { en: "Attempt", es: "Intento" }
        /// The number of an attempt, and how many there can be.
        attempt_of(number: u32, max: usize) { en: format!("{number} of {max}"), es: format!("{number} de {max}") }
        retry_at { en: "Retry at", es: "Reintento a las" }
        dropped { en: "Dropped", es: "Descartado" }
        held { en: "Held", es: "Retenido" }
        automatic_try { en: "Automatic try", es: "Intento automático" }
        /// Beside the failure of a resent copy.
        delivered_earlier { en: "Delivered earlier", es: "Ya se había entregado" }
        events(count: usize) { en: En.events(count as u64), es: Es.events(count as u64) }
        /// The same, if the log has older ones that were not read.
        events_in_part(count: usize) {
            en: format!("{} in this part of the log", En.events(count as u64)),
            es: format!("{} en esta parte del registro", Es.events(count as u64)),
        }
        /// Followed by a time.
        counted_since {
            en: "The counts at the top may lack events that were sent before",
            es: "En las cifras de arriba pueden faltar los eventos enviados antes del",
        }
        /// How many earlier attempts an event has.
        earlier(count: usize) {
            en: crate::count(count as u64, "earlier attempt", "earlier attempts"),
            es: crate::count(count as u64, "intento anterior", "intentos anteriores"),
        }
        live_on { en: "Live updates", es: "Actualizar en directo" }
        live_off { en: "Stop live updates", es: "Dejar de actualizar" }
        new_attempts(count: usize, is_more: bool) {
            en: match (count, is_more) {
                (1, false) => "1 new attempt".to_owned(),
                (_, false) => format!("{count} new attempts"),
                (_, true) => format!("More than {count} new attempts"),
            },
            es: match (count, is_more) {
                (1, false) => "1 intento nuevo".to_owned(),
                (_, false) => format!("{count} intentos nuevos"),
                (_, true) => format!("Más de {count} intentos nuevos"),
            },
        }
        event_id { en: "Event ID", es: "ID del evento" }
        contact_id { en: "Contact ID", es: "ID del contacto" }
        http_status { en: "HTTP status", es: "Estado HTTP" }
        since { en: "Since", es: "Desde" }
        until { en: "Until", es: "Hasta" }
        more_filters { en: "More filters", es: "Más filtros" }
    }

    Charts {
        title { en: "Last 24 hours", es: "Últimas 24 horas" }
        attempts_per_hour { en: "Attempts per hour", es: "Intentos por hora" }
        response_times { en: "Attempts by response time (ms)", es: "Intentos por tiempo de respuesta (ms)" }
        response_times_unit { en: "Response time", es: "Tiempo de respuesta" }
        no_attempts { en: "No attempts", es: "Sin intentos" }
        rate(percent: &str, attempts: u64) {
            en: format!("{percent}% of {} delivered", count(attempts, "attempt", "attempts")),
            es: format!("{} % de {}", decimal(percent), count(attempts, "intento entregado", "intentos entregados")),
        }
        /// The share of attempts that succeeded.
        short_rate(percent: &str) {
            en: format!("{percent}% successful"),
            es: format!("{} % de éxito", decimal(percent)),
        }
        /// A response time below a bound, and one above it.
        under(time: &str) { en: format!("under {time}"), es: format!("menos de {time}") }
        over(time: &str) { en: format!("over {time}"), es: format!("más de {time}") }
        hour(hour: &str, delivered: u64, failed: u64) {
            en: format!("{hour} UTC: {delivered} delivered, {failed} failed"),
            es: format!("{hour} UTC: {delivered} entregados, {failed} fallidos"),
        }
        percentiles(half: &str, most: &str) {
            en: format!("Half of the attempts took {half}, and 95% took {most}."),
            es: format!("La mitad de los intentos tardó {half}, y el 95 %, {most}."),
        }
        show_table { en: "Show as a table", es: "Ver como tabla" }
        hour_column { en: "Hour from", es: "Hora desde" }
    }

    Event {
        delivered { en: "Delivered", es: "Entregado" }
        retrying { en: "Waiting for a retry", es: "A la espera de un reintento" }
        dropped { en: "Dropped", es: "Descartado" }
        on_hold { en: "Held: webhook disabled", es: "Retenido: webhook deshabilitado" }
        queued { en: "Queued", es: "En cola" }
        skipped { en: "Skipped", es: "Omitido" }
        expired {
            en: "The body is no longer stored, so the event cannot be resent.",
            es: "El cuerpo ya no se conserva, por lo que el evento no se puede reenviar.",
        }
        no_access {
            en: "Your access does not include the bodies of events.",
            es: "Tu acceso no incluye el cuerpo de los eventos.",
        }
        truncated(bytes: usize) {
            en: format!("Truncated. The full body has {bytes} bytes."),
            es: format!("Contenido recortado. El cuerpo completo tiene {bytes} bytes."),
        }
        bytes(bytes: usize) { en: count(bytes as u64, "byte", "bytes"), es: count(bytes as u64, "byte", "bytes") }
        download { en: "Download body", es: "Descargar el cuerpo" }
        formatted { en: "Formatted", es: "Con formato" }
        /// In front of a link to the event.
        open { en: "Open event", es: "Abrir evento" }
        raw { en: "Raw", es: "Original" }
        resend_hint {
            en: "Sends it after the waiting events, with the header X-Webhook-Resend: true.",
            es: "Lo envía después de los eventos en espera, con el encabezado X-Webhook-Resend: true.",
        }
        queued_again { en: "Resending the event.", es: "El evento se reenviará." }
        queued_while_disabled {
            en: "Event queued. It is sent when you enable the webhook.",
            es: "Evento en cola. Se enviará cuando habilites el webhook.",
        }
        retry { en: "Retry now", es: "Reintentar ahora" }
        retried { en: "The event is being retried.", es: "El evento se está reintentando." }
        skip { en: "Skip", es: "Omitir" }
        skip_and_enable { en: "Skip and enable", es: "Omitir y habilitar" }
        skip_question(event: &str) { en: format!("Skip event {event}?"), es: format!("¿Omitir el evento {event}?") }
        skip_sends { en: "The events behind it are sent.", es: "Se envían los eventos posteriores." }
        skip_enables {
            en: "The webhook is enabled, and gets the other events that are kept for it, in order.",
            es: "El webhook se habilita y recibe, en orden, los demás eventos que se conservan.",
        }
        skip_sends_nothing {
            en: "The webhook stays disabled. Later events wait until you enable it.",
            es: "El webhook sigue deshabilitado. Los eventos posteriores esperan hasta que lo habilites.",
        }
        skip_effect(retention: &str) {
            en: format!("The skipped event stays in Dropped for {retention}."),
            es: format!("El evento omitido se conserva en Descartados durante {retention}."),
        }
        skip_without_room {
            en: "Dropped is full, so the skipped event may not be kept there.",
            es: "La lista de Descartados está llena, así que quizá el evento omitido no se conserve.",
        }
        skipped_and_enabled { en: "Event skipped. Webhook enabled.", es: "Evento omitido. Webhook habilitado." }
        was_skipped {
            en: "Event skipped. Later events are being sent.",
            es: "Evento omitido. Se envían los eventos posteriores.",
        }
        timeline { en: "Attempts", es: "Intentos" }
        elsewhere { en: "Also sent to", es: "También enviado a" }
        /// How many logs were searched, and how many there are.
        elsewhere_searched(searched: usize, total: usize) {
            en: format!("The logs of {searched} of {total} other webhooks were searched."),
            es: format!("Se han consultado los registros de {searched} de otros {total} webhooks."),
        }
        newest(attempts: usize) {
            en: format!("The {attempts} most recent attempts are shown."),
            es: format!("Se muestran los {attempts} intentos más recientes."),
        }
        error { en: "Error", es: "Error" }
        request { en: "Request", es: "Solicitud" }
        /// In place of the URL, if it was changed too often since.
        url_changed {
            en: "The webhook's URL has changed, and the current one is shown above. This event was sent to:",
            es: "La URL del webhook ha cambiado y arriba se muestra la actual. Este evento se envió a:",
        }
        settings_changed {
            en: "The webhook's settings have changed since this attempt. Any custom headers and credentials that it had \
                 are not shown.",
            es: "La configuración del webhook ha cambiado desde este intento. No se muestran los encabezados \
                 personalizados ni las credenciales que tuviera entonces.",
        }
        no_attempts { en: "No attempts are in the log.", es: "No hay intentos en el registro." }
        unknown_url { en: "(URL no longer stored)", es: "(la URL ya no se conserva)" }
        response { en: "Response", es: "Respuesta" }
        headers { en: "Headers", es: "Encabezados" }
        no_response { en: "No response received", es: "No se ha recibido respuesta" }
        hidden_response {
            en: "Your access does not include the response, which can repeat the event.",
            es: "Tu acceso no incluye la respuesta, que puede repetir el evento.",
        }
        empty_response { en: "Empty response body", es: "Cuerpo de respuesta vacío" }
        excerpt {
            en: "The log keeps the first KiB of a response.",
            es: "El registro conserva el primer KiB de cada respuesta.",
        }
        summary {
            en: "Only a summary of this attempt is still stored.",
            es: "De este intento solo se conserva un resumen.",
        }
        curl { en: "Copy as cURL", es: "Copiar como cURL" }
        curl_file {
            en: "Download the body first. The command reads it from event.json.",
            es: "Descarga antes el cuerpo. El comando lo lee de event.json.",
        }
    }

    Dropped {
        /// Followed by a time.
        intro {
            en: "These events were not delivered. The oldest expires:",
            es: "Estos eventos no se entregaron. El primero caduca:",
        }
        empty { en: "No dropped events.", es: "Sin eventos descartados." }
        empty_hint(retention: &str) {
            en: format!("Events that we could not deliver appear here for {retention}."),
            es: format!("Los eventos que no podamos entregar aparecerán aquí durante {retention}."),
        }
        no_matches { en: "No dropped events match these filters.", es: "Ningún evento descartado coincide." }
        /// When the events were dropped.
        since { en: "Dropped since", es: "Descartados desde" }
        until { en: "Dropped until", es: "Descartados hasta" }
        dropped { en: "Dropped", es: "Descartados" }
        queued(queued: u64) {
            en: format!("Resending {}.", En.events(queued)),
            es: count(queued, "evento se reenviará.", "eventos se reenviarán."),
        }
        queued_while_disabled(queued: u64) {
            en: format!(
                "{} queued. Enable the webhook to send {}.",
                En.events(queued),
                if queued == 1 { "it" } else { "them" },
            ),
            es: match queued {
                1 => "1 evento en cola. Habilita el webhook para enviarlo.".to_owned(),
                _ => format!("{queued} eventos en cola. Habilita el webhook para enviarlos."),
            },
        }
        gone {
            en: "The event is no longer in the list. It may have been resent already.",
            es: "El evento ya no está en la lista. Es posible que ya se haya reenviado.",
        }
        see_lost {
            en: "They are not in this list. If your server still lacks them, see the overview.",
            es: "No están en esta lista. Si aún le faltan a tu servidor, consulta el resumen.",
        }
        show_discarded(events: u64) {
            en: format!("Skipped or discarded by hand, and resent only if you select them: {}", En.events(events)),
            es: format!("Omitidos o descartados a mano, que solo se reenvían si los eliges: {}", Es.events(events)),
        }
        by_retries { en: "All attempts failed", es: "Intentos agotados" }
        by_backlog { en: "Queue limit reached", es: "Límite de la cola alcanzado" }
        by_age { en: "Age limit reached", es: "Límite de antigüedad alcanzado" }
        manually { en: "Discarded manually", es: "Descartado manualmente" }
    }

    /// Resending many events at once.
    Replay {
        title { en: "Resend events", es: "Reenviar eventos" }
        counted(events: u64) { en: format!("Resend {}", En.events(events)), es: format!("Reenviar {}", Es.events(events)) }
        lost { en: "Resend lost events", es: "Reenviar los eventos perdidos" }
        lost_and_dropped { en: "Resend lost and dropped events", es: "Reenviar los eventos perdidos y descartados" }
        dropped { en: "Dropped events", es: "Eventos descartados" }
        delivered { en: "Delivered events", es: "Eventos entregados" }
        dropped_and_delivered { en: "Delivered and dropped events", es: "Eventos entregados y descartados" }
        left_out {
            en: "Events that are still waiting, or whose body is not kept, are left out.",
            es: "No se incluyen los eventos que siguen en espera ni aquellos cuyo cuerpo no se conserva.",
        }
        by_arrival {
            en: "This period is when we received the events, so the number can differ from the list. To include events that \
                 had been waiting since earlier, choose an earlier start.",
            es: "Este periodo se refiere a cuándo recibimos los eventos, así que la cifra puede no coincidir con la lista. \
                 Para incluir los que ya estaban en espera, elige un inicio anterior.",
        }
        only_recent {
            en: "Older events cannot be read at the moment, so these are only the most recent ones. To resend all, try again \
                 in a few minutes.",
            es: "Ahora no se pueden leer los eventos antiguos, así que estos son solo los más recientes. Para reenviarlos \
                 todos, vuelve a intentarlo en unos minutos.",
        }
        include_discarded {
            en: "Include events that were skipped or discarded by hand",
            es: "Incluir los eventos omitidos o descartados a mano",
        }
        exclude_discarded {
            en: "Leave out events that were skipped or discarded by hand",
            es: "Excluir los eventos omitidos o descartados a mano",
        }
        resent_left_out {
            en: "Dropped and lost events that you have already resent are not offered again.",
            es: "Los eventos descartados y perdidos que ya has reenviado no se ofrecen otra vez.",
        }
        with_discarded {
            en: "This includes any events that were skipped or discarded by hand.",
            es: "Se incluyen los eventos omitidos o descartados a mano.",
        }
        without_discarded {
            en: "Events that were skipped or discarded by hand are left out.",
            es: "No se incluyen los eventos omitidos o descartados a mano.",
        }
        /// Followed by a period.
        received { en: "Received", es: "Recibidos" }
        older_uncounted {
            en: "These are the recently dropped events. To look for older ones, press Resend events when these have been sent.",
            es: "Estos son los eventos descartados recientemente. Para buscar otros más antiguos, pulsa Reenviar eventos \
                 cuando se hayan enviado.",
        }
        estimated {
            en: "This period has too many events to count exactly. All that match are sent. For an exact number, choose a \
                 shorter period.",
            es: "Este periodo tiene demasiados eventos para contarlos con exactitud. Se enviarán todos los que coincidan. \
                 Para ver la cifra exacta, elige un periodo más corto.",
        }
        question_estimated(matched: u64) {
            match matched {
                0 => { en: "Resend all events that match?", es: "¿Reenviar todos los eventos que coincidan?" }
                _ => {
                    en: format!("Resend about {}?", En.events(matched)),
                    es: format!("¿Reenviar aproximadamente {}?", Es.events(matched)),
                }
            }
        }
        started_uncounted { en: "Started to resend the events that match.", es: "Se ha iniciado el reenvío de los eventos que coincidan." }
        back { en: "Go back", es: "Volver" }
        since { en: "Received since", es: "Recibidos desde" }
        until { en: "Received until", es: "Recibidos hasta" }
        no_matches { en: "No stored events match.", es: "Ningún evento conservado coincide." }
        question(matched: u64) {
            en: format!("Resend {}?", En.events(matched)),
            es: format!("¿Reenviar {}?", Es.events(matched)),
        }
        order {
            en: "They are sent in their original order, but after newer events that are already delivered or queued.",
            es: "Se envían en su orden original, pero después de eventos más recientes que ya se entregaron o están en \
                 cola.",
        }
        while_disabled {
            en: "This webhook is disabled. The events are sent when you enable it.",
            es: "Este webhook está deshabilitado. Los eventos se enviarán cuando lo habilites.",
        }
        started(matched: u64) {
            en: format!("Started to resend {}.", En.events(matched)),
            es: format!("Se ha iniciado el reenvío de {}.", Es.events(matched)),
        }
        /// How many events were delivered, and how many there are in total.
        running(delivered: u64, total: u64) {
            en: format!("Resending events: {delivered} of {total} delivered"),
            es: format!("Reenvío en curso. Entregados: {delivered} de {total}"),
        }
        done(delivered: u64, total: u64) {
            en: format!("Resend finished: {delivered} of {total} delivered"),
            es: format!("Reenvío terminado. Entregados: {delivered} de {total}"),
        }
        cancelled(delivered: u64, total: u64) {
            en: format!("Resend stopped: {delivered} of {total} delivered"),
            es: format!("Reenvío detenido. Entregados: {delivered} de {total}"),
        }
        /// A number follows each of these four. The first is not the backlog, which has only a few of the copies.
        waiting { en: "Remaining", es: "Pendientes" }
        failed { en: "Failed", es: "Fallidos" }
        unsent { en: "Not sent", es: "Sin enviar" }
        unknown { en: "Result not recorded", es: "Sin resultado registrado" }
        unsent_after_stop {
            en: "Dropped events that were not sent are still dropped. A new resend of delivered events starts from the first one.",
            es: "Los descartados que no se enviaron siguen descartados. Un nuevo reenvío de eventos entregados empieza por el \
                 primero.",
        }
        unsent_because_gone {
            en: "Some events were deleted, withdrawn or sent in another way before their turn came.",
            es: "Algunos eventos se eliminaron, se retiraron o se enviaron de otra forma antes de que llegara su turno.",
        }
        already_running { en: "A resend is already running", es: "Ya hay un reenvío en curso" }
        one_at_a_time {
            en: "A webhook has one resend at a time. To resend other events, wait for this one to finish, or stop it.",
            es: "Un webhook solo admite un reenvío a la vez. Para reenviar otros eventos, espera a que termine o detenlo.",
        }
        /// A time follows.
        last { en: "Last resend", es: "Último reenvío" }
        cancel { en: "Stop resending", es: "Detener el reenvío" }
    }
}

/// A number with a decimal comma.
fn decimal(number: &str) -> String {
    number.replace('.', ",")
}
