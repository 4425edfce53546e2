//! The bodies that create and update an endpoint, derived from one list of its settings.
//!
//! [`Create`] is a [`Patch`] of the defaults. The two differ only in the fields that are written out in the macro: those
//! that a new endpoint requires, and `conditions` and `headers`, whose entries only a patch can remove.
//!
//! Rejected: one struct for both, or a shared part with `serde(flatten)`. The first would accept more than the contract
//! allows, and the second loses the paths in errors and the check for unknown fields.

use std::collections::BTreeMap;

use recadero_core::routing::conditions::PatternJson;
use recadero_core::settings::body_format::BodyFormat;
use recadero_core::settings::policy::OnExhausted;
use recadero_core::settings::success::SuccessRule;
use serde::{Deserialize, Deserializer, Serialize};
use utoipa::ToSchema;

use super::import::{InitialStatus, OlderSecret};
use crate::document::schemas;
use crate::request::body::{Integer, integer_not_null, integer_or_null, not_null, null_as_default, patch_or_default};
use crate::setup::batch::BatchChange;
use crate::setup::client_certificate::CertificateChange;
use crate::setup::rate::RateChange;
use crate::setup::receiver_auth::AuthChange;

/// The list of an endpoint's optional settings. It calls another macro with them, followed by the given fields. Both
/// requests and the file of `recadero endpoints apply` are defined in this way.
#[macro_export]
macro_rules! with_endpoint_settings {
    ($define:ident! { $($further_fields:tt)* }) => {
        $define! {
            #[schema(schema_with = schemas::receiver_auth)]
            auth: Option<AuthChange>,
            #[schema(schema_with = schemas::client_certificate)]
            client_certificate: Option<CertificateChange>,
            /// Whether events are also signed with Ed25519, which receivers verify with a public key. It is off for a new
            /// endpoint by default. Turning it off and on again creates a new key.
            ed25519: bool,
            #[schema(schema_with = schemas::rate)]
            rate: Option<RateChange>,
            #[schema(schema_with = schemas::batch)]
            batch: Option<BatchChange>,
            /// Whether the endpoint may be enabled automatically after too many failed attempts have disabled it. The
            /// operator decides whether and when such endpoints are tried again. It is off for a new endpoint by default,
            /// unless the operator has turned it on.
            recover: bool,
            #[schema(schema_with = schemas::on_exhausted)]
            on_exhausted: Option<OnExhausted>,
            #[schema(schema_with = schemas::success)]
            success: Option<SuccessRule>,
            #[schema(schema_with = schemas::timeout_seconds)]
            timeout_seconds: Option<Integer<u32>>,
            #[schema(schema_with = schemas::body_format)]
            format: Option<BodyFormat>,
            #[schema(schema_with = schemas::message_locale)]
            locale: Option<String>,
            #[schema(schema_with = schemas::metadata)]
            metadata: Option<BTreeMap<String, Option<String>>>,
            $($further_fields)*
        }
    };
}

/// Defines both requests. A setting has its type in [`Create`], where it has its default value if it is missing or null.
/// In [`Patch`] it has an `Option` of that type, which is `None` if it is missing.
macro_rules! requests {
    ($($(#[$attribute:meta])* $name:ident: $type:ty,)*) => {
        /// The settings of a new endpoint.
        // Its JSON is the fingerprint of an `Idempotency-Key`, which all releases must agree on.
        #[derive(Default, Serialize, Deserialize, ToSchema)]
        #[schema(as = NewEndpoint)]
        #[serde(deny_unknown_fields)]
        pub struct Create {
            #[schema(schema_with = schemas::url)]
            pub url: String,
            #[schema(schema_with = schemas::events)]
            pub events: Vec<String>,
            #[serde(default, deserialize_with = "null_as_default")]
            #[schema(schema_with = schemas::description)]
            pub description: String,
            #[serde(default, deserialize_with = "null_as_default", skip_serializing_if = "BTreeMap::is_empty")]
            #[schema(schema_with = schemas::conditions)]
            pub conditions: BTreeMap<String, PatternJson>,
            /// The number of lanes. With one lane, events are delivered in order, one at a time. With more, events of different
            /// contacts are delivered at the same time, and only the events of each contact are in order. Defaults to 1.
            #[serde(default = "one", deserialize_with = "or_one")]
            #[schema(value_type = Option<u16>, minimum = 1, maximum = 64)]
            pub lanes: u16,
            #[serde(default, deserialize_with = "null_as_default")]
            #[schema(schema_with = schemas::headers)]
            pub headers: BTreeMap<String, String>,
            $(
                $(#[$attribute])*
                #[serde(default, deserialize_with = "null_as_default", skip_serializing_if = "IsDefault::is_default")]
                #[schema(value_type = $type, nullable)]
                pub $name: <$type as Setting>::Given,
            )*
            #[serde(default, skip_serializing_if = "Option::is_none")]
            #[schema(schema_with = schemas::import::initial_status)]
            pub status: Option<InitialStatus>,
            /// Whether the endpoint is created even if the workspace's plan does not include webhooks or its event types. The plan
            /// still decides what is delivered. Requires an admin token. Defaults to false.
            #[serde(default, deserialize_with = "null_as_default", skip_serializing_if = "IsDefault::is_default")]
            #[schema(nullable)]
            pub ignore_plan: bool,
            #[serde(default, skip_serializing_if = "Option::is_none")]
            #[schema(schema_with = schemas::import::restored_id)]
            pub id: Option<String>,
        }

        /// Changes to an endpoint, by the rules of JSON Merge Patch (RFC 7396). Fields that are left out keep their values.
        #[derive(Default, Deserialize, ToSchema)]
        #[schema(as = EndpointChange)]
        #[serde(deny_unknown_fields)]
        pub struct Patch {
            #[serde(default, deserialize_with = "not_null")]
            #[schema(schema_with = schemas::url)]
            pub url: Option<String>,
            #[serde(default, deserialize_with = "not_null")]
            #[schema(schema_with = schemas::events)]
            pub events: Option<Vec<String>>,
            #[serde(default, deserialize_with = "not_null")]
            #[schema(schema_with = schemas::condition_change)]
            pub conditions: Option<Option<BTreeMap<String, Option<PatternJson>>>>,
            #[serde(default, deserialize_with = "patch_or_default")]
            #[schema(schema_with = schemas::description)]
            pub description: Option<String>,
            /// The number of lanes: how many events can be delivered at the same time. With more than one lane, events are only
            /// in order for each contact. A change also applies to the events that already wait.
            #[serde(default, deserialize_with = "integer_not_null")]
            #[schema(minimum = 1, maximum = 64, nullable = false)]
            pub lanes: Option<u16>,
            #[serde(default, deserialize_with = "not_null")]
            #[schema(schema_with = schemas::header_change)]
            pub headers: Option<Option<BTreeMap<String, Option<String>>>>,
            /// Confirms that the endpoint's custom headers and `auth` go with it to a `url` with another scheme, host or port.
            /// Without it, such a request must send each of them again, or remove it. Defaults to false.
            #[serde(default, deserialize_with = "null_as_default")]
            #[schema(nullable)]
            pub move_credentials: bool,
            $(
                $(#[$attribute])*
                #[serde(default, deserialize_with = "not_null")]
                #[schema(value_type = $type)]
                pub $name: Option<$type>,
            )*
        }

        impl Create {
            /// The patch that makes this endpoint of the defaults.
            pub(super) fn to_patch(&self) -> Patch {
                Patch {
                    url: Some(self.url.clone()),
                    events: Some(self.events.clone()),
                    conditions: Some(Some(as_changes(&self.conditions))),
                    description: Some(self.description.clone()),
                    lanes: Some(self.lanes),
                    headers: Some(Some(as_changes(&self.headers))),
                    move_credentials: false,
                    $($name: (!self.$name.is_default()).then(|| <$type>::of(&self.$name)),)*
                }
            }
        }

        impl From<Patch> for Create {
            fn from(patch: Patch) -> Self {
                Self {
                    url: patch.url.unwrap_or_default(),
                    events: patch.events.unwrap_or_default(),
                    description: patch.description.unwrap_or_default(),
                    conditions: without_removals(patch.conditions.flatten().unwrap_or_default()),
                    lanes: patch.lanes.unwrap_or_else(one),
                    headers: without_removals(patch.headers.flatten().unwrap_or_default()),
                    $($name: patch.$name.map(Setting::given).unwrap_or_default(),)*
                    status: None,
                    ignore_plan: false,
                    id: None,
                }
            }
        }
    };
}

// Besides the settings, requests have the fields of an import.
with_endpoint_settings!(requests! {
    #[schema(schema_with = schemas::import::external_id)]
    external_id: Option<String>,
    #[schema(schema_with = schemas::import::secret)]
    secret: Option<String>,
    #[schema(schema_with = schemas::import::previous_secret)]
    previous_secret: Option<String>,
    #[schema(schema_with = schemas::import::previous_secret_until)]
    previous_secret_until: Option<String>,
    #[schema(schema_with = schemas::import::older_secrets)]
    older_secrets: Option<Vec<OlderSecret>>,
    #[schema(schema_with = schemas::import::ed25519_key)]
    ed25519_key: Option<String>,
});

/// The type of a setting.
pub trait Setting {
    /// Its type in [`Create`], which knows whether it was given.
    type Given: Default;

    fn given(self) -> Self::Given;

    fn of(given: &Self::Given) -> Self;
}

impl<T: Clone> Setting for Option<T> {
    type Given = Self;

    fn given(self) -> Self {
        self
    }

    fn of(given: &Self) -> Self {
        given.clone()
    }
}

impl Setting for bool {
    type Given = Switch;

    fn given(self) -> Switch {
        Switch(Some(self))
    }

    fn of(given: &Switch) -> Self {
        given.0.unwrap_or_default()
    }
}

/// A switch that may have been left out.
#[derive(Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Switch(pub Option<bool>);

/// Whether a value is left out of a fingerprint.
trait IsDefault {
    fn is_default(&self) -> bool;
}

impl<T> IsDefault for Option<T> {
    fn is_default(&self) -> bool {
        self.is_none()
    }
}

impl IsDefault for Switch {
    fn is_default(&self) -> bool {
        self.0 != Some(true)
    }
}

impl IsDefault for bool {
    fn is_default(&self) -> bool {
        !self
    }
}

fn as_changes<T: Clone>(entries: &BTreeMap<String, T>) -> BTreeMap<String, Option<T>> {
    entries.iter().map(|(name, value)| (name.clone(), Some(value.clone()))).collect()
}

/// The entries that a change of a map sets.
pub(super) fn without_removals<T>(changes: BTreeMap<String, Option<T>>) -> BTreeMap<String, T> {
    changes.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
}

fn one() -> u16 {
    1
}

fn or_one<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u16, D::Error> {
    integer_or_null(deserializer).map(|lanes| lanes.unwrap_or_else(one))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::request::body::parse;

    #[test]
    fn the_fingerprint_of_a_creation_is_that_of_earlier_releases() {
        let fingerprint = |body: &str| serde_json::to_string(&parse::<Create>(body.as_bytes()).unwrap()).unwrap();
        let start = r#"{"url":"u","events":["*"],"description":"","lanes":1,"headers":{}"#;
        assert_eq!(fingerprint(r#"{"events":["*"],"url":"u","recover":false,"rate":null}"#), format!("{start}}}"));
        assert_eq!(
            fingerprint(r#"{"status":"disabled","secret":"s","recover":true,"ed25519":true,"events":["*"],"url":"u"}"#),
            format!(r#"{start},"ed25519":true,"recover":true,"secret":"s","status":"disabled"}}"#)
        );
    }
}
