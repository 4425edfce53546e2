//! The audit log, in Spanish.

use recadero_core::decide::audit::{ActorKind, AuditAction};

use crate::texts::audit::Audit;

pub const AUDIT: Audit = Audit {
    title: "Registro de auditoría",
    activity: "Actividad",
    action: |action| match action {
        AuditAction::SignedIn => "Inicio de sesión",
        AuditAction::WorkspaceChanged => "Espacio de trabajo modificado",
        AuditAction::WorkspaceDeleted => "Espacio de trabajo eliminado",
        AuditAction::TokenCreated => "Token creado",
        AuditAction::TokensRevoked => "Tokens revocados",
        AuditAction::EndpointCreated => "Webhook creado",
        AuditAction::EndpointChanged => "Webhook modificado",
        AuditAction::EndpointEnabled => "Webhook habilitado",
        AuditAction::EndpointDisabled => "Webhook deshabilitado",
        AuditAction::EndpointDeleted => "Webhook eliminado",
        AuditAction::SecretRotated => "Secreto rotado",
        AuditAction::SecretRotationFinished => "Rotación del secreto finalizada",
        AuditAction::SecretRevealed => "Secreto mostrado",
        AuditAction::TestSent => "Prueba enviada",
        AuditAction::PayloadRead => "Cuerpo consultado",
        AuditAction::EventsResent => "Eventos reenviados",
        AuditAction::EventRetried => "Evento reintentado",
        AuditAction::EventSkipped => "Evento omitido",
        AuditAction::ReplayStarted => "Reenvío iniciado",
        AuditAction::ReplayCancelled => "Reenvío detenido",
        AuditAction::ContactErased => "Datos de un contacto borrados",
        AuditAction::RejectedReplayed => "Eventos rechazados reenviados",
    },
    actor: |actor| match actor {
        ActorKind::Admin => "Administrador",
        ActorKind::Workspace => "Token del espacio de trabajo",
        ActorKind::Quota => "Cuota de errores",
        ActorKind::Exhausted => "Último intento de un evento",
        ActorKind::Gone => "Receptor (HTTP 410)",
        ActorKind::Recovery => "Recuperación automática",
    },
    in_console: "En la consola",
    time: "Fecha y hora",
    who: "Autor",
    what: "Elemento afectado",
    token: "Nombre del token",
    webhook_id: "ID del webhook",
    empty: "Aún no hay registros",
    no_matches: "Ningún registro coincide",
    kept: |entries, age| {
        format!("Los registros se conservan durante {age}, hasta un máximo de {entries} por espacio de trabajo.")
    },
};
