//! Looks for processes that cannot serve the newest format.
//!
//! | release | how it shows |
//! |---|---|
//! | format 1 | Deliverers are in `members`. Connections have no name, and run scripts. |
//! | format 3 | Deliverers are in `members`. Connections are named `recadero-<roles>@<host>`. |
//! | later ones | All are registered in `meta`, and the names of connections end with their newest format. |

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use recadero_core::store::Result;
use redis::Pipeline;
use tokio::time::Instant;

use super::{Migration, format_1};
use crate::connection::reply::{array_of, bytes, number};
use crate::connection::{FORMAT_IN_NAME, is_command_unavailable, store_error};
use crate::membership::MEMBER_TIMEOUT_MS;
use crate::membership::format::PROCESS_TIMEOUT_MS;
use crate::schema::constants::PROCESS_PREFIX;
use crate::schema::texts::ProcessText;
use recadero_core::store::format::FORMAT_NEWEST;

/// The pause between two looks at a process that may have just stopped.
const LOOK_EVERY: Duration = Duration::from_millis(200);
/// The maximum number of processes in a message.
const NAMED_MAX: usize = 5;

/// What can be seen of old processes.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct OldProcesses {
    /// Those that certainly run.
    pub seen: BTreeSet<String>,
    /// Why there may be others.
    pub unseen: Vec<String>,
}

impl OldProcesses {
    pub(super) fn obstacle(&self, are_ruled_out: bool) -> Option<String> {
        if !self.seen.is_empty() {
            let named: Vec<_> = self.seen.iter().take(NAMED_MAX).map(String::as_str).collect();
            let more = if self.seen.len() > NAMED_MAX { ", and more" } else { "" };
            return Some(format!(
                "an old process is running: {}{more}; stop or upgrade it, and run `recadero migrate` again",
                named.join(", ")
            ));
        }
        self.unseen.first().filter(|_| !are_ruled_out).map(|why| {
            format!("cannot see whether an old process is running: {why}; make sure that none is, and add --no-old-processes")
        })
    }

    /// Adds what a primary's reply to `CLIENT LIST` shows.
    fn add_clients(&mut self, server: &str, list: &str, format: u64) {
        fn field<'a>(line: &'a str, name: &str) -> &'a str {
            line.split(' ').find_map(|field| field.strip_prefix(name)?.strip_prefix('=')).unwrap_or_default()
        }
        let is_own =
            |line: &&str| field(line, "cmd").starts_with("client") && field(line, "name").contains(FORMAT_IN_NAME);
        let Some(database) = list.lines().find(is_own).map(|own| field(own, "db")) else {
            self.unseen.push(format!("connections to {server} have no names (CLIENT SETNAME)"));
            return;
        };
        for line in list.lines().filter(|line| field(line, "db") == database) {
            let name = field(line, "name");
            let newest = name.rsplit_once(FORMAT_IN_NAME).and_then(|(_, format)| format.parse::<u64>().ok());
            if name.starts_with("recadero-") && name.contains('@') && newest.is_none_or(|newest| newest < FORMAT_NEWEST)
            {
                self.seen.insert(name.to_owned());
            } else if format == format_1::FORMAT && name.is_empty() && field(line, "cmd").starts_with("eval") {
                let client = field(line, "addr");
                self.unseen.push(format!(
                    "the client {client} of {server} has no name and runs scripts, as the old release does"
                ));
            }
        }
    }
}

impl Migration {
    /// `format` is that of the store.
    pub(super) async fn look_for_old_processes(&self, format: u64) -> Result<OldProcesses> {
        let mut found = OldProcesses::default();
        for primary in self.connection.primaries() {
            let mut command = Pipeline::new();
            command.cmd("CLIENT").arg("LIST");
            match self.send_to(&primary, command).await?.pop() {
                Some(Ok(list)) => found.add_clients(&primary.address, &String::from_utf8_lossy(&bytes(list)?), format),
                Some(Err(error)) if !is_command_unavailable(&error) && error.code() != Some("ERR") => {
                    return Err(store_error(error));
                }
                _ => found.unseen.push(format!("{} refuses CLIENT LIST, so only deliverers show", primary.address)),
            }
        }
        // One that has just stopped is still listed. It is alive if its heartbeat is renewed, or does not age.
        let mut listed = self.old_heartbeats().await?;
        let deadline = Instant::now() + Duration::from_millis(MEMBER_TIMEOUT_MS.max(PROCESS_TIMEOUT_MS)) + LOOK_EVERY;
        while !listed.is_empty() && found.seen.is_empty() {
            tokio::time::sleep(LOOK_EVERY).await;
            let (is_late, live) = (Instant::now() >= deadline, self.old_heartbeats().await?);
            listed.retain(|id, _| live.contains_key(id));
            let alive = listed.iter().filter(|(id, heartbeat)| is_late || live[*id] != **heartbeat);
            found.seen.extend(alive.map(|(_, (name, _))| name.clone()));
        }
        Ok(found)
    }

    /// The old processes with a recent heartbeat, by their ids: their names, and its time.
    async fn old_heartbeats(&self) -> Result<BTreeMap<String, (String, u64)>> {
        // A deliverer registers before its heartbeat, so the members are read first.
        let mut deliverers = self.live_members().await?;
        let now_ms = self.time_at(&self.keys.meta()).await?;
        let mut old = BTreeMap::new();
        for (field, stored) in self.fields(&self.keys.meta()).await?.0 {
            let stored = String::from_utf8_lossy(&stored);
            let Some(process) = ProcessText::parse(&stored).filter(|_| field.starts_with(PROCESS_PREFIX)) else {
                continue;
            };
            deliverers.remove(process.member);
            if process.newest_format < FORMAT_NEWEST && now_ms < process.seen_ms + PROCESS_TIMEOUT_MS {
                old.insert(field, (format!("{} (version {})", process.name, process.version), process.seen_ms));
            }
        }
        for (name, seen_ms) in deliverers {
            let heartbeat = (format!("the deliverer {name}"), seen_ms);
            old.insert(name, heartbeat);
        }
        Ok(old)
    }

    /// The deliverers with a recent heartbeat, and its time.
    async fn live_members(&self) -> Result<BTreeMap<String, u64>> {
        let now_ms = self.time_at(&self.keys.members()).await?;
        let members = self.all_ranked(&self.keys.members()).await?.into_iter();
        let members = members.map(|(name, seen_ms)| (name, seen_ms.parse().unwrap_or(u64::MAX)));
        Ok(members.filter(|(_, seen_ms)| now_ms < seen_ms.saturating_add(MEMBER_TIMEOUT_MS)).collect())
    }

    /// The time of the primary that stores a key, in Unix milliseconds.
    async fn time_at(&self, key: &str) -> Result<u64> {
        let time = self.connection.clone().send_to(key, redis::cmd("TIME")).await.map_err(store_error)?;
        let [seconds, microseconds] = array_of(time)?;
        Ok(number(seconds)? * 1_000 + number(microseconds)? / 1_000)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OWN: &str = "addr=a name=recadero-migrate@h/format-9 db=0 cmd=client|list";

    fn look(lines: &[&str], format: u64) -> (Vec<String>, usize) {
        let mut found = OldProcesses::default();
        found.add_clients("redis", &lines.join("\n"), format);
        (found.seen.into_iter().collect(), found.unseen.len())
    }

    #[test]
    fn a_connection_of_recadero_is_old_unless_it_names_the_newest_format_or_has_another_database() {
        let lines = [
            OWN,
            "addr=b name=recadero-api@old db=0 cmd=hget",
            "addr=c name=recadero-api@new/format-9 db=0 cmd=hget",
            "addr=d name=recadero-api@other db=1 cmd=hget",
            "addr=e name=shop db=0 cmd=evalsha",
            "addr=f name=recadero-api@previous/format-8 db=0 cmd=hget",
        ];
        let old = ["recadero-api@old", "recadero-api@previous/format-8"];
        assert_eq!(look(&lines, 3), (old.map(str::to_owned).to_vec(), 0));
    }

    #[test]
    fn connections_without_names_leave_a_doubt() {
        let unnamed = "addr=b name= db=0 cmd=evalsha";
        assert_eq!((look(&[OWN, unnamed], 1).1, look(&[OWN, unnamed], 3).1), (1, 0));
        assert_eq!(look(&["addr=a name= db=0 cmd=client|list"], 3).1, 1);
    }
}
