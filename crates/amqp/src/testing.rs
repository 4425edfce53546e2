//! The readers of frames without a connection, for the fuzzer.

use std::io;
use std::task::Waker;

use lapin::BasicProperties;
use recadero_core::events::message::{Message, Properties};
use recadero_core::messaging::publisher::BrokerError;

use crate::fit::fit_headers;
use crate::frames::Splitter;
use crate::inbox::Inboxes;
use crate::properties::to_amqp;

/// Splits what RabbitMQ sends to a consumer on channel 1, in reads of `read_bytes`. Returns the frames for lapin and
/// the messages, whose delivery tags must count from 1.
pub fn split(stream: &[u8], read_bytes: usize, body_bytes_max: usize) -> io::Result<(Vec<u8>, Vec<Message>)> {
    let inboxes = Inboxes::new(usize::MAX);
    let inbox = inboxes.open(1, body_bytes_max);
    let (mut splitter, mut frames) = (Splitter::new(inboxes), Vec::new());
    for input in stream.chunks(read_bytes) {
        splitter.split(input, &mut frames, Waker::noop())?;
    }
    Ok((frames, (1..).map_while(|tag| inbox.take(tag).ok()).collect()))
}

/// The properties as they are published on a connection with this frame size.
pub fn as_published(properties: &Properties, frame_bytes_max: usize) -> Result<BasicProperties, BrokerError> {
    Ok(fit_headers(to_amqp(properties)?, frame_bytes_max))
}
