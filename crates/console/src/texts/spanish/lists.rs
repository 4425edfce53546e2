//! The pages and the order of long lists, in Spanish.

use crate::texts::lists::Lists;

pub const LISTS: Lists = Lists {
    pages: "Páginas de la lista",
    first_page: "Primera página",
    previous_page: "Anterior",
    next_page: "Siguiente",
    sort_by: "Ordenar por",
};
