//! The results of a run, as a table or as JSON.

use std::fmt;
use std::time::Duration;

use hdrhistogram::Histogram;
use serde::Serialize;

use super::Load;
use super::added_process::Joined;
use super::subject::Subject;
use super::tally::{Counts, Traffic};
use super::usage::{Memory, Scripts};

/// Counters at a point in time. A report shows the difference between two snapshots.
#[derive(Clone, Copy, Default, Debug)]
pub struct Snapshot {
    pub deliveries: u64,
    pub traffic: Traffic,
    /// CPU time of the measured program.
    pub service_cpu: Option<Duration>,
    pub redis_cpu: Option<Duration>,
    pub rabbitmq_cpu: Option<Duration>,
    /// CPU time of this process.
    pub bench_cpu: Option<Duration>,
    pub scripts: Scripts,
    /// Resident memory of the measured program in bytes: the current and the maximum value.
    pub resident: Option<u64>,
    pub resident_max: Option<u64>,
    /// Pages that users of the console or followers have loaded.
    pub pages: Option<u64>,
}

/// The results of a run. A figure that was not measured is `null`.
#[derive(Debug, Serialize)]
pub struct Report {
    load: Load,
    deliveries: u64,
    seconds: f64,
    deliveries_per_second: f64,
    /// The rate in the first and the last tenth of the deliveries from a filled queue.
    first_tenth_per_second: Option<f64>,
    last_tenth_per_second: Option<f64>,
    requests: u64,
    events_per_request: f64,
    /// Connections that were opened during the measurement, and in the round before it.
    connections_opened: u64,
    connections_opened_in_warm_up: u64,
    latency_ms: Option<Latency>,
    /// With `--hanging`: the latency in the first second, which `latency_ms` then excludes.
    latency_first_second_ms: Option<Latency>,
    cpu_us_per_delivery: Cpu,
    /// CPU time of the measured program per second.
    service_cores: Option<f64>,
    redis: Redis,
    service_resident_bytes: Option<u64>,
    service_resident_max_bytes: Option<u64>,
    /// With `--readers` or `--followers`: the rate of page loads.
    pages_per_second: Option<f64>,
    /// With `--joins-after`.
    joined: Option<Joined>,
    order: Order,
}

#[derive(Debug, Serialize)]
struct Latency {
    p50: f64,
    p90: f64,
    p99: f64,
    max: f64,
}

#[derive(Debug, Serialize)]
struct Cpu {
    service: Option<f64>,
    redis: Option<f64>,
    rabbitmq: Option<f64>,
    /// This process: receivers and publisher.
    bench: Option<f64>,
}

#[derive(Debug, Serialize)]
struct Redis {
    script_calls_per_delivery: f64,
    us_per_script_call: f64,
    #[serde(flatten)]
    memory: Memory,
}

#[derive(Debug, Serialize)]
struct Order {
    right: bool,
    expected: u64,
    lost: u64,
    out_of_order: u64,
    repeated: u64,
    unknown: u64,
}

impl Report {
    /// Creates a report for the time between two snapshots.
    pub fn new(load: Load, subject: Subject, counts: &Counts, from: &Snapshot, to: &Snapshot, memory: Memory) -> Self {
        let deliveries = to.deliveries - from.deliveries;
        let divisor = deliveries.max(1) as f64;
        // The time ends with the last response. Otherwise, the last batch would take none.
        let seconds = (counts.span + load.receiver_delay).as_secs_f64();
        let requests = to.traffic.requests - from.traffic.requests;
        let cost = |from: Option<Duration>, to: Option<Duration>| {
            Some((to?.saturating_sub(from?)).as_secs_f64() * 1e6 / divisor)
        };
        let calls = to.scripts.calls - from.scripts.calls;
        let script_time = to.scripts.time.saturating_sub(from.scripts.time);
        Self {
            load,
            deliveries,
            seconds,
            deliveries_per_second: deliveries as f64 / seconds.max(1e-6),
            first_tenth_per_second: counts.first_tenth_per_second,
            last_tenth_per_second: counts.last_tenth_per_second,
            requests,
            events_per_request: deliveries as f64 / requests.max(1) as f64,
            connections_opened: to.traffic.connections - from.traffic.connections,
            connections_opened_in_warm_up: from.traffic.connections,
            latency_ms: Latency::of(&counts.latencies),
            latency_first_second_ms: Latency::of(&counts.first_second_latencies),
            cpu_us_per_delivery: Cpu {
                service: cost(from.service_cpu, to.service_cpu),
                redis: cost(from.redis_cpu, to.redis_cpu),
                rabbitmq: cost(from.rabbitmq_cpu, to.rabbitmq_cpu),
                bench: cost(from.bench_cpu, to.bench_cpu),
            },
            service_cores: cost(from.service_cpu, to.service_cpu).map(|us| us * divisor / 1e6 / seconds.max(1e-6)),
            redis: Redis {
                script_calls_per_delivery: calls as f64 / divisor,
                us_per_script_call: script_time.as_secs_f64() * 1e6 / calls.max(1) as f64,
                memory,
            },
            service_resident_bytes: to.resident,
            service_resident_max_bytes: to.resident_max,
            pages_per_second: to.pages.map(|pages| (pages - from.pages.unwrap_or(0)) as f64 / seconds.max(1e-6)),
            joined: None,
            order: Order {
                // The forwarder does not guarantee order.
                right: counts.is_complete() && (counts.out_of_order == 0 || subject == Subject::Forwarder),
                expected: counts.expected,
                lost: counts.lost(),
                out_of_order: counts.out_of_order,
                repeated: counts.repeated,
                unknown: counts.unknown,
            },
        }
    }

    /// Adds the result for a process that joined during the run.
    pub fn with_joined(self, joined: Option<Joined>) -> Self {
        Self { joined, ..self }
    }

    /// Deliveries per second.
    pub fn rate(&self) -> f64 {
        self.deliveries_per_second
    }

    pub fn events_per_request(&self) -> f64 {
        self.events_per_request
    }

    pub fn connections_opened(&self) -> u64 {
        self.connections_opened
    }

    /// The median latency in milliseconds.
    pub fn latency_p50(&self) -> Option<f64> {
        self.latency_ms.as_ref().map(|latency| latency.p50)
    }

    /// The 99th percentile of the latency in milliseconds.
    pub fn latency_p99(&self) -> Option<f64> {
        self.latency_ms.as_ref().map(|latency| latency.p99)
    }

    /// CPU time of the measured program per delivery, in microseconds.
    pub fn service_cpu(&self) -> Option<f64> {
        self.cpu_us_per_delivery.service
    }

    /// CPU time of Redis per delivery, in microseconds.
    pub fn redis_cpu(&self) -> Option<f64> {
        self.cpu_us_per_delivery.redis
    }

    /// CPU time of RabbitMQ per delivery, in microseconds.
    pub fn rabbitmq_cpu(&self) -> Option<f64> {
        self.cpu_us_per_delivery.rabbitmq
    }

    pub fn load(&self) -> &Load {
        &self.load
    }

    /// The rate and the CPU time in one line.
    pub fn summary(&self) -> String {
        let cpu = self.service_cpu().map(|us| format!(", {us:.1} µs CPU each")).unwrap_or_default();
        format!("{:.0} deliveries per second{cpu}", self.rate())
    }

    /// Describes lost and misordered deliveries. `None` if there are none.
    pub fn violation(&self) -> Option<String> {
        let Order { right, lost, out_of_order, unknown, .. } = &self.order;
        (!right).then(|| format!("{lost} deliveries lost, {out_of_order} out of order, {unknown} unexpected"))
    }
}

impl Latency {
    /// `None` without deliveries.
    fn of(micros: &Histogram<u64>) -> Option<Self> {
        let ms = |us: u64| us as f64 / 1e3;
        let at = |quantile| ms(micros.value_at_quantile(quantile));
        (!micros.is_empty()).then(|| Self { p50: at(0.50), p90: at(0.90), p99: at(0.99), max: ms(micros.max()) })
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { load, order, redis, cpu_us_per_delivery: cpu, .. } = self;
        let figure = |figure: Option<f64>| figure.map_or("not measured".to_owned(), |figure| format!("{figure:.1} µs"));
        writeln!(f, "{load}")?;
        writeln!(f, "deliveries per second   {:.0}", self.deliveries_per_second)?;
        writeln!(f, "  total                 {} in {:.2} s", self.deliveries, self.seconds)?;
        if let (Some(first), Some(last)) = (self.first_tenth_per_second, self.last_tenth_per_second) {
            writeln!(f, "  first, last tenth     {first:.0}, {last:.0} per second")?;
        }
        writeln!(f, "events per request      {:.1} in {} requests", self.events_per_request, self.requests)?;
        writeln!(f, "connections opened      {}", self.connections_opened)?;
        if load.rate > 0 {
            writeln!(f, "  in the warm-up        {} more", self.connections_opened_in_warm_up)?;
        }
        let latencies = [("latency", &self.latency_ms), ("  first second", &self.latency_first_second_ms)];
        for (name, Latency { p50, p90, p99, max }) in
            latencies.iter().filter_map(|(name, latency)| Some((name, latency.as_ref()?)))
        {
            writeln!(f, "{name:<24}p50 {p50:.1}  p90 {p90:.1}  p99 {p99:.1}  max {max:.1} ms")?;
        }
        writeln!(f, "CPU per delivery")?;
        writeln!(f, "  recadero serve        {}", figure(cpu.service))?;
        writeln!(f, "  Redis                 {}", figure(cpu.redis))?;
        writeln!(f, "  RabbitMQ              {}", figure(cpu.rabbitmq))?;
        writeln!(f, "  receivers, publisher  {}", figure(cpu.bench))?;
        if let Some(cores) = self.service_cores {
            writeln!(f, "CPU of recadero serve   {:.1} % of a core", cores * 100.0)?;
        }
        writeln!(f, "Redis scripts           {:.3} calls per delivery", redis.script_calls_per_delivery)?;
        writeln!(f, "  time per call         {:.1} µs", redis.us_per_script_call)?;
        let Memory { bytes_per_endpoint, bytes_per_waiting_event, bytes_per_id_seen, bytes_per_history } = redis.memory;
        let memory = [
            ("Redis, per endpoint", bytes_per_endpoint),
            ("  per waiting event", bytes_per_waiting_event),
            ("  per remembered id", bytes_per_id_seen),
            ("  per endpoint history", bytes_per_history),
        ];
        for (name, bytes) in memory.iter().filter_map(|(name, bytes)| Some((name, (*bytes)?))) {
            writeln!(f, "{name:<24}{bytes:.0} bytes")?;
        }
        if let (Some(current), Some(max)) = (self.service_resident_bytes, self.service_resident_max_bytes) {
            let mib = |bytes: u64| bytes as f64 / f64::from(1 << 20);
            writeln!(f, "memory of serve         {:.1} MiB, maximum {:.1} MiB", mib(current), mib(max))?;
        }
        if let Some(pages) = self.pages_per_second {
            let name = if self.load.followers > 0 { "pages of event logs" } else { "console pages" };
            writeln!(f, "{name:<24}{pages:.1} per second")?;
        }
        if let Some(Joined { share, seconds }) = self.joined {
            writeln!(f, "added process           {share:.2} of all deliveries; 90 % of that after {seconds:.1} s")?;
        }
        let verdict = if order.right { "ok" } else { "FAILED" };
        write!(f, "order and loss          {verdict}: {} of {} arrived", order.expected - order.lost, order.expected)?;
        write!(f, ", {} lost, {} out of order", order.lost, order.out_of_order)?;
        write!(f, ", {} repeated, {} unexpected", order.repeated, order.unknown)
    }
}
