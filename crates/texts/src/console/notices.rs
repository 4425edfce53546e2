//! The texts about who gets the notices of a workspace.

texts! {
    Notices {
        title { en: "Notices", es: "Avisos" }
        intro {
            en: "We send a notice when a webhook drops events, before dropped events expire, when half of the error \
                 quota is used, and when a webhook is disabled or has recovered.",
            es: "Te avisamos cuando un webhook descarta eventos, antes de que caduquen, cuando se ha usado la mitad de \
                 la cuota de errores y cuando un webhook se deshabilita o se recupera.",
        }
        mail { en: "Alert e-mails", es: "Correos de aviso" }
        nobody {
            en: "Nobody is notified if a webhook fails.",
            es: "Nadie recibirá un aviso si falla un webhook.",
        }
        set_up { en: "Set up notices", es: "Configurar los avisos" }
        add_channel {
            en: "Add Slack, Microsoft Teams or your own program below.",
            es: "Puedes conectar Slack, Microsoft Teams o tu propio programa más abajo.",
        }
        add_address {
            en: "Add an e-mail address, Slack, Microsoft Teams or your own program below.",
            es: "Puedes indicar un correo electrónico o conectar Slack, Microsoft Teams o tu propio programa más abajo.",
        }
        confirm_address {
            en: "To get e-mails, open the link that was sent to your address.",
            es: "Para recibir correos, abre el enlace que enviamos a tu dirección.",
        }
        no_address { en: "This workspace has no address.", es: "Este espacio de trabajo no tiene ninguna dirección." }
        no_mail_server {
            en: "No e-mail is sent, because the platform has not set up a mail server.",
            es: "No se envía ningún correo, porque la plataforma no ha configurado un servidor de correo.",
        }
        unknown_mail_server {
            en: "No e-mail is sent unless the platform has set up a mail server.",
            es: "No se envía ningún correo salvo que la plataforma haya configurado un servidor de correo.",
        }
        webhook { en: "Your own program", es: "Tu propio programa" }
        slack_hint {
            en: "In Slack, create an app with an incoming webhook, and copy its URL.",
            es: "En Slack, crea una aplicación con un webhook entrante y copia su URL.",
        }
        teams_hint {
            en: "In Teams, create the workflow “Send webhook alerts to a channel”, and copy its URL.",
            es: "En Teams, crea el flujo de trabajo «Enviar alertas de webhook a un canal» y copia su URL.",
        }
        webhook_hint {
            en: "Gets each notice as JSON, signed like an event.",
            es: "Recibe cada aviso como JSON, firmado igual que un evento.",
        }
        /// Followed by the scheme and host of a URL.
        sent_to { en: "Notices are sent to", es: "Los avisos se envían a" }
        new_url { en: "New URL", es: "URL nueva" }
        secret_hint {
            en: "Copy the secret now. You won't see it again. To get a new one, save the URL again.",
            es: "Copia el secreto ahora: no volverá a mostrarse. Para obtener otro, guarda la URL de nuevo.",
        }
        test { en: "Send test notice", es: "Enviar aviso de prueba" }
        test_sent { en: "Test notice sent.", es: "Aviso de prueba enviado." }
        /// With the reason.
        test_failed(reason: &str) {
            en: format!("The test notice was not delivered: {reason}"),
            es: format!("No se pudo entregar el aviso de prueba: {reason}"),
        }
        saved {
            en: "URL saved. Send a test notice to check it.",
            es: "URL guardada. Envía un aviso de prueba para comprobarla.",
        }
        removed { en: "URL removed.", es: "URL eliminada." }
    }
}
