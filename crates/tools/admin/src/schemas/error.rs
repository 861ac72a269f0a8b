//! [`RegistryError`]: the failure of a request to a schema registry.

use client::{CallError, ErrorCode, RequestError};

/// The reason why a schema registry has given no result.
#[derive(Debug, thiserror::Error)]
pub enum RegistryError {
    /// The cluster is one of Apache Kafka, or its registry is switched off.
    #[error("the cluster has no schema registry")]
    Absent,
    /// The registry has responded with an error.
    #[error("{message} (error {code})")]
    Refused {
        /// The HTTP status of the response.
        status: u16,
        /// The `error_code` of the response, such as 40401; the status if the response has no code.
        code: u32,
        /// The reason, in the words of the registry.
        message: String,
    },
    /// The request to the cluster's own registry has failed.
    #[error(transparent)]
    Cluster(RequestError),
    /// No registry responds at the URL.
    #[error("{0}")]
    Unreachable(String),
    /// A schema or a name can't be used.
    #[error("{0}")]
    Invalid(String),
}

impl RegistryError {
    /// Returns the `error_code` of a refusal; `None` for the other errors.
    pub fn code(&self) -> Option<u32> {
        match self {
            RegistryError::Refused { code, .. } => Some(*code),
            _ => None,
        }
    }

    /// Returns whether the registry lacks the subject, version, schema or setting. A mere status 404 doesn't count,
    /// because any web server responds so to a wrong URL.
    pub fn is_not_found(&self) -> bool {
        matches!(self.code(), Some(40401..=40499))
    }

    /// Returns an empty result if the registry lacks what was requested, and otherwise this error.
    pub fn unless_missing<T: Default>(self) -> Result<T, RegistryError> {
        if self.is_not_found() { Ok(T::default()) } else { Err(self) }
    }

    /// Returns whether requests for other subjects and schemas would fail too.
    pub fn is_outage(&self) -> bool {
        match self {
            RegistryError::Refused { status, .. } => matches!(status, 401 | 408 | 429 | 500..),
            RegistryError::Invalid(_) => false,
            RegistryError::Absent | RegistryError::Cluster(_) | RegistryError::Unreachable(_) => true,
        }
    }
}

impl From<RequestError> for RegistryError {
    fn from(error: RequestError) -> RegistryError {
        match error {
            RequestError::Call(CallError::Unsupported { .. }) => RegistryError::Absent,
            error if error.code() == Some(ErrorCode::UNSUPPORTED_VERSION) => RegistryError::Absent,
            error => RegistryError::Cluster(error),
        }
    }
}
