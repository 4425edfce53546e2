//! What `recadero adopt` prints.

use recadero_core::messaging::publisher::OUTCOMES;
use recadero_core::process::clock::rfc3339;
use recadero_core::reporting::audit::AuditAction;
use recadero_redis::{Adoption, Survey};

use crate::config::StoreSettings;

/// The kinds of change that an operator may have to repeat after a loss of data, each with its actions in the audit log.
const TO_REPEAT: [(&str, &[AuditAction]); 5] = [
    ("erasures of contacts", &[AuditAction::ContactErased]),
    ("deletions", &[AuditAction::WorkspaceDeleted, AuditAction::EndpointDeleted]),
    ("rotations of secrets", &[AuditAction::SecretRotated, AuditAction::SecretRotationFinished]),
    ("disabling and enabling", &[AuditAction::EndpointDisabled, AuditAction::EndpointEnabled]),
    ("other changes", &[AuditAction::WorkspaceChanged, AuditAction::EndpointCreated, AuditAction::EndpointChanged]),
];

pub fn found(found: &Survey, StoreSettings { prefix, partitions, .. }: &StoreSettings) {
    let Survey { workspaces, endpoints, empty_partitions, lost_partitions, .. } = found;
    println!("found {workspaces} workspaces with {endpoints} endpoints under the prefix {prefix}");
    println!("{lost_partitions} of {partitions} partitions are marked as lost");
    if *empty_partitions > 0 {
        println!("Redis was empty in {empty_partitions} of them; the events that waited there and the logs are lost");
    }
    if let Some(used_ms) = found.used_ms {
        println!("this data was last in use at {}; if it is a backup, what came later is lost", rfc3339(used_ms));
    }
}

pub fn waiting_events(found: &Survey, count: Option<u64>) {
    let events = count.map_or_else(|| "the events".to_owned(), |count| format!("the {count} events"));
    if found.workspaces == 0 {
        println!("adopting discards {events} that wait in RabbitMQ, because no endpoint is there to get them");
    } else {
        println!("of {events} that wait in RabbitMQ, adopting discards those for endpoints that this data lacks");
    }
}

pub fn refusal(found: &Survey) -> &'static str {
    if found.is_used {
        "Redis has no workspace: bring its data back, restore a backup or apply an export first, or else add --allow-empty"
    } else {
        "no process has used this Redis with this prefix: check RECADERO_REDIS_URL and RECADERO_REDIS_PREFIX, or else add \
         --allow-empty"
    }
}

pub fn dry_run(found: &Survey, is_refused: bool) {
    if is_refused {
        println!("the adoption would be refused; {}", refusal(found));
    }
    println!("sequence numbers would jump, and all workspace tokens, staff tokens and sessions would end");
    println!("nothing was changed (dry run)");
}

pub fn adopted(Adoption { workspaces, endpoints, damaged, .. }: &Adoption) {
    println!("adopted {workspaces} workspaces with {endpoints} endpoints; events flow again");
    println!("sequence numbers have jumped, and all workspace tokens, staff tokens and sessions have ended");
    for workspace in damaged {
        println!("the workspace {workspace} has damaged data; its sequence numbers may repeat");
    }
    println!(
        "\nRepeat what was done since your backup or export. The exchange {OUTCOMES} has published each\n\
         action to the queues that you have bound to these routing keys:\n"
    );
    for (name, actions) in TO_REPEAT {
        let keys: Vec<_> = actions.iter().map(|action| format!("audit.{}", action.as_str())).collect();
        println!("  {name:<22} {}", keys.join(", "));
    }
    println!(
        "\nAn entry names the workspace, the endpoint and the time, but no contact and no secret.\n\
         Publish the events of that time again, with the same ids."
    );
}
