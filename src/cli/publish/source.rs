//! The events to publish: samples, or the lines of a file.

use anyhow::{Context, bail};
use bytes::Bytes;
use futures_util::FutureExt;
use recadero_core::decide::event::reject_non_object;
use recadero_core::decide::event_types::KNOWN_EVENT_TYPES;
use recadero_core::decide::ids::{EventId, EventType};
use recadero_core::decide::json;
use recadero_core::decide::json::Field;
use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt, BufReader};
use uuid::Uuid;

use super::Options;

/// The maximum length of a line of NDJSON.
const LINE_BYTES_MAX: u64 = 16 << 20;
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
    Samples { types: Vec<usize>, next: usize },
    Lines { reader: Box<dyn AsyncBufRead + Unpin>, line_number: u64 },
}

impl Source {
    /// Opens the file, or selects the samples.
    pub async fn open(options: &Options) -> anyhow::Result<Self> {
        let Some(file) = &options.file else {
            let is_selected = |name: &str| options.event_type.as_ref().is_none_or(|selected| selected.as_str() == name);
            let types: Vec<_> = (0..KNOWN_EVENT_TYPES.len())
                .filter(|index| is_selected(KNOWN_EVENT_TYPES[*index].event_type))
                .collect();
            let remaining = options.count.unwrap_or(types.len() as u64);
            return Ok(Self { kind: SourceKind::Samples { types, next: 0 }, remaining });
        };
        let reader: Box<dyn AsyncBufRead + Unpin> = if file.as_os_str() == "-" {
            Box::new(BufReader::with_capacity(BUFFER_BYTES, tokio::io::stdin()))
        } else {
            let file = tokio::fs::File::open(file).await.with_context(|| format!("--file {}", file.display()))?;
            Box::new(BufReader::with_capacity(BUFFER_BYTES, file))
        };
        Ok(Self { kind: SourceKind::Lines { reader, line_number: 0 }, remaining: options.count.unwrap_or(u64::MAX) })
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
            SourceKind::Lines { line_number, .. } => Some(*line_number),
        }
    }

    /// Whether the next event is available without waiting.
    fn has_buffered_event(&mut self) -> bool {
        match &mut self.kind {
            SourceKind::Samples { .. } => true,
            SourceKind::Lines { reader, .. } => {
                let buffer = reader.fill_buf().now_or_never();
                buffer.is_some_and(|buffer| buffer.is_ok_and(|bytes| bytes.contains(&b'\n')))
            }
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
                let known = &KNOWN_EVENT_TYPES[types[*next]];
                *next = (*next + 1) % types.len();
                let id = fresh_id();
                let body = Bytes::from(known.with_id(&id));
                Ok(Some(Event { event_type: EventType::trusted(known.event_type), id, body }))
            }
            SourceKind::Lines { reader, line_number } => read_event(reader, line_number).await,
        }
    }
}

async fn read_event(reader: &mut (dyn AsyncBufRead + Unpin), line_number: &mut u64) -> anyhow::Result<Option<Event>> {
    loop {
        *line_number += 1;
        let mut line = Vec::new();
        (&mut *reader).take(LINE_BYTES_MAX).read_until(b'\n', &mut line).await.context("--file")?;
        if line.is_empty() {
            return Ok(None);
        }
        if line.len() as u64 == LINE_BYTES_MAX {
            bail!("line {line_number} is longer than {LINE_BYTES_MAX} bytes");
        }
        let line = line.trim_ascii();
        if line.is_empty() {
            continue;
        }
        let (event_type, id) = type_and_id(line).with_context(|| format!("line {line_number}"))?;
        return Ok(Some(Event { event_type, id, body: Bytes::copy_from_slice(line) }));
    }
}

/// Parses the event type and the id. An event without an id gets a new one.
fn type_and_id(line: &[u8]) -> anyhow::Result<(EventType, EventId)> {
    let document = json::compact(line)?;
    if !document.is_object() {
        bail!("{}", reject_non_object(&document).detail);
    }
    let event_type = match document.event_type() {
        Field::Text(text) => EventType::parse(&text)
            .with_context(|| format!("event_type {text:?} must be 1 to 128 characters of A-Z a-z 0-9 . _ -"))?,
        Field::Absent => bail!("missing field `event_type`"),
        _ => bail!("event_type must be a string"),
    };
    let id = match document.event_id() {
        Field::Absent | Field::Null => fresh_id(),
        Field::Text(id) => EventId::parse(&id)
            .with_context(|| format!("event_id {id:?} must be 1 to 128 visible ASCII characters other than '.'"))?,
        Field::LoneSurrogate(_) | Field::Number(_) | Field::Other => {
            bail!("event_id must be a string of visible ASCII")
        }
    };
    Ok((event_type, id))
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
        let mut reader: Box<dyn AsyncBufRead + Unpin> = Box::new(lines);
        let mut line_number = 0;
        let first = read_event(&mut *reader, &mut line_number).await.unwrap().unwrap();
        assert_eq!((first.id.as_str(), &first.body[..]), ("1", &lines[..45]));
        let second = read_event(&mut *reader, &mut line_number).await.unwrap().unwrap();
        assert_eq!(second.id.as_str().len(), 36, "a new id");
        assert!(second.body.ends_with(br#""\ud83d":"\uDE00"}"#), "halves of surrogate pairs");
        let error = read_event(&mut *reader, &mut line_number).await.err().unwrap();
        assert_eq!(format!("{error:#}"), "line 4: the body is cut off at byte 1");
    }
}
