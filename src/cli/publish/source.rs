//! The events to publish: samples, or those of a file.

use std::path::Path;

use anyhow::{Context, bail};
use bytes::Bytes;
use encoding_rs::{Decoder, DecoderResult, UTF_8};
use recadero_core::events::event::reject_non_object;
use recadero_core::events::event_types::Description;
use recadero_core::ids::{EventId, EventType};
use recadero_core::json;
use recadero_core::json::Field;
use recadero_core::parsing::input::file::NotText;
use tokio::io::{AsyncRead, AsyncReadExt};
use uuid::Uuid;

use super::Options;
use super::splitter::{Splitter, Value};

/// The size of the read buffer. It usually holds at least one batch.
const BUFFER_BYTES: usize = 1 << 20;

/// An event to publish.
pub struct Event {
    pub event_type: EventType,
    pub id: EventId,
    pub body: Bytes,
}

/// The events to publish.
pub struct Source {
    kind: SourceKind,
    /// The maximum number of events still to come.
    remaining: u64,
}

enum SourceKind {
    Samples { types: Vec<Description>, next: usize },
    File(Box<File>),
}

impl Source {
    /// Opens the file, or selects the samples.
    pub async fn open(options: &Options) -> anyhow::Result<Self> {
        let Some(file) = &options.file else {
            let types = super::samples::select(options).await?;
            let remaining = options.count.unwrap_or(types.len() as u64);
            return Ok(Self { kind: SourceKind::Samples { types, next: 0 }, remaining });
        };
        Ok(Self {
            kind: SourceKind::File(Box::new(File::open(file).await?)),
            remaining: options.count.unwrap_or(u64::MAX),
        })
    }

    /// Waits for one event and adds those that are available at once, up to `max_events`. It does not wait for more,
    /// because another program may be writing the lines in real time. The second value is set at the end of the source.
    pub async fn next_batch(&mut self, max_events: usize) -> (Vec<Event>, Option<anyhow::Result<()>>) {
        let mut events = Vec::new();
        loop {
            match self.next().await {
                Ok(Some(event)) => events.push(event),
                Ok(None) => return (events, Some(Ok(()))),
                Err(error) => return (events, Some(Err(error))),
            }
            if events.len() >= max_events || !self.has_buffered_event() {
                return (events, None);
            }
        }
    }

    /// The line of the last event, if it came from a file.
    pub fn line_number(&self) -> Option<u64> {
        match &self.kind {
            SourceKind::Samples { .. } => None,
            SourceKind::File(file) => Some(file.line),
        }
    }

    /// Whether the next event is available without waiting.
    fn has_buffered_event(&self) -> bool {
        match &self.kind {
            SourceKind::Samples { .. } => true,
            SourceKind::File(file) => !file.splitter.values.is_empty(),
        }
    }

    /// The next event. `None` at the end of the source.
    pub async fn next(&mut self) -> anyhow::Result<Option<Event>> {
        if self.remaining == 0 {
            return Ok(None);
        }
        self.remaining -= 1;
        match &mut self.kind {
            SourceKind::Samples { types, next } => {
                let description = &types[*next];
                *next = (*next + 1) % types.len();
                let id = fresh_id();
                let body = Bytes::from(description.sample_with_id(&id));
                Ok(Some(Event { event_type: description.event_type.clone(), id, body }))
            }
            SourceKind::File(file) => file.next().await,
        }
    }
}

/// The events of a file.
pub struct File {
    reader: Box<dyn AsyncRead + Unpin>,
    decoder: Decoder,
    splitter: Splitter,
    /// How the file has ended. It is reported after the events before it.
    end: Option<anyhow::Result<()>>,
    /// The line of the last event.
    line: u64,
}

impl File {
    /// Opens a file, or stdin for `-`.
    pub async fn open(file: &Path) -> anyhow::Result<Self> {
        let reader: Box<dyn AsyncRead + Unpin> = if file.as_os_str() == "-" {
            Box::new(tokio::io::stdin())
        } else {
            Box::new(tokio::fs::File::open(file).await.with_context(|| format!("--file {}", file.display()))?)
        };
        Ok(Self::new(reader))
    }

    fn new(reader: Box<dyn AsyncRead + Unpin>) -> Self {
        Self { reader, decoder: UTF_8.new_decoder(), splitter: Splitter::default(), end: None, line: 0 }
    }

    async fn next(&mut self) -> anyhow::Result<Option<Event>> {
        let Some(Value { line, json }) = self.next_value().await? else { return Ok(None) };
        self.line = line;
        event(json).map(Some).with_context(|| format!("line {line}"))
    }

    /// The next value, which may be invalid. `None` at the end of the file.
    pub async fn next_value(&mut self) -> anyhow::Result<Option<Value>> {
        while self.splitter.values.is_empty() && self.end.is_none() {
            self.end = self.read().await.map(|is_last| is_last.then_some(())).transpose();
        }
        match self.splitter.values.pop_front() {
            None => self.end.replace(Ok(())).unwrap_or(Ok(())).map(|()| None),
            value => Ok(value),
        }
    }

    /// Reads a piece. Returns whether it was the last.
    async fn read(&mut self) -> anyhow::Result<bool> {
        let mut bytes = Vec::with_capacity(BUFFER_BYTES);
        let is_last = self.reader.read_buf(&mut bytes).await.context("--file")? == 0;
        let room = self.decoder.max_utf8_buffer_length_without_replacement(bytes.len());
        let mut text = String::with_capacity(room.expect("the bytes are in memory"));
        let (result, _) = self.decoder.decode_to_string_without_replacement(&bytes, &mut text, is_last);
        self.splitter.push(&text)?;
        if result != DecoderResult::InputEmpty {
            return Err(NotText { line: self.splitter.line(), encoding: self.decoder.encoding().name() })
                .context("--file");
        }
        if is_last { self.splitter.finish().map(|()| true) } else { Ok(false) }
    }
}

/// Parses an event. One without an id gets a new one.
fn event(json: Vec<u8>) -> anyhow::Result<Event> {
    let document = json::compact(&json)?;
    if !document.is_object() {
        bail!("{}", reject_non_object(&document).detail);
    }
    let event_type = match document.event_type() {
        Field::Text(text) => EventType::parse(&text)
            .with_context(|| format!("event_type {text:?} must be 1 to 128 characters of A-Z a-z 0-9 . _ -"))?,
        Field::Absent => bail!("event_type is missing"),
        _ => bail!("event_type must be a string"),
    };
    let id = match document.event_id() {
        Field::Absent | Field::Null => fresh_id(),
        Field::Text(id) => EventId::parse(&id)
            .with_context(|| format!("event_id {id:?} must be 1 to 128 visible ASCII characters, and not . or .."))?,
        Field::LoneSurrogate(_) | Field::Number(_) | Field::Other => {
            bail!("event_id must be a string of visible ASCII")
        }
    };
    // Indentation would count towards the limit on the size.
    let body = if json.contains(&b'\n') { document.as_str().to_owned().into() } else { json.into() };
    Ok(Event { event_type, id, body })
}

fn fresh_id() -> EventId {
    EventId::trusted(Uuid::new_v4().to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn events_keep_their_ids_and_bytes_and_errors_name_the_line() {
        let lines: &[u8] = b"{\"event_type\":\"a.b\",\"event_id\":\"1\", \"n\": 1.0}\n\n{\"event_type\":\"a.b\",\"\\ud83d\":\"\\uDE00\"}\n{\n";
        let mut file = File::new(Box::new(lines));
        let first = file.next().await.unwrap().unwrap();
        assert_eq!((first.id.as_str(), &first.body[..]), ("1", &lines[..45]));
        let second = file.next().await.unwrap().unwrap();
        assert_eq!(second.id.as_str().len(), 36, "a new id");
        assert!(second.body.ends_with(br#""\ud83d":"\uDE00"}"#), "halves of surrogate pairs");
        let error = file.next().await.err().unwrap();
        assert_eq!(format!("{error:#}"), "line 4: the body is cut off at byte 1");
    }
}
