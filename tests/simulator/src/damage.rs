//! Simulates one partition with three replicas whose disks change bytes and lose files, while leaders change and nodes
//! die.
//!
//! The logs, the replication, compactions, Fetch, the scrubber and its repairs are the real ones. The controller is a
//! model. One replica at a time is damaged, and one node at a time is away, so an intact copy always exists. Then:
//!
//! * no consumer gets an error, a record that nobody wrote, an aborted record or a deleted key, and none misses a
//!   committed record;
//! * the cluster heals without an operator, and its replicas end up equal.
//!
//! At the end of each third simulation, all replicas lose the same batch. Consumers must then get an error there, and
//! after the operator's word everything else.
//!
//! | file | purpose |
//! |---|---|
//! | `damage/scenario.rs` | the course of a simulation, and the checks at the end of each part |
//! | `damage/cluster.rs` | the nodes, their work and their faults |
//! | `damage/disk_faults.rs` | the kinds of damage |
//! | `damage/producers.rs`, `damage/consumer.rs` | the clients |
//! | `damage/history.rs` | the records that were written, and what a consumer may get |

mod cluster;
mod consumer;
mod disk_faults;
mod history;
mod producers;
pub(crate) mod scenario;
