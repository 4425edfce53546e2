//! The texts about the pace of deliveries: the rate that people set, and what else delays events.

use recadero_core::settings::pace;

use crate::Locale::{En, Es};

texts! {
    /// The fields for a rate.
    Rate {
        title { en: "Maximum rate", es: "Ritmo máximo" }
        hint {
            en: "Only if your server or tool limits how many requests it takes. Leave the fields empty to use the \
                 workspace's setting.",
            es: "Solo si tu servidor o herramienta limita las solicitudes que acepta. Deja los campos vacíos para usar \
                 el valor del espacio de trabajo.",
        }
        events { en: "Events", es: "Eventos" }
        per_seconds { en: "Period in seconds", es: "Periodo en segundos" }
        burst { en: "At once after a pause", es: "Seguidos tras una pausa" }
        /// A rate in words.
        value(rate: pace::Rate) {
            en: {
                let events = En.events(rate.events.into());
                let period = match rate.per_seconds {
                    1 => "per second".to_owned(),
                    seconds => format!("in {seconds} seconds"),
                };
                match rate.burst {
                    1 => format!("{events} {period}"),
                    burst => format!("{events} {period}, up to {burst} at once after a pause"),
                }
            },
            es: {
                let events = Es.events(rate.events.into());
                let period = match rate.per_seconds {
                    1 => "por segundo".to_owned(),
                    seconds => format!("en {seconds} segundos"),
                };
                match rate.burst {
                    1 => format!("{events} {period}"),
                    burst => format!("{events} {period}, hasta {burst} seguidos tras una pausa"),
                }
            },
        }
        of_workspace_hint {
            en: "Applies to each webhook without a rate of its own. Leave the fields empty for no limit. When the \
                 platform updates the workspace over the API, it replaces this setting.",
            es: "Se aplica a cada webhook que no tenga un ritmo propio. Deja los campos vacíos para no limitarlo. \
                 Cuando la plataforma actualiza el espacio de trabajo con la API, sustituye este valor.",
        }
        saved(workspace: &str) {
            en: format!("Maximum rate of {workspace} saved."),
            es: format!("Se ha guardado el ritmo máximo de {workspace}."),
        }
    }

    /// What delays the events of an endpoint.
    Delay {
        starting {
            en: "The webhook was just enabled. We send slowly at first, to protect your server.",
            es: "El webhook se acaba de habilitar. Al principio enviamos despacio para proteger tu servidor.",
        }
        slowed(time: &str) {
            en: format!("An attempt failed, so we are sending slowly to protect your server. We will speed up in about \
                         {time}."),
            es: format!("Un intento falló, así que estamos enviando despacio para proteger tu servidor. Aceleraremos \
                         en aproximadamente {time}."),
        }
        per_second { en: "per second", es: "por segundo" }
        per_minute { en: "per minute", es: "por minuto" }
        found_pace(requests: u32, period: &str) {
            en: format!("Your server has answered 429, so we limit requests to {requests} {period}. We try a higher \
                         speed from time to time."),
            es: format!("Tu servidor respondió 429, así que limitamos las solicitudes a {requests} {period}. De vez \
                         en cuando probamos una velocidad mayor."),
        }
        backlog_time(time: &str) {
            en: format!("At this rate, the queued events take {time}."),
            es: format!("A este ritmo, los eventos en cola tardarán {time}."),
        }
        late(time: &str) {
            en: format!("New events arrive about {time} late."),
            es: format!("Los eventos nuevos llegan con un retraso aproximado de {time}."),
        }
        catches_up(time: &str) {
            en: format!("At the current speed, the queue will be empty in about {time}."),
            es: format!("A la velocidad actual, la cola se vaciará en aproximadamente {time}."),
        }
        full {
            en: "The queue has reached a limit, so its oldest events are being dropped.",
            es: "La cola ha alcanzado un límite, así que se están descartando sus eventos más antiguos.",
        }
        stays_behind {
            en: "Events keep arriving faster than they are delivered, so this webhook does not catch up.",
            es: "Siguen llegando eventos más rápido de lo que se entregan, así que este webhook no se pone al día.",
        }
        overloaded {
            en: "More events arrive than the maximum rate allows.",
            es: "Llegan más eventos de los que permite el ritmo máximo.",
        }
    }
}
