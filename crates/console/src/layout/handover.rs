//! What a form hands to the page that it redirects to, if that is personal data, which no URL may have.
//!
//! It is in a cookie with a MAC of the session and the page, so nothing is stored on the server. The page's URL has the
//! beginning of the MAC. A reload therefore shows the same, and another tab or an older entry of the browser's history
//! never shows the data of a later form.

use std::time::Duration;

use axum::response::Response;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use recadero_api::request::page::Params;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::page::Page;

pub const COOKIE: &str = "recadero_handover";

/// The parameter of the URL that names the cookie's content.
const PARAMETER: &str = "result";

/// How much of the MAC that parameter has.
const NAME_CHARS: usize = 12;

/// How long the page can be reloaded.
const LIFETIME: Duration = Duration::from_secs(10 * 60);

/// The longest cookie. By default, nginx refuses a response whose headers together exceed 4 KiB.
const COOKIE_BYTES_MAX: usize = 2_600;

/// Redirects to a page, which can [`read`] the value. `None` if it is too large: the form must then be answered directly.
pub fn redirect(page: &Page, path: &str, value: &impl Serialize) -> Option<Response> {
    let session = page.context.session.as_ref()?;
    let content = URL_SAFE_NO_PAD.encode(serde_json::to_vec(value).ok()?);
    let mac = session.mac(&signed_text(path, &content));
    let cookie = format!("{mac}.{content}");
    if cookie.len() > COOKIE_BYTES_MAX {
        return None;
    }
    let mut response = page.context.redirect(&format!("{path}?{PARAMETER}={}", mac.get(..NAME_CHARS)?));
    page.context.set_cookie(&mut response, COOKIE, &cookie, Some(LIFETIME));
    Some(response)
}

/// The value that a form has handed to the page at this path, unless it has expired or was replaced.
pub fn read<T: DeserializeOwned>(page: &Page, path: &str, params: &Params) -> Option<T> {
    let session = page.context.session.as_ref()?;
    let (mac, content) = page.context.handover.as_ref()?.split_once('.')?;
    if mac.get(..NAME_CHARS)? != params.get(PARAMETER)? || !session.verify_mac(&signed_text(path, content), mac) {
        return None;
    }
    serde_json::from_slice(&URL_SAFE_NO_PAD.decode(content).ok()?).ok()
}

fn signed_text(path: &str, content: &str) -> Vec<u8> {
    format!("handover {path} {content}").into_bytes()
}
