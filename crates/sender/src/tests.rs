use std::io;
use std::net::IpAddr;

use bytes::Bytes;
use http::HeaderMap;
use recadero_core::credentials::receiver_auth::OAuth2Client;
use recadero_core::ids::WorkspaceId;
use recadero_core::process::clock::TimeSource;
use recadero_core::settings::success::SuccessRule;
use recadero_core::webhook::access_tokens::AccessTokens;
use rustix::io::Errno;
use tokio::time::Instant;
use url::Url;

use super::*;

const LIMIT: Duration = Duration::from_secs(2);

/// The latest time at which the attempts of these tests may begin.
const BEGIN_BY: Duration = Duration::from_secs(3);

/// A clock that follows Tokio's virtual time.
#[derive(Clone, Copy)]
struct Virtual(Instant);

impl TimeSource for Virtual {
    fn monotonic(&self) -> Duration {
        self.0.elapsed()
    }

    fn unix(&self) -> Duration {
        self.0.elapsed()
    }
}

/// A name service that never answers, or one that fails at first because the process has no file descriptors left.
enum Names {
    Silent,
    /// For how long descriptors are lacking, and since when.
    NoDescriptorsFor(Duration, Instant),
}

#[async_trait]
impl Lookup for Names {
    async fn lookup(&self, _host: &str) -> io::Result<Vec<IpAddr>> {
        match self {
            Self::Silent => std::future::pending().await,
            Self::NoDescriptorsFor(span, since) if since.elapsed() < *span => {
                Err(io::Error::from_raw_os_error(Errno::MFILE.raw_os_error()))
            }
            Self::NoDescriptorsFor(..) => Ok(Vec::new()),
        }
    }
}

fn sender(names: Names, clock: Virtual) -> Arc<HttpSender> {
    let options =
        HttpOptions { timeout: LIMIT, extra_roots: None, renewal_of_roots: Default::default(), egress_proxy: None };
    Arc::new(HttpSender::new(&options, Arc::default(), Arc::new(names), Clock::new(clock)).unwrap())
}

fn request(workspace: &'static str) -> Request {
    Request {
        workspace: WorkspaceId::trusted(workspace),
        begin_by: BEGIN_BY,
        url: Arc::new(Url::parse("https://a.example").unwrap()),
        body: Bytes::from_static(b"{}"),
        headers: HeaderMap::new(),
        tokens: None,
        success: SuccessRule::Exactly200,
    }
}

async fn send(sender: Arc<HttpSender>, workspace: &'static str) -> Result<FinishedAttempt, Postponed> {
    sender.send(request(workspace)).await
}

/// Makes two attempts that need the same access token. The second one begins after `delay`.
async fn share_a_token(names: Names, delay: Duration) -> [Result<Option<FailureReason>, Postponed>; 2] {
    let client = OAuth2Client {
        token_url: "https://tokens.example".to_owned(),
        client_id: "id".to_owned(),
        client_secret: "secret".to_owned(),
        scope: String::new(),
        ..OAuth2Client::default()
    };
    let (sender, tokens) = (sender(names, Virtual(Instant::now())), Arc::new(AccessTokens::new(&client).unwrap()));
    let send_after = async |delay| {
        sleep(delay).await;
        let request = Request { begin_by: BEGIN_BY + delay, tokens: Some(tokens.clone()), ..request("acme") };
        sender.send(request).await.map(|attempted| reason(&attempted))
    };
    tokio::join!(send_after(Duration::ZERO), send_after(delay)).into()
}

fn reason(attempted: &FinishedAttempt) -> Option<FailureReason> {
    match attempted.result {
        AttemptResult::Failed { reason, .. } => Some(reason),
        AttemptResult::Response { .. } => None,
    }
}

/// The workspace has more than twice as many attempts as lookup permits. Each lookup lasts as long as an attempt may,
/// so the last attempts get a permit only when it is too late to begin.
#[tokio::test(start_paused = true)]
async fn the_time_limit_does_not_include_waiting_for_a_lookup_permit() {
    let started = Instant::now();
    let sender = sender(Names::Silent, Virtual(started));
    let share = (lookups_max() / LOOKUPS_SHARE).max(1);
    let mut noisy = Vec::new();
    for _ in 0..2 * share + 10 {
        let sender = sender.clone();
        noisy.push(tokio::spawn(async move { (send(sender, "noisy").await, started.elapsed()) }));
    }
    tokio::time::sleep(Duration::from_millis(500)).await;
    let other = send(sender, "quiet").await.unwrap();
    let expected = (LIMIT, LIMIT + Duration::from_millis(500));
    assert_eq!((other.duration, started.elapsed()), expected, "another workspace does not wait");

    let mut ended_at = Vec::new();
    for attempt in noisy {
        ended_at.push(match attempt.await.unwrap() {
            (Ok(attempted), at) => {
                assert_eq!((reason(&attempted), attempted.duration), (Some(FailureReason::Timeout), LIMIT));
                at
            }
            (Err(postponed), at) => {
                assert_eq!((postponed, at), (Postponed(Shortage::Lookups), BEGIN_BY));
                at
            }
        });
    }
    let count = |at| ended_at.iter().filter(|ended| **ended == at).count();
    assert_eq!([LIMIT, BEGIN_BY, 2 * LIMIT].map(count), [share, 10, share]);
}

#[tokio::test(start_paused = true)]
async fn an_attempt_waits_for_descriptors_before_it_begins() {
    let started = Instant::now();
    let shortage = BEGIN_BY - Duration::from_secs(1);
    let attempted = send(sender(Names::NoDescriptorsFor(shortage, started), Virtual(started)), "acme").await.unwrap();
    assert_eq!((reason(&attempted), attempted.duration), (Some(FailureReason::Dns), Duration::ZERO));
    assert!(started.elapsed() >= shortage);
}

#[tokio::test(start_paused = true)]
async fn an_attempt_that_cannot_begin_in_time_is_postponed() {
    let started = Instant::now();
    let postponed = send(sender(Names::NoDescriptorsFor(LIMIT * 10, started), Virtual(started)), "acme").await;
    assert_eq!((postponed.unwrap_err(), started.elapsed()), (Postponed(Shortage::Descriptors), BEGIN_BY));
}

#[tokio::test(start_paused = true)]
async fn an_attempt_is_postponed_if_the_token_fetch_of_another_lacks_a_resource() {
    // The time of the second attempt ends before the first one is postponed, or shortly afterwards.
    for delay in [Duration::from_millis(10), BEGIN_BY - LIMIT + Duration::from_millis(10)] {
        let results = share_a_token(Names::NoDescriptorsFor(LIMIT * 10, Instant::now()), delay).await;
        assert_eq!(results, [Err(Postponed(Shortage::Descriptors)); 2], "{delay:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_token_fetch_that_times_out_fails_all_attempts_that_share_it() {
    let results = share_a_token(Names::Silent, Duration::from_millis(10)).await;
    assert_eq!(results, [Ok(Some(FailureReason::Auth)); 2]);
}
