//! How libraries write a number that they have read as a double.
//!
//! They agree on the digits, the shortest ones that identify the double. They differ in when they use an exponent.

use std::ops::RangeInclusive;

/// The format of a library.
pub(super) struct FloatFormat {
    /// Numbers are written without an exponent if the decimal point is at one of these positions. Position 0 is before
    /// the first digit.
    pub without_exponent: RangeInclusive<i32>,
    /// Whether integers end in `.0`.
    pub fraction: bool,
    /// Whether the digits before an exponent always have a fraction: `1.0e+25`.
    pub fraction_before_exponent: bool,
    /// The minimum number of digits in an exponent.
    pub exponent_digits: usize,
    /// Whether negative zero keeps its sign.
    pub negative_zero: bool,
    /// How infinity is written. A number in JSON can be too large for a double.
    pub infinity: &'static str,
}

/// `JSON.stringify`.
pub(super) const JAVASCRIPT: FloatFormat = FloatFormat {
    without_exponent: -5..=21,
    fraction: false,
    fraction_before_exponent: false,
    exponent_digits: 1,
    negative_zero: false,
    infinity: "null",
};

/// Go's `encoding/json`, which refuses infinity.
pub(super) const GO: FloatFormat = FloatFormat { negative_zero: true, ..JAVASCRIPT };

/// Python's `json`.
pub(super) const PYTHON: FloatFormat = FloatFormat {
    without_exponent: -3..=16,
    fraction: true,
    fraction_before_exponent: false,
    exponent_digits: 2,
    negative_zero: true,
    infinity: "Infinity",
};

/// PHP's `json_encode`, which refuses infinity.
pub(super) const PHP: FloatFormat = FloatFormat {
    without_exponent: -3..=17,
    fraction: false,
    fraction_before_exponent: true,
    exponent_digits: 1,
    negative_zero: true,
    infinity: "null",
};

impl FloatFormat {
    /// Writes a JSON number in this format.
    pub(super) fn write(&self, written: &str) -> String {
        let number: f64 = written.parse().expect("JSON numbers are valid floats");
        let text = if number.is_infinite() { self.infinity.to_owned() } else { self.digits(number.abs()) };
        let has_sign = match number {
            0.0 => number.is_sign_negative() && self.negative_zero,
            _ => number < 0.0 && text != "null",
        };
        if has_sign { format!("-{text}") } else { text }
    }

    fn digits(&self, number: f64) -> String {
        let scientific = format!("{number:e}");
        let (digits, exponent) = scientific.split_once('e').expect("the format has an exponent");
        let exponent: i32 = exponent.parse().expect("the exponent is an integer");
        let digits = digits.replace('.', "");
        let point = exponent + 1;
        if !self.without_exponent.contains(&point) {
            let (first, rest) = digits.split_at(1);
            let fraction = match rest {
                "" if self.fraction_before_exponent => ".0".to_owned(),
                "" => String::new(),
                rest => format!(".{rest}"),
            };
            let sign = if exponent < 0 { '-' } else { '+' };
            let width = self.exponent_digits;
            return format!("{first}{fraction}e{sign}{:0width$}", exponent.unsigned_abs());
        }
        match usize::try_from(point) {
            Err(_) | Ok(0) => format!("0.{}{digits}", "0".repeat(point.unsigned_abs() as usize)),
            Ok(point) if point < digits.len() => format!("{}.{}", &digits[..point], &digits[point..]),
            Ok(point) => {
                let fraction = if self.fraction { ".0" } else { "" };
                format!("{digits}{}{fraction}", "0".repeat(point - digits.len()))
            }
        }
    }
}
