//! The floor: a server that does the least that is possible with Kafka's protocol and Kafka's design. Other servers are
//! compared with it.
//!
//! One thread reads requests, checks the checksum of each batch and sets its offset. Each partition is a file. The
//! batches that one read brings for a partition are appended with one write, and all responses of that read leave with
//! one send. Followers pull the batches of all partitions over one connection, check them, and write their own files.
//! `acks=all` is answered when all followers have written, and consumers read up to that point. Records for followers
//! and consumers come from the page cache.
//!
//! The floor has one topic and one group with one member. It has no segments, no index files, no elections, no recovery
//! and no limits for its clients. It closes a connection that sends a request which it does not know.

mod cluster;
mod connection;
mod event_loop;
mod fetch;
mod fields;
mod group;
mod log;
mod metadata;
mod options;
mod output;
mod produce;
mod replication;
mod tls;
mod topic;

pub use cluster::{FloorCluster, Layout, start_cluster};
pub use event_loop::run;
pub use options::Options;
