//! Changes of a partition's ISR, which its leader requests from the controller (AlterPartition, KIP-497).

use record::{BrokerId, LeaderEpoch};
use wire::ErrorCode;

/// A change of a partition's ISR that the leader requests from the controller.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct IsrAlteration {
    /// The leader epoch in which the leader requests the change.
    pub leader_epoch: LeaderEpoch,
    /// The partition epoch that the leader knows. The controller refuses the change if the partition has another one.
    pub partition_epoch: i32,
    /// The replicas of the new set, with the broker epochs of their latest fetches; -1 for an unknown epoch (KIP-903).
    pub isr: Vec<(BrokerId, i64)>,
}

/// The result of a request to change the ISR.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum IsrAlterationOutcome {
    /// The controller has changed the set, or had that set already.
    Accepted {
        /// The replicas that are in sync now.
        isr: Vec<BrokerId>,
        /// The partition epoch after the change.
        partition_epoch: i32,
    },
    /// The controller has refused this copy of the request: INELIGIBLE_REPLICA, INVALID_REQUEST or
    /// OPERATION_NOT_ATTEMPTED. It may still accept another copy that arrives later.
    NotApplied,
    /// The request came too late or too early, such as INVALID_UPDATE_VERSION. The cluster metadata will contain the
    /// result.
    Unknown,
    /// No controller has responded, or none could decide. The leader must send the request again.
    Retry,
}

impl IsrAlteration {
    pub(crate) fn contains(&self, replica: BrokerId) -> bool {
        self.isr.iter().any(|(member, _)| *member == replica)
    }
}

impl IsrAlterationOutcome {
    /// Returns the result for a partition that the controller has not changed as requested, or that has another leader
    /// epoch now.
    pub fn from_error(error: ErrorCode) -> IsrAlterationOutcome {
        match error {
            ErrorCode::INELIGIBLE_REPLICA | ErrorCode::INVALID_REQUEST | ErrorCode::OPERATION_NOT_ATTEMPTED => {
                IsrAlterationOutcome::NotApplied
            }
            ErrorCode::NOT_CONTROLLER => IsrAlterationOutcome::Retry,
            // The change may be committed nevertheless, so the leader must not take it for refused.
            _ => IsrAlterationOutcome::Unknown,
        }
    }
}
