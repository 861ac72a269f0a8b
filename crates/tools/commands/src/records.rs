//! The commands that write and read records.

pub mod consume;
pub mod produce;
