//! The way from the processes to the receivers' hosts, which attempts and probes take alike.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use recadero_core::attempts::egress::{Cause, Fault, Network, Reach, Stage};

/// Which ways are broken.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ways {
    /// Those to the host of this endpoint, which has died.
    ToEndpoint(usize),
    /// Those from the processes of this slot.
    FromSlot(usize),
    All,
}

/// The broken ways. Clones share one state.
#[derive(Clone, Default)]
pub struct SimNetwork(Arc<Mutex<Vec<(Ways, Fault)>>>);

impl SimNetwork {
    pub fn cut(&self, ways: Ways, fault: Fault) {
        self.0.lock().unwrap().push((ways, fault));
    }

    pub fn repair(&self, ways: Ways) {
        self.0.lock().unwrap().retain(|(broken, _)| *broken != ways);
    }

    /// Goes from a process to a host, up to a stage. Without an answer, that takes until `limit`.
    pub async fn go(&self, process: &str, host: &str, stage: Stage, limit: Duration) -> Reach {
        let is_hit = |(ways, _): &(Ways, Fault)| match ways {
            Ways::ToEndpoint(endpoint) => host == format!("ep_{endpoint}.test"),
            Ways::FromSlot(slot) => process.starts_with(&format!("p{slot}.")),
            Ways::All => true,
        };
        let broken = self.0.lock().unwrap().clone();
        let faults = broken.into_iter().filter(is_hit).map(|(_, fault)| fault);
        let fault = faults.filter(|fault| fault.stage <= stage).min_by_key(|fault| fault.stage);
        if fault.is_some_and(|fault| fault.cause == Cause::NoAnswer) {
            tokio::time::sleep(limit).await;
        }
        let has_address = fault.is_none_or(|fault| fault.stage != Stage::Lookup);
        Reach { network: has_address.then_some(Network::Public), fault }
    }
}
