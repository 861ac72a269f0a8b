//! Runs the commands of `docs/start` and `docs/guides`, and compares their output with the pages.

use std::process::Command;

use harness::tools::require;
use harness::{ottla_binary, repository_path};

/// The page that needs DuckDB. It has a test of its own, so that the other pages run without that program.
const DUCKDB_GUIDE: &str = "docs/guides/duckdb.md";

#[test(needs_root)]
fn the_commands_of_the_manual_print_what_it_shows() {
    python(&["tests/manual/run.py", "--skip", DUCKDB_GUIDE]);
}

#[test(needs_root, needs_tools)]
fn decimals_reach_duckdb_and_parquet_exactly() {
    require(repository_path("target/foreign/duckdb/bin/duckdb"), &["--version"]);
    python(&["tests/manual/run.py", DUCKDB_GUIDE]);
}

#[test(needs_root)]
fn the_runner_of_the_manual_finds_wrong_pages() {
    python(&["-m", "unittest", "discover", "tests/manual"]);
}

/// Runs Python without a deadline, because the runner has one for each command.
fn python(args: &[&str]) {
    require("python3", &["--version"]);
    require("unshare", &["--net", "--mount", "ip", "link"]);
    let mut python = Command::new("python3");
    let ended =
        python.args(args).current_dir(repository_path("")).env("OTTLA_BINARY", ottla_binary()).output().unwrap();
    assert!(ended.status.success(), "{}", String::from_utf8_lossy(&[ended.stdout, ended.stderr].concat()));
}
