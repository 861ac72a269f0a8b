//! The test runner, and the light tools that the tests of any crate may use: waits with a deadline, seeded random
//! numbers, mutation of bytes and a counting allocator. The crate `harness` has what tests of the binary need.
//!
//! A *quick* test needs nothing but Rust, and `cargo test --workspace` runs it. An *extended* test has a [`Mark`], as
//! in `#[test(long, needs_root)]`, and the script `tests/extended` runs it. No test passes without running: a test of
//! the other kind, and one that calls [`cannot_run`], is reported as ignored, with the reason.
//!
//! A target uses the runner with `harness = false` in its manifest and these lines in its root file:
//!
//! ```text
//! #[macro_use]
//! extern crate testkit;
//!
//! fn main() -> std::process::ExitCode {
//!     testkit::main()
//! }
//! ```
//!
//! The first two lines replace `#[test]` in all modules of the target. Each test runs in a process of its own.
//!
//! - `OTTLA_SUITE` selects the tests that run: `quick`, which is the default, `extended` or `all`. A test whose whole
//!   name is given as the filter runs in any case. The flags `--ignored` and `--include-ignored` stand for `extended`
//!   and `all`.
//! - `OTTLA_CAMPAIGNS=full` runs campaigns in full instead of their slices, and adds the tests that are slow or need
//!   an optimized build to the extended ones. `tests/extended --full` sets it.
//! - `--skip crate=NAME` leaves out all tests of the program with that crate name.
//! - `CI=true` makes a test fail if it can't run.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    clippy::print_stdout,
    reason = "the runner uses real files and clocks, and prints its report"
)]

mod campaign;
mod counting_allocator;
pub mod fuzz;
mod random;
mod registry;
mod runner;
#[cfg(feature = "sasl")]
pub mod sasl_messages;
pub mod slow_line;
mod test_process;
mod wait;

pub use campaign::{is_full_campaign, slice_or_full};
pub use counting_allocator::{CountingAllocator, counted};
#[doc(hidden)]
pub use inventory::submit;
pub use random::Random;
pub use registry::{Mark, Test};
pub use runner::main;
pub use test_process::{assert_extended, cannot_run, require};
pub use testkit_macros::test;
pub use wait::{PATIENCE, pass_time, poll, poll_ok, wait_for, wait_for_ok, wait_until};
