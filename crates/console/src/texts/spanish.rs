//! The console in Spanish (with *tú*, as used in Spain). Only words that differ have other texts for Latin America, so
//! sentences avoid such words.

use super::webhook::Webhooks;
use super::{Actions, ErrorPage, Outcome, Shell, SignIn, Terms, Texts, count};

mod audit;
mod batches;
mod enable;
mod erasure;
mod event_list;
mod history;
mod lists;
mod mistakes;
mod notices;
mod overview;
mod platform;
mod problems;
mod receiver;
mod remarks;
mod setup;
mod webhook;

pub static TEXTS: Texts = SPANISH;

pub static LATIN_AMERICAN_TEXTS: Texts =
    Texts { webhooks: Webhooks { add: "Agregar webhook", ..webhook::WEBHOOKS }, ..SPANISH };

const SPANISH: Texts = Texts {
    language: "es",
    language_name: "Español",
    problem: problems::problem,
    failure: problems::failure,
    remarks: remarks::remarks,
    rejection: problems::rejection,
    mistake: mistakes::mistake,
    actions: Actions {
        cancel: "Cancelar",
        clear_filters: "Quitar filtros",
        close: "Cerrar",
        copy: "Copiar",
        copied: "Copiado",
        delete: "Eliminar",
        disable: "Deshabilitar",
        edit: "Editar",
        enable: "Habilitar",
        filter: "Filtrar",
        more: "Más",
        verify: "Verificar",
        resend: "Reenviar",
        save: "Guardar",
    },
    terms: Terms {
        action: "Acción",
        all_events: "Todos los eventos",
        any: "Todos",
        attempts: "Intentos",
        body: "Cuerpo",
        custom_headers: "Encabezados personalizados",
        dropped_events: "Eventos descartados",
        duration: "Duración",
        error_quota: "Cuota de errores",
        event: "Evento",
        event_type: "Tipo de evento",
        events: "Eventos",
        lanes: "Envíos simultáneos",
        next_attempt: "Próximo intento",
        none: "Ninguno",
        oldest_event: "Evento en cola más antiguo",
        queued: "En cola",
        reason: "Motivo",
        received: "Recibido",
        resent: "Reenviado",
        result: "Resultado",
        signing_secret: "Secreto de firma",
        since: "Desde",
        status: "Estado",
        webhook: "Webhook",
        webhooks: "Webhooks",
        workspace: "Espacio de trabajo",
    },
    outcome: Outcome {
        delivered: "Entregado",
        failed: "Fallido",
        skipped: "Omitido",
        unsubscribed: "Omitido: suscripción cancelada",
        erased: "Omitido: datos eliminados",
    },
    lists: lists::LISTS,
    shell: Shell {
        skip_to_content: "Saltar al contenido",
        breadcrumbs: "Ruta de navegación",
        administration: "Administración",
        back: "Volver",
        workspace: |name, plan| format!("{name} (plan {})", plan_names(plan)),
        read_only: "Solo lectura",
        view_as_customer: "Ver como cliente",
        viewing_as_customer: "Ves este espacio de trabajo como lo ve el cliente. No puedes cambiar nada.",
        end_view: "Volver a la vista de administración",
        sign_out: "Cerrar sesión",
        time_zone: "Zona horaria:",
        api_documentation: "Documentación de la API",
    },
    error_page: ErrorPage {
        not_found: "No encontrado",
        access_denied: "Acceso denegado",
        unavailable: "No disponible temporalmente",
        other: "Se ha producido un error",
        home: "Volver a la consola",
    },
    sign_in: SignIn {
        title: "Iniciar sesión",
        from_platform: "Para ver tus webhooks, inicia sesión en tu cuenta y, en tu espacio de trabajo, ve a",
        platform_path: "Ajustes → Integraciones → Webhooks",
        with_account: "Inicia sesión con tu cuenta y volverás a la página que abriste.",
        to_platform: "Ir a tu cuenta",
        with_token: "Para desarrolladores y soporte",
        token: "Token",
        token_hint: "Los tokens de espacio de trabajo empiezan por rwt_.",
        invalid_token: "Token no válido o caducado",
        invalid_link: "Este enlace ha caducado o ya se ha utilizado. Vuelve a abrir la consola desde los ajustes de tu \
                       plataforma.",
        rate_limited: "Demasiados intentos fallidos desde esta dirección. Inténtalo de nuevo en un minuto.",
        switch_title: "¿Cambiar de espacio de trabajo?",
        signed_in_to: |workspace| format!("Has iniciado sesión en {workspace}."),
        signed_in_as_admin: "Has iniciado sesión como administrador.",
        switch_effect: |workspace| format!("Este enlace inicia sesión en {workspace} y cierra tu sesión actual."),
        switch_to: |workspace| format!("Cambiar a {workspace}"),
        keep_session: "Mantener la sesión actual",
    },
    workspaces: platform::WORKSPACES,
    attention: platform::ATTENTION,
    rejected: platform::REJECTED,
    demo: platform::DEMO,
    state: webhook::STATE,
    webhooks: webhook::WEBHOOKS,
    overview: overview::OVERVIEW,
    figures: overview::FIGURES,
    enable: enable::ENABLE,
    test: webhook::TEST,
    settings: webhook::SETTINGS,
    confirm: webhook::CONFIRM,
    endpoint_form: webhook::ENDPOINT_FORM,
    secret: webhook::SECRET,
    queue: history::QUEUE,
    delay: history::DELAY,
    rate: history::RATE,
    batches: batches::BATCHES,
    auth: receiver::AUTH,
    certificate: receiver::CERTIFICATE,
    signing: receiver::SIGNING,
    quota: history::QUOTA,
    log: history::LOG,
    event_list: event_list::EVENT_LIST,
    charts: history::CHARTS,
    event: history::EVENT,
    dropped: history::DROPPED,
    replay: history::REPLAY,
    notices: notices::NOTICES,
    erasure: erasure::ERASURE,
    conditions: webhook::CONDITIONS,
    setup: setup::SETUP,
    after_last_attempt: setup::AFTER_LAST_ATTEMPT,
    exclusions: setup::EXCLUSIONS,
    help: setup::HELP,
    check: webhook::CHECK,
    search: platform::SEARCH,
    audit: audit::AUDIT,
};

/// The names of plans, separated by commas. An operator's own plans have no translation.
fn plan_names(plans: &str) -> String {
    let name = |plan| match plan {
        "advanced" => "Avanzado",
        "enterprise" => "Enterprise",
        other => other,
    };
    plans.split(", ").map(name).collect::<Vec<_>>().join(", ")
}

fn events(events: u64) -> String {
    count(events, "evento", "eventos")
}

fn queued_events(events: u64) -> String {
    count(events, "evento en cola", "eventos en cola")
}
