//! Reads files and flags by the rules of [`parsing::input`](recadero_core::parsing::input). An error continues a sentence
//! that begins with the name of the file.

pub mod flags;
pub mod yaml;

use std::fs::File;
use std::io::Read;
use std::path::Path;

use recadero_core::parsing::input::file;

/// Reads a text file of at most this size.
pub fn read_text(path: impl AsRef<Path>, bytes_max: u64) -> Result<String, String> {
    text_of(open(path, bytes_max)?, bytes_max)
}

/// Reads text to its end.
pub fn text_of(source: impl Read, bytes_max: u64) -> Result<String, String> {
    file::text(&bytes_of(source, bytes_max)?).map(Into::into).map_err(cannot_be_read)
}

/// Reads a PEM file of at most this size.
pub fn read_pem(path: impl AsRef<Path>, bytes_max: u64) -> Result<String, String> {
    let bytes = bytes_of(open(path, bytes_max)?, bytes_max)?;
    // The start of a sequence with a length of two bytes.
    if bytes.starts_with(&[0x30, 0x82]) {
        return Err("is binary (DER or PKCS#12); convert it to PEM, as `openssl x509 -inform der` does".to_owned());
    }
    Ok(file::pem(&bytes))
}

/// Refuses a large file before it is read. A pipe has no size.
fn open(path: impl AsRef<Path>, bytes_max: u64) -> Result<File, String> {
    let file = File::open(path).map_err(cannot_be_read)?;
    match file.metadata() {
        Ok(metadata) if metadata.is_file() && metadata.len() > bytes_max => Err(too_large(bytes_max)),
        _ => Ok(file),
    }
}

fn too_large(bytes_max: u64) -> String {
    format!("is larger than {bytes_max} bytes")
}

fn bytes_of(source: impl Read, bytes_max: u64) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    source.take(bytes_max + 1).read_to_end(&mut bytes).map_err(cannot_be_read)?;
    if bytes.len() as u64 > bytes_max { Err(too_large(bytes_max)) } else { Ok(bytes) }
}

fn cannot_be_read(cause: impl std::fmt::Display) -> String {
    format!("cannot be read: {cause}")
}
