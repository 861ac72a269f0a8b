//! Simulates clusters in virtual time. One seed decides everything that happens.
//!
//! The controllers, the observers, the broker lifecycles, the partitions with their logs, the followers, and the
//! handlers of Produce, Fetch and WriteTxnMarkers are the real ones. So is the code that applies metadata to the logs.
//! Machines, disks, clocks and the network are simulated.
//!
//! [`simulate`] has three controllers and five brokers. For [`CHAOS`] processes are killed, lose power, stand still and
//! shut down gracefully; disks get slow and fail, and one controller loses its metadata; links break in one direction
//! or both; messages are lost, late and doubled; requests arrive after their retries, or after their senders have
//! died; and wall clocks jump. Then all faults end.
//!
//! In [`operate`], nodes found and join their cluster, and an operator carries out some [`Operation`]s. Transactions
//! and compactions run meanwhile. After each operation the cluster must recover without help, and consumers must get
//! the committed records from each replica.
//!
//! In [`balance`], a cluster grows and shrinks, and its balancer moves the replicas while nodes die. Each move must
//! keep the balancer's rules, a second plan must be empty, and restarts must move nothing.
//!
//! At every moment these promises must hold:
//!
//! * an epoch has at most one active controller;
//! * all readable logs have the same batches, and images at the same offset are equal;
//! * no node sets a log aside that it needs, and no node ends itself because of what others tell it;
//! * replicas have the same records below their high watermarks, and a leader, or who may become one, has all committed
//!   records (KIP-966). Records may get lost on one replica of a partition at a time;
//! * `acks=all` is acknowledged only for committed records, and consumers get no others;
//! * a leader that was replaced longer ago than a lease lasts acknowledges nothing;
//! * a transaction ends as a whole, with the result that its coordinator has decided;
//! * no process takes the registration from its successor;
//! * a parked request is woken when its response is due.
//!
//! And at the end:
//!
//! * every decision that a client got an answer for is there, once;
//! * all brokers serve, have the same metadata and exactly their own logs;
//! * all replicas are in sync, have every acknowledged record, and take new ones;
//! * a broker that is then killed permanently is fenced.
//!
//! [`tier_records`] is a smaller simulation of its own, with one tiered partition and a store that fails. Each
//! committed record must stay readable until its retention ends, and no object may be left over.
//!
//! [`damage_disks`] is another one, in which the disks of one partition change bytes and lose files. The scrubber must
//! repair them, and no consumer may notice.
//!
//! A [`script`] runs the same cluster without random faults, for scenarios of a few lines.
//!
//! [`ProtocolRule`] lists the rules by which the nodes keep these promises. [`without`] breaks one of them, which must
//! lead to a violation. [`with`] plants a [`Bug`] in the product, which must lead to a violation too.

#![forbid(unsafe_code)]

mod client;
mod damage;
mod invariants;
mod network;
mod node;
mod one_partition;
mod protocol_rules;
mod removed_files;
mod report;
mod scenarios;
pub mod script;
mod tiering;
mod topic_settings;
mod world;

pub use invariants::violation::Violation;
pub use protocol_rules::{ProtocolRule, without};
pub use record::planted::{Bug, with};
pub use report::SimulationReport;
pub use scenarios::operation::Operation;
pub use scenarios::random_faults::CHAOS;

use scenarios::{balanced_cluster, operated_cluster, random_faults};

/// Simulates one cluster. Equal seeds give equal results.
pub fn simulate(seed: u64) -> Result<SimulationReport, Violation> {
    random_faults::simulate(seed)
}

/// Simulates one cluster that an operator bootstraps and looks after. The seed chooses the operations, unless all are
/// to be `only` one.
pub fn operate(seed: u64, only: Option<Operation>) -> Result<SimulationReport, Violation> {
    operated_cluster::simulate(seed, only)
}

/// Simulates one cluster that balances itself. Sixteen successive seeds have all combinations of faults during moves.
pub fn balance(seed: u64) -> Result<SimulationReport, Violation> {
    balanced_cluster::simulate(seed)
}

/// Simulates one tiered partition. Fifteen successive seeds have all numbers of replicas with all ends of the topic,
/// and each sixteenth seed fills a page of the manifest.
pub fn tier_records(seed: u64) -> Result<SimulationReport, Violation> {
    tiering::scenario::simulate(seed)
}

/// Simulates one partition with damage. Six successive seeds have all kinds of topics with and without periodic checks.
pub fn damage_disks(seed: u64) -> Result<SimulationReport, Violation> {
    damage::scenario::simulate(seed)
}

/// Lets the simulated nodes print their logs if the variable `OTTLA_SIMULATOR_LOG` has a filter, such as `info`.
pub fn log_as_asked() {
    if let Ok(filter) = std::env::var("OTTLA_SIMULATOR_LOG") {
        tracing_subscriber::fmt().with_env_filter(filter).without_time().with_target(false).with_ansi(false).init();
    }
}
