//! The cluster metadata and the decisions of the controller: nodes, topics, partitions, configs and producer ids.
//!
//! The crate is synchronous and has four parts:
//!
//! * a [`Record`] states one fact, such as "broker 2 leads partition 3 of this topic". Records have the encoding of
//!   Apache Kafka, so its tools read the metadata log, and its brokers follow it;
//! * a [`Batch`] is what one decision adds to the log, and a [`checkpoint`] replaces the beginning of the log;
//! * an [`Image`] is the result of all records so far: an immutable snapshot that readers share in an `Arc`;
//! * [`decide()`] turns an [`MetadataOp`] and an image into records and a reply. It runs on the controller only, while
//!   every node applies the records. The folders of [`mod@decide`] group the decisions: `topics/`, `leadership/`,
//!   `cluster/` and `security/`.
//!
//! The module [`balance`] plans the moves that spread replicas and leaders over the brokers.
//!
//! The crate does no I/O and uses neither clocks nor random numbers. An intent contains everything that its decision
//! needs.

#[cfg(test)]
#[macro_use]
extern crate testkit;

pub mod balance;
mod batch;
pub mod checkpoint;
pub mod codec;
mod controller_rejection;
pub mod decide;
mod error;
pub mod events;
pub mod features;
pub mod image;
pub mod late_requests;
pub mod legacy_format_v1;
pub mod metadata_version;
pub mod mirror_rules;
pub mod records;
pub mod reserved_directory_ids;
pub mod rollback;
pub mod topic_copy;
pub mod topic_growth;
pub mod topic_rules;

pub use batch::{Batch, Batches, LogEnd, batches};
pub use controller_rejection::Refusal;
pub use decide::{ControllerDecision, MetadataOp, Reply, decide};
pub use error::DecodeError;
pub use image::{
    Broker, Configs, ConfigsByResourceName, DelegationTokens, Image, Partition, RecordApplyError, Topic, Topics,
};
pub use record::topic_name::{MAX_TOPIC_NAME_LEN, TopicNameError, check_topic_name};
pub use records::{ConfigResource, Endpoint, Record, SecurityProtocol, Voter, VoterEndpoint};

#[cfg(test)]
mod testing;

#[cfg(test)]
fn main() -> std::process::ExitCode {
    testkit::main()
}
