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
        start_from_event {
            en: "If you know only a name or a phone number, find an event of the person, and start from its page.",
            es: "Si solo conoces un nombre o un teléfono, busca un evento de esa persona y empieza desde su página.",
        }
        find { en: "Search the events", es: "Buscar en los eventos" }
        /// The link on the page of an event.
        of_event { en: "Erase this contact's data", es: "Eliminar los datos de este contacto" }
        event_gone {
            en: "That event has expired or was erased, so we cannot tell whose it was.",
            es: "Ese evento ha caducado o se ha eliminado, así que no podemos saber de quién era.",
        }
        no_contact { en: "Enter the ID of the contact.", es: "Introduce el ID del contacto." }
        next { en: "Continue", es: "Continuar" }
        /// With the id of the contact.
        question(contact: &str) {
            en: format!("Erase the data of contact {contact}?"),
            es: format!("¿Eliminar los datos del contacto {contact}?"),
        }
        question_by_name(name: &str) {
            en: format!("Erase the data of {name}?"),
            es: format!("¿Eliminar los datos de {name}?"),
        }
        question_by_event(event: &str) {
            en: format!("Erase the data of the contact of event {event}?"),
            es: format!("¿Eliminar los datos del contacto del evento {event}?"),
        }
        phone { en: "Phone", es: "Teléfono" }
        email { en: "E-mail", es: "Correo electrónico" }
        no_events {
            en: "No event has this ID. A name or a phone number does not work here.",
            es: "Ningún evento tiene este ID. Aquí no sirve un nombre ni un teléfono.",
        }
        no_recent_events {
            en: "We found no event with this ID, but could not check all. A name or a phone number does not work here.",
            es: "No hemos encontrado ningún evento con este ID, aunque no hemos podido comprobarlos todos. Aquí no sirve \
                 un nombre ni un teléfono.",
        }
        no_person {
            en: "We cannot show whom these events are about. We erase the events that were published under the same ID, which can \
                 be that of an order. Search for the person afterwards, to see whether any are left.",
            es: "No podemos mostrar a quién se refieren estos eventos. Eliminaremos los que se publicaron con el mismo ID, que \
                 puede ser el de un pedido. Después, busca a la persona para ver si queda alguno.",
        }
        other_id {
            en: "These events were published under another ID than that of the person in their body, such as that of an \
                 order. We erase all events with that ID. Search for the person afterwards, to see whether any are left.",
            es: "Estos eventos se publicaron con un ID que no es el de la persona que figura en su cuerpo, como el de un \
                 pedido. Eliminaremos todos los eventos con ese ID. Después, busca a la persona para ver si queda alguno.",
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
            en: "Check the ID. The data may also have expired or been erased before, or the events were published under \
                 another ID, such as that of an order. If you find an event of the person, start from its page.",
            es: "Comprueba el ID. También es posible que los datos hayan caducado o ya se hayan eliminado, o que los eventos \
                 se publicaran con otro ID, como el de un pedido. Si encuentras un evento de esa persona, empieza desde \
                 su página.",
        }
        incomplete {
            en: "There is too much data for one step. This receipt covers only the part that was erased now.",
            es: "Hay demasiados datos para eliminarlos de una vez. Este comprobante solo incluye los que se han \
                 eliminado ahora.",
        }
        continued {
            en: "These numbers do not include what the earlier steps have erased.",
            es: "Estas cifras no incluyen lo que se eliminó en los pasos anteriores.",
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
        /// The same beside the history, which has the older ones too.
        recent_payloads { en: "Extra copies of the latest events", es: "Copias adicionales de los últimos eventos" }
        archived_events { en: "Events in the history", es: "Eventos del historial" }
        at_least(events: u64) {
            en: format!("At least {events}. We could not count all, but have erased all."),
            es: format!("Al menos {events}. No hemos podido contarlos todos, pero se han eliminado todos."),
        }
        archive { en: "History", es: "Historial" }
        /// A time follows.
        archive_deadline {
            en: "Hidden now, and removed from storage by",
            es: "Ya está oculto y se borrará del almacenamiento antes del",
        }
        attempts { en: "Log entries", es: "Entradas del registro" }
    }
}
