//! Tests of Fetch requests, and of the leader epochs with which consumers detect a truncated log.

mod leader_epochs;
mod min_bytes;
mod sessions;
