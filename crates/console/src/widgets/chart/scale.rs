//! The vertical scale of a chart.

#[derive(Clone, Copy)]
pub struct Scale {
    /// The value at the top.
    pub max: u64,
    /// The height of the chart in its own units.
    pub height: u64,
}

impl Scale {
    /// A scale that ends with a round number, whose half is a whole number.
    pub fn above(value: u64, height: u64) -> Self {
        const STEPS: [u64; 5] = [2, 4, 6, 8, 10];
        let mut unit: u64 = 1;
        loop {
            if let Some(step) = STEPS.into_iter().find(|step| step.saturating_mul(unit) >= value) {
                return Self { max: step.saturating_mul(unit), height };
            }
            unit = unit.saturating_mul(10);
        }
    }

    /// The height of a bar. A count above 0 is always visible.
    pub fn bar(&self, count: u64) -> u64 {
        if count == 0 { 0 } else { (count.saturating_mul(self.height) / self.max.max(1)).max(1) }
    }

    /// The distance from the top and the value of three lines.
    pub fn ticks(&self) -> [(u64, u64); 3] {
        [(0, self.max), (self.height / 2, self.max / 2), (self.height, 0)]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scale_ends_with_a_round_number() {
        for (value, max) in [(0, 2), (1, 2), (3, 4), (10, 10), (11, 20), (41, 60), (999, 1_000), (1_001, 2_000)] {
            assert_eq!(Scale::above(value, 120).max, max, "{value}");
        }
    }

    #[test]
    fn a_count_above_zero_is_visible() {
        let scale = Scale::above(1_000, 120);
        assert_eq!([0, 1, 500, 1_000].map(|count| scale.bar(count)), [0, 1, 60, 120]);
    }
}
