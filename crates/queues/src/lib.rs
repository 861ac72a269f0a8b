//! Serves share groups from the partitions that this node leads (KIP-932).

pub mod dead_letters;
