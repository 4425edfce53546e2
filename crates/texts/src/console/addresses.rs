//! The texts about the addresses that a workspace adds for its notices, and about their confirmation.

texts! {
    Addresses {
        label { en: "E-mail address", es: "Correo electrónico" }
        add { en: "Add address", es: "Añadir dirección" }
        hint {
            en: "We e-mail a link to this address. It gets notices once its owner has confirmed it.",
            es: "Enviaremos un enlace a esta dirección. Recibirá los avisos en cuanto su titular la confirme.",
        }
        ask { en: "Who should we tell if it fails?", es: "¿A quién avisamos si falla?" }
        added(address: &str) {
            en: format!("{address} gets notices once you confirm it. Open the link in the e-mail to that address."),
            es: format!("{address} recibirá los avisos en cuanto la confirmes. Abre el enlace del correo dirigido a esa \
                         dirección."),
        }
        already_confirmed(address: &str) {
            en: format!("{address} already gets notices."),
            es: format!("{address} ya recibe los avisos."),
        }
        removed { en: "Address removed.", es: "Dirección eliminada." }
        send_again { en: "Send link again", es: "Reenviar enlace" }
        set_by_platform { en: "Set by the platform", es: "Definida por la plataforma" }
        confirmed { en: "Confirmed", es: "Confirmada" }
        unconfirmed { en: "Not confirmed", es: "Sin confirmar" }
        link_waiting { en: "The e-mail with the link is on its way.", es: "El correo con el enlace está en camino." }
        link_sent {
            en: "We sent the link. If it is missing, look in the spam folder.",
            es: "Hemos enviado el enlace. Si no lo encuentras, revisa la carpeta de spam.",
        }
        link_failed {
            en: "We could not send the link. Check that the address is correct.",
            es: "No hemos podido enviar el enlace. Comprueba que la dirección sea correcta.",
        }
        link_expired { en: "The link has expired.", es: "El enlace ha caducado." }
    }

    /// The e-mail with the link, and the page that it opens.
    Confirmation {
        title { en: "Confirm your address for webhook notices", es: "Confirma tu dirección para los avisos de webhooks" }
        opening(platform: &str) {
            en: format!("A user of {platform} asked us to e-mail this address when one of their webhooks fails."),
            es: format!("Un usuario de {platform} nos ha pedido que escribamos a esta dirección cuando falle uno de \
                         sus webhooks."),
        }
        button { en: "Confirm address", es: "Confirmar dirección" }
        closing(days: u64) {
            en: format!("The link works for {days} days. If you don't want these notices, ignore this e-mail."),
            es: format!("El enlace es válido durante {days} días. Si no quieres recibir estos avisos, ignora este correo."),
        }
        question(address: &str, workspace: &str) {
            en: format!("Should we e-mail {address} when a webhook of the workspace “{workspace}” fails?"),
            es: format!("¿Quieres que escribamos a {address} cuando falle un webhook del espacio de trabajo \
                         «{workspace}»?"),
        }
        otherwise { en: "If not, close this page.", es: "Si no quieres, cierra esta página." }
        done_title { en: "Address confirmed", es: "Dirección confirmada" }
        done(address: &str, workspace: &str) {
            en: format!("{address} gets the notices of the workspace “{workspace}”. You can close this page."),
            es: format!("{address} recibirá los avisos del espacio de trabajo «{workspace}». Ya puedes cerrar esta página."),
        }
        invalid_title { en: "This link does not work", es: "Este enlace no funciona" }
        invalid {
            en: "It has expired or is incomplete, or the address was removed. You can request a new link on the page \
                 Notices of your webhooks.",
            es: "Ha caducado o está incompleto, o se ha eliminado la dirección. Puedes pedir otro enlace en la página \
                 Avisos de tus webhooks.",
        }
    }
}
