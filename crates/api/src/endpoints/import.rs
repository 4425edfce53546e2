//! Imports endpoints of another sender or installation, with what their receivers already rely on.
//!
//! An import is a request to create or update an endpoint that has one of the fields of [`Import`]. It needs an admin token.
//! The administrator vouches for the URL, so the receiver gets no challenge, which it would not know how to answer.
//!
//! Rejected: a route of its own, which would repeat every other field and check.

use recadero_core::credentials::signing::{OVERLAP_HOURS, SECRETS_MAX, Secrets, SigningKey};
use recadero_core::ids::{EndpointId, WorkspaceId};
use recadero_core::parsing::input::typed;
use recadero_core::process::clock::HOUR_MS;
use recadero_core::store::records::Config;
use recadero_core::webhook::sign::{KeyPair, PREFIX, SECRET_TEXT_MAX, Secret};
use serde::{Deserialize, Deserializer, Serialize};

use super::create::new_secret;
use super::requests::{Create, Patch};
use crate::request::body::object;
use crate::request::{fields, time};
use crate::{Caller, Code, Errors, Problem, ProblemReason, Service};

/// The longest external id, in characters.
pub const EXTERNAL_ID_CHARS_MAX: usize = 256;

/// The maximum number of secrets besides the newest and the previous one.
pub const OLDER_SECRETS_MAX: usize = SECRETS_MAX - 2;

/// The status in which an endpoint is created.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum InitialStatus {
    #[default]
    Enabled,
    /// Disabled as if by hand.
    Disabled,
    /// Disabled until its receiver answers a challenge.
    Unverified,
}

/// A secret before the previous one that still signs.
#[derive(Clone, Serialize)]
pub struct OlderSecret {
    pub secret: String,
    pub until: String,
}

impl<'de> Deserialize<'de> for OlderSecret {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct Fields {
            secret: String,
            until: String,
        }
        // The usual error would repeat a text that is in the wrong place, which may be the secret.
        let expected = |_| serde::de::Error::custom("must be an object with the texts `secret` and `until`");
        object(deserializer).map(|Fields { secret, until }| Self { secret, until }).map_err(expected)
    }
}

/// The fields of a request that only an administrator can set.
#[derive(Default)]
pub struct Import<'a> {
    /// The inner `None` removes it.
    pub external_id: Option<Option<&'a str>>,
    pub secret: Option<&'a str>,
    pub previous_secret: Option<&'a str>,
    pub previous_secret_until: Option<&'a str>,
    pub older_secrets: &'a [OlderSecret],
    pub ed25519_key: Option<&'a str>,
    pub status: InitialStatus,
    pub ignore_plan: bool,
    pub id: Option<&'a str>,
}

impl Create {
    pub(super) fn import(&self) -> Import<'_> {
        Import {
            external_id: self.external_id.as_deref().map(Some),
            secret: self.secret.as_deref(),
            previous_secret: self.previous_secret.as_deref(),
            previous_secret_until: self.previous_secret_until.as_deref(),
            older_secrets: self.older_secrets.as_deref().unwrap_or_default(),
            ed25519_key: self.ed25519_key.as_deref(),
            status: self.status.unwrap_or_default(),
            ignore_plan: self.ignore_plan,
            id: self.id.as_deref(),
        }
    }
}

impl Patch {
    /// A key that is null counts as missing.
    pub(super) fn import(&self) -> Import<'_> {
        Import {
            external_id: self.external_id.as_ref().map(Option::as_deref),
            secret: self.secret.as_ref().and_then(Option::as_deref),
            previous_secret: self.previous_secret.as_ref().and_then(Option::as_deref),
            previous_secret_until: self.previous_secret_until.as_ref().and_then(Option::as_deref),
            older_secrets: self.older_secrets.as_ref().and_then(Option::as_deref).unwrap_or_default(),
            ed25519_key: self.ed25519_key.as_ref().and_then(Option::as_deref),
            ..Import::default()
        }
    }
}

impl Import<'_> {
    /// The names of the fields that are set. Without any, the request is no import.
    pub fn fields(&self) -> Vec<&'static str> {
        let fields = [
            ("external_id", self.external_id.is_some()),
            ("secret", self.secret.is_some()),
            ("previous_secret", self.previous_secret.is_some()),
            ("previous_secret_until", self.previous_secret_until.is_some()),
            ("older_secrets", !self.older_secrets.is_empty()),
            ("ed25519_key", self.ed25519_key.is_some()),
            ("status", self.status != InitialStatus::Enabled),
            ("ignore_plan", self.ignore_plan),
            ("id", self.id.is_some()),
        ];
        fields.into_iter().filter_map(|(field, is_set)| is_set.then_some(field)).collect()
    }

    /// Refuses an import unless the caller is an administrator.
    pub fn authorize(&self, caller: &Caller) -> Result<(), Problem> {
        let Some(field) = self.fields().first().copied().filter(|_| !matches!(caller, Caller::Admin)) else {
            return Ok(());
        };
        Err(Problem::with_field(Code::Forbidden, field, "can only be set with an admin token; leave it out")
            .with_reason(ProblemReason::AdminRequired))
    }

    /// A warning for each secret that was probably damaged when it was copied.
    pub(super) fn warnings(&self) -> Vec<String> {
        let older = self.older_secrets.iter().map(|older| ("older_secrets", Some(older.secret.as_str())));
        let secrets = [("secret", self.secret), ("previous_secret", self.previous_secret)].into_iter().chain(older);
        let consequence =
            "so the whole text is the key; unless the receiver uses exactly this key, no signature verifies";
        secrets.filter_map(|(field, text)| Some(format!("{field} {}, {consequence}", likely_slip(text?)?))).collect()
    }

    /// Sets the external id and the keys of a configuration. `version` is that of the configuration with the change. A
    /// configuration without a secret gets a random one, unless one is imported.
    pub(super) fn apply(&self, config: &mut Config, version: u64, now_ms: u64) -> Result<(), Problem> {
        let mut errors = Errors::default();
        if let Some(id) = self.external_id {
            config.external_id = errors.check(id.map(external_id).transpose());
        }
        errors.check(self.apply_secrets(&mut config.secrets, now_ms));
        let is_new = |key: &&str| config.signing_key.as_ref().is_none_or(|current| current.private_key != *key);
        if let Some(key) = self.ed25519_key.filter(is_new) {
            config.signing_key = errors.check(signing_key(key, version).map(Some));
        }
        errors.finish()
    }

    fn apply_secrets(&self, secrets: &mut Secrets, now_ms: u64) -> Result<(), Problem> {
        let current = secrets.newest().map(|secret| secret.text.clone());
        let mut errors = Errors::default();
        let imported = errors.check(self.secret.map(|text| secret("secret", text)).transpose());
        let previous = errors.check(self.previous(secrets, now_ms));
        let older: Vec<_> = previous.into_iter().chain(errors.check(self.older())).collect();
        errors.finish()?;
        let newest = imported.or_else(|| current.clone()).unwrap_or_else(new_secret);
        // Naming only the newest secret does not end a rotation that is under way.
        if !older.is_empty() || current.as_ref() != Some(&newest) {
            secrets.import(newest, older, now_ms);
        }
        Ok(())
    }

    /// The previous secret with its end.
    fn previous(&self, secrets: &Secrets, now_ms: u64) -> Result<Option<(String, u64)>, Problem> {
        let field = "previous_secret_until";
        let until_ms = self.previous_secret_until.map(|until| time::unix_ms(field, until)).transpose()?;
        let Some(text) = self.previous_secret else {
            let alone = || Problem::with_field(Code::Conflict, field, "is the end of previous_secret; send both");
            return until_ms.map_or(Ok(None), |_| Err(alone()));
        };
        // Repeating an import without an end must not prolong the overlap.
        let known_ms = || secrets.iter().find(|known| known.text == text)?.until_ms;
        let until_ms = until_ms.or_else(known_ms).unwrap_or(now_ms + u64::from(OVERLAP_HOURS) * HOUR_MS);
        Ok(Some((secret("previous_secret", text)?, until_ms)))
    }

    fn older(&self) -> Result<Vec<(String, u64)>, Problem> {
        if self.older_secrets.len() > OLDER_SECRETS_MAX {
            let sentence = format!("has {} secrets; the maximum is {OLDER_SECRETS_MAX}", self.older_secrets.len());
            return Err(Problem::with_field(Code::InvalidBody, "older_secrets", sentence));
        }
        let check = |(index, older): (usize, &OlderSecret)| {
            let field = |name| format!("older_secrets[{index}].{name}");
            Ok((secret(&field("secret"), &older.secret)?, time::unix_ms(&field("until"), &older.until)?))
        };
        self.older_secrets.iter().enumerate().map(check).collect()
    }
}

/// A secret is not cleaned, because the receiver signs with every character of it.
fn secret(field: &str, text: &str) -> Result<String, Problem> {
    if text.starts_with("whpk_") || text.starts_with("whsk_") {
        let sentence = "is an Ed25519 key, not a secret for HMAC. Import the private key (whsk_) as ed25519_key; without \
                        it, set ed25519 to true and give the receiver the new public key";
        return Err(Problem::with_field(Code::InvalidBody, field, sentence));
    }
    match (1..=SECRET_TEXT_MAX).contains(&text.chars().count()) {
        true => Ok(text.to_owned()),
        false => {
            Err(Problem::with_field(Code::InvalidBody, field, format!("must have 1 to {SECRET_TEXT_MAX} characters")))
        }
    }
}

/// What looks like a slip in a secret. Each of these keeps it from being decoded.
fn likely_slip(text: &str) -> Option<&'static str> {
    if Secret::is_standard(text) {
        None
    } else if typed::trim(text) != text {
        Some("begins or ends with a space, a line break or an invisible character")
    } else if text.starts_with(PREFIX) {
        Some("has something other than base64 after whsec_")
    } else if text.contains(PREFIX) {
        Some("has something before whsec_, such as a quotation mark")
    } else if text.ends_with('=') && Secret::is_standard(&format!("{PREFIX}{text}")) {
        Some("looks like base64, but does not begin with whsec_")
    } else {
        None
    }
}

fn signing_key(text: &str, since_version: u64) -> Result<SigningKey, Problem> {
    KeyPair::parse(EndpointId::trusted(""), text)
        .map(|_| SigningKey { private_key: text.to_owned(), since_version })
        .map_err(|problem| Problem::with_field(Code::InvalidBody, "ed25519_key", problem))
}

/// It is trimmed like the parameter that filters by it.
fn external_id(text: &str) -> Result<String, Problem> {
    match typed::trim(text) {
        "" => Err(Problem::with_field(Code::InvalidBody, "external_id", "must not be empty")),
        id => fields::text("external_id", id.to_owned(), EXTERNAL_ID_CHARS_MAX),
    }
}

/// The error for an external id that another endpoint has.
pub(super) fn external_id_taken() -> Problem {
    let sentence = "another endpoint of the workspace has this id; list the endpoints with ?external_id= to find it";
    Problem::with_field(Code::Conflict, "external_id", sentence)
}

impl Service {
    /// The id of the endpoint that has an external id.
    pub(super) async fn resolve_external_id(
        &self,
        workspace: &WorkspaceId,
        external_id: &str,
    ) -> Result<Option<EndpointId>, Problem> {
        Ok(self.store.resolve_external_ids(workspace, &[external_id]).await?.pop().flatten())
    }
}
