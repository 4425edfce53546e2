//! The texts of the audit log.

use recadero_core::reporting::audit::{ActorKind, AuditAction};

use crate::Text;

texts! {
    Audit {
        title { en: "Audit log", es: "Registro de auditoría" }
        /// The name of the page with the entries about one webhook.
        activity { en: "Activity", es: "Actividad" }
        action(action: AuditAction) -> Text {
            match action {
                AuditAction::SignedIn => { en: "Signed in", es: "Inicio de sesión" }
                AuditAction::WorkspaceChanged => { en: "Workspace changed", es: "Espacio de trabajo modificado" }
                AuditAction::WorkspaceDeleted => { en: "Workspace deleted", es: "Espacio de trabajo eliminado" }
                AuditAction::TokenCreated => { en: "Token created", es: "Token creado" }
                AuditAction::TokensRevoked => { en: "Tokens revoked", es: "Tokens revocados" }
                AuditAction::EndpointCreated => { en: "Webhook added", es: "Webhook creado" }
                AuditAction::EndpointChanged => { en: "Webhook changed", es: "Webhook modificado" }
                AuditAction::EndpointEnabled => { en: "Webhook enabled", es: "Webhook habilitado" }
                AuditAction::EndpointDisabled => { en: "Webhook disabled", es: "Webhook deshabilitado" }
                AuditAction::EndpointDeleted => { en: "Webhook deleted", es: "Webhook eliminado" }
                AuditAction::SecretRotated => { en: "Secret rotated", es: "Secreto rotado" }
                AuditAction::SecretRotationFinished => {
                    en: "Secret rotation finished",
                    es: "Rotación del secreto finalizada",
                }
                AuditAction::SecretRevealed => { en: "Secret shown", es: "Secreto mostrado" }
                AuditAction::TestSent => { en: "Test sent", es: "Prueba enviada" }
                AuditAction::PayloadRead => { en: "Body viewed", es: "Cuerpo consultado" }
                AuditAction::EventsResent => { en: "Events resent", es: "Eventos reenviados" }
                AuditAction::EventRetried => { en: "Event retried", es: "Evento reintentado" }
                AuditAction::EventSkipped => { en: "Event skipped", es: "Evento omitido" }
                AuditAction::ReplayStarted => { en: "Resending started", es: "Reenvío iniciado" }
                AuditAction::ReplayCancelled => { en: "Resending stopped", es: "Reenvío detenido" }
                AuditAction::ContactErased => { en: "Contact data erased", es: "Datos de un contacto borrados" }
                AuditAction::RejectedReplayed => { en: "Rejected events resent", es: "Eventos rechazados reenviados" }
                AuditAction::StaffTokenRevoked => { en: "Staff token revoked", es: "Token de soporte revocado" }
                AuditAction::AddressConfirmed => { en: "Address confirmed", es: "Dirección confirmada" }
                AuditAction::DeliveriesPaused => { en: "Deliveries paused", es: "Entregas en pausa" }
                AuditAction::DeliveriesResumed => { en: "Deliveries resumed", es: "Entregas reanudadas" }
                AuditAction::EventsRecalled => { en: "Events withdrawn", es: "Eventos retirados" }
                AuditAction::RecallUndone => { en: "Withdrawal undone", es: "Retirada anulada" }
                AuditAction::HostRecovered => { en: "Host recovered", es: "Host recuperado" }
                AuditAction::EndpointRecovered => {
                    en: "Webhook recovered after an outage of its host",
                    es: "Webhook recuperado tras una caída de su host",
                }
            }
        }
        actor(actor: ActorKind) -> Text {
            match actor {
                ActorKind::Admin => { en: "Administrator", es: "Administrador" }
                ActorKind::Workspace => { en: "Workspace token", es: "Token del espacio de trabajo" }
                ActorKind::Staff => { en: "Support staff", es: "Equipo de soporte" }
                ActorKind::Recipient => { en: "Owner of the address", es: "Titular de la dirección" }
                ActorKind::Quota => { en: "Error quota", es: "Cuota de errores" }
                ActorKind::Exhausted => { en: "Last attempt of an event", es: "Último intento de un evento" }
                ActorKind::Gone => { en: "Receiver (URL gone)", es: "Receptor (URL eliminada)" }
                ActorKind::Recovery => { en: "Automatic recovery", es: "Recuperación automática" }
            }
        }
        /// In place of the action of an erasure.
        nothing_matched { en: "Erasure found no data", es: "Eliminación sin datos coincidentes" }
        not_counted {
            en: "Erasure found no data, but could not check all history",
            es: "Eliminación sin datos coincidentes, con parte del historial sin comprobar",
        }
        in_console { en: "In the console", es: "En la consola" }
        time { en: "Time", es: "Fecha y hora" }
        who { en: "Done by", es: "Autor" }
        /// What it was done to.
        what { en: "Affected", es: "Elemento afectado" }
        token { en: "Token name", es: "Nombre del token" }
        webhook_id { en: "Webhook ID", es: "ID del webhook" }
        empty { en: "No entries yet", es: "Aún no hay registros" }
        no_matches { en: "No matching entries", es: "Ningún registro coincide" }
        kept(entries: usize, age: &str) {
            en: format!("Entries are kept for {age}, up to {entries} per workspace."),
            es: format!("Los registros se conservan durante {age}, hasta un máximo de {entries} por espacio de \
                         trabajo."),
        }
    }
}
