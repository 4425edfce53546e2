//! What became of a webhook's events, in Spanish.

use super::{events, queued_events};
use crate::texts::count;
use crate::texts::history::{Charts, Dropped, Event, Log, Queue, Quota, Replay};
use crate::texts::pace::{Delay, Rate};

pub const QUEUE: Queue = Queue {
    title: "Eventos en cola",
    tab: "Cola",
    blocked: "A la espera de un reintento",
    next: "Próximos eventos",
    order_in_lanes: "Cada carril envía sus eventos en este orden.",
    empty: "Sin eventos en cola",
    queued: queued_events,
    held_by_disabling: "No se envían eventos mientras el webhook está deshabilitado.",
    held_by_failure: "El endpoint no está disponible. Los eventos se enviarán cuando se recupere.",
    held_by_older_lanes: "Se ha cambiado el número de carriles. Primero se envían los eventos de los carriles anteriores.",
    ahead: |events| match events {
        0 => "Este evento es el siguiente.".to_owned(),
        1 => "Hay 1 evento por delante de este.".to_owned(),
        _ => format!("Hay {events} eventos por delante de este."),
    },
    first_failed: "El primero ha fallado:",
    held_by_plan: "No se envían eventos porque el plan no incluye webhooks.",
    lane: |number| format!("Carril {number}"),
    attempt_at: |number| format!("Intento {number} a las"),
    attempt_in_progress: |number| format!("Intento {number} en curso"),
    attempt_after_recovery: |number| format!("Intento {number} cuando el endpoint se recupere"),
    later_events: |events| count(events, "evento posterior a la espera", "eventos posteriores a la espera"),
    retrying: |retrying, lanes| format!("Carriles a la espera de un reintento: {retrying} de {lanes}"),
    retrying_more_than: |shown| {
        format!("Más de {shown} carriles esperan un reintento. Los que tienen más eventos son:")
    },
};

pub const DELAY: Delay = Delay {
    starting: "El webhook se acaba de habilitar, por lo que al principio los eventos se envían despacio.",
    backlog_time: |time| format!("A este ritmo, los eventos en cola tardarán {time}."),
    overloaded: "Llegan más eventos de los que permite el ritmo máximo.",
};

pub const RATE: Rate = Rate {
    title: "Ritmo máximo",
    hint: "Solo si tu servidor o herramienta limita las solicitudes que acepta. Deja los campos vacíos para usar el valor \
           del espacio de trabajo.",
    events: "Eventos",
    per_seconds: "Periodo en segundos",
    burst: "Seguidos tras una pausa",
    value: |rate| {
        let events = events(rate.events.into());
        let period = match rate.per_seconds {
            1 => "por segundo".to_owned(),
            seconds => format!("en {seconds} segundos"),
        };
        match rate.burst {
            1 => format!("{events} {period}"),
            burst => format!("{events} {period}, hasta {burst} seguidos tras una pausa"),
        }
    },
    of_workspace_hint: "Se aplica a cada webhook que no tenga un ritmo propio. Deja los campos vacíos para no limitarlo. \
                        Cuando la plataforma actualiza el espacio de trabajo con la API, sustituye este valor.",
    saved: |workspace| format!("Se ha guardado el ritmo máximo de {workspace}."),
};

pub const QUOTA: Quota = Quota {
    used: |used, limit, window| format!("{used} de {limit} fallos permitidos en {window}"),
    shared: "Los webhooks habilitados de este espacio de trabajo comparten la cuota. Se deshabilita el que la supera.",
    per_webhook: "El webhook se deshabilita cuando supera la cuota.",
    next_expiry: "El fallo más antiguo caduca a las",
    this_webhook: "Este webhook",
    other_webhooks: "Otros webhooks",
};

pub const LOG: Log = Log {
    empty: "Aún sin intentos",
    empty_hint: "Los intentos aparecerán aquí cuando se envíen eventos. Envía un evento de prueba para comprobar \
                 tu endpoint.",
    no_matches: "Ningún intento coincide.",
    open_event: "Abrir el evento, que no tiene intentos aquí",
    kept: |attempts, older, age| {
        format!(
            "El registro conserva durante {age} los últimos {attempts} intentos y, de los anteriores, hasta {attempts} fallos y \
             {older} resúmenes."
        )
    },
    complete_since: "Contiene todos los intentos desde el",
    cut_at: "Se eliminaron entradas antiguas antes de tiempo para dejar espacio a los eventos; la última vez, el",
    time: "Hora",
    attempt: "Intento",
    attempt_of: |number, max| format!("{number} de {max}"),
    retry_at: "Reintento a las",
    dropped: "Descartado",
    on_hold: "En espera",
    later_gone: "Ya no está en el registro",
    events: |count| events(count as u64),
    earlier: |count| if count == 1 { "1 anterior".to_owned() } else { format!("{count} anteriores") },
    live_on: "Actualizar en directo",
    live_off: "Dejar de actualizar",
    new_attempts: |count, is_more| match (count, is_more) {
        (1, false) => "1 intento nuevo".to_owned(),
        (_, false) => format!("{count} intentos nuevos"),
        (_, true) => format!("Más de {count} intentos nuevos"),
    },
    event_id: "ID del evento",
    contact_id: "ID del contacto",
    http_status: "Estado HTTP",
    since: "Desde",
    until: "Hasta",
    more_filters: "Más filtros",
};

pub const CHARTS: Charts = Charts {
    title: "Últimas 24 horas",
    attempts_per_hour: "Intentos por hora",
    response_times: "Intentos por tiempo de respuesta (ms)",
    response_times_unit: "Tiempo de respuesta",
    no_attempts: "Sin intentos",
    rate: |percent, attempts| {
        format!("{} % de {}", decimal(percent), count(attempts, "intento entregado", "intentos entregados"))
    },
    short_rate: |percent| format!("{} % de éxito", decimal(percent)),
    under: |time| format!("menos de {time}"),
    over: |time| format!("más de {time}"),
    hour: |hour, delivered, failed| format!("{hour} UTC: {delivered} entregados, {failed} fallidos"),
    percentiles: |half, most| format!("La mitad de los intentos tardó {half}, y el 95 %, {most}."),
    show_table: "Ver como tabla",
    hour_column: "Hora desde",
};

fn decimal(number: &str) -> String {
    number.replace('.', ",")
}

pub const EVENT: Event = Event {
    delivered: "Entregado",
    retrying: "A la espera de un reintento",
    dropped: "Descartado",
    on_hold: "En espera: webhook deshabilitado",
    queued: "En cola",
    skipped: "Omitido",
    expired: "El cuerpo ya no se conserva, por lo que el evento no se puede reenviar.",
    truncated: |bytes| format!("Contenido recortado. El cuerpo completo tiene {bytes} bytes."),
    bytes: |bytes| count(bytes as u64, "byte", "bytes"),
    download: "Descargar el cuerpo",
    formatted: "Con formato",
    open: "Abrir evento",
    raw: "Original",
    resend_hint: "Lo envía después de los eventos en espera, con el encabezado X-Webhook-Resend: true.",
    queued_again: "El evento se volverá a enviar.",
    queued_while_disabled: "Evento en cola. Se enviará cuando habilites el webhook.",
    retry: "Reintentar ahora",
    retried: "El evento se está reintentando.",
    skip: "Saltar",
    skip_question: |event| format!("¿Saltar el evento {event}?"),
    skip_effect: |retention| {
        format!(
            "Se envían los eventos posteriores. Lo encontrarás en Descartados y podrás reenviarlo durante {retention}."
        )
    },
    was_skipped: "Evento descartado. Se envían los eventos posteriores.",
    timeline: "Intentos",
    elsewhere: "También enviado a",
    elsewhere_searched: |searched, total| {
        format!("Se han consultado los registros de {searched} de otros {total} webhooks.")
    },
    newest: |attempts| format!("Se muestran los {attempts} intentos más recientes."),
    error: "Error",
    request: "Solicitud",
    unknown_url: "(la URL ya no se conserva)",
    response: "Respuesta",
    headers: "Encabezados",
    no_response: "No se ha recibido respuesta",
    empty_response: "Cuerpo de respuesta vacío",
    excerpt: "El registro conserva el primer KiB de cada respuesta.",
    summary: "De este intento solo se conserva un resumen.",
    curl: "Copiar como cURL",
    curl_file: "Descarga antes el cuerpo. El comando lo lee de event.json.",
};

pub const DROPPED: Dropped = Dropped {
    intro: "Estos eventos no se entregaron. Reenvíalos antes de que caduquen. El primero caduca:",
    empty: "Sin eventos descartados.",
    empty_hint: |retention| {
        format!("Los eventos que no podamos entregar aparecerán aquí durante {retention}, y podrás reenviarlos.")
    },
    no_matches: "Ningún evento descartado coincide.",
    since: "Descartados desde",
    until: "Descartados hasta",
    dropped: "Descartados",
    queued: |queued| count(queued, "evento se volverá a enviar.", "eventos se volverán a enviar."),
    queued_while_disabled: |queued| match queued {
        1 => "1 evento en cola. Habilita el webhook para enviarlo.".to_owned(),
        _ => format!("{queued} eventos en cola. Habilita el webhook para enviarlos."),
    },
    gone: "El evento ya no está en la lista. Es posible que ya se haya reenviado.",
    by_retries: "Intentos agotados",
    by_backlog: "Límite de la cola alcanzado",
    by_age: "Límite de antigüedad alcanzado",
    manually: "Descartado manualmente",
};

pub const REPLAY: Replay = Replay {
    title: "Reenviar eventos",
    hint: "Reenvía todos los eventos que coincidan, en su orden original. Verás cuántos son antes de que se envíe nada.",
    dropped: "Eventos descartados",
    delivered: "Eventos entregados que aún se conservan",
    dropped_and_delivered: "Ambos",
    since: "Recibidos desde",
    until: "Recibidos hasta",
    no_matches: "Ningún evento conservado coincide.",
    question: |matched| format!("¿Reenviar {}?", events(matched)),
    order: "Se envían en su orden original, pero después de eventos más recientes que ya se entregaron o están en cola.",
    while_disabled: "Este webhook está deshabilitado. Los eventos se enviarán cuando lo habilites.",
    started: |matched| count(matched, "evento se volverá a enviar.", "eventos se volverán a enviar."),
    running: |resent, matched| format!("Reenvío en curso: {resent} de {matched} eventos en cola"),
    done: |resent, matched| format!("Eventos reenviados: {resent} de {matched}"),
    cancelled: |resent, matched| format!("Reenvío detenido: {resent} de {matched} eventos en cola"),
    cancel: "Detener el reenvío",
};
