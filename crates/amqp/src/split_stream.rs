//! The socket as lapin sees it: what is read passes through a [`Splitter`].
//!
//! While the splitter waits for memory, RabbitMQ's heartbeats are not read either, and lapin would take the connection
//! for dead. Each of lapin's own heartbeats is therefore answered here. RabbitMQ closes a connection that has read
//! nothing for 30 seconds, and delivers its messages again.

use std::io;
use std::ops::Range;
use std::pin::Pin;
use std::task::{Context, Poll, Waker, ready};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::frames::{Splitter, write_heartbeat};

/// Maximum number of bytes in one read from the socket.
const READ_BYTES_MAX: usize = 128 << 10;
/// After this many reads in a row, lapin gets a turn. It handles frames and writes only when there is nothing to read.
const READS_MAX: usize = 8;

pub(super) struct SplitStream<S> {
    socket: S,
    splitter: Splitter,
    input: Box<[u8]>,
    /// The part of `input` that the splitter has not read yet.
    unsplit: Range<usize>,
    /// Whole frames for lapin, and how many of their bytes it has read.
    output: Vec<u8>,
    output_read: usize,
    reads: usize,
    /// The reader, while it waits for memory.
    waiting_reader: Option<Waker>,
}

impl<S> SplitStream<S> {
    pub(super) fn new(socket: S, splitter: Splitter) -> Self {
        let (input, output) = (vec![0; READ_BYTES_MAX].into(), Vec::new());
        Self { socket, splitter, input, unsplit: 0..0, output, output_read: 0, reads: 0, waiting_reader: None }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for SplitStream<S> {
    fn poll_read(self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        this.waiting_reader = None;
        while this.output.is_empty() {
            if this.splitter.must_wait(context.waker()) {
                this.waiting_reader = Some(context.waker().clone());
                return Poll::Pending;
            }
            if this.unsplit.is_empty() {
                let reads = std::mem::take(&mut this.reads);
                if reads == READS_MAX {
                    context.waker().wake_by_ref();
                    return Poll::Pending;
                }
                let mut input = ReadBuf::new(&mut this.input);
                ready!(Pin::new(&mut this.socket).poll_read(context, &mut input))?;
                if input.filled().is_empty() {
                    return Poll::Ready(Ok(()));
                }
                (this.unsplit, this.reads) = (0..input.filled().len(), reads + 1);
            }
            let input = &this.input[this.unsplit.clone()];
            this.unsplit.start += this.splitter.split(input, &mut this.output, context.waker())?;
            // A large body can take long to arrive, and has no frames for lapin.
            if this.output.is_empty() && this.splitter.is_within_message() {
                write_heartbeat(&mut this.output);
            }
        }
        let unread = &this.output[this.output_read..];
        let count = unread.len().min(buffer.remaining());
        buffer.put_slice(&unread[..count]);
        this.output_read += count;
        if this.output_read == this.output.len() {
            this.output.clear();
            this.output_read = 0;
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for SplitStream<S> {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        let written = ready!(Pin::new(&mut this.socket).poll_write(context, bytes))?;
        if let Some(reader) = this.waiting_reader.take() {
            write_heartbeat(&mut this.output);
            reader.wake();
        }
        Poll::Ready(Ok(written))
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().socket).poll_flush(context)
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().socket).poll_shutdown(context)
    }
}
