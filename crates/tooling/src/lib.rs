//! The parts that the command line and the console share, so that both say and do the same.
//!
//! Nothing here prints or renders. Modules ask a cluster through the client library, and return findings and plans as
//! values.

pub mod datetime;
pub mod escape;
pub mod formatting;
pub mod invalid_input;
