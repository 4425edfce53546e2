//! A stream whose received bytes are shown to an [`Inspector`] before the HTTP client gets them.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use hyper_util::client::legacy::connect::{Connected, Connection};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// Inspects the bytes that a stream receives, and can end it.
pub trait Inspector {
    /// Whether the stream is to end as if the server had closed it. Wakes the task when that may have changed.
    fn poll_end(&mut self, _context: &Context<'_>) -> bool {
        false
    }

    /// Called before each read. An error ends the connection.
    fn before_read(&mut self) -> io::Result<()> {
        Ok(())
    }

    /// Called with the bytes of each read.
    fn after_read(&mut self, bytes: &[u8]);

    /// Called if a read has failed.
    fn read_failed(&mut self, _error: &io::Error) {}

    /// Called before each write. Bytes received later are the response to it.
    fn before_write(&mut self) {}

    /// Attaches the inspector's state to the client's description of the connection.
    fn attach(&self, connected: Connected) -> Connected {
        connected
    }
}

/// A stream with an inspector.
pub struct InspectedIo<S, I> {
    stream: S,
    inspector: I,
    /// Why a write has failed, until the HTTP client gets the error.
    write_error: Option<io::Error>,
}

impl<S, I: Inspector> InspectedIo<S, I> {
    /// Inspects a stream.
    pub fn new(stream: S, inspector: I) -> Self {
        Self { stream, inspector, write_error: None }
    }
}

impl<S: AsyncRead + Unpin, I: Inspector> InspectedIo<S, I> {
    /// Writes to the stream. An error is returned only when the stream can be read: the server's last message may say why it
    /// has closed the connection, and after the error the HTTP client would not read it.
    fn poll_output<T>(
        &mut self,
        context: &mut Context<'_>,
        write: impl FnOnce(Pin<&mut S>, &mut Context<'_>) -> Poll<io::Result<T>>,
    ) -> Poll<io::Result<T>> {
        let write_error = match self.write_error.take() {
            Some(error) => error,
            None => match ready!(write(Pin::new(&mut self.stream), context)) {
                Ok(written) => return Poll::Ready(Ok(written)),
                Err(error) => error,
            },
        };
        // Takes no data from the stream.
        match Pin::new(&mut self.stream).poll_read(context, &mut ReadBuf::new(&mut [])) {
            Poll::Pending => {
                self.write_error = Some(write_error);
                return Poll::Pending;
            }
            Poll::Ready(Err(error)) => self.inspector.read_failed(&error),
            Poll::Ready(Ok(())) => {}
        }
        Poll::Ready(Err(write_error))
    }
}

impl<S: AsyncRead + Unpin, I: Inspector + Unpin> AsyncRead for InspectedIo<S, I> {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if self.inspector.poll_end(context) {
            return Poll::Ready(Ok(()));
        }
        self.inspector.before_read()?;
        let before = into.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(context, into))
            .inspect_err(|error| self.inspector.read_failed(error))?;
        self.inspector.after_read(&into.filled()[before..]);
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin, I: Inspector + Unpin> AsyncWrite for InspectedIo<S, I> {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, from: &[u8]) -> Poll<io::Result<usize>> {
        self.inspector.before_write();
        self.poll_output(context, |stream, context| stream.poll_write(context, from))
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        from: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.inspector.before_write();
        self.poll_output(context, |stream, context| stream.poll_write_vectored(context, from))
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_output(context, |stream, context| stream.poll_flush(context))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

impl<S: Connection, I: Inspector> Connection for InspectedIo<S, I> {
    fn connected(&self) -> Connected {
        self.inspector.attach(self.stream.connected())
    }
}
