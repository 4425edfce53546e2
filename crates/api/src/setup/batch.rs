//! The limits of an endpoint's batches, in requests and responses.

use std::fmt;

use recadero_core::attempts::batch::{BATCH_BYTES_MAX, BATCH_EVENTS_MAX, BatchLimits};
use serde::de::value::MapAccessDeserializer;
use serde::de::{MapAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};
use utoipa::ToSchema;

use crate::request::body::integer_or_null;
use crate::request::fields;
use crate::{Errors, Problem};

/// The limits of a request with several events.
#[derive(Serialize, ToSchema)]
#[schema(as = BatchLimits)]
pub struct BatchView {
    /// The maximum number of events in a request.
    max_events: u16,
    /// The maximum size of a request's body in bytes. A larger event is sent alone.
    max_bytes: u32,
}

impl From<BatchLimits> for BatchView {
    fn from(BatchLimits { max_events, max_bytes }: BatchLimits) -> Self {
        Self { max_events, max_bytes }
    }
}

/// The limits in a request. One that is missing or null has its default value.
#[derive(Clone, Copy, Serialize)]
pub struct BatchChange {
    pub max_events: Option<u16>,
    pub max_bytes: Option<u32>,
}

impl BatchChange {
    /// Completes the limits and checks them.
    pub fn check(self) -> Result<BatchLimits, Problem> {
        let default = BatchLimits::default();
        let max_events = self.max_events.unwrap_or(default.max_events);
        let max_bytes = self.max_bytes.unwrap_or(default.max_bytes);
        let mut errors = Errors::default();
        errors.check(fields::number("batch.max_events", max_events.into(), BATCH_EVENTS_MAX.into()));
        errors.check(fields::number("batch.max_bytes", max_bytes, BATCH_BYTES_MAX));
        errors.finish().map(|()| BatchLimits { max_events, max_bytes })
    }
}

/// A derived implementation would also read a list, and `[]` would turn batches on.
impl<'de> Deserialize<'de> for BatchChange {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        #[serde(remote = "BatchChange", deny_unknown_fields)]
        struct Members {
            #[serde(default, deserialize_with = "integer_or_null")]
            max_events: Option<u16>,
            #[serde(default, deserialize_with = "integer_or_null")]
            max_bytes: Option<u32>,
        }
        struct ObjectVisitor;
        impl<'de> Visitor<'de> for ObjectVisitor {
            type Value = BatchChange;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object such as {} or {\"max_events\": 100}")
            }

            fn visit_map<A: MapAccess<'de>>(self, members: A) -> Result<BatchChange, A::Error> {
                Members::deserialize(MapAccessDeserializer::new(members))
            }
        }
        deserializer.deserialize_map(ObjectVisitor)
    }
}
