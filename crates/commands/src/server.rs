//! The commands that run a node, or work on its machine and its files.

pub mod cert;
pub mod doctor;
pub mod health;
pub mod log_dump;
pub mod run;
pub mod serve;
mod temporary;
