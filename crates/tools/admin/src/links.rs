//! The links to other clusters as `ottla link`, `ottla cluster` and the console show them.

pub mod hidden;
pub mod problems;
pub mod readiness;
pub mod summary;
