//! Tests of Produce requests, and of what the broker does to their batches.

mod acks_zero;
mod batch_bytes;
mod batch_headers;
mod gathering;
mod recompression;
mod schema_ids;
