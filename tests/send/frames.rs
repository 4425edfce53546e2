//! Reads and writes single HTTP/2 frames (RFC 9113, section 6).

use tokio::io::AsyncReadExt as _;

use super::receiver_fixture::{AnyStream, Log};

pub const DATA: u8 = 0;
pub const HEADERS: u8 = 1;
pub const RST_STREAM: u8 = 3;
pub const SETTINGS: u8 = 4;
pub const PING: u8 = 6;
pub const GOAWAY: u8 = 7;
pub const CONTINUATION: u8 = 9;
pub const END_STREAM: u8 = 1;
pub const END_HEADERS: u8 = 4;

pub fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
    [&length[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
}

/// Reads a frame and returns its kind, flags, stream and payload.
async fn read(stream: &mut AnyStream) -> Option<(u8, u8, u32, Vec<u8>)> {
    let mut head = [0; 9];
    stream.read_exact(&mut head).await.ok()?;
    let mut payload = vec![0; u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize];
    stream.read_exact(&mut payload).await.ok()?;
    Some((head[3], head[4], u32::from_be_bytes([head[5], head[6], head[7], head[8]]), payload))
}

/// Reads up to the headers of a request, logs the request and returns its stream.
pub async fn request(log: &Log, stream: &mut AnyStream) -> Option<u32> {
    loop {
        let (kind, _, id, _) = read(stream).await?;
        if kind == HEADERS {
            log.record("request".to_owned());
            return Some(id);
        }
    }
}

/// Reads a request to its end, logs its body and returns its stream.
pub async fn whole_request(log: &Log, stream: &mut AnyStream) -> Option<u32> {
    let mut body = Vec::new();
    loop {
        let (kind, flags, id, payload) = read(stream).await?;
        if kind == DATA {
            body.extend_from_slice(&payload);
        }
        if matches!(kind, DATA | HEADERS) && flags & END_STREAM != 0 {
            log.record(String::from_utf8(body).unwrap());
            return Some(id);
        }
    }
}
