//! An egress proxy and a name server that a test can break.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use hickory_resolver::proto::op::{Message, ResponseCode};
use hickory_resolver::proto::rr::rdata::A;
use hickory_resolver::proto::rr::{RData, Record, RecordType};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio_util::task::AbortOnDropHandle;

use crate::rig::ports::Port;

/// The address for which a working proxy answers 403.
pub const FORBIDDEN: &str = "127.0.0.2";

#[derive(Clone, Copy)]
pub enum ProxyState {
    /// Opens tunnels. If an address is unreachable, it closes the connection without an answer.
    Working,
    /// Answers 407.
    Unauthorized,
    /// Answers 407 on every second connection, like a balancer before two proxies of which one has another password.
    HalfUnauthorized,
    /// Answers with this status for the addresses that begin with this text.
    Denying(u16, &'static str),
    /// Closes each connection at once, like a load balancer without a backend.
    Closing,
}

/// A CONNECT proxy.
pub struct Proxy {
    port: Port,
    state: Arc<Mutex<ProxyState>>,
    connections: Arc<AtomicUsize>,
    task: Option<AbortOnDropHandle<()>>,
}

impl Proxy {
    pub async fn start(state: ProxyState) -> Self {
        let state = Arc::new(Mutex::new(state));
        let mut proxy = Self { port: Port::take(), state, connections: Arc::default(), task: None };
        proxy.listen().await;
        proxy
    }

    pub async fn listen(&mut self) {
        let listener = TcpListener::bind(("127.0.0.1", self.port.number())).await.unwrap();
        let (state, connections) = (self.state.clone(), self.connections.clone());
        self.task = Some(AbortOnDropHandle::new(tokio::spawn(async move {
            let mut tunnels = tokio::task::JoinSet::new();
            // Declared last, so that it is closed before the tunnels are.
            let listener = listener;
            while let Ok((stream, _)) = listener.accept().await {
                let number = connections.fetch_add(1, Ordering::SeqCst);
                let state = match *state.lock().unwrap() {
                    ProxyState::HalfUnauthorized if number % 2 == 0 => ProxyState::Unauthorized,
                    state => state,
                };
                tunnels.spawn(serve(stream, state));
            }
        })));
    }

    /// Stops listening and closes all connections.
    pub async fn stop(&mut self) {
        let task = self.task.take().unwrap();
        task.abort();
        let _ = task.await;
    }

    pub fn set(&self, state: ProxyState) {
        *self.state.lock().unwrap() = state;
    }

    pub fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.port.number())
    }

    pub fn connections(&self) -> usize {
        self.connections.load(Ordering::SeqCst)
    }
}

async fn serve(stream: TcpStream, state: ProxyState) -> std::io::Result<()> {
    let (mut stream, mut head) = (BufReader::new(stream), String::new());
    while !head.ends_with("\r\n\r\n") {
        if matches!(state, ProxyState::Closing) || stream.read_line(&mut head).await? == 0 {
            return Ok(());
        }
    }
    let target = head.split(' ').nth(1).unwrap();
    if matches!(state, ProxyState::Unauthorized) {
        return stream.write_all(b"HTTP/1.1 407 Proxy Authentication Required\r\n\r\n").await;
    }
    if let ProxyState::Denying(status, denied) = state
        && target.starts_with(denied)
    {
        return stream.write_all(format!("HTTP/1.1 {status} Denied\r\n\r\n").as_bytes()).await;
    }
    if target.starts_with(FORBIDDEN) {
        return stream.write_all(b"HTTP/1.1 403 Forbidden\r\n\r\n").await;
    }
    let mut onward = TcpStream::connect(target).await?;
    stream.write_all(b"HTTP/1.1 200 Connection established\r\n\r\n").await?;
    copy_bidirectional(&mut stream, &mut onward).await.map(drop)
}

/// A name server at which every name has the address 127.0.0.1.
pub struct NameServer {
    address: String,
    _task: AbortOnDropHandle<()>,
}

impl NameServer {
    /// It ignores queries for the names for which `answers` is false.
    pub async fn start(answers: impl Fn(&str) -> bool + Send + 'static) -> Self {
        Self::with_codes(60, move |name, _| answers(name).then_some(ResponseCode::NoError)).await
    }

    /// It answers with the code that `code` returns for a name and a type, if any. Addresses are valid for `ttl` seconds.
    pub async fn with_codes(
        ttl: u32,
        code: impl Fn(&str, RecordType) -> Option<ResponseCode> + Send + 'static,
    ) -> Self {
        let socket = UdpSocket::bind("127.0.0.1:0").await.unwrap();
        let address = socket.local_addr().unwrap().to_string();
        let task = tokio::spawn(async move {
            let mut buffer = [0; 2048];
            while let Ok((length, from)) = socket.recv_from(&mut buffer).await {
                let question = Message::from_vec(&buffer[..length]).unwrap();
                let query = question.queries[0].clone();
                let name = query.name().to_ascii().trim_end_matches('.').to_lowercase();
                let Some(code) = code(&name, query.query_type()) else { continue };
                let mut answer = Message::response(question.metadata.id, question.metadata.op_code);
                answer.metadata.response_code = code;
                if code == ResponseCode::NoError && query.query_type() == RecordType::A {
                    answer.add_answer(Record::from_rdata(query.name().clone(), ttl, RData::A(A::new(127, 0, 0, 1))));
                }
                answer.add_query(query);
                socket.send_to(&answer.to_vec().unwrap(), from).await.unwrap();
            }
        });
        Self { address, _task: AbortOnDropHandle::new(task) }
    }

    pub fn address(&self) -> String {
        self.address.clone()
    }
}
