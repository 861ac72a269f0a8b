//! The records of a share partition with their locks and delivery counts, and share sessions (KIP-932).

#![forbid(unsafe_code)]

#[cfg(test)]
#[macro_use]
extern crate testkit;

mod settings;

pub use settings::Settings;

#[cfg(test)]
fn main() -> std::process::ExitCode {
    testkit::main()
}
