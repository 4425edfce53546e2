//! Reads the filter of an endpoint's log from a request.

use recadero_core::attempts::attempt::FailureReason;
use recadero_core::events::event_types::EventTypes;
use recadero_core::ids::ContactHash;
use recadero_core::settings::subscription::SkipReason;
use recadero_core::store::records::Config;
use recadero_history::{Filter, StatusFilter};

use crate::request::page::Params;
use crate::request::time;
use crate::{Code, Problem};

/// The outcomes that attempts can be filtered by.
pub const OUTCOMES: [&str; 3] = ["delivered", "failed", "skipped"];

/// The parameters that `read_filter` reads.
pub const FILTER_PARAMS: [&str; 9] =
    ["outcome", "status", "reason", "event_type", "event_id", "contact_id", "since", "until", "batch"];

/// Reads the filter from the parameters of a request. `config` is that of the endpoint.
pub fn read_filter<'a>(params: &'a Params, types: &'a EventTypes, config: &Config) -> Result<Filter<'a>, Problem> {
    let invalid = |name, sentence| Problem::with_field(Code::InvalidQuery, name, sentence);
    let outcome = params.one_of("outcome", OUTCOMES, |outcome| outcome);
    let outcome = outcome.map_err(|_| invalid("outcome", "must be delivered, failed or skipped"))?;
    let status = params.get("status").map(|status| {
        StatusFilter::parse(status)
            .ok_or_else(|| invalid("status", "must be a status such as 404, or a class such as 4xx"))
    });
    let reasons = FailureReason::ALL.iter().map(|it| it.as_str()).chain(SkipReason::ALL.iter().map(|it| it.as_str()));
    let (since_ms, until_ms) = time_span(params)?;
    Ok(Filter {
        outcome,
        status: status.transpose()?,
        reason: params.one_of("reason", reasons, |reason| reason)?,
        event_type: params.event_type(types),
        event_id: params.get("event_id"),
        batch: params.get("batch"),
        contact: params.get("contact_id").map(|contact| ContactHash::of(contact).keyed(config.contact_key)),
        since_ms,
        until_ms,
    })
}

/// Reads `since` and `until`, in Unix milliseconds.
pub fn time_span(params: &Params) -> Result<(Option<u64>, Option<u64>), Problem> {
    let time = |name| {
        let parse =
            |text| time::parse(text).map_err(|sentence| Problem::with_field(Code::InvalidQuery, name, sentence));
        params.get(name).map(parse).transpose()
    };
    Ok((time("since")?, time("until")?))
}
