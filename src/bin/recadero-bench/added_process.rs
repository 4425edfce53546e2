//! Measures how soon a process that starts during the run gets its share of the lanes.
//!
//! It reads the number of deliveries from the metrics of both processes several times a second. Rejected: identifying
//! the connections at the receivers, which cannot tell the processes apart.

use std::net::SocketAddr;
use std::time::Duration;

use serde::Serialize;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use recadero_core::process::clock::Clock;

/// The interval between two samples. Each lane makes several deliveries in this time.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(200);

/// The timeout of a request for metrics.
const METRICS_TIMEOUT: Duration = Duration::from_secs(1);

/// The part of its final share that a process must reach to have joined.
const JOINED_SHARE: f64 = 0.9;

/// The metric with the deliveries of a process.
const DELIVERED: &str = "recadero_delivery_attempts_total{outcome=\"delivered\",reason=\"\"} ";

/// How the added process got its share.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Joined {
    /// Its share of all deliveries in the second half of the time.
    pub share: f64,
    /// The time from its start until it had nine tenths of that share.
    pub seconds: f64,
}

/// Samples the metrics of two processes, the second of which has just started.
pub struct Sampler {
    stop: CancellationToken,
    samples: JoinHandle<Vec<Sample>>,
}

/// The deliveries of both processes at a point in time.
#[derive(Clone, Copy, Debug)]
struct Sample {
    since_start: Duration,
    delivered: [u64; 2],
}

impl Sampler {
    /// Starts to take samples.
    pub fn start(addresses: [SocketAddr; 2], clock: Clock) -> anyhow::Result<Self> {
        let stop = CancellationToken::new();
        let client = recadero_http::client(METRICS_TIMEOUT, recadero_http::Trust::Only(None))?.no_proxy().build()?;
        let samples = tokio::spawn(take_samples(addresses, clock, client, stop.clone()));
        Ok(Self { stop, samples })
    }

    /// Stops and evaluates the samples. `None` if there were too few deliveries.
    pub async fn finish(self) -> anyhow::Result<Option<Joined>> {
        self.stop.cancel();
        Ok(joined(&self.samples.await?))
    }
}

async fn take_samples(
    addresses: [SocketAddr; 2],
    clock: Clock,
    client: reqwest::Client,
    stop: CancellationToken,
) -> Vec<Sample> {
    let (start, mut samples) = (clock.monotonic(), Vec::new());
    loop {
        let [first, second] = addresses.map(|address| delivered(&client, address));
        let (first, second) = tokio::join!(first, second);
        if let Some(first) = first {
            // The second process has no metrics until it is up.
            let delivered = [first, second.unwrap_or(0)];
            samples.push(Sample { since_start: clock.monotonic().saturating_sub(start), delivered });
        }
        if stop.run_until_cancelled(tokio::time::sleep(SAMPLE_INTERVAL)).await.is_none() {
            return samples;
        }
    }
}

async fn delivered(client: &reqwest::Client, address: SocketAddr) -> Option<u64> {
    let metrics = client.get(format!("http://{address}/metrics")).send().await.ok()?.text().await.ok()?;
    metrics.lines().find_map(|line| line.strip_prefix(DELIVERED)?.trim().parse().ok())
}

fn joined(samples: &[Sample]) -> Option<Joined> {
    let share = |from: &Sample, to: &Sample| {
        let [first, second] = [0, 1].map(|index| to.delivered[index].saturating_sub(from.delivered[index]));
        (first + second > 0).then(|| second as f64 / (first + second) as f64)
    };
    let final_share = share(samples.get(samples.len() / 2)?, samples.last()?)?;
    let has_joined =
        |pair: &&[Sample]| share(&pair[0], &pair[1]).is_some_and(|share| share >= JOINED_SHARE * final_share);
    let since_start = samples.windows(2).find(has_joined)?[1].since_start;
    (final_share > 0.0).then_some(Joined { share: final_share, seconds: since_start.as_secs_f64() })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Creates one sample per second from the deliveries of both processes in that second.
    fn samples(by_second: &[[u64; 2]]) -> Vec<Sample> {
        let (mut delivered, mut samples) = ([0, 0], Vec::new());
        for (seconds, [first, second]) in by_second.iter().enumerate() {
            delivered = [delivered[0] + first, delivered[1] + second];
            samples.push(Sample { since_start: Duration::from_secs(seconds as u64), delivered });
        }
        samples
    }

    #[test]
    fn a_process_has_joined_when_it_reaches_nine_tenths_of_its_final_share() {
        let joined = joined(&samples(&[[10, 0], [10, 0], [9, 1], [6, 4], [4, 4], [5, 5], [5, 5], [5, 5]]));
        assert_eq!(joined, Some(Joined { share: 0.5, seconds: 4.0 }));
    }

    #[test]
    fn a_process_without_deliveries_has_no_share() {
        assert_eq!(joined(&samples(&[[10, 0], [10, 0], [10, 0]])), None);
        assert_eq!(joined(&[]), None);
    }
}
