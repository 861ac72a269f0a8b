//! Tests of the console, of records over HTTP and of the schema registry. They start `ottla serve`, and use it by HTTP
//! and with Chromium.
//!
//! - [`site`] is a cluster with a console, and [`browser`] a browser that checks each page that it loads.
//! - Each subject has a tour, which drives its pages and actions. [`tours`] runs all of them in one browser.
//! - `OTTLA_TOURS=topics,groups` runs only these tours, and `OTTLA_SCREENSHOTS=DIR` saves a picture of each page.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    clippy::print_stderr,
    reason = "tests play the part of clients and operators: they use files, sockets and clocks directly"
)]

#[macro_use]
extern crate testkit;

mod access;
mod answers;
mod browser;
mod closed;
mod groups;
mod ingress;
mod keys;
mod layout;
mod logins;
mod overview;
mod records;
mod registry;
mod rest;
mod schemas;
mod search;
mod site;
mod tiering;
mod topics;
mod tours;
mod truthful_actions;

fn main() -> std::process::ExitCode {
    harness::main(env!("CARGO_BIN_EXE_ottla"))
}
