//! The texts of the page about event types, and about where deliveries come from.

texts! {
    EventTypes {
        title { en: "Event types", es: "Tipos de evento" }
        intro {
            en: "A webhook can subscribe to these events. Samples have made-up data, and real events can have more fields.",
            es: "Un webhook puede suscribirse a estos eventos. Los ejemplos tienen datos ficticios, y los eventos reales \
                 pueden tener más campos.",
        }
        none {
            en: "No event types are described here. Subscribe a webhook to all events, and its list of events shows what \
                 arrives.",
            es: "Aquí no se describe ningún tipo de evento. Suscribe un webhook a todos los eventos y su lista de eventos \
                 mostrará lo que llega.",
        }
        no_matches { en: "No event types match.", es: "Ningún tipo de evento coincide." }
        others { en: "There can be events of other types, too.", es: "También puede haber eventos de otros tipos." }
        schema { en: "JSON Schema", es: "JSON Schema" }
        derived_schema {
            en: "This schema is derived from the sample, so it does not say which fields are optional.",
            es: "Este esquema se deduce del ejemplo, así que no indica qué campos son opcionales.",
        }
        no_sample { en: "There is no sample of this type.", es: "No hay ningún ejemplo de este tipo." }
        addresses { en: "Where requests come from", es: "Origen de las solicitudes" }
        addresses_hint {
            en: "If a firewall protects your server, allow these IP addresses. Verify signatures all the same.",
            es: "Si tu servidor está detrás de un firewall, permite estas direcciones IP. Verifica las firmas igualmente.",
        }
    }
}
