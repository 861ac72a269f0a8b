//! [`Figure`]: the result of one run of a case.

/// A figure of one run: the case, the unit, and the value.
pub type Figure = (&'static str, &'static str, f64);
