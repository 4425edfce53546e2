//! Refuses requests that would store what the previous release cannot read, while it may still run.

use recadero_core::decide::policy::OnExhausted;
use recadero_core::decide::receiver_auth::ReceiverAuth;
use recadero_core::decide::subscription::wildcard_prefix;
use recadero_core::store::format::{FORMAT_BATCHES, FORMAT_HOLDING, FORMAT_IMPORTS, FORMAT_WILDCARDS};
use recadero_core::store::records::Config;
use recadero_core::webhook::header_names::X_WEBHOOK_SEQUENCE;
use recadero_core::webhook::sign::Secret;

use crate::{Api, Code, Problem};

/// The longest secret that the release of format 3 reads.
const FORMAT_3_SECRET_BYTES_MAX: usize = 256;

impl Api {
    /// Refuses a field of a request unless the store has this format or a later one. `what` needs the format.
    pub fn require_format(&self, format: u64, field: &str, what: &str) -> Result<(), Problem> {
        let stored = self.store.format();
        if stored >= format {
            return Ok(());
        }
        let advice = "the operator has to finish the upgrade with `recadero migrate`";
        let sentence = format!("{what} needs storage format {format}, and the store has format {stored}; {advice}");
        Err(Problem::with_field(Code::Conflict, field, sentence))
    }

    /// The rule that is in force for endpoints without their own.
    pub fn default_on_exhausted(&self) -> OnExhausted {
        if self.store.format() >= FORMAT_HOLDING { self.policy.on_exhausted } else { OnExhausted::Drop }
    }

    /// Refuses a configuration that needs a later format.
    pub(crate) fn require_format_of(&self, config: &Config) -> Result<(), Problem> {
        // The release of format 3 fails every delivery to an endpoint that has it.
        if config.headers.iter().any(|(name, _)| X_WEBHOOK_SEQUENCE == name.as_str()) {
            self.require_format(4, "headers", "an own X-Webhook-Sequence")?;
        }
        // It would neither route nor send the events.
        if let Some(wildcard) = config.events.iter().find(|it| wildcard_prefix(it.as_str()).is_some()) {
            self.require_format(FORMAT_WILDCARDS, "events", wildcard.as_str())?;
        }
        // It would drop the events.
        if config.on_exhausted == Some(OnExhausted::Hold) {
            self.require_format(FORMAT_HOLDING, "on_exhausted", OnExhausted::Hold.as_str())?;
        }
        if config.batch.is_some() {
            self.require_format(FORMAT_BATCHES, "batch", "sending batches")?;
        }
        if config.external_id.is_some() {
            self.require_format(FORMAT_IMPORTS, "external_id", "an external id")?;
        }
        if config.success.is_some() {
            self.require_format(FORMAT_IMPORTS, "success", "a rule of the endpoint")?;
        }
        // It would not sign with them.
        if config.secrets.iter().any(|it| it.text.len() > FORMAT_3_SECRET_BYTES_MAX || !Secret::is_standard(&it.text)) {
            self.require_format(FORMAT_IMPORTS, "secret", "a secret that is not `whsec_` with base64")?;
        }
        // It would send token requests without these.
        if let Some(ReceiverAuth::OAuth2(client)) = &config.auth {
            if !client.params.is_empty() {
                self.require_format(4, "auth.params", "a further field of the token request")?;
            }
            if !client.client_auth.is_default() {
                self.require_format(4, "auth.client_auth", client.client_auth.as_str())?;
            }
        }
        // It cannot read an endpoint that has one of these operators.
        for (event_type, pattern) in config.conditions.iter() {
            if let Some(operator) = pattern.operator_of_format_4() {
                self.require_format(4, &format!("conditions.{event_type}"), operator)?;
            }
        }
        Ok(())
    }
}
