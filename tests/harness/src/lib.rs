//! Starts the `ottla` binary and talks to it, for the test suites in `tests/` and for the benchmarks.
//!
//! - [`Broker`] is the broker of a test, with its own port and data directory. [`broker_process`] starts its process,
//!   and those of the crash campaigns and the benchmarks.
//! - [`connection`], [`calls`] and [`share_calls`] send single requests. [`batch`] and [`codecs`] build and read record
//!   batches. They share no code with the broker, so that the broker's code never checks itself.
//! - [`clocks`] and [`loop_filesystem`] cause faults. [`tools`] runs external programs, and [`s3_server`] an
//!   object store.
//!
//! A test suite that starts the binary calls [`main`]. Most functions panic on an error, which fails the test. The
//! runner of tests, waits and random numbers are in the crate `testkit`.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    clippy::print_stderr,
    reason = "tests play the part of clients and operators: they use files, sockets and clocks directly"
)]

mod binary;
mod broker;
mod child_process;
mod ports;
mod repository;

pub mod batch;
pub mod broker_process;
pub mod calls;
pub mod clocks;
pub mod codecs;
pub mod connection;
pub mod loop_filesystem;
pub mod revision;
pub mod s3_server;
pub mod share_calls;
pub mod tools;

#[cfg(feature = "suites")]
pub mod campaign;
#[cfg(feature = "suites")]
pub mod http_proxy;
#[cfg(feature = "suites")]
pub mod identity_provider;
#[cfg(feature = "suites")]
pub mod message_types;
#[cfg(feature = "suites")]
pub mod recorder;

pub use binary::{main, ottla_binary, require_optimized_binary};
pub use broker::{
    Broker, BrokerPlacement, BrokerThread, NEEDS_OPERATOR, keeps, require_own_broker, serve, signal, unique,
};
pub use child_process::{exits_in_time, lines_of, pid_of};
pub use ports::{unused_address, unused_port};
pub use repository::repository_path;
pub use testkit::PATIENCE;
