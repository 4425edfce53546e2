//! The pages and the order of long lists, in English.

use crate::texts::lists::Lists;

pub const LISTS: Lists = Lists {
    pages: "Pages of the list",
    first_page: "First page",
    previous_page: "Previous",
    next_page: "Next",
    sort_by: "Sort by",
};
