//! A publisher that sends any bytes as properties and routing key.

use std::io;

use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use super::TIMEOUT;
use super::amqp_bytes::{FRAME_BYTES_MAX, RawMessage, frame, long, short};
use super::publish::EXCHANGE;

/// A connection with one channel in confirm mode. It is opened again after RabbitMQ has refused a message.
pub struct RawPublisher {
    url: url::Url,
    socket: Option<TcpStream>,
}

impl RawPublisher {
    pub fn new(url: &str) -> Self {
        Self { url: url.parse().unwrap(), socket: None }
    }

    /// Publishes an event, and panics unless RabbitMQ confirms it.
    pub async fn publish(&mut self, message: &RawMessage) {
        assert!(self.try_publish(EXCHANGE, message).await, "RabbitMQ did not confirm the message");
    }

    /// Returns whether RabbitMQ has confirmed the message.
    pub async fn try_publish(&mut self, exchange: &str, message: &RawMessage) -> bool {
        const BASIC_ACK: [u8; 4] = [0, 60, 0, 80];
        let mut socket = match self.socket.take() {
            Some(socket) => socket,
            None => self.connect().await.expect("the publisher connects to RabbitMQ"),
        };
        let method = [&[0, 60, 0, 40, 0, 0][..], &short(exchange.as_bytes()), &short(&message.routing_key), &[0]];
        let reply = call(&mut socket, &[frame(1, 1, &method.concat()), message.content()].concat()).await;
        self.socket = reply.is_ok_and(|reply| reply.starts_with(&BASIC_ACK)).then_some(socket);
        self.socket.is_some()
    }

    async fn connect(&self) -> io::Result<TcpStream> {
        let mut socket = TcpStream::connect((self.url.host_str().unwrap(), self.url.port().unwrap())).await?;
        socket.set_nodelay(true)?;
        let login = format!("\0{}\0{}", self.url.username(), self.url.password().unwrap());
        let vhost = self.url.path()[1..].replace("%2f", "/");
        let start_ok = [&[0, 10, 0, 11][..], &long(b""), &short(b"PLAIN"), &long(login.as_bytes()), &short(b"en_US")];
        let tune_ok = [&[0, 10, 0, 31, 0, 1][..], &(FRAME_BYTES_MAX as u32).to_be_bytes(), &[0, 0]];
        let open = [&[0, 10, 0, 40][..], &short(vhost.as_bytes()), &[0, 0]];
        for request in [
            b"AMQP\0\0\x09\x01".to_vec(),
            frame(1, 0, &start_ok.concat()),
            [frame(1, 0, &tune_ok.concat()), frame(1, 0, &open.concat())].concat(),
            // channel.open and confirm.select
            frame(1, 1, &[0, 20, 0, 10, 0]),
            frame(1, 1, &[0, 85, 0, 10, 0]),
        ] {
            call(&mut socket, &request).await?;
        }
        Ok(socket)
    }
}

/// Reads a frame, and returns its type, its channel and its payload.
pub async fn read_frame(socket: &mut (impl AsyncRead + Unpin)) -> io::Result<(u8, u16, Vec<u8>)> {
    let (kind, channel) = (socket.read_u8().await?, socket.read_u16().await?);
    let mut payload = vec![0; socket.read_u32().await? as usize];
    socket.read_exact(&mut payload).await?;
    socket.read_u8().await?;
    Ok((kind, channel, payload))
}

async fn call(socket: &mut TcpStream, request: &[u8]) -> io::Result<Vec<u8>> {
    socket.write_all(request).await?;
    Ok(tokio::time::timeout(TIMEOUT, read_frame(socket)).await.expect("RabbitMQ replies")?.2)
}
