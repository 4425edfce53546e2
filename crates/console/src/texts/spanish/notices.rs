//! Who gets the notices of a workspace, in Spanish.

use crate::texts::notices::Notices;

pub const NOTICES: Notices = Notices {
    title: "Avisos",
    intro: "Enviamos un aviso cuando se deshabilita un webhook, cuando se ha usado la mitad de la cuota de errores y cuando \
            un webhook se ha recuperado.",
    mail: "Correos de aviso",
    webhook: "Su propio programa",
    slack_hint: "En Slack, cree una aplicación con un webhook entrante y copie su URL.",
    teams_hint: "En Teams, cree el flujo de trabajo «Enviar alertas de webhook a un canal» y copie su URL.",
    webhook_hint: "Recibe cada aviso como JSON, firmado igual que un evento.",
    sent_to: "Los avisos se envían a",
    new_url: "URL nueva",
    secret_hint: "Copie el secreto ahora: no volverá a mostrarse. Para obtener otro, guarde la URL de nuevo.",
    test: "Enviar aviso de prueba",
    test_sent: "Aviso de prueba enviado.",
    test_failed: |reason| format!("No se pudo entregar el aviso de prueba: {reason}"),
    saved: "URL guardada. Envíe un aviso de prueba para comprobarla.",
    removed: "URL eliminada.",
};
