//! [`ExpressionFailures`]: the records for which a condition has no value, which would look like ones that don't match.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use cel::{ExecutionError, ResolveResult};

/// The number of characters of a reason. An error may have a whole value of the record.
const REASON_CHARS_MAX: usize = 160;

/// The failed evaluations of the expressions in one search. Clones share them.
#[derive(Clone, Default)]
pub struct ExpressionFailures(Arc<(AtomicU64, OnceLock<String>)>);

impl ExpressionFailures {
    /// Returns the number of evaluations that have failed. A record that is tested twice counts twice.
    pub fn count(&self) -> u64 {
        self.0.0.load(Ordering::Relaxed)
    }

    /// Returns the reason of the first failure. It may contain control characters.
    pub fn first_reason(&self) -> Option<&str> {
        self.0.1.get().map(String::as_str)
    }

    /// Counts an evaluation whose `result` is no Boolean.
    pub(super) fn add(&self, result: &ResolveResult) {
        self.0.0.fetch_add(1, Ordering::Relaxed);
        self.0.1.get_or_init(|| {
            let reason = match result {
                Ok(_) => "the result is neither true nor false".to_owned(),
                Err(ExecutionError::NoSuchKey(name)) => format!("there is no field `{name}`"),
                Err(other) if other.to_string().contains("'_._'") => {
                    "it selects a field of something that is no object".to_owned()
                }
                Err(other) => other.to_string(),
            };
            format!("{reason:.REASON_CHARS_MAX$}")
        });
    }
}
