use std::net::IpAddr;

use axum::Router;
use axum::http::StatusCode;
use axum::middleware::from_fn;
use axum::routing::post;
use futures_util::stream;
use recadero_core::ids::WorkspaceId;
use tower::ServiceExt;

use super::*;

const EVENT_BYTES_MAX: usize = 256 << 10;

fn address(last: u8) -> Client {
    Client::Anonymous(IpAddr::from([192, 0, 2, last]))
}

fn workspace(name: &str) -> Client {
    Client::Workspace(WorkspaceId::trusted(name))
}

/// Routes that read the request body, behind the limits for a client. The response is the body. `/console/hang` never
/// responds.
fn routes(admission: &Arc<Admission>, client: &Client) -> Router {
    let (admission, client) = (Arc::clone(admission), client.clone());
    let admit = from_fn(move |request: Request, next: Next| {
        let (admission, client) = (Arc::clone(&admission), client.clone());
        async move { admission.admit(client, request, next).await }
    });
    Router::new()
        .route("/console/hang", post(async || std::future::pending::<()>().await))
        .route("/v1/enable", post(async || tokio::time::sleep(2 * REQUEST_TIME_MAX).await))
        .route("/console/echo", post(async |body: Bytes| body))
        .route("/v1/echo", post(async |body: Bytes| body))
        .layer(admit)
}

async fn send(admission: &Arc<Admission>, client: &Client, path: &str, body: Body) -> Response {
    let request = Request::post(path).body(body).expect("a request");
    routes(admission, client).oneshot(request).await.expect("a response")
}

/// Sends `count` requests and leaves them in progress.
async fn in_progress(
    admission: &Arc<Admission>,
    client: &Client,
    path: &str,
    body: fn() -> Body,
    count: usize,
) -> Vec<tokio::task::JoinHandle<Response>> {
    let tasks = (0..count).map(|_| {
        let (admission, client, path) = (Arc::clone(admission), client.clone(), path.to_owned());
        tokio::spawn(async move { send(&admission, &client, &path, body()).await })
    });
    let tasks = tasks.collect();
    for _ in 0..count * 4 {
        tokio::task::yield_now().await;
    }
    tasks
}

fn never() -> Body {
    Body::from_stream(stream::pending::<Result<&'static str, std::io::Error>>())
}

fn code(response: &Response) -> Option<Code> {
    response.extensions().get::<Problem>().map(Problem::code)
}

#[tokio::test(start_paused = true)]
async fn a_client_at_its_limit_of_requests_is_refused_and_others_are_served() {
    let admission = Admission::new(EVENT_BYTES_MAX, Duration::ZERO);
    for (client, other, share) in [(address(1), address(2), 8), (workspace("a"), workspace("b"), 56)] {
        let hanging = in_progress(&admission, &client, "/console/hang", Body::empty, share).await;
        let refused = send(&admission, &client, "/console/echo", Body::empty()).await;
        assert_eq!(
            (code(&refused), &refused.headers()[header::RETRY_AFTER]),
            (Some(Code::RateLimited), &HeaderValue::from(1))
        );
        let served = send(&admission, &other, "/console/echo", Body::empty()).await;
        assert_eq!(
            (served.status(), &served.headers()[header::CACHE_CONTROL]),
            (StatusCode::OK, &HeaderValue::from_static("no-store"))
        );
        hanging.iter().for_each(tokio::task::JoinHandle::abort);
        for task in hanging {
            assert!(task.await.is_err_and(|error| error.is_cancelled()));
        }
        assert_eq!(
            send(&admission, &client, "/console/echo", Body::empty()).await.status(),
            StatusCode::OK,
            "the permits are released"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn clients_without_a_token_leave_permits_to_those_with_one() {
    let admission = Admission::new(EVENT_BYTES_MAX, Duration::ZERO);
    let mut hanging = Vec::new();
    for last in 0..4 {
        hanging.extend(in_progress(&admission, &address(last), "/console/hang", Body::empty, 8).await);
    }
    let refused = send(&admission, &address(9), "/console/echo", Body::empty()).await;
    assert_eq!((code(&refused), refused.status()), (Some(Code::Overloaded), StatusCode::SERVICE_UNAVAILABLE));
    assert_eq!(send(&admission, &workspace("a"), "/v1/echo", Body::empty()).await.status(), StatusCode::OK);
    hanging.iter().for_each(tokio::task::JoinHandle::abort);
}

#[tokio::test(start_paused = true)]
async fn a_body_that_does_not_arrive_takes_no_permit_and_times_out() {
    let admission = Admission::new(EVENT_BYTES_MAX, Duration::ZERO);
    for (client, limit, uploads) in [(address(1), ANONYMOUS_BODY_TIME_MAX, 16), (workspace("a"), REQUEST_TIME_MAX, 64)]
    {
        let begun = tokio::time::Instant::now();
        let slow = in_progress(&admission, &client, "/console/echo", never, uploads).await;
        assert_eq!(code(&send(&admission, &client, "/console/echo", never()).await), Some(Code::RateLimited));
        let count = CONCURRENT_REQUESTS_MAX - 1;
        let hanging = in_progress(&admission, &client, "/console/hang", Body::empty, count).await;
        assert_eq!(
            send(&admission, &client, "/console/echo", Body::empty()).await.status(),
            StatusCode::OK,
            "a permit is free"
        );
        hanging.iter().for_each(tokio::task::JoinHandle::abort);
        for late in slow {
            assert_eq!(code(&late.await.expect("a response")), Some(Code::TimedOut));
        }
        assert_eq!(begun.elapsed().as_secs(), limit.as_secs());
    }
}

#[tokio::test(start_paused = true)]
async fn the_memory_for_request_bodies_is_limited_for_each_client() {
    let admission = Admission::new(EVENT_BYTES_MAX, Duration::ZERO);
    // The body never ends.
    let unfinished = || {
        let begun = stream::iter([Ok::<_, std::io::Error>(Bytes::from(vec![b'x'; 128 << 10]))]);
        Body::from_stream(futures_util::StreamExt::chain(begun, stream::pending()))
    };
    let slow = in_progress(&admission, &workspace("a"), "/v1/events", unfinished, 32).await;
    let refused = send(&admission, &workspace("a"), "/v1/echo", Body::from("x")).await;
    assert_eq!(code(&refused), Some(Code::RateLimited));
    assert_eq!(send(&admission, &workspace("b"), "/v1/echo", Body::from("x")).await.status(), StatusCode::OK);
    slow.iter().for_each(tokio::task::JoinHandle::abort);
    for task in slow {
        assert!(task.await.is_err());
    }
    assert_eq!(send(&admission, &workspace("a"), "/v1/echo", Body::from("x")).await.status(), StatusCode::OK);
}

#[tokio::test(start_paused = true)]
async fn the_memory_for_unread_responses_is_limited_for_each_client() {
    let admission = Admission::new(EVENT_BYTES_MAX, Duration::ZERO);
    let mut unread = Vec::new();
    let long = || Body::from(vec![b'x'; 512 << 10]);
    for _ in 0..16 {
        let response = send(&admission, &workspace("a"), "/v1/echo", long()).await;
        assert_eq!(response.status(), StatusCode::OK);
        unread.push(response);
    }
    assert_eq!(code(&send(&admission, &workspace("a"), "/v1/echo", long()).await), Some(Code::RateLimited));
    assert_eq!(send(&admission, &workspace("b"), "/v1/echo", long()).await.status(), StatusCode::OK);
    let read = unread.pop().expect("a response").into_body().collect().await.expect("a body").to_bytes();
    assert_eq!(read.len(), 512 << 10);
    assert_eq!(send(&admission, &workspace("a"), "/v1/echo", long()).await.status(), StatusCode::OK);
}

#[tokio::test]
async fn the_handler_refuses_a_body_that_is_too_large_or_incomplete() {
    let admission = Admission::new(EVENT_BYTES_MAX, Duration::ZERO);
    let large = send(&admission, &workspace("a"), "/v1/echo", Body::from(vec![b'x'; body::BODY_BYTES_MAX + 1])).await;
    assert_eq!(large.status(), StatusCode::PAYLOAD_TOO_LARGE);
    let broken = Body::from_stream(stream::iter([Ok("x"), Err(std::io::Error::other("broken connection"))]));
    assert_eq!(send(&admission, &workspace("a"), "/v1/echo", broken).await.status(), StatusCode::BAD_REQUEST);
}

#[tokio::test(start_paused = true)]
async fn enabling_an_endpoint_may_take_longer_than_other_requests() {
    let admission = Admission::new(EVENT_BYTES_MAX, Duration::ZERO);
    assert_eq!(send(&admission, &workspace("a"), "/v1/enable", Body::empty()).await.status(), StatusCode::OK);
}
