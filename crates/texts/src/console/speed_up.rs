//! The texts about the remedies for a webhook that is behind.

use recadero_core::report::remedies::Remedy;

use crate::{Text, count};

texts! {
    SpeedUp {
        title { en: "Speed up deliveries", es: "Acelerar las entregas" }
        /// A remedy in one sentence, for the overview and for e-mails.
        advice(remedy: Remedy) -> Text {
            match remedy {
                Remedy::Lanes => {
                    en: "Allow simultaneous deliveries: they also speed up the events that already wait.",
                    es: "Permite envíos simultáneos: también aceleran los eventos que ya están en espera.",
                }
                Remedy::ReceiverLimit => {
                    en: "Your server answers 429 when we send faster. Raise its limit on requests, or choose fewer events.",
                    es: "Tu servidor responde 429 cuando enviamos más rápido. Aumenta su límite de solicitudes o elige \
                         menos eventos.",
                }
                Remedy::Batches => {
                    en: "Turn on batches if your server accepts them: they also speed up the events that already wait.",
                    es: "Activa los lotes si tu servidor los admite: también aceleran los eventos que ya están en espera.",
                }
                Remedy::LargerBatches => {
                    en: "Allow larger batches, or make your server answer faster.",
                    es: "Permite lotes más grandes o haz que tu servidor responda más rápido.",
                }
                Remedy::HigherRate => {
                    en: "Raise the webhook's maximum rate, if the receiver can take more.",
                    es: "Sube el ritmo máximo del webhook, si el destino admite más.",
                }
                Remedy::FewerEvents => {
                    en: "Select fewer event types, or add a condition.",
                    es: "Selecciona menos tipos de evento o añade una condición.",
                }
            }
        }
        /// With the usual duration of a request.
        lanes_suggestion(time: &str) {
            en: format!("Each request to your server takes about {time}. Simultaneous deliveries would get the waiting \
                         events there sooner."),
            es: format!("Cada solicitud a tu servidor tarda alrededor de {time}. Con envíos simultáneos, los eventos en \
                         espera llegarían antes."),
        }
        waiting(events: u64) {
            en: format!("{} waiting.", count(events, "event is", "events are")),
            es: format!("Hay {} en espera.", count(events, "evento", "eventos")),
        }
        chat_limit {
            en: "Chat services limit how fast we can post.",
            es: "Los servicios de chat limitan el ritmo de los mensajes.",
        }
        refusals {
            en: "Your server answers 429 when we send faster.",
            es: "Tu servidor responde 429 cuando enviamos más rápido.",
        }
        heading(remedy: Remedy) -> Text {
            match remedy {
                Remedy::Lanes => { en: "Send events in parallel", es: "Envía eventos en paralelo" }
                Remedy::ReceiverLimit => { en: "Raise your server's limit", es: "Aumenta el límite de tu servidor" }
                Remedy::Batches => { en: "Send events in batches", es: "Envía los eventos en lotes" }
                Remedy::LargerBatches => { en: "Allow larger batches", es: "Permite lotes más grandes" }
                Remedy::HigherRate => { en: "Raise the maximum rate", es: "Sube el ritmo máximo" }
                Remedy::FewerEvents => { en: "Get fewer events", es: "Recibe menos eventos" }
            }
        }
        effect(remedy: Remedy) -> Text {
            match remedy {
                Remedy::Lanes => {
                    en: "Your server gets several requests at the same time, with the same body as now. This also applies \
                         to the events that already wait, and you can take it back at any time.",
                    es: "Tu servidor recibe varias solicitudes a la vez, con el mismo cuerpo que ahora. También se aplica \
                         a los eventos que ya están en espera, y puedes deshacerlo cuando quieras.",
                }
                Remedy::ReceiverLimit => {
                    en: "In an automation tool, the limit on requests usually depends on your plan. We speed up by \
                         ourselves once it is higher.",
                    es: "En una herramienta de automatización, el límite de solicitudes suele depender de tu plan. \
                         Cuando sea mayor, aceleraremos automáticamente.",
                }
                Remedy::Batches => {
                    en: "Each request carries many events, still in order. The body changes, so a developer has to \
                         prepare your server first. Most ready-made tools do not accept batches.",
                    es: "Cada solicitud lleva muchos eventos, en el mismo orden. El cuerpo cambia, así que un \
                         desarrollador debe preparar antes tu servidor. Pocas herramientas estándar admiten lotes.",
                }
                Remedy::LargerBatches => {
                    en: "Fewer requests carry the same events. Your server must accept larger bodies, and still answer \
                         in time.",
                    es: "Se necesitan menos solicitudes para los mismos eventos. Tu servidor debe aceptar cuerpos más \
                         grandes y seguir respondiendo a tiempo.",
                }
                Remedy::HigherRate => {
                    en: "The events wait because of this webhook's maximum rate. Raise it only if the receiver can take \
                         more.",
                    es: "Los eventos esperan por el ritmo máximo de este webhook. Súbelo solo si el destino admite más.",
                }
                Remedy::FewerEvents => {
                    en: "Deselect the event types that you do not need: their waiting events are skipped too. Or add a \
                         condition, which applies to new events.",
                    es: "Desmarca los tipos de evento que no necesites: también se omitirán sus eventos en espera. O \
                         añade una condición, que se aplica a los eventos nuevos.",
                }
            }
        }
        button(remedy: Remedy) -> Text {
            match remedy {
                Remedy::Lanes => { en: "Send in parallel", es: "Enviar en paralelo" }
                Remedy::ReceiverLimit => { en: "Back to the webhook", es: "Volver al webhook" }
                Remedy::Batches => { en: "Set up batches", es: "Configurar los lotes" }
                Remedy::LargerBatches => { en: "Change the batches", es: "Cambiar los lotes" }
                Remedy::HigherRate => { en: "Change the rate", es: "Cambiar el ritmo" }
                Remedy::FewerEvents => { en: "Choose events", es: "Elegir los eventos" }
            }
        }
        /// The price of more than one lane.
        order {
            en: "The events of each contact stay in order. Events of different contacts can overtake each other.",
            es: "Los eventos de cada contacto siguen en orden. Los de contactos distintos pueden adelantarse entre sí.",
        }
        how_many {
            en: "How many requests can your server take at once?",
            es: "¿Cuántas solicitudes admite tu servidor a la vez?",
        }
        at_a_time(lanes: u16) { en: format!("{lanes} at a time"), es: format!("{lanes} a la vez") }
        saving(time: &str, present: &str) {
            en: format!("The waiting events take about {time} instead of {present}."),
            es: format!("Los eventos en espera tardarán aproximadamente {time} en lugar de {present}."),
        }
        /// Beside a number of lanes that would overwhelm a receiver with one worker.
        needs_workers {
            en: "If your server handles fewer at once, it answers too late, and the webhook can be disabled.",
            es: "Si tu servidor atiende menos a la vez, responderá tarde y el webhook puede deshabilitarse.",
        }
        lanes_set(lanes: u16) {
            match lanes {
                1 => { en: "We send one event at a time, in order.", es: "Enviamos los eventos de uno en uno, en orden." }
                _ => {
                    en: format!("We send up to {lanes} events at a time."),
                    es: format!("Enviamos hasta {lanes} eventos a la vez."),
                }
            }
        }
        /// Takes back more lanes.
        fewer { en: "Send fewer at a time", es: "Enviar menos a la vez" }
        fewer_question { en: "Send fewer events at a time?", es: "¿Enviar menos eventos a la vez?" }
        fewer_effect {
            en: "With fewer, your server has less to do at once, and waiting events take longer. No event is lost. For \
                 another number, edit Simultaneous deliveries in the advanced settings.",
            es: "Con menos, tu servidor tiene menos carga y los eventos en espera tardan más. No se pierde ningún evento. \
                 Para elegir otra cifra, edita Envíos simultáneos en la configuración avanzada.",
        }
        all_in_order { en: "All events arrive in order.", es: "Todos los eventos llegan en orden." }
        already_one_lane {
            en: "This webhook already gets one event at a time.",
            es: "Este webhook ya recibe los eventos de uno en uno.",
        }
    }
}
