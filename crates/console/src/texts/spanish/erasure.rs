//! Erasing the data of a contact, in Spanish.

use crate::texts::erasure::Erasure;

pub const ERASURE: Erasure = Erasure {
    title: "Eliminar datos de un contacto",
    intro: "Úsalo cuando un contacto te pida que elimines sus datos personales. Se aplica a todos los webhooks de este espacio \
            de trabajo.",
    no_contact: "Introduce el ID del contacto.",
    next: "Continuar",
    question: |contact| format!("¿Eliminar los datos del contacto {contact}?"),
    effect: "Eliminamos los eventos del contacto y lo que lo identifica en el registro. Los eventos en cola ya no se enviarán \
             y los anteriores no podrán reenviarse.",
    no_effect: "No se eliminan los datos que tus endpoints ya hayan recibido. Los eventos nuevos del contacto se enviarán con \
                normalidad.",
    erase: "Eliminar datos",
    receipt: "Comprobante de eliminación",
    complete: "Se han eliminado los datos del contacto.",
    incomplete: "Hay demasiados datos para eliminarlos de una vez. Este comprobante solo incluye los que se han \
                 eliminado ahora.",
    erase_rest: "Eliminar el resto",
    ended: "Fecha de eliminación",
    waiting_events: "Eventos en cola",
    payloads: "Eventos entregados u omitidos",
    attempts: "Entradas del registro",
};
