//! Collects the errors of a request, so that a client learns all of them at once.

use super::Problem;

/// The errors that were found so far.
#[derive(Default)]
pub struct Errors(Option<Problem>);

impl Errors {
    /// Returns a value that was checked. If it is invalid, remembers the error and returns the default value, which must
    /// not be used: [`finish`](Self::finish) fails.
    pub fn check<T: Default>(&mut self, value: Result<T, Problem>) -> T {
        value.unwrap_or_else(|problem| {
            self.0 = Some(match self.0.take() {
                Some(first) => first.and(problem),
                None => problem,
            });
            T::default()
        })
    }

    /// Returns an error if there were any: the first one, with the others.
    pub fn finish(self) -> Result<(), Problem> {
        self.0.map_or(Ok(()), Err)
    }
}
