//! The pages of a long list, and the links from one to the next and the previous one.
//!
//! A link has the position of the row at the edge of the page, in the parameter `cursor`. A page therefore shows the same
//! rows when someone goes back to it, however many were added since.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_api::Problem;
use recadero_api::request::page::{Params, encode_cursor};
use recadero_core::store::seek::Seek;

use crate::texts::Texts;

/// A cursor that begins with this character has the position at which the page ends.
const BEFORE: char = '<';

/// Reads the position of a page from its URL.
pub fn seek<P>(params: &Params, parse: impl Fn(&str) -> Option<P>) -> Result<Seek<P>, Problem> {
    let seek = params.cursor(|text| match text.strip_prefix(BEFORE) {
        Some(text) => parse(text).map(Seek::Before),
        None => parse(text).map(Seek::After),
    });
    Ok(seek?.unwrap_or(Seek::First))
}

/// The rows of a page, and the cursors of the pages next to it.
pub struct ListPage<T> {
    pub rows: Vec<T>,
    previous: Option<String>,
    next: Option<String>,
}

impl<T> ListPage<T> {
    /// The page with `limit` of the rows at a position. If there is one row more, a next page exists. `position` is the
    /// position of a row as text.
    ///
    /// Returns `None` if the rows that were there are gone. The list is then shown from its beginning.
    pub fn new<P>(seek: &Seek<P>, mut rows: Vec<T>, limit: usize, position: impl Fn(&T) -> String) -> Option<Self> {
        let has_more = rows.len() > limit;
        let (is_gone, has_previous, has_next) = match seek {
            Seek::First => (false, false, has_more),
            Seek::After(_) => (rows.is_empty(), true, has_more),
            Seek::Before(_) => (rows.len() < limit, has_more, true),
        };
        if is_gone {
            return None;
        }
        if has_more && seek.is_backward() {
            rows.remove(0);
        }
        rows.truncate(limit);
        let previous = rows.first().filter(|_| has_previous).map(|first| format!("{BEFORE}{}", position(first)));
        let next = rows.last().filter(|_| has_next).map(position);
        let [previous, next] = [previous, next].map(|position| position.map(|position| encode_cursor(&position)));
        Some(Self { rows, previous, next })
    }

    /// The page with other values for its rows.
    pub fn filter_map<U>(self, map: impl FnMut(T) -> Option<U>) -> ListPage<U> {
        ListPage { rows: self.rows.into_iter().filter_map(map).collect(), previous: self.previous, next: self.next }
    }

    pub fn is_first(&self) -> bool {
        self.previous.is_none()
    }

    pub fn is_last(&self) -> bool {
        self.next.is_none()
    }

    /// The links to the other pages. `href` is the URL of the list with a cursor, or without one.
    pub fn links(&self, texts: &'static Texts, href: impl Fn(&str) -> String) -> PageLinks {
        PageLinks::new(texts, self.previous.as_deref(), self.next.as_deref(), href)
    }
}

/// A part of a page. Empty if the list has only one page.
#[derive(Template)]
#[template(path = "console/widgets/page_links.html")]
pub struct PageLinks {
    texts: &'static Texts,
    first: Option<String>,
    previous: Option<String>,
    next: Option<String>,
}

/// The template escapes its values.
impl HtmlSafe for PageLinks {}

impl PageLinks {
    /// Links with these cursors. `href` is the URL of the list with a cursor, or without one.
    pub fn new(
        texts: &'static Texts,
        previous: Option<&str>,
        next: Option<&str>,
        href: impl Fn(&str) -> String,
    ) -> Self {
        Self { texts, first: previous.map(|_| href("")), previous: previous.map(&href), next: next.map(&href) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The page of the numbers from 1 to 7 at a position: its rows, and the positions of the pages next to it.
    fn page(seek: Seek<u32>) -> Option<(Vec<u32>, Option<String>, Option<String>)> {
        let rows = seek.select(1..=7, 4, u32::cmp);
        let page = ListPage::new(&seek, rows, 3, u32::to_string)?;
        Some((page.rows, page.previous, page.next))
    }

    fn cursor(position: &str) -> Option<String> {
        Some(encode_cursor(position))
    }

    #[test]
    fn pages_are_the_same_in_both_directions() {
        assert_eq!(page(Seek::First), Some((vec![1, 2, 3], None, cursor("3"))));
        assert_eq!(page(Seek::After(3)), Some((vec![4, 5, 6], cursor("<4"), cursor("6"))));
        assert_eq!(page(Seek::After(6)), Some((vec![7], cursor("<7"), None)));
        assert_eq!(page(Seek::Before(7)), page(Seek::After(3)));
        assert_eq!(page(Seek::Before(4)), page(Seek::First));
    }

    #[test]
    fn a_page_whose_rows_are_gone_leads_to_the_first_one() {
        assert_eq!(page(Seek::After(7)), None);
        assert_eq!(page(Seek::Before(3)), None, "the first page would be short");
    }
}
