//! Who gets the notices of a workspace, in Spanish.

use crate::texts::notices::Notices;

pub const NOTICES: Notices = Notices {
    title: "Avisos",
    intro: "Te avisamos cuando un webhook descarta eventos, antes de que caduquen, cuando se ha usado la mitad de la cuota de \
            errores y cuando un webhook se deshabilita o se recupera.",
    mail: "Correos de aviso",
    webhook: "Tu propio programa",
    slack_hint: "En Slack, crea una aplicación con un webhook entrante y copia su URL.",
    teams_hint: "En Teams, crea el flujo de trabajo «Enviar alertas de webhook a un canal» y copia su URL.",
    webhook_hint: "Recibe cada aviso como JSON, firmado igual que un evento.",
    sent_to: "Los avisos se envían a",
    new_url: "URL nueva",
    secret_hint: "Copia el secreto ahora: no volverá a mostrarse. Para obtener otro, guarda la URL de nuevo.",
    test: "Enviar aviso de prueba",
    test_sent: "Aviso de prueba enviado.",
    test_failed: |reason| format!("No se pudo entregar el aviso de prueba: {reason}"),
    saved: "URL guardada. Envía un aviso de prueba para comprobarla.",
    removed: "URL eliminada.",
};
