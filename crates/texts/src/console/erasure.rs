//! The texts about erasing the data of a contact.

texts! {
    Erasure {
        title { en: "Erase contact data", es: "Eliminar datos de un contacto" }
        intro {
            en: "Use this when a contact asks you to erase their personal data. It applies to all webhooks of this \
                 workspace.",
            es: "Úsalo cuando un contacto te pida que elimines sus datos personales. Se aplica a todos los webhooks de \
                 este espacio de trabajo.",
        }
        no_contact { en: "Enter the ID of the contact.", es: "Introduce el ID del contacto." }
        next { en: "Continue", es: "Continuar" }
        /// With the id of the contact.
        question(contact: &str) {
            en: format!("Erase the data of contact {contact}?"),
            es: format!("¿Eliminar los datos del contacto {contact}?"),
        }
        effect {
            en: "We erase the contact's events and what identifies the contact in the log. Queued events are not sent \
                 any more, and earlier events cannot be resent.",
            es: "Eliminamos los eventos del contacto y lo que lo identifica en el registro. Los eventos en cola ya no \
                 se enviarán y los anteriores no podrán reenviarse.",
        }
        /// What is not erased.
        no_effect {
            en: "Data that your endpoints have already received is not erased. New events of the contact are sent as \
                 usual.",
            es: "No se eliminan los datos que tus endpoints ya hayan recibido. Los eventos nuevos del contacto se \
                 enviarán con normalidad.",
        }
        erase { en: "Erase data", es: "Eliminar datos" }
        receipt { en: "Erasure receipt", es: "Comprobante de eliminación" }
        complete { en: "The contact's data was erased.", es: "Se han eliminado los datos del contacto." }
        no_match { en: "Nothing matched this ID, so nothing was erased.", es: "Nada coincide con este ID, así que no se ha eliminado nada." }
        no_recent_match {
            en: "No recent event has this ID. We could not check all older history, but the erasure applies to it too.",
            es: "Ningún evento reciente tiene este ID. No hemos podido comprobar todo el historial anterior, pero la \
                 eliminación también se le aplica.",
        }
        why_no_match {
            en: "Check the ID. The data may also have expired or been erased before. If the events were published under \
                 another ID, such as that of an order, the ID in their body does not count. Search under Events to see \
                 whether any are left. Only the system that published them knows their ID, so ask support for it.",
            es: "Comprueba el ID. También es posible que los datos hayan caducado o ya se hayan eliminado. Si los eventos \
                 se publicaron con otro ID, como el de un pedido, el ID de su cuerpo no cuenta. Busca en Eventos para \
                 ver si queda alguno. Solo el sistema que los publicó conoce ese ID, así que pídelo al equipo de soporte.",
        }
        incomplete {
            en: "There is too much data for one step. This receipt covers only the part that was erased now.",
            es: "Hay demasiados datos para eliminarlos de una vez. Este comprobante solo incluye los que se han \
                 eliminado ahora.",
        }
        archive_erased {
            en: "We also had to erase this workspace's older history, for all contacts: its storage is turned off, and too \
                 many erasures were waiting for it.",
            es: "También hemos tenido que eliminar el historial anterior de todos los contactos de este espacio de trabajo: \
                 su almacenamiento está desactivado y había demasiadas eliminaciones pendientes.",
        }
        erase_rest { en: "Erase the rest", es: "Eliminar el resto" }
        ended { en: "Erased at", es: "Fecha de eliminación" }
        waiting_events { en: "Queued events", es: "Eventos en cola" }
        payloads { en: "Delivered or skipped events", es: "Eventos entregados u omitidos" }
        archive { en: "Older history", es: "Historial anterior" }
        /// A time follows.
        archive_deadline {
            en: "Hidden now, and removed from storage by",
            es: "Ya está oculto y se borrará del almacenamiento antes del",
        }
        attempts { en: "Log entries", es: "Entradas del registro" }
    }
}
