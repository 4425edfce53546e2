//! The texts of long lists: their pages and their order.

texts! {
    Lists {
        /// The name of the links to other pages.
        pages { en: "Pages of the list", es: "Páginas de la lista" }
        first_page { en: "First page", es: "Primera página" }
        previous_page { en: "Previous", es: "Anterior" }
        next_page { en: "Next", es: "Siguiente" }
        /// In front of the columns by which the list can be sorted, where there is no table.
        sort_by { en: "Sort by", es: "Ordenar por" }
    }
}
