//! Users of the console during a run. Each has an endpoint's page open, which refreshes every two seconds, as in a
//! browser.
//!
//! They use the same process that delivers the events, which is the worst case. If the role `api` runs in its own
//! process, the two share only Redis.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use bytes::Bytes;
use http::header::{CONTENT_TYPE, COOKIE, HOST, SET_COOKIE};
use http::{Method, Request, Response, StatusCode};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tokio::task::JoinSet;

use super::followers;
use super::plan::Plan;
use super::reserved_address::ReservedAddress;

/// It is longer than the API's own timeout.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);

/// The refresh interval of a page (`crates/console/templates/console/webhooks/live.html`).
const REFRESH_INTERVAL: Duration = Duration::from_secs(2);

/// The length of the random admin token of the run.
const TOKEN_CHARS: usize = 32;

/// The console's address and admin token.
#[derive(Debug)]
pub struct Console {
    pub address: ReservedAddress,
    pub token: String,
}

impl Console {
    /// Chooses a free port and a random token.
    pub fn new() -> anyhow::Result<Self> {
        let address = ReservedAddress::new()?;
        let token = std::iter::repeat_with(|| format!("{:x}", rand::random::<u8>() % 16)).take(TOKEN_CHARS).collect();
        Ok(Self { address, token })
    }
}

/// The running users. Dropping this stops them.
pub struct Readers {
    pages: Arc<AtomicU64>,
    tasks: JoinSet<anyhow::Result<()>>,
}

impl Readers {
    /// Signs in and opens `count` pages. Their refreshes are distributed evenly over the interval.
    pub async fn start(console: &Console, plan: Plan, endpoints: u64, count: u32) -> anyhow::Result<Self> {
        let cookie: Arc<str> = sign_in(console).await.context("cannot sign in to the console")?.into();
        let pages = Arc::new(AtomicU64::new(0));
        let mut tasks = JoinSet::new();
        for number in 0..count {
            let (workspace, endpoint, _) = plan.endpoint(u64::from(number) % endpoints);
            let path = format!("/console/workspaces/{workspace}/endpoints/{endpoint}/live?state=healthy");
            let (address, cookie, pages) = (console.address.get(), Arc::clone(&cookie), Arc::clone(&pages));
            tasks.spawn(async move {
                tokio::time::sleep(REFRESH_INTERVAL * number / count).await;
                refresh(address, &path, &cookie, &pages).await
            });
        }
        Ok(Self { pages, tasks })
    }

    /// Starts `count` API clients that each poll the event log of a workspace. They are spread evenly over the workspaces, and
    /// their first requests are spread over one polling interval.
    pub fn follow(console: &Console, plan: Plan, workspaces: u64, count: u32) -> anyhow::Result<Self> {
        let client = recadero_http::client(REQUEST_TIMEOUT, recadero_http::Trust::Only(None))?.no_proxy().build()?;
        let pages = Arc::new(AtomicU64::new(0));
        let mut tasks = JoinSet::new();
        for number in 0..count {
            let middle_of_share = workspaces * u64::from(2 * number + 1) / u64::from(2 * count);
            let url =
                format!("http://{}/v1/workspaces/{}/events", console.address.get(), plan.workspace(middle_of_share));
            let client = client.clone();
            let token = console.token.clone();
            let pages = Arc::clone(&pages);
            tasks.spawn(async move {
                tokio::time::sleep(followers::PAUSE * number / count).await;
                followers::follow(&client, &url, &token, &pages).await
            });
        }
        Ok(Self { pages, tasks })
    }

    /// The number of pages loaded so far. Fails if a page could not be loaded.
    pub fn pages(&mut self) -> anyhow::Result<u64> {
        if let Some(result) = self.tasks.try_join_next() {
            result??;
        }
        Ok(self.pages.load(Ordering::Relaxed))
    }

    /// Waits until more pages are loaded. Deliveries come first, so on a busy machine a short run can end before any page.
    pub async fn wait_for_more_than(&mut self, pages: u64) -> anyhow::Result<()> {
        while self.pages()? <= pages {
            tokio::time::sleep(REFRESH_INTERVAL / 100).await;
        }
        Ok(())
    }
}

async fn refresh(address: SocketAddr, path: &str, cookie: &str, pages: &AtomicU64) -> anyhow::Result<()> {
    let mut requests = connect(address).await?;
    let mut interval = tokio::time::interval(REFRESH_INTERVAL);
    loop {
        interval.tick().await;
        let request =
            Request::get(path).header(HOST, address.to_string()).header(COOKIE, cookie).body(Full::default())?;
        let response = send(&mut requests, request).await?;
        let status = response.status();
        let page = response.into_body().collect().await?.to_bytes();
        ensure!(
            status == StatusCode::OK && page.starts_with(b"<div id=\"live\""),
            "{path}: unexpected response {status}"
        );
        pages.fetch_add(1, Ordering::Relaxed);
    }
}

async fn sign_in(console: &Console) -> anyhow::Result<String> {
    let mut requests = connect(console.address.get()).await?;
    let request = Request::builder()
        .method(Method::POST)
        .uri("/console/sign-in")
        .header(HOST, console.address.get().to_string())
        .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
        .body(Full::from(format!("token={}", console.token)))?;
    let response = send(&mut requests, request).await?;
    let Some(cookie) = response.headers().get(SET_COOKIE) else { bail!("no session; status {}", response.status()) };
    Ok(cookie.to_str()?.split(';').next().unwrap_or_default().to_owned())
}

async fn connect(address: SocketAddr) -> anyhow::Result<SendRequest<Full<Bytes>>> {
    let stream = TcpStream::connect(address).await?;
    stream.set_nodelay(true)?;
    let (requests, connection) = handshake(TokioIo::new(stream)).await?;
    tokio::spawn(connection);
    Ok(requests)
}

async fn send(
    requests: &mut SendRequest<Full<Bytes>>,
    request: Request<Full<Bytes>>,
) -> anyhow::Result<Response<Incoming>> {
    requests.ready().await?;
    Ok(requests.send_request(request).await?)
}
