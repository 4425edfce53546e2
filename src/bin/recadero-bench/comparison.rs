//! Compares the service with the bare forwarder, or a mapping with the service without one.
//!
//! The two run alternately, because a machine's speed varies. The ratio of two adjacent runs varies less.

use std::fmt;

use serde::Serialize;

use super::report::Report;
use super::subject::Subject;

/// Reads a figure from a report. `None` if it was not measured.
type Figure = fn(&Report) -> Option<f64>;

/// The reports of both programs, and the ratio of their rates.
#[derive(Default, Debug, Serialize)]
pub struct Comparison {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    forwarder: Vec<Report>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    mapped: Vec<Report>,
    service: Vec<Report>,
    ratio: Spread,
}

/// The median and the range of a figure.
#[derive(Clone, Copy, Default, Debug, PartialEq, Serialize)]
pub struct Spread {
    pub median: f64,
    pub least: f64,
    pub most: f64,
}

impl Spread {
    /// Calculates the median and range. All are 0 without figures.
    pub fn of(mut figures: Vec<f64>) -> Self {
        figures.sort_by(f64::total_cmp);
        let (Some(&least), Some(&most)) = (figures.first(), figures.last()) else { return Self::default() };
        let half = figures.len() / 2;
        let median =
            if figures.len().is_multiple_of(2) { (figures[half - 1] + figures[half]) / 2.0 } else { figures[half] };
        Self { median, least, most }
    }
}

impl Comparison {
    /// Adds a report. The n-th reports of both programs belong together.
    pub fn add(&mut self, subject: Subject, report: Report) {
        match subject {
            Subject::Forwarder => self.forwarder.push(report),
            Subject::Service => self.service.push(report),
            Subject::Mapped => self.mapped.push(report),
        }
        let [(_, measured), (_, base)] = self.sides();
        self.ratio =
            Spread::of(measured.iter().zip(base).map(|(measured, base)| measured.rate() / base.rate()).collect());
    }

    /// What is measured, and what it is compared with.
    fn sides(&self) -> [(Subject, &[Report]); 2] {
        match self.mapped.is_empty() {
            true => [(Subject::Service, &self.service), (Subject::Forwarder, &self.forwarder)],
            false => [(Subject::Mapped, &self.mapped), (Subject::Service, &self.service)],
        }
    }

    /// Describes the first loss or wrong order, if any.
    pub fn violation(&self) -> Option<String> {
        self.forwarder.iter().chain(&self.mapped).chain(&self.service).find_map(Report::violation)
    }
}

impl fmt::Display for Comparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(report) = self.service.first() {
            writeln!(f, "{}", report.load())?;
        }
        let [(subject, measured), (other, base)] = self.sides();
        writeln!(f, "{:<24}{:>32}{:>32}", "median (range)", subject.to_string(), other.to_string())?;
        let figures: [(&str, Figure); 8] = [
            ("deliveries per second", |report| Some(report.rate())),
            ("events per request", |report| Some(report.events_per_request())),
            ("connections opened", |report| Some(report.connections_opened() as f64)),
            ("latency p50, ms", Report::latency_p50),
            ("latency p99, ms", Report::latency_p99),
            ("CPU per delivery, µs", Report::service_cpu),
            ("  of Redis", Report::redis_cpu),
            ("  of RabbitMQ", Report::rabbitmq_cpu),
        ];
        for (name, figure) in figures {
            let spread = |reports: &[Report]| {
                let figures: Vec<_> = reports.iter().filter_map(figure).collect();
                if figures.is_empty() { "–".to_owned() } else { Spread::of(figures).to_string() }
            };
            writeln!(f, "{name:<24}{:>32}{:>32}", spread(measured), spread(base))?;
        }
        let Spread { median, least, most } = self.ratio;
        write!(f, "ratio of the rates      {median:.2} ({least:.2} to {most:.2}) in {} runs", self.service.len())
    }
}

impl fmt::Display for Spread {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let digits = if self.median < 100.0 { 1 } else { 0 };
        let Self { median, least, most } = self;
        write!(f, "{median:.digits$} ({least:.digits$} to {most:.digits$})")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_median_of_an_even_number_of_figures_is_between_the_two_in_the_middle() {
        assert_eq!(Spread::of(vec![3.0, 1.0, 2.0]), Spread { median: 2.0, least: 1.0, most: 3.0 });
        assert_eq!(Spread::of(vec![4.0, 1.0, 2.0, 3.0]), Spread { median: 2.5, least: 1.0, most: 4.0 });
        assert_eq!(Spread::of(vec![]), Spread::default());
    }
}
