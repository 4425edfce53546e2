//! A webhook's first page, in Spanish.

use super::events;
use crate::texts::overview::{Figures, Overview};

pub const OVERVIEW: Overview = Overview {
    tabs: "Páginas de este webhook",
    title: "Resumen",
    latest_attempts: "Últimos eventos",
    all_attempts: "Ver todos",
    new: "A la espera del primer evento",
    new_next: "Los eventos aparecerán aquí en cuanto ocurra algo en este espacio de trabajo.",
    send_test: "Enviar una prueba",
    healthy: "Los eventos se entregan con normalidad",
    missing: |dropped| {
        format!("A tu servidor le {} {}", if dropped == 1 { "falta" } else { "faltan" }, events(dropped))
    },
    missing_next: "Los eventos nuevos se envían con normalidad. Los descartados solo se envían si los recuperas antes \
                   de que caduquen.",
    recover: |dropped| format!("Recuperar {}", events(dropped)),
    retrying: "Un evento ha fallado y se reintentará",
    retries: "Eventos que se reintentarán",
    unavailable: "Tu servidor no está disponible",
    unavailable_next: "Reintentamos un evento. Los demás esperan hasta que se entregue.",
    dropped: "No se ha podido entregar el último evento",
    failed: "El último intento ha fallado",
    disabled_by_quota: "Deshabilitamos este webhook por demasiadas entregas fallidas",
    why_disabled: "Por qué se deshabilitó",
    quota_exceeded: |limit, window| format!("Fallaron más de {limit} intentos en {window}."),
    overlapping: "Los fallos simultáneos cuentan como uno.",
    disabled_by_gone: "Deshabilitamos este webhook porque tu servidor respondió 410 Gone",
    disabled_by_event: "Deshabilitamos este webhook porque un evento falló en todos sus intentos",
    disabled_by_event_next: "El evento se conserva y será el primero en enviarse cuando habilites el webhook. Si tu \
                             servidor no puede aceptarlo, detendrá el webhook hasta que lo omitas.",
    skip: "Omitir este evento",
    disabled_manually: "Este webhook está deshabilitado",
    disabled_next: "Los eventos nuevos esperan hasta que lo habilites.",
    unverified: "Tu endpoint aún no ha confirmado su URL",
    unverified_next: "Para confirmarla, tu receptor debe devolver el campo challenge del evento \
                      endpoint.verification. Los receptores de abajo ya lo hacen. Inicia el tuyo y selecciona \
                      Verificar. Hasta entonces, los eventos nuevos esperan.",
    receivers: "Receptores que confirman la URL",
    recovers: "Lo probamos de nuevo automáticamente y lo habilitaremos en cuanto se entregue un evento.",
    paused: "Este webhook está en pausa porque tu plan no incluye webhooks",
    paused_next: "Los eventos en espera se entregarán en orden cuando tu plan vuelva a incluir webhooks.",
    response: "Última respuesta de tu servidor",
    last_error: "Último error",
    show_attempt: "Ver el último intento",
};

pub const FIGURES: Figures = Figures {
    waiting: "En espera",
    oldest: "El más antiguo:",
    dropped: "Descartados",
    expires: "Recupéralos antes del",
    until: "hasta el",
    delivered: "Entregados",
    failed: "Intentos fallidos",
};
