//! Opens connections to RabbitMQ, over TCP or TLS.
//!
//! Rejected: lapin's own TLS. It needs dozens of crates, only to read PKCS #12 files, which Recadero does not accept.
//! Without it, lapin's `Connection::connect` does not encrypt even for `amqps`, so `tests/tidy` forbids it.

use std::io::{self, Read, Write};
use std::net::SocketAddr;
use std::os::fd::{AsFd, AsRawFd};
use std::sync::Arc;
use std::time::{Duration, Instant};

use async_compat::{Compat, CompatExt as _};
use async_rs::traits::Reactor;
use async_rs::util::RuntimeParts;
use async_rs::{Runtime, Tokio};
use futures_util::{AsyncRead, AsyncWrite, Stream, TryFutureExt as _};
use lapin::tcp::AsyncTcpStream;
use lapin::{Connection, ConnectionProperties};
use rustls::pki_types::ServerName;
use tokio::net::{TcpStream, ToSocketAddrs};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_util::either::Either;

use super::AmqpUrl;

type Transport = Compat<Either<TcpStream, TlsStream<TcpStream>>>;

/// Opens a connection, without a time limit. `purpose` becomes part of its name.
pub async fn connect(url: &AmqpUrl, purpose: &str) -> lapin::Result<Connection> {
    let properties = ConnectionProperties::default().with_connection_name(url.connection_name(purpose).into());
    let runtime = Runtime::new(RuntimeParts::new(Tokio::current(), TransportReactor(Tokio::current())));
    let (uri, url) = (url.uri.clone(), url.clone());
    // lapin calls this on the connection's own thread. It treats the stream as plain TCP, even if it is encrypted.
    let open = async move |_, _| Ok(AsyncTcpStream::Plain(open_transport(&url).await?));
    Connection::connector(uri, runtime, open, properties).await
}

async fn open_transport(url: &AmqpUrl) -> io::Result<Transport> {
    let (host, port) = (url.uri.authority.host.as_str(), url.uri.authority.port);
    let tcp = connect_tcp((host, port)).await?;
    if !url.is_encrypted() {
        return Ok(Either::Left(tcp).compat());
    }
    let config = url.tls.client_config().map_err(io::Error::other)?;
    let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
    Ok(Either::Right(TlsConnector::from(Arc::new(config)).connect(name, tcp).await?).compat())
}

async fn connect_tcp(address: impl ToSocketAddrs) -> io::Result<TcpStream> {
    let tcp = TcpStream::connect(address).await?;
    tcp.set_nodelay(true)?;
    Ok(tcp)
}

/// Tokio's reactor with our stream type. lapin takes the stream type from the reactor.
#[derive(Clone, Debug)]
struct TransportReactor(Tokio);

impl Reactor for TransportReactor {
    type TcpStream = Transport;
    type Sleep = <Tokio as Reactor>::Sleep;

    fn register<H>(&self, socket: H) -> io::Result<impl AsyncRead + AsyncWrite + Send + Unpin + 'static>
    where
        H: Read + Write + AsFd + AsRawFd + Send + 'static,
    {
        self.0.register(socket)
    }

    fn sleep(&self, duration: Duration) -> Self::Sleep {
        self.0.sleep(duration)
    }

    fn interval(&self, period: Duration) -> impl Stream<Item = Instant> + Send + 'static {
        self.0.interval(period)
    }

    fn tcp_connect_addr(&self, address: SocketAddr) -> impl Future<Output = io::Result<Transport>> + Send + 'static {
        connect_tcp(address).map_ok(|tcp| Either::Left(tcp).compat())
    }
}
