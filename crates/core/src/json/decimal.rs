//! JSON numbers, compared exactly.

use std::cmp::Ordering;

/// A number: `0.<digits>` times 10 to the power of `exponent`. Equal numbers have the same fields.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Decimal {
    is_negative: bool,
    exponent: i64,
    /// Without zeros at either end; empty for 0.
    digits: Box<[u8]>,
}

impl Decimal {
    /// Parses a valid JSON number.
    pub fn parse(json: &str) -> Self {
        let (json, is_negative) = json.strip_prefix('-').map_or((json, false), |rest| (rest, true));
        let (mantissa, power) = json.split_once(['e', 'E']).unwrap_or((json, "0"));
        let (integer, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let digits: Vec<u8> = integer.bytes().chain(fraction.bytes()).collect();
        let leading_zeros = digits.iter().take_while(|digit| **digit == b'0').count();
        let end = digits.iter().rposition(|digit| *digit != b'0').map_or(leading_zeros, |last| last + 1);
        if leading_zeros == end {
            return Self { is_negative: false, exponent: 0, digits: Box::default() };
        }
        // A power that does not fit is as good as infinite: no number in practice comes near it.
        let limit = if power.starts_with('-') { i64::MIN / 2 } else { i64::MAX / 2 };
        let power = power.parse().unwrap_or(limit).clamp(i64::MIN / 2, i64::MAX / 2);
        let position = i64::try_from(integer.len()).unwrap_or(0) - i64::try_from(leading_zeros).unwrap_or(0);
        Self { is_negative, exponent: power + position, digits: digits[leading_zeros..end].into() }
    }

    /// The number in plain digits, if it is whole and has at most this many.
    pub fn whole(&self, digits_max: usize) -> Option<String> {
        let length = usize::try_from(self.exponent).ok().filter(|it| (self.digits.len()..=digits_max).contains(it))?;
        let (sign, digits) = (if self.is_negative { "-" } else { "" }, String::from_utf8_lossy(&self.digits));
        Some(format!("{sign}{digits:0<length$}", length = length.max(1)))
    }
}

impl Ord for Decimal {
    fn cmp(&self, other: &Self) -> Ordering {
        let sign = |number: &Self| match (number.digits.is_empty(), number.is_negative) {
            (true, _) => 0,
            (false, true) => -1,
            (false, false) => 1,
        };
        let magnitude = (self.exponent, &self.digits).cmp(&(other.exponent, &other.digits));
        sign(self).cmp(&sign(other)).then(if self.is_negative { magnitude.reverse() } else { magnitude })
    }
}

impl PartialOrd for Decimal {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_equal_however_they_are_written() {
        for equal in [
            &["0", "-0", "0.0", "0e5", "-0.00E-3"][..],
            &["300", "300.0", "3e2", "3.00E+2", "30000e-2"],
            &["-0.05", "-5e-2", "-0.0500"],
            &["9007199254740993", "9007199254740993.0"],
        ] {
            for number in equal {
                assert_eq!(Decimal::parse(number), Decimal::parse(equal[0]), "{number}");
            }
        }
    }

    #[test]
    fn numbers_are_ordered_by_their_values() {
        let ordered = [
            "-1e99999999999999999999",
            "-12",
            "-1.5",
            "-1",
            "-1e-99999999999999999999",
            "0",
            "1e-7",
            "0.09",
            "0.1",
            "0.11",
            "2",
            "10",
            "9007199254740992",
            "9007199254740993",
            "1e300",
        ];
        for (index, number) in ordered.iter().enumerate() {
            for (other_index, other) in ordered.iter().enumerate() {
                assert_eq!(
                    Decimal::parse(number).cmp(&Decimal::parse(other)),
                    index.cmp(&other_index),
                    "{number} {other}"
                );
            }
        }
    }
}
