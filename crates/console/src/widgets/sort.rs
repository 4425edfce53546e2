//! The order of a list. The headings of its table are links that change it, and the parameter `sort` has it: the name of a
//! column, after a minus sign if the highest values come first.

use std::cmp::Ordering;

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::request::page::Params;

use crate::texts::Text;

/// What a list can be sorted by.
pub trait Column: Copy + PartialEq + 'static {
    /// All columns, with their names in URLs.
    const ALL: &'static [(Self, &'static str)];
    /// The order of a list that nobody has sorted.
    const DEFAULT: Sort<Self>;

    /// Whether a list that is sorted by this column begins with the highest values at first.
    fn starts_descending(self) -> bool;
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Sort<C> {
    pub by: C,
    pub is_descending: bool,
}

impl<C: Column> Sort<C> {
    /// Reads the order from the URL of a page. An unknown column is ignored.
    pub fn of(params: &Params) -> Self {
        let text = params.get("sort").unwrap_or_default();
        let (name, is_descending) = text.strip_prefix('-').map_or((text, false), |name| (name, true));
        let column = C::ALL.iter().find(|(_, known)| *known == name);
        column.map_or(C::DEFAULT, |(by, _)| Self { by: *by, is_descending })
    }

    /// The value of the parameter. Empty for the default.
    pub fn to_param(self) -> String {
        let name = C::ALL.iter().find(|(column, _)| *column == self.by && self != C::DEFAULT);
        let sign = if self.is_descending { "-" } else { "" };
        name.map(|(_, name)| format!("{sign}{name}")).unwrap_or_default()
    }

    /// The order of two rows, from that of their values.
    pub fn direct(self, values: Ordering) -> Ordering {
        if self.is_descending { values.reverse() } else { values }
    }

    /// The heading of a column. `href` is the URL of the first page in an order.
    pub fn heading(self, by: C, label: Text, class: Text, href: impl Fn(Self) -> String) -> Heading {
        let is_sorted = self.by == by;
        let is_descending = if is_sorted { !self.is_descending } else { by.starts_descending() };
        let order = if self.is_descending { "descending" } else { "ascending" };
        Heading { label, class, order: is_sorted.then_some(order), href: href(Self { by, is_descending }) }
    }
}

/// A heading of a table. Without a URL, it is not a link.
#[derive(Template)]
#[template(path = "console/widgets/heading.html")]
pub struct Heading {
    label: Text,
    class: Text,
    /// How the list is sorted by this column, if it is.
    order: Option<&'static str>,
    href: String,
}

/// The template escapes its values.
impl HtmlSafe for Heading {}

impl Heading {
    /// The heading of a column by which the list is not sorted.
    pub fn plain(label: Text, class: Text) -> Self {
        Self { label, class, order: None, href: String::new() }
    }
}
