//! Protects the demo against web pages of other origins.
//!
//! The demo's console requires no token, and any web page can make its visitor's browser send requests to 127.0.0.1.
//! The browser does not let the page read the responses, because the origins differ. With DNS rebinding, the page's own
//! host name resolves to 127.0.0.1 and the origins are the same. The `Host` header still contains that name, so
//! requests with a `Host` other than a loopback name are refused.

use axum::extract::Request;
use axum::http::uri::Authority;
use axum::http::{HeaderMap, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use recadero_api::{Code, Problem};

/// Middleware that refuses requests to a host other than loopback, and changes requested by pages of other origins.
pub async fn guard(request: Request, next: Next) -> Response {
    let headers = request.headers();
    if !host(headers).is_some_and(|host| is_loopback(&host)) {
        return refuse("recadero dev only accepts requests to localhost and loopback addresses");
    }
    if !request.method().is_safe() && !is_same_origin(headers) {
        return refuse("recadero dev does not accept changes from pages of other origins");
    }
    next.run(request).await
}

fn refuse(detail: &str) -> Response {
    Problem::new(Code::Forbidden, detail).into_response()
}

fn host(headers: &HeaderMap) -> Option<Authority> {
    headers.get(header::HOST)?.to_str().ok()?.parse().ok()
}

fn is_loopback(host: &Authority) -> bool {
    let name = host.host().trim_start_matches('[').trim_end_matches(']');
    name.eq_ignore_ascii_case("localhost")
        || name.parse::<std::net::IpAddr>().is_ok_and(|address| address.is_loopback())
}

/// Browsers send `Origin` with every request that can change something. Other programs do not send it.
fn is_same_origin(headers: &HeaderMap) -> bool {
    let Some(origin) = headers.get(header::ORIGIN) else { return true };
    let origin = origin.to_str().ok().and_then(|origin| origin.strip_prefix("http://"));
    origin.and_then(|origin| origin.parse::<Authority>().ok()) == host(headers)
}

#[cfg(test)]
mod tests {
    use axum::Router;
    use axum::body::Body;
    use axum::http::{Method, StatusCode};
    use axum::middleware::from_fn;
    use axum::routing::get;
    use tower::ServiceExt;

    use super::*;

    async fn status(method: Method, host: Option<&str>, origin: Option<&str>) -> StatusCode {
        let headers = [(header::HOST, host), (header::ORIGIN, origin)];
        let headers = headers.into_iter().filter_map(|(name, value)| Some((name, value?)));
        let request =
            headers.fold(Request::builder().method(method), |request, (name, value)| request.header(name, value));
        let routes = Router::new().route("/", get(async || "read").post(async || "changed")).layer(from_fn(guard));
        routes.oneshot(request.body(Body::empty()).expect("a request")).await.expect("a response").status()
    }

    #[tokio::test]
    async fn only_requests_to_loopback_hosts_are_accepted() {
        for host in ["127.0.0.1:8080", "localhost:8080", "LOCALHOST", "[::1]:8080", "127.9.9.9"] {
            assert_eq!(status(Method::GET, Some(host), None).await, StatusCode::OK, "{host}");
        }
        for host in ["rebound.example:8080", "localhost.rebound.example", "127.0.0.1.rebound.example", "10.0.0.1", ""] {
            assert_eq!(status(Method::GET, Some(host), None).await, StatusCode::FORBIDDEN, "{host}");
        }
        assert_eq!(status(Method::GET, None, None).await, StatusCode::FORBIDDEN);
    }

    #[tokio::test]
    async fn pages_of_other_origins_cannot_change_anything() {
        const HERE: Option<&str> = Some("127.0.0.1:8080");
        for origin in [None, Some("http://127.0.0.1:8080")] {
            assert_eq!(status(Method::POST, HERE, origin).await, StatusCode::OK, "{origin:?}");
        }
        for origin in ["null", "http://127.0.0.1:3000", "https://127.0.0.1:8080", "http://other.example"] {
            assert_eq!(status(Method::POST, HERE, Some(origin)).await, StatusCode::FORBIDDEN, "{origin}");
            assert_eq!(status(Method::GET, HERE, Some(origin)).await, StatusCode::OK, "reading, {origin}");
        }
    }
}
