//! What a Sentinel knows about the primary, and what follows from the reports of several.

use std::collections::BTreeMap;

use recadero_core::store::{Result, StoreError};
use redis::{Pipeline, RedisResult, Value};

use crate::connection::client::Connection;
use crate::connection::reply::{array, array_of, string};
use crate::connection::server::Server;
use crate::connection::slots::Node;

/// What one Sentinel knows.
pub struct Report {
    /// The Sentinel's host in the URL.
    pub sentinel_host: String,
    pub primary: Node,
    /// Rises with each failover.
    epoch: u64,
    /// Whether this Sentinel is replacing `primary`. The others learn of that only when the replica is promoted.
    is_replacing: bool,
    /// The number of replicas that were replicating when the Sentinel last asked them.
    replicas: usize,
}

impl Report {
    /// Asks a Sentinel. A user that may only ask for the address gets a report without failovers and replicas.
    pub async fn ask(sentinel: &Server, connection: &mut Connection, service: &str) -> Result<Self> {
        let mut commands = Pipeline::new();
        for question in ["GET-MASTER-ADDR-BY-NAME", "MASTER", "REPLICAS"] {
            commands.cmd("SENTINEL").arg(question).arg(service);
        }
        let itself = connection.primaries().remove(0);
        let replies = connection.send_all_to(&itself, commands).await.map_err(|error| sentinel.error(&error))?;
        let mut replies = replies.into_iter();
        let mut next = || replies.next().unwrap_or(Ok(Value::Nil));
        let unavailable = |problem: String| StoreError::Unavailable(format!("{}: {problem}", sentinel.address()));
        let [host, port] = match next().map_err(|error| sentinel.error(&error))? {
            Value::Nil => return Err(unavailable(format!("unknown service {service:?}"))),
            address => array_of(address)?,
        };
        let (host, port) = (string(host)?, string(port)?);
        let primary = Fields::of(next());
        // Once the replica is promoted, the address is its own, and the other fields still describe its predecessor.
        let is_replacing =
            primary.has_flag("failover_in_progress") && primary.is("ip", &host) && primary.is("port", &port);
        let replicas = next().ok().and_then(|replicas| array(replicas).ok()).unwrap_or_default();
        let is_replicating = |replica: &Fields| {
            replica.is("role-reported", "slave")
                && replica.is("master-link-status", "ok")
                && !replica.has_flag("s_down")
        };
        Ok(Self {
            sentinel_host: sentinel.node().unwrap_or_default().0,
            primary: (host, port.parse().map_err(|_| unavailable(format!("invalid port of the primary: {port:?}")))?),
            epoch: primary.0.get("config-epoch").and_then(|epoch| epoch.parse().ok()).unwrap_or(0),
            is_replacing,
            replicas: replicas.into_iter().map(|replica| Fields::of(Ok(replica))).filter(is_replicating).count(),
        })
    }
}

/// The report with the newest configuration. Among equals, it names the primary that most of them name.
pub fn newest(reports: &[Report]) -> Option<&Report> {
    let votes = |report: &Report| reports.iter().filter(|other| other.primary == report.primary).count();
    reports.iter().max_by_key(|report| (report.epoch, votes(report), &report.primary))
}

/// Checks that at least `quorum` Sentinels name the newest primary, and that none of them is replacing it. Returns the
/// most replicas that one of them knows.
pub fn agreement(reports: &[Report], quorum: usize) -> std::result::Result<usize, String> {
    let primary = newest(reports).map(|report| &report.primary);
    let agreeing: Vec<&Report> = reports.iter().filter(|report| Some(&report.primary) == primary).collect();
    if agreeing.iter().any(|report| report.is_replacing) {
        return Err("a Sentinel reports a failover".to_owned());
    }
    if agreeing.len() < quorum {
        return Err(format!("{quorum} Sentinels must confirm that it is the primary, but only {} do", agreeing.len()));
    }
    Ok(agreeing.iter().map(|report| report.replicas).max().unwrap_or(0))
}

/// A reply that consists of names and values. It is empty if the Sentinel has refused the question.
struct Fields(BTreeMap<String, String>);

impl Fields {
    fn of(reply: RedisResult<Value>) -> Self {
        let words = reply.ok().and_then(|reply| array(reply).ok()).unwrap_or_default();
        let mut words = words.into_iter().map(|word| string(word).unwrap_or_default());
        Self(std::iter::from_fn(|| Some((words.next()?, words.next()?))).collect())
    }

    fn is(&self, name: &str, value: &str) -> bool {
        self.0.get(name).is_some_and(|actual| actual == value)
    }

    fn has_flag(&self, flag: &str) -> bool {
        self.0.get("flags").is_some_and(|flags| flags.split(',').any(|other| other == flag))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(port: u16, epoch: u64, is_replacing: bool) -> Report {
        Report { sentinel_host: String::new(), primary: ("h".to_owned(), port), epoch, is_replacing, replicas: 1 }
    }

    #[test]
    fn the_newest_configuration_wins_over_the_majority() {
        let reports = [report(1, 4, false), report(2, 5, false), report(1, 4, false)];
        assert_eq!(newest(&reports).unwrap().primary.1, 2);
        assert_eq!(agreement(&reports, 1), Ok(1));
        assert!(agreement(&reports, 2).is_err());
    }

    #[test]
    fn one_sentinel_that_replaces_the_primary_outweighs_the_others() {
        assert!(agreement(&[report(1, 4, false), report(1, 4, true), report(1, 4, false)], 1).is_err());
        assert!(agreement(&[report(2, 5, false), report(1, 4, true), report(2, 5, false)], 2).is_ok());
    }
}
