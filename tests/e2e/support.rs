//! The parts that tests of all subjects use: the broker under test, a client that sends single requests, and external
//! programs.
//!
//! Other test programs and the benchmarks include some of these files, so the files name each other from the root of
//! the crate.

pub mod batch;
pub mod calls;
pub mod clocks;
pub mod codecs;
pub mod harness;
pub mod random;
pub mod raw;
pub mod share_calls;
pub mod tools;
