//! The metrics `process_*`, with the names and units of Prometheus' own clients. They are read from `/proc` when the
//! metrics are scraped, and stay 0 on systems without it.
//!
//! Rejected: the `process` feature of the crate `prometheus`. It counts processor time in whole seconds, so the rate of
//! a lightly loaded process would jump between scrapes.

use std::fs;

use prometheus::{Counter, Gauge, IntGauge, Registry};
use recadero_core::process::clock::{Clock, processor_time};
use rustix::process::{Resource, getrlimit};

use super::factory::Factory;

/// The metrics of the process itself.
pub struct ProcessMetrics {
    processor_seconds: Counter,
    open_files: IntGauge,
    max_files: IntGauge,
    virtual_bytes: IntGauge,
    resident_bytes: IntGauge,
    threads: IntGauge,
}

impl ProcessMetrics {
    /// Registers the metrics. The process counts as started now.
    pub fn new(registry: &Registry) -> Self {
        let make = Factory(registry);
        let started_at = Gauge::new("process_start_time_seconds", "Start time of the process, as a Unix time");
        let started_at = make.register(started_at);
        started_at.set(Clock::system().unix().as_secs_f64());
        let gauge = |name, help| make.register(IntGauge::new(name, help));
        let processor_seconds = Counter::new("process_cpu_seconds_total", "Processor time of the process");
        Self {
            processor_seconds: make.register(processor_seconds),
            open_files: gauge("process_open_fds", "Open file descriptors"),
            max_files: gauge("process_max_fds", "Maximum number of open file descriptors"),
            virtual_bytes: gauge("process_virtual_memory_bytes", "Virtual memory"),
            resident_bytes: gauge("process_resident_memory_bytes", "Resident memory"),
            threads: gauge("process_threads", "Threads"),
        }
    }

    /// Reads the current values.
    pub fn update(&self) {
        // Another scrape may do the same at the same time. A counter ignores a negative difference.
        self.processor_seconds.inc_by((processor_time().as_secs_f64() - self.processor_seconds.get()).max(0.0));
        if let Ok(files) = fs::read_dir("/proc/self/fd") {
            self.open_files.set(i64::try_from(files.count()).unwrap_or(i64::MAX));
        }
        let max_files = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
        self.max_files.set(i64::try_from(max_files).unwrap_or(i64::MAX));
        let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
        self.virtual_bytes.set(field(&status, "VmSize:") * 1024);
        self.resident_bytes.set(field(&status, "VmRSS:") * 1024);
        self.threads.set(field(&status, "Threads:"));
    }
}

/// The number in a line of `/proc/self/status`, or 0. Sizes are in KiB.
fn field(status: &str, name: &str) -> i64 {
    let value = status.lines().find_map(|line| line.strip_prefix(name)?.split_whitespace().next()?.parse().ok());
    value.unwrap_or(0)
}
