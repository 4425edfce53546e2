//! The pages for administrators and the demo, in Spanish.

use recadero_core::decide::notice::Channel;
use recadero_core::store::notice_status::NoticeStatus;

use crate::texts::platform::{Attention, Demo, Rejected, Search, Workspaces};

pub const WORKSPACES: Workspaces = Workspaces {
    title: "Espacios de trabajo",
    search_label: "Nombre, correo o ID",
    search: "Buscar",
    clear_search: "Borrar búsqueda",
    empty: "Aún no hay espacios de trabajo. Créalos con la API.",
    no_matches: "Ningún espacio de trabajo coincide con la búsqueda",
    plan: "Plan",
    without_webhooks: "Webhooks no incluidos",
    notified: "Correos de aviso",
    revoke: "Revocar tokens",
    revoke_question: |workspace| format!("¿Revocar todos los tokens de {workspace}?"),
    revoke_effect: "Todos los tokens actuales de este espacio de trabajo dejarán de funcionar en un segundo, y se \
                    cerrará la sesión de quienes la iniciaron con uno de ellos. Puedes crear tokens nuevos con la API.",
    revoked: |workspace| format!("Se han revocado todos los tokens de {workspace}."),
};

pub const ATTENTION: Attention = Attention {
    title: "Requiere atención",
    failing: "Con fallos",
    enabled: "Habilitados",
    disabled: "Deshabilitados",
    paused: "En pausa",
    disabled_list: "Deshabilitados (los más recientes primero)",
    failing_list: "Con fallos (próximo reintento primero)",
    workspaces_list: "Espacios de trabajo afectados",
    all_well: "Todos los webhooks funcionan.",
    none_failing: "Ningún webhook con fallos",
    none_disabled: "Ningún webhook deshabilitado",
    list_limit: |limit| {
        format!("Cada lista muestra hasta {limit} webhooks. Solo estos se cuentan por causa y por host.")
    },
    cause: "Causa",
    last_attempt: "Último fallo",
    failing_since: "Con fallos desde",
    failing_since_before: "Con fallos desde antes de",
    notice: |channel, status| {
        let name = match channel {
            Channel::Mail => "Correo de aviso",
            Channel::Slack => "Aviso en Slack",
            Channel::Teams => "Aviso en Teams",
            Channel::Webhook | Channel::Amqp => "Aviso a una URL",
        };
        match status {
            Some(NoticeStatus::Sent) => format!("{name} enviado"),
            Some(NoticeStatus::Failed) => format!("{name} fallido"),
            Some(NoticeStatus::NoRecipients) => format!("{name} no enviado: sin destinatarios"),
            None => format!("{name} pendiente"),
        }
    },
    by_cause: "Por causa",
    by_host: "Por host",
    others: "Otros",
};

pub const REJECTED: Rejected = Rejected {
    title: "Eventos rechazados",
    intro: "Estos eventos no se pueden entregar tal como están. Se conservan sin cambios en RabbitMQ, los más antiguos \
            primero. Corrige la causa y vuelve a publicarlos. Los que sigan sin ser válidos volverán a esta lista.",
    empty: "Sin eventos rechazados",
    unknown_workspace: "Desconocido",
    bytes: |bytes| format!("{bytes} bytes"),
    replay: "Volver a publicar",
    replay_all: "Volver a publicar todos",
    replayed: |replayed, remaining| match remaining {
        0 => format!("Eventos publicados de nuevo: {replayed}."),
        _ => format!("Eventos publicados de nuevo: {replayed}. Quedan {remaining}: repite la acción para continuar."),
    },
};

pub const DEMO: Demo = Demo {
    title: "Demostración",
    intro: "Junto a esta consola funcionan cinco receptores, cada uno detrás de un webhook del espacio de trabajo de \
            demostración. Haz que uno falle y abre su webhook: los intentos fallan y se reintentan, la cuota de \
            errores se agota y el webhook se deshabilita. Después, restablece el receptor y habilita el webhook. Los \
            eventos que le faltan se entregan en orden.",
    receivers: "Receptores",
    receiver: "Receptor",
    behaviour: "Comportamiento",
    behaviour_of: |receiver| format!("Comportamiento del receptor {receiver}"),
    changed: |receiver, behaviour| format!("El receptor {receiver} tiene ahora el comportamiento «{behaviour}»."),
    healthy: "Operativo",
    slow: "Lento",
    failing: "Con errores",
    hanging: "Sin respuesta",
    recovering: "En recuperación",
    emails: "Correos electrónicos",
    no_emails: "Aún no hay correos. Aparecen cuando un webhook que falla descarta eventos o se deshabilita.",
    to: |recipients| format!("Para {recipients}"),
};

pub const SEARCH: Search = Search {
    title: "Búsqueda",
    label: "Cliente, webhook o evento",
    hint: "Escribe parte del nombre o del correo de un espacio de trabajo, parte de la descripción o de la URL de un \
           webhook, o el ID de un espacio de trabajo, un webhook o un evento. Para un contacto, pon delante el ID del \
           espacio de trabajo: acme 12345.",
    is_incomplete: "No se han podido leer algunos datos, así que pueden faltar resultados. El registro del servicio indica cuáles.",
    is_partial: "Aún no se ha buscado en todos los espacios de trabajo.",
    further: "Seguir buscando",
    no_results: "Sin resultados.",
    in_logs: "Eventos con este ID de evento o de contacto",
    search_logs: "Buscar eventos con este ID de evento o de contacto",
    not_in_logs: "Ningún evento tiene este ID de evento o de contacto",
    searched: |searched, total| format!("Se han consultado los registros de {searched} de {total} webhooks."),
};
