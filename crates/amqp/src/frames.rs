//! Takes the messages out of the frames that RabbitMQ sends, so that lapin sees nothing that a publisher has written.
//!
//! lapin ends the connection at a short text that is not UTF-8 and at a frame that RabbitMQ's own headers have made too
//! large. It reads nested tables by unbounded recursion, and buffers all that the prefetch allows. RabbitMQ would then
//! deliver the same message again, for ever.
//!
//! A delivered message goes to the [`Inbox`] of its channel. lapin gets the same delivery without routing key,
//! properties and body, and does the rest: channels, acknowledgements, errors. A returned message loses its content in
//! the same way.
//!
//! Rejected: repairing the frames for lapin. They would be parsed twice, and lapin would still buffer them.

use std::collections::HashMap;
use std::io;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::task::Waker;

use bytes::Bytes;
use lapin::protocol::constants::{FRAME_BODY, FRAME_END, FRAME_HEADER, FRAME_HEARTBEAT, FRAME_METHOD};
use recadero_core::events::message::{BODY_BYTES_HEADER, FieldValue, ID_HEADER, Message, Tag};
use recadero_core::messaging::rejects::{EXCERPT_BYTES, IdHasher};

use crate::content_header;
use crate::content_header::{ContentHeader, Fault, HEADER_BYTES_MAX, Input};
use crate::inbox::{Inbox, Inboxes, Reservation};

/// The type, the channel and the size of the payload.
const HEAD_BYTES: usize = 7;
/// The most memory that is allocated for a body before it has arrived. RabbitMQ accepts no larger message.
const ANNOUNCED_BYTES_MAX: usize = 512 << 20;

/// The class and the method, with which the payload of a method frame begins.
const CONNECTION_CLOSE: [u8; 4] = [0, 10, 0, 50];
const CHANNEL_CLOSE: [u8; 4] = [0, 20, 0, 40];
const BASIC_RETURN: [u8; 4] = [0, 60, 0, 50];
const BASIC_DELIVER: [u8; 4] = [0, 60, 0, 60];
/// The content header of a message without properties and body.
const NO_CONTENT: [u8; 14] = [0, 60, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];

/// Splits the bytes of one connection into messages and frames for lapin.
pub(super) struct Splitter {
    inboxes: Arc<Inboxes>,
    position: Position,
    /// The head of the current frame while it is incomplete, and then its payload, unless that is part of a body.
    buffer: Vec<u8>,
    /// The incomplete message of each channel.
    arriving: HashMap<u16, Arriving>,
    /// The inbox of a message that has begun, and that is read only when there is room.
    waiting: Option<Weak<Inbox>>,
}

#[derive(Clone, Copy)]
enum Position {
    Start,
    Head,
    Payload {
        frame: Frame,
        remaining: usize,
    },
    /// The peer does not send frames. lapin gets everything, and reports the error.
    NotAmqp,
}

#[derive(Clone, Copy)]
struct Frame {
    kind: u8,
    channel: u16,
    size: usize,
}

struct Arriving {
    /// The payload of the method frame, for lapin.
    method: Vec<u8>,
    inbox: Weak<Inbox>,
    tag: Tag,
    redelivered: bool,
    routing_key: Vec<u8>,
    /// The exchange, if it is a foreign one.
    source: Option<Vec<u8>>,
    /// The bytes of the body that are still to come. `None` until the content header has arrived.
    remaining: Option<u64>,
    /// `None` if nobody wants the message.
    content: Option<Content>,
}

struct Content {
    message: Message,
    body: Vec<u8>,
    kept_bytes: usize,
    /// Present if only an excerpt is kept.
    id: Option<IdHasher>,
    reservation: Reservation,
}

impl Splitter {
    pub(super) fn new(inboxes: Arc<Inboxes>) -> Self {
        Self { inboxes, position: Position::Start, buffer: Vec::new(), arriving: HashMap::new(), waiting: None }
    }

    /// Whether reading has to wait for memory. `reader` is woken when that may have changed.
    pub(super) fn must_wait(&mut self, reader: &Waker) -> bool {
        self.waiting.take_if(|inbox| self.inboxes.admits(inbox, reader));
        self.waiting.is_some()
    }

    /// Whether a message has arrived in part.
    pub(super) fn is_within_message(&self) -> bool {
        !self.arriving.is_empty()
    }

    /// Reads `input` until it ends or [`Splitter::must_wait`]. Adds whole frames to `output`, and returns the number of
    /// bytes that it has read.
    pub(super) fn split(&mut self, input: &[u8], output: &mut Vec<u8>, reader: &Waker) -> io::Result<usize> {
        let mut rest = input;
        while let Some(&first) = rest.first().filter(|_| !self.must_wait(reader)) {
            let mut take = |wanted: usize| rest.split_off(..wanted.min(rest.len())).unwrap_or_default();
            match self.position {
                Position::Start if first == FRAME_METHOD => self.position = Position::Head,
                Position::Start => self.position = Position::NotAmqp,
                Position::NotAmqp => output.extend_from_slice(take(usize::MAX)),
                Position::Head => {
                    self.buffer.extend_from_slice(take(HEAD_BYTES - self.buffer.len()));
                    if let [kind, c0, c1, s0, s1, s2, s3] = self.buffer[..] {
                        let (channel, size) = (u16::from_be_bytes([c0, c1]), u32::from_be_bytes([s0, s1, s2, s3]));
                        let frame = Frame { kind, channel, size: size as usize };
                        self.position = Position::Payload { frame, remaining: frame.size };
                        self.buffer.clear();
                    }
                }
                Position::Payload { frame, remaining: 0 } => {
                    let payload = std::mem::take(&mut self.buffer);
                    if take(1) != [FRAME_END] || self.finish_frame(frame, &payload, output).is_err() {
                        return Err(invalid(frame));
                    }
                    (self.buffer, self.position) = (payload, Position::Head);
                    self.buffer.clear();
                }
                Position::Payload { frame, remaining } => {
                    let part = take(remaining);
                    self.position = Position::Payload { frame, remaining: remaining - part.len() };
                    if frame.kind == FRAME_BODY {
                        let arriving = self.arriving.get_mut(&frame.channel);
                        arriving.and_then(|arriving| arriving.add_body(part)).ok_or_else(|| invalid(frame))?;
                    } else {
                        self.buffer.extend_from_slice(&part[..part.len().min(HEADER_BYTES_MAX - self.buffer.len())]);
                    }
                }
            }
        }
        Ok(input.len() - rest.len())
    }

    fn finish_frame(&mut self, frame: Frame, payload: &[u8], output: &mut Vec<u8>) -> Result<(), Fault> {
        let Frame { kind, channel, size } = frame;
        match kind {
            FRAME_HEADER => {
                let arriving = self.arriving.get_mut(&channel).ok_or(Fault::Malformed)?;
                let header = content_header::read(payload, size, &arriving.routing_key).ok_or(Fault::Malformed)?;
                arriving.add_header(header, &self.inboxes);
            }
            FRAME_BODY => {}
            _ if size > payload.len() => return Err(Fault::Malformed),
            FRAME_METHOD => return self.read_method(channel, payload, output),
            _ => write_frame(kind, channel, payload, output),
        }
        if self.arriving.get(&channel).is_some_and(|arriving| arriving.remaining == Some(0))
            && let Some(arriving) = self.arriving.remove(&channel)
        {
            write_frame(FRAME_METHOD, channel, &arriving.method, output);
            write_frame(FRAME_HEADER, channel, &NO_CONTENT, output);
            if let (Some(inbox), Some(content)) = (arriving.inbox.upgrade(), arriving.content) {
                inbox.push(content.into_message());
            }
        }
        Ok(())
    }

    fn read_method(&mut self, channel: u16, payload: &[u8], output: &mut Vec<u8>) -> Result<(), Fault> {
        // A method ends the content before it.
        self.arriving.remove(&channel);
        let mut input = Input(payload);
        let id = input.array()?;
        let mut method = id.to_vec();
        let (mut inbox, mut tag, mut redelivered) = (Weak::new(), [0; 8], [0]);
        match id {
            BASIC_DELIVER => {
                write_text(input.short()?, &mut method);
                (inbox, tag, redelivered) = (self.inboxes.of(channel), input.array()?, input.array()?);
                method.extend(tag.into_iter().chain(redelivered));
                // An incomplete message of another channel could hold the memory that this one would wait for.
                self.waiting = self.arriving.is_empty().then(|| inbox.clone());
            }
            // A code, and a text that can quote a publisher or be cut off inside a character.
            BASIC_RETURN | CHANNEL_CLOSE | CONNECTION_CLOSE => {
                method.extend(input.array::<2>()?);
                write_text(input.short()?, &mut method);
            }
            _ => {}
        }
        if !matches!(id, BASIC_DELIVER | BASIC_RETURN) {
            method.extend_from_slice(input.0);
            write_frame(FRAME_METHOD, channel, &method, output);
            return Ok(());
        }
        let (exchange, routing_key) = (input.short()?, input.short()?.to_vec());
        write_text(exchange, &mut method);
        write_text(b"", &mut method);
        let (tag, redelivered) = (Tag(u64::from_be_bytes(tag)), redelivered[0] & 1 == 1);
        let source = inbox.upgrade().is_some_and(|inbox| inbox.is_source(exchange)).then(|| exchange.to_vec());
        let arriving =
            Arriving { method, inbox, tag, redelivered, routing_key, source, remaining: None, content: None };
        self.arriving.insert(channel, arriving);
        Ok(())
    }
}

impl Arriving {
    fn add_header(&mut self, header: ContentHeader, inboxes: &Arc<Inboxes>) {
        let ContentHeader { body_bytes, routing_key, properties } = header;
        self.remaining = Some(body_bytes);
        let Some(inbox) = self.inbox.upgrade() else { return };
        let (tag, redelivered) = (self.tag, self.redelivered);
        let mut message = Message { tag, routing_key, properties, body: Bytes::new(), redelivered };
        if let Some(exchange) = &self.source {
            message.set_source(exchange);
        }
        let whole = usize::try_from(body_bytes).ok().filter(|bytes| *bytes <= inbox.body_bytes_max);
        let id = whole.is_none().then(|| IdHasher::new(&message));
        if whole.is_none() {
            let size = FieldValue::Int64(i64::try_from(body_bytes).unwrap_or(i64::MAX));
            message.properties.headers.insert(BODY_BYTES_HEADER.to_owned(), size);
        }
        let kept_bytes = whole.unwrap_or(EXCERPT_BYTES);
        let body = Vec::with_capacity(kept_bytes.min(ANNOUNCED_BYTES_MAX));
        let reservation = inboxes.reserve(size_of::<Message>() + message.memory_bytes() + body.capacity());
        self.content = Some(Content { message, body, kept_bytes, id, reservation });
    }

    /// `None` if the content header has not announced these bytes.
    fn add_body(&mut self, part: &[u8]) -> Option<()> {
        self.remaining = Some(self.remaining?.checked_sub(part.len() as u64)?);
        if let (Some(inbox), Some(content)) = (self.inbox.upgrade(), &mut self.content) {
            inbox.parts.fetch_add(1, Ordering::Relaxed);
            content.body.extend_from_slice(&part[..part.len().min(content.kept_bytes - content.body.len())]);
            if let Some(id) = &mut content.id {
                id.update(part);
            }
        }
        Some(())
    }
}

impl Content {
    fn into_message(self) -> Message {
        let Self { mut message, body, id, reservation, .. } = self;
        message.properties.headers.extend(id.map(|id| (ID_HEADER.to_owned(), id.finish().as_str().into())));
        Message { body: reservation.attach(body), ..message }
    }
}

/// Adds a heartbeat to whole frames.
pub(super) fn write_heartbeat(output: &mut Vec<u8>) {
    write_frame(FRAME_HEARTBEAT, 0, &[], output);
}

fn write_frame(kind: u8, channel: u16, payload: &[u8], output: &mut Vec<u8>) {
    output.push(kind);
    output.extend(channel.to_be_bytes());
    output.extend(u32::try_from(payload.len()).expect("a payload has at most HEADER_BYTES_MAX").to_be_bytes());
    output.extend_from_slice(payload);
    output.push(FRAME_END);
}

/// Writes a short text, with a question mark for each byte that is not UTF-8.
fn write_text(text: &[u8], output: &mut Vec<u8>) {
    output.push(u8::try_from(text.len()).expect("it was read as a short text"));
    for chunk in text.utf8_chunks() {
        output.extend_from_slice(chunk.valid().as_bytes());
        output.extend(chunk.invalid().iter().map(|_| b'?'));
    }
}

fn invalid(Frame { kind, channel, size }: Frame) -> io::Error {
    let text = format!("the server sent an invalid AMQP frame (type {kind}, channel {channel}, {size} bytes)");
    io::Error::new(io::ErrorKind::InvalidData, text)
}
