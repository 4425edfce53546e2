//! Keeps credentials, and the path and query of an endpoint's URL, out of texts that others read.
//!
//! At most automation and chat services, whoever knows the URL can send to it. Error pages and redirects often repeat the
//! request, in whole or in part, and in any encoding.

mod mask;
mod unescaped;

use percent_encoding::percent_decode_str;
use url::{Position, Url};

pub use self::mask::Mask;

const MASK: &str = "…";

/// The mask as a part of a URL that was parsed.
const ENCODED_MASK: &str = "%E2%80%A6";

/// Masks everything after the host in each URL of a text.
pub fn mask_urls(text: &str) -> String {
    let mut masked = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once("://") {
        let end = after.find(|c: char| c.is_whitespace() || "\"<>".contains(c)).unwrap_or(after.len());
        let address = &after[..end];
        masked.extend([before, "://"]);
        match address.split_once(['/', '?', '#']) {
            Some((host, secret)) if !secret.is_empty() => masked.extend([host, "/", MASK]),
            _ => masked.push_str(address),
        }
        rest = &after[end..];
    }
    masked + rest
}

/// The scheme and host of an endpoint's URL, with a mask for the rest.
pub fn masked_url(url: &Url) -> String {
    let mask = if &url[Position::BeforePath..] == "/" { "" } else { MASK };
    format!("{}/{mask}", url.origin().ascii_serialization())
}

/// Whether a part of a URL is masked.
pub fn is_masked(url: &Url) -> bool {
    url.as_str().contains(ENCODED_MASK)
}

/// Masks the URLs in a response from this URL, and the parts of its path and query wherever they occur.
pub fn mask_response(response: &str, url: &Url) -> String {
    let encoded = &url[Position::BeforePath..];
    let decoded = percent_decode_str(encoded).decode_utf8_lossy();
    let mut parts = vec![url.path().trim_start_matches('/')];
    for form in [encoded, &decoded] {
        parts.extend(form.split(['/', '?', '&', '=']));
        // No escaping changes letters and digits.
        parts.extend(form.split(|c: char| !c.is_ascii_alphanumeric()));
    }
    // Everybody sees these words anyway.
    let shown = format!("webhooks {}", url.host_str().unwrap_or_default());
    let mut mask = Mask::default();
    for part in parts.into_iter().filter(|part| !shown.contains(part)) {
        mask.add(part);
    }
    mask.apply(&mask_urls(response))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_response_shows_nothing_of_the_path_and_the_query() {
        let url = Url::parse("https://hooks.example.com/hooks/T0KEN/s3cr3t-a%C3%B1o?key=sw0rdfish").unwrap();
        for (response, shown) in [
            ("Cannot POST /hooks/T0KEN/s3cr3t-a%C3%B1o", "Cannot POST /…"),
            ("The webhook \"s3cr3t-año\" is not registered", "The webhook \"…\" is not registered"),
            ("Wrong key sw0rd", "Wrong key …"),
            ("Moved to https://new.example/0ther for good", "Moved to https://new.example/… for good"),
            ("hooks.example.com has no address", "hooks.example.com has no address"),
        ] {
            assert_eq!(mask_response(response, &url), shown);
        }
        for response in [
            r#"{"path":"\/hooks\/T0KEN\/s3cr3t-a\u00f1o"}"#,
            "See /login?next=%2Fhooks%2FT0KEN%2Fs3cr3t%3Fkey%3Dsw0rdfish",
        ] {
            let shown = mask_response(response, &url);
            assert!(!["T0KEN", "s3cr3t", "sw0rd"].iter().any(|secret| shown.contains(secret)), "{shown}");
        }
    }
}
