//! Chooses the event types whose samples are published.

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
    // An installation that does not offer the standard types can still accept them.
    let standard: Vec<_> = KNOWN_EVENT_TYPES.iter().map(Description::from).collect();
    let Some(name) = &options.event_type else {
        if !options.rules.has_types_file() {
            // A token that may only publish cannot list types.
            let of_service = of_service(options).await.unwrap_or_default();
            let is_standard = |it: &Description| find(it.event_type.as_str(), &standard).is_some();
            if !of_service.is_empty() && !of_service.iter().any(is_standard) {
                return Ok(of_service);
            }
        }
        return Ok(if types.descriptions().is_empty() { standard } else { types.descriptions().to_vec() });
    };
    if let Some(description) = find(name, types.descriptions()).or_else(|| find(name, &standard)) {
        return Ok(vec![description]);
    }
    let of_service = of_service(options).await?;
    let bare = || types.typed(name).cloned().or_else(|| types.accept(name)).map(Description::bare);
    if let Some(description) = find(name, &of_service).or_else(bare) {
        return Ok(vec![description]);
    }
    // A service that lists no types may accept any, and otherwise says so itself.
    if options.api.is_some()
        && of_service.is_empty()
        && let Some(event_type) = EventType::parse(name)
    {
        return Ok(vec![Description::bare(event_type)]);
    }
    let mut names: Vec<_> = match of_service.is_empty() {
        true => types.iter().map(EventType::as_str).collect(),
        false => of_service.iter().map(|description| description.event_type.as_str()).collect(),
    };
    if names.len() > NAMED_TYPES_MAX {
        names.truncate(NAMED_TYPES_MAX);
        names.push("…");
    }
    let known = if names.is_empty() { String::new() } else { format!("; expected one of {}", names.join(", ")) };
    let advice = "name your own types with --event-types-file, or publish your own events with --file";
    bail!(UsageError { option: "type", problem: format!("{name:?} is not a known event type{known}; {advice}") })
}

fn find(name: &str, descriptions: &[Description]) -> Option<Description> {
    let exact = descriptions.iter().find(|description| description.event_type.as_str() == name);
    exact.or_else(|| choice(name, descriptions, |description| description.event_type.as_str())).cloned()
}

/// The types of the service that gets the events, if they are published over HTTP.
async fn of_service(options: &Options) -> anyhow::Result<Vec<Description>> {
    let (Some(url), Some(token)) = (&options.api, &options.token) else { return Ok(Vec::new()) };
    let page = Client::new(url.clone(), ApiToken::parse(token)?)?.page("/v1/event-types").await?;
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
    Ok(descriptions)
}
