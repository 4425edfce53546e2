//! Swagger UI, the page to try the API. It is part of the binary and loads nothing from other hosts.
//!
//! The binary contains the archive of a release of Swagger UI. The first request unpacks the files of the page.
//!
//! Rejected: utoipa-swagger-ui, which embeds and serves the archive's whole folder `dist`. That is more than twice the
//! size of the archive, and puts pages on the public port that nothing needs.

use std::io::Read as _;
use std::sync::{Arc, LazyLock};

use axum::Router;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::get;
use flate2::bufread::DeflateDecoder;
use rawzip::{CompressionMethod, ZipArchive};
use utoipa_swagger_ui_vendored::SWAGGER_UI_VENDORED;

use crate::Service;
use crate::document::openapi::DOCUMENT;
use crate::service::path_prefix;

const PAGE: &str = "index.html";
const SCRIPT: &str = "text/javascript; charset=utf-8";
const STYLE: &str = "text/css; charset=utf-8";

/// The files of the archive's folder `dist` that the page needs, with their media types.
const FILES: [(&str, &str); 7] = [
    (PAGE, "text/html; charset=utf-8"),
    ("favicon-16x16.png", "image/png"),
    ("favicon-32x32.png", "image/png"),
    ("index.css", STYLE),
    ("swagger-ui.css", STYLE),
    ("swagger-ui-bundle.js", SCRIPT),
    ("swagger-ui-standalone-preset.js", SCRIPT),
];

static CONTENTS: LazyLock<[Option<Vec<u8>>; FILES.len()]> = LazyLock::new(|| FILES.map(|(name, _)| unpack(name)));

/// Serves the page `/docs`.
pub(super) fn routes() -> Router<Arc<Service>> {
    Router::new()
        .route("/docs", get(redirect))
        .route("/docs/", get(async || file(PAGE)))
        .route("/docs/swagger-initializer.js", get(initializer))
        .route("/docs/{name}", get(async |Path(name): Path<String>| file(&name)))
}

async fn redirect(State(service): State<Arc<Service>>) -> Redirect {
    Redirect::to(&format!("{}/docs/", path_prefix(service.public_url.as_ref())))
}

fn file(name: &str) -> Response {
    match FILES.iter().zip(&*CONTENTS).find(|((known, _), _)| *known == name) {
        Some(((_, media_type), Some(content))) => ([(CONTENT_TYPE, *media_type)], content.as_slice()).into_response(),
        _ => StatusCode::NOT_FOUND.into_response(),
    }
}

/// The script that starts Swagger UI. By default, it would send the document's URL to a public validator. Requests go
/// to the host of the page, which can have another name than in the public URL.
async fn initializer(State(service): State<Arc<Service>>) -> impl IntoResponse {
    let prefix = path_prefix(service.public_url.as_ref());
    let script = format!(
        r##"window.onload = () => SwaggerUIBundle({{
  url: "{prefix}{DOCUMENT}",
  dom_id: "#swagger-ui",
  deepLinking: true,
  validatorUrl: null,
  requestInterceptor: (request) => Object.assign(request, {{url: request.url.replace(/^https?:..[^/]+/, location.origin)}}),
  presets: [SwaggerUIBundle.presets.apis, SwaggerUIStandalonePreset],
  layout: "StandaloneLayout",
}});
"##
    );
    ([(CONTENT_TYPE, SCRIPT)], script)
}

fn unpack(name: &str) -> Option<Vec<u8>> {
    let archive = ZipArchive::from_slice(SWAGGER_UI_VENDORED).ok()?;
    let mut entries = archive.entries();
    while let Some(entry) = entries.next_entry().ok()? {
        // All paths begin with a folder that has the name of the release.
        let path = entry.file_path().try_normalize().ok()?;
        if path.as_ref().split('/').skip(1).eq(["dist", name]) {
            let file = archive.get_entry(entry.wayfinder()).ok()?;
            if entry.compression_method() == CompressionMethod::STORE {
                return Some(file.data().to_vec());
            }
            let mut content = Vec::new();
            file.verifying_reader(DeflateDecoder::new(file.data())).read_to_end(&mut content).ok()?;
            return Some(content);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_file_that_the_page_refers_to_is_served() {
        let page = String::from_utf8(unpack(PAGE).expect("the page")).expect("text");
        let references = page.split('"').filter(|text| [".js", ".css", ".png"].iter().any(|end| text.ends_with(end)));
        let names = references.map(|reference| reference.trim_start_matches("./"));
        let missing: Vec<_> = names.filter(|name| file(name).status() != StatusCode::OK).collect();
        assert_eq!(missing, ["swagger-initializer.js"], "only this one has a route of its own");
    }

    #[test]
    fn other_files_of_the_archive_are_not_served() {
        assert!(unpack("oauth2-redirect.html").is_some());
        assert_eq!(file("oauth2-redirect.html").status(), StatusCode::NOT_FOUND);
    }
}
