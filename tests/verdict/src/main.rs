//! The command `verdict [--page-cache] [--retention] LEDGER...` checks the files in which clients recorded their
//! requests and responses. The exit code is 0 for a valid history, 1 for an invalid one, and 2 if a file cannot be
//! read.
#![allow(clippy::print_stdout, clippy::print_stderr, reason = "this program prints its result")]

use std::path::PathBuf;
use std::process::ExitCode;

use verdict::{Durability, Ledger, Options, judge};

fn main() -> ExitCode {
    let mut options = Options::default();
    let mut ledgers = Vec::new();
    for argument in std::env::args_os().skip(1) {
        match argument.to_str() {
            Some("--page-cache") => options.durability = Durability::PageCache,
            Some("--retention") => options.retention = true,
            _ => ledgers.push(Ledger::File(PathBuf::from(argument))),
        }
    }
    if ledgers.is_empty() {
        eprintln!("usage: verdict [--page-cache] [--retention] LEDGER...");
        return ExitCode::from(2);
    }
    match judge(&ledgers, &options) {
        Ok(verdict) => {
            print!("{verdict}");
            ExitCode::from(u8::from(!verdict.is_valid()))
        }
        Err(error) => {
            eprintln!("the ledgers cannot be read: {error}");
            ExitCode::from(2)
        }
    }
}
