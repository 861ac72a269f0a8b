//! [`FaultError`]: why a fault was not made.

use client::{Refusal, RequestError};

/// The reason for which a fault was not made.
#[derive(Debug, thiserror::Error)]
pub enum FaultError {
    /// No cluster could have the fault.
    #[error("{0}")]
    Invalid(String),
    /// The cluster can't have the fault as it is now.
    #[error("{0}")]
    Impossible(String),
}

impl From<RequestError> for FaultError {
    fn from(error: RequestError) -> FaultError {
        FaultError::Impossible(error.to_string())
    }
}

impl From<Refusal> for FaultError {
    fn from(refusal: Refusal) -> FaultError {
        FaultError::Impossible(refusal.to_string())
    }
}
