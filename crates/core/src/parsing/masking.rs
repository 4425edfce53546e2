//! Keeps the path and the query of an endpoint's URL out of notices, and those of a chat channel from readers.
//!
//! At most automation and chat services, whoever knows the URL can send to it. Notices are forwarded, and read in shared
//! channels. Error pages and redirects often repeat the URL, in whole or in part, and in any encoding.

use std::cmp::Reverse;

use percent_encoding::percent_decode_str;
use url::{Position, Url};

const MASK: &str = "…";

/// Shorter parts of a URL keep no secret, and occur in many words.
const PART_BYTES_MIN: usize = 4;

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
    // The notice shows these words anyway.
    let shown = format!("webhooks {}", url.host_str().unwrap_or_default());
    parts.retain(|part| part.len() >= PART_BYTES_MIN && !shown.contains(part));
    parts.sort_by_key(|part| Reverse(part.len()));
    parts.into_iter().fold(mask_urls(response), |text, part| text.replace(part, MASK))
}
