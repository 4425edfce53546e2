//! What is secret about an endpoint: the path and query of its URLs, its credentials, and whatever repeats them.
//!
//! A masked configuration keeps the whole one out of reach of other modules. Causes and rates depend on the path, and they
//! are the same for every reader.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use url::Url;

use super::{AttemptRow, Config};
use crate::advice::known_answers::location;
use crate::credentials::receiver_auth::ReceiverAuth;
use crate::parsing::masking::{Mask, mask_response, mask_urls, masked_url};

/// The headers that describe a request, and carry no credential.
const DESCRIPTIVE_HEADERS: [&str; 4] = ["accept", "accept-language", "cache-control", "origin"];

/// A configuration as it was before its URLs were masked.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Unmasked(Box<Config>);

/// How much of a URL a search looks into. A whole URL finds its endpoint either way.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum UrlPart {
    /// All of it.
    Whole,
    /// The scheme and the host. If a part of the path matched, it could be guessed letter by letter.
    Origin,
}

/// As much of a response as somebody may see.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ShownResponse {
    /// The beginning of its body.
    pub body: String,
    /// Its headers, one per line.
    pub headers: String,
    /// Whether it has a body or headers that are left out.
    pub is_hidden: bool,
}

impl Config {
    /// Masks everything after the host in its URLs.
    pub fn mask_urls(&mut self) {
        self.unmasked = Some(Unmasked(Box::new(self.whole().clone())));
        self.url = mask_urls(&self.url);
        for past in &mut self.past_urls {
            past.url = mask_urls(&past.url);
        }
    }

    /// The URL as a search sees it.
    pub fn searchable_url(&self, part: UrlPart) -> String {
        match part {
            UrlPart::Whole => self.url.clone(),
            UrlPart::Origin => mask_urls(&self.url),
        }
    }

    /// Whether a search for this text finds the URL.
    pub fn url_matches(&self, text: &str, part: UrlPart) -> bool {
        self.has_url(text) || self.searchable_url(part).contains(text)
    }

    /// Whether this is its whole URL, even if that is masked.
    pub fn has_url(&self, url: &str) -> bool {
        self.whole().url == url
    }

    /// Its headers, passwords and signing secrets, in the forms in which a receiver knows them.
    pub fn credentials(&self) -> Mask {
        let mut mask = Mask::default();
        let origin = mask_urls(&self.url);
        for (name, value) in &self.headers {
            // Everybody sees a value that the host repeats, such as a shop's name. Its mask would spoil the target of a redirect.
            let is_descriptive = DESCRIPTIVE_HEADERS.iter().any(|descriptive| name.eq_ignore_ascii_case(descriptive));
            if !is_descriptive && !origin.contains(value) {
                mask.add_header(value.as_bytes());
            }
        }
        match &self.auth {
            None => {}
            Some(ReceiverAuth::Basic { username, password }) => {
                let encoded = STANDARD.encode(format!("{username}:{password}"));
                mask.add_header(format!("Basic {encoded}").as_bytes());
            }
            Some(ReceiverAuth::OAuth2(client)) => mask.add(&client.client_secret),
        }
        for secret in self.secrets.iter() {
            mask.add(&secret.text);
        }
        mask
    }

    /// The response of a row, for the reader of this configuration. A receiver can repeat all that it was sent, so the
    /// response shows no more of the payload and the URL than the reader sees anyway.
    pub fn shown_response(&self, row: &AttemptRow, may_read_payloads: bool) -> ShownResponse {
        if row.excerpt.is_empty() && row.response_headers.is_empty() {
            return ShownResponse::default();
        }
        let Some(urls) = self.urls_to_mask(row).filter(|_| may_read_payloads) else {
            let target = location(&row.response_headers).and_then(|target| Url::parse(target).ok());
            let headers = target.filter(Url::has_host).map(|target| format!("location: {}", masked_url(&target)));
            return ShownResponse { body: String::new(), headers: headers.unwrap_or_default(), is_hidden: true };
        };
        // The rows of earlier releases were stored with the credentials.
        let credentials = self.credentials();
        let shown = |text: &str| urls.iter().fold(credentials.apply(text), |text, url| mask_response(&text, url));
        ShownResponse { body: shown(&row.excerpt), headers: shown(&row.response_headers), is_hidden: false }
    }

    /// The configuration with its whole URLs.
    pub(crate) fn whole(&self) -> &Self {
        self.unmasked.as_ref().map_or(self, |Unmasked(config)| config)
    }

    /// The URL of a row, and the current one, to which it may have redirected. `None` if the first is no longer known.
    fn urls_to_mask(&self, row: &AttemptRow) -> Option<Vec<Url>> {
        let Some(Unmasked(whole)) = &self.unmasked else { return Some(Vec::new()) };
        let mut urls = vec![whole.url_in(row.config_version)?, &whole.url];
        urls.dedup();
        urls.into_iter().map(|url| Url::parse(url).ok()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_header_that_is_no_credential_does_not_spoil_a_response() {
        let headers = [("Accept", "text/html"), ("X-Shop", "acme"), ("X-Key", "k3y-1")];
        let config = Config {
            headers: headers.map(|(name, value)| (name.to_owned(), value.to_owned())).into(),
            ..Config::initial("https://acme.example/hook".to_owned(), Vec::new(), 0)
        };
        let shown = config.credentials().apply("text/html https://www.acme.example/hook k3y-1");
        assert_eq!(shown, "text/html https://www.acme.example/hook …");
    }
}
