//! The errors of tiered storage.

use std::io;

use record::{LeaderEpoch, Offset};
use storage::ReadError;
use store::StoreError;

/// The reason why a step of tiered storage has not succeeded. An `object` is a URL or a path.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TierError {
    /// A download has begun, and the caller asks again when it has ended.
    #[error("the records are being downloaded")]
    Pending,
    /// The replica has lost the role for which it began the step, or the node stops.
    #[error("the leadership or the settings have changed")]
    Interrupted,
    #[error("{object}: {error}{}", error.advice().map(|advice| format!("; {advice}")).unwrap_or_default())]
    Store { object: String, error: StoreError },
    #[error("the object {object} is missing")]
    Missing { object: String },
    #[error(
        "the object {object} is missing, or the offsets {start} to {} were deleted before their upload; in that case \
         repeat the deletion",
        end.0 - 1
    )]
    MissingOrDeleted { object: String, start: Offset, end: Offset },
    #[error("the object {object} is damaged")]
    Damaged { object: String },
    #[error("the object {object} has the format of a later release; upgrade this node")]
    LaterFormat { object: String },
    #[error(
        "{object} is missing or has another content, so this is not the store with the cluster's records; check that \
         its disk is mounted, and that ottla.tier.url names the same store on all brokers"
    )]
    OtherStore { object: String },
    #[error("the manifest belongs to the leader of the later epoch {0}; a copy of this cluster may use the same store")]
    Fenced(LeaderEpoch),
    #[error(
        "the store and this replica have different records before offset {0}, so both are kept as they are; see \
         docs/reference/tiered-storage.md"
    )]
    Diverged(Offset),
    #[error("the local log is damaged after offset {0}, and is uploaded once it is repaired")]
    LocalDamage(Offset),
    #[error("the source is a fork or an attached topic that is still copying its own source; try again later")]
    StillBorrowing,
    #[error(
        "no object is removed while a topic of another cluster copies them; if that cluster is gone, remove the objects \
         called {0}"
    )]
    Held(String),
    #[error("segments are due for their upload, but each attempt ends before the manifest lists them")]
    NoProgress,
    /// The local disk or log refuses the step.
    #[error("{0}")]
    Local(String),
}

impl TierError {
    pub fn local(error: impl ToString) -> TierError {
        TierError::Local(error.to_string())
    }

    /// Returns whether the store works, but lacks what was written to it.
    pub fn is_loss(&self) -> bool {
        matches!(self, TierError::Missing { .. } | TierError::MissingOrDeleted { .. } | TierError::Damaged { .. })
    }
}

impl From<io::Error> for TierError {
    fn from(error: io::Error) -> TierError {
        TierError::local(error)
    }
}

impl From<ReadError> for TierError {
    fn from(error: ReadError) -> TierError {
        match error {
            // Retention or a deletion has overtaken the step.
            ReadError::OffsetOutOfRange { .. } | ReadError::Deleted => TierError::Interrupted,
            error => TierError::local(error),
        }
    }
}

impl From<TierError> for ReadError {
    fn from(error: TierError) -> ReadError {
        match error {
            TierError::Pending => ReadError::Downloading,
            error if error.is_loss() => ReadError::ObjectLost(error.to_string()),
            error => ReadError::StoreUnavailable(error.to_string()),
        }
    }
}
