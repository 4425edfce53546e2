//! The headers of a response as text, for the attempts log. They often say who refused a request, for example a firewall.

use http::HeaderMap;
use http::header::SET_COOKIE;
use recadero_core::advice::known_answers::reads_header;

use crate::responses::excerpt::clean;

/// The maximum length of the text.
const TEXT_BYTES_MAX: usize = 1024;

/// The maximum length of a value.
const VALUE_CHARS_MAX: usize = 200;

/// One line for each header, beginning with those that can show the cause. Cookies are left out, because they can be credentials.
pub fn text(headers: &HeaderMap) -> String {
    let mut headers: Vec<_> = headers.iter().filter(|(name, _)| *name != SET_COOKIE).collect();
    headers.sort_by_cached_key(|(name, _)| !reads_header(name.as_str()));
    let mut lines = String::new();
    for (name, value) in headers {
        let value = clean(value.as_bytes());
        let end = value.char_indices().nth(VALUE_CHARS_MAX).map(|(end, _)| end);
        let (value, cut) = end.map_or((value.as_str(), ""), |end| (&value[..end], "…"));
        let line = format!("{name}: {value}{cut}\n");
        if lines.len() + line.len() > TEXT_BYTES_MAX {
            break;
        }
        lines.push_str(&line);
    }
    lines.truncate(lines.trim_end().len());
    lines
}

#[cfg(test)]
mod tests {
    use http::header::{HeaderName, HeaderValue};

    use super::*;

    fn headers(pairs: &[(&'static str, &str)]) -> HeaderMap {
        let pair = |(name, value): &(&'static str, &str)| {
            (HeaderName::from_static(name), HeaderValue::from_bytes(value.as_bytes()).unwrap())
        };
        pairs.iter().map(pair).collect()
    }

    #[test]
    fn headers_are_lines_without_cookies() {
        let headers = headers(&[("server", "nginx"), ("set-cookie", "session=s3cret"), ("location", "/login\u{202e}")]);
        assert_eq!(text(&headers), "location: /login\nserver: nginx");
        assert_eq!(text(&HeaderMap::new()), "");
    }

    #[test]
    fn the_text_is_limited() {
        let long = "é".repeat(300);
        let all = headers(&[("a", &long), ("b", &long), ("c", &long), ("d", "short")]);
        let text = text(&all);
        assert!(text.len() <= TEXT_BYTES_MAX && text.lines().count() == 2 && text.ends_with("é…"), "{text}");
    }

    #[test]
    fn a_header_that_shows_the_cause_is_never_cut_off() {
        let long = "é".repeat(300);
        let all = headers(&[("a", &long), ("b", &long), ("c", &long), ("x-amzn-waf-action", "challenge")]);
        assert!(text(&all).starts_with("x-amzn-waf-action: challenge\n"));
    }
}
