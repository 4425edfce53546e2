//! A webhook's state and settings, in Spanish.

use super::queued_events;
use crate::texts::count;
use crate::texts::webhook::{
    Check, Conditions, Confirm, EndpointForm, Overview, Secret, Settings, State, Test, Webhooks,
};

pub const STATE: State = State {
    new: "Nuevo",
    healthy: "Operativo",
    retrying: "Reintentando",
    failing: "Con fallos",
    disabled_automatically: "Deshabilitado automáticamente",
    disabled_manually: "Deshabilitado manualmente",
    unverified: "Pendiente de verificación",
    paused: "En pausa",
    no_attempts: "Aún sin eventos",
    by_quota: "Demasiados fallos",
    by_gone: "HTTP 410 Gone",
    not_in_plan: "Su plan no incluye webhooks",
    last_delivery: "Última entrega",
    changed: |state| format!("Nuevo estado: {state}"),
};

pub const WEBHOOKS: Webhooks = Webhooks {
    add: "Añadir webhook",
    connect: "Conectar",
    search_label: "URL, descripción, ID de evento o de contacto",
    total: |total| count(total as u64, "webhook", "webhooks"),
    matches: |matches, total| format!("{matches} de {}", count(total as u64, "webhook", "webhooks")),
    no_matches: "Ningún webhook coincide",
    last_24_hours: "Últimas 24 horas",
    response_time: "Tiempo de respuesta",
    and_more: |names, more| format!("{names} y {more} más"),
    test: "Probar",
    intro: "Los webhooks avisan a sus sistemas cuando ocurre algo en este espacio de trabajo: un contacto nuevo, un \
            mensaje, una conversación cerrada.",
    how_it_works: "Introduzca la URL de su endpoint y elija los eventos. Enviamos cada evento en una solicitud HTTP \
                   POST firmada, en orden, y reintentamos las entregas fallidas.",
    available_events: "Eventos disponibles:",
    available_plans: |plans| format!("Los webhooks están disponibles en estos planes: {plans}."),
    not_in_plan: "Este plan no incluye webhooks",
    current_plan: |plan| format!("Este espacio de trabajo tiene el plan {plan}."),
    paused_by_plan: "Sus webhooks están en pausa. No reciben eventos nuevos. Los eventos en cola se entregarán en orden \
                     cuando su plan vuelva a incluir webhooks.",
};

pub const OVERVIEW: Overview = Overview {
    tabs: "Páginas de este webhook",
    title: "Resumen",
    latest_attempts: "Últimos intentos",
    all_attempts: "Todos los intentos",
    new: "A la espera del primer evento",
    new_next: "Los eventos aparecerán aquí en cuanto ocurra algo en este espacio de trabajo. Envíe un evento de prueba \
               para comprobar ahora su endpoint.",
    healthy: "Los eventos se entregan con normalidad",
    retrying: "Un evento ha fallado y se reintentará",
    retrying_next: "Los eventos posteriores esperan hasta que este se entregue o se descarte. Compruebe qué respondió \
                    su endpoint.",
    unavailable: "Su endpoint no está disponible",
    unavailable_next: "Reintentamos un evento. Los demás esperan hasta que se entregue.",
    dropped: "No se ha podido entregar el último evento",
    dropped_next: "Corrija su endpoint y reenvíe el evento. Lo encontrará en Descartados.",
    failed: "El último intento ha fallado",
    failed_next: "Compruebe qué respondió su endpoint.",
    disabled_by_quota: "Deshabilitamos este webhook por demasiadas entregas fallidas",
    quota_exceeded: |failure, window| format!("Fue el fallo número {failure} en {window}."),
    overlapping: "Los fallos simultáneos cuentan como uno.",
    disabled_by_gone: "Deshabilitamos este webhook porque su endpoint respondió 410 Gone",
    disabled_manually: "Este webhook está deshabilitado",
    disabled_next: |queued| match queued {
        0 => "Corrija su endpoint si fallaba y habilite el webhook.".to_owned(),
        _ => format!(
            "Corrija su endpoint si fallaba y habilite el webhook. Entonces podrá entregar en orden {}.",
            queued_events(queued)
        ),
    },
    unverified: "Su endpoint aún no ha confirmado su URL",
    unverified_next: "Para confirmarla, su receptor debe devolver el campo challenge del evento endpoint.verification. \
                      Los receptores de abajo ya lo hacen. Inicie el suyo y seleccione Verificar. Hasta entonces, los \
                      eventos nuevos esperan.",
    receivers: "Receptores que confirman la URL",
    recovers: "Lo probamos de nuevo automáticamente y lo habilitaremos en cuanto se entregue un evento.",
    paused: "Este webhook está en pausa porque su plan no incluye webhooks",
    paused_next: "Los eventos en cola se entregarán en orden cuando su plan vuelva a incluir webhooks.",
    show_attempt: "Ver el último intento",
};

pub const TEST: Test = Test {
    intro: "Envía ahora un evento de muestra firmado a su endpoint. No espera a otros eventos, y un fallo no cuenta para \
            la cuota de errores.",
    send: "Enviar evento de prueba",
    delivered: |ms| format!("Evento de prueba entregado en {ms} ms."),
    failed: |error, ms| format!("El evento de prueba ha fallado tras {ms} ms: {error}."),
    not_an_object: "El evento no se ha enviado: debe ser un objeto JSON.",
};

pub const SETTINGS: Settings = Settings {
    title: "Ajustes",
    id: "ID",
    delivery: "Entrega",
    changed: "Último cambio",
    remove: "Deshabilitar o eliminar",
    disable_hint: "Un webhook deshabilitado no envía nada. Sus eventos esperan en la cola.",
    delete_hint: "Eliminar un webhook no se puede deshacer.",
    enabled: "Webhook habilitado. Los eventos en cola se entregan en orden.",
    enabled_and_discarded: |discarded| {
        format!("Webhook habilitado. {}.", count(discarded, "evento descartado", "eventos descartados"))
    },
    enabled_but_failing: |error| format!("Webhook habilitado, pero el evento de prueba ha fallado: {error}."),
    disabled: "Webhook deshabilitado. Los eventos nuevos esperarán hasta que lo habilite.",
    already_disabled: "Este webhook ya está deshabilitado.",
    deleted: "Webhook eliminado.",
    deleted_and_dropped: |dropped| {
        format!("Webhook eliminado. {}.", count(dropped, "evento descartado", "eventos descartados"))
    },
};

pub const CONFIRM: Confirm = Confirm {
    cannot_undo: "Esta acción no se puede deshacer.",
    enable: |webhook| format!("¿Habilitar {webhook}?"),
    enable_effect: "Antes enviamos un evento de prueba para comprobar que su endpoint responde.",
    verify: |webhook| format!("¿Verificar {webhook}?"),
    verify_effect: "Enviamos a su endpoint un texto aleatorio. Si lo devuelve, habilitamos el webhook.",
    deliver: |queued| match queued {
        1 => "Entregar el evento en cola".to_owned(),
        _ => format!("Entregar en orden los {}", queued_events(queued)),
    },
    discard: |queued| format!("Descartar {}", queued_events(queued)),
    discard_effect: |retention| format!("Los encontrará en Descartados y podrá reenviarlos durante {retention}."),
    still_failing: |error| {
        format!(
            "Su endpoint sigue fallando: {error}. Si habilita el webhook, sus fallos cuentan para la cuota de errores."
        )
    },
    enable_anyway: "Habilitar de todos modos",
    disable: |webhook| format!("¿Deshabilitar {webhook}?"),
    disable_effect: |queued| match queued {
        0 => "Dejamos de enviar eventos. Los eventos nuevos esperan en la cola.".to_owned(),
        _ => format!("Dejamos de enviar eventos. Esperan {} y todos los nuevos.", queued_events(queued)),
    },
    disable_undo: "Puede volver a habilitar el webhook en cualquier momento.",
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
    rotate_undo: "Puede hacer el cambio antes, en cuanto su receptor acepte el secreto nuevo. La rotación no se puede \
                  deshacer.",
    rotating: "Ya hay otra rotación en curso. Esta no terminará antes que ella, a menos que la finalice.",
    switch_after: "Cambiar al secreto nuevo después de",
    hours: |hours| count(hours.into(), "hora", "horas"),
};

pub const ENDPOINT_FORM: EndpointForm = EndpointForm {
    edit: "Editar webhook",
    errors: |errors| format!("El webhook no se ha guardado. Corrija {}:", count(errors as u64, "error", "errores")),
    url: "URL del endpoint",
    url_hint: |limit| format!("Recibe los eventos por HTTP POST. Debe responder con 200 OK en un máximo de {limit}."),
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
    other_plans: |plans| format!("No incluido en su plan. Disponible en: {plans}."),
    description: "Descripción (opcional)",
    advanced: "Configuración avanzada",
    lanes_hint: |lanes_max| {
        format!(
            "Con 1 carril, todos los eventos se entregan en orden, de uno en uno. Con más carriles, los eventos de \
             contactos distintos se entregan en paralelo y los de cada contacto siguen en orden. De 1 a {lanes_max}."
        )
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
    replace_hint: "Para cambiar un valor, vuelva a introducir el encabezado arriba.",
    remove: "Quitar",
    saved: "Webhook guardado.",
};

pub const SECRET: Secret = Secret {
    added: "Webhook creado",
    rotated: "Nuevo secreto de firma",
    shown: "Secreto de firma",
    keep: "Quien tenga este secreto puede enviar eventos falsificados a su receptor. Puede volver a mostrarlo en \
           Firma.",
    show: "Mostrar secreto",
    next_steps: "A continuación, inicie uno de los receptores de abajo con este secreto, abra el webhook y envíe un \
                 evento de prueba.",
    next_verify: "A continuación, inicie uno de los receptores de abajo con este secreto, abra el webhook y seleccione \
                  Verificar. Hasta entonces no recibe eventos.",
    verify: "Verificar firmas",
    verify_intro: "Cada solicitud va firmada, para que su receptor distinga nuestros eventos de los falsificados.",
    standard_intro: "Esta firma cubre el ID del evento, la hora y el cuerpo. Sigue Standard Webhooks, que tiene \
                     bibliotecas para la mayoría de los lenguajes.",
    body_intro: "Esta firma solo cubre el cuerpo, por lo que no protege contra solicitudes que alguien haya grabado.",
    schemes: "Encabezado de la firma",
    recommended: |header| format!("{header} (recomendado)"),
    open_webhook: "Ir al webhook",
    rotate: "Rotar secreto",
    rotate_intro: "Crea un secreto nuevo. El anterior sigue siendo válido hasta 72 horas, para actualizar su receptor sin \
                   interrupciones.",
    rotation: "Rotación en curso",
    rotation_steps: "Configure su receptor para que acepte tanto el secreto nuevo como el anterior. Después, finalice la \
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
    hint: "Separe varios valores con comas. El evento debe cumplir todas las condiciones.",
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
        format!("Revise la condición de «{name}»: no consta que estos eventos tengan {path}. ¿Quiso decir {nearest}?")
    },
};

pub const CHECK: Check = Check {
    title: "Comprobar una firma",
    hint: "Pegue una solicitud tal como la recibió su receptor. Si una firma no es válida, verá la causa.",
    check: "Comprobar",
    valid: "válida.",
    valid_with_earlier: "válida, pero hecha con el secreto anterior, porque hay una rotación en curso.",
};
