//! The binary `ottla`. Its code is in the crate `commands`, because the tests of this package are compiled without
//! optimization.

use std::process::ExitCode;

fn main() -> ExitCode {
    commands::main()
}
