//! The ways in which the process of a node ends.

use std::io;

use crate::invariants::violation::Violation;

/// The reason why a process ends.
#[derive(Debug)]
pub(crate) enum ProcessExit {
    /// The process was asked to stop.
    Stopped,
    /// The process has failed, and its service manager starts it again.
    Crashed(String),
    /// The cluster doesn't take the node.
    Refused(String),
    /// A rule of the cluster is violated, so the simulation ends.
    Wrong(Violation),
}

impl From<Violation> for ProcessExit {
    fn from(violation: Violation) -> ProcessExit {
        ProcessExit::Wrong(violation)
    }
}

macro_rules! crashes {
    ($($error:ty),*) => {
        $(impl From<$error> for ProcessExit {
            fn from(error: $error) -> ProcessExit {
                ProcessExit::Crashed(error.to_string())
            }
        })*
    };
}

crashes!(
    io::Error,
    storage::OpenError,
    storage::AppendError,
    storage::CloseError,
    controller::ControllerError,
    quorum::OpenError,
    broker::StartError
);
