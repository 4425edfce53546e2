//! The socket of a connection. It sets how long TCP waits for an acknowledgement, and records its own end.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use hyper_util::client::legacy::connect::{Connected, Connection};
use recadero_core::process::clock::Clock;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;

use crate::connecting::tcp;
use crate::kept_connections::connection::ConnectionState;

/// A TCP stream that follows the state of its connection.
pub struct Socket {
    stream: TcpStream,
    state: ConnectionState,
    clock: Clock,
    /// The current setting. It rarely changes, so most requests need no system call for it.
    detects_silence: bool,
}

impl Socket {
    /// Wraps a stream that was just opened.
    pub fn new(stream: TcpStream, state: ConnectionState, clock: Clock) -> Self {
        Self { stream, state, clock, detects_silence: false }
    }

    fn for_writing(&mut self) -> io::Result<Pin<&mut TcpStream>> {
        if self.detects_silence != self.state.detects_silence() {
            self.detects_silence = !self.detects_silence;
            tcp::detect_silence(&self.stream, self.detects_silence)?;
        }
        Ok(Pin::new(&mut self.stream))
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        let lifetime = self.state.lifetime();
        if !lifetime.is_retired() && self.state.open_requests() == 0 {
            let mut history = lifetime.history();
            let idle = self.clock.monotonic().saturating_sub(history.idle_since);
            history.lost_after.get_or_insert(idle);
        }
        lifetime.end();
    }
}

impl AsyncRead for Socket {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, into)
    }
}

impl AsyncWrite for Socket {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, from: &[u8]) -> Poll<io::Result<usize>> {
        self.for_writing()?.poll_write(context, from)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        from: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.for_writing()?.poll_write_vectored(context, from)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

impl Connection for Socket {
    fn connected(&self) -> Connected {
        Connected::new()
    }
}
