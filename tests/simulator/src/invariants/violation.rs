//! The result of a check that fails.

use std::fmt;

/// A broken promise of the cluster, in words.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation(pub String);

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Violation {
    /// Returns the violation that a step has failed with `error` although no fault has struck it.
    pub(crate) fn unexpected(error: impl fmt::Debug) -> Violation {
        Violation(format!("unexpected error: {error:?}"))
    }
}
