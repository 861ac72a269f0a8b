//! The protocol client of the end-to-end tests (`tests/e2e`), which the benchmarks use too.
//!
//! The client's modules import each other from the root of the crate. So `main.rs` imports `batch`, `calls` and `raw`
//! there, and the benchmarks' own broker under the name `harness`.

#[allow(dead_code, reason = "the end-to-end tests use the rest")]
#[path = "../../tests/e2e/support/batch.rs"]
pub mod batch;
#[allow(dead_code, reason = "the end-to-end tests use the rest")]
#[path = "../../tests/e2e/support/calls.rs"]
pub mod calls;
#[allow(dead_code, reason = "the end-to-end tests use the rest")]
#[path = "../../tests/e2e/support/raw.rs"]
pub mod raw;
#[allow(dead_code, reason = "the end-to-end tests use the rest")]
#[path = "../../tests/e2e/support/share_calls.rs"]
pub mod share_calls;
