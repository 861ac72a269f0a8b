//! The commands that write and read records.

pub mod consume;
mod hex;
pub mod json;
pub mod produce;
