//! Chooses the event types whose samples are published.
//!
//! Without `--type`, each described type is published once, or the built-in ones if none is described. With `--api-url`
//! and no file of types, these are the types that the service lists.
//!
//! The sample of a source's type does not pass through that source, so it arrives with `event_type` and `event_id`. If
//! it already has another `event_type`, it is refused with `--type`, and otherwise skipped with a warning.

use anyhow::{bail, ensure};
use recadero_core::events::event_types::{Description, KNOWN_EVENT_TYPES};
use recadero_core::ids::EventType;
use recadero_core::json::{self, Field};
use recadero_core::parsing::input::typed::choice;

use super::Options;
use crate::cli::client::Client;
use crate::command::UsageError;
use crate::input::flags::ApiToken;

/// The maximum number of types that an error names.
const NAMED_TYPES_MAX: usize = 20;

/// The type of `--type`, or else all that have a sample. The list is not empty.
pub async fn select(options: &Options) -> anyhow::Result<Vec<Description>> {
    let described = described(options).await?;
    if options.check {
        return Ok(described);
    }
    let mut selected = Vec::new();
    for description in described {
        match with_its_type(description) {
            Ok(description) => selected.push(description),
            Err(error) if options.event_type.is_none() => eprintln!("warning: {error}"),
            Err(error) => return Err(error),
        }
    }
    ensure!(!selected.is_empty(), "there is no sample that can be published");
    Ok(selected)
}

/// A published body names its type, which the sample of a source need not do.
fn with_its_type(mut description: Description) -> anyhow::Result<Description> {
    let name = description.event_type.as_str();
    let document = json::compact(description.sample.as_bytes())?;
    description.sample = match (document.event_type(), document.as_str().strip_prefix('{')) {
        (Field::Text(own), _) if own == name => return Ok(description),
        (Field::Absent, Some("}")) => format!(r#"{{"event_type":"{name}"}}"#),
        (Field::Absent, Some(fields)) => format!(r#"{{"event_type":"{name}",{fields}"#),
        _ => bail!(
            "the sample of {name} is not published, because it has another event_type of its own; publish it to the \
             exchange of its source, or send an endpoint a test event"
        ),
    };
    Ok(description)
}

async fn described(options: &Options) -> anyhow::Result<Vec<Description>> {
    let types = options.rules.check()?.types;
    let of_service = of_service(options).await;
    let Some(name) = &options.event_type else {
        return match of_service {
            Some(of_service) if !options.rules.has_types_file() => {
                let problem = "is missing, and the service lists no event types; name one, as in --type order.paid, or \
                               publish your own events with --file";
                ensure!(!of_service.is_empty(), UsageError { option: "type", problem: problem.to_owned() });
                Ok(of_service)
            }
            _ if types.descriptions().is_empty() => Ok(standard()),
            _ => Ok(types.descriptions().to_vec()),
        };
    };
    let of_service = of_service.unwrap_or_default();
    let of_file = if options.rules.has_types_file() { types.descriptions() } else { &[] };
    let described = find(name, of_file).or_else(|| find(name, &of_service)).or_else(|| find(name, &standard()));
    let bare = || types.typed(name).cloned().or_else(|| types.accept(name)).map(Description::bare);
    if let Some(description) = described.or_else(bare) {
        return Ok(vec![description]);
    }
    // A service may accept types that it does not list, and otherwise says so itself.
    if options.api.is_some()
        && let Some(event_type) = EventType::parse(name)
    {
        if !of_service.is_empty() {
            let known = expected(of_service.iter().map(|description| &description.event_type));
            eprintln!("warning: the service does not list {name}{known}; trying it without a sample");
        }
        return Ok(vec![Description::bare(event_type)]);
    }
    let known = expected(types.iter());
    let advice = "name your own types with --event-types-file, or publish your own events with --file";
    bail!(UsageError { option: "type", problem: format!("{name:?} is not a known event type{known}; {advice}") })
}

/// An installation that does not offer the standard types can still accept them.
fn standard() -> Vec<Description> {
    KNOWN_EVENT_TYPES.iter().map(Description::from).collect()
}

/// The part of a message that names the known types.
fn expected<'a>(types: impl Iterator<Item = &'a EventType>) -> String {
    let mut names: Vec<_> = types.map(EventType::as_str).collect();
    if names.len() > NAMED_TYPES_MAX {
        names.truncate(NAMED_TYPES_MAX);
        names.push("…");
    }
    if names.is_empty() { String::new() } else { format!("; expected one of {}", names.join(", ")) }
}

fn find(name: &str, descriptions: &[Description]) -> Option<Description> {
    let exact = descriptions.iter().find(|description| description.event_type.as_str() == name);
    exact.or_else(|| choice(name, descriptions, |description| description.event_type.as_str())).cloned()
}

/// The types of the service that gets the events, if they are published over HTTP.
/// `None` also if they cannot be listed, as with a token that may only publish. Publishing reports any other cause.
async fn of_service(options: &Options) -> Option<Vec<Description>> {
    let token = ApiToken::parse(options.token.as_ref()?).ok()?;
    let page = Client::new(options.api.clone()?, token).ok()?.page("/v1/event-types").await.ok()?;
    let mut descriptions = Vec::new();
    for record in page.records {
        let Some(mut description) = EventType::parse(&record.text("event_type")).map(Description::bare) else {
            continue;
        };
        if let Some(sample) = record.raw("sample") {
            sample.clone_into(&mut description.sample);
        }
        descriptions.push(description);
    }
    Some(descriptions)
}
