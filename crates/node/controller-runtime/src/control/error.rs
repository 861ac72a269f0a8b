//! The reasons why the thread `controller` did not carry out an order.

use controller::RequestError;
use metadata::Refusal;
use replica_runtime::error_codes::{DISK_FULL, refusal_code};
use replica_runtime::log_dirs::NoDirForNewLogs;
use wire::ErrorCode;

/// The reason why the controller did not carry out an order.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ControllerCommandError {
    /// The controller refused the change of the cluster metadata, for example because a topic exists already.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// The change could not be written to the metadata log; the text is the reason.
    #[error("the metadata log failed: {0}")]
    Failed(String),
    /// The disks have no space for the logs of new partitions. Clients retry.
    #[error("{DISK_FULL}")]
    DiskFull,
    /// All log directories are cordoned (`cordoned.log.dirs`), so none takes new partitions.
    #[error("all log directories are cordoned, so new partitions cannot be created")]
    Cordoned,
    /// Another node is the active controller, which alone changes the cluster metadata. Clients retry.
    #[error("this node is not the active controller")]
    NotController,
    /// The request of another node has come after a change of what it would change. That node repeats it, unless it has
    /// given it up.
    #[error("the metadata has changed since the request was sent")]
    Late,
    /// Too many changes to the cluster metadata are waiting. Clients retry.
    #[error("too many changes to the cluster metadata are waiting")]
    Busy,
    /// The node is stopping and takes no more changes to the cluster metadata.
    #[error("the node is stopping")]
    Stopping,
    /// The controller has not decided within the time-out of the request. It may still do so.
    #[error(
        "the controller has not decided in time, and may still make the change; `ottla cluster` shows what blocks it"
    )]
    TimedOut,
}

impl From<RequestError> for ControllerCommandError {
    fn from(refused: RequestError) -> ControllerCommandError {
        match refused {
            RequestError::Refusal(refusal) => ControllerCommandError::Refused(refusal),
            RequestError::NotController => ControllerCommandError::NotController,
            RequestError::Late => ControllerCommandError::Late,
            RequestError::StorageFull => ControllerCommandError::DiskFull,
            RequestError::NotCommitted(reason) => ControllerCommandError::Failed(reason),
        }
    }
}

impl From<NoDirForNewLogs> for ControllerCommandError {
    fn from(reason: NoDirForNewLogs) -> ControllerCommandError {
        match reason {
            NoDirForNewLogs::Cordoned => ControllerCommandError::Cordoned,
            NoDirForNewLogs::Full => ControllerCommandError::DiskFull,
        }
    }
}

impl ControllerCommandError {
    /// Returns Apache Kafka's error code for this error, which the response to the client contains.
    pub fn code(&self) -> ErrorCode {
        match self {
            ControllerCommandError::Refused(refusal) => refusal_code(refusal),
            ControllerCommandError::Failed(_) | ControllerCommandError::DiskFull => ErrorCode::KAFKA_STORAGE_ERROR,
            ControllerCommandError::TimedOut => ErrorCode::REQUEST_TIMED_OUT,
            ControllerCommandError::Cordoned => ErrorCode::INVALID_REPLICATION_FACTOR,
            // Kafka's clients retry after this code.
            ControllerCommandError::NotController
            | ControllerCommandError::Late
            | ControllerCommandError::Busy
            | ControllerCommandError::Stopping => ErrorCode::NOT_CONTROLLER,
        }
    }
}
