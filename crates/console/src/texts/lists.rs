//! The texts of long lists: their pages and their order.

use super::Text;

pub struct Lists {
    /// The name of the links to other pages.
    pub pages: Text,
    pub first_page: Text,
    pub previous_page: Text,
    pub next_page: Text,
    /// In front of the columns by which the list can be sorted, where there is no table.
    pub sort_by: Text,
}
