//! The nodes of a cluster: which ones are registered, what each says about itself and its last hour, and whether one
//! can stop.

mod erasure;
mod history;
mod links;
mod losses;
mod own_apis;
mod registration;
mod salvage;
mod status;
mod stop_safety;
mod strays;

pub use erasure::{ErasureProgress, UnerasedReplica};
pub use history::{HistoryStep, Latencies, NodeHistory, StandingGroup, Standstill, TopicThroughput};
pub use links::BrokenLink;
pub use losses::{RecordLoss, RecordLossKind};
pub use registration::RegisteredBroker;
pub use salvage::{Salvage, SalvageLoss, SalvageState, SalvagedResult, TransactionAtLoss};
pub use status::{DroppedJobs, NodeDescription, NodeStatus, OverriddenSetting, StalledDisk};
pub use stop_safety::StopBlocker;
pub use strays::{AdoptedPartition, Adoption, StrayLog};
