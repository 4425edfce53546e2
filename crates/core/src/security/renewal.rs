//! Reads passwords, certificates and roots again, so that a new connection uses what their files contain by then.
//!
//! Rejected: watching the files. Kubernetes replaces them through symbolic links, and open connections need no change.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use crate::process::clock::Clock;

/// For how long a value is used before it is read again. Connections to endpoints open many times per second.
const FRESH_FOR: Duration = Duration::from_secs(1);

/// A way to read settings again. The default has none. Clones share what was read.
pub struct Renewal<T>(Option<Arc<Source<T>>>);

struct Source<T> {
    read: Box<dyn Fn() -> Result<T, String> + Send + Sync>,
    clock: Clock,
    last: Mutex<Last<T>>,
}

struct Last<T> {
    /// When the settings were read, on the monotonic clock.
    read_at: Option<Duration>,
    /// The last valid settings.
    value: Option<T>,
    /// Why they are invalid, if they are.
    problem: Option<String>,
}

impl<T: Clone> Renewal<T> {
    /// `read` returns the settings, or what is wrong with them in a line without secrets.
    pub fn new(clock: Clock, read: impl Fn() -> Result<T, String> + Send + Sync + 'static) -> Self {
        let last = Mutex::new(Last { read_at: None, value: None, problem: None });
        Self(Some(Arc::new(Source { read: Box::new(read), clock, last })))
    }

    /// The settings as they are now. While they are invalid, as between the changes of a certificate and its key, these are
    /// the last valid ones. `None` means those of the start.
    pub fn current(&self) -> Option<T> {
        let source = self.0.as_ref()?;
        let now = source.clock.monotonic();
        let mut last = source.last.lock();
        if last.read_at.is_none_or(|read_at| now >= read_at + FRESH_FOR) {
            last.read_at = Some(now);
            match (source.read)() {
                Ok(value) => {
                    last.value = Some(value);
                    last.problem = None;
                }
                Err(problem) if last.problem.as_ref() == Some(&problem) => {}
                Err(problem) => {
                    tracing::warn!(
                        detail = problem,
                        "cannot read a file of credentials again; using the previous ones"
                    );
                    last.problem = Some(problem);
                }
            }
        }
        last.value.clone()
    }
}

impl<T> Default for Renewal<T> {
    fn default() -> Self {
        Self(None)
    }
}

impl<T> Clone for Renewal<T> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

/// Settings are equal wherever they come from.
impl<T> PartialEq for Renewal<T> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl<T> Eq for Renewal<T> {}

impl<T> fmt::Debug for Renewal<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Renewal")
    }
}
