//! The pages and the order of long lists, in Spanish.

use crate::console::texts::lists::Lists;

pub const LISTS: Lists = Lists {
    pages: "Páginas de la lista",
    first_page: "Primera página",
    previous_page: "Anterior",
    next_page: "Siguiente",
    sort_by: "Ordenar por",
};
