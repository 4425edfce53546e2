//! Setting a webhook up, in Spanish.

use super::events;
use crate::texts::setup::{AfterLastAttempt, Exclusions, Help, Setup};

pub const SETUP: Setup = Setup {
    test_title: "Comprueba que funciona",
    test_hint: "Envía un evento de muestra a tu URL y mira cómo responde. Los eventos reales se envían desde ahora.",
    send_test: "Enviar una prueba",
    show_code: "Código para verificar las firmas",
    delivery_hint: "Adónde van los eventos y cuáles se envían.",
    other_events: "Otros tipos de evento",
    other_events_hint: "Sepáralos con comas. order.* abarca todos los tipos que empiezan por «order.».",
    custom_signature: |header| {
        format!(
            "Las solicitudes también se firman en {header}, con el mismo secreto. Si ya verificas ese encabezado, conserva tu código."
        )
    },
    such_as: "p. ej.",
    credentials: "Credenciales, encabezados y claves",
    example: "Por ejemplo, solo contactos de México o Colombia:",
    without_effect: "Sin efecto: este evento no está seleccionado",
    activity_hint: "Quién cambió este webhook y cuándo.",
    show_activity: "Ver actividad",
    yes: "Sí",
    no: "No",
    no_limit: "Sin límite",
    no_headers: "Los encabezados que pegaste no contienen ninguna firma. Pega todos los de la solicitud, uno por línea o \
                 como JSON.",
    missing_header: |name| format!("Entre los encabezados que pegaste falta {name}. Pega todos los de la solicitud."),
};

pub const AFTER_LAST_ATTEMPT: AfterLastAttempt = AfterLastAttempt {
    title: "Si un evento sigue fallando",
    drop: "Descartarlo y continuar",
    drop_hint: |kept| format!("Los siguientes se envían sin él. Te avisamos y puedes reenviarlo durante {kept}."),
    hold: "Detener el webhook y conservarlo",
    hold_hint: |waiting, size, age| {
        format!(
            "Los eventos esperan mientras quepan en la cola ({}, {size} MiB, {age}). Si nos falta espacio, las colas más \
             largas pierden antes sus eventos más antiguos. A cambio, un solo evento defectuoso \
             detiene el webhook hasta que lo saltes, o corrijas tu servidor y lo habilites.",
            events(waiting)
        )
    },
};

pub const EXCLUSIONS: Exclusions = Exclusions {
    state: "Revisar condiciones",
    title: "Ningún evento cumple las condiciones",
    some: |excluded, total| {
        format!("Las condiciones excluyeron {excluded} de {} en las últimas 24 horas.", events(total))
    },
    all: |excluded| {
        let events = events(excluded);
        format!("En las últimas 24 horas, las condiciones excluyeron todos los eventos a los que se aplican: {events}.")
    },
    review: "Revisar condiciones",
};

pub const HELP: Help = Help {
    title: "Ayuda sobre webhooks",
    intro: "Qué le enviamos a tu servidor y qué tiene que hacer. Comparte esta página con quien lo administre: no necesita \
            una cuenta para leerla.",
    request_title: "Qué recibes",
    request: "Cada evento es una solicitud HTTP POST con un cuerpo JSON. Acepta los campos y tipos de evento que no \
              conozcas. Lleva estos encabezados:",
    headers: [
        ("webhook-id", "El ID del evento. Es el mismo en todos los intentos."),
        ("webhook-timestamp", "Cuándo se envió la solicitud, en segundos Unix."),
        ("webhook-signature", "Demuestra que la solicitud es nuestra."),
        ("X-Webhook-Event", "El tipo de evento, como contact.created."),
        ("X-Webhook-Sequence", "El número del evento en este webhook."),
        ("X-Webhook-Test", "Solo en los eventos de prueba. Sus datos son ficticios, así que no los guardes."),
    ],
    response_title: "Cómo responder",
    response: |statuses, limit| {
        format!(
            "Responde con el estado {statuses} en un máximo de {limit}. Cualquier otro estado o una redirección cuentan como \
             fallo."
        )
    },
    respond_first: "Guarda el evento, responde y procésalo después. El siguiente evento espera tu respuesta.",
    duplicates: "Un evento puede llegar dos veces. Ignóralo si ya procesaste su webhook-id.",
    failure_title: "Si una entrega falla",
    retries: |waits| {
        format!("Lo reintentamos tras estas esperas: {waits}. Los eventos posteriores esperan para mantener el orden.")
    },
    then_dropped: "Tras el último intento, el evento se descarta y puedes reenviarlo desde Eventos. Si prefieres que el \
                   webhook se detenga, elígelo en la configuración avanzada.",
    then_held: "Tras el último intento, el webhook se detiene y conserva el evento. Si prefieres descartarlo, elígelo en la \
                configuración avanzada.",
    quota: |limit, window| {
        format!(
            "Con más de {limit} fallos en {window}, deshabilitamos el webhook y te avisamos. Corrige tu servidor y selecciona \
             Habilitar para recibir los eventos que te faltan."
        )
    },
    raw_body: "Verifica el cuerpo tal como llegó, antes de analizarlo. El secreto está en los ajustes del webhook, donde \
               también puedes comprobar una solicitud cuya firma falla.",
};
