//! Receivers that require an access token: a real authorization server, and token servers that fail.

use std::collections::HashSet;
use std::io::{BufRead as _, BufReader};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

use recadero_core::attempts::attempt::{Postponed, Shortage};
use recadero_core::credentials::receiver_auth::OAuth2Client;
use recadero_core::process::clock::TimeSource;
use recadero_core::settings::success::SuccessRule;
use recadero_core::webhook::access_tokens::AccessTokens;

use super::*;

/// An authorization server with the client `recadero`, from the Node package `oidc-provider`.
struct AuthorizationServer {
    process: Child,
    lines: std::io::Lines<BufReader<ChildStdout>>,
    url: String,
}

impl AuthorizationServer {
    fn start() -> Self {
        let tests = concat!(env!("CARGO_MANIFEST_DIR"), "/tests");
        let packages = Command::new("sh").arg(format!("{tests}/node.sh")).stderr(Stdio::inherit()).output().unwrap();
        let packages = String::from_utf8(packages.stdout).unwrap();
        let mut command = Command::new("node");
        command.args([&format!("{tests}/send/authorization_server.mjs"), packages.trim()]);
        // The process ends when its input does, also if the test is killed.
        let mut process = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let mut lines = BufReader::new(process.stdout.take().unwrap()).lines();
        let url = lines.next().unwrap().unwrap();
        Self { process, lines, url }
    }

    /// Waits for the next token that the server issues, as the value of `Authorization`.
    fn issued(&mut self) -> String {
        let mut lines = self.lines.by_ref().map(Result::unwrap);
        lines.find(|line| line.starts_with("Bearer ")).unwrap()
    }
}

impl Drop for AuthorizationServer {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn tokens(url: &str, secret: &str) -> Arc<AccessTokens> {
    let client = OAuth2Client {
        token_url: url.to_owned(),
        client_id: "recadero".to_owned(),
        client_secret: secret.to_owned(),
        scope: "events".to_owned(),
        ..OAuth2Client::default()
    };
    Arc::new(AccessTokens::new(&client).unwrap())
}

fn request_with(tokens: &Arc<AccessTokens>, url: &str) -> Request {
    Request {
        workspace: WorkspaceId::trusted("acme"),
        begin_by: Duration::MAX,
        url: Arc::new(url.parse().unwrap()),
        body: Bytes::from_static(b"{}"),
        headers: HeaderMap::new(),
        tokens: Some(tokens.clone()),
        success: SuccessRule::Exactly200,
    }
}

async fn post_with(tokens: &Arc<AccessTokens>, sender: &HttpSender, url: &str) -> FinishedAttempt {
    sender.send(request_with(tokens, url)).await.unwrap()
}

async fn token_server() -> Receiver {
    let token = r#"{"access_token":"t","token_type":"Bearer"}"#;
    Receiver::start(answering(&format!("HTTP/1.1 200 OK\r\ncontent-length: {}\r\n\r\n{token}", token.len()))).await
}

/// A receiver that accepts requests, except those with a revoked token.
async fn receiver(revoked: Arc<Mutex<HashSet<String>>>) -> Receiver {
    Receiver::start(move |log, mut stream| {
        let revoked = revoked.clone();
        async move {
            loop {
                let request = log.request(&mut stream).await;
                let Some(token) = authorization(&request) else { return };
                let status = if revoked.lock().unwrap().contains(&token) { "401 Unauthorized" } else { "200 OK" };
                write(&mut stream, &format!("HTTP/1.1 {status}\r\ncontent-length: 0\r\n\r\n")).await;
            }
        }
    })
    .await
}

fn authorization(request: &str) -> Option<String> {
    request.lines().find_map(|line| line.strip_prefix("Authorization: ")).map(str::to_owned)
}

#[cfg_attr(not(feature = "testing"), ignore = "needs Node: run tests/run")]
#[tokio::test]
async fn a_token_is_fetched_once_and_replaced_when_the_receiver_refuses_it() {
    let mut server = AuthorizationServer::start();
    let revoked = Arc::new(Mutex::new(HashSet::new()));
    let receiver = receiver(revoked.clone()).await;
    let (sender, tokens) = (Setup::default().sender(), tokens(&server.url, "s3cret /+"));
    let url = receiver.url();
    let post = || post_with(&tokens, &sender, &url);
    for attempted in futures_util::future::join_all((0..8).map(|_| post())).await {
        assert_eq!(status(&attempted), Some(200), "{attempted:?}");
    }
    let first = server.issued();
    let sent: HashSet<_> = receiver.requests().iter().filter_map(|request| authorization(request)).collect();
    assert_eq!(sent, HashSet::from([first.clone()]), "attempts at the same time share a token");

    revoked.lock().unwrap().insert(first.clone());
    assert_eq!(status(&post().await), Some(200));
    let second = server.issued();
    let sent: Vec<_> = receiver.requests()[8..].iter().filter_map(|request| authorization(request)).collect();
    assert_eq!(sent, [first, second], "the request is repeated once, with a new token");
}

#[tokio::test]
async fn a_receiver_that_refuses_every_token_gets_the_request_twice() {
    let server = token_server().await;
    let receiver = Receiver::start(answering("HTTP/1.1 401 Unauthorized\r\ncontent-length: 0\r\n\r\n")).await;
    let attempted = post_with(&tokens(&server.url(), ""), &Setup::default().sender(), &receiver.url()).await;
    assert_eq!(status(&attempted), Some(401));
    assert_eq!((receiver.requests().len(), server.requests().len()), (2, 2));
}

/// A clock, and a name service that takes two seconds of it for each lookup. The first one lacks a file descriptor.
#[derive(Clone, Default)]
struct SlowLookups(Arc<AtomicU64>);

impl TimeSource for SlowLookups {
    fn monotonic(&self) -> Duration {
        Duration::from_secs(self.0.load(Ordering::SeqCst))
    }

    fn unix(&self) -> Duration {
        self.monotonic()
    }
}

#[async_trait]
impl Lookup for SlowLookups {
    async fn lookup(&self, _host: &str) -> io::Result<Vec<IpAddr>> {
        match self.0.fetch_add(2, Ordering::SeqCst) {
            0 => Err(rustix::io::Errno::MFILE.into()),
            _ => Ok(vec!["127.0.0.1".parse().unwrap()]),
        }
    }
}

#[tokio::test]
async fn an_attempt_whose_token_is_late_because_of_a_shortage_is_postponed_and_the_next_one_uses_the_token() {
    let (server, receiver, lookups) = (token_server().await, receiver(Arc::default()).await, SlowLookups::default());
    let sender = Setup { clock: Clock::new(lookups.clone()), ..Setup::with_lookup(lookups) }.sender();
    let tokens = tokens(&format!("http://tokens.example:{}", server.address.port()), "");
    let request = Request { begin_by: Duration::from_secs(3), ..request_with(&tokens, &receiver.url()) };
    assert_eq!(sender.send(request).await.unwrap_err(), Postponed(Shortage::Descriptors));
    assert_eq!(status(&post_with(&tokens, &sender, &receiver.url()).await), Some(200));
    assert_eq!((receiver.requests().len(), server.requests().len()), (1, 1));
}

#[cfg_attr(not(feature = "testing"), ignore = "needs Node: run tests/run")]
#[tokio::test]
async fn without_a_token_the_attempt_fails_with_auth_and_the_receiver_gets_nothing() {
    let server = AuthorizationServer::start();
    let receiver = Receiver::start(answering("HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n")).await;
    let redirect = format!("HTTP/1.1 307 Moved\r\nlocation: {}\r\ncontent-length: 0\r\n\r\n", receiver.url());
    let redirect = Receiver::start(answering(&redirect)).await;
    let silent = Receiver::start(|log, mut stream| async move {
        log.request(&mut stream).await;
        std::future::pending().await
    })
    .await;
    let sender = Setup::with_timeout(SHORT_TIMEOUT).sender();
    for (url, detail) in [
        (server.url.clone(), "token server: HTTP 401, invalid_client"),
        (redirect.url(), "token server: HTTP 307"),
        (silent.url(), "token server: timed out"),
        ("http://127.0.0.1:1".to_owned(), "token server: could not connect"),
    ] {
        let attempted = post_with(&tokens(&url, "wr0ng"), &sender, &receiver.url()).await;
        assert_failed(&attempted, FailureReason::Auth, detail);
    }
    assert_eq!(receiver.connections(), 0);
}

#[tokio::test]
async fn a_token_url_cannot_lead_to_a_forbidden_address() {
    let (internal, receiver) =
        (std::net::TcpListener::bind("127.0.0.2:0").unwrap(), Receiver::start(answering("")).await);
    internal.set_nonblocking(true).unwrap();
    let port = internal.local_addr().unwrap().port();
    let sender = Setup::with_lookup(resolving_to("127.0.0.2")).sender();
    for host in ["127.0.0.2", "auth.example"] {
        let tokens = tokens(&format!("http://{host}:{port}/token"), "");
        assert_failed(&post_with(&tokens, &sender, &receiver.url()).await, FailureReason::Auth, "loopback");
    }
    assert_eq!(internal.accept().unwrap_err().kind(), io::ErrorKind::WouldBlock);
    assert_eq!(receiver.connections(), 0);
}
