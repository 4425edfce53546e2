//! The texts about webhooks that post to a chat channel.

texts! {
    Chat {
        format { en: "Format", es: "Formato" }
        automatic { en: "Automatic", es: "Automático" }
        choose { en: "Choose…", es: "Elige…" }
        url_hint {
            en: "Each event appears as a short message in this channel. There is a preview below.",
            es: "Cada evento aparece como un mensaje breve en este canal. Abajo tienes una vista previa.",
        }
        preview(service: &str) {
            en: format!("What your team sees in {service}"),
            es: format!("Lo que ve tu equipo en {service}"),
        }
        rate(rate: &str) {
            en: format!("This channel gets at most {rate}. Further events wait, and arrive later."),
            es: format!("Este canal recibe como máximo {rate}. Los demás esperan y llegan más tarde."),
        }
        language { en: "Language of the messages", es: "Idioma de los mensajes" }
        offer(service: &str) {
            en: format!("Send readable messages to {service}"),
            es: format!("Enviar mensajes legibles a {service}"),
        }
        offer_short { en: "Send readable messages", es: "Enviar mensajes legibles" }
        unsupported {
            en: "This chat service is not supported: it refuses every format that we can send.",
            es: "Este servicio de chat no es compatible: rechaza todos los formatos que podemos enviar.",
        }
        change_url { en: "Paste a new URL", es: "Pegar una URL nueva" }
        post_test { en: "Post a test message", es: "Publicar un mensaje de prueba" }
        test_hint {
            en: "The test message has invented data and no link. Everyone in the channel can see it.",
            es: "El mensaje de prueba tiene datos inventados y no lleva enlace. Lo verán todas las personas del canal.",
        }
        not_stored {
            en: "A chat message is built from its event when it is sent. Its text and signatures are not stored.",
            es: "El mensaje de chat se crea a partir del evento al enviarlo. Su texto y sus firmas no se guardan.",
        }
        gone { en: "Channel not available", es: "Canal no disponible" }
        disabled {
            en: "We disabled this webhook because its channel is not available",
            es: "Deshabilitamos este webhook porque su canal no está disponible",
        }
    }
}
