//! AMQP 0-9-1 as bytes, for messages that no client library would write.

use rand::RngExt as _;
use rand::rngs::StdRng;

/// The positions of the properties in a content header.
pub const HEADERS: usize = 2;
pub const PRIORITY: usize = 4;
pub const CORRELATION_ID: usize = 5;
pub const EXPIRATION: usize = 7;
pub const MESSAGE_ID: usize = 8;

/// The largest frame that RabbitMQ accepts by default, and what is left of it for the payload.
pub const FRAME_BYTES_MAX: usize = 131_072;
pub const PAYLOAD_BYTES_MAX: usize = FRAME_BYTES_MAX - 8;

/// A message with encoded properties.
#[derive(Clone, Debug)]
pub struct RawMessage {
    pub routing_key: Vec<u8>,
    /// The encoded value of each property.
    pub properties: [Option<Vec<u8>>; 14],
    /// The encoded entries of the headers.
    pub headers: Vec<u8>,
    pub body: Vec<u8>,
}

impl RawMessage {
    /// A valid event of the workspace `acme`.
    pub fn event(id: &str) -> Self {
        let (routing_key, body) = (b"message.sent".to_vec(), format!("{{\"n\":\"{id}\"}}").into_bytes());
        let message = Self { routing_key, properties: Default::default(), headers: Vec::new(), body };
        message.with_header(b"workspace_id", &sized(b'S', b"acme")).with_text(MESSAGE_ID, id.as_bytes())
    }

    /// Adds a header with an encoded value.
    pub fn with_header(mut self, name: &[u8], value: &[u8]) -> Self {
        self.headers.extend([&short(name), value].concat());
        self
    }

    /// Sets a property that is a short text.
    pub fn with_text(mut self, property: usize, text: &[u8]) -> Self {
        self.properties[property] = Some(short(text));
        self
    }

    pub fn with_body(self, body: impl Into<Vec<u8>>) -> Self {
        Self { body: body.into(), ..self }
    }

    /// Adds a header that makes the content header fill a frame.
    pub fn filled_by(self, name: &[u8]) -> Self {
        let room = PAYLOAD_BYTES_MAX - self.clone().with_header(name, &sized(b'S', b"")).content_header().len();
        self.with_header(name, &sized(b'S', &vec![b'x'; room]))
    }

    /// The payload of the content header.
    pub fn content_header(&self) -> Vec<u8> {
        let mut properties = self.properties.clone();
        properties[HEADERS] = Some(long(&self.headers));
        let flags = properties.iter().fold(0, |flags: u16, value| flags << 1 | u16::from(value.is_some())) << 2;
        let values: Vec<u8> = properties.into_iter().flatten().flatten().collect();
        [&[0, 60, 0, 0][..], &(self.body.len() as u64).to_be_bytes(), &flags.to_be_bytes(), &values].concat()
    }

    /// The frames behind the method frame.
    pub fn content(&self) -> Vec<u8> {
        let mut frames = frame(2, 1, &self.content_header());
        self.body.chunks(PAYLOAD_BYTES_MAX).for_each(|part| frames.extend(frame(3, 1, part)));
        frames
    }

    /// An event with any properties and headers. Its body names `id`, and is invalid now and then.
    pub fn random(id: &str, random: &mut StdRng) -> Self {
        // Recadero or RabbitMQ give a meaning to these.
        const NAMES: [&str; 17] = [
            "workspace_id",
            "contact_id",
            "traceparent",
            "CC",
            "x-death",
            "x-first-death-reason",
            "x-delivery-count",
            "recadero-reason",
            "recadero-detail",
            "recadero-rejected-at",
            "recadero-expiration",
            "recadero-user-id",
            "recadero-omitted",
            "recadero-repaired",
            "recadero-unreadable",
            "recadero-body-bytes",
            "recadero-id",
        ];
        let mut message = Self::event(id);
        for property in [0, 1, CORRELATION_ID, 6, MESSAGE_ID, 10, 12, 13] {
            if random.random_ratio(1, 6) {
                message = message.with_text(property, &random_text(random));
            }
        }
        for (property, bytes) in [(PRIORITY, 1), (9, 8)] {
            message.properties[property] = random.random_ratio(1, 6).then(|| random_bytes(bytes, random));
        }
        message.properties[3] = random.random_ratio(1, 2).then(|| vec![random.random_range(1..=2)]);
        for _ in 0..random.random_range(0..5) {
            let known = NAMES[random.random_range(0..NAMES.len())].into();
            let name = if random.random_ratio(1, 3) { known } else { random_text(random) };
            message = message.with_header(&name, &random_value(3, random));
        }
        match random.random_range(0..20) {
            0 => message.routing_key = random_text(random),
            1 => message = message.with_header(b"deep", &nested(random.random_range(100..160), random.random())),
            2 => message = message.with_header(b"deep", &nested(random.random_range(160..3_000), random.random())),
            3 => message = message.with_header(b"wide", &sized(b'A', &[b'V'; 100_000])),
            4 => message = message.filled_by(NAMES[random.random_range(0..NAMES.len())].as_bytes()),
            5 => (0..25_000_u16)
                .for_each(|name| message.headers.extend([&short(&name.to_be_bytes())[..], b"V"].concat())),
            _ => {}
        }
        if random.random_ratio(1, 3) {
            message.body.push(b'}');
        }
        message
    }
}

pub fn frame(kind: u8, channel: u16, payload: &[u8]) -> Vec<u8> {
    [&[kind][..], &channel.to_be_bytes(), &long(payload), &[0xce]].concat()
}

pub fn short(bytes: &[u8]) -> Vec<u8> {
    [&[u8::try_from(bytes.len()).unwrap()], bytes].concat()
}

pub fn long(bytes: &[u8]) -> Vec<u8> {
    [&u32::try_from(bytes.len()).unwrap().to_be_bytes(), bytes].concat()
}

/// A value with a length: a text (`S`), bytes (`x`), an array (`A`) or a table (`F`).
pub fn sized(letter: u8, bytes: &[u8]) -> Vec<u8> {
    [vec![letter], long(bytes)].concat()
}

/// Arrays or tables, each of which holds only the next one.
pub fn nested(levels: usize, as_tables: bool) -> Vec<u8> {
    let (letter, name): (u8, &[u8]) = if as_tables { (b'F', b"\x01k") } else { (b'A', b"") };
    let level = |inner: usize| {
        let length = u32::try_from(inner * (5 + name.len())).unwrap().to_be_bytes();
        [&[letter][..], &length, if inner > 0 { name } else { b"" }].concat()
    };
    (0..levels).rev().flat_map(level).collect()
}

fn random_bytes(count: usize, random: &mut StdRng) -> Vec<u8> {
    (0..count).map(|_| random.random()).collect()
}

fn random_text(random: &mut StdRng) -> Vec<u8> {
    let length = [0, 1, 5, 16, 255][random.random_range(0..5)];
    let mask = if random.random() { 0x7f } else { 0xff };
    random_bytes(length, random).into_iter().map(|byte| byte & mask).collect()
}

/// A value of any type that RabbitMQ knows.
fn random_value(depth: usize, random: &mut StdRng) -> Vec<u8> {
    const LETTERS: &[u8] = b"tbBsuIifDlLdTVSSSxAAFF";
    let letter = LETTERS[random.random_range(0..LETTERS.len())];
    let count = if depth == 0 { 0 } else { random.random_range(0..4) };
    let bytes = match letter {
        b'S' | b'x' => return sized(letter, &random_text(random)),
        b'A' => return sized(letter, &(0..count).flat_map(|_| random_value(depth - 1, random)).collect::<Vec<_>>()),
        b'F' => {
            let entry = |_| [short(&random_text(random)), random_value(depth - 1, random)].concat();
            return sized(letter, &(0..count).flat_map(entry).collect::<Vec<_>>());
        }
        b'V' => 0,
        b't' | b'b' | b'B' => 1,
        b's' | b'u' => 2,
        b'I' | b'i' | b'f' => 4,
        b'D' => 5,
        _ => 8,
    };
    [vec![letter], random_bytes(bytes, random)].concat()
}
