//! End-to-end tests of the `ottla` binary. They start `ottla serve` on a free port with its own data directory and connect to it
//! over sockets, as a client does.
//!
//! A foreign crate or hand-written code encodes the messages, and [`batch`] builds and reads the record batches, so that the
//! broker's code never checks itself.
//!
//! - `OTTLA_TEST_BOOTSTRAP=HOST:PORT` runs the tests against a broker that already runs, such as an Apache Kafka to compare with.
//!   Tests that read the broker's files or restart it are then skipped.
//! - `CI=true` turns a test that is skipped for a missing tool into a failed one.
//! - `OTTLA_PYTHON` is the path of a Python that has confluent-kafka. The default is `target/foreign/python/bin/python`, which
//!   `tests/foreign/setup.sh` installs. Apache Kafka's own tools are expected in `target/foreign/kafka/libs`, and need Java.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    clippy::print_stderr,
    reason = "tests play the part of clients and operators: they use files, sockets and clocks directly"
)]

mod acls;
mod admin;
mod audit;
// The examples of the client library use the crate under this name.
extern crate client as ottla_client;

mod bad_input;
#[path = "support/batch.rs"]
mod batch;
#[path = "support/calls.rs"]
mod calls;
#[allow(dead_code, unused_imports, reason = "shared with the crash tests, each of the two uses its part")]
#[path = "../crash/campaign.rs"]
mod campaign;
mod cli;
mod cli_groups;
mod cluster;
mod codecs;
mod compacted;
mod config;
mod configs;
mod crash;
mod delete_records;
mod dirs;
mod durable;
mod epochs;
mod foreign;
mod fuzz;
mod golden;
mod groups;
#[path = "support/harness.rs"]
mod harness;
mod headers;
#[path = "../crash/loop_filesystem.rs"]
mod image;
mod kafka_dump;
mod library;
mod limits;
mod min_bytes;
mod mixed;
mod operators;
#[allow(dead_code, reason = "shared with the crash tests, each of the two uses its part")]
#[path = "../crash/recorder.rs"]
mod pen;
mod quotas;
#[path = "support/random.rs"]
mod random;
#[path = "support/raw.rs"]
mod raw;
mod recompress;
mod replicas;
mod restarts;
mod retention;
mod rights;
mod sasl;
mod scrubber;
mod sessions;
mod starvation;
mod storm;
mod syscalls;
mod texts;
mod tls;
mod tools;
mod topics;
mod transactions;
mod unanswered;
mod upgrade;
mod walk;
