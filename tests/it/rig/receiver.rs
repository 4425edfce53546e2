//! An HTTP receiver that records its requests and sends scripted responses.
//!
//! It implements HTTP/1.1 itself, so a test can send any bytes at any time: half a status line, a very slow body, or
//! nothing at all. It runs on its own thread, so the test does not influence arrival times and responses.
//!
//! Rejected: axum and hyper, because they always send valid HTTP.

use std::io;
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;
use tokio::sync::watch;

use super::ports::Port;
use super::{lower_priority, until};

/// The maximum size of the head of a request, and of its body.
const MAX_PART_BYTES: usize = 4 << 20;
/// The maximum number of requests that a receiver records.
const MAX_REQUESTS: usize = 1_000_000;

/// A recorded request.
#[derive(Debug)]
pub struct Request {
    /// The number of the request at this receiver, from 0.
    pub number: usize,
    /// The number of its connection, from 0.
    pub connection: usize,
    /// The method, such as `POST`.
    pub method: String,
    /// The path and the query.
    pub path: String,
    /// The headers in their order, with the case of their names.
    pub headers: Vec<(String, String)>,
    /// The body.
    pub body: Vec<u8>,
    /// When the last byte of the request arrived.
    pub at: Instant,
    /// When the sender closed the connection, if it did so before the end of the response.
    pub disconnected_at: OnceLock<Instant>,
}

impl Request {
    /// The value of a header. The case of its name does not matter. Panics if the header occurs more than once.
    pub fn header(&self, name: &str) -> Option<&str> {
        let mut values = self.headers.iter().filter(|(n, _)| n.eq_ignore_ascii_case(name));
        let value = values.next().map(|(_, value)| value.as_str());
        assert!(values.next().is_none(), "header {name} occurs more than once: {:?}", self.headers);
        value
    }

    /// The body as text.
    pub fn text(&self) -> &str {
        std::str::from_utf8(&self.body).expect("the body is UTF-8")
    }

    /// The body as JSON.
    pub fn json(&self) -> serde_json::Value {
        serde_json::from_slice(&self.body).expect("the body is JSON")
    }
}

/// The response to a request.
#[derive(Clone, Debug)]
pub struct Response {
    delay: Duration,
    /// The response is sent when the gate's number is larger than this one.
    gate: Option<(watch::Receiver<usize>, usize)>,
    action: Action,
}

#[derive(Clone, Debug)]
enum Action {
    Respond { status: u16, headers: Vec<(String, String)>, body: Vec<u8>, byte_interval: Option<Duration> },
    Raw(Vec<u8>),
    Hang,
}

impl Response {
    /// Status 200, without a body.
    pub fn ok() -> Self {
        Self::status(200)
    }

    /// A status, without a body.
    pub fn status(status: u16) -> Self {
        Self::new(Action::Respond { status, headers: Vec::new(), body: Vec::new(), byte_interval: None })
    }

    /// A redirect to `location`, with status 302.
    pub fn redirect(location: &str) -> Self {
        Self::status(302).header("location", location)
    }

    /// No response at all. The connection stays open until the sender closes it.
    pub fn hang() -> Self {
        Self::new(Action::Hang)
    }

    /// Closes the connection without a response.
    pub fn close() -> Self {
        Self::raw("")
    }

    /// Sends these bytes and closes the connection.
    pub fn raw(bytes: impl Into<Vec<u8>>) -> Self {
        Self::new(Action::Raw(bytes.into()))
    }

    /// Sends the response after a delay.
    pub fn after(self, delay: Duration) -> Self {
        Self { delay, ..self }
    }

    /// Sends the response when the gate's number becomes larger than that of the request.
    pub fn gated(self, gate: &watch::Sender<usize>, request: &Request) -> Self {
        Self { gate: Some((gate.subscribe(), request.number)), ..self }
    }

    /// Adds a header. Panics if the response has no status.
    pub fn header(mut self, name: &str, value: &str) -> Self {
        let Action::Respond { headers, .. } = &mut self.action else { panic!("{self:?} has no headers") };
        headers.push((name.into(), value.into()));
        self
    }

    /// Sets the body. Panics if the response has no status.
    pub fn body(mut self, bytes: impl Into<Vec<u8>>) -> Self {
        let Action::Respond { body, .. } = &mut self.action else { panic!("{self:?} has no body") };
        *body = bytes.into();
        self
    }

    /// Sets the body. After the head, the receiver sends one byte of it per `interval`.
    pub fn slow_body(mut self, bytes: impl Into<Vec<u8>>, interval: Duration) -> Self {
        self = self.body(bytes);
        let Action::Respond { byte_interval, .. } = &mut self.action else { unreachable!("body() has checked this") };
        *byte_interval = Some(interval);
        self
    }

    fn new(action: Action) -> Self {
        Self { delay: Duration::ZERO, gate: None, action }
    }
}

type Script = Arc<dyn Fn(&Request) -> Response + Send + Sync>;

/// A running receiver on 127.0.0.1. Dropping it ends its thread and connections.
pub struct Receiver {
    host: Ipv4Addr,
    port: Port,
    state: Arc<State>,
    runtime: Option<Runtime>,
    is_attacker: bool,
}

struct State {
    script: Mutex<Script>,
    requests: Mutex<Vec<Arc<Request>>>,
    connections: AtomicUsize,
}

impl Receiver {
    /// Starts a receiver. `script` returns the response to each request.
    pub async fn start(script: impl Fn(&Request) -> Response + Send + Sync + 'static) -> Self {
        Self::start_at(Ipv4Addr::LOCALHOST, script).await
    }

    /// Starts a receiver at another loopback address.
    pub async fn start_at(host: Ipv4Addr, script: impl Fn(&Request) -> Response + Send + Sync + 'static) -> Self {
        Self::start_with_priority(host, script, false).await
    }

    /// Starts a receiver that belongs to an attacker. Its thread has the lowest priority; see `lower_priority`.
    pub async fn of_attacker(script: impl Fn(&Request) -> Response + Send + Sync + 'static) -> Self {
        Self::start_with_priority(Ipv4Addr::LOCALHOST, script, true).await
    }

    async fn start_with_priority(
        host: Ipv4Addr,
        script: impl Fn(&Request) -> Response + Send + Sync + 'static,
        is_attacker: bool,
    ) -> Self {
        let state = State {
            script: Mutex::new(Arc::new(script)),
            requests: Mutex::default(),
            connections: AtomicUsize::new(0),
        };
        let mut receiver = Self { host, port: Port::take(), state: Arc::new(state), runtime: None, is_attacker };
        receiver.restart().await;
        receiver
    }

    /// Starts a receiver that always returns 200.
    pub async fn ok() -> Self {
        Self::start(|_| Response::ok()).await
    }

    /// Starts a receiver that sends these responses in order, and then repeats the last one.
    pub async fn with_responses(responses: Vec<Response>) -> Self {
        Self::start(move |request| responses[request.number.min(responses.len() - 1)].clone()).await
    }

    /// Replaces the script for further requests.
    pub fn respond_with(&self, script: impl Fn(&Request) -> Response + Send + Sync + 'static) {
        *self.state.script.lock().unwrap() = Arc::new(script);
    }

    /// Stops listening and closes all connections. New ones are refused.
    pub fn stop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            // Dropping the runtime would block, which is not allowed inside the test's runtime.
            runtime.shutdown_background();
        }
    }

    /// Listens again on the same port. The recorded requests remain.
    pub async fn restart(&mut self) {
        self.stop();
        let mut builder = tokio::runtime::Builder::new_multi_thread();
        if self.is_attacker {
            builder.on_thread_start(lower_priority);
        }
        let runtime = builder.worker_threads(1).enable_all().build().unwrap();
        let port = self.port.number();
        let mut listener = None;
        // The runtime closes its listener in the background.
        until("the receiver's port is free", Duration::from_secs(60), async || {
            listener = std::net::TcpListener::bind((self.host, port)).ok();
            listener.is_some()
        })
        .await;
        let listener = listener.unwrap();
        listener.set_nonblocking(true).unwrap();
        runtime.spawn(listen(listener, self.state.clone()));
        self.runtime = Some(runtime);
    }

    /// `http://127.0.0.1:PORT`.
    pub fn url(&self) -> String {
        format!("http://{}:{}", self.host, self.port())
    }

    /// The port, the same after a restart.
    pub fn port(&self) -> u16 {
        self.port.number()
    }

    /// All requests, in order of arrival.
    pub fn requests(&self) -> Vec<Arc<Request>> {
        self.state.requests.lock().unwrap().clone()
    }

    /// Returns the requests and forgets them, for tests with more than fit into memory.
    pub fn take_requests(&self) -> Vec<Arc<Request>> {
        std::mem::take(&mut *self.state.requests.lock().unwrap())
    }

    /// The requests to one path, in order of arrival.
    pub fn requests_at(&self, path: &str) -> Vec<Arc<Request>> {
        self.requests().into_iter().filter(|request| request.path == path).collect()
    }

    /// The number of requests.
    pub fn count(&self) -> usize {
        self.state.requests.lock().unwrap().len()
    }

    /// The number of connections that were opened, with or without a request.
    pub fn connections(&self) -> usize {
        self.state.connections.load(Ordering::SeqCst)
    }

    /// Waits until at least `n` requests have arrived, and returns all of them. Panics after `limit`.
    pub async fn wait_for(&self, n: usize, limit: Duration) -> Vec<Arc<Request>> {
        self.wait_until(&format!("{n} requests arrive"), limit, |requests| requests.len() >= n).await
    }

    /// Waits until `condition` is true for the requests, and returns them. Panics with `what` after `limit`.
    pub async fn wait_until(
        &self,
        what: &str,
        limit: Duration,
        condition: impl Fn(&[Arc<Request>]) -> bool,
    ) -> Vec<Arc<Request>> {
        let start = Instant::now();
        loop {
            let requests = self.requests();
            if condition(&requests) {
                return requests;
            }
            assert!(start.elapsed() < limit, "timed out after {limit:?}: {what}; {} requests arrived", requests.len());
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }
}

impl Drop for Receiver {
    fn drop(&mut self) {
        self.stop();
    }
}

async fn listen(listener: std::net::TcpListener, state: Arc<State>) {
    let listener = TcpListener::from_std(listener).unwrap();
    loop {
        let (stream, _) = listener.accept().await.unwrap();
        let connection = state.connections.fetch_add(1, Ordering::SeqCst);
        // An error means that the sender closed the connection.
        tokio::spawn({
            let state = state.clone();
            async move { drop(serve(stream, connection, &state).await) }
        });
    }
}

async fn serve(mut stream: TcpStream, connection: usize, state: &State) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let mut buffer = Vec::new();
    while let Some(request) = read(&mut stream, &mut buffer, connection).await? {
        let request = {
            let mut requests = state.requests.lock().unwrap();
            assert!(requests.len() < MAX_REQUESTS, "more than {MAX_REQUESTS} requests");
            let request = Arc::new(Request { number: requests.len(), ..request });
            requests.push(request.clone());
            request
        };
        let script = state.script.lock().unwrap().clone();
        match respond(&mut stream, script(&request)).await {
            Ok(true) => {}
            Ok(false) => break,
            Err(e) => {
                let _ = request.disconnected_at.set(Instant::now());
                return Err(e);
            }
        }
    }
    Ok(())
}

/// Sends a response. Returns whether the connection stays open. An error means that the sender closed it.
async fn respond(stream: &mut TcpStream, response: Response) -> io::Result<bool> {
    wait(stream, response.delay).await?;
    if let Some((mut gate, number)) = response.gate {
        // If the gate was dropped, the response is sent.
        let _ = gate.wait_for(|open| *open > number).await;
    }
    match response.action {
        Action::Hang => wait(stream, Duration::MAX).await.map(|()| false),
        Action::Raw(bytes) => stream.write_all(&bytes).await.map(|()| false),
        Action::Respond { status, headers, body, byte_interval } => {
            let mut head = format!("HTTP/1.1 {status} Status\r\n");
            for (name, value) in headers {
                head += &format!("{name}: {value}\r\n");
            }
            // The others have no body, and must not have a Content-Length.
            if status >= 200 && status != 204 && status != 304 {
                head += &format!("content-length: {}\r\n", body.len());
            }
            stream.write_all(format!("{head}\r\n").as_bytes()).await?;
            match byte_interval {
                None => stream.write_all(&body).await?,
                Some(interval) => {
                    for byte in body {
                        wait(stream, interval).await?;
                        stream.write_all(&[byte]).await?;
                    }
                }
            }
            Ok(true)
        }
    }
}

/// Waits. Returns an error as soon as the sender closes the connection.
async fn wait(stream: &TcpStream, delay: Duration) -> io::Result<()> {
    let mut byte = [0];
    tokio::select! {
        biased;
        peeked = stream.peek(&mut byte) => match peeked? {
            0 => Err(io::ErrorKind::UnexpectedEof.into()),
            _ => panic!("the sender sent more data before the response"),
        },
        () = tokio::time::sleep(delay) => Ok(()),
    }
}

/// Reads the next request. Returns `None` if the sender has closed the connection before it.
async fn read(stream: &mut TcpStream, buffer: &mut Vec<u8>, connection: usize) -> io::Result<Option<Request>> {
    let head_end = loop {
        if let Some(at) = buffer.windows(4).position(|window| window == b"\r\n\r\n") {
            break at;
        }
        assert!(buffer.len() < MAX_PART_BYTES, "the head of a request is larger than {MAX_PART_BYTES} bytes");
        if stream.read_buf(buffer).await? == 0 {
            return Ok(None);
        }
    };
    let head = String::from_utf8(buffer[..head_end].to_vec()).expect("the head is UTF-8");
    let mut lines = head.split("\r\n");
    let mut first = lines.next().unwrap_or_default().split(' ');
    let (method, path) = (first.next().unwrap_or_default().into(), first.next().unwrap_or_default().into());
    let headers = lines
        .map(|line| line.split_once(':').expect("a header line has a colon"))
        .map(|(name, value)| (name.to_string(), value.trim().to_string()))
        .collect();
    buffer.drain(..head_end + 4);

    let (number, at, disconnected_at) = (0, Instant::now(), OnceLock::new());
    let mut request = Request { number, connection, method, path, headers, body: Vec::new(), at, disconnected_at };
    assert_eq!(request.header("transfer-encoding"), None, "the receiver supports only bodies with a Content-Length");
    let length: usize =
        request.header("content-length").map_or(0, |length| length.parse().expect("the Content-Length is a number"));
    assert!(length <= MAX_PART_BYTES, "the body of a request is larger than {MAX_PART_BYTES} bytes");
    while buffer.len() < length {
        if stream.read_buf(buffer).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
    request.body = buffer.drain(..length).collect();
    request.at = Instant::now();
    Ok(Some(request))
}
