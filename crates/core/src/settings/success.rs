//! Which HTTP statuses count as delivered.

use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use crate::parsing::input::typed;

/// The statuses that can end a response. Those from 100 to 199 precede one.
pub const FINAL_STATUSES: RangeInclusive<u16> = 200..=599;

/// Which HTTP statuses count as delivered: `RECADERO_SUCCESS`, or `success` of an endpoint.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SuccessRule {
    /// Only 200. This is the default.
    Exactly200,
    /// 200 to 299.
    Any2xx,
    /// Only these.
    Listed(Statuses),
}

/// At least one of [`FINAL_STATUSES`]. Each has a bit, so a rule can be copied.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Statuses([u32; 13]);

/// A value is not a success rule.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("must be \"200\", \"2xx\" or a list of statuses from 200 to 599, such as [200, 302]")]
pub struct InvalidSuccessRule;

impl SuccessRule {
    /// Whether a response with this status counts as delivered.
    pub fn accepts(self, status: u16) -> bool {
        match self {
            Self::Exactly200 => status == 200,
            Self::Any2xx => (200..300).contains(&status),
            Self::Listed(statuses) => statuses.contains(status),
        }
    }

    /// A list of this rule's statuses and another one. `None` if that is no final status.
    pub fn with(self, status: u16) -> Option<Self> {
        Self::listed(FINAL_STATUSES.filter(|known| self.accepts(*known)).chain([status]).map(Some))
    }

    /// The rule in a sentence, such as `200, 204 or 302`. `any_2xx` stands for that rule, and `or` is the last separator.
    pub fn in_words(self, any_2xx: &str, or: &str) -> String {
        match self {
            Self::Exactly200 => "200".to_owned(),
            Self::Any2xx => any_2xx.to_owned(),
            Self::Listed(statuses) => {
                let statuses: Vec<_> = statuses.iter().map(|status| status.to_string()).collect();
                match statuses.split_last() {
                    Some((last, others)) if !others.is_empty() => format!("{} {or} {last}", others.join(", ")),
                    _ => statuses.concat(),
                }
            }
        }
    }

    fn named(name: &str) -> Option<Self> {
        let rules = [("200", Self::Exactly200), ("2xx", Self::Any2xx)];
        typed::choice(name, rules, |(name, _)| name).map(|(_, rule)| rule)
    }

    /// An entry is `None` if it is not a number.
    fn listed(entries: impl IntoIterator<Item = Option<u16>>) -> Option<Self> {
        let mut statuses = Statuses(Default::default());
        for status in entries {
            let (word, bit) = Statuses::place(status?)?;
            statuses.0[word] |= bit;
        }
        let is_empty = statuses.iter().next().is_none();
        (!is_empty).then_some(Self::Listed(statuses))
    }
}

impl Statuses {
    /// The statuses in ascending order.
    pub fn iter(self) -> impl Iterator<Item = u16> {
        FINAL_STATUSES.filter(move |status| self.contains(*status))
    }

    fn contains(self, status: u16) -> bool {
        Self::place(status).is_some_and(|(word, bit)| self.0[word] & bit != 0)
    }

    fn place(status: u16) -> Option<(usize, u32)> {
        let index = FINAL_STATUSES.contains(&status).then(|| status - FINAL_STATUSES.start())?;
        Some((usize::from(index / 32), 1 << (index % 32)))
    }
}

/// The form of an option: `200`, `2xx`, or a list such as `200,204` or `[204]`. A bare `204` is refused, because whoever writes
/// it may expect 200 to count as well.
impl FromStr for SuccessRule {
    type Err = InvalidSuccessRule;

    fn from_str(text: &str) -> Result<Self, InvalidSuccessRule> {
        let entries = text.split([',', '[', ']']).map(typed::trim).filter(|entry| !entry.is_empty());
        let rule = match text.contains([',', '[']) {
            true => Self::listed(entries.map(|entry| entry.parse().ok())),
            false => Self::named(text),
        };
        rule.ok_or(InvalidSuccessRule)
    }
}

/// The form of an option.
impl fmt::Display for SuccessRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exactly200 => f.write_str("200"),
            Self::Any2xx => f.write_str("2xx"),
            Self::Listed(statuses) => write!(f, "{statuses:?}"),
        }
    }
}

impl Serialize for SuccessRule {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Exactly200 | Self::Any2xx => serializer.collect_str(self),
            Self::Listed(statuses) => statuses.iter().collect::<Vec<_>>().serialize(serializer),
        }
    }
}

/// Also reads the number 200, which is what YAML makes of it without quotation marks.
impl<'de> Deserialize<'de> for SuccessRule {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let status = |value: &Value| FINAL_STATUSES.clone().find(|status| value.as_f64() == Some(f64::from(*status)));
        let rule = match Value::deserialize(deserializer)? {
            Value::String(name) => Self::named(&name),
            Value::Array(entries) => Self::listed(entries.iter().map(status)),
            other => (status(&other) == Some(200)).then_some(Self::Exactly200),
        };
        rule.ok_or_else(|| serde::de::Error::custom(InvalidSuccessRule))
    }
}

impl fmt::Debug for Statuses {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_accepts_exactly_its_statuses() {
        let rule: SuccessRule = "599, 302,204,302,".parse().unwrap();
        assert_eq!((0..1000).filter(|status| rule.accepts(*status)).collect::<Vec<_>>(), [204, 302, 599]);
        assert_eq!(rule.to_string().parse(), Ok(rule));
        assert_eq!(rule.in_words("2xx", "or"), "204, 302 or 599");
        for invalid in ["", "3xx", "204", "[199]", "200,600", "2xx,302"] {
            assert_eq!(invalid.parse::<SuccessRule>(), Err(InvalidSuccessRule), "{invalid}");
        }
    }

    #[test]
    fn a_rule_has_one_form_in_json() {
        let written = |json| serde_json::to_string(&serde_json::from_str::<SuccessRule>(json).ok()?).ok();
        for (json, expected) in [
            (r#""200""#, r#""200""#),
            ("200", r#""200""#),
            (r#""2XX""#, r#""2xx""#),
            ("[204]", "[204]"),
            ("[302,2e2]", "[200,302]"),
        ] {
            assert_eq!(written(json).as_deref(), Some(expected));
        }
        for invalid in ["[]", "204", "[100]", "[200.5]", r#"["2xx"]"#, r#""204""#, "true", "{}"] {
            assert_eq!(written(invalid), None, "{invalid}");
        }
    }
}
