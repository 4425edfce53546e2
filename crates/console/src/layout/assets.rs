//! The console's own files: style sheet, scripts and icon. They are part of the binary.
//!
//! Pages link to a file with a hash of its content, so browsers can cache it forever. A request with another hash, as
//! during an upgrade, gets the current file without caching.

use std::sync::{Arc, LazyLock};

use axum::Router;
use axum::extract::{Path, State};
use axum::http::{HeaderValue, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use recadero_api::Service;
use recadero_core::security::sha256;

const HASH_CHARS: usize = 16;

struct Asset {
    name: &'static str,
    media_type: &'static str,
    text: &'static str,
}

macro_rules! asset {
    ($name:literal, $file:literal, $media_type:literal) => {
        Asset {
            name: $name,
            media_type: $media_type,
            text: include_str!(concat!("../../templates/console/assets/", $file)),
        }
    };
}

/// The files of the style sheet as one, so that a page needs one request. `base.css` describes them.
const STYLE_SHEET: &str = concat!(
    include_str!("../../templates/console/assets/css/base.css"),
    include_str!("../../templates/console/assets/css/layout.css"),
    include_str!("../../templates/console/assets/css/controls.css"),
    include_str!("../../templates/console/assets/css/tables.css"),
    include_str!("../../templates/console/assets/css/webhooks.css"),
    include_str!("../../templates/console/assets/css/forms.css"),
    include_str!("../../templates/console/assets/css/events.css"),
);

const ASSETS: [Asset; 4] = [
    Asset { name: "console.css", media_type: "text/css; charset=utf-8", text: STYLE_SHEET },
    asset!("console.js", "console.js", "text/javascript; charset=utf-8"),
    asset!("htmx.js", "htmx-4.0.2.min.js", "text/javascript; charset=utf-8"),
    asset!("icon.svg", "icon.svg", "image/svg+xml"),
];

static HASHES: LazyLock<[String; ASSETS.len()]> = LazyLock::new(|| {
    ASSETS.map(|asset| {
        let digest = sha256::hex(sha256::digest(&[asset.text.as_ref()]));
        digest[..HASH_CHARS].to_owned()
    })
});

pub fn routes() -> Router<Arc<Service>> {
    Router::new().route("/console/assets/{name}", get(asset)).route("/console/assets/accent.css", get(accent))
}

/// The operator's colour, which pages that have one load after `console.css`.
async fn accent(State(service): State<Arc<Service>>) -> Response {
    let Some(accent) = service.console.accent else { return StatusCode::NOT_FOUND.into_response() };
    let [light, dark] = accent.readable();
    let css = format!(
        ":root {{ --accent: {light}; }}\n@media (prefers-color-scheme: dark) {{ :root:not([data-theme]) {{ --accent: \
         {dark}; }} }}\n:root[data-theme=dark] {{ --accent: {dark}; }}\n"
    );
    // Another process may have another colour during an upgrade, so it is not kept for long.
    let headers = [(header::CONTENT_TYPE, "text/css; charset=utf-8"), (header::CACHE_CONTROL, "public, max-age=300")];
    (headers, css).into_response()
}

/// The name of a file with its hash, for links.
pub fn versioned(name: &str) -> String {
    let index = ASSETS.iter().position(|asset| asset.name == name);
    index.map_or_else(|| name.to_owned(), |index| format!("{name}?{}", HASHES[index]))
}

async fn asset(Path(name): Path<String>, uri: Uri) -> Response {
    let Some(index) = ASSETS.iter().position(|asset| asset.name == name) else {
        return StatusCode::NOT_FOUND.into_response();
    };
    let cache_control =
        if uri.query() == Some(&HASHES[index]) { "public, max-age=31536000, immutable" } else { "no-cache" };
    let headers = [
        (header::CONTENT_TYPE, HeaderValue::from_static(ASSETS[index].media_type)),
        (header::CACHE_CONTROL, HeaderValue::from_static(cache_control)),
        (header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff")),
    ];
    (headers, ASSETS[index].text).into_response()
}
