//! Tests of share groups, with which a topic is a queue (KIP-932).

pub mod dead_letters;
pub mod foreign_clients;
pub mod groups;
pub mod kills;
pub mod late_metadata;
pub mod records;
pub mod state;
