//! The one way to delete (ADR 34). `docs/reference/deletion.md` lists all reasons for a deletion.
//!
//! Whoever deletes names a [`Reason`]. [`delete_file`] and [`delete_dir`] remove only what has the name of a file that
//! Ottla or Apache Kafka writes into that [`DirKind`]. Everything else stays, and is named in the node's log. Records
//! that go are [`report`]ed there with their reason; `storage` does so for those that leave an open log.
//!
//! [`delete_object`] applies the same rule in a bucket.
//!
//! `cargo test -p xtask` refuses other ways to cut a file, or to remove a file or an object.
//!
//! Not in this crate: the decision that something goes, the order of the steps, and the syncs between them.

#[cfg(test)]
#[macro_use]
extern crate testkit;

mod dir_kind;
mod files;
mod reason;
mod report;

pub use dir_kind::{DirKind, is_log_name};
pub use files::{delete_dir, delete_empty_dir, delete_end, delete_file, delete_object};
pub use reason::Reason;
pub use report::{Deleted, report, report_sums, report_unknown};

#[cfg(test)]
fn main() -> std::process::ExitCode {
    testkit::main()
}
