//! A webhook's state and settings, in Spanish.

use super::{plan_names, queued_events};
use crate::texts::count;
use crate::texts::webhook::{Check, Conditions, Confirm, EndpointForm, Secret, Settings, State, Test, Webhooks};

pub const STATE: State = State {
    new: "Nuevo",
    healthy: "Operativo",
    dropped: "Faltan eventos",
    retrying: "Reintentando",
    failing: "Con fallos",
    disabled_automatically: "Deshabilitado automáticamente",
    disabled_manually: "Deshabilitado manualmente",
    unverified: "Pendiente de verificación",
    paused: "En pausa",
    no_attempts: "Aún sin eventos",
    by_quota: "Demasiados fallos",
    by_gone: "HTTP 410 Gone",
    by_event: "Un evento agotó sus intentos",
    not_in_plan: "Tu plan no incluye webhooks",
    last_delivery: "Última entrega",
    changed: |state| format!("Nuevo estado: {state}"),
};

pub const WEBHOOKS: Webhooks = Webhooks {
    add: "Añadir webhook",
    connect: "Conectar",
    search_label: "URL, descripción, ID de evento o de contacto",
    find: "Buscar un evento o un contacto",
    total: |total| count(total as u64, "webhook", "webhooks"),
    matches: |matches, total| format!("{matches} de {}", count(total as u64, "webhook", "webhooks")),
    no_matches: "Ningún webhook coincide",
    last_24_hours: "Últimas 24 horas",
    response_time: "Tiempo de respuesta",
    and_more: |names, more| format!("{names} y {more} más"),
    test: "Probar",
    intro: "Los webhooks avisan al instante a tus sistemas cuando cambia un contacto, un mensaje o una conversación.",
    available_plans: |plans| format!("Los webhooks están disponibles en estos planes: {}.", plan_names(plans)),
    not_in_plan: "Este plan no incluye webhooks",
    current_plan: |plan| format!("Este espacio de trabajo tiene el plan {}.", plan_names(plan)),
    paused_by_plan: "Tus webhooks están en pausa. No reciben eventos nuevos. Los eventos en cola se entregarán en orden \
                     cuando tu plan vuelve a incluir webhooks.",
};

pub const TEST: Test = Test {
    intro: "Envía a tu endpoint una muestra firmada con datos inventados y el encabezado X-Webhook-Test: true. No espera \
            a otros eventos, y un fallo no cuenta para la cuota de errores.",
    send: "Enviar evento de prueba",
    delivered: |ms| format!("Evento de prueba entregado en {ms} ms."),
    failed: |error, ms| format!("El evento de prueba ha fallado tras {ms} ms: {error}."),
    not_an_object: "El evento no se ha enviado: debe ser un objeto JSON.",
};

pub const SETTINGS: Settings = Settings {
    title: "Ajustes",
    id: "ID",
    external_id: "ID externo",
    success: "Estados que cuentan como entregado",
    statuses: |rule| rule.in_words("200–299", "o"),
    delivery: "Entrega",
    changed: "Último cambio",
    remove: "Deshabilitar o eliminar",
    disable_hint: "Un webhook deshabilitado no envía nada. Sus eventos esperan en la cola.",
    delete_hint: "Eliminar un webhook no se puede deshacer.",
    disabled: "Webhook deshabilitado. Los eventos nuevos esperarán hasta que lo habilites.",
    already_disabled: "Este webhook ya está deshabilitado.",
    deleted: "Webhook eliminado.",
    deleted_and_dropped: |dropped| {
        format!("Webhook eliminado. {}.", count(dropped, "evento descartado", "eventos descartados"))
    },
};

pub const CONFIRM: Confirm = Confirm {
    cannot_undo: "Esta acción no se puede deshacer.",
    disable: |webhook| format!("¿Deshabilitar {webhook}?"),
    disable_effect: |queued| match queued {
        0 => "Dejamos de enviar eventos. Los eventos nuevos esperan en la cola.".to_owned(),
        _ => format!("Dejamos de enviar eventos. Esperan {} y todos los nuevos.", queued_events(queued)),
    },
    disable_undo: "Puedes volver a habilitar el webhook en cualquier momento.",
    delete: |webhook| format!("¿Eliminar {webhook}?"),
    delete_effect: |queued| match queued {
        0 => "Se eliminan su registro y sus eventos descartados. No tiene eventos en cola.".to_owned(),
        _ => format!("Se eliminan {}, su registro y sus eventos descartados.", queued_events(queued)),
    },
    rotate: |webhook| format!("¿Rotar el secreto de {webhook}?"),
    rotate_standard: "webhook-signature: hasta el cambio, las solicitudes llevan una firma con el secreto nuevo y otra con \
                      el anterior. Los receptores que verifican este encabezado siguen funcionando.",
    rotate_body: "X-Webhook-Signature: hasta el cambio, las solicitudes se firman con el secreto anterior; después, con el \
                  nuevo.",
    rotate_undo: "Puedes hacer el cambio antes, en cuanto tu receptor acepte el secreto nuevo. La rotación no se puede \
                  deshacer.",
    rotating: "Ya hay otra rotación en curso. Esta no terminará antes que ella, a menos que la finalices.",
    switch_after: "Cambiar al secreto nuevo después de",
    hours: |hours| count(hours.into(), "hora", "horas"),
};

pub const ENDPOINT_FORM: EndpointForm = EndpointForm {
    edit: "Editar webhook",
    errors: |errors| format!("El webhook no se ha guardado. Corrige {}:", count(errors as u64, "error", "errores")),
    url: "URL del endpoint",
    url_hint: |statuses, limit| {
        format!("Recibe los eventos por HTTP POST. Debe responder con {statuses} en un máximo de {limit}.")
    },
    url_valid: "URL válida",
    all_events: "Todos los eventos, incluidos los tipos futuros",
    selected_events: "Solo los eventos seleccionados",
    subject: |subject| match subject {
        "conversation" => "Conversaciones",
        "contact" => "Contactos",
        "message" => "Mensajes",
        "comment" => "Comentarios",
        _ => "Otros",
    },
    common_uses: "Usos habituales:",
    sample: "Evento de ejemplo",
    deprecated: "Obsoleto",
    other_plans: |plans| format!("No incluido en tu plan. Disponible en: {}.", plan_names(plans)),
    description: "Descripción (opcional)",
    advanced: "Configuración avanzada",
    lanes_hint: |lanes_max| {
        format!(
            "Con 1, todos los eventos llegan en orden, de uno en uno. Con más, los de contactos distintos se envían a la \
             vez y los de cada contacto siguen en orden. Hasta {lanes_max}."
        )
    },
    timeout: "Tiempo de espera",
    timeout_hint: |default, max| {
        format!("Segundos que esperamos tu respuesta, hasta {max}. Si lo dejas vacío, son {default}.")
    },
    recover: "Volver a habilitar automáticamente",
    recover_hint: "Si deshabilitamos el webhook por demasiados fallos, lo probamos de nuevo cada cierto tiempo y lo \
                   habilitamos en cuanto se entrega un evento.",
    headers_hint: |headers_max| {
        format!(
            "Uno por línea, por ejemplo Authorization: Bearer abc. Hasta {headers_max} encabezados. Los valores no \
             volverán a mostrarse."
        )
    },
    current_headers: "Encabezados actuales",
    replace_hint: "Para cambiar un valor, vuelve a introducir el encabezado arriba.",
    remove: "Quitar",
    saved: "Webhook guardado.",
};

pub const SECRET: Secret = Secret {
    added: "Webhook creado",
    rotated: "Nuevo secreto de firma",
    shown: "Secreto de firma",
    keep: "Quien tenga este secreto puede enviar eventos falsificados a tu receptor. Puedes volver a mostrarlo en \
           Ajustes.",
    show: "Mostrar secreto",
    next_verify: "A continuación, inicia uno de los receptores de abajo con este secreto, abre el webhook y selecciona \
                  Verificar. Hasta entonces no recibe eventos.",
    verify: "Verificar firmas",
    verify_intro: "Cada solicitud va firmada, para que tu receptor distinga nuestros eventos de los falsificados.",
    standard_intro: "Esta firma cubre el ID del evento, la hora y el cuerpo. Sigue Standard Webhooks, que tiene \
                     bibliotecas para la mayoría de los lenguajes.",
    body_intro: "Esta firma solo cubre el cuerpo, por lo que no protege contra solicitudes que alguien haya grabado.",
    schemes: "Encabezado de la firma",
    recommended: |header| format!("{header} (recomendado)"),
    open_webhook: "Ir al webhook",
    rotate: "Rotar secreto",
    rotate_intro: "Al rotarlo se crea un secreto nuevo. El anterior sigue siendo válido hasta 72 horas, para que actualices \
                   tu receptor sin interrupciones.",
    rotation: "Rotación en curso",
    rotation_steps: "Configura tu receptor para que acepte tanto el secreto nuevo como el anterior. Después, finaliza la \
                     rotación: a partir de entonces solo firma el secreto nuevo.",
    previous_until: "secreto anterior hasta",
    oldest_until: |secrets| format!("el más antiguo de {secrets} secretos hasta"),
    both_until: "ambos secretos hasta",
    all_until: |secrets| format!("los {secrets} secretos hasta"),
    finish_rotation: "Finalizar rotación",
    rotation_finished: "Rotación finalizada. Solo firma el secreto nuevo.",
};

pub const CONDITIONS: Conditions = Conditions {
    title: "Solo algunos",
    hint: "Separa varios valores con comas. El evento debe cumplir todas las condiciones.",
    message_type: "Tipo de mensaje",
    channel: "Canal",
    sender: "Enviado por",
    closed_by: "Cerrada por",
    tag: "Etiqueta",
    tag_action: "Cambio",
    tag_added: "Etiqueta asignada",
    tag_removed: "Etiqueta quitada",
    pattern: "Otras condiciones (patrón JSON)",
    try_it: "Probar con eventos recientes",
    tried: |matched, total| match total {
        0 => "No hay eventos recientes de este tipo.".to_owned(),
        _ => format!("Se habrían enviado {matched} de {total} eventos recientes."),
    },
    sent: "Enviado",
    not_sent: "No enviado",
    unknown_path: |name, path, nearest| {
        format!("Revisa la condición de «{name}»: no consta que estos eventos tengan {path}. ¿Querías decir {nearest}?")
    },
};

pub const CHECK: Check = Check {
    title: "Comprobar una firma",
    hint: "Pega una solicitud tal como la recibió tu receptor, con los encabezados uno por línea o como JSON. Si una firma \
           no es válida, verás la causa.",
    check: "Comprobar",
    valid: "válida.",
    valid_with_earlier: "válida, pero hecha con el secreto anterior, porque hay una rotación en curso.",
};
