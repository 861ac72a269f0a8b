//! Tests of upgrades: the present binary opens what each release has stored, and replaces the last release in a running
//! cluster.
//!
//! `tests/golden/README.md` describes the stored directories, and has the command that adds those of a new release.

mod content;
mod continuation;
mod directories;
mod flush_journal;
mod format1;
mod members;
mod release;
mod rolling;
mod site;
mod state;
