//! The commands `backup` and `restore`. The crate `backup` does the work; these modules parse and print.

pub mod backup_command;
mod common;
mod erasures;
mod mirrors;
pub mod restore_command;
mod schema_ids;
mod warnings;
