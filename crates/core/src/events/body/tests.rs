use std::io::Write;

use flate2::Compression;
use flate2::write::{DeflateEncoder, GzEncoder, ZlibEncoder};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;

const JSON: &[u8] =
    br#"{"event_id":"e1","text":"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"}"#;

pub(crate) fn gzip(body: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(body).expect("writes to memory");
    encoder.finish().expect("writes to memory")
}

fn zlib(body: &[u8]) -> Vec<u8> {
    let mut encoder = ZlibEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(body).expect("writes to memory");
    encoder.finish().expect("writes to memory")
}

fn deflate(body: &[u8]) -> Vec<u8> {
    let mut encoder = DeflateEncoder::new(Vec::new(), Compression::default());
    encoder.write_all(body).expect("writes to memory");
    encoder.finish().expect("writes to memory")
}

fn unpacked(body: &[u8], encoding: Option<&str>, max_bytes: usize) -> Result<Vec<u8>, String> {
    let result = unpack(&Bytes::copy_from_slice(body), encoding, max_bytes);
    result.map(|unpacked| unpacked.bytes.to_vec()).map_err(|rejection| rejection.to_string())
}

#[test]
fn each_form_gives_the_plain_body() {
    let marked = [BYTE_ORDER_MARK, JSON].concat();
    let forms = [
        (marked.clone(), None),
        (marked.clone(), Some("deflate")),
        (gzip(JSON), Some("gzip")),
        (gzip(JSON), Some("gzip:UTF-8")),
        (gzip(&marked), None),
        ([gzip(&JSON[..9]), gzip(&JSON[9..])].concat(), None),
        (zlib(JSON), Some("utf-8")),
        (zlib(JSON), Some("deflate")),
        (deflate(JSON), Some("Deflate, UTF-8")),
        (JSON.to_vec(), Some("gzip")),
        (JSON.to_vec(), Some("deflate")),
    ];
    for (body, encoding) in forms {
        assert_eq!(unpacked(&body, encoding, 200).as_deref(), Ok(JSON), "{encoding:?} {body:?}");
    }
}

#[test]
fn the_limit_applies_to_the_decompressed_body() {
    for body in [gzip(JSON), zlib(JSON), deflate(JSON)] {
        assert!(unpacked(&body, Some("deflate"), JSON.len()).is_ok());
        let error = unpacked(&body, Some("deflate"), JSON.len() - 1).expect_err("one byte too many");
        assert!(error.starts_with("too_large: ") && error.ends_with("when it is decompressed"), "{error}");
    }
}

#[test]
fn damaged_data_and_data_after_the_end_are_rejected() {
    let mut wrong_checksum = gzip(JSON);
    let at = wrong_checksum.len() - 6;
    wrong_checksum[at] ^= 1;
    let followed = |body: Vec<u8>| [&body, JSON].concat();
    let bodies = [
        wrong_checksum,
        gzip(JSON)[..20].to_vec(),
        followed(gzip(JSON)),
        followed(zlib(JSON)),
        followed(deflate(JSON)),
    ];
    for body in bodies {
        let error = unpacked(&body, Some("deflate"), 500).expect_err("damaged");
        assert!(error.starts_with("not_json: the body "), "{error}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    /// The checksums of gzip and zlib leave no third result. Raw deflate has none.
    #[test]
    fn a_changed_stream_is_rejected_or_gives_the_same_body(
        form in 0..3_usize,
        changes in prop::collection::vec((2..200_usize, any::<u8>()), 1..4),
        max_bytes in 50..200_usize,
    ) {
        let mut body = [gzip, zlib, deflate][form](JSON);
        for (at, byte) in changes {
            let at = 2 + at % (body.len() - 2);
            body[at] = byte;
        }
        if let Ok(bytes) = unpacked(&body, Some("deflate"), max_bytes) {
            prop_assert!(bytes.len() <= max_bytes);
            prop_assert!(form == 2 || JSON.starts_with(&bytes));
        }
    }
}

#[test]
fn the_strings_and_bytes_of_amqp_1_0_are_unwrapped_and_other_values_are_named() {
    for body in [&b"\0Sw\xa1\x02{}"[..], b"\0Sw\xb0\0\0\0\x02{}", b"\0Su\xa0\x01{\0Su\xa0\x01}\0Sx\xc1\x01\0"] {
        assert_eq!(unpacked(body, None, 200).as_deref(), Ok(&b"{}"[..]), "{body:?}");
    }
    for body in [&b"\0Sw\xc1\x01\0"[..], b"\0Sv\x45", b"\0Sw", b"\0Sw\xb1\xff\xff\xff\xff{}", b"\0Sw\xa1\x02{}x"] {
        assert!(unpacked(body, None, 200).is_err_and(|detail| detail.contains("AMQP 1.0")), "{body:?}");
    }
}
