//! Bar charts as SVG.
//!
//! They use classes, because the content security policy allows neither inline styles nor third-party scripts. Each
//! chart describes itself in words, and the large ones have their numbers in a table as well. Hours are in UTC; the
//! console's script shows them in the reader's time zone.

use askama::Template;
use askama::filters::HtmlSafe;
use recadero_core::process::clock::rfc3339;
use recadero_core::store::records::{DURATION_BUCKETS_MS, HourStats};

use self::scale::Scale;
use super::timestamp::{Timestamp, duration_ms};
use crate::texts::{Text, Texts};

mod scale;

struct Bar {
    class: &'static str,
    x: u64,
    y: u64,
    width: u64,
    height: u64,
    title: String,
    /// The hour that the title begins with, in RFC 3339.
    hour: Option<String>,
}

/// Delivered and failed attempts per hour, for a row of a table.
#[derive(Template)]
#[template(path = "console/widgets/chart_small.html")]
pub struct SmallChart {
    width: u64,
    height: u64,
    bars: Vec<Bar>,
    /// What the chart shows, in words.
    description: String,
    /// The share of delivered attempts.
    rate: String,
    /// The duration that 95 % of the attempts did not exceed.
    pub response_time: Option<String>,
}

/// The template escapes its values.
impl HtmlSafe for SmallChart {}

/// A chart with axes, a legend and a table.
#[derive(Template)]
#[template(path = "console/widgets/chart.html")]
pub struct Chart {
    texts: &'static Texts,
    id: &'static str,
    /// What the chart shows, and in which unit.
    title: Text,
    width: u64,
    bars: Vec<Bar>,
    /// Height above the ground, and the value there.
    ticks: [(u64, u64); 3],
    labels: Vec<Label>,
    /// The columns of the table after the first one. Those with a class are in the legend.
    columns: Vec<(&'static str, Text)>,
    first_column: Text,
    rows: Vec<TableRow>,
    /// What the chart shows, in words.
    description: String,
}

/// The template escapes its values.
impl HtmlSafe for Chart {}

struct Label {
    x: u64,
    text: String,
    hour: Option<String>,
}

struct TableRow {
    hour: Option<Timestamp>,
    label: String,
    values: Vec<u64>,
}

/// The height of the bars in a large chart, in its own units.
const HEIGHT: u64 = 120;

/// The width of the space for the numbers of the vertical axis.
const AXIS_WIDTH: u64 = 56;

/// One label for so many hours.
const LABEL_HOURS: usize = 6;

pub fn small(texts: &Texts, hours: &[HourStats]) -> SmallChart {
    const BAR_WIDTH: u64 = 4;
    const HEIGHT: u64 = 24;
    let peak = peak(hours);
    let scale = Scale { max: peak, height: HEIGHT };
    let bars = hour_bars(texts, hours, scale, |index| (index * (BAR_WIDTH + 1), BAR_WIDTH));
    let (delivered, attempts) = totals(hours);
    let rate = percent(delivered, attempts);
    SmallChart {
        width: hours.len() as u64 * (BAR_WIDTH + 1),
        height: HEIGHT,
        bars,
        description: describe(texts, hours),
        rate: rate.map_or(texts.charts.no_attempts.to_owned(), |rate| (texts.charts.short_rate)(&rate)),
        response_time: percentile(texts, hours, 95),
    }
}

pub fn attempts_per_hour(texts: &'static Texts, hours: &[HourStats]) -> Chart {
    const BAR_WIDTH: u64 = 18;
    const STEP: u64 = BAR_WIDTH + 4;
    let scale = Scale::above(peak(hours), HEIGHT);
    let label = |(index, hour): (usize, &HourStats)| Label {
        x: AXIS_WIDTH + index as u64 * STEP + BAR_WIDTH / 2,
        text: time_of_day(hour.hour_ms),
        hour: Some(rfc3339(hour.hour_ms)),
    };
    // The labels are not at the edges, where they would be cut off.
    let labelled = hours.iter().enumerate().filter(|(index, _)| index % LABEL_HOURS == LABEL_HOURS / 2);
    let active = hours.iter().filter(|hour| hour.delivered + hour.failed > 0);
    Chart {
        texts,
        id: "attempts-chart",
        title: texts.charts.attempts_per_hour,
        width: AXIS_WIDTH + hours.len() as u64 * STEP,
        bars: hour_bars(texts, hours, scale, |index| (AXIS_WIDTH + index * STEP, BAR_WIDTH)),
        ticks: scale.ticks(),
        labels: labelled.map(label).collect(),
        columns: vec![("good", texts.outcome.delivered), ("bad", texts.outcome.failed)],
        first_column: texts.charts.hour_column,
        rows: active
            .map(|hour| TableRow {
                hour: Some(Timestamp(hour.hour_ms)),
                label: String::new(),
                values: vec![hour.delivered, hour.failed],
            })
            .collect(),
        description: describe(texts, hours),
    }
}

/// The number of attempts by duration.
pub fn durations(texts: &'static Texts, hours: &[HourStats]) -> Chart {
    const BAR_WIDTH: u64 = 54;
    const STEP: u64 = BAR_WIDTH + 12;
    let counts = duration_counts(hours);
    let scale = Scale::above(counts.iter().copied().max().unwrap_or_default(), HEIGHT);
    let x = |index: usize| AXIS_WIDTH + index as u64 * STEP;
    let bar = |(index, count): (usize, &u64)| {
        let height = scale.bar(*count);
        let title = format!("{}: {count}", bucket_label(index));
        Bar { class: "plain", x: x(index), y: HEIGHT - height, width: BAR_WIDTH, height, title, hour: None }
    };
    let label = |index| Label { x: x(index) + BAR_WIDTH / 2, text: short_bucket_label(index), hour: None };
    let percentiles = percentile(texts, hours, 50).zip(percentile(texts, hours, 95));
    Chart {
        texts,
        id: "durations-chart",
        title: texts.charts.response_times,
        width: AXIS_WIDTH + counts.len() as u64 * STEP,
        bars: counts.iter().enumerate().map(bar).collect(),
        ticks: scale.ticks(),
        labels: (0..counts.len()).map(label).collect(),
        columns: vec![("plain", texts.terms.attempts)],
        first_column: texts.charts.response_times_unit,
        rows: (0..counts.len())
            .map(|index| TableRow { hour: None, label: bucket_label(index), values: vec![counts[index]] })
            .collect(),
        description: match percentiles {
            Some((p50, p95)) => (texts.charts.percentiles)(&p50, &p95),
            None => texts.charts.no_attempts.to_owned(),
        },
    }
}

/// A stack of bars for each hour: failed attempts above delivered ones. `place` returns the position and width of an
/// hour.
fn hour_bars(texts: &Texts, hours: &[HourStats], scale: Scale, place: impl Fn(u64) -> (u64, u64)) -> Vec<Bar> {
    let mut bars = Vec::new();
    for (index, hour) in hours.iter().enumerate() {
        let (x, width) = place(index as u64);
        let failed = scale.bar(hour.failed);
        // Both may have been rounded up.
        let delivered = scale.bar(hour.delivered).min(scale.height - failed);
        let title = (texts.charts.hour)(time_of_day(hour.hour_ms).as_str(), hour.delivered, hour.failed);
        let bar = |class, y, height| {
            let (title, hour) = (title.clone(), Some(rfc3339(hour.hour_ms)));
            Bar { class, x, y, width, height, title, hour }
        };
        bars.extend((delivered > 0).then(|| bar("good", scale.height - delivered, delivered)));
        bars.extend((failed > 0).then(|| bar("bad", scale.height - delivered - failed, failed)));
    }
    bars
}

fn time_of_day(at_ms: u64) -> String {
    rfc3339(at_ms)[11..16].to_owned()
}

fn peak(hours: &[HourStats]) -> u64 {
    hours.iter().map(|hour| hour.delivered + hour.failed).max().unwrap_or_default()
}

/// The number of delivered attempts, and of all.
fn totals(hours: &[HourStats]) -> (u64, u64) {
    let delivered: u64 = hours.iter().map(|hour| hour.delivered).sum();
    (delivered, delivered + hours.iter().map(|hour| hour.failed).sum::<u64>())
}

fn describe(texts: &Texts, hours: &[HourStats]) -> String {
    let (delivered, attempts) = totals(hours);
    let rate = percent(delivered, attempts);
    rate.map_or(texts.charts.no_attempts.to_owned(), |rate| (texts.charts.rate)(&rate, attempts))
}

/// A share in percent with at most one decimal, rounded down, so that 100 always means all. `None` if the whole is 0.
fn percent(part: u64, whole: u64) -> Option<String> {
    let tenths = (part * 1000).checked_div(whole)?;
    Some(if tenths % 10 == 0 { (tenths / 10).to_string() } else { format!("{}.{}", tenths / 10, tenths % 10) })
}

/// The number of attempts in each bucket of durations.
fn duration_counts(hours: &[HourStats]) -> Vec<u64> {
    (0..=DURATION_BUCKETS_MS.len()).map(|bucket| hours.iter().map(|hour| hour.durations[bucket]).sum()).collect()
}

fn bucket_label(index: usize) -> String {
    const LAST_BOUND_MS: u64 = DURATION_BUCKETS_MS[DURATION_BUCKETS_MS.len() - 1];
    match DURATION_BUCKETS_MS.get(index) {
        Some(bound_ms) => format!("≤ {}", duration_ms(*bound_ms)),
        None => format!("> {}", duration_ms(LAST_BOUND_MS)),
    }
}

/// The same without the unit, which the axis has.
fn short_bucket_label(index: usize) -> String {
    let last = || format!(">{}", DURATION_BUCKETS_MS[DURATION_BUCKETS_MS.len() - 1]);
    DURATION_BUCKETS_MS.get(index).map_or_else(last, u64::to_string)
}

/// The share of delivered attempts in thousandths. `None` without attempts.
pub fn delivered_permille(hours: &[HourStats]) -> Option<u64> {
    let (delivered, attempts) = totals(hours);
    (delivered * 1000).checked_div(attempts)
}

/// The bucket of a percentile in words. `None` without attempts.
fn percentile(texts: &Texts, hours: &[HourStats], percent: u64) -> Option<String> {
    Some(match DURATION_BUCKETS_MS.get(percentile_bucket(hours, percent)?) {
        Some(bound_ms) => (texts.charts.under)(&duration_ms(*bound_ms)),
        None => (texts.charts.over)(&duration_ms(DURATION_BUCKETS_MS[DURATION_BUCKETS_MS.len() - 1])),
    })
}

/// The bucket that contains a percentile of all durations. `None` without attempts.
pub fn percentile_bucket(hours: &[HourStats], percent: u64) -> Option<usize> {
    let counts = duration_counts(hours);
    let attempts: u64 = counts.iter().sum();
    let rank = (attempts * percent).div_ceil(100);
    let mut seen = 0;
    counts.iter().position(|count| {
        seen += count;
        seen >= rank && attempts > 0
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use recadero_texts::Locale;

    #[test]
    fn the_rate_is_rounded_down_and_100_means_all() {
        let percent = |part, whole| percent(part, whole).unwrap_or_default();
        let rates = [percent(0, 0), percent(2009, 2010), percent(9_999, 10_000), percent(1, 2), percent(7, 7)];
        assert_eq!(rates, ["", "99.9", "99.9", "50", "100"]);
    }

    #[test]
    fn stacked_bars_stay_within_the_chart() {
        let hour = HourStats { delivered: 999, failed: 1, ..HourStats::default() };
        let chart = small(Texts::of(Locale::En), &[HourStats::default(), hour]);
        let bars: Vec<_> = chart.bars.iter().map(|bar| (bar.class, bar.x, bar.y, bar.height)).collect();
        assert_eq!(bars, [("good", 5, 1, 23), ("bad", 5, 0, 1)]);
        assert_eq!(chart.description, "99.9% of 1000 attempts delivered");
    }

    #[test]
    fn a_percentile_is_the_bucket_that_contains_it() {
        let hours = |durations| [HourStats { durations, ..HourStats::default() }];
        let texts = Texts::of(Locale::En);
        let both = |hours: &[HourStats]| percentile(texts, hours, 50).zip(percentile(texts, hours, 95));
        assert_eq!(both(&hours([0; 8])), None);
        let shown = |p50: &str, p95: &str| Some((p50.to_owned(), p95.to_owned()));
        assert_eq!(both(&hours([10, 0, 0, 0, 9, 0, 0, 1])), shown("under 50 ms", "under 1 s"));
        assert_eq!(both(&hours([0, 0, 0, 0, 0, 0, 0, 1])), shown("over 5 s", "over 5 s"));
    }
}
