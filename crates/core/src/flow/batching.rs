//! Batches that are limited by size.

/// The number of items at the start whose sizes add up to at most `max`, but at least one: an item that is too large goes
/// alone.
pub fn fitting_prefix(sizes: impl IntoIterator<Item = u64>, max: u64) -> usize {
    let mut total = 0_u64;
    let fits = |size: &u64| {
        total = total.saturating_add(*size);
        total <= max
    };
    sizes.into_iter().take_while(fits).count().max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prefix_fits_exactly_and_has_at_least_one_item() {
        assert_eq!(fitting_prefix([3, 4, 3, 1], 10), 3);
        assert_eq!(fitting_prefix([11, 1], 10), 1);
        assert_eq!(fitting_prefix([1, u64::MAX, 1], 10), 1);
        assert_eq!(fitting_prefix([1, 2], 10), 2);
    }
}
