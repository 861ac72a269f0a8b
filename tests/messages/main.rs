//! Tests of every message in every version, against another implementation of the protocol and with damaged bytes.

#[macro_use]
extern crate testkit;

mod counting_allocator;
mod debug_text;
mod differential;
mod expected_bytes;
mod fuzz;
mod malformed;
mod message_types;
mod mutate;
mod newest_versions;
mod random;
mod values;

fn main() -> std::process::ExitCode {
    testkit::main()
}
