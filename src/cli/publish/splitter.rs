//! Finds the events in a text that arrives in pieces: JSON values one after another, on one line or many, or in an array.
//!
//! It only looks for the end of each value. The parser of events says what is wrong inside.

use std::collections::VecDeque;

use anyhow::bail;

/// The maximum size of an event in a file.
const EVENT_BYTES_MAX: usize = 16 << 20;

/// A value, and the line on which it begins, from 1.
#[derive(PartialEq, Eq, Debug)]
pub struct Value {
    pub line: u64,
    pub json: Vec<u8>,
}

#[derive(Default)]
pub struct Splitter {
    /// The values that are complete.
    pub values: VecDeque<Value>,
    current: Option<Value>,
    ended_lines: u64,
    /// The line of the bracket of an array that has not ended.
    array_line: Option<u64>,
    depth: usize,
    is_in_string: bool,
    is_escaped: bool,
    /// The last byte that was not white space.
    previous: u8,
}

impl Splitter {
    /// Takes the next piece.
    pub fn push(&mut self, text: &str) -> anyhow::Result<()> {
        for byte in text.bytes() {
            self.take(byte);
            self.ended_lines += u64::from(byte == b'\n');
            if let Some(Value { line, .. }) = self.current.as_ref().filter(|value| value.json.len() > EVENT_BYTES_MAX) {
                bail!("line {line}: the event has more than {EVENT_BYTES_MAX} bytes");
            }
        }
        Ok(())
    }

    /// The line that has not ended, from 1.
    pub fn line(&self) -> u64 {
        self.ended_lines + 1
    }

    /// Takes the end of the text.
    pub fn finish(&mut self) -> anyhow::Result<()> {
        self.end_value();
        match self.array_line {
            Some(line) => bail!("the file is cut off: the array that begins on line {line} has no end"),
            None => Ok(()),
        }
    }

    fn take(&mut self, byte: u8) {
        // A value that is cut off must not swallow the lines behind it.
        let begins_another = byte == b'{' && !self.is_in_string && !b"[,:".contains(&self.previous);
        if begins_another && self.depth > 0 || byte == b'\n' && (self.is_in_string || self.depth == 0) {
            self.end_value();
        }
        if !byte.is_ascii_whitespace() {
            self.previous = byte;
        }
        let line = self.line();
        match (&mut self.current, byte) {
            (Some(value), _) => value.json.push(byte),
            (None, b'[') if self.array_line.is_none() => return self.array_line = Some(line),
            (None, b']') if self.array_line.is_some() => return self.array_line = None,
            // Files that were joined have their byte order marks between the values.
            (None, b',' | 0xef | 0xbb | 0xbf) => return,
            (None, _) if byte.is_ascii_whitespace() => return,
            (None, _) => self.current = Some(Value { line, json: vec![byte] }),
        }
        match byte {
            _ if std::mem::take(&mut self.is_escaped) => {}
            b'\\' if self.is_in_string => self.is_escaped = true,
            b'"' => self.is_in_string = !self.is_in_string,
            _ if self.is_in_string => {}
            b'{' | b'[' => self.depth += 1,
            b'}' | b']' if self.depth > 1 => self.depth -= 1,
            b'}' | b']' => self.end_value(),
            _ => {}
        }
    }

    fn end_value(&mut self) {
        (self.depth, self.is_in_string, self.is_escaped) = (0, false, false);
        let trimmed = |Value { line, mut json }| {
            json.truncate(json.trim_ascii_end().len());
            Value { line, json }
        };
        self.values.extend(self.current.take().map(trimmed));
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;
    use serde_json::json;

    use super::*;

    #[test]
    fn joined_files_may_each_have_a_byte_order_mark() {
        let mut splitter = Splitter::default();
        splitter.push("{}\r\n\u{feff}{\"a\":\"\u{feff}\"}").unwrap();
        let values = Vec::from_iter(splitter.values.iter().map(|value| &value.json[..]));
        assert_eq!(values, ["{}".as_bytes(), "{\"a\":\"\u{feff}\"}".as_bytes()]);
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(40), ..ProptestConfig::default() })]

        #[test]
        fn lines_pretty_objects_and_arrays_have_the_same_events(
            texts in prop::collection::vec(r#"[\[\]{}",:\\ a\n]{0,6}"#, 0..4), piece in 1..20_usize,
        ) {
            let events: Vec<_> = texts.iter().map(|text| json!({text: [{"a": text}, [], {}], "b": {"c": text}})).collect();
            let (lines, pretty) = events.iter().map(|event| (format!("{event}\n"), format!("{event:#}"))).unzip();
            for text in [lines, pretty, json!(events).to_string(), format!("{:#}\n", json!(events))] {
                let mut splitter = Splitter::default();
                for piece in text.as_bytes().chunks(piece) {
                    splitter.push(std::str::from_utf8(piece)?).unwrap();
                }
                splitter.finish().unwrap();
                let found = splitter.values.iter().map(|value| serde_json::from_slice(&value.json));
                prop_assert_eq!(&found.collect::<Result<Vec<serde_json::Value>, _>>()?, &events, "{}", text);
            }
        }
    }

    #[test]
    fn a_value_that_is_cut_off_ends_before_the_next_one() {
        let mut splitter = Splitter::default();
        splitter.push("{\"a\":1\n{\"a\":\"b\n\n[{}\n").unwrap();
        let values: Vec<_> = splitter.values.iter().map(|value| (value.line, value.json.as_slice())).collect();
        assert_eq!(values, [(1, &b"{\"a\":1"[..]), (2, b"{\"a\":\"b"), (4, b"{}")]);
        assert_eq!(
            splitter.finish().unwrap_err().to_string(),
            "the file is cut off: the array that begins on line 4 has no end"
        );
    }
}
